"""The server's side of a worker process: keep it running, send it jobs and receive their events."""

import asyncio
import itertools
import json
import logging
import math
import os
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict
from functools import partial
from operator import itemgetter
from typing import Any

from pydantic_core import to_json
from starlette.exceptions import HTTPException

from quorum.errors import InputError, QuorumError
from quorum.models.caller import refusal
from quorum.models.protocols import MAX_TOKENS
from quorum.runs.children import Child
from quorum.runs.supervisor import Supervisor
from quorum.server.errors import retry_later
from quorum.server.metrics import ServerMetrics
from quorum.server.worker import Event, Models
from quorum.server.worker.main import LOGGED_EVENTS, main
from quorum.solving.defaults import Defaults

MAX_MESSAGE = 2**30  # bytes; a solve of 256 long samples takes a few million
DEFAULT_SAMPLING: dict[str, Any] = {
    **asdict(Defaults()),
    "temperature": 0.6,
    "top_p": 0.95,
    "max_tokens": MAX_TOKENS,
    "reasons": False,
}
LAST_EVENTS = ("done", "refused", "unavailable", "unscored", "failed")
MODEL_SERVER_FAILS = "The model server does not answer, or its replies are broken. The log has the details."
WITHHELD = "The message is withheld, because it may quote a request with `store: false`."
PROCESS_NAME = "quorum worker"
_LOG = logging.getLogger("quorum.engine")  # logs and metrics keep their released word for a worker


class Events(asyncio.Queue[Event]):
    """The events of one job. The last is one of LAST_EVENTS, `lost` or `shutdown`.

    Attributes:
        delayed_by: the status with which a model server has put the job off, such as 429.
    """

    delayed_by: int | None = None

    def time_limit(self, detail: str = "The request timed out.", *, remedy: str = "") -> "TimeLimit":
        """The error for a job that is late. `remedy` is for one that was only slow."""
        if self.delayed_by is None:
            return TimeLimit(f"{detail} {remedy}".strip())
        return TimeLimit(f"{detail} {refusal(self.delayed_by).capitalize()}. Try again later.")


