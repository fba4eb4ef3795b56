"""`--references`: join expected answers from a second file, by the question or by id."""

import itertools
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import closing
from functools import lru_cache
from pathlib import Path

from quorum.answers import is_correct
from quorum.answers.extract import reference_answer
from quorum.errors import InputError
from quorum.reranking.display.markup import code
from quorum.reranking.display.numbers import counted
from quorum.reranking.grading.reference_index import Match, References
from quorum.samples.buckets import Placed
from quorum.samples.fields.columns import NAMES, column_named
from quorum.samples.fields.parse import parse_object
from quorum.samples.formats.sources import raw_records
from quorum.samples.importers.table import as_text
from quorum.samples.rows import ReadCounts, Row
from quorum.samples.steps import step_of
from quorum.types import Problem

_BLANK = frozenset(("", "nan", "null", "n/a", "#n/a"))  # how tables save an empty cell. "None" can be an answer
MAX_SHOWN = 3  # answers of a conflict

Key = tuple[float | None, str]  # a training step and a problem's id


class ReferenceJoin:
    """Gives rows the expected answers of a file, in place of their own, and its questions if they lack them.

    Counts the problems without a match. Close it in the end.

    Raises:
        InputError: the file cannot be read, or gives an id different answers.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._references = References(_problems(path))
        self._find = lru_cache(maxsize=4096)(self._references.find)
        self._matches: dict[Key, Match] = {}
        self._unchecked: set[Key] = set()  # problems whose rows had no question so far
        self._replaced: set[str] = set()  # ids of the problems whose own expected answer was another one
        self._examples: dict[str, tuple[Row, Match]] = {}  # the first problem for each reason against a match
        self._prompts: set[str] = set()  # two, to tell a question from the lines that all prompts start with
        if conflict := self._references.conflicting_id():
            self.close()
            raise InputError(
                f"{path} gives the id {code(conflict[0])} different answers: {_listed(conflict[1])}. Keep one row for "
                "each id."
            )

    def close(self) -> None:
        self._references.close()

    def __call__(self, row: Row) -> Row:
        key = step_of(row), row.id
        if key not in self._matches or (key in self._unchecked and row.problem):
            self._look_up(key, row)
        match = self._matches[key]
        if match.question:
            row = row.model_copy(update={"problem": match.question})  # the rules for grading depend on it
        answer, own = match.answer, row.expected_answer
        if answer is None or answer == own:
            return row
        if own and row.id not in self._replaced and not is_correct(own, problem=row.problem, expected=answer):
            self._replaced.add(row.id)
        return row.model_copy(update={"expected_answer": answer})

    def _look_up(self, key: Key, row: Row) -> None:
        """Not every row of a problem needs to have its question, so the first one may be joined by its id alone."""
        match, earlier = self._find(row.id, row.problem), self._matches.get(key, Match())
        if earlier.answer is not None and not is_correct(match.answer, problem="", expected=earlier.answer):
            raise InputError(
                f"{self._path} has the id {code(row.id)} for another question than {code(row.problem)}. Give "
                "--references the problems that were sampled."
            )
        self._matches[key] = match if earlier.answer is None else earlier
        self._unchecked.discard(key)
        if not row.problem:
            self._unchecked.add(key)
        elif len(self._prompts) < 2:
            self._prompts.add(row.problem)
        if match.answer is None:
            self._examples.setdefault(_reason(match), (row, match))

    def finish(self, counts: ReadCounts) -> None:
        """Note in `counts` what was joined, and why not the rest.

        Raises:
            InputError: nothing was joined.
        """
        ways = {(problem_id, match.way) for (_, problem_id), match in self._matches.items()}
        num_by_way = Counter(way for _, way in ways if way is not None)
        num_missing = len(ways) - num_by_way.total()
        if num_missing and not num_by_way:
            raise InputError(f"{self._path} matches none of the samples' problems. {self._why_missing()}")
        joined = " and ".join(f"{counted(number, 'problem')} {way}" for way, number in sorted(num_by_way.items()))
        sentences = [f"Joined expected answers from {code(self._path.name)} to {joined}."]
        if self._replaced:
            sentences.append(f"**They differ from the samples' own for {counted(len(self._replaced), 'problem')}.**")
        if num_missing:
            counts.why_unmatched = f"{self._path} has no match for them. {self._why_missing()}"
            sentences.append(f"**No match for {counted(num_missing, 'problem')}.** {self._why_missing()}")
            sentences.append("Unmatched problems keep their own reference or grade, if they have one.")
        counts.add_notes([" ".join(sentences)])

    def _why_missing(self) -> str:
        """An example of each reason, with its remedy."""
        reasons = {_reason(match) for match in self._matches.values() if match.answer is None}
        return " ".join(self._explained(*example) for reason, example in self._examples.items() if reason in reasons)

    def _explained(self, row: Row, match: Match) -> str:
        if not row.problem:
            return f"The file has no answer for the id {code(row.id)}. Add one, or add the question to the samples."
        question = code(self._own_lines(row.problem))
        if match.conflict:
            return f"The file gives {question} different answers: {_listed(match.conflict)}. Keep one."
        if match.other_question:
            return (
                f"The id {code(row.id)} asks {question} in the samples, but {code(match.other_question)} in the file. "
                "Use the problems that were sampled. To join by id anyway, as for a translation, use a table with only "
                "ids and answers."
            )
        if not self._references.has_questions:
            question = f"the id {code(row.id)}, which asks {question}"
        return f"The file has no answer for {question}. Add one, or use the problems that were sampled."

    def _own_lines(self, prompt: str) -> str:
        """A prompt without the instructions and examples that another one starts with too."""
        other = min(self._prompts - {prompt}, default="")
        pairs = itertools.zip_longest(prompt.splitlines(), other.splitlines())
        own = itertools.dropwhile(lambda pair: pair[0] == pair[1], pairs)
        return "\n".join(line for line, _ in own if line) or prompt


def _reason(match: Match) -> str:
    if match.conflict:
        return "conflict"
    return "other question" if match.other_question else "absent"


def _listed(answers: Iterable[str]) -> str:
    return " and ".join(map(code, itertools.islice(answers, MAX_SHOWN)))


def with_references(rows: Iterable[Row], path: str | Path | None, counts: ReadCounts) -> Iterator[Row]:
    """The rows with the expected answers in a file, if there is one. Adds a note to `counts` at the end."""
    if path is None:
        yield from rows
        return
    with closing(ReferenceJoin(Path(path))) as join:
        yield from map(join, rows)
        join.finish(counts)


def placed_with_references(rows: Iterable[Placed], path: Path, counts: ReadCounts) -> Iterator[Placed]:
    """The same for rows with their places."""
    with closing(ReferenceJoin(path)) as join:
        yield from ((join(row), place) for row, place in rows)
        join.finish(counts)


def _problems(path: Path) -> Iterator[Problem]:
    """Any file of problems, or a table with only ids and answers."""
    from quorum.problems.read import QUESTIONS, read_problems  # slow to import

    lines = raw_records(path) if path.is_file() else ()
    records = (parse_object(raw, path, line, remedy="Correct the row.") for line, raw in lines)
    first = next(records, {})
    ids, answers = (column_named(NAMES[field], first) for field in ("id", "expected_answer"))
    if ids is None or answers is None or column_named(QUESTIONS, first):
        records.close()
        yield from (Problem(row.id, row.problem, _filled(row.expected_answer)) for row in read_problems([path]))
        return
    for record in itertools.chain([first], records):
        problem_id = _filled(record.get(ids))
        if problem_id is not None:
            yield Problem(problem_id, "", reference_answer(_filled(record.get(answers))))


def _filled(cell: object) -> str | None:
    """The text of a cell; None if it is blank."""
    value = as_text(cell)
    text = "" if value in (None, []) else str(value).strip()
    return None if text.casefold() in _BLANK else text
