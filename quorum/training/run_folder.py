"""The folder of a training run, with its checkpoints and metrics. Folders appear complete or not at all.

recipe.yaml     all settings of the run
data.json       hashes of the files that the recipe names
checkpoints/    the last two checkpoints
exports/        the model with the best validation result so far
tokenizer/      the tokenizer, if the run trains one
metrics.jsonl   training metrics
tensorboard/    the same metrics for TensorBoard
model/          the finished model

Self-sampling also writes buffers.jsonl, evaluations/ and report/.
"""

import contextlib
import hashlib
import json
import math
import os
import sys
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from types import TracebackType
from typing import Any, Self

import torch
from pydantic import BaseModel, ConfigDict
from torch.utils.tensorboard import SummaryWriter
from tqdm import tqdm
from transformers.utils import logging

from quorum.config import load_recipe, resolved, write_recipe
from quorum.errors import InputError, QuorumError
from quorum.models.model_folder import CARD, content_digest
from quorum.runs.resuming import LOCK, differences, locked, read_record, write_record
from quorum.samples.formats.sources import data_files
from quorum.samples.write import atomic_file, remove_folder, remove_unfinished
from quorum.training.processes import Process, noting_failure, this_process
from quorum.training.settings import MEMORY_SETTINGS, TrainingRecipe

NUM_KEPT = 2
_PREFIX, _STATE = "step-", "state.json"


class TrainingState(BaseModel):
    """The progress of a run. The data order and all randomness follow from the seed and the step.

    Attributes:
        step: number of finished steps.
        num_tokens: tokens processed so far, without padding.
        best_step: the step with the best validation result so far.
        best_accuracy: the validation result of that step.
        num_worse: number of validations since the last improvement.
        awaits_validation: this step is to be validated, which happens after its checkpoint is written.
    """

    model_config = ConfigDict(extra="forbid", frozen=True)

    step: int = 0
    num_tokens: int = 0
    best_step: int | None = None
    best_accuracy: float | None = None
    num_worse: int = 0
    awaits_validation: bool = False

    def after_step(self, *, loss: float, num_tokens: int) -> Self:
        """The state after one more step.

        Raises:
            QuorumError: the loss is infinite or NaN, so the weights are not worth saving.
        """
        if not math.isfinite(loss):
            raise QuorumError(f"step {self.step + 1:,}: the loss is {loss}. Lower optimizer.lr.")
        return self.model_copy(update={"step": self.step + 1, "num_tokens": self.num_tokens + num_tokens})

    def after_validation(self, accuracy: float) -> Self:
        """The state after a validation. A tie makes the later step the best one, but does not count as improvement."""
        best = -1.0 if self.best_accuracy is None else self.best_accuracy
        num_worse = 0 if accuracy > best else self.num_worse + 1
        new_best = {} if accuracy < best else {"best_step": self.step, "best_accuracy": accuracy}
        return self.model_copy(update={**new_best, "num_worse": num_worse, "awaits_validation": False})


def step_folder(parent: Path, step: int) -> Path:
    """The folder for the checkpoint or export after `step` steps."""
    return parent / f"{_PREFIX}{step:08d}"


def saved_steps(parent: Path) -> list[int]:
    """The steps that have a complete folder, in order."""
    names = (path.name.removeprefix(_PREFIX) for path in parent.glob(f"{_PREFIX}*") if path.is_dir())
    return sorted(int(name) for name in names if name.isdecimal())


def write_state(state: TrainingState, folder: Path) -> None:
    with atomic_file(folder / _STATE) as file:
        file.write(state.model_dump_json(indent=1).encode() + b"\n")


def read_state(folder: Path) -> TrainingState:
    return TrainingState.model_validate_json((folder / _STATE).read_bytes())


def seed_step(*, seed: int, step: int, rank: int) -> None:
    """Seed the randomness of a step, such as dropout, so that a resumed run repeats it."""
    key = hashlib.blake2b(f"{seed}/{step}/{rank}".encode(), digest_size=8).digest()
    torch.manual_seed(int.from_bytes(key) >> 1)


