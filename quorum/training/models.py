"""Creating, loading and adapting the models that are trained."""

import contextlib
import itertools
import warnings
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import torch
from tokenizers import Regex, Tokenizer, decoders, models, pre_tokenizers, trainers
from torch import nn
from transformers import (
    AutoConfig,
    AutoModelForCausalLM,
    PreTrainedConfig,
    PreTrainedModel,
    PreTrainedTokenizerBase,
    PreTrainedTokenizerFast,
)
from transformers.models.auto.modeling_auto import MODEL_FOR_CAUSAL_LM_MAPPING_NAMES

from quorum.errors import InputError
from quorum.models.loading import language_model_class, read_config, read_weights
from quorum.models.model_folder import existing_folder
from quorum.models.prompts import DEFAULT_VERDICT, LABELS
from quorum.models.pytorch.batches import round_up
from quorum.training.settings import LoraSection, ModelSection

PAD, EOS = "<pad>", "<eos>"

_PIECES = r" ?\d| ?\p{L}+| ?[^\s\p{L}\d]+|\s"  # splits numbers into digits; each piece keeps its leading space


def train_bpe(texts: Iterable[str], vocab_size: int) -> PreTrainedTokenizerBase:
    """Train a tokenizer that has one token for each digit and for each verdict label.

    The result depends only on the texts. They are mixed with verdict prompts, so that an evaluator can start from a
    generator with this tokenizer.

    Raises:
        InputError: the vocabulary is too small for the labels to be single tokens.
    """
    tokenizer = Tokenizer(models.BPE())
    tokenizer.pre_tokenizer = pre_tokenizers.Sequence(
        [
            pre_tokenizers.Split(Regex(_PIECES), "isolated"),
            pre_tokenizers.ByteLevel(add_prefix_space=False, use_regex=False),
        ]
    )
    tokenizer.decoder = decoders.ByteLevel()
    trainer = trainers.BpeTrainer(
        vocab_size=vocab_size,
        special_tokens=[PAD, EOS],
        initial_alphabet=sorted(pre_tokenizers.ByteLevel.alphabet()),
        show_progress=False,
    )
    tokenizer.train_from_iterator(_with_verdicts(texts), trainer)
    for label in LABELS:
        if len(tokenizer.encode(label).ids) != 1:
            raise InputError(
                f"tokenizer.vocab_size: {vocab_size} is too small for the label {label!r} to be one token. "
                "Increase it; 2048 is usually enough."
            )
    return PreTrainedTokenizerFast(  # type: ignore[no-untyped-call]
        tokenizer_object=tokenizer, pad_token=PAD, eos_token=EOS
    )


def _with_verdicts(texts: Iterable[str]) -> Iterator[str]:
    """The texts, each followed by an empty verdict prompt and one of the labels."""
    labels = itertools.cycle(LABELS)
    for text, label in zip(texts, labels, strict=False):
        yield text
        yield DEFAULT_VERDICT.text("", "") + label


def base_model(
    section: ModelSection, tokenizer: PreTrainedTokenizerBase, *, seed: int, dtype: torch.dtype = torch.float32
) -> PreTrainedModel:
    """The model that a recipe starts from.

    Raises:
        InputError: it does not exist, or its configuration is invalid.
    """
    if section.from_ is None:
        return new_model(section, tokenizer, seed=seed, dtype=dtype)
    return load_model(section.from_, attention=section.attention, dtype=dtype)


def model_source(name: str) -> str:
    """Where the configuration and the tokenizer of `model.from` are. The folder of a run stands for its model."""
    return name if Path(name, "config.json").is_file() else str(existing_folder(name) or name)


def model_config(section: ModelSection, tokenizer: PreTrainedTokenizerBase) -> PreTrainedConfig:
    """The configuration of the model that a recipe starts from, without its weights.

    Raises:
        InputError: there is no such model or architecture, or it does not support these settings.
    """
    if section.from_ is not None:
        config: PreTrainedConfig = read_config(model_source(section.from_))
        return config
    architecture = section.architecture or ""
    if architecture not in MODEL_FOR_CAUSAL_LM_MAPPING_NAMES:
        raise InputError(
            f"model.architecture: transformers has no causal language model of type {architecture!r}. Use llama, qwen2 "
            "or gpt_neo, for example."
        )
    fields = {**_config_fields(section), "vocab_size": len(tokenizer), **section.config}
    special = {name: getattr(tokenizer, name) for name in ("bos_token_id", "eos_token_id", "pad_token_id")}
    with _refusing_settings(section):
        return AutoConfig.for_model(architecture, **fields, **special)


