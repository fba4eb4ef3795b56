"""GGUF files, and `local` on a GPU or on ARM: llama.cpp, behind the client for servers. Needs the `local` extra."""

import json
import sys
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

from quorum.errors import InputError
from quorum.models.llama_cpp.cache_size import NUM_SLOTS, CacheSize
from quorum.models.llama_cpp.client import CHARACTERS_PER_TOKEN, LlamaClient, turns_of
from quorum.models.llama_cpp.devices import Placement, device_note, find_gpu, place
from quorum.models.llama_cpp.gguf_file import GgufFile, read_gguf
from quorum.models.llama_cpp.hub import gguf_model
from quorum.models.llama_cpp.server import LlamaServer
from quorum.models.llama_cpp.slot_pool import transcript
from quorum.models.local import model_file
from quorum.models.managed_engine import ManagedDraw, ManagedEngine, with_length_limit
from quorum.models.protocols import Completion, ErrorReply, ReplyScore, Request, SamplingParams
from quorum.models.remote.dialects import Dialect
from quorum.models.remote.draw import Shared
from quorum.models.remote.event_loop import run
from quorum.models.remote.model_server import ModelServer
from quorum.models.remote.replies import Reply
from quorum.models.remote.sample_tasks import Draw
from quorum.terminal import say

CONTEXTS = (32_768, 16_384, 8_192)  # tokens of all running samples; the first that fits into memory
LOCAL_CACHE = CacheSize(per_token=36 * 2 * 512 * 2)  # the keys and values of its layers, in fp16
TEMPLATE_TOKENS = 300  # the chat template adds at most so many
OWN_FIELDS = frozenset(("id_slot", "lora"))
OWN_FIELDS_REFUSED = "the local model sets `id_slot` and `lora` itself. Remove them."
VERDICTS = 0  # the position of the adapter
_starting = threading.Lock()


class LlamaEngine(ManagedEngine):
    """Samples from a model on llama.cpp. All engines of a process share one copy of each model.

    Args:
        gguf: a GGUF file, or `OWNER/NAME-GGUF:QUANT`; None for `local`.
        chat: whether prompts go through the chat template; None if there is one.

    Attributes:
        keeps_cache: give each sample a slot of its own choice, and with `local`, keep its cache for `reply_logprobs`.
            Samples then cannot share a request, because llama.cpp clears the slots of a request's further choices.

    Raises:
        InputError: there is no such model, or its file is damaged.
        QuorumError: the network, the disk space or the memory for it is missing.
    """

    scores_alone = True

    def __init__(self, gguf: str | None = None, *, chat: bool | None = None) -> None:
        server = self._server = _server_of(gguf)
        super().__init__(server, server.model.chat_template, chat=chat, is_local=gguf is None, concurrency=NUM_SLOTS)
        self._client = LlamaClient(server, adapter=VERDICTS if self._is_local else None)
        self.keeps_cache = False

    @property
    def is_slow(self) -> bool:
        return not self._server.is_on_gpu

    @property
    def calls_tools(self) -> bool:
        """llama.cpp cannot parse the calls of the local model, although its template takes tools."""
        return not self._is_local and "tools" in self._server.model.chat_template

    def keep_caches(self) -> None:
        self.keeps_cache = True

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        self._server.start()
        if self.keeps_cache and self._is_chat and len(requests) == 1:
            run(self._client.prefill(requests[0], params))
        return super().sample(requests, params)

    def draw(self, request: Request, sample: int, params: SamplingParams) -> Draw:
        if OWN_FIELDS & params.extra_body.keys():
            raise InputError(OWN_FIELDS_REFUSED)
        keeper = self._client if self.keeps_cache else None
        return _BudgetedDraw(self._shared, request, sample, params, engine=self, llama=self._server, keeper=keeper)

    async def _forward_to(
        self, server: ModelServer, body: Mapping[str, Any], on_event: Callable[[dict[str, Any]], None]
    ) -> None:
        """Like a sample, it takes a connection, then room, then a slot. Any other order could deadlock."""
        if OWN_FIELDS & body.keys():
            raise ErrorReply(400, OWN_FIELDS_REFUSED)
        await self._server.restarted()
        body = with_length_limit(body)
        text = transcript(message.get("content") for message in body["messages"])
        takes_more_slots = (body.get("n") or 1) > 1  # which llama.cpp chooses, so it runs alone
        room = sys.maxsize if takes_more_slots else _room(self._server, json.dumps(body), body["max_tokens"])
        async with self._server.budget.reserved(room), self._server.slots.taken(text) as slot:
            own = {"id_slot": slot.number} if self.keeps_cache else {}
            await server.forward({**body, **own}, on_event)

    def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        """See `ReplyScorer`."""
        self._server.start()
        return run(self._client.reply_logprobs(message, replies, labels))


