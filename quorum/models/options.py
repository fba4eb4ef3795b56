"""The options with which users prompt a generator and sample from it."""

from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, NonNegativeFloat, NonNegativeInt, PositiveInt

from quorum.types import Solutions

Precision = Literal["fp32", "bf16", "fp16"]


class PromptOptions(BaseModel):
    """How to prompt a generator. None leaves the choice to the model."""

    model_config = ConfigDict(extra="forbid", frozen=True, allow_inf_nan=False, populate_by_name=True)

    prompt: str | None = Field(
        default=None,
        description="prompt: boxed, solution, problem, program, code, gsm8k-4-shot or math-4-shot with four solved "
        "problems, or a file with {problem} in place of the question; by default boxed for chat models, solution for "
        "others, and code for problems with unit tests",
    )
    solutions: Solutions | None = Field(
        default=None,
        description="what the model writes: words, or programs to run; by default as its card, prompt or examples say",
    )
    system: str | None = Field(default=None, description="system message; by default the chat template's own, if any")
    chat: bool | None = Field(
        default=None, description="use the chat template or plain text; by default the template, if there is one"
    )


class GeneratorOptions(PromptOptions):
    """How to prompt a generator and sample from it. None leaves the choice to the model."""

    temperature: NonNegativeFloat | None = Field(
        default=None, description="0 is greedy; by default an in-process model's own, else 0.6"
    )
    top_p: float | None = Field(
        default=None,
        gt=0.0,
        le=1.0,
        description="share of the probability mass to draw from; by default an in-process model's own, else 0.95",
    )
    top_k: NonNegativeInt | None = Field(
        default=None, description="number of most likely tokens to draw from, 0 for all; by default the model's own"
    )
    min_p: float | None = Field(
        default=None,
        ge=0.0,
        le=1.0,
        description="drop tokens whose probability is below this share of the most likely token's",
    )
    presence_penalty: float | None = Field(
        default=None, ge=-2.0, le=2.0, description="penalty on tokens that the sample already contains"
    )
    max_tokens: PositiveInt | None = Field(
        default=None,
        description="maximum length of a sample; by default the whole context for a reasoning model, 2,048 for other "
        "chat models and 512 for plain text",
    )
    extra_body: dict[str, Any] | None = Field(
        default=None,
        description='extra fields for the server, in JSON; {"chat_template_kwargs": {...}} also works without a server',
    )
    precision: Precision | None = Field(
        default=None,
        description="precision of an in-process model; by default that of its weights, if the processor supports it",
    )
