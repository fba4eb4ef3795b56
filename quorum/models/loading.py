"""Load a model and its tokenizer. Only safetensors are read, and no code from the model's folder runs.

For every call, PyTorch rearranges a layer's weights for the processor's instructions. A step of decoding has so few
tokens that this takes about as long as the calculation. A packed layer does it once.

The threads of a layer wait for each other. If other programs use the processors, a thread waits for its turn in every
layer, so two threads can take five times as long as one. A short trial shows what is fastest now.
"""

import contextlib
import json
import os
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest import mock

import torch
from huggingface_hub import constants
from safetensors import safe_open
from torch import Tensor, nn
from transformers import (
    MODEL_FOR_CAUSAL_LM_MAPPING,
    MODEL_FOR_IMAGE_TEXT_TO_TEXT_MAPPING,
    AutoConfig,
    AutoModel,
    AutoModelForCausalLM,
    AutoModelForImageTextToText,
    AutoTokenizer,
    PreTrainedTokenizerBase,
    PreTrainedTokenizerFast,
    modeling_utils,
)
from transformers.utils import logging

from quorum.errors import InputError
from quorum.models.local.processor import cpu_has_bf16
from quorum.models.memory import GIB, available_bytes
from quorum.models.model_folder import Kind, ModelCard, check_hub_model, check_kind, existing_folder, read_card
from quorum.models.options import Precision
from quorum.models.threads import SMALL as SMALL
from quorum.models.threads import fastest_num_threads
from quorum.terminal import said_if_slow

MOST_SHOWN = 300  # characters of a library's error
# Ends of the names of classes that give scores, not text
REWARD_CLASSES = ("ForSequenceClassification", "ForTokenClassification", "RewardModel", "PrmModel")
ENCODER_CLASSES = ("ForMaskedLM", "ForPreTraining")
_OWN_SERVER = "Or serve it, with vLLM for example, and name it URL#MODEL."


def read_config(name: str) -> Any:
    """The configuration of a model in a folder or on the hub.

    Raises:
        InputError: there is none, or transformers does not know the architecture.
    """
    if not Path(name).exists():
        check_hub_model(name)
    try:
        return AutoConfig.from_pretrained(name, trust_remote_code=False)
    except (OSError, ValueError, KeyError, json.JSONDecodeError) as error:
        raise _unreadable(name, error) from error


def reward_class(config: Any) -> str | None:
    """The name of the class if it gives scores instead of text; None for a language model."""
    names = getattr(config, "architectures", None) or [""]
    return names[0] if names[0].endswith(REWARD_CLASSES) else None


def check_writes(name: str) -> None:
    """Check that a model writes text.

    Raises:
        InputError: it is a reward model or an encoder; see also `read_config`.
    """
    config = read_config(name)
    if (scores := reward_class(config)) is not None:
        raise InputError(f"{name}: this is a reward model ({scores}), which writes no text. Use it as --evaluator.")
    encoder = (getattr(config, "architectures", None) or [""])[0]
    if encoder.endswith(ENCODER_CLASSES):
        raise InputError(f"{name}: this is an encoder ({encoder}), which neither writes nor scores solutions.")


def read_weights(factory: Any, name: str, **options: Any) -> Any:
    """Load a model whose checkpoint has every weight. Without this check, transformers invents those that are missing.

    Args:
        factory: a class of transformers with `from_pretrained`, such as AutoModelForCausalLM.
        name: a folder, or a name on the hub.
        options: for `from_pretrained`.

    Raises:
        InputError: the weights are incomplete, not in safetensors, or need a package that is not installed.
    """
    try:
        with said_while_loading(name):
            model, report = factory.from_pretrained(
                name, use_safetensors=True, trust_remote_code=False, output_loading_info=True, **options
            )
    except Exception as error:  # architectures and quantisation methods raise exceptions of their own
        raise _unreadable(name, error) from error
    if missing := sorted(report["missing_keys"]):
        others = f" and {len(missing) - 1:,} more" if len(missing) > 1 else ""
        raise InputError(
            f"{name}: the checkpoint has no weights for {missing[0]}{others}, so a {type(model).__name__} would give "
            "random results. Use a complete checkpoint of this kind of model."
        )
    return model


def said_while_loading(name: str) -> contextlib.AbstractContextManager[None]:
    """Say that a model is being loaded or downloaded, and how much has arrived, unless it takes only a moment."""
    return said_if_slow(lambda: _progress(name))


