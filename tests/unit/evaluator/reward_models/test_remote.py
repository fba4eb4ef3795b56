"""Reward models behind servers. tests/reward_server.py stands in for them."""

import math

import pytest

from quorum.errors import InputError
from quorum.evaluator.reward_models.remote import find_reward_server
from quorum.loading.by_name import load_evaluator
from tests.reward_server import LIMIT, RewardStandIn, activated, logits

PROBLEM, RIGHT, WRONG = "What is 3 + 4?", "3 + 4 = 7", "3 + 4 = 8"
SERVERS = {
    "vLLM, chat model with one label": RewardStandIn("classify"),
    "vLLM, chat model with two labels": RewardStandIn("classify", num_labels=2),
    "vLLM, without activation": RewardStandIn("classify", activates=False),
    "vLLM, no template": RewardStandIn("classify", num_labels=2, has_template=False),
    "vLLM, cross-encoder": RewardStandIn("score"),
    "SGLang": RewardStandIn("sglang"),
    "text-embeddings-inference": RewardStandIn("tei"),
    "text-embeddings-inference, two labels": RewardStandIn("tei", num_labels=2),
}


@pytest.mark.slow
@pytest.mark.parametrize("kind", SERVERS)
def test_scores_are_those_of_the_model(kind: str) -> None:
    server = SERVERS[kind]
    with server.running():
        evaluator = load_evaluator(f"{server.url}#rm")
        right, wrong, same, empty, long = evaluator.score(
            PROBLEM, [RIGHT, WRONG, f"{RIGHT}\n<|im_end|>", "", "1" * (LIMIT + 1)]
        )
    assert right is not None
    assert wrong is not None
    assert 0 < wrong < 0.5 < right < 1
    assert (same, empty, long) == (right, None, None)
    if server.kind == "classify" and server.has_template:
        assert right == pytest.approx(activated(logits(RIGHT, server.num_labels))[-1])
        body = next(body for _, body in server.asked if PROBLEM in str(body))  # requests arrive in any order
        assert body["messages"][0] == {"role": "user", "content": PROBLEM}
    assert ("not probabilities" in (evaluator.note or "")) == (server.num_labels == 1)
    assert ("plain text" in (evaluator.note or "")) == (kind in ("vLLM, no template", "SGLang"))


@pytest.mark.parametrize(("step_score", "expected"), [("last", 1), ("min", 0), ("prod", None)])
def test_scores_of_steps_become_one(step_score: str, expected: int | None) -> None:
    steps = ["3 + 4 = 8", "No, 3 + 4 = 7"]
    with RewardStandIn("pooling", num_labels=2).running() as server:
        evaluator = load_evaluator(f"{step_score}:{server.url}#prm")
        (score,) = evaluator.score(PROBLEM, ["\n\n".join(steps)])
    each = [activated(logits(step, 2))[1] for step in steps]
    assert score == pytest.approx(math.prod(each) if expected is None else each[expected])
    assert evaluator.name == f"{step_score}:prm"


def test_a_model_of_whole_solutions_has_no_steps() -> None:
    with RewardStandIn("classify").running() as server, pytest.raises(InputError, match="Leave out `min:`"):
        load_evaluator(f"min:{server.url}#rm")


def test_the_url_may_name_the_endpoint() -> None:
    with RewardStandIn("score").running() as server:
        assert find_reward_server([f"{server.url}/v1/score"], None) is not None
        assert {path for path, _ in server.asked} == {"/score"}
        with pytest.raises(InputError, match="does not score solutions here"):
            find_reward_server([f"{server.url}/classify"], None)


def test_rewards_above_one_are_ranked() -> None:
    """Without an activation, the first rewards may look like probabilities."""
    with RewardStandIn("classify", activates=False).running() as server:
        evaluator = load_evaluator(f"{server.url}#rm")
        scores = evaluator.score(PROBLEM, [f"{'1' * length}7" for length in (10, 100, 300)])
    assert scores == sorted(set(filter(None, scores)))
    assert all(score is not None and 0 < score < 1 for score in scores)


def test_the_gateway_of_sglang_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RewardStandIn, "answer", lambda *_: (404, {"detail": "Not Found"}))
    with RewardStandIn("sglang").running() as server, pytest.raises(InputError, match=r"no /classify.* worker's URL"):
        find_reward_server([server.url], None)
