"""TRL's data sets with labels, as graded samples: pairs, labeled completions, and labeled steps."""

from collections.abc import Iterator, Mapping
from itertools import accumulate
from pathlib import Path
from typing import Any

from quorum.errors import RowError
from quorum.problems import problem_hash
from quorum.samples import Row
from quorum.samples.fields.parse import parse_object, shown, shown_keys
from quorum.samples.formats.sources import STDIN, raw_records

Record = Mapping[str, Any]
_LABELLED = ({"chosen", "rejected"}, {"prompt", "chosen"}, {"prompt", "completion", "label"})
_STEPWISE = {"prompt", "completions", "labels"}
_UNLABELLED = {
    ("text",): "language modeling",
    ("messages",): "language modeling",
    ("prompt",): "prompt-only",
    ("completion", "prompt"): "prompt-completion",
}


def is_trl_file(path: Path) -> bool:
    """Whether a file has such rows. Standard input, which can only be read once, does not.

    Raises:
        RowError: it has one of TRL's types without labels.
    """
    line, raw = (None if path == STDIN else next(raw_records(path), None)) or (1, b"{}")
    names = set(parse_object(raw, path, line))
    if kind := _UNLABELLED.get(tuple(sorted(names))):
        fix = "Use {prompt, completion, label} or {prompt, chosen, rejected}."
        raise RowError(path, line, f"TRL's {kind} rows do not say which solutions are correct. {fix}")
    return "generation" not in names and any(needed <= names for needed in (*_LABELLED, _STEPWISE))


def trl_rows(path: Path) -> Iterator[Row]:
    for line, raw in raw_records(path):
        try:
            yield from _samples(parse_object(raw, path, line))
        except ValueError as error:
            raise RowError(path, line, str(error)) from error


def _samples(record: Record) -> list[Row]:
    if "prompt" not in record and isinstance(record.get("chosen"), str):
        raise ValueError("in a pair of texts with an implicit prompt, the problem has no clear end. Add `prompt`.")
    prompt = _text(record, "prompt" if "prompt" in record or "chosen" not in record else "chosen", "user")
    if record.keys() >= _STEPWISE:
        return [_from_steps(prompt, record["completions"], record["labels"])]
    if "completion" in record:
        return [_sample(prompt, _text(record, "completion", "assistant"), _label(record.get("label")))]
    return [_sample(prompt, _text(record, name, "assistant"), name == "chosen") for name in ("chosen", "rejected")]


def _from_steps(prompt: str, steps: object, labels: object) -> Row:
    """One solution, which is correct up to its first wrong step."""
    if not (isinstance(steps, list) and isinstance(labels, list) and 0 < len(steps) == len(labels)):
        raise ValueError("`completions` and `labels` must be lists with one entry for each step.")
    if not all(isinstance(step, str) for step in steps):
        raise ValueError(f"`completions` must be texts; got {shown(steps)}.")
    so_far = list(accumulate(map(_label, labels), min))
    by_line = [label for step, label in zip(steps, so_far, strict=True) for line in step.splitlines() if line.strip()]
    return _sample(prompt, "\n".join(steps), so_far[-1]).model_copy(update={"step_correct": by_line})


def _sample(prompt: str, solution: str, is_correct: bool) -> Row:
    return Row(id=problem_hash(prompt), sample=0, problem=prompt, generation=solution, symbolic_correct=is_correct)


def _label(value: object) -> bool:
    if value not in (0, 1):
        raise ValueError(f"`label` must be true, false, 1 or 0, got {shown(value)}.")
    return bool(value)


def _text(record: Record, name: str, role: str) -> str:
    """A field's text. In a chat, that is the only message, or the only one of this role."""
    value = record.get(name)
    if isinstance(value, list) and value and all(isinstance(message, dict) for message in value):
        is_alone = len(value) == 1 and (name == "prompt" or role != "user")
        own = value if is_alone else [message for message in value if message.get("role") == role]
        if len(own) != 1:
            raise ValueError(f"`{name}` must be text, or a chat with one message of the {role}; it has {len(own)}.")
        value = own[0].get("content")
    if not isinstance(value, str):
        instead = f"got {shown(value)}" if name in record else f"the row only has {shown_keys(record) or 'no fields'}"
        raise ValueError(f"`{name}` must be text; {instead}.")
    return value
