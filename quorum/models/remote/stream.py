"""A reply that a server streams. Of each token, only its text and two numbers are kept.

OpenAI's API has no request that cancels a completion. Servers stop generating when the client closes a stream.
"""

import json
import time
from array import array
from collections import deque
from collections.abc import AsyncGenerator, Callable, Mapping
from dataclasses import dataclass
from typing import Any

import aiohttp

from quorum.errors import Unavailable
from quorum.models.protocols import ErrorReply
from quorum.models.remote.api_keys import without_secrets
from quorum.models.remote.errors import invalid_reply
from quorum.models.remote.replies import Reply, content_of, num_before, read_reply

CHARACTERS_PER_TOKEN = 3.0  # of mathematics, until a server has counted some
NUM_LAST_TOKENS = 16  # enough for the last line of a verdict
CHUNK_BYTES = 2**15  # parsed events take ten times their size
MAX_EVENT_BYTES = 2**26
DONE: dict[str, Any] = {}  # stands for `[DONE]`
_SURROGATES = "surrogatepass"  # JSON can hold half a character


def is_stream(response: aiohttp.ClientResponse) -> bool:
    return "event-stream" in response.content_type or "ndjson" in response.content_type


async def events_of(url: str, response: aiohttp.ClientResponse) -> AsyncGenerator[list[dict[str, Any]]]:
    """The events of a stream, several at a time as they arrive. Reads server-sent events, and Ollama's JSON Lines.

    Raises:
        ErrorReply: an event is an error. The events before it are yielded first.
        InvalidReply: an event is not JSON.
    """
    rest, is_over = b"", False
    while not is_over:
        chunk = await response.content.read(CHUNK_BYTES)
        is_over = not chunk
        *lines, rest = (rest + (chunk or b"\n")).split(b"\n")
        if len(rest) > MAX_EVENT_BYTES:
            raise invalid_reply(url, "a stream of events", rest[:300].decode(errors="replace"))
        events: list[dict[str, Any]] = []
        try:
            for line in lines:
                if line and (event := _event(url, line)) is not None:
                    events.append(event)
        except ErrorReply, Unavailable:
            yield events
            raise
        if events:
            yield events


def _event(url: str, line: bytes) -> dict[str, Any] | None:
    """The event of a line; None for a comment or another field."""
    payload = line.removeprefix(b"data:").removeprefix(b"error:").strip()
    if not payload.startswith(b"{"):
        if payload and payload != b"[DONE]" and line.startswith(b"data:"):
            raise invalid_reply(url, "JSON", payload.decode(errors="replace"))
        return DONE if payload == b"[DONE]" else None
    try:
        event: dict[str, Any] = json.loads(payload)
    except (ValueError, RecursionError) as error:
        raise invalid_reply(url, "JSON", payload.decode(errors="replace")) from error
    if event.get("error") or event.get("object") == "error" or line.startswith(b"error:"):
        raise _error_reply(event)
    return event


def _error_reply(event: Mapping[str, Any]) -> ErrorReply:
    """An error within a stream, as the error that the server would have sent instead of a whole reply."""
    error = event.get("error") or event
    code = error.get("code") if isinstance(error, dict) else None
    status = code if isinstance(code, int) and 400 <= code < 600 else 500
    return ErrorReply(status, without_secrets(json.dumps(event)))


