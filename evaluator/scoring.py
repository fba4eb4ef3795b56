"""Scoring solutions with a model that runs in this process and reads shared text only once.

Shapes: S sums of log-probabilities.
"""

import math
from collections.abc import Iterator, Sequence
from copy import copy
from typing import Any, Self

import numpy as np
import torch
from torch import Tensor
from transformers import DynamicCache

from quorum.evaluator.calibration import calibration_of
from quorum.evaluator.reply_evaluator import UNTRAINED, Calibrate
from quorum.evaluator.step_tags import StepTagModel, find_step_tags
from quorum.evaluator.verdict import LabelAudit, VerdictQuestion, VerdictTokens, audit_labels, score_of, solution_tokens
from quorum.models.kv_cache import cache_argument, mean_values
from quorum.models.loading import load_model, threads_for
from quorum.models.prompts import DEFAULT_VERDICT, TokenIds, VerdictPrompt, shared_length
from quorum.models.token_trees import Cost, Reads, Tree, cost_of, grow, nodes_at, reads_of, summed_logprobs, to_rows
from quorum.models.transformers_engine import logits_at, split_padded
from quorum.samples.chat import bare_solution
from quorum.samples.rows import StepScore

TOKENS_PER_BATCH_CPU = 1024  # fits the CPU's cache
TOKENS_PER_BATCH_GPU = 16_384
MIN_CACHED = 16  # shorter common prefixes are faster to recompute than to cache


class Reader:
    """Computes log-probabilities of token sequences with a model.

    Args:
        model: a causal language model from transformers, on its device and in evaluation mode.
        cost: the cost of rows; estimated from the model if None. `NO_MERGING` computes every sequence separately.
        max_tokens: context length; the model's own if None.
        tokens_per_batch: padding included; chosen for the device if None.

    Attributes:
        num_tokens: number of tokens processed so far.
    """

    def __init__(
        self,
        model: Any,
        *,
        cost: Cost | None = None,
        max_tokens: int | None = None,
        tokens_per_batch: int | None = None,
    ) -> None:
        self.model = model
        self.cost = cost or cost_of(model)
        self.max_tokens = max_tokens or getattr(model.config.get_text_config(), "max_position_embeddings", None)
        self.num_tokens = 0
        default = TOKENS_PER_BATCH_CPU if model.device.type == "cpu" else TOKENS_PER_BATCH_GPU
        self._tokens_per_batch = tokens_per_batch or default
        self._cache_argument = cache_argument(model)

    def fits(self, sequences: Sequence[TokenIds]) -> bool:
        """Whether all sequences fit into the context."""
        return self.max_tokens is None or max(map(len, sequences)) <= self.max_tokens

    @torch.inference_mode()
    def sums(self, sequences: Sequence[TokenIds], reads: Reads) -> list[float]:
        """The S sums of log-probabilities that `reads` asks for."""
        sums_S = torch.zeros(reads.num_sums)
        for trees, prefix in self._batches(sequences, first=int(reads.place_K.min())):
            sums_S += self._sums_of_batch(trees, reads, prefix).cpu()
        sums: list[float] = sums_S.tolist()
        return sums

    @torch.inference_mode()
    def values(self, sequences: Sequence[TokenIds], *, start: int) -> list[Tensor]:
        """Summarize the cached values of each sequence from place `start` on; see `mean_values`."""
        found: dict[int, Tensor] = {}
        for trees, prefix in self._batches(sequences, first=start):
            num_cached = 0 if prefix is None else prefix.get_seq_length()
            cache = DynamicCache() if prefix is None else _repeated(prefix, len(trees))
            rows = to_rows(trees, num_cached=num_cached, device=self.model.device, dtype=self.model.dtype)
            self.model.base_model(**rows.inputs(), use_cache=True, **{self._cache_argument: cache})
            for row, tree in enumerate(trees):
                for member, path in zip(tree.members, tree.paths, strict=True):
                    columns = torch.from_numpy(path[start - num_cached :] + num_cached)
                    found[member] = mean_values([values[row][:, columns] for _, values, *_ in cache])
        return [found[i] for i in range(len(sequences))]

    def _batches(
        self, sequences: Sequence[TokenIds], *, first: int
    ) -> Iterator[tuple[list[Tree], DynamicCache | None]]:
        """Merge sequences into trees and split these into batches, with the cache of a prefix that all share.

        Args:
            first: the first place whose output is needed. The prefix ends before it.
        """
        trees = grow(sequences, cost=self.cost)
        num_cached, prefix = 0, None
        shared = min(shared_length(min(sequences), max(sequences)), first)
        if len(trees) > 1 and shared >= MIN_CACHED and max(map(len, sequences)) <= self.cost.max_nodes:
            num_cached, prefix = shared, DynamicCache()
            tokens = torch.tensor([sequences[0][:shared]], device=self.model.device)
            self.model.base_model(input_ids=tokens, use_cache=True, **{self._cache_argument: prefix})
            trees = grow([sequence[shared:] for sequence in sequences], cost=self.cost, num_cached=shared)
        trees = sorted(trees, key=len)
        lengths = [len(tree) for tree in trees]
        self.num_tokens += num_cached + sum(lengths)
        for batch in split_padded(range(len(trees)), lengths, tokens=self._tokens_per_batch):
            yield [trees[i] for i in batch], prefix

    def _sums_of_batch(self, trees: list[Tree], reads: Reads, prefix: DynamicCache | None) -> Tensor:
        """The part of the sums that comes from a batch of trees."""
        device = self.model.device
        num_cached = 0 if prefix is None else prefix.get_seq_length()
        rows = to_rows(trees, num_cached=num_cached, device=device, dtype=self.model.dtype)
        here = np.isin(reads.sequence_K, [member for tree in trees for member in tree.members])
        width = rows.input_ids_RN.shape[1]
        nodes_K = nodes_at(trees, reads.sequence_K[here], reads.place_K[here], width=width, num_cached=num_cached)
        index_U, where_K = np.unique(nodes_K, return_inverse=True)
        logits_UV = logits_at(
            self.model,
            self.model.get_output_embeddings(),
            torch.from_numpy(index_U).to(device),
            **rows.inputs(),
            use_cache=prefix is not None,
            **{self._cache_argument: None if prefix is None else _repeated(prefix, len(trees))},
        )
        tensors = (torch.from_numpy(a).to(device) for a in (where_K, reads.token_K[here], reads.sum_K[here]))
        return summed_logprobs(logits_UV, *tensors, num_sums=reads.num_sums)


