"""Whether a story is one that the grammar of the generated problems can write, apart from names, things and numbers.

Known phrases are not enough: "He gives away 2 boxes" has those of "He gives away 2 pens", and needs another step.
"""

import random
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cache, lru_cache
from typing import Any

from quorum.problems.arith.grammar import FAMILIES, Family
from quorum.problems.arith.numbers import PART_WORDS, PARTS_WORDS, TIMES_WORDS
from quorum.problems.arith.pattern import END, START, Pattern, draw_people
from quorum.problems.arith.story import MAX_WORDS

NUM_DRAWS = 1500  # enough to see every word that a field can have
_OF_EXAMPLES = {  # further wordings, which the manual's examples use
    "has-boxes": ("{A} has {n} {boxes} with {m} {things} each.",),
    "gives": ("{He} gives away {n} {things}.",),
}
_FRACTIONS: dict[str, Mapping[Any, str]] = {"times": TIMES_WORDS, "part": PART_WORDS, "parts": PARTS_WORDS}
_NUMBER, _NAME, _THING = re.compile(r"\d+(?:[.,]\d+)*"), re.compile(r"[A-Z][a-z]+"), re.compile(r"[a-z]+")
_OPEN = {**dict.fromkeys("ABCD", _NAME), "thing": _THING, "things": _THING}
_FIELD = re.compile(r"\{(\w+)\}")

Fields = Mapping[str, str]


@lru_cache(maxsize=256)
def has_learned_wording(question: str) -> bool:
    words = question.replace("’", "'").split()
    return len(words) <= MAX_WORDS and any(_tells(family, " ".join(words), START, {}, {}) for family in FAMILIES)


def _tells(
    family: Family, text: str, state: str, bound: Fields, renamed: Fields, told: tuple[Pattern, ...] = ()
) -> bool:
    """Whether a text is the rest of a story.

    Args:
        bound: the words that fields have had so far.
        renamed: the fields that stand for others by now; see `Pattern.renames`.
    """
    if state == END or not text:
        return state == END and not text and any(pattern.num_steps for pattern in told)
    following = [pattern for pattern in family.patterns if state in pattern.before and pattern not in told]
    for pattern in (*following, *(family.asides if len(told) < 2 else ())):
        after, names = pattern.after if pattern in following else state, dict(renamed)
        for name, meaning in pattern.renames:
            names[name] = _renamed(meaning, names)
        for wording in _wordings(pattern):
            for rest, fields in _matches(family, _FIELD.split(_renamed(wording, renamed)), text, bound):
                if _tells(family, rest.lstrip(), after, fields, names, (*told, pattern)):
                    return True
    return False


def _matches(family: Family, parts: Sequence[str], text: str, bound: Fields) -> Iterator[tuple[str, Fields]]:
    """Match the start of a text. `parts` alternates fixed words and field names. Yields the rest, and the fields."""
    if not text.startswith(parts[0]):
        return
    text = text[len(parts[0]) :]
    if len(parts) == 1:
        yield text, bound
        return
    name = parts[1]
    for value in [bound[name]] if name in bound else _values(family, name, text, bound):
        if text.startswith(value):
            fields = {**bound, name: value} if name in _vocabulary(family) else bound  # numbers are drawn anew
            yield from _matches(family, parts[2:], text[len(value) :], fields)


def _values(family: Family, name: str, text: str, bound: Fields) -> set[str]:
    if (words := _FRACTIONS.get(name.lower())) is not None:
        return {word.capitalize() if name.istitle() else word for word in words.values()}
    known = _vocabulary(family).get(name, set())
    if known and name not in _OPEN:
        return known
    own = _OPEN.get(name, _NUMBER).match(text)
    return (known | ({own[0]} if own else set())) - {bound.get(person, "") for person in "ABCD"}


@cache
def _vocabulary(family: Family) -> dict[str, set[str]]:
    rng, words = random.Random(0), defaultdict(set)
    for _ in range(NUM_DRAWS):
        for name, word in (draw_people(rng) | family.draw_fields(rng)).items():
            words[name].add(word)
    return dict(words)


def _wordings(pattern: Pattern) -> tuple[str, ...]:
    return (*pattern.wordings, *_OF_EXAMPLES.get(pattern.name, ()))


def _renamed(wording: str, renamed: Fields) -> str:
    return _FIELD.sub(lambda field: renamed.get(field[1], field[0]), wording) if renamed else wording
