"""`--generator local` on x86 without a GPU: OpenVINO's batching pipeline, behind the client for servers."""

import threading
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any

from quorum.models.local import model_file
from quorum.models.local.processor import cpu_has_vnni
from quorum.models.managed_engine import ManagedEngine, with_length_limit
from quorum.models.memory import GIB
from quorum.models.openai_engine import TIMEOUT_S
from quorum.models.openvino.server import OpenVinoServer
from quorum.models.protocols import ReplyScore
from quorum.models.remote.connection import Connection
from quorum.models.remote.errors import translated_errors
from quorum.models.remote.event_loop import run_all
from quorum.models.remote.model_server import ModelServer
from quorum.terminal import say

MEMORY_BYTES = 5 * GIB  # the packed weights and a full cache; the system can reclaim the mapped file
CONTEXT = 32_768  # tokens of all running samples
NUM_CONNECTIONS = 16  # a larger batch writes hardly more tokens a second
NUM_CHEAP = 8
FORWARDED_SAMPLING = {"temperature": 0.8, "top_k": 40, "top_p": 0.95, "min_p": 0.05}  # as on llama.cpp
_starting = threading.Lock()


class OpenVinoEngine(ManagedEngine):
    """Samples from `local` with 8-bit weights. All engines of a process share one copy of it.

    Args:
        chat: whether prompts go through the chat template; None uses it.

    Raises:
        QuorumError: the network or the disk space for its set-up is missing.
    """

    is_slow = True
    num_cheap = NUM_CHEAP

    def __init__(self, *, chat: bool | None = None) -> None:
        with _starting:
            server = _local_server()
        super().__init__(server, server.chat_template, chat=chat, is_local=True, concurrency=NUM_CONNECTIONS)
        self._connection = Connection(server.url, api_key=server.api_key, timeout_s=TIMEOUT_S)

    async def _forward_to(
        self, server: ModelServer, body: Mapping[str, Any], on_event: Callable[[dict[str, Any]], None]
    ) -> None:
        await self._process.restarted()
        await server.forward(FORWARDED_SAMPLING | with_length_limit(body), on_event)

    def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        """See `ReplyScorer`. A verdict joins the batch of the running samples."""
        self._process.start()
        return run_all(self._verdict({"message": message, "reply": reply, "labels": list(labels)}) for reply in replies)

    async def _verdict(self, body: Mapping[str, Any]) -> ReplyScore:
        url = self._connection.url
        with translated_errors(url):
            found = await self._connection.json(f"{url}/verdict", body, max_retries=1)
        return None if found["logprobs"] is None else tuple(found["logprobs"]), found["num_tokens"]


def form() -> model_file.Form:
    """The form for this processor."""
    return model_file.OPENVINO_VNNI if cpu_has_vnni() else model_file.OPENVINO


def prepare(wanted: model_file.Form | None = None) -> Path:
    """Download and convert the model unless it is there, and return its folder."""
    return model_file.model_file(wanted or form(), _convert)


def _convert(folder: Path, path: Path) -> None:
    from quorum.models.openvino.convert import write_openvino

    write_openvino(folder, path, adapter=model_file.ADAPTER, for_vnni=path == model_file.OPENVINO_VNNI.path)


@cache
def _local_server() -> OpenVinoServer:
    server = OpenVinoServer(prepare(), name=model_file.NAME, context=CONTEXT)
    say(f"{model_file.NAME} runs on the CPU, on OpenVINO with 8-bit weights.")
    return server
