"""One evaluator for all jobs."""

import os
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue
from typing import Any

from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.evaluator_wrapper import EvaluatorWrapper
from quorum.models.score_checks import LOG
from quorum.server.worker.jobs import Job

HANGS_S = 30.0  # without a sign of life
ABANDONED_HANGS_S = 1.0  # the same if nobody waits for the call any more
FORWARD_PASS_S = 300.0  # the same for a model that calls `check`, and so ends by itself when its job does
POLL_S = 0.1
MAX_ABANDONED = 32


class SharedEvaluator:
    """Scores one job at a time, in a thread of its own, so that a job whose time is up need not wait for it.

    The solutions of one job fill the evaluator's batches, and its scores are bit-for-bit the same whatever else is
    running. If a call hangs, a new thread takes over the waiting jobs. Python cannot end the old one.
    """

    def __init__(self, evaluator: BaseEvaluator) -> None:
        self.evaluator = evaluator
        self._waiting: SimpleQueue[tuple[Job, Callable[[], Any], Future[Any]]] = SimpleQueue()
        self._running: dict[threading.Thread, Job] = {}
        self._lock = threading.Lock()
        self._alive_s, self._is_in_model = 0.0, False
        self._start_thread()

    def check(self) -> None:
        """Raise JobStopped if the job that this thread scores was cancelled."""
        if threading.current_thread() is self._thread:
            self._alive_s, self._is_in_model = time.monotonic(), True
        if (job := self._running.get(threading.current_thread())) is not None:
            job.check()

    def run[Result](self, job: Job, work: Callable[[], Result]) -> Result:
        """Wait for some work with the evaluator. Raises JobStopped as soon as the job is cancelled."""
        future, has_ended = Future[Result](), threading.Event()
        future.add_done_callback(lambda _: has_ended.set())
        job.caller.on_cancel(has_ended.set)
        self._waiting.put((job, partial(copy_context().run, work), future))
        while not has_ended.wait(POLL_S):
            with self._lock:
                if not self._waiting.empty() and self._hangs():
                    LOG.error("a call of %s hangs, so a new thread scores the other requests", self.evaluator.name)
                    self._start_thread()
        job.check()
        return future.result()

    def _hangs(self) -> bool:
        if (job := self._running.get(self._thread)) is None:
            return False
        limit_s = ABANDONED_HANGS_S if job.stopped.is_set() else HANGS_S
        return time.monotonic() - self._alive_s > (FORWARD_PASS_S if self._is_in_model else limit_s)

    def _start_thread(self) -> None:
        if sum(job.stopped.is_set() for job in self._running.values()) >= MAX_ABANDONED:
            os._exit(1)  # the server replaces this process, which frees what those calls hold
        self._thread = threading.Thread(target=self._work, name="evaluator", daemon=True)
        self._thread.start()

    def _work(self) -> None:
        while threading.current_thread() is self._thread:
            self._call(*self._waiting.get())

    def _call[Result](self, job: Job, work: Callable[[], Result], future: Future[Result]) -> None:
        with self._lock:
            self._running[threading.current_thread()] = job
            self._alive_s, self._is_in_model = time.monotonic(), False
        try:
            job.check()
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)
        with self._lock:
            del self._running[threading.current_thread()]


class JobEvaluator(EvaluatorWrapper):
    """The shared evaluator as one job's evaluator, which counts only that job's tokens."""

    inner: BaseEvaluator
    name: str
    num_tokens: int

    def __init__(self, shared: SharedEvaluator, job: Job) -> None:
        self._shared, self._job, self.inner = shared, job, shared.evaluator.for_request()
        self.name, self.num_tokens = shared.evaluator.name, 0

    def run[Result](self, call: Callable[[BaseEvaluator], Iterable[Result]]) -> Iterator[Result]:
        def counted() -> list[Result]:
            before = self.inner.num_tokens
            results = list(call(self.inner))
            self.num_tokens += int(self.inner.num_tokens - before)
            return results

        return iter(self._shared.run(self._job, counted))
