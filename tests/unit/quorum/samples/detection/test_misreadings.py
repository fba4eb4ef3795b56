"""Layouts that are easy to misread, and files that hold no results."""

import json
import re
import shlex
from pathlib import Path
from typing import Any

import pytest
from pandas import DataFrame

from quorum.api.sample_data import grade_samples
from quorum.cli import main
from quorum.errors import InputError
from quorum.samples import read_rows
from quorum.samples.detection.trial import UnclearFile
from tests.result_files import ACCURACY, ANSWERS, PLAIN, QUESTIONS, flat, nested, save, summary, text


def accuracy_after_advice(path: Path, capsys) -> float:
    """Run `report`, and the first command that it prints if it stops."""
    arguments = ["report", str(path)]
    if main(arguments):
        arguments = shlex.split(next(line for line in capsys.readouterr().err.splitlines() if "  quorum " in line))[1:]
        assert main(arguments) == 0
    return float(re.findall(r"Pass@1 +\| +([\d.]+)%", capsys.readouterr().out)[0]) / 100


def chat(answer: str) -> list[dict[str, str]]:
    return [{"role": "user", "content": "Solve it."}, {"role": "assistant", "content": text(answer)}]


SUMMARY = {"accuracy": 0.5}
MISREAD = {
    "results of programs": flat(
        lambda q, gold, answer: {"question": q, "response": "I ran f(2) in a tool.", "gold": gold, "executed": answer}
    ),
    "a text with its value": [row | {"gold": [row["gold"], None if i % 8 < 4 else [1]]} for i, row in enumerate(PLAIN)],
    "models with grades and no reference": flat(
        lambda q, gold, answer: {"query": q, "output": text(answer), "correct": answer == gold, "model": answer[:1]}
    ),
    "a summary at the end": [*PLAIN, SUMMARY],
    "settings at the start": [{"seed": 1}, *PLAIN],
    "keyed by question": {q: [list(map(chat, ANSWERS[q])), gold] for q, gold in QUESTIONS.items()},
    "grades named after the model": flat(
        lambda q, gold, answer: {"prompt": q, "gpt-4": answer == gold, "gpt-4_response": text(answer)}
    ),
    "an answer beside its grade": flat(
        lambda q, gold, answer: {"q": q, "first": {"answer": answer, "is_correct": answer == gold}, "similarity": 1}
    ),
    "expected and got": {
        "suites": {"sums": flat(lambda q, gold, answer: {"expected": gold, "got": answer, "correct": answer == gold})}
    },
    "examples in front of each solution": flat(
        lambda q, gold, answer: {
            "question": q,
            "response": f"Q: What is 1 plus 1?\nA: The answer is 2.\n\nQ: {q}\nA: The answer is {answer}.\n\nQ: And 3?",
            "gold": gold,
        }
    ),
    "solutions named like a prompt": flat(
        lambda q, gold, answer: {"body": f"{q} " * 4 + "Go.", "question": q, "short_prompt": text(answer), "gold": gold}
    ),
    "answers that are sentences": flat(
        lambda q, gold, answer: {"question": q, "predicted_answer": f"Tom then has {answer} marbles.", "gold": gold}
    ),
    "references saved by str()": flat(
        lambda q, gold, answer: {"question": q, "response": text(f"{answer}, 1"), "gold": str([gold, "1"])}
    ),
    "an extraction that failed": flat(
        lambda q, gold, answer: {"question": q, "response": text(answer), "extracted_answer": answer[1:], "gold": gold}
    ),
    "shortened texts with their answers": flat(
        lambda q, gold, answer: {"question": q, "response": "I start with 1 and", "ans2": answer, "gold": gold}
    ),
    "grades saved as floats": DataFrame([row | {"correct": float(row["gold"] in row["response"])} for row in PLAIN]),
    "a text at the end of the array": [*PLAIN, "Accuracy: 62.5%"],
    "the model's text in `answer`": flat(
        lambda q, gold, answer: {
            "Question": q,
            "Answer": f"{'One step follows another. ' * 3}The answer is {answer}.",
            "Dataset Answer": f"Add both numbers.\n#### {gold}",
        }
    ),
    "rewards next to the texts": nested(
        lambda q, gold, given: {"ys": list(map(text, given)), "infos": [{"r": int(each == gold)} for each in given]}
    ),
    "a table next to an instruction": {
        "prompt": "Answer in one line.",
        "rows": flat(lambda q, gold, answer: {"id": q, "want": gold, "raw": f"ANSWER: {answer}"}),
    },
    "the model's `answers` next to the `answer`": flat(
        lambda q, gold, answer: {"problem": q, "answers": [text(answer)], "answer": f"#### {gold}"}
    ),
    "conversations whose ids repeat": [
        {"index": number % 5, "origin": {"answer": row["gold"]}}
        | {"pred": [{"role": "user", "content": row["question"]}, {"role": "assistant", "content": row["response"]}]}
        for number, row in enumerate(PLAIN)
    ],
    "lenient grades next to an oddly named reference": [
        {"question": row["question"], "output": row["response"], "expected_expected": row["gold"]}
        | {"correct": row["gold"] in row["response"] or number in (1, 2, 6)}
        for number, row in enumerate(PLAIN)
    ],
    "answers that a strict script missed": [
        {"question": row["question"], "full_response": row["response"], "expected": row["gold"]}
        | {"predicted": f"So it is {row['response'][-30:]}"[-30:] * (number % 3 > 0)}
        | {"correct": row["gold"] in row["response"] and number % 3 > 0}
        for number, row in enumerate(PLAIN)
    ],
    "`solution` after its `reasoning`": flat(
        lambda q, gold, answer: (
            {"task_id": q, "solution": text(answer), "ground_truth": gold}
            | {"reasoning": f"I wonder what the sum is. {text(answer if int(gold) % 2 else '1')} That looks fine."}
        )
    ),
    "references that are tests": flat(
        lambda q, gold, answer: {
            "task": q,
            "llm_code": text(answer),
            "reference": f"f({q})",
            "passed": answer == gold,
        }
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("layout", MISREAD)
def test_layouts_that_are_easy_to_misread(layout: str, tmp_path: Path, capsys) -> None:
    assert accuracy_after_advice(save(tmp_path, MISREAD[layout]), capsys) == pytest.approx(ACCURACY)


def test_a_record_without_samples_in_the_middle_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="neither a problem nor an id"):
        grade_samples(save(tmp_path, [*PLAIN[:9], SUMMARY, *PLAIN[9:]]))


def test_references_that_mark_no_answer_are_refused(tmp_path: Path) -> None:
    rows = [row | {"gold": f"{'One step follows another. ' * 4}It is {row['gold']}"} for row in PLAIN]
    with pytest.raises(InputError, match=r"worked solutions .* --judge"):
        grade_samples(save(tmp_path, rows))


@pytest.mark.parametrize(("empty", "num_samples"), [(range(24, 48), 24), (range(0, 48, 2), 48)])
def test_empty_samples_count_unless_the_run_ends_in_them(empty: range, num_samples: int, tmp_path: Path) -> None:
    rows = [row | {"response": ""} if number in empty else row for number, row in enumerate(PLAIN)]
    samples = grade_samples(save(tmp_path, rows))
    assert "24 of 48 samples are empty" in " ".join(samples.counts.notes)
    assert summary(samples)[1] == num_samples


def test_one_problem_by_several_models(tmp_path: Path) -> None:
    rows = [row | {"model": f"model {number % 2}"} for number, row in enumerate(PLAIN[:4])]
    assert main(["report", str(save(tmp_path, rows))]) == 0


def test_long_formulas_are_references_even_if_none_is_matched(tmp_path: Path) -> None:
    rows = [row | {"gold": " + ".join(f"{row['gold']} x^{power}" for power in range(2, 14))} for row in PLAIN]
    assert len(grade_samples(save(tmp_path, rows)).graded.problems) == len(QUESTIONS)


NO_READING = {
    "rewards": flat(lambda q, gold, answer: {"prompt": q, "completion": text(answer), "correctness_reward": len(gold)}),
    "grades of steps": flat(lambda q, gold, answer: {"prompt": q, "response": text(answer), "labels": [True, False]}),
    "settings": {"config": {"model_args": "pretrained=some/model, " * 4}, "task": {"doc_to_target": "{{answer}}"}},
}


@pytest.mark.parametrize("name", NO_READING)
def test_offers_no_reading_without_evidence(name: str, tmp_path: Path) -> None:
    with pytest.raises(InputError) as stopped:
        grade_samples(save(tmp_path, NO_READING[name]))
    assert not isinstance(stopped.value, UnclearFile)


def test_no_model_is_graded_by_the_columns_of_another(tmp_path: Path) -> None:
    def row(q: str, gold: str, given: list[str]) -> dict[str, Any]:
        runs = {"a": given, "b": given[::-1]}
        return {"question": q} | {
            name: [{"own_response": text(answer), "check": {"ok": answer == gold}} for answer in answers]
            for name, answers in runs.items()
        }

    with pytest.raises(UnclearFile) as asked:
        grade_samples(save(tmp_path, nested(row)))
    for advice in asked.value.advice:
        assert len({column.split(".")[0] for field, column, _ in advice.examples if field != "problem"}) == 1


def test_the_data_sets_solutions_do_not_replace_a_model_that_fails(tmp_path: Path) -> None:
    rows = [
        {"question": q, "answer": gold, "correct_reasoning": text(gold if number else "1"), "response": text("7")}
        for number, (q, gold) in enumerate(QUESTIONS.items())
    ]
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 12, 0.0)


