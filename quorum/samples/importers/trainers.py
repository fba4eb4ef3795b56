"""The logs of trainers: verl's `STEP.jsonl`, and TRL's `completions/completions_STEP.parquet`.

A reward knows the answer, so it is never a score. In a log without references, it is the only grade.
"""

import math
import re
from collections.abc import Mapping
from typing import Annotated, Any

from pydantic import BeforeValidator

from quorum.samples.fields.chat import solution_text
from quorum.samples.fields.columns import NAMES, column_named
from quorum.samples.importers.base import Fields, Importer, Origin, Question, Record, Rows, present
from quorum.samples.importers.table import as_text
from quorum.samples.rows import Row

_REFERENCES = (*(name for name in NAMES["expected_answer"] if name not in ("label", "correct")), "solution")
_CORRECTNESS = re.compile(r"correct|acc|answer|equation|exact", re.IGNORECASE)
Solution = Annotated[str, BeforeValidator(lambda value: solution_text(value) or "")]


class VerlRecord(Record):
    input: Question
    output: Solution
    score: float | None


class TrlRecord(Record):
    prompt: Question
    completion: Solution


def verl_rows(record: VerlRecord, origin: Origin) -> Rows:
    """Some reward functions also return `acc`, which is the grade without penalties."""
    extra = record.model_extra or {}
    row = _row(record.input, record.output, extra, origin, correctness=extra.get("acc", record.score))
    yield row | present(score=record.score, reward=record.score)


def trl_rows(record: TrlRecord, origin: Origin) -> Rows:
    """Each reward function has a column. The log lacks their weights, so the reward is their sum, as by default."""
    extra = record.model_extra or {}
    others = ("step", "advantage", column_named(_REFERENCES, extra))
    rewards = {name: value for name, value in extra.items() if isinstance(value, float) and name not in others}
    graders = [name for name in rewards if len(rewards) == 1 or (_CORRECTNESS.search(name) and "format" not in name)]
    row = _row(record.prompt, record.completion, extra, origin, correctness=rewards[graders[0]] if graders else None)
    known = list(filter(math.isfinite, rewards.values()))
    yield present(reward=math.fsum(known) if known else None) | row


def _row(problem: str, solution: str, extra: Mapping[str, Any], origin: Origin, *, correctness: object) -> Fields:
    reference = as_text(extra.get(column_named(_REFERENCES, extra) or ""))
    expected = reference.strip() or None if isinstance(reference, str) else None
    is_correct = correctness >= 1 if isinstance(correctness, int | float) and not math.isnan(correctness) else None
    problem_id = origin.shared_id(None, problem, expected)
    kept = {name: v for name, v in extra.items() if isinstance(v, str | int | float) and name not in Row.model_fields}
    return kept | present(
        id=problem_id,
        sample=origin.next_sample(problem_id),
        problem=problem,
        generation=solution,
        expected_answer=expected,
        symbolic_correct=is_correct if expected is None else None,
    )


def _matches(record: Mapping[str, Any], number: str, *others: str) -> bool:
    """A table that was made from a log has text for numbers, or fields of its own that must not get lost."""
    is_log = record.keys() >= {"step", number, *others} and isinstance(record[number], int | float)
    return is_log and record.keys().isdisjoint(Row.model_fields)


VERL = Importer("verl", VerlRecord, lambda record: _matches(record, "score", "input", "output"), verl_rows)
TRL = Importer("trl", TrlRecord, lambda record: _matches(record, "advantage", "prompt", "completion"), trl_rows)
