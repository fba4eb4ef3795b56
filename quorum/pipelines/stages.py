"""Stages: pieces of long work whose results are kept and reused.

Each stage has a folder named after a hash of its settings and inputs. If they are unchanged, the result is reused;
otherwise the stage runs in a new folder, and so do the stages that depend on its result. Old folders stay, so returning
to old settings costs nothing.

Stages that use a model start processes of their own; see `quorum.pipelines.model_stages`. Under torchrun, every process
goes through the same stages. All of them take part in a training; for everything else, the others wait for the first
process. All of them need to see the same disk.
"""

import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from pydantic import BaseModel

from quorum.config import write_recipe
from quorum.errors import InputError
from quorum.models.memory import return_memory
from quorum.models.model_folder import content_digest
from quorum.runs.gpus import check_gpus
from quorum.runs.ranks import is_first, wait_for_all
from quorum.runs.resuming import damaged, differences, json_hash, locked, read_record, write_record
from quorum.samples.write import remove_folder, remove_unfinished

RECORD = "stage.json"  # written last: a stage without it is not finished
INPUT = "input:"  # a setting `input:NAME` is replaced by the path of the input NAME
_HASH_DIGITS = 12
_MAX_REASONS = 3

Settings = dict[str, Any]


@dataclass(frozen=True, kw_only=True)
class Stage:
    """A piece of work with one result.

    Attributes:
        name: unique among the stages, without slashes.
        settings: JSON values. Together with the contents of the inputs, they must determine the result.
        inputs: files, folders or earlier stages by name.
        work: called with the settings and the stage's folder. It writes the result completely or not at all, and
            resumes when called again after a crash.
        output: name of the resulting file or folder.
        uses_all_processes: whether every process of the run does the work together, or only the first one.
        neutral: dotted names of settings that do not change the result, such as those that only save memory. A stage
            that differs only in these is reused or resumed.
    """

    name: str
    settings: Settings
    inputs: "Mapping[str, Path | Stage]"
    work: Callable[[Settings, Path], object]
    output: str
    uses_all_processes: bool = False
    neutral: Collection[str] = ()


@dataclass(frozen=True, slots=True)
class StageResult:
    """The result of a finished stage.

    Attributes:
        output: the resulting file or folder.
        digest: hash of the result.
        took_s: duration in seconds, not counting interrupted attempts.
        settings, inputs: what it was made from; inputs as hashes.
    """

    output: Path
    digest: str
    took_s: float
    settings: Settings
    inputs: dict[str, str]


def stages_for(targets: Iterable[Stage], *, known: Collection[str] = ()) -> list[Stage]:
    """All stages that the targets need, and the targets themselves, each after its inputs.

    Args:
        known: names of stages to leave out.
    """
    needed: dict[str, Stage] = {}

    def visit(stage: Stage) -> None:
        if stage.name not in needed and stage.name not in known:
            for source in stage.inputs.values():
                if isinstance(source, Stage):
                    visit(source)
            needed[stage.name] = stage

    for target in targets:
        visit(target)
    return list(needed.values())


def input_settings(inputs: Iterable[str]) -> Settings:
    """Settings that pass the path of each input under its name."""
    return {name: f"{INPUT}{name}" for name in inputs}


def run_stages(
    stages: Sequence[Stage],
    folder: Path,
    *,
    say: Callable[[str], None],
    overwrite: bool = False,
    before: Mapping[str, StageResult] | None = None,
    on_result: Callable[[str, StageResult], None] | None = None,
) -> dict[str, StageResult]:
    """Run the stages that are not finished yet.

    Args:
        stages: each after the stages that it uses as inputs.
        folder: holds the folders of all stages. Only one process can use it at a time.
        say: receives a message about each stage.
        overwrite: delete all finished stages first.
        before: results of earlier calls, which the stages may use as inputs.
        on_result: called in the first process with the name and result of each stage, before the next one starts.

    Returns:
        The results by stage name, including those in `before`.

    Raises:
        InputError: an input is missing, or another process uses the folder. Errors of the stages are not caught.
    """
    done = dict(before or {})
    with _locked(folder):
        if is_first():
            remove_unfinished(folder)
            for path in folder.iterdir() if overwrite else ():
                if path.is_dir():
                    remove_folder(path)
        for number, stage in enumerate(stages, 1):
            wait_for_all()  # until the results of the previous stage are on disk
            paths, digests = {}, {}
            for name, source in stage.inputs.items():
                if isinstance(source, Stage):
                    paths[name], digests[name] = done[source.name].output, done[source.name].digest
                else:
                    paths[name], digests[name] = source, content_digest(source)
            place = _place(stage, digests, folder)
            finished = _read(stage, place)
            if is_first():
                status = "reused" if finished is not None else f"running, {_reason(stage, digests, place)}"
                say(f"[{number}/{len(stages)}] {stage.name}: {status}")
            wait_for_all()  # until every process knows whether the stage has to run
            done[stage.name] = finished or _run(stage, paths, digests, place)
            if on_result is not None and is_first():
                on_result(stage.name, done[stage.name])
        wait_for_all()
    return done


