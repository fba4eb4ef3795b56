"""Other ways to write numbers and sets: in another base, with a decimal comma, in words."""

import re
from functools import lru_cache

from quorum.answers.parsing.lexer import FOREIGN_JOINERS, without_text_commands
from quorum.answers.patterns import regex

_NAMES = {"binary": 2, "ternary": 3, "octal": 8, "decimal": 10, "duodecimal": 12, "hexadecimal": 16, "hex": 16}
_WORDS = {
    word: number
    for number, word in enumerate("two three four five six seven eight nine ten eleven twelve".split(), start=2)
} | {"sixteen": 16}
_BASE = (
    rf"(?:(?P<name>{'|'.join(_NAMES)})\b"
    rf"|base[\s~}}-]{{0,3}}(?:\\?\$|\\\()?\s?\{{?(?P<base>\d{{1,2}}(?!\d)|(?:{'|'.join(_WORDS)})\b))"
)
# "in base 5", "as a binary number", "the octal form", but not "the base 12 cm" or "the binary operation"
_NUMERAL = (
    r"[\s$}\\)-]{1,4}(?:representation|number system|form|equivalent|notation|expansion|system|numeral|value"
    r"|sum|product|difference|quotient)s?"
)
_ASKED = regex(
    rf"\b(?:as\san?\s(?=\S{{1,12}}(?:\s\S{{1,10}})?\s(?:number|integer|numeral|string|fraction))"
    r"|(?:in|to|into|using)\s"
    rf"|(?:its|the|an?)\s(?=(?:base\W{{1,4}})?\w{{1,12}}{_NUMERAL}\b(?!\s\$?\d))){_BASE}"
    r"(?!\s(?:operation|tree|search|string|sequence|relation|digits|star|[ckm]?m\b|inch|feet|units))",
    re.IGNORECASE,
)
# The sentence that names the base must ask for the result in it, and not only describe what is given.
_WANTS = regex(
    r"\b(?:express|write|give|convert|change|enter|leave|state|rewrite|represent|answer|add|subtract|multiply|divide)\b"
    r"|\b(?:what|how|find|compute|calculate|evaluate|determine|express)",
    re.IGNORECASE,
)
_GIVEN = regex(r"\b(?:when|whose|that|which|if|such|is written|are written)\b", re.IGNORECASE)
_ASKING_REACH = 300  # characters
_SENTENCE_END = regex(r"[.?!]\s")
_COUNTS = regex(
    r"\b(?:first|last|units|this)(?: \w+)? digits?\b|\bhow (?:many|far)\b|\blog(?:arithm)?\b"
    r"|\b(?:what is|find) the number of\b"
    r"|\b(?:sum|number) of (?:the |its )?(?:\w+ )?(?:digits|ones|zeros|zeroes|bits|[01]s)\b",
    re.IGNORECASE,
)
_DIGITS = regex(r"-?[0-9A-Fa-f]{1,200}(?:\.[0-9A-Fa-f]{1,200})?")
_FRAME = regex(r"[\s$]|\\(?:text|mathrm|mathbf|mathtt|texttt|textbf)\s?\{([0-9A-Fa-f.]+)\}")
_SUBSCRIPT = regex(
    r"_\s?\{?\s?(?:\\(?:text|mathrm|rm|textrm|mbox)\s?\{?\s?)?(?:base\s)?\(?([a-z]{3,7})\)?\s?\}{0,2}\Z", re.I
)
_NAMED = regex(
    rf"(?P<digits>-?[0-9A-Fa-f.]{{1,200}}),?\s?_?[({{]{{0,2}}(?:\\text\s?\{{)?\s?(?:in\s)?{_BASE}\s?[}})]{{0,2}}\Z",
    re.I,
)
_LOWER_CASE = regex(r"(?=[\d.]*[a-f])[0-9a-f.]{1,200}_\{?16\}?\Z")
_PREFIX = regex(r"0(?P<letter>[bo])(?P<digits>[0-7]{1,200})\Z", re.I)


@lru_cache(maxsize=4_096)
def asked_base(problem: str) -> int | None:
    """The base that a problem wants its answer in; None for base 10, and if it names none.

    "Write 53 in binary" names 2. "Convert 110101 from binary to base 10" names 10. "How many ones
    are in the binary form of 7?" names none.
    """
    if not any(name in problem.lower() for name in ("base", "binary", "ternary", "octal", "hex")):
        return None
    asked = []
    for sentence in _SENTENCE_END.split(problem):
        counts = _COUNTS.search(sentence) is not None
        asked += [10] * counts
        for found in _ASKED.finditer(sentence):
            lead = sentence[max(0, found.start() - _ASKING_REACH) : found.start()]
            wants = list(_WANTS.finditer(lead if len(lead) > 10 else sentence))  # "In base 5, what is ..."
            if wants and not _GIVEN.search(lead, wants[-1].end()) and (not counts or "answer" in lead):
                asked.append(_number(found))
    return asked[-1] if asked and 2 <= asked[-1] <= 36 and asked[-1] != 10 else None