class RunFolder:
    """The paths inside a run's folder."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.recipe = path / "recipe.yaml"
        self.data = path / "data.json"
        self.checkpoints = path / "checkpoints"
        self.exports = path / "exports"
        self.tokenizer = path / "tokenizer"
        self.metrics = path / "metrics.jsonl"
        self.tensorboard = path / "tensorboard"
        self.model = path / "model"
        self.buffers = path / "buffers.jsonl"
        self.evaluations = path / "evaluations"
        self.report = path / "report"
        self.states = path / "states"


def run_training[Recipe: BaseModel, Run](
    recipe: Recipe,
    folder: Path,
    *,
    prepare: Callable[[Recipe, RunFolder, Process], Run],
    loop: Callable[[Run], None],
    overwrite: bool,
) -> Path:
    """Train a model, or resume an interrupted run from its last checkpoint.

    Args:
        folder: where the run writes everything. Under torchrun, all processes must share it.
        prepare, loop: the trainer's own. Neither is called if the model exists already.
        overwrite: delete the results of an earlier run and start again.

    Returns:
        The model folder.

    Raises:
        InputError: the recipe, the data or the folder is invalid.
        QuorumError: the loss diverged, or the disk is too small or cannot be written.
    """
    run_folder = RunFolder(folder)
    with open_run(run_folder, recipe, overwrite=overwrite) as process:
        if not run_folder.model.exists():
            loop(prepare(recipe, run_folder, process))
    return run_folder.model


@contextlib.contextmanager
def open_run(folder: RunFolder, recipe: BaseModel, *, overwrite: bool) -> Iterator[Process]:
    """Start or resume a run, and lock its folder until the run ends.

    The first process checks the folder and writes the recipe; the others wait for it.

    Args:
        recipe: must equal the recipe that an interrupted run was started with, unless that has no checkpoint yet.
            Settings that only change memory and speed may differ.
        overwrite: delete the results of an earlier run first.

    Yields:
        This process. If the finished model already exists, a message says so and there is nothing left to do.

    Raises:
        InputError: the folder holds other files or a run with other settings or data, or another process is using it.
    """
    logging.disable_progress_bar()  # type: ignore[no-untyped-call]  # for reading and writing weights
    process = this_process()
    with noting_failure(process), contextlib.ExitStack() as stack:
        if process.is_first:
            if folder.path.exists() and not folder.path.is_dir():
                raise InputError(f"{folder.path} is a file. Choose a folder for the run.")
            stack.enter_context(locked(folder.path))
            _check_content(folder, recipe)
            for path in (folder.path, folder.checkpoints, folder.exports):
                remove_unfinished(path)
            if overwrite or not (folder.checkpoints.exists() or folder.model.exists()):
                _remove_run(folder)  # without a checkpoint there is nothing to resume
            if folder.recipe.exists():
                _check_recipe(folder, recipe)
                _check_data(folder, recipe)
            else:
                write_recipe(_with_precision(recipe, process), folder.recipe)
                write_record(folder.data, _data_hashes(recipe.model_dump()), ensure_ascii=True)
        process.wait_for_all()
        if folder.model.exists():
            process.say(f"{folder.model} already exists. Use --overwrite to train it again.")
        started_with = _recipe_of(folder, recipe).get("run", {}) if folder.checkpoints.exists() else {}
        yield replace(process, precision=started_with.get("precision") or process.precision)


def _with_precision(recipe: BaseModel, process: Process) -> BaseModel:
    """The recipe with the precision that the run starts in, which it keeps when it resumes."""
    run = getattr(recipe, "run", None)
    if run is None or run.precision is not None:
        return recipe
    return recipe.model_copy(update={"run": run.model_copy(update={"precision": process.precision})})


def _remove_run(folder: RunFolder) -> None:
    """Delete everything that a run has made. If this is interrupted, what is left is still a run that can resume."""
    folders = (folder.model, folder.checkpoints, folder.exports, folder.tokenizer, folder.tensorboard)
    results = (*folders, folder.metrics, folder.buffers, folder.evaluations, folder.report, folder.data)
    for path in (*results, folder.recipe):  # the recipe goes last: without it, the folder is not recognized as a run
        if path.is_dir():
            remove_folder(path)
        else:
            path.unlink(missing_ok=True)


def remove_checkpoints(folder: RunFolder) -> None:
    """Free the disk space of a finished run, which only needs its model."""
    for path in (folder.checkpoints, folder.exports):
        if folder.model.exists() and path.exists():
            remove_folder(path)


def _check_content(folder: RunFolder, recipe: BaseModel) -> None:
    ours = (LOCK, f".{folder.recipe.name}.")  # the second is the start of a half-written recipe's name
    if not _is_run(folder, recipe) and any(not path.name.startswith(ours) for path in folder.path.iterdir()):
        raise InputError(
            f"{folder.path} contains other files. Choose an empty folder, or the folder of a run to resume."
        )


def _is_run(folder: RunFolder, recipe: BaseModel) -> bool:
    """A `recipe.yaml` alone does not tell, since it may be the user's. A run writes one with every setting."""
    if not folder.recipe.is_file():
        return False
    if folder.checkpoints.exists() or (folder.model / CARD).exists():
        return True
    keys = {line.partition(b":")[0] for line in folder.recipe.read_bytes().splitlines()}
    return keys >= {name.encode() for name in type(recipe).model_fields if name in TrainingRecipe.model_fields}


