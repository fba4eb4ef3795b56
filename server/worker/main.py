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
from typing import Any

from pydantic_core import from_json

from quorum.errors import EvaluatorFailed, InputError, QuorumError, Unavailable
from quorum.models import Completion, Evaluator, Sampler
from quorum.models.caller import as_caller
from quorum.models.capabilities import asked_sampler, for_request, runs_model, score_solutions
from quorum.models.protocols import Forwarder
from quorum.models.score_checks import LOG
from quorum.models.speed import DEFAULT_N, default_samples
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
MAX_THREADS = 1024  # the largest number of requests that the settings allow at once; a thread starts when needed
TRIAL_TOKENS = 512  # a remote model that needs more for the question below reasons
_WARM_UP_QUESTION = "Tom has 2 apples and buys 3 more. How many apples does he have?"


def main(connection: socket.socket, load: Callable[[], Models]) -> None:
    """Load the models, report `ready` and work until the server closes the connection."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches every process of the terminal; the server handles it
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    send = Sender(connection)
    LOG.handlers, LOG.propagate = [ServerLog(send)], False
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
    """Passes the failures of the evaluator on to the server's log."""

    def __init__(self, send: Sender) -> None:
        super().__init__()
        self._send = send

    def emit(self, record: logging.LogRecord) -> None:
        self._send(None, "evaluator failed", {"error": record.getMessage()})


class Worker:
    """Runs jobs, each in a thread."""

    def __init__(self, models: Models, send: Sender) -> None:
        self._models = models
        self._send = send
        self._jobs: dict[int, Job] = {}
        self._threads = ThreadPoolExecutor(MAX_THREADS, thread_name_prefix="job")
        self._default_n = DEFAULT_N
        self._reasons: bool = getattr(models.sampler, "reasons", False)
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
            "has_model_server": hasattr(generator, "is_up"),
            "generator": None if generator is None else generator.name,
            "evaluator": None if evaluator is None else evaluator.name,
            "notices": list(self._models.notices),
            "selector": {"name": selector.name, "is_own": isinstance(evaluator, HasSelector), **asdict(selector.needs)},
            "sampling": {
                "temperature": self._models.params.temperature,
                "top_p": self._models.params.top_p,
                "max_tokens": self._max_tokens,
                "n": selector.default_samples(self._default_n, usual=DEFAULT_N),
                "reasons": self._reasons,
                "forwards": isinstance(generator, Forwarder),
                "calls_tools": not self._models.shares_batches and getattr(generator, "calls_tools", True),
            },
        }

    @property
    def _max_tokens(self) -> int | None:
        """The default length limit of a solution; None if only the context limits it."""
        sampler = self._models.sampler
        reasons = self._reasons or not self._models.shares_batches  # a remote model may, without showing it
        return self._models.params.token_limit(is_chat=getattr(sampler, "chat", False), reasons=reasons)

    def warm_up(self) -> None:
        """Run each model once, because the first inference is slow."""
        evaluator = self._models.evaluator
        asked = asked_sampler(evaluator)
        if self._models.sampler is not None:
            may_reason = not self._models.shares_batches and not hasattr(self._models.sampler, "reasons")
            drawn = self._try("generator", self._models.sampler, max_tokens=TRIAL_TOKENS if may_reason else 4)
            self._reasons |= may_reason and any(map(_shows_reasoning, drawn))
        if asked is not None:
            self._try("evaluator", asked, max_tokens=4)
        if evaluator is not None and asked is None:
            with suppress(EvaluatorFailed):  # it is logged, and the evaluator may know only certain questions
                score_solutions(evaluator, _WARM_UP_QUESTION, ["2 + 3 = 5\n#### 5"])
        if self._models.sampler is not None:
            self._default_n = default_samples(
                self._models.sampler, prompt=self._models.prompt, params=self._models.params
            )

    def _try(self, role: str, sampler: Sampler, *, max_tokens: int) -> list[Completion]:
        request = self._models.prompt.request(_WARM_UP_QUESTION, [0])
        drawn = list(sampler.sample([request], replace(self._models.params, max_tokens=max_tokens)))
        for completion in drawn:
            if completion.finish_reason == "error":
                raise QuorumError(f"the {role} failed on its first sample: {completion.error}")
        return drawn

    def handle(self, message: dict[str, Any]) -> None:
        """Start a job, or cancel one."""
        number = message["job"]
        if message["task"] == "cancel":
            if (job := self._jobs.get(number)) is not None:
                job.stop(message.get("limit"))
            return
        job = self._jobs[number] = Job()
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

    def _job_evaluator(self, job: Job, sampler: Sampler | None) -> Evaluator | None:
        """The evaluator as one job sees it. If it asks the generator, its requests join the generator's batches."""
        evaluator = self._models.evaluator
        if evaluator is None or not runs_model(evaluator):
            return evaluator
        if sampler is not None and asked_sampler(evaluator) is self._models.sampler:
            return for_request(evaluator, sampler)
        if self._models.evaluator_uses_http and hasattr(evaluator, "for_request"):  # a server batches by itself
            return for_request(evaluator)
        return None if self._evaluator is None else JobEvaluator(self._evaluator, job)

    def _report_batch(self, num_requests: int, num_samples: int) -> None:
        self._send(None, "batch", {"num_requests": num_requests, "num_samples": num_samples})


def _shows_reasoning(completion: Completion) -> bool:
    """Some servers hide the reasoning, and some templates open it, so that a text that is cut off has no tag."""
    is_long = completion.is_chat and completion.finish_reason == "length"
    return completion.reasoning is not None or bool(completion.num_reasoning_tokens) or is_long
