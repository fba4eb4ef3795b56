"""Samples that were cut off, and the reasoning before a solution."""

import itertools

import pytest

from quorum import rewards
from quorum.answers import Policy, extract_answer, read_sample, read_samples
from quorum.answers.finding.thinking import split_thinking

WORK = "We count the cases one by one. There are 12 with a red ball. "
LONG_WORK = WORK * 2_000
BOXED = WORK + r"So there are $\boxed{7}$ ways."


def answers(texts, **options):
    return [reading.answer for reading in read_samples(texts, **options)]


@pytest.mark.parametrize("end", ["Adding 5 of them to the", "So we get 3 +", "Then 4, 5,", r"So \(x = 3 y", "5. Wait"])
def test_a_text_that_breaks_off_has_no_guessed_answer(end):
    reading = read_sample(WORK + end)
    assert (reading.answer, reading.is_cut_off) == (None, True)
    assert read_sample(WORK + end, finish_reason="stop").answer is not None


@pytest.mark.parametrize("end", ["In all, 9 * 2 = 18", "Total: 18 balls", "She has 18 balls.", "That makes $18$"])
def test_a_finished_text_keeps_its_answer_among_samples_that_box_theirs(end):
    assert answers([BOXED, BOXED, WORK + end]) == ["7", "7", "18"]
    assert read_sample(WORK + end, finish_reason="length").answer is None


def test_the_other_samples_decide_about_an_open_end():
    cut = WORK + "Next we take 18 blue"
    for texts in itertools.permutations([BOXED, BOXED, cut]):
        assert answers(texts) == [None if text == cut else "7" for text in texts]
    assert answers([WORK, WORK, cut]) == ["12", "12", "18"]
    assert answers([BOXED, BOXED, cut], finish_reasons=["stop"] * 3) == ["7", "7", "18"]


def test_a_long_text_without_a_mark_was_cut_off_if_the_others_mark():
    assert answers([BOXED, LONG_WORK]) == ["7", None]
    assert answers([LONG_WORK + "Next we take 18 blue"]) == [None]


@pytest.mark.parametrize("filler", [WORK, WORK * 200])
@pytest.mark.parametrize("finish_reason", [None, "length"])
def test_a_sample_that_was_cut_off_keeps_an_answer_that_it_committed_to(filler, finish_reason):
    for mark, answer in [
        (r"\boxed{7}", "7"),
        ("The answer is 7.", "7"),
        ("Maybe the answer is 7.", None),
        ("The roots are 1 and 7.", None),
    ]:
        reading = read_sample(f"{WORK}{mark}\n{filler}Then we add 5 to the", finish_reason=finish_reason)
        assert (reading.answer, reading.is_cut_off) == (answer, True)


def test_a_text_that_never_closes_its_reasoning_is_all_reasoning_if_the_others_close_theirs():
    finished = f"{WORK}</think>{BOXED}"
    unfinished = f"{WORK}So the answer is 9. But wait. {WORK * 10}Now we add 5 to the"
    assert answers([finished, finished, unfinished, BOXED]) == ["7", "7", None, "7"]
    assert answers([finished, unfinished], finish_reasons=["stop", "length"]) == ["7", None]


@pytest.mark.parametrize(
    "summary", ["First we add 3 and", "The roots are 1 and 4.\n\\[ x^2 = 3 \\]\n", r"So it is \boxed{1"]
)
def test_a_summary_that_is_cut_off_leaves_the_box_before_it(summary):
    summary = WORK + summary
    assert extract_answer(f"{BOXED}</think>{summary}") == "7"
    assert read_sample(summary, reasoning=BOXED, finish_reason="length").answer == "7"


@pytest.mark.parametrize("summary", [r"\boxed{8}", "The answer is 8", "One was missing, so there are 8 ways."])
def test_a_finished_summary_overrules_the_reasoning(summary):
    assert extract_answer(f"<think>{BOXED}</think>{summary}") == "8"


@pytest.mark.parametrize("opening", ["<think>", "<|channel|>analysis<|message|>", "analysis", "<|channel>thought\n"])
def test_an_answer_in_unfinished_reasoning_counts_only_by_convention(opening):
    text = f"{opening}{LONG_WORK}<|end|>{BOXED}"
    strict, lenient = read_sample(text), read_sample(text, policy=Policy(unfinished_reasoning="read"))
    assert (strict.answer, strict.unfinished_answer, strict.is_cut_off) == (None, "7", True)
    assert (lenient.answer, lenient.unfinished_answer) == ("7", "7")
    assert read_sample(opening + LONG_WORK, policy=Policy(unfinished_reasoning="read")).answer is None
    assert rewards.correct([text], answer=["7"]) == [0.0]


def test_reasoning_in_a_field_of_its_own_is_unfinished_without_a_solution():
    assert read_sample("", reasoning=BOXED).unfinished_answer == "7"


@pytest.mark.parametrize(
    "text",
    [
        "analysisIt is 5.assistantfinal6",
        "<|channel>thought\nIt is 5.<channel|>6",
        "[THINK]It is 5.[/THINK]6",
        "<|channel|>analysis<|message|>It is 5.<|channel|>final<|message|>6",
    ],
)
def test_channels(text):
    assert split_thinking(text) == ("It is 5.", "6")


def test_the_end_of_a_long_text_does_not_hide_an_invented_question():
    assert extract_answer(f"{BOXED}\n\nQuestion: How many? {WORK * 200} The answer is 9.") == "7"
    assert extract_answer(f"{LONG_WORK}The answer is 9.\n{WORK * 100}") == "9"
