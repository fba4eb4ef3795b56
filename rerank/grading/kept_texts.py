"""Keep the texts of solutions for display, within a budget: the beginning and end of many rather than all of a few."""

import math
import sys
from collections.abc import Iterator
from typing import NamedTuple

MIN_CHARS = 600  # of a shortened solution; if these do not fit, later solutions are dropped
STEP = 1.5  # from one limit on the length to the next
HEAD_SHARE = 0.35  # the end of a solution says more than its beginning


class _Ends(NamedTuple):
    head: str
    num_left_out: int
    tail: str

    def shortened(self, max_chars: int) -> "_Ends":
        total = len(self.head) + self.num_left_out + len(self.tail)
        if len(self.head) + len(self.tail) <= max_chars:
            return self
        num_first = int(max_chars * HEAD_SHARE)
        return _Ends(self.head[:num_first], total - max_chars, (self.tail or self.head)[num_first - max_chars :])

    @property
    def num_bytes(self) -> int:
        return sum(len(p) if p.isascii() else len(p.encode("utf-8", "surrogatepass")) for p in (self.head, self.tail))

    def text(self) -> str:
        """The text with a note in place of its middle, cut at the ends of lines so that formulas stay whole."""
        if not self.num_left_out:
            return self.head
        end, start = self.head.rfind("\n", len(self.head) // 2), self.tail.find("\n", 0, len(self.tail) // 2)
        head, tail = self.head[:end] if end > 0 else self.head, self.tail[start + 1 :]
        num_left_out = self.num_left_out + len(self.head) + len(self.tail) - len(head) - len(tail)
        return f"{head}\n\n[... {num_left_out:,} characters left out ...]\n\n{tail}"


class KeptTexts:
    """Texts by problem and sample. When they exceed the budget, the longest lose more of their middle.

    Args:
        max_bytes: of all texts, in UTF-8.

    Attributes:
        num_dropped: texts of which nothing is kept.
    """

    def __init__(self, max_bytes: int) -> None:
        self.num_dropped = 0
        self._max_bytes, self._max_chars = max_bytes, sys.maxsize
        self._texts: dict[tuple[str, int], _Ends] = {}
        self._num_bytes = self._longest = 0

    def add(self, key: tuple[str, int], text: str) -> None:
        if not text:
            return
        if not self._max_bytes:
            self.num_dropped += 1
            return
        ends = _Ends(text, 0, "").shortened(self._max_chars)
        self._longest = max(self._longest, len(ends.head) + len(ends.tail))
        num_bytes = ends.num_bytes
        while self._num_bytes + num_bytes > self._max_bytes and self._longest > MIN_CHARS:
            num_steps = math.ceil(math.log(self._longest / MIN_CHARS, STEP)) - 1
            self._longest = self._max_chars = min(int(MIN_CHARS * STEP**num_steps), self._longest - 1)
            self._texts = {known: kept.shortened(self._max_chars) for known, kept in self._texts.items()}
            self._num_bytes = sum(kept.num_bytes for kept in self._texts.values())
            ends = ends.shortened(self._max_chars)
            num_bytes = ends.num_bytes
        if self._num_bytes + num_bytes > self._max_bytes:
            self.num_dropped += 1
        else:
            self._texts[key] = ends
            self._num_bytes += num_bytes

    def take(self) -> Iterator[tuple[tuple[str, int], str]]:
        """Remove the texts one by one, so that they are never in memory twice."""
        while self._texts:
            key, ends = self._texts.popitem()
            yield key, ends.text()
