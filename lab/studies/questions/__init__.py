"""The development questions that several studies share."""

from pathlib import Path

from quorum.problems import ProblemRow, read_problems

DATA = Path(__file__).with_name("data")
TEST_SETS = ("everyday-test", "other-test", "gsm8k-test", "math-test")


def problems(name: str) -> list[ProblemRow]:
    return list(read_problems([DATA / f"{name}.jsonl"]))
