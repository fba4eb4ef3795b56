"""One evaluator for all jobs."""

import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from typing import Any

from quorum.models import Evaluator
from quorum.models.capabilities import ATTRIBUTES, for_request
from quorum.models.evaluator_wrapper import EvaluatorWrapper, Result
from quorum.server.worker.jobs import Job


class SharedEvaluator:
    """Scores one job at a time, in a thread of its own, so that a job whose time is up need not wait for it.

    The solutions of one job fill the evaluator's batches, and its scores are bit-for-bit the same whatever else is
    running.
    """

    def __init__(self, evaluator: Evaluator) -> None:
        self.evaluator = evaluator
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="evaluator")
        self._current: Job | None = None

    def check(self) -> None:
        """Raise JobStopped if the job that is being scored was cancelled."""
        if self._current is not None:
            self._current.check()

    def run(self, job: Job, work: Callable[[], Result]) -> Result:
        """Wait for some work with the evaluator. Raises JobStopped as soon as the job is cancelled."""
        future, has_ended = self._thread.submit(copy_context().run, self._work, job, work), threading.Event()
        future.add_done_callback(lambda _: has_ended.set())
        job.caller.on_cancel(has_ended.set)
        has_ended.wait()
        job.check()
        return future.result()

    def _work(self, job: Job, work: Callable[[], Result]) -> Result:
        job.check()
        self._current = job
        try:
            return work()
        finally:
            self._current = None


class JobEvaluator(EvaluatorWrapper):
    """The shared evaluator as one job's evaluator, which counts only that job's tokens."""

    def __init__(self, shared: SharedEvaluator, job: Job) -> None:
        self._shared, self._job, self._evaluator = shared, job, for_request(shared.evaluator)
        self.name, self.num_tokens = shared.evaluator.name, 0

    def __getattr__(self, name: str) -> Any:
        if name not in ATTRIBUTES:
            raise AttributeError(name)
        return getattr(self._evaluator, name)

    def run(self, call: Callable[[Evaluator], Iterable[Result]]) -> Iterator[Result]:
        def counted() -> list[Result]:
            before = self._evaluator.num_tokens
            results = list(call(self._evaluator))
            self.num_tokens += self._evaluator.num_tokens - before
            return results

        return iter(self._shared.run(self._job, counted))
