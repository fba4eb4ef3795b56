"""The worker process: reads jobs from a socket, runs each in a thread and writes back their events.

Messages are lines of JSON. Nothing that arrives is ever unpickled. Threads are reused, because the library for exact
numbers keeps memory for every thread that ever used it.
"""

import gc
import json
import logging
import os
import signal
import socket
import sys
import threading
from collections.abc import Callable
from concurrent.futures import CancelledError, ThreadPoolExecutor
from contextlib import suppress
from dataclasses import asdict, replace
from functools import partial
from multiprocessing.connection import Connection
from typing import Any

from pydantic_core import from_json

from quorum.errors import EvaluatorFailed, InputError, QuorumError, Unavailable
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.base_sampler import BaseSampler
from quorum.models.caller import as_caller
from quorum.models.evaluator_calls import score_solutions
from quorum.models.score_checks import LOG
from quorum.models.speed import keeps_waiting
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.selector import HasSelector
from quorum.server.worker import candidates, forwarding, rescue, tasks
from quorum.server.worker.batches import Batcher, JobSampler
from quorum.server.worker.explain import explain
from quorum.server.worker.jobs import Job, JobModels, Models, TaskRefused
from quorum.server.worker.shared_evaluator import JobEvaluator, SharedEvaluator

TASKS = {
    "solve": tasks.solve,
    "forward": forwarding.forward,
    "score": candidates.score,
    "rerank": candidates.rerank,
    "vote": rescue.vote,
    "explain": explain,
    "health": tasks.health,
}
EVALUATOR_FAILED, WARNING = LOGGED_EVENTS = ("evaluator failed", "engine warning")
MAX_THREADS = 1024  # the largest number of requests that the settings allow at once; a thread starts when needed
_WARM_UP_TOKENS = 4
_WARM_UP_QUESTION = "Tom has 2 apples and buys 3 more. How many apples does he have?"


def main(pipe: Connection, *, load: Callable[[], Models]) -> None:
    """Load the models, report `ready` and work until the server closes the connection.

    The server finishes its requests after SIGTERM, and then kills this process. So a signal to the server's process
    group must reach neither it nor its children, and one to each of the server's processes must not end it.
    """
    os.setsid()
    signal.signal(signal.SIGTERM, lambda *_: None)  # children would inherit SIG_IGN
    connection = socket.socket(fileno=os.dup(pipe.fileno()))
    send = Sender(connection)
    log = logging.getLogger("quorum")
    log.handlers, log.propagate = [ServerLog(send)], False
    try:
        worker = Worker(load(), send)
        worker.warm_up()
        description = worker.description  # may ask a model server
    except Exception as error:  # from any of the libraries that load models
        is_explained = isinstance(error, QuorumError | ImportError)
        text = str(error) if is_explained else repr(error)
        send(None, "failed", {"error": text, "is_input": isinstance(error, InputError)})
        if is_explained:
            sys.exit(1)
        raise  # prints the traceback
    gc.freeze()  # models and modules stay, so the collector need not visit them
    send(None, "ready", description)
    with suppress(OSError):
        for line in connection.makefile("rb"):
            worker.handle(from_json(line))
            del line  # it may be large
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


class ServerLog(logging.Handler):
    """Passes warnings and the failures of the evaluator on to the server's log."""

    def __init__(self, send: Sender) -> None:
        super().__init__(logging.WARNING)
        self._send = send

    def emit(self, record: logging.LogRecord) -> None:
        self._send(None, EVALUATOR_FAILED if record.name == LOG.name else WARNING, {"error": record.getMessage()})


