"""The process pool: order of results, dying workers, and cancelled work."""

import os
import signal
import struct
import time
from collections.abc import Iterator
from multiprocessing.connection import Connection
from pathlib import Path

import pytest

from quorum.errors import InputError, QuorumError, RowError
from quorum.runs.pool import MOST_DEATHS, PENDING_PER_WORKER, Pool
from tests.processes import HANGS_S, wait_until


def square(number: int) -> int:
    return number * number


def die(number: int) -> None:
    os._exit(number)


def die_of_two(number: int) -> None:
    if number == 2:
        os._exit(1)


def die_twice(folder: Path) -> None:
    """Kill the worker in the first two attempts."""
    attempts = len(list(folder.iterdir()))
    (folder / str(attempts)).touch()
    if attempts < MOST_DEATHS - 1:
        os.kill(os.getpid(), signal.SIGKILL)


def die_once_while_sending(folder: Path) -> None:
    """Kill the worker in the first attempt, when half of its message is in the pipe."""
    if not list(folder.iterdir()):
        (folder / "begun").touch()
        Connection._send_bytes = send_half_and_die  # type: ignore[attr-defined]


def send_half_and_die(pipe: Connection, message: bytes) -> None:
    half = bytes(message)[: len(message) // 2]
    os.write(pipe.fileno(), struct.pack("!i", len(message)) + half)
    os.kill(os.getpid(), signal.SIGKILL)


def reject_row(number: int) -> None:
    raise RowError("rows.jsonl", number, "bad row")


def check_threads(_: int) -> None:
    assert os.environ["OMP_NUM_THREADS"] == "1"


def note_pid_and_work(folder: Path) -> None:
    (folder / str(os.getpid())).touch()
    time.sleep(HANGS_S)
    (folder / "finished").touch()


@pytest.mark.parametrize("workers", [1, 2])
def test_results_are_in_order_and_few_items_wait(workers: int) -> None:
    taken = []

    def items() -> Iterator[int]:
        for i in range(50):
            taken.append(i)
            yield i

    with Pool(workers) as pool:
        results = pool.map(square, items())
        assert next(results) == 0
        assert len(taken) <= PENDING_PER_WORKER * workers + 1
        assert list(results) == [i * i for i in range(1, 50)]


def pid_of(_: int) -> int:
    return os.getpid()


def test_short_streams_start_no_workers() -> None:
    with Pool(2) as pool:
        assert set(pool.map(pid_of, range(9), alone_s=60)) == {os.getpid()}


def test_long_streams_are_shared_with_this_process() -> None:
    """This one lasts until a worker has started."""
    pids: set[int] = set()
    with Pool(2) as pool:
        for pid in pool.map(pid_of, range(10_000_000), alone_s=0.01):
            pids.add(pid)
            if len(pids) == 2:
                break
    assert os.getpid() in pids


@pytest.mark.slow
def test_map_reports_a_dying_worker() -> None:
    with pytest.raises(QuorumError, match="--workers 1"), Pool(2) as pool:
        list(pool.map(die, [1]))


def test_an_item_that_kills_its_workers_does_not_stop_the_others() -> None:
    with Pool(2) as pool:
        results = dict(pool.each(die_of_two, range(6)))
    assert results == {0: True, 1: True, 2: False, 3: True, 4: True, 5: True}


def test_each_item_gets_three_attempts(tmp_path: Path) -> None:
    with Pool(1) as pool:
        assert list(pool.each(die_twice, [tmp_path])) == [(tmp_path, True)]


def test_replaces_a_worker_that_dies_while_sending(tmp_path: Path) -> None:
    with Pool(1) as pool:
        assert list(pool.each(die_once_while_sending, [tmp_path])) == [(tmp_path, True)]


@pytest.mark.slow
def test_gives_up_if_every_worker_dies() -> None:
    with pytest.raises(QuorumError, match="all workers died on the first 3 batches"), Pool(3) as pool:
        list(pool.each(die, [1] * 50))


def test_errors_of_the_work_reach_the_caller() -> None:
    """Even an error that cannot be pickled."""
    with pytest.raises(InputError, match=r"rows\.jsonl:7: bad row"), Pool(2) as pool:
        list(pool.each(reject_row, [7]))


def test_workers_use_one_thread(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("OMP_NUM_THREADS", raising=False)
    with Pool(1) as pool:
        assert list(pool.each(check_threads, [0])) == [(0, True)]


def test_cancelled_work_is_killed(tmp_path: Path) -> None:
    """After an error or Ctrl-C, leaving the pool kills the running tasks and drops the waiting ones."""
    with pytest.raises(KeyboardInterrupt), Pool(2) as pool:
        next(pool.map(note_pid_and_work, interrupted_when_busy(tmp_path)))
    workers = [int(path.name) for path in tmp_path.iterdir()]
    assert len(workers) == 2
    for pid in workers:
        with pytest.raises(ProcessLookupError):
            os.kill(pid, 0)


def interrupted_when_busy(folder: Path) -> Iterator[Path]:
    yield from [folder] * 6
    wait_until(lambda: len(list(folder.iterdir())) == 2)
    raise KeyboardInterrupt