def _progress(name: str) -> str:
    folder = Path(constants.HF_HUB_CACHE, f"models--{name.replace('/', '--')}", "blobs")
    sizes = {}
    for path in folder.glob("*"):
        with contextlib.suppress(FileNotFoundError):  # the file has just got its final name
            sizes[path.name] = path.stat().st_size
    if not any(file.endswith(".incomplete") for file in sizes):
        return f"loading {name}"
    return f"downloading {name}: {sum(sizes.values()) / 2**30:.1f} GiB so far"


def _unreadable(name: str, error: Exception) -> InputError:
    said = " ".join(str(error).split()).partition(" Model type should be one of")[0]  # all architectures follow
    reason = said[:MOST_SHOWN].rstrip(". ") or type(error).__name__
    method = _quantisation(name)
    if method is not None:
        return InputError(
            f"{name}: cannot load weights that are quantised with {method}: {reason}. Install what is missing, or use "
            f"the model without quantisation. {_OWN_SERVER}"
        )
    return InputError(
        f"{name}: cannot load a causal language model in safetensors: {reason}. Name a model folder or a model on the "
        f"hub that the installed transformers supports. {_OWN_SERVER}"
    )


def _quantisation(name: str) -> str | None:
    """The method that a model's weights are quantised with; None if they are not."""
    path = Path(name) / "config.json"
    if not path.is_file():
        from huggingface_hub import try_to_load_from_cache

        cached = try_to_load_from_cache(name, "config.json") if name.count("/") <= 1 else None
        if not isinstance(cached, str):
            return None
        path = Path(cached)
    try:
        section = json.loads(path.read_bytes()).get("quantization_config")
    except ValueError, AttributeError:
        return None
    return str(section.get("quant_method", "an unknown method")) if isinstance(section, dict) else None


# The class names that transformers saves if tokenizer.json describes the tokenizer completely
_GENERIC = ("TokenizersBackend", "PreTrainedTokenizerFast")


def load_tokenizer(name: str, *, needs_end: bool = True) -> PreTrainedTokenizerBase:
    """Load a tokenizer from a model folder or the Hugging Face Hub.

    For some architectures, such as Qwen2, AutoTokenizer ignores the class that a folder names and uses the class of the
    published models, which splits text differently. Folders with a generic tokenizer class are therefore loaded
    directly from their tokenizer.json.

    Args:
        needs_end: reject a tokenizer without an end-of-sequence token. Encoders such as BERT have none.

    Raises:
        InputError: there is no such model, it has no tokenizer, or the tokenizer has no end-of-sequence token.
    """
    if not Path(name).exists():
        check_hub_model(name)
    try:
        factory = PreTrainedTokenizerFast if _is_generic(Path(name)) else AutoTokenizer
        tokenizer: PreTrainedTokenizerBase = factory.from_pretrained(name, trust_remote_code=False)
    except (OSError, ValueError, KeyError) as error:
        reason = (str(error).strip().splitlines() or [type(error).__name__])[0]
        raise InputError(
            f"{name}: no tokenizer found ({reason[:300]}). Use a model folder or the name of a model on the Hub."
        ) from error
    if needs_end and tokenizer.eos_token_id is None:
        raise InputError(
            f"{name}: the tokenizer has no end-of-sequence token. Set `eos_token` in tokenizer_config.json."
        )
    return tokenizer


def _is_generic(folder: Path) -> bool:
    config = folder / "tokenizer_config.json"
    if not config.is_file() or not (folder / "tokenizer.json").is_file():
        return False
    return json.loads(config.read_text(encoding="utf-8")).get("tokenizer_class") in _GENERIC


LARGE = 1_000_000  # weights of a layer; smaller ones are faster as they are
MAX_COPIED_SHARE = 0.05  # of all weights; a larger output layer is not packed, because that copies it
CAN_PACK: bool = torch.backends.mkldnn.is_available()  # type: ignore[no-untyped-call]
_ROWS = 128  # the number of rows that the arrangement is chosen for; other numbers work too


class PackedLinear(nn.Module):
    """A linear layer in fp32 for inference on a CPU. `weight` only has the shape and the type of the weights."""

    def __init__(self, layer: nn.Linear) -> None:
        super().__init__()
        self.weight = nn.Parameter(layer.weight.detach().to("meta"), requires_grad=False)
        self._packed = torch.ops.mkldnn._reorder_linear_weight(layer.weight.detach(), _ROWS)
        self._bias = None if layer.bias is None else layer.bias.detach()

    def forward(self, input: Tensor) -> Tensor:
        output: Tensor = torch.ops.mkldnn._linear_pointwise(input, self._packed, self._bias, "none", [], "")
        return output


