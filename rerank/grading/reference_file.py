"""`--references`: join expected answers from a second file, by the question or by id."""

import itertools
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from functools import lru_cache
from pathlib import Path

from quorum.answers.extract import extract_answer, reference_answer
from quorum.errors import InputError
from quorum.reranking.display.markup import code
from quorum.reranking.display.numbers import counted
from quorum.samples.buckets import Placed
from quorum.samples.fields.columns import NAMES, column_named
from quorum.samples.fields.parse import parse_object
from quorum.samples.formats.sources import raw_records
from quorum.samples.importers.table import as_text
from quorum.samples.rows import ReadCounts, Row
from quorum.samples.steps import step_of
from quorum.types import Problem

PREFIX = 3  # tokens by which questions are looked up inside a prompt
_TOKEN = re.compile(r"[A-Za-z]+|\d+(?:[.,]\d+)*|\S")
_OPERATORS = frozenset("+-*/^×÷")

Tokens = tuple[str, ...]


class References:
    """Expected answers by question and by id. Spaces and line breaks in a question do not count."""

    def __init__(self, problems: Iterable[Problem]) -> None:
        self._by_id: dict[str, Problem] = {}
        self._answers: dict[Tokens, set[str]] = {}
        self._lengths: dict[Tokens, set[int]] = {}  # of the questions with a prefix
        for problem in problems:
            if problem.expected_answer is not None:
                self._by_id[problem.id] = problem
                if tokens := tuple(_TOKEN.findall(problem.text)):
                    self._answers.setdefault(tokens, set()).add(problem.expected_answer)
                    self._lengths.setdefault(tokens[:PREFIX], set()).add(len(tokens))

    def find(self, problem_id: str, prompt: str) -> tuple[str, str] | None:
        """The expected answer, and how it was found.

        Unrelated files share ids such as 0, 1, 2, so an id counts only if the prompt has its question's numbers.
        """
        tokens = tuple(_TOKEN.findall(prompt))
        answers = self._answers.get(tokens) or self._inside(tokens, prompt)
        if len(answers) == 1:
            return min(answers), "by the question"
        known = self._by_id.get(problem_id)
        if known is None or (prompt and not set(re.findall(r"\d+", known.text)) <= set(re.findall(r"\d+", prompt))):
            return None
        return str(known.expected_answer), "by id"

    def _inside(self, tokens: Tokens, prompt: str) -> set[str]:
        """The answers to the last question in a prompt, unless the prompt answers it, as in a worked example."""
        spans = [
            (start + length, length)
            for start in range(len(tokens))
            for length in self._lengths.get(tokens[start : start + PREFIX], ())
            if tokens[start : start + length] in self._answers and _stands_alone(tokens, start, start + length)
        ]
        if not spans:
            return set()
        end, length = max(spans)
        answers = self._answers[tokens[end - length : end]]
        rest = prompt[list(_TOKEN.finditer(prompt))[end - 1].end() :]
        is_example = any(extract_answer(line, last_number=False) in answers for line in rest.splitlines()[1:-1])
        return set() if is_example else answers


def _stands_alone(tokens: Tokens, start: int, end: int) -> bool:
    """`2 + 3` is not the question of `2 + 3 + 4`."""
    if end > len(tokens):
        return False
    edges = ((tokens[start], tokens[max(start - 1, 0) : start]), (tokens[end - 1], tokens[end : end + 1]))
    return not any(own[0].isdigit() and _OPERATORS.intersection(beside) for own, beside in edges)


class ReferenceJoin:
    """Gives rows the expected answers of a file, in place of their own, and counts the problems that have none."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._find = lru_cache(maxsize=4096)(References(_problems(path)).find)
        self._found: dict[tuple[float | None, str], tuple[str, str] | None] = {}
        self._first_missing = ""

    def __call__(self, row: Row) -> Row:
        key = step_of(row), row.id
        if self._found.get(key) is None and (row.problem or key not in self._found):
            self._found[key] = self._find(row.id, row.problem)
        if (found := self._found[key]) is None:
            self._first_missing = self._first_missing or row.problem[-80:] or row.id
            return row
        return row.model_copy(update={"expected_answer": found[0]})

    def note(self) -> str:
        """What was joined. Raises InputError if nothing was."""
        ways = Counter(way for _, way in {(name, found and found[1]) for (_, name), found in self._found.items()})
        num_missing, example = ways.pop(None, 0), code(self._first_missing)
        if num_missing and not ways:
            raise InputError(
                f"{self._path} has no expected answer for any question or id of the samples, such as {example}. Name "
                "the problems that were sampled with --references."
            )
        joined = " and ".join(f"{counted(number, 'problem')} {way}" for way, number in sorted(ways.items()))
        missing = (
            f" **No match for {counted(num_missing, 'problem')}**, such as {example}. These keep their own reference "
            "or grade, if they have one."
        )
        return f"Joined expected answers from {code(self._path.name)} to {joined}.{missing * bool(num_missing)}"


def with_references(rows: Iterable[Row], path: str | Path | None, counts: ReadCounts) -> Iterator[Row]:
    """The rows with the expected answers in a file, if there is one. Adds a note to `counts` at the end."""
    if path is None:
        yield from rows
        return
    join = ReferenceJoin(Path(path))
    yield from map(join, rows)
    counts.add_notes([join.note()])


def placed_with_references(rows: Iterable[Placed], path: Path, counts: ReadCounts) -> Iterator[Placed]:
    """The same for rows with their places."""
    join = ReferenceJoin(path)
    yield from ((join(row), place) for row, place in rows)
    counts.add_notes([join.note()])


def _problems(path: Path) -> Iterator[Problem]:
    """Any file of problems, or a table with only ids and answers."""
    from quorum.problems.read import QUESTIONS, read_problems  # slow to import

    lines = raw_records(path) if path.is_file() else ()
    records = (parse_object(raw, path, line, remedy="Correct the row.") for line, raw in lines)
    first = next(records, {})
    ids, answers = (column_named(NAMES[field], first) for field in ("id", "expected_answer"))
    if ids is None or answers is None or column_named(QUESTIONS, first):
        records.close()
        yield from (Problem(row.id, row.problem, row.expected_answer) for row in read_problems([path]))
        return
    for record in itertools.chain([first], records):
        if answer := as_text(record.get(answers)):
            yield Problem(str(as_text(record.get(ids))), "", reference_answer(str(answer)))
