import json
import math
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, ClassVar

import pytest

from quorum.errors import InputError, RowError
from quorum.samples import ReadCounts, ReadOptions, read_rows
from quorum.samples.rows import StepScore

SKIP = ReadOptions(skip_bad_rows=True)


def write(path: Path, records: Sequence[Mapping[str, Any]]) -> Path:
    path.parent.mkdir(exist_ok=True)
    path.write_text("".join(json.dumps(record) + "\n" for record in records))
    return path


def canonical(sample: int, **fields: object) -> dict[str, object]:
    return {"id": "a", "sample": sample, **fields}


def solved(problem: str, **fields: object) -> dict[str, object]:
    return {"problem": problem, "generation": f"{problem} is easy", "expected_answer": "1", **fields}


class TestKeys:
    def test_equal_rows_count_once(self, tmp_path: Path) -> None:
        row, counts = canonical(0, generation="x", reward_model_score=math.nan), ReadCounts()
        reordered = dict(reversed(row.items()))
        write(tmp_path / "a.jsonl", [row, canonical(1)])
        write(tmp_path / "b.jsonl", [reordered])
        assert len(list(read_rows([tmp_path], counts=counts))) == 2
        assert (counts.num_rows, counts.num_duplicates, counts.num_nan_scores) == (2, 1, 1)

    @pytest.mark.parametrize("other", [{"generation": "y"}, {"predicted_answer": None}, {"unknown": 1}])
    def test_conflicting_rows_name_both_places(self, other: dict[str, object], tmp_path: Path) -> None:
        first = write(tmp_path / "a.jsonl", [canonical(5), canonical(0)])
        second = write(tmp_path / "b.jsonl", [canonical(1), canonical(0, **other), canonical(2)])
        with pytest.raises(RowError, match=f'sample 0 of problem "a" differs from the one at {first}:2') as caught:
            list(read_rows([first, second]))
        assert (caught.value.path, caught.value.line) == (second, 2)
        counts = ReadCounts()
        rows = list(read_rows([first, second], options=SKIP, counts=counts))
        assert [row.sample for row in rows] == [5, 0, 1, 2]
        assert counts.num_bad_rows == 1

    def test_a_path_given_twice_is_read_once(self, tmp_path: Path) -> None:
        path = write(tmp_path / "a.jsonl", [{"query": "q", "resp": "r"}])
        assert len(list(read_rows([path, tmp_path, path]))) == 1


