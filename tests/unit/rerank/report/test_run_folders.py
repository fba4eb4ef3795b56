"""A report reads the folder of a training run as it lies on disk, and names what it skipped."""

import json
from pathlib import Path
from typing import Any

import pytest

import quorum
from quorum.cli import main
from quorum.errors import InputError
from quorum.samples.formats.sources import data_files

PROBLEMS = [{"question": f"What is {p} + 7?", "answer": str(p + 7)} for p in range(3)]
SAMPLES = [problem | {"response": f"The answer is {problem['answer']}."} for problem in PROBLEMS]
CONTENTS: dict[str, list[dict[str, Any]]] = {
    "samples": SAMPLES,
    "table": [{"accuracy": 1.0, "results": SAMPLES}],
    "problems": PROBLEMS,
    "answers": [problem | {"prediction": problem["answer"]} for problem in PROBLEMS],
    "numbers": [{"accuracy": 0.5, "loss": 1.0, "model": "a/b"}] * 2,
    "settings": [{"output": "runs/a", "prompt": "Solve this step by step.", "template": "You are a helper."}],
}


def lay_out(folder: Path, files: dict[str, str]) -> Path:
    """Write each file, and those with `{}` for the steps 1 and 2."""
    for pattern, kind in files.items():
        for path in {folder / pattern.replace("{}", step) for step in "12"}:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text("".join(json.dumps(record) + "\n" for record in CONTENTS[kind]))
    return folder


@pytest.mark.parametrize(
    ("files", "skipped"),
    [
        ({"step_{}/samples.jsonl": "samples", "step_{}/eval_summary.json": "settings"}, ["step_*/eval_summary.json"]),
        ({"step_{}/a.jsonl": "samples", "args.json": "settings", "log.jsonl": "numbers"}, ["args.json", "log.jsonl"]),
        ({"step_{}/samples.jsonl": "samples", "val.jsonl": "problems"}, ["val.jsonl"]),
        ({"step_{}/test/2026-01-0{}_10-00/results.json": "table"}, []),
        ({"results_step{}.json": "table", "logs/a.json": "numbers"}, ["logs/a.json"]),
        ({"step{}.jsonl": "samples", "step{}_stats.json": "settings"}, ["step*_stats.json"]),
        ({"step_{}/a.jsonl": "answers", "step_{}/b.jsonl": "numbers"}, ["step_*/b.jsonl"]),
        ({"step_{}/a.jsonl": "samples", "final/a.jsonl": "samples"}, ["final/a.jsonl"]),
        (
            {
                "evals/global_step_{}_evals/gsm8k.jsonl": "samples",
                "evals/global_step_{}_evals/aggregated_results.jsonl": "numbers",
                "ckpts/global_step_{}/trainer.json": "settings",
            },
            ["ckpts/global_step_*/trainer.json", "evals/global_step_*_evals/aggregated_results.jsonl"],
        ),
        (
            {"step_{}/train/all/traces.jsonl": "samples", "step_{}/train/effective/traces.jsonl": "samples"},
            ["step_*/train/effective/traces.jsonl"],
        ),
        ({"train_step{}.jsonl": "samples", "val_step{}.jsonl": "samples"}, ["train_step*.jsonl"]),
    ],
)
def test_layouts(files: dict[str, str], skipped: list[str], tmp_path: Path) -> None:
    report = quorum.report(lay_out(tmp_path, files))
    assert [(step.first_step, step.num_samples) for step in report.training.steps] == [(1, 3), (2, 3)]
    assert [each["pattern"] for each in report.source.get("skipped", [])] == skipped
    assert all(f"`{pattern}`" in str(report) for pattern in skipped)


