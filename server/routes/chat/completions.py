"""The two ways to complete a chat: by a vote, or by passing the request through to the model server."""

import math
import time
from collections.abc import AsyncGenerator, Iterator, Mapping
from contextlib import aclosing
from typing import Any, Protocol

from starlette.exceptions import HTTPException

from quorum.reranking.display.numbers import counted
from quorum.reranking.strategies import VOTE
from quorum.server.clients.request_context import RequestContext
from quorum.server.defaults import sample_size, solve_timeout_s
from quorum.server.errors import retry_later
from quorum.server.routes.chat import tool_turns
from quorum.server.routes.chat.request import ChatRequest
from quorum.server.routes.solve import QuestionRun
from quorum.server.service import Service
from quorum.server.worker import Event
from quorum.server.worker.process import next_event
from quorum.solving.options import NONE

MODEL = "quorum"
CHUNK = 200  # characters per part of a stream
NOT_VOTED = "The samples have no final answer and no common reply, so nothing was voted on. This is one of them."
ONE_SAMPLE = "There is only one sample, so nothing was voted on."
NO_TOOLS = "This generator cannot call `tools`"
_ABOUT = (
    *("id", "answer", "confidence", "confidence_kind", "abstained", "strategy", "clusters", "notes", "degraded"),
    *("stopped", "usage", "cached"),
)

Chunks = AsyncGenerator[dict[str, Any] | None]


class ChatCompletion(Protocol):
    """The reply to one request, in OpenAI's chat format.

    Attributes:
        model: the generator's name.
        shows_progress: whether the `reasoning_content` of the chunks is our progress, not a model's reasoning.
        is_stored: whether the history gets the question and the reply.
    """

    model: str
    shows_progress: bool
    is_stored: bool

    async def whole(self) -> dict[str, Any]: ...

    def chunks(self) -> Chunks:
        """The chunks of a stream, and None where it is silent.

        The first is always None: errors before it can still set the response's status.
        """
        ...


def chat_completion(service: Service, context: RequestContext, body: ChatRequest) -> ChatCompletion:
    """The completion that the request's `model` asks for."""
    is_direct = body.model != MODEL and body.model == service.worker.models.get("generator")
    notes = []
    if body.tools and not service.worker.sampling.get("calls_tools"):
        if body.needs_tools:
            raise HTTPException(422, f"{NO_TOOLS}. Use a generator behind a URL, or leave them out.")
        body, notes = body.model_copy(update={"tools": []}), [f"{NO_TOOLS}, so it did not see them."]
    if is_direct and service.worker.sampling.get("forwards"):
        return ForwardedCompletion(service, context, body)
    return SampledCompletion(service, context, body, is_direct=is_direct, notes=notes)


