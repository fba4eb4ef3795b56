"""The task of `/v1/solve`: sample, score and choose, with an event for each step."""

from collections.abc import Iterator
from contextlib import closing
from dataclasses import asdict, replace
from typing import Any

from quorum.answers import as_asked
from quorum.answers.comparing.equivalence import LiveClusters
from quorum.errors import InputError, QuorumError, Unavailable
from quorum.models import SamplingParams
from quorum.models.remote.errors import SERVER_FAILED
from quorum.reranking.recalculation import correction_fields
from quorum.samples.rank_scores import logit_field
from quorum.server.doubts import doubts
from quorum.server.worker.conversations import reply_fields, with_chat
from quorum.server.worker.jobs import Event, JobModels, TaskRefused, finite, refusing
from quorum.server.worker.live_text import LiveText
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
from quorum.solving.options import NONE, SolverOptions
from quorum.solving.result import cluster_dict
from quorum.solving.solver import ProblemSolver, ProblemSolverConfig
from quorum.types import Candidate, Problem


def solve(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Sample, score and choose: the events are those of a stream of `/v1/solve`."""
    assert models.sampler is not None
    if models.sampler.name == NONE:
        raise TaskRefused("This server has no generator, so it only reranks. Start it with `--generator local`.")
    asked = SolverOptions.from_dict(fields)
    if asked.temperature == 0 and asked.n != 1:  # the request's temperature is checked, but not the default one
        raise TaskRefused("At temperature 0 all samples are the same. Set `n` to 1, or raise the temperature.")
    params = replace(models.params, **{f: fields[f] for f in SamplingParams.__dataclass_fields__ if f in fields})
    options = ProblemSolverConfig.of(
        asked, params=params, prompt=models.prompt, calibrations=models.calibrations, notes=models.notices
    )
    options = replace(options, shows_token_probs=False)
    if chat := fields.get("conversation"):
        options = with_chat(options, chat, question=fields["question"], generator=models.sampler)
    with refusing():
        solver = ProblemSolver(models.sampler, models.evaluator, options=options)
    models.job.on_stop = solver.cancel  # ends samples on a server, for which this thread waits
    models.job.check()
    problem = Problem(id=fields["question"], text=fields["question"])
    question = solver.question_for_model(problem.text)
    failures: list[str | None] = []
    clusters = LiveClusters(options.policy)
    live = LiveText(models.send)
    on_text = live.add if fields.get("shows_text") else None
    try:
        with closing(solver.events(problem, on_text=on_text)) as events:  # type: ignore[type-var]
            for event in events:
                models.job.check_wanted()
                live.flush()
                if isinstance(event, SampleDrawn):
                    failures.append(event.error)
                name, shown = _as_json(event, question, clusters)
                if chat and isinstance(event, Solved):
                    shown["reply"] = reply_fields(event.reply)
                yield name, shown
    except QuorumError as error:
        have_all_failed = len(failures) == asked.n and all(failures)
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


def _as_json(event: SolverEvent, question: str, clusters: LiveClusters) -> Event:
    match event:
        case SampleDrawn(candidate, finish_reason, error):
            fields = _candidate(candidate)
            del fields["score"]
            is_math = finish_reason != "error" and not candidate.is_literal
            answer = candidate.answer and as_asked(candidate.answer, question) if is_math else None
            fields["cluster"] = None if answer is None else clusters.number(answer)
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
            return "score", {"sample": sample, "score": finite(number), **logit_field(number)}
        case Solved(solution):
            fields = {**solution.as_dict(), "description": solution.description}
            fields["doubts"] = doubts(fields, question)
            return "done", {**fields, "candidates": [_candidate(candidate) for candidate in solution.candidates]}


def _candidate(candidate: Candidate) -> dict[str, Any]:
    fields = {name: getattr(candidate, name) for name in ("sample", "answer", "score", "generation", "num_tokens")}
    origin = {"round": candidate.round, "parents": list(candidate.parents)} if candidate.round else {}
    return {
        **fields,
        "score": finite(candidate.score),
        **logit_field(candidate.score),
        **origin,
        **correction_fields(candidate),
    }


def health(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Whether the generator's server can be reached."""
    yield "done", {"is_up": models.sampler is None or models.sampler.is_up()}
