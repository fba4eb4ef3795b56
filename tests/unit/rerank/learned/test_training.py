"""Rerankers learn from graded samples, say what they gain, and know where their confidence holds."""

import json
import random
import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from threadpoolctl import threadpool_info, threadpool_limits

import quorum
from quorum.demo import DEMO_SAMPLES
from quorum.errors import InputError
from quorum.reranking.candidates import candidate_set
from quorum.reranking.grading.grade import GradedProblem, grade_rows
from quorum.reranking.learned.cross_validation import cross_validate
from quorum.reranking.learned.folds import Learner, split
from quorum.reranking.learned.priors import SAVED_HALF, Hyperparameters, half_of
from quorum.reranking.learned.reranker import Reranker
from quorum.reranking.learned.softmax import Groups, Prior, Regression
from quorum.reranking.learned.training import train
from quorum.reranking.selector import Ranking
from quorum.samples import read_rows
from quorum.samples.rows import Row
from quorum.types import Candidate

DOGS = "3 dogs have 4 legs each. How many legs is that?"
Fields = Callable[[bool, random.Random], dict[str, Any]]


def problems(number: int, *, tells: bool = True, fields: Fields = lambda *_: {}) -> list[GradedProblem]:
    """Sums with five solutions, of which one to four are right. With `tells`, the wrong ones add up wrongly."""
    draw = random.Random(3)
    rows = []
    for i in range(number):
        a, b = draw.randint(10, 90), 100 + i
        wrong = a + b + draw.choice([-2, -1, 1, 2])
        num_right = 1 + i % 4
        for j, answer in enumerate([a + b] * num_right + [wrong] * (5 - num_right)):
            text = f"{a} + {b} = {answer}\nThe answer is {answer}." if tells else f"The answer is {answer}."
            row = {"problem": f"What is {a} plus {b}?", "expected_answer": str(a + b), "generation": text}
            row |= {"predicted_answer": str(answer), **fields(answer == a + b, draw)}
            rows.append(Row(id=f"p{i}", sample=j, **row))
    return list(grade_rows(rows, workers=1, page_bytes=0, excerpt_chars=10**6).problems)


def rank(reranker: Reranker, texts: Sequence[str], problem: str = DOGS, **fields: Any) -> Ranking:
    candidates = [Candidate(i, quorum.extract(text), generation=text, **fields) for i, text in enumerate(texts)]
    return reranker.rank(candidate_set(problem, candidates))


@pytest.fixture(scope="module")
def sums() -> Reranker:
    return train(problems(60, fields=lambda *_: {"model": "org/Small-1B"}))


def test_learns_that_wrong_calculations_give_wrong_answers(sums: Reranker) -> None:
    assert sums.gain is not None
    assert (sums.gain.vote, sums.gain.reranker) == (0.5, 1.0)
    assert not sums.keeps_vote
    assert sums.weights["slip"] < 0
    assert "+50.0 points" in str(sums)
    assert sums.learned_from["num_samples"] == 300


def test_keeps_the_vote_if_nothing_else_tells_right_from_wrong() -> None:
    def by_vote(i: int, problem: GradedProblem) -> GradedProblem:
        majority = int(np.bincount(problem.labels).argmax())
        return replace(problem, correct=majority if i % 5 else 1 - majority)

    found = train([by_vote(i, problem) for i, problem in enumerate(problems(60))])
    assert found.keeps_vote
    assert "keeps the vote" in str(found)
    assert rank(found, ["3 * 4 = 12\n#### 12", *["3 * 4 = 14\n#### 14"] * 2]).answers[0].label == 1


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda found: found[:20], "Add 5 more"),
        (
            lambda found: [replace(p, candidates=p.candidates[:1], labels=p.labels[:1]) for p in found],
            "only one sample",
        ),
        (lambda found: [replace(p, correct=0, also_correct=frozenset([1])) for p in found], "all answers are right"),
        (lambda found: [replace(p, correct=None) for p in found], "all answers are wrong"),
    ],
)
def test_says_why_samples_cannot_teach(change: Any, message: str) -> None:
    with pytest.raises(InputError, match=message):
        train(change(problems(30)))


def test_learns_from_problems_whose_samples_all_agree() -> None:
    same = [replace(p, labels=(0,) * 5, correct=0 if i % 3 else None) for i, p in enumerate(problems(30, tells=False))]
    assert rank(train(same), ["#### 120"] * 5).answers[0].confidence == pytest.approx(2 / 3, abs=0.1)


