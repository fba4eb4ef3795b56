"""A problem as tokens, with the log-probabilities that the loss terms read.

Shapes: C candidates, M pairs, K steps, S solutions after the solution prompt.
"""

import random
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from quorum.evaluator.recipe import EvaluatorRecipe, LossSection
from quorum.evaluator.training.graded_samples import CandidateGroup
from quorum.evaluator.verdict import VerdictTokens, tokens_of
from quorum.models.prompts import TokenIds, solution_prompt
from quorum.models.pytorch.token_trees import IntArray, Reads, reads_of
from quorum.samples.fields.chat import bare_solution

PAIRING_RULE = (
    "the correct and incorrect candidates of each problem are shuffled with (seed, problem id); in round r, correct "
    "candidate i is paired with incorrect candidate i + r, until there are enough pairs"
)
Read = tuple[int, int, int, int]  # sequence, place, token, sum; see Reads


def _none() -> IntArray:
    return np.empty(0, dtype=np.int64)


@dataclass(frozen=True, slots=True)
class Item:
    """One problem of a step.

    Attributes:
        sequences: verdict prompts, followed by solutions after the solution prompt.
        reads: sum to 2C log-probabilities of the candidates' labels, then S of whole solutions, then 2K of the labels
            after steps. A candidate that no loss term uses has no reads.
        solution_C: the index of each candidate among the solutions, or -1.
        is_learned_S: whether the mle term learns each solution.
        is_correct_C, count_C: whether each candidate is correct, and how often it was sampled.
        pairs_M2: indices of paired candidates, the correct one first.
        step_label_K: whether the solution is correct up to that step.
        num_mle_tokens: tokens of the learned solutions, including end-of-sequence.
    """

    sequences: tuple[TokenIds, ...]
    reads: Reads
    step_label_K: IntArray
    solution_C: IntArray = field(default_factory=_none)
    is_learned_S: IntArray = field(default_factory=_none)
    is_correct_C: IntArray = field(default_factory=_none)
    count_C: IntArray = field(default_factory=_none)
    pairs_M2: IntArray = field(default_factory=_none)
    num_mle_tokens: int = 0

    @property
    def is_mixed(self) -> bool:
        return 0 < int(self.is_correct_C.sum()) < len(self.is_correct_C)

    @property
    def sizes(self) -> list[int]:
        """The number of sums for labels, solutions and steps."""
        return [2 * len(self.is_correct_C), len(self.is_learned_S), 2 * len(self.step_label_K)]


def make_item(
    group: CandidateGroup, verdict: VerdictTokens, recipe: EvaluatorRecipe, *, keep_unused: bool = False
) -> Item:
    """Tokenize what the loss terms of a recipe need of a problem. Solutions are read as in scoring.

    Args:
        keep_unused: also read the verdicts of candidates that no term uses.
    """
    group = replace(group, candidates=tuple(replace(c, text=bare_solution(c.text)) for c in group.candidates))
    candidates, loss = group.candidates, recipe.loss
    pairs = pairs_of(group, recipe.data.pairs, seed=recipe.seed) if loss.margin or loss.sequence_contrastive else []
    judged = range(len(candidates)) if keep_unused else _judged(group, pairs, loss)
    sequences: list[TokenIds] = []
    reads: list[Read] = []
    first_sequences = {}
    for i, question in zip(judged, verdict.questions(group.problem, [candidates[i].text for i in judged]), strict=True):
        first_sequences[i] = len(sequences)
        reads += [(len(sequences) + s, place, token, 2 * i + label) for s, place, token, label in question.reads]
        sequences += question.sequences
    steps = _steps(group, verdict, sequences, first_sequences) if loss.steps else []

    compared = [candidates[i].text for pair in pairs for i in pair] if loss.sequence_contrastive else []
    learned = _learned(group, loss)
    texts = {text: number for number, text in enumerate(dict.fromkeys([*compared, *learned]))}
    prompt = tokens_of(verdict.tokenizer, solution_prompt(group.problem)) if texts else ()
    num_mle_tokens = 0
    for number, text in enumerate(texts, 2 * len(candidates)):
        completion = (*tokens_of(verdict.tokenizer, text, special=False), verdict.tokenizer.eos_token_id)
        reads += [(len(sequences), place, token, number) for place, token in enumerate(completion, len(prompt) - 1)]
        sequences.append((*prompt, *completion[:-1]))
        num_mle_tokens += len(completion) * (text in learned)

    first = 2 * len(candidates) + len(texts)
    reads += step_reads([(sequence, place) for sequence, place, _ in steps], verdict, first=first)
    return Item(
        sequences=tuple(sequences),
        reads=reads_of(reads, num_sums=first + 2 * len(steps)),
        step_label_K=np.array([label for _, _, label in steps], dtype=np.int64),
        solution_C=np.array([texts.get(c.text, -1) for c in candidates], dtype=np.int64),
        is_learned_S=np.array([text in learned for text in texts], dtype=np.int64),
        is_correct_C=np.array([c.is_correct for c in candidates], dtype=np.int64),
        count_C=np.array([c.count for c in candidates], dtype=np.int64),
        pairs_M2=np.array(pairs, dtype=np.int64).reshape(-1, 2),
        num_mle_tokens=num_mle_tokens,
    )