def in_base(answer: str, base: int) -> str:
    """Add the base to bare digits: `1032` becomes `1032_{5}`, but `18` stays if the base is 5."""
    digits = _FRAME.sub(lambda frame: frame[1] or "", answer)
    if not _DIGITS.fullmatch(digits) or any(int(c, 36) >= base for c in digits if c not in "-."):
        return answer
    return f"{digits.upper()}_{{{base}}}"


def with_number(cleaned: str) -> str:
    """Write a base in words as a number: `1032_{\\text{five}}`, `1032 in base 5` and `0b101` get a subscript."""
    if named := _NAMED.match(cleaned):
        return f"{named['digits'].upper()}_{{{_number(named)}}}"
    if prefixed := _PREFIX.match(cleaned):
        return f"{prefixed['digits']}_{{{2 if prefixed['letter'] in 'bB' else 8}}}"
    if hexadecimal := _LOWER_CASE.match(cleaned):
        return hexadecimal[0].upper()
    subscript = _SUBSCRIPT.search(cleaned) if "_" in cleaned else None
    if subscript and (base := _WORDS.get(subscript[1].lower()) or _NAMES.get(subscript[1].lower())):
        return f"{cleaned[: subscript.start()]}_{{{base}}}"
    return cleaned


def _number(found: re.Match[str]) -> int:
    if found["name"]:
        return _NAMES[found["name"].lower()]
    base = found["base"].lower()
    return int(base) if base.isdigit() else _WORDS[base]


_REALS = regex(
    r"(?:(?:for )?(?:all|any|every) |(?:the )?set of (?:all )?|[a-z] (?:is|can be) (?:any|an?) |the )?"
    r"(?P<sign>positive |negative |non-?negative |non-?positive |non-?zero )?"
    r"(?:real(?: numbers?| values?|s)?|\\mathbb ?\{?R\}?)"
    r"(?: (?:of )?[a-z]\b)?,?"
    r"(?: (?:(?:except(?: for)?|other than|excluding|but(?: not)?|apart from|not equal to) (?P<except>.+)"
    r"|(?P<bound>greater|larger|more|less|smaller) than (?P<equal>or equal to )?(?P<end>.+)))?",
    re.IGNORECASE,
)
_SIGNS = {
    "": r"\mathbb{R}", "positive": r"(0,\infty)", "negative": r"(-\infty,0)", "nonnegative": r"[0,\infty)",
    "nonpositive": r"(-\infty,0]", "nonzero": r"\mathbb{R}\setminus\{0\}",
}  # fmt: skip


def in_symbols(cleaned: str) -> str:
    """Write a set in words with symbols: "all real numbers except 3", "the empty set". Other text stays as it is."""
    if cleaned.casefold() in ("empty set", "the empty set"):
        return r"\emptyset"
    if "eal" not in cleaned and "except" not in cleaned:
        return cleaned
    found = _REALS.fullmatch(" ".join(without_text_commands(cleaned).replace("\\ ", " ").split()))
    if found is None or found[0].lower() == "real":
        return cleaned
    reals = _SIGNS[(found["sign"] or "").lower().replace("-", "").strip()]
    if found["bound"]:
        is_above, is_closed = found["bound"].lower() not in ("less", "smaller"), bool(found["equal"])
        half = rf"{'(['[is_closed]}{found['end']},\infty)" if is_above else rf"(-\infty,{found['end']}{')]'[is_closed]}"
        return rf"{reals}\cap{half}"
    return rf"{reals}\setminus\{{{re.sub(r'[a-z] ?=', '', found['except'])}\}}" if found["except"] else reals


# Words that only English has, and words of languages with a decimal comma. Single letters may be variables.
_ENGLISH = regex(
    r"\b(?:the|and|are|has|have|with|she|they|there|this|that|each|from|costs?|you|many|which|therefore|answer)\b",
    re.IGNORECASE,
)
_COMMA_LANGUAGES = regex(
    r"(?<!\\)\b(?:der|das|für|mit|hat|haben|wir|sie|kostet|"
    r"zahlt|insgesamt|euros?|donc|coûte|pour|avec|elle|des|quindi|della|cuesta|tiene|para|con|ist|sind|und|beträgt|antwort|ergebnis|le|les|est|et|une?|sont|réponse|el|los|es|una|respuesta"
    r"|resultado|il|è|sono|di|risposta|risultato|os|são|é|um|uma|resposta|de|het|een|zijn|antwoord|resultaat|jest|wynosi"
    r"|wynik|się|odpowiedź|är|och|er|og|svar|ja|vastaus|este|și|sunt|je|jsou|jawaban|adalah|yang|bir|ve|cevap|là|của)\b",
    re.IGNORECASE,
)
_COMMA_SCRIPTS = regex("[\u0400-\u052f\u0531-\u058f\u10a0-\u10ff]|[\u0370-\u03ff]{3}")
_POINT_SCRIPTS = regex("[\u0590-\u05ff\u0900-\u0fff\u1100-\u11ff\u3040-\u30ff\u3400-\u9fff\uac00-\ud7af]")
_ACCENTED = regex("[\u00c0-\u00d6\u00d8-\u00f6\u00f8-\u024f\u1ea0-\u1ef9]")

