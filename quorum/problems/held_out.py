"""Keep test and validation problems out of training data. Manifests list them by a hash of their text."""

import hashlib
import json
import re
import unicodedata
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from hashlib import blake2b
from pathlib import Path

from quorum.errors import InputError, RowError
from quorum.problems.read import read_problems
from quorum.problems.sets import ProblemRow
from quorum.problems.templates import question_in
from quorum.samples.fields.parse import parse_object, shown_keys
from quorum.samples.formats.slices import file_and_slice
from quorum.samples.formats.sources import raw_records
from quorum.samples.write import atomic_file, write_lines
from quorum.types import Problem

Manifest = Mapping[str, str]  # hash of a problem -> its id

_TEXT_SIGNS = str.maketrans({"‘": "'", "’": "'", "“": '"', "”": '"', "–": "-", "—": "-", "−": "-"})
_END = " .?!:"


def normalized(text: str) -> str:
    """Remove the differences that copying a text introduces: case, whitespace, typographic signs, final punctuation.

    Numbers and words stay, so "3 apples" and "4 apples" are different problems.
    """
    text = unicodedata.normalize("NFKC", text).translate(_TEXT_SIGNS).casefold()
    return " ".join(text.split()).strip(_END)


def problem_hash(text: str) -> str:
    """A hash of the normalized text, as 32 hexadecimal digits, the same on every machine."""
    return hashlib.blake2b(normalized(text).encode("utf-8", "surrogatepass"), digest_size=16).hexdigest()


def manifest_of(problems: Iterable[ProblemRow | Problem]) -> dict[str, str]:
    """The manifest of some problems. If two problems have the same hash, the first one's id is kept."""
    manifest: dict[str, str] = {}
    for problem in problems:
        text = problem.problem if isinstance(problem, ProblemRow) else problem.text
        manifest.setdefault(problem_hash(text), problem.id)
    return manifest


def write_manifest(manifest: Manifest, path: Path) -> None:
    """Write one `{"hash": ..., "id": ...}` per line, sorted by hash."""
    lines = (json.dumps({"hash": key, "id": manifest[key]}, ensure_ascii=False) for key in sorted(manifest))
    with atomic_file(path) as file:
        write_lines(lines, file)


def is_manifest(path: Path) -> bool:
    """Whether a file has hashes instead of problems."""
    first = next(iter(raw_records(file_and_slice(path)[0])), None)
    return first is not None and "hash" in parse_object(first[1], path, first[0])


def read_manifest(path: Path) -> dict[str, str]:
    """Read a manifest, or make the manifest of a file of problems.

    Raises:
        InputError: the file cannot be read.
        RowError: a row is neither a manifest entry nor a problem.
    """
    if not is_manifest(path):
        return manifest_of(read_problems([path]))
    manifest = {}
    for line, raw in raw_records(path):
        record = parse_object(raw, path, line)
        key, problem_id = record.get("hash"), record.get("id")
        if not isinstance(key, str) or not isinstance(problem_id, str):
            found = shown_keys(record) or "no fields"
            raise RowError(path, line, f"the text fields `hash` and `id` are required; got {found}. Write it again.")
        manifest[key] = problem_id
    return manifest


IdAndText = tuple[str, str]

MAX_EXAMPLES = 3
MIN_WORDS = 8  # in shorter problems, one other word makes another problem: sin 60 and cos 60
_SIGNS = re.compile(r"\d+(?:[.,]\d+)*|[-+*/^=<>%]")
_LABELS = re.compile(r"\A\s*(?:question|problem|q)\s*:|(?:answer|solution|a)\s*:\s*\Z", re.IGNORECASE)
_WORD = re.compile(r"[^\W\d_]+")


@dataclass(frozen=True)
class HeldOut:
    """Problems that must not be trained on.

    Attributes:
        name: for messages, such as a file name.
        ids: problem ids by the keys of the problems.
    """

    name: str
    ids: Mapping[str, str]

    @classmethod
    def of(cls, name: str, problems: Iterable[IdAndText]) -> "HeldOut":
        ids: dict[str, str] = {}
        for problem_id, text in problems:
            for key in _keys(text):
                ids.setdefault(key, problem_id)
        return cls(name, ids)

    @classmethod
    def read(cls, path: Path) -> "HeldOut":
        """The problems in a file. A manifest has only hashes, so it finds copies but not near duplicates."""
        if is_manifest(path):
            return cls(str(path), read_manifest(path))
        return cls.of(str(path), ((row.id, row.problem) for row in read_problems([path])))

    def find(self, text: str) -> str | None:
        """The id of the held-out problem that is the same or nearly the same as this one, or as the one in a prompt."""
        return next((self.ids[key] for key in _keys_of_parts(text) if key in self.ids), None)


def checked[Row](
    rows: Iterable[Row], question: Callable[[Row], IdAndText], held_out: Sequence[HeldOut], *, name: str
) -> Iterator[Row]:
    """Yield the rows of training data unchanged.

    Args:
        question: returns a row's id or place, for the message, and its question.
        name: the name of the training data, for the message.

    Raises:
        InputError: after the last row, if any of them is a held-out problem.
    """
    found = defaultdict[str, list[str]](list)
    for row in rows:
        place, text = question(row) if held_out else ("", "")
        for problems in held_out:
            if (problem_id := problems.find(text)) is not None:
                found[problems.name].append(f"{place} is {problem_id}")
        yield row
    for testing_name, pairs in found.items():
        examples = ", ".join(pairs[:MAX_EXAMPLES]) + (", ..." if len(pairs) > MAX_EXAMPLES else "")
        problems_of = "1 problem of" if len(pairs) == 1 else f"{len(pairs):,} problems of"
        raise InputError(
            f"{name} contains {problems_of} {testing_name}, the same or nearly the same: {examples}. Remove "
            "them from the training data, for example with `quorum data --exclude`, or test on other problems."
        )


def check_apart(problems: Iterable[IdAndText], held_out: Sequence[HeldOut], *, name: str) -> None:
    """Raise InputError if any problem of the training data is held out; see `checked`."""
    for _ in checked(problems, lambda problem: problem, held_out, name=name):
        pass


@lru_cache(maxsize=1)  # a text is looked up in several sets in turn
def _keys_of_parts(text: str) -> list[str]:
    return [key for part in _parts(text) for key in _keys(part)]


def _parts(text: str) -> Iterator[str]:
    """The text, and the parts that may be the question if it is a prompt.

    These are what is between `Question:` and `Answer:`, and each paragraph.
    """
    yield text
    question = _LABELS.sub("", question_in(text))
    if question != text:
        yield question
    if "\n\n" in text:
        yield from (_LABELS.sub("", paragraph) for paragraph in text.split("\n\n"))


def _keys(text: str) -> Iterator[str]:
    """Keys for finding a problem: two problems are the same, or nearly the same, if they share one.

    The first is the hash of the normalized text. The others find near duplicates, which have the same numbers and signs
    in the same order and the same set of words, except for one word. So it finds a copy with another name, but problems
    with other numbers are different.

    The key of a set of words is the sum of their hashes, so leaving out a word is a subtraction.
    """
    yield problem_hash(text)
    text = normalized(text)
    words = set(map(_word_hash, _WORD.findall(text)))
    whole = _word_hash(" ".join(_SIGNS.findall(text))) + sum(words)
    yield str(whole)
    for word in words if len(words) >= MIN_WORDS else ():
        yield str(whole - word)


@lru_cache(maxsize=100_000)
def _word_hash(word: str) -> int:
    return int.from_bytes(blake2b(word.encode("utf-8", "surrogatepass"), digest_size=8).digest())
