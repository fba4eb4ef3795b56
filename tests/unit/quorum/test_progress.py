"""The lines of progress in a log."""

from types import SimpleNamespace

import pytest

from quorum import terminal


@pytest.mark.parametrize(
    ("num_done", "shown"), [(3, "1.5 samples/min, 0:38:00 left"), (240, "2.0 samples/s, 0:00:00 left")]
)
def test_slow_work_is_counted_by_the_minute(num_done, shown, monkeypatch, capsys):
    clock = SimpleNamespace(monotonic=lambda: 0.0)
    monkeypatch.setattr(terminal, "time", clock)
    monkeypatch.setattr(terminal, "LINE_EVERY_S", 10)
    with terminal.Progress(max(60, num_done), "samples", doing="sampling") as progress:
        clock.monotonic = lambda: 120.0
        progress.add(num_done)
    assert capsys.readouterr().err.endswith(f"samples, {shown}\n")


def test_one_sample_an_hour_is_not_shown_as_zero():
    assert terminal.rate_text(1 / 3600, "samples") == "0.017 samples/min"
