"""Solve 30 problems with large numbers, factors or long sums, with and without Python, and print a table.

    python -m lab.studies.python_gain -o build/python [--generator local]

The problems come from a fixed seed, and their answers are calculated here. Each gets one sample. The run resumes, but
the time counts only if it was not interrupted.
"""

import argparse
import json
import math
import time
from collections.abc import Iterator
from pathlib import Path
from random import Random

import sympy

import quorum.cli
from quorum.reranking.display.numbers import p_value
from quorum.reranking.estimators.intervals import compare
from quorum.samples import Row, read_rows

MAX_TOKENS = 1024


def problems(random: Random) -> Iterator[tuple[str, int]]:
    """Ten of large numbers, ten of factors and ten of sums: fifteen kinds, twice."""
    draw = random.randint
    for _ in range(2):
        a, b, c = draw(10**6, 10**7), draw(10**5, 10**6), draw(1000, 9999)
        yield f"A factory makes {a} screws a day. How many does it make in {c} days?", a * c
        yield f"What is {a} times {b}, minus {c} squared?", a * b - c * c
        base, power = draw(3, 19), draw(200, 999)
        yield f"What is the remainder when {base}^{power} is divided by {c}?", pow(base, power, c)
        n = draw(25, 60)
        yield f"What is the sum of the digits of {n}!?", sum(map(int, str(math.factorial(n))))
        yield f"In how many ways can a team of {n // 3} be chosen from {n} people?", math.comb(n, n // 3)
        p, q = (int(sympy.nextprime(draw(100, 3000))) for _ in range(2))
        yield f"What is the largest prime factor of {p * q * 6}?", max(p, q)
        yield f"How many positive divisors does {a} have?", len(sympy.divisors(a))
        yield f"What is the greatest common divisor of {p * c} and {p * b}?", math.gcd(p * c, p * b)
        yield f"What is the smallest prime greater than {b}?", int(sympy.nextprime(b))
        yield f"How many positive integers up to {b} are coprime to {b}?", int(sympy.totient(b))
        m = draw(200, 999)
        yield f"What is the sum of all primes below {m}?", sum(sympy.primerange(m))
        yield f"What is the sum of the fourth powers of the integers from 1 to {m}?", sum(k**4 for k in range(m + 1))
        yield f"What is the sum of floor({c}/k) for k from 1 to {m}?", sum(c // k for k in range(1, m + 1))
        digits = sum(int(digit) for k in range(c + 1) for digit in str(k))
        yield f"The integers from 1 to {c} are written down. What is the sum of all their digits?", digits
        total = sum(int(sympy.fibonacci(k)) for k in range(n + 1))
        yield f"What is the sum of the first {n} Fibonacci numbers, starting with 1, 1, 2?", total


def sampled(generator: str, folder: Path, name: str, *options: str) -> tuple[list[Row], float]:
    output, start_s = folder / f"{name}.jsonl", time.monotonic()
    arguments = ["--generator", generator, "--n", "1", "--max-tokens", str(MAX_TOKENS), "-o", str(output), *options]
    quorum.cli.main(["sample", str(folder / "problems.jsonl"), *arguments])
    return list(read_rows([output])), time.monotonic() - start_s


def table_row(name: str, rows: list[Row], seconds: float) -> str:
    correct, cut_off = sum(row.symbolic_correct is True for row in rows), sum(r.finish_reason == "length" for r in rows)
    tokens = sum(row.num_generated_tokens or 0 for row in rows) / len(rows)
    with_calls = sum("turns" in (row.model_extra or {}) for row in rows)
    return (
        f"| {name} | {correct} of {len(rows)} | {cut_off} | {with_calls} | {tokens:.0f} | {seconds / len(rows):.0f} |"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-o", "--output", type=Path, required=True, help="folder for problems and samples")
    parser.add_argument("--generator", default="local")
    args = parser.parse_args()
    args.output.mkdir(parents=True, exist_ok=True)
    records = (
        {"id": str(number), "problem": text, "expected_answer": str(answer)}
        for number, (text, answer) in enumerate(problems(Random(0)))
    )
    (args.output / "problems.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    runs = {"with": sampled(args.generator, args.output, "with", "--run-code")}
    runs["without"] = sampled(args.generator, args.output, "without")
    print("| Python | correct | cut off | samples with calls | tokens written | seconds |\n" + "| --- " * 6 + "|")
    for name, run in runs.items():
        print(table_row(name, *run))
    with_python, without = ([row.symbolic_correct is True for row in rows] for rows, _ in runs.values())
    print(f"McNemar's test: {p_value(compare(with_python, without).p_value)}")


if __name__ == "__main__":
    main()
