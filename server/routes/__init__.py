"""The routes, a file for each group, and the fields that their request bodies share: numbers and texts with limits.

Start with `solve.py`.
"""

from typing import Annotated, Any, Literal

from pydantic import AfterValidator, AliasChoices, BaseModel, ConfigDict, Field, StringConstraints, model_validator

from quorum.errors import InputError
from quorum.reranking.scoring_rules import ScoringName
from quorum.reranking.selector import selector_name, selector_names
from quorum.reranking.stopping import LIVE_RULES, parse_rule
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N
from quorum.server.settings import MAX_TIMEOUT_S
from quorum.solving.options import NONE, OPTIONS

MAX_QUESTION = 8_000
MAX_N = 256
MAX_TOKENS = 262_144
MAX_SEED = 2**53 - 1  # the largest integer that every JSON parser reads exactly
MAX_CANDIDATES = 1_024
MAX_TEXT = 200_000  # about 64,000 tokens
MAX_COLUMNS = 32
MAX_UNKNOWN_FIELDS = 8
MAX_ANSWER = 2_000
RECALCULATE = "Correct slips in arithmetic, so that each solution votes with the answer that follows from its steps."


class Body(BaseModel):
    """Base class of request bodies: strict types, no unknown fields, no NaN."""

    model_config = ConfigDict(extra="forbid", frozen=True, strict=True, allow_inf_nan=False)

    @model_validator(mode="before")
    @classmethod
    def _limit_unknown_fields(cls, fields: Any) -> Any:
        """The error for an unknown field takes a hundred times its size."""
        is_checked = isinstance(fields, dict) and cls.model_config["extra"] == "forbid"
        if is_checked and len(fields) > len(cls.model_fields) + MAX_UNKNOWN_FIELDS:
            raise ValueError("Too many unknown fields.")
        return fields


def _check_strategy(name: str) -> str:
    if name not in selector_names():
        raise ValueError(f"Unknown strategy. Available: {', '.join(selector_names())}")
    return selector_name(name)


def _check_stop(rule: str) -> str:
    try:
        if len(rule) <= 20 and rule.isascii() and rule == "".join(rule.split()):
            return rule if rule == NONE else str(parse_rule(rule, among=LIVE_RULES))
    except InputError:
        pass  # its message repeats the client's text
    raise ValueError("Must be none, lossless, anytime:0.05, budget:0.05, race, race:LEAD:SLOTS or race:agree:SLOTS")


def _list_strategies(schema: dict[str, Any]) -> None:
    """Add the names to the OpenAPI schema when it is built, so that registered strategies are included."""
    schema["enum"] = selector_names()


QuestionText = Annotated[str, StringConstraints(min_length=1, max_length=MAX_QUESTION, pattern=r"\S")]
QUESTION_NAMES = AliasChoices("question", "problem")  # what clients may call it
StrategyName = Annotated[str, AfterValidator(_check_strategy), Field(json_schema_extra=_list_strategies)]
NumSamples = Annotated[int, Field(ge=1, le=MAX_N)]
MaxTokens = Annotated[int, Field(ge=1, le=MAX_TOKENS)]
Temperature = Annotated[float, Field(ge=0, le=2)]
TopP = Annotated[float, Field(gt=0, le=1)]
Seed = Annotated[int, Field(ge=0, le=MAX_SEED)]
K = Annotated[int, Field(ge=1, le=256, description="Number of largest clusters that `rr.majk` and `w.rr.majk` keep.")]
TopN = Annotated[int, Field(ge=1, le=256, description="Number of best-scored candidates that vote in `maj1.topn`.")]
MaxRisk = Annotated[
    float,
    Field(
        gt=0,
        lt=1,
        description="Withhold uncertain answers, so that at most this share of the answers given is wrong, such as "
        "0.1. Needs a reranker or a calibrated evaluator, and cannot be combined with a stopping rule.",
    ),
]
Scoring = Annotated[
    ScoringName,
    Field(
        description="Which solutions the evaluator scores: `all`; `exact`, until no score can change the answer; "
        "`lazy`, until one answer is clearly ahead. Default: the server's, usually `all`, and `exact` for `verdicts:`."
    ),
]
Stop = Annotated[
    str,
    AfterValidator(_check_stop),
    Field(
        description="Stop sampling early: `lossless` once further samples cannot change the answer; `anytime:0.05` "
        "or `budget:0.05` once they would change it with a probability of at most 5%; `race` once one answer "
        "leads, without a guarantee; `none` draws all. Default: the server's, usually a race for a slow generator."
    ),
]
Store = Annotated[
    Literal[False, True] | None,
    Field(description="`false`: keep no text of this request in the history or the log. The solve has no `id`."),
]
Timeout = Annotated[float, Field(ge=0.1, le=MAX_TIMEOUT_S)]
Text = Annotated[str, StringConstraints(max_length=MAX_TEXT)]
Texts = Annotated[list[Text], Field(min_length=1, max_length=MAX_CANDIDATES)]
Answer = Annotated[str, StringConstraints(max_length=MAX_ANSWER)]
Score = Annotated[float, Field(ge=0, le=1)]


class VoteOptions(Body):
    """The `SolverOptions` that `/v1/solve` and the chat routes take under the same names."""

    strategy: StrategyName | None = Field(
        None,
        description="How to choose the answer. Default: the server's, usually a reranker's most probable answer, "
        "`w.rr.majk` with another evaluator, and `maj1` (majority vote) without one.",
    )
    k: K = DEFAULT_K
    top_n: TopN = DEFAULT_TOP_N
    max_risk: MaxRisk | None = None
    scoring: Scoring | None = None
    recalculate: bool | None = Field(
        None, description=f"{RECALCULATE} Default: the server's, usually on for a slow generator."
    )


def given_options(body: BaseModel) -> dict[str, Any]:
    """The `SolverOptions` that a request sets."""
    return {
        name: value for name in body.model_fields_set if name in OPTIONS and (value := getattr(body, name)) is not None
    }
