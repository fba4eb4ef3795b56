"""The result of solving a problem, as data and as text."""

import textwrap
from collections.abc import Mapping
from dataclasses import asdict, dataclass, fields
from typing import Any

from quorum.reranking.choose import Choice
from quorum.reranking.clusters import Cluster
from quorum.reranking.display.names import chosen_by, meaning
from quorum.reranking.display.numbers import counted
from quorum.reranking.recalculation import correction_fields
from quorum.reranking.selector import ConfidenceKind
from quorum.reranking.stopping.monitor import Reason
from quorum.terminal import inert
from quorum.types import Candidate, Correction


@dataclass(frozen=True, slots=True)
class Usage:
    """The cost of a solution.

    Attributes:
        num_samples: samples that count: neither failed nor cancelled.
        prompt_tokens: tokens of the problem's prompt, counted once for all samples.
        completion_tokens: generated tokens, over all samples, cancelled ones included.
        evaluator_tokens: tokens read by the evaluator; 0 without one.
        reasoning_tokens: the part of `completion_tokens` spent on reasoning, if known.
        num_cancelled: samples that a stopping rule started and did not count.
        cancelled_tokens: their part of `completion_tokens`.
        is_estimated: whether some tokens are estimated, because a server does not count those of cancelled samples.
        sent_prompt_tokens: the prompt's tokens for each sample that sent it, cancelled ones included.
        num_cut_off: the part of `num_samples` that ended at the token limit.
        evaluator_calls: checks of distinct solutions that the evaluator made.
    """

    num_samples: int
    prompt_tokens: int
    completion_tokens: int
    evaluator_tokens: int
    reasoning_tokens: int = 0
    num_cancelled: int = 0
    cancelled_tokens: int = 0
    is_estimated: bool = False
    sent_prompt_tokens: int = 0
    num_cut_off: int = 0
    evaluator_calls: int = 0


@dataclass(frozen=True, slots=True)
class Timings:
    """Seconds spent on each part. The time that the caller spends between two events counts too."""

    generate_s: float
    score_s: float
    rerank_s: float


@dataclass(frozen=True, slots=True, repr=False)
class SolvedProblem:
    """The chosen answer to a problem, and everything it was chosen from. Prints like `quorum solve`.

    Attributes:
        answer: None if `abstained`, or if a method with rounds solved a problem without a final answer.
        solution: the text of the chosen candidate, or its program with the value of each step; None if `abstained`.
        confidence: in [0, 1]; None if there was no answer to choose. If the answer was held back because of its risk,
            this is the confidence of that answer.
        confidence_kind: see `quorum.reranking.selector.ConfidenceKind`.
        abstained: whether no answer is given.
        reason: why no answer is given.
        degraded: whether something failed and the answer was chosen without it; see `notes`.
        notes: sentences to show with the answer.
        strategy: the strategy that chose.
        parameter: its K or TopN; None if it has neither.
        sample: index of the chosen candidate; None if there was none to choose.
        clusters: largest first; ties as in `quorum.reranking.strategies.largest_clusters`.
        candidates: the samples drawn, by sample index. Only those that the strategy may choose have a score.
        num_failed: samples that the engine could not draw.
        usage: tokens.
        timings: seconds.
        models: names under "generator" and "evaluator"; the latter is None without one.
        stopped: why sampling ended, with a stopping rule; "budget" if all samples were drawn. None without a rule.
        description: of the selector, in a few words that complete "chosen by ..."; by default the strategy's.
    """

    answer: str | None
    solution: str | None
    confidence: float | None
    confidence_kind: ConfidenceKind
    abstained: bool
    reason: str | None
    degraded: bool
    notes: tuple[str, ...]
    strategy: str
    parameter: int | None
    sample: int | None
    clusters: tuple[Cluster, ...]
    candidates: tuple[Candidate, ...]
    num_failed: int
    usage: Usage
    timings: Timings
    models: Mapping[str, str | None]
    stopped: Reason | None = None
    description: str = ""

    @property
    def corrections(self) -> tuple[Correction, ...]:
        """The numbers in `solution` that recalculation has replaced."""
        return self._chosen.corrections if self._chosen else ()

    @property
    def _chosen(self) -> Candidate | None:
        return next((c for c in self.candidates if c.sample == self.sample and not self.abstained), None)

    def as_dict(self) -> dict[str, Any]:
        """The solution as JSON values, without the candidates and the description."""
        names = [field.name for field in fields(self) if field.name not in ("candidates", "description")]
        return {
            **{name: getattr(self, name) for name in names},
            "notes": list(self.notes),
            "clusters": [cluster_dict(cluster) for cluster in self.clusters],
            "usage": asdict(self.usage),
            "timings": asdict(self.timings),
            "models": dict(self.models),
            **correction_fields(self._chosen),
        }

    def __repr__(self) -> str:
        return solution_text(self)


