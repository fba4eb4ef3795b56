"""The engine process: reads jobs from a socket, runs each in a thread and writes back their events.

Messages are lines of JSON. Nothing that arrives is ever unpickled. Threads are reused, because the library for exact
numbers keeps memory for every thread that ever used it.

All jobs share one generator and one evaluator. While the generator draws a batch, new requests gather. The next batch
takes all of them that use the same sampling parameters. Seeds decide each sample, so an answer never depends on what
else is in the batch.
"""

import gc
import json
import os
import signal
import socket
import sys
import threading
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass, replace
from typing import Any

from quorum.errors import InputError, QuorumError
from quorum.evaluator.reply_evaluator import ReplyEvaluator
from quorum.models import Completion, Evaluator, Request, Sampler, SamplingParams
from quorum.models.speed import DEFAULT_N, default_samples
from quorum.reranking.learned.reranker import Reranker
from quorum.reranking.scoring import scores_alone
from quorum.server.engine import tasks
from quorum.server.engine.explain import explain
from quorum.server.engine.tasks import Job, JobStopped, Models

TASKS = {
    "solve": tasks.solve,
    "solve_in_time": tasks.solve_in_time,
    "score": tasks.score,
    "rerank": tasks.rerank,
    "explain": explain,
}
MAX_THREADS = 1024  # the largest number of requests that the settings allow at once; a thread starts when needed
MAX_SAMPLES = 1024  # per shared batch; a larger request gets its own batch
_WARM_UP_QUESTION = "Tom has 2 apples and buys 3 more. How many apples does he have?"


def main(connection: socket.socket, load: Callable[[], Models]) -> None:
    """Load the models, report `ready` and work until the server closes the connection."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches every process of the terminal; the server handles it
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    send = Sender(connection)
    try:
        worker = Worker(load(), send)
        worker.warm_up()
    except Exception as error:  # from any of the libraries that load models
        is_explained = isinstance(error, QuorumError | ImportError)
        text = str(error) if is_explained else repr(error)
        send(None, "failed", {"error": text, "is_input": isinstance(error, InputError)})
        if is_explained:
            sys.exit(1)
        raise  # prints the traceback
    gc.freeze()  # models and modules stay, so the collector need not visit them
    send(None, "ready", worker.description)
    with suppress(OSError):
        for line in connection.makefile("rb"):
            worker.handle(json.loads(line))
    os._exit(0)


class Sender:
    """Sends events to the server, from any thread."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection = connection
        self._lock = threading.Lock()

    def __call__(self, job: int | None, event: str, fields: dict[str, Any]) -> None:
        line = json.dumps([job, event, fields]).encode() + b"\n"
        try:
            with self._lock:
                self._connection.sendall(line)
        except OSError:
            os._exit(0)  # the server is gone; don't wait for running threads


