"""Files whose names say little: they are read if their own grades confirm a reading, and otherwise get advice."""

import io
import json
import shlex
import sys
from pathlib import Path
from typing import Any

import pytest
from pandas import DataFrame

from quorum.api.sample_data import grade_samples
from quorum.cli import main
from quorum.errors import InputError
from quorum.samples import ReadOptions, read_rows
from quorum.samples.detection.trial import UnclearFile
from quorum.samples.fields.paths import paths_in, paths_named, spelled
from tests.conditions import unpublished_file
from tests.result_files import (
    ACCURACY,
    ANSWERS,
    PAIRS,
    PLAIN,
    QUESTIONS,
    flat,
    nested,
    save,
    summary,
    text,
)

LISTED = nested(lambda q, a, given: {"q": q, "a": a, "drafts": list(map(text, given)), "ok": [g == a for g in given]})
CONFIRMED = {
    "flat": flat(lambda q, a, given: {"task": q, "key": a, "work": text(given), "ok": given == a}),
    "parallel lists": LISTED,
    "lists as Python writes them": DataFrame(LISTED),
    "deep": nested(
        lambda q, a, given: {
            "item": {"statement": q, "meta": {"final": a}},
            "runs": {"all": [{"trace": {"raw": text(g)}, "eval": {"hit": int(g == a)}} for g in given]},
        }
    ),
    "numbered columns": nested(
        lambda q, a, given: (
            {"q": q, "a": a}
            | {f"cot_{i}": text(g) for i, g in enumerate(given)}
            | {f"cot_{i}_correct": g == a for i, g in enumerate(given)}
        )
    ),
    "tuples": nested(lambda q, a, given: {"q": q, "a": a, "graded": [[text(g), g == a] for g in given]}),
    "`answer` is the model's": flat(
        lambda q, a, given: {"question": q, "response": text(given), "answer": given, "truth": a, "hit": given == a}
    ),
    "`output` is the data set's": flat(
        lambda q, a, given: {"input": q, "output": text(a), "gold": a, "predict": text(given), "correct": given == a}
    ),
}


@pytest.mark.parametrize("name", CONFIRMED)
def test_goes_ahead_where_the_grades_confirm_it(name: str, tmp_path: Path) -> None:
    samples = grade_samples(save(tmp_path, CONFIRMED[name]))
    assert summary(samples) == (12, 48, ACCURACY)
    assert samples.graded.problems[0].problem.expected_answer in QUESTIONS.values()
    assert "confirm this on 100% of 48 samples" in samples.counts.notes[0]


def vote(question: str) -> str:
    return max(ANSWERS[question], key=ANSWERS[question].count)


UNCONFIRMED = {
    "a vote next to the reference": flat(lambda q, a, g: {"q": q, "voted": vote(q), "work": text(g), "key": a}),
    "a name with a space and a dot": flat(lambda q, a, g: {"Q": q, "gpt-3.5 says": text(g), "True value": a}),
    "logits as scores": flat(lambda q, a, g: {"question": q, "work": text(g), "gold": a, "score": len(g) - 1.5}),
    "runs around the records": [
        {"run": run, "items": flat(lambda q, a, g: {"q": q, "work": text(g), "key": a})[run::4]} for run in range(4)
    ],
    "keyed by model": nested(
        lambda q, a, given: {
            "q": q,
            "key": a,
            "by": {name: {"work": text(g)} for name, g in zip("wxyz", given, strict=True)},
        }
    ),
    "an excerpt before the table": {
        "failures": flat(lambda q, a, g: {"question": q, "response": text("1"), "gold": a})[:5],
        "results": flat(lambda q, a, g: {"question": q, "response": text(g), "gold": a}),
    },
    "two tables": {"ours": flat(lambda q, a, g: {"q": q, "work": text(g), "key": a}), "theirs": LISTED},
}


