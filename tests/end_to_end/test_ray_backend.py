"""The Ray backend behaves like the local one. Skipped if Ray is not installed."""

import os

import pytest

from quorum.errors import InputError, RowError

pytest.importorskip("ray")

import ray

from quorum.runs.pool import MOST_DEATHS
from quorum.runs.ray_backend import RayBackend, _Attempts, _Worker

pytestmark = [pytest.mark.usefixtures("private_ray"), pytest.mark.filterwarnings("ignore")]  # warnings of Ray


def die_of_two(number: int) -> None:
    if number == 2:
        os._exit(1)


def reject_row(number: int) -> None:
    raise RowError("rows.jsonl", number, "bad row")


def do_nothing(number: int) -> None:
    pass


def test_an_item_that_kills_its_workers_does_not_stop_the_others() -> None:
    assert dict(RayBackend(2)(die_of_two, range(5))) == {0: True, 1: True, 2: False, 3: True, 4: True}


def test_errors_of_the_work_reach_the_caller() -> None:
    with pytest.raises(InputError, match=r"rows\.jsonl:7: bad row"):
        list(RayBackend(1)(reject_row, [7]))


def test_repeating_a_finished_item_does_not_count_as_a_failure() -> None:
    """Ray repeats finished items if the machine with their results is lost."""
    list(RayBackend(1)(do_nothing, [0]))  # starts Ray
    attempts = ray.remote(num_cpus=0)(_Attempts).remote()
    worker = _Worker(attempts, os.getcwd(), [ray.put(do_nothing)], [ray.put(-7)])
    assert [worker._outcome(0) for _ in range(MOST_DEATHS + 1)] == [True] * (MOST_DEATHS + 1)
