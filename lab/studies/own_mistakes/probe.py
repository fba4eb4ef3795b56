"""Record the held-out logits of Quorum's probe. It needs the values that `read.py` has cached.

python -m lab.studies.own_mistakes.probe
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from lab.studies.own_mistakes.folds import PROBES
from lab.studies.own_mistakes.questions import Question, Solution, solutions_of
from lab.studies.own_mistakes.read import cached_questions
from lab.studies.served.records import Records, values_file
from quorum.evaluator.probe.train import fit_probe, main_directions


def _values(solutions: Sequence[Solution]) -> NDArray[np.float32]:
    return np.stack([np.load(values_file(solution.key)).ravel() for solution in solutions]).astype(np.float32)


def held_out_logits(training: Sequence[Question], held_out: Sequence[Question]) -> dict[Solution, float]:
    correct_M = np.array([solution.is_right for solution in solutions_of(training)])
    group_M = np.array([number for number, question in enumerate(training) for _ in question.solutions])
    probe = fit_probe(main_directions(_values(solutions_of(training))), correct_M, group_M)
    logits = _values(solutions_of(held_out)) @ probe.weights_D + probe.bias
    return dict(zip(solutions_of(held_out), logits.tolist(), strict=True))


def main() -> None:
    mixed = cached_questions()
    for point in PROBES:
        point.path.unlink(missing_ok=True)
        records = Records(point.path)
        for training, held_out in point.splits(mixed):
            for solution, logit in held_out_logits(training, held_out).items():
                records.add(solution.key, logit=round(logit, 4))


if __name__ == "__main__":
    main()
