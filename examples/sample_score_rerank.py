"""Sample solutions to a question, score them with a verifier, and compare how strategies choose.

    python examples/sample_score_rerank.py [GENERATOR EVALUATOR]

Both default to `local`, which is downloaded once.
"""

import sys

import quorum

QUESTION = "Tom has 3 boxes with 12 pens each. He gives away 5 pens. How many pens does Tom have now?"
generator, evaluator = sys.argv[1:] or ("local", "local")

solved = quorum.Solver(generator, evaluator, n=16, strategy="weighted", scoring="all", stop="none").solve(QUESTION)
texts = [candidate.generation for candidate in solved.candidates]
scores = [candidate.score for candidate in solved.candidates]

for strategy in ("majority", "best-of-n", "weighted"):
    choice = quorum.rerank(texts, scores, problem=QUESTION, strategy=strategy)
    print(f"{strategy}: {choice.answer}, with the votes {choice.votes}")
