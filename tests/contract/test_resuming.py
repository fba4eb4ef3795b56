"""Long work of every kind resumes after a crash at any moment, and also if an older version began it."""

import itertools
import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from torch import nn

from quorum.config import Section
from quorum.errors import InputError
from quorum.pipelines.stages import RECORD, Settings, Stage, run_stages, stage_settings
from quorum.runs.batches import make_rows
from quorum.samples import Row
from quorum.samples.write import atomic_file, atomic_folder
from quorum.training.engine import PlainEngine
from quorum.training.run_folder import RunFolder, open_run
from quorum.training.session import Session, load_checkpoint, save_checkpoint
from quorum.training.settings import OptimizerSection, RunSection

pytestmark = pytest.mark.slow


class OlderRecipe(Section):
    size: int = 1


class Recipe(OlderRecipe):
    later: int = 5


class Job:
    """Some work in a folder.

    Args:
        fails_at: number of the piece of work that fails.
    """

    def __init__(self, recipe: OlderRecipe, *, overwrite: bool = False, fails_at: int = 0) -> None:
        self.recipe, self.overwrite = recipe, overwrite
        self.said: list[str] = []
        self._pieces_left = fails_at

    def work(self) -> None:
        """Called before each piece of work."""
        self._pieces_left -= 1
        if self._pieces_left == 0:
            raise RuntimeError("out of luck")


def shards(folder: Path, job: Job) -> None:
    """A file of rows, made in batches of two."""

    def make(numbers: list[int], *, journal: Any) -> list[Row]:
        rows = {row.id: row for row in journal.rows()}
        for name in map(str, numbers):
            if name not in rows:
                job.work()
                rows[name] = Row(id=name, sample=0, generation=f"size {job.recipe.size}")
                journal.add(rows[name])
        return [rows[name] for name in map(str, numbers)]

    make_rows(
        folder / "rows.jsonl",
        range(4),
        make,
        keeps_rows=True,
        keys=lambda number: [(str(number), 0)],
        per_batch=2,
        settings=job.recipe.model_dump(),
        defaults=type(job.recipe)().model_dump(),
        on_row=lambda row: None,
        overwrite=job.overwrite,
    )


def training(folder: Path, job: Job) -> None:
    """A run with a checkpoint after each of its steps."""
    run = RunFolder(folder / "run")
    with open_run(run, job.recipe, overwrite=job.overwrite) as process:
        if run.model.exists():
            return
        layer: Any = nn.Linear(1, 1, bias=False)
        engine = PlainEngine(layer, OptimizerSection())
        session = Session(
            job.recipe, run, process, RunSection(max_steps=4), None, tokenizer=layer, base=layer, engine=engine
        )
        state = load_checkpoint(session)
        while state.step < 4:
            job.work()
            nn.init.constant_(layer.weight, job.recipe.size)
            state = state.after_step(loss=1.0, num_tokens=1)
            save_checkpoint(session, state)
        with atomic_folder(run.model) as part:
            engine.save(part)
            (part / "state").write_text(str(state))


def stages(folder: Path, job: Job) -> None:
    """A chain of stages. Each makes a file and a folder from the result of the one before."""

    def work(settings: Settings, place: Path) -> None:
        job.work()
        with atomic_file(place / "text") as file:
            file.write(json.dumps(settings["size"]).encode())
        with atomic_folder(place / "result") as part:
            for name in ("a", "b"):
                (part / name).write_text(settings["before"])

    before: dict[str, Path | Stage] = {}
    chain = []
    for number in range(4):
        settings = {"size": job.recipe.size, "before": "", **stage_settings(job.recipe)}
        before = {"before": Stage(name=f"{number}", settings=settings, inputs=before, work=work, output="result")}
        chain += before.values()
    run_stages(chain, folder / "stages", say=job.said.append, overwrite=job.overwrite)  # type: ignore[arg-type]


KINDS: dict[str, Callable[[Path, Job], None]] = {"shards": shards, "training": training, "stages": stages}


def files(folder: Path) -> dict[str, str]:
    """All files and folders, without how long a stage took."""
    found = {}
    for path in folder.rglob("*"):
        text = path.read_bytes().decode("latin-1") if path.is_file() else "a folder"
        found[str(path.relative_to(folder))] = text if path.name != RECORD else text.partition('"took_s"')[0]
    return found


