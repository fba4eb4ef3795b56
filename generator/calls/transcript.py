"""One sample that runs Python, turn by turn: it builds each request, and the final completion. It does no I/O."""

import re
from collections.abc import Sequence
from dataclasses import replace

from quorum.generator.calls.protocols import Fenced
from quorum.generator.calls.turns import Call, Message, Turn, output_block, read_turn
from quorum.models import Completion, Request
from quorum.models.remote.errors import TOO_LONG
from quorum.seeds import sample_seed

MAX_CALLS = 100
NO_CALLS_LEFT = "That was the last call. Answer without Python now."
NUM_REPEATS = 3  # of one call with one output; a small model may go on until its token limit
REPEATED = "You already have this result. Answer without Python now."
NO_OUTPUT = "The code printed nothing."
_MARKUP = re.compile(r"<(?=[|｜]|/?(?:think|tool_))|``(?=`)")  # could end an output's block or turn


class Transcript:
    """The turns of one sample.

    Args:
        first: the request of its first turn, from `protocol.first`.
        sample: the index of its seed.
        max_tokens: no turn starts once the sample is this long.

    Attributes:
        request: of the next turn, with one seed.
        parts: the completion of each turn.
    """

    def __init__(self, protocol: Fenced, first: Request, sample: int, max_tokens: int | None) -> None:
        self._protocol, self._seed, self._max_tokens = protocol, first.seeds[sample], max_tokens
        on_text, number = first.on_text, first.samples[sample] if first.samples else sample
        own_text = None if on_text is None else lambda _, text: on_text(sample, text)
        self.request = replace(first, seeds=(self._seed,), samples=(number,), slots=None, on_text=own_text)
        self.parts: list[Completion] = []
        self._turns: list[Turn] = []
        self._messages: list[Message] = []
        self._texts: list[str] = []
        self._results: list[tuple[str, str]] = []  # the code and output of each call
        self._num_kept, self._is_cut_off = 0.0, False

    def add(self, part: Completion) -> Sequence[Call]:
        """Add the model's turn, and return the calls to run. Without any, the sample has ended."""
        turn, earlier = self._read(part), self._calls
        self.parts.append(part)
        self._turns.append(turn)
        self._messages.append(turn.message)
        self._texts += [turn.text.strip(), *(f"```python\n{_inert(call.code)}\n```" for call in turn.calls)]
        self._num_kept += _num_kept(part, turn)
        is_too_long = self._max_tokens is not None and self._num_kept >= self._max_tokens
        self._is_cut_off = bool(turn.calls) and (is_too_long or len(earlier) >= MAX_CALLS)
        return () if self._is_cut_off else turn.calls

    def _read(self, part: Completion) -> Turn:
        """A block only illustrates the solution if it has run before, or if the model calls Python in another form."""
        turn = read_turn(part, self._protocol.forms, number=len(self._turns))
        has_other_form = any(earlier.form != "fenced" for earlier in self._turns)
        if turn.form == "fenced" and not self.request.is_raw and (has_other_form or turn.calls[0] in self._calls):
            return read_turn(part, ())
        return turn

    @property
    def _calls(self) -> list[Call]:
        return [call for turn in self._turns for call in turn.calls]

    def answer(self, outputs: Sequence[str]) -> None:
        """Add the outputs of the last turn's calls."""
        turn, shown = self._turns[-1], [_inert(output) or NO_OUTPUT for output in outputs]
        self._results += zip((call.code for call in turn.calls), outputs, strict=True)
        if len(self._calls) >= MAX_CALLS:
            shown[-1] += f"\n{NO_CALLS_LEFT}"
        elif outputs[-1] and self._results[-NUM_REPEATS:] == self._results[-1:] * NUM_REPEATS:
            shown[-1] += f"\n{REPEATED}"
        blocks = [f"{code}\n{output_block(o)}" for code, o in zip(self._texts[-len(shown) :], shown, strict=True)]
        self._texts[-len(shown) :] = blocks
        self._messages += turn.answers(shown)
        seed = sample_seed(self._seed, "turn", len(self._turns))
        self.request = replace(self._protocol.next(self.request, turn, shown), seeds=(seed,), is_urgent=True)
        if self.request.on_text is not None:
            streamed = blocks if turn.form == "tools" else map(output_block, shown)
            self.request.on_text(0, "\n" + "\n".join(streamed) + "\n")

    @property
    def completion(self) -> Completion:
        """The whole sample. Its probabilities are unknown if parts of it are not the model's."""
        first, last = self.parts[0], self.parts[-1]
        if not self._calls:
            return replace(last, is_chat=last.is_chat or self.request.is_raw, tool_calls=(), message=None)
        is_cut_off = self._is_cut_off or bool(TOO_LONG.search(last.error or ""))  # the context is full
        has_text = is_cut_off or last.finish_reason not in ("error", "cancelled")
        reasoning = "\n\n".join(filter(None, (turn.reasoning.strip() for turn in self._turns)))
        return Completion(
            request=0,
            sample=0,
            text="\n".join(filter(None, self._texts)) if has_text else "",
            num_tokens=sum(part.num_tokens for part in self.parts),
            num_prompt_tokens=first.num_prompt_tokens,
            finish_reason="length" if is_cut_off else last.finish_reason,
            error=None if is_cut_off else last.error,
            reasoning=reasoning if reasoning and has_text else None,
            num_reasoning_tokens=sum(part.num_reasoning_tokens or 0 for part in self.parts) or None,
            is_chat=first.is_chat or self.request.is_raw,
            provenance=first.provenance,
            is_estimated=any(part.is_estimated for part in self.parts),
            is_prompt_shared=first.is_prompt_shared,
            turns=tuple(self._messages) if has_text else (),
            num_reread_tokens=sum(part.num_prompt_tokens for part in self.parts[1:]),
            limit=f"the limit of {MAX_CALLS} calls of Python" if len(self._calls) > MAX_CALLS else last.limit,
        )


def _num_kept(part: Completion, turn: Turn) -> float:
    """The tokens of a turn without what followed its calls, such as a base model's imagined output."""
    written, kept = len(part.text) + len(part.reasoning or ""), len(turn.message["content"])
    is_shortened = turn.form in ("tagged", "fenced") and written > kept + len(turn.reasoning)
    return part.num_tokens * (kept / written if is_shortened else 1)


def _inert(text: str) -> str:
    return _MARKUP.sub(r"\g<0> ", text)
