"""Steps and batches of training examples."""

import itertools
from collections import Counter

import torch

from quorum.models.pytorch.batches import split_padded
from quorum.training.examples import (
    StepPlan,
    collate,
    collate_packed,
    count_steps,
    joined,
    mixture,
    steps_between,
    to_examples,
)
from quorum.training.settings import RunSection

LENGTHS = [3 + 7 * i % 41 for i in range(200)]
PLAN = StepPlan(lengths=LENGTHS, sizes=[150, 50], weights=[1.0, 0.5], tokens=100, seed=3)


def test_weights_decide_how_often_examples_are_seen() -> None:
    epochs = [Counter(itertools.chain.from_iterable(PLAN.epoch(epoch))) for epoch in range(4)]
    assert all(epoch[i] == 1 for epoch in epochs for i in range(150))
    assert all(sum(epoch[i] for i in range(150, 200)) == 25 for epoch in epochs)
    assert all(epochs[0][i] + epochs[1][i] == 1 == epochs[2][i] + epochs[3][i] for i in range(150, 200))


def test_weights_above_one_repeat_examples() -> None:
    seen = Counter(mixture([4, 2], [1, 2.5], seed=0, epoch=0))
    assert [seen[i] for i in range(4)] == [1, 1, 1, 1]
    assert sorted(seen[i] for i in (4, 5)) == [2, 3]


def test_steps_stay_within_their_size_and_need_little_padding() -> None:
    steps = PLAN.epoch(0)
    padded = [max(LENGTHS[i] for i in step) * len(step) for step in steps]
    assert max(padded) <= PLAN.tokens
    assert sum(padded) < 1.1 * sum(LENGTHS[i] for step in steps for i in step)


def test_a_long_example_gets_its_own_batch() -> None:
    assert list(split_padded([0, 1, 2], [5, 500, 5], tokens=100)) == [[0], [1], [2]]


def test_resumed_steps_equal_those_of_the_whole_run() -> None:
    whole = list(steps_between(PLAN.epoch, 0, 200))
    assert [step for step, _ in whole] == list(range(200))
    assert list(steps_between(PLAN.epoch, 77, 200)) == whole[77:]
    assert PLAN.epoch(0) != PLAN.epoch(1) != StepPlan(LENGTHS, [150, 50], [1.0, 0.5], 100, seed=4).epoch(1)


def test_number_of_steps() -> None:
    whole = [len(PLAN.epoch(epoch)) for epoch in range(3)]
    assert count_steps(RunSection(max_steps=7), PLAN.epoch) == 7
    assert count_steps(RunSection(epochs=1.0), PLAN.epoch) == whole[0]
    assert count_steps(RunSection(epochs=2.5), PLAN.epoch) == round(whole[0] + whole[1] + 0.5 * whole[2])
    assert count_steps(RunSection(epochs=1e-9), PLAN.epoch) == 1


def test_targets_are_the_completions() -> None:
    examples = to_examples([([5, 6], [7, 8, 9]), ([4], [3])])
    padded = collate(examples, [0, 1])
    assert padded.input_ids_BT.tolist() == [[5, 6, 7, 8, 9], [4, 3, 0, 0, 0]]
    assert padded.targets_N.tolist() == [7, 8, 9, 3]
    assert padded.index_N.tolist() == [1, 2, 3, 5]
    assert padded.example_N.tolist() == [0, 0, 0, 1]
    packed = collate_packed(examples, [0, 1], width=7)
    assert packed.input_ids_BT.tolist() == [[5, 6, 7, 8, 9, 4, 3]]
    assert packed.position_ids_BT is not None
    assert packed.position_ids_BT.tolist() == [[0, 1, 2, 3, 4, 0, 1]]
    assert torch.equal(packed.targets_N, padded.targets_N)
    assert examples.num_targets([0, 1]) == 4


def test_packed_rows_stay_within_their_width() -> None:
    examples = to_examples([([1], [2]), ([3], [4]), ([5], [6, 7])])
    packed = collate_packed(examples, [0, 1, 2], width=4)
    assert packed.input_ids_BT.tolist() == [[1, 2, 3, 4], [5, 6, 7, 0]]
    assert packed.position_ids_BT is not None
    assert packed.position_ids_BT.tolist() == [[0, 1, 0, 1], [0, 1, 2, 3]]
    assert collate_packed(examples, [0, 2], width=4).position_ids_BT is None  # so that the causal mask applies
    assert packed.targets_N.tolist() == [2, 4, 6, 7]


def test_joined_examples() -> None:
    parts = [to_examples([([1], [2, 3])]), to_examples([]), to_examples([([4, 5], [6]), ([7], [8])])]
    whole = joined(parts)
    assert [whole.tokens(i).tolist() for i in range(len(whole))] == [[1, 2, 3], [4, 5, 6], [7, 8]]
    assert whole.prompt_lengths.tolist() == [1, 2, 1]
    assert whole.lengths == [3, 3, 2]
