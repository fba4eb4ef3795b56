"""Plan the next run: what other numbers of samples, strategies and stopping rules would achieve and cost."""

import json
import os
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from types import SimpleNamespace
from typing import Unpack, cast

from quorum.api.options import Planning, PlanOptions, with_defaults, with_options
from quorum.api.sample_data import (
    SampleData,
    SampleOptions,
    check_options,
    grade_samples,
    listed,
    paths_or_records,
    sample_files,
)
from quorum.errors import InputError, explained_imports
from quorum.evaluator.local import MIN_SCORE
from quorum.loading.local import is_local
from quorum.models.names import members
from quorum.models.remote.api_keys import without_secrets
from quorum.models.token_probs import FIELDS as TOKEN_PROBS
from quorum.reranking.display.markup import inert, to_html
from quorum.reranking.grading.excerpts import TRAINING_CHARS
from quorum.reranking.grading.grade import Graded, GradedProblem, has_scores
from quorum.reranking.grading.summary import score_advice
from quorum.reranking.learned.cross_validation import CrossValidation, cross_validate
from quorum.reranking.learned.reranker import Reranker
from quorum.reranking.learned.training import train_validated
from quorum.reranking.measuring import selectors_need_texts
from quorum.reranking.planning.costs import Rates, count_tokens
from quorum.reranking.planning.document import PlanDocument, plan_blocks, plan_markdown, plan_svg
from quorum.reranking.planning.picking import Goal, Picker, can_run
from quorum.reranking.planning.planner import STOP_RULES, make_plans
from quorum.reranking.planning.power import powers
from quorum.reranking.planning.serve_config import (
    RERANKER_FILE,
    Source,
    observed_limit,
    recorded_source,
    serve_yaml,
    shared_source,
)
from quorum.reranking.report.caveats import caveats
from quorum.runs.outputs import protected
from quorum.runs.shards import recorded_settings
from quorum.samples.write import atomic_file, write_parts

DOCUMENT, MARKDOWN, CHART, CONFIG = "plan.json", "plan.md", "frontier.svg", "serve.yaml"
NAMES = (DOCUMENT, MARKDOWN, CHART, CONFIG, RERANKER_FILE)


@dataclass(frozen=True, eq=False, repr=False)
class SamplePlan(PlanDocument):
    """Plans for the next run: `plans` has all of them, `frontier` the best by cost, `chosen` the recommended one.

    Attributes:
        source: the models for serve.yaml.
        reranker: trained on all problems, if the chosen plan uses one.
    """

    source: Source = field(default_factory=Source)
    reranker: Reranker | None = None

    def to_json(self) -> str:
        """The content of plan.json."""
        return json.dumps(self.as_dict(), ensure_ascii=False, indent=1, allow_nan=False) + "\n"

    def save(self, folder: str | Path, *, overwrite: bool = False) -> list[str]:
        """Write plan.json, plan.md and frontier.svg; for the chosen plan, serve.yaml and perhaps reranker.json.

        Args:
            overwrite: also replace files that no plan wrote, or that were edited since.

        Returns:
            The names of the files.

        Raises:
            InputError: the folder cannot be written to, or has such a file.
        """
        folder, chosen = Path(folder), self.chosen
        contents = {
            DOCUMENT: self.to_json(),
            MARKDOWN: inert(plan_markdown(self, everything=True)),
            CHART: plan_svg(self) + "\n",
        }
        if chosen is not None and can_run(chosen):
            contents[CONFIG] = serve_yaml(chosen, self.source)
        with protected("plan", *(folder / name for name in NAMES), overwrite=overwrite):
            if self.reranker is not None:
                self.reranker.save(folder / RERANKER_FILE)
            for name, content in contents.items():
                with atomic_file(folder / name) as file:
                    write_parts([content], file)
            if CONFIG not in contents:
                (folder / CONFIG).unlink(missing_ok=True)  # of an earlier plan
        return [*contents, *[RERANKER_FILE] * (self.reranker is not None)]

    def __repr__(self) -> str:
        return plan_markdown(self).rstrip()

    def _repr_html_(self) -> str:
        return to_html(plan_blocks(self)) + f'<div style="max-width: 48em">{plan_svg(self)}</div>'


