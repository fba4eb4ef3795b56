"""The recorded questions for which the local model has written right and wrong solutions, after recalculation."""

import json
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from random import Random
from typing import NamedTuple

from lab.studies import questions as development
from lab.studies.local_verifier.record import recorded_rows
from lab.studies.local_verifier.training_set import NUM_OWN_ROWS
from lab.studies.recalculation.problems import SETS
from lab.studies.recalculation.record import recorded
from lab.studies.served.comparison import as_written, is_right
from lab.studies.served.records import Record, key_of
from quorum.answers.extract import without_thinking
from quorum.evaluator.local import verdict_message, verdict_reply
from quorum.evaluator.shown_work import without_remarks
from quorum.problems import ProblemRow
from quorum.reranking.recalculation import recalculated

DATA = Path(__file__).with_name("data")
_NUMBER = re.compile(r"\d+(?:[.,]\d+)*")


class Solution(NamedTuple):
    """A solution as the verifier reads it: corrected, and without remarks."""

    problem: str
    text: str
    is_right: bool

    @property
    def chat(self) -> tuple[str, str]:
        return verdict_message(self.problem), verdict_reply(self.text)

    @property
    def key(self) -> str:
        return key_of(*self.chat)


@dataclass(frozen=True)
class Question:
    """Distinct solutions of one style, in random order. Short and long ones are never compared with each other."""

    row: ProblemRow
    is_short: bool
    right: tuple[Solution, ...]
    wrong: tuple[Solution, ...]

    @property
    def solutions(self) -> tuple[Solution, ...]:
        return self.right + self.wrong

    @property
    def wording(self) -> str:
        """The same for questions that differ only in their numbers."""
        return " ".join(_NUMBER.sub("", self.row.problem).split())


def _recorded() -> Iterator[tuple[ProblemRow, bool, Record]]:
    """Each sample's question, whether it was asked to be short, and its record."""
    rows = {row.id: row for name in development.TEST_SETS for row in development.problems(name)}
    for name in development.TEST_SETS:
        for race in _lines(development.DATA / "words" / f"{name}.jsonl"):
            yield from ((rows[race["id"]], False, sample) for sample in race["samples"])
    for sample in _lines(DATA / "short.jsonl"):
        yield rows[sample["id"]], True, sample

    unseen = recorded_rows("gsm8k-train")[NUM_OWN_ROWS:]  # the shipped adapter learned from the others
    earlier = [*unseen, *recorded_rows("gsm8k-test"), *recorded_rows("math-test")]
    for row in earlier + [row for name in SETS for row in recorded(name)]:
        question = ProblemRow(id=row.id, problem=row.problem, expected_answer=row.expected_answer)
        yield question, False, {"text": row.generation, "num_tokens": row.num_generated_tokens}


def _lines(path: Path) -> list[Record]:
    return [json.loads(line) for line in path.read_bytes().splitlines()]


def graded_solutions(row: ProblemRow, records: list[Record]) -> list[Solution]:
    """The distinct solutions that vote. A sample without an answer needs no score."""
    solutions = {}
    for written in as_written(row, records):
        sample = recalculated(written, row.problem)
        if sample.answer is not None:
            text = without_remarks(without_thinking(sample.generation), row.problem).lstrip()
            solutions[text] = Solution(row.problem, text, is_right(row, sample.answer))
    return Random(row.problem).sample(list(solutions.values()), len(solutions))


def mixed_question(row: ProblemRow, solutions: Sequence[Solution], *, is_short: bool = False) -> Question | None:
    """None unless there is a right and a wrong solution to compare."""
    right = tuple(solution for solution in solutions if solution.is_right)
    wrong = tuple(solution for solution in solutions if not solution.is_right)
    return Question(row, is_short, right, wrong) if right and wrong else None


@cache
def questions() -> tuple[Question, ...]:
    rows, records = {}, defaultdict(list)
    for row, is_short, record in _recorded():
        rows[row.problem] = row
        records[row.problem, is_short].append(record)

    mixed = (
        mixed_question(rows[problem], graded_solutions(rows[problem], own), is_short=is_short)
        for (problem, is_short), own in records.items()
    )
    return tuple(filter(None, mixed))


def questions_with(is_wanted: Callable[[Solution], bool]) -> list[Question]:
    """The questions with only the wanted solutions, if those still include a right and a wrong one."""
    parts = (
        mixed_question(question.row, list(filter(is_wanted, question.solutions)), is_short=question.is_short)
        for question in questions()
    )
    return list(filter(None, parts))


def solutions_of(mixed: Iterable[Question]) -> list[Solution]:
    return [solution for question in mixed for solution in question.solutions]
