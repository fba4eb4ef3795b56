"""Decode many samples of many prompts in one batch of distinct texts.

Samples with the same text so far share a row. Each prompt is therefore processed once for all its samples, greedy
samples share one row to the end, and a confident model's samples share long prefixes. A row branches when its samples
draw different tokens. Finished rows leave the batch, and waiting ones take their place. What all prompts
begin with, such as few-shot examples, is processed once too.

Nobody knows how long a text will be, so samples start as if it were short. When the texts outgrow the cache, or memory
runs out, some are preempted: they wait with their tokens, and their keys and values are computed again later.

Shapes: R rows, V vocabulary.
"""

from bisect import insort
from collections.abc import Callable, Iterable, Sequence

import torch
from torch import Tensor

from quorum.models.prompts import TokenIds, shared_length
from quorum.models.pytorch.kv_cache import ForwardPass, RowCache, mean_values, right_aligned
from quorum.models.pytorch.prefix_cache import PrefixCache
from quorum.models.pytorch.text_rows import Draw, TextRow, TextRules

PREFILL_TOKENS = 8192  # tokens per forward pass over prompts, including padding
PREFILL_PADDING = 256  # padding tokens per pass; processing more costs about as much as another pass
MIN_PREFIX = 32  # tokens; shorter common beginnings are faster to compute again than to copy
EXPECTED_TOKENS = 512  # of a sample that has just started
EXPECTED_GROWTH = 1.5  # of a longer one
HEADROOM = 1.25  # preemption lets the remaining texts grow by this factor; less than EXPECTED_GROWTH, or they return
OUT_OF_MEMORY = (torch.cuda.OutOfMemoryError, MemoryError)


