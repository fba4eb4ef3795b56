"""Time a step of eight samples in both forms of the graph, which take turns. It needs 12 GiB of memory.

python -m lab.studies.batched.forms
"""

import asyncio
from pathlib import Path

import numpy as np

from lab.studies.batched.steps import step_seconds
from quorum.models.local.model_file import OPENVINO, OPENVINO_VNNI
from quorum.models.openvino.batching import Batch
from quorum.models.openvino.vocabulary import Vocabulary
from quorum.models.openvino_engine import NUM_CHEAP, prepare

PROMPT = list(range(1000, 1300))
ROUNDS = 20


def loaded(folder: Path) -> Batch:
    return Batch(folder, context=4096, num_threads=None, eos=Vocabulary(folder).eos)


async def main() -> None:
    batches = [loaded(prepare(form)) for form in (OPENVINO, OPENVINO_VNNI)]
    async with asyncio.TaskGroup() as tasks:
        running = [tasks.create_task(batch.run()) for batch in batches]
        rounds = [[await step_seconds(batch, PROMPT, NUM_CHEAP) for batch in batches] for _ in range(ROUNDS)]
        for task in running:
            task.cancel()
    plain, vnni = 1000 * np.transpose(rounds)
    print(f"plain: {np.median(plain):.0f} ms, for VNNI: {np.median(vnni):.0f} ms")
    print(f"ratio: {np.median(plain / vnni):.2f}, at worst {min(plain / vnni):.2f}")


if __name__ == "__main__":
    asyncio.run(main())