def _recipe_of(folder: RunFolder, recipe: BaseModel) -> dict[str, Any]:
    """The settings that the run was started with."""
    return resolved(load_recipe(type(recipe), folder.recipe))


def _check_recipe(folder: RunFolder, recipe: BaseModel) -> None:
    old, new = _recipe_of(folder, recipe), resolved(recipe)
    run = getattr(recipe, "run", None)
    unset = [f"run.{name}" for name in ("precision", "save_precision") if getattr(run, name, None) is None]
    changed = differences(*(_located(_without(each, [*MEMORY_SETTINGS, *unset])) for each in (old, new)))
    if changed:
        raise InputError(
            f"{folder.path}: the run in this folder has other settings ({'; '.join(changed[:5])}). Restore them to "
            "resume it, choose another folder, or use --overwrite to start again."
        )


def _without(settings: dict[str, Any], names: Sequence[str]) -> dict[str, Any]:
    """The settings without some, and without those of ZeRO that leave its checkpoints as they are."""
    for section, key in (name.split(".") for name in names):
        if isinstance(settings.get(section), dict):
            settings[section].pop(key, None)
    config = settings.get("run", {}).get("deepspeed")
    if isinstance(config, dict) and isinstance(config.get("zero_optimization"), dict):
        config["zero_optimization"] = {key: config["zero_optimization"].get(key) for key in ("stage", "sub_group_size")}
    return settings


def _check_data(folder: RunFolder, recipe: BaseModel) -> None:
    old = read_record(folder.data) or {}
    for path, hashes in _data_hashes(recipe.model_dump()).items():
        if old.get(path, hashes) != hashes:
            raise InputError(
                f"{path} has changed since the run in {folder.path} started. Restore it to resume the run, choose "
                "another folder, or use --overwrite to start again."
            )


def _data_hashes(settings: Any) -> dict[str, list[str]]:
    """The hashes of the files that each path in a recipe stands for. Missing paths are reported when they are read."""
    if isinstance(settings, Path):
        files = data_files([settings]) if settings.exists() else []
        return {os.path.realpath(settings): [content_digest(file) for file in files]}
    if isinstance(settings, dict):
        settings = list(settings.values())
    values = settings if isinstance(settings, list | tuple) else ()
    return {path: hashes for value in values for path, hashes in _data_hashes(value).items()}