def stage_hash(stage: Stage, digests: Mapping[str, str]) -> str:
    """The hash in the name of a stage's folder."""
    return json_hash([stage.name, stage.settings, dict(digests)])[:_HASH_DIGITS]


def _place(stage: Stage, digests: Mapping[str, str], folder: Path) -> Path:
    """The stage's folder: that of its hash, or an existing one that differs only in neutral settings."""
    own = folder / f"{stage.name}-{stage_hash(stage, digests)}"
    for other in [] if own.exists() or not stage.neutral else _folders(stage, folder):
        settings = read_record(_first_settings(other)) or (read_record(other / RECORD) or {}).get("settings", {})
        is_alike = not differences(_without(settings, stage.neutral), _without(stage.settings, stage.neutral))
        if is_alike and other.name.endswith(stage_hash(replace(stage, settings=settings), digests)):
            return other
    return own


def _first_settings(place: Path) -> Path:
    """The file with the settings that gave a stage's folder its name."""
    return place.with_name(f".{place.name}.json")


def _folders(stage: Stage, folder: Path) -> list[Path]:
    """The folders of a stage with any settings and inputs."""
    return sorted(folder.glob(f"{stage.name}-{'?' * _HASH_DIGITS}"))


def _without(settings: Settings, names: Collection[str], place: str = "") -> Settings:
    """The settings without those that have these dotted names."""
    return {
        key: _without(value, names, f"{place}{key}.") if isinstance(value, dict) else value
        for key, value in settings.items()
        if f"{place}{key}" not in names
    }


def _run(stage: Stage, paths: Mapping[str, Path], digests: dict[str, str], place: Path) -> StageResult:
    start = time.monotonic()
    place.mkdir(parents=True, exist_ok=True)
    if is_first() and stage.neutral and place.name.endswith(stage_hash(stage, digests)):
        write_record(_first_settings(place), stage.settings)
    if is_first() or stage.uses_all_processes:
        stage.work(_with_paths(stage.settings, paths), place)
        return_memory()
    if not is_first():
        wait_for_all()
        result = _read(stage, place)
        assert result is not None, f"{place}: the first process has written this folder on another disk"
        return result
    took_s = round(time.monotonic() - start, 1)
    result = StageResult(place / stage.output, content_digest(place / stage.output), took_s, stage.settings, digests)
    write_record(place / RECORD, {"name": stage.name, **{k: v for k, v in asdict(result).items() if k != "output"}})
    wait_for_all()
    return result


def _read(stage: Stage, place: Path) -> StageResult | None:
    """The result of a stage, or None if it is not finished."""
    record = read_record(place / RECORD)
    if record is None:
        return None
    try:
        result = StageResult(output=place / stage.output, **{k: v for k, v in record.items() if k != "name"})
    except TypeError as error:
        raise damaged(place / RECORD, error) from error
    return result if result.output.exists() else None


def _reason(stage: Stage, digests: Mapping[str, str], place: Path) -> str:
    """Why a stage has to run."""
    if (place / RECORD).exists():
        return "its result is missing"
    if place.exists():
        return "resuming"
    earlier = [_read(stage, path) for path in _folders(stage, place.parent)]
    changes = [
        differences(result.settings, stage.settings)
        + [f"input {name}" for name, digest in digests.items() if result.inputs.get(name) != digest]
        for result in earlier
        if result is not None
    ]
    if not changes:
        return "first time"
    fewest = min(changes, key=len)
    return "changed " + "; ".join(fewest[:_MAX_REASONS]) + (", ..." if len(fewest) > _MAX_REASONS else "")


