"""Draw the samples of a request a few at a time, and cancel those that are no longer needed.

The caller puts `Slots` into a request. An engine with `has_slots` then:

1. starts the seeds in order, with at most `size` of them running. It refills a slot only after the caller has seen the
   sample that freed it;
2. after `cancel`, stops the running samples and yields a completion with finish_reason "cancelled" and the tokens so
   far for each of them. It yields nothing for samples that never started.

Other requests of the same call go on, and a seed gives the same text with and without slots.
"""

import threading
from collections.abc import Callable, Sized
from typing import Protocol


class Slots:
    """Limits how many samples of one request run at a time, and cancels them. Any thread may use it.

    Attributes:
        size: at least 1.
        num_started: how many of the request's samples the engine has started. Final once `cancel` has returned.
    """

    def __init__(self, size: int) -> None:
        self.size = size
        self.num_started = 0
        self.is_cancelled = False
        self._callbacks: list[Callable[[], object]] = []
        self._lock = threading.Lock()

    def cancel(self) -> None:
        with self._lock:
            self.is_cancelled = True
            callbacks, self._callbacks = self._callbacks, []
        for callback in callbacks:
            callback()

    def on_cancel(self, callback: Callable[[], object]) -> None:
        """Call a function when the samples are cancelled, or now if they are. For engines that wait and cannot poll."""
        with self._lock:
            if not self.is_cancelled:
                self._callbacks.append(callback)
                return
        callback()

    def start(self, num_started: int) -> bool:
        """Note that this many samples have started in all; False if it is too late for more."""
        with self._lock:
            if not self.is_cancelled:
                self.num_started = num_started
            return not self.is_cancelled


class _Request(Protocol):
    @property
    def seeds(self) -> Sized: ...

    @property
    def slots(self) -> Slots | None: ...


class SampleQueue:
    """Tells an engine which samples of a request to start. Without slots, that is all of them at once."""

    def __init__(self, request: _Request) -> None:
        self._num_samples = len(request.seeds)
        self._slots = request.slots or Slots(self._num_samples)
        self._num_started = 0
        self.num_running = 0

    def take(self) -> range:
        """The indices of the seeds to start now."""
        first = self._num_started
        end = min(first + self._slots.size - self.num_running, self._num_samples)
        if end <= first or not self._slots.start(end):
            return range(first, first)
        self._num_started = end
        self.num_running += end - first
        return range(first, end)

    def finish(self) -> None:
        """A sample has finished, failed or been cancelled."""
        self.num_running -= 1

    @property
    def is_cancelled(self) -> bool:
        return self._slots.is_cancelled

    @property
    def is_done(self) -> bool:
        """Whether no sample runs and none will start."""
        return not self.num_running and (self.is_cancelled or self._num_started == self._num_samples)
