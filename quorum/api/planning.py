"""Plan the next run: what other numbers of samples, strategies and stopping rules would achieve and cost."""

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Unpack

from quorum.api.sample_data import SampleData, SampleOptions, check_options, grade_samples, listed, read_warnings
from quorum.errors import explained_imports
from quorum.models.token_probs import FIELDS as TOKEN_PROBS
from quorum.reranking.naming import to_html
from quorum.reranking.planning.costs import Rates, count_tokens
from quorum.reranking.planning.document import PlanDocument, plan_markdown, plan_svg
from quorum.reranking.planning.plans import STOP_RULES, make_plans
from quorum.reranking.planning.power import powers
from quorum.reranking.report.sections import caveats
from quorum.reranking.strategies import DEFAULT_TOP_NS, PLANNED_KS
from quorum.samples.write import atomic_file, write_parts

TEXT_BYTES = 256 * 2**20  # of solutions to keep; tokens are estimated from their length if the rows have no counts
DOCUMENT, MARKDOWN, CHART = "plan.json", "plan.md", "frontier.svg"
NAMES = (DOCUMENT, MARKDOWN, CHART)


class SamplePlan(PlanDocument):
    """Plans for the next run: `plans` has all of them, `frontier` the best by cost, `chosen` the recommended one."""

    def to_json(self) -> str:
        """The content of plan.json."""
        return json.dumps(self.as_dict(), ensure_ascii=False, indent=1, allow_nan=False) + "\n"

    def save(self, folder: str | Path) -> None:
        """Write plan.json, plan.md and frontier.svg.

        Raises:
            InputError: the folder cannot be written to.
        """
        contents = (self.to_json(), plan_markdown(self, everything=True), plan_svg(self) + "\n")
        for name, content in zip(NAMES, contents, strict=True):
            with atomic_file(Path(folder) / name) as file:
                write_parts([content], file)

    def __repr__(self) -> str:
        return plan_markdown(self).rstrip()

    def _repr_html_(self) -> str:
        return to_html(plan_markdown(self)) + f'<div style="max-width: 48em">{plan_svg(self)}</div>'


@explained_imports()
def plan(
    data: SampleData,
    *,
    target: float | None = None,
    confidence: float = 0.95,
    problems: int | None = None,
    n: int | Sequence[int] | None = None,
    k: int | Sequence[int] = PLANNED_KS,
    top_n: int | Sequence[int] = DEFAULT_TOP_NS,
    stop: str | Sequence[str] | None = None,
    price: float | None = None,
    prompt_price: float | None = None,
    evaluator_price: float | None = None,
    speed: float | None = None,
    evaluator_speed: float | None = None,
    free_scores: bool = False,
    seed: int = 0,
    progress: bool = False,
    **options: Unpack[SampleOptions],
) -> SamplePlan:
    """Predict the accuracy and cost of other numbers of samples, strategies and stopping rules.

    Args:
        data: samples with expected answers, as for `quorum.report`.
        target: accuracy to reach; the result then recommends the cheapest plan.
        confidence: of reaching the target.
        problems: number of problems in the next run. The default is as many as in the data.
        n: numbers of samples to consider.
        k, top_n: parameters of the strategies to consider.
        stop: stopping rules to consider; see docs/planning.md.
        price, prompt_price, evaluator_price: per million tokens that are generated, in the problem, and read by the
            evaluator, in any currency. Without prices, plans are compared by tokens.
        speed, evaluator_speed: in tokens per second, over all parallel requests.
        free_scores: whether samples come with their scores, as with a probe that reads its own generator. Token
            probabilities always do.
        seed: for random subsets and resamples.
        progress: show progress on standard error.
        options: how to read and grade the samples; see `quorum.api.sample_data.SampleOptions`.

    Raises:
        InputError: the data cannot be read, or a problem has no expected answer.
    """
    check_options(plan, options)
    is_free = free_scores or options.get("score") in TOKEN_PROBS
    rates = Rates(price, prompt_price, evaluator_price, speed, evaluator_speed, is_free)
    samples = grade_samples(data, page_bytes=TEXT_BYTES, progress=progress, **options)
    graded = samples.graded
    plans = make_plans(
        graded.problems,
        rates=rates,
        sizes=None if n is None else listed(n),
        ks=listed(k),
        top_ns=listed(top_n),
        stops=STOP_RULES if stop is None else listed(stop),
        confidence=confidence,
        seed=seed,
    )
    notes = read_warnings(samples.counts) + caveats(graded, min(len(problem.candidates) for problem in graded.problems))
    tokens = count_tokens(graded.problems)
    if tokens.sample is None:
        notes.append(
            "The rows have neither solutions nor token counts, so plans are compared by the number of samples to draw "
            "and to score, and there are no costs or times."
        )
    elif tokens.is_estimated:
        notes.append("The rows have no token counts, so tokens are estimated: one for every four characters.")
    if not graded.has_scores:
        notes.append("The samples have no scores, so no plan uses an evaluator. Score them with `quorum score`.")
    return SamplePlan(
        plans=tuple(plans),
        powers=tuple(powers(graded.problems, plans, seed=seed)),
        num_problems=len(graded.problems),
        target=target,
        confidence=confidence,
        future_problems=problems or len(graded.problems),
        notes=tuple(notes),
    )
