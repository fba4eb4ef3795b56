"""Read an answer as its problem asks for it. Each rule guesses, so each needs evidence in the problem.

The expected answer may tell which form is meant, such as the order of names in a tuple, but never which value.
"""

import re
from functools import lru_cache
from itertools import permutations

from quorum.answers.comparing.choices import as_choice, choice_texts
from quorum.answers.comparing.copies import COPY, FORMULA, leaves_work_undone
from quorum.answers.comparing.differences import says_something_else
from quorum.answers.comparing.echoes import without_echo
from quorum.answers.comparing.keys import IN_ORDER, canonical, key_of, syntax_tree
from quorum.answers.comparing.numeric import INTEGER_LETTERS
from quorum.answers.comparing.order import asks_order
from quorum.answers.comparing.puzzles import INTEGER, graded_puzzle
from quorum.answers.comparing.rounding import as_rounded
from quorum.answers.guard import guarded
from quorum.answers.parsing import nodes
from quorum.answers.parsing.cleaning import clean
from quorum.answers.parsing.lexer import UNIT_LETTERS, tokenize
from quorum.answers.parsing.names import is_name, items, sides
from quorum.answers.parsing.notations import as_in, asked_base, in_base
from quorum.answers.parsing.scales import scales_in
from quorum.answers.parsing.units import moment_key
from quorum.answers.patterns import regex
from quorum.answers.policy import Policy

_MAX_REWRITTEN = 500  # characters


def as_asked(answer: str, problem: str, *, expected: str | None = None) -> str:
    """Write an answer in the form in which it is compared; most problems leave it unchanged.

    With `(C) 42` among the choices, `C. 42`, `(C)` and `42` are all `C`, and `A, C and D` is `ACD`. After "Find m + n",
    `m + n = 11` is 11. After "Sort", a list gets the remark that its order counts. docs/answers.md has examples.
    Apply this to the expected answer as well.

    Args:
        expected: given for grading only. Variables may then be renamed, so the result is not meant to be shown.
            An answer that only hands the question back becomes `COPY`, and so does one that breaks a puzzle's rules.
    """
    asked = as_shown(answer.removesuffix(IN_ORDER), problem, expected=expected)
    return asked + IN_ORDER if _MAY_BE_LIST.search(asked) and asks_order(problem) and _is_list(asked) else asked


_MAY_BE_LIST = regex(r"[,;，、；]|\b(?:and|or)\b")


def _is_list(answer: str) -> bool:
    return canonical(answer + IN_ORDER, Policy()).key != key_of(answer)


@guarded(lambda answer: f"{answer} {_UNDECIDED}", "its grade is unknown")
def as_shown(answer: str, problem: str, *, expected: str | None = None) -> str:
    """`as_asked` without the remark on a list's order."""
    if expected and (puzzle := graded_puzzle(problem, expected)):
        return puzzle.target if answer == expected else puzzle.reached_by(answer) or COPY
    asked = _finished(answer, problem) if answer == expected else _in_asked_form(answer, problem, expected)
    if not expected or answer == expected:
        return asked
    return COPY if leaves_work_undone(asked, problem, _finished(expected, problem)) else asked


@lru_cache(maxsize=4_096)  # the samples of a problem share their answers
@guarded(lambda answer: f"{answer} {_UNDECIDED}", "its grade is unknown")
def as_graded(answer: str, problem: str, expected: str) -> str:
    """`as_asked` for a sample's answer. A puzzle's target may be the reference, but is no answer to the puzzle."""
    if answer == expected and INTEGER.fullmatch(expected) and graded_puzzle(problem, expected):
        return COPY
    return as_asked(answer, problem, expected=expected)


@lru_cache(maxsize=4_096)
def _finished(expected: str, problem: str) -> str:
    return _in_asked_form(expected, problem, expected)


