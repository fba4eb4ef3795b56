"""Any server with OpenAI's API: vLLM, SGLang, llama.cpp, Ollama, LM Studio, hosted models.

Servers differ in what they support; docs/solve.md has a table.
"""

import contextlib
import math
from collections.abc import Awaitable, Callable, Generator, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from queue import Empty, SimpleQueue
from typing import Any

from quorum.errors import InputError, Unavailable
from quorum.models.base_sampler import BaseSampler
from quorum.models.caller import check_caller
from quorum.models.protocols import TOKEN_LIMIT, Completion, ErrorReply, Request, SamplingParams
from quorum.models.remote.draw import ServerDraw, Shared
from quorum.models.remote.errors import RateLimited, RequestRejected, translated
from quorum.models.remote.event_loop import run, run_all, submit
from quorum.models.remote.model_server import ModelServer
from quorum.models.remote.notices import sample_notes
from quorum.models.remote.pool import ServerPool
from quorum.models.remote.replies import TokenLogprob
from quorum.models.remote.sample_tasks import Draw, in_tasks
from quorum.models.slots import Slots
from quorum.runs.threads import LOOK_UP_S

TIMEOUT_S = 3600.0  # a request may wait long in a busy server's queue, and a model may think long in silence
SHORT_PROMPT = "1"  # fits into any context


