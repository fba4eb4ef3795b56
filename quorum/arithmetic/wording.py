"""What words say about the numbers: how they are to be rounded, and whether a conclusion rests on them."""

import re
from decimal import Decimal
from functools import lru_cache

_ASKS_ROUNDING = re.compile(
    r"\bnearest\b|\bround(?:ed)?(?: \w+){0,3} to\b|\b(?:redonde|arredond|arrond|arroton|gerundet|runde\b)",
    re.IGNORECASE,
)
_ASKS_DECIMALS = re.compile(
    r"(?:nearest|to the) (?:cent|penny|tenth|hundredth)\b|(?:\d|one|two|three|four) ?(?:dp\b|decimal)"
    r"|\b(?:al c[eé]ntimo|au centime|auf den Cent|pro centavo)\b",
    re.IGNORECASE,
)
_STEP_SIZES = {
    "nickel": "0.05", "dime": "0.1", "quarter": "0.25", "half": "0.5", "eighth": "1/8", "sixteenth": "1/16",
    "even": "2", "five": "5", "ten": "10", "dozen": "12", "fifteen": "15", "twenty": "20", "twenty-five": "25",
    "fifty": "50", "hundred": "100", "thousand": "1000",
}  # fmt: skip
_STEP = re.compile(
    r"\b(?:nearest|closest|round\w* (?:\w+ ){1,3}next|round\w* (?:\w+ ){0,5}(?:to|in)) (?:an? |the )?"
    r"(?:(?:multiple|step|increment)s? of )?\\?[$€£]?"
    rf"(?P<size>\d[\d,]{{0,9}}(?:\.\d{{1,6}}|/[1-9]\d?)?|{'|'.join(sorted(_STEP_SIZES, reverse=True))})"
    r"(?!\d|(?<=[a-z])[a-z]| ?(?:dp|decimal|sig|place|digit))(?P<cents>[ -]?(?:cents?|pence|p|c)\b|¢)?",
    re.IGNORECASE,
)
_DIRECTED = re.compile(
    r"\b(?:round\w* (?:\w+ )?(?:up|down)|full|completed?|at least|at most"
    r"|arriba|abajo|cima|baixo|supérieure?|inférieure?|eccesso|difetto|(?:auf|ab)(?:ge)?runde\w*|runde\b.{0,40}\b(?:auf|ab)\.)\b",
    re.IGNORECASE,
)
_ASKS_WHOLE_THINGS = re.compile(
    r"\b(?:need\w*|can|must|fit|enough|suffic\w*|necesit\w*|faut|brauch\w*|precis\w*|servono)\b|\bround to a whole",
    re.IGNORECASE,
)
_WHOLE_THINGS = re.compile(
    r"\b(?:round\w* (?:\w+ )?(?:up|down) to|floor|ceil\w*|must be (?:an? )?(?:whole|integer)"
    r"|can(?:not|'t) \w+ (?:half|a fraction))"
)
# A sentence that looks at a digit or at the fractional part, or at which neighbour is closer, in order to round
_SENTENCE = re.compile(r"(?:[^.\n]|\.(?=\d))++")
_ABOUT_ROUNDING = re.compile(r"\bround|\bdecimal (?:place|part)|\bdigit\b|ths place", re.IGNORECASE)
_HALF = re.compile(
    r"(?:(?:is|are|not) (?:less|more|greater|smaller|larger|higher|lower) than(?: or equal to)?|[<>≤≥]|\\[lg]eq?)"
    r" ?(?:0?\.0*)?5(?!\d|[.,]\d)"
)
_DECIDES = re.compile(
    r"(?<![<>=-])[<>≤≥](?![<>])|\\[lg]eq?\b|\b(?:(?:is|are|not) (?:still )?(?:\w+er|more|less) than|exceeds?|enough"
    r"|max\(|min\(|choose|better|best|divisible|wait\b|mistake|incorrect|error|oops"
    r"|(?:an?|no|with|without) remainder|remainder (?:of |is |= )?\$?\d|remainder when"  # but not "sell the remainder"
    r"|(?:larg|small|high|low|great|cheap|bigg|clos)e(?:st\b|r(?! [a-z]+s\b)))",  # but not "smaller pieces"
    re.IGNORECASE,
)
_COMPARES = re.compile(r"\bcompar(?:e|ing|ison)\b", re.IGNORECASE)  # which may also mean to subtract
_ASKS_DIFFERENCE = re.compile(r"\bhow (?:much|many) (?:more|less|fewer)\b|\bdifference\b", re.IGNORECASE)


@lru_cache(maxsize=64)
def asks_nearest(problem: str) -> bool:
    """Whether a question wants its answer rounded to the nearest value, whatever the solution says on the way."""
    return bool(_ASKS_ROUNDING.search(problem) or asks_decimals(problem)) and not is_directed(problem)


@lru_cache(maxsize=64)
def rounding_steps(problem: str) -> list[tuple[Decimal, Decimal]]:
    """The steps to which a question rounds, such as a nickel, each with the share of it that rounding may change."""
    steps = []
    for found in _STEP.finditer(problem):
        name = found["size"].lower().replace(",", "")
        top, _, bottom = _STEP_SIZES.get(name, name).partition("/")
        size = Decimal(top) / Decimal(bottom or 1)
        is_directed_step = re.search(r"\b(?:next|up|down)\b", found[0]) or is_directed(problem)
        sizes = (size, size / 100) if found["cents"] else (size,)
        steps += [(one, Decimal(1 if is_directed_step else "0.5")) for one in sizes if one and one != 1]
    return steps


def asks_decimals(problem: str) -> bool:
    """Whether a question asks for decimal places or cents, so that no result is meant as a round figure."""
    return _ASKS_DECIMALS.search(problem) is not None


def overrules_direction(problem: str) -> bool:
    """Whether "we round down" in a solution only means the nearest. Buses that are needed are still rounded up."""
    return asks_nearest(problem) and _ASKS_WHOLE_THINGS.search(problem) is None


def is_directed(text: str) -> bool:
    """Whether a number may have been rounded up or down on purpose."""
    return _DIRECTED.search(text) is not None


def counts_whole_things(text: str) -> bool:
    """Whether a solution rounds in one direction, as "we cannot hire half a bus" shows."""
    return _WHOLE_THINGS.search(text) is not None


def decides(text: str, problem: str) -> bool:
    """Whether words draw a conclusion from the numbers, which other numbers might not support.

    "0.2 is less than 0.5, so we round down" is no conclusion, if the question asks to round to the nearest.
    """
    if asks_nearest(problem):
        text = _without_rounding(text)
    return bool(_DECIDES.search(text) or (_COMPARES.search(text) and not _ASKS_DIFFERENCE.search(problem)))


def _without_rounding(text: str) -> str:
    def shortened(sentence: re.Match[str]) -> str:
        if not _ABOUT_ROUNDING.search(sentence[0]):
            return sentence[0]
        return re.sub(r"\bcloser to\b|\b(?:5 or|next) (?:greater|higher)\b", "", _HALF.sub("", sentence[0]))

    return _SENTENCE.sub(shortened, text)
