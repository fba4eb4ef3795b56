"""One training step of an evaluator, whose problems may be split over passes and processes in any way.

A row is a token tree with some of a problem's sequences, and the rows of a step are shared among the passes. Each term
is a mean over the step's pairs, candidates, problems, solution steps or tokens, so a pass contributes its sum divided
by the count of the whole step.

Three terms compare candidates, which may be in different passes. Those problems are read once without gradients first.
Then each pass computes the whole term, with the first reading in place of the rows that it lacks. By the chain rule,
the gradients of the passes add up to that of the unsplit problem.

Shapes: V sums of log-probabilities of a problem (see `Item`), U nodes whose logits are computed, K reads.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import cache
from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional

from quorum.evaluator import losses
from quorum.evaluator.activated.training import ActivatedTraining
from quorum.evaluator.recipe import LossSection
from quorum.evaluator.training.added_layers import FrozenStates
from quorum.evaluator.training.items import Item
from quorum.models.pytorch.batches import logits_at
from quorum.models.pytorch.token_trees import ONE_TREE, Cost, IntArray, Tree, grow, partition, to_rows
from quorum.training.logprobs import override_forward, token_logprobs
from quorum.training.session import Session
from quorum.training.steps import own_passes, take_step
from quorum.training.validation import in_lockstep


class TermCounts(NamedTuple):
    """The numbers that the loss terms are divided by."""

    pairs: int
    candidates: int
    mixed: int
    steps: int
    mle_tokens: int


class Layout(NamedTuple):
    """What planning a step needs to know of a problem, so that a process only tokenizes its own rows.

    Attributes:
        num_tokens: for filling steps. It does not depend on the size of the passes, which a resumed run may change.
        rows: the sequences and the number of nodes of each.
        lengths: of the sequences.
        num_sums: V.
        counts: its `TermCounts`.
    """

    num_tokens: int
    rows: Sequence[tuple[Sequence[int], int]]
    lengths: Sequence[int]
    num_sums: int
    counts: Sequence[int]


def layout_of(item: Item, loss: LossSection, *, cost: Cost, pass_tokens: int) -> Layout:
    """Merge a problem's sequences into rows that fit into a pass. A longer sequence gets a row to itself."""
    rows = partition(item.sequences, cost=cost) if item.sequences else []
    num_tokens = sum(num_nodes for _, num_nodes in rows)
    if any(num_nodes > pass_tokens for _, num_nodes in rows):
        rows = partition(item.sequences, cost=replace(cost, max_nodes=min(cost.max_nodes, pass_tokens)))
    num_candidates = int(item.count_C.sum()) if loss.weight_by_count else len(item.count_C)
    counts = (len(item.pairs_M2), num_candidates, int(item.is_mixed), len(item.step_label_K), item.num_mle_tokens)
    return Layout(num_tokens, rows, list(map(len, item.sequences)), item.reads.num_sums, counts)


class TreeRow(NamedTuple):
    """Some sequences of a problem, merged."""

    problem: int
    members: Sequence[int]
    num_nodes: int


@dataclass(frozen=True)
class Objective:
    """Loss terms with the problems that they are computed on.

    Attributes:
        item: tokenizes the problem with this index.
        max_nodes: the longest row that the model can merge.
        frozen: keeps what the frozen layers compute, if problems are read more than once.
        only_labels: the tokens of the labels, if no term needs the logits of other tokens.
        activated: lays out the passes of activated LoRA.
    """

    session: Session
    loss: LossSection
    layouts: Sequence[Layout]
    item: Callable[[int], Item]
    max_nodes: int
    frozen: FrozenStates | None = None
    only_labels: tuple[int, int] | None = None
    activated: ActivatedTraining | None = None

    def rows(self, problems: Sequence[int]) -> list[TreeRow]:
        """The rows of a step.

        All rows of a pass have the same kind of attention mask, so if a sequence is too long to merge, none is merged.
        """
        layouts = {problem: self.layouts[problem] for problem in problems}
        if max(max(layout.lengths) for layout in layouts.values()) > self.max_nodes:
            return [TreeRow(p, [i], length) for p, layout in layouts.items() for i, length in enumerate(layout.lengths)]
        return [TreeRow(p, members, num_nodes) for p, layout in layouts.items() for members, num_nodes in layout.rows]

    def units(self, problems: Sequence[int]) -> list[list[int]]:
        """The lengths of the rows, each of which may go into any pass."""
        return [[row.num_nodes] for row in self.rows(problems)]

    def take_step(self, problems: Sequence[int], *, lr: float) -> tuple[float, float]:
        """Update the weights once; return the loss and the gradient norm."""
        step, units = _Step(self, problems), self.units(problems)
        if self.loss.compares:
            step.read_split_problems(own_passes(self.session, units))
        return take_step(self.session, units, step.loss_of, lr=lr)