def test_the_command_and_the_page_name_what_was_skipped(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    run = lay_out(tmp_path / "run", {"step_{}/train/a.jsonl": "samples", "step_{}/eval/a.jsonl": "samples"})
    assert main(["report", str(run), "-o", str(tmp_path / "out")]) == 0
    assert "Skipped `step_*/train/a.jsonl` (training samples, next to held-out ones)." in capsys.readouterr().out
    assert "<code>step_*/train/a.jsonl</code>" in (tmp_path / "out" / "report.html").read_text()


def test_other_commands_skip_only_files_without_problems(tmp_path: Path) -> None:
    run = lay_out(tmp_path, {"step_{}/train/a.jsonl": "samples", "args.json": "settings"})
    assert [file.name for file in data_files([run])] == ["a.jsonl"] * 2
    lay_out(run, {"step_{}/eval/a.jsonl": "samples"})
    with pytest.raises(InputError, match="several series of steps"):
        data_files([run])
    lay_out(run, {"problems.jsonl": "problems"})
    assert run / "problems.jsonl" in data_files([run])


@pytest.mark.parametrize("kind", ["samples", "answers"])
def test_samples_in_the_folder_itself_come_first(kind: str, tmp_path: Path) -> None:
    report = quorum.report(lay_out(tmp_path, {"a.jsonl": kind, "step_{}/a.jsonl": "samples", "old/a.jsonl": "samples"}))
    assert (report.training, len(report.source["files"])) == (None, 1)
    assert "Skipped `step_*/` (the folder itself has samples" in str(report)


def test_the_final_of_a_contest_is_not_skipped(tmp_path: Path) -> None:
    for number, name in enumerate(("round1", "round2", "final")):
        (tmp_path / name).mkdir()
        (tmp_path / name / "samples.jsonl").write_text(json.dumps(SAMPLES[number]) + "\n")
    report = quorum.report(tmp_path)
    assert (report.training, report.num_problems) == (None, 3)


def test_two_runs_are_refused_with_a_pattern_that_works(tmp_path: Path) -> None:
    lay_out(tmp_path, {"lr1/step_{}/a.jsonl": "samples", "lr2/step_{}/a.jsonl": "samples"})
    with pytest.raises(InputError, match="several series of steps") as error:
        quorum.report(tmp_path)
    pattern = Path(str(error.value).rpartition("such as ")[2]).relative_to(tmp_path)
    assert len(quorum.report(list(tmp_path.glob(str(pattern)))).training.steps) == 2


def test_a_link_to_the_latest_step_is_not_read_twice(tmp_path: Path) -> None:
    lay_out(tmp_path, {"step_{}/a.jsonl": "samples"})
    (tmp_path / "latest").symlink_to("step_2")
    (tmp_path / "step_1" / "up").symlink_to(tmp_path)
    assert data_files([tmp_path]) == [tmp_path / f"step_{step}" / "a.jsonl" for step in (1, 2)]


def test_a_list_of_chats_is_told_how_to_convert(tmp_path: Path) -> None:
    (tmp_path / "step_1.json").write_text(json.dumps([["user\nWhat is 1 + 1?\nassistant\nIt is 2."]]))
    with pytest.raises(InputError, match="what follows its last line `assistant`"):
        quorum.report(tmp_path)


@pytest.mark.parametrize(("names", "warns"), [(("rl", "sft"), True), (("seed1", "seed2"), False)])
def test_warns_if_each_step_has_two_kinds_of_files(names: tuple[str, str], warns: bool, tmp_path: Path) -> None:
    report = quorum.report(lay_out(tmp_path, {f"step_{{}}/{name}.jsonl": "samples" for name in names}))
    assert ("have the same problems, so their samples vote together" in str(report)) == warns


def test_numbered_shards_are_no_run(tmp_path: Path) -> None:
    report = quorum.report(lay_out(tmp_path / "checkpoint-500", {"{}.jsonl": "samples", "more.jsonl": "samples"}))
    assert (report.training, report.n) == (None, 3)


def test_the_folders_of_verl(tmp_path: Path) -> None:
    for folder in ("rollout_data", "validation_data"):
        (tmp_path / folder).mkdir()
        for step in (0, 20):
            record = {"input": "What is 2 + 3?", "output": "#### 5", "gts": "5", "score": 1.0, "step": step}
            (tmp_path / folder / f"{step}.jsonl").write_text(json.dumps(record) + "\n")
    report = quorum.report(tmp_path)
    assert len(report.training.steps) == 2
    assert "Skipped `rollout_data/*.jsonl` (training samples" in str(report)
