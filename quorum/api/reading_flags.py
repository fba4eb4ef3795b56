"""Spell the options for reading and grading as flags, so that a command in a result reads the files in the same way."""

from collections.abc import Mapping
from dataclasses import asdict
from typing import Any

from quorum.answers.policy import Policy
from quorum.samples import ReadOptions

_READING = ("importer", "records", "step_score", "score_transform", "score", "skip_bad_rows")
_DEFAULTS = {
    **{name: getattr(ReadOptions(), name) for name in _READING},
    **asdict(Policy()),
    "references": None,
    "last_number": True,
    "re_extract": False,
    "limit": None,
}
_FLAGS = {"importer": "--from", "last_number": "--no-last-number"}


def reading_flags(options: Mapping[str, Any]) -> tuple[str, ...]:
    """The flags for the options that differ from their defaults. Only those that all commands on samples have."""
    flags: list[str] = []
    for field, column in (options.get("fields") or {}).items():
        flags += ["--field", f"{field}={column}"]
    for name, default in _DEFAULTS.items():
        value = options.get(name, default)
        if value == default:
            continue
        flag = _FLAGS.get(name, f"--{name.replace('_', '-')}")
        if isinstance(value, bool):
            flags.append(flag)
        elif str(value).startswith("-"):
            flags.append(f"{flag}={value}")
        else:
            flags += [flag, str(value)]
    return tuple(flags)
