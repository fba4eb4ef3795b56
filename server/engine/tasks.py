"""The models of an engine process, and its jobs. Each yields events; the last event is `done`."""

import math
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from queue import SimpleQueue
from typing import Any, Protocol

from quorum.answers import cluster
from quorum.answers.keys import canonical
from quorum.answers.policy import Policy
from quorum.errors import InputError, QuorumError
from quorum.evaluator.reply_evaluator import needs_all_samples
from quorum.models import Completion, Evaluator, Request, Sampler, SamplingParams
from quorum.models.prompts import DEFAULT_PROMPT, SolutionPrompt
from quorum.models.protocols import AnswerEvaluator
from quorum.programs.solutions import read_answer
from quorum.reranking import strategy_selector
from quorum.reranking.choice import Calibration, ChoiceOptions, make_choice, order_without_id
from quorum.reranking.solution import Event as SolverEvent
from quorum.reranking.solution import SampleDrawn, SamplesClustered, SampleScored, Solved, cluster_dict
from quorum.reranking.solver import ProblemSolver, SolveOptions, strategy_name
from quorum.reranking.stopping import parse_rule
from quorum.types import Candidate, Problem

Check = Callable[[], None]
DEFAULT_PARAMS = SamplingParams(temperature=0.6, top_p=0.95)
REMEDY = "Lower `n` or `max_tokens`, or raise `timeout_s`."


class Calibrate(Protocol):
    """Finds the calibration for some settings. Raises InputError if `max_risk` is given and there is none."""

    def __call__(
        self, *, strategy: str, num_samples: int, k: int, top_n: int, max_risk: float | None
    ) -> Calibration: ...


@dataclass(frozen=True, kw_only=True)
class Models:
    """The loaded models.

    Attributes:
        sampler: the generator; None in a process that only works on text.
        params: sampling parameters for requests that do not set them.
        prompt: the generator's prompt.
        evaluator: None to choose answers by majority vote.
        calibrate: the evaluator's calibration, if it has one.
        notices: notes about the models, added to every answer.
        shares_batches: sample for several requests in one call. False for a remote engine, which batches by itself.
        evaluator_is_remote: several requests can be scored at the same time.
        before_sampling: registers a function that the sampler calls before each step. An exception ends the batch.
        before_scoring: the same for the evaluator.
    """

    sampler: Sampler | None = None
    params: SamplingParams = DEFAULT_PARAMS
    prompt: SolutionPrompt = DEFAULT_PROMPT
    evaluator: Evaluator | None = None
    calibrate: Calibrate | None = None
    calibrations: Mapping[str, strategy_selector.Calibration] | None = None
    notices: tuple[str, ...] = ()
    shares_batches: bool = True
    evaluator_is_remote: bool = False
    before_sampling: Callable[[Check], None] | None = None
    before_scoring: Callable[[Check], None] | None = None


Event = tuple[str, dict[str, Any]]


class JobStopped(Exception):
    """The job was cancelled."""


@dataclass
class Job:
    """One job, as its thread and the shared models see it.

    Attributes:
        arrived: its completions. None ends them, an exception means that sampling failed.
    """

    stopped: threading.Event = field(default_factory=threading.Event)
    arrived: SimpleQueue[Completion | BaseException | None] = field(default_factory=SimpleQueue)

    def stop(self) -> None:
        self.stopped.set()
        self.arrived.put(JobStopped())

    def check(self) -> None:
        """Raise JobStopped if the job was cancelled."""
        if self.stopped.is_set():
            raise JobStopped


class TaskRefused(Exception):
    """These models cannot do what the request asks. The message goes to the client and repeats none of its text."""


@dataclass(frozen=True)
class JobModels:
    """The models as one job sees them. `job` says whether it was cancelled."""

    job: Job
    sampler: Sampler | None = None
    params: SamplingParams = DEFAULT_PARAMS
    prompt: SolutionPrompt = DEFAULT_PROMPT
    evaluator: Evaluator | None = None
    calibrate: Calibrate | None = None
    calibrations: Mapping[str, strategy_selector.Calibration] | None = None
    notices: tuple[str, ...] = ()


