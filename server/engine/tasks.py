"""The task of `/v1/solve`: sample, score and choose, with an event for each step."""

from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import asdict, dataclass, replace
from typing import Any

from quorum.answers import as_asked
from quorum.answers.keys import canonical
from quorum.answers.policy import Policy
from quorum.errors import InputError, QuorumError, Unavailable
from quorum.models import Completion, Request, SamplingParams
from quorum.models.capabilities import is_up
from quorum.models.protocols import ToolCall
from quorum.models.remote.errors import SERVER_FAILED
from quorum.reranking.stopping import parse_rule
from quorum.server.engine.conversations import reply_fields, with_chat
from quorum.server.engine.jobs import Event, JobModels, TaskRefused, finite, refusing, selector_options
from quorum.server.engine.live_text import LiveText
from quorum.solving.events import Event as SolverEvent
from quorum.solving.events import (
    RaceStanding,
    RoundStarted,
    SampleCancelled,
    SampleDrawn,
    SamplesClustered,
    SampleScored,
    SamplesStarted,
    Solved,
)
from quorum.solving.result import cluster_dict
from quorum.solving.solver import ProblemSolver, SolveOptions
from quorum.types import Candidate, Problem

REMEDY = "Lower `n` or `max_tokens`, or raise `timeout_s`."
REPLAY = "replay"  # a field of `candidate` events for `ArrivedSamples`, which clients do not get


