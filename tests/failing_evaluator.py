"""An evaluator that behaves as the question's last word says. As a module, it serves that evaluator."""

import json
import math
import os
import sys
import threading
from decimal import Decimal

import numpy as np

import quorum
from quorum.answers import Policy

WORKING = {
    "list": list,
    "numpy": np.float32,
    "scalars": lambda scores: list(np.float16(scores)),
    "column": lambda scores: np.float32(scores)[:, None],
    "iterator": lambda scores: map(Decimal, scores),
}
FAILING = {
    "raises": lambda scores: json.loads("the reward model is down"),
    "lazily": lambda scores: (score / 0 for score in scores),
    "exits": lambda scores: sys.exit(),
    "nothing": lambda scores: None,
    "miscounts": lambda scores: [*scores, 0.5],
    "above": lambda scores: [7.0] * len(scores),
    "logits": np.log,
    "infinite": lambda scores: [math.inf] * len(scores),
    "nan": lambda scores: [math.nan] * len(scores),
    "texts": lambda scores: list(map(str, scores)),
    "mapping": lambda scores: dict(enumerate(scores)),
}


class Moody:
    name, num_tokens = "moody", 0
    is_healthy = False

    def score(self, problem, solutions):
        """It also fails on the question with which a server warms it up."""
        if (kind := "list" if self.is_healthy else problem.split()[-1]) == "hangs":
            threading.Event().wait()
        if kind == "dies":
            os._exit(9)
        return (WORKING | FAILING)[kind]([0.875 if "5" in solution else 0.125 for solution in solutions])


if __name__ == "__main__":
    quorum.serve(evaluator=Moody(), policy=Policy(percent="fraction"), **json.loads(sys.argv[1]))
