"""Callers take turns at a semaphore."""

import asyncio

import pytest

from quorum.programs.fair_semaphore import FairSemaphore


@pytest.mark.parametrize("size", [1, 2])
def test_a_new_caller_gets_the_next_free_place(size):
    semaphore, order = FairSemaphore(size), []

    async def work(caller):
        async with semaphore.place(caller):
            order.append(caller)
            await asyncio.sleep(0)

    async def all_work():
        tasks = [asyncio.create_task(work(caller)) for caller in "aaaaaacb"]
        await asyncio.sleep(0)
        tasks[6].cancel()
        await asyncio.wait(tasks)

    asyncio.run(all_work())
    assert (order.index("b"), len(order)) == (size, 7)
