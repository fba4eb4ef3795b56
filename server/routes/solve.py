"""`POST /v1/solve`: answers one question, from the cache or by a job in the worker process."""

import hashlib
import json
import math
import time
from collections.abc import AsyncGenerator, Mapping, Sequence
from contextlib import aclosing
from typing import Any, Self

from fastapi import APIRouter
from pydantic import Field, model_validator
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from quorum.errors import QuorumError
from quorum.reranking.stopping.race import DEFAULT_SLOTS
from quorum.reranking.stopping.rules import parse_rule, settling_strategies
from quorum.server.clients.connection import KEEP_ALIVE, EventStream, event_bytes, unless_disconnected
from quorum.server.clients.request_context import RequestContext, context_of
from quorum.server.defaults import Size, default_stop, request_defaults, sample_size, solve_timeout_s
from quorum.server.errors import INTERNAL_ERROR, problem
from quorum.server.history.store import SolveRecord, new_id
from quorum.server.middleware.body import JsonRoute
from quorum.server.routes import (
    QUESTION_NAMES,
    MaxTokens,
    NumSamples,
    QuestionText,
    Seed,
    Stop,
    Store,
    Temperature,
    Timeout,
    TopP,
    VoteOptions,
    given_options,
)
from quorum.server.routes.openapi import MODEL_ERRORS, responses
from quorum.server.service import TEXT_TIMEOUT_S, Service, json_response, service_of
from quorum.server.settings import ServeSettings
from quorum.server.worker import Event
from quorum.server.worker.process import Events, ShuttingDown, TimeLimit, WorkerLost, next_event
from quorum.solving.options import DEFAULTS, NONE

REMEDY = "Lower `n` or `max_tokens`, or raise `timeout_s`."
NOT_STORED = "The history's database does not answer, so this solve was not stored and has no `id`."
LONGEST_CHOICE_S = 1.0  # of a request's time limit, for choosing from the samples that arrived
router = APIRouter(route_class=JsonRoute, tags=["Solve"])


class SolveOptions(VoteOptions):
    """How to answer a question."""

    n: NumSamples | None = Field(None, description="Number of solutions to sample. Default: the server's, usually 32.")
    temperature: Temperature | None = Field(
        None, description="0 is greedy decoding and requires `n` = 1. Default: the model's, usually 0.6."
    )
    top_p: TopP | None = Field(None, description="Default: the model's, usually 0.95.")
    max_tokens: MaxTokens | None = Field(
        None,
        description="Maximum length of each solution. Default: 512, 2,048 for a chat model, and 32,768 "
        "for a reasoning model.",
    )
    seed: Seed = 0
    timeout_s: Timeout | None = Field(
        None,
        description="Time limit in seconds. The answer then comes from the samples that arrived, and `notes` says so; "
        "without any, the request fails with 504. Default: the server's, usually 60 and more for a reasoning model, "
        "and none for a stream.",
    )
    stop: Stop | None = None
    store: Store = None
    return_candidates: bool = Field(False, description="Include every sampled solution in the response.")
    stream: bool = Field(False, description="Send server-sent events instead of a single JSON object.")

    @model_validator(mode="after")
    def _check_temperature(self) -> Self:
        if self.temperature == 0 and (self.n or 2) > 1:
            raise ValueError("At temperature 0 all samples are the same. Set `n` to 1, or raise the temperature.")
        if self.temperature is not None and 0 < self.temperature < 0.01:
            raise ValueError("`temperature` must be 0 or at least 0.01.")
        return self

    def settings(self, server: ServeSettings, model: Mapping[str, Any]) -> tuple[dict[str, Any], Size]:
        """The `SolverOptions` of this request as JSON values, and the size that counts against limits.

        Args:
            server, model: the defaults; see `sample_size`.
        """
        size = sample_size(server, model, n=self.n, max_tokens=self.max_tokens)
        stop = self.stop or self._default_stop(default_stop(server, model))
        settings = {
            **{name: value for name, value in DEFAULTS.items() if name in SolveOptions.model_fields},
            **{name: model[name] for name in ("temperature", "top_p", "recalculate")},
            **request_defaults(server),
            **given_options(self),
            "n": size.n,
            "max_tokens": size.max_tokens if size.is_limited else None,
            "stop": None if stop == NONE else stop,
        }
        return settings, size

    def _default_stop(self, stop: str) -> str | None:
        """The server's stopping rule, unless the request asks for something that needs all samples."""
        if stop == NONE or self.max_risk is not None:
            return None
        needs_all = self.strategy not in (None, *settling_strategies()) and parse_rule(stop).needs_vote
        return None if needs_all else stop


class SolveRequest(SolveOptions):
    """A question and how to answer it."""

    question: QuestionText = Field(validation_alias=QUESTION_NAMES, description="May also be called `problem`.")


