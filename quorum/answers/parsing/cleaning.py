"""Normalize spelling, and remove what surrounds an answer: delimiters, quotes, emphasis, punctuation.

Nothing here changes the value of an answer.
"""

import re
import unicodedata

from quorum.answers.parsing.numbers import DOLLAR, LONGEST_ANSWER
from quorum.answers.patterns import regex

SUPERSCRIPTS = str.maketrans("⁰¹²³⁴⁵⁶⁷⁸⁹⁺⁻⁽⁾ⁿⁱˣ", "0123456789+-()nix")
SUBSCRIPTS = str.maketrans("₀₁₂₃₄₅₆₇₈₉₊₋₍₎ₙₖ", "0123456789+-()nk")
_SUPERSCRIPT_RUN = regex("[⁰¹²³⁴⁵⁶⁷⁸⁹⁺⁻⁽⁾ⁿⁱˣ]+")
_SUBSCRIPT_RUN = regex("[₀₁₂₃₄₅₆₇₈₉₊₋₍₎ₙₖ]+")

_FRACTIONS = {
    "½": (1, 2), "⅓": (1, 3), "⅔": (2, 3), "¼": (1, 4), "¾": (3, 4), "⅕": (1, 5), "⅖": (2, 5), "⅗": (3, 5),
    "⅘": (4, 5), "⅙": (1, 6), "⅚": (5, 6), "⅐": (1, 7), "⅛": (1, 8), "⅜": (3, 8), "⅝": (5, 8), "⅞": (7, 8),
    "⅑": (1, 9), "⅒": (1, 10),
}  # fmt: skip
_GREEK = dict(
    zip(
        "αβγδεζηθικλμνξπρστυφχψωΓΔΘΛΞΠΣΦΨΩϕϵ",
        "alpha beta gamma delta epsilon zeta eta theta iota kappa lambda mu nu xi pi rho sigma tau upsilon phi chi "
        "psi omega Gamma Delta Theta Lambda Xi Pi Sigma Phi Psi Omega phi epsilon".split(),
        strict=True,
    )
)
_SYMBOLS = {
    "×": r"\times ", "·": r"\cdot ", "⋅": r"\cdot ", "∙": r"\cdot ", "∗": "*", "÷": "/", "⁄": "/", "∕": "/",
    "−": "-", "–": "-", "—": "-", "‐": "-", "‑": "-", "﹣": "-", "±": r"\pm ", "∓": r"\mp ", "√": r"\sqrt ",
    "∛": r"\sqrt[3]", "∜": r"\sqrt[4]", "∞": r"\infty ", "≤": r"\le ", "≥": r"\ge ", "⩽": r"\le ", "⩾": r"\ge ",
    "≦": r"\le ", "≧": r"\ge ", "≠": r"\ne ", "≈": r"\approx ", "≡": r"\equiv ", "∈": r"\in ", "∉": r"\notin ",
    "∪": r"\cup ", "∩": r"\cap ", "∖": r"\setminus ", "∅": r"\emptyset ", "⌀": r"\emptyset ", "°": r"^\circ ",
    "′": "'", "’": "'", "‘": "'", "″": "''", "…": r"\ldots ", "→": r"\to ", "⌊": r"\lfloor ", "⌋": r"\rfloor ",
    "⌈": r"\lceil ", "⌉": r"\rceil ", "⟨": r"\langle ", "⟩": r"\rangle ", "ℝ": r"\mathbb{R}", "ℤ": r"\mathbb{Z}",
    "ℚ": r"\mathbb{Q}", "ℕ": r"\mathbb{N}", "ℂ": r"\mathbb{C}", "∑": r"\sum ", "∏": r"\prod ", "∫": r"\int ",
    "∠": r"\angle ", "△": r"\triangle ", "∨": r"\lor ", "∧": r"\land ", "∣": "|", "∶": ":", "％": "%",
    "≃": r"\approx ", "≅": r"\approx ", "≒": r"\approx ", "≐": r"\approx ",
    **dict.fromkeys("₽₩₺₫฿₦₴₪₱₡₲₸₼₾៛", r"\currency "), "✅": " ", "✔": " ", "✓": " ", "☑": " ", "🎉": " ",
    "€": r"\euro ", "£": r"\pounds ", "¥": r"\yen ", "￥": r"\yen ", "₹": r"\rupee ", "“": '"', "”": '"',
    "℃": r"^\circ C", "℉": r"^\circ F", "㎡": "m^2", "㎢": "km^2", "㎥": "m^3", "㎝": "cm", "㎜": "mm", "㎞": "km",
    "㎏": "kg", "ℓ": "L", "¢": " cents",
    "、": ",", "，": ",", "。": ".", "（": "(", "）": ")", "；": ";", "：": ":", "𝑖": "i", "ℯ": "e", "ⅇ": "e", "ⅈ": "i",
}  # fmt: skip
_SPACES = dict.fromkeys(
    "\u00a0\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u202f\u205f\u3000", " "
)
_INVISIBLE = dict.fromkeys(
    "\u200b\u200c\u200d\u200e\u200f\u202a\u202b\u202c\u202d\u202e\u2060\u2061\u2062\u2066\u2067\u2068\u2069\ufeff\u00ad\ufe0f",
    "",
)
_CHARACTERS = str.maketrans(
    {
        **{c: rf"\frac{{{n}}}{{{d}}}" for c, (n, d) in _FRACTIONS.items()},
        **{chr(code): chr(code - 0xFEE0) for code in range(0xFF01, 0xFF5F)},
        **_SPACES,
        **_INVISIBLE,
        **_SYMBOLS,
    }
)

