"""Recipe sections that the pipelines share."""

from pathlib import Path
from typing import Any, Self

from pydantic import Field, NonNegativeInt, PositiveFloat, PositiveInt

from quorum.models.options import PromptOptions

VllmOptions = dict[str, Any] | bool | None
VLLM_HELP = (
    "options of vLLM, such as {max_model_len: 8192}, or false for transformers; by default vLLM if it is installed and "
    "there is a GPU"
)


class SamplesSection(PromptOptions):
    """Samples of a generator."""

    problems: Path = Field(description="file of problems with expected answers")
    limit: PositiveInt | None = Field(default=None, description="maximum number of problems")
    num_samples: PositiveInt = Field(default=64, description="samples per problem, not counting a greedy one")
    temperature: PositiveFloat = Field(default=0.6, description="sampling temperature")
    top_p: float = Field(default=0.95, gt=0.0, le=1.0, description="nucleus sampling: probability mass to keep")
    top_k: NonNegativeInt = Field(default=0, description="number of most likely tokens to keep; 0 keeps all")
    max_tokens: PositiveInt = Field(default=512, description="maximum length of a sample")
    seed: NonNegativeInt = Field(default=0, description="seed of the samples")
    examples: Path | None = Field(
        default=None, description="solved problems to put before each problem; trained models remember their own"
    )
    vllm: VllmOptions = Field(default=None, description=VLLM_HELP)

    def prompted_like(self, other: PromptOptions, *, examples: Path | None) -> Self:
        """The section with another one's prompt and these examples, where it has none of its own."""
        given = {name: getattr(other, name) for name in PromptOptions.model_fields} | {"examples": examples}
        return self.model_copy(update={name: value for name, value in given.items() if getattr(self, name) is None})
