"""Choose one answer from the solutions to a problem."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorum.api.answers import cell_text, known_cell
from quorum.errors import InputError, explained_imports
from quorum.models.base_evaluator import BaseEvaluator, as_evaluator
from quorum.reranking.candidates import read_candidates
from quorum.reranking.choose import choose_given
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.selector import ConfidenceKind
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N
from quorum.reranking.strategy_selector import Calibration
from quorum.samples.rank_scores import LOGIT, SCORE, RankScore
from quorum.types import Correction

if TYPE_CHECKING:
    from quorum.models import Evaluator

_NUMBERS = (SCORE, LOGIT, "num_generated_tokens")
Scores = Iterable[float | None]


@dataclass(frozen=True, slots=True)
class Reranked:
    """The answer chosen from several solutions to one problem.

    Attributes:
        answer: None if no solution has an answer, or if it is withheld; see `reason`.
        index: position of the chosen solution, from 0; None without an answer.
        votes: number of solutions for each distinct answer, most votes first.
        strategy: name of the strategy that chose.
        confidence: in the answer, also if it is withheld.
        confidence_kind: "calibrated" if `confidence` is the probability that the answer is correct.
        reason: why there is no answer.
        notes: what failed, why a reranker chose this answer, and why a confidence is not calibrated.
        degraded: the evaluator failed, so the answer was chosen without some or all scores.
        solution, corrections: the chosen text, and the numbers in it that `recalculate` has replaced.
    """

    answer: str | None
    index: int | None
    votes: dict[str, int]
    strategy: str
    confidence: float | None = field(default=None, compare=False)
    confidence_kind: ConfidenceKind = field(default="vote share", compare=False)
    reason: str | None = field(default=None, compare=False)
    notes: tuple[str, ...] = field(default=(), compare=False)
    degraded: bool = field(default=False, compare=False)
    solution: str | None = field(default=None, compare=False, repr=False)
    corrections: tuple[Correction, ...] = field(default=(), compare=False, repr=False)


def rerank(
    texts: Iterable[str | float | Mapping[str, Any] | None],
    scores: Scores | Mapping[str, Scores] | None = None,
    *,
    problem: str | None = None,
    evaluator: "str | Path | Evaluator | None" = None,
    strategy: str | None = None,
    k: int = DEFAULT_K,
    top_n: int = DEFAULT_TOP_N,
    max_risk: float | None = None,
    scoring: str | None = None,
    recalculate: bool = False,
) -> Reranked:
    """Choose one answer from several solutions to the same problem.

    Args:
        texts: the solutions, or just their answers; None or NaN is a missing solution. Or rows of a sample file as
            dicts, so that a reranker can use their other fields, such as `num_generated_tokens`.
        scores: P(correct) of each solution, in [0, 1]; None or NaN is a missing score. For a reranker that learned
            from several score columns, a dict of such lists by column. Pass raw rewards as
            `{"reward_model_logit": rewards}`.
        problem: the question. If it lists choices, the letter and the value of a choice are the same answer.
        evaluator: a reranker from `quorum.train_reranker`, or its file; it uses `scores` if it learned from some. Or
            any evaluator that `Solver` takes, which then scores the texts and stays loaded.
        strategy: `majority`, `best-of-n`, `weighted` or a name from docs/choosing.md. The default is a reranker's most
            probable answer; with scores the weighted vote, `w.rr.majk`; otherwise the majority vote, `maj1`.
        k: number of largest clusters that `rr.majk` and `w.rr.majk` choose from.
        top_n: number of best-scored solutions that vote in `maj1.topn`.
        max_risk: give no answer if more than this share of answers with that confidence is wrong. Needs a reranker or
            a calibrated evaluator.
        scoring: which solutions the evaluator scores: `all`; `exact`, until no score can change the answer; or `lazy`,
            until one answer is clearly ahead. The default is `all`, and `exact` for `verdicts:MODEL`.
        recalculate: correct slips in arithmetic, so that each solution votes with what follows from its steps.

    Raises:
        InputError: an unknown strategy, an option or a score out of range, raw rewards beside probabilities, not one
            score for each text, no score at all for a strategy that needs them, or a risk that is not known for these
            solutions.
    """
    rows = _rows(texts, scores)
    problem = problem or next((row["problem"] for row in rows if row.get("problem")), None)
    model, calibrations = _loaded(evaluator)
    options = SelectorOptions(
        strategy=strategy, k=k, top_n=top_n, max_risk=max_risk, calibrations=calibrations, scoring=scoring
    )
    if not rows:
        name = make_selector(options, model, has_scores=scores is not None or strategy is not None).name
        return Reranked(None, None, {}, name, reason="there are no solutions")
    choice = choose_given(read_candidates(problem, rows, recalculate=recalculate), options, model)
    chosen = choice.given
    return Reranked(
        answer=None if chosen is None else chosen.answer,
        index=None if chosen is None else chosen.sample,
        votes={str(cluster.answer): len(cluster) for cluster in choice.clusters},
        strategy=choice.strategy,
        confidence=choice.confidence,
        confidence_kind=choice.confidence_kind,
        reason=choice.reason,
        notes=choice.notes,
        degraded=choice.failure is not None,
        solution=None if chosen is None else chosen.generation,
        corrections=() if chosen is None else chosen.corrections,
    )


def _rows(
    texts: Iterable[str | float | Mapping[str, Any] | None], scores: Scores | Mapping[str, Scores] | None
) -> list[dict[str, Any]]:
    """The solutions and their scores as fields of sample rows."""
    if isinstance(texts, str) or hasattr(texts, "columns"):
        raise InputError(
            f"`texts` must be a list of solutions to one problem; got a {type(texts).__name__}. For the "
            "problems of a DataFrame, use df.groupby('problem')['generation'].apply(quorum.rerank)."
        )
    rows: list[dict[str, Any]] = [
        _row(text) if isinstance(text, Mapping) else {"generation": cell_text(text)} for text in texts
    ]
    columns = {} if scores is None else scores if isinstance(scores, Mapping) else {"reward_model_score": scores}
    for name, column in columns.items():
        values = [known_cell(value) for value in column]
        if len(values) != len(rows):
            raise InputError(f"`scores` must have one score for each of the {len(rows)} texts; got {len(values)}.")
        for row, value in zip(rows, values, strict=True):
            row[name] = _number(name, value)
    return rows


def _row(fields: Mapping[str, Any]) -> dict[str, Any]:
    if "generation" not in fields and "predicted_answer" not in fields:
        found = ", ".join(map(str, fields)) or "no fields"
        raise InputError(f"a row needs the field `generation` or `predicted_answer`; got {found}.")
    row = {name: known_cell(value) if isinstance(value, float) else value for name, value in fields.items()}
    row |= {name: _number(name, known_cell(fields[name])) for name in _NUMBERS if name in fields}
    return row | {name: cell_text(fields[name]) for name in ("generation", "predicted_answer") if name in fields}


def _number(name: str, value: Any) -> float | None:
    try:
        return value if value is None or isinstance(value, RankScore) else float(value)
    except TypeError, ValueError:
        raise InputError(f"`{name}` must be a number; got {value!r}.") from None
    except OverflowError:
        raise InputError(f"`{name}` must be a number; got one that is too large for a float.") from None


def _loaded(
    evaluator: "str | Path | Evaluator | None",
) -> "tuple[BaseEvaluator | None, Mapping[str, Calibration] | None]":
    if not isinstance(evaluator, str | Path):
        return as_evaluator(evaluator), None
    path = Path(evaluator)
    file = path.stat() if path.exists() else None
    if file is None and path.suffix == ".json":
        raise InputError(f"there is no file {path}. Train a reranker: quorum train reranker SAMPLES -o {path}")
    return _load(str(evaluator), None if file is None else (file.st_ino, file.st_mtime_ns))


@lru_cache(maxsize=4)
@explained_imports()
def _load(name: str, _version: tuple[int, int] | None) -> "tuple[BaseEvaluator, Mapping[str, Calibration] | None]":
    """A new version of a file is read again."""
    from quorum.loading.by_name import load_evaluator
    from quorum.loading.calibration import load_calibrations

    return load_evaluator(name), load_calibrations(name)
