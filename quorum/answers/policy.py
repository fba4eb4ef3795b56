"""Conventions that decide when two answers are the same, and the reasons why an answer has no key.

Exception
├── ParseError     not an answer in the grammar
├── Unevaluable    no value that can be compared exactly
│   └── TooLarge   the value is too large to compute
└── Inaccurate     the working precision is too low to certify the value
"""

from dataclasses import asdict, dataclass
from typing import Literal


@dataclass(frozen=True, slots=True)
class Policy:
    """Conventions for comparing answers. Every output that depends on them records them.

    Settings change how a single answer is read, never how two are compared, so equality stays transitive.

    Attributes:
        percent: whether `50%` equals 50 ("number"), 0.5 ("fraction"), or neither ("distinct").
        units: whether a unit after a number is ignored ("ignore") or part of the answer ("keep").
        list_order: whether the lists `1, 2` and `2, 1` are equal ("ignore") or not ("keep").
        interval_or_tuple: whether `(1, 2)` is a pair ("tuple"), an open interval ("interval"), or both ("either").
        significant_digits: round every number to this many significant digits first; None compares exactly.
        unfinished_reasoning: whether an answer marked at the end of reasoning that never closes is no answer ("skip")
            or counts ("read"). The second is for samplers that stop a model at its first box.
    """

    percent: Literal["number", "fraction", "distinct"] = "number"
    units: Literal["ignore", "keep"] = "ignore"
    list_order: Literal["ignore", "keep"] = "ignore"
    interval_or_tuple: Literal["either", "interval", "tuple"] = "either"
    significant_digits: int | None = None
    unfinished_reasoning: Literal["skip", "read"] = "skip"

    def as_dict(self) -> dict[str, str | int | None]:
        """The settings as plain JSON values.

        `unfinished_reasoning` is left out at its default, because a run resumes only if its stored settings are equal.
        """
        return {
            name: value for name, value in asdict(self).items() if (name, value) != ("unfinished_reasoning", "skip")
        }


class ParseError(Exception):
    """The text is not an answer in the grammar."""


class Unevaluable(Exception):
    """The expression has no value, or none that can be compared exactly."""


class TooLarge(Unevaluable):
    """The value is too large to compute."""


class Inaccurate(Exception):
    """The working precision does not certify the value."""
