"""The texts that a decoder is writing: whose samples they are, their next tokens, and when they end.

Shapes: R rows, K samples of the row that has most, V vocabulary.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

import numpy as np
from torch import Tensor

from quorum.errors import QuorumError
from quorum.models.prompts import EncodedPrompt
from quorum.models.protocols import FinishReason, SamplingParams
from quorum.models.pytorch.token_sampling import GREEDY, Seeds, draw_tokens, uniforms

# Rows whose next tokens are sampled at a time. On a CPU their probabilities then stay in the processor's cache; on a
# GPU they take less than 1 GiB with a vocabulary of 150,000.
CPU_ROWS, GPU_ROWS = 4, 128

Draw = tuple[int, float]  # a token and its log-probability at temperature 1


@dataclass(frozen=True, slots=True)
class PromptSamples:
    """The samples to draw for one prompt.

    Attributes:
        request: index of the request in the call.
        encoded: the prompt; at least one token.
        seeds: mixed seeds, one per sample.
        max_tokens: maximum length of a sample, limited by the room in the context; at least one.
        greedy: the sample that is drawn at temperature 0, if any.
    """

    request: int
    encoded: EncodedPrompt
    seeds: Seeds
    max_tokens: int
    greedy: int | None = None

    @property
    def prompt(self) -> tuple[int, ...]:
        return self.encoded.tokens


@dataclass(slots=True)
class TextRow:
    """The samples of one prompt whose tokens are the same so far.

    Attributes:
        members: indexes of the samples in the request.
        tokens: the sampled tokens, without end-of-sequence.
        logprobs: their log-probabilities at temperature 1.
        distinct: the same tokens as a set, for the presence penalty.
        reason: why the text has ended; None while it goes on. "error" means that memory ran out.
        values: of a finished text, see `mean_values`; None unless they are kept.
    """

    source: PromptSamples
    members: list[int]
    tokens: list[int] = field(default_factory=list)
    logprobs: list[float] = field(default_factory=list)
    distinct: set[int] = field(default_factory=set)
    reason: FinishReason | None = None
    values: Tensor | None = None

    @property
    def num_tokens(self) -> int:
        return len(self.source.prompt) + len(self.tokens)

    @property
    def all_tokens(self) -> list[int]:
        return [*self.source.prompt, *self.tokens]

    def copy(self, members: list[int]) -> "TextRow":
        return TextRow(self.source, members, self.tokens.copy(), self.logprobs.copy(), self.distinct.copy())

    def split_off(self, number: int) -> "TextRow":
        """Move the first members to a row of their own."""
        first, self.members = self.members[:number], self.members[number:]
        return self.copy(first)


@dataclass(frozen=True, slots=True)
class TextRules:
    """How texts go on and end.

    Attributes:
        params: how tokens are sampled.
        stop_tokens: tokens that end a text.
        has_stop: checks whether tokens contain a stop string; None if there are no stop strings.
    """

    params: SamplingParams
    stop_tokens: frozenset[int]
    has_stop: Callable[[list[int]], bool] | None

    def draws(self, logits_RV: Tensor, rows: Sequence[TextRow]) -> list[list[Draw]]:
        """Sample the next token of each member of each row.

        Raises:
            QuorumError: the logits are not finite.
        """
        if logits_RV.device.type == "mps":  # which has no float64
            logits_RV = logits_RV.cpu()
        size = CPU_ROWS if logits_RV.device.type == "cpu" else GPU_ROWS
        parts = [slice(start, start + size) for start in range(0, len(rows), size)]
        return [draws for part in parts for draws in self._draws(logits_RV[part], rows[part])]

    def extend(self, row: TextRow, draw: Draw) -> None:
        """Append a token, and set the row's `reason` if its text ends here."""
        token, logprob = draw
        if token in self.stop_tokens:
            row.reason = "stop"
            return
        row.tokens.append(token)
        row.logprobs.append(logprob)
        row.distinct.add(token)
        if self.has_stop is not None and self.has_stop(row.tokens):
            row.reason = "stop"
        elif len(row.tokens) == row.source.max_tokens:
            row.reason = "length"

    def _draws(self, logits_RV: Tensor, rows: Sequence[TextRow]) -> list[list[Draw]]:
        counts_R = np.array([len(row.members) for row in rows])
        is_member_RK = np.arange(counts_R.max()) < counts_R[:, None]
        seeds = np.concatenate([row.source.seeds[row.members] for row in rows])
        uniforms_RK = np.zeros(is_member_RK.shape)
        uniforms_RK[is_member_RK] = uniforms(seeds, np.repeat([len(row.tokens) for row in rows], counts_R))
        for index, row in enumerate(rows):
            if row.source.greedy is not None and row.source.greedy in row.members:
                uniforms_RK[index, row.members.index(row.source.greedy)] = GREEDY
        tokens_RK, logprobs_RK = draw_tokens(logits_RV, uniforms_RK, self.params, seen=[row.distinct for row in rows])
        if not all(math.isfinite(logprobs[0]) for logprobs in logprobs_RK):
            raise QuorumError("the model's logits are not finite. Its weights are damaged, or it needs fp32.")
        return [
            list(zip(tokens[: len(row.members)], logprobs, strict=False))
            for row, tokens, logprobs in zip(rows, tokens_RK, logprobs_RK, strict=True)
        ]