def solve(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Sample, score and choose: yields `candidate`, `vote`, `score` and `done`."""
    assert models.sampler is not None
    if fields["temperature"] == 0 and fields["n"] > 1:  # the request's temperature is checked, but not the default one
        raise TaskRefused("At temperature 0 all samples are the same. Set `n` to 1, or raise the temperature.")
    stop = None if fields["stop"] is None else parse_rule(fields["stop"])
    try:
        strategy = strategy_name(
            fields["strategy"],
            has_evaluator=models.evaluator is not None,
            scores_answers=isinstance(models.evaluator, AnswerEvaluator),
            stop=stop,
        )
    except InputError as error:
        raise TaskRefused(
            "This strategy needs an evaluator and the server has none, or it does not work with this `stop` rule."
        ) from error
    if stop is not None and models.evaluator is not None and needs_all_samples(models.evaluator):
        raise TaskRefused("This server's evaluator compares solutions with each other, so it does not support `stop`.")
    calibration = _calibration(fields, strategy, models.calibrate)
    options = SolveOptions(
        num_samples=fields["n"],
        params=replace(models.params, **{name: fields[name] for name in ("temperature", "top_p", "max_tokens")}),
        prompt=replace(models.prompt, earlier=tuple((role, text) for role, text in fields["earlier"])),
        seed=fields["seed"],
        strategy=strategy,
        k=fields["k"],
        top_n=fields["top_n"],
        calibrate=calibration.confidence,
        min_confidence=calibration.min_confidence,
        max_risk=fields["max_risk"],
        calibrations=models.calibrations,
        stop=stop,
    )
    notes = [*([calibration.note] if calibration.note else []), *models.notices]
    problem = Problem(id=fields["question"], text=fields["question"])
    failures: list[str | None] = []
    numbers: dict[str, int] = {}
    try:
        for event in ProblemSolver(models.sampler, models.evaluator, options=options).events(problem):
            models.job.check()
            if isinstance(event, SampleDrawn):
                failures.append(event.error)
            yield _as_json(event, notes, numbers)
    except QuorumError as error:
        if fields["earlier"] and isinstance(error, InputError):
            raise TaskRefused("The generator does not accept this conversation. Send only the question.") from error
        if len(failures) == fields["n"] and all(failures):
            raise TaskRefused(
                "The generator produced no sample. The question may exceed its context length."
            ) from error
        raise


def score(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Score solutions to several questions, in order. None means that a solution cannot be scored."""
    evaluator = models.evaluator
    if evaluator is None:
        raise TaskRefused("Scoring needs an evaluator, and this server runs without one.")
    scores: list[float | None] = []
    for item in fields["items"]:
        models.job.check()
        scores += map(_finite, evaluator.score(item["question"], item["solutions"]))
    yield "done", {"scores": scores, "model": evaluator.name, "usage": {"evaluator_tokens": evaluator.num_tokens}}


def rerank(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Choose from given candidates, after extracting missing answers from their texts."""
    candidates = [
        Candidate(
            sample=i,
            answer=given["answer"] if given["answer"] is not None else read_answer(given["text"] or ""),
            score=given["score"],
            generation=given["text"] or "",
        )
        for i, given in enumerate(fields["candidates"])
    ]
    for answer in {candidate.answer for candidate in candidates}:  # cached, and the job can be cancelled in between
        models.job.check()
        cluster([answer])
    yield "done", choose_candidate(candidates, strategy=fields["strategy"], k=fields["k"], top_n=fields["top_n"])


def choose_candidate(candidates: Sequence[Candidate], *, strategy: str, k: int, top_n: int) -> dict[str, Any]:
    """The response of `/v1/rerank`."""
    clusters = cluster([candidate.answer for candidate in candidates])
    choice = make_choice(
        candidates,
        clusters,
        ChoiceOptions(strategy=strategy, k=k, top_n=top_n),
        order=order_without_id(candidates),
    )
    chosen = None if choice.selection is None else choice.selection.candidate
    return {
        "answer": None if chosen is None else chosen.answer,
        "index": None if chosen is None else chosen.sample,
        "confidence": choice.confidence,
        "confidence_kind": choice.confidence_kind,
        "abstained": chosen is None,
        "reason": choice.reason,
        "degraded": choice.fell_back,
        "strategy": choice.strategy,
        "clusters": [cluster_dict(each) for each in choice.clusters],
        "candidates": [{"index": c.sample, "answer": c.answer, "score": c.score} for c in candidates],
        "usage": {"evaluator_tokens": 0},
        "models": {"evaluator": None},
    }


def _calibration(fields: dict[str, Any], strategy: str, calibrate: Calibrate | None) -> Calibration:
    if fields["stop"] is not None:
        if fields["max_risk"] is not None:
            raise TaskRefused("`stop` and `max_risk` cannot be combined, since a risk is calibrated for all samples.")
        return Calibration()
    if calibrate is None:
        if fields["max_risk"] is not None:
            raise TaskRefused("`max_risk` needs a calibrated evaluator, and this server has none.")
        return Calibration()
    names = ("k", "top_n", "max_risk")
    try:
        return calibrate(strategy=strategy, num_samples=fields["n"], **{name: fields[name] for name in names})
    except InputError as error:
        raise TaskRefused(
            "The evaluator is not calibrated for this combination of `max_risk`, `strategy`, `n` and `k`."
        ) from error


def cluster_number(answer: str | None, numbers: dict[str, int]) -> int | None:
    """The cluster of the next answer, numbered as by `quorum.answers.cluster`; `numbers` holds those so far."""
    return None if answer is None else numbers.setdefault(canonical(answer, Policy()).key, len(numbers))


def _as_json(event: SolverEvent, notes: list[str], numbers: dict[str, int]) -> Event:
    match event:
        case SampleDrawn(candidate, finish_reason, error):
            fields = _candidate(candidate)
            del fields["score"]
            fields["cluster"] = None if finish_reason == "error" else cluster_number(candidate.answer, numbers)
            return "candidate", {**fields, "finish_reason": finish_reason, "error": None if error is None else "failed"}
        case SamplesClustered(found):
            return "vote", {"clusters": [cluster_dict(each) for each in found], "num_samples": sum(map(len, found))}
        case SampleScored(sample, number):
            return "score", {"sample": sample, "score": _finite(number)}
        case Solved(solution):
            fields = solution.as_dict()
            fields["notes"] += notes
            return "done", {**fields, "candidates": [_candidate(candidate) for candidate in solution.candidates]}


def _candidate(candidate: Candidate) -> dict[str, Any]:
    fields = asdict(candidate)
    for name in ("model", "token_prob", "tail_prob"):
        del fields[name]
    return {**fields, "score": _finite(candidate.score)}


def _finite(number: float | None) -> float | None:
    return None if number is None or not math.isfinite(number) else number


@dataclass(frozen=True)
class ArrivedSamples:
    """A sampler that repeats the samples of a job that was cancelled, and fails where others are missing.

    Attributes:
        name: of the generator that drew them.
        samples: the job's `candidate` events.
    """

    name: str
    samples: Sequence[dict[str, Any]]
    limit_s: float

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        for fields in self.samples:
            yield Completion(
                request=0,
                sample=fields["sample"],
                text=fields["generation"],
                num_tokens=fields["num_tokens"] or 0,
                num_prompt_tokens=0,
                finish_reason=fields["finish_reason"],
                error=fields["error"],
            )
        if len(self.samples) < len(requests[0].seeds):
            raise QuorumError(f"they did not arrive within {self.limit_s:g} seconds. {REMEDY}")


@dataclass
class LateEvaluator:
    """The evaluator of a job that has no time left."""

    name: str
    limit_s: float
    num_tokens: int = 0

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        raise QuorumError(f"the scores did not arrive within {self.limit_s:g} seconds. {REMEDY}")


def solve_in_time(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Choose from the samples that arrived before the time limit, without scores: `fields` has these samples."""
    limit_s = fields["limit_s"]
    late = replace(
        models,
        sampler=ArrivedSamples(fields["generator"], fields["samples"], limit_s),
        evaluator=None if fields["evaluator"] is None else LateEvaluator(fields["evaluator"], limit_s),
        notices=tuple(fields["notices"]),
    )
    yield from (event for event in solve({**fields, "stop": None}, late) if event[0] == "done")
