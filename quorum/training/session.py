"""A model in training, with the folder and process it trains in: start, checkpoint, export and finish it."""

import shutil
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal

import torch
from torch import nn
from transformers import PreTrainedModel, PreTrainedTokenizerBase

from quorum.config import resolved
from quorum.models.loading import DTYPES
from quorum.models.local.processor import cpu_has_bf16
from quorum.models.model_folder import ModelCard, write_card
from quorum.models.pytorch.token_trees import num_parameters
from quorum.models.transformers_engine import WIDTH
from quorum.samples.write import atomic_folder, remove_folder, unfinished_folder
from quorum.training.deepspeed_config import deepspeed_config, zero_stage
from quorum.training.engine import Engine, PlainEngine
from quorum.training.export import check_export, probe_logprobs, save_merged, save_model
from quorum.training.fake_engine import FakeEngine, meta_model
from quorum.training.models import add_adapters, base_model
from quorum.training.processes import Process
from quorum.training.run_folder import (
    NUM_KEPT,
    RunFolder,
    TrainingState,
    read_state,
    saved_steps,
    step_folder,
    write_state,
)
from quorum.training.settings import MICRO_TOKENS, RunSection, TrainingRecipe


@dataclass(frozen=True)
class Session:
    """A model in training.

    Attributes:
        folder: where the run writes.
        process: this process.
        settings: the recipe's `run` section, with the defaults of this hardware filled in.
        deepspeed: DeepSpeed's configuration, if it is used.
        base: the transformers model, which the engine may wrap.
        engine: the model with its optimizer.
        num_busy: the number of processes with work in each of the first steps.
        save_adapters: writes the trained weights to a folder, if they cannot be merged into the model.
    """

    recipe: TrainingRecipe
    folder: RunFolder
    process: Process
    settings: RunSection
    deepspeed: dict[str, Any] | None
    tokenizer: PreTrainedTokenizerBase
    base: PreTrainedModel
    engine: Engine
    num_busy: list[int] = field(default_factory=list)
    save_adapters: Callable[[dict[str, torch.Tensor], Path], None] | None = None

    @property
    def output_layer(self) -> nn.Module:
        layer: nn.Module = self.base.get_output_embeddings()  # type: ignore[no-untyped-call]
        return layer

    @property
    def dtype(self) -> torch.dtype:
        """The dtype of forward passes."""
        return DTYPES[self.settings.precision or "fp32"]

    @property
    def is_sharded(self) -> bool:
        """Whether each process holds only a part of the weights (ZeRO-3)."""
        return zero_stage(self.deepspeed) == 3

    @property
    def num_parameters(self) -> int:
        return num_parameters(self.base)

    @property
    def micro_tokens(self) -> int:
        """The limit for a forward pass."""
        tokens: int | None = getattr(getattr(self.recipe, "batch", None), "micro_tokens", None)
        return tokens or MICRO_TOKENS

    @property
    def width_multiple(self) -> int:
        """What row lengths are rounded up to. In bf16, a CPU compiles a kernel for every new size."""
        return WIDTH if self.dtype == torch.bfloat16 and not self.process.has_gpu else 1

    def autocast(self) -> AbstractContextManager[None]:
        """The context for forward passes. With DeepSpeed the weights themselves are bf16, so it does nothing.

        Only blocks without gradients cache their cast weights. In others, PyTorch 2.9 and earlier would reuse the
        copies of a pass under `no_grad`, which have no gradient (pytorch/pytorch#165068).
        """
        enabled = self.dtype == torch.bfloat16 and self.deepspeed is None
        caches = not torch.is_grad_enabled()
        return torch.autocast(self.process.device.type, torch.bfloat16, enabled=enabled, cache_enabled=caches)


def run_settings(run: RunSection, process: Process) -> RunSection:
    """The section with the defaults of this hardware: bf16 and gradient checkpointing on a GPU.

    A processor without instructions for bf16 emulates it slowly, so it gets fp32, except with DeepSpeed, whose
    checkpoints have the precision of the run.
    """
    precision = run.precision or process.precision
    if not (process.has_gpu or cpu_has_bf16()) and deepspeed_config(run, num_ranks=process.num_ranks) is None:
        precision = "fp32"
    checkpointing = process.has_gpu if run.gradient_checkpointing is None else run.gradient_checkpointing
    return run.model_copy(
        update={
            "precision": precision,
            "save_precision": run.save_precision or (precision if process.has_gpu else "fp32"),
            "gradient_checkpointing": checkpointing,
        }
    )