def solve(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Sample, score and choose: the events are those of a stream of `/v1/solve`."""
    assert models.sampler is not None
    if fields["temperature"] == 0 and fields["n"] > 1:  # the request's temperature is checked, but not the default one
        raise TaskRefused("At temperature 0 all samples are the same. Set `n` to 1, or raise the temperature.")
    options = SolveOptions(
        **vars(selector_options(fields, models.calibrations)),
        num_samples=fields["n"],
        params=replace(models.params, **{name: fields[name] for name in ("temperature", "top_p", "max_tokens")}),
        prompt=models.prompt,
        seed=fields["seed"],
        stop=None if fields["stop"] is None else parse_rule(fields["stop"]),
        notes=models.notices,
        **{name: fields[name] for name in ("run_code", "method", "rounds") if name in fields},
    )
    if chat := fields.get("chat"):
        options = with_chat(options, chat, generator=models.sampler)
    with refusing():
        solver = ProblemSolver(models.sampler, models.evaluator, options=options)
    models.job.on_stop = solver.cancel  # ends samples on a server, for which this thread waits
    models.job.check()
    problem = Problem(id=fields["question"], text=fields["question"])
    failures: list[str | None] = []
    numbers: dict[str, int] = {}
    live = LiveText(models.send)
    on_text = live.add if fields.get("shows_text") else None
    try:
        with closing(solver.events(problem, on_text=on_text)) as events:  # type: ignore[type-var]
            for event in events:
                models.job.check()
                live.flush()
                if isinstance(event, SampleDrawn):
                    failures.append(event.error)
                name, shown = _as_json(event, problem.text, numbers)
                if chat and isinstance(event, Solved):
                    shown["reply"] = reply_fields(event.reply, event.solution.solution)
                yield name, shown
    except QuorumError as error:
        have_all_failed = len(failures) == fields["n"] and all(failures)
        if isinstance(error, Unavailable) or any(str(one).startswith(SERVER_FAILED) for one in failures):
            raise Unavailable(str(error)) from error
        if chat and chat["options"] and (have_all_failed or isinstance(error, InputError)):
            raise TaskRefused(
                "The generator refuses this request, perhaps for an option or its length. To see why, send it with the "
                "generator's own name as `model`."
            ) from error
        if chat and chat["earlier"] and isinstance(error, InputError):
            raise TaskRefused("The generator does not accept this conversation. Send only the question.") from error
        if have_all_failed:
            raise TaskRefused(
                "The generator produced no sample. The question may exceed its context length."
            ) from error
        raise


def cluster_number(answer: str | None, numbers: dict[str, int]) -> int | None:
    """The cluster of the next answer, numbered as by `quorum.answers.cluster`; `numbers` holds those so far."""
    return None if answer is None else numbers.setdefault(canonical(answer, Policy()).key, len(numbers))


def _as_json(event: SolverEvent, question: str, numbers: dict[str, int]) -> Event:
    match event:
        case SampleDrawn(candidate, finish_reason, error, completion):
            fields = _candidate(candidate)
            del fields["score"]
            fields[REPLAY] = completion and _replay_fields(completion)
            is_math = finish_reason != "error" and not candidate.is_literal
            answer = candidate.answer and as_asked(candidate.answer, question) if is_math else None
            fields["cluster"] = cluster_number(answer, numbers)
            return "candidate", {**fields, "finish_reason": finish_reason, "error": None if error is None else "failed"}
        case SamplesStarted(samples):
            return "running", {"samples": list(samples)}
        case RoundStarted():
            return "round", asdict(event)
        case RaceStanding():
            return "standing", asdict(event)
        case SampleCancelled():
            return "cancelled", asdict(event)
        case SamplesClustered(found):
            return "vote", {"clusters": [cluster_dict(each) for each in found], "num_samples": sum(map(len, found))}
        case SampleScored(sample, number):
            return "score", {"sample": sample, "score": finite(number)}
        case Solved(solution):
            fields = {**solution.as_dict(), "description": solution.description}
            return "done", {**fields, "candidates": [_candidate(candidate) for candidate in solution.candidates]}


def _candidate(candidate: Candidate) -> dict[str, Any]:
    fields = {name: getattr(candidate, name) for name in ("sample", "answer", "score", "generation", "num_tokens")}
    origin = {"round": candidate.round, "parents": list(candidate.parents)} if candidate.round else {}
    return {**fields, "score": finite(candidate.score), **origin}


def _replay_fields(completion: Completion) -> dict[str, Any]:
    fields = {
        name: getattr(completion, name) for name in ("num_prompt_tokens", "num_reread_tokens", "is_prompt_shared")
    }
    calls = [asdict(call) for call in completion.tool_calls]
    return {**fields, "tool_calls": calls, **({"text": completion.text} if calls else {})}


@dataclass(frozen=True)
class ArrivedSamples:
    """A sampler that repeats the samples of a job that was cancelled, and fails where others are missing.

    Attributes:
        name: of the generator that drew them.
        samples: the job's `candidate` events.
        why: the end of the sentence "they did not arrive".
    """

    name: str
    samples: Sequence[dict[str, Any]]
    why: str

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        places = {sample: (r, s) for r, request in enumerate(requests) for s, sample in enumerate(request.samples)}
        arrived = [fields for fields in self.samples if fields["sample"] in places]
        for fields in arrived:
            replay = {"text": fields["generation"], **fields[REPLAY]}
            yield Completion(
                *places[fields["sample"]],
                text=replay["text"],
                num_tokens=fields["num_tokens"] or 0,
                num_prompt_tokens=replay["num_prompt_tokens"],
                num_reread_tokens=replay["num_reread_tokens"],
                is_prompt_shared=replay["is_prompt_shared"],
                tool_calls=tuple(ToolCall(**call) for call in replay["tool_calls"]),
                finish_reason=fields["finish_reason"],
                error=fields["error"],
            )
        if len(arrived) < len(places):
            raise QuorumError(f"they did not arrive {self.why}")


@dataclass
class LateEvaluator:
    """The evaluator of a job that has no time left."""

    name: str
    why: str
    num_tokens: int = 0

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        raise QuorumError(f"the scores did not arrive {self.why}")


def solve_in_time(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Choose from the samples that arrived before the time limit: `fields` has them.

    In the process without models, there are no scores. Only an evaluator that runs no model is fast enough.
    """
    why = f"within {fields['limit_s']:g} seconds. {REMEDY}"
    if fields.get("is_shutdown"):
        why = "before the server shut down."
    late_evaluator = None if fields["evaluator"] is None else LateEvaluator(fields["evaluator"], why)
    late = replace(
        models,
        sampler=ArrivedSamples(fields["generator"], fields["samples"], why),
        evaluator=models.evaluator or late_evaluator,
        notices=tuple(fields["notices"]),
    )
    parents = {sample["sample"]: sample.get("parents") for sample in fields["samples"]}
    *_, (_, done) = solve({**fields, "stop": None, "run_code": False}, late)
    for candidate in done["candidates"]:
        if "parents" in candidate:  # without the critiques, the method has picked others
            candidate["parents"] = parents[candidate["sample"]]
    yield "done", done


def health(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Whether the generator's server can be reached."""
    yield "done", {"is_up": is_up(models.sampler)}
