"""The requests to llama.cpp that OpenAI's API does not have. They run in the event loop."""

import asyncio
import contextlib
import math
import secrets
from collections.abc import Mapping, Sequence
from typing import Any

from quorum.errors import QuorumError
from quorum.models.llama_cpp.cache_size import NUM_SLOTS
from quorum.models.llama_cpp.server import LlamaServer
from quorum.models.llama_cpp.slot_pool import Slot, transcript
from quorum.models.openai_engine import TIMEOUT_S
from quorum.models.protocols import ReplyScore, Request, SamplingParams
from quorum.models.remote.connection import Connection
from quorum.models.remote.errors import RequestRejected, translated_errors

CHARACTERS_PER_TOKEN = 2  # a low estimate, so that a prompt fits into the room that it reserves
LABEL_BIAS = 100.0  # added to the logits of all labels, which lifts them above other tokens and keeps their ratio
MIN_PROB = 1e-30
COPY_S = 5.0  # a copy takes milliseconds, unless another request has taken the slot


def turns_of(request: Request) -> list[object]:
    messages = request.api_messages or request.chat_messages
    return [request.prompt] if request.is_raw else [message.get("content") for message in messages]


class LlamaClient:
    """Reads from the caches of a server's slots.

    Args:
        adapter: the position of the server's activated LoRA that scores replies; None for the unchanged model.
    """

    def __init__(self, server: LlamaServer, adapter: int | None = None) -> None:
        self._server = server
        self._lora = {} if adapter is None else {"lora": [{"id": adapter, "scale": 1.0}]}
        self._connection = Connection(server.url.removesuffix("/v1"), api_key=server.api_key, timeout_s=TIMEOUT_S)

    async def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        """See `ReplyScorer`.

        llama.cpp applies an adapter to a whole batch. So a reply would wait for as long as new samples keep coming,
        and two replies in one batch could turn the adapter on at the wrong token. They run alone, one at a time.
        """
        prompt = await self._prompt({"messages": [{"role": "user", "content": message}]})
        async with self._server.budget.alone():
            scores = []
            for reply in replies:
                async with self._server.slots.taken(transcript([message, reply])) as slot:
                    await self._recall(slot, message, reply)
                    scores.append(await self._label_logprobs(prompt + reply, labels, slot))
            return scores

    async def keep(self, slot: Slot) -> None:
        """Save a finished sample for its verdict. If that fails, the verdict reads the sample again."""
        path, is_kept = self._server.folder / secrets.token_hex(8), False
        try:
            with contextlib.suppress(QuorumError, OSError):
                await self.save(slot.number, path.name)
                self._server.saved.add(path, slot.text)
                is_kept = True
        finally:
            if not is_kept:
                path.unlink(missing_ok=True)

    async def _recall(self, slot: Slot, message: str, reply: str) -> None:
        if (path := self._server.saved.take(message, reply)) is None:
            return
        try:
            with contextlib.suppress(QuorumError):
                await self.restore(slot.number, path.name)
        finally:
            path.unlink(missing_ok=True)

    async def _label_logprobs(self, prompt: str, labels: Sequence[str], slot: Slot) -> ReplyScore:
        try:
            result = await self._next_token(
                prompt,
                id_slot=slot.number,
                logit_bias=[[label, LABEL_BIAS] for label in labels],
                samplers=["top_k"],
                top_k=len(labels),
                n_probs=len(labels),
                post_sampling_probs=True,
                **self._lora,
            )
        except RequestRejected:
            return None, 0
        probs = {top["token"]: top["prob"] for top in result["completion_probabilities"][0]["top_probs"]}
        return tuple(math.log(probs.get(label) or MIN_PROB) for label in labels), result["timings"]["prompt_n"]

    async def prefill(self, request: Request, params: SamplingParams) -> None:
        """Read a prompt once, and copy it to idle slots. If that fails, each sample reads it by itself."""
        pool, path = self._server.slots, self._server.folder / secrets.token_hex(8)
        num_slots = min(len(request.seeds), request.slots.size if request.slots else NUM_SLOTS)
        if num_slots < 2 or not pool.has_free:
            return
        text = transcript(turns_of(request))
        chat = {**params.extra_body, "messages": request.api_messages or request.chat_messages}
        async with contextlib.AsyncExitStack() as held:
            held.enter_context(contextlib.suppress(QuorumError, TimeoutError))
            held.callback(path.unlink, missing_ok=True)
            prompt = request.prompt if request.is_raw else await self._prompt(chat)
            await held.enter_async_context(self._server.budget.reserved(len(prompt) // CHARACTERS_PER_TOKEN))
            first = await held.enter_async_context(pool.taken(text))
            await self._next_token(prompt, id_slot=first.number)
            async with asyncio.timeout(COPY_S):
                await self.save(first.number, path.name)
                for _ in range(num_slots - 1):
                    if pool.has_free:
                        await self.restore((await held.enter_async_context(pool.taken(text))).number, path.name)

    async def save(self, slot: int, filename: str) -> None:
        """Write a slot's cache into the server's folder."""
        saving = asyncio.ensure_future(self._send(f"/slots/{slot}?action=save", {"filename": filename}))
        try:
            await asyncio.shield(saving)
        except asyncio.CancelledError:  # llama.cpp writes the file all the same
            saving.add_done_callback(lambda _: (self._server.folder / filename).unlink(missing_ok=True))
            raise

    async def restore(self, slot: int, filename: str) -> None:
        await self._send(f"/slots/{slot}?action=restore", {"filename": filename})

    async def _prompt(self, chat: Mapping[str, Any]) -> str:
        return str((await self._send("/apply-template", chat))["prompt"])

    async def _next_token(self, prompt: str, **options: Any) -> Any:
        return await self._send("/completion", {"prompt": prompt, "n_predict": 1, **options})

    async def _send(self, path: str, body: Mapping[str, Any] | None = None) -> Any:
        with translated_errors(self._connection.url):
            return await self._connection.json(self._connection.url + path, body, max_retries=1)
