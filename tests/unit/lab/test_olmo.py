"""The study of OLMo resumes from its records. A scripted model takes the model's place."""

import json
from pathlib import Path

import pytest

from lab.studies import olmo
from tests.stand_in import stand_in


@pytest.mark.slow
def test_samples_only_what_is_missing_and_gives_no_figure_before_the_end(tmp_path, monkeypatch):
    monkeypatch.setattr(olmo, "RECORDS", tmp_path / "records.jsonl.gz")
    monkeypatch.setattr(olmo, "IDS", ["a", "b"])
    problems = [{"id": name, "problem": "What is 2 + 3?", "expected_answer": "5"} for name in olmo.IDS]
    earlier = [{**problem, "sample": n, "generation": "Answer: 7"} for problem in problems for n in range(4)]
    for name, records in (("problems", problems), ("earlier", earlier[:-1])):
        (tmp_path / f"{name}.jsonl").write_text("".join(json.dumps(one) + "\n" for one in records))
    olmo.record(tmp_path / "earlier.jsonl")
    assert olmo.result().startswith("1 of 2 problems are not recorded")
    with stand_in() as url:
        monkeypatch.setattr(olmo, "OPTIONS", ("--generator", url, "--n", "4"))
        olmo.sample(tmp_path / "problems.jsonl")
    assert [row.generation == "Answer: 7" for row in olmo.recorded()] == [True] * 4 + [False] * 4
    assert "vote of four" in olmo.result()


def test_the_study_shows_the_recorded_figures():
    assert olmo.result() in (Path(olmo.__file__).parent / "README.md").read_text(encoding="utf-8")