class SampledCompletion:
    """The reply that the solver chooses.

    Args:
        is_direct: draw one sample without our prompt, for a generator that has no server to pass the request to.
    """

    shows_progress = True

    def __init__(
        self, service: Service, context: RequestContext, body: ChatRequest, *, is_direct: bool, notes: list[str]
    ) -> None:
        if reason := body.why_no_vote():
            raise HTTPException(422, reason)
        options = body.solve_options(is_greedy=is_direct or service.worker.sampling["temperature"] == 0)
        chat: dict[str, Any] = {
            "earlier": body.earlier,
            "options": body.generator_options(),
            "is_direct": is_direct,
            "notes": notes,
        }
        self._turns, self._conversation = service.tool_turns, [context.caller.name, body.first_question]
        if body.is_structured:
            chat["messages"] = [
                tool_turns.restored(self._turns, message.for_samples(), conversation=self._conversation)
                for message in body.messages
            ]
        if is_direct:
            options = options.model_copy(update={"n": 1, "strategy": VOTE, "stop": NONE})
        self._run = QuestionRun(service, context, body.question, options, chat=chat)
        self.is_stored = service.history is not None and not context.is_private
        self._has_usage = body.stream_options is not None and body.stream_options.include_usage
        self.model = str(service.worker.models.get("generator"))
        self._head = {"id": f"chatcmpl-{context.request_id}", "created": int(time.time()), "model": self.model}

    async def whole(self) -> dict[str, Any]:
        answer = await self._run.solve()
        choice = {
            "index": 0,
            "message": self._message(answer),
            "logprobs": None,
            "finish_reason": _finish_reason(answer),
        }
        fields = {"object": "chat.completion", "choices": [choice], "usage": _usage(answer), "quorum": _about(answer)}
        return {**self._head, **fields}

    async def chunks(self) -> Chunks:
        run, num_finished = self._run, 0
        async with aclosing(run.events(keep_alive_s=run.service.settings.keep_alive_s)) as events:
            await anext(events)
            yield None
            samples = ("up to " if run.settings["stop"] else "") + counted(run.settings["n"], "sample")
            yield self._chunk({"role": "assistant", "content": "", "reasoning_content": f"Drawing {samples}.\n"})
            async for event, fields in events:
                if event == "candidate":  # without its answer, which may be withheld
                    num_finished += 1
                    yield self._chunk({"reasoning_content": f"{num_finished} of {samples} finished.\n"})
                elif event == "round":
                    num_finished = 0
                    yield self._chunk({"reasoning_content": f"Drawing {samples}.\n"})
                elif event == "done":
                    for chunk in self._reply_chunks(fields):
                        yield chunk
                else:
                    yield None

    def _message(self, answer: Mapping[str, Any]) -> dict[str, Any]:
        message = _message(answer)
        tool_turns.remember(self._turns, message, conversation=self._conversation)
        return message

    def _reply_chunks(self, answer: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
        message = self._message(answer)
        for name in ("reasoning_content", "reasoning", "content", "refusal"):
            text = message.get(name) or ""
            yield from (self._chunk({name: text[start : start + CHUNK]}) for start in range(0, len(text), CHUNK))
        if details := message.get("reasoning_details"):
            yield self._chunk({"reasoning_details": details})
        for index, call in enumerate(message.get("tool_calls", ())):
            yield self._chunk({"tool_calls": [{"index": index, **call}]})
        yield {**self._chunk({}, finish_reason=_finish_reason(answer)), "quorum": _about(answer)}
        if self._has_usage:
            yield {**self._chunk({}), "choices": [], "usage": _usage(answer)}

    def _chunk(self, delta: dict[str, Any], *, finish_reason: str | None = None) -> dict[str, Any]:
        choice = {"index": 0, "delta": delta, "logprobs": None, "finish_reason": finish_reason}
        return {**self._head, "object": "chat.completion.chunk", "choices": [choice]}


def _message(answer: Mapping[str, Any]) -> dict[str, Any]:
    reply = answer["reply"]
    if reply is None:
        return {"role": "assistant", "content": None, "refusal": answer["reason"]}
    message = {"role": "assistant", "content": reply["text"], "refusal": None}
    if reply["tool_calls"]:
        calls = [
            {
                "id": call["id"] or f"call_{answer['request_id']}_{index}",
                "type": "function",
                "function": _function(call),
                **({"extra_content": call["extra_content"]} if call["extra_content"] else {}),
            }
            for index, call in enumerate(reply["tool_calls"])
        ]
        return {**message, "content": reply["text"] or None, "tool_calls": calls, **reply["provider_fields"]}
    return {**message, "reasoning_content": reply["reasoning"]} if reply["reasoning"] else message


def _function(call: Mapping[str, str]) -> dict[str, str]:
    return {"name": call["name"], "arguments": call["arguments"]}


def _finish_reason(answer: Mapping[str, Any]) -> str:
    reply = answer["reply"] or {}
    return "length" if reply.get("is_cut_off") else "tool_calls" if reply.get("tool_calls") else "stop"


def _usage(answer: Mapping[str, Any]) -> dict[str, Any]:
    """`prompt_tokens` counts the prompt once, because applications read from it how full the context is."""
    usage = answer["usage"]
    return {
        **{name: usage[name] for name in ("prompt_tokens", "completion_tokens", "sent_prompt_tokens")},
        "total_tokens": usage["prompt_tokens"] + usage["completion_tokens"],
        "completion_tokens_details": {"reasoning_tokens": usage["reasoning_tokens"]},
    }


def _about(answer: Mapping[str, Any]) -> dict[str, Any]:
    is_alone = answer["usage"]["num_samples"] == 1
    about = {**{name: answer[name] for name in _ABOUT}, "voted": bool(answer["clusters"]) and not is_alone}
    about |= {name: answer[name] for name in ("corrections", "original") if name in answer}
    if answer["reply"] is not None and not about["voted"]:
        about["notes"] = [ONE_SAMPLE if is_alone else NOT_VOTED, *answer["notes"]]
    return about


class ForwardedCompletion:
    """The model server's own reply, under this server's keys and limits."""

    shows_progress = is_stored = False

    def __init__(self, service: Service, context: RequestContext, body: ChatRequest) -> None:
        self._service, self._context, self._body, self.model = service, context, body.forwarded(), body.model
        settings, model = service.settings, service.worker.sampling
        asked = max(body.max_tokens or 0, body.max_completion_tokens or 0)
        length = asked or sample_size(settings, model, n=None, max_tokens=None).max_tokens
        has_limits = "max_request_tokens" in settings.model_fields_set or settings.sampling.max_tokens is not None
        if not asked and (has_limits or any(key.tokens_per_minute for key in settings.keys)):
            self._body["max_tokens"] = length  # not always, since some servers refuse a limit beyond their context
        self._num_tokens = (body.n or 1) * length
        self._timeout_s = body.timeout_s or solve_timeout_s(settings, model, max_tokens=length)
        self._has_time_limit = not body.stream or body.timeout_s is not None
        context.log_fields["forwarded"] = True

    async def whole(self) -> dict[str, Any]:
        async with aclosing(self.chunks()) as parts:
            (reply,) = [part async for part in parts if part is not None]
        return reply

    async def chunks(self) -> Chunks:
        start_by = self._context.started + self._timeout_s
        deadline, wait_s = start_by if self._has_time_limit else math.inf, self._service.settings.keep_alive_s
        async with self._service.model_job(
            self._context,
            "forward",
            self._body,
            num_tokens=self._num_tokens,
            deadline=start_by,
            has_limit=self._has_time_limit,
        ) as events:
            event = _accepted(await next_event(events, deadline, wait_s=wait_s))
            yield None
            usage: dict[str, Any] = {}
            while event is None or event[0] != "done":
                usage = (event and event[1].get("usage")) or usage  # some servers repeat it in every chunk
                yield None if event is None else event[1]
                event = _accepted(await next_event(events, deadline, wait_s=wait_s))
        self._measure(usage)

    def _measure(self, usage: Mapping[str, Any]) -> None:
        prompt, completion = usage.get("prompt_tokens") or 0, usage.get("completion_tokens") or 0
        self._context.log_fields |= {"prompt_tokens": prompt, "completion_tokens": completion}
        for kind, count in {"prompt": prompt, "sent_prompt": prompt, "completion": completion}.items():
            self._service.metrics.tokens.labels(kind).inc(count)


def _accepted(event: Event | None) -> Event | None:
    """The event, unless it is the model server's refusal. Only what concerns the client's own request is repeated."""
    if event is None or event[0] != "rejected":
        return event
    status, retry_after_s = event[1]["status"], event[1]["retry_after_s"]
    if status in (400, 413, 422):
        raise HTTPException(status, f"The model server refused the request: {event[1]['message']}")
    raise retry_later(429 if status == 429 else 503, f"The model server replied with status {status}.", retry_after_s)
