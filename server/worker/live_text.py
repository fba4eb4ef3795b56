"""The text of running samples, as `text` events of a stream."""

import threading
import time
from collections.abc import Callable
from typing import Any

EVERY_S = 0.2  # an event for each token would cost more than reading it


class LiveText:
    """Collects the pieces of each sample, and sends them a few times a second. Any thread may add to it."""

    def __init__(self, send: Callable[[str, dict[str, Any]], None]) -> None:
        self._send, self._lock = send, threading.Lock()
        self._pieces: dict[int, list[str]] = {}
        self._sent_s = 0.0

    def add(self, sample: int, text: str) -> None:
        with self._lock:
            self._pieces.setdefault(sample, []).append(text)
        if time.monotonic() - self._sent_s >= EVERY_S:
            self.flush()

    def flush(self) -> None:
        with self._lock:
            for sample, pieces in self._pieces.items():
                self._send("text", {"sample": sample, "text": "".join(pieces)})
            self._pieces, self._sent_s = {}, time.monotonic()
