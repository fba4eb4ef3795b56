"""Give each request a connection to one of a model's servers, and try again if it fails.

A server that fails is avoided for a while, or until it sends text again. Rate limits and a full cache slow the requests
down. Everything here runs in the event loop.
"""

import asyncio
import contextlib
import math
import time
from collections import Counter, deque
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Sequence
from dataclasses import dataclass
from http import HTTPStatus

from quorum.errors import InputError, Unavailable
from quorum.models.caller import CALLER, Caller
from quorum.models.remote.connection import pause_s
from quorum.models.remote.errors import RateLimited, RequestFailed, RequestRejected, is_cache_full
from quorum.models.remote.model_server import ModelServer
from quorum.models.remote.pace import Pace
from quorum.models.remote.shared_cache import SharedCache

AVOIDED_S = 30.0  # how long a failed server is avoided if another one is available
LOOK_AGAIN_S = 0.1  # while requests wait, because a rate limit eases with time


@dataclass(eq=False)
class Member:
    """A server and its load."""

    server: ModelServer
    pace: Pace
    cache: SharedCache
    num_open: int = 0
    failed_s: float = -math.inf

    @property
    def has_room(self) -> bool:
        return self.num_open + 1 <= min(self.server.num_connections, self.pace.max_open, self.cache.max_open)

    @property
    def is_avoided(self) -> bool:
        has_recovered = self.server.heard_s > self.failed_s or self.pace.answered_since(self.failed_s)
        return not has_recovered and time.monotonic() - self.failed_s < AVOIDED_S


@dataclass(eq=False)
class Waiter:
    """A request that waits for a connection, with the servers that have failed it."""

    granted: asyncio.Future[Member]
    failed: Collection[Member]