@explained_imports()
def plan(data: SampleData, *, progress: bool = False, **options: Unpack[PlanOptions]) -> SamplePlan:
    """Predict the accuracy and cost of other numbers of samples, strategies and stopping rules, and pick one plan.

    Without a target or a budget, that is the cheapest plan that comes close to the full vote and waits no longer.

    Args:
        data: samples with expected answers, as for `quorum.report`.
        progress: show progress on standard error.
        options: what to plan for, and how to read and grade the samples; see `Planning` and `SampleOptions`.

    Raises:
        InputError: the data cannot be read, or a problem has no expected answer.
    """
    check_options(plan, options, PlanOptions)
    asked = SimpleNamespace(**with_defaults(Planning, options))
    goal, sizes = with_options(Goal, vars(asked)), None if asked.n is None else listed(asked.n)
    asked.free_scores = asked.free_scores or options.get("score") in TOKEN_PROBS
    rates = with_options(Rates, vars(asked))
    reading = cast(SampleOptions, {name: value for name, value in options.items() if name not in vars(asked)})
    samples = grade_samples(
        data,
        page_bytes=sys.maxsize if selectors_need_texts() else 0,
        excerpts=TRAINING_CHARS if asked.reranker else False,
        progress=progress,
        **reading,
    )
    graded = samples.graded
    fewest = min(len(problem.candidates) for problem in graded.problems)
    notes = samples.warnings + caveats(graded, fewest) + _cost_notes(graded, asked.budget)
    if not graded.has_scores:
        notes.append(
            score_advice(samples.reading)
            or "The samples have no scores, so no plan uses a verifier. To try one, run `quorum score`."
        )
    validation = None
    try:
        validation = (
            _cross_validated(graded.problems, [n for n in sizes or () if 1 < n <= fewest], asked.seed)
            if asked.reranker
            else None
        )
    except InputError as error:
        notes.append(f"No plan uses a reranker: {error.args[0]}")
    source = _source(data, graded.problems, asked.generator, asked.evaluator)
    plans = make_plans(
        graded.problems,
        rates=rates,
        sizes=sizes,
        ks=listed(asked.k),
        top_ns=listed(asked.top_n),
        stops=STOP_RULES if asked.stop is None else listed(asked.stop),
        reranker=validation,
        confidence=asked.confidence,
        seed=asked.seed,
        min_score=MIN_SCORE if is_local(asked.evaluator) else 0.0,
        in_batches=is_local(asked.evaluator) and any(map(is_local, members(source.generator or ""))),
    )
    picker = Picker(plans, goal)
    chosen = picker.pick()
    return SamplePlan(
        plans=tuple(plans),
        powers=tuple(powers(graded.problems, plans, seed=asked.seed)),
        num_problems=len(graded.problems),
        target=asked.target,
        confidence=asked.confidence,
        future_problems=asked.problems or len(graded.problems),
        notes=tuple(notes),
        budget=asked.budget,
        reading=samples.reading,
        held_out=picker.held_out(seed=asked.seed),
        source=replace(
            source,
            policy=samples.policy,
            last_number=options.get("last_number", True),
        ),
        reranker=train_validated(validation) if validation and chosen and chosen.uses_reranker else None,
    )


def _cross_validated(problems: Sequence[GradedProblem], sizes: Sequence[int], seed: int) -> CrossValidation:
    """A reranker that runs alone, without the evaluator whose scores the rows may have.

    Raises:
        InputError: none can be learned; the message says why.
    """
    if has_scores(problems):
        problems = [replace(p, candidates=tuple(replace(c, score=None) for c in p.candidates)) for p in problems]
    validation = cross_validate(problems, sizes=sizes, seed=seed)
    if (number := len(validation.problems)) < len(problems):
        raise InputError(f"it can read only {number:,} of these problems. Plan from that many: --limit {number}")
    return validation


def _cost_notes(graded: Graded, budget: float | None) -> list[str]:
    tokens, notes = count_tokens(graded.problems), []
    if tokens.lengths is None and budget is not None:
        raise InputError("a budget needs rows with solutions or `num_generated_tokens`. Use --target instead.")
    if tokens.lengths is None:
        notes.append(
            "The rows have neither solutions nor token counts, so plans are compared by the number of samples to draw "
            "and to score, and there are no costs, times or races."
        )
    elif tokens.is_estimated:
        notes.append("The rows have no token counts, so tokens are estimated: one for every four characters.")
    return notes


def _source(
    data: SampleData, problems: Sequence[GradedProblem], generator: str | None, evaluator: str | None
) -> Source:
    """What `quorum sample` has recorded next to all files, or else what the rows show; with the user's models."""
    paths = paths_or_records(data)[0] if isinstance(data, str | Path | list | tuple) else []
    recorded = [recorded_source(recorded_settings(path)) for path in sample_files(paths)] if paths else []
    source = shared_source(recorded) or Source(max_tokens=observed_limit(problems))
    return replace(source, generator=_located(generator) or source.generator, evaluator=_located(evaluator))


def _located(name: str | None) -> str | None:
    """A model's name that holds in any folder, and has no password."""
    return name and (str(Path(name).resolve()) if os.path.exists(name) else without_secrets(name))
