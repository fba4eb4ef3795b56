"""Every column counts by its content, and a reading is offered only if the file supports it.

Each rule has a file that needs it, and an innocent one that only looks alike.
"""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import quorum
from quorum.api.sample_data import grade_samples
from quorum.errors import InputError
from quorum.samples.detection.plain_tables import DISAGREEMENT
from quorum.samples.detection.trial import UnclearFile
from tests.conditions import unpublished_file
from tests.result_files import ACCURACY, ANSWERS, QUESTIONS, flat, long, nested, save, summary, text

Record = dict[str, Any]


def table(more: Callable[[int, str, str], Record], size: int = 40) -> list[Record]:
    """Problems with one sample each, of which every second is right, and more columns for (number, gold, answer)."""
    rows = []
    for number in range(size):
        gold = str(1000 + 7 * number)
        answer = gold if number % 2 == 0 else str(9000 + 13 * number)
        row = {"question": f"What is 1000 plus 7 times {number}?", "response": long(answer, number), "gold": gold}
        rows.append({name: value for name, value in (row | more(number, gold, answer)).items() if value is not ...})
    return rows


def shortened(number: int) -> str:
    return f"Try {number}: {'I write down what is given and what is asked. ' * 4}"[:150]


def notes(rows: list[Record], **options: Any) -> str:
    return " ".join(grade_samples(rows, **options).warnings)


def offers(rows: list[Record]) -> list[dict[str, str]]:
    """Field -> column of each reading that is offered when a file is refused."""
    with pytest.raises(InputError) as stopped:
        grade_samples(rows)
    advice = stopped.value.advice if isinstance(stopped.value, UnclearFile) else ()
    return [{field: column for field, column, _ in each.examples} for each in advice]


DISAGREEING = {  # columns, and the share of samples that they accept
    "verdicts under any name": (lambda n, gold, a: {"flag": "Correct" if a == gold or n < 8 else "Wrong"}, "60%"),
    "a strict grader": (lambda n, gold, a: {"flag": "Correct" if a == gold and n >= 8 else "Wrong"}, "40%"),
    "truth values under any name": (lambda n, gold, a: {"x": a == gold or n < 8}, "60%"),
    "marks": (lambda n, gold, a: {"x": "✓" if a == gold or n < 4 else "✗"}, "55%"),
    "inverted grades": (lambda n, gold, a: {"is_wrong": a != gold and n >= 8}, "60%"),
    "answers under any name": (lambda n, gold, a: {"x": gold if n < 8 else a}, "60%"),
    "answers of a stricter script": (lambda n, gold, a: {"final_answer": "0" if n < 8 else a}, "40%"),
    "a second reference": (lambda n, gold, a: {"gt_answer": a if n < 6 else gold, "gold": gold}, "57%"),
}


@pytest.mark.parametrize("name", DISAGREEING)
def test_both_figures_are_shown_if_a_column_disagrees(name: str) -> None:
    more, theirs = DISAGREEING[name]
    samples = grade_samples(table(more))
    (note,) = (note for note in samples.warnings if note.startswith(DISAGREEMENT))
    assert summary(samples) == (40, 40, 0.5)
    assert f"{theirs} of the samples" in note
    assert "Quorum finds 50% in `response`" in note


INNOCENT = {
    "grades that agree": lambda n, gold, a: {"flag": "Correct" if a == gold else "Wrong"},
    "one sample in forty": lambda n, gold, a: {"flag": "Correct" if a == gold or n == 1 else "Wrong"},
    "a property of most samples": lambda n, gold, a: {"tidy": a == gold or n % 4 == 1},
    "a topic that goes with the grades": lambda n, gold, a: {"topic": "sums" if a == gold and n > 10 else "others"},
    "a split": lambda n, gold, a: {"seen": n < 20},
    "a rate beside the grades": lambda n, gold, a: {"result": {"execution_rate": int(n > 0), "acc": int(a == gold)}},
    "a copy of the reference": lambda n, gold, a: {"answer_norm": f"{gold}.0"},
    "numbers": lambda n, gold, a: {"x": n, "y": 1000 + n % 3},
    "grades of another stage": lambda n, gold, a: {"second_response": long(gold), "second_correct": n > 3},
}


