"""The features of one solution alone: of its answer, and of its text."""

import math
import re
from collections.abc import Callable

from quorum.reranking.learned.arithmetic.equations import has_wrong_equation
from quorum.reranking.learned.feature import Feature
from quorum.reranking.learned.reading import ParsedSolution

SolutionFeature = Feature[ParsedSolution, float]

_DOUBTS = frozenset(
    "however but wait actually mistake error incorrect wrong cannot impossible contradiction unfortunately "
    "instead".split()
)
_LONG_DECIMAL = re.compile(r"\.\d{3}")
_ANSWER_MARK = re.compile(r"\\boxed|####|answer", re.IGNORECASE)


def _of_number(
    name: str,
    meaning: str,
    holds: Callable[[float], bool],
    *,
    high: str | None = None,
    low: str | None = None,
    is_retired: bool = False,
) -> SolutionFeature:
    """A feature of answers that are numbers; 0 for the others."""

    def function(solution: ParsedSolution) -> bool:
        return solution.value is not None and holds(solution.value)

    return Feature(name, meaning, function, high, low, needs_text=False, is_retired=is_retired)


ANSWER_FEATURES: tuple[SolutionFeature, ...] = (
    _of_number("whole", "the answer is a whole number", float.is_integer, low="is not a whole number"),
    _of_number("negative", "the answer is negative", lambda x: x < 0, high="is negative"),
    _of_number("zero", "the answer is 0", lambda x: x == 0, high="is a common wrong answer"),
    _of_number("one", "the answer is 1", lambda x: x == 1, high="is a common wrong answer"),
    _of_number("small", "the answer is between -10 and 10", lambda x: abs(x) <= 10, high="is a very small number"),
    _of_number("large", "the answer is beyond -1,000 or 1,000", lambda x: abs(x) > 1000, high="is a very large number"),
    _of_number(
        "many_decimals",
        "the answer has more than two decimals",
        lambda x: round(x, 2) != x,
        high="has more than two decimals",
    ),
    _of_number(
        "decimals",
        "100 times the answer is not whole in floating point, as for 0.125 and 1.1",
        lambda x: round(x * 100) != x * 100,
        is_retired=True,
    ),
    Feature(
        "given",
        "the answer is a number of the problem",
        lambda s: s.value in s.question.numbers,
        high="only repeats a number of the problem",
        needs_text=False,
    ),
    Feature(
        "length",
        "the characters of the answer, up to 12, divided by 12",
        lambda s: min(len(s.answer), 12) / 12,
        needs_text=False,
    ),
    Feature(
        "no_number",
        "the answer is not a plain number",
        lambda s: s.value is None,
        high="is not a plain number",
        needs_text=False,
    ),
)


def _share_of_given(solution: ParsedSolution, numbers: set[float]) -> float:
    return len(solution.question.numbers & numbers) / max(len(solution.question.numbers), 1)


def _is_unfinished(solution: ParsedSolution) -> bool:
    ending = solution.text.rstrip()[-1:]
    return not ending.isdigit() and ending not in ".!?)]}$>*"


