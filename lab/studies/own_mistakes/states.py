"""Give the adapter's trainer the keys and values in slot files, which spares it hours of reading.

They come from the model at 4 bits, as they do when the adapter runs.

Shapes: L layers, H heads, T tokens, W width of a head, N nodes of a tree.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import torch
from torch import Tensor

from lab.studies.served.slot_files import SlotCache, read_cache, read_tokens
from quorum.evaluator.activated.training import STORED, ActivatedTraining
from quorum.models.pytorch.token_trees import Tree


def states_in(path: Path, num_heads: int) -> Tensor:
    """The states of a slot file as transformers caches them, [L, 2, H, T, W]; see `with_paired_rows`."""
    cache = read_cache(path)
    by_head = (*cache.keys_LTF.shape[:2], num_heads, -1)
    keys_LTHW = torch.from_numpy(cache.keys_LTF).reshape(*by_head, 2).transpose(-1, -2).flatten(-2)
    values_LTHW = torch.from_numpy(cache.values_LTF).reshape(by_head)
    return torch.stack([keys_LTHW.to(STORED), values_LTHW.to(STORED)], dim=1).transpose(2, 3)


def as_slot_cache(states_L2HTW: Tensor) -> SlotCache:
    """The inverse of `states_in`."""
    keys_LTHW, values_LTHW = states_L2HTW.to("cpu", torch.float16).transpose(2, 3).unbind(1)
    keys_LTF = torch.unflatten(keys_LTHW, -1, (2, -1)).transpose(-1, -2).flatten(2)
    return SlotCache(keys_LTF.numpy(), values_LTHW.flatten(2).numpy())


@contextmanager
def states_from(slot_files: Sequence[Path]) -> Iterator[None]:
    """Within this context, a training takes the states of each solution from one of these files."""
    by_tokens = {read_tokens(path): path for path in slot_files}

    def states(training: ActivatedTraining, tree: Tree) -> Tensor:
        num_heads, parts = training._session.base.config.num_key_value_heads, []
        for nodes in tree.paths:
            path = by_tokens[(*tree.tokens[nodes].tolist(), *training._verdict.invocation)]
            parts.append((nodes, states_in(path, num_heads)[..., : len(nodes), :]))
        *outer, _, width = parts[0][1].shape
        states_L2HNW = parts[0][1].new_empty((*outer, len(tree), width))
        for nodes, part in parts:
            states_L2HNW[..., nodes, :] = part
        return states_L2HNW

    with patch.object(ActivatedTraining, "_states", states):
        yield
