"""Samples in memory: each kind gives the same report as the file that holds them."""

import json
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from datasets import Dataset, DatasetDict
from pandas import DataFrame, read_json

import quorum
from quorum.api.sample_data import grade_samples
from quorum.samples import read_records

QUESTIONS = {"What is 2 + 3?": 5, "What is 2 + 4?": 6, "What is half of 3?": 1.5}
ROWS: list[dict[str, Any]] = [
    {
        "id": f"p{i}",
        "sample": sample,
        "problem": question,
        "expected_answer": str(expected),
        "generation": f"It is {expected if sample <= i else 7}.",
        "reward_model_score": 0.9 if sample <= i else 0.2,
    }
    for i, (question, expected) in enumerate(QUESTIONS.items())
    for sample in range(4)
]


def values(data: Any) -> dict[tuple[str, int | None], float]:
    return {(metric.name, metric.k): metric.value for metric in quorum.report(data).metrics}


@pytest.fixture(scope="module")
def expected(tmp_path_factory: pytest.TempPathFactory) -> dict[tuple[str, int | None], float]:
    path = tmp_path_factory.mktemp("rows") / "rows.jsonl"
    path.write_text("".join(json.dumps(row) + "\n" for row in ROWS))
    found = values(path)
    assert found == values(str(path)) == values([path]) == values(read_json(path, lines=True))
    return found


def test_lists_frames_and_datasets(expected: dict[tuple[str, int | None], float]) -> None:
    assert values(ROWS) == values(iter(ROWS)) == values(DataFrame(ROWS)) == values(Dataset.from_list(ROWS)) == expected


@pytest.mark.slow
@pytest.mark.parametrize("text", ["response", "completion", "output"])
@pytest.mark.parametrize("extra", [{}, {"id": range(len(ROWS))}, {"time": "2026-01-01"}], ids=str)
def test_common_column_names(text: str, extra: dict[str, Any], expected: dict[tuple[str, int | None], float]) -> None:
    """Without `sample`, rows with the same question are samples of one problem, even if each row has its own `id`."""
    names = {"problem": "question", "generation": text, "expected_answer": "answer", "reward_model_score": "score"}
    frame = DataFrame(ROWS).drop(columns=["id", "sample"]).rename(columns=names).assign(**extra)
    assert values(frame) == expected


def test_a_list_of_samples_in_each_row(expected: dict[tuple[str, int | None], float]) -> None:
    frame = DataFrame(ROWS).groupby("problem", sort=False).agg(list).reset_index()
    rows = DataFrame(
        {
            "question": frame["problem"],
            "answer": frame["expected_answer"].str[0],
            "samples": frame["generation"],
            "scores": frame["reward_model_score"],
        }
    )
    assert values(rows) == expected


def test_a_target_comes_before_an_answer() -> None:
    """Next to a `target`, `answer` is the model's."""
    (row,) = read_records([{"question": "?", "output": "It is 4.", "answer": "4", "target": "... #### 5"}])
    assert row.expected_answer == "5"


@pytest.mark.parametrize("missing", [None, "", float("nan")])
def test_a_missing_solution_counts_as_wrong(missing: str | float | None) -> None:
    rows = [{**ROWS[0], "sample": i, "generation": "It is 5." if i else missing} for i in range(4)]
    listed = [{"question": "?", "answer": "5", "samples": [None, {"text": None}, {"message": {"content": None}}, "5"]}]
    assert quorum.report(DataFrame(rows)).to_pandas().loc["Pass@1", "value"] == 0.75
    assert quorum.report(listed).to_pandas().loc["Pass@1", "value"] == 0.25


def test_graded_and_new_samples_in_one_frame(expected: dict[tuple[str, int | None], float]) -> None:
    """The new ones have no `predicted_answer`, which is None in the frame."""
    graded = [{**row, "predicted_answer": row["generation"].split()[-1][:-1]} for row in ROWS[::2]]
    assert values(DataFrame([*graded, *ROWS[1::2]])) == expected


def test_arrays_inside_arrays() -> None:
    """As pandas reads lists of lists from Parquet."""
    steps, chat = np.array([0.5, 0.9]), np.array([{"role": "assistant", "content": "It is 5."}])
    row = {
        "problem": "2 + 3?",
        "answer": "5",
        "responses": np.array([chat, chat]),
        "scores": np.array([steps, steps]),
    }
    row |= {name: np.array([*value, None], dtype=object)[:-1] for name, value in row.items() if name[-1] == "s"}
    assert quorum.report(DataFrame([row])).to_pandas().loc["Pass@1", "value"] == 1


def test_errors_name_python_arguments_in_a_note() -> None:
    with pytest.raises(quorum.InputError) as caught:
        quorum.report([{**ROWS[0], "reward_model_score": 7.5}])
    assert caught.value.__notes__ == ["In Python, options are keyword arguments: score_transform."]


def test_missing_values_are_none() -> None:
    frame = DataFrame(ROWS).assign(reward_model_score=[None, *[0.5] * (len(ROWS) - 1)])
    assert quorum.report(frame).num_missing_scores == 1


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (
            DataFrame({"problem": ["?"], "solution": ["5"], "answer": ["5"]}),
            r"no column is known to hold the model's solutions\. Columns: problem, solution, answer\. (?s:.*)"
            "add --field generation=solution",
        ),
        ([{"problem": "?", "response": "5"}], "no column is known to hold the expected answers"),
        ([{"q": "?", "response": "5", "answer": "5"}], "hold the problems(?s:.*)add --field problem=q"),
        (DatasetDict({"test": Dataset.from_list(ROWS)}), r"one split of a DatasetDict: data\['test'\]"),
        ([5], "must be a path, a list of dicts, a pandas DataFrame or a Dataset; got a list of int"),
        (DataFrame(ROWS).head(0), "the data is empty"),
        ([{**ROWS[0], "reward_model_score": 7.5}], "row 1 of the data: .*7.5"),
    ],
    ids=["no solutions", "no expected answers", "no problem", "splits", "numbers", "empty", "bad score"],
)
def test_errors(data: Any, message: str) -> None:
    with pytest.raises(quorum.InputError, match=message):
        quorum.report(data)


def test_a_path_to_nothing() -> None:
    with pytest.raises(quorum.InputError, match=r"nowhere\.jsonl"):
        quorum.report(Path("nowhere.jsonl"))


def test_rows_without_problems_count_as_one_each() -> None:
    samples = grade_samples([{"response": "5", "answer": "5"}, {"response": "6", "answer": "7"}])
    assert len(samples.graded.problems) == 2
    assert "each row counts as a problem of its own" in samples.counts.notes[0]