@pytest.mark.slow
@pytest.mark.parametrize("name", UNCONFIRMED)
def test_the_first_printed_command_gives_the_report(
    name: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["report", str(save(tmp_path, UNCONFIRMED[name])), "--json"]) == 2
    command = next(line for line in capsys.readouterr().err.splitlines() if line.strip().startswith("quorum report"))
    assert main(shlex.split(command)[1:]) == 0
    report = json.loads(capsys.readouterr().out)
    assert report["num_problems"] == 12
    assert report["metrics"][0]["value"] == pytest.approx(ACCURACY)


def test_advice_includes_skipping_a_stray_line(tmp_path: Path) -> None:
    lines = [json.dumps(row) for row in UNCONFIRMED["a vote next to the reference"]]
    (tmp_path / "a.jsonl").write_text("\n".join([*lines, '"accuracy: 0.625"']))
    with pytest.raises(UnclearFile, match=r"line 49 is unreadable(?s:.*)add --skip-bad-rows --field generation=work"):
        grade_samples(tmp_path / "a.jsonl")


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize(("typed", "code"), [("9\n1\n", 0), ("\n", 2), ("", 2)])
def test_asks_on_a_terminal(typed: str, code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stdin", Terminal(typed))
    monkeypatch.setattr(sys, "stderr", shown := Terminal())
    path, output = save(tmp_path, UNCONFIRMED["a vote next to the reference"]), tmp_path / "rows.jsonl"
    assert main(["import", str(path), "-o", str(output)]) == code
    assert 'work  "I add the two numbers.' in shown.getvalue()
    assert "Run which one?" in shown.getvalue()
    assert output.exists() == (code == 0)


@pytest.mark.parametrize("column", ["voted_answer", "winner"])
def test_a_vote_is_no_reference(column: str, tmp_path: Path) -> None:
    rows = flat(lambda q, _, g: {"question": q, "response": text(g), column: vote(q), "agrees": g == vote(q)})
    with pytest.raises(InputError, match="The file has no expected answers") as caught:
        grade_samples(save(tmp_path, rows))
    assert not isinstance(caught.value, UnclearFile)


def test_a_copy_of_the_models_answer_is_no_reference(tmp_path: Path) -> None:
    rows = [{"id": number, "completion": text(str(number)), "answer": str(number)} for number in range(40)]
    with pytest.raises(InputError, match="seems to be the model's own answer"):
        grade_samples(save(tmp_path, rows))
    assert summary(grade_samples(save(tmp_path, rows), fields={"expected_answer": "answer"})) == (40, 40, 1.0)


def test_two_models_with_their_own_grades_are_not_chosen_between(tmp_path: Path) -> None:
    def row(question: str, expected: str, given: str) -> dict[str, Any]:
        other = expected if given == "7" or len(expected) == 4 else "9"
        base = {"base_work": text(given), "base_ok": given == expected}
        return {"q": question, "key": expected, **base, "tuned_work": text(other), "tuned_ok": other == expected}

    with pytest.raises(UnclearFile) as caught:
        grade_samples(save(tmp_path, flat(row)))
    assert all(f"generation={name}_work" in str(caught.value) for name in ("base", "tuned"))


@pytest.mark.parametrize("name", [name for name in CONFIRMED if isinstance(CONFIRMED[name], list)])
def test_field_names_every_path(name: str) -> None:
    records = CONFIRMED[name]
    for path in paths_in(records):
        assert path in paths_named(spelled(path), records)


@pytest.mark.parametrize("spelling", ["runs.all.0.trace.raw", "runs.all[0].trace", "runs.all.-4.trace.raw"])
def test_field_names_one_element_of_a_list(spelling: str, tmp_path: Path) -> None:
    fields = {"generation": spelling, "problem": "item.statement", "expected_answer": "item.meta.final"}
    assert summary(grade_samples(save(tmp_path, CONFIRMED["deep"]), fields=fields)) == (12, 12, 1.0)


def test_further_scores_and_token_counts_are_kept(tmp_path: Path) -> None:
    record = {"question": "q", "responses": ["1", "2"], "num_tokens": [5, 6], "rm": {"prm_score": [0.5, 0.25]}}
    rows = list(read_rows([save(tmp_path, [record])]))
    assert [(row.num_generated_tokens, row.number("rm.prm_score")) for row in rows] == [(5, 0.5), (6, 0.25)]
    ranked = read_rows([save(tmp_path, [record])], options=ReadOptions(score="rm.prm_score"))
    assert [row.reward_model_score for row in ranked] == [0.5, 0.25]
    frame = DataFrame([{"id": "a", "predicted_answer": "1", "completion_tokens": 9, "judge_score": 2.5}])
    (row,) = read_rows([save(tmp_path, frame)])
    assert (row.num_generated_tokens, row.model_dump()["judge_score"]) == (9, 2.5)


def test_a_table_without_a_header(tmp_path: Path) -> None:
    rows = [
        (f"{question} Let me think about it step by step. {text(answer)}", answer)
        for question, answer in QUESTIONS.items()
    ]
    (tmp_path / "a.csv").write_text(DataFrame(rows).to_csv(index=False, header=False))
    fields = {"generation": "column A", "expected_answer": "column B"}
    assert summary(grade_samples(tmp_path / "a.csv", fields=fields)) == (12, 12, 1.0)


class TestChecks:
    def test_copies_of_a_problem_become_its_samples(self) -> None:
        rows = [
            {
                "id": f"{run}-{number}",
                "sample": 0,
                "problem": q,
                "expected_answer": a,
                "generation": text(ANSWERS[q][run]),
            }
            for run in range(4)
            for number, (q, a) in enumerate(QUESTIONS.items())
        ]
        samples = grade_samples(rows)
        assert summary(samples) == (12, 48, ACCURACY)
        assert "12 problems appear 4 times each" in samples.counts.notes[0]
        without_texts = grade_samples([{**row, "problem": ""} for row in rows])
        assert "as if 12 problems were listed 4 times" in without_texts.counts.notes[0]

    def test_one_text_with_several_answers_is_several_problems(self) -> None:
        rows = flat(lambda _, a, given: {"question": "Find x in the figure.", "gold": a, "response": text(given)})
        assert summary(grade_samples(rows)) == (12, 48, ACCURACY)

    def test_a_mistyped_reference_is_no_further_problem(self) -> None:
        rows = flat(lambda q, a, given: {"question": q, "gold": a, "response": text(given)})
        with pytest.raises(InputError, match="has two expected answers"):
            grade_samples([*rows[:-1], {**rows[-1], "gold": "0"}])

    def test_runs_in_one_file_are_named(self) -> None:
        rows = nested(lambda q, a, given: {"id": q, "gt": a, "samples": list(map(text, given))})
        samples = grade_samples([{**row, "temp": temp} for temp in (0.5, 1) for row in rows])
        assert summary(samples) == (12, 96, ACCURACY)
        assert "add --field model=temp" in samples.counts.notes[0]

    @pytest.mark.parametrize("has_texts", [True, False])
    def test_solutions_of_other_problems(self, has_texts: bool) -> None:
        things = "apples boats coins doors eggs forks goats hats inks jars keys lamps".split()
        questions = [f"Tom has {a} {thing} and buys {b} more." for thing, (a, b) in zip(things, PAIRS, strict=True)]
        answers = list(QUESTIONS.values())

        def notes(shift: int) -> list[str]:
            texts = [f"{q} {text(a)}" if has_texts else a for q, a in zip(questions, answers, strict=True)]
            rows = [{"question": q, "gold": answers[i], "response": texts[i - shift]} for i, q in enumerate(questions)]
            return grade_samples(rows).counts.notes

        assert notes(0) == []
        assert any("than their own" in note for note in notes(1))


REPORTED = {  # problems, samples, Pass@1
    "details_sums_0_2025-03-01T10-00-00.000000.parquet": (4, 4, 3 / 4),
    "graded_lists.jsonl": (3, 9, 2 / 3),
    "judge_disagrees.jsonl": (2, 12, 2 / 3),
    "points_as_score.json": (4, 4, 3 / 4),
    "process_steps.json": (4, 4, 1 / 2),
    "repeated_problems.jsonl": (4, 12, 2 / 3),
    "rule_rewards.jsonl": (2, 8, 5 / 8),
    "runs_by_temperature.json": (4, 24, 2 / 3),
    "solution_as_text_grades_as_list.jsonl": (4, 4, 3 / 4),
    "yes_no_choices.jsonl": (4, 4, 3 / 4),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", REPORTED)
def test_reported_files(name: str) -> None:
    path = unpublished_file(f"reported/files/{name}")
    assert summary(grade_samples(path)) == pytest.approx(REPORTED[name])


def test_a_list_of_all_samples_wins_over_the_one_that_was_chosen(tmp_path: Path) -> None:
    def row(question: str, answer: str, given: list[str]) -> dict[str, Any]:
        chosen = {"response": text(vote(question)), "majority_answer": vote(question)}
        return {"question": question, "gold": answer, **chosen, "all_responses": list(map(text, given))}

    assert summary(grade_samples(save(tmp_path, nested(row)))) == (12, 48, ACCURACY)


def test_a_solution_that_is_in_the_lists_of_other_problems_stays(tmp_path: Path) -> None:
    rows = [
        {
            "question": f"{i} + 100?",
            "gold": i + 100,
            "response": text(f"{i + 100}"),
            "outputs": [text(f"{i + 101}")] * 2,
        }
        for i in range(12)
    ]
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 12, 1.0)


@pytest.mark.parametrize("last_line", ["answer = x * 1", "ans = x * 1", "print(x * 1)"])
def test_programs_in_a_plain_table_are_run(last_line: str, tmp_path: Path) -> None:
    rows = flat(lambda q, a, given: {"question": q, "gold": a, "response": f"# add them\nx = {given}\n{last_line}"})
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 48, ACCURACY)


