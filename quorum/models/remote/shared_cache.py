"""How many requests may run at a server whose slots share one cache.

By default, each slot of llama.cpp and of LM Studio may use the whole context. When all of them together exceed it,
every running request fails. Neither says whether its cache is shared, so only that failure shows it. Source:
`tools/server/server.cpp` and `tools/server/server-context.cpp` of ggml-org/llama.cpp.
"""

import math
import time

from quorum.terminal import say

FIRST_PATIENCE = 32  # answers without an overflow, after which twice as many requests run again


class SharedCache:
    """Halves the requests at a time when the cache overflows.

    Later samples may be shorter, so the number doubles again after many answers. Each overflow doubles that wait.

    Args:
        name: of the server, for messages.

    Attributes:
        max_open: how many requests may run now; infinity before the first overflow.
    """

    def __init__(self, name: str) -> None:
        self._name = name
        self.max_open = math.inf
        self._overflowed_s = -math.inf
        self._num_answered, self._patience = 0, FIRST_PATIENCE // 2

    def answered(self) -> None:
        """The server has answered a request."""
        self._num_answered += 1
        if self._num_answered == self._patience:
            self._num_answered, self.max_open = 0, 2 * self.max_open

    def overflowed(self, begun_s: float, *, num_open: int) -> bool:
        """A request has failed because the cache was full.

        Args:
            begun_s: when it was sent, by `time.monotonic`. Requests that ran together fail together, which counts once.
            num_open: requests that run at the server.

        Returns:
            Whether fewer requests at a time may help it. They cannot if it ran alone.
        """
        if begun_s <= self._overflowed_s:
            return True
        if num_open == 1:
            return False
        self.max_open, self._overflowed_s = num_open // 2, time.monotonic()
        self._num_answered, self._patience = 0, 2 * self._patience
        say(
            f"{self._name}: {num_open} samples do not fit into the server's context together, so they are drawn again, "
            f"{self.max_open} at a time. A longer context on the server avoids that."
        )
        return True