class _Step:
    """The passes of one step in this process."""

    def __init__(self, objective: Objective, problems: Sequence[int]) -> None:
        self._objective, self._session = objective, objective.session
        self._rows, self._item = objective.rows(problems), cache(objective.item)
        self._num_rows = np.bincount([row.problem for row in self._rows])
        self._counts = TermCounts(*np.sum([objective.layouts[p].counts for p in problems], axis=0).tolist())
        self._sizes = {problem: objective.layouts[problem].num_sums for problem in problems}
        self._first_reading: dict[int, Tensor] = {}

    def read_split_problems(self, passes: Sequence[Sequence[int]]) -> None:
        """Read the problems that are not in a single pass, and share the results among the processes."""
        session = self._session
        sums = {problem: torch.zeros(size, device=session.process.device) for problem, size in self._sizes.items()}
        was_training = session.base.training
        session.base.eval()  # type: ignore[no-untyped-call]  # no dropout
        with torch.no_grad(), session.autocast(), in_lockstep(session):
            for chosen in passes:
                split = {p: rows for p, rows in self._by_problem(chosen).items() if len(rows) < self._num_rows[p]}
                for problem, (sums_V, _) in self._read(split).items() if split else ():
                    sums[problem] = sums[problem] + sums_V
        session.base.train(was_training)
        totals = session.process.sum_tensor(torch.cat(list(sums.values())))
        self._first_reading = dict(zip(sums, totals.split(list(self._sizes.values())), strict=True))  # type: ignore[no-untyped-call]

    def loss_of(self, chosen: Sequence[int]) -> Tensor:
        """The share of the step's loss that comes from some rows."""
        by_problem, parts = self._by_problem(chosen), []
        for problem, (sums_V, is_read_V) in self._read(by_problem).items():
            item, share = self._item(problem), len(by_problem[problem]) / int(self._num_rows[problem])
            parts.append(self._separate_terms(item, sums_V, is_read_V))
            if self._objective.loss.compares:
                whole_V = sums_V if share == 1 else self._first_reading[problem] + (sums_V - sums_V.detach())
                term = self._comparing_terms(item, whole_V)
                parts.append(term - (1 - share) * term.detach())  # all of its gradient here, but a share of its value
        return torch.stack(parts).sum()

    def _separate_terms(self, item: Item, sums_V: Tensor, is_read_V: IntArray) -> Tensor:
        """The terms to which each read adds its own part."""
        loss, counts = self._objective.loss, self._counts
        labels, logprob_S, steps = sums_V.split(item.sizes)  # type: ignore[no-untyped-call]
        total: Tensor = sums_V.sum() * 0.0  # so that every weight gets a gradient, even if no term applies
        if loss.cross_entropy:
            count_C = self._tensor(item.count_C) if loss.weight_by_count else None
            term = losses.cross_entropy_loss(labels.view(-1, 2), self._tensor(item.is_correct_C), count_C)
            total = total + loss.cross_entropy / counts.candidates * term
        if loss.steps and len(item.step_label_K):
            here = np.flatnonzero(is_read_V[-len(steps) :: 2])
            term = losses.step_loss(steps.view(-1, 2)[self._tensor(here)], self._tensor(item.step_label_K[here]))
            total = total + loss.steps / counts.steps * term
        if item.num_mle_tokens:
            total = total - loss.mle / counts.mle_tokens * (self._tensor(item.is_learned_S) * logprob_S).sum()
        return total

    def _comparing_terms(self, item: Item, sums_V: Tensor) -> Tensor:
        """The terms that need all rows of a problem."""
        loss, counts = self._objective.loss, self._counts
        labels, logprob_S, _ = sums_V.split(item.sizes)  # type: ignore[no-untyped-call]
        total = sums_V.new_zeros(())
        if not item.is_mixed:
            return total
        if loss.margin:
            term = losses.margin_loss(labels.view(-1, 2), self._tensor(item.pairs_M2))
            total = total + loss.margin / counts.pairs * term
        if loss.listwise:
            term = losses.listwise_loss(labels.view(-1, 2), self._tensor(item.is_correct_C))
            total = total + loss.listwise / counts.mixed * term
        if loss.sequence_contrastive:
            term = losses.sequence_contrastive_loss(logprob_S, self._tensor(item.solution_C[item.pairs_M2]))
            total = total + loss.sequence_contrastive / counts.pairs * term
        return total

    def _read(self, by_problem: Mapping[int, Sequence[TreeRow]]) -> dict[int, tuple[Tensor, IntArray]]:
        """One forward pass: what its rows add to each problem's sums, and how many reads each sum has in them."""
        frozen = self._objective.frozen
        trees: list[Tree] = []
        columns: list[IntArray] = []  # columns of (row, node, token, sum)
        sizes = [self._sizes[problem] for problem in by_problem]
        for (problem, rows), first in zip(by_problem.items(), np.cumsum([0, *sizes]), strict=False):
            item = self._item(problem)
            for row in rows:
                tree, reads = _tree_with_reads(item, row.members)
                columns.append(np.stack([np.full_like(reads[0], len(trees)), reads[0], reads[1], reads[2] + first]))
                trees.append(tree)
        row_K, node_K, token_K, sum_K = np.concatenate(columns, axis=1)
        inputs, places_RN = self._inputs(trees)
        read = map(self._tensor, (*np.unique(places_RN[row_K, node_K], return_inverse=True), token_K))
        with nullcontext() if frozen is None else frozen.replayed(trees, width=places_RN.shape[1]):
            logprob_K = self._logprobs(*read, **inputs)
        sums = logprob_K.new_zeros(sum(sizes)).index_add(0, self._tensor(sum_K), logprob_K).split(sizes)  # type: ignore[no-untyped-call]
        num_reads = np.split(np.bincount(sum_K, minlength=sum(sizes)), np.cumsum(sizes))
        return dict(zip(by_problem, zip(sums, num_reads, strict=False), strict=True))

    def _inputs(self, trees: Sequence[Tree]) -> tuple[dict[str, Any], IntArray]:
        """The arguments of a forward pass, and the flat position of each tree's nodes in it."""
        session = self._session
        if self._objective.activated is not None:
            return self._objective.activated.inputs(trees)
        rows = to_rows(trees, device=session.process.device, dtype=session.dtype, width_multiple=session.width_multiple)
        return rows.inputs(), np.arange(rows.input_ids_RN.numel()).reshape(len(trees), -1)

    def _logprobs(self, index_U: Tensor, where_K: Tensor, token_K: Tensor, **inputs: Any) -> Tensor:
        """The log-probability of each read, or its logit if only the difference between the two labels counts."""
        session, labels = self._session, self._objective.only_labels
        layer = session.output_layer
        if labels is None or session.is_sharded or type(layer) is not nn.Linear:
            return token_logprobs(session.engine.model, layer, index_U, where_K, token_K, **inputs)
        rows = [None if weight is None else weight[list(labels)] for weight in (layer.weight, layer.bias)]
        with override_forward(layer, lambda hidden: functional.linear(hidden, *rows)):
            logits_U2 = logits_at(session.engine.model, layer, index_U, **inputs, use_cache=False)
        return logits_U2[where_K, (token_K == labels[1]).long()].float()

    def _by_problem(self, chosen: Sequence[int]) -> dict[int, list[TreeRow]]:
        by_problem = defaultdict(list)
        for row in (self._rows[i] for i in chosen):
            by_problem[row.problem].append(row)
        return by_problem

    def _tensor(self, array: IntArray) -> Tensor:
        return torch.from_numpy(array).to(self._session.process.device, non_blocking=True)


def _tree_with_reads(item: Item, members: Sequence[int]) -> tuple[Tree, IntArray]:
    """Some sequences as one tree, and the node, the token and the sum of each of their reads, [3, K]."""
    (tree,) = grow([item.sequences[i] for i in members], cost=ONE_TREE)
    starts = np.full(len(item.sequences), -1)  # of each sequence in the concatenated paths
    starts[np.asarray(members)[list(tree.members)]] = np.cumsum([0, *map(len, tree.paths[:-1])])
    reads = item.reads
    here = starts[reads.sequence_K] >= 0
    node_K = np.concatenate(tree.paths)[starts[reads.sequence_K[here]] + reads.place_K[here]]
    return tree, np.stack([node_K, reads.token_K[here], reads.sum_K[here]])
