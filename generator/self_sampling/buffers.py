"""The solutions that the model learns from, collected from its own samples, and the file that stores them.

Source: arXiv:2205.14318, ICLR 2023 version, algorithms 1 and 3, section 3.3.2, and the authors' code
(microsoft/TraceCodegen, `gpt_stmt_partial_mml_model.py`). docs/architecture.md lists the differences.
"""

import hashlib
import json
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, Literal, get_args

from quorum.errors import RowError
from quorum.generator.self_sampling.recipe import Kind
from quorum.generator.self_sampling.solution import (
    EMPTY,
    CheckedSample,
    SolutionSteps,
    StepKey,
    TrainingProblem,
    check_samples,
)
from quorum.samples import read_rows
from quorum.samples.fields.parse import parse_object
from quorum.samples.formats.sources import raw_records
from quorum.samples.write import atomic_file, write_lines

StepKeys = tuple[StepKey, ...]
Outcome = Literal["new_correct", "known_correct", "new_partial", "known_partial", "longer", "wrong", "failed"]
OUTCOMES: tuple[Outcome, ...] = get_args(Outcome)


class Buffer:
    """Fully and partially correct solutions, with the prefixes that lead to each of their states.

    Args:
        reference: the first fully correct solution. Others may not have more lines.
        is_correct: whether a prefix by itself gives the expected answer.
        with_partial: whether to collect partially correct solutions.
    """

    def __init__(
        self, reference: SolutionSteps, *, is_correct: Callable[[str], bool], with_partial: bool = True
    ) -> None:
        self.reference = reference
        self.correct: list[SolutionSteps] = []
        self.partial: list[SolutionSteps] = []
        self._is_correct = is_correct
        self._with_partial = with_partial
        self._prefixes: dict[int, dict[StepKeys, int]] = {}  # state -> prefixes with their number of lines
        self.save(reference, is_correct=True)

    @property
    def solutions(self) -> list[SolutionSteps]:
        """Everything to learn, the reference first."""
        return [*self.correct, *self.partial]

    @property
    def beginnings(self) -> list[SolutionSteps]:
        """The solutions that a new sample may continue: the empty one and all partially correct ones (Alg. 2)."""
        return [EMPTY, *self.partial]

    @property
    def states(self) -> dict[int, set[StepKeys]]:
        """The prefixes, as the keys of their steps, that lead to each state."""
        return {state: set(prefixes) for state, prefixes in self._prefixes.items()}

    def add(self, sample: CheckedSample) -> Outcome:
        """Save a sample up to its first answer if that is correct, or else its longest prefix with a known state.

        A prefix never includes an answer, which would teach the model to stop at a wrong one. The state after a
        correct answer never counts as known: `t0=6+5` for `answer=6+5` would teach it to run past the answer.

        Duplicates are not saved: solutions with a known syntax tree, with more lines than the reference (for prefixes:
        than the shortest known one with the same state), and prefixes of known solutions.
        """
        solution, is_correct = sample.solution, sample.is_correct
        if solution.answer_step is not None:
            solution = solution.prefix(solution.answer_step + 1)
            if solution != sample.solution or sample.answer is None:  # it went on, or failed afterwards
                is_correct = self._is_correct(solution.text)
        if is_correct:
            return self._add_correct(solution)
        outcome = self._add_partial(solution) if self._with_partial else None
        return outcome or ("failed" if sample.answer is None else "wrong")

    def save(self, solution: SolutionSteps, *, is_correct: bool) -> None:
        """Save a solution without checks, and drop the partially correct solutions that it continues."""
        self.partial = [known for known in self.partial if not known.begins(solution)]
        (self.correct if is_correct else self.partial).append(solution)
        for i, state in enumerate(solution.intermediate_states, 1):
            prefix = solution.prefix(i)
            self._prefixes.setdefault(state, {})[prefix.keys] = prefix.num_lines

    def _add_correct(self, solution: SolutionSteps) -> Outcome:
        if any(solution.keys == known.keys for known in self.correct):
            return "known_correct"
        if solution.num_lines > self.reference.num_lines:
            return "longer"
        self.save(solution, is_correct=True)
        return "new_correct"

    def _add_partial(self, solution: SolutionSteps) -> Outcome | None:
        """Save the longest prefix that reaches a known state without extra lines; None if no state is known."""
        outcome: Outcome | None = None
        for num_steps, state in reversed(list(enumerate(solution.intermediate_states, 1))):
            if known := self._prefixes.get(state):
                prefix = solution.prefix(num_steps)
                if prefix.keys in known:
                    return "known_partial"
                if prefix.num_lines <= min(known.values()):
                    self.save(prefix, is_correct=False)
                    return "new_partial"
                outcome = "longer"
        return outcome


