"""The models of a worker process, and a job as its task sees it."""

import math
import re
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import CancelledError
from contextlib import contextmanager
from dataclasses import dataclass, field
from queue import SimpleQueue
from typing import Any

from quorum.errors import InputError
from quorum.models import Completion, SamplingParams
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.base_sampler import BaseSampler
from quorum.models.caller import Caller
from quorum.models.prompts import DEFAULT_PROMPT, SolutionPrompt
from quorum.reranking.strategy_selector import Calibration
from quorum.solving.defaults import Defaults
from quorum.solving.options import OPTIONS

Check = Callable[[], None]
_FLAG = re.compile(rf"--({'|'.join(OPTIONS).replace('_', '-')})(?![\w-])")
DEFAULT_PARAMS = SamplingParams(temperature=0.6, top_p=0.95)


@dataclass(frozen=True, kw_only=True)
class Models:
    """The loaded models.

    Attributes:
        sampler: the generator; None in a process that only works on text.
        params: sampling parameters for requests that do not set them.
        prompt: the generator's prompt.
        evaluator: None to choose answers by majority vote.
        calibrations: of the evaluator, if it has some.
        defaults: for requests that do not say.
        notices: notes about the models, added to every answer.
        shares_batches: sample for several requests in one call. False for a remote engine, which batches by itself.
        evaluator_uses_http: several requests can be scored at the same time.
        before_sampling: registers a function that the sampler calls before each step. An exception ends the batch.
        before_scoring: the same for the evaluator.
    """

    sampler: BaseSampler | None = None
    params: SamplingParams = DEFAULT_PARAMS
    prompt: SolutionPrompt = DEFAULT_PROMPT
    evaluator: BaseEvaluator | None = None
    calibrations: Mapping[str, Calibration] | None = None
    defaults: Defaults = field(default_factory=Defaults)
    notices: tuple[str, ...] = ()
    shares_batches: bool = True
    evaluator_uses_http: bool = False
    before_sampling: Callable[[Check], None] | None = None
    before_scoring: Callable[[Check], None] | None = None


Event = tuple[str, dict[str, Any]]


class JobStopped(CancelledError):
    """The job was cancelled."""


@dataclass
class Job:
    """One job, as its thread and the shared models see it.

    Attributes:
        arrived: its completions. None ends them, an exception means that sampling failed.
        on_stop: called when it is cancelled, from another thread.
        caller: of its requests to model servers, which end with it; see `as_caller`.
    """

    stopped: threading.Event = field(default_factory=threading.Event)
    arrived: SimpleQueue[Completion | BaseException | None] = field(default_factory=SimpleQueue)
    on_stop: Callable[[], None] = lambda: None
    caller: Caller = field(default_factory=Caller)

    def stop(self, limit: str | None = None) -> None:
        """End the work of the models. With a `limit` (see `Caller`), the job still answers from what it has."""
        self.caller.limit = limit
        self.stopped.set()
        self.caller.cancel()
        self.on_stop()
        self.arrived.put(JobStopped())

    def check(self) -> None:
        """Raise JobStopped if the job was cancelled."""
        if self.stopped.is_set():
            raise JobStopped

    def check_wanted(self) -> None:
        """Raise JobStopped if nobody waits for the job's answer."""
        if self.caller.limit is None:
            self.check()


class TaskRefused(Exception):
    """These models cannot do what the request asks. The message goes to the client and repeats none of its text."""


@contextmanager
def refusing() -> Iterator[None]:
    """Pass on why some options do not work, with the names that they have in a request."""
    try:
        yield
    except InputError as error:
        text = _FLAG.sub(lambda flag: f"`{flag[1].replace('-', '_')}`", str(error))
        raise TaskRefused(text[0].upper() + text[1:]) from error


@dataclass(frozen=True)
class JobModels:
    """The models as one job sees them. `job` says whether it was cancelled, and `send` takes events from any thread."""

    job: Job
    send: Callable[[str, dict[str, Any]], None] = lambda event, fields: None
    sampler: BaseSampler | None = None
    params: SamplingParams = DEFAULT_PARAMS
    prompt: SolutionPrompt = DEFAULT_PROMPT
    evaluator: BaseEvaluator | None = None
    calibrations: Mapping[str, Calibration] | None = None
    notices: tuple[str, ...] = ()


def finite(number: float | None) -> float | None:
    """A number for JSON, which has no NaN."""
    return None if number is None or not math.isfinite(number) else number
