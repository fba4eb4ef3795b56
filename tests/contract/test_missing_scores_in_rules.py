"""No stopping rule reads a missing score as a low one."""

import pytest

from quorum.reranking.stopping.rules import parse_rule


@pytest.mark.parametrize("rule", ["lossless", "race", "anytime:0.05", "budget:0.05"])
def test_no_rule_stops_for_a_scored_minority(rule):
    monitor = parse_rule(rule).start(strategy="w.rr", budget=32, scored=True)
    for sample in range(31):
        monitor.add(sample, sample % 3 > 0, None if sample % 3 else 1.0)
        if monitor.reason is not None:
            break
    assert monitor.race.leader if monitor.race else sample == 30
