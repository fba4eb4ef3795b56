"""The shipped verifier, by its recorded verdicts."""

import hashlib

import pytest

from lab.studies.local_verifier import shipped
from lab.studies.local_verifier.record import recorded_rows
from lab.studies.served import model
from quorum.models.local.model_file import ADAPTER


def test_the_adapter_is_the_one_whose_verdicts_are_recorded():
    digest = hashlib.sha256(ADAPTER.read_bytes()).hexdigest()
    assert digest == "2d6f8586407c910eff3ddbed4908ce80444c9e8f005266456f4e6ad5bca1a72e"


def test_the_gain_needs_the_verdict(monkeypatch):
    monkeypatch.setattr(model, "verdict", lambda *_: pytest.fail(f"record new verdicts: python -m {shipped.__name__}"))
    rows = recorded_rows("gsm8k-test") + recorded_rows("math-test")
    gain = shipped.shipped_gain(rows)
    monkeypatch.setattr(shipped, "DEFAULT_WEIGHTS", shipped.DEFAULT_WEIGHTS._replace(verdict=0.0))
    assert float(shipped.shipped_gain(rows).split()[0]) < float(gain.split()[0])
