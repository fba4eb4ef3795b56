"""Assign llama.cpp's slots, and keep the cache of each finished sample until its verdict.

Left to itself, llama.cpp gives a new request any idle slot with the same system prompt, and overwrites what is there.
"""

import asyncio
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path

MAX_SAVED_BYTES = 2**30  # about 14,000 tokens


def transcript(turns: Iterable[object]) -> str:
    """The texts of a chat as one, by which caches are compared."""
    return "".join(f"{str(turn).lstrip()}\0" for turn in turns)


def _num_shared(text: str, other: str) -> int:
    differing = (place for place, (a, b) in enumerate(zip(text, other, strict=False)) if a != b)
    return next(differing, min(len(text), len(other)))


@dataclass
class Slot:
    number: int
    text: str = ""  # the transcript in its cache

    def fit(self, text: str) -> tuple[bool, int]:
        """Whether a transcript spares the earlier turns in this cache, such as examples, and how much it finds here."""
        num_shared, has_earlier_turns = _num_shared(self.text, text), self.text.count("\0") > 2
        return not has_earlier_turns or num_shared > self.text.index("\0"), num_shared


class SlotPool:
    """The free slots of a server. Requests wait for one in the event loop."""

    def __init__(self, size: int) -> None:
        self._free, self._any_free = [Slot(number) for number in range(size)], asyncio.Semaphore(size)

    @asynccontextmanager
    async def taken(self, text: str) -> AsyncIterator[Slot]:
        """The free slot that fits a transcript best."""
        async with self._any_free:
            slot = max(self._free, key=lambda free: (free.fit(text), -free.number))
            self._free.remove(slot)
            slot.text = text
            try:
                yield slot
            finally:
                self._free.append(slot)

    @property
    def has_free(self) -> bool:
        return not self._any_free.locked()


class SavedCaches:
    """The files of samples that wait for a verdict. Some never get one, so the oldest are deleted."""

    def __init__(self) -> None:
        self._files: dict[Path, tuple[str, int]] = {}

    def add(self, path: Path, text: str) -> None:
        self._files[path] = text, path.stat().st_size
        while sum(size for _, size in self._files.values()) > MAX_SAVED_BYTES:
            del self._files[oldest := next(iter(self._files))]
            oldest.unlink(missing_ok=True)

    def take(self, message: str, reply: str) -> Path | None:
        """The file that has most of a reply to a message. The caller deletes it."""
        wanted = transcript([message, reply])
        shared = {path: _num_shared(text, wanted) for path, (text, _) in self._files.items()}
        best = max(shared, key=shared.__getitem__, default=None)
        if best is None:
            return None
        start, end = len(transcript([message])), min(len(wanted), len(self._files[best][0]))
        if shared[best] <= max(start, (start + end) // 2):  # another sample, which only opens with the same words
            return None
        del self._files[best]
        return best
