"""What an evaluator learns from: graded samples and correct solutions, selected, checked and measured."""

import random
import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction

from quorum.errors import InputError
from quorum.evaluator.recipe import EvaluatorRecipe, RankingSection
from quorum.evaluator.training.graded_samples import CandidateGroup, grouped, read_samples
from quorum.evaluator.training.items import Item, shuffled_by_correctness
from quorum.problems import HeldOut, check_apart, read_problems
from quorum.problems.templates import question_in
from quorum.samples import Row
from quorum.samples.fields.parse import shown

HELD_OUT_SHARE = 0.2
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
class Validation:
    """Held-out problems.

    Attributes:
        groups: all of them. Only those with correct and incorrect candidates are scored.
        rows: the samples of those.
    """

    groups: Sequence[CandidateGroup] = ()
    rows: Sequence[Row] = ()


@dataclass(frozen=True)
class EvaluatorData:
    """The data of a run.

    Attributes:
        groups: the problems, with at most `data.max_candidates` candidates each.
        balance: counts over all their samples.
        solutions: (problem, correct solution) for the warm-up.
    """

    groups: list[CandidateGroup]
    balance: Balance
    validation: Validation
    solutions: list[tuple[str, str]]


def load_training_data(recipe: EvaluatorRecipe) -> EvaluatorData:
    """Read and check the data, and hold problems out if the recipe names none.

    Raises:
        InputError: there is nothing to learn from, or a held-out problem is in the data.
    """
    section, name = recipe.data, ", ".join(map(str, recipe.data.paths))
    groups, validation = _split(recipe)
    held_out = HeldOut.of("validation", _questions(validation.groups))
    tests = list(map(HeldOut.read, recipe.disjoint_from))
    if recipe.validation is not None and not recipe.validation.paths:
        check_apart(_questions(validation.groups), tests, name=name)
        groups = [group for group in groups if held_out.find(question_in(group.problem)) is None]
        if not groups:
            raise InputError(f"{name}: no problem is left after holding some out. Sample more problems.")
    check_apart(_questions(groups), [*tests, held_out], name=name)
    balance = balance_of(groups)
    _check_balance(balance, recipe)
    if section.references is not None:
        references = {row.id: row.solution for row in read_problems([section.references]) if row.solution}
        groups = [with_reference(group, references) for group in groups]
        if recipe.loss.mle and recipe.loss.mle_on == "references" and not any(group.reference for group in groups):
            raise InputError(
                f"{section.references}: none of the problems in {name} has a solution here. Match the ids."
            )
    if recipe.loss.steps and not any(c.steps for group in groups for c in group.candidates):
        raise InputError(
            "loss.steps: the data has no step labels. Set data.references, or add `step_correct` to the rows."
        )
    solutions = _correct_solutions(recipe, groups, tests=tests, held_out=held_out)
    kept = [limit_candidates(group, section.max_candidates, seed=recipe.seed) for group in groups]
    return EvaluatorData(kept, balance, validation, solutions)


def _split(recipe: EvaluatorRecipe) -> tuple[list[CandidateGroup], Validation]:
    """The problems to learn from, and the held-out ones."""
    section, paths = recipe.validation, recipe.data.paths
    if section is None:
        return grouped(read_samples(paths))[: recipe.data.limit], Validation()
    samples = list(read_samples(section.paths or paths))
    if section.paths:
        groups, held_out = grouped(read_samples(paths))[: recipe.data.limit], _up_to(grouped(samples), section.limit)
    else:
        groups, held_out = _hold_out(grouped(samples)[: recipe.data.limit], section, seed=recipe.seed)
    mixed = {group.id for group in held_out if group.is_mixed}
    if not mixed:
        raise InputError(
            f"{(section.paths or paths)[0]}: no problem has both correct and incorrect samples. Draw more samples per "
            "problem."
        )
    return groups, Validation(held_out, [row for row, _ in samples if row.id in mixed])


