"""Sample solutions to many problems into a file that can be resumed."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from typing import Any

from quorum.errors import InputError
from quorum.generator.batch import SamplingPlan, sample_rows
from quorum.generator.tally import SampleTally
from quorum.models import Completion, Sampler, SamplingParams
from quorum.models.prompts import NEXT_PROBLEM
from quorum.problems import ProblemRow
from quorum.runs.batches import Backend, Chunk, here, make_rows
from quorum.runs.resuming import lines_hash
from quorum.runs.shards import recorded_settings
from quorum.samples import Row


def sample_file(
    sampler: Sampler,
    problems: Sequence[ProblemRow],
    output: Path,
    *,
    plan: SamplingPlan,
    settings: Mapping[str, Any] | None = None,
    overwrite: bool = False,
    backend: Backend = here,
    chunk: Chunk | None = None,
    on_resume: Callable[[int], None] | None = None,
    on_completion: Callable[[Completion], None] | None = None,
    on_batch: Callable[[Sequence[Row]], None] | None = None,
) -> SampleTally | None:
    """Sample every problem into a file, whose rows are ordered by problem, then by sample.

    Args:
        sampler: the generator. It must be picklable if the backend uses other processes.
        problems: the problems, with unique ids.
        output: `.jsonl`, `.jsonl.gz` or `.parquet`.
        plan: what to sample.
        settings: anything else that affects the rows, such as a hash of the weights.
        overwrite, backend, chunk, on_resume, on_batch: see `make_rows`.
        on_completion: called with every completion; only with the backend `here`.

    Returns:
        Counts for the whole file, or None if it was already complete.

    Raises:
        InputError: there are no problems, the plan is contradictory, or the file was made with other settings.
        QuorumError: see `sample_rows` and `make_rows`.
    """
    _check(problems, plan)
    plan = plan if overwrite else _as_begun(plan, output)
    tally = SampleTally()
    is_new = make_rows(
        output,
        problems,
        partial(sample_rows, sampler, plan=plan, on_completion=on_completion),
        keeps_rows=True,
        keys=lambda problem: [(problem.id, sample) for sample in range(plan.rows_per_problem)],
        may_stop_early=plan.stop is not None or plan.num_rounds > 1,
        per_batch=plan.problems_per_batch,
        settings={"model": sampler.name, **(settings or {}), **_settings(problems, plan)},
        defaults=_settings((), SamplingPlan(num_samples=plan.num_samples, params=SamplingParams())),
        on_row=tally.add,
        overwrite=overwrite,
        backend=backend,
        chunk=chunk,
        on_resume=on_resume,
        on_batch=on_batch,
    )
    return tally if is_new else None


def _check(problems: Sequence[ProblemRow], plan: SamplingPlan) -> None:
    if not problems:
        raise InputError("there are no problems to sample. Check the input file.")
    if plan.num_samples < 1 or plan.problems_per_batch < 1:
        raise InputError("the number of samples per problem and of problems per call must be at least 1.")
    if plan.stop is not None and any(problem.tests for problem in problems):
        raise InputError("--stop needs answers, but code has none until its tests have run. Leave it out.")
    if plan.num_rounds > 1 and (plan.stop is not None or plan.greedy):
        raise InputError("--stop and --greedy are for independent samples. Leave them out, or --method.")
    if plan.num_rounds > 1 and any(problem.tests for problem in problems):
        raise InputError("--method needs answers, but code has none until its tests have run. Leave it out.")
    if plan.params.temperature == 0 and plan.num_samples + plan.greedy > 1:
        raise InputError(
            f"at temperature 0, all {plan.num_samples + plan.greedy} samples are the same. Use --n 1 without --greedy, "
            "or a higher temperature."
        )


def _as_begun(plan: SamplingPlan, output: Path) -> SamplingPlan:
    """Leave out the stop before the next problem if the file was begun without it, so that it can be resumed."""
    before = recorded_settings(output) if plan.params.stop_strings == (NEXT_PROBLEM,) else {}
    if before and not before.get("stop_strings"):
        return replace(plan, params=replace(plan.params, stop_strings=()))
    return plan


def _settings(problems: Sequence[ProblemRow], plan: SamplingPlan) -> dict[str, Any]:
    """Everything that affects the rows, as JSON values. Long values are hashed."""
    return {
        "problems": f"{len(problems)} with SHA-256 {lines_hash(problem.to_json() for problem in problems)}",
        "num_samples": plan.num_samples,
        **{name: value for name, value in asdict(plan.params).items() if name not in ("explicit", "num_alternatives")},
        "seed": plan.seed,
        "greedy": plan.greedy,
        "prompt": plan.prompt.label(is_chat=True),
        "text_prompt": plan.prompt.label(is_chat=False),
        "keep_fields": plan.keep_fields,
        "problems_per_call": plan.problems_per_batch,  # other batches may round differently and change a token
        **({} if plan.policy.tolerance is None else {"tolerance": plan.policy.tolerance}),
        **({} if plan.stop is None else {"stop": str(plan.stop)}),
        **({} if plan.num_rounds == 1 else {"method": plan.method.name, "rounds": plan.num_rounds}),
    }