@pytest.mark.parametrize("name", INNOCENT)
def test_other_columns_raise_no_doubt(name: str) -> None:
    samples = grade_samples(table(INNOCENT[name]))
    assert summary(samples) == (40, 40, 0.5)
    assert not samples.warnings


def test_columns_that_the_user_named_are_checked_too() -> None:
    rows = table(DISAGREEING["verdicts under any name"][0])
    samples = grade_samples(rows, fields={"generation": "response", "expected_answer": "gold"})
    assert "`flag` calls 60%" in samples.warnings[0]
    assert "(named with --field)" in samples.reading.lines()[0]


@pytest.mark.slow
def test_a_figure_from_some_samples_says_so() -> None:
    rows = table(lambda n, gold, a: {"x": gold if n % 20 == 1 else a}, size=1_000)
    assert re.search(r"5[4-6]% of 3\d\d checked samples", notes(rows))


def test_grades_that_differ_by_three_points_confirm_nothing() -> None:
    samples = grade_samples(table(lambda n, gold, a: {"is_correct": a == gold or n < 4}))
    assert samples.reading.status == "guessed"
    assert "call 55.0% of 40 samples correct, and Quorum 50.0%" in samples.warnings[0]


def test_grades_of_the_files_answers_do_not_confirm_these() -> None:
    rows = table(lambda n, gold, a: {"predicted_answer": gold if n < 8 else a, "is_correct": a == gold or n < 8})
    samples = grade_samples(rows)
    assert samples.reading.status == "guessed"
    assert "`response` ends in the right answer for 50% of the samples" in samples.warnings[0]


def test_shortened_texts_do_not_contradict_the_files_answers() -> None:
    rows = table(lambda n, gold, a: {"response": shortened(n), "predicted_answer": a, "is_correct": a == gold})
    samples = grade_samples(rows)
    assert (samples.reading.status, samples.warnings) == ("confirmed", [])


def test_texts_of_one_length_are_shortened_unless_they_mark_an_answer() -> None:
    cut = table(lambda n, gold, a: {"response": shortened(n)} if n < 10 else {})
    assert "10 of 40 checked texts in `response` have exactly 150 characters" in notes(cut)
    assert not notes(table(lambda n, gold, a: {"response": f"{shortened(n)} {text(a)}"}))


def test_grades_are_offered_for_shortened_texts_but_not_for_being_higher() -> None:
    def graded(n: int, gold: str, answer: str) -> Record:
        return {"flag": "Correct" if answer == gold or n < 20 else "Wrong"}

    assert summary(grade_samples(table(graded))) == (40, 40, 0.5)
    cut = table(lambda n, gold, a: graded(n, gold, a) | ({"response": shortened(n)} if n < 20 else {}))
    assert offers(cut)[0]["symbolic_correct"] == "flag"


@pytest.mark.parametrize(("name", "has_grades"), [("answer_norm", False), ("short_answer", True)])
def test_a_near_copy_of_the_reference_is_not_offered_as_the_models_answers(name: str, has_grades: bool) -> None:
    def row(n: int, gold: str, answer: str) -> Record:
        grades = {"is_correct": answer == gold} if has_grades else {}
        return {"response": answer, "gold": ..., "answer": gold, name: gold if n > 3 else "1"} | grades

    assert summary(grade_samples(table(row))) == (40, 40, 0.5)


@pytest.mark.parametrize("is_cut", [True, False])
def test_each_stage_is_offered_with_its_own_columns(is_cut: bool) -> None:
    def stages(n: int, gold: str, answer: str) -> Record:
        row: Record = {"response": ...}
        for stage, given in (("initial", answer), ("revised", gold if n < 20 else answer)):
            written = shortened(n) if is_cut else long(given, n)
            row |= {f"{stage}_answer": given, f"{stage}_correct": given == gold, f"{stage}_text": written}
        return row

    found = offers(table(stages))
    own = [{name.split("_")[0] for name in each.values() if "_" in name} for each in found]
    assert own == [{"initial"}, {"revised"}]
    assert all(each["expected_answer"] == "gold" and "generation" in each for each in found)


def test_a_judge_that_quotes_the_reference_does_not_replace_a_weak_model() -> None:
    rows = table(lambda n, gold, a: {"response": long(str(n)), "gen": f"The pupil wrote {n}. {long(a, n)}"})
    assert summary(grade_samples(rows)) == (40, 40, 0.0)