class Worker:
    """Runs jobs, each in a thread."""

    def __init__(self, models: Models, send: Sender) -> None:
        self._models = models
        self._send = send
        self._jobs: dict[int, Job] = {}
        self._threads = ThreadPoolExecutor(MAX_THREADS, thread_name_prefix="job")
        self._default_n = DEFAULT_N
        self._batcher: Batcher | None = None
        if models.sampler is not None and models.shares_batches:
            self._batcher = Batcher(models.sampler, on_batch=self._report_batch)
            if models.before_sampling is not None:
                models.before_sampling(self._batcher.check)
        self._evaluator: SharedEvaluator | None = None
        if models.evaluator is not None:
            self._evaluator = SharedEvaluator(models.evaluator, is_remote=models.evaluator_is_remote)
            if models.before_scoring is not None:
                models.before_scoring(self._evaluator.check)

    @property
    def description(self) -> dict[str, Any]:
        generator, evaluator = self._models.sampler, self._models.evaluator
        return {
            "pid": os.getpid(),
            "generator": None if generator is None else generator.name,
            "evaluator": None if evaluator is None else evaluator.name,
            "notices": list(self._models.notices),
            "sampling": {
                "temperature": self._models.params.temperature,
                "top_p": self._models.params.top_p,
                "max_tokens": self._max_tokens,
                "n": self._default_n,
            },
        }

    @property
    def _max_tokens(self) -> int | None:
        """The default length limit of a solution; None if only the context limits it."""
        sampler = self._models.sampler
        reasons = not self._models.shares_batches or getattr(sampler, "reasons", False)  # a remote model may reason
        return self._models.params.token_limit(is_chat=getattr(sampler, "chat", False), reasons=reasons)

    def warm_up(self) -> None:
        """Run each model once, because the first inference is slow."""
        evaluator = self._models.evaluator
        asked = evaluator.sampler if isinstance(evaluator, ReplyEvaluator) else None
        for role, sampler in (("generator", self._models.sampler), ("evaluator", asked)):
            request = self._models.prompt.request(_WARM_UP_QUESTION, [0])
            for completion in sampler.sample([request], replace(self._models.params, max_tokens=4)) if sampler else ():
                if completion.finish_reason == "error":
                    raise QuorumError(f"the {role} failed on its first sample: {completion.error}")
        if evaluator is not None and asked is None:
            evaluator.score(_WARM_UP_QUESTION, ["2 + 3 = 5\n#### 5"])
        if self._models.sampler is not None:
            self._default_n = default_samples(
                self._models.sampler, prompt=self._models.prompt, params=self._models.params
            )

    def handle(self, message: dict[str, Any]) -> None:
        """Start a job, or cancel one."""
        number = message["job"]
        if message["task"] == "cancel":
            if number in self._jobs:
                self._jobs.pop(number).stop()
            return
        job = self._jobs[number] = Job()
        self._threads.submit(self._run, number, message, job)

    def _run(self, number: int, message: dict[str, Any], job: Job) -> None:
        sampler = self._models.sampler if self._batcher is None else JobSampler(self._batcher, job)
        models = tasks.JobModels(
            job=job,
            sampler=sampler,
            evaluator=self._job_evaluator(job, sampler),
            params=self._models.params,
            prompt=self._models.prompt,
            calibrate=self._models.calibrate,
            calibrations=self._models.calibrations,
            notices=self._models.notices,
        )
        try:
            for event, fields in TASKS[message["task"]](message["fields"], models):
                job.check()
                self._send(number, event, fields)
        except JobStopped:
            pass
        except tasks.TaskRefused as error:
            self._send(number, "refused", {"detail": str(error)})
        except Exception as error:  # one job fails, the others continue
            self._send(number, "failed", {"error": f"{type(error).__name__}: {error}"[:2000]})
        finally:
            job.stop()  # a job that failed needs no more samples either
            self._jobs.pop(number, None)

    def _job_evaluator(self, job: Job, sampler: Sampler | None) -> Evaluator | None:
        """The evaluator as one job sees it. If it asks the generator, its requests join the generator's batches."""
        evaluator = self._models.evaluator
        if isinstance(evaluator, Reranker):  # runs no model
            return evaluator
        if isinstance(evaluator, ReplyEvaluator):
            if sampler is not None and evaluator.sampler is self._models.sampler:
                return replace(evaluator, sampler=sampler)
            if self._models.evaluator_is_remote:
                return replace(evaluator)  # a new one counts only this job's tokens
        return None if self._evaluator is None else JobEvaluator(self._evaluator, job)

    def _report_batch(self, num_requests: int, num_samples: int) -> None:
        self._send(None, "batch", {"num_requests": num_requests, "num_samples": num_samples})


@dataclass(eq=False)
class Entry:
    """The sampling requests of one job."""

    job: Job
    requests: tuple[Request, ...]
    params: SamplingParams
    num_sent: int = 0

    @property
    def num_samples(self) -> int:
        return sum(len(request.seeds) for request in self.requests)


