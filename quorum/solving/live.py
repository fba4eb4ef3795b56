"""Show the samples of a problem on a terminal while they are written."""

import re
import shutil
import threading
import time
from typing import Self, TextIO

from quorum.solving.events import Event, SampleCancelled, SampleDrawn, SamplesClustered, sample_line
from quorum.terminal import inert

MAX_LINES = 8
REDRAW_S = 0.1


class LiveSamples:
    """A line for each running sample with the end of its text, above a clock. Finished samples scroll up.

    Use it in a `with` block. Any thread may add to it.
    """

    def __init__(self, terminal: TextIO) -> None:
        self._terminal, self._start_s = terminal, time.monotonic()
        self._running: dict[int, str] = {}
        self._finished: list[str] = []
        self._doing, self._num_drawn = "sampling", 0
        self._lock, self._is_over = threading.Lock(), threading.Event()
        self._thread = threading.Thread(target=self._redraw, name="live samples", daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._is_over.set()
        self._thread.join()
        self._draw([])

    def add_text(self, sample: int, text: str) -> None:
        with self._lock:
            self._running[sample] = (self._running.get(sample, "") + text)[-1000:]

    def add_event(self, event: Event) -> None:
        with self._lock:
            if isinstance(event, SampleDrawn):
                self._running.pop(event.candidate.sample, None)
                self._finished.append(inert(sample_line(event)))
            elif isinstance(event, SampleCancelled):
                self._running.pop(event.sample, None)
            elif isinstance(event, SamplesClustered):
                self._doing = "scoring"

    def _redraw(self) -> None:
        while not self._is_over.wait(REDRAW_S):
            width = max(20, shutil.get_terminal_size().columns - 16)
            with self._lock:
                texts = sorted(self._running.items())[:MAX_LINES]
            lines = [f"  sample {sample:>3}  {_one_line(text)[-width:]}" for sample, text in texts]
            self._draw([*lines, f"  {self._doing}, {time.monotonic() - self._start_s:.0f} s"])

    def _draw(self, lines: list[str]) -> None:
        """Replace the lines drawn last. They are cut at the edge, since a wrapped line would take two."""
        with self._lock:
            finished, self._finished = self._finished, []
        erase = f"\x1b[{self._num_drawn}F\x1b[J" if self._num_drawn else ""
        unwrapped = "".join(f"\x1b[?7l{line}\x1b[?7h\n" for line in lines)
        self._terminal.write(erase + "".join(f"{line}\n" for line in finished) + unwrapped)
        self._terminal.flush()
        self._num_drawn = len(lines)


def _one_line(text: str) -> str:
    return inert(re.sub(r"\s+", " ", text))