class TestSeedFiles:
    def test_rows_come_by_problem_then_by_seed(self, tmp_path: Path) -> None:
        for seed in (10, 2):
            write(tmp_path / f"output-rs{seed}.jsonl", [solved("p", seed=seed), solved("q", seed=seed)])
        rows = list(read_rows([tmp_path]))
        assert [(row.problem, row.sample, row.seed) for row in rows] == [
            ("p", 2, 2), ("p", 10, 10), ("q", 2, 2), ("q", 10, 10),
        ]  # fmt: skip
        assert rows[0].id == rows[1].id != rows[2].id

    def test_the_greedy_run_is_the_last_sample(self, tmp_path: Path) -> None:
        for name in ("output.jsonl", "output-rs0.jsonl", "output-rs1.jsonl"):
            write(tmp_path / name, [solved("p", generation=name)])
        rows = list(read_rows([tmp_path]))
        assert [(row.sample, row.temperature) for row in rows] == [(0, None), (1, None), (2, 0.0)]
        assert rows[-1].generation == "output.jsonl"

    @pytest.mark.parametrize("other", [solved("other"), solved("q", id="7")])
    def test_different_problems_on_one_line_name_both_files(self, other: dict[str, object], tmp_path: Path) -> None:
        first = write(tmp_path / "output-rs0.jsonl", [solved("p"), solved("q")])
        second = write(tmp_path / "output-rs1.jsonl", [solved("p"), other])
        with pytest.raises(RowError, match=f'but {first}:2 has "q"') as caught:
            list(read_rows([tmp_path]))
        assert (caught.value.path, caught.value.line) == (second, 2)
        counts = ReadCounts()
        assert len(list(read_rows([tmp_path], options=SKIP, counts=counts))) == 3
        assert counts.num_bad_rows == 1

    def test_a_shorter_file_is_an_error(self, tmp_path: Path) -> None:
        first = write(tmp_path / "output-rs0.jsonl", [solved("p"), solved("q"), solved("r")])
        second = write(tmp_path / "output-rs1.jsonl", [solved("p")])
        message = f"the file ends after 1 problems, but {first} continues at line 2"
        with pytest.raises(RowError, match=message) as caught:
            list(read_rows([tmp_path]))
        assert (caught.value.path, caught.value.line) == (second, 2)
        counts = ReadCounts()
        rows = list(read_rows([tmp_path], options=SKIP, counts=counts))
        assert [(row.problem, row.sample) for row in rows] == [("p", 0), ("p", 1), ("q", 0), ("r", 0)]
        assert counts.num_bad_rows == 1

    def test_a_bad_line_drops_only_its_sample(self, tmp_path: Path) -> None:
        write(tmp_path / "output-rs0.jsonl", [solved("p"), {"problem": "q"}, solved("r")])
        write(tmp_path / "output-rs1.jsonl", [solved("p"), solved("q"), solved("r")])
        rows = list(read_rows([tmp_path], options=SKIP))
        assert [(row.problem, row.sample) for row in rows] == [
            ("p", 0), ("p", 1), ("q", 1), ("r", 0), ("r", 1),
        ]  # fmt: skip

    def test_one_seed_alone(self, tmp_path: Path) -> None:
        path = write(tmp_path / "output-rs3.jsonl", [solved("p")])
        assert [row.sample for row in read_rows([path])] == [3]

    def test_repeated_text_in_one_file_is_a_second_problem(self, tmp_path: Path) -> None:
        for seed in (0, 1):
            write(tmp_path / f"output-rs{seed}.jsonl", [solved("p"), solved("p", generation="again")])
        first, second = list(read_rows([tmp_path]))[::2]
        assert second.id == f"{first.id}-2"

    def test_seed_files_in_different_folders_are_separate_runs(self, tmp_path: Path) -> None:
        write(tmp_path / "x" / "output-rs0.jsonl", [solved("p")])
        write(tmp_path / "y" / "output-rs1.jsonl", [solved("p"), solved("q")])
        assert len(list(read_rows([tmp_path / "x", tmp_path / "y"]))) == 3

    def test_canonical_rows_may_have_seeds_in_their_names(self, tmp_path: Path) -> None:
        write(tmp_path / "output-rs0.jsonl", [canonical(0), canonical(1)])
        write(tmp_path / "output-rs1.jsonl", [canonical(2)])
        assert [row.sample for row in read_rows([tmp_path])] == [0, 1, 2]


class TestScores:
    STEPS: ClassVar = {"question": "q", "answer": "1", "samples": [{"text": "x", "score": [0.5, 0.25, 0.75]}]}

    @pytest.mark.parametrize(("how", "expected"), [("last", 0.75), ("min", 0.25), ("prod", 0.09375)])
    def test_step_scores(self, how: StepScore, expected: float, tmp_path: Path) -> None:
        path = write(tmp_path / "a.jsonl", [self.STEPS])
        (row,) = read_rows([path], options=ReadOptions(step_score=how))
        assert row.reward_model_score == expected

    def logits(self, path: Path) -> Path:
        return write(path, [{"question": "q", "samples": list("abc"), "scores": [-1.0, 0.0, 3.0]}])

    def test_logits_are_refused(self, tmp_path: Path) -> None:
        path = self.logits(tmp_path / "a.jsonl")
        with pytest.raises(RowError, match=r"a.jsonl:1: scores must be in \[0, 1\]; got -1.0. .*sigmoid"):
            list(read_rows([path]))

    def test_sigmoid(self, tmp_path: Path) -> None:
        rows = read_rows([self.logits(tmp_path / "a.jsonl")], options=ReadOptions(score_transform="sigmoid"))
        assert [row.reward_model_score for row in rows] == pytest.approx([0.26894, 0.5, 0.95257], abs=1e-5)

    def test_minmax_uses_one_range_for_all_files(self, tmp_path: Path) -> None:
        self.logits(tmp_path / "a.jsonl")
        write(
            tmp_path / "b.jsonl",
            [canonical(0, reward_model_score=7.0), canonical(1, reward_model_score=math.nan)],
        )
        counts = ReadCounts()
        rows = read_rows([tmp_path], options=ReadOptions(score_transform="minmax"), counts=counts)
        scores = [row.reward_model_score for row in rows]
        assert scores[:4] == [0.0, 0.125, 0.5, 1.0]
        assert (counts.num_rows, counts.num_nan_scores) == (5, 1)

    def test_minmax_cannot_read_a_pipe(self) -> None:
        with pytest.raises(InputError, match="reads its input twice"):
            read_rows([Path("-")], options=ReadOptions(score_transform="minmax"))

    def test_a_transform_applies_to_canonical_rows(self, tmp_path: Path) -> None:
        path = write(tmp_path / "a.jsonl", [canonical(0, reward_model_score=0), canonical(1)])
        first, second = read_rows([path], options=ReadOptions(score_transform="sigmoid"))
        assert first.reward_model_score == 0.5
        assert "reward_model_score" not in second.model_fields_set