class ReplyStream:
    """What has arrived of one sample.

    Args:
        on_text: gets each piece of text or reasoning.

    Attributes:
        num_characters: of the text, the reasoning and the arguments of tool calls.
        heard_s: when the request was sent, or the last piece arrived.
        max_pause_s: the longest time between two pieces.
        num_attempts: how often the sample was asked for.
        is_open: a server is working on the sample.
        is_prompt_shared: the sample is a further choice of another sample's request.
        provider: who runs the model behind a router, if the router says so.
    """

    def __init__(self, on_text: Callable[[str], None] | None = None) -> None:
        self._on_text = on_text
        self.num_attempts = 0
        self.is_open = False
        self.provider = ""
        self._reset()

    def _reset(self) -> None:
        self._text, self._reasoning = bytearray(), bytearray()
        self._reasoning_field = "reasoning"
        self._logprobs, self._token_lengths = array("d"), array("I")
        self._piece_lengths = array("I")
        self._last_tokens: deque[Any] = deque(maxlen=NUM_LAST_TOKENS)
        self._tool_calls: dict[object, dict[str, Any]] = {}
        self._details: list[dict[str, Any]] = []
        self.usage: Mapping[str, Any] = {}
        self.finish_reason: str | None = None
        self.num_characters = 0
        self.is_prompt_shared = False
        self.begun_s = self.heard_s = time.monotonic()
        self.max_pause_s = 0.0

    def begin(self) -> None:
        """The request is sent, perhaps again."""
        self._reset()
        self.num_attempts += 1

    @property
    def elapsed_s(self) -> float:
        """Seconds since the request was sent; 0 if it was not."""
        return time.monotonic() - self.begun_s if self.num_attempts else 0.0

    @property
    def num_logprobs(self) -> int:
        """Tokens that came with a log-probability."""
        return len(self._logprobs)

    @property
    def num_pieces(self) -> int:
        """Events with text or reasoning. Most servers send one for each token."""
        return len(self._piece_lengths)

    def share_before(self, text: str) -> float:
        """The share of the pieces that came before the text that the stream ends with."""
        return (num_before(text, self._piece_lengths) or 0) / max(self.num_pieces, 1)

    def add(self, choice: Mapping[str, Any], now_s: float) -> None:
        """Add the choice of one event. Raises AttributeError, LookupError or TypeError if it has another form."""
        if self.num_characters:
            self.max_pause_s = max(self.max_pause_s, now_s - self.heard_s)
        self.heard_s = now_s
        delta = choice.get("delta") or choice.get("message")
        text, thought = content_of(delta) if delta else (choice.get("text") or "", "")
        if thought:
            if not self._reasoning and delta and delta.get("reasoning_content"):
                self._reasoning_field = "reasoning_content"
            self._reasoning += thought.encode(errors=_SURROGATES)
        if text:
            self._text += text.encode(errors=_SURROGATES)
        if piece := thought + text:
            self.num_characters += len(piece)
            self._piece_lengths.append(len(piece))
            if self._on_text is not None:
                self._on_text(piece)
        if delta and delta.get("tool_calls"):
            self._add_tool_calls(delta["tool_calls"])
        if delta and delta.get("reasoning_details"):
            self._add_details(delta["reasoning_details"])
        if logprobs := choice.get("logprobs"):
            self._add_tokens(logprobs)
        self.finish_reason = choice.get("finish_reason") or self.finish_reason

    def reply(self, *, is_thinking: bool) -> Reply | None:
        """The reply, as if it had come in one piece. Its `tokens` are only the last ones."""
        message = {
            "content": self._text.decode(errors=_SURROGATES),
            self._reasoning_field: self._reasoning.decode(errors=_SURROGATES),
            "tool_calls": list(self._tool_calls.values()),
            "reasoning_details": self._details,
        }
        choice = {"message": message, "finish_reason": self.finish_reason, "logprobs": {"content": self._last_tokens}}
        body = {"choices": [choice], "usage": self.usage}
        return read_reply(body, is_thinking=is_thinking, all_tokens=(self._logprobs, self._token_lengths))

    def _add_tokens(self, logprobs: Mapping[str, Any]) -> None:
        for token in logprobs.get("content") or _as_chat_tokens(logprobs):
            if token["logprob"] is not None:
                self._logprobs.append(token["logprob"])
            self._token_lengths.append(len(token["token"]))
            self._last_tokens.append(token)

    def _add_details(self, pieces: list[Mapping[str, Any]]) -> None:
        """Join OpenRouter's pieces of one block of reasoning, because its signature holds only for the whole text."""
        for piece in pieces:
            last = self._details[-1] if self._details else None
            if last is None or "data" in piece or any(piece.get(key) != last.get(key) for key in ("type", "index")):
                self._details.append(dict(piece))
                continue
            for key, value in piece.items():
                if value:
                    last[key] = (last.get(key) or "") + value if key in ("text", "summary") else value

    def _add_tool_calls(self, pieces: list[Mapping[str, Any]]) -> None:
        """Pieces of one call have the same index. Gemini and Ollama send whole calls, without one."""
        for piece in pieces:
            function = piece.get("function") or {}
            index = piece.get("index")
            if index is None:
                index = len(self._tool_calls) - (not function.get("name"))
            call = self._tool_calls.setdefault(index, {"id": "", "function": {"name": "", "arguments": ""}})
            arguments = function.get("arguments")
            arguments = arguments or "" if isinstance(arguments, str | None) else json.dumps(arguments)
            call["id"] = call["id"] or piece.get("id")
            call["extra_content"] = call.get("extra_content") or piece.get("extra_content")
            call["function"]["name"] = call["function"]["name"] or function.get("name")
            call["function"]["arguments"] += arguments
            self.num_characters += len(arguments)


def _as_chat_tokens(logprobs: Mapping[str, Any]) -> list[dict[str, Any]]:
    """The tokens of a plain completion in the format of chats."""
    texts = logprobs.get("tokens") or ()
    tops = logprobs.get("top_logprobs") or [None] * len(texts)
    return [
        {
            "token": text,
            "logprob": logprob,
            "top_logprobs": [{"token": t, "logprob": p} for t, p in (top or {}).items()],
        }
        for text, logprob, top in zip(texts, logprobs.get("token_logprobs") or (), tops, strict=False)
    ]


@dataclass
class TokenEstimates:
    """Estimates the tokens of a stream that the server has not counted, from the streams that it has."""

    num_streams: int = 0
    num_tokens: int = 0
    num_characters: int = 0
    num_logprobs: int = 0
    num_pieces: int = 0
    seconds: float = 0.0
    hides_reasoning: bool = False

    @property
    def mean_tokens(self) -> int:
        """Of a finished stream; 0 without any."""
        return round(self.num_tokens / max(self.num_streams, 1))

    def add(self, stream: ReplyStream, reply: Reply) -> None:
        """Learn from a finished stream."""
        if reply.num_tokens and stream.num_characters:
            self.num_streams += 1
            self.num_tokens += reply.num_tokens
            self.num_characters += stream.num_characters
            self.num_logprobs += stream.num_logprobs
            self.num_pieces += stream.num_pieces
            self.seconds += stream.elapsed_s
            self.hides_reasoning |= reply.hides_reasoning

    def estimate(self, stream: ReplyStream) -> int:
        """By the time if the server hides the reasoning, else by what has counted tokens so far, else by characters."""
        if self.hides_reasoning and self.seconds:
            return round(stream.elapsed_s * self.num_tokens / self.seconds)
        if stream.num_logprobs and self.num_logprobs >= 0.9 * self.num_tokens:
            return stream.num_logprobs
        if self.num_tokens and 0.9 <= self.num_pieces / self.num_tokens <= 1:
            return stream.num_pieces
        per_token = self.num_characters / self.num_tokens if self.num_tokens else CHARACTERS_PER_TOKEN
        return round(stream.num_characters / per_token)
