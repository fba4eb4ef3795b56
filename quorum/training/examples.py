"""Tokenized examples, and their order and batches in training.

An example is a prompt, which the model reads, and a completion, which it learns.

Shapes: B rows, T positions, N completion tokens of a batch.

The steps depend only on the lengths of the examples, a seed and the epoch, so they are the same in a resumed run and
with any number of processes.
"""

import itertools
import math
import random
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np
import numpy.typing as npt
import torch
from torch import Tensor

from quorum.models.pytorch.batches import round_up, split_padded
from quorum.training.settings import RunSection

ROWS = 4  # with rounded sizes, larger batches have a multiple of this many rows


@dataclass(frozen=True)
class Examples:
    """Many examples in one array.

    Attributes:
        flat: the tokens of all examples, each prompt followed by its completion.
        starts: where each example starts in `flat`, followed by the length of `flat`.
        prompt_lengths: number of prompt tokens of each example.
    """

    flat: npt.NDArray[np.int32]
    starts: npt.NDArray[np.int64]
    prompt_lengths: npt.NDArray[np.int32]

    def __len__(self) -> int:
        return len(self.prompt_lengths)

    def tokens(self, example: int) -> npt.NDArray[np.int32]:
        return self.flat[self.starts[example] : self.starts[example + 1]]

    def length(self, example: int) -> int:
        return int(self.starts[example + 1] - self.starts[example])

    def prompt_length(self, example: int) -> int:
        return int(self.prompt_lengths[example])

    @cached_property
    def lengths(self) -> list[int]:
        """Number of tokens of each example."""
        lengths: list[int] = np.diff(self.starts).tolist()
        return lengths

    @cached_property
    def longest(self) -> int:
        """Length of the longest example, or 0 without examples."""
        return max(self.lengths, default=0)

    def num_targets(self, examples: Sequence[int]) -> int:
        """Number of completion tokens in the given examples."""
        return sum(self.length(example) - self.prompt_length(example) for example in examples)


def to_examples(pairs: Iterable[tuple[Sequence[int], Sequence[int]]]) -> Examples:
    """Build examples from pairs of prompt and completion token ids, each at least one token long."""
    parts: list[npt.NDArray[np.int32]] = []
    prompt_lengths, lengths = [], [0]
    for prompt, completion in pairs:
        parts.append(np.array([*prompt, *completion], dtype=np.int32))
        prompt_lengths.append(len(prompt))
        lengths.append(len(prompt) + len(completion))
    flat = np.concatenate(parts) if parts else np.empty(0, dtype=np.int32)
    return Examples(flat, np.cumsum(lengths, dtype=np.int64), np.array(prompt_lengths, dtype=np.int32))


def joined(parts: Sequence[Examples]) -> Examples:
    """Concatenate the examples of several sources."""
    offsets = np.cumsum([0, *(len(part.flat) for part in parts)])
    starts = [part.starts[:-1] + offset for part, offset in zip(parts, offsets, strict=False)]
    return Examples(
        np.concatenate([part.flat for part in parts]),
        np.concatenate([*starts, offsets[-1:]]),
        np.concatenate([part.prompt_lengths for part in parts]),
    )


@dataclass(frozen=True)
class TokenBatch:
    """Rows of tokens, padded on the right. Causal models need no attention mask for that.

    Attributes:
        input_ids_BT: prompts and completions.
        position_ids_BT: only for packed rows; positions start at 0 in each example.
        index_N: flat position, in B * T, of the token before each completion token.
        targets_N: the completion tokens.
        example_N: index, within the batch, of the example that each completion token belongs to.
    """

    input_ids_BT: Tensor
    position_ids_BT: Tensor | None
    index_N: Tensor
    targets_N: Tensor
    example_N: Tensor

    def to(self, device: torch.device) -> "TokenBatch":
        def move(tensor: Tensor) -> Tensor:
            return tensor.to(device, non_blocking=True)

        return TokenBatch(
            input_ids_BT=move(self.input_ids_BT),
            position_ids_BT=None if self.position_ids_BT is None else move(self.position_ids_BT),
            index_N=move(self.index_N),
            targets_N=move(self.targets_N),
            example_N=move(self.example_N),
        )


def collate(examples: Examples, rows: Sequence[int], *, width_multiple: int = 1) -> TokenBatch:
    """A batch with one example per row.

    Args:
        width_multiple: above 1, the length and the number of the rows are rounded up.
    """
    return _collate(examples, [[row] for row in rows], width_multiple)


def collate_packed(examples: Examples, rows: Sequence[int], *, width: int, width_multiple: int = 1) -> TokenBatch:
    """A batch with as many examples per row as fit into `width` tokens.

    Positions restart at 0 in each example, which is how transformers keeps packed texts apart.
    """
    bins: list[list[int]] = []
    room = 0
    for row in rows:
        length = examples.length(row)
        if not bins or length > room:
            bins.append([])
            room = width
        bins[-1].append(row)
        room -= length
    return _collate(examples, bins, width_multiple)


