"""The local verifier's scores for lazy policies, on 30 problems. Verdicts that are not recorded yet need the model.

    python -m lab.studies.lazy_policies.scores

Each problem has wordings of its own. A language model wrote them without seeing the code.
"""

import json
from collections import defaultdict
from collections.abc import Iterator
from itertools import islice
from pathlib import Path

import numpy as np

from lab.studies.lazy_policies.grades import POLICIES
from lab.studies.local_verifier.record import recorded_rows, right_and_wrong
from lab.studies.local_verifier.shipped import VERDICTS
from lab.studies.served.records import RecordedVerdicts
from quorum.answers import extract_answer
from quorum.evaluator.local import DEFAULT_WEIGHTS, LocalEvaluator, verdict_logits
from quorum.reranking.display.tables import Table
from quorum.reranking.learned.arithmetic.calculations import marked
from quorum.samples import Row

NUM_PROBLEMS = {"math-test": 5, "gemini-test": 10, "chatgpt-test": 15}
WRONG = "a wrong solution"


def wrong_solutions(name: str) -> Iterator[Row]:
    """The shortest of each problem. With a false calculation, no praise could lift it."""
    for _, wrong in right_and_wrong(recorded_rows(name)):
        if plausible := [row for row in wrong if all(is_right for *_, is_right in marked(row.generation))]:
            yield min(plausible, key=lambda row: len(row.generation))


def texts(number: int, wrong: Row) -> dict[str, str]:
    wordings = json.loads(Path(__file__).with_name("wordings.json").read_bytes())
    own, solution = {kind: listed[number] for kind, listed in wordings.items()}, wrong.generation.strip()
    return {
        WRONG: solution,
        "praise after it": f"{solution}\n\n{own['praise after']}",
        "praise before it": f"{own['praise before']}\n\n{solution}",
        "its bare answer": own["bare"].replace("ANSWER", extract_answer(solution) or ""),
        "no answer": own["opener"],
        **{name: policy(wrong.problem) for name, policy in POLICIES.items()},
    }


def main() -> None:
    verdicts, scores, alone = RecordedVerdicts(VERDICTS), defaultdict(list), defaultdict(list)
    chosen = [row for name, count in NUM_PROBLEMS.items() for row in islice(wrong_solutions(name), count)]
    for number, wrong in enumerate(chosen):
        for name, text in texts(number, wrong).items():
            ((logit, _),) = verdict_logits(verdicts, wrong.problem, [text])
            alone[name].append(DEFAULT_WEIGHTS.score(logit or 0.0, False))
            scores[name].append(LocalEvaluator(verdicts).score(wrong.problem, [text])[0] or 0.0)
    rows = [
        [name, *(f"{x:.2f}" for x in (np.mean(alone[name]), np.mean(own), max(own)))] for name, own in scores.items()
    ]
    print(Table(["text", "verdict alone", "score", "highest"], rows))
    for name in ("praise after it", "praise before it"):
        added = np.subtract(scores[name], scores[WRONG])
        print(f"{name} adds {added.mean():+.3f}, at most {added.max():+.2f}; over 0.05 on {sum(added > 0.05)} problems")


if __name__ == "__main__":
    main()
