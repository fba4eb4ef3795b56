"""Collect the rows of each problem in memory."""

import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache

from quorum.answers import Grade, Reading, grade
from quorum.errors import InputError
from quorum.reranking.candidates import greedy_sample, settled
from quorum.reranking.grading.excerpts import Excerpt, Excerpts
from quorum.reranking.grading.extract import reasoning_of
from quorum.reranking.grading.kept_texts import KeptTexts
from quorum.samples.fields.parse import shown
from quorum.samples.importers.base import text_id
from quorum.samples.rows import Row, as_candidate
from quorum.types import Candidate


@dataclass(slots=True)
class ProblemRows:
    """The content of one problem's rows. The keys of the mappings are sample indices.

    Attributes:
        id: the problem's id.
        text: the question; "" if no row has it.
        expected: the expected answer; None if no row has it.
        candidates: one per row.
        given_grades: `symbolic_correct`, of the rows that have it.
        unanswered: names for the texts of graded rows without an answer; equal texts have the same name.
        texts_answer: these names are the answers; see `let_texts_answer`.
        nan_scores: samples whose score is not a number.
        readings: what each row answers, and whether it was cut off.
        num_chars: the length of each solution with its reasoning.
        excerpts: for a reranker; see `Excerpts`.
        greedy: the greedy sample, if it does not vote; see `separate_greedy`.
    """

    id: str
    text: str = ""
    expected: str | None = None
    candidates: dict[int, Candidate] = field(default_factory=dict)
    given_grades: dict[int, bool] = field(default_factory=dict)
    unanswered: dict[int, str] = field(default_factory=dict)
    texts_answer: bool = False
    nan_scores: set[int] = field(default_factory=set)
    readings: dict[int, Reading] = field(default_factory=dict)
    num_chars: dict[int, int] = field(default_factory=dict)
    excerpts: dict[int, Excerpt] = field(default_factory=dict)
    greedy: int | None = None

    @property
    def can_be_graded(self) -> bool:
        return self.expected is not None or bool(self.given_grades)

    @property
    def order(self) -> list[int]:
        """The sample indices in order. A greedy sample that does not vote comes last."""
        return sorted(self.candidates, key=lambda sample: (sample == self.greedy, sample))

    @property
    def answers(self) -> tuple[str | None, ...]:
        return tuple(self.candidates[sample].answer for sample in self.order)


def settle_readings(problem: ProblemRows) -> None:
    """See `quorum.reranking.candidates.settled`."""
    if any(reading.is_cut_off or reading.doubt for reading in problem.readings.values()):
        problem.candidates = {c.sample: c for c in settled(problem.candidates.values(), problem.readings)}


def let_texts_answer(problem: ProblemRows) -> None:
    """Take whole texts as answers if one without an answer is graded as correct, such as a program or a proof."""
    if problem.expected is None and any(problem.given_grades[sample] for sample in problem.unanswered):
        problem.texts_answer = True
        for sample, name in problem.unanswered.items():
            problem.candidates[sample] = replace(problem.candidates[sample], answer=name)


def separate_greedy(problems: Sequence[ProblemRows]) -> int:
    """Exclude greedy samples from the vote if every problem has one; otherwise return how many problems do."""
    greedy = [greedy_sample(problem.candidates.values()) for problem in problems]
    do_vote = None in greedy
    for problem, sample in zip(problems, greedy, strict=True):
        problem.greedy = None if do_vote else sample
        for candidate in [c for c in problem.candidates.values() if c.is_greedy]:  # decided here, for any subset
            problem.candidates[candidate.sample] = replace(candidate, is_greedy=False)
    return len(greedy) - greedy.count(None) if do_vote else 0


class RowsByProblem:
    """Rows collected by problem id.

    Args:
        max_text_bytes: of solutions, which are shortened to fit. `sys.maxsize` keeps them whole, with their reasoning.
        max_excerpt_chars: see `Excerpts`.
    """

    def __init__(self, max_text_bytes: int, max_excerpt_chars: int = 0) -> None:
        self.num_rows = 0
        self._problems: dict[str, ProblemRows] = {}
        self._texts = None if max_text_bytes == sys.maxsize else KeptTexts(max_text_bytes)
        self._excerpts = Excerpts(max_excerpt_chars)
        self._shared: Callable[[Reading], Reading] = lru_cache(maxsize=8_192)(lambda reading: reading)  # saves memory

    @property
    def num_dropped_texts(self) -> int:
        return 0 if self._texts is None else self._texts.num_dropped

    def finish(self) -> list[ProblemRows]:
        """Hand over the problems, with the texts and excerpts that were kept."""
        for (problem_id, sample), text in () if self._texts is None else self._texts.take():
            candidates = self._problems[problem_id].candidates
            candidates[sample] = replace(candidates[sample], generation=text)
        for problem_id, excerpts in self._excerpts.by_problem.items():
            self._problems[problem_id].excerpts = excerpts
        problems, self._problems = list(self._problems.values()), {}
        return problems

    def add(self, row: Row, reading: Reading) -> None:
        """Add a row with what it answers.

        Raises:
            InputError: it contradicts another row of its problem, or has the same key.
        """
        self.num_rows += 1
        problem = self._problems.get(row.id) or self._problems.setdefault(row.id, ProblemRows(row.id))
        problem.text = _agreed(problem.text or None, row.problem.strip() or None, "texts", row, _read_alike) or ""
        problem.expected = _agreed(problem.expected, row.expected_answer, "expected answers", row, _are_equal)
        if row.sample in problem.candidates:
            raise InputError(
                f"sample {row.sample} of problem {shown(row.id)} appears twice. Number the samples of a problem "
                "0, 1, 2, ... across its files."
            )
        reading = self._shared(reading)
        self._add_solution(problem, row, reading.answer)
        problem.readings[row.sample] = reading
        if row.symbolic_correct is not None:
            problem.given_grades[row.sample] = row.symbolic_correct
            if problem.candidates[row.sample].answer is None and row.generation:
                problem.unanswered[row.sample] = f"text {text_id(row.generation)}"
        if row.has_nan_score:
            problem.nan_scores.add(row.sample)

    def _add_solution(self, problem: ProblemRows, row: Row, answer: str | None) -> None:
        reasoning = reasoning_of(row)
        if self._texts is None:
            candidate = as_candidate(row, answer, row.generation)
            candidate = replace(candidate, reasoning=reasoning) if reasoning else candidate
        else:
            candidate = as_candidate(row, answer, "")
            self._texts.add((problem.id, row.sample), row.generation or reasoning)
        problem.candidates[row.sample] = candidate
        problem.num_chars[row.sample] = len(reasoning) + len(row.generation)
        self._excerpts.add(row.id, row.sample, row.generation, reasoning)


def _are_equal(answer: str, other: str) -> bool:
    return grade(candidate=answer, expected=other) is Grade.EQUAL


def _read_alike(text: str, other: str) -> bool:
    """Whether two texts differ only in the kind of their spaces, or in how they encode accents."""
    return text_id(text) == text_id(other)


def _agreed(known: str | None, new: str | None, name: str, row: Row, same: Callable[[str, str], bool]) -> str | None:
    """The value of a field that any row of a problem may set. All rows that set it must agree."""
    if known is not None and new is not None and known != new and not same(known, new):
        raise InputError(
            f"problem {shown(row.id)} has two {name}: {shown(known)} and, at sample {row.sample}, {shown(new)}. Give "
            "different problems different ids."
        )
    return new if known is None else known
