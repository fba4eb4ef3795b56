"""Paths to the values in a record, however deeply they are nested: find them, name them, and follow them.

| path | leads to |
| --- | --- |
| `doc.answer` | a field inside an object |
| `samples.text` | that field of each element of a list; `samples.0.text` is the first one's |
| `runs.*.text`, `runs.*.@key` | that field of each value of an object, and the value's key |
| `response_*`, `gpt-4o,llama` | numbered columns, and several named ones |
| `messages.user`, `messages.assistant` | the last message of that side of a conversation |

A list or an object that was saved as text, in JSON or by Python's `str`, counts as that list or object.
"""

import itertools
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, NamedTuple

from quorum.answers import extract_answer
from quorum.samples.fields.chat import ROLES, is_conversation, last_message
from quorum.samples.fields.columns import INDEX, plain_name
from quorum.samples.fields.parse import from_text

KEY = "@key"
MAX_DEPTH = 12
MAX_PATHS = 2_000
MAX_NODES = 400  # values at one path that are searched for further paths
MAX_KEYS = 30  # of an object whose values are alike; with more, the keys are data and not names
MAX_TUPLE = 8  # elements of a list whose places have meanings, such as [text, score]
MIN_USUAL = 0.85  # share of such lists that have the usual length, and the usual kind of value at a place
MAX_SAMPLES = 2_000  # in a list; longer ones hold tokens
NUM_LISTS, MIN_LENGTHS = 40, 3  # lists that are checked for steps, and the different lengths that these have
_TAIL_CHARS = 500
_NUMBERED = re.compile(r"(|.*\D)(\d{1,6})(\D*)", re.DOTALL)
_STEPS = re.compile(r"(?:.*_)?steps")


@dataclass(frozen=True, slots=True)
class Each:
    """A step to several values: the elements of a list, or those values of an object that `name` selects."""

    name: str = ""  # empty for a list, or `*`, `response_*`, `gpt-4o,llama`


Step = str | int | Each
Steps = tuple[Step, ...]
ELEMENTS, VALUES = Each(), Each("*")


class Branch(NamedTuple):
    """Which of several values a sample comes from. Only values of objects have a key."""

    place: int
    size: int
    key: str | None


class Sample(NamedTuple):
    """A value that a path leads to, with the record that holds it and the branches on the way."""

    record: Mapping[str, Any]
    branches: tuple[Branch, ...]
    node: Any


def spelled(path: Steps) -> str:
    """The path as users write it. The elements of a list need a `*` only before a number or another `*`."""
    parts: list[str] = []
    for step in reversed(path):
        if step != ELEMENTS:
            parts.append(step.name if isinstance(step, Each) else str(step))
        elif parts and (parts[-1] == "*" or parts[-1].isdecimal()):
            parts.append("*")
    return ".".join(reversed(parts))


def covers(path: Steps, other: Steps) -> bool:
    """Whether a path leads to several values, among them those of the other: `response_*` covers `response_1`."""
    pairs = zip(path, other, strict=False)
    return len(path) == len(other) and all(step == own or isinstance(step, Each) for step, own in pairs)


def scope_of(path: Steps) -> Steps:
    """The part of a path that leads to several values; empty if a record has only one."""
    return path[: max((i + 1 for i, step in enumerate(path) if isinstance(step, Each)), default=0)]


def samples_in(record: Mapping[str, Any], scope: Steps) -> Iterator[Sample]:
    """Everything in a record that a path leads to. Null in place of a list, as for a failed request, is one sample."""

    def walk(node: Any, steps: Steps, branches: tuple[Branch, ...]) -> Iterator[Sample]:
        for depth, step in enumerate(steps):
            if not isinstance(step, Each):
                node = _child(node, step)
                continue
            parts = _parts(node, step)
            for place, part in enumerate(parts):
                key, value = (part, parts[part]) if isinstance(parts, dict) else (None, part)
                if key is None or value not in (None, ""):  # an empty cell is no sample
                    yield from walk(value, steps[depth + 1 :], (*branches, Branch(place, len(parts), key)))
            return
        yield Sample(record, branches, node)

    return walk(record, scope, ())


def value_at(sample: Sample, path: Steps) -> tuple[Any, bool]:
    """The value at a path that belongs to a sample, and whether it belongs to this sample alone.

    Lists side by side are matched by place, and objects by key. A list that matches no branch of the sample is returned
    as a whole, unless it has only one element.
    """
    node: Any = sample.record
    branches, key = sample.branches, None
    for depth, step in enumerate(path):
        if not isinstance(step, Each):
            node = key if step == KEY else node.get(step) if type(node) is dict else _child(node, step)
            continue
        parts = _parts(node, step)
        while branches and branches[0].size == 1 and branches[0].key is None:
            branches = branches[1:]
        if branches and isinstance(parts, dict) and branches[0].key in parts:
            key, branches = branches[0].key, branches[1:]
            node = parts[key]
        elif len(parts) == 1 or (branches and len(parts) == branches[0].size):
            place, branches = (branches[0].place, branches[1:]) if len(parts) > 1 else (0, branches)
            key, node = list(parts.items())[place] if isinstance(parts, dict) else (None, parts[place])
        else:
            values = parts.values() if isinstance(parts, dict) else parts
            node = [value_at(Sample(value, (), None), path[depth + 1 :])[0] for value in values] or None
            break
    return node, not branches or all(branch.size == 1 for branch in branches)


