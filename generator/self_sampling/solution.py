"""The training problems and their solutions: splitting them into steps, checking them, recognizing duplicates.

A program is run, and each top-level statement is a step. A solution in words has one step per line, and its answer is
extracted.
"""

import ast
import itertools
import re
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

from quorum.answers import extract_answer, is_correct
from quorum.answers.extract import without_thinking
from quorum.answers.reading import read_sample
from quorum.errors import InputError
from quorum.generator.self_sampling.recipe import REFERENCES, Kind, SelfSamplingRecipe
from quorum.models.prompts import SolutionPrompt
from quorum.problems import HeldOut, check_apart, read_problems
from quorum.programs import execute_many, split
from quorum.programs.source import parse
from quorum.programs.testing import answer_for

_SPACE = re.compile(r"\s+")
_PUNCTUATION = " .,;:"
_NEXT_LINE = re.compile(r"\n(?=.*\S)")  # blank lines stay with the line before them
_ANSWER_MARKUP = re.compile(r"(?:\W|boxed|the|final|answer|is|end\{\w+\*?\})*+", re.IGNORECASE)


class StepKey(NamedTuple):
    """Equal for equivalent steps; see `program_key` and `words_key`."""

    text: str
    num_lines: int


@dataclass(frozen=True)
class SolutionSteps:
    """A complete solution or a prefix of one.

    Attributes:
        steps: the text of each step. In programs, blank lines and comments between steps are left out.
        keys: the key of each step.
        states: for programs, the state after each step (`quorum.programs.execution`): a number that identifies the
            multiset of all variables' values, to nine significant digits.
        answer_step: the index of the step that completes the first answer; None if there is none.
    """

    steps: tuple[str, ...]
    keys: tuple[StepKey, ...]
    states: tuple[int, ...] = ()
    answer_step: int | None = None

    @property
    def text(self) -> str:
        return "\n".join(self.steps)

    @property
    def num_lines(self) -> int:
        """Number of lines. A block is one step with several lines."""
        return sum(key.num_lines for key in self.keys)

    @property
    def intermediate_states(self) -> tuple[int, ...]:
        """The states before the first answer. Only these can make a prefix partially correct."""
        return self.states[: self.answer_step]

    def prefix(self, num_steps: int) -> "SolutionSteps":
        answer_step = self.answer_step if self.answer_step in range(num_steps) else None
        return SolutionSteps(self.steps[:num_steps], self.keys[:num_steps], self.states[:num_steps], answer_step)

    def begins(self, other: "SolutionSteps") -> bool:
        """Whether this is a prefix of the other solution or equal to it."""
        return self.keys == other.keys[: len(self.keys)]


EMPTY = SolutionSteps((), ())


@dataclass(frozen=True)
class CheckedSample:
    """A sampled solution with its result.

    Attributes:
        solution: the steps that ran, which are all of them unless the program failed.
        answer: None if there is none.
    """

    solution: SolutionSteps
    answer: str | None
    is_correct: bool


def check_samples(
    texts: Sequence[str], expected: Sequence[str], kind: Kind, *, problems: Sequence[str] = ()
) -> list[CheckedSample]:
    """Run or read solutions and grade each against its expected answer.

    Programs run in a worker process.

    Args:
        problems: the problem of each solution; only needed for solutions in words.
    """
    if kind == "words":
        return [_check_words(*sample) for sample in zip(texts, expected, problems, strict=True)]
    checked = []
    for text, execution, wanted in zip(texts, execute_many(texts, workers=1), expected, strict=True):
        steps = tuple(split(text)[: len(execution.states)])
        answer_step = next((i for i, step in enumerate(steps) if _may_assign_answer(step)), None)
        solution = SolutionSteps(steps, tuple(map(program_key, steps)), execution.states[: len(steps)], answer_step)
        answer = answer_for(execution, wanted)
        checked.append(CheckedSample(solution, answer, answer == wanted))
    return checked


