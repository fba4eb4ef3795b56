"""The state that the routes share, and how they hand work to the worker processes."""

import asyncio
import json
import math
import time
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from quorum.generator.methods import find_method
from quorum.server.cache import Cache
from quorum.server.clients.admission import Admission
from quorum.server.clients.api_keys import ApiKeys
from quorum.server.clients.connection import unless_disconnected
from quorum.server.clients.request_context import RequestContext, context_of
from quorum.server.defaults import default_n, request_defaults, score_timeout_s, token_limit
from quorum.server.errors import retry_later
from quorum.server.health import ModelServerHealth
from quorum.server.history.access import HistoryAccess
from quorum.server.history.store import SolveHistory
from quorum.server.metrics import ServerMetrics
from quorum.server.settings import ServeSettings
from quorum.server.worker import Event
from quorum.server.worker.process import Events, ShuttingDown, TimeLimit, WorkerLost, WorkerProcess, next_event
from quorum.server.worker.rescue import arrived_samples
from quorum.solving.defaults import Defaults, summary
from quorum.solving.options import NONE, SolverOptions

VOTE_S = 3.0  # after the time limit, to choose without the scores
MAX_TOOL_TURNS = 10_000
TEXT_TIMEOUT_S = 20.0
SLOW_TEXT_PER_S = 200_000  # characters; long solutions get this much more time


@dataclass(kw_only=True)
class Service:
    """The parts of one server.

    Attributes:
        worker: the process that runs the models.
        text_worker: a process without models that extracts and compares answers. Some hostile texts take seconds,
            which would block the event loop.
        admission: limits the requests at `worker`.
        text_admission: limits the requests at `text_worker`.
        tool_turns: see `quorum.server.routes.chat.tool_turns`.
        history: stores solves; None if it is off.
        history_access: who may use it if there are no API keys.
        turn: held by a request whose body is checked. The event loop then serves all connections before the next one,
            so that health checks don't wait for a burst of requests.
        num_large_bodies: requests with a large body, from its arrival to the response.
        is_draining: the server is shutting down and accepts no new requests.
    """

    settings: ServeSettings
    keys: ApiKeys
    metrics: ServerMetrics
    worker: WorkerProcess
    text_worker: WorkerProcess
    admission: Admission
    text_admission: Admission
    cache: Cache
    tool_turns: Cache = field(default_factory=lambda: Cache(max_entries=MAX_TOOL_TURNS))
    history: SolveHistory | None = None
    history_access: HistoryAccess = field(default_factory=HistoryAccess)
    turn: asyncio.Lock = field(default_factory=asyncio.Lock)
    model_server: ModelServerHealth = field(default_factory=ModelServerHealth)
    num_large_bodies: int = 0
    is_draining: bool = False

    @cached_property
    def defaults(self) -> dict[str, Any]:
        return request_defaults(self.settings)

    @property
    def failure(self) -> Exception | None:
        """Why the server cannot go on."""
        return self.worker.failure or self.text_worker.failure

    @property
    def default_n(self) -> int:
        """Samples per question if a request does not say."""
        return default_n(self.settings, self.worker.sampling)

    @property
    def first_lines(self) -> list[str]:
        """What is on once the models have loaded, and what the operator could turn on."""
        model, names = self.worker.sampling, self.worker.models
        if names["generator"] == NONE:
            return [f"Only reranking, with the evaluator {names['evaluator'] or NONE}."]
        defaults = Defaults(
            n=self.default_n, stop=model["stop"], recalculate=model["recalculate"], can_race=model["can_race"]
        )
        options = SolverOptions.from_dict(self.settings.solver_options())
        return summary(defaults, options, generator=names["generator"], evaluator=names["evaluator"])

    @asynccontextmanager
    async def model_job(
        self,
        context: RequestContext,
        task: str,
        fields: dict[str, Any],
        *,
        num_tokens: int,
        deadline: float,
        has_limit: bool = True,
    ) -> AsyncIterator[Events]:
        """Run a job in the worker process when its turn comes. Leaving the block cancels it.

        Args:
            deadline, has_limit: see `Admission.place`.

        Raises:
            HTTPException: 422 it is too large, 429 or 503 try again later.
        """
        limit = token_limit(self.settings, self.worker.sampling)
        if num_tokens > limit:
            raise HTTPException(422, f"n x max_tokens must be at most {limit}; got {num_tokens}.")
        num_rounds = find_method(fields.get("method"), fields.get("rounds"))[1] if task == "solve" else 1
        with context.caller.spending(num_rounds * num_tokens):
            job = _job(self.admission, self.worker, context, task, fields, deadline, has_limit=has_limit)
            async with job as events:
                if self.worker.is_ending:  # it has waited in the queue until now
                    raise ShuttingDown
                yield events

    async def first_load(self, request: Request, timeout_s: float | None = None) -> None:
        """Wait for the models if they have never been loaded. They decide the defaults of a request.

        A default time limit starts only then.

        Raises:
            HTTPException: 503 they are still loading at a time limit that the request or the settings have set.
        """
        if self.worker.models:
            return
        context, limit_s = context_of(request), timeout_s or self.settings.timeout_s
        await unless_disconnected(request.receive, _until_ready(self.worker, context.started + (limit_s or math.inf)))
        if limit_s is None:
            context.log_fields["loading_s"] = round(time.monotonic() - context.started, 6)
            context.started = time.monotonic()

    async def vote_after_crash(
        self, context: RequestContext, seen: Sequence[Event], fields: dict[str, Any], *, chat: Mapping[str, Any] | None
    ) -> dict[str, Any]:
        """The result of a solve whose process has died, from the events before that.

        Raises:
            WorkerLost: no sample had arrived, or the chat has tools or a format, which events do not carry.
        """
        if not (samples := arrived_samples(seen)) or (chat and chat.get("messages")):
            raise WorkerLost
        now, models = time.monotonic(), {role: self.worker.models[role] for role in ("generator", "evaluator")}
        fields = fields | {"samples": samples, "models": models, "is_chat": bool(chat), "took_s": now - context.started}
        deadline = now + TEXT_TIMEOUT_S
        return await _result(_job(self.text_admission, self.text_worker, context, "vote", fields, deadline), deadline)

    async def score(self, request: Request, items: list[dict[str, Any]]) -> dict[str, Any]:
        """Score solutions to one or more questions."""
        texts = [text for item in items for text in item["solutions"]]
        return await self.evaluate(request, "score", {"items": items}, texts=texts)

    async def evaluate(
        self, request: Request, task: str, fields: dict[str, Any], *, texts: Sequence[str]
    ) -> dict[str, Any]:
        """Run a job in which the evaluator reads some texts. Each counts as one token of the API key's budget."""
        await self.first_load(request)
        deadline = time.monotonic() + score_timeout_s(self.settings, self.worker.sampling, sum(map(len, texts)))
        job = self.model_job(context_of(request), task, fields, num_tokens=len(texts), deadline=deadline)
        result = self._result_or_vote if task == "rerank" else _result
        return await unless_disconnected(request.receive, result(job, deadline))

    async def _result_or_vote(self, job: AbstractAsyncContextManager[Events], deadline: float) -> dict[str, Any]:
        async with job as events:
            with suppress(TimeLimit):
                return await _done(events, deadline)
            self.worker.hurry(events, "within the time limit.")
            return await _done(events, time.monotonic() + VOTE_S)

    async def process_text(
        self, request: Request, task: str, fields: dict[str, Any], *, texts: Sequence[str] = ()
    ) -> dict[str, Any]:
        """Run a job that needs no model but reads untrusted text."""
        deadline = time.monotonic() + TEXT_TIMEOUT_S + sum(map(len, texts)) / SLOW_TEXT_PER_S
        job = _job(self.text_admission, self.text_worker, context_of(request), task, fields, deadline)
        return await unless_disconnected(request.receive, _result(job, deadline))


