"""Ollama's replies in OpenAI's format."""

import json
import secrets
import time
from collections.abc import Mapping
from typing import Any


def from_ollama(reply: Any, *, is_piece: bool = False) -> Any:
    """What `read_reply` needs of a reply, or of a piece of its stream. Anything else stays as it is."""
    if not isinstance(reply, dict) or not ("message" in reply or "response" in reply):
        return reply
    reason = reply.get("done_reason") or ("stop" if reply.get("done") else None)
    if reply.get("done") is False and not is_piece:  # Ollama has given up on a text that repeats itself
        reason = "abort"
    choice: dict[str, Any] = {"finish_reason": reason, "logprobs": {"content": reply.get("logprobs")}}
    if "message" in reply:
        choice["message"] = _message(reply["message"] or {})
    else:
        choice["text"] = reply["response"]
    usage = {"prompt_tokens": reply.get("prompt_eval_count"), "completion_tokens": reply.get("eval_count")}
    return {"choices": [choice], "usage": usage}


class ForwardedReply:
    """The reply to one chat that passes through, with every field that OpenAI's clients expect.

    Args:
        body: the client's request.
    """

    def __init__(self, body: Mapping[str, Any]) -> None:
        self._head = {"id": f"chatcmpl-{secrets.token_hex(12)}", "created": int(time.time()), "model": body["model"]}
        self._wants_usage = bool((body.get("stream_options") or {}).get("include_usage"))
        self._num_calls = 0
        self._has_begun = False

    def whole(self, reply: Mapping[str, Any]) -> dict[str, Any]:
        message = _message(reply.get("message") or {})
        self._num_calls = len(message.get("tool_calls", ()))
        choice = {"index": 0, "message": message, "logprobs": _logprobs(reply), "finish_reason": self._reason(reply)}
        return {**self._head, "object": "chat.completion", "choices": [choice], "usage": _usage(reply)}

    def chunks(self, piece: Mapping[str, Any]) -> list[dict[str, Any]]:
        """The events for the next piece of the stream."""
        delta = _message(piece.get("message") or {})
        if self._has_begun:
            del delta["role"]
        self._has_begun = True
        for call in delta.get("tool_calls", ()):
            call["index"] = self._num_calls
            self._num_calls += 1
        head = {**self._head, "object": "chat.completion.chunk"}
        choice = {"index": 0, "delta": delta, "logprobs": _logprobs(piece), "finish_reason": self._reason(piece)}
        chunks = [{**head, "choices": [choice]}]
        if piece.get("done") and self._wants_usage:
            chunks.append({**head, "choices": [], "usage": _usage(piece)})
        return chunks

    def _reason(self, reply: Mapping[str, Any]) -> str | None:
        if not reply.get("done"):
            return None
        reason = reply.get("done_reason") or "stop"
        return "tool_calls" if reason == "stop" and self._num_calls else reason


def _message(message: Mapping[str, Any]) -> dict[str, Any]:
    found = {"role": "assistant", "content": message.get("content") or ""}
    if message.get("thinking"):
        found["reasoning"] = message["thinking"]
    if message.get("tool_calls"):
        found["tool_calls"] = [_tool_call(call) for call in message["tool_calls"]]
    return found


def _tool_call(call: Mapping[str, Any]) -> dict[str, Any]:
    function = {"name": call["function"]["name"], "arguments": json.dumps(call["function"].get("arguments") or {})}
    return {"id": call.get("id") or f"call_{secrets.token_hex(4)}", "type": "function", "function": function}


def _logprobs(reply: Mapping[str, Any]) -> dict[str, Any] | None:
    return {"content": reply["logprobs"]} if reply.get("logprobs") else None


def _usage(reply: Mapping[str, Any]) -> dict[str, int]:
    prompt, completion = reply.get("prompt_eval_count") or 0, reply.get("eval_count") or 0
    return {"prompt_tokens": prompt, "completion_tokens": completion, "total_tokens": prompt + completion}
