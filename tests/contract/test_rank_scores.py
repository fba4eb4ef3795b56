"""Raw rewards and products of steps choose alike in Python, commands, routes, reports and plans."""

import itertools
import json
import math
import random
import re
import sys
from statistics import fmean

import httpx2 as httpx
import numpy as np
import pytest

import quorum
from quorum.cli import main
from quorum.evaluator.calibration import ScoreMap, fit
from quorum.loading.by_name import load_evaluator
from quorum.reranking.batch.paid_calls import PaidCalls
from quorum.reranking.estimators.estimates import estimate
from quorum.reranking.grading.grade import grade_rows
from quorum.reranking.strategies import STRATEGIES
from quorum.reranking.strategy_selector import SOFTMAX
from quorum.samples import Row
from quorum.samples.rank_scores import LOGIT, SCORE, reward_score, score_fields
from tests.chat_server import ChatServer
from tests.reward_server import RewardStandIn
from tests.scripted_server import scripted_server
from tests.stand_in import stand_in

QUESTION, TEXTS = "What is 2 + 5?", ["#### 6", "So\n#### 6", "#### 7"]
REWARDS = [3.59, 3.59, 23.0]  # from the card of Skywork-Reward-V2
SCORED = [name for name, strategy in STRATEGIES.items() if strategy.needs_scores]


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def reward_model(monkeypatch):
    monkeypatch.setattr("tests.reward_server.logits", lambda text, _: [23.0 if text.strip().endswith("7") else 3.59])
    with RewardStandIn("classify").running() as server:
        yield server.url


@pytest.fixture
def generator():
    texts = itertools.cycle(TEXTS)
    with ChatServer(lambda body: {"content": next(texts)}).running() as server:
        yield server.url


def write(**columns):
    with open("in.jsonl", "w") as file:
        for i, text in enumerate(TEXTS):
            row = {"id": "a", "sample": i, "problem": QUESTION, "expected_answer": "7", "generation": text}
            print(json.dumps(row | {name: values[i] for name, values in columns.items()}), file=file)


def run(command, output="out.jsonl"):
    assert main([*command.split(), "-o", output, "--overwrite"]) == 0
    with open(output) as file:
        return [json.loads(line) for line in file]


def random_rows(num_problems, num_samples, *, scale, shift=0.0):
    stream, rows = random.Random(0), []
    for problem, sample in itertools.product(range(num_problems), range(num_samples)):
        answer = stream.choice("1234")
        score = reward_score(scale * stream.gauss(2 * (answer == "1"), 1) + shift)
        row = {"id": f"p{problem}", "sample": sample, "problem": f"Is it {problem}?", "expected_answer": "1"}
        rows.append({**row, "generation": f"#### {answer}", **score_fields(score)})
    return rows


@pytest.mark.parametrize("strategy", SCORED)
def test_a_constant_changes_no_choice(strategy):
    stream = random.Random(0)
    for _ in range(15):
        answers, rewards = stream.choices("1234", k=8), [stream.randrange(20) / 4 for _ in range(8)]
        shifted = ({LOGIT: [reward + shift for reward in rewards]} for shift in (0, 0.1, 23, 50, -50, 5000, -5000))
        results = [quorum.rerank(answers, scores, strategy=strategy, k=2, top_n=3) for scores in shifted]
        assert len({(result.index, result.confidence) for result in results}) == 1


def test_a_huge_reward_outside_the_largest_clusters_does_not_tie_the_others():
    assert quorum.rerank(list("111223"), {LOGIT: [0, 0, 0, 5, 5, 90]}, k=2).answer == "2"


def test_missing_rewards_are_left_out():
    assert quorum.rerank(list("1123"), {LOGIT: [None, 40, 50, math.nan]}).answer == "2"


@pytest.mark.parametrize("best", [math.inf, np.float32("inf"), "inf", np.float32(30)])
def test_an_infinite_reward_wins(best):
    assert quorum.rerank(TEXTS, {LOGIT: [1, 1, best]}).answer == "7"
    rows = [{"generation": text, LOGIT: reward} for text, reward in zip(TEXTS, [1, 1, best], strict=True)]
    assert quorum.rerank(rows).answer == "7"
    assert quorum.rerank(TEXTS, {LOGIT: [-math.inf, -math.inf, -1e9]}).answer == "7"


def test_an_integer_beyond_floats_is_bad_input():
    with pytest.raises(quorum.InputError, match="too large"):
        quorum.rerank(TEXTS, {LOGIT: [1, 1, 10**400]})


def test_rewards_given_as_probabilities_name_their_field():
    with pytest.raises(quorum.InputError, match=LOGIT):
        quorum.rerank(TEXTS, REWARDS)