def test_learns_from_answers_and_token_counts_alone() -> None:
    def bare(is_right: bool, draw: random.Random) -> dict[str, Any]:
        return {"generation": "", "problem": "", "num_generated_tokens": draw.randint(900, 1100) * (3 - 2 * is_right)}

    found = train(problems(40, fields=bare))
    assert found.gain is not None
    assert found.gain.reranker == 1.0
    assert not found.selector.needs.texts
    short, long = found.score_candidates("", [Candidate(0, "5", num_tokens=1000), Candidate(1, "6", num_tokens=3000)])
    assert short > 0.8 > 0.2 > long


def test_combines_named_score_columns() -> None:
    def scores(is_right: bool, draw: random.Random) -> dict[str, Any]:
        return {"prm": 1 / (1 + np.exp(draw.gauss(1 - 2 * is_right, 2))), "orm": draw.gauss(20 * is_right - 50, 20)}

    scored = problems(200, tells=False, fields=scores)
    found = {
        names: cross_validate(scored, scores=names).gain.reranker for names in [("prm",), ("orm",), ("prm", "orm")]
    }
    assert found["prm", "orm"] > max(found["prm",], found["orm",]) + 0.03 > 0.75
    both = train(scored[:60], scores=["prm", "orm"])
    assert {"summed_logit:prm", "score:orm"} <= both.weights.keys()
    assert "summed_logit:orm" not in both.weights
    assert 'with scores in "' in str(rank(both, ["#### 12"]).caveat)
    with pytest.raises(InputError, match=r'have a number in "rm"\. Fields with numbers: orm, prm'):
        train(scored, scores=["rm"])


def test_knows_which_model_wrote_a_solution() -> None:
    gain = train(problems(60, tells=False, fields=lambda right, _: {"model": "good" if right else "bad"})).gain
    assert gain is not None
    assert gain.reranker == 1.0
    assert gain.without_models is not None
    assert gain.without_models < gain.points


def test_reads_the_end_of_long_solutions_and_their_reasoning(sums: Reranker) -> None:
    thoughts = "Let me think about the dogs.\n" * 10_000
    texts = [thoughts + "3 * 4 = 14\n#### 14"] * 2 + [thoughts + "3 * 4 = 12\n#### 12"]
    assert rank(sums, texts).answers[0].label == 1
    candidates = [Candidate(i, text[-2:], generation=text[-7:], reasoning=text[:-8]) for i, text in enumerate(texts)]
    assert sums.rank(candidate_set(DOGS, candidates)).answers[0].label == 1


@pytest.mark.parametrize(
    ("wrong", "num_right", "sentence"),
    [
        (
            ["3 * 4 = 14\n#### 14"] * 3,
            2,
            "14 has more votes, but all 3 of its solutions (rest on|contain) a wrong calc",
        ),
        (["3 * 4 = 14\n#### 14"], 1, "14 has as many votes as 12, but its solution (rests on|contains) a wrong calc"),
        (["3 * 4 = 14\n#### 14"] * 3 + ["4 * 3 = 12\n12 + 2 = 14"], 3, "14 has more votes, but 3 of its 4 solutions "),
        (["3 * 4 = 14\n#### 14"], 3, r"12 also wins the vote, with 3 of 4 solutions against 1\.$"),
    ],
)
def test_explains_its_choice_against_the_vote(sums: Reranker, wrong: list[str], num_right: int, sentence: str) -> None:
    assert re.match(sentence, rank(sums, wrong + ["3 * 4 = 12\n#### 12"] * num_right).explanation)


@pytest.mark.parametrize(
    ("texts", "problem", "fields", "reason"),
    [
        (["30 + 140 = 170\nThe answer is 170."], "What is 30 plus 140?", {"model": "http://host/v1#small-1b"}, None),
        (["30 + 140 = 170\nThe answer is 170."] * 6, "What is 30 plus 140?", {}, "1 to 5 samples per problem"),
        (["30 + 140 = 170\nThe answer is 170."], "What is 30 plus 140?", {"model": "Large"}, 'not of "Large"'),
        (["Let me think. " * 99 + "#### 170"], "What is 30 plus 140?", {}, "longer solutions"),
        (["30 + 140 = 170\nThe answer is 170."], r"Is \sqrt{x^2} = 1?", {}, "more formulas"),
    ],
)
def test_is_calibrated_only_where_it_learned(
    sums: Reranker, texts: list[str], problem: str, fields: dict[str, Any], reason: str | None
) -> None:
    found = rank(sums, texts, problem, **fields)
    assert found.confidence_kind == ("uncalibrated" if reason else "calibrated")
    assert found.caveat is None if reason is None else reason in found.caveat


def test_refuses_a_maximum_risk_outside_its_scope(sums: Reranker) -> None:
    sums = replace(sums, learned_from={"num_problems": 200})
    sums.selector.check_risk(0.1, num_samples=5, models=["org/Small-1B"])
    for num_samples, models in ((32, []), (None, ["other"])):
        with pytest.raises(InputError, match="--max-risk needs a calibrated confidence"):
            sums.selector.check_risk(0.1, num_samples=num_samples, models=models)


