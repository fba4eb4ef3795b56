"""Answers to identical requests."""

from collections import OrderedDict

MAX_CACHED_BYTES = 32 * 2**20


class Cache:
    """The most recently used answers, limited in number and total size. Not thread-safe.

    Args:
        max_entries: 0 turns the cache off.
        max_bytes: total size of all entries; larger ones are not kept.
    """

    def __init__(self, *, max_entries: int, max_bytes: int = MAX_CACHED_BYTES) -> None:
        self._max_entries, self._max_bytes = max_entries, max_bytes
        self._entries: OrderedDict[str, bytes] = OrderedDict()
        self.num_bytes = 0

    def get(self, key: str) -> bytes | None:
        if key in self._entries:
            self._entries.move_to_end(key)
        return self._entries.get(key)

    def put(self, key: str, value: bytes) -> None:
        """Add or replace an entry, then evict the least recently used ones until the limits hold."""
        self.num_bytes -= len(self._entries.pop(key, b""))
        if len(value) > self._max_bytes:
            return
        self._entries[key] = value
        self.num_bytes += len(value)
        while len(self._entries) > self._max_entries or self.num_bytes > self._max_bytes:
            self.num_bytes -= len(self._entries.popitem(last=False)[1])

    def forget(self, *, containing: bytes) -> None:
        for key in [key for key, value in self._entries.items() if containing in value]:
            self.num_bytes -= len(self._entries.pop(key))
