"""The backend that works on a Ray cluster, through Ray Data. Needs the `ray` extra."""

import contextlib
import os
import pickle
import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import numpy as np
import ray
import ray.data

from quorum.runs.children import portable
from quorum.runs.pool import MOST_DEATHS


class RayBackend:
    """A Backend on the cluster that RAY_ADDRESS names, or on this machine.

    Items go through Ray's object store. Files that the work writes must be on a file system that all machines share.

    Args:
        workers: number of actors; None means one per GPU of the cluster, or one per CPU core if it has no GPUs.
        use_gpus: give each actor its own GPU, if the cluster has any.
    """

    def __init__(self, workers: int | None, *, use_gpus: bool = True) -> None:
        self._workers = workers
        self._use_gpus = use_gpus

    def __call__[Item](self, work: Callable[[Item], None], items: Iterable[Item]) -> Iterator[tuple[Item, bool]]:
        """Yield each item when it is done, with False if it killed its worker three times."""
        if not ray.is_initialized():
            _connect()
        all_items = list(items)
        if not all_items:
            return
        for row in self._dataset(work, all_items).iter_rows():
            outcome = pickle.loads(row["outcome"])
            if isinstance(outcome, Exception):
                raise outcome
            yield all_items[row["number"]], outcome

    def _dataset(self, work: Callable[[Any], None], items: list[Any]) -> Any:
        """One row per item, each in its own block, so that each item is a task."""
        ray.data.DataContext.get_current().enable_progress_bars = False
        resources = ray.cluster_resources()
        num_gpus = int(resources.get("GPU", 0)) if self._use_gpus else 0
        size = min(self._workers or num_gpus or int(resources.get("CPU", 1)), len(items))
        numbers = ray.data.from_items([{"number": i} for i in range(len(items))], override_num_blocks=len(items))
        return numbers.map_batches(
            _Worker,
            fn_constructor_args=(
                ray.remote(num_cpus=0)(_Attempts).remote(),
                os.getcwd(),
                [ray.put(work)],
                [ray.put(item) for item in items],
            ),
            batch_size=1,
            compute=ray.data.ActorPoolStrategy(size=size, max_tasks_in_flight_per_actor=1),
            num_cpus=1,
            num_gpus=1 if num_gpus else 0,
            max_restarts=-1,
            max_task_retries=-1,
        )


def _connect() -> None:
    """Ray lets its workers import from the current folder. They may only do so if this process does."""
    is_on_path = os.getcwd() in map(os.path.abspath, sys.path)
    with contextlib.chdir(os.curdir if is_on_path else os.sep):
        ray.init(include_dashboard=False, log_to_driver=False, logging_level="error")


class _Attempts:
    """An actor that counts failed attempts per item, in a process that no item can kill.

    The count restarts when an item succeeds, because Ray repeats finished items if the machine with their results is
    lost.
    """

    def __init__(self) -> None:
        self._begun: Counter[int] = Counter()

    def begin(self, number: int) -> int:
        self._begun[number] += 1
        return self._begun[number]

    def end(self, number: int) -> None:
        del self._begun[number]


class _Worker:
    """An actor of the pool.

    Args:
        attempts: handle of `_Attempts`.
        folder: the driver's working directory, in which relative paths of models and outputs start.
        work: reference to the work. The list keeps Ray from resolving the reference; the same holds for `items`.
        items: references to all items.
    """

    def __init__(self, attempts: Any, folder: str, work: list[Any], items: list[Any]) -> None:
        with contextlib.suppress(OSError):  # absolute paths work without it
            os.chdir(folder)
        self._attempts = attempts
        self._work = ray.get(work[0])
        self._items = items

    def __call__(self, batch: dict[str, Any]) -> dict[str, Any]:
        outcome = np.empty(1, dtype=object)
        outcome[0] = pickle.dumps(self._outcome(int(batch["number"][0])))
        return {"number": batch["number"], "outcome": outcome}

    def _outcome(self, number: int) -> bool | Exception:
        """True if the item is done, False if it killed its worker too often, or the error that the work raised."""
        if ray.get(self._attempts.begin.remote(number)) > MOST_DEATHS:
            return False
        outcome: bool | Exception = True
        try:
            self._work(ray.get(self._items[number]))
        except Exception as error:
            outcome = portable(error)
        ray.get(self._attempts.end.remote(number))
        return outcome
