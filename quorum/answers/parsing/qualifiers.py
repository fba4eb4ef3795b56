"""The range of a variable or constant after an answer: `x = 2k, k ∈ ℤ`, `n^2 for n ≥ 1`."""

import re
from typing import NamedTuple

from quorum.answers.parsing.names import without_name
from quorum.answers.patterns import regex

_SPACE = r"(?:\s|\\[ ,;:!]|\\q?quad|~){0,4}"
_TEXT = r"(?:\\text\w{0,6}\s?\{\s?)?"
_NAME = r"\$?(?P<name>[A-Za-z]|\\(?:lambda|alpha|beta|theta|mu))(?:_\w)?(?:,\s?[A-Za-z])*\$?"
_SET = r"\s?\\in\s{0,3}(?P<set>\\?math(?:bb|bf|rm|cal)\s?\{?[A-Z]\}?|\\?[ZNRQC]\b)[\w^{}+*>=\\]{0,12}"
_KIND = (
    r"(?P<kind>(?:(?:is|are|being)\s)?(?:(?:an?|any|some|arbitrary|non-?negative|nonzero|positive|negative|real|fixed)\s){0,4}"
    r"(?:integers?|constants?|numbers?|reals?|arbitrary|parameters?))"
)
_FOR = r"(?:for|where|with|given|\\forall)(?![A-Za-z])"
_ANY = (
    r"(?:(?:all|any|every|some|each|an?|arbitrary|real|positive|non-?negative|nonzero|integers?|constants?|numbers?)\s)"
    r"{0,4}"
)
_RELATION = regex(r"\\(?:geq?|leq?|ne|neq|gt|lt|geqslant|leqslant)(?![A-Za-z])|[<>]=?|!=|[≥≤≠]")
_RELATIONS = {"ge": ">=", "≥": ">=", "le": "<=", "≤": "<=", "ne": "!=", "≠": "!=", "gt": ">", "lt": "<"}
_LIMIT = rf"\s?(?:{_RELATION.pattern})[^,=]{{1,24}}"
_STATED_NUMBER = regex(rf"\b([A-Za-z])\s?({_RELATION.pattern})\s?(-?\d{{1,9}}(?:\.\d{{1,9}})?)")
_STATED_FIRST = regex(rf"(?<![\w.])(-?\d{{1,9}}(?:\.\d{{1,9}})?)\s?({_RELATION.pattern})\s?([A-Za-z])\b")
_TURNED = str.maketrans("<>", "><")
_RELATION_TO_ZERO = {"positive": ">", "negative": "<", "nonnegative": ">=", "nonzero": "!="}
_SIGN = "positive|negative|non-?negative|non-?zero"
_STATED_SIGN = regex(
    rf"\b(?P<sign>{_SIGN}) (?:real )?(?:numbers? |integers? )?\$?(?P<name>[a-z])\b"
    rf"|\b(?P<first_name>[a-z])\$? (?:is|be) (?:a )?(?P<later_sign>{_SIGN})\b"
)
_INDICES = ("n", "m", "k")
_QUALIFIER = regex(
    rf"{_SPACE}(?P<comma>[,;(])?{_SPACE}{_TEXT}\s?(?P<word>{_FOR})?{_SPACE}{_ANY}\}}?{_SPACE}"
    rf"(?:{_NAME}{_SPACE}{_TEXT}(?:{_SET}|{_KIND}|(?P<limit>{_LIMIT}))?"
    r"|(?P<all>(?:all\s)?(?:real\s|positive\s|natural\s)?(?:integers?|reals?|numbers?|values?)(?:\s[A-Za-z])?|(?:all|any|every|each)\s\$?[A-Za-z]\$?))"
    rf"{_SPACE}[}}).]{{0,3}}{_SPACE}\Z",
    re.IGNORECASE,
)
_START = regex(r"\\text|[,;(]|\\forall|\b(?:for|where|with|given)\b")
_SIGNS = regex(r"\\in\b|\\forall|\b(?:for|where|with|given|integers?|constants?|arbitrary|any real)\b")
_BRACKETED = regex(r"[(,](?:\s|\\[ ,;]){0,3}[a-z]\s?(?:\\[gln]e|[<>])")  # n^2 (n \ge 1)
_INEQUALITY = regex(r"[<>]|\\[lg](?:eq?|t)\b|\\in\b")
_SUCH_THAT = r"\s*(?:\\(?:mid|middle\s*\||vert)|[|:])\s*"
_FAMILY = regex(  # \{5k | k \in \mathbb{Z}\} and \{x | x = 5k, k \in \mathbb{Z}\}
    rf"(?:\\left)?\\\{{\s*(?:(?P<unknown>[a-z]|\\[a-z]+)(?:\s*\\in\s*\\mathbb\s*\{{?[RZ]\}}?)?"
    rf"{_SUCH_THAT}(?P=unknown)\s*=(?P<named>[^=,]+),"
    rf"|(?P<term>[^=,|:]+?){_SUCH_THAT})"
    r"(?P<range>(?:\\[ ,;]|\s)*[a-z]\s*\\in\s*(?:\\math[a-z]+\s*)?\{?Z\}?)\s*(?:\\right)?\\\}"
)
_DOMAINS = {
    "N": regex(r"N\b(?!\s?\\in)|Z\}?\s?(?:[\^_]\{?\s?(?:[+>]|\\ge))|(?:positive|non-?negative)\sinteger"),
    "Z": regex(r"Z\b|integer"),
    "Q": regex(r"\\in.*Q\b"),
    "R+": regex(r"R\}?\s?[\^_]\{?\s?[+>]|\bpositive\s(?:real|constant|number)"),
    "R without 0": regex(r"\bnonzero\b"),
    "R": regex(r"\\in.*R\b|\breals?\b"),
    "C": regex(r"\\in.*C\b"),
}
_MOST_STARTS = 12
_LONGEST = 400  # characters