class OpenAIEngine(BaseSampler):
    """Samples completions from a remote model and scores labels. Any number of threads may call it.

    Args:
        url: the server's URL, such as `http://127.0.0.1:8000/v1`. With several URLs, each request goes to the least
            loaded server; all must have the same model.
        model: the model's name on the server; None uses the only model there.
        api_key, chat, timeout_s, max_retries: see `ModelServer`.
        concurrency: samples at a time per server; None uses a number that keeps this kind of server busy. Use 1 if the
            server has one random state for all requests, as `transformers serve` does.

    Attributes:
        is_managed: Quorum has started the server, so the user gets no advice on its options.
    """

    has_slots = draws_in_tasks = has_server = forwards = True
    is_managed = False

    def __init__(
        self,
        url: str | Sequence[str],
        model: str | None = None,
        *,
        api_key: str | None = None,
        chat: bool | None = None,
        concurrency: int | None = None,
        timeout_s: float = TIMEOUT_S,
        max_retries: int = 5,
    ) -> None:
        urls = [url] if isinstance(url, str) else url
        options: dict[str, Any] = {"api_key": api_key, "chat": chat, "timeout_s": timeout_s, "max_retries": max_retries}
        servers = [ModelServer(one, model, num_connections=concurrency, **options) for one in urls]
        self._pool = ServerPool(servers, max_retries=max_retries)
        self._shared = Shared(self._pool, self.is_managed)

    @cached_property
    def name(self) -> str:
        return run(self._pool.model())

    def is_up(self) -> bool:
        """Whether at least one server is reachable now."""
        return any(run_all(server.is_up() for server in self._pool.servers))

    @property
    def calls_tools(self) -> bool:
        return True

    @property
    def chat(self) -> bool:
        """Whether prompts go through a chat template. Until a request has shown that there is none, they do."""
        return all(server.chat for server in self._pool.servers)

    @cached_property
    def max_concurrent(self) -> int | None:
        """The slots of all servers; None if one of them has hundreds, or does not say, or cannot be reached."""
        counts = run_all(_if_answered(server.num_slots()) for server in self._pool.servers)
        return sum(count or 0 for count in counts) if all(counts) else None

    @cached_property
    def is_slow(self) -> bool:
        """Whether each server is slow by its own timings."""
        return all(run_all(_if_answered(server.is_slow()) for server in self._pool.servers))

    def does_reason(self, params: SamplingParams, *, system: str | None = None) -> bool:
        """See `ModelServer.does_reason`."""
        return run(self._pool.request(lambda server: server.does_reason(params, system)))

    def token_limit(self, params: SamplingParams, *, system: str | None = None) -> int | None:
        """The `max_tokens` that samples with these parameters are sent with; None if only the context limits them."""
        return params.max_tokens or run(self._pool.request(lambda server: server.token_limit(params, system)))

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        """Yield one completion per seed as the server returns them. Sends greedy requests only once.

        If the server rejects a single request, for example because the prompt is too long, or keeps failing on it while
        it answers others, its completions have finish_reason "error".

        Cancelling a request's slots closes its connections, and estimates the tokens from what arrived. Closing the
        iterator closes all of them.

        Raises:
            InputError: the model does not exist, the API key is invalid, or the server does not support an option.
            QuorumError: the server does not answer. Replies to requests under way are yielded first, because hosted
                models are paid for.
        """
        is_greedy = params.temperature == 0
        is_judge = params.num_alternatives > 1  # equal verdicts are no sign of a cache
        asked = [replace(one, seeds=one.seeds[:1]) if is_greedy and one.slots is None else one for one in requests]
        arrived: list[list[Completion]] = [[] for _ in requests]
        with contextlib.closing(in_tasks(self, asked, params)) as completions:
            for completion in completions:
                number = completion.request
                arrived[number].append(completion)
                if completion.limit != TOKEN_LIMIT:
                    self._shared.say_once(f"A sample reached {completion.limit}.")
                if len(arrived[number]) == len(asked[number].seeds):
                    for note in sample_notes(arrived[number], 0 if is_judge else params.temperature):
                        self._shared.say_once(note)
                    arrived[number].clear()
                yield completion
                for sample in range(len(asked[number].seeds), len(requests[number].seeds)):
                    yield replace(completion, sample=sample, is_prompt_shared=True)

    def draw(self, request: Request, sample: int, params: SamplingParams) -> Draw:
        """See `BaseSampler`."""
        return ServerDraw(self._shared, request, sample, params)

    def forward(self, body: Mapping[str, Any], slots: Slots | None = None) -> Generator[dict[str, Any]]:
        """See `BaseSampler`. The request waits for a connection as a sample does, and a rate limit slows both down."""
        arrived: SimpleQueue[dict[str, Any] | None] = SimpleQueue()
        future = submit(self._forward(body, arrived.put))
        future.add_done_callback(lambda _: arrived.put(None))
        if slots is not None:
            slots.on_cancel(future.cancel)
        try:
            while True:
                try:
                    event = arrived.get(timeout=LOOK_UP_S)
                except Empty:
                    continue
                if event is None or future.cancelled():
                    break
                yield event
            check_caller()
            if not future.cancelled():
                future.result()
        finally:
            future.cancel()

    async def _forward(self, body: Mapping[str, Any], on_event: Callable[[dict[str, Any]], None]) -> None:
        async def send(server: ModelServer) -> None:
            try:
                await self._forward_to(server, body, on_event)
            except ErrorReply as error:
                if isinstance(limited := translated(server.url, error), RateLimited):
                    raise limited from error
                raise

        try:
            await self._pool.request(send, num_attempts=1)
        except RateLimited as error:
            raise error.__cause__ or error from None

    async def _forward_to(
        self, server: ModelServer, body: Mapping[str, Any], on_event: Callable[[dict[str, Any]], None]
    ) -> None:
        await server.forward(body, on_event)

    def label_logprobs(self, prompts: Sequence[str], labels: Sequence[str]) -> list[tuple[float, ...] | None]:
        """log p(label | prompt) over the full vocabulary; None if the server rejects a single prompt as too long.

        Reads the most likely next tokens. For a label that is not among them, such as one of several tokens, the server
        must echo the prompt and the label with their log-probabilities.

        Raises:
            InputError: the server supports neither.
            QuorumError: see `sample`; or the server rejects such requests for any prompt.
        """
        return run_all(self._label_logprobs(prompt, labels) for prompt in prompts)

    @property
    def _labels_use_chat(self) -> bool:
        return any(server.labels_use_chat for server in self._pool.servers)

    async def _label_logprobs(self, prompt: str, labels: Sequence[str]) -> tuple[float, ...] | None:
        likely = await self._unless_too_long(ModelServer.next_tokens, prompt)
        if likely is None:
            return None
        logprobs = []
        for label in labels:
            logprob = likely.get(label)
            if logprob is None and self._labels_use_chat:
                logprob = likely.get(label.strip())  # an assistant's message starts without a space
            if logprob is None:
                logprob = await self._echoed_logprob(prompt, label)
            if logprob is None:
                return None
            logprobs.append(logprob)
        return tuple(logprobs)

    async def _unless_too_long[Result](
        self, send: Callable[[ModelServer, str], Awaitable[Result]], prompt: str
    ) -> Result | None:
        """Send a request about a prompt. None if the server rejects this prompt but accepts a short one.

        Servers report a long prompt with the same status as a request that is wrong for any prompt, and their messages
        differ, so only a second request can tell.

        Raises:
            RequestRejected: the server rejects the short prompt too.
        """
        try:
            return await self._pool.request(lambda server: send(server, prompt))
        except RequestRejected:
            await self._pool.request(lambda server: send(server, SHORT_PROMPT))
            return None

    async def _echoed_logprob(self, prompt: str, label: str) -> float | None:
        """The summed log-probability of a label's tokens after an echoed prompt; None if the prompt is too long."""
        echoed: Sequence[TokenLogprob] | None = ()
        rejection = ""
        if not self._labels_use_chat:
            try:
                echoed = await self._unless_too_long(lambda server, text: server.echoed(text + label), prompt)
            except RequestRejected as error:
                rejection = f" ({error})"
        if echoed is None:
            return None
        tail, logprob = "", 0.0
        for token in reversed(echoed):
            if len(tail) >= len(label):
                break
            tail, logprob = token.text + tail, logprob + (token.logprob or 0.0)
        if tail != label or not math.isfinite(logprob):
            raise InputError(
                f"{self._pool.url}: the server gives no log-probabilities for the label {label!r}, neither among the "
                f"most likely next tokens nor by echoing the prompt{rejection}. Use a server that echoes prompts with "
                "log-probabilities, such as vLLM, or an evaluator's folder."
            )
        return logprob


async def _if_answered[Result](asking: Awaitable[Result]) -> Result | None:
    """None if the server does not answer. The first sample then reports that, after its retries."""
    with contextlib.suppress(Unavailable):
        return await asking
    return None