def step_reads(places: Sequence[tuple[int, int]], verdict: VerdictTokens, *, first: int = 0) -> list[Read]:
    """Reads of both labels after each (sequence, place), as the sums from `first` on."""
    tokens = verdict.audit.first_tokens
    return [
        (sequence, place, token, first + 2 * step + label)
        for step, (sequence, place) in enumerate(places)
        for label, token in enumerate(tokens)
    ]


def pairs_of(group: CandidateGroup, num_pairs: int, *, seed: int) -> list[tuple[int, int]]:
    """Up to `num_pairs` pairs of a correct and an incorrect candidate, as indices; see PAIRING_RULE.

    No pair occurs twice, and all candidates are used about equally often.
    """
    correct, incorrect = shuffled_by_correctness(group, seed=seed)
    rounds = (
        (correct[i], incorrect[(i + r) % len(incorrect)]) for r in range(len(incorrect)) for i in range(len(correct))
    )
    return [pair for pair, _ in zip(rounds, range(num_pairs), strict=False)]


def shuffled_by_correctness(group: CandidateGroup, *, seed: int) -> tuple[list[int], list[int]]:
    """Indices of the correct and the incorrect candidates, shuffled with (seed, problem id)."""
    order = list(range(len(group.candidates)))
    random.Random(f"{seed}/{group.id}").shuffle(order)
    correct = [i for i in order if group.candidates[i].is_correct]
    return correct, [i for i in order if not group.candidates[i].is_correct]


def _judged(group: CandidateGroup, pairs: Sequence[tuple[int, int]], loss: LossSection) -> Sequence[int]:
    """The candidates whose verdict prompt a loss term reads."""
    if loss.cross_entropy or (loss.listwise and group.is_mixed):
        return range(len(group.candidates))
    paired = {i for pair in pairs for i in pair} if loss.margin else set()
    return [i for i, candidate in enumerate(group.candidates) if i in paired or (loss.steps and candidate.steps)]


def _learned(group: CandidateGroup, loss: LossSection) -> list[str]:
    """The solutions that the mle term learns."""
    if not loss.mle:
        return []
    if loss.mle_on == "samples":
        return [candidate.text for candidate in group.candidates if candidate.is_correct]
    return [] if group.reference is None else [group.reference]


def _steps(
    group: CandidateGroup, verdict: VerdictTokens, sequences: Sequence[TokenIds], first_sequences: dict[int, int]
) -> list[tuple[int, int, int]]:
    """(sequence, place, label) of each labeled line. A prefix that several candidates share counts once."""
    steps: dict[TokenIds, tuple[int, int, int]] = {}
    for number, sequence in first_sequences.items():
        candidate = group.candidates[number]
        places = verdict.line_ends(group.problem, candidate.text) if candidate.steps else []
        for place, is_correct in zip(places, candidate.steps or (), strict=False):
            beginning = sequences[sequence][: place + 1]
            if is_correct or beginning not in steps:
                steps[beginning] = (sequence, place, int(is_correct))
    return list(steps.values())