def test_a_probability_among_rewards_is_refused_and_a_missing_score_is_not():
    rows = [{"generation": text, LOGIT: reward} for text, reward in zip(TEXTS, [20, 21, 30], strict=True)]
    with pytest.raises(quorum.InputError, match="sample 0 has a raw reward, and sample 3 a probability"):
        quorum.rerank([*rows, {"generation": "#### 8", SCORE: 0.0}])
    for failed in ({SCORE: math.nan}, {}, {SCORE: 0.0, "finish_reason": "error"}):
        assert quorum.rerank([*rows, {"generation": "#### 8", **failed}]).answer == "7"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rewards", "options"),
    [
        ([3.2, 3.59, 23.0], "--score reward --score-transform sigmoid"),
        ([0.1, 0.2, 0.9], "--score reward"),
        ([0, 0, 1], None),  # grades
    ],
)
def test_rerank_points_out_rewards_that_it_did_not_read(rewards, options, capsys):
    write(reward=rewards)
    assert run("rerank in.jsonl")[0]["answer"] == "6"
    advice = re.findall(r"add `(--score .*)`", capsys.readouterr().err)
    assert advice == ([options] if options else [])
    for given in advice:
        assert run(f"rerank in.jsonl {given}")[0]["answer"] == "7"
        assert "No column" not in capsys.readouterr().err


@pytest.mark.slow
def test_a_file_with_both_kinds_in_one_problem_is_refused_until_it_is_scored_again(reward_model, capsys):
    scores = [{LOGIT: 20}, {SCORE: 0.0}, {LOGIT: 30}]
    with open("in.jsonl", "w") as file:
        for i, (text, score) in enumerate(zip(TEXTS, scores, strict=True)):
            row = {"id": "a", "sample": i, "problem": QUESTION, "expected_answer": "7", "generation": text}
            print(json.dumps(row | score), file=file)
    for command in ("rerank", "report", "plan"):
        assert main([command, "in.jsonl"]) == 2
        assert 'sample 0 of problem "a" has a raw reward, and sample 1 a probability' in capsys.readouterr().err
    assert run(f"rerank in.jsonl --evaluator {reward_model}")[0]["answer"] == "7"
    run(f"score in.jsonl --evaluator {reward_model}", "scored.jsonl")
    assert run("rerank scored.jsonl")[0]["answer"] == "7"


@pytest.mark.slow
def test_commands_keep_the_raw_reward(reward_model, capsys):
    write()
    rows = run(f"score in.jsonl --evaluator {reward_model}", "scored.jsonl")
    assert [(row[LOGIT], row["score_kind"]) for row in rows] == [(reward, "reward") for reward in REWARDS]
    (chosen,) = run("rerank scored.jsonl")
    assert "softmax" in capsys.readouterr().err
    assert (chosen["answer"], chosen["confidence_kind"], chosen["explanation"]) == ("7", "vote share", SOFTMAX)
    assert run(f"rerank in.jsonl --evaluator {reward_model}") == [chosen]
    assert run("rerank scored.jsonl --scoring lazy")[0]["answer"] == quorum.rerank(rows).answer == "7"
    with stand_in() as url:
        assert not {LOGIT, "score_kind"} & run(f"score scored.jsonl --evaluator verdicts:{url}")[0].keys()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("columns", "options", "answer"),
    [
        ({SCORE: REWARDS}, "--score-transform sigmoid", "7"),
        ({"orm": [40, 40, 50]}, "--score orm --score-transform sigmoid", "7"),
        ({"prm": [[0.1] * 40, [0.1] * 40, [0.5] * 40]}, "--score prm --step-score prod", "7"),
        ({LOGIT: [1, 1, math.inf]}, "", "7"),
        ({LOGIT: [1, 1, 10**400]}, "", "7"),
        ({"orm": [1, 1, 10**400]}, "--score orm --score-transform sigmoid", "7"),
        ({SCORE: [0.973, 0.973, 1.0]}, "", "6"),  # rows without raw rewards
        ({SCORE: [0.9, 0.9, 0.1], LOGIT: REWARDS}, "", "6"),  # the user has replaced the scores
    ],
)
def test_files(columns, options, answer):
    write(**columns)
    assert run(f"rerank in.jsonl {options}")[0]["answer"] == answer


@pytest.mark.parametrize("options", [{}, {"scoring": "lazy"}, {"stop": "lossless"}, {"stop": "anytime:0.05"}])
def test_solving(options, generator, reward_model):
    solved = quorum.Solver(generator=generator, evaluator=reward_model, n=6, **options).solve(QUESTION)
    assert (solved.answer, SOFTMAX in solved.notes) == ("7", True)
    assert options.get("stop") != "lossless" or solved.usage.num_samples == 6