TEXT_FEATURES: tuple[SolutionFeature, ...] = (
    Feature(
        "slip",
        "the answer follows from a wrong calculation",
        lambda s: s.corrected != s.value,
        high="[rests|rest] on a wrong calculation",
        is_flag=True,
    ),
    Feature(
        "wrong_calculation",
        "a calculation is wrong",
        lambda s: s.num_wrong > 0,
        high="[contains|contain] a wrong calculation",
        is_flag=True,
    ),
    Feature("share_wrong", "the share of wrong calculations", lambda s: s.num_wrong / max(len(s.steps), 1)),
    Feature(
        "wrong_formula",
        "a calculation in a LaTeX formula is wrong",
        lambda s: has_wrong_equation(s.text),
        high="[contains|contain] a wrong formula",
        is_flag=True,
        is_retired=True,
    ),
    Feature(
        "no_calculation",
        "there is no calculation",
        lambda s: not s.steps,
        high="[shows|show] no calculation",
        is_flag=True,
    ),
    Feature(
        "num_calculations",
        "the number of calculations, up to 8, divided by 8",
        lambda s: min(len(s.steps), 8) / 8,
        low="[shows|show] fewer calculations",
    ),
    Feature(
        "longer",
        "the logarithm of the number of calculations plus one",
        lambda s: math.log1p(len(s.steps)),
        high="[takes|take] more steps",
    ),
    Feature(
        "unknown_number",
        "a calculation uses a number that is neither in the problem nor a result",
        lambda s: s.num_unknown > 0,
        high="[uses|use] a number that comes from nowhere",
        is_flag=True,
    ),
    Feature("share_unknown", "the share of such numbers", lambda s: s.num_unknown / max(len(s.used), 1)),
    Feature(
        "unused_results",
        "the share of results that no calculation uses",
        lambda s: sum(step.result not in s.used for step in s.steps[:-1]) / max(len(s.steps) - 1, 1),
        high="[leaves|leave] more results unused",
    ),
    Feature(
        "mentions",
        "the share of the problem's numbers that the text mentions",
        lambda s: _share_of_given(s, s.numbers),
        low="[mentions|mention] fewer of the problem's numbers",
    ),
    Feature(
        "uses",
        "the share of the problem's numbers that the calculations use",
        lambda s: _share_of_given(s, s.used),
        low="[uses|use] fewer of the problem's numbers",
    ),
    Feature(
        "uses_all",
        "the calculations use every number of the problem",
        lambda s: s.question.numbers <= s.used,
        low="[leaves|leave] a number of the problem unused",
        is_flag=True,
    ),
    Feature(
        "ends_in_answer",
        "the last calculation gives the answer",
        lambda s: bool(s.steps) and s.steps[-1].result == s.value,
        low="[does|do] not end with a calculation of the answer",
        is_flag=True,
    ),
    Feature(
        "calculates_answer",
        "a calculation gives the answer",
        lambda s: s.value in s.results,
        low="never [calculates|calculate] the answer",
        is_flag=True,
    ),
    Feature(
        "one_step",
        "there are no intermediate results",
        lambda s: not s.intermediate,
        high="[shows|show] no intermediate result",
        is_flag=True,
    ),
    Feature(
        "repeats",
        "the share of calculations that repeat earlier ones",
        lambda s: 1 - len({(step.expression, step.result) for step in s.steps}) / max(len(s.steps), 1),
    ),
    Feature(
        "wordier",
        "the logarithm of the number of characters plus one, with the reasoning",
        lambda s: math.log1p(s.excerpt.num_chars),
        high="[is|are] longer",
        low="[is|are] shorter",
    ),
    Feature(
        "cut_off",
        "the text ends in the middle of a sentence",
        _is_unfinished,
        high="[ends|end] in the middle of a sentence",
        is_flag=True,
    ),
    Feature(
        "marks_answer",
        "the last 200 characters have a box, #### or the word answer",
        lambda s: _ANSWER_MARK.search(s.text[-200:]) is not None,
        low="[does|do] not state a final answer",
        is_flag=True,
    ),
    Feature(
        "prose",
        "the share of the text that is words, not numbers and formulas",
        lambda s: sum(map(len, s.words)) / max(len(s.text), 1),
        high="[has|have] more talk and less mathematics",
    ),
    Feature(
        "doubts",
        "the text corrects itself: however, but, wait",
        lambda s: not _DOUBTS.isdisjoint(map(str.lower, set(s.words))),
        high="[expresses|express] doubt",
        is_flag=True,
    ),
    Feature(
        "hesitations",
        "the logarithm of the number of words such as wait and maybe near the end, plus one",
        lambda s: math.log1p(s.excerpt.num_hesitations),
        high="[hesitates|hesitate] more",
    ),
    Feature(
        "repetition",
        "how well the end of the text compresses",
        lambda s: s.excerpt.repetition,
        high="[is|are] more repetitive",
    ),
    Feature(
        "code", "the text has a block of code", lambda s: "```" in s.text, high="[relies|rely] on code", is_flag=True
    ),
    Feature(
        "approximates",
        "the text has an approximation or a number with three decimals",
        lambda s: "\\approx" in s.text or "≈" in s.text or _LONG_DECIMAL.search(s.text) is not None,
        high="[works|work] with rounded numbers",
        is_flag=True,
    ),
)

SOLUTION_FEATURES = {feature.name: feature for feature in (*ANSWER_FEATURES, *TEXT_FEATURES)}
