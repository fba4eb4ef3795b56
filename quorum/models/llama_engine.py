"""`--generator local`: a small open model on llama.cpp, behind the client for servers. Needs the `local` extra."""

import asyncio
import json
import shutil
import sys
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, cached_property
from pathlib import Path
from typing import Any

import xllamacpp

from quorum.errors import InputError, QuorumError
from quorum.installation import pip_command
from quorum.models.llama_cpp.client import CHARACTERS_PER_TOKEN, LlamaClient, lora_field, turns_of
from quorum.models.llama_cpp.model_file import ADAPTER, NAME, PROGRAM_ADAPTER, model_file
from quorum.models.llama_cpp.processor import check_processor, speed_advice
from quorum.models.llama_cpp.server import NUM_SLOTS, LlamaServer
from quorum.models.llama_cpp.slot_pool import transcript
from quorum.models.memory import GIB, available_bytes
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.protocols import Completion, ErrorReply, ReplyScore, Request, Sampler, SamplingParams
from quorum.models.remote.dialects import Dialect
from quorum.models.remote.draw import ServerDraw, Shared
from quorum.models.remote.event_loop import run
from quorum.models.remote.model_server import ModelServer
from quorum.models.remote.replies import Reply
from quorum.models.remote.sample_tasks import Draw
from quorum.terminal import said_if_slow, say

CONTEXTS = (32_768, 16_384, 8_192)  # tokens of all running samples; the first that fits into memory
BYTES_PER_TOKEN = 36 * 2 * 512 * 2  # the keys and values of SmolLM3-3B's layers, in fp16
BUFFER_BYTES = GIB // 2
TEMPLATE_TOKENS = 300  # the chat template adds at most so many
FORWARDED_TOKENS = 4096  # the length limit of a request that passes through without one
OWN_FIELDS = frozenset(("id_slot", "lora"))
OWN_FIELDS_REFUSED = "the local model sets `id_slot` and `lora` itself. Remove them."
CUDA_INDEX = "https://xorbitsai.github.io/xllamacpp/whl/cu128"
REQUIREMENT = "xllamacpp>=2026.10.11549,<2026.11"  # as in pyproject.toml
VERDICTS, PROGRAMS = range(2)  # the positions of the adapters
_starting = threading.Lock()


class LlamaEngine(OpenAIEngine):
    """Samples from the local model. All engines of a process share one copy of it.

    Attributes:
        keeps_cache: keep the cache of each finished sample for `reply_logprobs`. Samples then cannot share a request,
            because llama.cpp clears the slots of a request's further choices.

    Raises:
        QuorumError: the network, the disk space or the memory for it is missing.
    """

    reasons = False  # unless a request asks for it
    calls_tools = False  # llama.cpp cannot parse the calls of this chat template
    _adapter: int | None = None

    def __init__(self, *, chat: bool | None = None) -> None:
        server = running_server()
        super().__init__(server.url, api_key=server.api_key, chat=chat is not False, concurrency=NUM_SLOTS)
        self._client, self._is_chat = LlamaClient(server, adapter=VERDICTS), chat is not False
        self.keeps_cache = False

    @property
    def name(self) -> str:
        return NAME

    @cached_property
    def program_writer(self) -> Sampler | None:
        """See `capabilities.program_writer`."""
        return _ProgramWriter() if len(_server().adapters) > PROGRAMS else None

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        running_server()
        if self.keeps_cache and self._is_chat and len(requests) == 1:
            run(self._client.prefill(requests[0], params, adapter=self._adapter))
        return super().sample(requests, params)

    def is_up(self) -> bool:
        running_server()
        return super().is_up()

    def draw(self, request: Request, sample: int, params: SamplingParams) -> Draw:
        if OWN_FIELDS & params.extra_body.keys():
            raise InputError(OWN_FIELDS_REFUSED)
        keeper = self._client if self.keeps_cache else None
        return _BudgetedDraw(self._shared, request, sample, params, keeper=keeper, adapter=self._adapter)

    async def _forward_to(
        self, server: ModelServer, body: Mapping[str, Any], on_event: Callable[[dict[str, Any]], None]
    ) -> None:
        """Like a sample, it takes a connection, then room, then a slot. Any other order could deadlock."""
        if OWN_FIELDS & body.keys():
            raise ErrorReply(400, OWN_FIELDS_REFUSED)
        await _restarted()
        limit = body.get("max_completion_tokens") or body.get("max_tokens") or FORWARDED_TOKENS
        text = transcript(message.get("content") for message in body["messages"])
        takes_more_slots = (body.get("n") or 1) > 1  # which llama.cpp chooses, so it runs alone
        room = sys.maxsize if takes_more_slots else _room(json.dumps(body), limit)
        async with _server().budget.reserved(room), _server().slots.taken(text) as slot:
            own = {"id_slot": slot.number} if self.keeps_cache else {}
            await server.forward({**body, **own, "max_tokens": limit, "max_completion_tokens": limit}, on_event)

    def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        """See `ReplyScorer`."""
        running_server()
        return run(self._client.reply_logprobs(message, replies, labels))


