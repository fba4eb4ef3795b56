"""What engines and evaluators implement, with the requests that they take and the completions that they give."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from quorum.errors import InputError, QuorumError
from quorum.models.slots import Slots

FinishReason = Literal["stop", "length", "error", "cancelled"]
TOKEN_LIMIT = "the token limit"
MAX_TOKENS = 512  # of a plain text
MAX_CHAT_TOKENS = 2048  # of a chat model that does not reason before it answers


@dataclass(frozen=True, slots=True)
class SamplingParams:
    """How tokens are sampled.

    Attributes:
        temperature: 0 is greedy.
        top_p: share of the probability mass to keep, in (0, 1].
        top_k: number of tokens to keep; 0 keeps all.
        min_p: drop tokens that are less likely than this share of the most likely token's probability; 0 keeps all.
        presence_penalty: subtracted from the logits of tokens that the completion already contains.
        max_tokens: maximum length of a completion, not counting the end-of-sequence token. None uses the default; see
            `token_limit`.
        stop_strings: end the text before the first of these strings.
        extra_body: further fields for a server's API. An in-process model reads only `chat_template_kwargs`.
        explicit: names of the fields that someone has chosen. A server gets these even where they change nothing, such
            as `top_k` 0, because it may have limits of its own.
        num_alternatives: log-probabilities that a server returns for each token. More than 1 fills
            `Completion.last_tokens`, and 0 saves the server time where nothing reads `Completion.mean_token_prob`.

    Raises:
        InputError: a number is out of range.
    """

    temperature: float = 1.0
    top_p: float = 1.0
    top_k: int = 0
    max_tokens: int | None = None
    min_p: float = 0.0
    presence_penalty: float = 0.0
    stop_strings: tuple[str, ...] = ()
    extra_body: Mapping[str, Any] = field(default_factory=dict, hash=False)
    explicit: tuple[str, ...] = field(default=(), compare=False)
    num_alternatives: int = 1

    def __post_init__(self) -> None:
        for name, is_valid, allowed in (
            ("temperature", self.temperature >= 0, "at least 0"),
            ("top_p", 0 < self.top_p <= 1, "above 0 and at most 1"),
            ("top_k", self.top_k >= 0, "at least 0"),
            ("max_tokens", self.max_tokens is None or self.max_tokens >= 1, "at least 1"),
            ("min_p", 0 <= self.min_p <= 1, "from 0 to 1"),
            ("presence_penalty", -2 <= self.presence_penalty <= 2, "from -2 to 2"),
            ("stop_strings", all(self.stop_strings), "without empty strings"),
        ):
            if not is_valid:
                raise InputError(f"`{name}` must be {allowed}; got {getattr(self, name)}.")

    def token_limit(self, *, is_chat: bool, reasons: bool = False) -> int | None:
        """`max_tokens`, or the default for the kind of model. None means that only the context limits the text.

        Args:
            is_chat: the model reads chat messages.
            reasons: it thinks before it answers, which can take any number of tokens.
        """
        if self.max_tokens is not None or reasons:
            return self.max_tokens
        return MAX_CHAT_TOKENS if is_chat else MAX_TOKENS


@dataclass(frozen=True, slots=True)
class Request:
    """A prompt in two forms, with one seed for each sample. An engine uses the form that its model needs.

    Attributes:
        prompt: plain text, for a base model.
        seeds: one completion each. A seed gives the same completion whatever else is in the batch.
        messages: (role, content) pairs, for a chat model. Without any, the plain text is the user's message.
        samples: the number that each seed's sample has in its problem; by default 0, 1, 2, ...
        slots: limits how many samples run at a time, and cancels them; see `quorum.models.slots`.
        api_messages: messages in OpenAI's format, with tool calls, tool results or content parts. A chat server gets
            them unchanged, instead of `messages`. In-process models ignore them.
        on_text: called with the index of the seed and each new piece of text or reasoning, from any thread. It must not
            block. A sample that is drawn again after a failure starts over. Only engines for servers call it.
        is_raw: `prompt` is in the model's chat format already, and may end within a reply. It is sent as plain text.
            Hosted services refuse it, because some would put it into their template again.
        is_urgent: goes ahead of the caller's other requests to a server, because it continues a sample.
    """

    prompt: str
    seeds: tuple[int, ...]
    messages: tuple[tuple[str, str], ...] = ()
    samples: tuple[int, ...] = field(default=(), compare=False)
    slots: Slots | None = field(default=None, compare=False)
    api_messages: tuple[Mapping[str, Any], ...] = field(default=(), hash=False)
    on_text: Callable[[int, str], None] | None = field(default=None, compare=False)
    is_raw: bool = False
    is_urgent: bool = field(default=False, compare=False)

    @property
    def chat_messages(self) -> list[dict[str, str]]:
        """The messages as chat templates and chat servers take them."""
        return [{"role": role, "content": content} for role, content in self.messages or (("user", self.prompt),)]


@dataclass(frozen=True, slots=True)
class ToolCall:
    """A function that a model wants to have called, as the server sent it. `arguments` is usually JSON.

    Attributes:
        extra_content: Gemini's signature, which has to go back with the call.
    """

    id: str
    name: str
    arguments: str
    extra_content: Mapping[str, Any] | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True)
class Completion:
    """One sampled text.

    Attributes:
        request: index of the request in the call.
        sample: index of the seed in the request.
        text: the solution, without reasoning and the end-of-sequence token; empty if `finish_reason` is "error".
        num_tokens: generated tokens, with reasoning, not counting the end-of-sequence token.
        num_prompt_tokens: tokens of the prompt, the same for all samples of a request.
        finish_reason: "stop" at the end-of-sequence token, "length" at max_tokens or the end of the context, "error",
            or "cancelled" by the request's `slots`, with an empty text.
        error: what went wrong, as a sentence; None if nothing did.
        reasoning: what a reasoning model thought before its answer; None if it did not think. If the tokens ran out
            before the answer, `text` is empty and `finish_reason` is "length".
        num_reasoning_tokens: tokens of the reasoning; None without reasoning, or if unknown.
        mean_token_prob: exp of the mean log-probability of the generated tokens at temperature 1; None if unknown.
        tail_token_prob: the same for the last part of the text; see `token_probs`.
        is_chat: the model read the chat messages, not the plain text.
        provenance: fields of the sample's row that differ from what was asked for, such as `temperature`: None if the
            server does not support it.
        last_tokens: the last tokens, each with the log-probabilities of its alternatives; see `num_alternatives`.
        is_estimated: `num_tokens` is an estimate, because the server did not count them.
        tool_calls: the functions that the model calls. Such a completion ends with "stop", and may have no text.
        is_prompt_shared: another sample's request to the server carried the prompt, so this one sent no prompt tokens.
        message: as the server sent it, if the request offered tools.
        turns: if the model ran Python, its messages and the outputs in OpenAI's format; `text` shows them as blocks.
        num_reread_tokens: tokens of the prompts of all turns after the first.
        limit: what it has reached if `finish_reason` is "length".
        is_fresh: the server is known to draw each text anew, so equal texts are no sign of a cache.
    """

    request: int
    sample: int
    text: str
    num_tokens: int
    num_prompt_tokens: int
    finish_reason: FinishReason
    error: str | None = None
    reasoning: str | None = None
    num_reasoning_tokens: int | None = None
    mean_token_prob: float | None = None
    tail_token_prob: float | None = None
    is_chat: bool = False
    provenance: Mapping[str, Any] = field(default_factory=dict, hash=False)
    last_tokens: tuple[tuple[str, Mapping[str, float]], ...] = field(default=(), hash=False)
    is_estimated: bool = False
    tool_calls: tuple[ToolCall, ...] = ()
    is_prompt_shared: bool = field(default=False, compare=False)
    message: Mapping[str, Any] | None = field(default=None, compare=False)
    turns: tuple[Mapping[str, Any], ...] = field(default=(), hash=False)
    num_reread_tokens: int = 0
    limit: str = TOKEN_LIMIT
    is_fresh: bool = field(default=False, compare=False)


@dataclass(frozen=True, slots=True)
class Critique:
    """What an evaluator says about a solution: its score, its reasons if it writes any, and the tokens that it took."""

    score: float | None = None
    text: str | None = None
    num_tokens: int = 0


class Sampler(Protocol):
    """Samples completions. This is all that a user's own generator needs; engines inherit `BaseSampler`."""

    @property
    def name(self) -> str:
        """The name of the model and, if known, its revision."""
        ...

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        """Yield one completion for each seed of each request, in any order, as soon as it is ready."""
        ...