def _in_asked_form(answer: str, problem: str, expected: str | None) -> str:
    answer = _with_separators_decided(answer, problem, expected)
    if expected and max(len(answer), len(expected)) <= _MAX_REWRITTEN:
        answer = without_echo(answer, problem, expected)
        answer = _as_code_list(as_rounded(answer, problem, expected), problem, expected)
    if (
        expected
        and max(len(answer), len(expected)) <= _MAX_REWRITTEN
        and says_something_else(answer, problem, expected)
    ):
        return f"{answer} {_UNDECIDED}"
    if expected and expected.count(", ") == answer.count(",") > 0 and _LIKE_THOUSANDS.fullmatch(answer):
        answer = answer.replace(",", ", ")  # `30,150` is a list where one is expected
    if expected and "=" in expected and _BARE_TUPLE.match(answer):
        answer = _with_names(answer, problem, expected)
    if "=" in answer and len(answer) <= _MAX_REWRITTEN:
        answer = _with_name_decided(_asked_item(answer, problem, expected), expected) if expected else answer
        answer = _in_asked_order(_without_asked_expression(answer, problem), problem, expected)
    if (letter := as_choice(answer, problem, expected)) is not None:
        is_copy = letter not in answer and leaves_work_undone(
            answer, problem, choice_texts(problem).get(letter, answer)
        )
        return answer if is_copy else letter
    if expected and answer != expected and _differs_by_scale(answer, problem, expected):
        return _finished(expected, problem)
    if base := asked_base(problem):
        return in_base(answer, base)
    if answer.isdigit() or len(answer) > _MAX_REWRITTEN:
        return answer
    answer = _with_last_letter_decided(_as_position(_as_power_of_ten(answer, problem), problem), problem)
    answer = _as_point(answer, problem)
    if expected is None:
        return answer
    if (word := _WORD.fullmatch(answer)) and _WORD.fullmatch(expected) and _ASKS_LETTERS.search(problem):
        return f"the letters {word[1].lower()}"  # as words, since the order of factors would not count
    return _renamed(
        _in_scale_of(_as_hour(_as_ratio_or_time(answer, problem), problem, expected), problem, expected),
        problem,
        expected,
    )


_LIKE_THOUSANDS = regex(r"-?\d{1,3}(?:,[1-9]\d\d)+")
_UNDECIDED = "= ?"  # no grammar reads an answer that ends so
_WORD = regex(r"\$?(?:\\(?:text|math)[a-z]*\{)?(?!(?i:yes|no|true|false)\b)([A-Za-z][A-Za-z ]{0,40}[A-Za-z])\}?\$?")
_ASKS_LETTERS = regex(
    r"\A(?!.*\bproduct of\b).*\b(?:concatenat|anagram|(?:en|de)(?:cod|crypt)|letters of\b)", re.IGNORECASE | re.DOTALL
)


_ONE_POINT = regex(r"(?<![\d.,])[1-9]\d{0,2}\.\d\d[1-9](?![.,]?\d)")
_SHOWS_SEPARATORS = regex(r"\d,\d|\d\.\d{3}(?!\d)")


def _with_separators_decided(answer: str, problem: str, expected: str | None) -> str:
    """`70.000` is 70000 after a German question. `2.375` may be a decimal, since models often reply in English.

    It stays one, unless the question's own numbers or the expected answer show that a point separates thousands.
    """
    converted = as_in(answer, problem)
    if converted == answer or not _ONE_POINT.search(answer):
        return converted
    if expected is None:
        return converted if _SHOWS_SEPARATORS.search(problem) else answer
    return answer if key_of(answer) == key_of(as_in(expected, problem)) else converted


_CODE_LIST = regex(r"\[([^][()]+,[^][()]+)\]")
_ASKS_INTERVAL = regex(r"interval|range|domain|inequal|creasing|\b(?:all|set)\b|[<>≤≥]|\\[lg]eq?\b|[范区域集]", re.I)
_ASKS_ANY_ORDER = regex(
    r"\A(?!.*(?:order|sort|respectiv)).*\b(?:factors|divisors|roots|zeros|primes?|possible)\b", re.I
)


def _as_code_list(answer: str, problem: str, expected: str) -> str:
    """An expected `[4, -1]` is a point or a list. So is `[1, 4]`, unless the problem may ask for an interval."""
    if (wanted := _CODE_LIST.fullmatch(expected)) is None or "[" in answer or "]" in answer:
        return answer
    is_tuple, inner = key_of(answer).startswith("("), wanted[1].replace(",", ", ")
    is_open = is_tuple and "=" not in answer and ("values" in problem or not _ASKS_POINT.search(problem))
    if not _is_no_interval(inner) and (not problem or is_open or _ASKS_INTERVAL.search(problem)):
        return answer
    is_unordered = " or " in answer or _ASKS_ANY_ORDER.match(problem)
    if key_of(answer) == key_of(f"({inner})") or (is_unordered and key_of(answer) == key_of(inner)):
        return expected
    parts = items(re.sub(r"\A(?:\\left)?\(|(?:\\right)?\)\Z", "", answer) if is_tuple else answer)
    return f"[{', '.join(filter(str.strip, parts))}]" if len(parts) > 1 else answer


