"""Reward a batch of completions, compared with Math-Verify.

    python -m lab.benchmarks.bench_rewards
    python -m lab.benchmarks.bench_rewards samples.jsonl

Without a file, the completions are the demo samples. Times are processor time, and caches are emptied first.
"""

import random
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from math_verify import parse, verify

from lab.benchmarks.bench_answers import clear_caches
from lab.benchmarks.timing import options, print_ratio
from quorum.demo import DEMO_SAMPLES
from quorum.rewards import correct
from quorum.samples import Row, read_rows

BATCH = 1024
ROUNDS = 2


def main() -> None:
    files = options(__doc__, files=[]).files or [Path(str(DEMO_SAMPLES))]
    for path in files:
        rows = [row for row in read_rows([path]) if row.expected_answer is not None]
        bench(path.name.partition(".")[0], random.Random(0).sample(rows, min(BATCH, len(rows))))


def bench(name: str, rows: Sequence[Row]) -> None:
    graders: dict[str, Callable[[Row], float | None]] = {
        "Quorum": lambda row: correct([row.generation], answer=[row.expected_answer])[0],
        "Math-Verify": lambda row: float(verify(parse(f"${row.expected_answer}$"), parse(row.generation))),
    }
    print(
        f"{name}: {len(rows)} completions, {sum(len(row.generation) for row in rows) / len(rows):.0f} characters each"
    )
    print(f"{'':14}{'seconds':>9}{'slowest, s':>12}{'rewarded':>10}")
    totals: dict[str, list[float]] = {grader: [] for grader in graders}
    for round_number in range(ROUNDS):
        for grader, reward in graders.items():
            clear_caches()
            rewarded, times = zip(*(timed(reward, row) for row in rows), strict=True)
            totals[grader].append(sum(times))
            if round_number == 0:
                print(f"{grader:14}{sum(times):9.2f}{max(times):12.3f}{sum(filter(None, rewarded)):10.0f}")
    print_ratio("reward a batch of completions", f"Math-Verify, {name}", totals["Quorum"], totals["Math-Verify"])
    print()


def timed(reward: Callable[[Row], float | None], row: Row) -> tuple[float | None, float]:
    start = time.process_time()
    found = reward(row)
    return found, time.process_time() - start


if __name__ == "__main__":
    main()
