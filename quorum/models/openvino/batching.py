"""OpenVINO GenAI's batching pipeline in an event loop. Its scheduler decides what runs in each step."""

import asyncio
import contextlib
import itertools
import os
from collections import deque
from collections.abc import AsyncGenerator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from weakref import WeakValueDictionary

import numpy as np
import openvino as ov
import openvino_genai as genai
from numpy.typing import NDArray

from quorum.models.local.processor import cpu_has_vnni

BLOCK_TOKENS = 32  # OpenVINO keeps and shares its cache in blocks of this size
STEP_TOKENS = 128  # a longer prompt is read in several steps, between which running samples go on
TURNS_BETWEEN_STEPS = 10  # of the event loop; a new connection takes several to reach its handler
NUM_REMEMBERED = 64  # texts that are taken to be in the cache


@dataclass
class _Request:
    handle: Any
    outputs: asyncio.Queue[Any] = field(default_factory=asyncio.Queue)  # ends with None


@dataclass
class _Prompt:
    """A prompt that samples are running on."""

    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    is_read: bool = False


class Batch:
    """Runs all requests to one model together, while `run` is running.

    Args:
        context: tokens of all running samples together. Beyond that, the scheduler lets some of them wait.
    """

    def __init__(self, folder: Path, *, context: int, num_threads: int | None, eos: int) -> None:
        if not cpu_has_vnni():  # AVX-512 would pack the weights again for steps of other sizes, in twice the memory
            os.environ.setdefault("ONEDNN_MAX_CPU_ISA", "AVX2")
        scheduler = genai.SchedulerConfig()
        scheduler.num_kv_blocks = context // BLOCK_TOKENS + 2  # and a shared block for a prompt's end
        scheduler.max_num_batched_tokens, scheduler.enable_prefix_caching = STEP_TOKENS, True
        properties: dict[str, Any] = {
            "INFERENCE_PRECISION_HINT": "f32",  # some processors would round to bf16
            "KEY_CACHE_QUANT_MODE": "BY_TOKEN",  # by channel, a text would depend on what was in the cache
            "DYNAMIC_QUANTIZATION_GROUP_SIZE": 256,  # inputs that share a scale, in the form for VNNI
            "ENABLE_CPU_PINNING": False,  # a thread could not leave a core that another program needs
        }
        if num_threads is not None:
            properties["INFERENCE_NUM_THREADS"] = num_threads
        self._pipeline = genai.ContinuousBatchingPipeline(folder, scheduler, "CPU", properties)
        self.tokenizer = self._pipeline.get_tokenizer()
        self._eos, self._numbers, self._has_work = eos, itertools.count(), asyncio.Event()
        self._requests: dict[int, _Request] = {}
        self._prompts: WeakValueDictionary[tuple[int, ...], _Prompt] = WeakValueDictionary()
        self._recent: deque[NDArray[np.int64]] = deque(maxlen=NUM_REMEMBERED)

    async def run(self) -> None:
        """Step forever. A step holds the interpreter's lock, so a thread of its own would gain nothing."""
        while True:
            await self._has_work.wait()
            for _ in range(TURNS_BETWEEN_STEPS):
                await asyncio.sleep(0)
            if not self._pipeline.has_non_finished_requests():
                self._has_work.clear()
                continue
            self._pipeline.step()
            for number, request in list(self._requests.items()):
                while request.handle.can_read():
                    for output in request.handle.read().values():
                        request.outputs.put_nowait(output)
                if request.handle.get_status() != genai.GenerationStatus.RUNNING:
                    request.outputs.put_nowait(None)
                    del self._requests[number]

    async def sample(self, prompt: Sequence[int], **settings: Any) -> AsyncGenerator[tuple[int, float]]:
        """Yield tokens with their log-probabilities. Closing the generator cancels the sample.

        Args:
            settings: of GenAI's `GenerationConfig`.
        """
        shared = self._prompts.setdefault(tuple(prompt), _Prompt())
        async with shared.lock:  # samples that start in the same step would each read the prompt
            if not shared.is_read:
                await self.read(prompt)
                shared.is_read = True
        text = list(prompt)
        try:
            async with contextlib.aclosing(self._outputs(prompt, **settings)) as outputs:
                async for output in outputs:
                    text += output.generated_ids
                    for pair in zip(output.generated_ids, output.generated_log_probs, strict=True):
                        yield pair
        finally:
            self._recent.append(np.array(text))

    async def read(self, prompt: Sequence[int]) -> None:
        """Put a prompt into the cache."""
        async for _ in self._outputs(prompt, max_new_tokens=1):
            pass

    async def likeliest(self, prompt: Sequence[int], number: int) -> dict[int, float]:
        """The log-probabilities of the most likely next tokens. GenAI returns several only as the beams of a search."""
        beams = self._outputs(prompt, num_beams=number, num_return_sequences=number, max_new_tokens=1)
        return {beam.generated_ids[0]: beam.score async for beam in beams if beam.generated_ids}

    def num_unread(self, prompt: Sequence[int]) -> int:
        """An estimate of the tokens of a prompt that are not in the cache. GenAI does not tell."""
        tokens, num_cached = np.array(prompt), 0
        for text in self._recent:
            length = min(len(text), len(tokens))
            (differences,) = np.nonzero(text[:length] != tokens[:length])
            num_cached = max(num_cached, int(differences[0]) if len(differences) else length)
        return len(tokens) - num_cached // BLOCK_TOKENS * BLOCK_TOKENS

    async def _outputs(self, prompt: Sequence[int], **settings: Any) -> AsyncGenerator[Any]:
        number = next(self._numbers)
        config = genai.GenerationConfig(eos_token_id=self._eos, **settings)
        handle = self._pipeline.add_request(number, ov.Tensor(np.array([prompt], np.int64)), config)
        request = self._requests[number] = _Request(handle)
        self._has_work.set()
        try:
            while (output := await request.outputs.get()) is not None:
                yield output
        finally:
            if self._requests.pop(number, None) is not None:
                handle.cancel()
