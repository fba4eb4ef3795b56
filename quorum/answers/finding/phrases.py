"""What sentences say about a value: that it is the answer, in many languages; only a limit; or a value said twice."""

import math
import re
from collections.abc import Iterator

from quorum.answers.comparing.numeric import Point, evaluate
from quorum.answers.languages import answer_words
from quorum.answers.parsing.cleaning import clean
from quorum.answers.parsing.exact import PRECISIONS, ball, precision
from quorum.answers.parsing.numbers import LONGEST_ANSWER
from quorum.answers.parsing.parser import parse
from quorum.answers.patterns import regex
from quorum.answers.policy import Inaccurate, ParseError, Unevaluable

_COPULAS = (
    "es est ist lautet è é e jest to wynosi is är er on este je ir adalah ialah yani ni là είναι"
    " на هي هو है হল হলো হচ্ছে ఇది"
).split()
_MARKUP = r"[*_`\"')」]{0,4}"
_NUMBER = r"[$€£¥₹₩₽]?\s?-?\d"
_LETTER = r"[(*]{0,3}[A-K](?![^\W_])"
# Words between "is" and a letter: "es la opción C", "é a letra C"
_OPTION = (
    r"(?:(?:(?:la|a|die|der|de|dus|also|donc|opción|option|opção|opzione|letra|lettre|lettera|buchstabe)\s){1,3}"
    rf"(?={_LETTER}))?"
)

SPACED_NOUNS, CONNECTED_NOUNS = answer_words(has_spaces=True), answer_words(has_spaces=False)
ASCII_NOUNS = tuple(filter(str.isascii, SPACED_NOUNS))

# An ending and an adjective may come between: "la respuesta correcta es", "răspunsul este"
_IS = rf"[:：=][*_]{{0,4}}|[—–-]\s|(?<![^\W_])(?:{'|'.join(_COPULAS)})(?!\w)\s?[:：]?"
_ADJECTIVE = rf"(?:\s(?!(?:{'|'.join(_COPULAS)})\s)[^\W\d_]{{3,12}}){{0,2}}"
_AFTER_NOUN = regex(
    rf"[^\W\d_]{{0,4}}{_MARKUP}{_ADJECTIVE}{_MARKUP}\s{{0,2}}(?:(?:{_IS})\s?{_OPTION}|(?={_LETTER}[.)*]{{0,3}}\s*(?:\n|\Z)))",
    re.IGNORECASE,
)
_BEFORE_NUMBER = regex(rf"\s?(?={_NUMBER}|{_LETTER})", re.IGNORECASE)  # సమాధానం 15
_AFTER_CONNECTED_NOUN = regex(
    rf"{_MARKUP}(?:应该?|就|應該)?\s?(?:是|为|為|选|選|应选|は|은|는|คือ|[:：=】〗\]]|(?={_NUMBER}))[*_]{{0,4}}[:：]?"
    r"(?:\s?(?:选项|選項|选|選))?"
)
# "Result: 12" is an answer if that is all of the line. "Solution:" often opens a whole solution.
_RESULTS = (
    "ergebnis lösung resultado solución resultat résultat risultato soluzione solution result итого результат 结果"
).split()
_ALONE = regex(
    rf"{_MARKUP}\s?[:：]{_MARKUP}\s?(?=(?:{_LETTER}|{_NUMBER}[\d.,/]*%?)[.)*]{{0,3}}\s*(?:\n|\Z))", re.IGNORECASE
)
_CHOOSES = regex(  # "so choose C", "option C is correct"
    r"(?:故|综上[，,]?|因此|所以|本题|此题|应该?|\A|\n)[选選](?![项項])(?:择|擇)?(?:选项|選項)?[:：]?"
    r"|(?:[选選][项項]|所以|因此|故|只有)(?=\s?[(（]?[a-k][)）]?\s?(?:[选選][项項])?(?:是|为|為)?(?:正确|正確|符合题意|对的))"
)


def announcements(lowered: str) -> Iterator[tuple[int, int]]:
    """Where an answer is announced in a language other than English: start, and end of the words.

    Args:
        lowered: the text in lower case, character by character.
    """
    is_ascii = lowered.isascii()
    nouns = SPACED_NOUNS if not is_ascii else () if " the " in lowered else ASCII_NOUNS
    for noun in [noun for noun in nouns if noun in lowered]:
        for place in places_of(lowered, noun):
            is_word = place == 0 or not (lowered[place - 1].isalpha() or lowered[place - 1] == "-")
            end = place + len(noun)
            after = _AFTER_NOUN.match(lowered, end) or (
                None if noun[0] < "\u0370" else _BEFORE_NUMBER.match(lowered, end)
            )
            if is_word and after:
                yield place, after.end()
    for noun in [noun for noun in _RESULTS if noun in lowered]:
        for place in places_of(lowered, noun):
            if not lowered[max(0, place - 1) : place].isalpha() and (alone := _ALONE.match(lowered, place + len(noun))):
                yield place, alone.end()
    if not is_ascii:
        for noun in CONNECTED_NOUNS:
            for place in places_of(lowered, noun):
                if after := _AFTER_CONNECTED_NOUN.match(lowered, place + len(noun)):
                    yield place, after.end()
        if "选" in lowered or "選" in lowered or "正确" in lowered:
            yield from (choice.span() for choice in _CHOOSES.finditer(lowered))


