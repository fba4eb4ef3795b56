"""Scoring with trained adapters, on a model that the generator may share. Their folder has PEFT's format."""

import contextlib
import json
import threading
from collections.abc import Iterator, Sequence
from pathlib import Path

import torch
from safetensors.torch import load_file
from torch import Tensor, nn

from quorum.errors import InputError
from quorum.evaluator.calibration import calibration_of
from quorum.evaluator.own_reply import ReplyTokens
from quorum.evaluator.scoring import LabelLogprobs, Scorer, VerdictModel
from quorum.models.loading import LoadedModel, evaluator_precision, full_name, load_model
from quorum.models.model_folder import ADAPTERS, read_card
from quorum.models.prompts import TokenIds
from quorum.models.protocols import Sampler
from quorum.models.pytorch.kv_cache import cache_argument
from quorum.models.pytorch.prefix_cache import PrefixCache, cache_of, states_of
from quorum.models.pytorch.reader import Reader, unrounded
from quorum.models.pytorch.token_trees import NO_MERGING
from quorum.models.transformers_engine import TransformersEngine

_MODEL, _DOWN, _UP = "base_model.model.", ".lora_A.weight", ".lora_B.weight"  # around a layer's name


def load_activated(
    folder: Path, *, device: str | None, precision: str | None, calibrated: bool, generator: Sampler | None
) -> Scorer:
    """Load adapters with their model; see `load_evaluator`."""
    card = read_card(folder)
    if card is None or card.probed_model is None:
        raise InputError(f"{folder}: the card does not name the model of these adapters. Train them again.")
    if isinstance(generator, TransformersEngine) and full_name(generator.name) == card.probed_model:
        model = ActivatedModel(generator.loaded, folder, generator.keep_states())
    else:
        loaded = load_model(
            card.probed_model, device=device, dtype=precision or evaluator_precision(card.probed_model, device)
        )
        model = ActivatedModel(loaded, folder, PrefixCache())
    calibration = calibration_of(card, name=str(folder)) if calibrated else None
    return Scorer(model, name=str(folder), calibrate=calibration.scores if calibration else None)


class ActivatedModel(VerdictModel):
    """Reads only what a solution adds to the texts that are cached.

    Raises:
        InputError: the adapters do not fit the model.
    """

    verdict: ReplyTokens

    def __init__(self, loaded: LoadedModel, folder: Path, cached: PrefixCache) -> None:
        self.reader, self.verdict = Reader(loaded.model, cost=NO_MERGING), ReplyTokens(loaded.tokenizer, loaded.card)
        self._cached, self._labels_2 = cached, torch.tensor(self.verdict.audit.first_tokens, device=loaded.device)
        config = json.loads((folder / "adapter_config.json").read_bytes())
        weights, layers = load_file(folder / ADAPTERS, device=str(loaded.device)), dict(loaded.model.named_modules())
        self._adapters = {}
        for name in (key.removesuffix(_DOWN) for key in weights if key.endswith(_DOWN)):
            layer, down, up = layers.get(name.removeprefix(_MODEL)), weights[name + _DOWN], weights[name + _UP]
            if layer is None or layer.weight.numel() != len(up) * down.shape[1]:
                raise InputError(
                    f"{folder}: these adapters do not fit {loaded.name}, which has changed. Train new ones."
                )
            self._adapters[layer] = down, up * config["lora_alpha"] / config["r"]

    def logprobs(self, problem: str, solutions: Sequence[str]) -> list[LabelLogprobs | None]:
        texts = [question.tokens for question in self.verdict.questions(problem, solutions)]
        head = self.verdict.head(problem)
        found = {tokens: self._logprobs(tokens, head) for tokens in dict.fromkeys(texts) if self.reader.fits([tokens])}
        return [found.get(tokens) for tokens in texts]

    @torch.inference_mode()
    def _logprobs(self, tokens: TokenIds, head: TokenIds) -> LabelLogprobs:
        model, frozen = self.reader.model, tokens[: -len(self.verdict.invocation)]
        known = self._cached.longest(frozen)
        cache = cache_of([] if known is None else [known], device=model.device, dtype=model.dtype)
        new = tokens[cache.get_seq_length() :]
        inputs = {
            "input_ids": torch.tensor([new], device=model.device),
            "use_cache": True,
            cache_argument(model): cache,
        }
        with self._activated():
            logits_V = model(**inputs, logits_to_keep=1).logits[0, -1]
        self.reader.num_tokens += len(new)
        if len(tokens) - len(new) < len(head):  # a whole solution would evict samples that are not scored yet
            self._cached.add(head, states_of(cache, len(head)))
        correct, incorrect = logits_V.float().log_softmax(-1)[self._labels_2].tolist()
        return correct, incorrect

    @contextlib.contextmanager
    def _activated(self) -> Iterator[None]:
        """Add the adapters at the last positions, and only to the passes of this thread."""
        thread, last = threading.get_ident(), slice(-len(self.verdict.invocation), None)
        head = self.reader.model.get_output_embeddings()

        def adapted(layer: nn.Module, inputs: tuple[Tensor, ...], output: Tensor) -> Tensor:
            if threading.get_ident() != thread:
                return output
            if layer is head:
                output = unrounded(self._labels_2, layer, inputs, output)
            if layer in self._adapters:
                down, up = self._adapters[layer]
                output[..., last, :] += inputs[0][..., last, :].float() @ down.T @ up.T
            return output

        with contextlib.ExitStack() as hooks:
            for layer in {*self._adapters, head}:
                hooks.enter_context(layer.register_forward_hook(adapted))
            yield
