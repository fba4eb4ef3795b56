"""A dry run: check a training's data and model, and count what it needs on GPUs, without weights or a GPU.

It prepares the run as the trainer does, and takes the trainer's own step with the largest pass on fake tensors.
"""

import contextlib
import io
import json
import shlex
import tempfile
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean
from typing import Any

import torch
from pydantic import BaseModel

from quorum.training.deepspeed_config import deepspeed_config, zero_stage
from quorum.training.disk import GIB, DiskSpace, disk_space, size_text
from quorum.training.fake_engine import FakeEngine, Memory, zero_memory
from quorum.training.passes import num_computed
from quorum.training.processes import Process
from quorum.training.run_folder import RunFolder
from quorum.training.session import Session, run_settings
from quorum.training.settings import MICRO_TOKENS, LoraSection, TrainingRecipe
from quorum.training.steps import ENOUGH_BUSY, FILLER_TOKENS, MORE_WORK, TrainingJob, step_passes

USABLE_SHARE, CONTEXT_GIB = 0.9, 1.0  # the rest of a card goes to fragmentation, workspaces and CUDA itself
MAX_PLANNED = 200  # steps whose passes are planned
SMALL_MICRO_TOKENS = 1024
GPU_FLOPS = 80e12  # assumed: about half of the peak of an RTX 4090 in bf16

MakeJob = Callable[[Any, RunFolder, Process], TrainingJob]
"""A trainer's function `job`."""


@dataclass(frozen=True, kw_only=True)
class TrainingEstimate:
    """What a training needs.

    Attributes:
        num_busy: the mean number of GPUs that have work in a step.
        real_share: the share of the computed tokens that are not padding.
        largest: rows and width of the pass that decides the memory.
        step_tokens: the mean number of computed tokens in a step.
    """

    session: Session
    num_steps: int
    num_busy: float
    real_share: float
    largest: tuple[int, int]
    memory: Memory
    step_tokens: float

    @property
    def tokens_per_s(self) -> float:
        """Of one GPU. Each pass over the weights takes two operations per weight and token."""
        num_passes = 2 + (self.session.recipe.lora is None) + bool(self.session.settings.gradient_checkpointing)
        return GPU_FLOPS / (2 * num_passes * self.session.num_parameters)

    @property
    def hours(self) -> float:
        return self.num_steps * self.step_tokens / (self.tokens_per_s * self.num_busy) / 3600

    @property
    def disk(self) -> DiskSpace:
        return disk_space(self.session, num_steps=self.num_steps)

    def fits(self, gpu_gib: float) -> bool:
        return self.memory.total <= usable_bytes(gpu_gib)


def usable_bytes(gpu_gib: float) -> float:
    """How much of a card live tensors may take."""
    return (USABLE_SHARE * gpu_gib - CONTEXT_GIB) * GIB