def test_a_record_with_one_bad_sample_gives_no_row(tmp_path: Path) -> None:
    bad = {"question": "q", "samples": ["a", {"text": "b", "score": 7}]}
    path, counts = write(tmp_path / "a.jsonl", [bad, {"question": "r", "samples": ["c"]}]), ReadCounts()
    assert [row.generation for row in read_rows([path], options=SKIP, counts=counts)] == ["c"]
    assert counts.num_bad_rows == 1


def test_unknown_fields_may_have_the_names_of_methods(tmp_path: Path) -> None:
    fields = {"key": 1, "copy": 2, "model_config": 3, "to_json": None, "model_x": [4]}
    (row,) = read_rows([write(tmp_path / "a.jsonl", [canonical(0, **fields)])])
    assert row.key == ("a", 0)
    assert json.loads(row.to_json()) == canonical(0, **fields)


@pytest.mark.slow
@pytest.mark.skipif("QUORUM_TEST_DATA" not in os.environ, reason="QUORUM_TEST_DATA is not set")
def test_real_samples() -> None:
    files = sorted((Path(os.environ["QUORUM_TEST_DATA"]) / "samples").glob("*.jsonl.gz"))
    assert files
    for file in files:
        counts = ReadCounts()
        rows = list(read_rows([file], counts=counts))
        assert len({row.key for row in rows}) == len(rows) == counts.num_rows > 500
        assert counts.num_bad_rows == counts.num_duplicates == 0
        assert all(row.problem and row.expected_answer for row in rows)


def test_ranks_by_another_field(tmp_path: Path) -> None:
    rows = [{"id": "p", "sample": i, "generation": "", "reward_model_score": 0.9, "mean_token_prob": i} for i in (0, 1)]
    path = tmp_path / "rows.jsonl"
    path.write_text("".join(json.dumps(row) + "\n" for row in [*rows, {"id": "p", "sample": 2, "generation": ""}]))
    found = read_rows([path], options=ReadOptions(score="mean_token_prob"))
    assert [row.reward_model_score for row in found] == [0.0, 1.0, None]
    with pytest.raises(RowError, match=r"rows\.jsonl:1: `id` must be a number to rank by; got \"p\""):
        list(read_rows([path], options=ReadOptions(score="id")))


def test_ranking_by_the_default_field_changes_nothing(tmp_path: Path) -> None:
    for record in (canonical(0, reward_model_score=0.9), {"question": "q", "samples": [{"text": "a", "score": 0.8}]}):
        path = write(tmp_path / "a.jsonl", [record])
        assert list(read_rows([path], options=ReadOptions(score="reward_model_score"))) == list(read_rows([path]))


@pytest.mark.parametrize("fields", [{"id": "a", "sample": 0}, {"problem": "p"}], ids=["canonical", "nemo-skills"])
def test_a_null_solution_is_an_empty_one(fields: dict[str, object], tmp_path: Path) -> None:
    path = write(tmp_path / "a.jsonl", [{**fields, "generation": None, "expected_answer": "1"}])
    (row,) = read_rows([path])
    assert row.generation == ""