def test_a_line_of_text_after_the_records_can_be_skipped(tmp_path: Path) -> None:
    rows = flat(lambda q, a, given: {"question": q, "gold": a, "response": text(given)})
    path = tmp_path / "results.json"
    path.write_text("".join(json.dumps(row, indent=2) + "\n" for row in rows) + "Accuracy: 62.5 (30 / 48)\n")
    with pytest.raises(InputError, match="--skip-bad-rows"):
        grade_samples(path)
    assert summary(grade_samples(path, skip_bad_rows=True)) == (12, 48, ACCURACY)


def test_asks_if_the_files_grades_accept_answers_that_we_only_guess(tmp_path: Path) -> None:
    def row(question: str, answer: str, given: str) -> dict[str, Any]:
        unusual = f"Submit<{given}> after 2 steps."
        return {"question": question, "gold": answer, "response": text(given) if len(answer) > 3 else unusual}

    rows = [row(q, QUESTIONS[q], g) | {"solved": g == QUESTIONS[q]} for q in QUESTIONS for g in ANSWERS[q]]
    with pytest.raises(UnclearFile, match="`solved` calls 62% of the samples correct, but Quorum finds 19%") as asked:
        grade_samples(save(tmp_path, rows))
    assert [advice.result[-11:] for advice in asked.value.advice] == ["62% correct", "19% correct"]


def test_grades_that_accept_clearly_wrong_answers_are_only_mentioned(tmp_path: Path) -> None:
    samples = grade_samples(save(tmp_path, [row | {"success": number > 0} for number, row in enumerate(PLAIN)]))
    assert summary(samples) == (12, 48, ACCURACY)
    assert "`success` calls 98% of the samples correct" in samples.counts.notes[0]


def test_each_printed_command_has_all_options_that_the_file_needs(tmp_path: Path, capsys) -> None:
    rows = flat(lambda q, gold, answer: {"question": q, "response": text(answer), "answer": gold})
    for number, row in enumerate(rows):
        row |= {"score": number / 7 - 3, "answer": row["answer"] if number >= 4 else None}
    for options in ([], ["--score-transform", "minmax"]):
        assert main(["report", str(save(tmp_path, rows)), *options]) == 2
        printed = shlex.split(capsys.readouterr().err.splitlines()[-1])
        assert printed[-1] == "--skip-unlabelled"
        assert main(printed[1:]) == 0
