"""Recognize a reply that is nothing but its answer, so that it is not searched like prose."""

import re

from quorum.answers.comparing.keys import key_of, syntax_tree
from quorum.answers.finding.phrases import first_form
from quorum.answers.parsing.numbers import FUNCTION, LONGEST_ANSWER
from quorum.answers.parsing.words import is_word
from quorum.answers.patterns import regex

_IN_TEXT = regex(r"\$?\\(?:text|textbf|mbox)\{[A-Za-z]{1,30}\}\$?")
_NAME = regex(r"[A-Z][a-z]{2,30}|[a-z]")
_COMMAND = regex(r"\\(?:text\w*|math[a-z]+|mbox|operatorname|begin|end)\s?\{[^{}]*\}|\\[A-Za-z]+")
_LETTERS = regex(r"[^\W\d_α-ω²³]{2,}")
_MATHEMATICS = regex(r"[\d\\+*^=<>α-ω]|\b[A-Za-z](?: ?[-−] ?| / )[A-Za-z]\b|\b[A-Z], ?[A-Z]\b|\([a-z],")
_SIGN_BEFORE = regex(r"(?:[\d({^/*+-]|[-+*/=] )\Z")
_SIGN_AFTER = regex(r"[)}^/*+]| [-+*/] ")
_START = regex(r"[\w\\$({\[|.√-]")
_MAX_PRODUCT = 3  # letters


def is_bare_answer(reply: str, problem: str) -> bool:
    r"""Whether a reply is one formula, such as `p - q` or `0.\overline{5}`, or a name from the problem.

    "So x = 3" has a word, and `x = 2 + 1 = 3` is work, so both are searched for their result.
    """
    if len(reply) > LONGEST_ANSWER or reply.count("=") > 1 or ("\n" in reply and "\\begin" not in reply):
        return False
    if _NAME.fullmatch(reply):
        return re.search(rf"(?<=[^.?!]\W){reply}\b", problem) is not None  # unlike the first word of a sentence
    if _IN_TEXT.fullmatch(reply):
        return True
    if not _START.match(reply) or _has_words(_COMMAND.sub(" ", reply)) or not _MATHEMATICS.search(reply):
        return False
    return first_form(reply) == reply and syntax_tree(reply) is not None and not key_of(reply).startswith("text:")


def _has_words(text: str) -> bool:
    return any(not (FUNCTION.fullmatch(found[0]) or _is_product(found)) for found in _LETTERS.finditer(text))


def _is_product(letters: re.Match[str]) -> bool:
    """Whether letters are variables: `ab` in `ab + 5`, but not `is` in "is -5"."""
    word, text = letters[0], letters.string
    if len(word) > _MAX_PRODUCT or not (word.isascii() and word.islower()) or is_word(word):
        return False
    start, end = letters.span()
    return bool(_SIGN_BEFORE.search(text, max(0, start - 2), start) or _SIGN_AFTER.match(text, end))