_GREEK_RUN = regex("[\u0370-\u03ff\u1f00-\u1fff]+")

_DOUBLED_BACKSLASH = regex(r"\\\\(?=[A-Za-z{}!,;:])")
_TIGHT_COMMA = regex(r",\s*\\!\s*")
_TIGHT_GROUP = regex(r"(?<=\d)\\!(?=\d{3}(?!\d))")
_GROUP_SPACE = regex(r"(?<=\d)(?:\\[,;:!]|~|\{\\[,;:!]\}|\{ \})\s*(?=\d{3}(?!\d))")
_DECIMAL_COMMA = regex(r"(?<=\d)\{,\}(?=\d)(?!\d{3}(?!\d))")  # 3{,}14, but not 1{,}000
_BRACED_COMMA = regex(r"\s?\{\s?,\s?\}\s?")
_GLUED_QUAD = regex(r"\\q?quad(?=[A-Za-z])")
_COLOR = regex(  # \textcolor{red}{27}, {\color{blue} 27}, \bbox[yellow]{27}, \style{color:red}{27}
    r"\\(?:bbox\s?\[[^\[\]]{0,60}\]|(?:style|class|cssId)\s?\{[^{}]{0,60}\}|fcolorbox\s?\{[^{}]{0,40}\}\s?\{[^{}]{0,40}\}"
    r"|(?:text|cell|row|math)?color(?:box)?\s?(?:\[[^\[\]]{0,20}\]\s?)?\{[^{}]{0,40}\})"
    r"(?:(?<![A-Za-z^_])\{(?P<colored>[^{}]*)\})?"
)
_MODULUS = regex(  # (mod 7) and \pmod 7
    r"\(\s?(?:\\b?mod(?![a-z])|(?:\\(?:text|mathrm|operatorname)\s?\{\s?)?mod\b)[\s{}~]{0,4}(?P<bracketed>\d{1,30}|[a-z])[\s}]{0,2}\)"
    r"|\\pmod\s?(?P<bare>\d{1,30}|[a-z])(?!\w)"
)
_PLAIN_MODULUS = regex(r"\\b?mod(?=[\s{]?\d)")  # x \equiv 5 \mod 7
_DELIMITERS = regex(r"(?<!\\)\\[()\[\]]")
_BOX = regex(r"\\(?:boxed|fbox)\s*(?=\{)")
_WHOLE_BOX = regex(r"\s*\\(?:boxed|fbox)\s*\{((?:[^{}]|\{[^{}]*\})*)\}\s*")
_WRAPPING = ' \t\r\n*`"\u201c\u201d'
_LEAD = regex(
    r"(?:\\approx|\\therefore|(?:\\text\s*\{)?\s*(?:the\s+)?(?:final\s+)?answer(?:\s+is|\s*:)\s*:?\s*\}?)\s*",
    re.IGNORECASE,
)
_LEAD_STARTS = frozenset("\\aAtTfF")
_DOLLAR = regex(r"(?<!\\)\$")
_MODULE = regex(r"\b(?:np|numpy|math|sympy)\.(?=[a-z])(log(?=\([^,]*\Z))?")  # np.sqrt(2)
_TIMES_TEN = regex(r"(?<=\d) ?x ?(?=10 ?\^)")  # as in `3 x 10^8`
_TAIL = " \t\r\n.,;:!\\"


