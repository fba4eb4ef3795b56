"""Conventions that decide when two answers are the same, and the reasons why an answer has no key.

Exception
├── ParseError     not an answer in the grammar
├── Unevaluable    no value that can be compared exactly
│   └── TooLarge   the value is too large to compute
└── Inaccurate     the working precision is too low to certify the value
"""

from dataclasses import asdict, dataclass
from typing import Literal, get_args

from quorum.answers.patterns import regex
from quorum.errors import InputError

_TOLERANCE = regex(r"((?:[0-9]{1,20}\.?[0-9]{0,20}|\.[0-9]{1,20})(?:[eE][-+]?[0-9]{1,2})?) ?(%?)")


@dataclass(frozen=True, slots=True)
class Policy:
    """Conventions for comparing answers. Every output that depends on them records them.

    All but `tolerance` change how a single answer is read, never how two are compared, so equality stays transitive.

    Attributes:
        percent: whether `50%` equals 50 ("number"), 0.5 ("fraction"), or neither ("distinct").
        units: whether a missing unit is ignored, so that 5 matches `5 cm` ("ignore"), or not ("keep"). Two units that
            differ never match.
        list_order: whether the lists `1, 2` and `2, 1` are equal unless the problem asks for an order ("ignore"), or
            never ("keep").
        interval_or_tuple: whether `(1, 2)` is a pair ("tuple"), an open interval ("interval"), or both ("either").
        significant_digits: round every number to this many significant digits first; None compares exactly.
        unfinished_reasoning: whether an answer marked at the end of reasoning that never closes is no answer ("skip")
            or counts ("read"). The second is for samplers that stop a model at its first box.
        tolerance: how far a number may be from the expected one: relative to it ("2%"), or absolute (0.01). It changes
            only grades; votes and clusters stay exact.
    """

    percent: Literal["number", "fraction", "distinct"] = "number"
    units: Literal["ignore", "keep"] = "ignore"
    list_order: Literal["ignore", "keep"] = "ignore"
    interval_or_tuple: Literal["either", "interval", "tuple"] = "either"
    significant_digits: int | None = None
    unfinished_reasoning: Literal["skip", "read"] = "skip"
    tolerance: str | float | None = None

    def __post_init__(self) -> None:
        for name, choices in _CHOICES.items():
            if (value := getattr(self, name)) not in choices:
                raise InputError(f"invalid {name} {value!r}. Choose one of: {', '.join(choices)}.")
        if self.tolerance is None:
            return
        if (found := _TOLERANCE.fullmatch(str(self.tolerance).strip())) is None:
            raise InputError(f"invalid tolerance {self.tolerance!r}. Give a percentage (2%) or a distance (0.01).")
        object.__setattr__(self, "tolerance", f"{float(found[1]):.15g}{found[2]}")  # one spelling in all outputs

    def as_dict(self) -> dict[str, str | int | None]:
        """The settings as plain JSON values.

        The last two are left out at their defaults, because a run resumes only if its stored settings are equal.
        """
        omitted = (("unfinished_reasoning", "skip"), ("tolerance", None))
        return {name: value for name, value in asdict(self).items() if (name, value) not in omitted}


_CHOICES = {
    name: get_args(Policy.__annotations__[name])
    for name in ("percent", "units", "list_order", "interval_or_tuple", "unfinished_reasoning")
}


class ParseError(Exception):
    """The text is not an answer in the grammar."""


class Unevaluable(Exception):
    """The expression has no value, or none that can be compared exactly."""


class TooLarge(Unevaluable):
    """The value is too large to compute."""


class Inaccurate(Exception):
    """The working precision does not certify the value."""
