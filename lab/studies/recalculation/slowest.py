"""The processor time that recalculating an extreme solution takes.

python -m lab.studies.recalculation.slowest
"""

import time

from quorum.arithmetic.numerals import MAX_CHARS
from quorum.reranking.display.tables import Table
from quorum.reranking.recalculation import recalculated
from quorum.types import Candidate

PROBLEM, SLIP, ANSWER = "How many pens are in 17 boxes of 23?", "17 * 23 = 381\n", "\n\\boxed{381}"
LOOPS = {
    "factorials": "2000! / 1999! = 7\n1000! = 7\n",
    "binomials": "\\binom{1000}{500} = 7\n",
    "powers": "1.0123^2.5371 = 7\n",
    "large exponents": f"1.{'0' * 70}1^{'9' * 70} = 7\n",
    "logarithms": "log2(1.2345) + ln(7.777) * exp(31.234) = 7\n",
    "slips": SLIP,
    "long slips": " + ".join(["1.37 * 2.11"] * 25) + " = 72.9871\n",
    "mixed signs": "13 + 17 * 19 - 23 / 29 * 31 = 312.77\n",
    "true sums": "1+1=2\n",
    "labels": "a = 1/3\nso\n",
    "signs": "-" * 110 + "381 = 5 + 1\n",
    "numbers": "381 ",
    "brackets": "(",
    "digits": "1",
    "words": "some words ",
    "sentences": "Then we define a long sentence that has no number in it. ",
    "spaces": " ",
    "dollars": "$",
}
LONG_PROBLEM = f"{PROBLEM} {' '.join(map(str, range(1000, 9999)))}"
CASES = {name: (PROBLEM, loop * ((MAX_CHARS - 50) // len(loop))) for name, loop in LOOPS.items()} | {
    "a long question": (LONG_PROBLEM, " and ".join(f"{10**6 + i}.5" for i in range(490))),
    "many corrections": (PROBLEM, "".join(f"{n} + 0.5 = {n}.5, {n}.5 + 0.5 = {n + 1}\n" for n in range(381, 540))),
}


def seconds(problem: str, text: str) -> float:
    start = time.process_time()
    recalculated(Candidate(0, "381", generation=SLIP + text + ANSWER), problem)
    return time.process_time() - start


if __name__ == "__main__":
    print(Table.of({"solution": name, "seconds": f"{seconds(*case):.2f}"} for name, case in CASES.items()))
