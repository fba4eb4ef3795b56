"""The requests to llama.cpp that OpenAI's API does not have. They run in the event loop."""

import asyncio
import contextlib
import math
import secrets
from collections.abc import Mapping, Sequence
from typing import Any

from quorum.errors import QuorumError
from quorum.models.llama_cpp.server import LlamaServer
from quorum.models.openai_engine import TIMEOUT_S
from quorum.models.protocols import ReplyScore
from quorum.models.remote.connection import Connection
from quorum.models.remote.errors import RequestRejected, translated_errors

CHARACTERS_PER_TOKEN = 2  # a low estimate, so that a prompt fits into the room that it reserves
LABEL_BIAS = 100.0  # added to the logits of all labels, which lifts them above other tokens and keeps their ratio
MIN_PROB = 1e-30
COPY_S = 5.0  # a copy takes milliseconds, unless another request has taken the slot


class LlamaClient:
    """Reads from the caches of a server's slots. llama.cpp gives a prompt the idle slot with the longest match.

    Args:
        adapter: the position of the server's activated LoRA that scores replies; None for the unchanged model.
    """

    def __init__(self, server: LlamaServer, adapter: int | None = None) -> None:
        self._server = server
        self._lora = [] if adapter is None else [{"id": adapter, "scale": 1.0}]
        self._connection = Connection(server.url.removesuffix("/v1"), api_key=server.api_key, timeout_s=TIMEOUT_S)

    async def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        """See `ReplyScorer`.

        llama.cpp applies an adapter to a whole batch. So a reply would wait for as long as new samples keep coming,
        and two replies in one batch could turn the adapter on at the wrong token. They run alone, one at a time.
        """
        prompt = await self._prompt({"messages": [{"role": "user", "content": message}]})
        async with self._server.budget.alone():
            return [await self._label_logprobs(prompt + reply, labels) for reply in replies]

    async def _label_logprobs(self, prompt: str, labels: Sequence[str]) -> ReplyScore:
        try:
            result = await self._next_token(
                prompt,
                lora=self._lora,
                logit_bias=[[label, LABEL_BIAS] for label in labels],
                samplers=["top_k"],
                top_k=len(labels),
                n_probs=len(labels),
                post_sampling_probs=True,
            )
        except RequestRejected:
            return None, 0
        probs = {top["token"]: top["prob"] for top in result["completion_probabilities"][0]["top_probs"]}
        return tuple(math.log(probs.get(label) or MIN_PROB) for label in labels), result["timings"]["prompt_n"]

    async def prefill(self, chat: Mapping[str, Any], num_slots: int) -> None:
        """Read a chat's prompt once, and copy it to idle slots. If that fails, each sample reads it by itself."""
        file = {"filename": secrets.token_hex(8)}
        try:
            with contextlib.suppress(QuorumError, TimeoutError):
                if min(num_slots, len(await self._idle_slots())) < 2:
                    return
                prompt = await self._prompt(chat)
                async with self._server.budget.reserved(len(prompt) // CHARACTERS_PER_TOKEN):
                    first = (await self._next_token(prompt))["id_slot"]
                    async with asyncio.timeout(COPY_S):
                        await self._send(f"/slots/{first}?action=save", file)
                        for slot in [slot for slot in await self._idle_slots() if slot != first][: num_slots - 1]:
                            await self._send(f"/slots/{slot}?action=restore", file)
        finally:
            (self._server.folder / file["filename"]).unlink(missing_ok=True)

    async def save(self, slot: int, filename: str) -> None:
        """Write a slot's cache into the server's folder."""
        await self._send(f"/slots/{slot}?action=save", {"filename": filename})

    async def restore(self, slot: int, filename: str) -> None:
        await self._send(f"/slots/{slot}?action=restore", {"filename": filename})

    async def _idle_slots(self) -> list[int]:
        return [slot["id"] for slot in await self._send("/slots") if not slot["is_processing"]]

    async def _prompt(self, chat: Mapping[str, Any]) -> str:
        return str((await self._send("/apply-template", chat))["prompt"])

    async def _next_token(self, prompt: str, **options: Any) -> Any:
        return await self._send("/completion", {"prompt": prompt, "n_predict": 1, **options})

    async def _send(self, path: str, body: Mapping[str, Any] | None = None) -> Any:
        with translated_errors(self._connection.url):
            return await self._connection.json(self._connection.url + path, body, max_retries=1)
