"""Find every number and formula in a text, and tell formulas from prices."""

import re
from typing import NamedTuple

from quorum.answers.parsing.words import CURRENCY_CODES
from quorum.answers.patterns import regex

LONGEST_ANSWER = 2000  # characters; anything longer is a derivation or noise


DOLLAR = regex(r"(?<!\\)\$")
_CLOSER = {"\\(": "\\)", "\\[": "\\]", "$$": "$$"}
_MACRO = regex(r"\\(?:text\w{0,8}|mbox|math[a-z]{2,4}|operatorname|begin|end)\s?\{[^{}]{0,200}\}|\\[A-Za-z]+")
_WORD = regex(r"(?<![A-Za-z^_])[A-Z]?[a-z]{2,}(?![A-Za-z])")
FUNCTION = regex(
    r"(?:arc)?(?:sin|cos|tan|cot|sec|csc)h?|log|ln|lg|exp|sqrt|cbrt|pi|theta|inf(?:inity)?|max|min|gcd|lcm|mod"
    r"|abs|floor|ceil|binom|union|cup",
    re.IGNORECASE,
)
JOINERS = frozenset(("and", "or"))
UNIT = regex(
    r"(?:[mckdn]?m|mi|in|ft|yd|inch(?:es)?|foot|feet|yards?|miles?|(?:milli|centi|kilo)?(?:met(?:er|re)|gram)s?|[mk]?g"
    r"|tons?|tonnes?|oz|ounces?|lbs?|pounds?|ml|l|lit(?:er|re)s?|gallons?|quarts?|pints?|cups?|s|secs?|seconds?|min"
    r"|minutes?|h|hrs?|hours?|days?|weeks?|months?|years?|decades?|century|centuries|degrees?|rad|radians?|celsius"
    r"|fahrenheit|kelvin|dollars?|cents?|euros?|usd|yen|rupees?|pesos?|k?wh?|watts?|volts?|hz|joules?|n|newtons?"
    r"|[mk]ph|acres?|hectares?|sq|cu|square|cubic|per|units?|hundred|thousand|[mbtr]{1,2}illion|dozens?|half|halves"
    r"|thirds?|quarters?|fifths?|[ap]\.?m)",
    re.IGNORECASE,
)
_UNIT_SHAPE = regex(r"([A-Za-z][A-Za-z.]{0,15})(?:/[A-Za-z]{1,8})?(?:[²³]|\^[23])?")
_PREPOSITION = regex(r"in [A-Za-z]")  # "5 in all" is not 5 inches
_REST_OF_UNIT = regex(r" (?:squared|cubed|(?:an?|each|every) (?:hour|minute|second))\b")
_PERCENT = regex(r"[ \t]{0,2}(?:\\?%|％|percent(?:age)?\b|pct\b)", re.IGNORECASE)
_NOISE = regex(r"(?:[\s*_`>=:：\"'“”‘’«»]|\\[\"'])*")
_STOP = regex(r"<\||</|<[a-z]{2}|\[/?INST\]|\*\*(?![\w({\\$-])|!(?=\s*\Z|\s+[A-Z]|\n)")
_TOKEN = regex(
    r"(?P<delimiter>\\\(|\\\[|\$\$?)|(?P<command>\\[A-Za-z]+|\\[^A-Za-z])"
    r"|(?P<number>0[xX][0-9A-Fa-f]+(?![0-9A-Za-z])|\d[\d,]*(?:\.\d+)?|\.\d+)"
    r"|(?P<word>[A-Za-z]{2,})|(?P<letter>[A-Za-zα-ωΑ-Ωℝℤℚℕℂ](?![\u00c0-\u024f]))|(?P<space>[ \t\u00a0\u2009\u202f~]+)"
    r"|(?P<opening>[({\[⟨])|(?P<closing>[)}\]⟩])|(?P<postfix>[!'′°%∞½⅓⅔¼¾⅕⅛⅜⅝⅞²³¹⁰-⁹⁺⁻ⁿ₀-₉ₐ-ₜᵢ€])"
    r"|(?P<operator>[-+*/^_=<>|−–×·÷±√∛∜≤≥≠≈≡∈∪∩∅:&£¥₹])|(?P<separator>[,;、，])"
)
_BOXES = frozenset(("\\boxed", "\\fbox", "\\framebox"))  # complete boxes are read elsewhere, so this one is cut off
_ARTICLE = regex(
    r"i\.\s?e\b|e\.\s?g\b|(?:a|I) [A-Za-z]{2}|A \d|A [A-Z][a-z]{2,} [a-z]"
    r"|A (?!because|since|as|which|and|is|by|from)[a-z]{2}"
)
# `(for 2 people)` and `(2 methods)`, but not `(2 sin x)`
_PROSE_IN_BRACKETS = regex(
    rf"[(\[][A-Za-z]{{2,}} |[(\[]\d[\d.,]*\s(?!(?:{FUNCTION.pattern})\b)(?:[^\W\d_]{{3}}|[^\x00-\u036f]{{2}})",
    re.IGNORECASE,
)
_CLAUSE = regex(r"[ \t](?:is|are|was|were|has|have|had|means|gives)\b")
_NEXT_PART = regex(r",?[ \t]{1,3}(?:and[ \t]{1,3})?(?=\$?\d)")
_MOST_PARTS = 8


