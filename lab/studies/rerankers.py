"""Measure rerankers on held-out problems, and print the tables of docs/results.md.

    python -m lab.studies.rerankers [gains] [calibration] [few] [scores] [baselines]

A reranker does not know which model wrote a solution, except in the column that shows what this adds.
"""

import argparse
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from unittest.mock import patch

import numpy as np

from lab.studies import zero_eval
from lab.studies.priors import learn_priors
from lab.studies.results import STUDY, estimates, is_count
from lab.studies.sample_sets import GYM, RECENT_MODELS, WORD_PROBLEMS, dataset, graded_set, title, without
from quorum.answers.policy import Policy
from quorum.reranking.display.numbers import percent, points
from quorum.reranking.graded import recalculated_problem
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.learned import priors
from quorum.reranking.learned.cross_validation import CrossValidation, cross_validate, expected_accuracy
from quorum.reranking.learned.dataset import MODEL_LEVEL, Dataset
from quorum.reranking.learned.priors import SAVED_HALF, shipped
from quorum.reranking.learned.reranker import Reranker
from quorum.reranking.learned.training import train
from quorum.reranking.report.gains import gain
from quorum.reranking.strategies import VOTE, WEIGHTED_VOTE
from quorum.types import FloatArray

CALIBRATED = ("mistral", "chatgpt", "llama", "svamp", "qwen", "qwen_train", "llama_gsm8k", "llama_8b", "qwen3_small")
SIZES = (1, 2, 4, 8, None)  # None is all samples
RISKS = (0.1, 0.2)
NUM_PROBLEMS, NUM_DRAWS = (25, 100), 3
# A set, what scored it, and a file with the scores if they are not the set's own. Those of programs are from
# `quorum score --evaluator programs:MODEL`, for four solutions to each problem with right and wrong ones among them.
SCORED = (
    ("mistral", "a probe", STUDY / "mistral.jsonl.gz"),
    ("qwen", "a probe", None),
    ("qwen", "programs by the same model", STUDY / "programs.jsonl.gz"),
)


def gains() -> Iterator[str]:
    """The cross-validated gain on every set."""
    for names in (WORD_PROBLEMS, RECENT_MODELS, GYM, zero_eval.GROUPS):
        yield from gains_on(names)
        yield ""


def gains_on(names: Iterable[str]) -> Iterator[str]:
    head = "problems x samples", "vote, %", "reranker", "with 4 samples", "weighted vote", "knowing the model"
    yield from _head("solutions by", *head)
    means = []
    for name in names:
        data, knowing = dataset(name), CrossValidation(dataset(name))
        validation, subsets, whole = knowing.without_models(), data.subsets, slice(len(data.problems))
        right_Q, vote_Q = validation.outcomes
        weights_A = subsets.answer_sum(np.concatenate(validation.solution_scores)[subsets.sample_D])
        weighted_P = expected_accuracy(subsets, weights_A[None], data.is_right_S)[whole]
        differences = (
            (right_Q - vote_Q)[whole],
            (right_Q - vote_Q)[subsets.sizes_Q == 4],
            weighted_P - vote_Q[whole],
        )
        means.append([found.mean() for found in differences])
        yield _row(
            title(name),
            f"{len(data.problems):,} x {round(data.samples.sizes_P.mean())}",
            percent(vote_Q[whole].mean()),
            gain(right_Q[whole], vote_Q[whole]),
            *map(points, means[-1][1:]),
            points(knowing.gain.points) if data.levels[MODEL_LEVEL] else "",
        )
    if len(means) > 1:
        yield _row("mean", "", "", *map(points, np.mean(means, axis=0)), "")


def calibration() -> Iterator[str]:
    """Confidence against accuracy, and the error rate under --max-risk, on the half that no prior of it has seen."""
    head = ["solutions by", "trained, tested on", *(f"n = {n}" if n else "all" for n in SIZES)]
    tables: list[list[str]] = [[] for _ in range(1 + len(RISKS))]
    for name in CALIBRATED:
        data = dataset(name)
        subsets, is_known_P = data.subsets, data.half_P == SAVED_HALF
        if not is_known_P.any():  # the problems have no text
            is_known_P[::2] = True
        reranker = train(without([data.problems[int(p)] for p in np.flatnonzero(is_known_P)], "model"))
        confidence_Q, right_Q = _applied(reranker, data)
        risk_Q = np.array(
            [reranker.risk_bounds.risk(*pair) for pair in zip(confidence_Q, subsets.sizes_Q, strict=True)]
        )
        cells: list[list[str]] = [[] for _ in tables]
        for n in SIZES:
            is_used_Q = (subsets.sizes_Q == (n or data.samples.sizes_P.max())) & ~is_known_P[subsets.problem_Q]
            has_answer_Q = is_used_Q & (subsets.num_answers_Q > 0)
            cells[0].append(f"{percent(confidence_Q[has_answer_Q].mean())} / {percent(right_Q[has_answer_Q].mean())}")
            for row, risk in zip(cells[1:], RISKS, strict=True):
                given_Q = right_Q[has_answer_Q & (risk_Q <= risk)]
                row.append(
                    f"{1 - given_Q.mean():.0%} of {len(given_Q) / is_used_Q.sum():.0%}" if len(given_Q) else "none"
                )
        for table, row in zip(tables, cells, strict=True):
            table.append(_row(title(name), f"{is_known_P.sum()}, {(~is_known_P).sum()}", *row))
    captions = "confidence / accuracy", *(f"--max-risk {risk}: wrong, of the share answered" for risk in RISKS)
    for caption, table in zip(captions, tables, strict=True):
        yield from (caption, "", *_head(*head), *table, "")


