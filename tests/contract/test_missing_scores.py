"""A missing score never counts as a low one: in strategies, scoring rules and estimates."""

import json
import math

import pytest

import quorum
from quorum.cli import main
from quorum.reranking.strategies import STRATEGIES

SCORED = [name for name, strategy in STRATEGIES.items() if strategy.needs_scores]
TEXTS = [f"Try {i}. The answer is {5 if i < 2 else 6}." for i in range(17)]


class ShortOnly:
    """Like an evaluator with a small context, it cannot read the solutions that say 6."""

    name, num_tokens = "short", 0

    def score(self, problem, solutions):
        return [0.01 * (1 + ("Try 1." in text)) if "is 5" in text else None for text in solutions]


@pytest.mark.parametrize("strategy", SCORED)
@pytest.mark.parametrize("missing", [None, math.nan])
@pytest.mark.parametrize("known", [(0.0, 0.0), (0.01, 0.02), (0.9, 1.0)])
def test_two_scores_do_not_outweigh_fifteen_missing_ones(strategy, missing, known):
    chosen = quorum.rerank(TEXTS, scores=[*known, *[missing] * 15], strategy=strategy)
    assert chosen.answer == "6"
    assert any("no score" in note for note in chosen.notes)


@pytest.mark.parametrize("strategy", SCORED)
def test_nor_do_raw_rewards(strategy):
    rewards = {"reward_model_logit": [-7.0, 3.0, *[None] * 15]}
    assert quorum.rerank(TEXTS, scores=rewards, strategy=strategy).answer == "6"


@pytest.mark.parametrize("strategy", SCORED)
@pytest.mark.parametrize("scale", [1.0, 0.01])
def test_a_missing_score_is_no_high_one_either(strategy, scale):
    texts = [f"The answer is {answer}." for answer in (5, 5, 5, 6, 6, 6, 6, 7)]
    scores = [scale * score for score in (0.9, 0.8, 0.9, 0.1, 0.2, 0.1)]
    assert quorum.rerank(texts, scores=[*scores, None, None], strategy=strategy, top_n=3).answer == "5"


@pytest.mark.parametrize("strategy", SCORED)
def test_nor_does_it_win_a_tie_with_equal_scores(strategy):
    texts, scores = ["#### 31"] * 3 + ["#### 10"], [1.0, 1.0, 1.0, None]
    chosen = (quorum.rerank(texts, scores=scores, problem=f"{i}?", strategy=strategy, top_n=1) for i in range(20))
    assert {each.answer for each in chosen} == {"31"}


@pytest.mark.parametrize(
    ("strategy", "scoring"), [*((name, rule) for name in SCORED for rule in ("all", "exact")), ("w.rr", "lazy")]
)
def test_an_evaluator_that_cannot_read_the_majority(strategy, scoring):
    chosen = quorum.rerank(TEXTS, problem="Why?", evaluator=ShortOnly(), strategy=strategy, scoring=scoring)
    assert chosen.answer == "6"


def test_the_command_and_the_report_agree(tmp_path, capsys):
    rows = [
        {"id": str(p), "problem": f"{p}?", "expected_answer": "6", "generation": text, "reward_model_score": score}
        for p in range(3)
        for text, score in zip(TEXTS, [0.01, 0.02, *[None] * 15], strict=True)
    ]
    path = tmp_path / "rows.jsonl"
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    assert main(["rerank", str(path), "--workers", "1"]) == 0
    told = capsys.readouterr()
    assert [json.loads(line)["answer"] for line in told.out.splitlines()] == ["6"] * 3
    assert "3 problems: Some samples have no score" in told.err
    assert {m.name: m.value for m in quorum.report(path).metrics if m.name in SCORED} == dict.fromkeys(SCORED, 1.0)