class QuestionRun:
    """One question of one request.

    Args:
        chat: for a conversation, its `earlier` messages and more; see `quorum.server.worker.conversations`. The answer
            then has a `reply`.
    """

    def __init__(
        self,
        service: Service,
        context: RequestContext,
        question: str,
        body: SolveOptions,
        *,
        chat: Mapping[str, Any] | None = None,
    ) -> None:
        self.service, self.context, self.question, self._chat = service, context, question, chat
        self.settings, size = body.settings(service.settings, service.worker.sampling)
        self._note, self._num_tokens = size.note, size.n * size.max_tokens
        timeout_s = body.timeout_s or solve_timeout_s(
            service.settings,
            service.worker.sampling,
            max_tokens=size.max_tokens,
            rounds=1 if self.settings["stop"] is None else math.ceil(self.settings["n"] / DEFAULT_SLOTS),
        )
        self._limit_s = math.inf if body.stream and body.timeout_s is None else timeout_s
        self._shows_text = body.stream and chat is None
        self._start_by = context.started + timeout_s
        context.log_fields |= {name: self.settings[name] for name in ("n", "max_tokens", "strategy")}
        if service.settings.log_questions and not context.is_private:
            context.log_fields["question"] = self.question

    async def solve(self) -> dict[str, Any]:
        """The answer, including its candidates."""
        async with aclosing(self.events()) as events:
            async for event, fields in events:
                if event == "done":
                    return fields
        raise AssertionError("the last event is `done`")

    async def events(self, *, keep_alive_s: float | None = None) -> AsyncGenerator[Event]:
        """The events of the solve, ending with `done`.

        The first one is `started`: errors before it can still set the response's status. `alive` follows
        whenever there was no other event for `keep_alive_s` seconds.

        Raises:
            HTTPException, QuorumError: see `Service.model_job` and `next_event`.
        """
        key = cache_key(
            owner=self.context.caller.name, question=self.question, chat=self._chat, settings=self.settings,
            models=self.service.worker.models, note=self._note,
        )  # fmt: skip
        cached = self.service.cache.get(key)
        if cached is not None:
            self.service.metrics.replayed.labels("cache").inc()
            self.context.log_fields["cached"] = True
            yield "started", {}
            *before, (_, answer) = json.loads(cached)
            for event, fields in before:
                yield event, fields
            yield "done", self._reply(answer, is_cached=True)
            return
        seen: list[Event] = []
        job = self.service.model_job(
            self.context,
            "solve",
            {"question": self.question, "conversation": self._chat, "shows_text": self._shows_text, **self.settings},
            num_tokens=self._num_tokens,
            deadline=self._start_by,
            has_limit=math.isfinite(self._limit_s),
        )
        # Leave a moment to choose from the samples that arrived.
        deadline = self.context.started + self._limit_s - min(LONGEST_CHOICE_S, 0.1 * self._limit_s)
        is_late = False
        async with job as arriving:
            yield "started", {}
            while not seen or seen[-1][0] != "done":
                try:
                    found = await next_event(arriving, deadline, wait_s=keep_alive_s)
                except TimeLimit:
                    if is_late:
                        raise
                    self._hurry(arriving, seen)
                    is_late, deadline = True, time.monotonic() + TEXT_TIMEOUT_S
                    continue
                except WorkerLost:
                    asked = {"question": self.question, **self.settings}
                    found = "done", await self.service.vote_after_crash(self.context, seen, asked, chat=self._chat)
                found = found or ("alive", {})
                if found[0] not in ("alive", "text"):  # the `candidate` event has all of the text
                    seen.append(found)
                if found[0] != "done":
                    yield found
        answer = self._finish(seen[-1][1])
        if not answer["degraded"] and not self.context.is_private:
            self.service.cache.put(key, json.dumps([*seen[:-1], ("done", answer)]).encode())
        yield "done", self._reply(answer, is_cached=False)

    def _hurry(self, job: Events, seen: Sequence[Event]) -> None:
        """Let the solver choose from the samples that arrived before the time limit.

        Raises:
            TimeLimit: there are none, or the risk of an answer was limited, which takes all samples and their scores.
        """
        cancelled = {fields["sample"] for event, fields in seen if event == "cancelled"}
        samples = [fields for event, fields in seen if event == "candidate" and fields["sample"] not in cancelled]
        if all(fields["finish_reason"] == "error" for fields in samples) or self.settings["max_risk"] is not None:
            if self.service.worker.is_ending:
                raise ShuttingDown
            raise job.time_limit(f"There was no answer within {self._limit_s:g} seconds.", remedy=REMEDY)
        is_ending = self.service.worker.is_ending
        limit = "before the server shut down." if is_ending else f"within {self._limit_s:g} seconds. {REMEDY}"
        self.service.worker.hurry(job, limit)

    def _finish(self, solved: dict[str, Any]) -> dict[str, Any]:
        """Add the answer to the metrics and the log; return it with an ID."""
        self._measure(solved)
        self.context.log_fields |= {**solved["timings"], **solved["usage"]}
        notes = [*solved["notes"], self._note] if self._note else solved["notes"]
        return {"id": new_id(), **solved, "notes": notes}

    def _reply(self, answer: dict[str, Any], *, is_cached: bool) -> dict[str, Any]:
        """Add the answer to the history. A cached one moves to the top, or comes back if it was dropped."""
        reply = {"id": answer["id"], "request_id": self.context.request_id, "cached": is_cached, **answer}
        if self.context.is_private:
            return {**reply, "id": None}
        record = SolveRecord(
            id=answer["id"],
            owner=self.context.caller.name,
            question=self.question,
            settings=self.settings,
            result={name: value for name, value in answer.items() if name not in ("id", "candidates", "reply")},
            candidates=answer["candidates"],
        )
        if self.service.history is not None and not self.service.history.record(record):
            return {**reply, "id": None, "notes": [*answer["notes"], NOT_STORED]}
        return reply

    def _measure(self, solved: dict[str, Any]) -> None:
        metrics, usage = self.service.metrics, solved["usage"]
        for name, histogram in metrics.solve_s.items():
            histogram.observe(solved["timings"][name])
        for kind in ("prompt", "sent_prompt", "completion", "evaluator"):
            metrics.tokens.labels(kind).inc(usage[f"{kind}_tokens"])
        metrics.samples.inc(usage["num_samples"])
        metrics.cut_off.inc(usage["num_cut_off"])
        counts = [cluster["count"] for cluster in solved["clusters"][:2]]
        if counts:
            metrics.margin.observe((counts[0] - sum(counts[1:])) / usage["num_samples"])


