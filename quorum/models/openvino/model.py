"""The model as the server's routes use it: prompts in, pieces of replies and verdicts out."""

import asyncio
import contextlib
import json
from collections.abc import AsyncGenerator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from jinja2 import TemplateError
from jinja2.sandbox import ImmutableSandboxedEnvironment

from quorum.errors import InputError
from quorum.models.local.checkpoint import read_config, read_template
from quorum.models.openvino.batching import Batch
from quorum.models.openvino.grammars import Grammars
from quorum.models.openvino.replies import THOUGHT_ENDS, Delta, MessageParts, StopStrings, joined
from quorum.models.openvino.requests import Body, VerdictBody
from quorum.models.openvino.vocabulary import VERDICT_FILE, Vocabulary
from quorum.models.protocols import ReplyScore
from quorum.models.template_date import DAY

NUM_WITH_ALTERNATIVES = 4  # last tokens of a reply, where a judge's verdict stands; each costs a search of its own


@dataclass(frozen=True)
class Prompt:
    """The tokens of a request, and the settings that all its choices share."""

    tokens: list[int]
    settings: dict[str, Any]


@dataclass(frozen=True)
class Piece:
    """A part of one choice. The last one has `finish_reason` and `num_tokens`."""

    delta: Delta
    logprobs: list[dict[str, Any]] = field(default_factory=list)
    finish_reason: str | None = None
    num_tokens: int = 0


class Model:
    """A converted model. It answers while `batch.run` is running; for the arguments, see `Batch`."""

    def __init__(self, folder: Path, *, context: int, num_threads: int | None) -> None:
        self._vocabulary = vocabulary = Vocabulary(folder)
        self.batch = Batch(folder, context=context, num_threads=num_threads, eos=vocabulary.eos)
        self._grammars = Grammars(folder, self.batch.tokenizer, eos=vocabulary.eos)
        self._context = min(context, read_config(folder)["max_position_embeddings"])
        self._num_adapted = json.loads((folder / VERDICT_FILE).read_bytes())["num_adapted_tokens"]
        template = read_template(folder)
        self._can_reason = "enable_thinking" in template
        jinja = ImmutableSandboxedEnvironment(trim_blocks=True, lstrip_blocks=True)  # as in transformers
        self._template = jinja.from_string(template, {"strftime_now": DAY.strftime})

    async def warm_up(self) -> None:
        """Read the fixed start of all chats. The first step also packs the weights, which takes seconds."""
        start, _, _ = self._chat([{"role": "user", "content": "\0"}]).partition("\0")
        await self.batch.read(self._vocabulary.encode(start) or [self._vocabulary.eos])
        self._vocabulary.text(0)

    def prompt(self, body: Body) -> Prompt:
        """Raises InputError if the request cannot run."""
        text, reasons = body.prompt, False
        if body.messages:
            options = body.chat_template_kwargs | ({"tools": body.offered_tools} if body.offered_tools else {})
            text = self._chat([message.for_template() for message in body.messages], options)
            reasons = self._can_reason and not text.rstrip().endswith(THOUGHT_ENDS)
        tokens = self._vocabulary.encode(text)
        if not tokens:
            raise InputError("the request has neither a prompt nor messages.")
        room = self._context - len(tokens)
        if room < 1:
            raise InputError(f"the prompt has {len(tokens):,} tokens, and the context length is {self._context:,}.")
        settings: dict[str, Any] = {"max_new_tokens": min(body.max_tokens or room, room)}
        if (grammar := body.reply_grammar()) is not None:
            settings["structured_output_config"] = self._grammars.constraint(grammar, reasons=reasons)
        return Prompt(tokens, settings)

    async def choice(self, body: Body, prompt: Prompt, number: int) -> AsyncGenerator[Piece]:
        """The pieces of one sample, as they are written."""
        stops, parts = StopStrings(body.stop_strings), MessageParts(has_tools=bool(body.offered_tools))
        as_delta = parts.add if body.messages else _as_content
        tokens: list[int] = []
        logprobs: list[dict[str, Any]] = []
        has_ended = False
        sample = self.batch.sample(prompt.tokens, **prompt.settings, **body.settings(number))
        async with contextlib.aclosing(sample):
            async for token, logprob in sample:
                if has_ended := token == self._vocabulary.eos and not body.ignore_eos:
                    break
                tokens.append(token)
                if body.num_alternatives:
                    logprobs.append({"token": self._vocabulary.text(token), "logprob": logprob, "top_logprobs": []})
                delta = as_delta(stops.add(self._vocabulary.token_bytes[token]))
                if body.num_alternatives > 1:  # sent at the end, once the last ones have their alternatives
                    yield Piece(delta)
                else:
                    yield Piece(delta, logprobs)
                    logprobs = []
                if has_ended := stops.is_met:
                    break
        if logprobs:
            await self._add_alternatives(prompt.tokens + tokens, logprobs, body.num_alternatives)
        delta = joined([as_delta(stops.rest()), parts.rest()])
        reason = "tool_calls" if parts.num_calls else "stop"
        yield Piece(delta, logprobs, reason if has_ended else "length", len(tokens))

    async def verdict(self, body: VerdictBody) -> ReplyScore:
        """See `ReplyScorer`. The graph lifts the labels above all other tokens."""
        tokens = self._vocabulary.encode(self._chat([{"role": "user", "content": body.message}]) + body.reply)
        if len(tokens) >= self._context:
            return None, 0
        tokens[-self._num_adapted :] = [token + self._vocabulary.size for token in tokens[-self._num_adapted :]]
        num_unread = self.batch.num_unread(tokens)
        found = await self.batch.likeliest(tokens, len(body.labels))
        by_text = {self._vocabulary.text(token): logprob for token, logprob in found.items()}
        if by_text.keys() != set(body.labels):
            raise InputError(f"the verifier chooses between {sorted(by_text)}; got the labels {body.labels}.")
        return tuple(by_text[label] for label in body.labels), num_unread

    async def _add_alternatives(self, text: list[int], logprobs: Sequence[dict[str, Any]], number: int) -> None:
        """Fill `top_logprobs` of the last tokens of a text."""
        places = range(-min(NUM_WITH_ALTERNATIVES, len(logprobs)), 0)
        searches = await asyncio.gather(*(self.batch.likeliest(text[:place], number) for place in places))
        for place, found in zip(places, searches, strict=True):
            likeliest = sorted(found.items(), key=lambda pair: -pair[1])
            logprobs[place]["top_logprobs"] = [{"token": self._vocabulary.text(t), "logprob": p} for t, p in likeliest]

    def _chat(self, messages: Sequence[Mapping[str, str]], options: Mapping[str, Any] | None = None) -> str:
        fixed = {"messages": messages, "add_generation_prompt": True}
        try:
            return self._template.render({"enable_thinking": False, **(options or {}), **fixed})
        except (TemplateError, TypeError) as error:
            raise InputError(f"the model's chat template rejects the request: {error}") from error


def _as_content(text: str) -> Delta:
    return {"content": text} if text else {}
