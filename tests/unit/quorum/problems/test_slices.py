"""Slices and splits of a user's own file of problems."""

import json
from pathlib import Path

import pytest
from pydantic import BaseModel

from quorum.cli import main
from quorum.errors import InputError
from quorum.problems import SETS, HeldOut, ProblemOptions, read_problems
from quorum.problems.named import with_problem_files


@pytest.fixture(autouse=True)
def problems(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    lines = [f"What is {n} + 1?,{n} + 1 = {n + 1},{n + 1}\n" for n in range(6)]
    Path("p.csv").write_text("question,solution,answer\n" + "".join(lines))


def ids(*names, **options):
    return [row.id for row in read_problems([Path(name) for name in names], options=ProblemOptions(**options))]


@pytest.mark.parametrize(
    ("names", "numbers"),
    [
        (["p.csv[:2]"], [0, 1]),
        (["p.csv[4:]"], [4, 5]),
        (["p.csv[1:3]"], [1, 2]),
        (["p.csv[-1:]"], [5]),
        (["p.csv[:1]", "p.csv[5:]"], [0, 5]),
    ],
)
def test_a_slice_counts_in_the_files_order_and_keeps_the_ids(names, numbers):
    assert ids(*names) == [f"p-{number}" for number in numbers]


def test_an_empty_slice_is_refused():
    with pytest.raises(InputError, match="none of its 6 problems"):
        ids("p.csv[6:]")


def test_a_file_with_brackets_in_its_name_is_read_whole():
    Path("p.csv[:2]").write_text(Path("p.csv").read_text())
    assert len(ids("p.csv[:2]")) == 6


def test_only_the_slice_is_held_out():
    held_out = HeldOut.read(Path("p.csv[4:]"))
    assert (held_out.find("What is 5 + 1?"), held_out.find("What is 0 + 1?")) == ("p-5", None)


class Recipe(BaseModel):
    data: tuple[Path, ...]


def test_a_recipe_gets_the_same_problems_as_a_command():
    (path,) = with_problem_files(Recipe(data=(Path("p.csv[4:]"),))).data
    assert list(read_problems([path])) == list(read_problems([Path("p.csv[4:]")]))


def test_a_recipe_keeps_the_columns_of_training_rows():
    records = [{"prompt": f"{n}?", "completion": str(n)} for n in range(3)]
    Path("sft.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    (path,) = with_problem_files(Recipe(data=(Path("sft.jsonl[1:]"),))).data
    assert list(map(json.loads, path.read_text().splitlines())) == records[1:]


def test_data_writes_a_slice_but_not_over_its_file(capsys):
    assert main(["data", "p.csv[:2]"]) == 0
    assert len(capsys.readouterr().out.splitlines()) == 2
    assert main(["data", "p.csv[:2]", "-o", "p.csv"]) == 2
    assert len(ids("p.csv")) == 6


def test_a_split_of_a_file_without_splits_is_refused(capsys):
    assert main(["data", "p.csv", "--split", "test"]) == 2
    printed = capsys.readouterr()
    assert not printed.out
    assert '"p.csv[:40]"' in printed.err


def test_a_files_name_decides_its_split():
    for split in ("train", "test"):
        Path(f"{split}.jsonl").write_text(json.dumps({"question": f"{split}?", "answer": "1\n#### 1"}) + "\n")
    assert ids("train.jsonl", "test.jsonl", split="test", problem_set=SETS["gsm8k"]) == ["gsm8k-test-0"]
    with pytest.raises(InputError, match=r"unknown split 'test'.*train"):
        ids("train.jsonl", split="test")


def test_problems_that_data_wrote_as_csv_can_be_read():
    for name in ("arith.csv", "arith.jsonl"):
        assert main(["data", "arith", "--limit", "3", "-o", name]) == 0
    assert list(read_problems([Path("arith.csv")])) == list(read_problems([Path("arith.jsonl")]))
