"""What an evaluator learns from: graded samples, selected, checked and tokenized.

Shapes: C candidates, M pairs, K steps, S solutions after the solution prompt.
"""

import random
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction

import numpy as np

from quorum.errors import InputError
from quorum.evaluator.data import CandidateGroup, read_groups
from quorum.evaluator.recipe import EvaluatorRecipe, LossSection
from quorum.evaluator.scoring import label_reads
from quorum.evaluator.verdict import VerdictTokens, tokens_of
from quorum.models.prompts import TokenIds, solution_prompt
from quorum.models.token_trees import Cost, IntArray, Reads, partition, reads_of
from quorum.problems import HeldOut, check_apart, read_problems
from quorum.problems.templates import question_in
from quorum.samples.chat import bare_solution
from quorum.samples.parse import shown

PAIRING_RULE = (
    "the correct and incorrect candidates of each problem are shuffled with (seed, problem id); in round r, correct "
    "candidate i is paired with incorrect candidate i + r, until there are enough pairs"
)
_ANNOTATION = re.compile(r"<<[^<>]*>>")
_RESULT = re.compile(r"=\s*\$?(-?[\d,]*\.?\d+(?:/\d+)?)[^=\d]*$")
_ANSWER = "####"


@dataclass(frozen=True, slots=True)
class Balance:
    """Counts of correct and incorrect samples in the data.

    Attributes:
        num_mixed: problems with both correct and incorrect samples.
        num_distinct: distinct solutions, within each problem.
    """

    num_problems: int
    num_mixed: int
    num_samples: int
    num_distinct: int
    num_correct: int
    num_distinct_correct: int


@dataclass(frozen=True)
class EvaluatorData:
    """The data of a run.

    Attributes:
        groups: the problems, with the candidates that are used.
        lengths: number of tokens of each problem; tokens that its candidates share count once.
        balance: counts over all samples in the files.
        num_too_long: candidates that were left out because they exceed the context.
    """

    groups: list[CandidateGroup]
    lengths: list[int]
    balance: Balance
    num_too_long: int


def load_training_data(
    recipe: EvaluatorRecipe,
    verdict: VerdictTokens,
    *,
    cost: Cost,
    max_tokens: int | None,
    validation: Sequence[CandidateGroup],
) -> EvaluatorData:
    """Read, check and tokenize the training data.

    Args:
        validation: held-out problems, which must not be in the training data.

    Raises:
        InputError: there is nothing to learn from, a held-out problem is in the data, or a candidate is too long.
    """
    section, name = recipe.data, ", ".join(map(str, recipe.data.paths))
    groups = read_groups(section.paths)[: section.limit]
    held_out = [*map(HeldOut.read, recipe.disjoint_from), HeldOut.of("validation", _questions(validation))]
    check_apart(_questions(groups), held_out, name=name)
    balance = balance_of(groups)
    _check_balance(balance, recipe)
    if section.references is not None:
        references = {row.id: row.solution for row in read_problems([section.references]) if row.solution}
        groups = [with_reference(group, references) for group in groups]
        if recipe.loss.mle and recipe.loss.mle_on == "references" and not any(group.reference for group in groups):
            raise InputError(
                f"{section.references}: none of the problems in {name} has a solution here. Match the ids."
            )
    fitting, lengths = [], []
    num_too_long = 0
    for group in groups:
        kept = limit_candidates(group, section.max_candidates, seed=recipe.seed)
        sequences = make_item(kept, verdict, recipe).sequences
        if max_tokens is not None and max(map(len, sequences)) > max_tokens:
            num_candidates = len(kept.candidates)
            kept = _without_too_long(kept, verdict, recipe, max_tokens)
            num_too_long += num_candidates - len(kept.candidates)
            if not kept.candidates:
                continue
            sequences = make_item(kept, verdict, recipe).sequences
        fitting.append(kept)
        lengths.append(sum(num_nodes for _, num_nodes in partition(sequences, cost=cost)))
    if not fitting:
        raise InputError(f"{name}: no candidate fits into {max_tokens} tokens.")
    if recipe.loss.steps and not any(c.steps for group in fitting for c in group.candidates):
        raise InputError(
            "loss.steps: the data has no step labels. Set data.references, or add `step_correct` to the rows."
        )
    return EvaluatorData(fitting, lengths, balance, num_too_long)


def balance_of(groups: Sequence[CandidateGroup]) -> Balance:
    """Count correct and incorrect samples."""
    candidates = [candidate for group in groups for candidate in group.candidates]
    return Balance(
        num_problems=len(groups),
        num_mixed=sum(group.is_mixed for group in groups),
        num_samples=sum(c.count for c in candidates),
        num_distinct=len(candidates),
        num_correct=sum(c.count for c in candidates if c.is_correct),
        num_distinct_correct=sum(c.is_correct for c in candidates),
    )