def pack_large_layers(model: Any) -> None:
    """Replace the large linear layers of a model if it is in fp32 on a CPU for which PyTorch can pack them."""
    if not CAN_PACK or model.device.type != "cpu" or model.dtype != torch.float32:
        return
    num_embedded = max((one.weight.numel() for one in model.modules() if isinstance(one, nn.Embedding)), default=0)
    is_costly = num_embedded > MAX_COPIED_SHARE * sum(weight.numel() for weight in model.parameters())
    # By name, because a list of the layers would keep each one in memory beside its packed copy.
    for name in [name for name, layer in model.named_modules() if type(layer) is nn.Linear]:
        layer = model.get_submodule(name)
        if layer.weight.numel() >= LARGE and not (is_costly and layer.weight.numel() == num_embedded):
            parent, _, child = name.rpartition(".")
            setattr(model.get_submodule(parent), child, PackedLinear(layer))


@contextlib.contextmanager
def threads_for(model: Any) -> Iterator[None]:
    """Run a model on the fastest number of threads in this `with` block, unless OMP_NUM_THREADS is set.

    That is one for a small model, and for others what a short trial shows.
    """
    num_threads = torch.get_num_threads()
    if "OMP_NUM_THREADS" in os.environ or num_threads == 1 or next(model.parameters()).device.type != "cpu":
        yield
        return
    is_small = sum(parameter.numel() for parameter in model.parameters()) < SMALL
    torch.set_num_threads(1 if is_small else fastest_num_threads())
    try:
        yield
    finally:
        torch.set_num_threads(num_threads)


DTYPES = {"fp32": torch.float32, "bf16": torch.bfloat16, "fp16": torch.float16}
PEAK_SHARE = 1.2  # the peak memory of loading, as a multiple of the weights
_PATCHING = threading.RLock()


@dataclass(frozen=True, slots=True)
class LoadedModel:
    """A model that is ready for inference.

    Attributes:
        model: a model from transformers, in evaluation mode.
        tokenizer: its tokenizer.
        card: Quorum's card; None if Quorum did not train the model.
        name: the requested name, with the revision if it came from the hub.
        device: the model's device.
    """

    model: Any
    tokenizer: Any
    card: ModelCard | None
    name: str
    device: torch.device


def load_model(
    name: str,
    *,
    device: str | None = None,
    dtype: str = "auto",
    kind: Kind | None = None,
    factory: Any = AutoModelForCausalLM,
    has_precision_option: bool = True,
) -> LoadedModel:
    """Load a model from a folder or from the hub.

    Args:
        name: a folder, or a name on the hub such as `Qwen/Qwen2.5-0.5B`.
        device: a torch device; None uses the first GPU, or the CPU if there is none.
        dtype: fp32, bf16, fp16 or auto. On a GPU, `auto` is bf16, or fp16 for weights that are stored so. On a CPU it
            is fp32, or bf16 if the weights are stored in bf16 and the CPU has instructions for it.
        kind: the intended use. A model trained for the other use is rejected.
        factory: the class of transformers that loads the model.
        has_precision_option: the user can choose `dtype`, so an error may advise another.

    Raises:
        InputError: the model does not exist, has no safetensors weights, lacks some, or was trained for the other use,
            or the device does not exist, or the model does not fit into memory.
    """
    if dtype != "auto" and dtype not in DTYPES:
        raise InputError(f"dtype must be auto, {', '.join(DTYPES)}; got {dtype!r}.")
    torch_device = _device(device)
    folder = existing_folder(name)
    if folder is not None and kind is not None:
        check_kind(folder, kind)
    logging.disable_progress_bar()  # type: ignore[no-untyped-call]  # reading weights takes a moment
    writes_text, config = factory is AutoModelForCausalLM, read_config(name)
    if writes_text:
        check_writes(name)
        factory = language_model_class(config)
    if dtype == "auto" and torch_device.type == "cuda":
        dtype = "fp16" if config.dtype == torch.float16 else _half_precision(name)
    if torch_device.type == "cuda":  # cuDNN plans its attention anew for each shape, and each decoding step has another
        torch.backends.cuda.enable_cudnn_sdp(False)
    on_cpu = torch_device.type == "cpu"
    if dtype == "auto" and on_cpu:
        dtype = "bf16" if config.dtype == torch.bfloat16 and cpu_has_bf16() else "fp32"
    if on_cpu:
        _check_fits(name, config, dtype, kind=kind, may_halve=has_precision_option)
    tokenizer = load_tokenizer(name, needs_end=writes_text)
    with _without_mapping() if on_cpu else contextlib.nullcontext():
        model = read_weights(factory, name, dtype=DTYPES.get(dtype, "auto"))
    if getattr(model, "hf_device_map", None) is None:  # some quantised models are placed already, and cannot move
        model = _placed(model, torch_device, name)
    model = model.eval()
    pack_large_layers(model)
    revision = getattr(model.config, "_commit_hash", None) if folder is None else None
    return LoadedModel(
        model=model,
        tokenizer=tokenizer,
        card=None if folder is None else read_card(folder),
        name=f"{name}@{revision[:12]}" if revision else name,
        device=torch_device,
    )


