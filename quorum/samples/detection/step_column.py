"""Find the column that holds the training step. A `step` may also number rows, or the lines of a solution."""

from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Any

from quorum.answers import extract_answer
from quorum.samples.detection.view import share
from quorum.samples.fields.columns import NAMES, column_named, value_of
from quorum.samples.formats.contents import REWARDS
from quorum.samples.formats.step_names import parse_step

CERTAIN = ("training_step", "global_step", "global_steps", "train_step", "checkpoint_step", "checkpoint", "ckpt")
NESTED = "run.work.step"  # prime-rl's
WITH_REWARDS = ("iteration", "iter", "epoch")  # without a reward, these count the repeats of an evaluation
REWARD_NAMES = ("reward", "total_reward", "rewards", "score", "scores")
MAX_LINES = 30  # of a solution
MIN_COUNTED = 10  # records that count up, before that looks like their index

Records = Sequence[Mapping[str, Any]]


def named_like_step(record: Mapping[str, Any]) -> str | None:
    """The column that may hold the step, by its name alone."""
    if value_of(record, NESTED) is not None:
        return NESTED
    names = [str(name) for name, value in record.items() if not isinstance(value, list | dict)]
    if _has_reward(record):
        return column_named((*CERTAIN, "step", *WITH_REWARDS), names)
    return column_named((*CERTAIN, "step"), names)


def holds_steps(column: str, records: Records) -> bool:
    """Whether the values of a column in the first records of a file are training steps."""
    if column == NESTED:
        return True
    records = [record for record in records if parse_step(record.get(column)) is not None]
    if not records:
        return False
    if column_named(CERTAIN, [column]):
        return True
    steps = [parse_step(record[column]) or 0 for record in records]
    problems = _texts(records, (*NAMES["problem"], *NAMES["id"]))
    problems_recur = len(set(zip(problems, steps, strict=True))) > len(set(problems))  # at another step
    has_reward = _has_reward(records[0])

    if steps == sorted(steps):
        looks_like_index = len(steps) >= MIN_COUNTED and all(b == a + 1 for a, b in pairwise(steps))
        return not looks_like_index or problems_recur or has_reward

    looks_like_lines = all(b in (a + 1, min(steps)) for a, b in pairwise(steps))
    if looks_like_lines:
        return problems_recur and _answers_early(records, steps)

    looks_like_length = max(steps) <= MAX_LINES  # how many steps a problem takes
    return not looks_like_length or problems_recur or has_reward


def _answers_early(records: Records, steps: Sequence[float]) -> bool:
    """Whether most texts before a last step state an answer. The lines of a solution do so only at its end."""
    texts = _texts(records, (*NAMES["generation"], "text"))
    early = [text for text, (a, b) in zip(texts, pairwise(steps), strict=False) if b > a]
    return share(" " not in text or extract_answer(text, last_number=False) is not None for text in early) > 0.5


def _has_reward(record: Mapping[str, Any]) -> bool:
    return column_named(REWARDS, map(str, record)) is not None


def _texts(records: Records, names: Sequence[str]) -> list[str]:
    column = column_named(names, map(str, records[0])) or ""
    return [str(record.get(column, "")) for record in records]
