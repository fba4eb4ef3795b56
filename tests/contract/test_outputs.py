"""No command replaces a file that the same command did not write, and every command can be run again."""

import json
import shutil
from pathlib import Path

import pytest

import quorum
from quorum.cli import COMMANDS, main
from quorum.commands.train import TRAINERS
from quorum.errors import InputError
from quorum.runs.outputs import protected
from quorum.runs.shards import REPLACES, ShardedFile
from quorum.samples.write import atomic_file
from tests.command_options import options_of
from tests.graded_samples import write_samples
from tests.stand_in import QUESTION, stand_in

MINE = b"hours of work\n"
# Each command, and one of the files that it writes
WRITERS = {
    "demo --rows out.jsonl": "out.jsonl",
    "solve Why? --generator URL --n 2 -o out.txt": "out.txt",
    "solve --input problems.jsonl --generator URL --n 2 -o out.jsonl": "out.jsonl",
    "report few.jsonl --workers 1 -o out": "out/report.md",
    "rerank few.jsonl --workers 1 -o out.csv": "out.csv",
    "rerank few.jsonl --evaluator verdicts:URL --limit 1 -o out.jsonl": "out.jsonl",
    "compare few.jsonl few.jsonl --workers 1 -o out.html": "out.html",
    "plan few.jsonl --workers 1 --no-reranker -o out": "out/serve.yaml",
    "sample problems.jsonl --generator URL --n 2 -o out.jsonl": "out.jsonl",
    "sample problems.jsonl --generator URL --num-chunks 1 --chunk-id 0 -o out.jsonl": "out-00000-of-00001.jsonl",
    "score few.jsonl --evaluator verdicts:URL --limit 1 -o out.jsonl": "out.jsonl",
    "grade few.jsonl --workers 1 -o out.jsonl.gz": "out.jsonl.gz",
    "import few.jsonl -o out.parquet": "out.parquet",
    "export few.jsonl --to sft --workers 1 -o out.jsonl": "out.jsonl",
    "export few.jsonl --to nemo-skills -o out": "out/output-rs1.jsonl",
    "data problems.jsonl -o out.jsonl": "out.jsonl",
    "data problems.jsonl --manifest out.manifest": "out.manifest",
    "train reranker many.jsonl --workers 1 -o out.json": "out.json",
}
# Commands that take too long to run several times
REFUSERS = {
    "demo -o out": "out/report.html",
    "train probe few.jsonl --model nowhere -o out": "out/quorum.json",
}


@pytest.fixture(scope="module")
def url():
    with stand_in() as address:
        yield address