class BatchDecoder:
    """Decodes the rows that are added to it.

    Args:
        forward: the model.
        device: the model's device.
        num_layers: number of layers in its cache.
        rules: how texts go on and end.
        cache_tokens: capacity of the key-value cache, in tokens. Only a text that is longer on its own exceeds it.
        max_samples: samples decoded at a time.
        solution_length: how many of a text's tokens belong to the solution. If given, finished rows come with the
            values of these tokens.
        prefix: what all prompts begin with; see `common_prefix`.
        kept: gets the keys and values of finished texts.
    """

    def __init__(
        self,
        forward: ForwardPass,
        device: torch.device,
        num_layers: int,
        *,
        rules: TextRules,
        cache_tokens: int,
        max_samples: int,
        solution_length: Callable[[list[int]], int] | None = None,
        prefix: TokenIds = (),
        kept: PrefixCache | None = None,
    ) -> None:
        self._forward, self._device, self._num_layers = forward, device, num_layers
        self._rules, self._solution_length = rules, solution_length
        self._cache_tokens, self._max_samples = cache_tokens, max_samples
        self._waiting: list[TextRow] = []  # longest first
        self._rows: list[TextRow] = []
        self._cache = RowCache(num_layers, capacity=cache_tokens)
        self._prefix, self._kept = prefix, kept
        self._prefix_cache: RowCache | None = None

    def add(self, row: TextRow) -> None:
        """Let a row wait for room in the batch."""
        insort(self._waiting, row, key=lambda row: -row.num_tokens)

    def remove(self, request: int) -> list[TextRow]:
        """Take out the rows of a request, whether they run or wait."""
        removed = [row for row in (*self._rows, *self._waiting) if row.source.request == request]
        self._waiting = [row for row in self._waiting if row.source.request != request]
        with torch.inference_mode():
            self._place([(index, row) for index, row in enumerate(self._rows) if row.source.request != request])
        return removed

    @torch.inference_mode()
    def step(self) -> list[TextRow]:
        """Sample one token for each sample in the batch, and return the rows that are now finished."""
        self._preempt()
        num_cached = len(self._rows)
        self._admit()
        try:
            draws = self._rules.draws(self._logits(num_cached), self._rows)
        except OUT_OF_MEMORY:
            return self._retry_with_fewer()
        return self._extend(draws)

    def _preempt(self) -> None:
        """Keep the longest texts, if the next token of all would not fit. The others cost least to compute again."""
        longest = max((row.num_tokens for row in self._rows), default=0)
        if _num_samples(self._rows) * longest <= self._cache_tokens:
            return
        room, kept = max(1, int(self._cache_tokens / (HEADROOM * longest))), []
        for index, row in sorted(enumerate(self._rows), key=lambda pair: -pair[1].num_tokens):
            if room == 0:
                self.add(row)
                continue
            if len(row.members) > room:
                self.add(row.split_off(len(row.members) - room))
            kept.append((index, row))
            room -= len(row.members)
        self._place(kept)

    def _admit(self) -> None:
        """Add waiting rows to the batch, as far as their samples are expected to fit."""
        if not self._waiting:
            return
        num_samples, longest = _num_samples(self._rows), max(map(_expected_length, self._rows), default=0)
        while self._waiting:
            row = self._waiting[0]
            longest = max(longest, _expected_length(row))
            room = max(1, min(self._max_samples, self._cache_tokens // longest))
            free = room - num_samples
            if free < min(len(row.members), max(1, room // 4)):  # each part of a row has to read the prompt again
                break
            self._rows.append(self._waiting.pop(0) if len(row.members) <= free else row.split_off(free))
            num_samples += len(self._rows[-1].members)

    def _logits(self, num_cached: int) -> Tensor:
        """Logits after each row's last token, [R, V]. Only the first rows are in the cache."""
        logits = []
        if cached := self._rows[:num_cached]:
            width = max(row.num_tokens for row in cached) - 1
            self._cache.narrow(width)
            self._cache.reserve(_num_samples(cached), width)
            last_R1 = torch.tensor([row.tokens[-1:] for row in cached], device=self._device)
            lengths_R = torch.tensor([row.num_tokens for row in cached], device=self._device)
            logits.append(self._forward(last_R1, lengths_R, self._cache)[:, -1])
        if new := self._rows[num_cached:]:
            self._cache.reserve(_num_samples(self._rows), max(row.num_tokens for row in self._rows))
            logits += map(self._prefill, _passes(new))
        return logits[0] if len(logits) == 1 else torch.cat(logits)

    def _prefill(self, rows: list[TextRow]) -> Tensor:
        """Add rows to the cache. Shorter ones compute the end of the prefix again, where they would have padding."""
        input_ids_RT, lengths_R = right_aligned([row.all_tokens for row in rows], self._device)
        num_new = rows[0].num_tokens - len(self._prefix)
        with self._cache.adding(len(rows), rows[0].num_tokens):
            if self._prefix:
                self._cache.start_with(self._cached_prefix(), [max(0, row.num_tokens - num_new) for row in rows])
            return self._forward(input_ids_RT[:, -num_new:], lengths_R, self._cache)[:, -1]

    def _cached_prefix(self) -> RowCache:
        if self._prefix_cache is None:
            cache = RowCache(self._num_layers, capacity=len(self._prefix))
            cache.reserve(1, len(self._prefix))
            with cache.adding(1, len(self._prefix)):
                self._forward(*right_aligned([self._prefix], self._device), cache)
            self._prefix_cache = cache
        return self._prefix_cache

    def _retry_with_fewer(self) -> list[TextRow]:
        """Preempt all rows, and halve the batch. A sample that does not fit on its own fails."""
        rows, self._rows = self._rows, []
        self._cache = RowCache(self._num_layers, capacity=self._cache_tokens)
        had_prefix, self._prefix, self._prefix_cache = bool(self._prefix), (), None
        if _num_samples(rows) == 1 and not had_prefix:
            rows[0].reason = "error"
            return rows
        self._max_samples = max(1, _num_samples(rows) // 2)
        for row in rows:
            self.add(row)
        return []

    def _extend(self, draws: list[list[Draw]]) -> list[TextRow]:
        """Append the tokens, branch rows whose members differ, and remove finished rows."""
        finished: list[TextRow] = []
        alive: list[tuple[int, TextRow]] = []  # with the index of the row that each comes from
        for index, (row, row_draws) in enumerate(zip(self._rows, draws, strict=True)):
            num_cached = len(row.tokens)
            for branch, draw in _branches(row, row_draws):
                self._rules.extend(branch, draw)
                if branch.reason is None:
                    alive.append((index, branch))
                else:
                    branch.values = self._values(index, num_cached, branch.tokens)
                    finished.append(branch)
                    if self._kept is not None:
                        tokens = (*row.source.prompt, *branch.tokens[:num_cached])
                        self._kept.add(tokens, self._cache.last_states(index, len(tokens)))
        self._place(alive)
        return finished

    def _values(self, row: int, num_cached: int, tokens: list[int]) -> Tensor | None:
        """The values of a finished text's solution, of which the last token may not be cached."""
        length = 0 if self._solution_length is None else min(num_cached, self._solution_length(tokens))
        return mean_values([v[:, :length] for v in self._cache.last_values(row, num_cached)]) if length else None

    def _place(self, alive: list[tuple[int, TextRow]]) -> None:
        """Assign cache rows 0, 1, ... to the rows. The first branch of a row keeps its cache row if possible."""
        placed: dict[int, TextRow] = {}
        unplaced: list[tuple[int, TextRow]] = []
        for index, row in alive:
            if index < len(alive) and index not in placed:
                placed[index] = row
            else:
                unplaced.append((index, row))
        free = [place for place in range(len(alive)) if place not in placed]
        placed.update(zip(free, (row for _, row in unplaced), strict=True))
        self._cache.move([index for index, _ in unplaced], free, num_rows=len(alive))
        self._rows = [placed[place] for place in range(len(alive))]


def common_prefix(prompts: Sequence[TokenIds]) -> TokenIds:
    """What several prompts begin with, if it is worth a cache. Each prompt has at least one more token."""
    if len(prompts) < 2:
        return ()
    length = shared_length(min(prompts)[:-1], max(prompts))
    return prompts[0][:length] if length >= MIN_PREFIX else ()


def _num_samples(rows: Iterable[TextRow]) -> int:
    return sum(len(row.members) for row in rows)


def _expected_length(row: TextRow) -> int:
    expected = max(EXPECTED_TOKENS, int(EXPECTED_GROWTH * row.num_tokens) - len(row.source.prompt))
    return len(row.source.prompt) + min(expected, row.source.max_tokens)


def _passes(rows: list[TextRow]) -> list[list[TextRow]]:
    """Group rows, which come longest first, into forward passes."""
    passes: list[list[TextRow]] = []
    for row in rows:
        if not passes or not _fits(row, passes[-1]):
            passes.append([])
        passes[-1].append(row)
    return passes


def _fits(row: TextRow, batch: list[TextRow]) -> bool:
    """Whether a forward pass has room for another row."""
    num_tokens = batch[0].num_tokens * (len(batch) + 1)
    padding = num_tokens - sum(other.num_tokens for other in [*batch, row])
    return num_tokens <= PREFILL_TOKENS and padding <= PREFILL_PADDING


def _branches(row: TextRow, draws: list[Draw]) -> list[tuple[TextRow, Draw]]:
    """One row for each distinct token, in the order of the first member that drew it."""
    members: dict[Draw, list[int]] = {}
    for member, draw in zip(row.members, draws, strict=True):
        members.setdefault(draw, []).append(member)
    if len(members) == 1:
        return [(row, draws[0])]
    return [(row.copy(group), draw) for draw, group in members.items()]