def _hold_out(
    groups: Sequence[CandidateGroup], section: RankingSection, *, seed: int
) -> tuple[list[CandidateGroup], list[CandidateGroup]]:
    """Split problems at random, whatever their order in the file."""
    order = sorted(groups, key=lambda group: random.Random(f"{seed}/held out/{group.id}").random())
    first_mixed = next((i for i, group in enumerate(order) if group.is_mixed), 0)
    held_out = _up_to(order[: max(round(HELD_OUT_SHARE * len(order)), first_mixed + 1)], section.limit)
    ids = {group.id for group in held_out}
    return [group for group in groups if group.id not in ids], held_out


def _up_to(groups: Sequence[CandidateGroup], num_mixed: int) -> list[CandidateGroup]:
    """The first problems, of which at most `num_mixed` have correct and incorrect candidates."""
    mixed = [i for i, group in enumerate(groups) if group.is_mixed]
    return list(groups[: mixed[num_mixed]] if len(mixed) > num_mixed else groups)


def _correct_solutions(
    recipe: EvaluatorRecipe, groups: Sequence[CandidateGroup], *, tests: Sequence[HeldOut], held_out: HeldOut
) -> list[tuple[str, str]]:
    """The solutions of the warm-up, in random order. Those of validation problems are left out."""
    if recipe.warmup is None:
        return []
    solutions = [(group.problem, c.text) for group in groups for c in group.candidates if c.is_correct]
    solutions += [(group.problem, group.reference) for group in groups if group.reference]
    for path in recipe.warmup.paths:
        rows = [row for row in read_problems([path]) if row.solution]
        if not rows:
            raise InputError(f"{path}: no problem has a `solution`, which the warm-up learns from.")
        check_apart(((row.id, row.problem) for row in rows), tests, name=str(path))
        solutions += [(row.problem, row.solution or "") for row in rows if held_out.find(row.problem) is None]
    solutions = list(dict.fromkeys(solutions))
    random.Random(f"{recipe.seed}/warm-up").shuffle(solutions)
    return solutions[: recipe.warmup.limit]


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


def summary(balance: Balance) -> str:
    """The samples in two lines for the terminal."""
    return (
        f"{balance.num_samples:,} samples, {balance.num_correct / balance.num_samples:.1%} correct; "
        f"{balance.num_distinct:,} distinct, {balance.num_distinct_correct / balance.num_distinct:.1%} correct\n"
        f"{balance.num_problems:,} problems, {balance.num_mixed:,} with correct and incorrect candidates"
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
    if recipe.loss.compares and not balance.num_mixed:
        raise InputError(
            f"{recipe.data.paths[0]}: no problem has both correct and incorrect samples. Draw more samples per "
            "problem, or train with cross_entropy alone."
        )


def without_too_long(
    group: CandidateGroup, item_of: Callable[[CandidateGroup], Item], *, max_tokens: int, may_skip: bool
) -> CandidateGroup:
    """The group without candidates, and without a reference solution, that exceed the context.

    Raises:
        InputError: there are such, and they may not be skipped.
    """

    def fits(part: CandidateGroup, name: str) -> bool:
        length = max(map(len, item_of(part).sequences), default=0)
        if length > max_tokens and not may_skip:
            raise InputError(
                f"{name} of {shown(group.id)} has {length:,} tokens, but the context is {max_tokens:,}. Set "
                "length.skip_too_long to leave out such solutions."
            )
        return length <= max_tokens

    kept = [c for c in group.candidates if fits(replace(group, candidates=(c,), reference=None), "a candidate")]
    has_reference = fits(replace(group, candidates=()), "the reference solution")
    return replace(group, candidates=tuple(kept), reference=group.reference if has_reference else None)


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
    match = _RESULT.search(_ANNOTATION.sub("", line))
    if match is None:
        return None
    try:
        return Fraction(match[1].replace(",", ""))
    except ValueError, ZeroDivisionError:
        return None
