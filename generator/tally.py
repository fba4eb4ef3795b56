"""Counts of the rows in a file of samples."""

from dataclasses import dataclass, field

from quorum.samples import Row

MANY_REPEATS = 8  # fewer may be chance


@dataclass(slots=True)
class SampleTally:
    """Counts of sampled rows, greedy samples included.

    Attributes:
        failed: rows that the engine could not sample.
        unanswered: rows without an answer, including failed ones. Code has none until its tests have run.
        graded: rows with an expected answer.
        correct: rows whose answer equals the expected one.
        prompts: the different prompts in the rows.
        repeats, changes: rows whose text is that of the problem's previous row, and those with another one.
    """

    problems: int = 0
    rows: int = 0
    failed: int = 0
    unanswered: int = 0
    graded: int = 0
    correct: int = 0
    prompts: set[str] = field(default_factory=set, compare=False)
    repeats: int = field(default=0, compare=False)
    changes: int = field(default=0, compare=False)
    _previous: Row | None = field(default=None, compare=False, repr=False)

    @property
    def are_copies(self) -> bool:
        """Whether all samples of each problem are the same, as from a server that ignores the temperature."""
        return self.repeats >= MANY_REPEATS and not self.changes

    def add(self, row: Row) -> None:
        self.problems += row.sample == 0
        self.rows += 1
        self.failed += row.finish_reason == "error"
        self.unanswered += row.is_extracted and row.predicted_answer is None
        self.graded += row.symbolic_correct is not None
        self.correct += row.symbolic_correct is True
        if row.finish_reason != "error":
            self.prompts.add(str((row.model_extra or {}).get("prompt")))
            if self._previous is not None and self._previous.id == row.id:
                is_repeat = self._previous.generation == row.generation
                self.repeats += is_repeat
                self.changes += not is_repeat
            self._previous = row