class ServerPool:
    """One or more servers of a model that act as one. If one cannot answer a request, another gets it.

    A free connection goes to the caller with the fewest open ones (see `as_caller`), and there to the oldest request.

    Args:
        servers: at least one.
        max_retries: number of retries per request after timeouts, broken connections, status 5xx and invalid replies.
            Rate limits and a cache that other requests have filled do not count, unless there are no retries.

    Raises:
        InputError: two servers have the same URL.
    """

    def __init__(self, servers: Sequence[ModelServer], *, max_retries: int) -> None:
        urls = [server.url for server in servers]
        if len(set(urls)) < len(urls):
            raise InputError(f"the URLs must differ; got {', '.join(urls)}. Name each server once.")
        self.url = ",".join(urls)
        self.servers = tuple(servers)
        self._members = [Member(server, Pace(server.url), SharedCache(server.url)) for server in servers]
        self._num_attempts = max(max_retries + 1, len(servers))
        self._waiting: dict[Caller | None, deque[Waiter]] = {}  # by caller
        self._num_open: Counter[object] = Counter()
        self._timer: asyncio.TimerHandle | None = None

    async def model(self) -> str:
        """The model's name. Raises InputError if the servers have different models."""
        names = {await server.model() for server in self.servers}
        if len(names) > 1:
            raise InputError(f"{self.url}: all servers must have the same model; got {', '.join(sorted(names))}.")
        return names.pop()

    async def check_answers(self) -> None:
        """Raise Unavailable if no server answers a short request either."""
        with contextlib.suppress(RequestRejected):
            await self.request(lambda server: server.check_answers(), num_attempts=1)

    async def request[Result](
        self,
        send: Callable[[ModelServer], Awaitable[Result]],
        *,
        num_attempts: int | None = None,
        is_urgent: bool = False,
    ) -> Result:
        """Call a function with a server until it succeeds.

        Raises:
            RequestFailed: all attempts failed, while the servers answered other requests.
            Unavailable: all attempts failed.
        """
        num_attempts = num_attempts or self._num_attempts
        failed: list[Member] = []
        first_failed_s, is_urgent = math.inf, is_urgent or num_attempts < self._num_attempts
        while True:
            async with self._connection(failed, is_urgent=is_urgent) as member:
                begun_s, is_urgent = time.monotonic(), True
                try:
                    await member.server.identify()
                    self._grant()  # the server may take more connections than we knew
                    result = await send(member.server)
                except RateLimited as error:
                    may_retry = member.pace.limited(begun_s, error.wait_s, error.reason, num_open=member.num_open)
                    if not may_retry or num_attempts == 1:
                        raise
                    continue
                except (Unavailable, RequestRejected) as error:
                    was_crowded = is_cache_full(error) and member.cache.overflowed(begun_s, num_open=member.num_open)
                    if was_crowded and num_attempts > 1:
                        continue
                    if isinstance(error, RequestRejected):
                        raise
                    failed.append(member)
                    member.failed_s = time.monotonic()
                    first_failed_s = min(first_failed_s, member.failed_s)
                    if len(failed) == num_attempts:
                        if self._answered_since(first_failed_s):
                            raise RequestFailed(str(error)) from error
                        raise
                else:
                    member.pace.answered()
                    member.cache.answered()
                    return result
            # If the servers answer others, the failure has to do with this request, and waiting does not help.
            if not self._answered_since(begun_s) and all(member.is_avoided for member in self._members):
                await asyncio.sleep(pause_s(len(failed)))

    def _answered_since(self, time_s: float) -> bool:
        return any(member.pace.answered_since(time_s) for member in self._members)

    @contextlib.asynccontextmanager
    async def _connection(self, failed: Collection[Member], *, is_urgent: bool) -> AsyncIterator[Member]:
        """Wait for a server with room. An urgent request, such as a retry, goes ahead of its caller's others."""
        caller = CALLER.get()
        waiter = Waiter(asyncio.get_running_loop().create_future(), failed)
        queue = self._waiting.setdefault(caller, deque())
        queue.insert(0 if is_urgent else len(queue), waiter)
        self._grant()
        try:
            yield await waiter.granted
        finally:
            if waiter.granted.done() and not waiter.granted.cancelled():
                waiter.granted.result().num_open -= 1
                self._num_open -= Counter([caller])
                self._grant()

    def _grant(self) -> None:
        """Hand out all free connections."""
        while self._grant_one():
            pass
        if self._waiting and all(member.pace.wait_s() > 0 for member in self._members):
            for caller in filter(None, self._waiting):
                caller.refused(HTTPStatus.TOO_MANY_REQUESTS)
        if self._waiting and self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(LOOK_AGAIN_S, self._look_again)

    def _look_again(self) -> None:
        self._timer = None
        self._grant()

    def _grant_one(self) -> bool:
        self._drop_ended()
        usable = [member for member in self._members if not member.is_avoided] or self._members
        if not any(member.has_room for member in usable):
            return False
        for caller in sorted(self._waiting, key=lambda one: self._num_open[one]):
            for waiter in self._waiting[caller]:
                if not waiter.granted.done() and (member := _choose(usable, waiter.failed)) is not None:
                    member.num_open += 1
                    self._num_open[caller] += 1
                    waiter.granted.set_result(member)
                    self._waiting[caller] = self._waiting.pop(caller)  # among equals, the others come first
                    return True
        return False

    def _drop_ended(self) -> None:
        for caller, queue in list(self._waiting.items()):
            while queue and queue[0].granted.done():
                queue.popleft()
            if not queue:
                del self._waiting[caller]


def _choose(usable: Sequence[Member], failed: Collection[Member]) -> Member | None:
    """The least loaded server with room, of those that have not failed this request if there are any.

    Of avoided servers, it is the one whose failure is longest ago.
    """
    with_room = [member for member in [one for one in usable if one not in failed] or usable if member.has_room]
    return min(with_room, key=lambda one: (one.failed_s if one.is_avoided else 0.0, one.num_open), default=None)