@lru_cache(maxsize=50_000)
def program_key(step: str) -> StepKey:
    """The step's syntax tree as text, so that whitespace, comments and unnecessary brackets make no difference.

    `t0 = n0*2` and `t0=(n0 * 2)  # twice` are the same; `t0=2*n0` and `t0=n0*2.0` are different.

    Args:
        step: a step that has run and is therefore within all limits.
    """
    statements = parse(step)
    num_lines = sum(isinstance(node, ast.stmt) for statement in statements for node in ast.walk(statement))
    return StepKey(" ".join(map(ast.dump, statements)), num_lines)


@lru_cache(maxsize=50_000)
def _may_assign_answer(step: str) -> bool:
    """Whether a step has an assignment to `answer`, other than to a function's own variable of that name."""
    statements = [statement for statement in parse(step) if not isinstance(statement, ast.FunctionDef)]
    names = (node for statement in statements for node in ast.walk(statement) if isinstance(node, ast.Name))
    return any(name.id == "answer" and isinstance(name.ctx, ast.Store) for name in names)


def words_key(step: str) -> StepKey:
    """The step in lower case, with normalized whitespace and without punctuation at the ends."""
    return StepKey(_SPACE.sub(" ", step).strip(_PUNCTUATION).casefold(), 1)


def _check_words(text: str, expected: str, problem: str) -> CheckedSample:
    steps = tuple(step for step in _NEXT_LINE.split(text) if step.strip())
    answer = extract_answer(text)
    solution = SolutionSteps(steps, tuple(map(words_key, steps)), answer_step=_first_marked_answer(steps))
    return CheckedSample(solution, answer, is_correct(answer, problem=problem, expected=expected))


def _first_marked_answer(steps: Sequence[str]) -> int | None:
    """The last line of the first marked answer. Lines that only close its formula or repeat it belong to it."""

    def answer_at(last: int) -> str | None:
        solution = without_thinking("\n".join(steps[: last + 1]))
        return read_sample(solution + "\n", finish_reason="length").answer

    last = bisect_left(range(len(steps)), True, key=lambda i: answer_at(i) is not None)
    if (answer := answer_at(last)) is None:
        return None
    while last + 1 < len(steps) and _ANSWER_MARKUP.fullmatch(steps[last + 1].replace(answer.lstrip("\\$"), "", 1)):
        last += 1
    return last


@dataclass(frozen=True)
class TrainingProblem:
    """A problem with its answer and a correct solution.

    Attributes:
        prompt: the text that the model continues with a solution.
    """

    id: str
    text: str
    prompt: str
    expected: str
    reference: SolutionSteps


def load_training_problems(
    recipe: SelfSamplingRecipe, prompt: SolutionPrompt, *, held_out: Sequence[HeldOut]
) -> list[TrainingProblem]:
    """Read the problems. Rows whose reference solution does not give the expected answer are left out.

    Args:
        prompt: the one that the model knows.
        held_out: evaluation and test problems, which must not be trained on.

    Raises:
        InputError: the file cannot be read, contains a held-out problem, or has nothing to train on.
    """
    path, name = recipe.data.path, REFERENCES[recipe.solutions]
    rows = list(itertools.islice(read_problems([path]), recipe.data.limit))
    check_apart([(row.id, row.problem) for row in rows], held_out, name=str(path))
    complete = [
        (row, reference, row.expected_answer)
        for row in rows
        if (reference := getattr(row, name)) and row.expected_answer is not None
    ]
    references, expected = [reference for _, reference, _ in complete], [answer for _, _, answer in complete]
    checked = check_samples(references, expected, recipe.solutions, problems=[row.problem for row, _, _ in complete])
    problems = [
        TrainingProblem(row.id, row.problem, prompt.request(row.problem, ()).prompt, answer, sample.solution)
        for (row, _, answer), sample in zip(complete, checked, strict=True)
        if sample.is_correct
    ]
    if not problems:
        has_words = recipe.solutions == "programs" and any(row.solution for row in rows)
        remedy = "To learn the solutions in words, set `solutions: words`." if has_words else "Check these columns."
        raise InputError(
            f"{path}: none of the {len(rows):,} rows has an `expected_answer` and a `{name}` that gives this answer. "
            f"{remedy}"
        )
    return problems
