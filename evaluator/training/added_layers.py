"""New layers on top of a frozen model, which predict correctness from its hidden states.

The first one starts by attending to the previous token, whose state predicts the current one. The last one starts by
attending to the token that looks most wrong. Training finds both patterns without this help, but takes many times as
long. The result is the same architecture with more layers, and with biases in its attention if it allows them.

A trained model has large hidden states: their RMS is 36 in SmolLM2-135M. The new layers' output matrices and their
updates are scaled by it; otherwise they would be too small to change the verdict.

Shapes: H hidden size, N nodes of a tree, R rows.
"""

import contextlib
import math
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import torch
from torch import Tensor, nn
from torch.nn import functional

from quorum.errors import InputError
from quorum.models.pytorch.token_trees import Tree, to_rows
from quorum.training.logprobs import override_forward
from quorum.training.muon import scale_updates
from quorum.training.session import Session

INPUT_STD, OUTPUT_STD = 0.7, 0.3  # of new matrices, times the root of their input size
NUM_FREQUENCIES, SHARPNESS = 8, 4.5  # the fastest rotary frequencies, and the attention logit that each one adds
POOLING_GAIN = 2.0
USUAL_STATE_RMS = 16.0  # for a model that cannot be run yet, because it is sharded
NUM_TRIAL_TOKENS = 32
SAME_LABELS = 0.9  # cosine of the labels' output embeddings above which the model has never seen them
MAX_CACHED_BYTES = 4 * 2**30


def add_layers(model: Any, num_layers: int, *, labels: tuple[int, int], seed: int, resumes: bool = False) -> None:
    """Freeze a model and put new layers on top, which depend only on the model and the seed.

    Args:
        labels: the tokens that tell "correct" from "incorrect".
        resumes: the run has a checkpoint, whose weights replace the new layers' initial ones.

    Raises:
        InputError: the architecture is not supported.
    """
    layers, config = getattr(model.base_model, "layers", None), model.config
    unsupported = InputError(f"added_layers: {config.model_type} models are not supported. Use --set added_layers=0.")
    has_norm = getattr(getattr(model.base_model, "norm", None), "weight", None) is not None
    if layers is None or not (has_norm and hasattr(layers[-1], "self_attn") and hasattr(config, "num_hidden_layers")):
        raise unsupported
    old, weight = list(layers), model.get_output_embeddings().weight
    unit = _state_rms(model, old[-1])
    _extend(config, num_layers)
    torch.manual_seed(seed)
    with torch.device("meta" if weight.is_meta else "cpu"):
        new = [_new_layer(type(old[-1]), config, len(old) + i) for i in range(num_layers)]
    if not resumes and not (_rotary_frequencies(model) is not None and _has_biases(getattr(new[0], "self_attn", None))):
        raise unsupported
    _add_biases(old, like=new[0])
    if not weight.is_meta:
        direction_H = _label_direction(model, labels)
        _attend_to_previous(new[0].self_attn, model)
        if num_layers > 1:
            _attend_to_worst(new[-1], direction_H)
        for matrix in _outputs(new):
            matrix.data *= unit
    layers.extend(layer.to(weight.device, weight.dtype) for layer in new)
    freeze_below(model, num_layers, unit=unit)


def freeze_below(model: Any, num_layers: int, *, unit: float | None = None) -> None:
    """Train only the last layers, and end the backward pass there.

    Args:
        unit: the RMS of the frozen layers' hidden states; measured if None.
    """
    layers = model.base_model.layers
    unit = unit or _state_rms(model, layers[-num_layers - 1])
    for matrix in _outputs(layers[-num_layers:]):
        scale_updates(matrix, unit)
    model.requires_grad_(False)
    layers[-num_layers:].requires_grad_(True)
    layers[-num_layers - 1].register_forward_hook(lambda _layer, _inputs, output: output.detach())


