"""The guard against training on test problems."""

from pathlib import Path

import pytest

from quorum.errors import InputError
from quorum.problems import HeldOut, check_apart, manifest_of, write_manifest
from quorum.problems.templates import PROMPTS
from quorum.types import Problem

PROBLEM = "Tom has 3 boxes with 12 pens each. He gives away 5 pens. How many pens does Tom have now?"


@pytest.mark.parametrize(
    "other",
    [
        PROBLEM.upper(),
        PROBLEM.replace("Tom", "Ann"),
        PROBLEM.replace("pens", "apples"),
        PROBLEM.replace(" now", ""),
        PROBLEM.replace("3 boxes", "$3$ boxes"),
        PROBLEM.replace(". He", ", and he"),
        f"Question: {PROBLEM}\nAnswer:",
        f"Solve this problem.\n\n{PROBLEM}\n\nThink step by step.",
        PROMPTS["boxed"].replace("{problem}", PROBLEM),
    ],
)
def test_near_duplicates_are_found(other: str) -> None:
    assert HeldOut.of("test", [("t", PROBLEM)]).find(other) == "t"


@pytest.mark.parametrize(
    "other",
    [
        PROBLEM.replace("12", "13"),
        PROBLEM.replace("Tom", "Ann").replace("pens", "apples"),
        "How many pens are 3 boxes with 12 pens, without 5?",
    ],
)
def test_other_numbers_and_several_other_words_make_another_problem(other: str) -> None:
    assert HeldOut.of("test", [("t", PROBLEM)]).find(other) is None


def test_short_problems_must_be_the_same() -> None:
    held_out = HeldOut.of("test", [("t", "Compute cos 60 + 1")])
    assert held_out.find("compute cos  60 + 1.") == "t"
    assert held_out.find("Compute sin 60 + 1") is None
    assert held_out.find("Compute cos 60 - 1") is None


def test_the_error_has_the_number_and_examples() -> None:
    held_out = HeldOut.of("b.jsonl", [(f"test-{n}", f"{n} + 1?") for n in range(4, 90)])
    with pytest.raises(InputError) as caught:
        check_apart([(f"train-{n}", f"{n} + 1 ?") for n in range(10)], [held_out], name="a.jsonl")
    message = str(caught.value)
    assert message.startswith(
        "a.jsonl contains 6 problems of b.jsonl, the same or nearly the same: train-4 is test-4, "
    )
    assert message.count(" is test-") == 3
    check_apart([("train-0", "0 + 1?")], [held_out], name="a.jsonl")


def test_a_manifest_finds_copies(tmp_path: Path) -> None:
    path = tmp_path / "manifest.jsonl"
    write_manifest(manifest_of([Problem("t", PROBLEM)]), path)
    held_out = HeldOut.read(path)
    assert held_out.find(f" {PROBLEM.lower()}") == "t"
    assert held_out.find(PROBLEM.replace("Tom", "Ann")) is None