@pytest.fixture
def run(url, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_samples(Path("few.jsonl"), 4, num_samples=4)
    write_samples(Path("many.jsonl"), 30)
    problems = ({"id": str(i), "problem": f"{QUESTION} ({i})", "expected_answer": "31"} for i in range(2))
    Path("problems.jsonl").write_text("".join(json.dumps(problem) + "\n" for problem in problems))
    return lambda command: main(command.replace("URL", url).split())


def test_covers_every_command_with_an_output():
    """Trainers with recipes write whole folders, and refuse a folder that is not theirs."""
    names = [*(name for name in COMMANDS if name != "train"), "train reranker", "train probe"]
    for name in [*names, *(f"train {trainer}" for trainer in TRAINERS)]:
        flags = {flag for option in options_of(name) for flag in option.option_strings}
        assert ("--output" in flags) == ("--overwrite" in flags), name
        if "--output" in flags and name in names:
            assert any(command.startswith(f"{name} ") for command in (*WRITERS, *REFUSERS)), name


@pytest.mark.slow
@pytest.mark.parametrize(("command", "name"), {**WRITERS, **REFUSERS}.items())
def test_keeps_a_file_of_the_user(command, name, run, capsys):
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_bytes(MINE)
    before = set(Path().rglob("*"))
    assert run(command) == 2
    assert "--overwrite" in capsys.readouterr().err
    assert Path(name).read_bytes() == MINE
    assert set(Path().rglob("*")) == before


@pytest.mark.slow
@pytest.mark.parametrize(("command", "name"), WRITERS.items())
def test_runs_again_until_the_user_edits_the_output(command, name, run, capsys):
    assert run(command) == run(command) == 0
    edited = Path(name).read_bytes() + MINE
    Path(name).write_bytes(edited)
    capsys.readouterr()
    assert run(command) == 2
    assert f"{name} has changed since" in capsys.readouterr().err
    assert Path(name).read_bytes() == edited
    assert run(f"{command} --overwrite") == run(command) == 0
    assert Path(name).read_bytes() != edited


@pytest.mark.slow
def test_samples_survive_other_commands(run, capsys):
    sample = "sample problems.jsonl --generator URL --n 2 -o out.jsonl"
    assert run(sample) == 0
    drawn = Path("out.jsonl").read_bytes()
    for has_record in (True, False):  # an earlier release left only the settings
        if not has_record:
            Path(".out.jsonl.quorum").unlink()
        for other in ("import few.jsonl", "rerank few.jsonl --evaluator verdicts:URL", "grade few.jsonl"):
            assert run(f"{other} -o out.jsonl") == 2
        assert Path("out.jsonl").read_bytes() == drawn
        assert run(sample) == 0
        assert "already complete" in capsys.readouterr().err
    assert run("import few.jsonl -o out.jsonl --overwrite") == 0
    assert run(sample) == 2


def test_needs_no_permission_where_nothing_is_lost(run, tmp_path):
    Path("empty.jsonl").touch()
    Path("disk").mkdir()
    Path("link.jsonl").symlink_to("disk/rows.jsonl")
    for name in ("empty.jsonl", "/dev/null", "-", "link.jsonl", "disk/rows.jsonl"):
        assert run(f"import few.jsonl -o {name}") == run(f"import few.jsonl -o {name}") == 0
    shutil.copytree("disk", "copy")
    assert run("import many.jsonl -o copy/rows.jsonl") == 0
    assert run("import copy -o again.jsonl") == 0  # the record is no input


@pytest.mark.slow
@pytest.mark.parametrize(
    ("make", "target", "name"),
    [
        (lambda: quorum.report("few.jsonl"), "out", "out/report.json"),
        (lambda: quorum.plan("few.jsonl", reranker=False), "out", "out/serve.yaml"),
        (lambda: quorum.compare("few.jsonl", "few.jsonl"), "out.html", "out.html"),
        (lambda: quorum.train_reranker("many.jsonl"), "out.json", "out.json"),
    ],
)
def test_python_follows_the_same_rule(make, target, name, run):
    result = make()
    result.save(target)
    result.save(target)
    Path(name).write_bytes(MINE)
    with pytest.raises(InputError, match="overwrite=True"):
        result.save(target)
    assert Path(name).read_bytes() == MINE
    result.save(target, overwrite=True)
    assert Path(name).read_bytes() != MINE


def test_keeps_a_file_that_appears_during_the_work(tmp_path):
    path = tmp_path / "out.jsonl"
    with protected("import", path, overwrite=False):
        path.write_bytes(MINE)
        with pytest.raises(InputError, match="exists"), atomic_file(path) as file:
            file.write(b"new\n")
    assert path.read_bytes() == MINE


def job(path, *, finish, overwrite=False):
    with (
        protected("solve", path, overwrite=overwrite),
        ShardedFile(path, {}, overwrite=overwrite, keeps_settings=False) as file,
    ):
        file.shards.write("one.jsonl", ["paid"])
        if finish:
            file.finish(lambda output: output.write(b"done\n"))


def test_resuming_keeps_a_file_that_appeared_meanwhile(tmp_path):
    path = tmp_path / "out.jsonl"
    job(path, finish=False)
    path.write_bytes(MINE)
    with pytest.raises(InputError, match="exists"):
        job(path, finish=True)
    assert path.read_bytes() == MINE
    assert (tmp_path / "out.jsonl.part" / "one.jsonl").exists()


@pytest.mark.parametrize("is_of_earlier_release", [False, True])
def test_resuming_replaces_what_the_interrupted_run_would_have(is_of_earlier_release, tmp_path):
    path = tmp_path / "out.jsonl"
    path.write_bytes(MINE)
    job(path, finish=False, overwrite=True)
    if is_of_earlier_release:
        (tmp_path / "out.jsonl.part" / REPLACES).unlink()
    job(path, finish=True)
    assert path.read_bytes() == b"done\n"