def estimate(make_job: MakeJob, recipe: TrainingRecipe, *, num_gpus: int) -> TrainingEstimate:
    """Estimate steps and peak GPU memory.

    Raises:
        InputError: the real run would refuse the recipe, its data or its model.
    """
    process = Process(0, num_gpus, torch.device("cpu"), precision="bf16", is_dry=True)
    with tempfile.TemporaryDirectory() as folder:
        job = make_job(recipe, RunFolder(Path(folder)), process)
        session, steps = job.session, job.steps[: job.num_steps]
        units = [job.units(step) for step in steps]
        widest = max(range(len(steps)), key=lambda i: max(len(rows) * max(rows) for rows in units[i]))
        spread = range(0, len(steps), -(-len(steps) // MAX_PLANNED))
        passes = {i: step_passes(session, units[i]) for i in {*spread, widest}}
        counted = {max(passes, key=lambda i: passes[i][0].size)}
        if recipe.model.attention == "eager":  # its memory grows with the square of the width
            counted.add(max(passes, key=lambda i: passes[i][0].size * passes[i][0].width))
        accumulates = any(len(of_step) > num_gpus for of_step in passes.values())
        counts = [_count(job, steps[i], accumulates=accumulates) for i in counted]
    memory, largest = max(counts, key=lambda count: count[0].total)
    computed = sum(num_computed(passes[i]) + -len(passes[i]) % num_gpus * FILLER_TOKENS for i in spread)
    return TrainingEstimate(
        session=session,
        num_steps=job.num_steps,
        num_busy=fmean(min(len(passes[i]), num_gpus) for i in spread),
        real_share=sum(sum(rows) for i in spread for rows in units[i]) / computed,
        largest=largest,
        memory=memory,
        step_tokens=computed / len(spread),
    )


def _count(job: TrainingJob, step: Any, *, accumulates: bool) -> tuple[Memory, tuple[int, int]]:
    engine, shapes = job.session.engine, []
    assert isinstance(engine, FakeEngine)
    with job.session.base.get_input_embeddings().register_forward_pre_hook(lambda _, ids: shapes.append(ids[0].shape)):
        memory = engine.count(lambda: job.take_step(step), accumulates=accumulates)
    rows, width = max(shapes, key=torch.Size.numel)
    return memory, (rows, width)


def describe(needs: TrainingEstimate) -> list[str]:
    """An estimate as lines for the terminal."""
    session, memory, num_gpus = needs.session, needs.memory, needs.session.process.num_ranks
    used = [
        str(session.settings.precision),
        *(["gradient checkpointing"] if session.settings.gradient_checkpointing else []),
        *(["LoRA"] if session.recipe.lora else []),
        *([f"ZeRO-{zero_stage(session.deepspeed)}"] if session.deepspeed else []),
    ]
    parts = {name: getattr(memory, name) for name in ("weights", "gradients", "optimizer", "activations", "buffers")}
    shares = ", ".join(f"{name} {size / GIB:.1f}" for name, size in parts.items() if size)
    idle = f". {MORE_WORK}" if needs.num_busy < ENOUGH_BUSY * num_gpus else ""
    return [
        f"model           {session.base.config.model_type}, {session.num_parameters:,} parameters; {', '.join(used)}",
        f"steps           {needs.num_steps:,}",
        f"GPUs with work  {needs.num_busy:.1f} of {num_gpus}{idle}",
        f"real tokens     {needs.real_share:.1%}; the largest pass has {needs.largest[0]:,} x {needs.largest[1]:,}",
        f"hours           {needs.hours:,.1f} without sampling and validation, if a GPU sustains {GPU_FLOPS / 1e12:.0f} "
        f"TFLOPS ({needs.tokens_per_s:,.0f} tokens/s)",
        f"memory per GPU  {memory.total / GIB:.1f} GiB: {shares}",
        f"disk            {size_text(needs.disk.total)}, of which the model is {size_text(needs.disk.model)}",
    ]


def describe_fit(make_job: MakeJob, needs: TrainingEstimate, *, gpu_gib: float, prefix: str = "") -> list[str]:
    """Whether a training fits into a card, and if not, the settings with which it does.

    Args:
        prefix: the training's place in a pipeline's recipe, such as `generator.`.
    """
    usable = f"{gpu_gib:g} GB, of which tensors can use about {usable_bytes(gpu_gib) / GIB:.1f} GiB"
    if needs.fits(gpu_gib):
        return [f"It fits into {usable}."]
    lines = [f"It does not fit into {usable}."]
    for changes, other in remedies(make_job, needs, gpu_gib=gpu_gib):
        options = " ".join(f"--set {shlex.quote(f'{prefix}{name}={_yaml(value)}')}" for name, value in changes.items())
        lines.append(f"It fits, in {other.memory.total / GIB:.1f} GiB, with: {options}")
    if len(lines) == 1:
        lines.append("No setting makes it fit. Use more or larger GPUs, a smaller model, or shorter texts.")
    return lines


def remedies(
    make_job: MakeJob, needs: TrainingEstimate, *, gpu_gib: float
) -> Iterator[tuple[dict[str, Any], TrainingEstimate]]:
    """Settings with which a training fits, each one counted. If it needs offloading, LoRA is named too."""
    first = _first_fitting(make_job, needs, {}, gpu_gib)
    if first is not None:
        yield first
    if needs.session.recipe.lora is None and (first is None or "offload" in str(first[0])):
        with_adapters = _first_fitting(make_job, needs, {"lora": LoraSection()}, gpu_gib)
        if with_adapters is not None:
            yield with_adapters


def _first_fitting(
    make_job: MakeJob, needs: TrainingEstimate, changes: dict[str, Any], gpu_gib: float
) -> tuple[dict[str, Any], TrainingEstimate] | None:
    """Add savings, the cheapest first, until the training fits."""
    session, process = needs.session, needs.session.process
    for saving in [*([{}] if changes else []), *_savings(needs, has_adapters=bool(changes or session.recipe.lora))]:
        changes = changes | saving
        recipe = changed(session.recipe, changes)
        config = deepspeed_config(run_settings(recipe.run, process), num_ranks=process.num_ranks)
        if "lora" not in changes and _states(needs, config) > usable_bytes(gpu_gib):
            continue  # no need to count activations
        with contextlib.redirect_stderr(io.StringIO()):  # the data has been described
            other = estimate(make_job, recipe, num_gpus=process.num_ranks)
        if other.fits(gpu_gib):
            return changes, other
    return None


def _savings(needs: TrainingEstimate, *, has_adapters: bool) -> Iterator[dict[str, Any]]:
    """Changes that save memory and leave what is learned as it is, apart from rounding."""
    session, (rows, width) = needs.session, needs.largest
    usual: dict[str, Any] = {}
    if session.settings.precision != "bf16":
        usual["run.precision"] = "bf16"
    if not session.settings.gradient_checkpointing and session.save_adapters is None:
        usual["run.gradient_checkpointing"] = True
    if session.recipe.model.attention == "eager":
        usual["model.attention"] = "sdpa"
    if rows > 1 and rows * width > MICRO_TOKENS:
        usual["batch.micro_tokens"] = MICRO_TOKENS
    if usual:
        yield usual
    can_shard = session.save_adapters is None
    zero = dict(session.deepspeed["zero_optimization"]) if session.deepspeed else {"stage": 2}
    if session.process.num_ranks > 1 and zero["stage"] < 3 and can_shard:
        zero["stage"] = 3
        yield {"run.deepspeed": {"zero_optimization": dict(zero)}}
    if rows > 1 and rows * width > SMALL_MICRO_TOKENS and needs.memory.activations > GIB:
        yield {"batch.micro_tokens": SMALL_MICRO_TOKENS}
    for name, stage in (("offload_optimizer", 2), ("offload_param", 3))[has_adapters:] if can_shard else ():
        zero |= {"stage": max(zero["stage"], stage), name: {"device": "cpu"}}
        yield {"run.deepspeed": {"zero_optimization": dict(zero)}}


def _states(needs: TrainingEstimate, config: dict[str, Any] | None) -> float:
    """A lower bound on the memory with another configuration of DeepSpeed."""
    if config is None:
        return (needs.memory.weights / 2 if needs.session.recipe.lora else needs.memory.weights) + (
            needs.memory.gradients + needs.memory.optimizer
        )
    session = needs.session
    return zero_memory(session.engine.model, config, num_ranks=session.process.num_ranks, activations=0).total


def changed(section: Any, changes: Mapping[str, Any]) -> Any:
    """A recipe with other values at some dotted places."""
    for place, value in changes.items():
        name, _, rest = place.partition(".")
        section = section.model_copy(update={name: changed(getattr(section, name), {rest: value}) if rest else value})
    return section


def _yaml(value: Any) -> str:
    plain = value.model_dump(include={"rank"}) if isinstance(value, BaseModel) else value
    return json.dumps(plain).replace('"', "")