_SEPARATED = regex(r"\d[.,\u00a0\u202f ]\d")
_COMMA = regex(r",(?<=\d,)\d\d?(?!\d)")  # in every match of _SURE, and much faster to search for
_NUMBER = regex(r"(?<![\w.,])\d+(?:[.,]\d+|[\u00a0\u202f ]\d{3}(?!\d))*(?![\w]|[.,]\d)")
_DECIMAL_COMMA = regex(r"\d,(?:\d{1,2}|\d{4,})(?![\d,])")
_DECIMAL_POINT = regex(r"\d\.(?:\d{1,2}|\d{4,})(?![\d.,])|(?<!\d)0\.\d")
_THOUSANDS = regex(r"(?!0)\d{1,3}(?:[.\u00a0\u202f ]\d{3})+(?:,\d+)?")
_MANY_THOUSANDS = regex(r"(?<![\w.,])[1-9]\d{0,2}(?:\.\d{3}){2,}(?![\w.])")  # 1.234.567 in any language
_PLAIN = regex(r"\d+,\d+")
# Numbers with a decimal comma in any language: 1.250,50 and 12,5 cm
_SURE = regex(
    r"(?<![\w.,])(?<!\d[\u00a0\u202f ])(?:[1-9]\d{0,2}(?:[.\u00a0\u202f ]\d{3})+,\d{1,2}(?![\d.,])"
    r"|\d+,\d{1,2}(?=\s?(?:[kcdm]?m[²³]?|k?g|[mc]?l|km/h|°C?|\\?%|€|euros?|EUR|zł|kr)(?!\w)))"
)


def in_english_style(text: str) -> str:
    """Replace decimal commas by points, and remove points between thousands, if the text is in such a language.

    `12,5` in an English text stays a list, and so do pairs such as `(2,5)`. `1,250` is a number of thousands, because
    models also write it so in other languages.
    """
    if _COMMA.search(text):
        text = _SURE.sub(lambda number: _in_english_digits(number[0]), text)
    if " the " in text or not _SEPARATED.search(text):
        return text
    text = _MANY_THOUSANDS.sub(lambda number: number[0].replace(".", ""), text)
    return _replaced(text) if writes_commas(text) else text


_JOINER = regex(  # between two values
    rf"(?<=[\d$)}}])[ ，,]{{0,2}}({'|'.join(FOREIGN_JOINERS)}) ?(?=[-−]?[\d$\\]|[a-z](?:_?\d|[₀-₉])? ?=)"
)


def with_english_joiners(text: str) -> str:
    """Write "and" and "or" between values in English, so that `2 oder 3` is read as one answer."""
    return text if " the " in text else _JOINER.sub(lambda found: f" {FOREIGN_JOINERS[found[1]]} ", text)


def as_in(answer: str, text: str) -> str:
    """The answer to a problem, read with the decimal commas that the problem's language has."""
    return _replaced(answer) if _SEPARATED.search(answer) and writes_commas(text) else answer


def writes_commas(text: str) -> bool:
    """Whether the text is in a language with decimal commas, and uses them if it has decimals."""
    if " the " in text or _POINT_SCRIPTS.search(text) or _ENGLISH.search(text):
        return False
    if not (_COMMA_SCRIPTS.search(text) or _ACCENTED.search(text) or _COMMA_LANGUAGES.search(text)):
        return False
    return _DECIMAL_COMMA.search(text) is not None or _DECIMAL_POINT.search(text) is None


def _replaced(text: str) -> str:
    return _NUMBER.sub(lambda number: _in_english(number[0], text, number.start(), number.end()), text)


def _in_english(number: str, text: str, start: int, end: int) -> str:
    if _THOUSANDS.fullmatch(number):
        return _in_english_digits(number)
    is_pair = text[start - 1 : start] in ("(", "[") or text[max(0, start - 2) : start] in ("\\{", "_{", "^{")
    is_thousands = re.fullmatch(r"[1-9]\d{0,2},\d{3}", number)
    if _PLAIN.fullmatch(number) and not is_thousands and not (is_pair and text[end : end + 1] in ")]}\\"):
        return number.replace(",", ".")
    return number


def _in_english_digits(number: str) -> str:
    whole, comma, decimals = number.partition(",")
    return re.sub(r"\D", "", whole) + (f".{decimals}" if comma else "")
