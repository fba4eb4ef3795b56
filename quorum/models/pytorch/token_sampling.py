"""Draw tokens from logits, with noise that depends only on a sample's seed and the position in its text.

Shapes: R rows, K draws per row, M draws, V vocabulary.
"""

import itertools
from collections.abc import Collection, Sequence

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

from quorum.models.protocols import SamplingParams

Seeds = NDArray[np.uint64]

GREEDY = -1.0
_GAMMA = np.uint64(0x9E3779B97F4A7C15)
_FACTORS = (np.uint64(0xBF58476D1CE4E5B9), np.uint64(0x94D049BB133111EB))
_UNIFORM_BITS = 52  # so that uniform * mass stays below the mass
_LIKELY = 64  # the nucleus nearly always fits into this many tokens; if not, all tokens are sorted


def mixed_seeds(seeds: Sequence[int]) -> Seeds:
    """Hash seeds of any size to 64 bits, so that similar seeds give unrelated noise."""
    return _mixed(np.array([seed % 2**64 for seed in seeds], dtype=np.uint64) + _GAMMA)


def uniforms(seeds_M: Seeds, positions_M: NDArray[np.int64]) -> NDArray[np.float64]:
    """A number in [0, 1) for each pair of a mixed seed and a position. Equal pairs give equal numbers.

    Source: splitmix64 as a hash of a counter, Steele, Lea and Flood 2014.
    """
    bits = _mixed(seeds_M + (positions_M + 1).astype(np.uint64) * _GAMMA)
    uniforms_M: NDArray[np.float64] = (bits >> np.uint64(64 - _UNIFORM_BITS)) * np.float64(2.0**-_UNIFORM_BITS)
    return uniforms_M


def kept_probs(logits_RV: Tensor, params: SamplingParams) -> Tensor:
    """Unnormalized probabilities of the tokens that may be sampled, and 0 for all others, [R, V].

    Applies the temperature, then keeps the `top_k` most likely tokens, then the smallest set of these with `top_p` of
    their mass, in the same order as transformers, and drops those below `min_p`. Ties with the last token are kept too.
    """
    logits_RV = logits_RV.float() / params.temperature
    num_tokens = logits_RV.shape[-1]
    if 0 < params.top_k < num_tokens:
        last_R1 = logits_RV.topk(params.top_k, dim=-1).values[:, -1:]
        logits_RV = logits_RV.masked_fill(logits_RV < last_R1, -torch.inf)
    probs_RV = logits_RV.softmax(dim=-1)
    kept_RV = _nucleus(probs_RV, params.top_p)
    if params.min_p:
        kept_RV = kept_RV.masked_fill(probs_RV < params.min_p * probs_RV.amax(dim=-1, keepdim=True), 0.0)
    return kept_RV


def with_presence_penalty(logits_RV: Tensor, seen: Sequence[Collection[int]], penalty: float) -> Tensor:
    """Subtract a penalty from the logits of the tokens that each row's text already contains."""
    rows = np.repeat(np.arange(len(seen)), list(map(len, seen)))
    places = rows * logits_RV.shape[1] + np.fromiter(itertools.chain.from_iterable(seen), np.int64, len(rows))
    index = torch.from_numpy(places).to(logits_RV.device, non_blocking=True)
    flat = logits_RV.flatten()
    return flat.index_copy(0, index, flat[index] - penalty).view(logits_RV.shape)


def _nucleus(probs_RV: Tensor, top_p: float) -> Tensor:
    """Replace the probabilities of tokens outside the nucleus with 0."""
    if top_p == 1.0:
        return probs_RV
    num_likely = min(_LIKELY, probs_RV.shape[-1])
    least_R1 = _least_of_nucleus(probs_RV.topk(num_likely, dim=-1).values, top_p)
    wide_R = least_R1[:, 0] < 0
    if wide_R.any():
        least_R1[wide_R] = _least_of_nucleus(probs_RV[wide_R].sort(dim=-1, descending=True).values, top_p)
    return probs_RV.masked_fill(probs_RV < least_R1, 0.0)


def sample_tokens(probs_RV: Tensor, uniforms_RK: NDArray[np.float64]) -> Tensor:
    """Sample tokens by inverting the cumulative distribution over token ids, [R, K].

    Args:
        probs_RV: need not be normalized.
        uniforms_RK: in [0, 1).
    """
    cumulative_RV = probs_RV.cumsum(dim=-1, dtype=torch.float64)
    targets_RK = torch.from_numpy(uniforms_RK).to(probs_RV.device, non_blocking=True) * cumulative_RV[:, -1:]
    return torch.searchsorted(cumulative_RV, targets_RK, right=True).clamp(max=probs_RV.shape[1] - 1)  # even for NaN


def draw_tokens(
    logits_RV: Tensor, uniforms_RK: NDArray[np.float64], params: SamplingParams, *, seen: Sequence[Collection[int]]
) -> tuple[list[list[int]], list[list[float]]]:
    """A token for each uniform number, and its log-probability at temperature 1. Both leave a GPU in one copy.

    Args:
        uniforms_RK: GREEDY in place of a number takes the most likely token.
        seen: the tokens of each row's text.
    """
    logits_RV = scores_RV = logits_RV.float()
    if params.presence_penalty:
        scores_RV = with_presence_penalty(logits_RV, seen, params.presence_penalty)
    if params.temperature == 0:
        tokens_RK = scores_RV.argmax(dim=-1, keepdim=True).expand(uniforms_RK.shape)
    else:
        tokens_RK = sample_tokens(kept_probs(scores_RV, params), uniforms_RK)
        if (is_greedy_RK := torch.from_numpy(uniforms_RK == GREEDY)).any():
            tokens_RK = torch.where(is_greedy_RK.to(tokens_RK.device), scores_RV.argmax(-1, keepdim=True), tokens_RK)
    logprobs_RK = logits_RV.gather(-1, tokens_RK) - logits_RV.logsumexp(dim=-1, keepdim=True)
    both = torch.stack([tokens_RK.double(), logprobs_RK.double()]).cpu().numpy()
    return both[0].astype(np.int64).tolist(), both[1].tolist()


def _least_of_nucleus(descending_RK: Tensor, top_p: float) -> Tensor:
    """The probability of the last token in the nucleus, [R, 1]; -1 if the given tokens have less mass than `top_p`.

    A token is in the nucleus if the tokens before it have less mass than `top_p`.
    """
    before_RK = descending_RK.cumsum(dim=-1, dtype=torch.float64) - descending_RK
    last_R1 = ((before_RK < top_p).sum(dim=-1, keepdim=True) - 1).clamp(min=0)  # even for NaN
    least_R1 = descending_RK.gather(-1, last_R1)
    if descending_RK.shape[-1] > _LIKELY:
        return least_R1
    mass_R1 = descending_RK.sum(dim=-1, keepdim=True, dtype=torch.float64)
    return torch.where(mass_R1 < top_p, -1.0, least_R1)


def _mixed(state: Seeds) -> Seeds:
    state = (state ^ (state >> np.uint64(30))) * _FACTORS[0]
    state = (state ^ (state >> np.uint64(27))) * _FACTORS[1]
    return state ^ (state >> np.uint64(31))
