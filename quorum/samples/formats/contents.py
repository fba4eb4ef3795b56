"""What the first records of a file hold, before its columns are known: enough to tell a run's files apart."""

import contextlib
import itertools
import re
from collections.abc import Callable, Generator, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from quorum.answers.finding.thinking import opens_thinking, solution_span
from quorum.errors import InputError
from quorum.samples.fields.columns import NAMES, TEXT, plain_name
from quorum.samples.fields.parse import Raw, parse_object

MAX_RECORDS = 100
MAX_CELLS = 20_000
MIN_WORDS = 3  # of a text; fewer may be a name or a path
REWARDS = ("reward", "total_reward", "rewards", "advantage")
_SOLUTIONS = frozenset((*NAMES["generation"], *NAMES["predicted_answer"]))
_REPLIES = frozenset((*NAMES["generation"], *TEXT))
_CHATS = frozenset(("messages", "conversations"))  # may hold the reply
_PROBLEMS = frozenset(NAMES["problem"]) - _CHATS
_REFERENCES = frozenset(NAMES["expected_answer"]) - {"correct"}
_ANSWER = re.compile(r"pred|guess|(?<![a-z])ans|output|response")

Records = Callable[[Path], Generator[tuple[int, Raw]]]


@dataclass(slots=True)
class Contents:
    """What was seen in a file.

    Attributes:
        may_have_solutions: False only if nothing can be a solution, an answer or a grade.
            An unreadable file may have some, so that its reader says why.
        problems, references: the texts under their usual names.
        num_opening, num_closing: replies that open a block of reasoning, and those that only close one.
    """

    may_have_solutions: bool = False
    has_reward: bool = False
    has_step_column: bool = False
    num_opening: int = 0
    num_closing: int = 0
    problems: set[str] = field(default_factory=set)
    references: list[str] = field(default_factory=list)

    def shares_problems(self, other: "Contents") -> bool:
        """Whether at least half of the problems recur. Without their texts, the references have to be the same."""
        if self.problems and other.problems:
            return 2 * len(self.problems & other.problems) >= min(len(self.problems), len(other.problems))
        return bool(self.references) and all(a == b for a, b in zip(self.references, other.references, strict=False))


def contents_of(path: Path, records: Records) -> Contents:
    try:
        with contextlib.closing(records(path)) as stream:
            head = [parse_object(raw, path, line) for line, raw in itertools.islice(stream, MAX_RECORDS)]
    except InputError:
        return Contents(may_have_solutions=True)
    names = {plain_name(str(name)) for record in head[:1] for name in record}
    is_table = len(head) > 1 or bool(names & _REFERENCES or names & {"problem", "question"})  # or else, settings
    cells = (cell for record in head for cell in _cells(record, "", is_in_table=is_table))
    found = Contents(has_step_column="step" in names)
    for name, value, is_in_table in itertools.islice(cells, MAX_CELLS):
        if name in REWARDS or name.endswith("_reward"):
            found.has_reward = True
        if name in _REFERENCES and is_in_table:
            found.references.append(str(value))
        if is_in_table and isinstance(value, bool) and name in NAMES["symbolic_correct"]:
            found.may_have_solutions = True
        if not isinstance(value, str):
            continue
        if name in _PROBLEMS:
            if is_in_table:
                found.problems.add(value)
        elif _may_be_solution(name, value, is_in_table=is_in_table):
            found.may_have_solutions = True
            if name in _REPLIES and opens_thinking(value):
                found.num_opening += 1
            elif name in _REPLIES and solution_span(value)[0] > 0:
                found.num_closing += 1
    return found


def _may_be_solution(name: str, text: str, *, is_in_table: bool) -> bool:
    """Settings also have an `output`, or a text such as a template, but not both in one, and not in a table."""
    has_words = len(text.split(maxsplit=MIN_WORDS)) >= MIN_WORDS
    if name in _SOLUTIONS:
        return is_in_table or has_words
    if not is_in_table:
        return False
    if name in _REFERENCES:
        return name == "answer" and has_words
    return has_words or _ANSWER.search(name) is not None


def _cells(value: object, name: str, *, is_in_table: bool) -> Iterator[tuple[str, object, bool]]:
    """Each plain value with its name, and whether it belongs to one of several records."""
    if isinstance(value, dict) and name in _PROBLEMS and "role" in value:  # of a chat, only the user asks
        if value["role"] == "user":
            yield name, str(value.get("content")), is_in_table
    elif isinstance(value, dict):
        for key, part in value.items() if value.get("role") != "system" else ():
            yield from _cells(part, name if name in REWARDS else plain_name(str(key)), is_in_table=is_in_table)
    elif isinstance(value, list):
        if value and isinstance(value[0], int | float):  # such as the ids of tokens
            value = value[:1]
        for part in value:
            yield from _cells(part, name, is_in_table=is_in_table or isinstance(part, dict))
    else:
        yield name, value, is_in_table
