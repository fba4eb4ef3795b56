"""List marks, words beside a number, markers of reasoning, and choices that end a reply."""

import numpy as np
import pytest

import quorum
from quorum.answers import read_samples

WHEEL = "Which is closest to the circumference?\nA. 15.7\nB. 25\nC. 31\nD. 78.5"
THINK, REPLY = "<|open|>think<|sep|>", "<|close|>think<|sep|><|open|>response<|sep|>"


@pytest.mark.parametrize(
    ("text", "right", "wrong"),
    [
        ("6 * 8 = 48.\n\n**Final Answer:**\n- 48 jars", "48", "-48"),
        ("6 * 8 = 48.\n\n### Answer:\n- **48 jars**", "48", "-48"),
        ("6 * 8 = 48.\n\n### Final Answer\n• 48", "48", "-48"),
        ("Therefore, the answer is:\n\n- Yes", "Yes", "No"),
        ("6 * 8 = 48.\nFinal Answer: <48>", "48", "49"),
        ("6 * 8 = 48.\nAnswer:\n1. 48 jars", "48", "1"),
        ("Final answer:\n- x = 2\n- x = 3", "2, 3", "2"),
        ("We subtract 9 from 2. So the temperature is negative 7 degrees.", "-7", "7"),
        ("We subtract 9 from 2. So the result is minus 7.", "-7", "7"),
        ("The answer is 3 and a half cups.", "3.5", "3"),
        ("So she needs 2 and three quarters cups.", "2.75", "2"),
        ("The answer is 2 hours and a half.", "2.5", "2"),
        (rf"{THINK}Perhaps \boxed{{14}}. No.{REPLY}It holds 48 jars.<|close|>response<|sep|>", "48", "14"),
        ("<reasoning>The answer is 14. No, that adds them.</reasoning>\nThe crate holds 48 jars.", "48", "14"),
    ],
)
def test_marks_and_words_are_read(text: str, right: str, wrong: str) -> None:
    assert quorum.grade(text, expected=right)
    assert not quorum.grade(text, expected=wrong)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Final Answer:\n-48", "-48"),
        ("Final Answer:\n- -48", "-48"),
        ("Final Answer: -48", "-48"),
        ("Final Answer: - 48", "-48"),
        ("Final Answer:\n**-48**", "-48"),
        ("Final Answer:\n$- 48$", "-48"),
        ("Final Answer:\n\\[\n- 48\n\\]", "-48"),
        ("So the answer is:\n- The amount is 74 dollars. (74)", "74"),
        ("Final Answer:\n1.5", "1.5"),
        ("Final Answer:\n1.\n", "1"),
        ("Final Answer: x < 48", "x < 48"),
        ("So 9 minus 2 is 7.", "7"),
        ("So the total minus 2 leaves 7.", "7"),
        ("The result is not negative, so it is 7.", "7"),
        ("So the number of negative roots is 2.", "2"),
        ("So the count of negative 2-digit numbers is 90.", "90"),
        ("The answer is 3 and a third number is not needed.", "3"),
        ("The answer is 3 and a half of them are red.", "3"),
        ("The answer is 3, and a half is left over.", "3"),
        ("The answer is 4 and a quarter is left.", "4"),
        ("The answer is 5 and one more would be too many.", "5"),
        ("<answer>48</answer>\n<reasoning>It is 6 rows of 8.</reasoning>", "48"),
        ("<reasoning>6 * 8 = 48, so the answer is 48.</reasoning>", "48"),
        ("<reasoning>6 rows of 8.\n<answer>48</answer>", "48"),
        ("My reasoning: 6 * 8 = 48.", "48"),
    ],
)
def test_look_alikes_keep_their_answer(text: str, expected: str) -> None:
    assert quorum.grade(text, expected=expected)


def test_unfinished_reasoning_in_channels_has_no_answer() -> None:
    assert quorum.extract(rf"{THINK}It may be \boxed{{48}}, but let me count the rows once") is None


@pytest.mark.parametrize("last", ["C", "**C**", "(C)", "Conclusion: C", "Option C.", "C. 31"])
@pytest.mark.parametrize("work", ["So the answer is about 31.4.", "2 * 3.14 * 5 = 31.4, and one option is near that."])
def test_a_closing_letter_beats_an_earlier_value(work: str, last: str) -> None:
    assert quorum.extract(f"{work}\n\n{last}", problem=WHEEL) == "C"


@pytest.mark.parametrize(
    "last",
    [
        "A",
        "A circle is round.",
        "Vitamin D",
        "D = 10",
        "Point D",
        "K",
        "D is too large.",
        "A. 15.7\nB. 25",
        "A\nB",
        "Not D",
    ],
)
def test_other_closing_letters_choose_nothing(last: str) -> None:
    assert quorum.extract(f"The answer is 31.\n\n{last}", problem=WHEEL) == "C"


@pytest.mark.parametrize("lead", ["(B) ", "We multiply, and find: "])
def test_a_choice_without_a_full_stop_is_not_cut_off(lead: str) -> None:
    problem = "Which holds?" + "".join(
        f"\n({a}) It covers {n} unit squares in all" for a, n in zip("ABC", (36, 32, 12), strict=True)
    )
    texts = [f"{lead}It covers 32 unit squares in all", *["4 * 8 = 32. The answer is (B)."] * 2]
    assert [reading.is_cut_off for reading in read_samples(texts, problem=problem)] == [False] * 3


def test_a_whole_column_is_refused_with_advice() -> None:
    with pytest.raises(quorum.InputError, match="for each row"):
        quorum.grade(np.array(["1", "2"]), expected="1")
