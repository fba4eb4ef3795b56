"""Layouts that scripts and trainers write: each file holds the same samples, and gives the same grades."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from pandas import DataFrame

from quorum.api.sample_data import GradedSamples, grade_samples
from quorum.errors import InputError

PROBLEMS = {"What is 2 + 3?": "5", "How many legs do 3 spiders have?": "24", "Half of 58?": "29"}
ANSWERS = {question: [answer, answer, "7", answer] for question, answer in PROBLEMS.items()}
Layout = Callable[[str, str, str], dict[str, Any]]  # (question, expected answer, answer of the sample) -> record


def solution(answer: str) -> str:
    return f"Let me think.\nThe answer is \\boxed{{{answer}}}."


def table(layout: Layout) -> list[dict[str, Any]]:
    return [layout(question, PROBLEMS[question], answer) for question, answers in ANSWERS.items() for answer in answers]


def plain(question: str, expected: str, answer: str) -> dict[str, Any]:
    return {"question": question, "gold_answer": expected, "response": solution(answer)}


def lists(column: str, sample: Callable[[str], Any]) -> list[dict[str, Any]]:
    return [
        {"question": question, "reference_answer": expected, column: [sample(answer) for answer in ANSWERS[question]]}
        for question, expected in PROBLEMS.items()
    ]


def by_question(record: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in record.items() if name != "question"}


ROWS = table(plain)
FRAME = DataFrame(ROWS)
INSIDE_ONE_OBJECT: dict[str, Any] = {
    "under a key": {"accuracy": 0.75, "config": {"model": "small"}, "results": ROWS},
    "under a key with the name of a column": {"generations": ROWS, "model_path": "models/small"},
    "deeper": {"run": {"date": "2026-01-01"}, "eval": {"sums": {"details": ROWS, "accuracy": 0.75}}},
    "with the wrong ones again": {"results": ROWS, "wrong_cases": ROWS[2:3]},
    "keyed by number": {str(number): row for number, row in enumerate(ROWS)},
    "keyed by question": {
        question: [by_question(row) for row in ROWS if row["question"] == question] for question in PROBLEMS
    },
    "a list per column": FRAME.to_dict("list"),
    "a list per column, deeper": {"run": {"outputs": FRAME.to_dict("list")}},
    "a list per column, with plural names": {f"{name}s": column for name, column in FRAME.to_dict("list").items()},
    "pandas": json.loads(FRAME.to_json()),
    "pandas, split": json.loads(FRAME.to_json(orient="split")),
    "the dataset viewer": {"features": [], "rows": [{"row_idx": 0, "row": row, "truncated_cells": []} for row in ROWS]},
    "OpenCompass": {
        str(number): {
            "origin_prompt": [{"role": "HUMAN", "prompt": row["question"]}],
            "prediction": row["response"],
            "gold": row["gold_answer"],
        }
        for number, row in enumerate(ROWS)
    },
    "problems keyed by number": dict(enumerate(lists("samples", lambda answer: {"idx": 0, "text": solution(answer)}))),
}
STEPS = table(
    lambda question, expected, answer: {
        "generator": "small",
        "problem": question,
        "steps": solution(answer).split("\n"),
        "final_answer_correct": answer == expected,
        "label": -1 if answer == expected else 1,
    }
)
RECORDS: dict[str, list[dict[str, Any]]] = {
    "a list with the only text or answer": [
        {**row, "reference": [row.pop("reference_answer")]}
        for row in lists("choices", lambda answer: {"index": 0, "turns": [solution(answer)]})
    ],
    "objects with names of columns": lists("model_outputs", lambda answer: {"model_output": solution(answer)}),
    "objects with answers": lists("predictions", lambda answer: {"answer": solution(answer), "finish_reason": "stop"}),
    "conversations": lists(
        "rollouts", lambda answer: {"messages": [{"role": "assistant", "content": solution(answer)}]}
    ),
    "a column with another name": lists("model_answers", lambda answer: {"solution": solution(answer)}),
    "short answers": lists("predictions", str),
    "steps of a solution": STEPS,
    "options by letter": table(
        lambda question, expected, answer: {
            "question": question,
            "options": {"A": 99, "B": int(expected), "C": 98},
            "answer": "B",
            "response": f"So it is {answer}.",
        }
    ),
    "lists with one text each": table(
        lambda question, expected, answer: {
            "id": f"q-{expected}",
            "question": question,
            "gold": expected,
            "outputs": [solution(answer)],
        }
    ),
    "ZeroEval, with JSON as the reply": table(
        lambda question, expected, answer: {
            "session_id": f"math-test-#{question}",
            "chat_history": [question],
            "output": [json.dumps({"reasoning": "I add, and 7 is wrong.", "answer": answer}, indent=2)],
            "generator": "small",
            "question": question,
            "answer": f"# {expected}",
        }
    ),
    "nested": table(lambda question, expected, answer: {"doc": plain(question, expected, answer), "time": 2.5}),
}


def side_by_side(cells: Callable[[list[str]], dict[str, Any]]) -> list[dict[str, Any]]:
    """A row per problem, with a column for each sample."""
    return [
        {"question": question, "answer": PROBLEMS[question], **cells(answers)} for question, answers in ANSWERS.items()
    ]


RECORDS |= {
    "numbered columns": side_by_side(
        lambda answers: {f"Response {number}": solution(answer) for number, answer in enumerate(answers, 8)}
    ),
    "lists with one text each, and an id for each sample": [
        {
            "id": f"sample-{number}",
            "question": row["question"],
            "gold": row["gold_answer"],
            "outputs": [row["response"]],
        }
        for number, row in enumerate(ROWS)
    ],
    "columns with objects": side_by_side(
        lambda answers: {f"model {'abcd'[i]}": {"solution": solution(a)} for i, a in enumerate(answers)}
    ),
}


def write(path: Path, records: Any) -> Path:
    is_one = isinstance(records, dict)
    path.write_text(json.dumps(records, indent=1) if is_one else "".join(json.dumps(row) + "\n" for row in records))
    return path


def shares(samples: GradedSamples) -> list[float]:
    problems = samples.graded.problems
    return [sum(map(problem.is_correct, problem.labels)) / len(problem.labels) for problem in problems]


@pytest.mark.parametrize("name", INSIDE_ONE_OBJECT)
def test_records_inside_one_object(name: str, tmp_path: Path) -> None:
    assert shares(grade_samples(write(tmp_path / "results.json", INSIDE_ONE_OBJECT[name]))) == [0.75] * 3


@pytest.mark.parametrize("name", RECORDS)
def test_names_and_steps(name: str, tmp_path: Path) -> None:
    assert shares(grade_samples(write(tmp_path / "samples.jsonl", RECORDS[name]))) == [0.75] * 3


def test_a_file_per_run_with_one_solution_each(tmp_path: Path) -> None:
    """As leaderboards keep them, with the same model's name in two files."""
    for run in range(4):
        records = [
            {"id": number, "question": question, "answer": expected, "output": [solution(ANSWERS[question][run])]}
            for number, (question, expected) in enumerate(PROBLEMS.items())
        ]
        write(tmp_path / f"run-{run}.jsonl", [{**record, "generator": "small"} for record in records])
    assert shares(grade_samples(tmp_path)) == [0.75] * 3


