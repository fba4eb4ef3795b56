"""Turn the bytes of a text file into UTF-8, as a stream."""

import codecs
import io
import itertools
from collections.abc import Iterator
from typing import Any, BinaryIO

UTF_16 = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
BLOCK_BYTES = 1 << 18


class TooLong(ValueError):
    """More was read than `Utf8.limit` allows."""


class Utf8(io.RawIOBase):
    """A stream in UTF-8, UTF-16 or Windows-1252, as UTF-8. Other bytes pass as they are, for the reader to refuse.

    Attributes:
        limit: bytes that may still be read. A reader of rows sets it anew after each one.
    """

    def __init__(self, stream: BinaryIO) -> None:
        self._blocks = _converted(stream)
        self._left = memoryview(b"")
        self.limit = float("inf")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if self.limit < 0:
            raise TooLong
        self._left = self._left or memoryview(next(filter(None, self._blocks), b""))
        size = min(len(buffer), len(self._left))
        buffer[:size], self._left = self._left[:size], self._left[size:]
        self.limit -= size
        return size


def _converted(stream: BinaryIO) -> Iterator[bytes]:
    """The first block that is not ASCII decides the encoding. UTF-8 passes as it is."""
    blocks = iter(lambda: stream.read(BLOCK_BYTES), b"")
    for block in blocks:
        if block.isascii():
            yield block
            continue
        encoding, rest = _encoding(block), itertools.chain([block], blocks)
        yield from rest if encoding == "utf_8" else map(str.encode, codecs.iterdecode(rest, encoding))


def _encoding(block: bytes) -> str:
    """The library is only asked if the text is no UTF-8, because it often takes formulas in UTF-8 for Windows-1252."""
    try:
        codecs.getincrementaldecoder("utf_8")().decode(block)
    except UnicodeDecodeError as error:
        if block.startswith(UTF_16):
            return "utf_16"
        if block[: error.start].isascii():
            from charset_normalizer import from_bytes

            if from_bytes(block, cp_isolation=["cp1252"], preemptive_behaviour=False):
                return "cp1252"
    return "utf_8"
