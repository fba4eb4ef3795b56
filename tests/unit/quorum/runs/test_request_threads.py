"""Requests in threads: every result once, and nobody waits for cancelled requests."""

import signal
import threading
import time
from collections.abc import Iterator

import pytest

from quorum.runs.threads import RequestThreads, in_order
from tests.processes import HANGS_S


class Asked:
    """Returns at once for even numbers, and for odd ones when `released` is set, at the latest after the test."""

    def __init__(self) -> None:
        self._others = request_threads()  # of earlier tests
        self.items: list[int] = []
        self.released = threading.Event()
        self.began = threading.Event()

    def __call__(self, item: int) -> int:
        self.items.append(item)
        if item % 2:
            self.began.set()
            self.released.wait(HANGS_S)
        return 10 * item

    def threads(self) -> list[threading.Thread]:
        """The threads that started since."""
        return [thread for thread in request_threads() if thread not in self._others]


def request_threads() -> list[threading.Thread]:
    return [thread for thread in threading.enumerate() if thread.name == "request"]


@pytest.fixture
def asked() -> Iterator[Asked]:
    made = Asked()
    yield made
    made.released.set()
    for thread in made.threads():
        thread.join(HANGS_S)


def test_returns_one_result_per_item() -> None:
    assert sorted(RequestThreads(7).map(lambda item: 2 * item, range(100))) == [(i, 2 * i) for i in range(100)]
    assert list(RequestThreads(7).map(lambda item: item, [])) == []


def test_yields_results_as_they_arrive(asked: Asked) -> None:
    found = RequestThreads(2).map(asked, [1, 2, 4, 6])
    assert [next(found) for _ in range(3)] == [(1, 20), (2, 40), (3, 60)]
    asked.released.set()
    assert list(found) == [(0, 10)]


def test_num_threads_limits_concurrent_calls() -> None:
    together = threading.Barrier(3)
    assert len(list(RequestThreads(3).map(lambda item: together.wait(HANGS_S), range(6)))) == 6
    with pytest.raises(threading.BrokenBarrierError):
        list(RequestThreads(2).map(lambda item: together.wait(0.2), range(3)))


def test_starts_no_further_calls_after_the_caller_stops(asked: Asked) -> None:
    found = RequestThreads(1).map(asked, [2, 1, 4, 6])
    assert next(found) == (0, 20)
    assert asked.began.wait(HANGS_S)
    found.close()
    (thread,) = asked.threads()
    asked.released.set()
    thread.join(HANGS_S)
    assert asked.items == [2, 1]


def test_raises_errors_without_waiting_for_other_calls(asked: Asked) -> None:
    def fail(item: int) -> int:
        if item == 2:
            raise ValueError("no")
        return asked(item)

    with pytest.raises(ValueError, match="no"):
        list(RequestThreads(2).map(fail, [1, 2]))
    assert not asked.released.is_set()


def test_running_threads_do_not_block_the_exit(asked: Asked) -> None:
    found = RequestThreads(2).map(asked, [1, 2])
    assert next(found) == (1, 20)
    assert asked.began.wait(HANGS_S)
    assert all(thread.daemon for thread in asked.threads())


def test_in_order_yields_each_result_as_early_as_possible() -> None:
    results = iter([(1, "b"), (0, "a"), (3, "d"), (2, "c")])
    ordered = in_order(results)
    assert [next(ordered), next(ordered)] == ["a", "b"]
    assert next(results) == (3, "d")


def test_callers_share_the_threads_first_come_first_served(asked: Asked) -> None:
    shared = RequestThreads(1)
    first, second = shared.map(asked, [1, 2]), shared.map(asked, [4])
    threading.Timer(0.05, asked.released.set).start()
    assert next(first) == (0, 10)
    assert next(second) == (0, 40)
    assert next(first) == (1, 20)
    assert asked.items == [1, 2, 4]


def test_an_interrupt_that_does_not_wake_the_caller_still_ends_the_wait(asked: Asked) -> None:
    ended = threading.Event()

    def interrupt(item: int) -> None:
        time.sleep(0.2)  # until the caller waits
        signal.pthread_kill(threading.get_ident(), signal.SIGINT)  # only this thread wakes up
        asked(item)
        ended.set()

    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            list(RequestThreads(1).map(interrupt, [1]))
    finally:
        signal.signal(signal.SIGINT, handler)
    assert not ended.is_set()
