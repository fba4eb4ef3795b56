"""Whether a question resembles those that the embedded models learned.

The models answer every question, also those that they have never seen the like of. Their own probabilities do not tell
the two apart, but the phrases of a question do: groups of three words, with names, things and numbers left open. A
short question must be known as a whole, because `10 - 3 * 2` has the phrases of `10 - 3` and `3 * 2`. And its numbers
must not be much larger than any that the models saw in the same phrase.
"""

import gzip
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from itertools import pairwise
from pathlib import Path

PHRASES, LIMITS = "phrases.txt.gz", "limits.txt.gz"  # in the folder of the generator
MAX_NEW_SHARE = 0.1  # of phrases that no question of the training data has
SHORT = 11  # words, with the marks of start and end
SLACK = 1.2  # a number may be this many times as large as the largest one in its phrase
SMALL = 99  # numbers up to this one pass in any phrase, since the largest one seen in a rare phrase says little
OPEN = "~"  # a word that is in no phrase: a name, or a thing that is counted
_WORD = re.compile(r"\^\d+|\d+(?:,\d{3})*(?:\.\d+)?|[^\W\d_]+(?:['’][^\W\d_]+)?|[^\w\s]")
_NUMBERS = frozenset(
    """
zero two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen seventeen eighteen
nineteen twenty thirty forty fifty sixty seventy eighty ninety hundred
""".split()
)
_BY_ZERO = re.compile(r"(?:/|÷|\bby)\s*(?:0+|zero)(?!\w|[.,]\d)")
Phrase = tuple[str, ...]


def phrases(question: str, words: frozenset[str] | None = None) -> list[Phrase]:
    """The phrases of a question, from its start to its end; then all of it, if it is short.

    Args:
        words: the words that count; others are OPEN. None keeps all words.
    """
    shapes = [shape for shape, _ in _shapes(question, words)]
    whole = [tuple(shapes)] if len(shapes) <= SHORT else []
    return [*zip(shapes, shapes[1:], shapes[2:], strict=False), *whole]


def numbers_in(question: str, known: frozenset[Phrase]) -> Iterator[tuple[Phrase, float]]:
    """Each number in digits, with the word before it and the two after it, and with all of the question if it is short.

    In these phrases, the number itself is `#` and other numbers are `0`.
    """
    found = _shapes(question, _words(known))
    words = ["0" if word[:1].isdigit() else shape for shape, word in found]
    for place, (_, word) in enumerate(found):
        if word[:1].isdigit():
            marked, value = (*words[:place], "#", *words[place + 1 :]), float(word.replace(",", ""))
            yield marked[place - 1 : place + 3], value
            if len(marked) <= SHORT:
                yield marked, value


def _shapes(question: str, words: frozenset[str] | None) -> list[tuple[str, str]]:
    """The shape of each word with the word itself, between the marks of start and end."""
    found = [("^", "")]
    for word in _words_of(question):
        shape = _shape(word)
        found.append((shape if words is None or shape in words else OPEN, word))
    found = [a for a, b in pairwise([*found, ("", "")]) if (a[0], b[0]) != ("0", "0")]  # "one hundred ten"
    if found[-1][0] not in ("?", "."):
        found.append(("?", ""))
    return [*found, ("$$", "")]


def _words_of(question: str) -> list[str]:
    text = re.sub(r"(?<=[a-z])-(?=[a-z])", " ", question.lower().replace("’", "'"))  # "twenty-five"
    return ["what's" if word == "whats" else word for word in _WORD.findall(text)]


def _shape(word: str) -> str:
    """The word, or the kind of a number: how long it is, and whether it has other decimals than quarters."""
    if word in _NUMBERS:
        return "0"
    if not word[0].isdigit():
        return word
    whole, _, decimals = word.replace(",", "").partition(".")
    kind = "0" if len(whole) <= 2 else "000" if len(whole) <= 4 else "00000"
    return kind if decimals in ("", "0", "00", "25", "5", "50", "75") else f"{kind}.1"


def is_familiar(question: str, known: frozenset[Phrase]) -> bool:
    """Whether a question has a number, and mostly phrases that are known."""
    if _BY_ZERO.search(question):
        return False
    words = _words_of(question)
    return any(word[0].isdigit() or word in _NUMBERS for word in words) and new_share(question, known) <= MAX_NEW_SHARE


def is_learned_story(question: str, known: frozenset[Phrase]) -> bool:
    """Whether all of a story is in a wording that the model for stories learned."""
    from quorum.embedded.wordings import has_learned_wording  # slow to import

    return new_share(question, known) == 0 and has_learned_wording(question)


def too_large(question: str, known: frozenset[Phrase], limits: Mapping[Phrase, float]) -> float | None:
    """The first number of a question that exceeds what the model learned in its phrase; None if there is none."""
    largest = max(limits.values())
    found = numbers_in(question, known)
    return next((n for phrase, n in found if n > max(SMALL, SLACK * limits.get(phrase, largest))), None)


def new_share(question: str, known: frozenset[Phrase]) -> float:
    """The share of a question's phrases that are not known; 1 for a short question that is not known as a whole."""
    found = phrases(question, _words(known))
    if len(found[-1]) > len(found[0]) and found[-1] not in known:
        return 1.0
    return sum(phrase not in known for phrase in found) / len(found)


def most_familiar(question: str, known: Sequence[frozenset[Phrase]]) -> int:
    """The place of the phrases that fit a question best; the first of equals."""
    return min(range(len(known)), key=lambda place: new_share(question, known[place]))


@cache
def _words(known: frozenset[Phrase]) -> frozenset[str]:
    return frozenset(word for phrase in known for word in phrase)


@cache
def read_phrases(path: Path) -> frozenset[Phrase]:
    """Read the phrases of a model folder."""
    lines = gzip.decompress(path.read_bytes()).decode().splitlines()
    return frozenset(tuple(line.split()) for line in lines)


def read_limits(path: Path) -> dict[Phrase, float]:
    """Read phrases that are each followed by the largest number that was seen in them."""
    return {line[:-1]: float(line[-1]) for line in read_phrases(path)}


def write_phrases(path: Path, known: Iterable[Phrase]) -> None:
    """Write phrases, one a line. The bytes depend only on the phrases."""
    path.write_bytes(gzip.compress("".join(f"{' '.join(phrase)}\n" for phrase in sorted(known)).encode(), mtime=0))