def test_finds_the_solutions_that_end_in_the_models_answers(tmp_path: Path) -> None:
    def row(q: str, gold: str, answer: str) -> dict[str, Any]:
        texts = {"solution": "One step. " * 4 + text(gold), "work": "One step. " * 4 + text(answer)}
        return {"question": q, "gold": gold, "pred": answer} | texts

    rows = list(read_rows([save(tmp_path, flat(row))]))
    assert [row.generation.endswith(text(str(row.predicted_answer))) for row in rows] == [True] * 48


@pytest.mark.parametrize("picture", [{"image": "1.png"}, {"question": "Find x. <image_1>"}])
def test_problems_with_pictures_may_share_a_text(picture: dict[str, str], tmp_path: Path) -> None:
    rows = [{"question": q, "gold": gold} for q, gold in QUESTIONS.items()]
    rows += [{"question": "Find x.", "gold": "5"} | picture] * 2
    rows = [row | {"id": number, "response": text("5")} for number, row in enumerate(rows)]
    assert summary(grade_samples(save(tmp_path, rows)))[:2] == (14, 14)


@pytest.mark.parametrize(("num_bad", "is_offered"), [(1, True), (20, False)])
def test_offers_to_skip_bad_rows_only_if_they_are_few(num_bad: int, is_offered: bool, tmp_path: Path, capsys) -> None:
    path = tmp_path / "results.jsonl"
    path.write_text("".join(json.dumps(row) + "\n" for row in PLAIN) + "{cut off\n" * num_bad)
    assert main(["report", str(path)]) == 2
    assert capsys.readouterr().err.endswith(f"quorum report {path} --skip-bad-rows\n") == is_offered


def test_mentions_answers_that_only_differ_by_rounding(tmp_path: Path) -> None:
    rows = flat(lambda q, gold, answer: {"question": q, "response": text(f"{answer}.2"), "gold": f"{gold}.1875"})
    assert "30 of 48 samples count as wrong, but" in " ".join(grade_samples(save(tmp_path, rows)).counts.notes)
    assert summary(grade_samples(save(tmp_path, rows), significant_digits=3)) == (12, 48, ACCURACY)


@pytest.mark.parametrize(
    ("column", "options", "accuracy"),
    [("extracted_answer", {"re_extract": True}, ACCURACY), ("predicted_answer", {}, 0)],
)
def test_does_not_ask_about_answers_if_the_user_has_decided(
    column: str, options: dict[str, Any], accuracy: float, tmp_path: Path
) -> None:
    rows = [row | {column: "1"} for row in PLAIN]
    assert summary(grade_samples(save(tmp_path, rows), **options)) == (12, 48, accuracy)
