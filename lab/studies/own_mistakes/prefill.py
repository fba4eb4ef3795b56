"""Read solutions in PyTorch with the weights of a GGUF file, and hand their keys and values to llama.cpp.

llama.cpp's wheel uses neither bf16 nor AVX-512, so PyTorch reads faster on a processor that has them.

Shapes: L layers, H heads, T tokens, W width of a head.
"""

from pathlib import Path

import gguf
import numpy as np
import torch

from lab.studies.own_mistakes.questions import Solution
from lab.studies.own_mistakes.states import as_slot_cache
from lab.studies.served.slot_files import write_cache
from quorum.evaluator.activated.training import training_tokens
from quorum.models.llama_cpp.convert import tensor_names, with_paired_rows
from quorum.models.loading import load_model
from quorum.models.pytorch.kv_cache import cache_argument
from quorum.models.pytorch.prefix_cache import PrefixCache, cache_of, states_of


@torch.no_grad()
def _take_weights(model: torch.nn.Module, config: dict[str, object], path: Path) -> None:
    """Replace a model's weights with those of its GGUF file, which are rounded."""
    stored, names = {tensor.name: tensor for tensor in gguf.GGUFReader(path).tensors}, tensor_names(config)
    for name, weight in model.named_parameters():
        tensor = stored[names.get_name(name, try_suffixes=(".weight",)) or name]
        rows = with_paired_rows(np.arange(len(weight))[:, None], name.removesuffix(".weight"), config).ravel()
        weight[rows] = torch.tensor(gguf.quants.dequantize(tensor.data, tensor.tensor_type)).to(weight)


class Prefill:
    """Reads only what a solution adds to the recent ones.

    Args:
        name: of the model, for transformers.
        path: its GGUF file.
        precision: of the arithmetic; see `load_model`.
    """

    def __init__(self, name: str, path: Path, *, precision: str = "auto") -> None:
        loaded = load_model(name, dtype=precision)
        self._model, self._verdict, self._recent = loaded.model, training_tokens(name, loaded.tokenizer), PrefixCache()
        _take_weights(self._model, self._model.config.to_dict(), path)

    @torch.inference_mode()
    def write(self, solution: Solution, slot_file: Path) -> None:
        """Save the cache up to the verdict prompt."""
        (question,) = self._verdict.questions(solution.problem, [solution.text])
        model, tokens = self._model, question.tokens[: -len(self._verdict.invocation)]
        known = self._recent.longest(tokens[:-1])
        cache = cache_of([] if known is None else [known], device=model.device, dtype=model.dtype)
        new_1T = torch.tensor([tokens[cache.get_seq_length() :]], device=model.device)
        model(input_ids=new_1T, use_cache=True, logits_to_keep=1, **{cache_argument(model): cache})

        states_L2HTW = states_of(cache, len(tokens))
        self._recent.add(tokens, states_L2HTW)
        write_cache(slot_file, tokens, as_slot_cache(states_L2HTW))
