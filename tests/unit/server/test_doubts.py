"""Which answers are marked as uncertain."""

import json
from pathlib import Path
from typing import Any

import pytest

from quorum.server.doubts import doubts
from quorum.server.history import store
from quorum.server.history.migrations import migrate

SURE = {
    "answer": "13",
    "solution": "25 - 12 = 13",
    "abstained": False,
    "confidence": 0.95,
    "confidence_kind": "vote share",
    "num_failed": 0,
    "usage": {"num_samples": 8},
}
ONE = {"usage": {"num_samples": 1}}


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"solution": "25 - 12 = 17"}, ["false calculation"]),
        ({"solution": "25 - 12 = 17", "answer": None, "confidence": None}, ["false calculation"]),
        ({"confidence": 0.5}, ["only 50%"]),
        ({"confidence": 0.2, "confidence_kind": "calibrated"}, ["only 20%"]),
        (ONE, ["only one sample"]),
        (ONE | {"confidence_kind": "uncalibrated"}, ["only one sample"]),
        (ONE | {"num_failed": 7}, ["7 of 8 samples failed", "only one sample"]),
        ({"num_failed": 8}, ["8 of 16 samples failed"]),
    ],
)
def test_names_each_doubt(changes: dict[str, Any], expected: list[str]) -> None:
    found = doubts(SURE | changes, "How many?")
    assert all(part in sentence for part, sentence in zip(expected, found, strict=True))


@pytest.mark.parametrize(
    "changes",
    [
        {},
        {"num_failed": 1},
        {"confidence": 0.6},
        {"usage": {"num_samples": 2}},
        ONE | {"confidence_kind": "calibrated"},
        {"solution": "2 / 3 = 0.67"},
        {"solution": "17 / 5 = 3 remainder 2"},
        {"solution": "x + 2 = 15, so x = 13"},
        {"solution": "It is 13."},
        {"answer": None, "confidence": None},
        {"abstained": True, "answer": None, "solution": None, "confidence": 0.1},
    ],
)
def test_look_alikes_raise_no_doubt(changes: dict[str, Any]) -> None:
    assert doubts(SURE | changes, "How many?") == []


def test_an_entry_that_was_stored_without_doubts_gets_them(tmp_path: Path) -> None:
    engine = store.connect(f"sqlite:///{tmp_path / 'solves.sqlite'}")
    migrate(engine)
    result = SURE | ONE | {"strategy": "maj1", "models": {"generator": "mine"}}
    record = store.SolveRecord(question="How many?", settings={}, result=result)
    row = {"id": record.id, "owner": "", "created_us": 1, "question": "How many?", "strategy": "maj1", "num_samples": 1}
    with engine.begin() as connection:
        parts = {"question": record.question, "settings": {}, "result": result, "candidates": []}
        connection.execute(store.SOLVES.insert().values(**row, record=json.dumps(parts)))
    found = store.find_solve(engine, record.id, owner="")
    (listed,), _ = store.list_solves(engine, owner="", limit=5)
    engine.dispose()
    assert found is not None
    assert found.result["doubts"] == listed["doubts"] == ["There is only one sample, so no other confirms it."]