class _ProgramWriter(LlamaEngine):
    """The local model with the adapter that writes short programs. It was trained without the chat template."""

    _adapter = PROGRAMS

    def __init__(self) -> None:
        super().__init__()
        self.keeps_cache = True

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        return super().sample([replace(request, is_raw=True) for request in requests], params)


class _BudgetedDraw(ServerDraw):
    """A sample that starts once the cache has room for its whole length. A `keeper` saves it for its verdict."""

    def __init__(
        self,
        shared: Shared,
        request: Request,
        sample: int,
        params: SamplingParams,
        *,
        keeper: LlamaClient | None,
        adapter: int | None,
    ) -> None:
        super().__init__(shared, request, sample, params)
        self._keeper, self._adapter = keeper, adapter

    async def _send(self, server: ModelServer) -> tuple[Reply, Dialect]:
        await _restarted()
        request, params, turns = self._request, self._params, turns_of(self._request)
        prompt = request.prompt if request.is_raw else json.dumps(request.api_messages or request.chat_messages)
        room = _room(prompt, await server.token_limit(params) or sys.maxsize)
        async with _server().budget.reserved(room, self._adapter):
            if self._keeper is None:
                return await super()._send(server)
            async with _server().slots_for(self._adapter).taken(transcript(turns)) as slot:
                own = {"n": 1, "id_slot": slot.number, **lora_field(self._adapter)}
                self._params = replace(params, extra_body={**params.extra_body, **own})
                reply, dialect = await super()._send(server)
                slot.text = transcript([*turns, reply.text])
                if len(turns) == 1 and not request.is_raw:  # a verdict reads no other turns
                    await self._keeper.keep(slot)
                return reply, dialect


async def _restarted() -> None:
    """Wait for the server, if it has crashed since the request was made."""
    if not _server().is_running or _starting.locked():
        await asyncio.to_thread(running_server)


def _room(prompt: str, max_tokens: int) -> int:
    return TEMPLATE_TOKENS + len(prompt) // CHARACTERS_PER_TOKEN + max_tokens


def prepare() -> Path:
    """Download the model unless it is there, and return its file; see `LlamaEngine`."""
    check_processor()
    return model_file(check_memory=_context_for)


def has_gpu() -> bool:
    """Whether llama.cpp finds a GPU: Metal on a Mac, or one that the installed build of xllamacpp supports."""
    check_processor()
    return any("GPU" in device["type"].name for device in xllamacpp.get_device_info())


def device_note() -> str:
    """Where the model runs, and how to use an NVIDIA GPU that llama.cpp does not find."""
    if has_gpu():
        return f"{NAME} runs on the GPU."
    fix = f" To use your NVIDIA GPU, run: {pip_command()} --force-reinstall --index-url {CUDA_INDEX} '{REQUIREMENT}'"
    return f"{NAME} runs on the CPU.{fix if shutil.which('nvidia-smi') else speed_advice()}"


def running_server() -> LlamaServer:
    """The server of this process, which is started again if it has crashed."""
    with _starting:
        server = _server()
        if not server.is_running:
            with said_if_slow(lambda: f"loading {NAME}"):
                server.start()
        return server


@cache
def _server() -> LlamaServer:
    path = prepare()
    say(device_note())
    adapters = [ADAPTER, PROGRAM_ADAPTER] if Path(PROGRAM_ADAPTER).exists() else [ADAPTER]
    return LlamaServer(path, context=_context_for(path.stat().st_size), adapters=adapters)


def _context_for(model_bytes: int) -> int:
    available = available_bytes()
    for context in CONTEXTS:
        if (needed := model_bytes + context * BYTES_PER_TOKEN + BUFFER_BYTES) <= available:
            return context
    raise QuorumError(
        f"{NAME} needs {needed / GIB:.1f} GiB of memory, and {available / GIB:.1f} GiB are free. Close other programs, "
        "or name a model on a server: --generator URL#MODEL."
    )
