"""Stages: what runs, what is reused, and resuming after a crash."""

import fcntl
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from quorum.errors import InputError
from quorum.pipelines.stages import RECORD, Settings, Stage, run_stages, stages_for
from tests.forks import python


class Work:
    """Writes the settings and the input's text; remembers each call."""

    def __init__(self) -> None:
        self.calls: list[str] = []
        self.fails_at: str | None = None

    def stage(self, name: str, before: Path | Stage, **settings: Any) -> Stage:
        settings = {"source": "input:before", **settings}
        return Stage(name=name, settings=settings, inputs={"before": before}, work=self._of(name), output="text")

    def _of(self, name: str) -> Any:
        def work(settings: Settings, folder: Path) -> None:
            self.calls.append(name)
            kept = {key: value for key, value in settings.items() if key not in ("source", "unseen")}
            text = Path(settings["source"]).read_text() + f"{name} {kept}\n"
            if self.fails_at == name:
                (folder / "half").write_text(text[:3])
                raise RuntimeError("out of luck")
            (folder / "text").write_text(text)

        return work


@pytest.fixture
def work() -> Work:
    return Work()


def chain(work: Work, tmp_path: Path, **changes: Any) -> list[Stage]:
    """Three stages, each on the one before; a keyword changes a setting of the stage it names."""
    source = tmp_path / "source"
    if not source.exists():
        source.write_text("source\n")
    before: Path | Stage = source
    stages = []
    for name in ("first", "second", "third"):
        before = work.stage(name, before, **changes.get(name, {"size": 1}))
        stages.append(before)
    return stages


def run(stages: list[Stage], tmp_path: Path, **options: Any) -> tuple[str, list[str]]:
    """The last stage's text and what was said."""
    said: list[str] = []
    done = run_stages(stages, tmp_path / "stages", say=said.append, **options)
    return done[stages[-1].name].output.read_text(), said


def test_each_stage_runs_once(work: Work, tmp_path: Path) -> None:
    first = run(chain(work, tmp_path), tmp_path)
    second = run(chain(work, tmp_path), tmp_path)
    assert work.calls == ["first", "second", "third"]
    assert first[0] == second[0] == "source\nfirst {'size': 1}\nsecond {'size': 1}\nthird {'size': 1}\n"
    assert first[1][1] == "[2/3] second: running, first time"
    assert second[1] == [f"[{i}/3] {name}: reused" for i, name in enumerate(work.calls, 1)]


def test_a_changed_setting_reruns_the_stage_and_what_depends_on_it(work: Work, tmp_path: Path) -> None:
    run(chain(work, tmp_path), tmp_path)
    work.calls.clear()
    text, said = run(chain(work, tmp_path, second={"size": 2}), tmp_path)
    assert work.calls == ["second", "third"]
    assert "second {'size': 2}" in text
    assert said[1:] == ["[2/3] second: running, changed size: 1, now 2", "[3/3] third: running, changed input before"]


def test_stages_after_an_unchanged_result_are_reused(work: Work, tmp_path: Path) -> None:
    run(chain(work, tmp_path), tmp_path)
    work.calls.clear()
    run(chain(work, tmp_path, second={"size": 1, "unseen": 2}), tmp_path)
    assert work.calls == ["second"]


def test_returning_to_old_settings_reuses_results(work: Work, tmp_path: Path) -> None:
    before = run(chain(work, tmp_path), tmp_path)[0]
    run(chain(work, tmp_path, first={"size": 2}), tmp_path)
    work.calls.clear()
    assert run(chain(work, tmp_path), tmp_path)[0] == before
    assert work.calls == []


def test_inputs_count_by_their_content(work: Work, tmp_path: Path) -> None:
    run(chain(work, tmp_path), tmp_path)
    work.calls.clear()
    (tmp_path / "other").write_text("source\n")
    run([work.stage("first", tmp_path / "other", size=1)], tmp_path)
    assert work.calls == []
    (tmp_path / "source").write_text("changed\n")
    assert run(chain(work, tmp_path), tmp_path)[0].startswith("changed\n")
    assert work.calls == ["first", "second", "third"]


def test_a_setting_may_look_like_an_input(work: Work, tmp_path: Path) -> None:
    (tmp_path / "source").write_text("source\n")
    text, _ = run([work.stage("first", tmp_path / "source", prompt="input: {problem}")], tmp_path)
    assert text == "source\nfirst {'prompt': 'input: {problem}'}\n"


