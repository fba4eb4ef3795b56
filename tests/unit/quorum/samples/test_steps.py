"""Where training steps come from, and which numbers are none."""

import json
from pathlib import Path
from typing import Any

import pytest

from quorum.errors import InputError
from quorum.samples import ReadCounts, ReadOptions, read_records, read_rows
from quorum.samples.steps import step_of


def record(problem: int = 1, **more: Any) -> dict[str, Any]:
    return {"question": f"What is {problem} + 7?", "response": "The answer is 8.", "answer": str(problem + 7)} | more


def write(folder: Path, *names: str) -> Path:
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(json.dumps(record()) + "\n")
    return folder


@pytest.mark.parametrize(
    ("pattern", "source"),
    [
        ("iter_{}.jsonl", "files"),
        ("val_data_step{}_seed3.jsonl", "files"),
        ("epoch1_step{}.jsonl", "files"),
        ("qwen2.5-7b-ckpt-{}.jsonl", "files"),
        ("dumped_evals/global_step_{}_evals/gsm8k.jsonl", "folders"),
        ("checkpoints/{}/samples.jsonl", "folders"),
        ("test-{0}-0a1b2c3d{0:04}/samples.jsonl", "folders"),
    ],
)
def test_steps_in_names(pattern: str, source: str, tmp_path: Path) -> None:
    counts = ReadCounts()
    rows = read_rows([write(tmp_path, pattern.format(20), pattern.format(100))], counts=counts)
    assert {(step_of(row), row.sample) for row in rows} == {(20, 0), (100, 0)}
    assert f"(20, 100) from the names of the {source}" in counts.notes[-1]


def test_the_folder_of_self_training_stands_for_its_test_samples(tmp_path: Path) -> None:
    stages = (f"stages/{name}-0a1b2c3d4e5f/samples.jsonl" for name in ("test-0", "test-1", "validation-2"))
    assert list(map(step_of, read_rows([write(tmp_path, "analysis.json", *stages)]))) == [0, 1]


@pytest.mark.parametrize("pattern", ["seed_{}", "{}", "shard-{}-of-8", "step9_rank{}", "max_step_{}", "writer{}"])
def test_seeds_and_shards_are_no_steps(pattern: str, tmp_path: Path) -> None:
    rows = read_rows([write(tmp_path, *(f"{pattern.format(i)}.jsonl" for i in (1, 2)))], one_step=True)
    assert [row.sample for row in rows] == [0, 1]


@pytest.mark.parametrize("word", ["bmo_round", "iter_", "epoch"])
@pytest.mark.parametrize(
    ("first_problems", "more", "steps"),
    [((0, 10), {}, {None}), ((0, 10), {"reward": 1}, {1, 2}), ((0, 0), {}, {1, 2})],
    ids=["two sets of problems", "with a reward", "the same problems"],
)
def test_a_word_that_also_numbers_problem_sets_needs_evidence(
    word: str, first_problems: tuple[int, int], more: dict[str, Any], steps: set[int | None], tmp_path: Path
) -> None:
    for number, start in enumerate(first_problems, 1):
        lines = (json.dumps(record(start + i, id=i, **more)) + "\n" for i in range(3))
        (tmp_path / f"{word}{number}.jsonl").write_text("".join(lines))
    rows = list(read_rows([tmp_path]))
    assert (len(rows), set(map(step_of, rows))) == (6, steps)


@pytest.mark.parametrize(
    ("names", "warns"),
    [
        (("base/a", "checkpoint-500/a"), True),
        (("checkpoint-500/a", "checkpoint-500/b"), False),
        (("seed1/a", "seed2/a"), False),
    ],
)
def test_warns_if_only_some_files_name_a_step(names: tuple[str, str], warns: bool, tmp_path: Path) -> None:
    counts, files = ReadCounts(), [f"{name}.jsonl" for name in names]
    write(tmp_path, *files)
    assert len(list(read_rows([tmp_path / name for name in files], counts=counts))) == 2
    assert any("names none, so their samples vote together" in note for note in counts.notes) == warns


@pytest.mark.parametrize(
    ("records", "steps"),
    [
        ([record(p, step=s) for s in (0, 5) for p in (1, 2)], {0, 5}),
        ([record(p, step=s) for p in (1, 2) for s in (1, 2)], {1, 2}),
        ([record(checkpoint=f"checkpoint-{s}") for s in ("500", "1k")], {500, 1000}),
        ([record(epoch=s, reward=1) for s in (0.5, 1.0)], {0.5, 1}),
        ([{"results": [record(p, global_step=s) for s in (1, 2) for p in (1, 2)]}], {1, 2}),
        ([record(epoch=s) for s in (1, 2)], {None}),
        ([record(p, step=p) for p in range(12)], {None}),
        ([record(p, step=s) for p, s in enumerate((3, 7, 2, 5))], {None}),
        ([record(p, step=s, response=f"Then add {s} more.") for p in (1, 2) for s in range(p + 1)], {None}),
    ],
)
def test_steps_in_columns(records: list[dict[str, Any]], steps: set[float | None]) -> None:
    assert set(map(step_of, read_records(records))) == steps


@pytest.mark.parametrize(
    ("names", "step", "message"),
    [
        (["step-1/a", "step-2/a", "final/a"], "", "final/a.jsonl:1: no training step"),
        (["train-step1/a", "val-step1/a"], "", r"several series of steps: train-step\*, val-step\*"),
        (["epoch1_step1", "epoch1_step2", "epoch2_step1"], "", "count the training in two ways"),
        (["step1/rl", "step1/sft", "step2/rl", "step3/rl"], "", "sft.jsonl: most steps have no such file"),
        (["step1", "step2"], "3", "no step 3. The steps are 1, 2"),
        (["a"], "update", "no training step in `update`"),
    ],
)
def test_unclear_steps_are_refused(names: list[str], step: str, message: str, tmp_path: Path) -> None:
    folder = write(tmp_path, *(f"{name}.jsonl" for name in names))
    with pytest.raises(InputError, match=message):
        list(read_rows([folder], options=ReadOptions(fields={"step": step})))
