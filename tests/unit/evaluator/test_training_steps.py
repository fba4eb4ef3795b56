"""Evaluators on the samples of several training steps."""

import json

from quorum.commands.trained_evaluator import _of_last_steps
from quorum.evaluator.training.graded_samples import grouped, read_samples
from quorum.samples import read_rows, write_rows


def test_all_steps_teach_and_only_the_last_one_votes(tmp_path):
    for step in (2, 10):
        row = {"id": "sum", "problem": "What is 4 + 6?", "generation": f"\\boxed{{{step}}}", "expected_answer": "10"}
        (tmp_path / f"step_{step}.jsonl").write_text(json.dumps(row))
    samples = list(read_samples([tmp_path]))
    assert [group.is_mixed for group in grouped(samples)] == [True]
    write_rows((row for row, _ in samples), held_out := tmp_path / "held-out.jsonl")
    assert [row.generation for row in _of_last_steps(list(read_rows([held_out])))] == ["\\boxed{10}"]