def clean(text: str) -> str:
    """Convert an answer to ASCII LaTeX without math delimiters and outer punctuation.

    `$5$`, `\\(5\\)`, `５` and ` 5. ` all become `5`. An escaped dollar sign is currency and stays. So does a factorial
    at the end, but not a period: `2.` becomes `2`.
    """
    if not text.isascii():
        text = _SUPERSCRIPT_RUN.sub(lambda m: f"^{{{m[0].translate(SUPERSCRIPTS)}}}", text)
        text = _SUBSCRIPT_RUN.sub(lambda m: f"_{{{m[0].translate(SUBSCRIPTS)}}}", text)
        text = _GREEK_RUN.sub(_greek, text.replace("\u00b5", "μ").replace("\u2126", "Ω")).translate(_CHARACTERS)
        text = "".join(str(unicodedata.decimal(c)) if c.isdecimal() else c for c in text)
    if "$" in text:
        text = _DOLLAR.sub(" ", text)
    if "x" in text and "^" in text:
        text = _TIMES_TEN.sub(r"\\times ", text)
    if "p." in text or "math." in text or "py." in text:
        text = _MODULE.sub(lambda found: "ln" if found[1] else "", text)
    if "sq." in text or "cu." in text:
        text = text.replace("sq.", "sq ").replace("cu.", "cu ")
    if "mod" in text:
        text = _PLAIN_MODULUS.sub(r"\\pmod", text) if "equiv" in text else text
        text = _MODULUS.sub(lambda found: f"\\pmod{{{found['bracketed'] or found['bare']}}}", text)
    if "\\" in text:
        text = _clean_latex(text)
    if "{" in text:
        text = _BRACED_COMMA.sub(",", _DECIMAL_COMMA.sub(".", text))
    text = text.strip(_WRAPPING)
    if text and text[-1] in _TAIL:
        text = _strip_tail(text)
    text = text.lstrip(" :;=")
    lead = _LEAD.match(text) if text[:1] in _LEAD_STARTS else None
    return text[lead.end() :] if lead else text


def _greek(run: re.Match[str]) -> str:
    """Commands for one or two Greek letters; a longer run is a word."""
    is_word = len(run[0]) > 2 or any(letter not in _GREEK for letter in run[0])
    return run[0] if is_word else "".join(rf"\{_GREEK[letter]} " for letter in run[0])


def _clean_latex(text: str) -> str:
    if "\\begin" not in text:  # where a doubled backslash ends a row
        text = _DOUBLED_BACKSLASH.sub(lambda _: "\\", text)
    text = _DELIMITERS.sub(" ", text)
    if "color" in text or "\\bbox" in text or "\\style" in text or "\\class" in text:
        text = _COLOR.sub(lambda found: found["colored"] or "", text)
    while (box := _WHOLE_BOX.fullmatch(text)) is not None:
        text = box[1]
    text = _GLUED_QUAD.sub(" ", _BOX.sub("", text))
    text = _TIGHT_COMMA.sub(",", text)
    text = _TIGHT_GROUP.sub(",", text).replace("\\!", "")
    return _GROUP_SPACE.sub("", text)


def _strip_tail(text: str) -> str:
    """Remove closing punctuation, but not an ellipsis, a factorial, or a command such as `\\!`."""
    while text and text[-1] in _TAIL:
        if text.endswith(("...", "!")):
            break
        text = text[:-1]
    return text


# The letter of a choice before its value: `(D) 24`, `\textbf{(D)}\ 24`, `D) $300`