class Value(NamedTuple):
    """A value without its delimiters; `end` is the position after it."""

    content: str
    end: int


def read_value(text: str) -> Value | None:
    """Read the number, expression or list at the start of a text, with its percent sign or unit; None for words.

    Delimiters are removed; currency signs are kept. `$2$ or $3$, since` is `2 or 3`, and `5, and 7 is the sum` is `5`.
    Known units are kept (`5 cm.`, `3 hours and 30 minutes`), but counted nouns are not: `1,234 people in all` is
    `1,234`.
    """
    text = text[: LONGEST_ANSWER + 200]
    noise = _NOISE.match(text)
    value = _read_run(text, noise.end() if noise else 0)
    if value is None:
        return None
    if noise and "'" in noise[0]:  # in quotes, not a derivative
        value = Value(value.content.rstrip("'"), value.end)
    value = _with_unit(text, value)
    for _ in range(_MOST_PARTS):
        link = _NEXT_PART.match(text, value.end)
        part = _read_run(text, link.end()) if link and value.content[-1:].isalpha() else None
        if link is None or part is None:
            break
        part = _with_unit(text, part)
        value = Value(value.content + link[0] + part.content, part.end)
    return value


def _read_run(text: str, start: int) -> Value | None:
    """Read tokens of mathematics from `start`, up to the last operand outside all brackets."""
    parts: list[str] = []
    kept, end, depth, position = 0, start, 0, start
    first_item: tuple[int, int] | None = None
    while position < len(text) and not (text[position] in "<[*!" and _STOP.match(text, position)):
        token = _TOKEN.match(text, position)
        kind = token.lastgroup if token else None
        piece = token[0] if token else text[position]
        segment = math_segment(text, position) if kind == "delimiter" else None
        if segment is not None:
            piece, behind = segment.content, segment.end
        elif (
            piece in _BOXES
            or (kind == "delimiter" and (piece != "$" or depth))
            or (depth == 0 and (token is None or _is_prose(text, token, parts)))
        ):
            break
        else:
            behind = position + len(piece)
        depth += (kind == "opening" or piece == "\\begin") - (kind == "closing" or piece == "\\end")
        if depth < 0:
            break
        if depth == 0 and first_item is None and (kind == "separator" or piece in JOINERS):
            first_item = (kept, end)
        parts.append(piece)
        position = behind
        if depth == 0 and (segment is not None or _is_operand(kind, piece)):
            kept, end = len(parts), position
    if first_item is not None and _CLAUSE.match(text, end):
        kept, end = first_item
    content = "".join(parts[:kept]).strip()
    return Value(content, end) if _holds_value(content) else None