def test_notices_that_many_problems_differ_a_little(sums: Reranker) -> None:
    solved = [Candidate(0, "170", generation="30 + 140 = 170\nThe answer is 170.")]
    assert sums.shift_note([("What is 30 plus 140?", solved)] * 30) is None
    assert rank(sums, [solved[0].generation], "Say, what is 30 plus 140?").caveat is None
    assert "longer problems" in str(sums.shift_note([("Say, what is 30 plus 140?", solved)] * 30))


def test_a_fold_is_judged_by_the_prior_that_has_not_seen_it() -> None:
    assert half_of(DOGS) == half_of(f"Question: {DOGS}\nThink step by step.")
    half = np.arange(30) % 3 // 2
    nothing = Groups(np.zeros((0, 1)), np.zeros(0, bool), np.zeros(0, int), np.zeros(0, int), np.zeros(0))
    priors = Prior(np.array([0.0]), np.ones(1), 1.0), Prior(np.array([1.0]), np.ones(1), 1.0)  # each names its half
    folds = split(half, seed=0)
    held_out = Learner(nothing, [Hyperparameters("", 0, priors)], half, folds).held_out()
    assert (held_out.weights_WF[held_out.row_KP, 0] == 1 - half).all()
    assert len({tuple(row) for row in folds}) == len(folds) > 1


def test_a_fit_does_not_depend_on_the_fits_before_it() -> None:
    """Of two answers, the one with the feature is right in 3 of 4 problems, so its weight is log 3."""
    is_right = np.array([True, False] * 3 + [False, True] * 3)
    groups = Groups(np.array([[1.0], [0.0]] * 6), is_right, np.full(6, 2), np.arange(6), np.full(6, 100.0))
    regression = Regression(groups, Prior(np.zeros(1), np.ones(1), 1e-6))
    assert regression.fit() == pytest.approx([0], abs=0.01)
    assert regression.fit(np.arange(6) < 4) == pytest.approx([np.log(3)], abs=0.01)


@pytest.fixture(scope="module")
def demo() -> tuple[GradedProblem, ...]:
    return grade_rows(read_rows([Path(str(DEMO_SAMPLES))]), workers=1).problems


@pytest.fixture(scope="module")
def trained(demo: tuple[GradedProblem, ...]) -> Reranker:
    return train([problem for problem in demo if half_of(problem.problem.text) == SAVED_HALF])


@pytest.fixture(scope="module")
def held_out(demo: tuple[GradedProblem, ...]) -> list[GradedProblem]:
    return [problem for problem in demo if half_of(problem.problem.text) != SAVED_HALF]


@pytest.mark.slow
@pytest.mark.parametrize("n", [1, 4, 16])
def test_confidence_is_near_accuracy_on_real_samples(trained: Reranker, held_out: list[GradedProblem], n: int) -> None:
    found = []
    for problem in held_out:
        for start in range(0, min(16, 3 * n), n):
            some = candidate_set(problem.problem.text, problem.candidates[start:][:n], problem.labels[start:][:n])
            for best in trained.rank(some).answers[:1]:
                label = problem.label_of[some.clusters[best.label].first_sample]
                found.append((best.confidence, problem.is_correct(label)))
    confidence, is_right = np.array(found).T
    assert abs(confidence.mean() - is_right.mean()) < 0.08  # the standard error is 0.04 with 100 problems
    assert is_right[confidence > np.median(confidence)].mean() > is_right.mean() + 0.1


def test_scores_a_solution_alone(trained: Reranker) -> None:
    texts = ["3 * 4 = 12\n#### 12", "3 * 4 = 14\n#### 14", "banana #### 77", "I do not know"]
    right, wrong, banana, nothing = scores = trained.score(DOGS, texts)
    assert right > 2 * max(wrong, banana)
    assert nothing == 0
    assert scores == [trained.score(DOGS, [text])[0] for text in texts]


def test_held_out_results_agree_with_each_other(demo: tuple[GradedProblem, ...]) -> None:
    found = cross_validate(demo[:60])
    reranker, vote = (values[:60] for values in found.outcomes)
    assert found.right([(p, range(16)) for p in range(60)]) == pytest.approx(reranker)
    assert found.accuracy(16, vote) == pytest.approx(reranker)
    assert found.right([(p, [3]) for p in range(60)]).tolist() == [problem.is_right[3] for problem in demo[:60]]
    assert [len(scores) for scores in found.solution_scores] == [16] * 60


