"""What each process of a test on GPUs runs."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import torch

from quorum.training.processes import this_process


def train_and_measure(train: Callable[[Any, Path], object], recipe: Any, folder: Path) -> float:
    """The most bytes that tensors took on any GPU, from loading to export."""
    train(recipe, folder)
    return this_process().largest(torch.cuda.max_memory_allocated())