def _is_prose(text: str, token: re.Match[str], parts: list[str]) -> bool:
    """Whether a token outside all brackets is prose rather than mathematics."""
    start = token.start()
    if token["word"]:
        if token[0] in JOINERS:
            return not parts
        touches = bool(parts) and not text[start - 1].isspace()
        return FUNCTION.fullmatch(token[0]) is None and not (touches and len(token[0]) <= 3)
    if token["letter"]:
        return _ARTICLE.match(text, start) is not None
    return token["opening"] is not None and _PROSE_IN_BRACKETS.match(text, start) is not None


def _is_operand(kind: str | None, piece: str) -> bool:
    if kind == "command":
        return piece[1].isalpha() or piece == "\\}"
    if kind == "word":
        return piece not in JOINERS
    return kind in ("number", "letter", "closing", "postfix")


def _holds_value(content: str) -> bool:
    return len(content) <= LONGEST_ANSWER and any(c.isalnum() or c in "∞½⅓⅔¼¾∅" for c in content)


def _with_unit(text: str, value: Value) -> Value:
    """Add the percent sign or known units that follow."""
    if percent := _PERCENT.match(text, value.end):
        content = value.content if value.content.endswith("%") else value.content + "%"
        return Value(content, percent.end())
    end = value.end
    for _ in range(4):
        word = _UNIT_SHAPE.match(text, end + 1 if text[end : end + 1] == " " else end)
        if word is None or not UNIT.fullmatch(word[1].rstrip(".")) or _PREPOSITION.match(text, word.start()):
            break
        end = word.end()
    if end > value.end and (rest := _REST_OF_UNIT.match(text, end)):
        end = rest.end()
    return Value(value.content + text[value.end : end].rstrip("."), end)


def math_segment(text: str, start: int) -> Value | None:
    """Read the formula whose opening delimiter is at `start`; None for a price, or if the delimiter never closes.

    A second dollar sign does not close a formula if a digit follows it ("$5 and $6"), if an operator comes before it
    ("$5 + 3 = $"), or if prose is in between ("costs $5. We let $").
    """
    opening = next((o for o in ("\\(", "\\[", "$$") if text.startswith(o, start)), "$")
    begin = start + len(opening)
    if opening != "$":
        end = text.find(_CLOSER[opening], begin, begin + LONGEST_ANSWER)
        content = text[begin : max(end, begin)].strip()
        return Value(content, end + 2) if content else None
    closing = DOLLAR.search(text, begin, begin + LONGEST_ANSWER)
    if closing is None or text[closing.end() : closing.end() + 1].isdigit():
        return None
    content = text[begin : closing.start()].strip()
    if not content or "\n\n" in content or content[-1] in "=+-*/(" or _has_prose(content):
        return None
    return Value(content, closing.end())


def _has_prose(content: str) -> bool:
    words = len(_WORD.findall(_MACRO.sub(" ", content)))
    return words >= 2 or (words == 1 and content[0].isdigit())