def test_a_judges_replies_and_prompts_are_not_read() -> None:
    def log(q: str, gold: str, answer: str) -> Record:
        reply = f"I compare the work with the key, and look at each step. The key is {gold}.\nVerdict: {answer == gold}"
        item = {"problem": q, "answer": gold, "model_generation": long(answer)}
        return {"prompt": f"Grade this work: {long(answer)} Task: {q}", "response": reply, "item": item}

    assert summary(grade_samples(flat(log))) == (12, 48, ACCURACY)


def test_verdicts_are_the_solutions_if_judging_is_the_task() -> None:
    reply = "I check each step of the proof, and look for gaps between them. Verdict: yes. The answer is yes."
    rows = table(lambda n, gold, a: {"response": reply, "gold": "yes" if a == gold else "no"})
    assert summary(grade_samples(rows)) == (40, 40, 0.5)


UNSUPPORTED = {
    "the model's own answers in its replies": nested(
        lambda q, _, given: {"model_input": f"{q} Reply.", "output": [{"why": long(a), "answer": a} for a in given]}
    ),
    "preferences": table(
        lambda n, gold, a: (
            {"response": ..., "gold": ..., "response_A": long(a), "response_B": long(gold)}
            | {"label": "A>B" if n % 2 else "B>A"}
        )
    ),
    "the data set's solutions": table(lambda n, gold, a: {"response": ..., "rationale": long(gold, n)}),
    "answers that a script took from the texts": table(
        lambda n, gold, a: {"response": ..., "gold": ..., "work": long(a, n), "x": a if n > 2 else "1"}
    ),
    "ratings": table(
        lambda n, gold, a: (
            {"response": ..., "gold": ..., "stars": n % 5}
            | {"reasoning": f"The reply to task {n} is clear enough and has no gaps, so I give it {n % 5}"}
        )
    ),
    "ratings of a dialogue": [
        {"context": f"User: Hi, I am guest {n}.", "response": "System: That sounds nice, tell me more about it."}
        | {"annotations": {"Fluent": [2, 1, n % 3], "Correct": [n % 3, 2, 1]}}
        for n in range(40)
    ],
    "settings": [{"config": {"model_args": "pretrained=some/model, " * 4}, "higher_is_better": {"exact_match": True}}],
}


@pytest.mark.parametrize("name", UNSUPPORTED)
def test_without_evidence_nothing_is_offered(name: str) -> None:
    assert offers(UNSUPPORTED[name]) == []


def test_unnamed_columns_are_offered_if_their_content_fits() -> None:
    rows = table(lambda n, gold, a: {"response": ..., "gold": ..., "work": long(a, n), "x": gold})
    assert offers(rows) == [{"problem": "question", "generation": "work", "expected_answer": "x"}]


@pytest.mark.parametrize(("num_right", "has_accuracy"), [(0, False), (1, False), (8, True)])
def test_an_offer_has_an_accuracy_only_if_its_hits_are_no_luck(num_right: int, has_accuracy: bool) -> None:
    rows = table(lambda n, gold, a: {"response": ..., "llm_work": long(gold if n < num_right else str(n), n)})
    with pytest.raises(UnclearFile) as asked:
        grade_samples(rows)
    (advice,) = asked.value.advice
    assert ("% correct" in advice.result) == has_accuracy
    assert ("nothing in the file confirms" in advice.result) != has_accuracy


def test_unrelated_grades_make_no_second_offer() -> None:
    rows = table(lambda n, gold, a: {"response": ..., "llm_work": long(a, n), "reason_correctness": n % 3 == 0})
    assert offers(rows) == [{"problem": "question", "generation": "llm_work", "expected_answer": "gold"}]


@pytest.mark.parametrize("has_grades", [True, False])
def test_no_better_columns_are_offered_for_errors_that_the_file_confirms(has_grades: bool) -> None:
    rows = table(lambda n, gold, a: {"gold": str(n), "target": gold} | ({"correct": False} if has_grades else {}))
    found = notes(rows, fields={"generation": "response", "expected_answer": "gold"})
    assert ("Other columns fit better" in found) != has_grades
    assert ("own grades agree" in found) == has_grades