def _located(settings: Any) -> Any:
    """The settings with one spelling for each existing file and folder."""
    if isinstance(settings, dict):
        return {name: _located(value) for name, value in settings.items()}
    if isinstance(settings, list):
        return [_located(value) for value in settings]
    return os.path.realpath(settings) if isinstance(settings, str) and os.path.exists(settings) else settings


_SECONDS_PER_LINE = 10.0
_RECENT_STEPS = 100  # the throughput is a mean over these


class TrainingLog:
    """Writes the metrics of a run and shows its progress, from the first process only.

    Args:
        first_step: number of steps that earlier processes finished. Later metrics are dropped, because a resumed run
            takes those steps again.
        num_steps: number of steps in the whole run.
    """

    def __init__(self, folder: RunFolder, process: Process, *, first_step: int, num_steps: int) -> None:
        self._folder, self._process = folder, process
        self._first_step, self._num_steps = first_step, num_steps
        self._recent = deque([(time.monotonic(), 0)], maxlen=_RECENT_STEPS)
        self._last_line = time.monotonic()
        self._written: set[tuple[int, frozenset[str]]] = set()  # of the lines that an earlier process wrote
        self._bar = None
        if process.is_first and sys.stderr.isatty():
            self._bar = tqdm(total=num_steps, initial=first_step, unit="step", file=sys.stderr, desc="training")

    def __enter__(self) -> Self:
        if self._first_step:
            self._process.say(f"resuming after step {self._first_step:,} of {self._num_steps:,}")
        if self._process.is_first:
            self._drop_later_lines()
            self._file = self._folder.metrics.open("a", encoding="utf-8")
            self._events = SummaryWriter(str(self._folder.tensorboard), purge_step=self._first_step + 1)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._process.is_first:
            self._file.close()
            self._events.close()
        if self._bar is not None:
            self._bar.close()

    def write(self, step: int, values: dict[str, float]) -> None:
        """Store metrics of a step, unless an interrupted run already has."""
        if self._process.is_first and (step, frozenset({"step", *values})) not in self._written:
            self._file.write(json.dumps({"step": step, **values}) + "\n")
            self._file.flush()
            for name, value in values.items():
                self._events.add_scalar(name, value, step)

    def show(self, step: int, *, loss: float, num_tokens: int) -> float:
        """Show the progress after a step that processed `num_tokens` tokens; return the recent tokens per second."""
        start, tokens_before = self._recent[0]
        now, tokens_now = time.monotonic(), self._recent[-1][1] + num_tokens
        step_s = (now - start) / len(self._recent)
        rate = (tokens_now - tokens_before) / max(1e-9, now - start)
        self._recent.append((now, tokens_now))
        text = f"loss {loss:.4f}  {rate:,.0f} tokens/s"
        if self._bar is not None:
            self._bar.set_postfix_str(text, refresh=False)
            self._bar.update(step - self._bar.n)
        elif now - self._last_line >= _SECONDS_PER_LINE or step == self._num_steps:
            self._last_line = now
            left = tqdm.format_interval(step_s * (self._num_steps - step))
            self._process.say(f"step {step:,}/{self._num_steps:,}  {text}  {left} left")
        return rate

    def say(self, text: str) -> None:
        """Print a message without breaking the progress bar."""
        if self._bar is not None:
            self._bar.write(text, file=sys.stderr)
        else:
            self._process.say(text)

    def _drop_later_lines(self) -> None:
        """Drop lines of steps that will be taken again, and an incomplete last line."""
        if not self._folder.metrics.exists():
            return
        kept = []
        for line in self._folder.metrics.read_bytes().splitlines(keepends=True):
            try:
                if line.endswith(b"\n") and (values := json.loads(line))["step"] <= self._first_step:
                    kept.append(line)
                    self._written.add((values["step"], frozenset(values)))
            except ValueError, KeyError, TypeError:
                continue
        with atomic_file(self._folder.metrics) as file:
            file.writelines(kept)