_CHOICE = regex(
    r"(?:\\(?:text|textbf|textrm|mathrm|mathbf|mbox|bf|rm)\s?\{\s{0,2}\(?[A-K]\)\s{0,2}\}"
    r"|\([A-K]\)(?=\\|\s|~|\$)|[A-K][.):]\s)"
    r"(?:\\[ ,;:]|\\q?quad|~|:|\s){0,8}"
    r"(?=[-−]?[\d$.]|\\(?:d?frac|tfrac|sqrt|text|\$|pi|left))"
)
_SELF_NAMED = regex(
    r"(?:\\text\w{0,6}\s?\{\s{0,2})?(?:the )?(?:final |correct )?answer(?: is\b:?|\s?:)\s{0,3}\}?\s{0,3}",
    re.IGNORECASE,
)
_EQUALS = regex(r"(?<![<>!:=])=(?![=>])")
_QUOTES = (("``", "''"), ("'", "'"), ("‚", "‘"), ("„", "“"), ("‹", "›"), ("「", "」"), ("『", "』"), ("[[", "]]"))
_QUOTE_STARTS = frozenset(opening[0] for opening, _ in _QUOTES)
_ARITHMETIC = regex(r"[-+*/^(×÷·−]|!(?!=)|\\(?:times|cdot|div|d?frac|sqrt|binom)\b")
_TIMES = regex(r"(?<=\d)\s?x\s?(?=\d)")
_FUNCTION_NAME = regex(r"\\(?!text|mbox|math|begin|end)[A-Za-z]+")
_IN_BRACKETS = regex(r"\([^()]*\)|\{[^{}]*\}")
_NEXT_ITEM = regex(r"(?<!\\)(?:;|,(?!\d{3}(?!\d)))|\\q?quad|\\\\|[，；、]")
_MOST_LAYERS = 50


def tidy(answer: str) -> str | None:
    """Strip spaces, delimiters, quotes, emphasis and closing punctuation.

    The letter of a choice stays, because it may be the expected answer: `D) 24` becomes `(D) 24`. `2 + 3 = 5` becomes
    `5`, but `x = 5` stays. Returns None if nothing is left, or more than LONGEST_ANSWER characters.
    """
    letter = ""
    for _ in range(_MOST_LAYERS):
        before = answer
        answer = _without_frame(answer)
        if match := _SELF_NAMED.match(answer):
            answer = answer[match.end() :]
        found, answer = split_choice(answer)
        letter = letter or found
        answer = _result_of_arithmetic(answer)
        if answer == before:
            return letter + answer if 0 < len(answer) <= LONGEST_ANSWER else None
    return None


def split_choice(answer: str) -> tuple[str, str]:
    """The letter of a choice, written as `(D) `, and its value. The letter is empty if there is none before a value."""
    match = _CHOICE.match(answer)
    return (f"({re.sub('[^A-K]', '', match[0])}) ", answer[match.end() :]) if match else ("", answer)


def _without_frame(answer: str) -> str:
    answer = answer.strip()
    for opening, closing in _QUOTES if answer[:1] in _QUOTE_STARTS else ():
        inner = answer[len(opening) : -len(closing)]
        if (
            answer.startswith(opening)
            and answer.endswith(closing)
            and not (opening == "[[" and set(inner) & set("[,]"))
        ):
            answer = inner
    answer = answer.strip('"“”‘’«»`').strip()
    if answer.startswith(('\\"', "\\'")):
        answer = answer[2:]
    if not answer.endswith("..."):
        answer = answer.rstrip(".,;:。，")
    if answer.endswith(('\\"', "\\'")) or (answer.endswith("\\\\") and len(answer) > 2):
        answer = answer[:-2]
    for mark in ("**", "__"):
        if answer.startswith(mark) and answer.endswith(mark) and len(answer) > 4:
            answer = answer[2:-2]
    if answer.startswith("$") and answer.endswith("$") and len(DOLLAR.findall(answer)) % 2 == 0:
        answer = DOLLAR.sub("", answer)
    for opening, closing in (("\\(", "\\)"), ("\\[", "\\]")):
        if answer.startswith(opening) and answer.endswith(closing):
            answer = answer.replace(opening, "").replace(closing, "")
    return answer.strip()


def _result_of_arithmetic(answer: str) -> str:
    """The right-hand side, if the left-hand side is a computation with numbers only."""
    equals = None
    for equals in _EQUALS.finditer(answer):  # noqa: B007, the last one is wanted
        pass
    if equals is None:
        return answer
    left, right = answer[: equals.start()], answer[equals.end() :].strip()
    names = _TIMES.sub("*", _FUNCTION_NAME.sub("", left))
    computed = (_ARITHMETIC.search(left) or _TIMES.search(left)) and not any(c.isalpha() for c in names)
    whole = left.count("{") == left.count("}") and left.count("(") == left.count(")")
    is_one = not _NEXT_ITEM.search(_IN_BRACKETS.sub("", left))  # unlike `2^3 = 8, 3^2 = 9`
    return right if computed and whole and is_one and any(c.isdigit() for c in right) else answer