def _is_no_interval(ends: str) -> bool:
    numbers = re.fullmatch(r"\s*(-?\d+\.?\d*)\s*,\s*(-?\d+\.?\d*)\s*", ends)
    return float(numbers[1]) >= float(numbers[2]) if numbers else ends.count(",") > 1


_SCALED = regex(r"(?:\\?\$)?(-?[\d.]+)(?:\s|\\[, ]|\\text\{)+(thousand|million|billion)\b[A-Za-z }]*")
_SMALL = regex(r"-?\d{1,3}(?:\.\d+)?")


def _differs_by_scale(answer: str, problem: str, expected: str) -> bool:
    """In a problem that counts in 万, 70000 is right for an expected 7, and 7 for an expected `7万`."""
    scales = scales_in(problem)
    small, large = (answer, expected) if scales and scales_in(expected) else (expected, answer)
    return any(key_of(f"({key_of(small)}) * {scale}") == key_of(large) for scale in scales)


def _in_scale_of(answer: str, problem: str, expected: str) -> str:
    """`4 million` is 4 if the problem counts in millions and the expected answer is below a thousand."""
    found = _SCALED.fullmatch(answer) if _SMALL.fullmatch(expected) else None
    return found[1] if found and re.search(rf"\d {found[2]}|\bin \W?{found[2]}", problem) else answer


_NUMBER_OR_SIGN = regex(r"[-+]?[\d.]+|[-+]")
_CALL = regex(r"\s*([a-z]|\\[A-Za-z]+)\s*(?:\\left)?\((?![^()]*(?<![A-Za-z\\])\1)[^()]*\)\s*")  # not x(x + 1)
_HAS_ARGUMENTS = regex(r"[(\[]|\\(?:lim|int|sum|prod)")


def _with_name_decided(answer: str, expected: str) -> str:
    """Decide what the left side of `name = value` means, from how the expected answer is written.

    `x = y^2` is a curve, but next to an expression it is `y^2`. `P(X > 2) = 0.5` says nothing about an expected
    `P(X > 3) = 0.5`, so its value does not count. An index is no such difference: `y_1(x) = 3x` is `y_2(x) = 3x`.
    """
    own, wanted = sides(clean(answer)), sides(clean(expected))
    if len(own) != 2 or len(wanted) > 2:
        return answer
    name = own[0].strip()
    if len(wanted) == 1:
        return own[1].strip() if name in ("x", "z") and name not in _LETTERS.findall(own[1]) else answer
    if not all(_CALL.fullmatch(left) or (is_name(left) and _HAS_ARGUMENTS.search(left)) for left in (name, wanted[0])):
        return answer
    lefts = {re.sub(r"\A[A-Za-z]_\d+|\.0+(?!\d)", "", _tokens(left)) for left in (name, wanted[0])}
    return name if len(lefts) > len({_NUMBER_OR_SIGN.sub("#", left) for left in lefts}) else answer


_POINT = regex(r"[\s$]*[A-Z](?:'|_\d)?\s*((?:\\left)?\([^=]+[,;][^=]+\))[\s$.]*")
_ASKS_POINT = regex(
    r"\b(?:coordinates|reflect|rotate|point|pair|vector|focus|intercept|vertex|cent(?:er|re))\b|坐标", re.IGNORECASE
)


def _as_point(answer: str, problem: str) -> str:
    """`A(1, 0)` is the pair if the problem is about a point. Elsewhere, `N(0, 1)` may be a distribution."""
    found = _POINT.fullmatch(answer)
    return found[1] if found and len(items(answer)) == 1 and _ASKS_POINT.search(problem) else answer


_ASKS = regex(
    r"\b(?:find|compute|calculate|determine|evaluate|express|simplify|give|enter|what is|what's|"
    r"(?:value|maximum|minimum|length|measure|sum|product|ratio|quantity|expression)s?(?: of)?)\b[\s:,]*|求|则|计算",
    re.IGNORECASE,
)
_UNTIL_WORD = regex(r"(?:(?!\s[A-Za-z]{2,}\b(?<!sin|cos|tan|log)|[.,?;](?:\s|\Z))[^\n$\u3000-\uffef]){1,200}")


def _tokens(formula: str) -> str:
    return "".join(token.value for token in tokenize(clean(formula)) if token.value not in "{}").rstrip("=?_")


