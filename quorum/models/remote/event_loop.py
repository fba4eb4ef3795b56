"""The event loop that talks to all model servers of a process, and the ways into it from ordinary threads."""

import asyncio
import contextlib
import os
import threading
from collections.abc import Coroutine, Iterable
from concurrent.futures import Future, wait
from typing import Any

from quorum.models.caller import CALLER
from quorum.runs.threads import LOOK_UP_S

_loops: dict[int, asyncio.AbstractEventLoop] = {}  # by process, because a fork does not copy threads
_lock = threading.Lock()


def event_loop() -> asyncio.AbstractEventLoop:
    with _lock:
        if os.getpid() not in _loops:
            loop = _loops[os.getpid()] = asyncio.new_event_loop()
            threading.Thread(target=loop.run_forever, name="model servers", daemon=True).start()
        return _loops[os.getpid()]


def submit[Result](coroutine: Coroutine[Any, Any, Result]) -> Future[Result]:
    """Start a task. Cancelling the future cancels it."""
    future = asyncio.run_coroutine_threadsafe(coroutine, event_loop())
    if (caller := CALLER.get()) is not None:
        caller.on_cancel(future.cancel)
    return future


def run[Result](coroutine: Coroutine[Any, Any, Result]) -> Result:
    """Wait for a task. An interrupt cancels it."""
    future = submit(coroutine)
    try:
        while not future.done():
            with contextlib.suppress(TimeoutError):
                future.exception(LOOK_UP_S)
        return future.result()
    finally:
        future.cancel()


def run_all[Result](coroutines: Iterable[Coroutine[Any, Any, Result]]) -> list[Result]:
    """Wait for several tasks, and return their results in order. The first error cancels the others."""
    return run(_gathered(list(coroutines)))


async def _gathered[Result](coroutines: list[Coroutine[Any, Any, Result]]) -> list[Result]:
    tasks = [asyncio.create_task(coroutine) for coroutine in coroutines]
    try:
        return await asyncio.gather(*tasks)
    finally:
        for task in tasks:
            task.cancel()


def finish_soon(coroutine: Coroutine[Any, Any, None], loop: asyncio.AbstractEventLoop) -> None:
    """Run a finalizer's task. The garbage collector may call this in any thread, so it takes no lock."""
    if _loops.get(os.getpid()) is not loop:
        coroutine.close()
        return
    future = asyncio.run_coroutine_threadsafe(coroutine, loop)
    if threading.current_thread() is threading.main_thread():  # the process may be about to exit
        wait([future], LOOK_UP_S)
