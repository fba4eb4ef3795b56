"""Serve an evaluator of your own: python examples/own_evaluator.py [GENERATOR]"""

import re
import sys

import quorum


class WholeNumbers:
    name = "whole numbers"
    num_tokens = 0

    def score(self, problem: str, solutions: list[str]) -> list[float | None]:
        answers = [quorum.extract(solution) or "" for solution in solutions]
        counts = "how many" in problem.lower()
        return [0.1 if counts and not re.fullmatch(r"[\d,]+(\.0*)?", answer) else 0.9 for answer in answers]


if __name__ == "__main__":
    quorum.serve(generator=sys.argv[1] if sys.argv[1:] else "local", evaluator=WholeNumbers())
