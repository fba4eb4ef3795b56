"""What a model server's reply says: the text, the reasoning, the tokens, and how it ended."""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from quorum.answers.extract import split_thinking
from quorum.models.protocols import FinishReason, ToolCall


@dataclass(frozen=True, slots=True)
class TokenLogprob:
    """One token with its log-probability, and the most likely tokens in its place.

    Attributes:
        logprob: None for the first token of an echoed prompt.
        top: log-probabilities by token.
    """

    text: str
    logprob: float | None
    top: Mapping[str, float]


@dataclass(frozen=True, slots=True)
class Reply:
    """A server's completion of one prompt.

    Attributes:
        text: the solution, without reasoning.
        reasoning: what the model thought before it answered; empty if it did not, or if the server does not return it.
        finish_reason: the server's own value.
        num_tokens, num_prompt_tokens: as the server counts them, with hidden reasoning; 0 if it does not.
        num_reasoning_tokens: None if there was no reasoning, or if the number is unknown.
        tokens: tokens with log-probabilities; empty if the server returns none. Of a stream, only the last ones.
        logprobs: of all tokens.
        message: of a chat, as the server sent it.
        context_end: `Completion.limit` for a text that ended with the server's context.
    """

    text: str
    reasoning: str
    finish_reason: str | None
    num_tokens: int
    num_prompt_tokens: int
    num_reasoning_tokens: int | None
    tokens: Sequence[TokenLogprob]
    logprobs: Sequence[float] = ()
    tool_calls: tuple[ToolCall, ...] = ()
    message: Mapping[str, Any] | None = None
    context_end: str | None = None

    @property
    def hides_reasoning(self) -> bool:
        return bool(self.num_reasoning_tokens and not self.reasoning)


def read_reply(
    body: Any, *, is_thinking: bool = False, all_tokens: tuple[Sequence[float], Sequence[int]] | None = None
) -> Reply | None:
    """Read the first choice of a chat or a plain completion; None if the body is neither.

    Args:
        is_thinking: the prompt opens the model's reasoning; see `split_thinking`.
        all_tokens: the log-probabilities and the lengths of the tokens, if the body has only the last ones.
    """
    choice = _first(body, "choices")
    if choice is None:
        return None
    text, reasoning = choice.get("text"), ""
    if isinstance(message := choice.get("message"), dict):
        text, reasoning = content_of(message)
    if not isinstance(text, str) or not isinstance(reasoning, str):
        return None
    if not reasoning:
        thought, text = split_thinking(text, is_open=is_thinking)
        reasoning = thought or ""
    if reasoning:
        text = text.strip()
    usage = body.get("usage") or {}
    num_tokens, num_reasoning_tokens = _generated(usage)
    tokens = _tokens(choice.get("logprobs") or {})
    logprobs, lengths = all_tokens or (
        [token.logprob for token in tokens if token.logprob is not None],
        [len(token.text) for token in tokens],
    )
    if reasoning and num_reasoning_tokens is None:
        num_reasoning_tokens = num_before(text, lengths) if text else num_tokens
    return Reply(
        text=text,
        reasoning=reasoning,
        finish_reason=choice.get("finish_reason"),
        num_tokens=num_tokens,
        num_prompt_tokens=usage.get("prompt_tokens") or 0,
        num_reasoning_tokens=num_reasoning_tokens,
        tokens=tokens,
        logprobs=logprobs,
        tool_calls=tuple(map(_tool_call, message.get("tool_calls") or ())) if isinstance(message, dict) else (),
        message=message if isinstance(message, dict) else None,
    )


def _generated(usage: Mapping[str, Any]) -> tuple[int, int | None]:
    """The generated tokens, and those of them that are reasoning. Gemini and xAI count these only in the total."""
    num_tokens, num_prompt_tokens = usage.get("completion_tokens") or 0, usage.get("prompt_tokens")
    num_hidden = max((usage.get("total_tokens") or 0) - num_prompt_tokens - num_tokens, 0) if num_prompt_tokens else 0
    details = usage.get("completion_tokens_details") or usage  # SGLang counts beside the other numbers
    return num_tokens + num_hidden, details.get("reasoning_tokens") or num_hidden or None


def _tool_call(call: Mapping[str, Any]) -> ToolCall:
    function = call.get("function") or {}
    arguments = function.get("arguments", "")
    return ToolCall(
        id=str(call.get("id") or ""),
        name=str(function.get("name") or ""),
        arguments=arguments if isinstance(arguments, str) else json.dumps(arguments),
        extra_content=call.get("extra_content"),
    )


def content_of(message: Mapping[str, Any]) -> tuple[Any, Any]:
    """The text and the reasoning of a message."""
    content, thought = message.get("content") or message.get("refusal") or "", ""
    if isinstance(content, list):  # Mistral's reasoning models send parts of several kinds
        content, thought = _joined(content, "text"), _joined(content, "thinking")
    return content, message.get("reasoning_content") or message.get("reasoning") or thought


def _joined(parts: Any, kind: str) -> str:
    """The texts of the parts of one kind."""
    texts = (part.get(kind) for part in parts if isinstance(part, dict) and part.get("type") == kind)
    return "".join(_joined(text, "text") if isinstance(text, list) else str(text or "") for text in texts)


def _first(body: Any, name: str) -> dict[str, Any] | None:
    items = body.get(name) if isinstance(body, dict) else None
    return items[0] if isinstance(items, list) and items and isinstance(items[0], dict) else None


def _tokens(logprobs: dict[str, Any]) -> list[TokenLogprob]:
    """The tokens in either format. llama.cpp uses the format of chats for plain completions, too."""
    if logprobs.get("content"):
        return [
            TokenLogprob(
                one["token"], one["logprob"], {top["token"]: top["logprob"] for top in one.get("top_logprobs") or ()}
            )
            for one in logprobs["content"]
        ]
    texts = logprobs.get("tokens") or []
    tops = logprobs.get("top_logprobs") or [None] * len(texts)
    return [
        TokenLogprob(text, logprob, top or {})
        for text, logprob, top in zip(texts, logprobs.get("token_logprobs") or (), tops, strict=False)
    ]


def num_before(text: str, lengths: Sequence[int]) -> int | None:
    """The number of tokens before `text`, which tokens of these lengths end with; None without tokens."""
    num_characters, number = len(text), len(lengths)
    while number and num_characters > 0:
        number -= 1
        num_characters -= lengths[number]
    return number if lengths else None


ENDS = ("stop", "eos", "eos_token", "stop_sequence", "end_turn", "tool_calls", "function_call", "tool_use", "")
_CUT = re.compile(r"length|limit|max|filter|safety|recitation|block|prohibit|repetition", re.IGNORECASE)
_ABORTED = re.compile(r"abort|cancel|error|resource|interrupt|time", re.IGNORECASE)


def is_aborted(reply: Reply) -> bool:
    """Whether the server gave up on the text for a reason of its own, so that another attempt may succeed."""
    return _ABORTED.search(reply.finish_reason or "") is not None


def finish_reason_of(reply: Reply) -> FinishReason:
    """Our name for the finish reason of a reply that was not aborted.

    "eos" of Together AI is a natural end. A text that a filter or a limit cut off counts as "length", so that only a
    marked answer in it counts. A reply without any text that ended in another way than these is an error.
    """
    reason = reply.finish_reason or ""
    if reason in ENDS:
        return "stop"
    if reason in ("length", "max_tokens", "MAX_TOKENS", "model_length"):
        return "length"
    if not reply.text and not reply.reasoning:
        return "error"
    return "length" if _CUT.search(reason) else "stop"