class Worker:
    """Runs jobs, each in a thread."""

    def __init__(self, models: Models, send: Sender) -> None:
        self._models = models
        self._send = send
        self._jobs: dict[int, Job] = {}
        self._threads = ThreadPoolExecutor(MAX_THREADS, thread_name_prefix="job")
        self._batcher: Batcher | None = None
        if models.sampler is not None and models.shares_batches:
            self._batcher = Batcher(models.sampler, on_batch=self._report_batch)
            if models.before_sampling is not None:
                models.before_sampling(self._batcher.check)
        self._evaluator: SharedEvaluator | None = None
        if models.evaluator is not None:
            self._evaluator = SharedEvaluator(models.evaluator)
            if models.before_scoring is not None:
                models.before_scoring(self._evaluator.check)

    @property
    def description(self) -> dict[str, Any]:
        generator, evaluator = self._models.sampler, self._models.evaluator
        selector = make_selector(SelectorOptions(calibrations=self._models.calibrations), evaluator)
        return {
            "pid": os.getpid(),
            "has_model_server": generator is not None and generator.has_server,
            "generator": None if generator is None else generator.name,
            "evaluator": None if evaluator is None else evaluator.name,
            "notices": list(self._models.notices),
            "selector": {"name": selector.name, "is_own": isinstance(evaluator, HasSelector), **asdict(selector.needs)},
            "sampling": None if generator is None else self._sampling(generator),
        }

    def _sampling(self, generator: BaseSampler) -> dict[str, Any]:
        params, system = self._models.params, self._models.prompt.system
        max_tokens = generator.token_limit(params, system=system)
        if generator.has_server and not keeps_waiting(generator):
            max_tokens = params.max_tokens  # a fast server's samples share the limit of their request
        return {
            **asdict(self._models.defaults),
            "temperature": params.temperature,
            "top_p": params.top_p,
            "max_tokens": max_tokens,
            "reasons": generator.does_reason(params, system=system),
            "forwards": generator.forwards,
            "calls_tools": generator.calls_tools,
        }

    def warm_up(self) -> None:
        """Run each model once, because the first inference is slow."""
        generator, evaluator = self._models.sampler, self._models.evaluator
        if generator is not None:
            self._try("generator", generator)
        if evaluator is None:
            return
        if evaluator.asked_sampler is not None:
            self._try("evaluator", evaluator.asked_sampler)
        else:
            with suppress(EvaluatorFailed):  # it is logged, and the evaluator may know only certain questions
                score_solutions(evaluator, _WARM_UP_QUESTION, ["2 + 3 = 5\n#### 5"])

    def _try(self, role: str, sampler: BaseSampler) -> None:
        request = self._models.prompt.request(_WARM_UP_QUESTION, [0])
        for completion in sampler.sample([request], replace(self._models.params, max_tokens=_WARM_UP_TOKENS)):
            if completion.finish_reason == "error":
                raise QuorumError(f"the {role} failed on its first sample: {completion.error}")

    def handle(self, message: dict[str, Any]) -> None:
        """Start a job, or cancel one."""
        number = message["job"]
        if message["task"] == "cancel":
            if (job := self._jobs.get(number)) is not None:
                job.stop(message.get("limit"))
            return
        job = self._jobs[number] = Job()
        job.caller.on_refusal = lambda status: self._send(number, "delayed", {"status": status})
        self._threads.submit(self._run, number, message, job)

    def _run(self, number: int, message: dict[str, Any], job: Job) -> None:
        sampler = self._models.sampler if self._batcher is None else JobSampler(self._batcher, job)
        models = JobModels(
            job=job,
            send=partial(self._send, number),
            sampler=sampler,
            evaluator=self._job_evaluator(job, sampler),
            params=self._models.params,
            prompt=self._models.prompt,
            calibrations=self._models.calibrations,
            notices=self._models.notices,
        )
        try:
            with as_caller(job.caller):
                for event, fields in TASKS[message["task"]](message["fields"], models):
                    job.check_wanted()
                    self._send(number, event, fields)
        except CancelledError:
            pass
        except Unavailable as error:
            self._send(number, "unavailable", {"error": str(error)[:2000]})
        except EvaluatorFailed as error:
            self._send(number, "unscored", {"detail": f"The evaluator failed: {error}"})
        except TaskRefused as error:
            self._send(number, "refused", {"detail": str(error)})
        except Exception as error:  # one job fails, the others continue
            self._send(number, "failed", {"error": f"{type(error).__name__}: {error}"[:2000]})
        finally:
            job.stop()  # a job that failed needs no more samples either
            self._jobs.pop(number, None)

    def _job_evaluator(self, job: Job, sampler: BaseSampler | None) -> BaseEvaluator | None:
        """The evaluator as one job sees it. If it asks the generator, its requests join the generator's batches."""
        evaluator = self._models.evaluator
        if evaluator is None or not evaluator.runs_model:
            return evaluator
        if sampler is not None and evaluator.asked_sampler is self._models.sampler:
            return evaluator.for_request(sampler)
        if self._models.evaluator_uses_http:  # a server batches by itself
            return evaluator.for_request()
        return None if self._evaluator is None else JobEvaluator(self._evaluator, job)

    def _report_batch(self, num_requests: int, num_samples: int) -> None:
        self._send(None, "batch", {"num_requests": num_requests, "num_samples": num_samples})
