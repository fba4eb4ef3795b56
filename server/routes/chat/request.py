"""The body of a chat request: its conversation, the options of the vote, and those for the generator."""

import json
import re
import secrets
from itertools import groupby
from operator import itemgetter
from typing import Annotated, Any, Literal, Self

from pydantic import ConfigDict, Field, StringConstraints, field_validator, model_validator

from quorum.models.replies import provider_fields
from quorum.reranking.strategies import VOTE
from quorum.server.errors import SERVER_OPTION
from quorum.server.routes import (
    MAX_SEED,
    MAX_TEXT,
    Body,
    MaxTokens,
    NumSamples,
    Stop,
    Store,
    Temperature,
    Text,
    Timeout,
    VoteOptions,
)
from quorum.server.routes.solve import SolveOptions
from quorum.solving.options import OPTIONS

MAX_MESSAGES = 2048
VOTE_OPTIONS = frozenset((*VoteOptions.model_fields, "timeout_s", "stop_rule"))
_SAMPLING = frozenset(("n", "temperature", "top_p", "max_tokens", "max_completion_tokens", "seed"))
_DELIVERY = frozenset(("model", "messages", "stream", "stream_options", "logprobs", "top_logprobs"))
# These do not change a reply, so a generator that does not know them can do without.
_BOOKKEEPING = frozenset(("user", "store", "metadata", "service_tier", "safety_identifier", "prompt_cache_key"))
_NEUTRAL = {"frequency_penalty": 0, "logit_bias": {}, "response_format": {"type": "text"}, "modalities": ["text"]}
_TOOL_OPTIONS = ("tools", "tool_choice", "parallel_tool_calls")
# With these, some model servers and gateways would write more than the limits count, or use another template or server.
_REFUSED = frozenset(
    "best_of use_beam_search n_cmpl n_predict max_new_tokens options prompt chat_template kv_transfer_params api_base "
    "base_url api_key extra_body extra_headers fallbacks models tokenize".split()
)
_PROGRESS = re.compile(r"\A(?:(?:Drawing|\d+ of) (?:up to )?\d+ samples?(?: finished)?\.\n)+")  # of our own streams

Name = Annotated[str, StringConstraints(max_length=256)]
Penalty = Annotated[float, Field(ge=-2, le=2)]


class Part(Body):
    """Base class of the parts of a request. Clients send replies back with fields of their own, which are ignored."""

    model_config = ConfigDict(extra="ignore")


class TextPart(Part):
    """Text within a message."""

    type: Literal["text"]
    text: Text


def only_text(content: Any) -> Any:
    """Refuse other parts of a message by their name."""
    for part in content if isinstance(content, list) else ():
        for kind, name in (
            ("image", "Images are"),
            ("audio", "Audio is"),
            ("file", "Files are"),
            ("video", "Video is"),
        ):
            if isinstance(part, dict) and kind in str(part.get("type")):
                raise ValueError(f"{name} not supported. Send only text.")
    return content


class ChatMessage(Part):
    """One message of the conversation."""

    role: Literal["system", "developer", "user", "assistant", "tool"]
    content: Text | Annotated[list[TextPart], Field(max_length=64)] | None = None
    name: Annotated[str, StringConstraints(max_length=64)] | None = None
    refusal: Text | None = None
    reasoning_content: Text | None = None
    reasoning: Any = None
    reasoning_details: Any = None
    tool_calls: list[dict[str, Any]] | None = None
    tool_call_id: Name | None = None

    _check_content = field_validator("content", mode="before")(only_text)

    @property
    def text(self) -> str:
        content = self.content or ""
        return content if isinstance(content, str) else "\n".join(part.text for part in content)

    @property
    def template_role(self) -> str:
        """Few chat templates know the role `developer`."""
        return "system" if self.role == "developer" else self.role

    def for_samples(self) -> dict[str, Any]:
        """The message in the form that all model servers read. Only one with calls keeps its reasoning."""
        fields = {name: value for name in ("name", "tool_calls", "tool_call_id") if (value := getattr(self, name))}
        if self.tool_calls:
            fields |= provider_fields(
                {**vars(self), "reasoning_content": _PROGRESS.sub("", self.reasoning_content or "")}
            )
        return {"role": self.template_role, "content": self.text, **fields}


class StreamOptions(Part):
    """OpenAI's options for streams."""

    include_usage: bool = False
    include_obfuscation: bool = False