def solved_problem(choice: Choice, **others: Any) -> SolvedProblem:
    """The result of a choice. `others` has the fields that a choice does not know."""
    return SolvedProblem(
        answer=None if choice.given is None else choice.given.answer,
        confidence=choice.confidence,
        confidence_kind=choice.confidence_kind,
        abstained=choice.given is None,
        reason=choice.reason,
        strategy=choice.strategy,
        parameter=choice.parameter,
        sample=None if choice.winner is None else choice.winner.sample,
        clusters=choice.clusters,
        candidates=choice.candidates,
        description=choice.description,
        **others,
    )


def cluster_dict(cluster: Cluster) -> dict[str, Any]:
    """A cluster as JSON values, with the indices of its samples."""
    return {**cluster.as_dict(), "samples": [candidate.sample for candidate in cluster.candidates]}


MAX_CLUSTERS = 8  # shown in the table
ANSWER_WIDTH = 28


def solution_text(solution: SolvedProblem) -> str:
    """The solution as text without control characters."""
    parts = [_answers_table(solution), _answer(solution), _reasons(solution), _cost(solution)]
    parts += [f"Note: {note}" if " run: " in note else textwrap.fill(f"Note: {note}", 100) for note in solution.notes]
    return inert("\n\n".join(part for part in parts if part))


def _answers_table(solution: SolvedProblem) -> str:
    """One line per cluster. Small clusters after the eighth are only counted, unless one was chosen."""
    if not solution.clusters:
        return ""
    shown = [c for i, c in enumerate(solution.clusters) if i < MAX_CLUSTERS or solution.sample in c]
    lines = [f"  {'answer':<{ANSWER_WIDTH}}  votes  score sum  best score", *(_row(c, solution) for c in shown)]
    num_answered = sum(map(len, solution.clusters))
    if len(shown) < len(solution.clusters):
        others = counted(len(solution.clusters) - len(shown), "other answer")
        lines.append(f"  {others} with {counted(num_answered - sum(map(len, shown)), 'vote')}")
    if num_answered < len(solution.candidates):
        lines.append(f"  {counted(len(solution.candidates) - num_answered, 'sample')} without an answer")
    return "\n".join(lines)


def _row(cluster: Cluster, solution: SolvedProblem) -> str:
    score_sum = f"{cluster.score_sum:.2f}" if cluster.scores else "-"
    best = "-" if cluster.score_max is None else f"{cluster.score_max:.3f}"
    line = f"  {short_answer(cluster.answer):<{ANSWER_WIDTH}}  {len(cluster):>5}  {score_sum:>9}  {best:>10}"
    if solution.sample not in cluster:
        return line
    return line + (" (withheld)" if solution.abstained else " (chosen)")


def _answer(solution: SolvedProblem) -> str:
    if solution.abstained:
        return f"No answer: {solution.reason}."
    text = textwrap.indent((solution.solution or "").strip(), "    ")
    answer = "" if solution.answer is None else f"Answer: {' '.join(solution.answer.split())}\n\n"
    return f"{answer}Solution (sample {solution.sample}):\n{text}"


def _reasons(solution: SolvedProblem) -> str:
    if solution.confidence is None:
        return ""
    description = solution.description or meaning(solution.strategy, 0, solution.parameter)
    lines = [f"Chosen by {chosen_by(solution.strategy, description)}."]
    if solution.sample not in solution.clusters[0]:
        lines.append(f"The majority vote would have chosen {short_answer(solution.clusters[0].answer)}.")
    kind = f"{solution.confidence_kind}, not a calibrated probability"
    if solution.confidence_kind == "calibrated":
        kind = "calibrated: the share of such answers that was correct on validation problems"
    elif solution.confidence_kind == "uncalibrated":
        kind = "an estimate that is not calibrated for these samples"
    lines.append(f"Confidence: {solution.confidence:.2f} ({kind}).")
    return "\n".join(lines)


def _cost(solution: SolvedProblem) -> str:
    usage, timings = solution.usage, solution.timings
    about = "about " if usage.is_estimated else ""
    parts = [counted(usage.num_samples, "sample"), f"{about}{usage.completion_tokens:,} tokens generated"]
    if usage.reasoning_tokens:
        parts[-1] += f" ({usage.reasoning_tokens:,} of them reasoning)"
    if usage.num_cancelled:
        parts.append(f"{about}{usage.cancelled_tokens:,} of them in {counted(usage.num_cancelled, 'cancelled sample')}")
    if usage.evaluator_tokens:
        parts.append(f"{usage.evaluator_tokens:,} tokens scored")
    times = f"{timings.generate_s:.1f} s sampling, {timings.score_s:.1f} s scoring"
    models = ", ".join(f"{kind} {name}" for kind, name in solution.models.items() if name)
    return f"{', '.join(parts)}; {times}.\nModels: {models}."


def short_answer(answer: str | None) -> str:
    """An answer on one line of at most ANSWER_WIDTH characters."""
    text = "no answer" if answer is None else " ".join(answer.split())
    return text if len(text) <= ANSWER_WIDTH else text[: ANSWER_WIDTH - 3] + "..."
