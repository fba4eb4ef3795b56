"""Admit only as many requests as llama.cpp's cache can hold. If it overflows, all running requests fail."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager


class CacheBudget:
    """The tokens of a cache that all requests share. Requests wait in order, in the event loop."""

    def __init__(self, size: int) -> None:
        self._size = self._num_free = size
        self._first_in_line, self._released = asyncio.Lock(), asyncio.Event()

    def alone(self) -> AbstractAsyncContextManager[None]:
        """Wait for the running requests to end, and keep later ones waiting."""
        return self.reserved(self._size)

    @asynccontextmanager
    async def reserved(self, num_tokens: int) -> AsyncIterator[None]:
        """Wait for room. A request that may exceed the whole cache runs alone."""
        num_tokens = min(num_tokens, self._size)
        async with self._first_in_line:
            while self._num_free < num_tokens:
                self._released.clear()
                await self._released.wait()
            self._num_free -= num_tokens
        try:
            yield
        finally:
            self._num_free += num_tokens
            self._released.set()
