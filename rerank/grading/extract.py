"""Read the answers of many rows, in worker processes if they are many."""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache, partial
from typing import Any, NamedTuple

from quorum.answers import Reading
from quorum.answers.policy import Policy
from quorum.errors import InputError
from quorum.programs.solutions import read_solution, with_language
from quorum.reranking.candidates import given_reading
from quorum.runs.pool import Pool
from quorum.samples.fields.parse import shown
from quorum.samples.rows import ReadOptions, Row

ALONE_S = 0.25  # shorter jobs finish before worker processes would have started
ROWS_PER_TASK = 1024
CHARS_PER_TASK = 2_000_000
END_OF_REASONING = 2_000  # characters, which decide what a sample answers


class _Unread(NamedTuple):
    """A solution whose answer is not known yet: a text, or an arithmetic program to run."""

    text: str
    is_program: bool
    problem: str
    expected: str | None
    finish_reason: str | None
    reasoning: str


@dataclass(frozen=True, kw_only=True)
class GradingOptions(ReadOptions):
    """How to read rows that will be graded. Readings of a file are then tried out as they would be graded.

    Attributes:
        has_own_rules: whether the user chose conventions, a judge or a way to extract answers.
    """

    has_own_rules: bool = False

    @classmethod
    def of(
        cls,
        options: ReadOptions,
        *,
        policy: Policy,
        judge: str | None,
        last_number: bool,
        re_extract: bool,
        has_references: bool = False,
    ) -> "GradingOptions":
        has_own_rules = policy != Policy() or bool(judge) or re_extract or not last_number
        own: dict[str, Any] = {"need_answers": not has_references, "has_own_rules": has_own_rules}
        return cls(**vars(options) | own)

    @property
    def grades_as_tried(self) -> bool:
        return not self.has_own_rules

    def read_solution(self, row: Row) -> Reading:
        if (row.model_extra or {}).get("language") == "python":
            return given_reading(row)
        return _tried(_solution(with_language(row)))


@lru_cache(maxsize=512)  # several readings of a file have the same solutions
def _tried(solution: _Unread) -> Reading:
    return _read([solution], policy=Policy(), last_number=True)[0] or Reading(None)


def with_readings(
    rows: Iterable[Row], *, pool: Pool, policy: Policy, last_number: bool, re_extract: bool
) -> Iterator[tuple[Row, Reading]]:
    """Pair each row with its predicted answer, or with what its text answers.

    Raises:
        InputError: a row has Python code that has not been run.
    """
    waiting: deque[list[Row]] = deque()

    def solutions() -> Iterator[list[_Unread | None]]:
        for chunk in _chunks(rows):
            waiting.append(chunk)
            yield [_solution(row) if re_extract or not row.is_extracted else None for row in chunk]

    for readings in pool.map(partial(_read, policy=policy, last_number=last_number), solutions(), alone_s=ALONE_S):
        for row, reading in zip(waiting.popleft(), readings, strict=True):
            yield row, reading or given_reading(row)


def reasoning_of(row: Row) -> str:
    """What the model thought, if the row keeps that apart from the solution."""
    reasoning = (row.model_extra or {}).get("reasoning")
    return reasoning if isinstance(reasoning, str) else ""


def _read(solutions: Sequence[_Unread | None], *, policy: Policy, last_number: bool) -> list[Reading | None]:
    return [
        None
        if solution is None
        else read_solution(
            solution.text,
            "programs" if solution.is_program else "words",
            problem=solution.problem or None,
            expected=solution.expected,
            finish_reason=solution.finish_reason,
            reasoning=solution.reasoning,
            last_number=last_number,
            policy=policy,
            as_written=True,
        )
        for solution in solutions
    ]


def _chunks(rows: Iterable[Row]) -> Iterator[list[Row]]:
    """Lists of rows that take little memory, however long their texts are."""
    chunk, num_chars = list[Row](), 0
    for row in rows:
        chunk.append(row)
        num_chars += len(row.generation) + len(reasoning_of(row))
        if len(chunk) == ROWS_PER_TASK or num_chars > CHARS_PER_TASK:
            yield chunk
            chunk, num_chars = [], 0
    if chunk:
        yield chunk


def _solution(row: Row) -> _Unread:
    """The text to extract from, or the program to run.

    Arithmetic programs run in the restricted interpreter, which is always safe. Other Python code only runs on request.
    """
    language = (row.model_extra or {}).get("language")
    if language == "python":
        remedy = (
            "Leave out --re-extract."
            if row.is_extracted
            else "Run its unit tests first: quorum grade FILE --tests PROBLEMS -o graded.jsonl. If it only computes "
            'a variable `answer`, use `language`: "arithmetic" instead.'
        )
        raise InputError(
            f'sample {row.sample} of problem {shown(row.id)} is Python code (`language`: "python"), which has no '
            f"answer in its text. {remedy}"
        )
    reasoning = reasoning_of(row)[-END_OF_REASONING:]
    return _Unread(
        row.generation, language == "arithmetic", row.problem, row.expected_answer, row.finish_reason, reasoning
    )
