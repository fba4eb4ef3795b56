"""Ask a running server ten first questions and the first problems of GSM8K's test set, with default options.

make serve
quorum data gsm8k --split test -o test.jsonl
python -m lab.studies.first_questions test.jsonl
"""

import argparse
import json
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from pathlib import Path
from statistics import mean, median
from urllib.request import Request, urlopen

import quorum
from quorum.problems import read_problems
from quorum.reranking.display.tables import Table

NUM_PROBLEMS = 40
NUM_TIMED, NUM_AT_ONCE = 5, 4  # the first problems are asked alone, the others several at a time
QUESTIONS = {
    "Natalia sold clips to 48 of her friends in April, and then she sold half as many clips in May. How many clips did "
    "Natalia sell altogether in April and May?": "72",
    "What is 17 times 23?": "391",
    "Solve for x: 2x + 3 = 11": "4",
    "What is 15% of 80?": "12",
    "A train travels 60 miles per hour for 2.5 hours. How far does it go?": "150",
    "What is 1/2 + 1/3?": "5/6",
    "A bat and a ball cost $1.10 in total. The bat costs $1.00 more than the ball. What does the ball cost?": "0.05",
    "How many positive divisors does 196 have?": "9",
    "A shirt costs $25 and is 20% off. What is the sale price?": "20",
}  # the tenth is the first problem of GSM8K


def ask(url: str, question: str, expected: str) -> dict[str, float]:
    """`one` is the mean of samples 0 and 1, which start before any answer is known, unless one is cancelled."""
    body, start_s = json.dumps({"question": question, "return_candidates": True}).encode(), time.perf_counter()
    with urlopen(Request(f"{url}/solve", body, {"content-type": "application/json"})) as response:
        reply = json.load(response)
    first = [quorum.grade(c["answer"], expected=expected) for c in reply["candidates"] if c["sample"] < 2]
    outcome = {
        "vote": float(quorum.grade(reply["answer"], expected=expected)),
        "one": mean(first),
        "samples": reply["usage"]["num_samples"],
        "tokens": reply["usage"]["completion_tokens"],
        "seconds": time.perf_counter() - start_s,
        "scoring": reply["timings"]["score_s"] / reply["timings"]["generate_s"],
    }
    print(
        json.dumps({"question": question[:50], "answer": reply["answer"], "expected": expected, **outcome}), flush=True
    )
    return outcome


def _row(name: str, outcomes: Sequence[dict[str, float]], num_timed: int) -> dict[str, str]:
    vote, one, samples, tokens, seconds, scoring = ([outcome[key] for outcome in outcomes] for key in outcomes[0])
    return {
        "questions": name,
        "one sample": f"{mean(one):.0%}",
        "vote": f"{sum(vote):.0f} of {len(vote)}",
        "samples": f"{mean(samples):.1f}",
        "tokens": f"{mean(tokens):.0f}",
        "seconds, median": f"{median(seconds[:num_timed]):.0f}",
        "longest": f"{max(seconds[:num_timed]):.0f}",
        "time added by scoring": f"{mean(scoring[:num_timed]):.1%}, at most {max(scoring[:num_timed]):.1%}",
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--url", default="http://127.0.0.1:8000")
    parser.add_argument("problems", type=Path, help="GSM8K's test set")
    args = parser.parse_args()
    asked = [(row.problem, row.expected_answer or "") for row in islice(read_problems([args.problems]), NUM_PROBLEMS)]
    first = [ask(args.url, question, expected) for question, expected in QUESTIONS.items()]
    problems = [ask(args.url, *one) for one in asked[:NUM_TIMED]]
    with ThreadPoolExecutor(NUM_AT_ONCE) as pool:
        problems += pool.map(lambda one: ask(args.url, *one), asked[NUM_TIMED:])
    print(Table.of([_row("ten first questions", first + problems[:1], 10), _row("GSM8K", problems, NUM_TIMED)]))


if __name__ == "__main__":
    main()