# Audit events of everything that changes a disk, apart from writing to open files
CHANGES = {"open", "os.mkdir", "os.remove", "os.rename", "os.rmdir", "os.truncate"}


def exit_code(kind: str, folder: Path, job: Job, *, killed_at: int) -> int:
    """Do the work in a process that kills itself before the given change of the disk."""
    if (pid := os.fork()) != 0:
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    changes = itertools.count(1)

    def watch(event: str, args: tuple[Any, ...]) -> None:
        only_reads = event == "open" and not (args[2] or 0) & (os.O_WRONLY | os.O_RDWR)
        if event in CHANGES and not only_reads and next(changes) == killed_at:
            os.kill(os.getpid(), signal.SIGKILL)

    try:
        sys.addaudithook(watch)
        KINDS[kind](folder, job)
        os._exit(0)
    finally:
        os._exit(1)


def check_kills(kind: str, folder: Path, *, overwrite: bool) -> int:
    """Kill the work at every moment, each time in a new folder, and check that the next run ends as if nothing was.

    Args:
        overwrite: the killed run replaces the result of other settings. The next one has the old or the new settings.

    Returns:
        The number of moments.
    """
    run, old, new = KINDS[kind], Recipe(size=2), Recipe()
    whole = {}
    for recipe in (old, new):
        run(folder / f"{kind} {overwrite} {recipe.size}", Job(recipe))
        whole[recipe.size] = files(folder / f"{kind} {overwrite} {recipe.size}")
    for moment in itertools.count(1):
        place, again = folder / f"{kind} {overwrite} killed {moment}", old if overwrite and moment % 2 else new
        if overwrite:
            run(place, Job(old))
        code = exit_code(kind, place, Job(new, overwrite=overwrite), killed_at=moment)
        if code == 0:
            return moment - 1
        assert code == -signal.SIGKILL
        try:
            run(place, Job(again))
        except InputError:
            if not overwrite:
                raise
            run(place, Job(again, overwrite=True))  # the folder has the result of the other settings
        left = files(place)
        if kind == "stages":  # those of other settings stay, finished or not
            left = {
                path: text for path, text in left.items() if path in whole[again.size] or path.startswith("stages/.")
            }
        assert left == whole[again.size], f"{kind} killed at moment {moment}"
    raise AssertionError


def test_a_run_killed_at_any_moment_leaves_nothing_that_the_next_one_does_not_use_or_remove(tmp_path: Path) -> None:
    """In a process without threads, since it forks. A kill loses nothing that was written, so no file is synced."""
    calls = [
        f"check_kills({kind!r}, Path.cwd(), overwrite={overwrite})" for kind in KINDS for overwrite in (False, True)
    ]
    program = f"from tests.contract.test_resuming import *; os.fsync = lambda _: None; print({', '.join(calls)})"
    environment = {**os.environ, "PYTHONPATH": str(Path(__file__).parents[2]), "OMP_NUM_THREADS": "1"}
    command = [sys.executable, "-c", program]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert min(map(int, done.stdout.split())) > 20


@pytest.fixture
def unfinished(kind: str, tmp_path: Path) -> Path:
    """The folder of work that an older version began, with one of four pieces missing."""
    with pytest.raises(RuntimeError, match="out of luck"):
        KINDS[kind](tmp_path, Job(OlderRecipe(), fails_at=4))
    return tmp_path


@pytest.mark.parametrize("kind", KINDS)
def test_a_new_setting_with_its_default_does_not_stop_an_old_run(kind: str, unfinished: Path) -> None:
    with pytest.raises(RuntimeError, match="out of luck"):
        KINDS[kind](unfinished, Job(Recipe(), fails_at=1))
    KINDS[kind](unfinished, Job(Recipe(), fails_at=2))


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(("change", "named"), [({"size": 2}, r"size:? 1\b.*now 2"), ({"later": 0}, r"later:? .*now 0")])
def test_a_changed_setting_names_itself(kind: str, unfinished: Path, change: dict[str, int], named: str) -> None:
    job = Job(Recipe(**change))
    if kind == "stages":  # run again with new settings
        KINDS[kind](unfinished, job)
        assert re.search(named, job.said[0])
        return
    with pytest.raises(InputError, match=named):
        KINDS[kind](unfinished, job)
