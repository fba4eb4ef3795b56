"""The held-out problems. Validation sets choose stages and thresholds; test sets are for the final table only."""

from pathlib import Path

from quorum.problems import ProblemRow, read_problems

DATA = Path(__file__).with_name("data")
VALIDATION_SETS = ("everyday-validation", "other-validation", "gsm8k-validation")
TEST_SETS = ("everyday-test", "other-test", "gsm8k-test", "math-test")


def problems(name: str) -> list[ProblemRow]:
    return list(read_problems([DATA / f"{name}.jsonl"]))