class _BudgetedDraw(ManagedDraw):
    """A sample that starts once the cache has room for its whole length. A `keeper` saves it for its verdict."""

    def __init__(
        self,
        shared: Shared,
        request: Request,
        sample: int,
        params: SamplingParams,
        *,
        engine: LlamaEngine,
        llama: LlamaServer,
        keeper: LlamaClient | None,
    ) -> None:
        super().__init__(shared, request, sample, params, engine=engine, process=llama)
        self._llama, self._keeper = llama, keeper

    async def _send_limited(self, server: ModelServer) -> tuple[Reply, Dialect]:
        llama, request, params, turns = self._llama, self._request, self._params, turns_of(self._request)
        prompt = request.prompt if request.is_raw else json.dumps(request.api_messages or request.chat_messages)
        async with llama.budget.reserved(_room(llama, prompt, params.max_tokens or sys.maxsize)):
            if self._keeper is None:
                return await super()._send_limited(server)
            async with llama.slots.taken(transcript(turns)) as slot:
                self._params = replace(params, extra_body={**params.extra_body, "n": 1, "id_slot": slot.number})
                reply, dialect = await super()._send_limited(server)
                slot.text = transcript([*turns, reply.text])
                if llama.adapters and len(turns) == 1 and not request.is_raw:  # a verdict reads no other turns
                    await self._keeper.keep(slot)
                return reply, dialect


def _room(server: LlamaServer, prompt: str, max_tokens: int) -> int:
    """llama.cpp ends a text at the length that the model was trained on."""
    return min(TEMPLATE_TOKENS + len(prompt) // CHARACTERS_PER_TOKEN + max_tokens, server.model.context)


def prepare(gguf: str | None = None) -> Path:
    """Download a model unless it is there, check that it can run, and return its file; see `LlamaEngine`."""
    model = _model(gguf)
    _placement(model)
    return model.path


def running_server(gguf: str | None = None) -> LlamaServer:
    """This process's server of a model; see `LlamaEngine`."""
    server = _server_of(gguf)
    server.start()
    return server


def _server_of(gguf: str | None) -> LlamaServer:
    with _starting:
        return _local_server() if gguf is None else _file_server(gguf_model(gguf).path.absolute())


@cache
def _local_server() -> LlamaServer:
    return _new_server(_model(None), name=model_file.NAME, adapters=[model_file.ADAPTER], reasons=False)


@cache
def _file_server(path: Path) -> LlamaServer:
    model = read_gguf(path)
    return _new_server(model, name=model.name, adapters=[], reasons=True)


def _new_server(model: GgufFile, *, name: str, adapters: Sequence[Path], reasons: bool) -> LlamaServer:
    placement = _placement(model)
    server = LlamaServer(model.path, context=placement.context, adapters=adapters, reasons=reasons)
    server.is_on_gpu = placement.device == "GPU"
    say(device_note(name, placement))
    return server


def _model(gguf: str | None) -> GgufFile:
    if gguf is not None:
        return gguf_model(gguf)

    def check_memory(num_bytes: int) -> None:
        place(model_file.NAME, num_bytes, cache=LOCAL_CACHE, contexts=CONTEXTS)

    find_gpu()  # fails if llama.cpp cannot run here
    return read_gguf(model_file.model_file(model_file.GGUF, _convert, check_memory))


def _convert(folder: Path, path: Path) -> None:
    from quorum.models.llama_cpp.convert import write_gguf

    write_gguf(folder, path)


def _placement(model: GgufFile) -> Placement:
    contexts = [min(context, NUM_SLOTS * model.context) for context in CONTEXTS]
    return place(model.name, model.num_bytes, cache=model.cache, contexts=contexts)