def _repeated(cache: DynamicCache, num_rows: int) -> DynamicCache:
    """The cache expanded to several rows without copying; the original stays unchanged."""
    repeated = copy(cache)
    layers: list[Any] = [copy(layer) for layer in cache.layers]
    for layer in layers:
        layer.keys = layer.keys.expand(num_rows, -1, -1, -1)
        layer.values = layer.values.expand(num_rows, -1, -1, -1)
    repeated.layers = layers
    return repeated


def label_reads(questions: Sequence[VerdictQuestion]) -> tuple[list[TokenIds], Reads]:
    """The sequences that the model must process, and the reads that score both labels of each question.

    Sum 2q is the log-probability of the correct label of question q, and sum 2q + 1 that of the incorrect one.
    """
    sequences: list[TokenIds] = []
    rows: list[tuple[int, int, int, int]] = []
    for number, question in enumerate(questions):
        rows += [(len(sequences) + s, place, token, 2 * number + label) for s, place, token, label in question.reads]
        sequences += question.sequences
    return sequences, reads_of(rows, num_sums=2 * len(questions))


LabelLogprobs = tuple[float, float]  # of the correct and the incorrect label


class VerdictModel:
    """Scores a solution by the probabilities of the verdict labels after its prompt.

    Args:
        reader: runs the model.
        audit: the label audit of the tokenizer; None runs it now.
        prompt: the prompt that the model was trained with.
    """

    def __init__(
        self,
        reader: Reader,
        tokenizer: Any,
        *,
        audit: LabelAudit | None = None,
        prompt: VerdictPrompt = DEFAULT_VERDICT,
    ) -> None:
        self.reader = reader
        self.verdict = VerdictTokens(tokenizer, audit or audit_labels(tokenizer, prompt), prompt)

    def logprobs(self, problem: str, solutions: Sequence[str]) -> list[LabelLogprobs | None]:
        """The log-probabilities of both labels for each solution, or None if it exceeds the context."""
        distinct = list(dict.fromkeys(solutions))
        questions = dict(zip(distinct, self.verdict.questions(problem, distinct), strict=True))
        fitting = [text for text in distinct if self.reader.fits(questions[text].sequences)]
        if not fitting:
            return [None] * len(solutions)
        sums_S = self.reader.sums(*label_reads([questions[text] for text in fitting]))
        found = dict(zip(fitting, zip(sums_S[0::2], sums_S[1::2], strict=True), strict=True))
        return [found.get(text) for text in solutions]

    def scores(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """P(correct) of each solution (arXiv:2310.10047, Eq. 7); None if it exceeds the context."""
        return [None if found is None else score_of(*found) for found in self.logprobs(problem, solutions)]


class LikelihoodModel:
    """Scores a solution by its likelihood, with a model trained on correct solutions in the verdict prompt."""

    def __init__(self, reader: Reader, tokenizer: Any, *, prompt: VerdictPrompt = DEFAULT_VERDICT) -> None:
        self.reader = reader
        self._tokenizer = tokenizer
        self._prompt = prompt

    def logprobs(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """log p(X | P) of each solution X, including end-of-sequence, or None if it exceeds the context."""
        head, texts = solution_tokens(self._tokenizer, self._prompt, problem, dict.fromkeys(solutions))
        fitting = {text: tokens for text, tokens in texts.items() if self.reader.fits([head + tokens[:-1]])}
        if not fitting:
            return [None] * len(solutions)
        rows = [
            (number, len(head) - 1 + place, token, number)
            for number, tokens in enumerate(fitting.values())
            for place, token in enumerate(tokens)
        ]
        sequences = [head + tokens[:-1] for tokens in fitting.values()]
        found = dict(zip(fitting, self.reader.sums(sequences, reads_of(rows, num_sums=len(fitting))), strict=True))
        return [found.get(text) for text in solutions]

    def scores(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """p(X | P) of each solution; None if it exceeds the context."""
        return [None if found is None else math.exp(found) for found in self.logprobs(problem, solutions)]


class Scorer:
    """An evaluator that runs in this process.

    Args:
        model: computes raw scores.
        name: shown in reports.
        calibrate: maps raw scores to probabilities; None keeps raw scores.
        note: what users should know about the scores.
    """

    def __init__(
        self,
        model: VerdictModel | LikelihoodModel | StepTagModel,
        *,
        name: str,
        calibrate: Calibrate | None = None,
        note: str | None = None,
    ) -> None:
        self.model = model
        self.name = name
        self.note = note
        self._calibrate = calibrate

    @classmethod
    def from_pretrained(
        cls,
        name: str,
        *,
        device: str | None = None,
        precision: str = "fp32",
        calibrated: bool = True,
        step_score: StepScore | None = None,
    ) -> Self:
        """Load an evaluator from a folder, or any causal language model from the Hugging Face hub.

        Args:
            device: a torch device; by default a GPU if there is one.
            precision: fp32 or bf16, for the weights and the computation.
            calibrated: return calibrated probabilities if the model's card contains a calibration.
            step_score: how a process reward model's scores of the steps become one score; None for its own way.

        Raises:
            InputError: there is no such model, it was trained as a generator, or its tokenizer cannot tell the verdict
                labels apart.
        """
        loaded = load_model(name, device=device, dtype=precision, kind="evaluator")
        calibration = calibration_of(loaded.card, name=name) if calibrated else None
        calibrate = calibration.scores if calibration else None
        reader, card = Reader(loaded.model), loaded.card
        if card is None or card.score == "steps":
            steps = find_step_tags(reader, loaded.tokenizer, step_score=step_score)
            if steps is not None:
                return cls(steps, name=loaded.name, calibrate=calibrate)
        kind = LikelihoodModel if card is not None and card.score == "likelihood" else VerdictModel
        model = kind(reader, loaded.tokenizer, prompt=VerdictPrompt.from_card(card))
        note = UNTRAINED.format(loaded.name) if card is None else None
        return cls(model, name=loaded.name, calibrate=calibrate, note=note)

    @property
    def scores_steps(self) -> bool:
        """Whether the model is a process reward model."""
        return isinstance(self.model, StepTagModel)

    @property
    def num_tokens(self) -> int:
        """Number of tokens processed so far; text shared by several solutions counts once."""
        return self.model.reader.num_tokens

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """P(correct) of each solution; None if it exceeds the context, NaN if the model fails numerically."""
        with threads_for(self.model.reader.model):
            raw = self.model.scores(problem, list(map(bare_solution, solutions)))
        return raw if self._calibrate is None else [None if s is None else self._calibrate(s) for s in raw]