def stream_error(error: HTTPException | QuorumError, context: RequestContext) -> HTTPException:
    """The error to send within a stream. The log gets the details."""
    if isinstance(error, HTTPException):
        context.log_fields["stream_status"] = error.status_code
        return error
    context.log_fields["error"] = str(error)
    return HTTPException(500, INTERNAL_ERROR)


def without_candidates(answer: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in answer.items() if name != "candidates"}


def cache_key(**fields: Any) -> str:
    """A digest of everything that determines an answer: question, settings, models, seed.

    JSON keeps 1, 1.0, true and "1" apart. The order of the fields does not matter.
    """
    return hashlib.sha256(json.dumps(fields, sort_keys=True).encode()).hexdigest()


@router.post("/solve", include_in_schema=False)
@router.post(
    "/v1/solve",
    summary="Answer a math question",
    responses=responses(*MODEL_ERRORS, streams=True),
)
async def solve(request: Request, body: SolveRequest) -> Response:
    """Samples `n` solutions, scores them and returns the best-supported answer.

    - `answer` is null if `abstained` is true; `reason` says why.
    - `confidence` is a probability only if `confidence_kind` is `calibrated`.
    - `clusters` groups the samples by equivalent answers, largest first.
    - `doubts` lists reasons not to rely on the answer, such as little support or a false calculation.
    - `degraded` means that something failed and the answer was chosen without it; see `notes`.

    With `stream`, the response is a stream of server-sent events: `candidate` for each sample, `vote` once all are
    there, `score` for each scored sample, and `done` with the full answer (or `error` with a problem document). A
    stopping rule adds `running` for the samples that start, `standing` with the lead in a race, and `cancelled` for
    each sample that does not count. `round` begins each later round of the server's `method`.
    Closing the connection cancels the work.
    """
    context_of(request).is_private = body.store is False
    await service_of(request).first_load(request, body.timeout_s)
    run = QuestionRun(service_of(request), context_of(request), body.question, body)
    if body.stream:
        parts = _stream(run, return_candidates=body.return_candidates)
        await unless_disconnected(request.receive, anext(parts))
        return EventStream(parts)
    answer = await unless_disconnected(request.receive, run.solve())
    return json_response(answer if body.return_candidates else without_candidates(answer))


async def _stream(run: QuestionRun, *, return_candidates: bool) -> AsyncGenerator[bytes]:
    """Server-sent events. The first part is empty: errors before it become the response's status."""
    number = 0
    async with aclosing(run.events(keep_alive_s=run.service.settings.keep_alive_s)) as events:
        await anext(events)
        yield b""
        try:
            async for event, fields in events:
                if event == "alive":
                    yield KEEP_ALIVE
                    continue
                shown = without_candidates(fields) if event == "done" and not return_candidates else fields
                yield event_bytes(number, event, shown)
                number += 1
        except (HTTPException, QuorumError) as error:
            yield event_bytes(number, "error", problem(stream_error(error, run.context), run.context.request_id))
