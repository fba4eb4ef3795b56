"""Keep a worker process running: start it, notice when it dies, and start the next one."""

import logging
import multiprocessing
import threading
from collections.abc import Callable
from concurrent.futures import CancelledError
from multiprocessing.connection import Connection
from multiprocessing.util import Finalize
from typing import NamedTuple, Protocol

from quorum.errors import QuorumError

MAX_FAILED_STARTS = 3  # in a row
FIRST_PAUSE_S, LONGEST_PAUSE_S = 0.2, 10.0  # after a failed start; it doubles with each
EXIT_S = 2.0  # for a process that has closed its pipe to print its error and exit
_LOG = logging.getLogger("quorum.supervisor")


class Process(Protocol):
    """A process of `multiprocessing`, or one that works like it."""

    @property
    def pid(self) -> int | None: ...

    @property
    def exitcode(self) -> int | None: ...

    def kill(self) -> None: ...

    def join(self, timeout: float | None = None) -> None: ...


Launch = Callable[[Connection], Process]  # gets the new process's end of the pipe; raises StartFailed


class StartFailed(QuorumError):
    """A process died before it could work."""


class _Running(NamedTuple):
    process: Process
    pipe: Connection
    kill: Finalize  # acts once: when it is called, or else at exit


class Supervisor:
    """One worker process at a time, and the pipe to it. The process is killed when this one exits.

    Its user reads the pipe, and calls `lost` when the pipe ends. Only `kill` and `close` are for other threads.

    Args:
        name: of the process, for messages.

    Attributes:
        has_started: the process has said that it can work. Until then, its death is a failed start.
        gives_up: after MAX_FAILED_STARTS. Otherwise the pauses between the attempts grow.
    """

    def __init__(self, launch: Launch, *, name: str = "a worker process") -> None:
        self._launch, self._name = launch, name
        self._running: _Running | None = None
        self._failures: list[str] = []  # of the starts since the last one that worked
        self._closed = threading.Event()
        self.has_started = False
        self.gives_up = True

    @property
    def process(self) -> Process | None:
        running = self._running
        return None if running is None else running.process

    @property
    def pipe(self) -> Connection:
        assert self._running is not None
        return self._running.pipe

    def start(self) -> None:
        """Start a process unless there is one. Does not wait until it can work.

        Raises:
            StartFailed: too many in a row have died before that.
            CancelledError: the supervisor is closed.
        """
        while self._running is None:
            self._pause()
            ours, theirs = multiprocessing.Pipe()
            try:
                process = self._launch(theirs)
            except StartFailed as error:
                ours.close()
                self._failures.append(str(error))
            else:
                self._running = _Running(process, ours, Finalize(None, process.kill, exitpriority=0))
            finally:
                theirs.close()
        if self._closed.is_set():
            self.stop()
            raise CancelledError

    def confirm(self) -> None:
        """The process has said that it can work."""
        self.has_started = True
        self._failures.clear()

    def is_ready(self, *, wait_s: float = 0.0) -> bool:
        """Whether the process can work, for one that says so with its first message. A dead one is `lost`."""
        if not self.has_started and self.pipe.poll(wait_s):
            try:
                self.pipe.recv_bytes()
            except EOFError, OSError:
                self.lost()
            else:
                self.confirm()
        return self.has_started

    def lost(self) -> int:
        """Clean up after a process that has died or hangs. Returns its exit code, which is negative for a signal."""
        process, had_started = self.process, self.has_started
        assert process is not None
        process.join(EXIT_S)
        self.stop()
        exit_code = process.exitcode or 0
        if not had_started:
            self._failures.append(f"it {describe_exit(exit_code)}")
        return exit_code

    def kill(self) -> None:
        """Kill the process without waiting for it. Its pipe ends."""
        if (running := self._running) is not None:
            running.kill()

    def stop(self) -> None:
        """Kill the process and wait for it. `start` starts another."""
        running, self._running, self.has_started = self._running, None, False
        if running is not None:
            running.kill()
            running.process.join()
            running.pipe.close()

    def close(self) -> None:
        """Kill the process, also one that is being started, and start no other."""
        self._closed.set()
        self.kill()

    def _pause(self) -> None:
        """Before an attempt."""
        pause_s = 0.0
        if self._failures and not self._closed.is_set():
            num_failed, reason = len(self._failures), self._failures[-1]
            if self.gives_up and num_failed >= MAX_FAILED_STARTS:
                self._failures.clear()
                raise StartFailed(f"{self._name} failed to start {num_failed} times. The last time, {reason}.")
            _LOG.warning("%s failed to start: %s. Starting another.", self._name.capitalize(), reason)
            pause_s = min(FIRST_PAUSE_S * 2 ** min(num_failed - 1, 10), LONGEST_PAUSE_S)
        if self._closed.wait(pause_s):
            raise CancelledError


def describe_exit(exit_code: int) -> str:
    """How a process ended, as the rest of a sentence about it."""
    if exit_code < 0:
        return f"was killed by signal {-exit_code}, often because memory ran out"
    return f"ended with exit code {exit_code}"