_CURRENCY = r"[$€£¥₹]"
_CODES = "|".join(sorted(code for code in CURRENCY_CODES if len(code) == 3))  # CHF2,000
# Chinese, Japanese and Korean put no space between a word and a number.
_LETTER = r"[^\W\u3040-\u30ff\u3400-\u9fff\uac00-\ud7af]"
_NUMBER = regex(
    rf"(?:(?<!{_LETTER})|(?<=\b(?:{_CODES})))(?<![.,\\^#/:])(?P<sign>[-−+](?=[\d.$]))?(?:\\?{_CURRENCY}\s?)?"
    r"(?P<core>\d{1,3}(?:,\d{3})+(?!\d)(?:\.\d+)?|\d{1,2000}(?:\.\d{1,2000})?|\.\d{1,2000}|[¼½¾⅐-⅞]|π(?!\w))(?!\d)"
    r"(?P<rest>/\d{1,2}/\d{4}(?!\d)|\s\d{1,6}/\d{1,6}(?!\d)|\s?/\s?\d{1,30}(?:\.\d{1,30})?(?![\d/])|:\d{1,6}(?!\d)(?:\s?[AaPp]\.?[Mm]\b)?|,\d{2}(?=\s?[$€£])"
    r"|\s?[x×]\s?10\^?\{?[-−]?\d{1,4}\}?|\^\{?-?\d{1,6}\}?|π|%|\s?\\%|\s(?:percent|pct)\b"
    r"|\s(?:hours?|days?|weeks?|years?|minutes?|feet|foot|pounds?|dollars?)(?:,|\sand|,\sand)?\s\d{1,4}"
    r"\s(?:minutes?|seconds?|hours?|days?|weeks?|months?|inch(?:es)?|ounces?|cents?)\b"
    r"|!(?=\s?[=.,/*]|\s[a-z])|\s?[¼½¾⅐-⅞])?",
)
_NUMBER_START = regex(r"[-−+](?=[\d.$])|\\(?=[$€£¥₹])|[$€£¥₹]|\.(?=\d)|\d+|[¼½¾⅐-⅞π]")
_ORDINAL = regex(r"st\b|nd\b|rd\b|th\b|[xyznkabc]\b(?![-/])|\*?\(")
_LABELS = (
    *("step", "part", "case", "figure", "problem", "question", "equation", "section", "chapter", "method"),
    *("example", "no", "no.", "note"),
)
# Checking one character first is much faster than matching a pattern at every number.
_ORDINAL_FIRST, _LABEL_LAST, _ITEM = frozenset("snrtxyzkabc*("), frozenset("ptemnrdoPTEMNRDO."), frozenset(".)")
_LIST_NUMBER = regex(r"(?:^|\n)[ \t]{0,8}(?:[*#-]{1,4}[ \t])?\Z")
_BARE_LATEX = rf"(?:(?<!{_LETTER})(?<![.,])-?\d{{1,30}}\s?)?\\(?:[dt]?frac|sqrt|d?binom|pi\b|infty)"
_MATHEMATICS = regex(
    rf"\\\(|\\\[|(?<!\\)\$\$?|(?P<bare>{_BARE_LATEX})|\\begin\{{(?P<lines>align|equation|gather|aligned|eqnarray)\*?\}}"
)
_SIGN = regex(r"[\\\\$]")
_NUMBER_BEFORE = regex(rf"(?<!{_LETTER})(?<![.,])-?\d{{1,30}}\s?\Z")
_HOLDS_VALUE = regex(
    r"\d|\\(?:infty|pi|frac|sqrt|begin|emptyset|varnothing|cup|in)\b|[<>=≤≥]|\\(?:leq?|geq?|lt|gt|neq?)\b|\\text"
)
_MINUS_BEFORE = regex(r"(?<![\w)])(?<![\d)]\s)[-−]")
_LAST_EQUALS = regex(r".*(?<![<>!:=])=(?![=>])", re.DOTALL)
_UNKNOWN = r"[A-Za-z](?:_\w|_\{\w{1,3}\})?\s*&?=[^=<>,]{1,60}?"
_GAP = r"(?:[\s,;，&]|\\[ ,;\\]|\\q?quad|\\text\{\s?(?:and|or|或|和|且)\s?\}|\b(?:or|and)\b)"
_SOLUTIONS = regex(  # x=2 or x=7
    rf"\s*(?:\\begin\{{cases\}}\s*)?{_UNKNOWN}(?:(?![\s&]){_GAP}{{1,12}}+{_UNKNOWN}){{1,5}}[\s.,]*(?:\\end\{{cases\}}\s*)?"
)
_ENVIRONMENT = regex(r"\\(?:begin|end)\{(?:align|equation|gather|aligned|eqnarray)\*?\}")
_MAX_SOLUTIONS = 300  # characters
_MOST_BARE = 2500  # maximum number of formulas without delimiters to read per text
_LONGEST_BARE = (600, 120)  # maximum length of such a formula: for the first 500 in a text, and for the rest


class ValueSpan(NamedTuple):
    """A number or formula in a text, and the value it stands for."""

    start: int
    end: int
    answer: str


