"""The text that a model learns to write: its reasoning and its solution, in the form of its own chat template."""

import json
from collections.abc import Mapping, Sequence
from typing import Any

from quorum.answers.extract import final_marker, split_thinking
from quorum.errors import InputError

REASONING_KEYS = ("reasoning_content", "reasoning", "thinking")  # of a message; each template reads one of them
MARKERS = (
    ("<think>", "</think>"),
    ("<seed:think>", "</seed:think>"),
    ("[THINK]", "[/THINK]"),
    ("◁think▷", "◁/think▷"),
    ("<|begin_of_thought|>", "<|end_of_thought|>"),
    ("<thinking>", "</thinking>"),
    ("<thought>", "</thought>"),
)


def reply_text(solution: str, reasoning: str | None, *, prompt: str = "", template: str = "") -> str:
    """The reasoning between its markers, then the solution.

    Args:
        prompt: the text before. If it opens the reasoning, the reply closes it, even without any reasoning: otherwise
            the solution would be read as unfinished reasoning.
        template: a chat template, whose markers are used; `<think>` if it has none.
    """
    opens, closes = next((pair for text in (prompt[-40:], template) for pair in MARKERS if pair[0] in text), MARKERS[0])
    if final_marker(prompt) == "opens":
        if reasoning is None:
            reasoning, solution = _apart(solution)
        return f"{reasoning or ''}\n{closes}\n\n{solution}"
    return f"{opens}\n{reasoning}\n{closes}\n\n{solution}" if reasoning else solution


def chat_texts(
    tokenizer: Any, turns: Sequence[tuple[str, str]], solution: str, reasoning: str | None = None
) -> tuple[str, str]:
    """The prompt, exactly as in sampling, and the reply up to the end of its turn.

    Many templates drop reasoning, because they are made for earlier turns. Then it is put back in their markers.

    Args:
        turns: role and text of the messages before the reply.
        solution: may start with the reasoning in markers, if `reasoning` is None.

    Raises:
        InputError: the template rejects the messages.
    """
    if reasoning is None:
        reasoning, solution = _apart(solution)
    messages = [{"role": role, "content": text} for role, text in turns]
    prompt = _rendered(tokenizer, messages, is_prompt=True)
    thought = dict.fromkeys(REASONING_KEYS, reasoning) if reasoning else {}
    whole = _rendered(tokenizer, [*messages, {"role": "assistant", "content": solution, **thought}], is_prompt=False)
    reply = whole[len(prompt) :]
    read, after = split_thinking(reply, is_open=final_marker(prompt) == "opens")
    if whole.startswith(prompt) and solution.strip() in after and (reasoning or "").strip() in (read or ""):
        return prompt, reply
    _, found, end_of_turn = whole.rpartition(solution.strip())
    reply = reply_text(solution.rstrip(), reasoning, prompt=prompt, template=str(tokenizer.chat_template))
    return prompt, reply + (end_of_turn if found else "")


def turn_texts(
    tokenizer: Any, before: Sequence[dict[str, Any]], turn: dict[str, Any], tools: list[dict[str, Any]] | None
) -> tuple[str, str]:
    """Like `chat_texts`, for a turn of a conversation with Python. Reasoning stands in the text of each message."""
    *messages, reply = (_as_template_reads(tokenizer, message) for message in (*before, turn))
    prompt = _rendered(tokenizer, messages, is_prompt=True, tools=tools)
    if "tool_calls" in reply:
        whole = _rendered(tokenizer, [*messages, reply], is_prompt=False, tools=tools)
        if whole.startswith(prompt):
            return prompt, whole[len(prompt) :]
    return prompt, chat_texts(tokenizer, [("user", before[0]["content"])], _with_calls(turn))[1]


def _as_template_reads(tokenizer: Any, message: dict[str, Any]) -> dict[str, Any]:
    """Calls become text if the template would drop them. Reasoning moves to its own field if the template has one."""
    if "tool_calls" not in message:
        return message
    if "tool_calls" not in str(tokenizer.chat_template):
        return {"role": message["role"], "content": _with_calls(message)}
    reasoning, text = split_thinking(message["content"])
    if not reasoning or text.strip():  # gpt-oss's template refuses a call with both
        return message
    apart = {**message, "content": "", **dict.fromkeys(REASONING_KEYS, reasoning.strip())}
    shown = _rendered(tokenizer, [{"role": "user", "content": "?"}, apart], is_prompt=False)
    return apart if reasoning.strip() in shown else message


def _with_calls(message: dict[str, Any]) -> str:
    calls = (f"<tool_call>\n{json.dumps(call['function'])}\n</tool_call>" for call in message.get("tool_calls", ()))
    return "\n".join(filter(None, [message["content"], *calls]))


def _apart(text: str) -> tuple[str | None, str]:
    """The reasoning and the solution of a text that may have both. Reasoning that never ends stays as it is."""
    reasoning, solution = split_thinking(text)
    return (None, text) if reasoning is None or not solution.strip() else (reasoning, solution.lstrip())


def _rendered(tokenizer: Any, messages: list[dict[str, Any]], *, is_prompt: bool, **options: Any) -> str:
    try:
        text: str = tokenizer.apply_chat_template(messages, add_generation_prompt=is_prompt, tokenize=False, **options)
    except Exception as error:  # templates are programs and can raise anything
        raise InputError(f"the model's chat template rejects the messages: {error}. Correct the rows.") from error
    return text


def provider_fields(message: Mapping[str, Any]) -> dict[str, Any]:
    """The reasoning and signatures of a message, which providers demand back after its tool calls."""
    return {name: message[name] for name in (*REASONING_KEYS, "reasoning_details") if message.get(name)}