_SINGLE_VALUES = (nodes.Number, nodes.Negative, nodes.Binary, nodes.Apply, nodes.Quantity, nodes.Degree)


@lru_cache(maxsize=4_096)
def _asked_expressions(problem: str) -> frozenset[str]:
    """The formulas that follow words such as "Find" or "the value of"."""
    found = []
    for words in _ASKS.finditer(problem):
        formula = FORMULA.match(problem, words.end()) or _UNTIL_WORD.match(problem, words.end())
        if formula and len(formula[0]) <= _MAX_REWRITTEN:
            found.append(_tokens(formula[0]))
    return frozenset(found) - {""}


def _asked_item(answer: str, problem: str, expected: str) -> str:
    """Of `g(x) = 3x and g(2) = 6`, the one equation for what the problem asks, if a single value is expected."""
    equations = [sides(item) for item in items(clean(answer)) if item.strip()]
    if len(equations) < 2 or any(len(equation) < 2 for equation in equations):
        return answer
    if len(items(clean(expected))) > 1 or not isinstance(syntax_tree(expected), _SINGLE_VALUES):
        return answer
    if any(re.search(rf"\band \$?{re.escape(name.strip())}\$?[.?,]", problem) for name, *_ in equations):
        return answer  # "Find x and y."
    asked = [equation for equation in equations if _tokens(equation[0]) in _asked_expressions(problem)]
    return "=".join(asked[0]).strip() if len(asked) == 1 else answer


def _without_asked_expression(answer: str, problem: str) -> str:
    left, *right = sides(clean(answer))
    is_asked = right and len(left.strip()) > 1 and "," not in left and _tokens(left) in _asked_expressions(problem)
    if is_asked and len(right) > 1 and len(items(answer)) == 1 and key_of("=".join(right)) != key_of(right[-1]):
        return right[-1].strip() if canonical("=".join(right), Policy()).decided else answer  # AD = x + y = 7
    return "=".join(right).strip() if is_asked and not (len(right) > 1 and len(items(answer)) > 1) else answer


_TUPLE = regex(r"\(\s*((?:[A-Za-z]\s*,\s*)+[A-Za-z])\s*(?:\\right)?\)")
_BARE_TUPLE = regex(r"[\s$]*(?:\\left)?\((?![^=]*=)")


def _with_names(answer: str, problem: str, expected: str) -> str:
    """`(3,2)` is in the order of the expected `(n,k) = ...`, unless the problem has an order for these names."""
    named = _TUPLE.fullmatch(sides(clean(expected))[0].replace("\\left", "").strip())
    names = re.findall("[A-Za-z]", named[1]) if named else []
    return f"({','.join(names)}) = {answer}" if names and _asked_order(problem, names) is None else answer


def _asked_order(problem: str, names: list[str]) -> list[str] | None:
    asked = [re.findall("[A-Za-z]", found[1]) for found in _TUPLE.finditer(problem)]
    return next((letters for letters in reversed(asked) if sorted(letters) == sorted(names)), None)


def _in_asked_order(answer: str, problem: str, expected: str | None) -> str:
    """`n=3, k=2` and `(n,k)=(3,2)` are the pair `(3,2)` if the problem asks for `(n,k)`, and not `(2,3)`.

    If it does not tell, and the expected tuple has no names, the names of a tuple are taken to be in its order.
    """
    cleaned = clean(answer)
    left, *right = sides(cleaned)
    named = _TUPLE.fullmatch(left.replace("\\left", "").strip())
    if named and len(right) == 1:
        names = re.findall("[A-Za-z]", named[1])
        tuples = [
            re.fullmatch(r"\s*(?:\\left)?\((.*?)(?:\\right)?\)\s*", item) for item in items(right[0]) if item.strip()
        ]
        rows = [items(found[1]) if found else [] for found in tuples]
    else:
        pairs = [sides(item) for item in items(cleaned) if item.strip()]
        names, rows = [pair[0].strip() for pair in pairs], [[pair[1] for pair in pairs if len(pair) == 2]]
    if len(set(names)) < max(2, len(names)) or not rows or any(len(row) != len(names) for row in rows):
        return answer
    order = _asked_order(problem, names) or (names if named and expected and _BARE_TUPLE.match(expected) else None)
    if order is None or (order == sorted(order) and order == names):
        return answer
    return ", ".join("(" + ", ".join(row[names.index(name)].strip() for name in order) + ")" for row in rows)


