"""Load balancing over several servers, and their failures."""

import asyncio
import inspect
import math
import time
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from quorum.errors import InputError, Unavailable
from quorum.models.caller import Caller, as_caller
from quorum.models.remote import pool as server_pool
from quorum.models.remote.connection import pause_s
from quorum.models.remote.event_loop import run
from quorum.models.remote.pool import ServerPool
from quorum.models.slots import Slots


class Server:
    """A server that runs one step per request and then answers.

    Args:
        url: also its name.
        steps: functions for the next requests; they may raise.
    """

    num_connections = 2
    heard_s = -math.inf

    def __init__(self, url: str, *steps: Callable[[], Any]) -> None:
        self.url = url
        self.steps = list(steps)
        self.num_asked = 0

    async def identify(self) -> None:
        pass

    async def answer(self) -> str:
        self.num_asked += 1
        if self.steps and inspect.isawaitable(outcome := self.steps.pop(0)()):
            await outcome
        return self.url


def fail() -> None:
    raise Unavailable("not now")


@pytest.fixture(autouse=True)
def pauses_s(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """The pauses that the pool requested; none takes any time."""
    made: list[float] = []
    monkeypatch.setattr(server_pool, "pause_s", lambda num_failed: made.append(pause_s(num_failed)) or 0.0)
    return made


def joined(*servers: Any, max_retries: int = 5) -> ServerPool:
    return ServerPool(servers, max_retries=max_retries)


def fail_once(servers: ServerPool, number: int) -> None:
    """Mark a server as failed, as another request would."""
    servers._members[number].failed_s = time.monotonic()


def answering(asked: ServerPool) -> str:
    """The server that answers a request."""
    return run(asked.request(Server.answer))


def test_a_temporary_failure_next_to_a_dead_server_costs_one_request() -> None:
    dead, alive = Server("dead", *[fail] * 100), Server("alive", lambda: None, fail)
    servers = joined(dead, alive)
    assert [answering(servers) for _ in range(20)] == ["alive"] * 20
    assert alive.num_asked == 21
    assert dead.num_asked <= 3


def test_a_request_tries_every_server_before_repeating_one() -> None:
    servers = [Server(url, *[fail] * 2) for url in "abc"]
    assert answering(joined(*servers, max_retries=6)) == "a"
    assert sorted(server.num_asked for server in servers) == [2, 2, 3]


def test_if_all_servers_are_avoided_the_first_to_recover_is_used() -> None:
    servers = joined(Server("last"), Server("first"))
    fail_once(servers, 1)
    fail_once(servers, 0)
    assert answering(servers) == "first"


def test_a_server_that_answers_is_used_again() -> None:
    """Even if it failed another request in the meantime."""
    down, busy = Server("down", *[fail] * 100), Server("busy", lambda: fail_once(servers, 1))
    servers = joined(down, busy)
    assert [answering(servers) for _ in range(4)] == ["busy"] * 4
    assert down.num_asked == 1


def test_pauses_grow_while_all_servers_fail(pauses_s: list[float]) -> None:
    servers = joined(Server("a", *[fail] * 9), Server("b", *[fail] * 9), max_retries=6)
    with pytest.raises(Unavailable, match="not now"):
        answering(servers)
    assert pauses_s == [1.0, 2.0, 4.0, 8.0, 8.0]


def test_no_pause_if_the_server_answers_others(pauses_s: list[float]) -> None:
    """llama.cpp fails on some texts, whatever else it does."""

    async def answer_another() -> None:
        assert await servers.request(Server.answer) == "a"
        fail()

    servers = joined(Server("a", answer_another, lambda: None, answer_another))
    assert answering(servers) == "a"
    assert pauses_s == []


def test_a_failed_server_is_used_again_after_a_while(monkeypatch: pytest.MonkeyPatch) -> None:
    servers = joined(Server("a", fail), Server("b"))
    assert [answering(servers) for _ in range(3)] == ["b"] * 3
    later = time.monotonic() + server_pool.AVOIDED_S + 1
    monkeypatch.setattr(server_pool, "time", SimpleNamespace(monotonic=lambda: later))
    assert answering(servers) == "a"


def test_repeated_urls_are_rejected() -> None:
    with pytest.raises(InputError, match="the URLs must differ; got a, a"):
        joined(Server("a"), Server("a"))


async def order_of_answers(callers: dict[str, Slots | None]) -> str:
    """Each caller sends four requests to a server with two connections, one caller after the other."""
    servers, order = joined(Server("a")), []

    async def ask(name: str) -> None:
        async def send(_: Any) -> None:
            order.append(name)
            await asyncio.sleep(0.001 * len(order))

        with as_caller(callers[name]):
            await servers.request(send)

    await asyncio.gather(*(ask(name) for name in callers for _ in range(4)))
    return "".join(order)


def test_the_next_free_connection_goes_to_the_caller_with_the_fewest() -> None:
    assert run(order_of_answers({"a": Caller(), "b": Caller()})).startswith("aab")


def test_the_requests_of_one_caller_keep_their_order() -> None:
    assert run(order_of_answers({"a": None, "b": None})) == "aaaabbbb"


def test_a_cancelled_request_frees_its_connection_and_its_place() -> None:
    async def cancel_four() -> str:
        servers = joined(Server("a", *[asyncio.Event().wait] * 2))
        tasks = [asyncio.create_task(servers.request(Server.answer)) for _ in range(4)]
        await asyncio.sleep(0)
        for task in tasks:
            task.cancel()
        await servers.request(Server.answer)
        return servers.servers[0].num_asked

    assert run(cancel_four()) == 3