@torch.no_grad()
def _state_rms(model: Any, layer: nn.Module) -> float:
    """The RMS of a layer's output, rounded to a power of two so that every device gets the same value."""
    table, states = model.get_input_embeddings().weight, list[Tensor]()
    if table.is_meta or hasattr(table, "ds_id"):
        return USUAL_STATE_RMS
    tokens_RN = torch.linspace(0, len(table) // 2, NUM_TRIAL_TOKENS, device=table.device).long()[None]
    was_training = model.training
    with layer.register_forward_hook(lambda *call: states.append(call[-1])):
        model.eval().base_model(input_ids=tokens_RN, use_cache=False)
    model.train(was_training)
    return float(states[0].float().square().mean(-1).sqrt().median().log2().round().exp2())


def _outputs(layers: Iterable[nn.Module]) -> list[nn.Parameter]:
    return [each for layer in layers for name, each in layer.named_parameters() if each.ndim >= 2 and _is_output(name)]


def _extend(config: Any, num_layers: int) -> None:
    """Count the new layers in the configuration. They get the settings of the last layer with full attention."""
    kinds = getattr(config, "layer_types", None) or []
    like = max((i for i, kind in enumerate(kinds) if kind == "full_attention"), default=-1)
    for name, value in list(vars(config).items()):
        if "layer" in name and isinstance(value, list) and len(value) == config.num_hidden_layers:
            setattr(config, name, value + [value[like]] * num_layers)
    config.num_hidden_layers += num_layers
    if hasattr(config, "attention_bias"):
        config.attention_bias = True


@torch.no_grad()
def _new_layer(kind: Any, config: Any, index: int) -> Any:
    layer = kind(config, index)
    for name, weight in layer.named_parameters():
        if weight.ndim >= 2:
            weight.normal_(std=(OUTPUT_STD if _is_output(name) else INPUT_STD) / math.sqrt(weight.shape[-1]))
        elif name.endswith(("bias", "sinks")):
            weight.zero_()
    return layer


def _is_output(name: str) -> bool:
    return "o_proj" in name or "down_proj" in name


def _add_biases(layers: Iterable[nn.Module], *, like: nn.Module) -> None:
    """Give the old layers the biases that the configuration now has, as zeros."""
    with_bias = {name for name, part in like.named_modules() if isinstance(part, nn.Linear) and part.bias is not None}
    for layer in layers:
        for name, part in layer.named_modules():
            if name in with_bias and isinstance(part, nn.Linear) and getattr(part, "bias", None) is None:
                part.bias = nn.Parameter(part.weight.new_zeros(part.out_features))


@torch.no_grad()
def _label_direction(model: Any, labels: tuple[int, int]) -> Tensor:
    """The direction of a normalized state that favors "correct".

    A model that has never seen the labels has nearly the same embedding for both. It gets new, random ones.
    """
    table, norm = model.get_output_embeddings().weight, model.base_model.norm.weight
    with _gathered([table, norm]):
        rows_2H = table[list(labels)].float().cpu()
        if functional.cosine_similarity(rows_2H[0], rows_2H[1], dim=0) > SAME_LABELS:
            common_H, difference_H = functional.normalize(torch.randn_like(rows_2H)) * rows_2H[0].norm()
            rows_2H = torch.stack([common_H + difference_H / 2, common_H - difference_H / 2])
            table[list(labels)] = rows_2H.to(table)
        direction_H: Tensor = (rows_2H[0] - rows_2H[1]) * norm.float().cpu()
    return direction_H


def _gathered(weights: list[nn.Parameter]) -> contextlib.AbstractContextManager[Any]:
    if not hasattr(weights[0], "ds_id"):
        return contextlib.nullcontext()
    from deepspeed.runtime.zero import GatheredParameters  # ZeRO-3 has sharded them

    gathered: contextlib.AbstractContextManager[Any] = GatheredParameters(weights, modifier_rank=0)
    return gathered


def _rotary_frequencies(model: Any) -> Tensor | None:
    return getattr(getattr(model.base_model, "rotary_emb", None), "inv_freq", None)


def _has_biases(attention: Any) -> bool:
    return all(getattr(getattr(attention, name, None), "bias", None) is not None for name in ("q_proj", "k_proj"))


@torch.no_grad()
def _attend_to_previous(attention: Any, model: Any) -> None:
    """Make every query a constant key that is rotated back by one position."""
    frequencies = _rotary_frequencies(model)
    if frequencies is None or not _has_biases(attention):
        return
    width, half = attention.head_dim, len(frequencies)
    angles, size = frequencies[:NUM_FREQUENCIES].float().cpu(), math.sqrt(SHARPNESS * math.sqrt(attention.head_dim))
    queries, keys = attention.q_proj.bias.view(-1, width), attention.k_proj.bias.view(-1, width)
    keys[:, : len(angles)] = size
    queries[:, : len(angles)] = size * angles.cos()
    queries[:, half : half + len(angles)] = -size * angles.sin()
    for projection in (attention.q_proj, attention.k_proj):
        projection.weight *= 0.2


@torch.no_grad()
def _attend_to_worst(layer: Any, direction_H: Tensor) -> None:
    """Make the first head a soft minimum over the verdicts of all tokens, and the rest of the layer quiet."""
    attention = layer.self_attn
    if not _has_biases(attention):
        return
    for name, weight in layer.named_parameters():
        if weight.ndim >= 2 and (_is_output(name) or "q_proj" in name or "k_proj" in name):
            weight *= 0.1
    slowest = attention.head_dim // 2 - 1  # the dimension that rotates least
    attention.q_proj.bias[slowest] = math.sqrt(attention.head_dim)
    attention.k_proj.weight[slowest] = -direction_H
    attention.v_proj.weight[0] = direction_H
    attention.o_proj.weight[:, 0] = POOLING_GAIN * direction_H / direction_H.square().sum()


@contextlib.contextmanager
def bypass_layers(layers: Iterable[nn.Module], *, result: Tensor | None = None) -> Iterator[None]:
    """Let layers return their input, or a result that is known."""
    with contextlib.ExitStack() as stack:
        for layer in layers:
            stack.enter_context(override_forward(layer, lambda hidden, *_, **__: hidden if result is None else result))
        yield


class FrozenStates:
    """Keeps the output of the frozen layers for each tree, so that later epochs only run the added ones.

    Each tree is computed alone, so a resumed run gets the same values.
    """

    def __init__(self, session: Session, num_added: int) -> None:
        layers: Any = session.base.base_model.layers
        self._session, self._frozen, self._added = session, layers[:-num_added], layers[-num_added:]
        self._states: dict[bytes, Tensor] = {}
        self._num_bytes = 0

    def replayed(self, trees: Sequence[Tree], *, width: int) -> contextlib.AbstractContextManager[None]:
        """The context for a forward pass over these trees."""
        device, dtype = self._session.process.device, self._session.dtype
        rows = [functional.pad(self._of(tree), (0, 0, 0, width - len(tree))) for tree in trees]
        return bypass_layers(self._frozen, result=torch.stack(rows).to(device, dtype))

    @torch.no_grad()
    def _of(self, tree: Tree) -> Tensor:
        key = tree.tokens.tobytes() + tree.parents.tobytes()
        if key in self._states:
            return self._states[key]
        session, outputs = self._session, list[Tensor]()
        rows = to_rows([tree], device=session.process.device, dtype=session.dtype)
        with bypass_layers(self._added), self._frozen[-1].register_forward_hook(lambda *call: outputs.append(call[-1])):
            session.base.base_model(**rows.inputs(), use_cache=False)
        states_NH = outputs[0][0].to("cpu", torch.bfloat16)
        if self._num_bytes + states_NH.nbytes <= MAX_CACHED_BYTES:
            self._states[key] = states_NH
            self._num_bytes += states_NH.nbytes
        return states_NH