class Buffers:
    """One buffer per problem, and how many samples had each outcome.

    Args:
        problems: the problems, with unique ids.
        with_partial: whether to collect partially correct solutions.
    """

    def __init__(self, problems: Sequence[TrainingProblem], *, kind: Kind, with_partial: bool) -> None:
        self._kind: Kind = kind
        self._with_partial = with_partial
        self._problems = {problem.id: problem for problem in problems}
        self._buffers = {problem.id: self._new_buffer(problem) for problem in problems}
        self._outcomes: dict[str, Counter[Outcome]] = {problem.id: Counter() for problem in problems}

    def __getitem__(self, problem_id: str) -> Buffer:
        return self._buffers[problem_id]

    def __len__(self) -> int:
        return len(self._buffers)

    @property
    def num_correct(self) -> int:
        """Number of fully correct solutions, including the references."""
        return sum(len(buffer.correct) for buffer in self._buffers.values())

    @property
    def num_partial(self) -> int:
        """Number of partially correct solutions, without the empty ones."""
        return sum(len(buffer.partial) for buffer in self._buffers.values())

    @property
    def outcomes(self) -> dict[Outcome, int]:
        """How many samples had each outcome so far."""
        return {name: sum(counts[name] for counts in self._outcomes.values()) for name in OUTCOMES}

    def add(self, texts: Iterable[tuple[str, str]]) -> list[Outcome]:
        """Add samples, given as (problem id, text), in order."""
        texts = list(texts)
        samples = self._checked([text for _, text in texts], [self._problems[problem_id] for problem_id, _ in texts])
        outcomes = []
        for (problem_id, _), sample in zip(texts, samples, strict=True):
            outcomes.append(self._buffers[problem_id].add(sample))
            self._outcomes[problem_id][outcomes[-1]] += 1
        return outcomes

    def add_file(self, path: Path) -> int:
        """Add the solutions in an earlier run's buffers, TraceCodegen's buffers or any sample file.

        All solutions are checked again. Rows of other problems are ignored. A partially correct solution may only be
        recognized through a later one, so the rows are added repeatedly until nothing new is found.

        Returns:
            The number of new solutions.

        Raises:
            InputError: the file cannot be read.
        """
        texts = [(row.id, row.generation) for row in read_rows([path]) if row.id in self._problems]
        before = self.num_correct + self.num_partial
        while {"new_correct", "new_partial"} & set(self.add(texts)):
            pass
        self._outcomes = {problem_id: Counter() for problem_id in self._problems}  # these are not this run's samples
        return self.num_correct + self.num_partial - before

    def write(self, path: Path) -> None:
        """Write one JSON object per problem, with TraceCodegen's field names.

        The reference comes first among the correct solutions, and the empty solution among the partially correct ones.
        """
        with atomic_file(path) as file:
            write_lines((json.dumps(record, ensure_ascii=False) for record in self._records()), file)

    def read(self, paths: Iterable[Path]) -> None:
        """Replace the buffers with what `write` stored. Problems of other processes are ignored.

        Raises:
            RowError: a solution no longer gives the expected answer.
        """
        for path in paths:
            for line, raw in raw_records(path):
                record = parse_object(raw, path, line)
                problem = self._problems.get(record["task_id"])
                if problem is None:
                    continue
                buffer = self._new_buffer(problem)
                _, *correct = record["saved_fcp_programs"]  # the first one is the reference
                _, *partial = record["saved_pcp_programs"]  # the first one is empty
                texts = [*correct, *partial]
                for number, sample in enumerate(self._checked(texts, [problem] * len(texts))):
                    is_correct = number < len(correct)
                    if is_correct and not sample.is_correct:
                        raise RowError(
                            path, line, "a saved solution is no longer correct. Use --overwrite to start again."
                        )
                    buffer.save(sample.solution, is_correct=is_correct)
                self._buffers[problem.id] = buffer
                self._outcomes[problem.id] = Counter(record["outcomes"])

    def _checked(self, texts: Sequence[str], problems: Sequence[TrainingProblem]) -> list[CheckedSample]:
        expected = [problem.expected for problem in problems]
        return check_samples(texts, expected, self._kind, problems=[problem.text for problem in problems])

    def _new_buffer(self, problem: TrainingProblem) -> Buffer:
        def is_correct(text: str) -> bool:
            return self._checked([text], [problem])[0].is_correct

        return Buffer(problem.reference, is_correct=is_correct, with_partial=self._with_partial)

    def _records(self) -> Iterator[dict[str, Any]]:
        for problem_id, problem in self._problems.items():
            buffer = self._buffers[problem_id]
            yield {
                "task_id": problem_id,
                "metadata": {"task_id": problem_id, "text": problem.text, "answer": problem.expected},
                "saved_fcp_programs": [solution.text for solution in buffer.correct],
                "saved_pcp_programs": [solution.text for solution in buffer.beginnings],
                "outcomes": {name: self._outcomes[problem_id][name] for name in OUTCOMES},
            }


def owner(problem_id: str, num_ranks: int) -> int:
    """The rank of the process that samples a problem and keeps its buffer."""
    return int.from_bytes(hashlib.blake2b(problem_id.encode(), digest_size=8).digest()) % num_ranks


def merge_files(paths: Iterable[Path], output: Path, *, order: Sequence[str]) -> None:
    """Merge the files of all processes into one, in this order of problem ids."""
    records = {
        record["task_id"]: record
        for path in paths
        for line, raw in raw_records(path)
        if (record := parse_object(raw, path, line))
    }
    with atomic_file(output) as file:
        write_lines((json.dumps(records[key], ensure_ascii=False) for key in order if key in records), file)
