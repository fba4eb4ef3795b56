"""A semaphore at which one caller's many tasks do not hold up another caller."""

import asyncio
from collections import Counter, deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager


class FairSemaphore:
    """A free place goes to the caller that holds the fewest, and among equals, to each in turn."""

    def __init__(self, size: int) -> None:
        self._size = size
        self._held: Counter[object] = Counter()
        self._waiting: dict[object, deque[asyncio.Future[None]]] = {}

    @asynccontextmanager
    async def place(self, caller: object) -> AsyncIterator[None]:
        granted = asyncio.get_running_loop().create_future()
        self._waiting.setdefault(caller, deque()).append(granted)
        self._grant()
        try:
            await granted
            yield
        finally:
            if granted.done() and not granted.cancelled():
                self._held -= Counter([caller])
                if caller in self._waiting:
                    self._waiting[caller] = self._waiting.pop(caller)  # it has had its turn
                self._grant()

    def _grant(self) -> None:
        while self._waiting and self._held.total() < self._size:
            caller = min(self._waiting, key=self._held.__getitem__)
            granted = self._waiting[caller].popleft()
            if not self._waiting[caller]:
                del self._waiting[caller]
            if not granted.done():
                self._held[caller] += 1
                granted.set_result(None)
