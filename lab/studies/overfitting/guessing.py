"""Pass@k of programs that are guessed without reading the problem. Needs no model.

    python -m lab.studies.overfitting.guessing

A guess draws three of the problem's numbers, and joins them by two random operations.
"""

import math
import re
from itertools import permutations, product
from operator import add, mul, sub
from pathlib import Path
from statistics import fmean
from tempfile import TemporaryDirectory

from lab.studies.overfitting.record import RECIPE, with_several_steps
from quorum.config import load_recipe
from quorum.generator.self_sampling.recipe import SelfSamplingRecipe
from quorum.problems import read_problems


def chance(problem: str, expected: float) -> float:
    """The probability that one guess is right; 0 for a problem with fewer than three numbers in digits."""
    numbers = map(float, re.findall(r"\d+(?:\.\d+)?", problem))
    grades = [
        math.isclose(second(first(a, b), c), expected)
        for a, b, c in permutations(numbers, 3)
        for first, second in product((add, sub, mul, _divide), repeat=2)
    ]
    return fmean(grades) if grades else 0.0


def _divide(a: float, b: float) -> float:
    return a / b if b else math.nan


def main() -> None:
    with TemporaryDirectory() as folder:
        section = with_several_steps(load_recipe(SelfSamplingRecipe, RECIPE, []), Path(folder)).evaluation
        assert section is not None
        chances = [chance(row.problem, float(row.expected_answer or "nan")) for row in read_problems([section.path])]
    for k in (1, section.num_samples):
        print(f"Pass@{k} on {len(chances)} problems: {fmean(1 - (1 - p) ** k for p in chances):.1%}")


if __name__ == "__main__":
    main()