class ChatRequest(VoteOptions):
    """A conversation. Options that are not listed here go to the model server.

    `stop_rule` is the `stop` of `/v1/solve`.
    """

    model_config = ConfigDict(extra="allow")

    model: Name = Field(description="`quorum` or any other name for a vote; the generator's own name for none.")
    messages: Annotated[list[ChatMessage], Field(min_length=1, max_length=MAX_MESSAGES)]
    n: NumSamples | None = Field(
        None, description="Number of replies to sample. A vote always has one choice, and 1 means the default."
    )
    temperature: Temperature | None = None
    top_p: Annotated[float, Field(le=1)] | None = Field(None, description="From 0, which acts like temperature 0.")
    top_k: Annotated[int, Field(ge=-1, lt=2**31)] | None = None
    min_p: Annotated[float, Field(ge=0, le=1)] | None = None
    max_tokens: MaxTokens | None = None
    max_completion_tokens: MaxTokens | None = None
    seed: Annotated[int, Field(ge=-(2**63), le=2**64 - 1)] | None = Field(
        None, description="Without one, or with -1, the samples are fresh."
    )
    stop: Name | Annotated[list[Name], Field(max_length=64)] | None = None
    frequency_penalty: Penalty | None = None
    presence_penalty: Penalty | None = None
    tools: list[dict[str, Any]] | None = None
    response_format: dict[str, Any] | None = None
    chat_template_kwargs: dict[Name, bool | int | Text] | None = None
    logprobs: Literal[False, True] | None = Field(None, description="Only without a vote.")
    stream: bool | None = False
    stream_options: StreamOptions | None = None
    user: Name | None = None
    store: Store = None
    stop_rule: Stop | None = None
    timeout_s: Timeout | None = None

    @model_validator(mode="after")
    def _check(self) -> Self:
        if refused := sorted(_REFUSED.intersection([*(self.model_extra or ()), *(self.chat_template_kwargs or ())])):
            raise ValueError(f"`{refused[0]}` is not supported. Remove it.")
        if fixed := sorted(OPTIONS.keys() & (self.model_extra or ())):
            raise ValueError(SERVER_OPTION.format(fixed[0]))
        if (self.top_p or 0) < 0:
            raise ValueError("`top_p` must be between 0 and 1.")
        if not all(tool.get("type") or tool.get("function") for tool in self.tools or ()):
            raise ValueError('Each of the `tools` needs a type, as in {"type": "function", "function": {...}}.')
        if len(self.question) > MAX_TEXT:
            raise ValueError(f"The last user message must be at most {MAX_TEXT} characters.")
        calls = [(message.tool_calls, message.reasoning, message.reasoning_details) for message in self.messages]
        json.dumps([self.model_extra, self.tools, self.response_format, calls], allow_nan=False)  # raises ValueError
        return self

    @property
    def question(self) -> str:
        """The last user message that has text; "" if there is none."""
        return next((message.text for message in reversed(self._said) if message.role == "user"), "")

    @property
    def first_question(self) -> str:
        return next((message.text for message in self._said if message.role == "user"), "")

    @property
    def earlier(self) -> list[tuple[str, str]]:
        """Role and text of the messages before the question, and of system messages after it.

        Messages of the same role in a row are joined, since many chat templates require the roles to alternate.
        """
        last = max(i for i, message in enumerate(self._said) if message.role == "user")
        turns = [
            (said.template_role, said.text)
            for i, said in enumerate(self._said)
            if i < last or said.template_role == "system"
        ]
        return [(role, "\n\n".join(text for _, text in group)) for role, group in groupby(turns, key=itemgetter(0))]

    @property
    def _said(self) -> list[ChatMessage]:
        return [message for message in self.messages if message.text.strip()]

    @property
    def is_structured(self) -> bool:
        """Whether it has tools, a format or a prefill. Its messages then go to the generator without our prompt."""
        has_begun = [said.role for said in self._said if said.template_role != "system"][-1:] == ["assistant"]
        return has_begun or self._has_calls or not {"tools", "response_format"}.isdisjoint(self.generator_options())

    @property
    def needs_tools(self) -> bool:
        """Whether the request requires a tool call, or continues after one."""
        return self._has_calls or getattr(self, "tool_choice", None) not in (None, "auto", "none")

    @property
    def _has_calls(self) -> bool:
        return any(message.tool_calls or message.role == "tool" for message in self.messages)

    def generator_options(self) -> dict[str, Any]:
        """The options that shape each sample, and that `/v1/solve` does not have."""
        unused = VOTE_OPTIONS | _SAMPLING | _DELIVERY | _BOOKKEEPING | set(() if self.tools else _TOOL_OPTIONS)
        options = self.model_dump(exclude=set(unused))
        return {name: value for name, value in options.items() if value is not None and value != _NEUTRAL.get(name)}

    def why_no_vote(self) -> str | None:
        """Why the request can only pass through; None if samples can vote on it."""
        if not self.question:
            return "The conversation needs a user message with text."
        for name in ("logprobs", "functions", "audio"):
            if getattr(self, name, None):
                return f"`{name}` needs a generator behind a URL, and its own name as `model`."
        return None

    def forwarded(self) -> dict[str, Any]:
        """The body for the model server, when the request passes through."""
        return self.model_dump(exclude=set(VOTE_OPTIONS), exclude_unset=True)

    def solve_options(self, *, is_greedy: bool = False) -> SolveOptions:
        """The same options for `/v1/solve`.

        `n` = 1 means the server's default, because many clients always send it. A temperature or `top_p` of 0 asks for
        a repeatable answer, and gets a vote with the server's temperature and seed. Temperatures below 0.01 are rounded
        up to it. Evaluators have learned from solutions in words, so calls and JSON values get the majority vote unless
        the request names a strategy.

        Args:
            is_greedy: draw one greedy sample for a repeatable answer.
        """
        repeats = 0 in (self.temperature, self.top_p)
        own_seed = None if repeats else secrets.randbelow(MAX_SEED)
        given: dict[str, Any] = {
            "n": None if self.n == 1 else self.n,
            "temperature": max(0.01, self.temperature) if self.temperature else None,
            **({"n": 1, "temperature": 0} if repeats and is_greedy else {}),
            "top_p": self.top_p or None,
            "max_tokens": self.max_completion_tokens or self.max_tokens,
            "seed": own_seed if self.seed is None or self.seed == -1 else self.seed % (MAX_SEED + 1),
            "stop": self.stop_rule,
            **{name: getattr(self, name) for name in self.model_fields_set & VOTE_OPTIONS - {"stop_rule"}},
            "strategy": self.strategy or (VOTE if self.is_structured else None),
        }
        given = {name: value for name, value in given.items() if value is not None}
        return SolveOptions(stream=bool(self.stream), **given)