def test_scores_side_by_side(tmp_path: Path) -> None:
    """In a CSV file, where all cells are text."""
    rows = side_by_side(
        lambda answers: (
            {f"response_{i}": solution(answer) for i, answer in enumerate(answers)}
            | {f"score_{i}": i / 10 for i in range(len(answers))}
        )
    )
    DataFrame(rows).to_csv(tmp_path / "wide.csv", index=False)
    (first, *_) = grade_samples(tmp_path / "wide.csv").graded.problems
    assert [candidate.score for candidate in first.candidates] == [0.0, 0.1, 0.2, 0.3]


def test_a_column_per_model(tmp_path: Path) -> None:
    rows = side_by_side(lambda answers: {name: solution(answer) for name, answer in zip("abcd", answers, strict=True)})
    del rows[0]["d"]
    path = write(tmp_path / "models.jsonl", rows)
    with pytest.raises(InputError, match="add --field generation=a,b,c,d"):
        grade_samples(path)
    samples = grade_samples(path, fields={"generation": "a,b,c,d"})
    assert shares(samples) == [pytest.approx(2 / 3), 0.75, 0.75]
    assert [candidate.model for candidate in samples.graded.problems[0].candidates] == ["a", "b", "c"]


@pytest.mark.parametrize("marked", ["#### {}", "<answer>{}</answer>", "A: {}", "The answer is {}", r"\boxed{{{}}}"])
@pytest.mark.parametrize("column", ["prediction", "predicted_answer"])
def test_short_marked_predictions(marked: str, column: str, tmp_path: Path) -> None:
    rows = table(
        lambda question, expected, answer: {"question": question, "gold": expected, column: marked.format(answer)}
    )
    assert shares(grade_samples(write(tmp_path / "samples.jsonl", rows))) == [0.75] * 3


def test_several_tables_are_named(tmp_path: Path) -> None:
    other = table(lambda question, expected, _: plain(question, expected, expected))
    path = write(tmp_path / "runs.json", {"accuracy": {"direct": 0.75}, "details": {"direct": ROWS, "steps": other}})
    with pytest.raises(
        InputError, match=r"2 tables: details\.direct, details\.steps\.(?s:.*)add --records details\.direct"
    ):
        grade_samples(path)
    assert shares(grade_samples(path, records="details.direct")) == [0.75] * 3
    assert shares(grade_samples(path, records="details")) == [0.875] * 3
    with pytest.raises(InputError, match=r"no records at `direct`\. Choose from details\.direct, details\.steps"):
        grade_samples(path, records="direct")


