"""Picking a plan, and judging the pick on other problems."""

from dataclasses import replace

import numpy as np
import pytest

from quorum.errors import InputError
from quorum.reranking.planning.picking import Goal, Picker
from quorum.reranking.planning.planner import make_plans
from quorum.reranking.planning.plans import Plan
from quorum.reranking.planning.savings import savings
from quorum.reranking.planning.serve_config import Source, missing, serve_yaml
from quorum.server.settings import load_settings
from tests.unit.rerank.planning.test_planning import problem

VALUES = np.tile([1.0, 1.0, 1.0, 0.0], 25)


def plan(n, values, *, tokens, wait=1.0, **more):
    fields = {"strategy": "maj1", "estimator": "exact", "samples": n, "samples_scored": 0, **more}
    return Plan(n=n, values=values, tokens=tokens, wait=wait, **fields)


VOTE = plan(32, VALUES, tokens=3200)


def test_the_pick_is_the_cheapest_plan_that_matches_the_vote_and_waits_no_longer():
    good = plan(32, VALUES * 0.996, tokens=1000, stop="race:3:8")
    worse = plan(8, VALUES * 0.99, tokens=800)
    slow = plan(32, VALUES, tokens=700, wait=1.5, stop="race:3:2")
    lucky = plan(2, np.roll(VALUES, 1), tokens=200)
    only_to_compare = plan(32, VALUES, tokens=600, stop="beta:0.95")
    assert Picker([VOTE, good, worse, slow, lucky, only_to_compare], Goal()).pick() is good
    assert Picker([VOTE, worse], Goal()).pick() is VOTE


def test_a_budget_buys_the_most_accurate_plan_and_counts_prompts():
    small, larger = plan(4, VALUES * 0.8, tokens=400), plan(8, VALUES * 0.9, tokens=800, prompt_tokens=100)
    picks = [Picker([VOTE, small, larger], Goal(budget=budget)).pick() for budget in (100, 850, 900)]
    assert picks == [None, small, larger]
    with pytest.raises(InputError, match="budget must be"):
        Goal(budget=float("nan"))


def test_a_pick_among_equal_plans_gains_nothing_on_other_problems():
    stream, gains = np.random.default_rng(0), []
    for _ in range(10):
        plans = [plan(n, (stream.random(100) < 0.75) * 1.0, tokens=n) for n in range(1, 31)]
        picker = Picker([VOTE, *plans], Goal(budget=100))
        gains.append((picker.pick().accuracy - 0.75, picker.held_out(seed=0).difference))
    measured, held_out = np.mean(gains, axis=0)
    assert measured > 0.06 > 0.03 > held_out


def test_races_get_the_fewest_slots_that_wait_no_longer_than_the_vote():
    """All samples agree and are equally long, so the lead must be reached by the first ones: 3 or 4 of 8."""
    problems = [problem(f"p{i}", [0] * 8) for i in range(3)]
    plans = {one.name: one for one in make_plans(problems, sizes=[8], stops=["race"])}
    assert [*plans] == ["Maj1@8", "Maj1@8 race:2.5:2", "Maj1@8 race:3:3", "Maj1@8 race:4:3", "Maj1@8 race:6:4"]
    race = plans["Maj1@8 race:3:3"]
    assert (race.accuracy, race.tokens, race.prompt_tokens, race.wait) == (1, 30, 60, 1)


def test_the_report_says_what_a_race_would_save():
    problems = [problem(f"p{i}", [0] * 32) for i in range(3)]
    found = savings(problems)
    assert "25% of the tokens of the vote over 32 samples and 1.0 times its waiting time" in found.sentence
    assert "tokens per problem" in found.chart()
    assert savings([problem("p", [0] * 7)]) is None


def test_the_server_reads_the_settings_of_a_plan(tmp_path):
    scored = replace(VOTE, strategy="rr.majk", k=3)
    source = Source("http://127.0.0.1:8001/v1#model", None, {"temperature": 0.8, "system": "Be: brief\n# really"})
    (tmp_path / "serve.yaml").write_text(serve_yaml(scored, source))
    settings = load_settings(tmp_path / "serve.yaml", {})
    assert (settings.generator, settings.sampling.system) == (source.generator, source.sampling["system"])
    assert (settings.default_n, settings.default_strategy, settings.default_k) == (32, "rr.majk", 3)
    (sentence,) = missing(scored, source)
    assert "Name it with --evaluator" in sentence
