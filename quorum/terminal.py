"""Progress on standard error, and text from files that cannot control the terminal.

An id or an answer may hold escape sequences that move the cursor, rename the window or hide a line.
"""

import contextlib
import io
import re
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from types import TracebackType
from typing import Any, Self

CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")  # C0 except tab and line feed, DEL, C1


def inert(text: str) -> str:
    """Replace each control character with its JSON escape, which keeps JSON valid."""
    return CONTROL.sub(lambda match: f"\\u{ord(match[0]):04x}", text)


def say(text: str) -> None:
    """Print a message to standard error."""
    print(inert(text), file=sys.stderr, flush=True)


class _InertOutput(io.TextIOWrapper):
    """Standard output that escapes control characters."""

    def write(self, text: str) -> int:
        return super().write(inert(text))


@contextlib.contextmanager
def inert_stdout() -> Iterator[None]:
    """Escape control characters in standard output if it is a terminal. Files and pipes get every byte."""
    stdout = sys.stdout
    if not isinstance(stdout, io.TextIOWrapper) or not stdout.isatty():
        yield
        return
    wrapped = _InertOutput(stdout.buffer, encoding=stdout.encoding, errors=stdout.errors, line_buffering=True)
    sys.stdout = wrapped
    try:
        yield
    finally:
        sys.stdout = stdout
        wrapped.detach()  # otherwise closing the wrapper closes the terminal


SLOW_S = 2.0
LINE_EVERY_S = 10.0
SILENT_S = 4.0  # the longest pause for someone who waits for an answer
ROWS_PER_LINE = 100_000


def with_progress[Item](rows: Iterable[Item]) -> Iterator[Item]:
    """Pass rows on, and show how many have been read."""
    if sys.stderr.isatty():
        from tqdm import tqdm

        yield from tqdm(rows, unit=" rows", desc="reading", file=sys.stderr, leave=False)
    else:
        for number, row in enumerate(rows, 1):
            yield row
            if number % ROWS_PER_LINE == 0:
                print(f"{number:,} rows", file=sys.stderr)


@contextlib.contextmanager
def said_if_slow(describe: Callable[[], str]) -> Iterator[None]:
    """Say what is going on after SLOW_S seconds, and every SILENT_S seconds from then on, until the block ends."""
    is_over = threading.Event()

    def watch() -> None:
        pause_s = SLOW_S
        while not is_over.wait(pause_s):
            say(describe())
            pause_s = SILENT_S

    watcher = threading.Thread(target=watch, name="progress", daemon=True)
    watcher.start()
    try:
        yield
    finally:
        is_over.set()
        watcher.join()


def rate_text(per_s: float, what: str) -> str:
    """`2.0 samples/s`. Slow work is counted by the minute, so that its rate does not round to zero."""
    if per_s >= 1:
        return f"{per_s:,.1f} {what}/s"
    return f"{60 * per_s:.2g} {what}/min"


class Progress:
    """Progress of work whose size is known: share done, rate and time left. Use it in a `with` block.

    Args:
        total: number of items.
        what: the plural name of the items, for example "rows".
        doing: the activity, for example "scoring".
        quiet: show nothing.
    """

    def __init__(self, total: int, what: str, *, doing: str, quiet: bool = False) -> None:
        self._total = total
        self._what = what
        self._doing = doing
        self._quiet = quiet
        self._bar: Any = None
        self._done = self._resumed = self._tokens = 0
        self._start = self._last = time.monotonic()
        self._lock = threading.Lock()

    def __enter__(self) -> Self:
        if sys.stderr.isatty() and not self._quiet:
            from tqdm import tqdm

            self._bar = tqdm(total=self._total, unit=f" {self._what}", desc=self._doing, file=sys.stderr, leave=False)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._bar is not None:
            self._bar.close()

    def resume(self, number: int) -> None:
        """Start from the number of items that an earlier run finished."""
        self._done = self._resumed = number
        self._start = self._last = time.monotonic()
        if self._bar is not None:
            self._bar.update(number)
            self._bar.unpause()
        elif number and not self._quiet:
            print(f"resuming after {number:,} of {self._total:,} {self._what}", file=sys.stderr, flush=True)

    def add(self, number: int, *, tokens: int = 0) -> None:
        """Count items that are done, and tokens, also those of unfinished items. Threads may call this together."""
        with self._lock:
            self._done += number
            self._tokens += tokens
        if self._bar is not None:
            self._bar.update(number)
            if not number:
                self._bar.set_postfix_str(f"{self._tokens:,} tokens")
        elif not self._quiet and time.monotonic() - self._last >= LINE_EVERY_S:
            self._last = time.monotonic()
            print(self._line(self._last - self._start), file=sys.stderr, flush=True)

    def _line(self, elapsed_s: float) -> str:
        if self._done == self._resumed:
            return f"{self._done:,} of {self._total:,} {self._what}, {self._tokens:,} tokens so far"
        rate = (self._done - self._resumed) / elapsed_s
        left_s = int(max(self._total - self._done, 0) / rate)
        left = f"{left_s // 3600}:{left_s // 60 % 60:02}:{left_s % 60:02}"
        tokens = f", {self._tokens / elapsed_s:,.0f} tokens/s" if self._tokens else ""
        return f"{self._done:,} of {self._total:,} {self._what}, {rate_text(rate, self._what)}{tokens}, {left} left"