def _with_paths(value: Any, paths: Mapping[str, Path]) -> Any:
    """The settings with `input:NAME` replaced by paths."""
    if isinstance(value, dict):
        return {key: _with_paths(part, paths) for key, part in value.items()}
    if isinstance(value, list):
        return [_with_paths(part, paths) for part in value]
    if isinstance(value, str) and value.startswith(INPUT) and (name := value.removeprefix(INPUT)) in paths:
        return str(paths[name])
    return value


def _locked(folder: Path) -> AbstractContextManager[None]:
    """Keep other runs out of a folder. Of several processes of one run, the first does it."""
    return locked(folder) if is_first() else nullcontext()


def start_pipeline(recipe: BaseModel, folder: Path, *, results: Iterable[str] = ()) -> Path:
    """Write a pipeline's recipe into its folder, and return the folder for its stages.

    Args:
        results: names of the files and folders that the pipeline will write there.

    Raises:
        InputError: the folder has files that the run would replace or is in use, or the GPUs are unusable.
    """
    check_gpus()
    stages = folder / "stages"
    taken = [name for name in ("recipe.yaml", *results) if (folder / name).exists()]
    if taken and not stages.exists():
        raise InputError(f"{folder} contains another kind of run, or your own {taken[0]}. Choose an empty folder.")
    with _locked(stages):  # keeps the recipe of a run that is using the folder
        if is_first():
            write_recipe(recipe, folder / "recipe.yaml")
    return stages


# The settings that are part of a stage's name even at their defaults; others count only if they differ. This is the
# format of stored runs, so never change it: an interrupted stage may have no other record than the name of its folder.
ALWAYS_HASHED = {
    "BackTranslationSection": "agreement max_tokens num_samples per_problem solutions temperature writer",
    "EvaluatorDataSection": "limit max_candidates pairs paths references",
    "EvaluatorRecipe": "batch data demonstration disjoint_from length lora loss model optimizer run seed validation",
    "KeepSection": "choose distinct evaluator per_problem seed thresholds weight_temperature",
    "LengthSection": "max_tokens skip_too_long",
    "LoraSection": "alpha dropout rank target_modules",
    "LossSection": "cross_entropy listwise margin mle mle_on sequence_contrastive steps weight_by_count",
    "MergedBatchSection": "merge micro_tokens tokens",
    "ModelSection": "architecture attention config from_ hidden_size intermediate_size max_position_embeddings "
    "num_heads num_layers",
    "OptimizerSection": "betas clip eps final_lr_share lr schedule warmup_steps weight_decay",
    "PackedBatchSection": "micro_tokens packing tokens",
    "RankingSection": "every limit paths patience",
    "RoundSamplesSection": "chat examples max_tokens num_samples problems_per_call prompt seed system temperature "
    "top_k top_p",
    "RunSection": "checkpoint_every deepspeed epochs gradient_checkpointing log_every max_steps precision "
    "save_precision",
    "SamplesSection": "chat examples limit max_tokens num_samples problems prompt seed system temperature top_k top_p",
    "SourceSection": "fields limit path prompt weight",
    "SsftRecipe": "batch chat data demonstration disjoint_from examples length lora model optimizer prompt "
    "run seed tokenizer validation",
    "TokenizerSection": "from_ vocab_size",
    "TrialsSection": "by most_samples num_correct",
    "ValidationSection": "every limit max_tokens path patience",
}


def stage_settings(section: BaseModel, *, exclude: Collection[str] = ()) -> dict[str, Any]:
    """The settings of a recipe's section for a stage, by the names that recipes use; paths stay paths."""
    hashed = ALWAYS_HASHED.get(type(section).__name__, "").split()
    return {
        field.alias or name: _plain(value)
        for name, field in type(section).model_fields.items()
        if name not in exclude and ((value := getattr(section, name)) != field.get_default() or name in hashed)
    }


def _plain(value: Any) -> Any:
    if isinstance(value, BaseModel):
        return stage_settings(value)
    if isinstance(value, list | tuple):
        return type(value)(map(_plain, value))
    return {name: _plain(part) for name, part in value.items()} if isinstance(value, dict) else value


def json_settings(section: BaseModel, *, exclude: Collection[str] = ()) -> dict[str, Any]:
    """The settings of a section without subsections, as JSON values, with paths as text."""
    counted = stage_settings(section, exclude=exclude)
    return {name: value for name, value in section.model_dump(mode="json").items() if name in counted}