def test_a_failed_stage_runs_again(work: Work, tmp_path: Path) -> None:
    work.fails_at = "second"
    with pytest.raises(RuntimeError, match="out of luck"):
        run(chain(work, tmp_path), tmp_path)
    assert work.calls == ["first", "second"]
    assert [path.parent.name.partition("-")[0] for path in tmp_path.rglob(RECORD)] == ["first"]
    work.fails_at = None
    text, said = run(chain(work, tmp_path), tmp_path)
    assert text.endswith("third {'size': 1}\n")
    assert said[1] == "[2/3] second: running, resuming"
    assert work.calls == ["first", "second", "second", "third"]


def test_a_missing_result_is_made_again(work: Work, tmp_path: Path) -> None:
    before = run(chain(work, tmp_path), tmp_path)[0]
    next((tmp_path / "stages").glob("third-*/text")).unlink()
    text, said = run(chain(work, tmp_path), tmp_path)
    assert (text, said[2]) == (before, "[3/3] third: running, its result is missing")


def test_overwrite_starts_again(work: Work, tmp_path: Path) -> None:
    run(chain(work, tmp_path), tmp_path)
    run(chain(work, tmp_path), tmp_path, overwrite=True)
    assert work.calls == ["first", "second", "third"] * 2


def test_refuses_a_missing_input(work: Work, tmp_path: Path) -> None:
    with pytest.raises(InputError, match="nowhere: no such file or folder"):
        run([work.stage("first", tmp_path / "nowhere")], tmp_path)
    assert not list((tmp_path / "stages").glob("first-*"))


def test_one_run_at_a_time(work: Work, tmp_path: Path) -> None:
    (tmp_path / "stages").mkdir()
    with (tmp_path / "stages" / ".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        with pytest.raises(InputError, match="another run is using this folder"):
            run(chain(work, tmp_path), tmp_path)
    assert work.calls == []


def test_dependencies_come_first(work: Work, tmp_path: Path) -> None:
    first, second, third = chain(work, tmp_path)
    assert stages_for([third]) == [first, second, third]
    assert stages_for([second, third], known=["first"]) == [second, third]


def test_refuses_a_damaged_record(work: Work, tmp_path: Path) -> None:
    run(chain(work, tmp_path), tmp_path)
    next((tmp_path / "stages").glob("second-*")).joinpath(RECORD).write_text("{}")
    with pytest.raises(InputError, match="this file is damaged"):
        run(chain(work, tmp_path), tmp_path)


KILLED = """
import os, signal, sys
from pathlib import Path
from quorum.pipelines.stages import Stage, run_stages

def grow(settings, folder):
    part = folder / "part"
    with part.open("a") as file:
        for line in range(len(part.read_text()), settings["lines"]):
            file.write("x")
            file.flush()
            if line == int(sys.argv[1]):
                os.kill(os.getpid(), signal.SIGKILL)
    os.replace(part, folder / "whole")

first = Stage(name="first", settings={"lines": 3}, inputs={}, work=grow, output="whole")
second = Stage(name="second", settings={"lines": 9}, inputs={"first": first}, work=grow, output="whole")
done = run_stages([first, second], Path("stages"), say=print)
"""


@pytest.mark.slow
def test_a_killed_run_resumes(tmp_path: Path) -> None:
    assert python(KILLED, "5", cwd=tmp_path).returncode == -9
    assert len(list(tmp_path.rglob(RECORD))) == 1
    assert [len(path.read_text()) for path in tmp_path.rglob("part")] == [6]
    done = python(KILLED, "-1", cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    assert done.stdout.splitlines() == [
        "[1/2] first: reused",
        "[2/2] second: running, resuming",
    ]
    assert sorted(path.read_text() for path in tmp_path.rglob("whole")) == ["x" * 3, "x" * 9]


def test_neutral_settings_resume_and_reuse_a_stage(work: Work, tmp_path: Path) -> None:
    (tmp_path / "source").write_text("source\n")

    def said(size: int, batch: int) -> str:
        stage = work.stage("first", tmp_path / "source", size=size, unseen={"batch": batch})
        return run([replace(stage, neutral=["unseen.batch"])], tmp_path)[1][0]

    work.fails_at = "first"
    with pytest.raises(RuntimeError):
        said(1, 64)
    work.fails_at = None
    assert said(1, 8).endswith("resuming")
    assert said(1, 4).endswith("reused")
    assert "changed size: 1, now 2" in said(2, 8)