def _child(node: Any, step: str | int) -> Any:
    node = from_text(node) if isinstance(node, str) else node
    if isinstance(node, dict):
        return node.get(step)
    if isinstance(node, list) and isinstance(step, int):
        return node[step] if -len(node) <= step < len(node) else None
    return last_message(node, step) if isinstance(node, list) and step in ROLES else None


def _parts(node: Any, step: Each) -> list[Any] | dict[Any, Any]:
    """The values that a step leads to. A single value in place of a list is a list of one."""
    node = from_text(node) if isinstance(node, str) else node
    if not step.name or not isinstance(node, dict):
        return node if isinstance(node, list) else [node]
    return node if step.name == "*" else {key: node[name] for key, name in _selected(step.name, tuple(node))}


@lru_cache(maxsize=256)
def _selected(pattern: str, names: tuple[Any, ...]) -> tuple[tuple[str, str], ...]:
    """(key, name) of the names that `response_*` or `gpt-4o,llama` selects. The key of a numbered one is its number."""
    if "*" not in pattern:
        return tuple((name, name) for name in map(str.strip, pattern.split(",")) if name in names)
    matches = (match for name in names if (match := _NUMBERED.fullmatch(str(name))))
    numbered = [(match[2], match[0]) for match in matches if f"{match[1]}*{match[3]}" == pattern]
    return tuple(sorted(numbered, key=lambda pair: int(pair[0])))


def paths_in(records: Sequence[Mapping[str, Any]]) -> list[Steps]:
    """The paths to all texts, numbers and truth values of some records. The steps of a solution count as one value."""
    return list(itertools.islice(_paths(list(records), ()), MAX_PATHS))


def _paths(nodes: list[Any], path: Steps) -> Iterator[Steps]:
    if [] in nodes and not any(nodes):
        yield (*path, ELEMENTS)
        return
    nodes, is_text = _opened(nodes)
    lists = [node for node in nodes if isinstance(node, list)]
    objects = [node for node in nodes if isinstance(node, dict)]
    has_steps = bool(path) and _has_steps(lists, path)
    num_plain = len(nodes) - len(lists) - len(objects)
    if path and (is_text or not nodes or 2 * num_plain > len(nodes) or (has_steps and lists)):
        yield path
    if len(path) >= MAX_DEPTH:
        return
    if any(map(is_conversation, lists)):
        yield from ((*path, role) for role in ROLES if any(last_message(node, role) for node in lists))
    elif lists and not has_steps and sum(map(len, lists)) <= MAX_SAMPLES * len(lists) * (1 if scope_of(path) else 50):
        for step in _list_steps(lists):
            yield from _paths(_below(lists, step), (*path, step))
    for step in _object_steps(objects, is_record=not path):
        yield from _paths(_below(objects, step), (*path, step))
        if step == VALUES:
            yield (*path, step, KEY)
    if 0 < 2 * num_plain <= len(nodes) and path[-1] == ELEMENTS:  # texts among objects
        yield path


def _has_steps(lists: list[list[Any]], path: Steps) -> bool:
    """Whether each list is one solution, step by step. A column `steps` may also list several such solutions."""
    lists = lists[:NUM_LISTS]
    if _STEPS.fullmatch(plain_name(str(path[-1]))):
        inner = [part for node in lists for part in node if isinstance(part, list)]
        return not _end_in_answers(inner[:NUM_LISTS])
    is_varied = len({len(node) for node in lists}) >= MIN_LENGTHS
    return (is_varied or path[-1] == ELEMENTS) and _end_in_answers(lists)


