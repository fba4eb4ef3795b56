"""All numbers of a report. The JSON, Markdown and HTML files only format them."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from quorum.answers.policy import Policy
from quorum.metrics import ScoreQuality
from quorum.reranking.display.names import RECALCULATED, listed, title
from quorum.reranking.estimators.estimates import (
    Curve,
    Estimate,
    Metric,
    PairedComparison,
    at_largest_n,
    compare_strategies,
    curves_over_n,
    estimate,
    max_clusters,
    parameter_curves,
    parameter_grid,
    sample_size_grid,
    summarise,
    top_k_share,
    with_greedy,
)
from quorum.reranking.grading.grade import Graded, GradedProblem
from quorum.reranking.grading.summary import InputSummary
from quorum.reranking.learned.gain import Gain
from quorum.reranking.measuring import selector_estimates
from quorum.reranking.planning.savings import MIN_SAMPLES, RaceSavings, savings
from quorum.reranking.planning.scoring_costs import ScoringCost, scoring_costs
from quorum.reranking.report.caveats import caveats
from quorum.reranking.report.difficulty import DifficultyBucket, correct_share, difficulty, rescue_ratio
from quorum.reranking.report.joint_vote import JointVote, joint_vote
from quorum.reranking.report.models import ModelAccuracy, auroc_of_models, model_accuracies
from quorum.reranking.report.recalculated import RecalculatedVote, recalculated_vote
from quorum.reranking.report.reranker import MeasuredReranker
from quorum.reranking.report.risk import RiskCurve, risk_curves
from quorum.reranking.report.rounds import RoundGain
from quorum.reranking.report.scores import score_quality
from quorum.reranking.report.training.progress import TrainingProgress
from quorum.reranking.stopping.replay import StoppingReport
from quorum.reranking.strategies import DEFAULT_KS, DEFAULT_TOP_NS, VOTE

ALWAYS_MEASURED = ("first", "mean", "pass", VOTE)
NO_RERANKER = MeasuredReranker()
_CHOICE = re.compile(r"\(?([A-J]|yes|no|true|false)\)?", re.IGNORECASE)
DEFAULT_EXTRACTION = {"last_number": True, "re_extract": False}  # the defaults of `grade_rows`


@dataclass(frozen=True, slots=True)
class Report:
    """The content of report.json, field by field.

    Attributes:
        num_samples: min, mean and max over problems.
        num_unextracted: samples without an answer; they never vote and count as wrong.
        num_unknown: answers that could not be compared with the expected one; they count as wrong.
        num_tied: problems in which two or more answers have the most votes.
        metrics: every metric at n, the smallest number of samples of any problem.
        curves: the metrics at smaller numbers of samples.
        comparisons: every strategy against maj1 and first, paired by problem.
        parameters: accuracy against K or TopN at n (figure 1 of arXiv:2310.10047).
        top_k_share: [K, share of samples in the K largest clusters], which is what rr.majk has to score.
        correct_shares: the share of correct samples of each problem (figure 4, left).
        rescue_ratios: size of the correct cluster relative to the largest, where the vote is wrong or tied (figure 4,
            right).
        difficulty: accuracy on problems with similar shares of correct samples.
        models: the accuracy of each model, if there are several.
        auroc_of_models: see the function; None without several models.
        reranker: what a reranker trained on these samples would gain with all of them; None if it is left out.
        reranker_note: why it is left out, or measured on some of the problems only.
        savings: what a race would save; None with too few samples, or without their lengths.
        savings_note: the same in a sentence.
        scoring: what each scoring rule would cost; empty without scores.
        joint_vote: whether the models' samples are worth more together; None without several models.
        risk_coverage: [coverage, error rate] per strategy, by decreasing confidence.
        score_quality: ranking and calibration of the scores; None without scores.
        stopping: stopping rules replayed on the samples; None unless requested.
        settings: ks, top_ns, seed, policy and extraction; and strategies, if some were chosen.
        warnings: what to know before trusting a number.
        source: the files with their SHA-256, those of a run that were skipped, numbers of rows, and package versions.
        reading: which columns were read, and how many records were used.
        num_choices: how many options the problems have, if they are multiple choice.
        rounds: each later round of `--method` against the plain vote. All other numbers leave these rounds out.
        recalculated: see `recalculated_vote`. All other numbers use what the model wrote.
        training: the steps of a training run. All other numbers describe its last step, or its last window.
    """

    num_problems: int
    num_samples: dict[str, float]
    num_unextracted: int
    num_unknown: int
    num_tied: int
    metrics: tuple[Metric, ...]
    curves: tuple[Curve, ...]
    comparisons: tuple[PairedComparison, ...]
    parameters: tuple[Curve, ...]
    top_k_share: tuple[tuple[int, float], ...]
    correct_shares: tuple[float, ...]
    rescue_ratios: tuple[float, ...]
    difficulty: tuple[DifficultyBucket, ...]
    models: tuple[ModelAccuracy, ...]
    auroc_of_models: float | None
    risk_coverage: dict[str, RiskCurve]
    score_quality: ScoreQuality | None
    has_scores: bool
    num_missing_scores: int
    settings: dict[str, Any]
    warnings: tuple[str, ...]
    source: dict[str, Any] = field(default_factory=dict)
    stopping: StoppingReport | None = None
    joint_vote: JointVote | None = None
    reranker: Gain | None = None
    reranker_note: str | None = None
    savings: RaceSavings | None = None
    savings_note: str | None = None
    reading: InputSummary | None = None
    num_choices: int | None = None
    scoring: tuple[ScoringCost, ...] = ()
    rounds: tuple[RoundGain, ...] = ()
    recalculated: RecalculatedVote | None = None
    training: TrainingProgress | None = None

    def as_dict(self) -> dict[str, Any]:
        """The report as plain JSON values, `reading` first."""
        return {"reading": None} | asdict(self)

    @property
    def n(self) -> int:
        """The largest number of samples that every problem has."""
        return max(m.n for m in self.metrics if m.name == VOTE)

    @property
    def strategies(self) -> list[str] | None:
        """The names that were chosen for tables and figures; None for all."""
        return self.settings.get("strategies")

    @property
    def rows(self) -> list[Metric]:
        """The metrics that tables show: those of the chosen strategies in their order, or all that differ."""
        metrics = [*self.metrics, self.recalculated.accuracy] if self.recalculated else list(self.metrics)
        return listed(metrics, self.strategies)


def build_report(
    graded: Graded,
    estimates: Sequence[Estimate],
    *,
    policy: Policy,
    ks: Sequence[int] = DEFAULT_KS,
    top_ns: Sequence[int] = DEFAULT_TOP_NS,
    seed: int = 0,
    extraction: Mapping[str, bool] | None = None,
    source: Mapping[str, Any] | None = None,
    warnings: Sequence[str] = (),
    reading: InputSummary | None = None,
    training: TrainingProgress | None = None,
    rounds: Sequence[RoundGain] = (),
    reranker: MeasuredReranker = NO_RERANKER,
    stopping: StoppingReport | None = None,
    scores_only_rank: bool = False,
    strategies: Sequence[str] | None = None,
) -> Report:
    """Compute every number of the report.

    Args:
        estimates: the result of `estimate_all` with the same ks, top_ns and seed.
        policy, extraction: how the samples were graded and their answers extracted.
        source: recorded as it is.
        warnings: from reading the files; warnings about the samples are added.
        reading, training, rounds, stopping: sections that the caller has computed; see `Report`.
        reranker: the result of `scoring_reranker` or `measure_reranker`.
        scores_only_rank: whether the scores are no P(correct), so that their quality is left out.
        strategies: the rows of tables; None for all.
    """
    problems, estimates = graded.problems, [*estimates, *reranker.estimates]
    n = max(e.n for e in estimates if e.name == VOTE)
    last = at_largest_n(estimates, n)
    beyond_n = [e for e in estimates if e.n > n]  # a reranker's choices among all samples; no fair match for the vote
    metrics = summarise([*last, *beyond_n], seed=seed)
    parameters = parameter_curves(problems, n, seed=seed)
    shares = parameter_grid(max_clusters(problems))
    models = model_accuracies(problems)
    saved = savings(problems, seed=seed)
    rescue_ratios = [ratio for ratio in map(rescue_ratio, problems) if ratio is not None]
    return Report(
        num_problems=len(problems),
        num_samples=_num_samples(problems),
        num_unextracted=sum(label is None for p in problems for label in p.labels),
        num_unknown=sum(p.num_unknown for p in problems),
        num_tied=sum(p.is_tied for p in problems),
        metrics=tuple(metrics),
        curves=tuple(curves_over_n(estimates, seed=seed)),
        comparisons=tuple(compare_strategies(last, seed=seed)),
        parameters=parameters,
        top_k_share=tuple(zip(shares, top_k_share(problems, shares).mean(axis=0).tolist(), strict=True)),
        correct_shares=tuple(correct_share(p) for p in problems),
        rescue_ratios=tuple(rescue_ratios),
        difficulty=difficulty(problems, {title(e.name, e.n, e.k): e.values.tolist() for e in last if not e.is_partial}),
        models=models,
        auroc_of_models=auroc_of_models(problems, models),
        risk_coverage=risk_curves(problems, seed=seed),
        score_quality=None if scores_only_rank else score_quality(problems, seed=seed),
        has_scores=graded.has_scores,
        num_missing_scores=graded.num_missing_scores,
        settings={
            "ks": list(ks),
            "top_ns": list(top_ns),
            "seed": seed,
            "policy": policy.as_dict(),
            "extraction": dict(DEFAULT_EXTRACTION if extraction is None else extraction),
            **({} if strategies is None else {"strategies": list(strategies)}),
        },
        warnings=(*warnings, *caveats(graded, n)),
        source=dict(source or {}),
        reading=reading,
        training=training,
        rounds=tuple(rounds),
        stopping=stopping,
        joint_vote=joint_vote(problems, models, seed=seed),
        reranker=None if reranker.validation is None else reranker.validation.gain,
        reranker_note=reranker.note,
        savings=None if saved is None else saved.race,
        savings_note=_no_savings(n) if saved is None else saved.sentence,
        num_choices=_num_choices(problems),
        scoring=scoring_costs(problems, n, seed=seed) if graded.has_scores and n > 1 else (),
        recalculated=recalculated_vote(problems, n, policy, seed=seed) if is_chosen(RECALCULATED, strategies) else None,
    )


def is_chosen(name: str, strategies: Sequence[str] | None) -> bool:
    return strategies is None or name in strategies


def _num_choices(problems: Sequence[GradedProblem]) -> int | None:
    """The number of different expected answers, if nearly all are letters of choices, or yes and no."""
    expected = (problem.problem.expected_answer or "" for problem in problems)
    choices = [choice[1].lower() for answer in expected if (choice := _CHOICE.fullmatch(answer))]
    return len(set(choices)) if len(choices) >= 0.9 * len(problems) and len(set(choices)) > 1 else None


def _no_savings(n: int) -> str | None:
    if n >= MIN_SAMPLES:
        return "To see how many tokens a race would save, add the texts or `num_generated_tokens` to the rows."
    return f"With fewer than {MIN_SAMPLES} samples per problem, stopping early saves few tokens." if n > 1 else None


def estimate_all(
    graded: Graded,
    *,
    ks: Sequence[int] = DEFAULT_KS,
    top_ns: Sequence[int] = DEFAULT_TOP_NS,
    seed: int = 0,
    strategies: Sequence[str] | None = None,
) -> list[Estimate]:
    """Every metric at several numbers of samples; or the chosen ones, and the baselines that they are compared with.

    If every problem has a greedy sample, Pass@1 is the accuracy of these, and "mean" the average over the others.
    """
    sizes = sample_size_grid(graded.problems)
    found = estimate(graded.problems, sample_sizes=sizes, ks=ks, top_ns=top_ns, seed=seed)
    found = [*with_greedy(found, graded.greedy), *selector_estimates(graded.problems, seed=seed)]
    return [e for e in found if e.name in ALWAYS_MEASURED or is_chosen(e.name, strategies)]


def _num_samples(problems: Sequence[GradedProblem]) -> dict[str, float]:
    counts = [len(p.candidates) for p in problems]
    return {"min": min(counts), "mean": sum(counts) / len(counts), "max": max(counts)}
