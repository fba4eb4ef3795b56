"""The shipped verifier, by its recorded verdicts."""

import hashlib
from pathlib import Path

import pytest

from lab.studies.local_verifier import shipped
from lab.studies.local_verifier.record import recorded_rows
from quorum.models.llama_cpp.model_file import ADAPTER

PAGE = Path(__file__).parents[3] / "docs" / "results.md"


def test_the_adapter_is_the_one_whose_verdicts_are_recorded():
    digest = hashlib.sha256(ADAPTER.read_bytes()).hexdigest()
    assert digest == "2d6f8586407c910eff3ddbed4908ce80444c9e8f005266456f4e6ad5bca1a72e"


def test_the_headline_gain_follows_from_the_records_and_needs_the_verdict(monkeypatch):
    monkeypatch.setattr(
        shipped, "LlamaEngine", lambda: pytest.fail(f"record new verdicts: python -m {shipped.__name__}")
    )
    rows = recorded_rows("gsm8k-test") + recorded_rows("math-test")
    gain = shipped.shipped_gain(rows)
    assert f"larger numbers | {gain} |" in PAGE.read_text(encoding="utf-8")
    monkeypatch.setattr(shipped, "DEFAULT_WEIGHTS", shipped.DEFAULT_WEIGHTS._replace(verdict=0.0))
    assert float(shipped.shipped_gain(rows).split()[0]) < float(gain.split()[0])
