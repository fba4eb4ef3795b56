"""A report that may be far off says so. Each sign has a file that shows it, and an innocent one that looks alike."""

from pathlib import Path

import pytest

from quorum.api.sample_data import grade_samples
from quorum.errors import InputError
from quorum.samples.detection.trial import UnclearFile
from tests.result_files import long, save, summary
from tests.unit.quorum.samples.detection.test_evidence import Record, notes, offers, table

ERROR = "Error code: 429 - You exceeded your current quota, please check your plan and billing details."


def weak(name: str, values: list[object]) -> list[Record]:
    """Four of 40 samples are right. These and most others have the first value, and the last eight the other ones."""

    def row(n: int, gold: str, _: str) -> Record:
        value = values[0] if n < 32 else values[1 + n % (len(values) - 1)]
        return {"response": long(gold if n < 4 else str(n), n), name: value}

    return table(row)


@pytest.mark.parametrize(
    "values",
    [
        ["Correct Answer", "Incorrect Answer", "Refusal"],
        ["CORRECT", "PARTIALLY_CORRECT", "NOT_ATTEMPTED"],
        ["correct", "not correct"],
        ["equivalent", "not equivalent"],
        ["exactMatch", "noMatch", "timeout"],
        ["✅", "❌", "?"],
    ],
)
def test_verdicts_in_any_wording_are_compared(values: list[object]) -> None:
    assert f'`x` calls 80% of the samples correct ("{values[0]}"), but Quorum finds 10%' in notes(weak("x", values))


def test_unknown_values_are_verdicts_if_they_follow_the_grades() -> None:
    rows = table(lambda n, gold, a: {"x": "A" if a == gold or n < 4 else "BC"[n // 2 % 2]})
    assert '`x` calls 55% of the samples correct ("A")' in notes(rows)


@pytest.mark.parametrize("values", [["right", "left", "up"], ["right triangles", "circles"], ["equal", "less"]])
def test_topics_in_the_words_of_verdicts_are_none(values: list[str]) -> None:
    assert not notes(table(lambda n, gold, a: {"x": values[n // 2 % len(values)]}))


def test_verdicts_are_no_references() -> None:
    rows = weak("label", ["Correct Answer", "Incorrect Answer", "Refusal"])
    assert offers([{name: value for name, value in row.items() if name != "gold"} for row in rows]) == []


def test_a_low_accuracy_beside_an_unexplained_column() -> None:
    assert 'Only 10% of 40 checked samples are right, and `x` is "A" for 80%' in notes(weak("x", ["A", "B", "C"]))
    assert not notes(weak("subject", ["sums", "shapes", "primes"]))
    assert not notes([row | {"x": "ABC"[n % 3]} for n, row in enumerate(weak("x", ["A", "B"]))])


def test_stray_cells_are_named_and_do_not_disable_grades() -> None:
    def row(n: int, gold: str, answer: str) -> Record:
        grade = {5: "1\n1", 9: "I cannot tell."}.get(n, str(int(answer == gold)))
        return {"gold": ..., "true": gold, "is_correct": grade, "label": ("Algebra", "Geometry")[n < 9]}

    samples = grade_samples(table(row))
    assert summary(samples) == (40, 40, 0.5)
    assert (samples.reading.status, samples.reading.columns["expected_answer"]) == ("confirmed", "true")
    assert r'In 2 of 40 checked cells, `is_correct` has no grade but "1\n1" or "I can' in " ".join(samples.warnings)


def test_answers_that_are_mostly_0_or_1_are_no_grades() -> None:
    rows = table(lambda n, gold, a: {"gold": ..., "label": 2 if n == 6 else n % 2, "response": long("1", n)})
    assert grade_samples(rows).reading.columns["expected_answer"] == "label"


def test_one_text_for_many_problems() -> None:
    assert "10 of 40 checked samples in `response` are the same text" in notes(
        table(lambda n, gold, a: {"response": ERROR} if n < 10 else {})
    )
    one_problem = {"question": "What is 2 plus 2?", "gold": "4", "response": long("5")}
    assert "same text" not in notes(table(lambda n, gold, a: one_problem if n < 10 else {}))


@pytest.mark.parametrize("reference", ["C", "It rose by 5 points over the last two years"])
def test_answers_of_another_kind_than_the_references(reference: str) -> None:
    rows = table(lambda n, gold, a: {"gold": reference} if n < 16 else {})
    assert "In 16 of 40 checked samples, the answer is of another kind" in notes(rows)


def test_wrong_answers_of_the_right_kind_raise_no_doubt() -> None:
    assert not notes(table(lambda n, gold, a: {"response": long(gold if n < 4 else str(n), n)}))


@pytest.mark.parametrize(("stated", "is_off"), [(0.8, True), (80, True), (0.5, False), (52.5, False)])
def test_an_accuracy_that_the_file_states(stated: float, is_off: bool, tmp_path: Path) -> None:
    path = save(tmp_path, {"summary": {"accuracy": stated}, "results": table(lambda n, gold, a: {})})
    note = f"The file states {stated} as `summary.accuracy`, but 50% of 40 checked samples are right in this reading."
    assert grade_samples(path).warnings == [note] * is_off


@pytest.mark.parametrize(
    ("name", "values", "is_setting"), [("N", (1, 5, 10), True), ("N", (1, 2, 3), False), ("rng", (7, 42, 99), False)]
)
def test_a_swept_number_tells_runs_apart(name: str, values: tuple[int, ...], is_setting: bool) -> None:
    rows = [row | {name: value} for row in table(lambda n, gold, a: {}, size=10) for value in values]
    assert ("runs that differ in" in notes(rows)) == is_setting


@pytest.mark.parametrize("has_references", [True, False])
def test_answers_to_other_problems_are_not_compared(has_references: bool) -> None:
    def row(n: int, gold: str, answer: str) -> Record:
        other = gold if n < 10 else str(n)
        columns = {"response": ..., "gold": ..., "easy_pred": answer, "easy_answer": gold, "hard_pred": other}
        return columns | {"hard_answer": other if has_references else ...}

    found = notes(table(row), fields={"predicted_answer": "easy_pred", "expected_answer": "easy_answer"})
    assert ("`hard_" in found) != has_references


def test_runs_on_the_same_problems_are_offered_together(tmp_path: Path) -> None:
    rows = table(lambda n, gold, a: {}, size=10)
    path = save(
        tmp_path,
        {name: {"total": 10, "results": [r | {"x": n} for r in rows]} for n, name in enumerate(("base", "gpt-3.5"))},
    )
    with pytest.raises(UnclearFile) as asked:
        grade_samples(path)
    first, second, _ = asked.value.advice
    assert first.arguments == ("--records", "*.results")
    assert second.result.endswith("(1 of 2 tables)")
    samples = grade_samples(path, records="*.results")
    assert summary(samples) == (10, 20, 0.5)
    assert {candidate.model for candidate in samples.graded.problems[0].candidates} == {"base", "gpt-3.5"}


def test_data_sets_are_no_models(tmp_path: Path) -> None:
    rows = table(lambda n, gold, a: {})
    path = save(tmp_path, {"easy": {"size": 20, "results": rows[:20]}, "hard": {"size": 20, "results": rows[20:]}})
    with pytest.raises(UnclearFile) as asked:
        grade_samples(path)
    assert [each.arguments[1] for each in asked.value.advice] == ["easy.results", "hard.results"]
    with pytest.raises(InputError, match="there are no records at"):
        grade_samples(path, records="*.results")
