"""How sure a model was of the tokens of a sample."""

import math
from collections.abc import Sequence

FIELDS = ("mean_token_prob", "tail_token_prob")  # of a sample
TAIL_SHARE = 0.25
MAX_TAIL_TOKENS = 2048
DIGITS = 5  # further digits depend on the other texts in a batch


def token_probs(logprobs: Sequence[float]) -> tuple[float | None, float | None]:
    """(mean_token_prob, tail_token_prob): the geometric mean probability of all tokens, and of the last ones.

    The tail is the last quarter of the tokens, at most 2,048. A model that guesses its final answer is unsure there,
    which the mean over a long text hides. None without tokens.

    Source: tail confidence in DeepConf, arXiv:2508.15260, here with the probabilities of the generated tokens.
    """
    if not logprobs:
        return None, None
    tail = logprobs[-min(math.ceil(TAIL_SHARE * len(logprobs)), MAX_TAIL_TOKENS) :]
    return _mean_prob(logprobs), _mean_prob(tail)


def _mean_prob(logprobs: Sequence[float]) -> float:
    return round(math.exp(min(math.fsum(logprobs) / len(logprobs), 0.0)), DIGITS)
