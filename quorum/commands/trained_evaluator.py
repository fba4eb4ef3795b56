"""What `quorum train evaluator` says at its end: whether the evaluator is of use, and how to use it."""

import shlex
from collections import Counter
from collections.abc import Sequence

import numpy as np

from quorum.evaluator.train import HELD_OUT
from quorum.evaluator.training.graded_samples import is_correct
from quorum.metrics import quality_of
from quorum.models.model_folder import read_card
from quorum.reranking.display.numbers import counted, points
from quorum.reranking.estimators.estimates import estimate
from quorum.reranking.estimators.intervals import Comparison, compare
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import Row, read_rows
from quorum.samples.steps import step_of
from quorum.training.run_folder import RunFolder

CHANCE = 0.5
MIN_PROBLEMS = 5  # with right and wrong samples; resampling fewer gives no interval to speak of
SCORE = "Score samples with it: quorum score samples.jsonl --evaluator {} -o scored.jsonl"
SERVE = "Serve it: quorum serve --generator {} --evaluator {}"


def conclusion(folder: RunFolder) -> str:
    """The evaluator's gain over the majority vote on the held-out problems, or that it is no better than chance."""
    model, path, card = shlex.quote(str(folder.model)), folder.evaluations / HELD_OUT, read_card(folder.model)
    if card is None or not path.exists():
        return SCORE.format(model)
    rows = list(read_rows([path]))
    scored: dict[str, list[tuple[float, bool]]] = {}
    for row in rows:
        if row.reward_model_score is not None:
            scored.setdefault(row.id, []).append((row.reward_model_score, is_correct(row)))
    quality = quality_of([(np.array(each)[:, 0], np.array(each)[:, 1] > 0) for each in scored.values()])
    if quality is None or quality.num_within < MIN_PROBLEMS:
        few = counted(0 if quality is None else quality.num_within, "held-out problem")
        return f"Only {few} had right and wrong samples, too few to measure the evaluator. Sample more problems."
    low, high = quality.intervals["auroc_within"]
    ranking = f"AUROC within problems: {quality.auroc_within:.2f} (95% interval {low:.2f} to {high:.2f})"
    if low <= CHANCE:
        return (
            f"The evaluator is no better than chance on held-out problems: don't use it. {ranking}; {CHANCE:g} is "
            "chance. Try more samples, a better model, or `quorum train reranker`."
        )
    lines = [f"{ranking}, on held-out problems."]
    if all(row.expected_answer is not None for row in rows):
        num_problems = (card.figures or {})["num_held_out"]
        gain = _gain(_of_last_steps(rows), num_problems)
        lines.append(
            f"Weighted vote against majority vote: {points(gain.difference)} points (95% interval {points(gain.low)} "
            f"to {points(gain.high)}) on {counted(num_problems, 'held-out problem')}"
            f"{'' if gain.low > 0 or gain.high < 0 else ', no significant difference'}."
        )
    if ((card.recipe or {}).get("validation") or {}).get("every") is not None:
        lines.append("These problems also chose the checkpoint, so new ones may gain less.")
    (generator, _), *_ = Counter(row.model or "GENERATOR" for row in rows).most_common(1)
    return "\n".join([*lines, SERVE.format(shlex.quote(generator), model)])


def _of_last_steps(rows: Sequence[Row]) -> list[Row]:
    """An evaluator learns from all steps of a training run, but only each problem's last one votes."""
    last = {row.id: step_of(row) for row in sorted(rows, key=lambda row: step_of(row) or 0)}
    return [row for row in rows if step_of(row) == last[row.id]]


def _gain(rows: Sequence[Row], num_problems: int) -> Comparison:
    """W.RR against Maj1. The rows leave out problems whose samples are all right or all wrong, where both agree."""
    differences_P = np.zeros(num_problems)
    for place, problem in enumerate(grade_rows(rows, workers=1, page_bytes=0).problems):
        accuracy = {e.name: e.values[0] for e in estimate([problem], sample_sizes=[len(problem.candidates)])}
        differences_P[place] = accuracy.get("w.rr", accuracy["maj1"]) - accuracy["maj1"]
    return compare(differences_P, np.zeros(num_problems))
