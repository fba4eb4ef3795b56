"""The basic types: a problem, a candidate solution, and arrays of numbers."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal

if TYPE_CHECKING:
    import numpy as np
    import numpy.typing as npt

    FloatArray = npt.NDArray[np.float64]
else:
    FloatArray = Any  # NumPy is slow to import, and problems and candidates do not need it

Solutions = Literal["words", "programs"]  # what a generator writes
StepScore = Literal["last", "min", "prod", "mean"]  # how the scores of a solution's steps become one
ScoreTransform = Literal["sigmoid", "minmax"]  # for scores outside [0, 1]
# Fields of a scored row that depend on the other samples of its problem; see `quorum.reranking.batch.confidences`.
CHOICE_FIELDS = ("selector", "num_compared", "answer_confidence", "answer_risk", "confidence_caveat")


@dataclass(frozen=True, slots=True)
class Problem:
    """A question, with its reference answer if known."""

    id: str
    text: str
    expected_answer: str | None = None


@dataclass(frozen=True, slots=True)
class Correction:
    """A number that recalculation has replaced. `start` is its place in the corrected solution, in characters."""

    start: int
    written: str
    corrected: str


@dataclass(frozen=True, slots=True)
class Candidate:
    """One sampled solution to a problem.

    Attributes:
        sample: index within the problem, from 0. Problem id and sample identify a row.
        answer: the extracted answer. Candidates without one (None) do not vote.
        score: P(correct) in [0, 1]. Candidates without one (None) are not ranked by score.
        generation: the solution text; may be empty if only votes matter.
        model: the model that wrote the solution, if known.
        num_tokens: number of generated tokens, if known.
        token_prob: mean probability that the model gave its own tokens, if known.
        tail_prob: the same for the last part of the text.
        reasoning: what a reasoning model thought before it wrote the solution; empty if unknown.
        is_cut_off: whether the sample ended at the token limit.
        has_failed: whether the request for it failed.
        is_greedy: whether it was decoded at temperature 0.
        verdicts: the single checks whose mean is the score, if the evaluator made several; None where one failed.
        is_literal: the answer is no mathematics, such as a JSON value, and equals only the same text.
        columns: other numbers in the sample's row by name, such as the scores of further reward models.
        round: from 0. Samples of later rounds have read earlier ones, so they are not independent.
        parents: the samples that it has read.
        corrections: made by recalculation. `generation` and `answer` then have the corrected numbers.
    """

    sample: int
    answer: str | None
    score: float | None = None
    generation: str = ""
    model: str | None = None
    num_tokens: int | None = None
    token_prob: float | None = None
    tail_prob: float | None = None
    reasoning: str = ""
    is_cut_off: bool = False
    columns: Mapping[str, float] = field(default_factory=dict, compare=False)
    has_failed: bool = False
    is_greedy: bool = False
    verdicts: tuple[float | None, ...] = ()
    is_literal: bool = False
    round: int = 0
    parents: tuple[int, ...] = ()
    corrections: tuple[Correction, ...] = ()

    @property
    def original(self) -> str:
        """The solution as the model wrote it."""
        text = self.generation
        for one in reversed(self.corrections):
            text = text[: one.start] + one.written + text[one.start + len(one.corrected) :]
        return text