def test_solutions_are_not_preferred_for_being_right_more_often() -> None:
    def row(n: int, gold: str, answer: str) -> Record:
        return {"response": ..., "first_reply": long(gold if n < 8 else str(n), n), "later_reply": long(answer, n)}

    assert offers(table(row))[0]["generation"] == "first_reply"


def most_common(given: list[str]) -> str:
    return max(given, key=given.count)


@pytest.mark.parametrize("name", ["all_answers", "votes", "xs"])
def test_a_list_that_holds_the_chosen_answer_has_the_samples(name: str) -> None:
    rows = nested(lambda q, gold, given: {"question": q, "gold": gold, "prediction": most_common(given), name: given})
    assert summary(grade_samples(rows)) == (12, 48, ACCURACY)


@pytest.mark.parametrize("others", [["1", "2", "3"], ["1", "2", "1", "2"]], ids=["options", "results of steps"])
def test_a_list_that_holds_the_answer_once_has_no_samples(others: list[str]) -> None:
    def row(question: str, gold: str, given: list[str]) -> Record:
        return {"question": question, "gold": gold, "prediction": given[1], "xs": [given[1], *others]}

    assert summary(grade_samples(nested(row))) == (12, 12, 0.75)


def test_a_word_is_an_answer_only_among_bare_answers() -> None:
    east = {"question": "Where does the sun rise?", "gold": "east", "generated_answer": "east"}
    bare = table(lambda n, gold, a: {"response": ..., "generated_answer": a})
    worked = table(lambda n, gold, a: {"response": ..., "generated_answer": long(a)})
    assert quorum.report([*bare, east]).num_unextracted == 0
    assert quorum.report([*worked, east | {"generated_answer": "Sorry"}]).num_unextracted == 1


def test_problem_then_model_then_samples(tmp_path: Path) -> None:
    def samples(question: str, given: list[str]) -> list[Record]:
        return [{"question": question, "gold": QUESTIONS[question], "response": text(answer)} for answer in given]

    by_problem = {
        f"task-{number}": {"small": samples(q, given[:2]), "large": samples(q, given[2:])}
        for number, (q, given) in enumerate(ANSWERS.items())
    }
    found = grade_samples(save(tmp_path, by_problem))
    assert summary(found) == (12, 48, ACCURACY)
    assert {candidate.model for candidate in found.graded.problems[0].candidates} == {"small", "large"}
    with pytest.raises(InputError, match="one table, so leave out --records"):
        grade_samples(save(tmp_path, by_problem), records="*.*")

    rows = [row for question, given in ANSWERS.items() for row in samples(question, given)]
    by_run = {run: {"easy": rows[:24], "hard": rows[24:]} for run in ("base", "tuned")}
    with pytest.raises(UnclearFile) as asked:
        grade_samples(save(tmp_path, by_run))
    assert "=model" not in str(asked.value)


REPORTED = {  # problems, samples and accuracy, or the accuracy of each offer; and a part of a warning
    "bare_answers.jsonl": ((60, 60, 5 / 6), ""),
    "by_problem_and_model.json": ((4, 48, 0.5), ""),
    "judge_log.jsonl": ((40, 40, 0.025), ""),
    "no_references.json": ([], ""),
    "own_answers_too_kind.json": ((20, 20, 0.8), "right answer for 40%"),
    "two_stages.json": (["90%", "70%"], ""),
    "until_right.json": ((20, 40, 0.5), "first attempts are right on 25.0%"),
    "verdict_words.jsonl": (["80%", "40%"], ""),
    "vote_beside_answers.jsonl": ((20, 100, 0.55), "from `all_answers`"),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", REPORTED)
def test_files_of_unknown_tools(name: str) -> None:
    path, (expected, warning) = unpublished_file(f"reported/unknown-files/{name}"), REPORTED[name]
    if isinstance(expected, list):
        with pytest.raises(InputError) as stopped:
            grade_samples(path)
        advice = stopped.value.advice if isinstance(stopped.value, UnclearFile) else ()
        assert sorted(each.result.split()[-2] for each in advice) == sorted(expected)
    else:
        samples = grade_samples(path)
        assert summary(samples) == pytest.approx(expected)
        assert warning in " ".join(samples.warnings)