_SCIENTIFIC = regex(r"(-?\d+)e([-+]\d)")
_HAS_EULER = regex(
    r"(?<![A-Za-z'’.])(?:e|[xty]e)(?![A-Za-z])|\b(?:exp|ln|log|lim|sinh|cosh)\b|\\(?:int|sum|lim|log|prime)"
    r"|(?<![A-Za-z]{2})[fy]'(?!s\b)|integral|expected",
    re.I,
)


def _as_power_of_ten(answer: str, problem: str) -> str:
    """`4e-3` is 0.004 if the problem has nothing that leads to Euler's number. Without a problem, it is 4e - 3."""
    found = _SCIENTIFIC.fullmatch(answer.strip("$ "))
    return f"{found[1]}.0e{found[2]}" if found and problem and not _HAS_EULER.search(problem) else answer


_POSITIONS = "first second third fourth fifth sixth seventh eighth ninth tenth eleventh twelfth".split()
_POSITION = regex(rf"(?:\\text\w*\{{)?(?:the )?({'|'.join(_POSITIONS)})(?: (\w+))?\}}?", re.IGNORECASE)
_ASKS_POSITION = regex(r"\b(?:which|what) (term|position|place|rank|row|floor|day|week|year|round|step)\b", re.I)


def _as_position(answer: str, problem: str) -> str:
    """After "Which term", "the third term" is 3. Elsewhere, "third" may be a fraction or a quadrant."""
    found = _POSITION.fullmatch(answer)
    asked = _ASKS_POSITION.search(problem) if found else None
    return str(_POSITIONS.index(found[1].lower()) + 1) if found and asked and found[2] in (None, asked[1]) else answer


_LAST_LETTER = regex(rf"(?<=[\d}}])(\s*)([{''.join(sorted(UNIT_LETTERS))}])(?=(?:\s*\^[\s{{]*\d+[\s}}]*)?[\s$.]*\Z)")
_UNIT_NAMES = {"m": "met(?:er|re)s", "g": "grams", "s": "seconds", "h": "hours", "L": "lit(?:er|re)s"}
_NOT_VARIABLES = regex(r"\\(?:text\w*|mathrm|mbox|begin|end)\s*\{[^{}]*\}|\\[A-Za-z]+|[A-Za-z]{4,}")


def _with_last_letter_decided(answer: str, problem: str) -> str:
    """`2 m` and `2m` are both a product if the problem has a variable m, and both a length if it has metres."""
    found = _LAST_LETTER.search(answer)
    if found is None:
        return answer
    letter = found[2]
    formulas = [_NOT_VARIABLES.sub(" ", formula[formula.lastindex or 0]) for formula in FORMULA.finditer(problem)]
    amount = rf"\s*(?:\w\s*=\s*)?[\d.,]+\s*(?:\\[ ,])?[ck]?{letter}(?:\s*\^\S+|\s*/\s*\w+)?\s*"
    if any(letter in formula and not re.fullmatch(amount, formula) for formula in formulas):
        return answer[: found.start()] + answer[found.start(2) :]
    is_unit = letter in _UNIT_NAMES and re.search(rf"\b{_UNIT_NAMES[letter]}\b|\d {letter}\b(?! ?[-+*=^])", problem)
    is_variable = re.search(rf"(?<![\w'’.])(?<!\d ){letter}\b", problem)
    return f"{answer[: found.start()]} {answer[found.start(2) :]}" if is_unit and not is_variable else answer


_ASKS_TIME = regex(r"\b(?:what|which) (?:time|hour)\b|\btime of day\b", re.IGNORECASE)
_HOUR = regex(r"\d{1,2}")
_TWO_PARTS = regex(r"(\d{1,9})(?: to |:)(\d{1,9})")
_ASKS_RATIO = regex(r"\b(?:ratio|odds)\b", re.IGNORECASE)
_HALF_OF_DAY = regex(r"\\text\{\s*([ap]\.?m\.?)\}", re.IGNORECASE)


def _as_ratio_or_time(answer: str, problem: str) -> str:
    r"""`10:15` and "3 to 4" are ratios, and `2 \text{ pm}` is a time, if the problem asks for that."""
    parts = _TWO_PARTS.fullmatch(answer)
    if (parts or _HALF_OF_DAY.search(answer)) and _ASKS_TIME.search(problem):
        return _HALF_OF_DAY.sub(r" \1", answer)
    return f"{parts[1]}/{parts[2]}" if parts and _ASKS_RATIO.search(problem) else answer


