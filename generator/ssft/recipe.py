"""The recipe of supervised solution fine-tuning."""

from pathlib import Path
from typing import Literal, Self

from pydantic import Field, PositiveFloat, PositiveInt, field_validator, model_validator

from quorum.config import Section
from quorum.models.prompts import SolutionPrompt
from quorum.problems.templates import FEW_SHOT, PROMPTS
from quorum.training.settings import BatchSection, LengthSection, TokenizerSection, TrainingRecipe


class SourceSection(Section):
    """One source of training rows."""

    path: Path = Field(description="file or folder: CSV, JSON Lines, JSON or Parquet, optionally gzipped")
    weight: PositiveFloat = Field(default=1.0, description="how often each row is seen per epoch")
    limit: PositiveInt | None = Field(default=None, description="maximum number of rows")
    fields: dict[str, str] | None = Field(
        default=None, description="names of the `problem` and `solution` fields; detected if unset"
    )
    prompt: Literal["solution", "verdict"] = Field(
        default="solution",
        description="prompt before each solution: the generator's, or the evaluator's verdict prompt, for a model that "
        "scores solutions by their likelihood",
    )


class ValidationSection(Section):
    """Choose the checkpoint with the best greedy Pass@1 on held-out problems, or with the best Pass@N.

    For reranking, Pass@N at the temperature of later samples matters more: it is what a perfect evaluator would reach.
    """

    path: Path = Field(description="file of problems with expected answers")
    limit: PositiveInt = Field(default=200, description="maximum number of problems")
    every: PositiveInt = Field(default=1000, description="steps between validations")
    max_tokens: PositiveInt = Field(default=512, description="maximum length of a solution")
    num_samples: PositiveInt = Field(
        default=1, description="samples per problem: 1 measures the greedy Pass@1, and N the Pass@N"
    )
    temperature: PositiveFloat = Field(default=0.6, description="temperature of several samples")
    patience: PositiveInt | None = Field(
        default=None, description="stop after this many validations without improvement; never if unset"
    )


class PackedBatchSection(BatchSection):
    """Number of tokens per step and per forward pass, and how texts are put into rows."""

    packing: bool = Field(
        default=False, description="put several texts in one row instead of padding; best with flash attention"
    )


class SsftRecipe(TrainingRecipe):
    """One run of supervised solution fine-tuning."""

    tokenizer: TokenizerSection | None = Field(
        default=None, description="tokenizer for new weights; existing models have their own"
    )
    data: tuple[SourceSection, ...] = Field(min_length=1, description="sources of training rows, mixed together")
    prompt: str | None = Field(
        default=None,
        description="prompt of the model, in training and whenever it is used: boxed, solution, problem, code, or a "
        "file with {problem} in place of the question; solution if unset",
    )
    examples: Path | None = Field(
        default=None,
        description="solved problems to put before each problem, in training and whenever the model is used",
    )
    chat: bool = Field(default=False, description="apply the tokenizer's chat template to prompts")
    validation: ValidationSection | None = Field(
        default=None, description="choose the best checkpoint; the last one is used if unset"
    )
    batch: PackedBatchSection = Field(default=PackedBatchSection(), description="tokens per step")
    length: LengthSection = Field(default=LengthSection(), description="texts longer than the context")

    @field_validator("prompt")
    @classmethod
    def _read_prompt(cls, name: str | None) -> str | None:
        """A file is read now, so that later changes to it do not affect this training."""
        if name in FEW_SHOT:
            raise ValueError(
                f"{name} is for sampling. To train with examples, set `examples` to a file of solved problems"
            )
        return name if name is None or name in PROMPTS else SolutionPrompt.from_name(name).text

    @model_validator(mode="after")
    def _check(self) -> Self:
        if self.model.architecture is not None and self.tokenizer is None:
            raise ValueError("new weights (`model.architecture`) need a `tokenizer`")
        if self.model.architecture is None and self.tokenizer is not None:
            raise ValueError("remove `tokenizer`: the model in `model.from` has its own")
        if self.chat and any(source.prompt == "verdict" for source in self.data):
            raise ValueError("remove `chat`: likelihood evaluators read `prompt: verdict` without a chat template")
        if self.is_likelihood_evaluator and self.validation is not None:
            raise ValueError(
                "remove `validation`: it solves problems, but with `prompt: verdict` in every source the model only "
                "learns to score solutions"
            )
        return self

    @property
    def solution_prompt(self) -> SolutionPrompt:
        """The prompt that the model learns, without examples."""
        return SolutionPrompt.from_name(self.prompt or "solution")

    @property
    def is_likelihood_evaluator(self) -> bool:
        """Whether the model becomes an evaluator that scores solutions by their likelihood."""
        return all(source.prompt == "verdict" for source in self.data)