def starting_model(recipe: TrainingRecipe, tokenizer: PreTrainedTokenizerBase, process: Process) -> PreTrainedModel:
    """Load the model that a recipe starts from, with as little memory as its training allows.

    It is not on the GPU yet, except for the shard of this process under ZeRO-3. It cannot run before `start_session`.

    Raises:
        InputError: it does not exist, or its configuration is invalid.
    """
    run = run_settings(recipe.run, process)
    config = deepspeed_config(run, num_ranks=process.num_ranks)
    needs_fp32 = run.precision == "fp32" or (config is None and recipe.lora is None)  # DeepSpeed keeps its own copy
    dtype = torch.float32 if needs_fp32 else torch.bfloat16
    if process.is_dry:
        return meta_model(recipe.model, tokenizer, dtype=dtype)
    loading: AbstractContextManager[None] = nullcontext()
    if config is not None and zero_stage(config) == 3 and recipe.model.from_ is not None:
        from quorum.training.deepspeed_engine import sharded_loading  # takes seconds to import

        loading = sharded_loading(config, process)
    with loading:
        return base_model(recipe.model, tokenizer, seed=recipe.seed, dtype=dtype)


def start_session(
    recipe: TrainingRecipe,
    folder: RunFolder,
    process: Process,
    *,
    tokenizer: PreTrainedTokenizerBase,
    base: PreTrainedModel,
) -> Session:
    """Prepare a model for training as the recipe says: adapters, recomputed activations, optimizer, DeepSpeed."""
    run = run_settings(recipe.run, process)
    if recipe.run.precision == "bf16" and not (process.has_gpu or cpu_has_bf16()):
        slow = "steps take many times longer. Set run.precision to fp32"
        fast = "the run computes in fp32, which is much faster here"
        process.say(f"warning: this processor has no bf16, so {slow if run.precision == 'bf16' else fast}.")
    if run.gradient_checkpointing and (recipe.run.gradient_checkpointing or base.supports_gradient_checkpointing):
        # renamed in transformers 5; adapters and hooks need the non-reentrant variant
        enable = getattr(base, "activation_checkpointing_enable", None) or base.gradient_checkpointing_enable
        enable({"use_reentrant": False})
    with torch.device("meta") if process.is_dry else nullcontext():
        model = base if recipe.lora is None else add_adapters(base, recipe.lora, seed=recipe.seed)
    for parameter in model.parameters():
        if run.precision == "bf16" and not parameter.requires_grad:
            parameter.data = parameter.data.bfloat16()
    config = deepspeed_config(run, num_ranks=process.num_ranks)
    engine = _start_engine(model.train(), recipe, config, process)
    return Session(recipe, folder, process, run, config, tokenizer, base, engine)


def _start_engine(model: nn.Module, recipe: TrainingRecipe, config: dict[str, Any] | None, process: Process) -> Engine:
    if process.is_dry:
        return FakeEngine(model, config, num_ranks=process.num_ranks)
    if config is None:
        return PlainEngine(model.to(process.device), recipe.optimizer)
    from quorum.training.deepspeed_engine import DeepSpeedEngine  # takes seconds to import

    return DeepSpeedEngine(model, recipe.optimizer, config, process)


def load_checkpoint(session: Session) -> TrainingState:
    """Load the last checkpoint into the engine. Without one, the run is at its start."""
    if session.process.is_first:
        _remove_old(session.folder)  # a killed run may have left one more
    session.process.wait_for_all()
    steps = saved_steps(session.folder.checkpoints)
    if not steps:
        return TrainingState()
    last = step_folder(session.folder.checkpoints, steps[-1])
    session.engine.load(last)
    return read_state(last)


