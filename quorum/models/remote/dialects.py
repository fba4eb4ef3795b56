"""The requests that model servers understand, corrected from their own error messages.

`docs/solve.md` has a table of servers, and `tests/golden/servers` has their errors and replies.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, Self

from quorum.models.protocols import ErrorReply, Request, SamplingParams
from quorum.models.remote.errors import NO_SUCH_ENDPOINT, UNSUPPORTED, full_message

TOP_LOGPROBS = 20  # vLLM's default limit
SHORT_SEED_BITS = 31  # Gemini reads seeds of 32 bits with a sign
OTHER_NAMES = {"max_tokens": "max_completion_tokens", "seed": "random_seed"}  # of OpenAI's newer models; of Mistral
STREAMING = ("stream", "stream_options")
OPTIONAL = ("logprobs", "seed", "top_p", "min_p", "top_k", "presence_penalty", "stop", "temperature", *STREAMING)

_NO_TEMPLATE = re.compile(r"chat.?template.* (not set|must provide|not define|no longer allowed)", re.IGNORECASE)
_NEW_LIMIT = re.compile(r"use .?max_completion_tokens", re.IGNORECASE)
_NO_STREAM = re.compile(r"verified to stream", re.IGNORECASE)  # OpenAI, for some reasoning models
_TOP_K_FOR_ALL = re.compile(r"top_k must be -1", re.IGNORECASE)  # SGLang
_MOST_TOP_LOGPROBS = re.compile(r"top_logprobs\D*?(?:at most|equal to|<=|maximum|between 0 and|exceed)\D*(\d+)", re.I)


@dataclass(frozen=True, slots=True)
class Dialect:
    """The requests that a server understands.

    Attributes:
        chat: send messages to the chat endpoint, not plain text.
        may_switch: use the other endpoint if the server lacks this one, or the model has no chat template.
        left_out: fields that the server does not support, among OPTIONAL.
        renamed: fields that it knows by their name in OTHER_NAMES.
        top_k_for_all: the value of `top_k` that keeps all tokens.
        short_seeds: the server reads only short seeds.
        max_top_logprobs: the most alternatives per token that the server returns.
        penalty_field: its field for a repetition penalty, which is turned off because numbers repeat in calculations.
        may_cache: it may answer from a cache, or ignore the temperature. Only log-probabilities tell that from a
            model that is sure of its text, so they are always asked for.
    """

    chat: bool
    may_switch: bool
    left_out: frozenset[str] = frozenset()
    renamed: frozenset[str] = frozenset()
    top_k_for_all: int = 0
    short_seeds: bool = False
    max_top_logprobs: int = TOP_LOGPROBS
    penalty_field: str | None = None
    may_cache: bool = True

    @property
    def path(self) -> str:
        return "/chat/completions" if self.chat else "/completions"

    def sampling(
        self, request: Request, params: SamplingParams, *, seed: int, limit: int | None, stream: bool = False
    ) -> dict[str, Any]:
        """The body that asks for one sample.

        Args:
            limit: maximum number of tokens; None lets the text fill the context.
            stream: ask for the reply in pieces, with the number of its tokens at the end.
        """
        fields: dict[str, Any] = {"temperature": params.temperature, "top_p": params.top_p}
        fields["seed"] = seed % 2**SHORT_SEED_BITS if self.short_seeds else seed
        if limit is not None or not self.chat:  # without the field, a plain completion ends after 16 tokens
            fields["max_tokens"] = limit
        for name in ("top_k", "min_p", "presence_penalty"):
            if getattr(params, name) or name in params.explicit:
                fields[name] = getattr(params, name)
        if fields.get("top_k") == 0:
            fields["top_k"] = self.top_k_for_all
        if self.penalty_field is not None:
            fields[self.penalty_field] = 1.0
        if params.stop_strings:
            fields["stop"] = list(params.stop_strings)
        if stream and "stream" not in self.left_out and params.extra_body.get("stream", True):
            fields |= {"stream": True, "stream_options": {"include_usage": True}}
        # llama.cpp returns no log-probabilities for 0, 20 alternatives without a number, and refuses them with tools
        num_top = max(params.num_alternatives, 1) if self.may_cache else params.num_alternatives
        logprobs = self._logprobs(num_top) if num_top and "tools" not in params.extra_body else {}
        return {**self._prompt(request), **self._known(fields), **logprobs, **params.extra_body}

    def scoring(self, prompt: str, *, num_top: int, echo: bool = False) -> dict[str, Any]:
        """The body that asks for the most likely next tokens, or with `echo`, for the prompt's own tokens."""
        fields = self._known({"temperature": 1.0, "top_p": 1.0, "max_tokens": 1})
        body = {**self._prompt(Request(prompt, ())), **fields, **self._logprobs(num_top)}
        return body | ({"echo": True} if echo else {})

    def corrected(self, error: ErrorReply) -> Self | None:
        """The dialect that avoids this error; None if the error has another cause."""
        said = full_message(error)
        if self.may_switch and (error.status in NO_SUCH_ENDPOINT or _NO_TEMPLATE.search(said)):
            return replace(self, chat=not self.chat, may_switch=False)
        if (found := _MOST_TOP_LOGPROBS.search(said)) and 0 < int(found[1]) < self.max_top_logprobs:
            return replace(self, max_top_logprobs=int(found[1]))
        if "logprob" in said.lower() and "logprobs" not in self.left_out:
            return replace(self, left_out=self.left_out | {"logprobs"})
        if self.penalty_field is not None and self.penalty_field in said:
            return replace(self, penalty_field=None)
        if self.top_k_for_all == 0 and _TOP_K_FOR_ALL.search(said):
            return replace(self, top_k_for_all=-1)
        if _NEW_LIMIT.search(said) and "max_tokens" not in self.renamed:
            return replace(self, renamed=self.renamed | {"max_tokens"})
        return self._without_unsupported(said)

    def _without_unsupported(self, said: str) -> Self | None:
        """The dialect without the fields that a message names as unsupported."""
        named = {name for name in OPTIONAL if name not in self.left_out and self._is_named(name, said)}
        if "seed" in named and not self.short_seeds and not UNSUPPORTED.search(said):
            return replace(self, short_seeds=True)
        if "stream" in named and _NO_STREAM.search(said):
            return replace(self, left_out=self.left_out | {"stream"})
        if "stream_options" in named:  # the message may say what it needs: stream
            named -= {"stream"}
        if not named or not UNSUPPORTED.search(said):
            return None
        if named == {"seed"} and "seed" not in self.renamed:
            return replace(self, renamed=self.renamed | {"seed"})
        if {"temperature", "top_p"} <= named and "both" in said:  # Claude takes either of them
            named -= {"temperature"}
        return replace(self, left_out=self.left_out | named)

    def _is_named(self, name: str, said: str) -> bool:
        """Whether a message names a field, perhaps in camelCase, as xAI's do."""
        sent = OTHER_NAMES[name] if name in self.renamed else name
        if sent == "stop":  # also a common word
            return re.search(r"""(['"`]|parameters?:? |: )stop\b""", said) is not None
        return re.search(rf"(?<![a-z]){sent.replace('_', '_?')}(?![a-z])", said, re.IGNORECASE) is not None

    def _known(self, fields: Mapping[str, Any]) -> dict[str, Any]:
        """The fields that the server supports, under its names."""
        return {
            OTHER_NAMES[name] if name in self.renamed else name: value
            for name, value in fields.items()
            if name not in self.left_out
        }

    def _prompt(self, request: Request) -> dict[str, Any]:
        if not self.chat:
            return {"prompt": request.prompt}
        return {"messages": list(request.api_messages) or request.chat_messages}

    def _logprobs(self, num_top: int) -> dict[str, Any]:
        if "logprobs" in self.left_out:
            return {}
        num_top = min(num_top, self.max_top_logprobs)
        return {"logprobs": True, "top_logprobs": num_top} if self.chat else {"logprobs": num_top}
