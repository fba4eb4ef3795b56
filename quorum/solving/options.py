"""The options of a solver, each declared once with its type, default and help.

`quorum.Solver` inherits them, and the flags of the commands are made from them. The server's settings and requests pass
them on by name, as does `ProblemSolverConfig.of`. `tests/end_to_end/test_options.py` takes each through every route.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import Annotated, Any, Self

from pydantic import NonNegativeInt, PositiveInt

from quorum.answers.policy import Policy
from quorum.models.options import Precision
from quorum.models.speed import DEFAULT_N, SLOW_N
from quorum.reranking.options import SelectorOptions
from quorum.reranking.scoring_rules import SCORING_RULES
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_STRATEGY, DEFAULT_TOP_N, VOTE
from quorum.reranking.strategy_selector import Calibration
from quorum.types import Solutions

NONE = "none"  # turns an evaluator or a stopping rule off, whereas None means the default
Risk = Annotated[float, "between 0 and 1"]
StrategyName = Annotated[str, "see `selector_names`"]


def option[Value](default: Value, group: str, help: str, **flag: Any) -> Value:
    """An option with a flag in this group of `--help`. `flag` has further arguments for argparse."""
    return field(default=default, metadata={"group": group, "flag": {"help": help, **flag}})


@dataclass(eq=False, frozen=True, kw_only=True)
class SolverOptions:
    """What users can set when they solve a problem."""

    n: PositiveInt | None = option(
        None,
        "sampling",
        f"samples per problem (default: {DEFAULT_N}, or {SLOW_N} for a slow generator)",
    )
    seed: NonNegativeInt = option(0, "sampling", "random seed (default: 0)")
    device: str | None = option(None, "sampling", "cpu, cuda, cuda:1 or mps (default: a CUDA GPU if there is one)")
    run_code: bool = option(
        False,
        "methods",
        "let the model calculate: each sample gets a Python interpreter with SymPy and NumPy, in a sandbox",
    )
    method: str | None = option(
        None,
        "methods",
        "independent samples; aggregate, in which each new solution reads several earlier ones; or refine, in which "
        "the best ones are rewritten with the evaluator's critiques (default: independent)",
        metavar="NAME",
    )
    rounds: PositiveInt | None = option(
        None,
        "methods",
        "most rounds of N samples for aggregate and refine, including the first (default: 3)",
        metavar="R",
    )
    strategy: StrategyName | None = option(
        None,
        "choosing",
        f"how to choose the answer (default: a reranker's most probable answer, {DEFAULT_STRATEGY} with scores, "
        f"else {VOTE})",
        metavar="NAME",
    )
    k: PositiveInt = option(
        DEFAULT_K, "choosing", f"number of largest clusters that the MajK strategies choose from (default: {DEFAULT_K})"
    )
    top_n: PositiveInt = option(
        DEFAULT_TOP_N,
        "choosing",
        f"number of best-scored samples that vote in maj1.topn (default: {DEFAULT_TOP_N})",
        metavar="N",
    )
    scoring: str | None = option(
        None,
        "choosing",
        "which solutions the evaluator scores: all; exact, until no score can change the answer; lazy, until one "
        "answer is clearly ahead (default: all, and exact for verdicts:MODEL)",
        choices=SCORING_RULES,
    )
    recalculate: bool | None = option(
        None,
        "choosing",
        "correct slips in arithmetic, so that each sample votes with the answer that follows from its own steps "
        "(default: on for a slow generator)",
    )
    max_risk: Risk | None = option(
        None,
        "choosing",
        "withhold uncertain answers, so that at most a share R of the answers given is wrong, such as 0.1; needs "
        "a reranker or a calibrated evaluator",
        metavar="R",
    )
    stop: str | None = option(
        None,
        "choosing",
        "stop sampling early: race, once one answer leads, which cancels the running samples; lossless, once "
        "further samples cannot change the answer; anytime:0.05 or budget:0.05, once it is settled with an error of at "
        "most 5%%; or none (default: a race for a slow generator)",
        metavar="RULE",
    )

    # How answers are read and compared. Commands take these from a plan's settings.
    policy: Policy = Policy()
    last_number: bool = True

    # `GeneratorOptions` declares and checks these, because recipes have them too.
    prompt: str | None = None
    solutions: Solutions | None = None
    system: str | None = None
    chat: bool | None = None
    temperature: float | None = None
    top_p: float | None = None
    top_k: int | None = None
    min_p: float | None = None
    presence_penalty: float | None = None
    max_tokens: int | None = None
    extra_body: dict[str, Any] | None = None
    precision: Precision | None = None

    @classmethod
    def from_dict(cls, values: Mapping[str, Any]) -> Self:
        """The options among some values, such as those of `as_dict`. None leaves an option at its default."""
        given = {f.name: values[f.name] for f in fields(cls) if f.init and values.get(f.name) is not None}
        if isinstance(given.get("policy"), Mapping):
            given["policy"] = Policy(**given["policy"])
        return cls(**given)

    def as_dict(self) -> dict[str, Any]:
        """The options as JSON values."""
        return {**{name: getattr(self, name) for name in OPTIONS}, "policy": self.policy.as_dict()}


OPTIONS = {option.name: option for option in fields(SolverOptions)}
DEFAULTS = SolverOptions().as_dict()


def shared_options(options: SolverOptions, kind: Any) -> dict[str, Any]:
    """The options that a dataclass has under the same names."""
    return {f.name: getattr(options, f.name) for f in fields(kind) if f.name in OPTIONS}


def selector_options(options: SolverOptions, calibrations: Mapping[str, Calibration] | None) -> SelectorOptions:
    return SelectorOptions(**shared_options(options, SelectorOptions), calibrations=calibrations)
