"""Cross-validation by question, at several sizes of the training set."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from random import Random

from lab.studies.own_mistakes.questions import DATA, Question


@dataclass(frozen=True)
class Point:
    """A point of a learning curve: each fold is scored by a model that learned from so many of the others."""

    method: str
    num_training_folds: int
    num_folds: int

    @property
    def name(self) -> str:
        return f"{self.method}-{self.num_training_folds}-of-{self.num_folds}"

    @property
    def path(self) -> Path:
        """The records of the held-out logits."""
        return DATA / f"{self.name}.jsonl"

    def splits(self, mixed: Sequence[Question]) -> Iterator[tuple[list[Question], list[Question]]]:
        """The training questions and the held-out ones. Questions with the same wording are in the same fold."""
        wordings = sorted({question.wording for question in mixed})
        Random(0).shuffle(wordings)
        fold_of = {wording: number % self.num_folds for number, wording in enumerate(wordings)}
        for fold in range(self.num_folds):
            following = {(fold + step) % self.num_folds for step in range(1, self.num_training_folds + 1)}
            training = [question for question in mixed if fold_of[question.wording] in following]
            yield training, [question for question in mixed if fold_of[question.wording] == fold]


PROBES = (Point("probe", 1, 3), Point("probe", 2, 3), Point("probe", 9, 10))
ADAPTERS = (Point("adapter", 2, 3),)
