"""What the engines share whose server Quorum starts by itself."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from quorum.errors import InputError
from quorum.models.local import model_file
from quorum.models.local.process import ServerProcess
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.prompts import TEMPLATE_OPTIONS
from quorum.models.protocols import MAX_CHAT_TOKENS, Completion, ReplyScore, Request, SamplingParams
from quorum.models.remote.dialects import Dialect
from quorum.models.remote.draw import ServerDraw, Shared
from quorum.models.remote.event_loop import run
from quorum.models.remote.model_server import ModelServer
from quorum.models.remote.replies import Reply
from quorum.models.remote.sample_tasks import Draw

MAX_REASONING_TOKENS = 8192  # a sample without a limit would take the whole cache, and run alone
FORWARDED_TOKENS = 4096  # the length limit of a request that passes through without one


class ManagedEngine(OpenAIEngine):
    """Samples from a server in a child process, and starts it again after a crash.

    Args:
        chat_template: of the model; empty for a base model.
        chat: whether prompts go through it; None if there is one.
        is_local: the model is `local`, which has a verifier and reasons only when it is asked to.
        concurrency: samples at a time.

    Attributes:
        scores_alone: a verdict has to wait until no sample is running.
    """

    is_managed = True
    scores_alone = False

    def __init__(
        self, server: ServerProcess, chat_template: str, *, chat: bool | None, is_local: bool, concurrency: int
    ) -> None:
        if chat and not chat_template:
            raise InputError("the model has no chat template. Use --no-chat, or the instruction-tuned model.")
        self._process, self._template, self._concurrency = server, chat_template, concurrency
        self._is_local, self._is_chat = is_local, chat is not False and bool(chat_template)
        server.start()
        super().__init__(server.url, api_key=server.api_key, chat=self._is_chat, concurrency=concurrency)

    @property
    def name(self) -> str:
        return model_file.NAME if self._is_local else self._process.name

    @property
    def max_concurrent(self) -> int:
        return self._concurrency

    @property
    def own_evaluator(self) -> str | None:
        return "local" if self._is_local else None

    @property
    def chat(self) -> bool:
        return self._is_chat

    def does_reason(self, params: SamplingParams, *, system: str | None = None) -> bool:
        self._process.start()
        return run(self._reasons(params, system))

    def token_limit(self, params: SamplingParams, *, system: str | None = None) -> int:
        self._process.start()
        return run(self.length_limit(params, system))

    async def length_limit(self, params: SamplingParams, system: str | None) -> int:
        """`token_limit`, for the event loop."""
        if params.max_tokens is not None:
            return params.max_tokens
        return MAX_REASONING_TOKENS if await self._reasons(params, system) else MAX_CHAT_TOKENS

    async def _reasons(self, params: SamplingParams, system: str | None) -> bool:
        """As the user has turned the template's switch. Otherwise the model is asked: a template's text may mislead."""
        if not self._is_chat:
            return False
        options = params.extra_body.get(TEMPLATE_OPTIONS)
        if "enable_thinking" in self._template:
            if system and ("/think" in system or "/no_think" in system):
                return "/no_think" not in system
            if isinstance(options, Mapping) and "enable_thinking" in options:
                return bool(options["enable_thinking"])
        if self._is_local:
            return False
        plain = SamplingParams(extra_body={TEMPLATE_OPTIONS: options} if options else {})  # a grammar would hide it
        (server,) = self._pool.servers  # a sample that asks holds a connection of the pool already
        await server.identify()
        return await server.does_reason(plain, system)

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        self._process.start()
        return super().sample(requests, params)

    def is_up(self) -> bool:
        self._process.start()
        return super().is_up()

    def draw(self, request: Request, sample: int, params: SamplingParams) -> Draw:
        return ManagedDraw(self._shared, request, sample, params, engine=self, process=self._process)

    def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        """See `ReplyScorer`."""
        raise NotImplementedError


def with_length_limit(body: Mapping[str, Any]) -> dict[str, Any]:
    """The body of a request that passes through, with its limit under both names."""
    limit = body.get("max_completion_tokens") or body.get("max_tokens") or FORWARDED_TOKENS
    return {**body, "max_tokens": limit, "max_completion_tokens": limit}


class ManagedDraw(ServerDraw):
    """A sample that waits for a server that has crashed, and always has a length limit."""

    def __init__(
        self,
        shared: Shared,
        request: Request,
        sample: int,
        params: SamplingParams,
        *,
        engine: ManagedEngine,
        process: ServerProcess,
    ) -> None:
        super().__init__(shared, request, sample, params)
        self._engine, self._process = engine, process

    async def _send(self, server: ModelServer) -> tuple[Reply, Dialect]:
        await self._process.restarted()
        system = next((text for role, text in self._request.messages if role == "system"), None)
        self._params = replace(self._params, max_tokens=await self._engine.length_limit(self._params, system))
        return await self._send_limited(server)

    async def _send_limited(self, server: ModelServer) -> tuple[Reply, Dialect]:
        return await super()._send(server)
