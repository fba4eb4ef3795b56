"""Threads that wait for many slow calls at once, such as requests to a server."""

import threading
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from concurrent.futures import Future
from functools import partial
from queue import Empty, SimpleQueue

LOOK_UP_S = 1.0  # an interrupt that comes just before a thread starts to wait does not wake it


class RequestThreads:
    """Threads that handle the requests of all callers, first come, first served.

    The next caller's requests start while the last ones of the previous caller run, which keeps the server busy.

    Args:
        num_threads: maximum number of concurrent requests.
    """

    def __init__(self, num_threads: int) -> None:
        self._num_threads = num_threads
        self._num_running = 0
        self._waiting: deque[Callable[[], None]] = deque()
        self._lock = threading.Lock()

    def map[Item, Result](
        self,
        function: Callable[[Item], Result],
        items: Sequence[Item],
        *,
        is_over: Callable[[], bool] = lambda: False,
    ) -> Generator[tuple[int, Result]]:
        """Call a function on each item, and yield (index of the item, result) as results arrive.

        If the function raises, the error is raised here. After an error, an interrupt, or when the caller stops
        iterating, no further calls start, and nothing waits for the running ones. So a server that hangs cannot delay
        the exit, as it would with a `ThreadPoolExecutor`.

        Args:
            is_over: asked about once a second while no result arrives. True ends the iteration.
        """
        stopped = threading.Event()
        done: SimpleQueue[tuple[int, Future[Result]]] = SimpleQueue()

        def call(index: int, item: Item) -> None:
            if not stopped.is_set():
                done.put((index, outcome_of(function, item)))

        self.start([partial(call, index, item) for index, item in enumerate(items)])
        try:
            num_missing = len(items)
            while num_missing:
                try:
                    index, outcome = done.get(timeout=LOOK_UP_S)
                except Empty:
                    if is_over():
                        return
                    continue
                num_missing -= 1
                yield index, outcome.result()
        finally:
            stopped.set()

    def start(self, calls: Sequence[Callable[[], None]]) -> None:
        """Queue calls, which must not raise, and return at once."""
        with self._lock:
            self._waiting.extend(calls)
            num_new = min(self._num_threads - self._num_running, len(calls))
            self._num_running += num_new
        for _ in range(num_new):
            threading.Thread(target=self._work, name="request", daemon=True).start()

    def _work(self) -> None:
        while True:
            with self._lock:
                if not self._waiting:
                    self._num_running -= 1
                    return
                call = self._waiting.popleft()
            call()


def in_order[Result](results: Iterable[tuple[int, Result]]) -> Iterator[Result]:
    """Yield numbered results in the order of their numbers, each as soon as it and all earlier ones have arrived."""
    waiting: dict[int, Result] = {}
    num_yielded = 0
    for number, result in results:
        waiting[number] = result
        while num_yielded in waiting:
            yield waiting.pop(num_yielded)
            num_yielded += 1


def outcome_of[Item, Result](function: Callable[[Item], Result], item: Item) -> "Future[Result]":
    """The result of a call, or its error, to hand to another thread."""
    outcome: Future[Result] = Future()
    try:
        outcome.set_result(function(item))
    except BaseException as error:
        outcome.set_exception(error)
    return outcome