def _check_fits(name: str, config: Any, precision: str, *, kind: Kind | None, may_halve: bool) -> None:
    """Refuse a model that the system would kill while it loads, and say what would fit."""
    if getattr(config, "quantization_config", None):
        return
    try:
        size = num_parameters(name)
    except ValueError:  # transformers has no class for it without a head
        return
    text, available = config.get_text_config(), available_bytes()
    size += 0 if getattr(config, "tie_word_embeddings", True) else text.vocab_size * text.hidden_size
    per_weight = PEAK_SHARE * DTYPES[precision].itemsize
    if size * per_weight <= available:
        return
    choices = [f"a model of at most {available / per_weight / 1e9:.1f} billion"]
    if may_halve and precision == "fp32" and size * per_weight / 2 <= available:
        choices.insert(0, "--precision bf16")
    if kind == "generator":
        choices += ["a GGUF file of this model", "--generator local, which needs 3 GiB"]
    raise InputError(
        f"{name}: its {size / 1e9:.1f} billion weights need {size * per_weight / GIB:.1f} GiB in {precision}, and "
        f"{available / GIB:.1f} GiB are free. Close other programs, or use {', or '.join(choices)}."
    )


@contextlib.contextmanager
def _without_mapping() -> Iterator[None]:
    """Let transformers read one tensor at a time. A mapped file stays in memory beside the converted weights.

    Its own option, `disable_mmap`, reads whole files at once.
    """
    with _PATCHING, mock.patch.object(modeling_utils, "safe_open", _read_tensors):
        yield


def _read_tensors(*arguments: Any, **options: Any) -> Any:
    return safe_open(*arguments, **{**options, "backend": "pread"})


def language_model_class(config: Any) -> Any:
    """The class that loads a language model. Some, such as Mistral 3, only exist together with a vision encoder."""
    is_wrapped = (
        type(config) not in MODEL_FOR_CAUSAL_LM_MAPPING and type(config) in MODEL_FOR_IMAGE_TEXT_TO_TEXT_MAPPING
    )
    return AutoModelForImageTextToText if is_wrapped else AutoModelForCausalLM


def num_parameters(name: str) -> int:
    """The number of parameters of a model, without its head, from its configuration alone."""
    with torch.device("meta"):
        return int(AutoModel.from_config(read_config(name)).num_parameters())  # type: ignore[no-untyped-call]


def evaluator_precision(name: str, device: str | None) -> Precision:
    """The default precision of an evaluator: fp32 on a CPU, and 16 bits on a GPU, so that a 7B model fits."""
    on_gpu = torch.cuda.is_available() if device is None else device.startswith("cuda")
    return _half_precision(name) if on_gpu else "fp32"


def _half_precision(name: str) -> Precision:
    """GPUs before Ampere, such as the T4, only emulate bf16. Gemma 3 needs it even there, since it overflows fp16."""
    is_old = torch.cuda.device_count() > 0 and not torch.cuda.is_bf16_supported(including_emulation=False)
    return "fp16" if is_old and not read_config(name).model_type.startswith("gemma3") else "bf16"


def _placed(model: Any, device: torch.device, name: str) -> Any:
    try:
        return model.to(device)
    except torch.cuda.OutOfMemoryError as error:
        size = sum(weight.numel() * weight.element_size() for weight in model.parameters()) / 2**30
        raise InputError(
            f"{name}: its weights, {size:.1f} GiB, do not fit into the free memory of {device}. Use --precision bf16 "
            "or another --device. If vLLM runs there too, leave room with vllm:MODEL,gpu_memory_utilization=0.4."
        ) from error


def full_name(name: str) -> str:
    """The absolute path of a model folder; a name on the hub as it is."""
    return str(Path(name).resolve()) if Path(name).is_dir() else name


def _device(name: str | None) -> torch.device:
    if name is None:
        return torch.device("cuda" if torch.cuda.is_available() else "cpu")
    try:
        device = torch.device(name)
        torch.empty(0, device=device)
    except (RuntimeError, AssertionError) as error:
        reason = str(error).splitlines()[0]
        raise InputError(f"this machine has no device {name!r} ({reason}). Use cpu.") from error
    return device
