"""Find the column that holds the training step. A `step` may also number rows, or the lines of a solution."""

from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Any

from quorum.answers import extract_answer
from quorum.samples.detection.view import share
from quorum.samples.fields.columns import NAMES, column_named
from quorum.samples.formats.step_names import parse_step

CERTAIN = ("training_step", "global_step", "global_steps", "train_step", "checkpoint_step", "checkpoint", "ckpt")
WITH_REWARDS = ("iteration", "iter", "epoch")  # without a reward, these count the repeats of an evaluation
REWARD_NAMES = ("reward", "total_reward", "rewards", "score", "scores")
MAX_LINES = 30  # of a solution
MIN_COUNTED = 10  # records that count up, before that looks like their index

Records = Sequence[Mapping[str, Any]]


def named_like_step(record: Mapping[str, Any]) -> str | None:
    """The column that may hold the step, by its name alone."""
    names = [str(name) for name, value in record.items() if not isinstance(value, list | dict)]
    return column_named((*CERTAIN, "step", *WITH_REWARDS * _has_reward(record)), names)


def holds_steps(column: str, records: Records) -> bool:
    """Whether the values of a column in the first records of a file are training steps."""
    records = [record for record in records if parse_step(record.get(column)) is not None]
    if not records or column_named(CERTAIN, [column]):
        return bool(records)
    steps = [parse_step(record[column]) or 0 for record in records]
    problems = _texts(records, (*NAMES["problem"], *NAMES["id"]))
    recur = len(set(zip(problems, steps, strict=True))) > len(set(problems))
    if steps == sorted(steps):
        is_index = len(steps) >= MIN_COUNTED and all(b == a + 1 for a, b in pairwise(steps))
        return not is_index or recur or _has_reward(records[0])
    if all(b in (a + 1, min(steps)) for a, b in pairwise(steps)):  # lines state an answer only at the end
        texts = _texts(records, (*NAMES["generation"], "text"))
        early = [text for text, (a, b) in zip(texts, pairwise(steps), strict=False) if b > a]
        answered = share(" " not in text or extract_answer(text, last_number=False) is not None for text in early)
        return recur and answered > 0.5
    return recur or max(steps) > MAX_LINES or _has_reward(records[0])  # otherwise, how many steps a problem takes


def _has_reward(record: Mapping[str, Any]) -> bool:
    return column_named(("reward", "total_reward", "rewards", "advantage"), map(str, record)) is not None


def _texts(records: Records, names: Sequence[str]) -> list[str]:
    column = column_named(names, map(str, records[0])) or ""
    return [str(record.get(column, "")) for record in records]
