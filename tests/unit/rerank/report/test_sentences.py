"""Sentences of a report that could mislead."""

import random

import pytest

import quorum
from quorum.reranking.report.findings import findings


def rows_of(answers, expected=lambda problem: "1", **fields):
    return [
        {"id": f"p{p}", "sample": s, "predicted_answer": answer, "expected_answer": expected(p), **fields}
        for p, of_problem in enumerate(answers)
        for s, answer in enumerate(of_problem)
    ]


@pytest.mark.slow
def test_scores_that_rank_well_within_problems_are_not_called_useless():
    draw = random.Random(0)

    def sentence(lead):
        rows = rows_of(["1" * 7 + "2", "1" + "2" * 7] * 60)
        for row in rows:
            is_easy, is_right = int(row["id"][1:]) % 2 == 0, row["predicted_answer"] == "1"
            row["reward_model_score"] = 0.5 * is_easy + 0.3 * draw.random() + lead * is_right
        return next(text for text in findings(quorum.report(rows)) if "Across problems" in text)

    assert "does not help" not in sentence(0.07)
    assert "does not help" in sentence(0)


@pytest.mark.slow
def test_scores_of_steps_suggest_the_other_way_to_reduce_them():
    table = [{"question": "1?", "gold": "1", "responses": ["#### 1", "#### 2"], "scores": [[0.9, 0.8], [0.1, 0.9]]}]
    assert "try `--step-score min`" in str(quorum.report(table))
    assert "--step-score" not in str(quorum.report(table, step_score="min"))
    rows = rows_of(["12"], step_scores=[0.5, 0.9], reward_model_score=0.9)
    assert "`--score step_scores --step-score min`" in str(quorum.report(rows))
    assert "--step-score" not in str(quorum.report(rows, score="step_scores", step_score="min"))


def test_pass_at_n_is_no_bound_to_aim_at_for_multiple_choice(tmp_path):
    report = quorum.report(rows_of(["AABC"] * 8, expected=lambda problem: "ABCD"[problem % 4]))
    assert "perfect reranker" not in str(report)
    assert "with 4 choices, 4 random guesses would hit 68.4%" in str(report)
    report.save(tmp_path)
    assert "Best possible" not in (tmp_path / "report.html").read_text()


def test_one_short_problem_does_not_hide_the_vote_of_the_others():
    text = str(quorum.report(rows_of(["112"] * 11 + ["1"])))
    assert "the majority vote over 3 on 100.0%" in text
    assert "nothing to choose from" not in text


def test_the_page_says_the_main_figures_once():
    report = quorum.report(rows_of(["112", "122", "123", "111"] * 5))
    vote, best = (f"{100 * m.value:.1f}%" for m in report.metrics if m.name in ("maj1", "pass") and m.n == 3)
    assert all(figure in " ".join(findings(report)) for figure in (vote, best))
    assert not any(f"is right on {vote}" in text or "perfect" in text for text in findings(report, has_tiles=True))