class Batcher:
    """Draws the samples of all jobs.

    Args:
        sampler: the generator.
        on_batch: called with the number of requests and samples of each batch.
    """

    def __init__(self, sampler: Sampler, *, on_batch: Callable[[int, int], None]) -> None:
        self.sampler = sampler
        self._on_batch = on_batch
        self._waiting: deque[Entry] = deque()
        self._changed = threading.Condition()
        self._current: list[Entry] = []
        threading.Thread(target=self._run, name="batches", daemon=True).start()

    def put(self, entry: Entry) -> None:
        with self._changed:
            self._waiting.append(entry)
            self._changed.notify()

    def check(self) -> None:
        """Raise JobStopped if only cancelled jobs wait for samples of the current batch."""
        unfinished = [entry for entry in self._current if entry.num_sent < entry.num_samples]
        if unfinished and all(entry.job.stopped.is_set() for entry in unfinished):
            raise JobStopped

    def _run(self) -> None:
        while True:
            self._current = self._next_batch()
            if self._current:
                self._draw(self._current)

    def _next_batch(self) -> list[Entry]:
        """The oldest entry and those that can be drawn with it."""
        with self._changed:
            self._changed.wait_for(lambda: self._waiting)
            waiting = [entry for entry in self._waiting if not entry.job.stopped.is_set()]
            batch: list[Entry] = []
            num_samples = 0
            for entry in waiting:
                if batch and (entry.params != batch[0].params or num_samples + entry.num_samples > MAX_SAMPLES):
                    continue
                batch.append(entry)
                num_samples += entry.num_samples
            self._waiting = deque(entry for entry in waiting if entry not in batch)
            return batch

    def _draw(self, entries: list[Entry]) -> None:
        try:
            self._deliver(entries)
        except JobStopped:
            return
        except BaseException as error:
            for entry in entries:
                if len(entries) > 1 and entry.num_sent == 0:  # retry each alone, to find out which one fails
                    self._current = [entry]
                    self._draw([entry])
                else:
                    entry.job.arrived.put(error)

    def _deliver(self, entries: list[Entry]) -> None:
        owners = [(entry, i) for entry in entries for i in range(len(entry.requests))]
        requests = [entry.requests[i] for entry, i in owners]
        self._on_batch(len(entries), sum(entry.num_samples for entry in entries))
        for completion in self.sampler.sample(requests, entries[0].params):
            entry, i = owners[completion.request]
            entry.num_sent += 1
            entry.job.arrived.put(replace(completion, request=i))
            if entry.num_sent == entry.num_samples:
                entry.job.arrived.put(None)
            self.check()
        for entry in entries:
            if entry.num_sent < entry.num_samples:
                entry.job.arrived.put(None)


@dataclass(frozen=True)
class JobSampler:
    """The shared generator as one job's sampler."""

    batcher: Batcher
    job: Job

    @property
    def name(self) -> str:
        return self.batcher.sampler.name

    def declines(self, question: str) -> str | None:
        """See `quorum.reranking.solver.why_declined`."""
        declines = getattr(self.batcher.sampler, "declines", None)
        return None if declines is None else declines(question)

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        self.batcher.put(Entry(self.job, tuple(requests), params))
        while True:
            self.job.check()
            arrived = self.job.arrived.get()
            if arrived is None:
                return
            if isinstance(arrived, BaseException):
                raise arrived
            yield arrived


class SharedEvaluator:
    """Scores one job at a time.

    The solutions of one job fill the evaluator's batches, and its scores are bit-for-bit the same whatever else is
    running. A remote evaluator batches by itself, so all jobs may use it at once.
    """

    def __init__(self, evaluator: Evaluator, *, is_remote: bool) -> None:
        self.evaluator = evaluator
        self._turn: AbstractContextManager[object] = nullcontext() if is_remote else threading.Lock()
        self._current: Job | None = None

    def check(self) -> None:
        """Raise JobStopped if the job that is being scored was cancelled."""
        if self._current is not None:
            self._current.check()

    def score(self, job: Job, problem: str, solutions: Sequence[str]) -> tuple[list[float | None], int]:
        """The scores, and the number of tokens that were read."""
        with self._turn:
            job.check()
            self._current = job
            before = self.evaluator.num_tokens
            try:
                return self.evaluator.score(problem, solutions), self.evaluator.num_tokens - before
            finally:
                self._current = None


class JobEvaluator:
    """The shared evaluator as one job's evaluator, which counts only that job's tokens."""

    def __init__(self, shared: SharedEvaluator, job: Job) -> None:
        self._shared, self._job = shared, job
        self.name = shared.evaluator.name
        self.scores_alone = scores_alone(shared.evaluator)
        self.num_tokens = 0

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        scores, num_tokens = self._shared.score(self._job, problem, solutions)
        self.num_tokens += num_tokens
        return scores
