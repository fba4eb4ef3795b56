"""One model on an OpenAI-compatible server. Its methods run in the event loop, and send a request once."""

import asyncio
import contextlib
import json
import re
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from quorum.errors import InputError, QuorumError, Unavailable
from quorum.models.protocols import MAX_CHAT_TOKENS, ErrorReply, Request, SamplingParams
from quorum.models.remote.connection import Connection, json_or_text
from quorum.models.remote.dialects import OTHER_NAMES, TOP_LOGPROBS, Dialect
from quorum.models.remote.errors import (
    NO_RAW_PROMPT,
    NO_SUCH_ENDPOINT,
    RequestRejected,
    error_within,
    invalid_reply,
    message,
    translated_errors,
)
from quorum.models.remote.identity import LLAMA_CPP, OLLAMA, USUAL_URL, Identity, Once, ServerKind, base_url
from quorum.models.remote.ollama.context import OllamaContext
from quorum.models.remote.ollama.replies import ForwardedReply, from_ollama
from quorum.models.remote.ollama.requests import CHAT, forwarded_request, ollama_request
from quorum.models.remote.reading import NO_FINISH, StreamReader
from quorum.models.remote.replies import Reply, TokenLogprob, finish_reason_of, is_aborted, read_reply
from quorum.models.remote.stream import DONE, ReplyStream, events_of, is_stream
from quorum.terminal import say

NO_SEED = "so another run gives other samples. An interrupted run keeps its finished ones when it resumes."
IGNORES_SEED = f"the server ignores `seed`, {NO_SEED} SGLang needs --enable-deterministic-inference."
NO_TEMPLATE = (
    "Ollama has no chat template for this model, so its answers will be poor. Add a TEMPLATE to its Modelfile, or name "
    "its GGUF file with --generator. A base model needs --no-chat."
)
SHORT_REQUEST = Request("Invent a short math problem.", (0,))
NUM_PROBE_TOKENS = 8
EASY_QUESTION = "Tom has 2 apples and buys 3 more. How many apples does he have?"
NUM_TRIAL_TOKENS = 512  # a model that needs more for that question reasons
SLOW_TOKENS_PER_S = 40.0  # of one sample. Batches triple that at best on a laptop, so 32 samples take over a minute
HEALTH_TIMEOUT_S = 5.0
CONTEXT_SLACK = 16  # servers stop a few tokens before the end of their context
LONGER_CONTEXT = {
    LLAMA_CPP: "start llama.cpp with a larger --ctx-size",
    OLLAMA: "start Ollama with a larger OLLAMA_CONTEXT_LENGTH, or raise `num_ctx` where it is set",
}
UNIDENTIFIED = ServerKind(num_connections=1)
_BY_VALUE = frozenset(("temperature", "top_p", "top_k", "min_p", "presence_penalty"))  # may be refused for a value
_NO_MODEL = re.compile(r"not a valid model|model .*(not exist|not found)", re.IGNORECASE)