def find_values(text: str) -> list[ValueSpan]:
    """Find formulas that hold a value, and numbers outside formulas, in order."""
    found: list[ValueSpan] = []
    position = num_bare = 0
    while True:
        opening = _next_mathematics(text, position)
        found.extend(_numbers(text, position, opening.start() + 1 if opening else len(text)))
        if opening is None:
            return found
        num_bare += opening["bare"] is not None
        longest = _LONGEST_BARE[num_bare > 500]
        segment = None if opening["bare"] and num_bare > _MOST_BARE else _segment(text, opening, longest)
        if segment is None:
            position = opening.end()
            if opening[0] == "$":  # currency
                start = opening.start()
                price = _NUMBER.match(text, start - bool(_MINUS_BEFORE.match(text, max(0, start - 1), start)))
                if price:
                    found.append(ValueSpan(price.start(), price.end(), price[0]))
                    position = price.end()
            continue
        if _HOLDS_VALUE.search(segment.answer):
            found.append(segment)
        position = segment.end


def _next_mathematics(text: str, position: int) -> re.Match[str] | None:
    """The next match of _MATHEMATICS. Tried only at dollar signs and backslashes, and at numbers right before them."""
    for sign in _SIGN.finditer(text, position):
        start = sign.start()
        before = _NUMBER_BEFORE.search(text, max(position, start - 32), start) if sign[0] == "\\" else None
        opening = (before and _MATHEMATICS.match(text, before.start())) or _MATHEMATICS.match(text, start)
        if opening:
            return opening
    return None


def _segment(text: str, opening: re.Match[str], longest_bare: int) -> ValueSpan | None:
    if opening["bare"]:
        value = read_value(text[opening.start() : opening.start() + longest_bare])
        if value is None:
            return None
        content, end = value.content, opening.start() + value.end
    elif opening["lines"]:
        end = text.find("\\end{", opening.end(), opening.end() + 2000)
        if end < 0:
            return None
        content = text[opening.end() : end]
        end = max(end, text.find("}", end, end + 20) + 1)
    else:
        segment = math_segment(text, opening.start())
        if segment is None:
            return None
        content, end = segment.content, segment.end
        attached = read_value(text[opening.start() : end + 12])  # `$28$ percent`
        if attached is not None and "(" not in text[end : end + 2] and opening.start() + attached.end > end:
            content, end = attached.content, opening.start() + attached.end
    return ValueSpan(opening.start(), end, _right_side(_ENVIRONMENT.sub(" ", content)))


def _right_side(content: str) -> str:
    """The part after the last `=`, unless it is zero (`x - 2y = 0` is an equation) or one of several solutions."""
    if len(content) <= _MAX_SOLUTIONS and content.count("=") > 1 and _SOLUTIONS.fullmatch(content):
        return content.strip()
    equals = _LAST_EQUALS.match(content)
    right = content[equals.end() :] if equals else content
    right = right.strip().rstrip("\\").rstrip(" .,;&")
    balanced = right.count("{") == right.count("}") and right.count("(") == right.count(")")
    return right if right.strip("0 ") and balanced else content.strip()


def _numbers(text: str, start: int, stop: int) -> list[ValueSpan]:
    found = []
    end = start
    for opening in _NUMBER_START.finditer(text, start, stop):
        begin = opening.start()
        number = _NUMBER.match(text, begin, stop) if begin >= end else None
        if number is None:
            continue
        end = number.end()
        sign, rest = number.group("sign", "rest")
        following = text[end : end + 1]
        if (not rest and following in _ORDINAL_FIRST and _ORDINAL.match(text, end)) or _is_name(text, begin):
            continue
        before = text[max(0, begin - 16) : begin]
        if following in _ITEM and text[end + 1 : end + 2] in ("", " ", "\n") and _LIST_NUMBER.search(before or "\n"):
            continue
        answer = number[0].strip()
        if rest and rest.startswith(","):
            answer = answer.replace(",", ".")
        if sign and re.search(r"[\d)]\s?\Z", before):
            answer = answer[1:]
        found.append(ValueSpan(begin, end, answer))
    return found


def _is_name(text: str, begin: int) -> bool:
    """Whether the number that starts here is a label: "step 3", 第3步."""
    if text[begin - 1 : begin] == "第":
        return True
    if begin < 3 or not text[begin - 1].isspace() or text[begin - 2] not in _LABEL_LAST:
        return False
    return text[max(0, begin - 16) : begin - 1].lower().endswith(_LABELS)
