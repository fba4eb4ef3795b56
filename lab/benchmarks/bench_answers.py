"""Cluster and grade answers, compared with Math-Verify.

    python -m lab.benchmarks.bench_answers

Uses grading/cluster.jsonl and grading/pairs.jsonl in the folder QUORUM_TEST_DATA if it is set. Otherwise it generates
spellings of fractions, which both sides grade correctly, so that only the times matter.

Math-Verify is called as in its documentation, `verify(parse(gold), parse(answer))`, with the answers between dollar
signs. Without them it is faster, but only because it does not parse LaTeX, so that is no comparison. Caches are emptied
first, unless a time is called warm. The pairs are Quorum's regression tests; `lab.studies.answer_laws` compares
accuracy on real references.
"""

import json
import os
import random
import sys
import time
from collections import Counter
from collections.abc import Callable, Sequence
from fractions import Fraction
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

from math_verify import parse, verify

from lab.benchmarks.timing import print_ratio, take_turns
from quorum.answers import Grade, cluster, grade

ROUNDS = 3
type Labels = list[int | None]
type Rows = list[dict[str, Any]]


def main() -> None:
    folder = os.environ.get("QUORUM_TEST_DATA")
    if folder:
        paths = [Path(folder) / "grading" / name for name in ("cluster.jsonl", "pairs.jsonl")]
        problems, pairs = ([json.loads(line) for line in path.read_bytes().splitlines()] for path in paths)
    else:
        problems, pairs = generate(random.Random(0))
    bench_clustering(problems)
    bench_grading([pair for pair in pairs if not pair.get("contested")])


def generate(rng: random.Random) -> tuple[Rows, Rows]:
    """Problems (`answers`, and their true clusters as `truth`) and pairs (`a`, `b`, `equal`)."""
    problems, pairs = [], []
    for _ in range(20):
        values = list({Fraction(rng.randint(1, 99), rng.choice((2, 4, 5, 8))): None for _ in range(5)})
        truth = rng.choices(range(len(values)), k=64)
        problems.append({"answers": [spell(values[t], rng) for t in truth], "truth": truth})
        pairs += [{"a": spell(a, rng), "b": spell(b, rng), "equal": a == b} for a in values for b in values[:2]]
    return problems, pairs


def spell(value: Fraction, rng: random.Random) -> str:
    p, q = value.numerator, value.denominator
    return rng.choice((f"{p}/{q}", rf"\frac{{{p}}}{{{q}}}", str(float(value)), rf"x = \frac{{{p}}}{{{q}}}"))


def bench_clustering(problems: Rows) -> None:
    print(f"clustering: {len(problems)} problems, {sum(len(problem['answers']) for problem in problems)} answers")
    print(f"{'':38}{'seconds':>9}{'precision':>11}{'recall':>8}{'majorities changed':>20}")
    methods: dict[str, Callable[[Sequence[str | None]], Labels]] = {
        "Quorum": cluster,
        "Math-Verify, every answer": verify_clusters,
        "Math-Verify, distinct answers": verify_distinct,
    }
    found: dict[str, list[Labels]] = {}

    def work(name: str) -> None:
        clear_caches()
        found[name] = [methods[name](problem["answers"]) for problem in problems]

    times = take_turns(*(partial(work, name) for name in methods), rounds=ROUNDS, clock=time.process_time)
    truths = [problem["truth"] for problem in problems]
    for name, seconds in zip(methods, times, strict=True):
        precision, recall = precision_and_recall(truths, found[name])
        changed = sum(
            majority(labels, truth) != majority(truth, truth) for labels, truth in zip(found[name], truths, strict=True)
        )
        print(f"{name:38}{median(seconds):9.3f}{precision:11.4f}{recall:8.4f}{changed:20}")
    for name, seconds in list(zip(methods, times, strict=True))[1:]:
        print_ratio("cluster answers", name, times[0], seconds)
    print()


