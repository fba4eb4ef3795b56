"""Requests in OpenAI's format, as Ollama's own API takes them."""

import json
from collections.abc import Mapping, Sequence
from typing import Any

CHAT, GENERATE = "/api/chat", "/api/generate"
REPEAT_PENALTY = "repeat_penalty"  # llama.cpp has the same name
_SAMPLING = ("temperature", "top_p", "top_k", "min_p", "presence_penalty", "frequency_penalty", "seed", "stop")
_THINK = {"none": False, "minimal": "low", "xhigh": "max", "ultra": "max"}  # efforts that Ollama calls otherwise
_OF_CLIENTS = (
    *_SAMPLING,
    *("model", "messages", "stream", "max_tokens", "max_completion_tokens", "logprobs", "top_logprobs"),
    *("tools", "response_format", "reasoning", "reasoning_effort", "chat_template_kwargs"),
)


def ollama_request(body: Mapping[str, Any]) -> tuple[str, dict[str, Any]] | None:
    """The endpoint and the body; None if a part has no counterpart there, such as audio. Unknown fields stay."""
    rest = {name: value for name, value in body.items() if value is not None}
    try:
        options, think, output_format = _options(rest), _think(rest), _format(rest)
        if "messages" in rest:
            rest["messages"] = _messages(rest["messages"])
    except AttributeError, LookupError, TypeError, ValueError:
        return None
    num_top = rest.pop("top_logprobs", 0 if "messages" in rest else rest.get("logprobs"))
    if rest.pop("logprobs", False):
        rest |= {"logprobs": True, "top_logprobs": num_top}
    rest.pop("stream_options", None)
    rest |= {"options": options, "stream": rest.get("stream", False), "truncate": False, "shift": False}
    if think is not None:
        rest["think"] = think
    if output_format is not None:
        rest["format"] = output_format
    if "messages" in rest:
        return CHAT, rest
    return GENERATE, {**rest, "raw": True}


def forwarded_request(body: Mapping[str, Any]) -> dict[str, Any] | None:
    """The same for a client's chat that passes through.

    As on Ollama's OpenAI endpoint, a long chat loses its first messages, and the client has no say in how the model is
    loaded.
    """
    found = ollama_request({name: value for name, value in body.items() if name in _OF_CLIENTS})
    return None if found is None else {**found[1], "truncate": True}


def _options(rest: dict[str, Any]) -> dict[str, Any]:
    """Take the sampling parameters out of a body."""
    options = {name: rest.pop(name) for name in (*_SAMPLING, REPEAT_PENALTY) if name in rest}
    if isinstance(options.get("stop"), str):
        options["stop"] = [options["stop"]]
    limit = rest.pop("max_tokens", -1)
    return {**options, "num_predict": rest.pop("max_completion_tokens", limit), **rest.pop("options", {})}


def _think(rest: dict[str, Any]) -> Any:
    """Take the three ways to ask for reasoning out of a body."""
    think = rest.pop("chat_template_kwargs", {}).get("enable_thinking")
    think = rest.pop("reasoning_effort", think)
    think = rest.pop("reasoning", {}).get("effort", think)
    return _THINK.get(think, think)


def _format(rest: dict[str, Any]) -> Any:
    """Take the demand for JSON out of a body."""
    asked = rest.pop("response_format", {})
    if asked.get("type") == "json_schema":
        return asked["json_schema"]["schema"]
    return "json" if asked.get("type") == "json_object" else None


def _messages(messages: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    found = []
    tool_names: dict[str, str] = {}  # by the id of the call
    for message in messages:
        own = {"role": message["role"], **_content(message.get("content") or "")}
        if thinking := message.get("reasoning") or message.get("reasoning_content"):
            own["thinking"] = thinking
        if calls := message.get("tool_calls"):
            own["tool_calls"] = [_tool_call(call) for call in calls]
            tool_names |= {call["id"]: call["function"]["name"] for call in own["tool_calls"]}
        if call_id := message.get("tool_call_id"):
            own |= {"tool_call_id": call_id, "tool_name": message.get("name") or tool_names.get(call_id, "")}
        found.append(own)
    return found


def _content(content: str | Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """The text and the images of a message. Raises LookupError for other parts, and for an image's address."""
    if isinstance(content, str):
        return {"content": content}
    texts = [part["text"] for part in content if part["type"] == "text"]
    images = [part["image_url"]["url"].split(";base64,")[1] for part in content if part["type"] != "text"]
    found: dict[str, Any] = {"content": "\n\n".join(texts)}
    if images:
        found["images"] = images
    return found


def _tool_call(call: Mapping[str, Any]) -> dict[str, Any]:
    function = call["function"]
    arguments = json.loads(function["arguments"] or "{}")
    return {"id": call.get("id", ""), "function": {"name": function["name"], "arguments": arguments}}