def _end_in_answers(lists: list[list[Any]]) -> bool:
    """Whether lists hold texts of which only the last one marks an answer."""
    if not all(isinstance(value, str) for node in lists for value in node):
        return False
    last = [_marks_answer(node[-1]) for node in lists if len(node) > 1]
    others = [_marks_answer(node[place]) for node in lists if len(node) > 1 for place in (0, (len(node) - 1) // 2)]
    return 2 * sum(last) > len(last) and 10 * sum(others) < len(others)


def _marks_answer(text: str) -> bool:
    return extract_answer(text[-_TAIL_CHARS:], last_number=False) is not None


def _opened(nodes: list[Any]) -> tuple[list[Any], bool]:
    """The values that are not empty, with saved lists and objects parsed, and whether they may be meant as text.

    `[1, 2]` may be an interval, and an object may be a model's reply in JSON.
    """
    nodes = [node for node in nodes if node not in (None, "", [], {})]
    texts = [node for node in nodes if not isinstance(node, list)]
    if not texts or not all(isinstance(text, str) and not isinstance(from_text(text), str) for text in texts):
        return nodes, False
    nodes = [from_text(node) if isinstance(node, str) else node for node in nodes]
    return nodes, not any(isinstance(node, list) and isinstance(_first_value(node), str | dict) for node in nodes)


def _first_value(node: Any) -> Any:
    """The first element of a list, or of the lists inside it."""
    while isinstance(node, list) and node:
        node = node[0]
    return node


def _below(nodes: list[Any], step: Step) -> list[Any]:
    """Some of the values that a step leads to."""
    if not isinstance(step, Each):
        return [_child(node, step) for node in nodes]
    parts = (_parts(node, step) for node in nodes[:MAX_NODES])
    size = max(2, MAX_NODES // max(1, len(nodes)))
    return [v for part in parts for v in itertools.islice(part.values() if isinstance(part, dict) else part, size)]


def _list_steps(lists: list[list[Any]]) -> Sequence[Step]:
    """The places of lists that are tuples, such as `[answer, tokens]`, and else the step to all elements.

    Each place of a tuple has its own kind of value. Null fits any place, and a few tuples may be faulty.
    """
    size = _usual([len(node) for node in lists])
    if len(lists) < 2 or size is None or size > MAX_TUPLE:
        return [ELEMENTS]
    places = zip(*(node for node in lists if len(node) == size), strict=True)
    filled = ([_kind(value) for value in place if value is not None] for place in places)
    kinds = {_usual(place) for place in filled if place}
    is_tuple = len(kinds) > 1 and None not in kinds and kinds != {str, dict}
    return range(size) if is_tuple else [ELEMENTS]


def _usual[Value](values: Sequence[Value]) -> Value | None:
    """The value that nearly all have; None if there is none."""
    ((value, count),) = Counter(values).most_common(1)
    return value if count >= MIN_USUAL * len(values) else None


def _kind(value: Any) -> type:
    return float if type(value) is int else type(value)


def _object_steps(objects: list[dict[str, Any]], *, is_record: bool) -> list[Step]:
    """The steps into objects: to groups of values that are alike, and then to single ones."""
    values = {name: value for node in objects for name, value in node.items() if value is not None}
    names = [name for name in dict.fromkeys(name for node in objects for name in node) if isinstance(name, str)]
    names = [name for name in names if not INDEX.fullmatch(name)]
    steps: list[Step] = []
    is_keyed = not is_record or (
        len(names) > MAX_TUPLE * max(map(len, objects), default=0)
    )  # as by `{"task-7": {...}}`
    if is_keyed and len(names) > 1 and len(set(map(_kind, values.values()))) == 1:
        steps.append(VALUES)
        if len(names) > MAX_KEYS:
            return steps
    groups: dict[object, list[str]] = {}
    for name in names:
        if match := _NUMBERED.fullmatch(name):
            groups.setdefault(f"{match[1]}*{match[3]}", []).append(name)
        if isinstance(values.get(name), dict) and "," not in name:
            groups.setdefault(frozenset(values[name]), []).append(name)
    hidden: set[str] = set()
    for pattern, group in groups.items():
        if len(group) > 1 and pattern != "*" and not (steps[:1] == [VALUES] and len(group) == len(names)):
            steps.append(Each(pattern if isinstance(pattern, str) else ",".join(group)))
        hidden.update(group[MAX_TUPLE:])
    return [*steps, *(name for name in names if name not in hidden)]


def paths_named(text: str, records: Sequence[Mapping[str, Any]]) -> list[Steps]:
    """The paths that a user's text names: one to a value, or all inside a list or an object. Empty if there is none."""
    for spelling in (text, re.sub(r"\[(-?\d+|\*)\]", r".\1", text.replace("[]", ""))):
        if found := _named(spelling, list(records), ()):
            return found
    return []


def _named(text: str, nodes: list[Any], path: Steps) -> list[Steps]:
    if not text:
        return list(itertools.islice(_paths(nodes, path), MAX_PATHS))
    if text == KEY and isinstance(path[-1] if path else None, Each):
        return [(*path, KEY)]
    nodes = [from_text(node) if isinstance(node, str) else node for node in nodes]
    lists = [node for node in nodes if isinstance(node, list)]
    objects = [node for node in nodes if isinstance(node, dict)]
    first, _, rest = text.partition(".")
    options: list[tuple[list[Any], Step, str]] = []
    for end in (
        len(text),
        *(match.start() for match in reversed(list(re.finditer(r"\.", text)))),
    ):  # keys may have dots
        name, after = text[:end], text[end + 1 :]
        if any(name in node for node in objects):
            options.append((objects, name, after))
        elif name == "*" and objects:
            options.append((objects, VALUES, after))
        elif "*" in name or "," in name:
            keys = {key for node in objects for key, _ in _selected(name, tuple(node))}
            options += [(objects, Each(name), after)] if keys and len(keys) >= len(name.split(",")) else []
    if first in ROLES and any(map(is_conversation, lists)):
        options.append((lists, first, rest))
    elif lists and re.fullmatch(r"-?\d{1,9}", first):
        options.append((lists, int(first), rest))
    if lists and len(path) < MAX_DEPTH:
        options += [(lists, ELEMENTS, rest)] * (first == "*") + [(lists, ELEMENTS, text)]
    found = (_named(after, _below(parents, step), (*path, step)) for parents, step, after in options)
    return next(filter(None, found), [])
