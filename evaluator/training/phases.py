"""The phases of training an evaluator: the warm-up, if there is one, and the verdict."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

import torch
from torch import nn

from quorum.errors import InputError
from quorum.evaluator.activated.training import ActivatedTraining
from quorum.evaluator.recipe import EvaluatorRecipe, LossSection
from quorum.evaluator.training.added_layers import FrozenStates, bypass_layers
from quorum.evaluator.training.data import without_too_long
from quorum.evaluator.training.graded_samples import CandidateGroup
from quorum.evaluator.training.items import Item, make_item
from quorum.evaluator.training.objective import Layout, Objective, layout_of
from quorum.evaluator.training.warmup import MinimalPairs
from quorum.evaluator.verdict import VerdictTokens
from quorum.models.pytorch.token_trees import MAX_NODES, NO_MERGING, cost_of
from quorum.training.examples import StepPlan, count_steps
from quorum.training.logprobs import token_logprobs
from quorum.training.models import context_length
from quorum.training.session import Session
from quorum.training.settings import OptimizerSection, RunSection
from quorum.training.validation import live_model

MAX_WARMUP_ROW = 2048  # tokens; the beginning of a long solution has pairs enough


@dataclass(frozen=True, kw_only=True)
class Phase:
    """Steps with one objective and one schedule of the learning rate.

    Attributes:
        summary: its size, for the terminal.
        figures: for the model's card.
        skipped: layers that take no part.
    """

    objective: Objective
    plan: StepPlan
    num_steps: int
    optimizer: OptimizerSection
    summary: str
    figures: dict[str, int]
    skipped: Sequence[nn.Module] = ()

    def take_step(self, problems: Sequence[int], *, lr: float) -> tuple[float, float]:
        """Update the weights once; return the loss and the gradient norm."""
        with bypass_layers(self.skipped):
            return self.objective.take_step(problems, lr=lr)

    def num_tokens(self, problems: Sequence[int]) -> int:
        return sum(self.plan.lengths[problem] for problem in problems)


class Planner:
    """Plans the phases for a model that is ready to train. Each process tokenizes its share of the data."""

    def __init__(
        self,
        recipe: EvaluatorRecipe,
        session: Session,
        verdict: VerdictTokens,
        activated: ActivatedTraining | None = None,
    ) -> None:
        self._recipe, self._session, self._verdict = recipe, session, verdict
        self._cost = cost_of(session.base) if recipe.batch.merge else NO_MERGING
        self.max_tokens = recipe.length.limit(context_length(session.base.config))
        self.activated = activated
        if activated is not None:  # its attention mask ignores sliding windows
            self.max_tokens = min(self.max_tokens or MAX_NODES, MAX_NODES)
        self._pass_tokens = min(session.micro_tokens, -(-recipe.batch.tokens // session.process.num_ranks))
        _first_pass(session)

    def warmup(self, solutions: Sequence[tuple[str, str]]) -> Phase:
        """The warm-up on (problem, correct solution). The last of several added layers waits for the verdict."""
        recipe, section, cost = self._recipe, self._recipe.warmup, self._cost
        assert section is not None
        limits = (MAX_WARMUP_ROW, self.max_tokens, cost.max_nodes)
        size = min(limit for limit in limits if limit)
        pairs = MinimalPairs(solutions, self._verdict, max_tokens=size, can_merge=cost.max_nodes > 0, seed=recipe.seed)
        if section.rivals and not self._session.process.is_dry:
            pairs.hard_negatives = self._session.process.map(partial(self._hard_negatives, pairs), range(len(pairs)))
        loss = LossSection(steps=1.0)
        layouts = self._layouts(pairs.item, range(len(pairs)), loss)
        plan, run = self._plan(layouts), RunSection(epochs=section.epochs)
        num_pairs, num_steps = sum(len(layout.lengths) - 1 for layout in layouts), count_steps(run, plan.epoch)
        base: Any = self._session.base
        frozen = self._frozen(num_steps, plan)
        return Phase(
            objective=Objective(
                self._session, loss, layouts, pairs.item, cost.max_nodes, frozen, self._verdict.audit.first_tokens
            ),
            plan=plan,
            num_steps=num_steps,
            optimizer=recipe.optimizer.model_copy(update={"lr": section.lr or recipe.optimizer.lr}),
            summary=f"warm-up: {num_steps:,} steps on {num_pairs:,} minimal pairs of {len(pairs):,} solutions",
            figures={"num_warmup_steps": num_steps, "num_minimal_pairs": num_pairs},
            skipped=base.base_model.layers[-1:] if recipe.added_layers > 1 else (),
        )

    def verdict(self, groups: Sequence[CandidateGroup]) -> Phase:
        """The training with the recipe's loss terms.

        Raises:
            InputError: a candidate is too long, or all are.
        """
        recipe = self._recipe
        item_of = partial(make_item, verdict=self._verdict, recipe=recipe)
        laid_out = list(zip(groups, self._layouts(item_of, groups, recipe.loss), strict=True))
        num_too_long = 0
        for i, (group, layout) in enumerate(laid_out):
            if self.max_tokens is not None and max(layout.lengths, default=0) > self.max_tokens:
                whole = partial(item_of, keep_unused=True)
                kept = without_too_long(group, whole, max_tokens=self.max_tokens, may_skip=recipe.length.skip_too_long)
                num_too_long += len(group.candidates) - len(kept.candidates)
                laid_out[i] = kept, self._layout(item_of(kept), recipe.loss)
        used = [(group, layout) for group, layout in laid_out if layout.lengths and group.candidates]
        if not used:
            name = ", ".join(map(str, recipe.data.paths))
            raise InputError(f"{name}: no candidate fits into {self.max_tokens} tokens.")
        layouts = [layout for _, layout in used]
        plan = self._plan(layouts)
        num_steps = count_steps(recipe.run, plan.epoch)
        num_candidates = sum(len(group.candidates) for group, _ in used)
        left_out = f"; left out {num_too_long:,} that are too long" if num_too_long else ""
        frozen = self._frozen(num_steps, plan)
        return Phase(
            objective=Objective(
                self._session,
                recipe.loss,
                layouts,
                lambda i: item_of(used[i][0]),
                self._cost.max_nodes,
                frozen,
                activated=self.activated,
            ),
            plan=plan,
            num_steps=num_steps,
            optimizer=recipe.optimizer,
            summary=f"training on {num_candidates:,} candidates of {len(used):,} problems, {sum(plan.lengths):,} tokens"
            f"{left_out}",
            figures={"num_candidates": num_candidates, "num_too_long": num_too_long},
        )

    def _hard_negatives(self, pairs: MinimalPairs, numbers: Sequence[int]) -> list[list[tuple[int, int]]]:
        """Use the starting weights without the added layers, so that a resumed run gets the same tokens."""
        base: Any = self._session.base
        added = base.base_model.layers[-self._recipe.added_layers :] if self._recipe.added_layers else ()
        with bypass_layers(added), live_model(self._session) as loaded:  # processes that wait must skip them too
            return [pairs.find_hard_negatives(number, loaded.model) for number in numbers]

    def _layouts(self, item_of: Callable[[Any], Item], inputs: Sequence[Any], loss: LossSection) -> list[Layout]:
        layouts = self._session.process.map(lambda own: [self._layout(item_of(each), loss) for each in own], inputs)
        return [Layout(*fields) for fields in layouts]

    def _layout(self, item: Item, loss: LossSection) -> Layout:
        return layout_of(item, loss, cost=self._cost, pass_tokens=self._pass_tokens)

    def _plan(self, layouts: Sequence[Layout]) -> StepPlan:
        lengths = [layout.num_tokens for layout in layouts]
        return StepPlan(lengths, [len(lengths)], [1.0], self._recipe.batch.tokens, self._recipe.seed)

    def _frozen(self, num_steps: int, plan: StepPlan) -> FrozenStates | None:
        """Several processes get other rows in each epoch, so only a single one keeps the states."""
        process, num_added = self._session.process, self._recipe.added_layers
        pays = num_added and process.is_alone and not process.is_dry and not self._session.is_sharded
        return FrozenStates(self._session, num_added) if pays and num_steps > len(plan.epoch(0)) else None


@torch.no_grad()
def _first_pass(session: Session) -> None:
    """`token_logprobs` makes an extra pass in its first call, which all processes must make together."""
    first = torch.zeros(1, dtype=torch.long, device=session.process.device)
    with session.autocast():
        token_logprobs(session.engine.model, session.output_layer, first, first, first, input_ids=first.repeat(1, 2))
