"""Whether the model server behind the generator can be reached."""

import asyncio
import math
import time
from contextlib import suppress

from starlette.exceptions import HTTPException

from quorum.errors import QuorumError
from quorum.server.worker.process import WorkerProcess, next_event

FRESH_S = 1.0  # anybody may ask, so the model server is asked at most this often
WAIT_S = 0.5  # most probes give up after a second
CHECK_S = 10.0


class ModelServerHealth:
    """Asks the model server when somebody wants to know."""

    def __init__(self) -> None:
        self._is_up = True
        self._checked_s = -math.inf
        self._checking: asyncio.Task[None] | None = None

    async def is_up(self, worker: WorkerProcess) -> bool:
        """The result of a new check, or that of the last one if the new one is slow."""
        if worker.has_model_server and self._checking is None and time.monotonic() - self._checked_s > FRESH_S:
            self._checking = asyncio.create_task(self._check(worker))
        if self._checking is not None:
            await asyncio.wait([self._checking], timeout=WAIT_S)
        return self._is_up

    async def _check(self, worker: WorkerProcess) -> None:
        try:
            with suppress(HTTPException, QuorumError), worker.job("health", {}) as events:
                if (event := await next_event(events, time.monotonic() + CHECK_S)) is not None:
                    self._is_up = event[1]["is_up"]
        finally:
            self._checking, self._checked_s = None, time.monotonic()
