"""The first records of a file as a flat table: a row for each sample, a column for each path."""

import itertools
import re
import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import Any

from quorum.answers.extract import extract_answer, reads_like_solution, reference_answer
from quorum.samples.fields.columns import REWARDS, TEXT, are_grades, is_number, plain_name
from quorum.samples.fields.paths import (
    ELEMENTS,
    KEY,
    VALUES,
    Each,
    Sample,
    Steps,
    paths_in,
    samples_in,
    scope_of,
    spelled,
    value_at,
)
from quorum.samples.importers.table import as_solution

MAX_ROWS = 800
MIN_PER_RECORD = 8  # samples that a record contributes, if it has them
MAX_VARYING = 0.2  # share of problems whose samples differ in something that they should share
MAX_STRAYS = 0.05  # share of the cells in a column of grades that may hold something else
MAX_ANSWER = 60  # characters; longer texts are solutions
MIN_SHORTENED, MIN_SHORTENED_CHARS = 3, 100  # texts of one length, and that length
_VERDICT = re.compile(
    r"\b(?:verdict|judge?ment|grade|final decision)\b\W{1,12}(?:is\W+)?(?:true|false|(?:in)?correct|wrong|yes|no)\b",
    re.IGNORECASE,
)
_HASH = re.compile(r"[0-9a-f-]{32,}")
_PLURAL = re.compile(r"(?:s|correct)$", re.IGNORECASE)
_WRAPPERS = (*TEXT, "message", "messages", "body", "turns", "parts", "user", "assistant")  # say little about a value


