"""What `--recalculate` would add to the vote. Reading calculations is slow, so only a part of a large file is read."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from random import Random

from quorum.answers.extract import without_thinking
from quorum.answers.policy import Policy
from quorum.reranking.display.names import RECALCULATED, title
from quorum.reranking.display.numbers import counted, interval, p_value, percent, points
from quorum.reranking.estimators.estimates import Metric, estimate_votes, summarise
from quorum.reranking.estimators.intervals import compare
from quorum.reranking.graded import recalculated_problem
from quorum.reranking.grading.excerpts import MAX_WHOLE, Excerpt
from quorum.reranking.grading.grade import GradedProblem
from quorum.types import Candidate

MIN_CHARS, SHARE = 200_000, 0.08  # it reads so many characters, or this share of the excerpts if that is more
FEW_SAMPLES = 4  # of each problem, if not all can be read: more problems tell more than more samples
MAX_UNREAD = 0.2  # the share of solutions that may be too long to read
MIN_PROBLEMS = 20  # fewer say little about the others
SIGNIFICANCE = 0.05


@dataclass(frozen=True, slots=True)
class RecalculatedVote:
    """The majority vote of recalculated samples.

    Attributes:
        accuracy: on all problems of the report. If only some were read, it is the plain vote on all, plus `difference`.
        difference, low, high, p_value: against the plain vote of the same samples, paired and not adjusted.
        num_problems, num_corrected: the problems that were measured, and their samples that got another answer.
        num_all_problems, plain_accuracy: the problems of the report, and the plain vote of as many samples on these.
        num_unread: samples of the measured problems that are empty or too long to read, and vote as they are.
    """

    accuracy: Metric
    difference: float
    low: float
    high: float
    p_value: float
    num_problems: int
    num_corrected: int
    num_all_problems: int
    plain_accuracy: float
    num_unread: int

    def cells(self) -> dict[str, str]:
        p = p_value(self.p_value) if self.p_value < SIGNIFICANCE else "not significant"
        return {
            "metric": title(RECALCULATED, self.accuracy.n),
            "accuracy": f"{percent(self.accuracy.value)}%",
            "95% CI": interval(self.accuracy.low, self.accuracy.high),
            "vs. majority vote": f"{points(self.difference)} ({p})",
            "method": self._method,
        }

    def sentence(self, files: str) -> str:
        figures = (
            f"{points(self.difference)} points on {self._scope} "
            f"(95% CI {points(self.low)} to {points(self.high)}, unadjusted {p_value(self.p_value)})"
        )
        if self.num_unread:
            figures += f", without correcting {counted(self.num_unread, 'long or empty solution')}"
        if self.difference <= 0 or self.p_value >= SIGNIFICANCE:
            return f"Correcting slips in arithmetic brings no significant gain: {figures}."
        command = f"quorum rerank {files} --recalculate -o answers.jsonl"
        return f"**Correcting slips in arithmetic improves the vote**: {figures}. It needs no model: `{command}`"

    @property
    def _method(self) -> str:
        if self.num_problems == self.num_all_problems:
            return f"vote after correcting slips, on {self._scope}"
        plain = f"Maj1@{self.accuracy.n} ({percent(self.plain_accuracy)}%)"
        return f"estimate: {plain} plus the gain of correcting slips on {self._scope}"

    @property
    def _scope(self) -> str:
        problems = counted(self.num_all_problems, "problem")
        if self.num_problems < self.num_all_problems:
            problems = f"{self.num_problems:,} of {problems}"
        return f"{problems} with {counted(self.accuracy.n, 'sample')} each"


def recalculated_vote(
    problems: Sequence[GradedProblem], n: int, policy: Policy, *, seed: int
) -> RecalculatedVote | None:
    """The vote of at most n samples. None if no sample gets another answer, or too little can be read."""
    written, n = _affordable(problems, n, seed)
    is_unread = [not c.generation for problem in written for c in problem.candidates]
    if len(written) < min(MIN_PROBLEMS, len(problems)) or sum(is_unread) > MAX_UNREAD * len(is_unread):
        return None
    corrected = [recalculated_problem(_only_slips(problem), policy) for problem in written]
    if not (num_corrected := sum(bool(c.corrections) for problem in corrected for c in problem.candidates)):
        return None
    before, after = (estimate_votes(side, [n], seed=seed)[0] for side in (written, corrected))
    (plain,) = estimate_votes(problems, [n], seed=seed)  # the problems that were read may be easier than the others
    (accuracy,) = summarise([replace(after, name=RECALCULATED, offset=plain.mean - before.mean)], seed=seed)
    gain = compare(after.values, before.values, seed=seed)
    return RecalculatedVote(
        accuracy=accuracy,
        difference=gain.difference,
        low=gain.low,
        high=gain.high,
        p_value=gain.p_value,
        num_problems=len(written),
        num_corrected=num_corrected,
        num_all_problems=len(problems),
        plain_accuracy=plain.mean,
        num_unread=sum(is_unread),
    )


def _affordable(problems: Sequence[GradedProblem], n: int, seed: int) -> tuple[list[GradedProblem], int]:
    """Random problems with their texts, and the size of their vote. Grading a new answer takes a reference."""
    usable = [p for p in problems if p.excerpts and p.is_read and p.problem.expected_answer is not None]
    total = sum(len(_text(problem, c)) for problem in usable for c in problem.candidates)
    if total <= MIN_CHARS:
        return list(map(_with_texts, usable)), n
    n, budget = min(n, FEW_SAMPLES), max(MIN_CHARS, SHARE * total)
    usable.sort(key=lambda problem: Random(f"{seed} {problem.problem.id}").random())
    chosen = []
    for problem in usable:
        places = Random(f"{seed} {problem.problem.id} samples").sample(range(len(problem.candidates)), n)
        few = _with_texts(problem.with_only(sorted(places)))
        if (budget := budget - sum(len(c.generation) for c in few.candidates)) < 0:
            break
        chosen.append(few)
    return chosen, n


def _text(problem: GradedProblem, candidate: Candidate) -> str:
    """What `rerank` would recalculate. Empty for a long solution, of which only the end is kept."""
    excerpt = (problem.excerpts or {}).get(candidate.sample, Excerpt())
    return excerpt.text[excerpt.num_reasoning_chars :] if excerpt.num_chars <= MAX_WHOLE else ""


def _only_slips(problem: GradedProblem) -> GradedProblem:
    """Without the texts whose marks show that there is nothing to correct, so that they are not read again."""

    def is_sound(candidate: Candidate) -> bool:
        excerpt, text = (problem.excerpts or {})[candidate.sample], without_thinking(candidate.generation)
        return excerpt.text.strip() == text.strip() and all(mark[2] for mark in excerpt.marks(problem.problem.text))

    return replace(
        problem, candidates=tuple(replace(c, generation="") if is_sound(c) else c for c in problem.candidates)
    )


def _with_texts(problem: GradedProblem) -> GradedProblem:
    """Without scores, which the vote does not need."""
    candidates = (replace(c, generation=_text(problem, c), score=None) for c in problem.candidates)
    return replace(problem, candidates=tuple(candidates))
