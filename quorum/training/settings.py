"""Recipe sections that all trainers share."""

from pathlib import Path
from typing import Any, Literal, Self

from pydantic import (
    Field,
    NonNegativeInt,
    PositiveFloat,
    PositiveInt,
    SerializationInfo,
    field_serializer,
    model_validator,
)

from quorum.config import AS_SET, Section
from quorum.runs.gpus import visible_gpus

Precision = Literal["fp32", "bf16"]
Schedule = Literal["cosine", "linear", "constant"]


NEW_WEIGHTS = ("hidden_size", "num_layers", "num_heads", "intermediate_size", "max_position_embeddings", "config")

# These change memory and speed, but not what is learned, so a run may resume with other values.
MEMORY_SETTINGS = (
    "batch.micro_tokens",
    "batch.packing",
    "batch.merge",
    "model.attention",
    "run.gradient_checkpointing",
    "run.checkpoint_every",
    "run.log_every",
)
MICRO_TOKENS = 4096  # per forward pass: enough to keep a GPU busy, and a 7B model with adapters fits into 24 GB


class ModelSection(Section):
    """The model to start from: an existing one (`from`) or new weights (`architecture`)."""

    from_: str | None = Field(default=None, alias="from", description="model folder or Hugging Face model name")
    architecture: str | None = Field(
        default=None, description="transformers model type for new weights, such as llama, qwen2 or gpt_neo"
    )
    hidden_size: PositiveInt = Field(default=256, description="hidden size of new weights")
    num_layers: PositiveInt = Field(default=8, description="number of layers of new weights")
    num_heads: PositiveInt = Field(default=8, description="attention heads per layer of new weights")
    intermediate_size: PositiveInt | None = Field(
        default=None, description="feed-forward size of new weights; the architecture's usual multiple if unset"
    )
    max_position_embeddings: PositiveInt = Field(default=512, description="context length of new weights, in tokens")
    config: dict[str, Any] = Field(
        default={}, description="other fields of the transformers configuration of new weights"
    )
    attention: Literal["eager", "sdpa", "flash_attention_2", "flash_attention_3", "flex_attention"] | None = Field(
        default=None, description="attention implementation during training; chosen by transformers if unset"
    )

    @model_validator(mode="after")
    def _check(self) -> Self:
        if (self.from_ is None) == (self.architecture is None):
            raise ValueError("set exactly one of `from` and `architecture`")
        defaults = {name: field.default for name, field in type(self).model_fields.items() if name in NEW_WEIGHTS}
        if self.from_ is not None and (changed := [name for name in defaults if getattr(self, name) != defaults[name]]):
            raise ValueError(f"remove `{changed[0]}`: the model in `from` has its own")
        return self


class TokenizerSection(Section):
    """The tokenizer for new weights: an existing one (`from`), or one trained on the training data (`vocab_size`)."""

    from_: str | None = Field(default=None, alias="from", description="tokenizer folder or Hugging Face model name")
    vocab_size: PositiveInt | None = Field(
        default=None, description="size of a byte-level BPE vocabulary to train; every digit becomes one token"
    )

    @model_validator(mode="after")
    def _check(self) -> Self:
        if (self.from_ is None) == (self.vocab_size is None):
            raise ValueError("set exactly one of `from` and `vocab_size`")
        return self


class LoraSection(Section):
    """Train low-rank adapters instead of all weights. They are merged into the final model."""

    rank: PositiveInt = Field(default=16, description="rank of the adapters")
    alpha: PositiveInt = Field(default=32, description="scaling numerator; adapters are scaled by alpha / rank")
    dropout: float = Field(default=0.0, ge=0.0, lt=1.0, description="dropout on the adapters' input")
    target_modules: tuple[str, ...] | str = Field(
        default="all-linear",
        description="layers that get adapters: a list of names, a regular expression for full names, or all-linear",
    )