class Column:
    """What a path leads to, for each sample of a view."""

    def __init__(self, path: Steps, samples: Sequence[Sample]) -> None:
        self.path = path
        self.name = spelled(path)
        self._samples = samples

    @cached_property
    def names(self) -> tuple[str, ...]:
        """The last key of the path, and those before it that it only wraps: `content`, `message`, `choices`.

        Lists also have their name without a plural s.
        """
        names: list[str] = []
        is_listed = False
        for step in reversed(self.path):
            if step == KEY:
                return ("key",)
            text = step.name.replace("*", "").strip(" _.-") if isinstance(step, Each) else step
            if text and isinstance(text, str):
                names.append(plain_name(text))
                names += [names[-1][:-1]] if is_listed and names[-1].endswith("s") else []
                names += [names[-1].removesuffix("_list")] if is_listed and names[-1].endswith("_list") else []
                if plain_name(text) not in _WRAPPERS:
                    break
            is_listed = step == ELEMENTS
        return tuple(names) or ("",)

    @cached_property
    def depth(self) -> int:
        """The number of objects around the value, without those that only wrap it."""
        keys = [plain_name(step) for step in self.path if isinstance(step, str)]
        return max(0, len(list(itertools.dropwhile(_WRAPPERS.__contains__, reversed(keys)))) - 1)

    @property
    def is_mixed(self) -> bool:
        """Whether the path leads to keys, or to all values of an object such as a message, which are no samples."""
        *_, parent, last = ("", *self.path)
        return last == KEY or (last == VALUES and not (isinstance(parent, str) and _PLURAL.search(parent)))

    @cached_property
    def siblings(self) -> list[str]:
        """The keys of the object around the first value."""
        around = (value_at(sample, self.path[:-1])[0] for sample in self._samples)
        nodes = (node for each in around for node in (each if isinstance(each, list) else [each]))
        return next((list(map(str, node)) for node in nodes if isinstance(node, dict)), [])

    def is_named(self, pattern: re.Pattern[str]) -> bool:
        return any(pattern.search(name) for name in self.names)

    @cached_property
    def _found(self) -> list[tuple[Any, bool]]:
        return [value_at(sample, self.path) for sample in self._samples]

    @cached_property
    def values(self) -> list[Any]:
        return [None if value == "" else value for value, _ in self._found]

    @cached_property
    def filled(self) -> list[Any]:
        return [value for value in self.values if value is not None]

    @cached_property
    def texts(self) -> list[str]:
        """The values as texts; empty where there is none."""
        return [text if isinstance(text := as_solution(value), str) else "" for value in self.values]

    @cached_property
    def num_distinct(self) -> int:
        return len(set(self.texts) - {""})

    @cached_property
    def is_per_sample(self) -> bool:
        """Whether each sample has a value of its own, unlike the question of a record with many samples."""
        return not self.filled or share(is_own for value, is_own in self._found if value is not None) > 0.5

    @cached_property
    def is_scalar(self) -> bool:
        return not any(isinstance(value, list | dict) for value in self.filled)

    @cached_property
    def has_grades(self) -> bool:
        return self.is_scalar and (are_grades(self.filled) or bool(self.stray_grades))

    @cached_property
    def stray_grades(self) -> list[str]:
        """The few other values in a column of grades. A larger whole number makes it a count instead."""
        limit, strays, grades = MAX_STRAYS * len(self.filled), list[str](), set[str]()
        for text in map(str, self.filled):
            if text in grades or are_grades([text]):
                grades.add(text)
                continue
            strays.append(text)
            if len(strays) > limit or text.removeprefix("-").removesuffix(".0").isdecimal():
                return []
        return strays if len(grades) > 1 and are_grades(grades) else []

    @property
    def has_rewards(self) -> bool:
        """Whether it holds a rule's rewards, with one value for the right answer and at least one for a wrong one."""
        texts = set(self.texts) - {""}
        is_graded = self.is_scalar and len(texts) > 1 and len(texts & {"1", "1.0", "100", "100.0"}) == 1
        return is_graded and are_grades(texts - REWARDS.keys())

    @property
    def has_step_grades(self) -> bool:
        """Whether each sample has a list of truth values."""
        lists = (isinstance(value, list) and all(isinstance(part, bool) for part in value) for value in self.filled)
        return share(lists) > 0.5

    @property
    def has_yes_or_no(self) -> bool:
        return bool(self.filled) and all(text.lower() in ("yes", "no", "") for text in self.texts)

    @cached_property
    def has_numbers(self) -> bool:
        """Whether it holds numbers, or a list of them for each sample."""
        lists = (value if isinstance(value, list) else [value] for value in self.filled)
        return all(part is None or is_number(part) for parts in lists for part in parts[:4])

    @cached_property
    def prose(self) -> float:
        """The share of texts that explain or mark an answer, or ask for one, instead of being one."""
        texts = [text for text in self.texts if text]
        return share(map(_is_prose, texts[:: len(texts) // 50 + 1]))

    @property
    def is_long(self) -> bool:
        return share(len(text) > MAX_ANSWER for text in self.texts if text) > 0.5

    @property
    def has_sentences(self) -> bool:
        """Whether most texts explain their answer, as "She pays $30." does, so that it has to be extracted."""
        return self.prose > 0.5 and (self.is_long or share(text.endswith(".") for text in self.texts if text) > 0.5)

    @property
    def has_unmarked_solutions(self) -> bool:
        """Whether most texts are long and mark no final answer, so that they cannot serve as references."""
        texts = [text for text in self.texts if text]
        return share(len(reference_answer(text) or "") > MAX_ANSWER for text in texts[:: len(texts) // 50 + 1]) > 0.5

    @cached_property
    def num_shortened(self) -> int:
        """The number of texts that end at the greatest length, if many different ones do so without an answer."""
        size = max(map(len, self.texts), default=0)
        longest = list({text for text in self.texts if len(text) == size})
        if size < MIN_SHORTENED_CHARS or len(longest) < max(MIN_SHORTENED, self.num_distinct / 20):
            return 0
        if share(extract_answer(text, last_number=False) is not None for text in longest[:20]) > 0.5:
            return 0
        return sum(len(text) == size for text in self.texts)

    @property
    def has_hashes(self) -> bool:
        return all(_HASH.fullmatch(text) for text in self.texts if text)

    @cached_property
    def has_verdicts(self) -> bool:
        """Whether nearly all texts pass a verdict, as the replies of a judge do."""
        texts = [text for text in self.texts[:20] if text]
        return share(_VERDICT.search(f"{text[:300]} {text[-1000:]}") is not None for text in texts) > 0.7

    def varies_within(self, other: "Column | None") -> float:
        """The share of groups in which it has several values. Groups share the other's value, or else a record."""
        return share(len(set(group)) > 1 for group in self._groups(other) if len(group) > 1)

    def is_fixed_for(self, problem: "Column") -> bool:
        """Whether the samples of a problem have the same value. A few problems may share a text by accident."""
        has_samples = share(len(group) > 1 for group in self._groups(problem)) > MAX_VARYING
        return not has_samples or self.varies_within(problem) <= MAX_VARYING

    def _groups(self, other: "Column | None") -> Iterable[list[str]]:
        keys: Iterable[object] = other.texts if other else (id(sample.record) for sample in self._samples)
        groups: dict[object, list[str]] = {}
        for key, text in zip(keys, self.texts, strict=True):
            if key and text:
                groups.setdefault(key, []).append(text if text.isascii() else unicodedata.normalize("NFKC", text))
        return groups.values()


def _is_prose(text: str) -> bool:
    if len(text) > MAX_ANSWER or "\n" in text.strip() or text.endswith(("?", "？", "。")):
        return True
    if " " in text and reads_like_solution(text):  # unlike a UUID
        return True
    return extract_answer(text, last_number=False) not in (None, text.strip())


def share(values: Iterable[float]) -> float:
    """The mean; 0 without values."""
    found = list(values)
    return sum(found) / len(found) if found else 0.0


class Head:
    """The first records of a file."""

    def __init__(self, records: Sequence[Mapping[str, Any]]) -> None:
        self.records = records
        self.paths = paths_in(records[:: len(records) // 100 + 1])
        self._known = frozenset(self.paths)
        self._samples: dict[Steps, list[Sample]] = {}
        self._columns: dict[tuple[Steps, Steps], Column] = {}

    def column(self, path: Steps, scope: Steps | None = None) -> Column:
        """A path's value for each sample of a scope; by default, all values that the path leads to."""
        scope = scope_of(path) if scope is None else scope
        if (path, scope) not in self._columns:
            self._columns[path, scope] = Column(path, self.samples(scope))
        return self._columns[path, scope]

    def samples(self, scope: Steps) -> list[Sample]:
        """The rows of the view: some samples of each record."""
        if scope not in self._samples:
            size = max(MIN_PER_RECORD, MAX_ROWS // len(self.records))
            samples = (itertools.islice(samples_in(record, scope), size) for record in self.records)
            self._samples[scope] = list(itertools.islice(itertools.chain.from_iterable(samples), MAX_ROWS))
        return self._samples[scope]

    def num_samples(self, scope: Steps) -> int:
        """The number of all samples in the records, also of those that the view leaves out."""
        return sum(1 for record in self.records for _ in samples_in(record, scope))

    def is_of_another_run(self, column: Column, solutions: Column) -> bool:
        """Whether a column belongs to other solutions: `b.ok` does not grade `a.text` if there is an `a.ok`."""
        pairs = enumerate(zip(column.path[:-1], solutions.path, strict=False))
        fork = next((place + 1 for place, (step, own) in pairs if step != own), None)
        if fork is None or not any(isinstance(step, str) for step in column.path[fork:]):  # lists side by side
            return False
        return (*solutions.path[:fork], *column.path[fork:]) in self._known

    def columns(self, scope: Steps | None = None) -> list[Column]:
        return [self.column(path, scope) for path in self.paths]