def places_of(text: str, word: str) -> Iterator[int]:
    place = text.find(word)
    while place >= 0:
        yield place
        place = text.find(word, place + 1)


_BEFORE = regex(
    r"(?:strictly\s|either\s)?(?:at\s(?:least|most)|(?:not?\s)?(?:less|more|fewer|greater|larger|smaller|bigger|higher|lower)\sthan"
    r"|(?:up\sto|under|over|above|below|beyond|between|anything|somewhere|any\snumber)(?=\s)"
    r"|(?:an?|one|any|some)\s(?:[a-z]{1,12}\s)?(?:multiple|divisor|factor|power)s?\sof|(?:one|some|any)\sof(?=\s[^a-z])"
    r"|(?:an?|any|some)\s(?:\w{1,12}\s){1,2}(?:less|more|greater|larger|smaller|above|below|over|under|between)"
    r"|(?:(?:one|two|three|four|five|six|ten|\d{1,9})\s)(?:less|more|fewer)\sthan|twice|double|triple|half\sof|from(?=\s\$?\d[\d.,]*\sto\s)"
    r"|(?:two|some|all|none|both)\sof(?=\s[^a-z])|never|other\sthan|different\sfrom|(?:close|near)\sto|unlikely|(?:probably|certainly|definitely|likely)\snot"
    r"|not\s(?:exactly|quite|necessarily|only|simply|just|equal)|(?:a\s)?(?:minimum|maximum)\sof|(?:divisible|bounded)\sby"
    r"|al\smenos|como\sm[íá][nx]imo|a\slo\ssumo|m[áa]s\sde|menos\sde|entre|au\s(?:moins|plus)|(?:plus|moins)\sde"
    r"|mindestens|höchstens|mehr\sals|weniger\sals|größer\sals|kleiner\sals|zwischen|almeno|al\smassimo|(?:più|meno)\sdi"
    r"|pelo\smenos|no\smáximo|mais\sde|minstens|hoogstens|meer\sdan|minder\sdan|co\snaj(?:mniej|wyżej)"
    r"|не\s(?:менее|более|меньше|больше)|больше|меньше|более|менее|между)(?![^\W\d_])"
    r"|至少|至多|最多|大于|小于|不超过|多于|少于|少なくとも|最大でも|최소|최대",
    re.IGNORECASE,
)
_AFTER = regex(
    r"\s(?:or|and)\s(?:more|less|fewer|greater|higher|lower|larger|smaller|above|below|over|under)\b|\sat\s(?:least|most)\b|\s(?:plus|minus|times)\s(?![\d$(\\])|\s(?:more|less|fewer)\sthan\b"
    r"|\sto\s\$?\d[\d,.]*\b(?!:|\s(?:decimal|significant|places?\b|[ds]\.?[pf]\b))"
    r"|\s(?:oder|ou|o|eller|of|или)\s(?:mehr|weniger|plus|moins|más|menos|mais|più|meno|meer|minder|больше|более|меньше)\b"
    r"|\s?[^\W\d_]{0,3}(?:以上|以下|未満|未满|以内|이상|이하|미만|초과)",
    re.IGNORECASE,
)
_END = regex(r"[.!?](?:\s|\Z)|\n|。|\Z")


def limit_at(text: str, *, value_end: int | None = None) -> str | None:
    """The words at the start of a text, if they only limit a value; None for anything else.

    Args:
        value_end: where a value at the start ends, if there is one.
    """
    found = _BEFORE.match(text) if value_end is None else _AFTER.match(text, value_end)
    end = _END.search(text, found.end()) if found else None
    return text[: end.start()].strip()[:LONGEST_ANSWER] if end else None


_PLAIN_SENTENCE = regex(  # with one number or calculation
    r"(?P<before>[A-Za-z][A-Za-z'’]+,?(?: [A-Za-z'’,]+){1,20}) (?:[-+*/×÷x$\d.,() ]{3,80}= )?"
    r"(?P<value>-?\$?\d[\d,]*(?:\.\d+)?%?)(?P<after>(?: [A-Za-z]{2,}| a){0,8})\.?"
)
_LIMITS = regex(
    r"n['’]t\b|\b(?:not?|cannot|never|none|neither|least|most|than|or|but|except|any\w*|every\w*(?=.*\d)"
    r"|many|(?<!in )all|if|unless|times|half|twice|(?:in|de)creas\w+)\b",
    re.IGNORECASE,
)
_RELATES = regex(r"\b(?:of|by|to|from|above|below|under|over|beyond|within|mod(?:ulo)?|minus|negative|root)\Z")
_AMOUNTS = ("total of", "profit of", "amounts to", "comes to", "equal to")
_CHANGES = regex(
    r"\b(?:\w+illion|thousand|hundred|dozen|squared|cubed|factorial|root|pi|mod(?:ulo)?|plus|minus|over(?! the)|below"
    r"|(?:third|quarter|fourth|fifth|sixth|seventh|eighth|ninth|tenth|hundredth)s?|halves|[ap]m)\b"
)