@asynccontextmanager
async def _job(
    admission: Admission,
    worker: WorkerProcess,
    context: RequestContext,
    task: str,
    fields: dict[str, Any],
    deadline: float,
    *,
    has_limit: bool = True,
) -> AsyncIterator[Events]:
    await _until_ready(worker, deadline)  # without a place, so that loading does not count as the time of a job
    async with admission.place(deadline, has_limit=has_limit):
        await _until_ready(worker, deadline)
        with worker.job(task, fields, is_private=context.is_private) as events:
            yield events


async def _until_ready(worker: WorkerProcess, deadline: float) -> None:
    while not worker.is_ready:
        if worker.is_ending or worker.failure is not None:
            raise ShuttingDown
        if time.monotonic() > deadline:
            raise retry_later(503, "The models are loading.", 2)
        await asyncio.sleep(0.02)


async def _result(job: AbstractAsyncContextManager[Events], deadline: float) -> dict[str, Any]:
    async with job as events:
        return await _done(events, deadline)


async def _done(events: Events, deadline: float) -> dict[str, Any]:
    while True:
        found = await next_event(events, deadline)
        if found is not None and found[0] == "done":
            return found[1]


def json_response(content: Mapping[str, Any] | list[Any]) -> Response:
    """A 200 with ASCII JSON, which can hold any text a model generates; UTF-8 cannot encode lone surrogates."""
    return Response(json.dumps(content), media_type="application/json")


def service_of(request: Request) -> Service:
    service: Service = request.app.state.service
    return service
