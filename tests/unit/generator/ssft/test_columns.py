"""Trainers take the columns that `quorum data` takes, and say which."""

import csv
from pathlib import Path

import pytest

from quorum.errors import RowError
from quorum.generator.ssft.columns import is_worked
from quorum.generator.ssft.recipe import SourceSection
from quorum.generator.ssft.rows import describe_source, read_training_rows
from quorum.problems import read_problems
from quorum.training.problem_files import describe_columns

QUESTION, WORKED = "Chloe has 9 bags with 3 seeds each. How many seeds is that?", "9 * 3 = 27. The answer is 27."


def sheet(folder: Path, header: str, *rows: tuple[str, ...]) -> SourceSection:
    with (folder / "p.csv").open("w", newline="") as file:
        csv.writer(file).writerows([header.split(","), *rows])
    return SourceSection(path=folder / "p.csv")


@pytest.mark.parametrize(
    ("header", "answer"),
    [
        ("question,solution,answer", "27"),
        ("Question,Solution,Answer", "27"),
        ("question,solution,answer", "\\boxed{27}"),
        ("question,solution,answer", "The answer to this question is 27"),
        ("Problem Text,Worked Solution,Correct Answer", "27"),
        ("prompt,solution,target", "27"),
        ("query,rationale,gold", "27"),
        ("input,explanation,label", "27"),
    ],
)
def test_ssft_learns_the_solution_that_the_data_command_reads(header: str, answer: str, tmp_path: Path) -> None:
    source = sheet(tmp_path, header, (QUESTION, WORKED, answer))
    (row,), (problem,) = read_training_rows(source), read_problems([source.path])
    assert (row.problem, row.completion) == (problem.problem, problem.solution) == (QUESTION, WORKED)
    asked, solved, answered = header.split(",")
    assert describe_source(source).endswith(f"p.csv: learning the solutions in `{solved}` of the problems in `{asked}`")
    assert describe_columns(source.path, "expected_answer", "solution").endswith(
        f"p.csv: problems from `{asked}`, answers from `{answered}`, solutions from `{solved}`"
    )


@pytest.mark.parametrize(
    "header", ["question,answer,solution", "question,response,solution", "question,rationale,output"]
)
def test_a_worked_solution_comes_before_a_bare_answer_of_any_name(header: str, tmp_path: Path) -> None:
    (row,) = read_training_rows(sheet(tmp_path, header, (QUESTION, WORKED, "27")))
    assert row.completion == WORKED


def test_the_options_of_a_question_are_learned_as_they_are_asked(tmp_path: Path) -> None:
    source = sheet(tmp_path, "question,A,B,C,solution,answer", (QUESTION, "12", "27", "3", WORKED, "B"))
    (row,), (problem,) = read_training_rows(source), read_problems([source.path])
    assert row.problem == problem.problem != QUESTION


def test_bare_answers_are_learned_only_on_request(tmp_path: Path) -> None:
    source = sheet(tmp_path, "question,answer", (QUESTION, "27"))
    with pytest.raises(RowError, match=r"`answer` has final answers.*fields: \{problem: question, solution: answer\}"):
        list(read_training_rows(source))
    (row,) = read_training_rows(SourceSection(path=source.path, fields={"problem": "question", "solution": "answer"}))
    assert row.completion == "27"


def test_an_empty_solution_is_not_replaced_by_the_answer(tmp_path: Path) -> None:
    source = sheet(tmp_path, "question,solution,answer", (QUESTION, WORKED, "27"), ("1 + 1?", "", "2"))
    with pytest.raises(RowError, match=r"p\.csv:3: .*solution"):
        list(read_training_rows(source))


@pytest.mark.parametrize(
    "text",
    [
        "27",
        "-1,250.5",
        "x = 5",
        "B",
        "12 square meters",
        "3/4",
        "(1, 2)",
        "\\frac{1}{2} + \\sqrt{3} i",
        "2-3",
        "Tuesday",
    ],
)
def test_final_answers_are_not_worked(text: str) -> None:
    assert not is_worked(text)


@pytest.mark.parametrize(
    "text",
    [
        "9*3=27",
        "n0=9\nanswer=n0*3",
        "#### 27",
        "Nine bags of three seeds are 27.",
        "每袋有三颗种子所以九袋一共有二十七颗种子",
    ],
)
def test_short_solutions_are_worked(text: str) -> None:
    assert is_worked(text)