def value_in_sentence(text: str) -> str | None:
    """The number in a sentence such as "Tom has 42 pens"; None if the words say more, as in "a multiple of 3"."""
    found = _PLAIN_SENTENCE.fullmatch(text.strip()) if len(text) <= _LONGEST else None
    if found is None or _LIMITS.search(text) or _CHANGES.search(found["after"]):
        return None
    is_related = _RELATES.search(found["before"]) and not found["before"].endswith(_AMOUNTS)
    return None if is_related else found["value"] + "%" * found["after"].startswith(" percent")


_CHOICE = r"(?P<letter>\(?[A-K]\)?)(?![\w'’(]|\s?[=+*/^<>]|\.\w)(?!(?<=A)\s[a-z])(?!(?<=I)\s[a-z])"
_SETTLED = regex(
    r"(?i:\b(?:choos(?:e|ing)|pick(?:ing)?|select(?:ing)?|go(?:ing)?\swith|leav(?:es?|ing)|is|it['’]s|be|definitely|probably"
    r"|certainly|clearly|surely|likely|obviously|option|choice|letter|answer|remains?|say|guess|so|thus|hence|therefore|then"
    r"|prefer|take|only|just|must\sbe|no|think|believe|like|but|hmm)\b)[:,]?\s[*_`\"']{0,3}"
    + _CHOICE
    + r"|\?\s"
    + _CHOICE.replace("letter", "reply")
    + r"(?=[.!*]{0,3}\Z)"
)
_FIRST = regex(r"[*_`\"']{0,3}" + _CHOICE + r"[*_`\"']{0,3}(?:,?\s(?:because|since|as|is|[-–—])\s|,?\s\((?![A-K]\)))")


def chosen_letter(sentence: str) -> str | None:
    """The letter that a sentence settles on; None if it names none, or lists letters without a preference.

    `Vitamin C` is a name, and `A (b + c)` a product, so a letter counts only next to words that choose it, or if an
    explanation follows, as in `C (7)`.
    """
    settled = None
    for settled in _SETTLED.finditer(sentence):  # noqa: B007, the last one is wanted
        pass
    found = settled or _FIRST.match(sentence)
    return found[found.lastgroup] if found and found.lastgroup else None


_ABOUT = r"(?:(?:about|approximately|approx\.?|roughly|around|nearly|ca\.?|circa|environ|etwa|примерно)\s)?"
_AGAIN = regex(
    rf"\s?(?:≈|≃|\\(?:approx|sim)(?![a-z])|~|,?(?:\s|\\text\s?\{{\s?)(?:or|i\.?e\.?,?|that\sis,?|which\s(?:is|equals)|equivalently)\s?\}}?\s?{_ABOUT}"
    rf"|\(\s?(?:or\s|i\.?e\.?,?\s|=|≈|~|\\approx(?![a-z]))?\s?{_ABOUT})\s?(?P<value>[^()=≈]{{1,60}}?)\s?\)?\Z"
)
_PLACES = regex(r"\d(?:\.(\d{1,30}))?(?![\d.,])")
_PERCENT = regex(r"%|percent")
_SHORTEST, _LONGEST = 5, 200  # characters


def first_form(content: str) -> str:
    """The value without its repetition: `1/2, or 50%` is `1/2`, but `3 or 5` stays."""
    again = _AGAIN.search(content) if _SHORTEST <= len(content) <= _LONGEST else None
    is_factor = again is not None and again[0].startswith("(") and again["value"].isdigit()  # 2(2)
    if again is None or is_factor or not repeats(content[: again.start()], again["value"]):
        return content
    return content[: again.start()].rstrip(" ,")


def repeats(first: str, second: str) -> bool:
    """Whether the second value is the first one, exactly or rounded to its last decimal place.

    `16.7 ≈ 17` is no repetition, because rounding to a whole number may be what was asked for.
    """
    value, again = _amount(first), _amount(second)
    places = _PLACES.search(second)
    if value is None or again is None or places is None or not math.isfinite(value - again):
        return False
    percent = _PERCENT.search(second) is not None
    is_rounded = percent or places[1] is not None
    half_a_place = 0.51 * 0.1 ** (len(places[1] or "") + 2 * percent) if is_rounded else 0.0
    return abs(value - again) <= half_a_place + 1e-12 * abs(value)


def _amount(text: str) -> float | None:
    """The value of a constant, without its name and unit; None for everything else."""
    with precision(PRECISIONS[0]):
        try:
            point = Point()
            value = ball(evaluate(parse(clean(text.rpartition("=")[2])), point))
        except ParseError, Unevaluable, Inaccurate:
            return None
        if point.depends or not value.is_finite() or value.imag != 0:
            return None
        return float(value.real) / (100 if _PERCENT.search(text) else 1)
