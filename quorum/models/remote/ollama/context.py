"""Ask Ollama for a context that holds whole samples. Its default ends most reasoning before the answer."""

import asyncio
import json
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from quorum.models.protocols import ErrorReply
from quorum.models.remote.connection import Connection
from quorum.models.remote.ollama.requests import CHAT
from quorum.terminal import say

DEFAULT_CONTEXT = 4096  # with less than 23 GiB of GPU memory
LONGEST_CONTEXT = 32_768  # that Quorum asks for by itself
SHORTEST_CONTEXT = 8192  # that it asks for, even if a part of the model then leaves the GPU
CHARACTERS_PER_TOKEN = 2  # a low estimate, so that the prompt fits
TEMPLATE_TOKENS = 300
_NO_MEMORY = re.compile(r"memory|alloc", re.IGNORECASE)
_OWN_CONTEXT = re.compile(r"^num_ctx\s", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class Loaded:
    """How Ollama has loaded a model."""

    context: int = DEFAULT_CONTEXT
    is_on_gpu: bool = False  # all of it


class OllamaContext:
    """The `num_ctx` of all requests to one model. It only grows, because each change loads the model again.

    Quorum changes only Ollama's default. A length from the user, the model's file or OLLAMA_CONTEXT_LENGTH stays.

    Args:
        root: Ollama's URL, without a path.
        details: its reply to `/api/show`.
    """

    def __init__(self, connection: Connection, root: str, model: str, details: Mapping[str, Any]) -> None:
        self._connection, self._root, self._model = connection, root, model
        self._num_ctx: int | None = None
        self._longest = min(_trained_context(details) or LONGEST_CONTEXT, LONGEST_CONTEXT)
        self._is_chosen = bool(_OWN_CONTEXT.search(details.get("parameters") or ""))
        self._lock = asyncio.Lock()

    async def fitted(self, request: Mapping[str, Any], *, usual_tokens: int | None = None) -> dict[str, Any]:
        """The request with `num_ctx`, if it or an earlier one needs more than the default.

        Args:
            usual_tokens: the length of a reply without a limit; None if it may fill the context.
        """
        options = request["options"]
        if "num_ctx" in options:
            self._num_ctx, self._is_chosen = options["num_ctx"], True
        async with self._lock:
            wanted = self._wanted(request, usual_tokens)
            if not self._is_chosen and wanted > (self._num_ctx or DEFAULT_CONTEXT):
                await self._grow(wanted, options)
        return {**request, "options": self._with_context(options)}

    async def length(self) -> int:
        """The tokens that the context holds now."""
        return (await self._loaded()).context

    def _with_context(self, options: Mapping[str, Any]) -> Mapping[str, Any]:
        return options if self._num_ctx is None else {"num_ctx": self._num_ctx, **options}

    def _wanted(self, request: Mapping[str, Any], usual_tokens: int | None) -> int:
        """A power of two, or the most that may be asked for."""
        limit = request["options"]["num_predict"]
        if limit < 0:
            limit = usual_tokens or self._longest
        texts = [message["content"] for message in request.get("messages", ())]
        prompt = json.dumps([request.get("prompt"), texts, request.get("tools")], ensure_ascii=False)
        needed = TEMPLATE_TOKENS + len(prompt) // CHARACTERS_PER_TOKEN + int(limit)
        return min(1 << (needed - 1).bit_length(), self._longest)

    async def _grow(self, wanted: int, options: Mapping[str, Any]) -> None:
        """Find the longest context up to this one that fits into memory, and that keeps the model on the GPU."""
        before = await self._load(self._with_context(options))
        if self._num_ctx is None and before.context != DEFAULT_CONTEXT:
            self._num_ctx, self._is_chosen = before.context, True
            return
        length = wanted
        while length > before.context and not await self._fits({**options, "num_ctx": length}, before):
            length = self._longest = max(length // 2, before.context)
        self._num_ctx = length
        cause = "" if length == wanted else f", since {wanted:,} need too much memory"
        say(
            f"{self._connection.url}: {self._model} gets a context of {length:,} tokens{cause}. To choose another, "
            "start Ollama with OLLAMA_CONTEXT_LENGTH."
        )

    async def _fits(self, options: Mapping[str, Any], before: Loaded) -> bool:
        try:
            loaded = await self._load(options)
        except ErrorReply as error:
            if error.status == 500 and _NO_MEMORY.search(error.text):
                return False
            raise
        return loaded.is_on_gpu or not before.is_on_gpu or options["num_ctx"] <= SHORTEST_CONTEXT

    async def _load(self, options: Mapping[str, Any]) -> Loaded:
        """A chat without messages only loads the model."""
        body = {"model": self._model, "messages": [], "options": options, "stream": False, "shift": False}
        await self._connection.json(self._root + CHAT, body)
        return await self._loaded()

    async def _loaded(self) -> Loaded:
        """With OLLAMA_KEEP_ALIVE=0, or behind a proxy, Ollama may not say."""
        unknown = Loaded(self._num_ctx or DEFAULT_CONTEXT)
        try:
            reply = await self._connection.json(f"{self._root}/api/ps")
        except ErrorReply:
            return unknown
        models = reply.get("models") if isinstance(reply, dict) else None
        names = (self._model.lower(), f"{self._model.lower()}:latest")
        for model in models or ():
            if model["name"].lower() in names:
                return Loaded(model.get("context_length") or unknown.context, model["size_vram"] >= model["size"])
        return unknown


def _trained_context(details: Mapping[str, Any]) -> int | None:
    info = details.get("model_info") or {}
    length: int | None = info.get(f"{info.get('general.architecture')}.context_length")
    return length
