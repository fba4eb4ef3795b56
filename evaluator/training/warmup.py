"""The warm-up on minimal pairs: is this token the right one?

One label per solution is too little signal for a small model, so it first learns to classify single tokens. Negative
tokens branch off the prefixes of a correct solution, as leaves of a token tree.
After a token of the solution the model should prefer "correct", after a leaf "incorrect".

A wrong token is one that follows the same token elsewhere: in this problem and its solution, or in other solutions.
That gives numbers of other steps, other operators and words, and answers that come too early, with any tokenizer.
Most of these are far less likely than real mistakes. A hard negative (the setting `rivals`) is the model's own most
likely wrong token.
"""

import random
import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from functools import cache
from itertools import pairwise
from typing import Any

import numpy as np
import torch

from quorum.evaluator.training.items import Item, step_reads
from quorum.evaluator.verdict import VerdictTokens
from quorum.models.prompts import TokenIds, shared_length
from quorum.models.pytorch.token_trees import reads_of
from quorum.samples.fields.chat import bare_solution

WORD_SHARE = 0.3  # of the tokens without a digit or an operator that get a wrong one; all others do
LOCAL_SHARE = 0.5  # of the wrong tokens that come from the same text
TRUNK_SHARE = 0.6  # of a row that a long solution may fill; its rest is left out
NUM_COUNTED = 2000  # solutions in which successors are counted
MAX_SEPARATE = 4  # wrong tokens per solution if each needs a row of its own
MIN_HARD_LOGPROB = -10.0
_MATH = re.compile(r"[\d+*/×÷^-]")


class MinimalPairs:
    """Correct solutions, each as an item with a label for every token.

    Args:
        solutions: (problem, solution).
        max_tokens: the size of a row.
        can_merge: whether the model can read token trees.

    Attributes:
        hard_negatives: (place, token) for each solution, from `find_hard_negatives`; empty if there are none.
    """

    def __init__(
        self,
        solutions: Sequence[tuple[str, str]],
        verdict: VerdictTokens,
        *,
        max_tokens: int,
        can_merge: bool,
        seed: int,
    ) -> None:
        self._solutions, self._verdict, self._seed = solutions, verdict, seed
        self._max_tokens, self._can_merge = max_tokens, can_merge
        self.hard_negatives: Sequence[Sequence[Sequence[int]]] = ()
        self._is_math = cache(lambda token: bool(_MATH.search(verdict.tokenizer.decode([token]))))
        counts = defaultdict[int, Counter[int]](Counter)
        for number in range(0, len(solutions), -(-len(solutions) // NUM_COUNTED)):
            tokens, places = self._tokens(number)
            for place in places:
                counts[tokens[place - 1]][tokens[place]] += 1
        self._successors = {token: (list(after), np.sqrt(list(after.values()))) for token, after in counts.items()}
        self._all = sorted({token for after in counts.values() for token in after})

    def __len__(self) -> int:
        return len(self._solutions)

    def item(self, number: int) -> Item:
        """The solution with its wrong tokens, which depend only on the seed and the number.

        The prompt counts as right, so that its numbers, which nothing predicts, do not look like mistakes later.
        """
        stream = random.Random(f"{self._seed}/minimal pairs/{number}")
        tokens, places = self._tokens(number)
        nearby = defaultdict[int, list[int]](list)
        for before, token in pairwise(tokens):
            nearby[before].append(token)
        chosen = [place for place in places if self._is_math(tokens[place]) or stream.random() < WORD_SHARE]
        room = self._max_tokens - len(tokens) if self._can_merge else MAX_SEPARATE
        negatives = self.hard_negatives[number][:room] if self.hard_negatives else []
        hard = [(*tokens[:place], token) for place, token in negatives]
        leaves = hard + [
            (*tokens[:place], wrong)
            for place in stream.sample(chosen, min(room - len(hard), len(chosen)))
            if (wrong := self._wrong(tokens[place - 1], tokens[place], nearby[tokens[place - 1]], stream)) is not None
        ]
        judged = [(0, place) for place in range(len(tokens))] + [(i, len(leaf) - 1) for i, leaf in enumerate(leaves, 1)]
        return Item(
            sequences=(tokens, *leaves),
            reads=reads_of(step_reads(judged, self._verdict), num_sums=2 * len(judged)),
            step_label_K=np.repeat([1, 0], [len(tokens), len(leaves)]),
        )

    @torch.no_grad()
    def find_hard_negatives(self, number: int, model: Any) -> list[tuple[int, int]]:
        """(place, most likely wrong token) wherever that token is above MIN_HARD_LOGPROB, the most likely first."""
        tokens, places = self._tokens(number)
        tokens_T = torch.tensor(tokens, device=model.device)
        logits_PV = model(input_ids=tokens_T[None], use_cache=False).logits[0, places.start - 1 : places.stop - 1]
        right_P1 = tokens_T[places.start : places.stop, None]
        logprob_P, token_P = logits_PV.float().log_softmax(-1).scatter_(1, right_P1, -torch.inf).max(-1)
        ranked = sorted(zip(logprob_P.tolist(), places, token_P.tolist(), strict=True), reverse=True)
        return [(place, token) for logprob, place, token in ranked if logprob > MIN_HARD_LOGPROB]

    def _tokens(self, number: int) -> tuple[TokenIds, range]:
        """A solution's verdict prompt, and the places of the solution and of the token that ends it."""
        problem, solution = self._solutions[number]
        tokens, empty = (each.tokens for each in self._verdict.questions(problem, [bare_solution(solution), ""]))
        start, end = shared_length(tokens, empty), len(tokens) - shared_length(tokens[::-1], empty[::-1]) + 1
        tokens = tokens[: max(2, int(TRUNK_SHARE * self._max_tokens))]
        return tokens, range(max(1, start), min(end, len(tokens)))

    def _wrong(self, before: int, right: int, nearby: Sequence[int], stream: random.Random) -> int | None:
        """Another token that follows `before`, or else any other; None if the solutions have no other."""
        if stream.random() < LOCAL_SHARE and (others := [token for token in nearby if token != right]):
            return stream.choice(others)
        tokens, weights = self._successors.get(before, ([], []))
        if any(token != right for token in tokens):
            return stream.choices(tokens, np.where(np.equal(tokens, right), 0.0, weights).tolist())[0]
        others = [token for token in stream.sample(self._all, min(2, len(self._all))) if token != right]
        return others[0] if others else None