@pytest.mark.slow
@pytest.mark.parametrize("layout", ["text", "no text", "lists"])
def test_ids_that_start_again_for_each_data_set(layout: str, tmp_path: Path) -> None:
    """The second data set begins after the rows that decide which columns the file has."""
    rows = []
    for name, sign in (("sums", "plus"), ("differences", "minus")):
        for number in range(110):
            answer = str(number + 4 if sign == "plus" else number - 4)
            row = {"dataset": name, "idx": number, "gold": answer, "response": f"The answer is {answer}."}
            question = {} if layout == "no text" else {"question": f"What is {number} {sign} 4?"}
            replies = {"response": [row["response"]]} if layout == "lists" else {}
            rows.append({**row, **question, **replies})
    assert shares(grade_samples(write(tmp_path / "samples.jsonl", rows))) == [1.0] * 220


@pytest.mark.parametrize("rewards", [(1.0, -1.0), (1, 0), (1.0, 0.0)])
@pytest.mark.parametrize("form", ["rows", "lists"])
def test_rewards_from_the_expected_answer_do_not_rerank(
    form: str, rewards: tuple[float, float], tmp_path: Path
) -> None:
    def row(question: str, expected: str, answer: str) -> dict[str, Any]:
        prompt = f"system\nBe brief.\nuser\n{question}\nassistant\n"
        return {"input": prompt, "output": solution(answer), "gts": expected, "score": rewards[answer != expected]}

    rows = table(row)
    if form == "lists":
        rows = lists("responses", solution)
        rows = [{**row, "scores": [rewards[0], rewards[0], rewards[1], rewards[0]]} for row in rows]
    samples = grade_samples(write(tmp_path / "rollouts.jsonl", rows))
    assert shares(samples) == [0.75] * 3
    assert not samples.graded.has_scores
    assert {problem.problem.text for problem in samples.graded.problems} == set(PROBLEMS)
    assert "computed from the expected answers" in samples.counts.notes[0]


def test_real_scores_stay(tmp_path: Path) -> None:
    def row(question: str, expected: str, answer: str) -> dict[str, Any]:
        return {**plain(question, expected, answer), "score": 0.9 if answer == expected else 0.2}

    assert grade_samples(write(tmp_path / "samples.jsonl", table(row))).graded.has_scores


@pytest.mark.parametrize("name", ["a.jsonl", "a.parquet", "a.csv", "a.eval", "a.json"])
def test_a_pointer_of_git_lfs(name: str, tmp_path: Path) -> None:
    path = tmp_path / name
    path.write_text(f"version https://git-lfs.github.com/spec/v1\noid sha256:{'0f' * 32}\nsize 4711234\n")
    with pytest.raises(
        InputError, match=f'pointer of Git LFS, not the data. Fetch the data with: git lfs pull .* "{name}"'
    ):
        grade_samples(path)


QUESTIONS = {"question": lambda question, *_: question, "response": lambda _, __, answer: solution(answer)}


@pytest.mark.parametrize(
    ("columns", "advice"),
    [
        (
            {"truth_value": lambda _, expected, __: expected, "step": 20},
            "add --field expected_answer=truth_value",
        ),
        ({"verdict": lambda _, expected, answer: int(answer == expected)}, "add --field symbolic_correct=verdict"),
        ({"score": lambda _, expected, answer: 2 * (answer == expected) - 1}, "add --field symbolic_correct=score"),
        ({"index": 3, "time": 1.5, "step": 20, "model": "small"}, "The file has no expected answers: add a column"),
        ({"response": None, "gold": "5", "tries": ["It is 5.", "Is it 6?"]}, "add --field generation=tries"),
        (
            {"response": None, "gold": "5", "generator": "small", "time": 1.5},
            "Add a column `generation`, or let a model",
        ),
        ({"question": None, "gold": "5", "q": lambda question, *_: question}, "add --field problem=q"),
        ({"question": None, "id": lambda question, *_: question}, "neither questions nor answers. Both belong to `id`"),
    ],
)
def test_advice_names_only_columns_that_fit(columns: dict[str, Any], advice: str, tmp_path: Path) -> None:
    def row(*sample: str) -> dict[str, Any]:
        values = {name: value(*sample) if callable(value) else value for name, value in (QUESTIONS | columns).items()}
        return {name: value for name, value in values.items() if value is not None}

    with pytest.raises(InputError, match=advice):
        grade_samples(write(tmp_path / "samples.jsonl", table(row)))


def test_a_report_in_which_nothing_is_right_names_the_likely_column(tmp_path: Path) -> None:
    rows = table(
        lambda question, expected, answer: {**plain(question, "see key", answer), "key": "", "truth": expected}
    )
    samples = grade_samples(write(tmp_path / "samples.jsonl", rows))
    assert shares(samples) == [0.0] * 3
    (note,) = samples.counts.notes
    assert "read from `gold_answer`" in note
    assert "add --field expected_answer=truth" in note
