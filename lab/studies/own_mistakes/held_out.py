"""The shipped verifier and the untrained model on the test sets. Only a verdict that is not recorded needs the model.

Shapes: Q questions.
"""

from collections.abc import Iterator
from pathlib import Path

import numpy as np

from lab.studies.own_mistakes.curve import auroc_gain, aurocs, recorded, shipped_score, with_checks
from lab.studies.own_mistakes.questions import Question, graded_solutions, mixed_question, solutions_of
from lab.studies.served.held_out import is_recorded, samples_as_typed
from lab.studies.served.record import SETS, problems, recorded_models
from lab.studies.served.records import DATA, RecordedVerdicts
from quorum.models.prompts import LABELS
from quorum.reranking.display.tables import Table


def _mixed_questions(folder: Path) -> Iterator[tuple[str, Question]]:
    """The questions with a right and a wrong solution, each with the title of its set."""
    generator, _ = recorded_models(folder)
    for name, title in SETS.items():
        for row in problems(name):
            if question := mixed_question(row, graded_solutions(row, samples_as_typed(row, generator))):
                yield title, question


def table(folder: Path = DATA) -> Table | None:
    if not is_recorded(folder):
        return None
    titles, mixed = zip(*_mixed_questions(folder), strict=True)
    verifier = RecordedVerdicts(folder / "verdicts.jsonl")
    verdicts = {solution.key: verifier.record(*solution.chat, LABELS) for solution in solutions_of(mixed)}
    shipped_Q = aurocs(mixed, shipped_score(verdicts))
    untrained_Q = aurocs(mixed, with_checks(mixed, recorded(verdicts, "untrained")))

    parts = {title: np.array(titles) == title for title in titles} | {"all": np.full(len(mixed), True)}
    return Table.of(
        {
            "questions": f"{title}, {is_in_Q.sum()}",
            "untrained": f"{untrained_Q[is_in_Q].mean():.3f}",
            "shipped": f"{shipped_Q[is_in_Q].mean():.3f}",
            "gain": auroc_gain((shipped_Q - untrained_Q)[is_in_Q]),
        }
        for title, is_in_Q in parts.items()
    )
