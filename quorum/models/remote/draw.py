"""One sample from a model's servers: from its request, through failures, to its completion."""

from dataclasses import dataclass, field
from functools import partial
from typing import Any

from quorum.errors import Unavailable
from quorum.models.protocols import TOKEN_LIMIT, Completion, Request, SamplingParams
from quorum.models.remote.dialects import Dialect
from quorum.models.remote.errors import SERVER_FAILED, RequestFailed, RequestRejected
from quorum.models.remote.model_server import ModelServer
from quorum.models.remote.notices import BILLED_IN_FULL, bills_cancelled
from quorum.models.remote.pool import ServerPool
from quorum.models.remote.replies import Reply, finish_reason_of
from quorum.models.remote.stream import NUM_LAST_TOKENS, ReplyStream, TokenEstimates
from quorum.models.token_probs import token_probs
from quorum.terminal import say


@dataclass
class Shared:
    """What all samples of an engine share. For `is_managed`, see `OpenAIEngine`."""

    pool: ServerPool
    is_managed: bool = False
    estimates: TokenEstimates = field(default_factory=TokenEstimates)
    said: set[str] = field(default_factory=set)

    def say_once(self, text: str) -> None:
        if text not in self.said:
            self.said.add(text)
            say(f"{self.pool.url}: {text}")


class ServerDraw:
    """The sample for one seed of a request; see `Draw`."""

    def __init__(self, shared: Shared, request: Request, sample: int, params: SamplingParams) -> None:
        self._shared, self._request, self._sample, self._params = shared, request, sample, params
        self._stream = ReplyStream(None if request.on_text is None else partial(request.on_text, sample))
        self._seed = request.seeds[sample]
        self._server: ModelServer | None = None
        self._has_reply = False

    @property
    def is_open(self) -> bool:
        return self._stream.is_open or self._has_reply

    async def complete(self) -> Completion:
        try:
            return self._completion(*await self._reply())
        except RequestRejected as error:
            return Completion(0, 0, "", 0, 0, "error", str(error))
        except RequestFailed as error:
            return Completion(0, 0, "", 0, 0, "error", f"{SERVER_FAILED}: {error}")

    def cancelled(self) -> Completion:
        """Counts the tokens that have arrived, or those of a usual sample where cancelling does not stop the bill."""
        stream, server, estimates = self._stream, self._server, self._shared.estimates
        num_tokens = estimates.estimate(stream)
        if server is not None and (not server.streams or bills_cancelled(server.url, stream.provider)):
            self._shared.say_once(BILLED_IN_FULL)
            num_tokens = max(num_tokens, estimates.mean_tokens)
        is_prompt_shared = stream.is_prompt_shared or not stream.num_attempts
        return Completion(0, 0, "", num_tokens, 0, "cancelled", is_estimated=True, is_prompt_shared=is_prompt_shared)

    async def _reply(self) -> tuple[Reply, Dialect]:
        """The reply, after as many attempts as it takes.

        Raises:
            RequestFailed: the server keeps failing on this request, and answers others.
            Unavailable: the server does not answer at all.
        """
        pool = self._shared.pool
        try:
            return await pool.request(self._send, is_urgent=self._request.is_urgent)
        except RequestFailed:
            await pool.check_answers()
            raise
        except Unavailable:
            await pool.check_answers()
        # The server was down, and may have been all the time. So the request gets another chance.
        try:
            return await pool.request(self._send)
        except Unavailable as error:
            await pool.check_answers()
            raise RequestFailed(str(error)) from error

    async def _send(self, server: ModelServer) -> tuple[Reply, Dialect]:
        self._server = server
        if server.counts_seeds_up:
            self._seed = consecutive_seed(self._request, self._sample)
        outcome = await server.complete(self._request, self._params, seed=self._seed, stream=self._stream)
        self._has_reply = True
        return outcome

    def _completion(self, reply: Reply, dialect: Dialect) -> Completion:
        self._shared.estimates.add(self._stream, reply)
        num_tokens = reply.num_tokens or self._shared.estimates.estimate(self._stream)
        reason = finish_reason_of(reply)
        mean_token_prob, tail_token_prob = token_probs(reply.logprobs)
        last_tokens = reply.tokens[-NUM_LAST_TOKENS:] if self._params.num_alternatives > 1 else ()
        provenance: dict[str, Any] = {} if self._seed == self._request.seeds[self._sample] else {"seed": self._seed}
        provenance |= {name: None for name in ("temperature", "seed") if name in dialect.left_out}
        return Completion(
            request=0,
            sample=0,
            text=reply.text,
            num_tokens=num_tokens,
            num_prompt_tokens=reply.num_prompt_tokens,
            finish_reason=reason,
            error=f"The server ended the text with finish_reason {reply.finish_reason!r}."
            if reason == "error"
            else None,
            reasoning=reply.reasoning or None,
            num_reasoning_tokens=self._num_reasoning_tokens(reply, num_tokens),
            mean_token_prob=mean_token_prob,
            tail_token_prob=tail_token_prob,
            is_chat=dialect.chat,
            provenance=provenance,
            last_tokens=tuple((token.text, token.top) for token in last_tokens),
            is_estimated=num_tokens != reply.num_tokens,
            tool_calls=reply.tool_calls,
            message=reply.message if "tools" in self._params.extra_body else None,
            is_prompt_shared=self._stream.is_prompt_shared,
            limit=TOKEN_LIMIT if self._shared.is_managed else reply.context_end or TOKEN_LIMIT,
            is_fresh=not dialect.may_cache,
        )

    def _num_reasoning_tokens(self, reply: Reply, num_tokens: int) -> int | None:
        """Where no log-probabilities were asked for, the pieces of the stream stand for the tokens."""
        if reply.num_reasoning_tokens is None and reply.reasoning and not self._params.num_alternatives:
            return round(num_tokens * self._stream.share_before(reply.text))
        return reply.num_reasoning_tokens


def consecutive_seed(request: Request, sample: int) -> int:
    """A sample's seed for llama.cpp, which gives the choices of a request consecutive seeds.

    In a run of samples with consecutive numbers, seeds count up from that of the first. So a text does not depend on
    which samples share a request. A resumed job has other runs, but "the seed of sample 3, plus 2" only ever goes to
    sample 5, so it draws no text twice.
    """
    numbers, first = request.samples or range(len(request.seeds)), sample
    while first and numbers[first - 1] == numbers[first] - 1:
        first -= 1
    return request.seeds[first] + sample - first
