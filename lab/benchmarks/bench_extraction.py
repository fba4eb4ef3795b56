"""Extract answers, compared with plain regular expressions.

    python -m lab.benchmarks.bench_extraction

Uses the samples and MATH's solutions in the folder QUORUM_TEST_DATA if it is set, and otherwise the samples that ship
with Quorum.

The regular expressions find the last box without nested braces, else the last `####` or "answer is", else the last
number. They are faster but find other answers, so the benchmark also prints how often both agree. Then it repeats
fragments that are expensive to search, and prints the slowest.
"""

import gzip
import json
import os
import random
import re
import time
from collections.abc import Sequence
from pathlib import Path
from statistics import median

from lab.benchmarks.timing import print_ratio, take_turns
from quorum.answers import extract_answer
from quorum.demo import DEMO_SAMPLES

PATTERNS = (
    re.compile(r"\\boxed\{([^{}]*)\}"),
    re.compile(r"(?:####|answer is:?)\s*\$?(-?[\d.,]*\d)", re.IGNORECASE),
    re.compile(r"-?\d[\d,]*(?:\.\d+)?"),
)
FRAGMENTS = (
    "\\boxed{|\\frac{|\\frac{1}{2} {|2\\sqrt{|{|}|$|$5 |$x$ |\\(|\\[|#### |A: 5\n|the answer is |final answer|answer |"
    "solutions of |option A |12|5 = |1,|-| |\n|<|Therefore |Question: |**5** |答案|选|Mr. |\\text{|and |A1: 5\n|"
    "\\begin{align}"
).split("|")
HOSTILE_LENGTH = 100_000


def main() -> None:
    folder = os.environ.get("QUORUM_TEST_DATA")
    shipped = {"demo samples": column(Path(str(DEMO_SAMPLES)), "generation")}
    print(f"{'texts':34}{'number':>8}{'characters':>12}{'Quorum, us':>12}{'regex, us':>11}{'agree':>8}")
    sets = load(Path(folder)) if folder else shipped
    ours, theirs = zip(*(bench(name, texts) for name, texts in sets.items()), strict=True)
    print_ratio("extract answers" + (f", over {len(sets)} sets" if folder else ""), "regular expressions", ours, theirs)
    bench_hostile()


def regex_answer(text: str) -> str | None:
    for pattern in PATTERNS:
        if found := pattern.findall(text):
            return str(found[-1])
    return None


def load(folder: Path) -> dict[str, list[str]]:
    rng = random.Random(0)
    texts = {}
    for path in sorted(folder.glob("samples/*.jsonl.gz")):
        found = column(path, "generation")
        texts[path.name.removesuffix(".jsonl.gz")] = rng.sample(found, min(2000, len(found)))
    texts["MATH solutions"] = column(folder / "problems" / "math_test.jsonl.gz", "solution")[::3]
    return texts


def column(path: Path, name: str) -> list[str]:
    with gzip.open(path, "rt", encoding="utf-8") as lines:
        return [json.loads(line)[name] for line in lines]


def bench(name: str, texts: Sequence[str]) -> tuple[float, float]:
    """Print a set's row, and return the microseconds per text of Quorum and of the regular expressions."""
    ours, theirs = take_turns(
        lambda: [extract_answer(text) for text in texts],
        lambda: [regex_answer(text) for text in texts],
        rounds=3,
        clock=time.process_time,
    )
    answers = [(extract_answer(text), regex_answer(text)) for text in texts]
    agree = sum(a == b or (a or "").lstrip("$") == b for a, b in answers) / len(texts)
    ours_us, theirs_us = (1e6 * median(seconds) / len(texts) for seconds in (ours, theirs))
    length = sum(map(len, texts)) / len(texts)
    print(f"{name:34}{len(texts):8}{length:12.0f}{ours_us:12.1f}{theirs_us:11.1f}{agree:8.1%}")
    return ours_us, theirs_us


def bench_hostile() -> None:
    rng = random.Random(0)
    units = [*FRAGMENTS, *("".join(rng.choices(FRAGMENTS, k=rng.randint(2, 6))) for _ in range(100))]
    times = []
    for unit in units:
        text = (unit * (HOSTILE_LENGTH // len(unit) + 1))[:HOSTILE_LENGTH]
        start = time.process_time()
        extract_answer(text)
        times.append((time.process_time() - start, unit))
    slowest_s, unit = max(times)
    print(f"\n{len(units)} hostile texts of {HOSTILE_LENGTH:,} characters: at most {slowest_s:.2f} s of CPU time,")
    print(f"for {unit!r} repeated")


if __name__ == "__main__":
    main()
