"""Write a question's numbers as models write them: `1.436,50 €` becomes `1436.50 €`. In doubt, a number stays."""

import re
from typing import Literal, NamedTuple

from quorum.answers.parsing.notations import writes_commas
from quorum.arithmetic.numerals import MAX_CHARS

MAX_NAMED = 4  # numbers in a note
REACH = 24  # characters beside a number that can explain it

# What separates thousands. Spanish has decimal commas in some countries, and points in others.
Groups = Literal["point", "space", "unknown"]
_COMMON_WORDS: dict[Groups, str] = {
    "point": (
        "der das und ist sind ich wir sie mit für von auf ein eine einen wie viel viele wieviel kostet beträgt hat bei"
        " il gli della di che è sono quanto quanti quanta quante quant ogni più costa uno"
        " não são um uma com qual quantos quantas qto ao é meu minha tenho custa"
        " het een ik hoeveel voor zijn kost hvor meget bir ve kaç için berapa yang adalah là của nhiêu și cât câte"
    ),
    "space": (
        "le les est et une sont des du pour avec combien quel quelle je jai nous elle coûte dans au"
        " jest ile się wynosi kosztuje kolik stojí jsou och är hur mycket många mye kuinka paljon maksaa mennyi hány"
    ),
    "unknown": "el los las es una con cuánto cuanto cuántos cuantos cuántas cuantas cuál qué cuesta tiene tengo por",
}
_GROUPS = {word: groups for groups, words in _COMMON_WORDS.items() for word in words.split()}
_ENGLISH = frozenset(
    {"the", "and", "are", "has", "have", "with", "what", "how", "many", "much", "each", "from", "that", "this"}
    | {"find", "if", "it", "they", "she", "you", "my", "which", "does", "costs"}
)
_WORD = re.compile(r"(?<![\\\w])[^\W\d_]{2,}|(?<!\w)[èé](?!\w)")
_CYRILLIC = re.compile("[\u0400-\u04ff]{3}")

_SPACES = " \u00a0\u202f\u2009"
_VERBATIM = re.compile(  # code, formulas and links
    r"```.*?(?:```|\Z)|`[^`\n]*+`|\$\$.*?(?:\$\$|\Z)|\\\(.*?(?:\\\)|\Z)|\\\[.*?(?:\\\]|\Z)|\\begin\{.*?(?:\\end\{|\Z)"
    r"|\[asy\].*?(?:\[/asy\]|\Z)|(?<![\w\\])(?<!\d )\$[^$\n]{1,200}+(?<![\sA-Z])\$(?!\d)|://\S++",
    re.DOTALL,
)
_NUMBER = re.compile(rf"[0-9]++(?:[.,'’][0-9]++|[{_SPACES}][0-9]{{3}}(?![0-9]))*+")
_IN_NAME = re.compile(r"(?:[\w.,:^{#]|[A-Z]-)\Z")  # x_1,2 and 10:15,30
_CURRENCY_BEFORE = re.compile(r"(?:€|R\$|\bEUR|\bRp\.?|₺)\s?\Z")
_CURRENCY_AFTER = re.compile(r"\s?(?:€|₺|₽|(?:euros?|eur|reais|zł|kč|kr|руб\w*|TL)\b)", re.IGNORECASE)
_UNIT = re.compile(r"\s?(?:%|°|(?:[kcdm]?m[²³23]?|[km]?g|[mcd]?[lL]|kWh?|km/h)(?!\w))")
_NOUN = re.compile(r"\s?[^\W\d_]{2}")
_RUPEES = re.compile(r"₹|\b(?:rs|inr|rupees?|lakhs?)\b", re.IGNORECASE)
_SWISS = re.compile(r"\b(?:CHF|Franken|Fr\.)|\d['’]\d{3}")
_LAST_OF_LIST = re.compile(r" (?:und|oder|et|ou|y|e|o|en|of|i|и|och|og) \d++(?![.,]\d)")
_DATE_OR_TIME = re.compile(r"(?:[12]?\d|3[01]|0\d)\.(?:(?:0?[1-9]|1[0-2])\.|[0-5]\d ?(?:Uhr|uur|h)\b)")

