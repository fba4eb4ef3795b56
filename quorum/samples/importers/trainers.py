"""The logs of trainers: verl's `STEP.jsonl`, and TRL's `completions/completions_STEP.parquet`.

A reward knows the answer, so it is never a score. In a log without references, it is the only grade.
"""

import math
import re
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any

from quorum.samples.fields.columns import NAMES, column_named, plain_name
from quorum.samples.importers.base import Fields, Importer, Origin, Question, Reasoning, Record, Rows, Solution, present
from quorum.samples.importers.table import as_text
from quorum.samples.rows import Row

_REFERENCES = (*(name for name in NAMES["expected_answer"] if name not in ("label", "correct")), "solution")
_NO_REWARDS = frozenset(("step", "advantage", *_REFERENCES, *NAMES["predicted_answer"]))
_REWARD = re.compile(r"reward|penalty|punish|bonus|score|func")
_MEASURE = re.compile(
    r"(?<![a-z])(?:len|length|tokens|chars|words|num|n|entropy|logprobs?|kl|seconds|time|latency|difficulty|level)"
    r"(?![a-z])"
)
_FORM = re.compile(r"format|xml|(?<![a-z])tags?(?![a-z])")
_CORRECTNESS = (re.compile(r"correct|(?<![a-z])acc"), re.compile(r"answer|equation|exact"))  # the clearer one first
_ROLLOUT = re.compile(r"_\d+_\d+\Z")  # verl adds the numbers of the sample and its turn to a prompt's `uid`


class VerlRecord(Record):
    input: Question
    output: Solution
    score: float | None


class TrlRecord(Record):
    prompt: Question
    completion: Solution
    reasoning: Reasoning


def verl_rows(record: VerlRecord, origin: Origin) -> Rows:
    """Some reward functions also return `acc`, the grade. In validation logs, only `reward` has the length penalty."""
    extra = record.model_extra or {}
    row = _row(record.input, record.output, extra, origin, correctness=extra.get("acc", record.score))
    reward = extra["reward"] if isinstance(extra.get("reward"), int | float) else record.score
    yield row | present(score=record.score, reward=reward)


def trl_rows(record: TrlRecord, origin: Origin) -> Rows:
    """Each reward function has a column. The log lacks their weights, so the reward is their sum, as by default."""
    extra = record.model_extra or {}
    columns = reward_columns(extra)
    grader = columns[0] if len(columns) == 1 else correctness_column(columns)
    row = _row(record.prompt, record.completion, extra, origin, correctness=extra.get(grader or ""))
    rewards = [extra[name] for name in columns if math.isfinite(extra[name])]
    yield present(reward=math.fsum(rewards) if rewards else None, reasoning=record.reasoning) | row


def reward_columns(record: Mapping[str, Any]) -> list[str]:
    """The columns of TRL's reward functions. Those of `log_extra` stand among them, and only names tell them apart."""
    return [name for name, value in record.items() if isinstance(value, float) and _may_be_reward(name)]


@lru_cache(maxsize=256)
def _may_be_reward(column: str) -> bool:
    name = plain_name(column)
    return name not in _NO_REWARDS and bool(_REWARD.search(name) or not _MEASURE.search(name))


def correctness_column(columns: Iterable[str]) -> str | None:
    """Of the parts of a reward, the one for a right answer: `accuracy_reward`, but not `answer_format_reward`."""
    names = [name for name in columns if not is_about_form(name) and not _MEASURE.search(plain_name(name))]
    return next((name for pattern in _CORRECTNESS for name in names if pattern.search(plain_name(name))), None)


def is_about_form(column: str) -> bool:
    return _FORM.search(plain_name(column)) is not None


def _row(problem: str, solution: str, extra: Mapping[str, Any], origin: Origin, *, correctness: object) -> Fields:
    reference = as_text(extra.get(column_named(_REFERENCES, extra) or ""))
    expected = reference.strip() if isinstance(reference, str) else ""
    is_correct = None
    if not expected and isinstance(correctness, int | float) and not math.isnan(correctness):
        is_correct = correctness >= 1
    problem_id = _problem_id(origin.shared_id(None, problem, expected or None), extra.get("uid"), origin)
    kept = {name: v for name, v in extra.items() if isinstance(v, str | int | float) and name not in Row.model_fields}
    return kept | present(
        id=problem_id,
        sample=origin.next_sample(problem_id),
        problem=problem,
        generation=solution,
        expected_answer=expected or None,
        symbolic_correct=is_correct,
    )


def _problem_id(text_id: str, uid: object, origin: Origin) -> str:
    """Prompts with one text but another `uid` are other problems, as with pictures. Their ids end in `-2`, `-3`, ...

    The `uid` itself is random, so it would not name the same problem at another step or in another run.
    """
    if not isinstance(uid, str | int):
        return text_id
    key = f"{text_id}\0{_ROLLOUT.sub('', str(uid))}"
    ids = origin.numbering.ids
    if key not in ids:
        num_earlier = origin.next_sample(f"{text_id}\0")
        ids[key] = f"{text_id}-{num_earlier + 1}" if num_earlier else text_id
    return ids[key]


def _matches(record: Mapping[str, Any], number: str, *others: str) -> bool:
    """A table that was made from a log has text for numbers, or fields of its own that must not get lost."""
    is_log = record.keys() >= {"step", number, *others} and isinstance(record[number], int | float)
    return is_log and record.keys().isdisjoint(Row.model_fields)


VERL = Importer("verl", VerlRecord, lambda record: _matches(record, "score", "input", "output"), verl_rows)
TRL = Importer("trl", TrlRecord, lambda record: _matches(record, "advantage", "prompt", "completion"), trl_rows)