def _as_hour(answer: str, problem: str, expected: str) -> str:
    """`2:00 pm` is 2 if the problem asks for a time and the expected answer is a plain hour."""
    key = (moment_key(clean(answer)) if _HOUR.fullmatch(expected) and _ASKS_TIME.search(problem) else None) or ""
    if not key.startswith("time:") or key[7:13] != ":00:00":
        return answer
    hour = int(key[5:7])
    return str(hour if int(expected) > 12 else (hour - 1) % 12 + 1)


_LETTERS = regex(
    r"\\(?:text\w*|math[a-z]+|operatorname|begin\{array\}|begin|end)\s*\{[^{}]*\}"
    r"|\\[A-Za-z]+|[a-z]{3,}|[A-Za-z](?:_\d)?"
)
_DEFINITION = regex(r"[\s$]*[A-Za-z]\s*(?:\\left)?\(\s*([a-z])\s*(?:\\right)?\)\s*=")
_ASKS_FAMILY = regex(
    r"general (?:solution|form)|differential equation|antiderivative|indefinite"
    r"|\\int(?!\s*(?:_|\\limits))|(?<![A-Za-z]{2})y\s*(?:'(?!s\b)|\^\{?\\prime)"
    r"|all (?:\w+ ){0,3}(?:functions|polynomials)",
    re.IGNORECASE,
)
_CONSTANT = regex(r"[ABCDKabck](?:_\d)?")
_INDEX = regex(r"\s*_\s*(?:\{\s*(\d)\s*\}|(\d))")
_NO_CONSTANT = regex(r"([A-Za-z](?:_\d)?)\s*(?:=|_(?!\d))")  # a name, or a sequence such as a_n
_STEP = regex(r"floor|ceil|[⌊⌈]|\(\s*-\s*1\s*(?:\\right)?\)\s*\^")
_DECLARED = regex(r"(integers?|natural numbers?|reals?|real numbers?)\s+\$?([a-z](?:\$?(?:,|,? and)\s*\$?[a-z])*)\b")


def _renamed(answer: str, problem: str, expected: str) -> str:
    """Give variables whose names do not matter the same names in all answers."""
    if "(" in answer and (own := _DEFINITION.match(answer)) and (wanted := _DEFINITION.match(expected)):
        answer = _with_letters(answer, {own[1]: wanted[1]})  # f(t) = 3t is f(x) = 3x
    if _STEP.search(answer):
        answer = _with_letters(answer, _by_domain(problem))
    if not _CONSTANT.search(answer) or not _ASKS_FAMILY.search(problem):
        return answer
    answer, problem = (_INDEX.sub(r"_\1\2", text) for text in (answer, problem))
    given = {letter for formula in FORMULA.finditer(problem) for letter in _LETTERS.findall(formula[0])}
    given = given or set(re.findall(r"(?<![A-Za-z])[B-Zb-z]\b|\b[Aa]\b(?! [a-z]{2})", problem))
    given |= set(_NO_CONSTANT.findall(answer))
    free = sorted({name for name in _LETTERS.findall(answer) if _CONSTANT.fullmatch(name)} - given)
    if not 0 < len(free) <= 3 or len(answer.strip("$() ")) == 1:
        return answer
    names = ["C"] if len(free) == 1 else ["C_1", "C_2", "C_3"][: len(free)]
    forms = [_with_letters(answer, dict(zip(free, order, strict=True))) for order in permutations(names)]
    return min(forms, key=key_of)


def _by_domain(problem: str) -> dict[str, str]:
    """Other names for integers whose letters suggest real numbers, and the other way round."""
    spare = {True: iter("NMK"), False: iter("UVW")}
    names: dict[str, str] = {}
    for domain, letters in _DECLARED.findall(problem):
        is_integer = not domain.startswith("real")
        for letter in re.findall(r"\b[a-z]\b", letters):
            if letter not in names and is_integer != (letter in INTEGER_LETTERS):
                names[letter] = next(spare[is_integer], letter)
    return names


def _with_letters(answer: str, names: dict[str, str]) -> str:
    """Rename variables, unless that would give two of them one name."""
    if (set(names.values()) - set(names)) & set(_LETTERS.findall(answer)):
        return answer
    return _LETTERS.sub(lambda found: names.get(found[0], found[0]), answer)
