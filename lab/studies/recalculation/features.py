"""Whether rerankers gain as much if `quorum.arithmetic` reads their calculations. Each reader gets its own prior.

python -m lab.studies.recalculation.features
"""

import time
from functools import cached_property
from unittest.mock import patch

import numpy as np

from lab.studies.priors import learn_priors
from lab.studies.sample_sets import WORD_PROBLEMS, graded_set, title, without
from quorum.arithmetic import other_meanings
from quorum.arithmetic.claims import read_claims
from quorum.arithmetic.expressions import is_single, operands
from quorum.arithmetic.other_meanings import MEANINGS
from quorum.reranking.display.numbers import points
from quorum.reranking.display.tables import Table
from quorum.reranking.learned import priors, samples
from quorum.reranking.learned.arithmetic.calculations import Calculation
from quorum.reranking.learned.cross_validation import CrossValidation
from quorum.reranking.learned.dataset import Dataset
from quorum.reranking.learned.reading import ParsedSolution, answer_value
from quorum.reranking.recalculation import recalculated
from quorum.types import Candidate


class WithClaims(ParsedSolution):
    """The claims of the current reader, carried to the answer as rerankers do it."""

    @cached_property
    def steps(self) -> list[Calculation]:
        found, text = [], self.text.strip()
        for equation, is_right, _ in read_claims(text, self.question.text).claims:
            if not is_single(equation.left.expression):
                left, right = (tuple(float(n.value) for n in operands(side.expression)) for side in equation[:2])
                written, result = text[equation.start : equation.left.tokens[-1].end], float(equation.right.value)
                found.append(Calculation(left, result, is_right, equation.start, equation.end, written, right))
        return found


class WithGate(WithClaims):
    """Only recalculation corrects an answer."""

    @cached_property
    def corrected(self) -> float | None:
        return answer_value(recalculated(Candidate(0, self.answer, generation=self.text), self.question.text).answer)


READERS = {
    "frozen": (ParsedSolution, MEANINGS),
    "current": (WithClaims, MEANINGS),
    "current, with the gate": (WithGate, MEANINGS),
    "current, without other meanings": (WithClaims, {"not read whole": MEANINGS["not read whole"]}),
}


def gains(sets: list[Dataset]) -> list[float]:
    learned = learn_priors({priors.WORD_PROBLEMS: sets})
    with patch.dict(priors.shipped(), {part: priors.shipped()[part] | learned[part] for part in learned}):
        return [float(np.subtract(*CrossValidation(data).outcomes)[: len(data.problems)].mean()) for data in sets]


if __name__ == "__main__":
    graded, rows = [without(graded_set(name), "model") for name in WORD_PROBLEMS], []
    for name, (reader, meanings) in READERS.items():
        start = time.process_time()
        with patch.object(samples, "ParsedSolution", reader), patch.object(other_meanings, "MEANINGS", meanings):
            found = gains(list(map(Dataset, graded)))
        cells = dict(zip(map(title, WORD_PROBLEMS), map(points, found), strict=True))
        seconds = f"{time.process_time() - start:.0f}"
        rows.append({"reader": name} | cells | {"mean": points(float(np.mean(found))), "seconds": seconds})
    print(Table.of(rows))
