"""Decode with transformers' `generate`, for models that cache more than keys and values, such as Qwen3.5 or Mamba.

`generate` only runs the model and its cache. Tokens are drawn as in `decoding.py`, so seeds and sampling
parameters mean the same. It is slower: a batch runs until its longest text ends, and samples share no work.

Shapes: R rows, T tokens, V vocabulary.
"""

from collections.abc import Sequence
from typing import Any

import torch
from torch import Tensor
from transformers import GenerationConfig, LogitsProcessorList, StoppingCriteriaList

from quorum.models.pytorch.decoding import OUT_OF_MEMORY
from quorum.models.pytorch.kv_cache import right_aligned
from quorum.models.pytorch.text_rows import TextRow, TextRules

MAX_ROWS = 64
_READS_PADDING = ("rwkv", "xlstm", "recurrent_gemma")  # their states ignore the attention mask


class GenerateDecoder:
    """Decodes rows in batches; see `BatchDecoder` for the methods.

    Args:
        max_samples: samples decoded at a time, at most MAX_ROWS.
    """

    def __init__(self, model: Any, device: torch.device, rules: TextRules, *, max_samples: int) -> None:
        self._model, self._device, self._rules = model, device, rules
        self._max_rows = min(max_samples, MAX_ROWS)
        self._waiting: list[TextRow] = []

    def add(self, row: TextRow) -> None:
        self._waiting += [row.copy([member]) for member in row.members]

    def remove(self, request: int) -> list[TextRow]:
        removed = [row for row in self._waiting if row.source.request == request]
        self._waiting = [row for row in self._waiting if row.source.request != request]
        return removed

    def step(self) -> list[TextRow]:
        """Decode one batch to its end. If memory runs out, its texts go on in batches of half the size."""
        self._waiting.sort(key=lambda row: -row.num_tokens)
        rows = [row for row in self._waiting[: self._max_rows] if self._can_join(row, self._waiting[0])]
        try:
            self._generate(rows)
        except OUT_OF_MEMORY:
            if len(rows) == 1:
                rows[0].reason = "error"
            else:
                self._max_rows = len(rows) // 2
        self._waiting = [row for row in self._waiting if row.reason is None]
        return sorted((row for row in rows if row.reason is not None), key=lambda row: len(row.tokens))

    def _can_join(self, row: TextRow, longest: TextRow) -> bool:
        return row.num_tokens == longest.num_tokens or self._model.config.model_type not in _READS_PADDING

    def _generate(self, rows: Sequence[TextRow]) -> None:
        def choose(input_ids_RT: Tensor, logits_RV: Tensor) -> Tensor:
            """Logits that make greedy search take the tokens that are drawn here."""
            alive = [number for number, row in enumerate(rows) if row.reason is None]
            chosen_RV = torch.zeros_like(logits_RV)
            draws = self._rules.draws(logits_RV[alive], [rows[number] for number in alive]) if alive else []
            for number, (draw,) in zip(alive, draws, strict=True):
                self._rules.extend(rows[number], draw)
            chosen_RV[alive, [token for ((token, _),) in draws]] = 1.0
            return chosen_RV

        def have_ended(input_ids_RT: Tensor, logits_RV: Tensor, **unused: Any) -> Tensor:
            return torch.tensor([row.reason is not None for row in rows], device=input_ids_RT.device)

        input_ids_RT, lengths_R = right_aligned([row.all_tokens for row in rows], self._device)
        columns_T = torch.arange(input_ids_RT.shape[1], device=self._device)
        plain = GenerationConfig()  # type: ignore[no-untyped-call]
        own, self._model.generation_config = self._model.generation_config, plain  # without its penalties
        try:
            self._model.generate(
                input_ids=input_ids_RT,
                attention_mask=(columns_T >= len(columns_T) - lengths_R[:, None]).long(),
                max_new_tokens=max(row.source.max_tokens - len(row.tokens) for row in rows),
                logits_processor=LogitsProcessorList([choose]),
                stopping_criteria=StoppingCriteriaList([have_ended]),
                use_cache=True,
                synced_gpus=False,
            )
        finally:
            self._model.generation_config = own