def _collate(examples: Examples, bins: Sequence[Sequence[int]], width_multiple: int) -> TokenBatch:
    longest = max(sum(examples.length(row) for row in bin_rows) for bin_rows in bins)
    width = max(longest, min(round_up(longest, width_multiple), examples.longest))  # never beyond the context
    num_rows = len(bins) if width_multiple == 1 or len(bins) < 2 * ROWS else round_up(len(bins), ROWS)
    input_ids_BT = torch.zeros((num_rows, width), dtype=torch.long)
    position_ids_BT = torch.arange(width).repeat(num_rows, 1)
    index: list[Tensor] = []
    for i, bin_rows in enumerate(bins):
        start = 0
        for row in bin_rows:
            length = examples.length(row)
            input_ids_BT[i, start : start + length] = torch.from_numpy(examples.tokens(row))
            position_ids_BT[i, start:] = torch.arange(width - start)
            first = i * width + start
            index.append(torch.arange(first + examples.prompt_length(row) - 1, first + length - 1))
            start += length
    index_N = torch.cat(index)
    return TokenBatch(
        input_ids_BT=input_ids_BT,
        position_ids_BT=position_ids_BT if any(len(rows) > 1 for rows in bins) else None,
        index_N=index_N,
        targets_N=input_ids_BT.flatten()[index_N + 1],
        example_N=torch.repeat_interleave(torch.arange(len(index)), torch.tensor([len(part) for part in index])),
    )


WINDOW_STEPS = 32  # examples are grouped by length within windows of about this many steps

EpochSteps = Callable[[int], list[list[int]]]
"""Returns the steps of an epoch, each a list of examples."""


@dataclass(frozen=True)
class StepPlan:
    """Epochs of steps that hold examples of similar length.

    Attributes:
        lengths: number of tokens of each example; the examples of the first source come first.
        sizes: number of examples of each source.
        weights: how often each example of a source is seen per epoch.
        tokens: maximum number of tokens per step, padding included. A longer example gets a step to itself.
        seed: decides the order.
    """

    lengths: Sequence[int]
    sizes: Sequence[int]
    weights: Sequence[float]
    tokens: int
    seed: int

    def epoch(self, epoch: int) -> list[list[int]]:
        """The steps of an epoch."""
        order = mixture(self.sizes, self.weights, seed=self.seed, epoch=epoch)
        steps: list[list[int]] = []
        for number, window in enumerate(_windows(order, self.lengths, WINDOW_STEPS * self.tokens)):
            by_length = sorted(window, key=lambda i: self.lengths[i])
            cut = list(split_padded(by_length, self.lengths, tokens=self.tokens))
            steps += _shuffled(cut, f"{self.seed}/epoch {epoch}/window {number}")
        return steps


def mixture(sizes: Sequence[int], weights: Sequence[float], *, seed: int, epoch: int) -> list[int]:
    """The shuffled examples of one epoch over several sources.

    Each example of a source with weight 1 is seen once per epoch, with weight 2 twice, and with weight 0.5 once in two
    epochs.
    """
    order: list[int] = []
    first = 0
    for source, (size, weight) in enumerate(zip(sizes, weights, strict=True)):
        start, stop = int(epoch * weight * size), int((epoch + 1) * weight * size)
        passes = range(start // size, -(-stop // size)) if size else range(0)
        for number in passes:
            rows = _shuffled(range(first, first + size), f"{seed}/source {source}/{number}")
            order += rows[max(0, start - number * size) : stop - number * size]
        first += size
    return _shuffled(order, f"{seed}/epoch {epoch}")


def steps_between(epoch_steps: EpochSteps, first: int, last: int) -> Iterator[tuple[int, list[int]]]:
    """The steps from `first` up to but not including `last`, with their numbers, counted from 0 over all epochs."""
    steps = itertools.chain.from_iterable(map(epoch_steps, itertools.count()))
    return itertools.islice(enumerate(steps), first, last)


def count_steps(run: RunSection, epoch_steps: EpochSteps) -> int:
    """Number of steps in the whole run, at least 1."""
    if run.max_steps is not None:
        return run.max_steps
    assert run.epochs is not None
    whole = math.floor(run.epochs)
    num_steps = float(sum(len(epoch_steps(epoch)) for epoch in range(whole)))
    if run.epochs > whole:
        num_steps += (run.epochs - whole) * len(epoch_steps(whole))
    return max(1, round(num_steps))


def _windows(order: Sequence[int], lengths: Sequence[int], tokens: int) -> Iterator[list[int]]:
    window: list[int] = []
    total = 0
    for example in order:
        window.append(example)
        total += lengths[example]
        if total >= tokens:
            yield window
            window, total = [], 0
    if window:
        yield window


def _shuffled[T](items: Sequence[T], key: str) -> list[T]:
    shuffled = list(items)
    random.Random(key).shuffle(shuffled)
    return shuffled