def new_model(
    section: ModelSection, tokenizer: PreTrainedTokenizerBase, *, seed: int, dtype: torch.dtype = torch.float32
) -> PreTrainedModel:
    """A model of the section's architecture, with random weights that depend only on the seed.

    Raises:
        InputError: the architecture is unknown or does not support this configuration.
    """
    config = model_config(section, tokenizer)
    torch.manual_seed(seed)
    with _refusing_settings(section):
        model: PreTrainedModel = AutoModelForCausalLM.from_config(  # type: ignore[no-untyped-call]
            config, dtype=torch.float32, attn_implementation=section.attention
        )
    for parameter in model.parameters():  # not the buffers: rotary frequencies need fp32
        parameter.data = parameter.data.to(dtype)
    return model


@contextlib.contextmanager
def _refusing_settings(section: ModelSection) -> Iterator[None]:
    try:
        yield
    except Exception as error:  # every architecture has its own exceptions for invalid configurations
        name = section.architecture or section.from_
        raise InputError(f"model: {name} does not support these settings: {_first_line(error)}") from error


def load_model(
    name: str, *, attention: str | None = None, dtype: torch.dtype | None = torch.float32
) -> PreTrainedModel:
    """Load a model folder or a model from the Hugging Face hub. Only safetensors weights are accepted.

    Args:
        attention: transformers' name of the implementation; None leaves the choice to it.
        dtype: None keeps that of the files.

    Raises:
        InputError: there is no such model, or its weights are incomplete or not safetensors.
    """
    source = str(existing_folder(name) or name)
    factory = language_model_class(read_config(source))
    model: PreTrainedModel = read_weights(factory, source, dtype=dtype or "auto", attn_implementation=attention)
    return model


def add_adapters(model: PreTrainedModel, section: LoraSection, *, seed: int) -> nn.Module:
    """Wrap the model with LoRA adapters and freeze its other weights.

    Raises:
        InputError: the model has no such layers, or they are embeddings or tied to them.
    """
    from peft import LoraConfig, get_peft_model
    from peft.tuners.lora import Embedding, LoraLayer

    targets = section.target_modules
    config = LoraConfig(
        r=section.rank,
        lora_alpha=section.alpha,
        lora_dropout=section.dropout,
        target_modules=targets if isinstance(targets, str) else list(targets),
        task_type="CAUSAL_LM",
    )
    torch.manual_seed(seed)
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", FutureWarning)  # peft uses a name that transformers has deprecated
            warnings.filterwarnings("ignore", r".* (rank|alpha)_pattern keys")  # its own, for fused experts
            warnings.filterwarnings("ignore", "fan_in_fan_out")  # it corrects this itself, for GPT-2's layers
            warnings.filterwarnings("ignore", ".*tie_word_embeddings")  # refused below
            adapted = get_peft_model(model, config)
    except ValueError as error:
        raise InputError(f"lora.target_modules: no such layers in this model: {_first_line(error)}") from error
    embeddings = [name.rpartition(".")[2] for name, layer in adapted.named_modules() if isinstance(layer, Embedding)]
    if embeddings:
        raise InputError(f"lora.target_modules: embedding layers cannot have adapters. Remove {embeddings[0]}.")
    head = model.get_output_embeddings()  # type: ignore[no-untyped-call]
    if isinstance(head, LoraLayer) and head.weight is model.get_input_embeddings().weight:
        name = next(name for name, layer in model.named_modules() if layer is head)
        raise InputError(
            f"lora.target_modules: {name} shares its weights with the input embeddings, so merging its adapter would "
            f"break the saved model. Remove {name}."
        )
    return adapted


def context_length(model: PreTrainedModel | PreTrainedConfig) -> int | None:
    """The longest input in tokens of a model or its configuration, or None if there is no fixed limit."""
    config = model if isinstance(model, PreTrainedConfig) else model.config
    length: int | None = getattr(config.get_text_config(), "max_position_embeddings", None)
    return length


def _config_fields(section: ModelSection) -> dict[str, Any]:
    """The section's settings under the names that the architecture uses."""
    fields: dict[str, Any] = {
        "hidden_size": section.hidden_size,
        "num_hidden_layers": section.num_layers,
        "num_attention_heads": section.num_heads,
        "intermediate_size": section.intermediate_size,
        "max_position_embeddings": section.max_position_embeddings,
        "tie_word_embeddings": True,
    }
    if section.architecture == "gpt_neo":
        fields["num_layers"], fields["num_heads"] = fields.pop("num_hidden_layers"), fields.pop("num_attention_heads")
        local = [[["global", "local"], section.num_layers // 2], [["global"], section.num_layers % 2]]
        fields["attention_types"] = [part for part in local if part[1]]
    elif section.architecture != "gpt2":
        fields["num_key_value_heads"] = section.num_heads
    if section.intermediate_size is None:
        del fields["intermediate_size"]
        if section.architecture in ("llama", "qwen2", "mistral", "qwen3"):
            fields["intermediate_size"] = round_up(section.hidden_size * 8 // 3, 8)
    return fields


def _first_line(error: BaseException) -> str:
    lines = str(error).strip().splitlines() or [type(error).__name__]
    return lines[0][:300]
