"""How the cost of each task grows with its size.

    python -m lab.benchmarks.bench_growth [--rounds 3]

Prints processor seconds at three sizes (wall seconds where workers are involved) and the exponent of the power law
through them: 1 means proportional, 0 constant, -1 that twice the size takes half the time.
"""

import atexit
import random
import shutil
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from statistics import median

import numpy as np
import torch

from lab.benchmarks.bench_engines import save_untrained
from lab.benchmarks.timing import options
from quorum.answers import extract_answer
from quorum.loading.by_name import load_evaluator, load_generator
from quorum.models import Request, SamplingParams
from quorum.models.prompts import solution_prompt
from quorum.problems.arith import arith_problems
from quorum.reranking.estimators.estimates import estimate
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import Row

Prepare = Callable[[int], Callable[[], object]]


def main() -> None:
    rounds = options(__doc__, rounds=3).rounds
    torch.set_num_threads(1)
    print(f"{'task':<58} {'sizes':<22} {'seconds':<26} exponent")
    for name, sizes, prepare in tasks():
        clock = time.monotonic if "workers" in name else time.process_time
        seconds = []
        for size in sizes:
            times = []
            for _ in range(rounds):
                work, start = prepare(size), clock()
                work()
                times.append(clock() - start)
            seconds.append(median(times))
        exponent = np.polyfit(np.log(sizes), np.log(seconds), 1)[0]
        shown = " ".join(f"{number:.3g}" for number in seconds)
        print(f"{name:<58} {' '.join(f'{size:,}' for size in sizes):<22} {shown:<26} {exponent:+.2f}", flush=True)


def tasks() -> Iterator[tuple[str, tuple[int, ...], Prepare]]:
    """Name, sizes, and a function that prepares the work of a size."""
    yield "grade 200 problems, by samples per problem", (16, 64, 256), lambda n: grading(200, n)
    yield "grade 16 samples each, by problems", (250, 1000, 4000), lambda n: grading(n, 16)
    yield "every metric for 200 problems, by samples", (16, 64, 256), lambda n: estimating(200, n)
    yield "every metric for 16 samples, by problems", (250, 1000, 4000), lambda n: estimating(n, 16)
    yield "extract from 300 solutions, by characters", (400, 4000, 40_000), extracting
    yield "sample one problem, by samples", (16, 64, 256), lambda n: sampling(1, n)
    yield "draw 8 samples each, by problems", (4, 16, 64), lambda n: sampling(n, 8)
    yield "score one problem's solutions, by solutions", (16, 64, 256), lambda n: scoring(n, 80)
    yield "score 32 solutions, by words", (40, 80, 160), lambda n: scoring(32, n)
    yield "grade 3,000 problems with 64 samples, by workers", (1, 2, 4), lambda n: grading(3000, 64, workers=n)


def rows_of(num_problems: int, num_samples: int) -> list[Row]:
    """Short samples, a third of them wrong."""
    rng = random.Random(0)
    rows = []
    for problem in range(num_problems):
        for sample in range(num_samples):
            answer = problem if rng.random() < 2 / 3 else problem + rng.randrange(1, 9)
            row = {
                "id": f"p{problem}",
                "sample": sample,
                "problem": f"What is {problem}?",
                "expected_answer": str(problem),
                "generation": f"We start here.\n{problem} + {answer - problem} = {answer}.\n#### {answer}",
                "reward_model_score": rng.random(),
            }
            rows.append(Row.model_validate(row))
    return rows


def grading(num_problems: int, num_samples: int, *, workers: int = 1) -> Callable[[], object]:
    rows = rows_of(num_problems, num_samples)
    return lambda: grade_rows(rows, workers=workers, page_bytes=0)


def estimating(num_problems: int, num_samples: int) -> Callable[[], object]:
    problems = grade_rows(rows_of(num_problems, num_samples), workers=1, page_bytes=0).problems
    return lambda: estimate(problems, sample_sizes=[num_samples], ks=[8], top_ns=[8])


def extracting(num_characters: int) -> Callable[[], object]:
    line = "We add the numbers 12 and 30 and find 12 + 30 = 42, so there are 42 of them.\n"
    texts = [line * (num_characters // len(line)) + f"The answer is $\\boxed{{{i}}}$." for i in range(300)]
    return lambda: [extract_answer(text) for text in texts]


@cache
def untrained_model() -> str:
    folder = tempfile.mkdtemp()
    atexit.register(shutil.rmtree, folder)
    return save_untrained(Path(folder))


def sampling(num_problems: int, num_samples: int) -> Callable[[], object]:
    sampler = load_generator(untrained_model(), device="cpu")
    prompts = [solution_prompt(row.problem) for row in arith_problems("test", style="fine", limit=num_problems)]
    requests = [Request(prompt, tuple(range(num_samples))) for prompt in prompts]
    return lambda: list(sampler.sample(requests, SamplingParams(temperature=1.0, max_tokens=100)))


def scoring(num_solutions: int, num_words: int) -> Callable[[], object]:
    """Random words, the worst case, because the solutions have nothing in common."""
    evaluator, rng = load_evaluator(untrained_model(), device="cpu"), random.Random(0)
    words = ["apples", "boxes", "times", "and", "so", "has", "2", "17", "=", "+"]
    solutions = [" ".join(rng.choices(words, k=num_words)) for _ in range(num_solutions)]
    problem = next(arith_problems("test", style="fine")).problem
    return lambda: evaluator.score(problem, solutions)


if __name__ == "__main__":
    main()