class WorkerProcess:
    """Keeps one worker process running.

    Args:
        load: loads the models in the new process; pickled by name.
        preload: modules to import once, so that a replacement starts quickly.
        metrics: counts batches and crashes.
        fit_samples: from the generator's `sampling`, the number of samples that the server's limits allow; for the log.
    """

    def __init__(
        self,
        load: Callable[[], Models],
        *,
        preload: Sequence[str],
        metrics: ServerMetrics,
        fit_samples: Callable[[dict[str, Any]], int] = itemgetter("n"),
    ) -> None:
        self._load, self._fit_samples = load, fit_samples
        child = Child(partial(main, load=load), dict(os.environ), [main.__module__, *preload], name=PROCESS_NAME)
        self._supervisor = Supervisor(child, name="the server's worker process")
        self._metrics = metrics
        self._jobs: dict[int, Events] = {}
        self._private: set[int] = set()  # the numbers of private jobs
        self._numbers = itertools.count()
        self._writer: asyncio.StreamWriter | None = None
        self._running: asyncio.Task[None] | None = None
        self.models: dict[str, Any] = {}  # names and notices, once loaded
        self.sampling = DEFAULT_SAMPLING  # of the generator, once loaded
        self.selector: dict[str, Any] = {}  # the default one: its name, whether it `is_own` to the evaluator, its needs
        self.has_model_server = False  # the generator is behind a URL
        self.is_ready = False
        self.is_ending = False  # see `end_jobs`
        self.failure: Exception | None = None  # why no process could ever load the models

    def start(self) -> None:
        """Start the process in the background. Call this from the event loop."""
        self._running = asyncio.get_running_loop().create_task(self._run(), name="worker")

    def close(self) -> None:
        """Kill the process."""
        self.is_ready = False
        self._supervisor.close()
        if self._running is not None:
            self._running.cancel()

    def end_jobs(self) -> None:
        """Tell the requests of all jobs that their time is up, because the server shuts down."""
        self.is_ending = True
        for events in self._jobs.values():
            events.put_nowait(("shutdown", {}))

    @contextmanager
    def job(self, task: str, fields: dict[str, Any], *, is_private: bool = False) -> Iterator[Events]:
        """Start a job and receive its events. Leaving the block cancels the job if it is still running.

        Args:
            is_private: withhold the messages of its errors, in which a model may repeat its text.
        """
        number = next(self._numbers)
        if is_private:
            self._private.add(number)
        events = self._jobs[number] = Events()
        self._send({"job": number, "task": task, "fields": fields})
        try:
            yield events
        finally:
            self._private.discard(number)
            if self._jobs.pop(number, None) is not None:
                self._send({"job": number, "task": "cancel"})

    def hurry(self, events: Events, limit: str) -> None:
        """Let a job answer from what it has; see `Job.stop`."""
        for number, own in self._jobs.items():
            if own is events:
                self._send({"job": number, "task": "cancel", "limit": limit})

    def _send(self, message: dict[str, Any]) -> None:
        if self._writer is not None:
            self._writer.write(to_json(message) + b"\n")

    async def _run(self) -> None:
        try:
            while self.failure is None:
                await asyncio.to_thread(self._supervisor.start)
                await self._read_events()
                self.is_ready = False
                self._lose_jobs(await asyncio.to_thread(self._supervisor.lost))
        except Exception as error:  # this task has nobody else to raise it to
            self.failure = error
        finally:
            self._supervisor.close()

    async def _read_events(self) -> None:
        """Until the process ends."""
        connection = socket.socket(fileno=os.dup(self._supervisor.pipe.fileno()))
        reader, writer = await asyncio.open_unix_connection(sock=connection, limit=MAX_MESSAGE)
        self._writer = writer
        try:
            with suppress(OSError):
                async for line in reader:
                    if line.endswith(b"\n"):  # a process that dies while sending leaves half a line
                        self._receive(*json.loads(line))
        finally:
            self._writer = None
            writer.close()

    def _receive(self, number: int | None, event: str, fields: dict[str, Any]) -> None:
        is_private = bool(self._private) if number is None else number in self._private
        if is_private and event in ("failed", "unavailable", *LOGGED_EVENTS):
            fields["error"] = WITHHELD
        if number is not None:
            if number in self._jobs and event == "delayed":
                self._jobs[number].delayed_by = fields["status"]
            elif number in self._jobs:
                self._jobs[number].put_nowait((event, fields))
                if event == "unavailable":
                    _LOG.error("model server unavailable", extra={"fields": fields})
                if event in LAST_EVENTS:
                    del self._jobs[number]
        elif event == "ready":
            self.models = {name: fields[name] for name in ("generator", "evaluator", "notices")}
            self.selector = fields["selector"]
            if fields["sampling"] is not None:  # a text process has no generator
                self.sampling = fields["sampling"]
                fields["sampling"] = {**self.sampling, "n": self._fit_samples(self.sampling)}
            self.has_model_server = fields["has_model_server"]
            self.is_ready = True
            self._supervisor.confirm()
            self._supervisor.gives_up = False  # the models have loaded once, so they may load again
            _LOG.info("text process started" if self._load is Models else "engine ready", extra={"fields": fields})
        elif event in LOGGED_EVENTS:
            _LOG.error(event, extra={"fields": fields})
        elif event == "batch":
            self._metrics.batch_requests.observe(fields["num_requests"])
            self._metrics.batch_samples.observe(fields["num_samples"])
        elif event == "failed":
            _LOG.error("engine failed to start", extra={"fields": fields})
            if not self.models:
                self.failure = (InputError if fields["is_input"] else QuorumError)(fields["error"])

    def _lose_jobs(self, exit_code: int) -> None:
        self._metrics.engine_deaths.inc()
        _LOG.error("engine died", extra={"fields": {"exit_code": exit_code, "num_jobs": len(self._jobs)}})
        for events in self._jobs.values():
            events.put_nowait(("lost", {}))
        self._jobs.clear()


class TimeLimit(HTTPException):
    """The deadline of a request has passed."""

    def __init__(self, detail: str) -> None:
        super().__init__(504, detail)


class ShuttingDown(TimeLimit):
    """The time for running requests to finish is over."""

    def __init__(self) -> None:
        super().__init__("The server is shutting down. Send the request again.")
        self.status_code, self.headers = 503, {"retry-after": "1"}


class WorkerLost(HTTPException):
    """The process died before the job was done."""

    def __init__(self) -> None:
        detail = "The model process crashed while handling this request and is restarting."
        super().__init__(503, detail, {"retry-after": "2"})


async def next_event(events: Events, deadline: float, *, wait_s: float | None = None) -> Event | None:
    """The next event of a job; None if there is none within `wait_s`.

    Args:
        deadline: by `time.monotonic`; infinite for none.

    Raises:
        TimeLimit: the deadline has passed, or the server shuts down.
        HTTPException: 422 the models cannot do this, 503 the process died or a model fails.
        QuorumError: the job failed.
    """
    left_s = max(0.0, deadline - time.monotonic())
    longest_s = left_s if wait_s is None else min(left_s, wait_s)
    try:
        async with asyncio.timeout(None if math.isinf(longest_s) else longest_s):
            event, fields = await events.get()
    except TimeoutError as error:
        if time.monotonic() < deadline:
            return None
        raise events.time_limit() from error
    if event == "refused":
        raise HTTPException(422, fields["detail"])
    if event == "failed":
        raise QuorumError(fields["error"])
    if event == "unavailable":
        raise retry_later(503, MODEL_SERVER_FAILS, 5)
    if event == "unscored":
        raise retry_later(503, fields["detail"], 5)
    if event == "shutdown":
        raise ShuttingDown
    if event == "lost":
        raise WorkerLost
    return event, fields
