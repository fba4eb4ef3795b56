"""The data behind a page's list of problems: their answers, votes and solutions."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import accumulate
from typing import Any

from quorum.reranking.clusters import Cluster
from quorum.reranking.display.names import stem
from quorum.reranking.graded import is_correct, strategy_names, winners
from quorum.reranking.grading.grade import GradedProblem, has_scores
from quorum.reranking.learned.cross_validation import HeldOutChoice
from quorum.reranking.report.page.formulas import Formulas, marked_segments
from quorum.reranking.report.page.marks import Marks, marks_of
from quorum.reranking.report.training.mismatches import ListedMismatch
from quorum.reranking.strategies import STRATEGIES
from quorum.types import Candidate

MAX_SAMPLES = 64  # listed per problem; its answers and votes count all samples
MAX_LISTED_SAMPLES = 200_000  # on the page, about 25 bytes each plus their texts


def page_data(
    problems: Sequence[GradedProblem],
    *,
    k: int,
    top_n: int,
    seed: int = 0,
    others: Sequence[GradedProblem] = (),
    choices: Mapping[str, HeldOutChoice] | None = None,
    mismatches: Sequence[ListedMismatch] = (),
) -> dict[str, Any]:
    """The content of the list of problems. The samples of a problem are prepared when its entry is read.

    Args:
        problems: candidates with an empty `generation` are listed without text.
        k, top_n: parameters of the strategies.
        seed: breaks ties.
        others: the same problems in another run, to show next to these.
        choices: of the cross-validated reranker, by problem id.
        mismatches: of a training run; see `_mismatch`.

    Returns:
        strategies and their labels, in the same order; models: names; problems: an iterator, see `_problem`, with the
        other run's entry in `other`; formulas: [LaTeX, delimiter], which texts refer to by index, complete after the
        last problem.
    """
    formulas = Formulas()
    strategies = strategy_names([*problems, *others])
    runs = [run for run in (problems, others) if run]
    entries = [
        [_problem(p, winners(p, strategies, k=k, top_n=top_n, seed=seed), formulas) for p in run] for run in runs
    ]
    names = dict.fromkeys(c.model for run in runs for p in run for c in _listed(p) if c.model is not None)
    models = {name: number for number, name in enumerate(names)}
    marks = [iter(marks_of([(p, c) for p in run for c in _listed(p)])) for run in runs]

    def complete() -> Iterator[dict[str, Any]]:
        for i, problem in enumerate(problems):
            entry = entries[0][i] | {"samples": _samples(problem, formulas, models, marks[0])}
            if choices and problem.problem.id in choices:
                entry["reranker"] = _choice(problem, choices[problem.problem.id])
            if others:
                entry["other"] = entries[1][i] | {"samples": _samples(others[i], formulas, models, marks[1])}
            yield entry

    return {
        "has_scores": has_scores([*problems, *others]),
        "strategies": strategies,
        "labels": [stem(name, STRATEGIES[name].parameter_value(k=k, top_n=top_n)) for name in strategies],
        "models": list(models),
        "problems": complete(),
        "mismatches": (_mismatch(each, formulas) for each in mismatches),
        "formulas": formulas.entries,
    }


def _problem(problem: GradedProblem, chosen: Iterable[Candidate | None], formulas: Formulas) -> dict[str, Any]:
    """Clusters are [answer, votes, score sum, best score, 1 if correct]; `chosen` holds a solution per strategy."""
    clusters = _by_votes(problem.clusters)
    numbers = {c.sample: i for i, cluster in enumerate(clusters) for c in cluster.candidates}
    expected = problem.problem.expected_answer
    return {
        "id": problem.problem.id,
        "text": formulas.segments(problem.problem.text),
        "graded": problem.is_graded,
        "expected": None if expected is None else formulas.answer(expected),
        "num_samples": len(problem.candidates),
        "clusters": [
            [
                formulas.answer(cluster.answer or ""),
                len(cluster),
                round(cluster.score_sum, 6) if cluster.scores else None,
                None if cluster.score_max is None else round(cluster.score_max, 6),
                int(bool(is_correct(problem, cluster.candidates[0]))),
            ]
            for cluster in clusters
        ],
        "chosen": [None if winner is None else numbers[winner.sample] for winner in chosen],
        "unknown": problem.num_unknown,
    }


def _mismatch(listed: ListedMismatch, formulas: Formulas) -> dict[str, Any]:
    """A sample whose grade and reward disagree."""
    sample = listed.mismatch.sample
    return {
        "step": listed.mismatch.step,
        "id": sample.id,
        "right": sample.is_correct,
        "rewards": listed.rewards,
        "text": formulas.segments(listed.problem),
        "solution": formulas.segments(listed.solution),
        "answer": sample.answer,
        "expected": sample.expected_answer,
    }


def _listed(problem: GradedProblem) -> Sequence[Candidate]:
    return problem.candidates[:MAX_SAMPLES]


def _samples(
    problem: GradedProblem, formulas: Formulas, models: Mapping[str, int], marks: Iterator[Marks]
) -> list[list[Any]]:
    """The first candidates as [sample, cluster or null, score, model, text or null if it was not kept, 1 if checked].

    Args:
        marks: yields those of the candidates.
    """
    clusters = _by_votes(problem.clusters)
    place = {candidate.sample: i for i, cluster in enumerate(clusters) for candidate in cluster.candidates}
    return [
        [
            c.sample,
            place.get(c.sample),
            None if c.score is None else round(c.score, 6),
            None if c.model is None else models[c.model],
            marked_segments(c.generation, formulas, marks=own.spans) if c.generation else None,
            int(own.is_complete),
        ]
        for c, own in zip(_listed(problem), marks, strict=False)
    ]


def _choice(problem: GradedProblem, choice: HeldOutChoice) -> list[Any]:
    member = problem.candidates[problem.labels.index(choice.label)].sample
    clusters = _by_votes(problem.clusters)
    number = next(i for i, cluster in enumerate(clusters) if any(c.sample == member for c in cluster.candidates))
    return [number, choice.explanation]


def _by_votes(clusters: Sequence[Cluster]) -> list[Cluster]:
    return sorted(clusters, key=lambda c: (-len(c), -c.score_sum, c.first_sample))


def listed_problems(problems: Sequence[GradedProblem]) -> tuple[Sequence[GradedProblem], str]:
    """The problems that fit on a page, at least one, and a note if some do not."""
    totals = accumulate(min(len(problem.candidates), MAX_SAMPLES) for problem in problems)
    listed = problems[: max(1, sum(total <= MAX_LISTED_SAMPLES for total in totals))]
    if len(listed) == len(problems):
        return listed, ""
    return listed, (
        f'<p class="note">This page lists the first {len(listed):,} of {len(problems):,} problems to stay usable in a '
        "browser. All problems count in the numbers above, and per_problem.jsonl has a line for each.</p>"
    )