_LEAD = r"[1-9]\d{0,2}"
_SHAPES = {  # the first that fits decides
    "groups and comma": rf"{_LEAD}([.'’{_SPACES}])\d{{3}}(?:\1\d{{3}})*,\d+",
    "apostrophes": rf"{_LEAD}(?:['’]\d{{3}})+(?:\.\d+)?",
    "spaces": rf"{_LEAD}(?:[{_SPACES}]\d{{3}})+(?:\.\d+)?",
    "points": rf"{_LEAD}(?:\.\d{{3}})+",
    "comma and three": rf"{_LEAD},\d{{3}}",
    "comma": r"(?:0|[1-9]\d*),\d+",
    "English": rf"\d+\.\d+|{_LEAD}(?:,\d{{3}})+(?:\.\d+)?",
    "lakhs": r"[1-9]\d?(?:,\d\d)+,\d{3}(?:\.\d+)?",
    "list": r"\d+(?:,\d+)+",
}
_SHAPE = {name: re.compile(pattern) for name, pattern in _SHAPES.items()}


class Written(NamedTuple):
    """Digits with separators, and the text on both sides."""

    start: int
    text: str
    shape: str
    before: str
    after: str

    @property
    def is_money(self) -> bool:
        return bool(_CURRENCY_BEFORE.search(self.before) or _CURRENCY_AFTER.match(self.after))

    @property
    def has_unit(self) -> bool:
        return self.is_money or _UNIT.match(self.after) is not None

    @property
    def is_pair(self) -> bool:
        """A point or an interval, such as `(1,5)` or `]0,1[`."""
        return self.before.rstrip("-− ").endswith(tuple("([]⟨")) and self.after.lstrip().startswith(tuple(")][⟩"))

    @property
    def is_in_row(self) -> bool:
        """Another number stands right beside it, as in `12 150 98`."""
        return bool(re.search(r"\d \Z", self.before) or re.match(r" \d", self.after))


class Style(NamedTuple):
    """What a whole question shows about its numbers.

    Attributes:
        groups: the custom of its language; None for English and unknown languages.
        has_points: a number has a decimal point, or commas between its thousands.
        has_lists: commas without a space separate numbers.
        has_commas: a number certainly has a decimal comma, and none contradicts it.
    """

    groups: Groups | None
    has_points: bool
    has_lists: bool
    has_rupees: bool
    has_commas: bool = False


def in_model_notation(question: str) -> str:
    """The question with decimal points and without foreign separators of thousands, where they are certain.

    `1.436` changes in German, or beside `12,5 kg`, but not in English. Lists such as `1,2,3`, points such as `(1,5)`,
    dates, LaTeX and code stay. Whatever reads a reply must be given this text as its question.
    """
    changes = _changes(question)
    text = _rewritten(question, changes)
    if changes and writes_commas(text):  # 26.375 alone would be read as thousands again
        changes = {old: new + "0" if re.search(r"\.\d{3}\Z", new) else new for old, new in changes.items()}
        text = _rewritten(question, changes)
    return text


def notation_note(question: str) -> str | None:
    """Tells the user which numbers `in_model_notation` changes."""
    changes = list(dict.fromkeys(f"{old.text} as {new}" for old, new in _changes(question).items()))
    if not changes:
        return None
    more = "; and more" if len(changes) > MAX_NAMED else ""
    return f"Quorum read {'; '.join(changes[:MAX_NAMED])}{more}."


def _rewritten(question: str, changes: dict[Written, str]) -> str:
    pieces, end = [], 0
    for old, new in changes.items():
        pieces += [question[end : old.start], new]
        end = old.start + len(old.text)
    return "".join([*pieces, question[end:]])


def _changes(question: str) -> dict[Written, str]:
    if len(question) > MAX_CHARS:
        return {}
    prose = _VERBATIM.sub(lambda found: "\n" * len(found[0]), question)
    numbers = _numbers(prose)
    style = _style(prose, numbers)
    return {number: _plain(number) for number in numbers if _is_certain(number, style)}


def _numbers(prose: str) -> list[Written]:
    numbers = []
    for found in _NUMBER.finditer(prose):
        start, end = found.span()
        before, after = prose[max(0, start - REACH) : start], prose[end : end + REACH]
        shape = next((name for name, pattern in _SHAPE.items() if pattern.fullmatch(found[0])), None)
        is_in_name = _IN_NAME.search(before) and not _CURRENCY_BEFORE.search(before)
        if shape and not is_in_name and not re.match(r"[}_]|:\d|,\s?(?:\.\.|…)", after):
            numbers.append(Written(start, found[0], shape, before, after))
    return numbers