def without_qualifier(cleaned: str) -> str:
    """Remove the range of a variable or constant, where the rest is an answer by itself.

    In a general solution, the integer gets the name `k`: `x = 2n, n ∈ ℤ` is `x = 2k`. An inequality keeps its range,
    because `x < 5, x ∈ ℤ` is not `x < 5`. So do cases, as in `1 for x > 0, 2 for x < 0`.
    """
    rest, found = _split(cleaned)
    return rest if found is None else _renamed(rest, found)


def domain_of(cleaned: str) -> str | None:
    """The numbers that a free constant runs over, such as Z or R+; None if the answer does not say.

    In `f(x) = 2x, x ∈ ℝ`, x is no free constant.
    """
    rest, found = _split(cleaned)
    if found is None or not found["name"] or found["limit"] or found["name"] in rest.rpartition("=")[0]:
        return None
    return next((domain for domain, words in _DOMAINS.items() if words.search(found[0])), None)


class Limit(NamedTuple):
    """A limit such as `x ≥ 0`. Its relation is one of <, <=, >, >= and !=."""

    name: str
    relation: str
    bound: str

    @property
    def is_counting(self) -> bool:
        """Whether it only says that an index starts at 0 or 1."""
        return self.name in _INDICES and self.relation == ">=" and self.bound in ("0", "1")


def limit_of(cleaned: str) -> Limit | None:
    """The limit that `without_qualifier` removes; None if there is none."""
    if not _RELATION.search(cleaned):
        return None
    found = _split(cleaned)[1] or _split(without_name(cleaned))[1]
    stated = found and found["limit"] and _RELATION.match(found["limit"].strip())
    return _limit(found["name"], stated[0], stated.string[stated.end() :]) if found and stated else None


def limits_in(problem: str) -> set[Limit]:
    """The limits that a problem states with a number or a word: `x > 0`, `0 < x` and "positive x"."""
    limits = {_limit(*parts) for parts in _STATED_NUMBER.findall(problem)}
    for bound, relation, name in _STATED_FIRST.findall(problem):
        turned = _RELATIONS.get(relation.lstrip("\\")[:2], relation).translate(_TURNED)
        limits.add(_limit(name, turned, bound))
    for found in _STATED_SIGN.finditer(problem):
        sign = (found["sign"] or found["later_sign"]).replace("-", "")
        limits.add(_limit(found["name"] or found["first_name"], _RELATION_TO_ZERO[sign], "0"))
    return limits


def _limit(name: str, relation: str, bound: str) -> Limit:
    relation, bound = _RELATIONS.get(relation.lstrip("\\")[:2], relation), bound.strip(" $.")
    while bound[-1:] in (")", "}") and sum(map(bound.count, ")}")) > sum(map(bound.count, "({")):
        bound = bound[:-1].rstrip(" $.")
    if name in _INDICES and relation in ("<", ">") and re.fullmatch(r"-?\d{1,9}", bound):  # n > 0 is n ≥ 1
        return Limit(name, f"{relation}=", str(int(bound) + (1 if relation == ">" else -1)))
    return Limit(name, relation, bound)


def _split(cleaned: str) -> tuple[str, re.Match[str] | None]:
    """The answer without its range, and the range."""
    if "{" in cleaned and len(cleaned) <= _LONGEST and (family := _FAMILY.fullmatch(cleaned)):
        cleaned = f"x = {family['term'] or family['named']}, {family['range']}"
    if len(cleaned) > _LONGEST or not (_SIGNS.search(cleaned) or _BRACKETED.search(cleaned)):
        return cleaned, None
    for start in list(_START.finditer(cleaned))[:_MOST_STARTS]:
        found = _QUALIFIER.match(cleaned, start.start())
        rest = cleaned[: start.start()].rstrip(" ,;(\\")
        if found and rest and _is_complete(rest) and _says_where(found, rest):
            return rest, found
    return cleaned, None


def _is_complete(rest: str) -> bool:
    return rest.count("{") == rest.count("}") and rest.count("(") == rest.count(")")


def _says_where(found: re.Match[str], rest: str) -> bool:
    """Whether the words are a range: `for n ≥ 1`, `k ∈ ℤ` and `c constant` are; `5, x` and `x > 1, y > 2` are not."""
    if _SIGNS.search(rest) or (_INEQUALITY.search(rest) and found["set"] and "R" not in found["set"]):
        return False
    return bool(
        found["word"] or found["set"] or found["kind"] or (found["limit"] and found["name"] in rest and "=" not in rest)
    )


def _renamed(rest: str, found: re.Match[str]) -> str:
    name = found["name"] or ""
    integers = (found["set"] and "Z" in found["set"]) or "integer" in found[0]
    is_solution = re.match(r"\s*(?:[A-Za-z]|\\[a-z]+)\s*=", rest) or "\\pi" in rest
    if not integers or len(name) != 1 or not is_solution or re.search(r"(?<![A-Za-z\\])k", rest):
        return rest
    return re.sub(rf"(?<![A-Za-z\\]){name}(?![A-Za-z])", "k", rest)