def verify_clusters(answers: Sequence[str | None]) -> Labels:
    """Compare each answer with the first answer of every cluster so far."""
    firsts: list[str] = []
    labels: Labels = []
    for answer in answers:
        if answer is None:
            labels.append(None)
            continue
        text = f"${answer}$"
        label = next((i for i, first in enumerate(firsts) if verify(parse(first), parse(text))), len(firsts))
        if label == len(firsts):
            firsts.append(text)
        labels.append(label)
    return labels


def verify_distinct(answers: Sequence[str | None]) -> Labels:
    distinct = list(dict.fromkeys(answer for answer in answers if answer is not None))
    numbers = dict(zip(distinct, verify_clusters(distinct), strict=True))
    return [None if answer is None else numbers[answer] for answer in answers]


def precision_and_recall(truths: Sequence[Labels], found: Sequence[Labels]) -> tuple[float, float]:
    """Of the pairs of answers in one cluster, the share that is equal; and of equal pairs, the share in one cluster."""
    counts = Counter[tuple[bool, bool]]()
    for truth, labels in zip(truths, found, strict=True):
        for i in range(len(truth)):
            for j in range(i):
                is_put = labels[i] is not None and labels[i] == labels[j]
                counts[is_put, truth[i] is not None and truth[i] == truth[j]] += 1
    both = counts[True, True]
    return both / (both + counts[True, False]), both / (both + counts[False, True])


def majority(labels: Labels, truth: Labels) -> int | None:
    """The true label of the first answer in the largest cluster. Ties: the cluster that appears first."""
    counts = Counter(label for label in labels if label is not None)
    return truth[labels.index(counts.most_common(1)[0][0])]


def bench_grading(pairs: Rows) -> None:
    print(f"grading: {len(pairs)} uncontested pairs")
    print(f"{'':38}{'cold, us':>9}{'warm, us':>9}{'right':>8}{'false equal':>13}{'false unequal':>15}{'unknown':>9}")
    graders: dict[str, Callable[[str, str], bool | None]] = {
        "Quorum": lambda a, b: {Grade.EQUAL: True, Grade.UNEQUAL: False}.get(grade(candidate=a, expected=b)),
        "Math-Verify": lambda a, b: bool(verify(parse(f"${b}$"), parse(f"${a}$"))),
    }
    medians: dict[str, list[float]] = {name: [] for name in graders}
    warm: dict[str, float] = {}
    outcomes: dict[str, Counter[tuple[bool, bool | None]]] = {}
    for _ in range(ROUNDS):
        for name, grader in graders.items():
            times = [(*timed(grader, pair, is_cold=True), timed(grader, pair)[0]) for pair in pairs]
            medians[name].append(median(cold_s for cold_s, _, _ in times))
            warm[name] = median(warm_s for _, _, warm_s in times)
            outcomes[name] = Counter((pair["equal"], found) for pair, (_, found, _) in zip(pairs, times, strict=True))
    for name, found in outcomes.items():
        unknown = found[True, None] + found[False, None]
        right = found[True, True] + found[False, False] + found[False, None]  # unknown counts as unequal
        print(
            f"{name:38}{median(medians[name]) * 1e6:9.1f}{warm[name] * 1e6:9.1f}{right / len(pairs):8.2%}"
            f"{found[False, True]:13}{found[True, False] + found[True, None]:15}{unknown:9}"
        )
    for name in list(graders)[1:]:
        print_ratio("grade an answer", name, medians["Quorum"], medians[name])


def timed(
    grader: Callable[[str, str], bool | None], pair: dict[str, Any], *, is_cold: bool = False
) -> tuple[float, bool | None]:
    if is_cold:
        clear_caches()
    start = time.perf_counter()
    decision = grader(pair["a"], pair["b"])
    return time.perf_counter() - start, decision


def clear_caches() -> None:
    """Forget every answer on both sides, but keep Math-Verify's compiled patterns (`lazy_...`)."""
    for name, module in list(sys.modules.items()):
        if name.startswith(("quorum.answers", "math_verify")):
            for attribute, function in list(vars(module).items()):
                if hasattr(function, "cache_clear") and not attribute.startswith("lazy"):
                    function.cache_clear()


if __name__ == "__main__":
    main()
