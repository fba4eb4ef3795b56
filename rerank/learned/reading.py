"""What the features know about a problem and one of its solutions. Each part is read when a feature first needs it."""

import re
from functools import cached_property

from quorum.reranking.grading.excerpts import Excerpt
from quorum.reranking.learned.arithmetic.calculations import NUMBER, Calculation, calculations, corrected, number

_NUMBER_WORDS = {
    word: float(value)
    for value, words in {
        1: "one", 2: "two half twice double", 3: "three triple thrice third", 4: "four quarter", 5: "five", 6: "six",
        7: "seven", 8: "eight", 9: "nine", 10: "ten", 11: "eleven", 12: "twelve dozen",
    }.items()
    for word in words.split()
}  # fmt: skip
_COMMON = frozenset(map(float, (0, 0.5, 1, 2, 3, 4, 7, 10, 12, 24, 30, 50, 52, 60, 100, 365, 1000)))  # need no source
_NUMBERS = re.compile(NUMBER)
_DIGITS = re.compile(r"[\d.][\d.,]*")  # found much faster than numbers
_LETTERS = re.compile(r"[a-z]+")
_PLAIN = re.compile(rf"([-−]?)\s*[$€£]?\s*({NUMBER})\s*(?:\\?%)?")
_FRACTION = re.compile(r"([-−]?)\s*(?:\\[dt]?frac\s*\{(\d{1,9})\}\s*\{(\d{1,9})\}|(\d{1,9})\s*/\s*(\d{1,9}))")
_WORDS = re.compile(r"\\[a-zA-Z]+|([^\W\d_]{2,})")  # without the commands of LaTeX
_ASCII_WORDS = re.compile(r"[^a-zA-Z\\]*+(?:\\[a-zA-Z]*|([a-zA-Z]{2,})|.|$)")  # the same words, faster


def answer_value(answer: str | None) -> float | None:
    r"""The value of an answer that is a plain number or a fraction: `$1,200`, `45%` (45), `\frac{1}{2}`."""
    if answer is None or len(answer) > 60:
        return None
    text = answer.strip()
    if plain := _PLAIN.fullmatch(text):
        value = number(plain[2])
        return None if value is None else -value if plain[1] else value
    if (fraction := _FRACTION.fullmatch(text)) and (bottom := float(fraction[3] or fraction[5])):
        value = float(fraction[2] or fraction[4]) / bottom
        return -value if fraction[1] else value
    return None


def numbers_in(text: str) -> set[float]:
    """The numbers that a text mentions, without their signs."""
    digits = " ".join(set(_DIGITS.findall(text)))
    return {value for found in _NUMBERS.findall(digits) if (value := number(found)) is not None}


class Question:
    """The text of a problem."""

    def __init__(self, text: str) -> None:
        self.text = text

    @cached_property
    def numbers(self) -> set[float]:
        return numbers_in(self.text)

    @cached_property
    def known(self) -> set[float]:
        """The numbers that a solution may use without calculating them."""
        words = _LETTERS.findall(self.text.lower())
        return self.numbers | _COMMON | {_NUMBER_WORDS[word] for word in words if word in _NUMBER_WORDS}


class ParsedSolution:
    """One solution with its answer."""

    def __init__(self, question: Question, excerpt: Excerpt, answer: str | None) -> None:
        self.question = question
        self.excerpt = excerpt
        self.text = excerpt.text
        self.answer = answer or ""
        self.value = answer_value(answer)

    @cached_property
    def steps(self) -> list[Calculation]:
        return calculations(self.text)

    @cached_property
    def num_wrong(self) -> int:
        return sum(not step.is_right for step in self.steps)

    @cached_property
    def results(self) -> set[float]:
        return {step.result for step in self.steps}

    @cached_property
    def intermediate(self) -> set[float]:
        """The results beside the answer."""
        return {result for result in self.results if result != self.value}

    @cached_property
    def corrected(self) -> float | None:
        """The answer once the wrong calculations are corrected."""
        return self.value if self.value is None or not self.num_wrong else corrected(self.steps, self.value)

    @cached_property
    def numbers(self) -> set[float]:
        return numbers_in(self.text)

    @cached_property
    def words(self) -> list[str]:
        return (_ASCII_WORDS if self.text.isascii() else _WORDS).findall(self.text)

    @cached_property
    def used(self) -> set[float]:
        """The numbers that the solution calculates with."""
        return {x for step in self.steps for x in (*step.operands, *(step.others if len(step.others) > 1 else ()))}

    @cached_property
    def num_unknown(self) -> int:
        """Operands that are neither in the problem nor an earlier result."""
        known, total = set(self.question.known), 0
        for step in self.steps:
            total += sum(operand not in known for operand in step.operands)
            known.update((step.result, *step.others))
        return total