# From a file of version 1 that was made before some features existed. Its scores must stay the same.
OLD_WEIGHTS = {
    "corrected_votes": 9.28, "zero": -3.55, "share": 3.05, "passes_others": 2.65, "negative": -2.63, "whole": 2.18,
    "num_calculations": 1.83, "tokens": 1.77, "none": 1.75, "none_answered": 1.69, "score": 1.64, "mentions": 1.58,
    "tail_prob": 1.55, "no_number": 1.52, "decimals": 1.44, "length": -1.42, "wrong_calculation": -1.33,
    "agreement": 1.31, "summed_score": -1.29, "uses_all": 1.16, "none_top_share": -1.15, "log_votes": 1.14,
    "no_calculation": 1.04, "share_unknown": 0.91, "best_score": 0.87, "none_distinct": 0.84, "slip": -0.8,
    "share_wrong": 0.71, "unknown_number": 0.67, "ends_in_answer": -0.61, "unused_results": -0.55, "token_prob": -0.54,
    "uses": 0.46, "calculates_answer": 0.45, "rounded_votes": 0.39, "wordier": -0.35, "longer": -0.32, "one_step": 0.27,
    "on_the_way": 0.22, "far_off": -0.19, "cut_off": -0.18, "repeats": -0.17, "given": -0.1,
}  # fmt: skip


def test_files_of_version_1_choose_as_before(tmp_path: Path, demo: tuple[GradedProblem, ...]) -> None:
    checks = {name: {"weight": weight, "meaning": ""} for name, weight in OLD_WEIGHTS.items()}
    path, learned_from = tmp_path / "reranker", {"num_problems": 10, "num_samples": 160}
    path.write_text(json.dumps({"kind": "reranker", "version": 1, "checks": checks, "learned_from": learned_from}))
    old = Reranker.load(path)
    found = [old.rank(candidate_set(p.problem.text, p.candidates, p.labels)) for p in demo[:3]]
    assert [[a.confidence for a in sorted(r.answers, key=lambda a: a.label)][:4] for r in found] == [
        pytest.approx([0.107, 0.000134, 0.011465, 0.048455], abs=1e-6),
        pytest.approx([0.958881, 0.005069, 0.002068, 0.000604], abs=1e-6),
        pytest.approx([0.010201, 0.209883, 0.009337, 0.035597], abs=1e-6),
    ]
    assert found[0].confidence_kind == "calibrated"
    assert "12 to 16 samples per problem, and there are fewer" in str(rank(old, ["#### 12"]).caveat)
    with pytest.raises(InputError, match="cannot score one alone"):
        old.score_candidates(DOGS, demo[0].candidates)


def test_a_reranker_is_a_readable_file(tmp_path: Path, trained: Reranker) -> None:
    path = tmp_path / "reranker"
    trained.save(path)
    assert all(feature["meaning"] for feature in json.loads(path.read_text())["checks"].values())
    assert replace(Reranker.load(path), name=trained.name) == trained


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"version": 99}, "another version"),
        ({"checks": {}}, "would choose at random"),
        ({"checks": {}, "version": 1}, "would choose at random"),
        ({"checks": {"none": {"weight": 1}, "share": {"weight": 0}}}, "would choose at random"),
        ({"checks": {"luck": {"weight": 1}}}, 'feature "luck"'),
        ({"checks": {"slip": {"weight": "much"}}}, "must be a number"),
        ({"checks": {"slip": {"weight": float("nan")}}}, "must be a number"),
        ({"checks": [1]}, "is damaged"),
        ({"solution": None}, "is damaged"),
        ({"solution": {"features": {"share": {}}}}, 'feature "share" of solutions'),
        ({"scope": {"ranges": {"log_tokens": {"low": 1}}}}, "is damaged"),
        ({"kind": "probe"}, "is no reranker"),
    ],
)
def test_says_what_is_wrong_with_a_file(tmp_path: Path, sums: Reranker, change: dict[str, Any], message: str) -> None:
    path = tmp_path / "reranker"
    sums.save(path)
    path.write_text(json.dumps(json.loads(path.read_text()) | change))
    with pytest.raises(InputError, match=message):
        Reranker.load(path)


def test_python_trains_on_one_thread_and_restores_the_others(monkeypatch: pytest.MonkeyPatch) -> None:
    def num_threads() -> set[int]:
        return {pool["num_threads"] for pool in threadpool_info() if pool["user_api"] == "blas"}

    seen = []
    monkeypatch.setattr("quorum.api.rerankers.train", lambda *_, **__: seen.append(num_threads()))
    with threadpool_limits(2, user_api="blas"):
        quorum.train_reranker(DEMO_SAMPLES, limit=1)
        assert (seen, num_threads()) == ([{1}], {2})