def _style(prose: str, numbers: list[Written]) -> Style:
    english = [one for one in numbers if one.shape == "English" and not _DATE_OR_TIME.match(one.text + one.after)]
    style = Style(
        groups=_language_groups(prose),
        has_points=bool(english),
        has_lists=any(one.shape == "list" or (one.shape == "comma" and one.is_pair) for one in numbers),
        has_rupees=_RUPEES.search(prose) is not None,
    )
    if _SWISS.search(prose):  # where German is written with decimal points
        style = style._replace(groups=style.groups and "unknown")
    has_commas = any(one.shape in ("comma", "groups and comma") and _is_certain(one, style) for one in numbers)
    return style._replace(has_commas=has_commas and not style.has_points)


def _language_groups(prose: str) -> Groups | None:
    words = set(_WORD.findall(prose.lower()))
    votes = [_GROUPS[word] for word in words if word in _GROUPS]
    if _CYRILLIC.search(prose) and not words & _ENGLISH:
        return "space"
    if len(votes) < 2 or len(votes) <= 2 * len(words & _ENGLISH):
        return None
    return next((groups for groups in _COMMON_WORDS if 2 * votes.count(groups) > len(votes)), "unknown")


def _is_certain(number: Written, style: Style) -> bool:
    match number.shape:
        case "groups and comma":
            return _has_groups_and_comma(number, style)
        case "comma":
            return _has_decimal_comma(number, style)
        case "comma and three":
            return _has_three_decimals(number, style)
        case "points":
            return _has_points_between_thousands(number, style)
        case "spaces":
            return _has_spaces_between_thousands(number, style)
        case "lakhs":
            return style.has_rupees
    return number.shape == "apostrophes"


def _has_groups_and_comma(number: Written, style: Style) -> bool:
    """`1.436,50`, unlike the point `(1.436,2)`, or `2 100,000` for two times a hundred thousand."""
    if number.is_pair or number.is_in_row:
        return False
    num_decimals = len(number.text.partition(",")[2])
    return style.groups is not None or num_decimals == 2 or (num_decimals == 1 and number.has_unit)


def _has_decimal_comma(number: Written, style: Style) -> bool:
    """`53,7` in French, and `9,50 €` anywhere. But `1,2 und 3` may be a list."""
    if number.is_pair:
        return False
    if number.is_money:
        return True
    if number.has_unit:
        return style.groups is not None or not (
            style.has_points or style.has_lists or re.search(r"\d, \Z", number.before)
        )
    if style.has_lists or _LAST_OF_LIST.match(number.after) or re.match(r"[a-z]\b", number.after):
        return False
    return style.groups is not None or style.has_commas


def _has_three_decimals(number: Written, style: Style) -> bool:
    """`26,375 %`. A round `80,000` and `$1,250` are thousands, which translations keep in any language."""
    is_dollars = re.search(r"(?<!R)\$ ?\Z", number.before) or number.after.lstrip().startswith("$")
    if number.is_pair or is_dollars or style.has_points or style.has_lists or number.text.endswith("000"):
        return False
    if style.groups is None:
        return False
    return style.has_commas or (style.groups != "unknown" and number.has_unit and not number.text.endswith("0"))


def _has_points_between_thousands(number: Written, style: Style) -> bool:
    """`2.500 litros`, unlike `2.105 m` in English, a rate of `4.125 %`, or the address `192.168.100.200`."""
    if number.text.count(".") > 1:
        is_address = number.text.count(".") == 3 and not number.text.endswith("000")
        return number.is_money or (not is_address and (style.groups is not None or number.text.endswith("000")))
    if style.has_points or re.match(r" ?%", number.after):
        return False
    if style.has_commas:
        return True
    if style.groups == "point":
        return number.has_unit or _NOUN.match(number.after) is not None
    is_price = re.match(r"\s?\S+ ?(?:/|(?:el|le|por|par|per) l)", number.after)  # 1.659 €/l
    return style.groups is not None and number.is_money and not is_price


def _has_spaces_between_thousands(number: Written, style: Style) -> bool:
    """`1 847 m` in French, unlike `2 500 ml bottles` in English, or the row `120 135 150`."""
    if " " not in number.text:
        return True
    if number.is_in_row:
        return False
    if " 0" in number.text:
        return style.groups is not None or number.text.endswith(" 000")
    is_row = re.match(r"\d{3} ", number.text) and not number.has_unit
    return not is_row and (style.groups == "space" or (style.groups is not None and number.is_money))


def _plain(number: Written) -> str:
    if number.shape in ("apostrophes", "spaces", "lakhs"):
        return re.sub(r"[^\d.]", "", number.text)
    return re.sub(r"[^\d,]", "", number.text).replace(",", ".")
