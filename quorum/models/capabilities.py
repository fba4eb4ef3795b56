"""The optional members of an evaluator, and their defaults.

Commands, the solver and the server call these functions instead of asking for an evaluator's class.
"""

import itertools
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from quorum.models.protocols import CheckingEvaluator, Critique, Evaluator, Sampler
from quorum.models.score_checks import catching_failures, checked_scores, has_failed

if TYPE_CHECKING:
    from quorum.models.remote.sample_tasks import DrawsInTasks

# `EvaluatorWrapper` has the optional methods.
ATTRIBUTES = ("scores_alone", "num_checks", "note", "min_score", "correction_odds", "waits_for_samples", "only_ranks")


def scores_alone(evaluator: object) -> bool:
    """Whether a solution gets the same score whatever it is scored with. By default, it does."""
    return bool(getattr(evaluator, "scores_alone", True))


def only_ranks(evaluator: object) -> bool:
    """Whether its scores are `RankScore`s, whose weights depend on each other. By default, they are probabilities."""
    return bool(getattr(evaluator, "only_ranks", False))


def num_checks(evaluator: object) -> int:
    """Of how many checks a score is the mean. With more than one, the evaluator is a `CheckingEvaluator`."""
    return int(getattr(evaluator, "num_checks", 1))


def min_score(evaluator: object) -> float:
    """The score below which a solution has failed the evaluator's check. By default, none fails."""
    return float(getattr(evaluator, "min_score", 0.0))


def correction_odds(evaluator: object) -> float | None:
    """If the evaluator scores a recalculated sample as it was written: how many times corrections raise its odds."""
    return getattr(evaluator, "correction_odds", None)


def waits_for_samples(evaluator: object, sampler: object) -> bool:
    """Whether the evaluator can score only after the generator's running samples have ended."""
    return asked_sampler(evaluator) is sampler or bool(getattr(evaluator, "waits_for_samples", False))


def check_solutions(evaluator: object, problem: str, checks: Sequence[tuple[str, int]]) -> list[float | None]:
    """The results of some checks for one problem; see `CheckingEvaluator`."""
    ((_, results),) = check_problems(evaluator, [(problem, checks)])
    return results


def check_problems(
    evaluator: object, problems: Sequence[tuple[str, Sequence[tuple[str, int]]]]
) -> Iterator[tuple[int, list[float | None]]]:
    """The same for several problems, each with its index, in any order."""
    with catching_failures(evaluator):
        for number, results in cast(CheckingEvaluator, evaluator).check_problems(problems):
            yield number, checked_scores(evaluator, results, len(problems[number][1]))


def runs_model(evaluator: object) -> bool:
    """Whether scoring needs a language model. If not, any number of threads may score at once."""
    return evaluator is not None and bool(getattr(evaluator, "runs_model", True))


def asked_sampler(evaluator: object) -> Sampler | None:
    """The generator whose replies the evaluator reads, and which `for_request` can replace; None if there is none."""
    sampler: Sampler | None = getattr(evaluator, "sampler", None) if hasattr(evaluator, "for_request") else None
    return sampler


def for_request(evaluator: Evaluator, sampler: Sampler | None = None) -> Evaluator:
    """The evaluator for one request, which counts only that request's tokens. By default, the evaluator itself.

    Args:
        sampler: to ask instead of `asked_sampler`.
    """
    copy = getattr(evaluator, "for_request", None)
    return evaluator if copy is None else copy(sampler)


def score_solutions(evaluator: Evaluator, problem: str, solutions: Sequence[str]) -> list[float | None]:
    """One score for each solution.

    Raises:
        QuorumError: the evaluator failed; see `score_checks.py`.
    """
    with catching_failures(evaluator):
        return checked_scores(evaluator, evaluator.score(problem, solutions), len(solutions)) if solutions else []


def score_problems(
    evaluator: Evaluator, problems: Sequence[tuple[str, Sequence[str]]]
) -> Iterator[tuple[int, list[float | None]]]:
    """(index of the problem, scores of its solutions), in any order. By default, one problem after another."""
    if hasattr(evaluator, "score_problems"):
        with catching_failures(evaluator):
            for number, scores in evaluator.score_problems(problems):
                yield number, checked_scores(evaluator, scores, len(problems[number][1]))
    else:
        for number, (problem, solutions) in enumerate(problems):
            yield number, score_solutions(evaluator, problem, solutions)


def criticize(evaluator: Evaluator, solutions: Sequence[tuple[str, str]]) -> Iterator[tuple[int, Critique]]:
    """(index of the problem and solution, its critique), in any order. By default a critique is only a score."""
    if (critiques := getattr(evaluator, "critiques", None)) is not None:
        with catching_failures(evaluator):
            for index, critique in critiques(solutions):
                (score,) = checked_scores(evaluator, [critique.score], 1)
                yield index, replace(critique, score=None if has_failed(score) else score)
        return
    for problem, group in itertools.groupby(enumerate(solutions), key=lambda item: item[1][0]):
        indices, before = [index for index, _ in group], evaluator.num_tokens
        scores = score_solutions(evaluator, problem, [solutions[index][1] for index in indices])
        num_tokens = (evaluator.num_tokens - before) // len(indices)
        for index, score in zip(indices, scores, strict=True):
            yield index, Critique(None if has_failed(score) else score, None, num_tokens)


def draws_in_tasks(sampler: object) -> "DrawsInTasks | None":
    """The generator, if its samples are tasks of the event loop."""
    return cast("DrawsInTasks", sampler) if hasattr(sampler, "draw") and getattr(sampler, "has_slots", False) else None


def program_writer(sampler: object) -> Sampler | None:
    """The generator's variant that was trained to answer `TRAINED_PROMPT` with a short program, if it has one."""
    return getattr(sampler, "program_writer", None)


def is_up(sampler: object) -> bool:
    """Whether a generator's server can be reached now. A generator without a server always can."""
    return bool(sampler.is_up()) if hasattr(sampler, "is_up") else True
