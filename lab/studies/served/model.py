"""The local model, set up to record many questions at once.

A verdict would have to wait for all running samples. So a second server gives it, from a copy of the sample's cache.
"""

import threading
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from lab.studies.served.slot_files import read_cache
from quorum.errors import QuorumError
from quorum.evaluator.local import VERDICT
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL
from quorum.models.llama_cpp.client import LlamaClient
from quorum.models.llama_cpp.server import LlamaServer
from quorum.models.llama_cpp.slot_pool import transcript
from quorum.models.llama_engine import CONTEXTS, LlamaEngine, prepare, running_server
from quorum.models.local.model_file import ADAPTER
from quorum.models.openai_engine import TIMEOUT_S
from quorum.models.options import GeneratorOptions
from quorum.models.protocols import Completion, Request
from quorum.models.remote.connection import Connection
from quorum.models.remote.event_loop import run

_starting = threading.Lock()


@dataclass(frozen=True)
class Verdict:
    """What the model makes of one solution.

    Attributes:
        logit, untrained: the log-odds of "correct", with and without the adapter.
        values: what a probe reads; see `mean_values`.
    """

    logit: float
    untrained: float
    values: NDArray[np.float16]


class Reader:
    """Gives verdicts, one at a time.

    Attributes:
        last_cache: the slot file of the last verdict.
    """

    def __init__(self, server: LlamaServer) -> None:
        self._server, self._lock = server, threading.Lock()
        self.last_cache = server.folder / "cache"
        self._untrained, self._trained = LlamaClient(server), LlamaClient(server, adapter=0)
        self._connection = Connection(server.url.removesuffix("/v1"), api_key=server.api_key, timeout_s=TIMEOUT_S)

    def verdict(
        self, message: str, reply: str, labels: Sequence[str], *, writer: LlamaServer | None = None
    ) -> Verdict | None:
        """None if the reply is too long. If the `writer` has just written it, its cache is used."""
        with self._lock:
            return run(self._verdict(message, reply, labels, writer))

    async def _verdict(
        self, message: str, reply: str, labels: Sequence[str], writer: LlamaServer | None
    ) -> Verdict | None:
        written = None if writer is None else writer.saved.take(message, reply)
        if written is not None:
            self._server.saved.add(written.replace(self._server.folder / written.name), transcript([message, reply]))

        # In the other order, llama.cpp would reuse what the adapter has left in the cache.
        ((untrained, _),) = await self._untrained.reply_logprobs(message, [reply], labels)
        ((trained, _),) = await self._trained.reply_logprobs(message, [reply], labels)
        if untrained is None or trained is None:
            return None
        values = await self._mean_values(message, reply)
        return Verdict(trained[0] - trained[1], untrained[0] - untrained[1], values)

    async def _mean_values(self, message: str, reply: str) -> NDArray[np.float16]:
        """Summarize the cached values of the solution that was just read."""
        import torch

        from quorum.models.pytorch.kv_cache import mean_values

        async with self._server.slots.taken(transcript([message, reply])) as slot:
            await self._trained.save(slot.number, self.last_cache.name)
        values_LTF = torch.from_numpy(read_cache(self.last_cache).values_LTF)
        prompt = (await self._post("/apply-template", messages=[{"role": "user", "content": message}]))["prompt"]
        start, end = await self._num_tokens(prompt), await self._num_tokens(prompt + reply.removesuffix(VERDICT))
        return mean_values(list(values_LTF[:, None, start : max(end, start + 1)])).numpy()

    async def _num_tokens(self, text: str) -> int:
        return len((await self._post("/tokenize", content=text, add_special=True))["tokens"])

    async def _post(self, path: str, **body: object) -> Any:
        return await self._connection.json(self._connection.url + path, body, max_retries=1)


async def restore(server: LlamaServer, cache: Path, message: str, reply: str) -> None:
    """Load a slot file for the next verdict on this reply, which then reads only what the file lacks."""
    link = server.folder / "restored"
    link.unlink(missing_ok=True)
    link.symlink_to(cache)
    async with server.slots.taken(transcript([message, reply])) as slot:
        await LlamaClient(server).restore(slot.number, link.name)


def started_reader(model: Path, adapter: Path) -> Reader:
    server = LlamaServer(model, context=CONTEXTS[0], adapters=[adapter])
    server.start()
    return Reader(server)


@cache
def _reader() -> Reader:
    return started_reader(prepare(), ADAPTER)


@cache
def _writer() -> LlamaEngine:
    engine = LlamaEngine()
    engine.keeps_cache = True
    return engine


def write(request: Request) -> list[Completion]:
    """Sample with the settings of `make serve`."""
    with _starting:
        engine = _writer()
    completions = list(engine.sample([request], generation(LOCAL, GeneratorOptions()).params))
    for completion in completions:
        if completion.error:
            raise QuorumError(completion.error)
    return completions


def verdict(message: str, reply: str, labels: Sequence[str]) -> Verdict | None:
    """See `Reader.verdict`."""
    with _starting:
        reader = _reader()
        has_written = _writer.cache_info().currsize > 0
    return reader.verdict(message, reply, labels, writer=running_server() if has_written else None)
