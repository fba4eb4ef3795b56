"""Notice references that mislead: rounded ones, as in Minerva, ones that a script cut off, and a puzzle's goal."""

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from quorum.answers import Grade, grade, has_choices, is_correct
from quorum.answers.comparing.keys import canonical
from quorum.answers.comparing.puzzles import INTEGER, MIN_NUMBERS, asks_for_value, graded_puzzle
from quorum.answers.comparing.tolerance import is_within
from quorum.answers.finding.endings import has_open_brace
from quorum.answers.finding.question import numbers_in
from quorum.answers.policy import Policy
from quorum.reranking.grading.grade import GradedProblem
from quorum.samples.fields.parse import shown

DIGITS = 3
MIN_SHARE, MIN_PROBLEMS = 0.02, 3
TOLERANCE, MIN_GAIN = "1%", 0.05
MIN_PUZZLES, MIN_GIVEN = 20, 0.9
_DECIMAL = re.compile(r"\.\d\d|\.\d\s?(?:e|\\times)")


def cut_reference_notes(problems: Sequence[GradedProblem]) -> list[str]:
    """A note if some expected answers end inside a formula."""
    cut = [answer for problem in problems if has_open_brace(answer := problem.problem.expected_answer or "")]
    if len(cut) < max(1, MIN_SHARE * len(problems)):
        return []
    return [
        f"The accuracy is too low: the expected answer ends inside a formula for {len(cut):,} of {len(problems):,} "
        f"problems, such as {shown(cut[0])}. Take the expected answers from the data set again."
    ]


def puzzle_notes(problems: Sequence[GradedProblem]) -> list[str]:
    """A note if the expected answers look like the targets of puzzles whose rules the grader cannot read."""
    pairs = [(problem.problem.text, problem.problem.expected_answer) for problem in problems]
    unchecked = [(question, answer) for question, answer in pairs if answer and not graded_puzzle(question, answer)]
    if len(unchecked) < MIN_PUZZLES:
        return []
    num_given = sum(_may_be_target(answer, question) for question, answer in unchecked)
    if len({answer for _, answer in pairs}) == 1:
        sign = f"All {len(problems):,} problems expect {shown(unchecked[0][1])}."
    elif num_given >= MIN_GIVEN * len(unchecked):
        sign = f"In {num_given:,} of {len(problems):,} problems, the question gives the expected answer."
    else:
        return []
    return [
        f"{sign} Only the stated result is compared, so the accuracy is too high if the problems ask how to reach it. "
        "In that case, write your own checker's grades to `symbolic_correct`, and remove the expected answers."
    ]


def _may_be_target(answer: str, question: str) -> bool:
    if answer not in question or not INTEGER.fullmatch(answer):
        return False
    numbers = numbers_in(question)
    return answer in numbers and len(numbers) > MIN_NUMBERS and not (asks_for_value(question) or has_choices(question))


def rounding_notes(problems: Sequence[GradedProblem], policy: Policy) -> list[str]:
    """Notes if many wrong answers are close to the expected ones, or if such answers count."""
    if policy.tolerance:
        return [f"Answers within {policy.tolerance} of the expected one count as correct. Votes are counted exactly."]
    return _tolerance_notes(problems, policy) + _digits_notes(problems, policy)


def _tolerance_notes(problems: Sequence[GradedProblem], policy: Policy) -> list[str]:
    gain = sum(_share_within(problem, policy) for problem in problems) / max(1, len(problems))
    if round(gain, 9) < MIN_GAIN:
        return []
    return [
        f"Accepting answers within {TOLERANCE} of the expected one would add {100 * gain:.1f} points to the accuracy "
        f"of a sample. If your benchmark allows that, add --tolerance {TOLERANCE}."
    ]


def _share_within(problem: GradedProblem, policy: Policy) -> float:
    """The share of samples that only TOLERANCE makes right."""
    question, expected = problem.problem.text, problem.problem.expected_answer
    wrong = Counter(c.answer for c, is_right in zip(problem.candidates, problem.is_right, strict=True) if not is_right)
    if expected is None or not wrong:
        return 0.0
    key = canonical(expected, policy).key
    near = (answer for answer in wrong if answer and is_within(canonical(answer, policy).key, key, TOLERANCE))
    tolerant = replace(policy, tolerance=TOLERANCE)
    accepted = (answer for answer in near if is_correct(answer, problem=question, expected=expected, policy=tolerant))
    return sum(wrong[answer] for answer in accepted) / len(problem.candidates)


def _digits_notes(problems: Sequence[GradedProblem], policy: Policy) -> list[str]:
    """A note if many wrong answers equal the expected ones to three significant digits."""
    if policy.significant_digits is not None:
        return []
    rounding = replace(policy, significant_digits=DIGITS)
    counts = [count for problem in problems if (count := _num_close(problem, rounding))]
    num_samples = sum(len(problem.candidates) for problem in problems)
    if len(counts) < MIN_PROBLEMS or sum(counts) < MIN_SHARE * num_samples:
        return []
    return [
        f"{sum(counts):,} of {num_samples:,} samples count as wrong, but equal the expected answer to {DIGITS} "
        f"significant digits. To accept them, add --significant-digits {DIGITS}."
    ]


def _num_close(problem: GradedProblem, rounding: Policy) -> int:
    expected = problem.problem.expected_answer
    if expected is None or not _DECIMAL.search(expected):
        return 0
    wrong = Counter(c.answer for c, is_right in zip(problem.candidates, problem.is_right, strict=True) if not is_right)
    close = (answer for answer in wrong if grade(candidate=answer, expected=expected, policy=rounding) is Grade.EQUAL)
    return sum(wrong[answer] for answer in close)
