"""The command and Python break ties alike."""

import json

import pytest

import quorum
from quorum.cli import main
from quorum.reranking.strategies import STRATEGIES

TEXTS = ["The answer is 5.", "The answer is 6."]


@pytest.mark.parametrize("strategy", [name for name in STRATEGIES if name != "first"])
def test_the_command_and_python_choose_the_same_of_two_equal_answers(strategy, tmp_path, capsys):
    questions = [f"Question {number}?" for number in range(20)]
    rows = (
        {"id": f"p{number}", "problem": question, "generation": text, "reward_model_score": 0.5}
        for number, question in enumerate(questions)
        for text in TEXTS
    )
    path = tmp_path / "rows.jsonl"
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    assert main(["rerank", str(path), "--strategy", strategy, "--workers", "1"]) == 0
    answers = [json.loads(line)["answer"] for line in capsys.readouterr().out.splitlines()]
    assert answers == [quorum.rerank(TEXTS, problem=q, scores=[0.5, 0.5], strategy=strategy).answer for q in questions]
    assert set(answers) == {"5", "6"}