class ModelServer:
    """One model on one server.

    Args:
        url: the server's URL, such as `http://127.0.0.1:8000/v1`. Without a path, `/v1` is added.
        model: the model's name on the server; None uses the only model there.
        api_key: None uses the usual variable; see `quorum.models.remote.api_keys`.
        chat: whether to use the model's chat template; None uses it if there is one.
        num_connections: samples at a time; None uses a number that keeps this kind of server busy.
        timeout_s: time limit for a reply to begin.
        max_retries: see `Identity`.
    """

    def __init__(
        self,
        url: str,
        model: str | None,
        *,
        api_key: str | None,
        chat: bool | None,
        num_connections: int | None,
        timeout_s: float,
        max_retries: int,
    ) -> None:
        self._connection = Connection(base_url(url), api_key=api_key, timeout_s=timeout_s)
        self.url = self._connection.url
        self._identity = Identity(self._connection, model, max_retries=max_retries)
        self.model = self._identity.model
        self._reader = StreamReader(self._connection)
        self._num_connections = num_connections
        self._kind = UNIDENTIFIED
        self._ollama_context: OllamaContext | None = None
        self._sampling = Dialect(chat=chat is not False, may_switch=chat is None)
        # Label requests start with plain text: evaluators are trained on it, and only this endpoint echoes prompts.
        self._scoring = Dialect(chat=chat is True, may_switch=chat is None)
        self._refused: dict[str, float] = {}  # the last value that the server has refused, for fields in _BY_VALUE
        self._announced: frozenset[str] = frozenset()
        self._identified: Once[None] = Once()
        self._probed: Once[bool] = Once()
        self._tried: Once[bool] = Once()
        self._reasons = False
        self._opens_thinking: Once[bool] = Once()

    @property
    def num_connections(self) -> int:
        """How many samples may run at once; one until the server is identified."""
        return self._num_connections or self._kind.num_connections

    @property
    def heard_s(self) -> float:
        """When a stream last sent something, by `time.monotonic`."""
        return self._reader.heard_s

    @property
    def chat(self) -> bool:
        return self._sampling.chat

    @property
    def labels_use_chat(self) -> bool:
        return self._scoring.chat

    @property
    def streams(self) -> bool:
        return "stream" not in self._sampling.left_out

    @property
    def counts_seeds_up(self) -> bool:
        """Whether samples can share a request if their seeds are consecutive."""
        return self._kind.max_choices > 1

    async def identify(self) -> None:
        """Find out the kind of server, before any other request; see `Identity.kind`."""
        if self._kind is UNIDENTIFIED:
            await self._identified.get(self._identify)

    async def _identify(self) -> None:
        kind = await self._identity.kind()
        if kind.name == OLLAMA and kind.is_direct:
            root, model = self._identity.root, await self.model()
            self._ollama_context = OllamaContext(self._connection, root, model, kind.details)
        self._kind = kind
        self._sampling = replace(self._sampling, penalty_field=kind.penalty_field, may_cache=not kind.is_direct)
        self._reader.max_choices = kind.max_choices
        self._reader.has_queue = kind.num_slots is not None and self.num_connections > kind.num_slots

    async def is_up(self) -> bool:
        """Whether the server is reachable and has loaded its model. This costs no tokens."""
        begun_s = time.monotonic()
        try:
            async with asyncio.timeout(HEALTH_TIMEOUT_S):
                await self._connection.json(f"{self.url}/models")
        except ErrorReply as error:
            return error.status not in (502, 503, 504)  # some gateways have no list
        except QuorumError, TimeoutError:
            return self.heard_s > begun_s
        return True

    async def num_slots(self) -> int | None:
        """See `ServerKind`."""
        await self.identify()
        return self._kind.num_slots

    async def is_slow(self) -> bool:
        """Whether the server's own timings of a few tokens are slow. Only llama.cpp is asked for them."""
        await self.identify()
        if self._kind.name != LLAMA_CPP:
            return False
        speed = await self._identity.tokens_per_s(NUM_PROBE_TOKENS)
        return speed is not None and speed < SLOW_TOKENS_PER_S

    async def does_reason(self, params: SamplingParams, system: str | None = None) -> bool:
        """Whether the model thinks before it answers. The first answer is kept.

        If its first tokens do not show it, a whole reply may: some servers hide the reasoning, and some templates open
        it, so that its start has no tag. llama.cpp and Ollama do neither.
        """
        await self._probe(params, system)
        if self.chat and not self._reasons and self._kind.name not in (LLAMA_CPP, OLLAMA):
            self._reasons = await self._tried.get(lambda: self._reasons_in_reply(params, system))
        return self.chat and self._reasons

    async def token_limit(self, params: SamplingParams, system: str | None = None) -> int | None:
        """The `max_tokens` that samples get. Without one in `params`, it depends on whether the model reasons."""
        if params.max_tokens is None:
            await self._probe(params, system)
        return params.token_limit(is_chat=self.chat, reasons=self.chat and self._reasons)

    async def _probe(self, params: SamplingParams, system: str | None) -> None:
        if self.chat and await self._probed.get(lambda: self._reasons_at_once(params, system)):
            self._reasons = True

    async def complete(
        self, request: Request, params: SamplingParams, *, seed: int, stream: ReplyStream | None = None
    ) -> tuple[Reply, Dialect]:
        """Complete a prompt. Returns the reply, and how the server was asked.

        Args:
            stream: receives the reply in pieces.

        Raises:
            RequestRejected: the server rejects this request, for example because the prompt is too long.
            QuorumError: the server does not answer, or it rejects all requests.
        """
        if request.is_raw and not self._kind.is_direct:
            raise RequestRejected(f"{self.url}: {NO_RAW_PROMPT}")
        limit = await self.token_limit(params)
        try:
            return await self._complete(request, params, seed=seed, limit=limit, stream=stream)
        except RequestRejected as error:
            if not error.is_too_long or limit is None:
                raise
            room = None if self._sampling.chat and not request.is_raw else error.room
        # As with an in-process model, the text ends where the context does.
        return await self._complete(request, params, seed=seed, limit=room, stream=stream)

    async def check_answers(self) -> None:
        """Raise Unavailable if the server fails on a short request, unless it fails only on log-probabilities."""

        async def ask(**extra_body: Any) -> None:
            params = SamplingParams(max_tokens=NUM_PROBE_TOKENS, extra_body=extra_body)
            await self.complete(SHORT_REQUEST, params, seed=0, stream=ReplyStream())

        try:
            return await ask()
        except Unavailable as error:
            if not isinstance(error.__cause__, ErrorReply) or error.__cause__.status != 500:
                raise
        await ask(logprobs=False if self._sampling.chat else None, top_logprobs=None)
        with contextlib.suppress(Unavailable):
            return await ask()  # the server may just have come back
        if "logprobs" not in self._sampling.left_out:
            self._sampling = replace(self._sampling, left_out=self._sampling.left_out | {"logprobs"})
            say(f"{self.url}: the server fails when it is asked for log-probabilities. Samples are drawn without.")
        return None

    async def next_tokens(self, prompt: str) -> dict[str, float]:
        """Log-probabilities of the most likely next tokens; empty if the server does not support them."""
        tokens = (await self._score(lambda dialect: dialect.scoring(prompt, num_top=TOP_LOGPROBS))).tokens
        return dict(tokens[0].top) if tokens else {}

    async def echoed(self, text: str) -> Sequence[TokenLogprob]:
        """The tokens of a text with their log-probabilities; empty if the server does not echo."""
        reply = await self._score(lambda dialect: dialect.scoring(text, num_top=1, echo=True))
        is_echo = len(reply.tokens) >= reply.num_prompt_tokens > 0  # else it has only the completion's tokens
        return reply.tokens[: reply.num_prompt_tokens] if is_echo else ()

    async def forward(self, body: Mapping[str, Any], on_event: Callable[[dict[str, Any]], None]) -> None:
        """Pass a chat request on, and hand over its reply or the events of its stream; see `BaseSampler`."""
        url, body = f"{self.url}/chat/completions", {**body, "model": await self.model()}
        if "max_tokens" in body and "max_tokens" in self._sampling.renamed:
            body.setdefault(OTHER_NAMES["max_tokens"], body.pop("max_tokens"))
        request = forwarded_request(body) if self._kind.name == OLLAMA else None
        if request is None:
            await self._forward(url, body, on_event)
        else:
            await self._forward_to_ollama(request, ForwardedReply(body), on_event)

    async def _forward_to_ollama(
        self, request: dict[str, Any], reply: ForwardedReply, on_event: Callable[[dict[str, Any]], None]
    ) -> None:
        def translate(event: dict[str, Any]) -> None:
            for translated in reply.chunks(event) if request["stream"] else [reply.whole(event)]:
                on_event(translated)

        try:
            if self._ollama_context is not None:
                usual_tokens = None if self._reasons else MAX_CHAT_TOKENS
                request = await self._ollama_context.fitted(request, usual_tokens=usual_tokens)
            await self._forward(self._identity.root + CHAT, request, translate)
        except ErrorReply as error:
            raise ErrorReply(error.status, json.dumps({"error": {"message": message(error)}}), error.headers) from error

    async def _forward(self, url: str, body: Mapping[str, Any], on_event: Callable[[dict[str, Any]], None]) -> None:
        stream = ReplyStream()
        stream.begin()
        async with self._reader.watched(stream), self._connection.open(url, body) as response:
            if not is_stream(response):
                if not isinstance(reply := json_or_text(await response.read()), dict):
                    raise invalid_reply(self.url, "a completion", reply)
                return on_event(reply)
            async with contextlib.aclosing(events_of(self.url, response)) as arriving:
                async for events in arriving:
                    for event in events:
                        if event is not DONE:
                            self._reader.add(event, [stream], 0, time.monotonic())
                            on_event(event)
                    if events and events[-1] is DONE:
                        break
        if stream.finish_reason is None:
            raise Unavailable(f"{self.url}: {NO_FINISH}")
        return None

    async def _complete(
        self,
        request: Request,
        params: SamplingParams,
        *,
        seed: int,
        limit: int | None,
        stream: ReplyStream | None = None,
    ) -> tuple[Reply, Dialect]:
        with translated_errors(self.url, has_system=any(role == "system" for role, _ in request.messages)):
            refused = {name for name, value in self._refused.items() if getattr(params, name) == value}
            while True:
                shared = self._sampling
                dialect = replace(shared, left_out=shared.left_out | refused) if refused else shared
                asked = replace(dialect, chat=False) if request.is_raw else dialect
                body = asked.sampling(request, params, seed=seed, limit=limit, stream=stream is not None)
                try:
                    reply = await self._send(asked.path, body, stream)
                except ErrorReply as error:
                    if request.is_raw and error.status in NO_SUCH_ENDPOINT:
                        raise RequestRejected(f"{self.url}: {NO_RAW_PROMPT}") from error
                    if self._sampling is shared:  # else another request has met the same error
                        corrected = await self._corrected(dialect, error, extra=params.extra_body)
                        refused |= corrected.left_out & _BY_VALUE
                        self._refused |= {name: getattr(params, name) for name in refused}
                        if self._sampling is shared:
                            self._sampling = replace(corrected, left_out=corrected.left_out - _BY_VALUE)
                else:
                    self._reader.thinks_in_silence |= reply.hides_reasoning
                    await self._announce(dialect)
                    return replace(reply, context_end=await self._context_end(reply, limit)), dialect

    async def _context_end(self, reply: Reply, limit: int | None) -> str | None:
        """See `Reply`. Servers give the same finish reason as for `max_tokens`, which the user would raise in vain."""
        if reply.finish_reason != "length" or (limit is not None and reply.num_tokens >= limit):
            return None
        context = self._kind.context if self._ollama_context is None else await self._ollama_context.length()
        if context is None or reply.num_prompt_tokens + reply.num_tokens < context - CONTEXT_SLACK:
            return None
        advice = LONGER_CONTEXT[str(self._kind.name)]
        return f"the end of the server's context, {context:,} tokens. If the model can take more, {advice}"

    async def _score(self, make_body: Callable[[Dialect], dict[str, Any]]) -> Reply:
        """Send a request for log-probabilities."""
        with translated_errors(self.url):
            while True:
                dialect = self._scoring
                try:
                    return await self._send(dialect.path, make_body(dialect))
                except ErrorReply as error:
                    self._scoring = await self._corrected(dialect, error)

    async def _announce(self, dialect: Dialect) -> None:
        """Say once which fields the server does not support, and if it has no chat template."""
        if dialect.chat and self._kind.lacks_template and NO_TEMPLATE not in self._announced:
            self._announced |= {NO_TEMPLATE}
            say(f"{self.url}: {NO_TEMPLATE}")
        fields = sorted(dialect.left_out - self._announced - {"logprobs", "stream", "stream_options"})
        self._announced |= dialect.left_out
        if fields:
            effect = f", {NO_SEED}" if "seed" in fields else ". Samples are drawn without."
            names = " and ".join(f"`{name}`" for name in fields)
            say(f"{self.url}: {await self.model()} does not support {names}{effect}")

    async def _corrected(self, dialect: Dialect, error: ErrorReply, *, extra: Iterable[str] = ()) -> Dialect:
        """The dialect that avoids an error.

        Args:
            extra: fields that the user has added, which are never left out.

        Raises:
            InputError: the server has no such model, or there is no API at the URL.
            ErrorReply: the error, if it has another cause.
        """
        said = message(error)
        if error.status == 404 or _NO_MODEL.search(said):
            await self._identity.check_model()
        corrected = None if any(name in said for name in extra) else dialect.corrected(error)
        if corrected is None and error.status in NO_SUCH_ENDPOINT:
            raise InputError(
                f"{self.url}: the server does not know this URL or the model {await self.model()}: {said} {USUAL_URL}"
            ) from error
        if corrected is None:
            raise error
        return corrected

    async def _reasons_at_once(self, params: SamplingParams, system: str | None) -> bool:
        """Whether the model thinks before it answers. The first tokens of any text show it, or that there are none.

        Two such texts also show whether the server uses the seed. OpenAI's reasoning models reject so few tokens, which
        is an answer too.
        """
        request, short = _with_system(SHORT_REQUEST.prompt, system), replace(params, temperature=1.0)
        try:
            first, dialect = await self._complete(request, short, seed=0, limit=NUM_PROBE_TOKENS)
            second, _ = await self._complete(request, short, seed=0, limit=NUM_PROBE_TOKENS)
        except RequestRejected:
            self._reader.thinks_in_silence = True
            return True
        is_same = (first.text, first.reasoning) == (second.text, second.reasoning)
        if not is_same and params.temperature > 0 and "seed" not in dialect.left_out:
            say(f"{self.url}: {IGNORES_SEED}")
        is_silent = not (first.text or first.reasoning or first.tokens) and finish_reason_of(first) == "length"
        self._reader.thinks_in_silence |= is_silent
        return bool(first.reasoning or first.num_reasoning_tokens) or is_silent

    async def _reasons_in_reply(self, params: SamplingParams, system: str | None) -> bool:
        """Whether the reply to an easy question has reasoning, or is too long to have none."""
        request = _with_system(EASY_QUESTION, system)
        try:
            reply, _ = await self._complete(request, params, seed=0, limit=NUM_TRIAL_TOKENS, stream=ReplyStream())
        except RequestRejected:  # the context is too small for reasoning
            return False
        return bool(reply.reasoning or reply.num_reasoning_tokens) or finish_reason_of(reply) == "length"

    async def _send(self, path: str, body: dict[str, Any], stream: ReplyStream | None = None) -> Reply:
        """Send a request once.

        Raises:
            ErrorReply: the server answers with an error.
            Unavailable: it does not answer, or its reply is not a finished completion.
        """
        url, request = self.url + path, {"model": await self.model(), **body}
        is_ollama = self._kind.name == OLLAMA
        if is_ollama and (own := ollama_request(request)) is not None:
            url, request = self._identity.root + own[0], own[1]
            if self._ollama_context is not None:
                request = await self._ollama_context.fitted(request)
        whole = await (self._reader.read(url, request, stream) if stream else self._connection.json(url, request))
        if (failure := error_within(self.url, whole)) is not None:
            raise failure
        kwargs, is_thinking = body.get("chat_template_kwargs"), False
        if "messages" in body and not is_ollama:
            is_thinking = await self._opens_thinking.get(lambda: self._identity.opens_thinking(kwargs))
        reply = None
        with contextlib.suppress(AttributeError, LookupError, TypeError):  # a field has another form
            if isinstance(whole, ReplyStream):
                reply = whole.reply(is_thinking=is_thinking)
            else:
                reply = read_reply(from_ollama(whole) if is_ollama else whole, is_thinking=is_thinking)
        if reply is None:
            raise invalid_reply(self.url, "a completion", "its stream" if whole is stream else whole)
        if is_aborted(reply):
            raise Unavailable(f"{self.url}: the server gave up on a text ({reply.finish_reason!r}). Check its log.")
        return reply


def _with_system(question: str, system: str | None) -> Request:
    return Request(question, (0,), (("system", system), ("user", question)) if system else ())