@pytest.mark.slow
def test_routes(generator, reward_model):
    with (
        scripted_server(module=__name__, generator=generator, evaluator=reward_model) as server,
        httpx.Client(base_url=server.url, timeout=300) as client,
    ):
        assert client.post("/v1/score", json={"question": QUESTION, "solutions": TEXTS}).json()[LOGIT] == REWARDS
        given = [{"answer": text[-1], "scores": {LOGIT: r}} for text, r in zip(TEXTS, REWARDS, strict=True)]
        named = [{"answer": text[-1], LOGIT: r} for text, r in zip(TEXTS, REWARDS, strict=True)]
        for route, body in (
            ("/v1/solve", {"question": QUESTION, "n": 3}),
            ("/v1/rerank", {"question": QUESTION, "candidates": [{"text": text} for text in TEXTS]}),
            ("/v1/rerank", {"candidates": given}),
            ("/v1/rerank", {"candidates": named}),
        ):
            result = client.post(route, json=body).json()
            assert (result["answer"], SOFTMAX in result["notes"]) == ("7", True)
        for strategy in SCORED:
            result = client.post("/v1/rerank", json={"candidates": named, "strategy": strategy, "top_n": 1}).json()
            same = quorum.rerank(TEXTS, {LOGIT: REWARDS}, strategy=strategy, top_n=1)
            assert (result["index"], result["confidence"]) == (same.index, same.confidence)
            assert [candidate[LOGIT] for candidate in result["candidates"]] == REWARDS
        solved = client.post("/v1/solve", json={"question": QUESTION, "n": 3, "return_candidates": True}).json()
        shown = [
            {name: c[name] for name in ("sample", "answer", "score", LOGIT)} | {"cluster": int(c["answer"])}
            for c in solved["candidates"]
        ]
        explained = client.post("/v1/explain", json={"question": QUESTION, "candidates": shown}).json()
        assert next(row["sample"] for row in explained["strategies"] if row["name"] == "w.rr") == solved["sample"]
        for candidates in ([{"answer": "7", "score": 23.0}], [*named, {"answer": "8", "score": 0.0}]):
            refused = client.post("/v1/rerank", json={"candidates": candidates})
            assert (refused.status_code, LOGIT in refused.text) == (422, True)


def test_an_interrupted_run_keeps_the_rewards_that_it_paid_for(reward_model, tmp_path, monkeypatch):
    evaluator = load_evaluator(reward_model)
    PaidCalls(tmp_path / "calls").keeping(evaluator).score(QUESTION, TEXTS)
    monkeypatch.setattr("tests.reward_server.logits", lambda *_: [0.0])
    assert [s.logit for s in PaidCalls(tmp_path / "calls").keeping(evaluator).score(QUESTION, TEXTS)] == REWARDS


@pytest.mark.slow
@pytest.mark.parametrize("scale", [0.5, 40])
def test_estimates_equal_choosing_from_each_subset(scale):
    rows = random_rows(6, 5, scale=scale)
    problems = grade_rows(map(Row.model_validate, rows), workers=1).problems
    for found in estimate(problems, sample_sizes=[3, 5], ks=[2], top_ns=[2]):
        if found.name in SCORED:
            subsets = (s for start in range(0, 30, 5) for s in itertools.combinations(rows[start : start + 5], found.n))
            expected = fmean(quorum.rerank(s, strategy=found.name, k=2, top_n=2).answer == "1" for s in subsets)
            assert found.values.mean() == pytest.approx(expected, abs=1e-9 + 4 * found.standard_error)


@pytest.mark.slow
def test_reports_and_plans_offer_no_rule_that_needs_probabilities():
    rows = random_rows(12, 8, scale=5, shift=50)
    report, planned = quorum.report(rows, stopping=True).as_dict(), quorum.plan(rows, reranker=False, n=[8])
    assert SOFTMAX in " ".join(report["warnings"])
    assert SOFTMAX in " ".join(planned.notes)
    assert not report["scoring"]
    assert {rule["strategy"] for rule in report["stopping"]["rules"]} == {"maj1"}
    assert {plan.strategy for plan in planned.plans if plan.stop} == {"maj1"}
    assert not {plan.scoring for plan in planned.plans} & {"exact", "lazy"}


@pytest.mark.slow
def test_a_reranker_learns_from_large_rewards():
    rows = random_rows(120, 4, scale=5, shift=100)
    reranker = quorum.train_reranker(rows)
    assert quorum.rerank(TEXTS, {LOGIT: [95, 95, 115]}, problem=QUESTION, evaluator=reranker).answer == "7"


@pytest.mark.parametrize("method", ["platt", "isotonic"])
def test_calibration_reads_the_raw_reward(method):
    probabilities = []
    for shift in (0, 100):
        rows = random_rows(100, 4, scale=3, shift=shift)
        correct = np.array([row["generation"] == "#### 1" for row in rows])
        fitted = fit(method, [reward_score(row[LOGIT]) for row in rows], correct)
        stored = ScoreMap.model_validate_json(fitted.model_dump_json())
        probabilities.append([stored(reward_score(reward + shift)) for reward in (-5, 3, 12, 80, 90)])
    assert probabilities[0] == pytest.approx(probabilities[1], abs=1e-4)
    assert probabilities[1] == sorted(set(probabilities[1]))
    assert probabilities[1][0] < 0.05 < 0.9 < probabilities[1][2]


if __name__ == "__main__":
    quorum.serve(**json.loads(sys.argv[1]))
