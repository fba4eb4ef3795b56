"""A request that is sent again with the same `Idempotency-Key` gets the first response."""

import asyncio
import hashlib
import re
import time
from collections import OrderedDict
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from starlette.exceptions import HTTPException
from starlette.responses import Response

MAX_KEPT, KEPT_S = 512, 600.0  # responses to requests with an `Idempotency-Key`, and how long they are kept
MAX_KEPT_BYTES, MAX_RESPONSE = 8 * 2**20, 256 * 1024  # of all of them, and of one; larger ones are not kept
_IDEMPOTENCY_KEY = re.compile(r"[!-~]{1,128}")


@dataclass
class _Kept:
    body_hash: bytes
    since: float
    response: Response | None = None  # None while the first request is running

    @property
    def num_bytes(self) -> int:
        return 0 if self.response is None else len(self.response.body)


class Idempotency:
    """The latest responses to requests with an `Idempotency-Key`.

    A request that is retried, for example after a lost connection, gets the first response.
    """

    def __init__(self) -> None:
        self._kept: OrderedDict[tuple[str, str, str], _Kept] = OrderedDict()
        self.num_bytes = 0

    async def once(
        self, scope: tuple[str, str], key: str, body: bytes, respond: Callable[[], Awaitable[Response]]
    ) -> Response:
        """Respond once per key, and replay that response while it is kept. Errors and streams are not kept.

        Args:
            scope: the API key's name and the path; idempotency keys are only compared within it.
            key: the header's value.
            body: the request's body, which must be the same in each retry.
            respond: does the work.

        Raises:
            HTTPException: 422 the key is malformed or was used with another body, 409 the first request is running.
        """
        if not _IDEMPOTENCY_KEY.fullmatch(key):
            raise HTTPException(422, "`Idempotency-Key` must be 1 to 128 visible ASCII characters.")
        name, body_hash = (*scope, key), hashlib.sha256(body).digest()
        self._forget_old()
        if name in self._kept:
            return _replay(self._kept[name], body_hash)
        kept = self._kept[name] = _Kept(body_hash, time.monotonic())
        try:
            response = await respond()
        except Exception, asyncio.CancelledError:
            self._kept.pop(name, None)
            raise
        if type(response) is not Response or response.status_code != 200 or len(response.body) > MAX_RESPONSE:
            self._kept.pop(name, None)
        elif name in self._kept:
            kept.response = response
            self.num_bytes += kept.num_bytes
        return response

    def _forget_old(self) -> None:
        too_old = time.monotonic() - KEPT_S
        while self._kept and (
            len(self._kept) > MAX_KEPT
            or self.num_bytes > MAX_KEPT_BYTES
            or next(iter(self._kept.values())).since < too_old
        ):
            self.num_bytes -= self._kept.popitem(last=False)[1].num_bytes


def _replay(kept: _Kept, body_hash: bytes) -> Response:
    if kept.body_hash != body_hash:
        raise HTTPException(422, "This `Idempotency-Key` was already used with a different request body.")
    if kept.response is None:
        raise HTTPException(409, "The first request with this `Idempotency-Key` is still running.")
    first = kept.response
    return Response(first.body, 200, {"idempotent-replayed": "true"}, first.media_type)
