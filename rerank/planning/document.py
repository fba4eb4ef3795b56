"""The output of `quorum plan`: JSON, Markdown and a chart."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import Any

from quorum.charts import GREY, Line, line_chart, linear_axis, standalone
from quorum.reranking.display.markup import Block, to_markdown
from quorum.reranking.display.names import RERANKER, colour, stem
from quorum.reranking.display.numbers import counted, interval, percent, points
from quorum.reranking.display.tables import Table
from quorum.reranking.grading.summary import InputSummary
from quorum.reranking.planning.picking import Goal, HeldOutResult, Picker
from quorum.reranking.planning.plans import Plan, frontier, full_vote, future_interval, problems_to_confirm
from quorum.reranking.planning.power import Power
from quorum.reranking.planning.savings import RACE_COLOUR
from quorum.reranking.strategies import WEIGHTED_VOTE

RACE_CAVEAT = (
    "A race has no guarantee, favours short solutions, and depends on timing; the replay assumes that every sample is "
    "generated at the same speed."
)


@dataclass(frozen=True, slots=True, eq=False)
class PlanDocument:
    """All plans made from one set of samples.

    Attributes:
        num_problems: number of problems that the plans are based on.
        target: accuracy to reach; None if there is none.
        confidence: of reaching the target.
        future_problems: number of problems in the next run.
        notes: what to know before trusting the numbers.
        budget: mean tokens per problem that a plan may take; None if there is no limit.
        held_out: what `chosen` achieves on held-out problems.
        reading: how the files were read.
    """

    plans: tuple[Plan, ...]
    powers: tuple[Power, ...]
    num_problems: int
    target: float | None
    confidence: float
    future_problems: int
    notes: tuple[str, ...]
    budget: float | None = None
    held_out: HeldOutResult | None = None
    reading: InputSummary | None = None

    @property
    def frontier(self) -> list[Plan]:
        return frontier(self.plans)

    @property
    def chosen(self) -> Plan | None:
        """The plan for the target or the budget, or else the cheapest close to the full vote; see `Goal`."""
        return Picker(self.plans, Goal(self.target, self.budget)).pick()

    def as_dict(self) -> dict[str, Any]:
        """The content of plan.json."""
        on_frontier = {plan.name for plan in self.frontier}
        chosen = self.chosen
        return {
            "reading": None if self.reading is None else asdict(self.reading),
            "num_problems": self.num_problems,
            "target": self.target,
            "budget": self.budget,
            "confidence": self.confidence,
            "cheapest": None if chosen is None else chosen.name,
            "full_vote": full_vote(self.plans).name,
            "held_out": None if self.held_out is None else asdict(self.held_out),
            "future_problems": self.future_problems,
            "plans": [self._plan_dict(plan, plan.name in on_frontier) for plan in self.plans],
            "comparisons": [{name: getattr(power, name) for name in Power.__slots__} for power in self.powers],
            "notes": list(self.notes),
        }

    def _plan_dict(self, plan: Plan, on_frontier: bool) -> dict[str, Any]:
        low, high = future_interval(plan, self.future_problems)
        fields = {name: getattr(plan, name) for name in Plan.__slots__ if name not in ("values", "standard_error")}
        summary = {"name": plan.name, "accuracy": plan.accuracy}
        return {**summary, **fields, "run_low": low, "run_high": high, "on_frontier": on_frontier}


def plan_markdown(document: PlanDocument, *, everything: bool = False) -> str:
    return to_markdown(plan_blocks(document, everything=everything))


def plan_blocks(document: PlanDocument, *, everything: bool = False) -> list[Block]:
    """The recommended plan, the best plans by cost (or all plans), and how much data comparisons need."""
    best = dict.fromkeys(filter(None, (*document.frontier, document.chosen, full_vote(document.plans))))
    shown = sorted(document.plans if everything else best, key=lambda plan: plan.effort)
    wait = " `wait` is the time until the answer, as a multiple of the full vote's." * (shown[0].wait is not None)
    return [
        document.reading.lines() if document.reading else [],
        _recommendation(document),
        _held_out(document),
        "All plans, cheapest first:"
        if everything
        else "The pick, the full vote, and each plan that beats all cheaper ones:",
        Table.of(_plan_cells(plan, document) for plan in shown),
        f"Based on {counted(document.num_problems, 'problem')}. `at least` holds for all plans at once with "
        f"{100 * document.confidence:g}% confidence. `next run` is the accuracy to expect on "
        f"{counted(document.future_problems, 'other problem')} (95%). Samples and tokens are averages per "
        f"problem.{wait}",
        *_power(document.powers),
        *(f"> **Note.** {note}" for note in document.notes),
    ]


def plan_svg(document: PlanDocument) -> str:
    """Accuracy against cost: a line for each strategy, with its largest K, and the best plans with their intervals."""
    best = document.frontier
    scale = 1000 if best[0].cost is not None else 1
    best_points = [(scale * plan.effort, plan.accuracy) for plan in best]
    lines = [Line("best plans", best_points, GREY, is_dashed=True, band=[(plan.low, plan.high) for plan in best])]
    fixed = sorted((plan for plan in document.plans if plan.is_fixed), key=lambda plan: plan.effort)
    if reranked := [(scale * plan.effort, plan.accuracy) for plan in fixed if plan.uses_reranker]:
        lines.append(Line(stem(RERANKER), reranked, colour(RERANKER)))
    if races := frontier([plan for plan in document.plans if plan.is_race]):
        lines.append(Line("best races", [(scale * plan.effort, plan.accuracy) for plan in races], RACE_COLOUR))
    if ruled := frontier([plan for plan in document.plans if plan.stop is None and not plan.is_fixed]):
        by_rule = [(scale * plan.effort, plan.accuracy) for plan in ruled]
        lines.append(Line("best scoring rules", by_rule, colour(WEIGHTED_VOTE), is_dashed=True))
    fixed = [plan for plan in fixed if not plan.uses_reranker]
    for strategy in dict.fromkeys(plan.strategy for plan in fixed):
        k = max((plan.k for plan in fixed if plan.strategy == strategy and plan.k is not None), default=None)
        points = [(scale * plan.effort, plan.accuracy) for plan in fixed if (plan.strategy, plan.k) == (strategy, k)]
        lines.append(Line(stem(strategy, k), points, colour(strategy)))
    prices = [x for line in lines for x, _ in line.points]
    if document.target is not None:
        ends = [(min(prices), document.target), (max(prices), document.target)]
        lines.append(Line("target", ends, "currentColor", is_dashed=True))
    heights = [y for line in lines for _, y in line.points] + [end for plan in best for end in (plan.low, plan.high)]
    unit = f"{_unit(best[0])} per {'1,000 problems' if scale > 1 else 'problem'}"
    named = f"{best[0].name} {percent(best[0].accuracy)}%, {best[-1].name} {percent(best[-1].accuracy)}%"
    x, y = linear_axis(unit, prices), linear_axis("expected accuracy", heights, is_percent=True)
    alt = f"Accuracy by {unit}. Cheapest and most accurate plan: {named}."
    return standalone(line_chart(lines, x, y, alt=alt))


def _recommendation(document: PlanDocument) -> str:
    best, plan, vote = document.frontier[-1], document.chosen, full_vote(document.plans)
    if plan is None and document.budget is not None:
        fewest = min(one.total_tokens or 0.0 for one in document.plans)
        if fewest > document.budget:
            return f"No plan fits {document.budget:,.0f} tokens per problem. The cheapest takes {fewest:,.0f}."
        best = frontier([one for one in document.plans if (one.total_tokens or 0.0) <= document.budget])[-1]
    if document.target is None:
        assert plan is not None  # the vote matches itself
        if document.budget is not None:
            within = f"within {document.budget:,.0f} tokens"
            return f"Most accurate plan {within}: {_result(plan)}."
        if plan is vote:
            return f"No cheaper plan is close to the full vote: {_result(vote)}."
        return (
            f"Cheapest plan close to the full vote: {_result(plan)}. {vote.name} reaches {percent(vote.accuracy)}% for "
            f"{_price(vote)}. Such a pick typically loses about half a point on new problems."
        )
    target = f"{100 * document.target:g}%"
    if plan is not None:
        return (
            f"Cheapest plan for {target}: {plan.name}, for {_price(plan)}. "
            f"Expected accuracy {percent(plan.accuracy)}%, at least {percent(plan.lower)}% with "
            f"{100 * document.confidence:g}% confidence."
        )
    needed = problems_to_confirm(best, document.target)
    if needed is None:
        return f"No plan reaches {target}. The best, {best.name}, is expected to reach {percent(best.accuracy)}%."
    return (
        f"No plan reaches {target} with {100 * document.confidence:g}% confidence. {best.name} is expected to reach "
        f"{percent(best.accuracy)}%; about {needed:,} problems could confirm it."
    )


def _result(plan: Plan) -> str:
    return f"{plan.name}, {percent(plan.accuracy)}% for {_price(plan)}"


def _held_out(document: PlanDocument) -> str:
    result, plan = document.held_out, document.chosen
    if result is None or plan is None:
        return ""
    wait = "" if result.wait is None else f" and {result.wait:.1f} times its waiting time"
    return (
        f"On held-out problems, such a pick takes {100 * result.price:.0f}% of the full vote's "
        f"{_unit(plan)}{wait}, and changes accuracy by {points(result.difference)} points (95% CI "
        f"{points(result.low)} to {points(result.high)})." + f" {RACE_CAVEAT}" * plan.is_race
    )


def _plan_cells(plan: Plan, document: PlanDocument) -> dict[str, str | None]:
    numbers = {
        "samples": (plan.samples, "{:.1f}"),
        "scored": (plan.samples_scored if plan.tokens is None else None, "{:.1f}"),
        "tokens": (plan.tokens, "{:,.0f}"),
        "prompt tokens": (plan.prompt_tokens, "{:,.0f}"),
        "evaluator tokens": (plan.evaluator_tokens, "{:,.0f}"),
        "wait": (plan.wait, "{:.1f}x"),
        "seconds": (plan.seconds, "{:.3g}"),
        "cost per 1,000 problems": (plan.cost and 1000 * plan.cost, "{:.3g}"),
    }
    return {
        "plan": plan.name,
        "accuracy": f"{percent(plan.accuracy)}%",
        "95% CI": interval(plan.low, plan.high),
        "at least": f"{percent(plan.lower)}%",
        "next run": interval(*future_interval(plan, document.future_problems)),
        **{name: None if value is None else form.format(value) for name, (value, form) in numbers.items()},
    }


def _power(powers: Sequence[Power]) -> list[Block]:
    if not powers:
        return []
    rows = (
        {
            "comparison": f"{power.a} vs. {power.b}",
            "difference": points(power.difference),
            "95% CI": f"{points(power.low)} to {points(power.high)}",
            "significant": "no" if power.verdict == "tied" else "yes",
            "detectable": f"{100 * power.detectable:.1f}" if power.detectable else "unknown",
            "problems needed": _problems_needed(power) * (power.verdict == "tied"),
            "or more samples per problem": _repeats_needed(power) * (power.verdict == "tied"),
        }
        for power in powers
    )
    return [
        "## Which differences are significant?",
        Table.of(rows),
        "`detectable` is the smallest difference, in points, that these problems show with a probability of 80%. The "
        "last columns say what it takes to confirm the measured difference with the same probability: that many "
        "problems, or that many times as many samples per problem. These are estimates, so allow a margin.",
    ]


def _problems_needed(power: Power) -> str:
    if power.problems_needed is None:
        return "no difference"
    is_rough = power.problems_needed <= power.num_problems  # an estimate from too few problems
    return f"over {power.num_problems:,}" if is_rough else f"{power.problems_needed:,}"


def _repeats_needed(power: Power) -> str:
    if power.between is None:
        return "unknown"
    return "not enough" if power.repeats_needed is None else f"{power.repeats_needed:,}x"


def _unit(plan: Plan) -> str:
    if plan.cost is not None:
        return "cost"
    if plan.seconds is not None:
        return "seconds"
    return "samples drawn and scored" if plan.tokens is None else "tokens"


def _price(plan: Plan) -> str:
    if plan.cost is not None:
        return f"a cost of {1000 * plan.cost:.3g} per 1,000 problems"
    if plan.seconds is not None:
        return f"{plan.seconds:.3g} seconds per problem"
    unit = "samples drawn and scored" if plan.tokens is None else "tokens"
    return f"{plan.effort:,.{int(plan.tokens is None)}f} {unit} per problem"