def save_checkpoint(
    session: Session, state: TrainingState, *, validates: bool = False, save_more: Callable[[Path], None] | None = None
) -> TrainingState:
    """Write a checkpoint. Only the last two checkpoints are kept, with the exports that they name as the best.

    Args:
        validates: a validation follows. If it fails, a resumed run starts with it.
        save_more: writes additional files into the checkpoint's folder, in every process.
    """
    state = state.model_copy(update={"awaits_validation": validates})
    with _shared_folder(step_folder(session.folder.checkpoints, state.step), session.process) as part:
        session.engine.save(part)
        if save_more is not None:
            save_more(part)
        if session.process.is_first:
            write_state(state, part)
    if session.process.is_first:
        _remove_old(session.folder)
    return state


def update_checkpoint(session: Session, state: TrainingState) -> None:
    """Replace the state in the checkpoint of its step."""
    if session.process.is_first:
        write_state(state, step_folder(session.folder.checkpoints, state.step))
        _remove_old(session.folder)


def _remove_old(folder: RunFolder) -> None:
    """Keep only the last two checkpoints, and the exports that they name as the best."""
    checkpoints, exports = folder.checkpoints, folder.exports
    for step in saved_steps(checkpoints)[:-NUM_KEPT]:
        remove_folder(step_folder(checkpoints, step))
    best = {read_state(step_folder(checkpoints, step)).best_step for step in saved_steps(checkpoints)}
    for step in set(saved_steps(exports)) - best:
        remove_folder(step_folder(exports, step))


@contextmanager
def _shared_folder(folder: Path, process: Process) -> Iterator[Path]:
    """Like `atomic_folder`, but filled by all processes of a run, which share the disk."""
    if process.is_first:
        with atomic_folder(folder) as part:
            process.wait_for_all()
            yield part
            process.wait_for_all()
    else:
        process.wait_for_all()
        yield unfinished_folder(folder)
        process.wait_for_all()
    process.wait_for_all()  # until the folder has its name


def export_weights(session: Session, folder: Path, *, card: ModelCard | None = None) -> None:
    """Write the current weights as a model folder, and load it again. Every process must call this.

    Raises:
        QuorumError: the folder cannot be loaded, or has another model.
    """
    recipe, dtype = session.recipe, DTYPES[session.settings.save_precision or "fp32"]
    has_adapters = recipe.lora is not None
    weights = session.engine.weights(torch.float32 if has_adapters else dtype, only_trained=has_adapters)
    if session.process.is_first:
        with atomic_folder(folder) as part:
            if session.save_adapters is not None:
                session.save_adapters(weights, part)
            elif has_adapters:
                save_merged(recipe, weights, session.tokenizer, part, dtype=dtype)
            else:
                save_model(session.base, weights, session.tokenizer, part, dtype=dtype)
            del weights
            if session.save_adapters is None:
                check_export(part, _probe(session), is_rounded=torch.bfloat16 in (dtype, session.dtype))
            if card is not None:
                write_card(card, part)
    session.process.wait_for_all()


def _probe(session: Session) -> torch.Tensor | None:
    """What the model in training predicts. None under ZeRO-3, where one process cannot run it alone."""
    if session.is_sharded:
        return None
    was_training = session.base.training
    try:
        with session.autocast():
            return probe_logprobs(session.base.train(False), session.tokenizer)
    finally:
        session.base.train(was_training)


def write_model(session: Session, state: TrainingState, card: ModelCard) -> None:
    """Write the finished model: the weights with the best validation result, or the last ones without validation."""
    if state.best_step is None:
        export_weights(session, session.folder.model, card=card)
        return
    if session.process.is_first:
        with atomic_folder(session.folder.model) as part:
            shutil.copytree(step_folder(session.folder.exports, state.best_step), part, dirs_exist_ok=True)
            write_card(card, part)
    session.process.wait_for_all()


def make_card(
    recipe: TrainingRecipe,
    state: TrainingState,
    *,
    kind: Literal["generator", "evaluator"],
    figures: Mapping[str, Any],
    **fields: Any,
) -> ModelCard:
    """The card of a trained model. Figures without a value are left out."""
    figures = {"num_steps": state.step, "num_tokens": state.num_tokens, "best_step": state.best_step, **figures}
    return ModelCard(
        kind=kind,
        demonstration=recipe.demonstration,
        recipe=resolved(recipe),
        figures={name: value for name, value in figures.items() if value is not None},
        **fields,
    )