class ErrorReply(QuorumError):
    """A model server has answered with an error status.

    Attributes:
        text: the body of the reply, without API keys.
        headers: of the reply, with names in lower case.
    """

    def __init__(self, status: int, text: str, headers: Mapping[str, str] | None = None) -> None:
        super().__init__(f"the model server replied with status {status}.")
        self.status, self.text, self.headers = status, text, headers or {}


class LabelScorer(Protocol):
    """Scores how likely labels are after a prompt."""

    @property
    def name(self) -> str: ...

    def label_logprobs(self, prompts: Sequence[str], labels: Sequence[str]) -> list[tuple[float, ...] | None]:
        """log p(label | prompt) over the full vocabulary, one tuple per prompt, in the order of the labels.

        A prompt that cannot be processed, for example because it is too long, gets None and does not stop a long run.
        """
        ...


ReplyScore = tuple[tuple[float, ...] | None, int]


class ReplyScorer(Protocol):
    """Scores how a chat model would continue a reply of its own."""

    @property
    def name(self) -> str: ...

    def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        """For each reply, the log-probabilities of one-token labels, up to a constant, and the tokens not cached.

        A text that is too long gets None.
        """
        ...


class Evaluator(Protocol):
    """Scores how likely solutions are to be correct. This is all that a user's own needs; see `BaseEvaluator`."""

    @property
    def name(self) -> str: ...

    @property
    def num_tokens(self) -> int:
        """Tokens processed so far, which measure the evaluator's cost."""
        ...

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """P(correct) in [0, 1] of each solution; None if it cannot be scored, for example because it is too long."""
        ...