def limit_candidates(group: CandidateGroup, limit: int | None, *, seed: int) -> CandidateGroup:
    """Keep at most `limit` candidates, half of them correct if possible, drawn with (seed, problem id)."""
    if limit is None or len(group.candidates) <= limit:
        return group
    correct, incorrect = shuffled_by_correctness(group, seed=seed)
    num_correct = min(len(correct), max(limit - limit // 2, limit - len(incorrect)))
    kept = {*correct[:num_correct], *incorrect[: limit - num_correct]}
    return replace(group, candidates=tuple(c for i, c in enumerate(group.candidates) if i in kept))


def summary(data: EvaluatorData) -> str:
    """The data in a few lines for the terminal."""
    balance = data.balance
    num_candidates = sum(len(group.candidates) for group in data.groups)
    left_out = f"; left out {data.num_too_long:,} that are too long" if data.num_too_long else ""
    return (
        f"{balance.num_samples:,} samples, {balance.num_correct / balance.num_samples:.1%} correct; "
        f"{balance.num_distinct:,} distinct, {balance.num_distinct_correct / balance.num_distinct:.1%} correct\n"
        f"{balance.num_problems:,} problems, {balance.num_mixed:,} with correct and incorrect candidates\n"
        f"training on {num_candidates:,} candidates of {len(data.groups):,} problems, {sum(data.lengths):,} tokens"
        f"{left_out}"
    )


def _questions(groups: Iterable[CandidateGroup]) -> list[tuple[str, str]]:
    return [(group.id, question_in(group.problem)) for group in groups]


def _check_balance(balance: Balance, recipe: EvaluatorRecipe) -> None:
    """Refuse data that the recipe's loss terms cannot learn from."""
    if balance.num_distinct_correct in (0, balance.num_distinct):
        kind = "correct" if balance.num_distinct_correct else "incorrect"
        raise InputError(
            f"{recipe.data.paths[0]}: all {balance.num_distinct:,} distinct samples are {kind}, but training needs "
            "both kinds. Sample at another temperature, or check the grading."
        )
    loss = recipe.loss
    if (loss.margin or loss.listwise or loss.sequence_contrastive) and not balance.num_mixed:
        raise InputError(
            f"{recipe.data.paths[0]}: no problem has both correct and incorrect samples. Draw more samples per "
            "problem, or train with cross_entropy alone."
        )


def _without_too_long(
    group: CandidateGroup, verdict: VerdictTokens, recipe: EvaluatorRecipe, max_tokens: int
) -> CandidateGroup:
    """The group without candidates, and without a reference solution, that exceed the context."""

    def fits(part: CandidateGroup, name: str) -> bool:
        length = max(map(len, make_item(part, verdict, recipe).sequences), default=0)
        if length > max_tokens and not recipe.length.skip_too_long:
            raise InputError(
                f"{name} of {shown(group.id)} has {length:,} tokens, but the context is {max_tokens:,}. Set "
                "length.skip_too_long to leave out such solutions."
            )
        return length <= max_tokens

    kept = [c for c in group.candidates if fits(replace(group, candidates=(c,), reference=None), "a candidate")]
    has_reference = fits(replace(group, candidates=()), "the reference solution")
    return replace(group, candidates=tuple(kept), reference=group.reference if has_reference else None)


@dataclass(frozen=True, slots=True)
class Item:
    """One problem of a batch.

    Attributes:
        sequences: verdict prompts, followed by solutions after the solution prompt.
        labels: reads that sum to the log-probabilities of both labels of each candidate.
        solutions: reads that sum to log p(X | P) of each solution; empty if no loss term needs them.
        solution_C: index of each candidate's sum in `solutions`, or -1.
        is_learned_S: whether the mle term learns each solution.
        is_correct_C, count_C: whether each candidate is correct, and how often it was sampled.
        pairs_M2: indices of paired candidates, the correct one first.
        step_sequence_K, step_place_K: the position after each step, where the model gives its verdict.
        step_label_K: whether the solution is correct up to that step.
        num_mle_tokens: tokens of the learned solutions, including end-of-sequence.
    """

    sequences: tuple[TokenIds, ...]
    labels: Reads
    solutions: Reads
    solution_C: IntArray
    is_learned_S: IntArray
    is_correct_C: IntArray
    count_C: IntArray
    pairs_M2: IntArray
    step_sequence_K: IntArray
    step_place_K: IntArray
    step_label_K: IntArray
    num_mle_tokens: int

    @property
    def is_mixed(self) -> bool:
        return 0 < int(self.is_correct_C.sum()) < len(self.is_correct_C)


def make_item(group: CandidateGroup, verdict: VerdictTokens, recipe: EvaluatorRecipe) -> Item:
    """Tokenize a problem for the loss terms of a recipe. Solutions are read as in scoring; see `bare_solution`."""
    group = replace(group, candidates=tuple(replace(c, text=bare_solution(c.text)) for c in group.candidates))
    candidates, loss = group.candidates, recipe.loss
    sequences, labels = label_reads(verdict.questions(group.problem, [c.text for c in candidates]))
    pairs = pairs_of(group, recipe.data.pairs, seed=recipe.seed) if loss.margin or loss.sequence_contrastive else []
    steps = np.array(_steps(group, verdict, sequences, labels) if loss.steps else [], dtype=np.int64).reshape(-1, 3).T
    compared = [candidates[i].text for pair in pairs for i in pair] if loss.sequence_contrastive else []
    learned = _learned(group, loss)
    texts = {text: number for number, text in enumerate(dict.fromkeys([*compared, *learned]))}
    solutions, solution_reads = _solution_reads(group.problem, list(texts), verdict, first=len(sequences))
    is_learned_S = np.array([text in learned for text in texts], dtype=np.int64)
    return Item(
        sequences=(*sequences, *solutions),
        labels=labels,
        solutions=solution_reads,
        solution_C=np.array([texts.get(c.text, -1) for c in candidates], dtype=np.int64),
        is_learned_S=is_learned_S,
        is_correct_C=np.array([c.is_correct for c in candidates], dtype=np.int64),
        count_C=np.array([c.count for c in candidates], dtype=np.int64),
        pairs_M2=np.array(pairs, dtype=np.int64).reshape(-1, 2),
        step_sequence_K=steps[0],
        step_place_K=steps[1],
        step_label_K=steps[2],
        num_mle_tokens=int(is_learned_S[solution_reads.sum_K].sum()),
    )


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


def _learned(group: CandidateGroup, loss: LossSection) -> list[str]:
    """The solutions that the mle term learns."""
    if not loss.mle:
        return []
    if loss.mle_on == "samples":
        return [candidate.text for candidate in group.candidates if candidate.is_correct]
    return [] if group.reference is None else [group.reference]


def _steps(
    group: CandidateGroup, verdict: VerdictTokens, sequences: Sequence[TokenIds], labels: Reads
) -> list[tuple[int, int, int]]:
    """(sequence, place, label) of each labeled line. A prefix that several candidates share counts once."""
    steps: dict[TokenIds, tuple[int, int, int]] = {}
    for number, candidate in enumerate(group.candidates):
        if candidate.steps is None:
            continue
        sequence = int(labels.sequence_K[np.argmax(labels.sum_K == 2 * number)])
        for place, is_correct in zip(verdict.line_ends(group.problem, candidate.text), candidate.steps, strict=False):
            beginning = sequences[sequence][: place + 1]
            if is_correct or beginning not in steps:
                steps[beginning] = (sequence, place, int(is_correct))
    return list(steps.values())


def _solution_reads(
    problem: str, solutions: Sequence[str], verdict: VerdictTokens, *, first: int
) -> tuple[list[TokenIds], Reads]:
    """Solutions after the solution prompt, without a chat template, and a sum of reads for each.

    Args:
        first: index of the first sequence.
    """
    tokenizer = verdict.tokenizer
    prompt = tokens_of(tokenizer, solution_prompt(problem)) if solutions else ()
    sequences: list[TokenIds] = []
    rows: list[tuple[int, int, int, int]] = []
    for number, text in enumerate(solutions):
        completion = (*tokens_of(tokenizer, text, special=False), tokenizer.eos_token_id)
        sequences.append((*prompt, *completion[:-1]))
        start = len(prompt) - 1
        rows += [(first + number, start + i, token, number) for i, token in enumerate(completion)]
    return sequences, reads_of(rows, num_sums=len(solutions))


def with_reference(group: CandidateGroup, references: Mapping[str, str]) -> CandidateGroup:
    """Add the problem's reference solution, and step labels to candidates that have none.

    Args:
        references: reference solutions by problem id, in the same style as the candidates.
    """
    reference = references.get(group.id)
    if reference is None:
        return group
    candidates = [
        c if c.steps is not None else replace(c, steps=step_labels(c.text, reference, is_correct=c.is_correct))
        for c in group.candidates
    ]
    return replace(group, candidates=tuple(candidates), reference=reference)


def step_labels(solution: str, reference: str, *, is_correct: bool) -> tuple[bool, ...]:
    """Whether a solution is correct up to the end of each non-blank line.

    A line is correct as long as every value calculated so far also occurs in the reference, at least as often; the
    order does not matter. After the first wrong line, all others are wrong. Lines without a calculation change nothing.
    The answer line (`#### 7`) has the label of the whole solution, because a correct answer can be reached through
    values that are not in the reference.

    Args:
        solution: one calculation per line, such as `36 * 24 = 864`.
        reference: a correct solution in the same style.
        is_correct: whether the solution's final answer is correct.
    """
    remaining = Counter(value for line in reference.splitlines() if (value := calculated(line)) is not None)
    labels = []
    is_correct_so_far = True
    for line in solution.splitlines():
        if not line.strip():
            continue
        value = calculated(line)
        if value is not None:
            is_correct_so_far = is_correct_so_far and remaining[value] > 0
            remaining[value] -= 1
        labels.append(is_correct if line.lstrip().startswith(_ANSWER) else is_correct_so_far)
    return tuple(labels)


def calculated(line: str) -> Fraction | None:
    """The number after a line's last equals sign, ignoring annotations such as `<<3*2=6>>`; None if there is none."""
    found = _RESULT.search(_ANNOTATION.sub("", line))
    if found is None:
        return None
    try:
        return Fraction(found[1].replace(",", ""))
    except (ValueError, ZeroDivisionError):
        return None