def few() -> Iterator[str]:
    """The gain from few problems, with a prior that has seen neither the set nor the tested problems."""
    yield from _head("solutions by", "the prior alone", *(f"{number} problems" for number in NUM_PROBLEMS))
    stream, means = np.random.default_rng(0), []
    for name in WORD_PROBLEMS:
        data = dataset(name)
        others = learn_priors({priors.WORD_PROBLEMS: [dataset(other) for other in WORD_PROBLEMS if other != name]})
        found = [_gain_on_other_half(Reranker(others["answers"][priors.WORD_PROBLEMS][SAVED_HALF]), data)]
        known = np.flatnonzero(data.half_P == SAVED_HALF)
        with patch.dict(shipped(), {part: shipped()[part] | others[part] for part in others}):
            for number in NUM_PROBLEMS:
                draws = (stream.permutation(known)[:number] for _ in range(NUM_DRAWS if number < len(known) else 1))
                rerankers = (train(without([data.problems[p] for p in drawn], "model")) for drawn in draws)
                found.append(float(np.mean([_gain_on_other_half(reranker, data) for reranker in rerankers])))
        means.append(found)
        yield _row(title(name), *map(points, found))
    yield _row("mean", *map(points, np.mean(means, axis=0)))


def scores() -> Iterator[str]:
    """A reranker that also reads scores, of a probe or of programs."""
    yield from _head("solutions by", "scores by", "problems", "weighted vote", "reranker", "reranker with the scores")
    for name, scorer, path in SCORED:
        problems = without(graded_set(name, path), "model")
        alone_Q, vote_Q = cross_validate(without(problems, "score")).outcomes
        found = estimates(problems)[WEIGHTED_VOTE].values, alone_Q, cross_validate(problems).outcomes[0]
        cells = (gain(values[: len(problems)], vote_Q[: len(problems)]) for values in found)
        yield _row(title(name), scorer, str(len(problems)), *cells)


def baselines() -> Iterator[str]:
    """What the vote gains without training: by preferring whole numbers that are not negative, or by recalculating."""
    yield from _head("solutions by", "whole numbers", "recalculated")
    means = []
    for name in WORD_PROBLEMS:
        problems = list(map(_with_rule, graded_set(name)))
        found, corrected = estimates(problems), estimates([recalculated_problem(p, Policy()) for p in problems])
        means.append([better.mean - found[VOTE].mean for better in (found[WEIGHTED_VOTE], corrected[VOTE])])
        yield _row(title(name), *map(points, means[-1]))
    yield _row("mean", *map(points, np.mean(means, axis=0)))


def _with_rule(problem: GradedProblem) -> GradedProblem:
    """With the texts of its excerpts, and a low score for negative and fractional answers."""
    texts = {sample: excerpt.text for sample, excerpt in (problem.excerpts or {}).items()}
    candidates = (
        replace(c, generation=texts.get(c.sample, ""), score=1.0 if is_count(c.answer) else 0.001)
        for c in problem.candidates
    )
    return replace(problem, candidates=tuple(candidates))


def _applied(reranker: Reranker, data: Dataset) -> tuple[FloatArray, FloatArray]:
    """The confidence of a reranker on each subset, and the chance that it is right."""
    table_AF = data.answers_AF[:, [data.names.index(name) for name in reranker.answer_weights]]
    probs_A = reranker.answer_probs(data.subsets, table_AF)
    return data.subsets.subset_max(probs_A), expected_accuracy(data.subsets, np.log(probs_A)[None], data.is_right_S)


def _gain_on_other_half(reranker: Reranker, data: Dataset) -> float:
    vote_Q = expected_accuracy(data.subsets, data.subsets.votes_A[None], data.is_right_S)
    return float((_applied(reranker, data)[1] - vote_Q)[np.flatnonzero(data.half_P != SAVED_HALF)].mean())


def _head(*cells: str) -> Sequence[str]:
    return _row(*cells), _row("---", *["---:"] * (len(cells) - 1))


def _row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"


TABLES: dict[str, Callable[[], Iterator[str]]] = {
    table.__name__: table for table in (gains, calibration, few, scores, baselines)
}

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tables", nargs="*", choices=TABLES)
    for wanted in parser.parse_args().tables or TABLES:
        for line in TABLES[wanted]():
            print(line, flush=True)
        print()
