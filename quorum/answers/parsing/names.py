r"""What stands before a value and only names it: `V_{\max} =`, `P(X \ge 2) =`, "Since a > 1, the largest b is"."""

import re

from quorum.answers.parsing.lexer import Token, tokenize, without_text_commands
from quorum.answers.parsing.words import FIGURES, decide_letters, is_word
from quorum.answers.patterns import regex

_BRACKET = r"\\[{}]|\\(?:begin|end)(?![a-z])|[()\[\]{}]"
_EQUALS = regex(rf"(?P<cut>(?<![<>!=]):?=(?![=<>]))|{_BRACKET}|\\.")
_ITEMS = regex(rf"(?P<cut>[,;]|\\text\s?\{{\s*(?:and|or)\s*\}}|\b(?:and|or)\b)|{_BRACKET}|\\.")
_MAX_NAME = 200  # characters


def sides(text: str) -> list[str]:
    """Split at each equals sign outside brackets."""
    return _split(text, _EQUALS)[::2]


def items(text: str) -> list[str]:
    """Split at each comma, semicolon, "and" and "or" outside brackets."""
    return _split(text, _ITEMS)[::2]


def _split(text: str, pattern: re.Pattern[str]) -> list[str]:
    """The parts of a text, with the separators between them."""
    parts, start, depth = [], 0, 0
    for found in pattern.finditer(text):
        if found["cut"] and depth == 0:
            parts += [text[start : found.start()], found[0]]
            start = found.end()
        elif not found["cut"]:
            depth += (found[0] in ("(", "[", "{", r"\{", r"\begin")) - (found[0] in (")", "]", "}", r"\}", r"\end"))
    return [*parts, text[start:]]


# The shape of a left side has one character for each token or bracket: x a letter, X a capital, 1 a number, w words,
# m words that name an extreme value or a total, O an operator such as \lim or \det, F a sign such as \angle, and
# (, [ or { for a whole bracket.
_SCRIPTS = r"(?:_[xX1wmO{]|'|\^[*'{])*"
_SIMPLE_NAME = regex(r"[xX]'*(?:_[xX1wm{])?")
_NAME = regex(
    rf"[wm]*[wm]:?(?:F?[xXw]{_SCRIPTS})?[(\[]?|[wm]*[mO].*|(?:X|x(?=[_'^])){_SCRIPTS}[(\[]?|x?F[xXw{{]{_SCRIPTS}|\[|\|[Xw]\|"
    rf"|\|\|[xX]{_SCRIPTS}\|\|"
)
_OPERATORS = frozenset("lim limsup liminf max min sup sum prod int iint iiint oint det dim deg Pr gcd lcm #".split())
_TOTAL = regex(r"\b(?:m(?:ax|in)(?:imum|imal)?|largest|smallest|greatest|least|value|sum|number|total|area)\b", re.I)
_FIGURE = regex(r"(?:(?!\\begin|\\infty)[^,+\-=])*")
_EXPONENT = regex(r"\^\s*\{(?!\s*(?:\*|\\(?:ast|star|prime)|\(|-\s*1\s*\}))")


def is_name(left: str) -> bool:
    r"""Whether the left side of an equation is a name: `k`, `\det A` and `\text{Largest } k`, but not `2x` or `|x|`."""
    if len(left) > _MAX_NAME or len(items(left)) > 1:
        return False
    shape = _shape(left)
    if shape[-1:] in "xX" and len(shape) > 1 and _CONDITION.search(left):
        return False  # all numbers except x = 3
    if shape == "[" and not _FIGURE.fullmatch(left):
        return False  # [ABC] names an area, but an interval or a vector is a value
    is_power = "^{" in shape and shape[0] in "xX" and _EXPONENT.search(left)
    return bool(_SIMPLE_NAME.fullmatch(shape) or (_NAME.fullmatch(shape) and not is_power))


def _shape(left: str) -> str:
    shape, depth = "", 0
    for token in decide_letters(tokenize(left)):
        if depth == 0:
            shape += _character(token)
        if token.kind == "op":
            depth += (token.value in ("(", "[", "{", r"\{")) - (token.value in (")", "]", "}", r"\}"))
    return shape


def _character(token: Token) -> str:
    kind, value, _ = token
    if value in _OPERATORS or kind == "operator":
        return "O"
    if value in FIGURES or value == "Delta":
        return "F"
    if kind in ("word", "text"):
        return "m" if _TOTAL.search(value) else "w" if kind == "text" or is_word(value) or value.isupper() else "?"
    if kind == "sym":
        return "?" if value in ("pi", "infty") else "X" if value.isupper() else "x"
    return "1" if kind == "num" else value[-1] if kind == "op" and value in r"\{([_^'*|:" else "?"


_NEXT_EQUATION = regex(r"(?<=[\w)}]) *+(?:\\q?quad|\n)\s*(?=[A-Za-z](?:\s*_[\s{]*\w[\s}]*)?\s*=)")
_COORDINATE = regex(r"(?<![A-Za-z\\])[a-z]{0,2}[xyz]")


def without_name(cleaned: str) -> str:
    """Remove the name before a single value. In lists and chains, replace it by a word, which the parser can read.

    `n = 2n - 5` and `x = 3z` are equations, so they stay.
    """
    left, *right = sides(cleaned)
    if len(right) == 1 and right[0].strip() and is_name(left):
        name = left.strip()
        if name in ("x", "y", "z"):
            return cleaned if _COORDINATE.search(right[0]) else right[0].strip()
        is_repeated = len(name) == 1 and name in re.sub(r"\\text\w*\s*\{[^{}]*\}|\\[A-Za-z]+|[a-z]{3,}", "", right[0])
        return cleaned if is_repeated and name not in "eiI" else right[0].strip()
    if len(right) < 2:
        return cleaned
    return "".join(map(_with_word_as_name, _split(_NEXT_EQUATION.sub(", ", cleaned), _ITEMS)))


def _with_word_as_name(item: str) -> str:
    left, *right = sides(item)
    if not right or _SIMPLE_NAME.fullmatch(_shape(left)) or not is_name(left):
        return item
    word = "".join(token.value for token in tokenize(left)).replace("{", "").replace("}", "").replace("\\", "")
    return "=".join([rf" \text{{{word}:}}", *right])


_THEN = regex(
    r"\\(?:Rightarrow|Longrightarrow|implies|therefore)(?![a-z])|[.,;]\s*(?:then|so|thus|hence|therefore)\b,?", re.I
)
_SINCE = regex(r"\s*(?:since|because)\b.*,(?=\s*(?:the|we)\b)", re.I | re.DOTALL)
_SUBJECT = regex(r"\s*(?:[A-Za-z'’]+(?:_\{?\w+\}?)?[\s-]+){1,10}?(?:is|are|equals|get|have)\s+(?=\S)")
_CONDITION = regex(
    r"\b(?:if|when|unless|not?|and|or|all|any|every|that|which|there|otherwise|for|where|except|but|than|at)\b", re.I
)


def concluded(cleaned: str) -> str | None:
    """What a sentence or a derivation ends in: 13 for "Since a > 1, the largest b is 13"; None if it is neither.

    Only steps that lead to the last one are passed over. "The maximum is 5, the minimum is 3" has no such step.
    """
    text = without_text_commands(cleaned)
    last = _THEN.split(text)[-1]
    if since := _SINCE.match(last):
        last = last[since.end() :]
    if (subject := _SUBJECT.match(last)) and not _CONDITION.search(subject[0]):
        last = last[subject.end() :]
    return last.strip() if len(last) < len(text) and last.strip() else None
