"""The recipe of self-sampling."""

from pathlib import Path
from typing import Any, Literal, Self

from pydantic import Field, NonNegativeInt, PositiveFloat, PositiveInt, model_validator

from quorum.config import Section
from quorum.training.settings import OptimizerSection, Schedule, TrainingRecipe
from quorum.types import Solutions

Objective = Literal["mle", "mle-aug", "mml", "beta-mml"]
Kind = Solutions
REFERENCES: dict[Kind, str] = {"programs": "program", "words": "solution"}  # the field of a problem for each kind


class ReferenceSection(Section):
    """Problems with a reference solution each."""

    path: Path = Field(description="file of problems with `expected_answer` and `program`, or `solution` for words")
    limit: PositiveInt | None = Field(default=None, description="maximum number of problems")


class ExplorationSection(Section):
    """How solutions are sampled from the current weights during training."""

    num_samples: PositiveInt = Field(default=1, description="samples per problem and step")
    temperature: PositiveFloat = Field(default=0.8, description="sampling temperature")
    top_p: float = Field(default=1.0, gt=0.0, le=1.0, description="nucleus sampling: probability mass to keep")
    top_k: NonNegativeInt = Field(default=0, description="number of most likely tokens to keep; 0 keeps all")
    max_tokens: PositiveInt = Field(default=256, description="maximum length of a sample")
    first_step: NonNegativeInt = Field(
        default=0, description="steps before the first sample, for models that cannot write solutions yet"
    )


class EvaluationSection(Section):
    """Measure pass@k on held-out problems during training and keep the best checkpoint."""

    path: Path = Field(description="file of problems with expected answers")
    limit: PositiveInt = Field(default=200, description="maximum number of problems")
    every: PositiveInt = Field(default=1000, description="steps between evaluations")
    num_samples: PositiveInt = Field(default=100, description="samples per problem for pass@k")
    temperature: PositiveFloat = Field(default=0.8, description="temperature of these samples")
    best_temperature: float = Field(
        default=0.2,
        ge=0.0,
        description="temperature of one more sample, whose accuracy decides the best checkpoint",
    )
    best_k: PositiveInt | None = Field(
        default=None,
        description="keep the checkpoint with the best pass@k at `temperature` instead, for this k; for reranking",
    )
    max_tokens: PositiveInt = Field(default=256, description="maximum length of a sample")

    @model_validator(mode="after")
    def _check(self) -> Self:
        if self.best_k is not None and self.best_k > self.num_samples:
            raise ValueError(f"`best_k` must be at most `num_samples` ({self.num_samples}); got {self.best_k}")
        return self


class ProblemBatchSection(Section):
    """Number of problems per step and tokens per forward pass."""

    problems: PositiveInt = Field(default=32, description="problems per step over all processes")
    micro_tokens: PositiveInt = Field(
        default=16_384,
        description="maximum number of tokens per forward pass; with mml and beta-mml, the solutions of a problem stay "
        "in one pass",
    )


class LinearOptimizerSection(OptimizerSection):
    """AdamW with the paper's schedule."""

    schedule: Schedule = Field(
        default="linear", description="learning rate after the warmup: cosine, linear or constant"
    )


class SelfSamplingRecipe(TrainingRecipe):
    """One run of self-sampling. The defaults are those of the paper, table 3."""

    optimizer: LinearOptimizerSection = Field(
        default=LinearOptimizerSection(), description="AdamW and the learning rate"
    )
    data: ReferenceSection = Field(description="problems to learn from")
    solutions: Kind = Field(default="programs", description="kind of solutions: programs or words")
    partial: bool = Field(
        default=True, description="also learn from and continue partially correct programs; off for words"
    )
    objective: Objective = Field(default="mle-aug", description="mle, mle-aug, mml or beta-mml")
    beta: float = Field(default=0.25, gt=0.0, le=1.0, description="beta of beta-mml")
    sampling: ExplorationSection = Field(default=ExplorationSection(), description="samples drawn during training")
    buffers: Path | None = Field(
        default=None, description="solutions to start with: buffers of an earlier run or of TraceCodegen, or samples"
    )
    evaluation: EvaluationSection | None = Field(
        default=None, description="measure pass@k during training; the last checkpoint is used if unset"
    )
    batch: ProblemBatchSection = Field(default=ProblemBatchSection(), description="problems per step")

    @model_validator(mode="before")
    @classmethod
    def _fill_in_partial(cls, fields: Any) -> Any:
        is_words = isinstance(fields, dict) and fields.get("solutions") == "words"
        return {"partial": False, **fields} if is_words else fields

    @model_validator(mode="after")
    def _check(self) -> Self:
        if self.model.from_ is None:
            raise ValueError("set `model.from`: new weights need `quorum train ssft` first")
        if self.partial and self.solutions == "words":
            raise ValueError("remove `partial`: solutions in words cannot be partially correct")
        return self
