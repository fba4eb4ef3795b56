"""A response of OpenAI's Responses API and its events, built from a chat completion."""

import itertools
import time
from collections.abc import Iterator, Mapping
from typing import Any

from quorum.server.routes.chat.responses_request import ResponsesRequest

Json = dict[str, Any]
_INCOMPLETE = {"length": "max_output_tokens", "content_filter": "content_filter"}  # by finish reason
_PARTS = {"content": ("output_text", "text"), "refusal": ("refusal", "refusal")}  # type and text field, by chat field


class ResponseBuilder:
    """Collects the chunks of a chat completion into a response. Each step returns the events that report it."""

    def __init__(self, request: ResponsesRequest, request_id: str, *, model: str, is_stored: bool) -> None:
        self._id = request_id
        self._response: Json = {**_settings(request), "id": f"resp_{request_id}", "model": model, "store": is_stored}
        self._items: dict[str | int, Json] = {}  # text by its chat field, calls by their index
        self._finish_reason: str | None = None
        self._numbers = itertools.count()

    def whole(self, completion: Mapping[str, Any]) -> Json:
        """The response for a completion that is not streamed."""
        choices = [{**choice, "delta": choice["message"]} for choice in completion["choices"]]
        self.add({**completion, "choices": choices})
        self.finish()
        return self._response

    def start(self) -> list[Json]:
        return [self._event(kind, response=dict(self._response)) for kind in ("created", "in_progress")]

    def add(self, chunk: Mapping[str, Any], *, shows_progress: bool = False) -> list[Json]:
        """Add a chunk. A response has one reply, so further choices are left out.

        Args:
            shows_progress: see `ChatCompletion`.
        """
        if chunk.get("usage"):
            self._response["usage"] = _usage(chunk["usage"])
        if "quorum" in chunk:
            self._response["quorum"] = chunk["quorum"]
        choice: Json = next((choice for choice in chunk.get("choices") or () if not choice.get("index")), {})
        self._finish_reason = choice.get("finish_reason") or self._finish_reason
        delta, events = choice.get("delta") or {}, []
        if shows_progress and (progress := delta.get("reasoning_content")):
            events.append(self._event("in_progress", response=dict(self._response), progress=progress))
        for field in filter(delta.get, _PARTS):
            events += self._add_text(field, delta[field])
        for place, call in enumerate(delta.get("tool_calls") or ()):
            events += self._add_call(call.get("index", place), call)
        return events

    def finish(self) -> list[Json]:
        reason = _INCOMPLETE.get(self._finish_reason or "")
        status = "incomplete" if reason else "completed"
        events = [] if self._items else list(self._add_text("content", ""))
        for key, item in self._items.items():
            item["status"] = status
            events += self._close(key)
        details = reason and {"reason": reason}
        self._response |= {"status": status, "incomplete_details": details, "output": list(self._items.values())}
        return [*events, self._event(status, response=self._response)]

    def fail(self, message: str) -> list[Json]:
        """The last event of a stream that failed. The official clients raise an exception only for its own `error`."""
        error = {"code": "server_error", "message": message}
        return [self._event("failed", response={**self._response, "status": "failed", "error": error}, error=error)]

    def _add_text(self, field: str, text: str) -> Iterator[Json]:
        kind, name = _PARTS[field]
        if field not in self._items:
            yield self._open(
                field, {"type": "message", "id": f"msg_{self._id}_{field}", "role": "assistant"}, content=[]
            )
            part = {"type": kind, name: "", **({"annotations": [], "logprobs": []} if field == "content" else {})}
            self._items[field]["content"] = [dict(part)]
            yield self._event("content_part.added", **self._place(field), part=part)
        self._items[field]["content"][0][name] += text
        yield self._event(f"{kind}.delta", **self._place(field), delta=text, logprobs=[])

    def _add_call(self, index: int, call: Mapping[str, Any]) -> Iterator[Json]:
        function = call.get("function") or {}
        if index not in self._items:
            item = {"type": "function_call", "id": f"fc_{self._id}_{index}", "name": function.get("name") or ""}
            yield self._open(index, item, call_id=call.get("id") or f"call_{self._id}_{index}", arguments="")
        if arguments := function.get("arguments"):
            self._items[index]["arguments"] += arguments
            yield self._event("function_call_arguments.delta", **self._place(index), delta=arguments)

    def _open(self, key: str | int, item: Json, **fields: Any) -> Json:
        item = self._items[key] = {**item, **fields, "status": "in_progress"}
        return self._event("output_item.added", output_index=len(self._items) - 1, item=dict(item))

    def _close(self, key: str | int) -> Iterator[Json]:
        item, place = self._items[key], self._place(key)
        if isinstance(key, int):
            yield self._event("function_call_arguments.done", **place, name=item["name"], arguments=item["arguments"])
        else:
            (kind, name), (part,) = _PARTS[key], item["content"]
            yield self._event(f"{kind}.done", **place, **{name: part[name]}, logprobs=[])
            yield self._event("content_part.done", **place, part=part)
        yield self._event("output_item.done", output_index=place["output_index"], item=item)

    def _place(self, key: str | int) -> Json:
        place = {"item_id": self._items[key]["id"], "output_index": list(self._items).index(key)}
        return place if isinstance(key, int) else {**place, "content_index": 0}

    def _event(self, kind: str, **fields: Any) -> Json:
        return {"type": f"response.{kind}", "sequence_number": next(self._numbers), **fields}


def _settings(request: ResponsesRequest) -> Json:
    """A response that has just begun. It repeats the request's settings."""
    given = request.model_dump(exclude={"input"}, exclude_none=True)
    defaults: Json = {
        **dict.fromkeys(("instructions", "max_output_tokens", "temperature", "top_p", "reasoning")),
        "tools": [],
        "tool_choice": "auto",
        "parallel_tool_calls": True,
        "metadata": {},
        "text": {"format": {"type": "text"}},
    }
    return {
        "object": "response",
        "created_at": int(time.time()),
        "status": "in_progress",
        "output": [],
        **dict.fromkeys(("error", "incomplete_details", "previous_response_id", "usage")),
        **{name: given.get(name, default) for name, default in defaults.items()},
    }


def _usage(usage: Mapping[str, Any]) -> Json:
    prompt, completion = usage.get("prompt_tokens") or 0, usage.get("completion_tokens") or 0
    cached = (usage.get("prompt_tokens_details") or {}).get("cached_tokens") or 0
    reasoning = (usage.get("completion_tokens_details") or {}).get("reasoning_tokens") or 0
    return {
        "input_tokens": prompt,
        "input_tokens_details": {"cached_tokens": cached, "cache_write_tokens": 0},
        "output_tokens": completion,
        "output_tokens_details": {"reasoning_tokens": reasoning},
        "total_tokens": prompt + completion,
    }