class OptimizerSection(Section):
    """The optimizer, with a learning rate schedule and gradient clipping."""

    lr: PositiveFloat = Field(default=1e-4, description="peak learning rate")
    schedule: Schedule = Field(
        default="cosine", description="learning rate after the warmup: cosine, linear or constant"
    )
    warmup_steps: NonNegativeInt = Field(default=100, description="steps until the learning rate reaches its peak")
    final_lr_share: float = Field(default=0.0, ge=0.0, le=1.0, description="final learning rate divided by the peak")
    betas: tuple[float, float] = Field(default=(0.9, 0.999), description="AdamW betas")
    eps: PositiveFloat = Field(default=1e-8, description="AdamW epsilon")
    weight_decay: float = Field(default=0.1, ge=0.0, description="weight decay of matrices; vectors have none")
    clip: PositiveFloat | None = Field(default=1.0, description="maximum gradient norm; null turns clipping off")
    algorithm: Literal["adamw", "muon"] = Field(
        default="adamw",
        description="muon orthogonalizes the updates of matrices inside the layers; with DeepSpeed, which flattens "
        "them, AdamW is used",
    )


class BatchSection(Section):
    """Number of tokens per step and per forward pass."""

    tokens: PositiveInt = Field(default=16_384, description="tokens per step over all processes, padding included")
    micro_tokens: PositiveInt | None = Field(
        default=None, description=f"maximum number of tokens per forward pass; {MICRO_TOKENS:,} if unset"
    )


class LengthSection(Section):
    """What to do with texts that exceed the context."""

    max_tokens: PositiveInt | None = Field(default=None, description="context length; the model's own if unset")
    skip_too_long: bool = Field(default=False, description="leave out longer texts instead of failing")

    def limit(self, context: int | None) -> int | None:
        """The smaller of `max_tokens` and the model's context length; None if neither is set."""
        return min((length for length in (self.max_tokens, context) if length is not None), default=None)


class RunSection(Section):
    """Length of the run, checkpoints, precision and DeepSpeed."""

    max_steps: PositiveInt | None = Field(default=None, description="number of steps; or set `epochs`")
    epochs: PositiveFloat | None = Field(default=None, description="passes over the data; or set `max_steps`")
    checkpoint_every: PositiveInt = Field(default=500, description="steps between checkpoints")
    log_every: PositiveInt = Field(default=10, description="steps between lines of metrics")
    precision: Precision | None = Field(
        default=None, description="precision of the computation: fp32 or bf16; if unset, bf16 on GPUs that have it"
    )
    save_precision: Precision | None = Field(
        default=None,
        description="precision of the saved weights; if unset, that of the computation on a GPU, else fp32",
    )
    gradient_checkpointing: bool | None = Field(
        default=None,
        description="save memory by computing activations twice instead of storing them; if unset, only on GPUs",
    )
    deepspeed: Path | dict[str, Any] | None = Field(
        default=None,
        description="DeepSpeed configuration, inline or as a JSON file; if unset, ZeRO stage 2 for several processes",
    )

    @field_serializer("precision", "save_precision", when_used="json")
    def _written_precision(self, value: Precision | None, info: SerializationInfo) -> Precision | None:
        """A resolved recipe names what the defaults are on this machine."""
        if info.context == AS_SET:
            return value
        return value or ((self.precision or "bf16") if visible_gpus() else "fp32")

    @field_serializer("gradient_checkpointing", when_used="json")
    def _written_checkpointing(self, value: bool | None, info: SerializationInfo) -> bool | None:
        return bool(visible_gpus()) if value is None and info.context != AS_SET else value

    @model_validator(mode="after")
    def _check(self) -> Self:
        if (self.max_steps is None) == (self.epochs is None):
            raise ValueError("set exactly one of `max_steps` and `epochs`")
        return self


class TrainingRecipe(Section):
    """The settings that the recipes of all trainers have in common."""

    seed: NonNegativeInt = Field(default=0, description="seed of new weights, data order, sampling and dropout")
    model: ModelSection = Field(description="the model to start from")
    lora: LoraSection | None = Field(default=None, description="train adapters; all weights are trained if unset")
    optimizer: OptimizerSection = Field(default=OptimizerSection(), description="AdamW and the learning rate")
    run: RunSection = Field(description="length of the run, checkpoints, precision")
    disjoint_from: tuple[Path, ...] = Field(
        default=(), description="test problems, or their manifests; training on any of them is an error"
    )
    demonstration: str | None = Field(
        default=None, description="notice shown to users of a model that is only a demonstration"
    )
