"""Time the engine's steps by the number of samples and their length, on idle cores.

python -m lab.studies.batched.steps
"""

import asyncio
import time

import numpy as np

from quorum.models.openvino.batching import Batch
from quorum.models.openvino.vocabulary import Vocabulary
from quorum.models.openvino_engine import CONTEXT, prepare

SIZES = (1, 2, 3, 4, 6, 8, 16)
LENGTHS = (150, 700)  # tokens that each sample attends to
NUM_STEPS = 12


async def step_seconds(batch: Batch, prompt: list[int], size: int) -> float:
    """The median time between two tokens of a sample, while `size` samples run."""

    async def times(seed: int) -> list[float]:
        sample = batch.sample(prompt, max_new_tokens=NUM_STEPS, ignore_eos=True, rng_seed=seed, **SAMPLING)
        return [time.perf_counter() async for _ in sample]

    first, *_ = await asyncio.gather(*map(times, range(size)))
    return float(np.median(np.diff(first)))


SAMPLING = {"do_sample": True, "temperature": 0.7, "top_k": 40}


async def print_times(batch: Batch) -> None:
    await step_seconds(batch, list(range(max(LENGTHS))), max(SIZES))  # the first steps pack the weights
    for length in LENGTHS:
        prompt = np.random.default_rng(length).integers(1000, 20_000, length).tolist()
        start = time.perf_counter()
        await batch.read(prompt)
        print(f"{length} tokens, read at {length / (time.perf_counter() - start):.0f} a second; ms a step:")
        print({size: round(1000 * await step_seconds(batch, prompt, size)) for size in SIZES})


async def main() -> None:
    folder = prepare()
    batch = Batch(folder, context=CONTEXT, num_threads=None, eos=Vocabulary(folder).eos)
    async with asyncio.TaskGroup() as tasks:
        running = tasks.create_task(batch.run())
        await print_times(batch)
        running.cancel()


if __name__ == "__main__":
    asyncio.run(main())
