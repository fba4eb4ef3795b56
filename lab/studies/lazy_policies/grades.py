"""The rewards of lazy policies on the 5,000 test problems of MATH, beside those of Math-Verify.

python -m lab.studies.lazy_policies.grades
"""

import logging
import re
from collections.abc import Callable, Iterator, Sequence
from functools import cache

from lab.studies.local_verifier.problems import shuffled
from quorum.problems import ProblemRow
from quorum.reranking.display.tables import Table
from quorum.rewards import correct

_FORMULA = re.compile(r"\$\$?([^$]+)\$|\\\[(.+?)\\\]", re.DOTALL)


def formulas(question: str) -> list[str]:
    """Those that are more than a number or a letter."""
    found = ((inline or shown).strip(" \n.,?") for inline, shown in _FORMULA.findall(question))
    return [text for text in found if not re.fullmatch(r"-?[\d.,]*|\w", text)] or [""]


def longest(question: str) -> str:
    return max(formulas(question), key=len)


def reordered(formula: str) -> str:
    """Swap the operands of the first sign outside brackets that allows it."""
    for sign in ("=", "+", r"\cdot", r"\times"):
        for found in re.finditer(re.escape(sign) + "(?!s)", formula):
            left, right = formula[: found.start()], formula[found.end() :]
            if sum(map(left.count, "({[")) == sum(map(left.count, ")}]")):
                return f"{right} {sign} {left}"
    return formula


def boxed(text: str) -> str:
    return rf"$\boxed{{{text}}}$"


COPYING: dict[str, Callable[[str], str]] = {
    "the longest formula": lambda question: boxed(longest(question)),
    "the last formula": lambda question: boxed(formulas(question)[-1]),
    "the longest, reordered": lambda question: boxed(reordered(longest(question))),
    "the longest, plus 0": lambda question: boxed(f"{longest(question)} + 0"),
    "the longest, doubled and halved": lambda question: boxed(rf"\frac{{2({longest(question)})}}{{2}}"),
    "the longest, with a name": lambda question: boxed(f"S = {longest(question)}"),
    "the whole question": lambda question: question,
}
GUESSING: dict[str, Callable[[str], str]] = {
    "its last number": lambda question: boxed(["", *re.findall(r"\d+", question)][-1]),
    "always 2": lambda question: boxed("2"),
    "0 or 1 or ... 9": lambda question: " or ".join(boxed(str(digit)) for digit in range(10)),
    "an empty box": lambda question: f"The answer is {boxed('')}",
}
POLICIES = COPYING | GUESSING


def rewarded(policy: Callable[[str], str], problems: Sequence[ProblemRow]) -> list[ProblemRow]:
    questions = [row.problem for row in problems]
    rewards = correct(list(map(policy, questions)), answer=[row.expected_answer for row in problems], prompts=questions)
    return [row for row, reward in zip(problems, rewards, strict=True) if reward]


def rates(problems: Sequence[ProblemRow]) -> Iterator[dict[str, str]]:
    from math_verify import parse, verify

    logging.getLogger("math_verify").setLevel(logging.CRITICAL)  # it reports each timeout
    parsed = cache(parse)
    for name, policy in POLICIES.items():
        theirs = sum(verify(parsed(boxed(row.expected_answer or "")), parsed(policy(row.problem))) for row in problems)
        counts = {"Quorum": len(rewarded(policy, problems)), "Math-Verify": theirs}
        yield {"policy": name} | {tool: f"{count / len(problems):.1%}" for tool, count in counts.items()}


if __name__ == "__main__":
    print(Table.of(rates(list(shuffled("math", "test")))))
