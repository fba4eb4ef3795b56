"""A question that comes from a chat, whose samples may call tools, write JSON or reply in words."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from quorum.answers import Reading, extract_answer
from quorum.answers.comparing.equivalence import LiveClusters
from quorum.answers.policy import Policy
from quorum.answers.reading import read_sample
from quorum.models import Completion
from quorum.solving.conclusions import (
    answer_field,
    fields_in,
    is_code,
    parse_json,
    short_fields,
    spelled,
    without_explanations,
)
from quorum.types import Candidate

NO_CALL = "no tool call"  # the vote of a reply in words without a final answer, against those that call a tool
MIN_IN_WORDS = 0.7  # with this share of replies without a number, a number in another one is no answer
MAX_SHORT_REPLY = 200  # characters of a reply that votes by its text
NUM_FIRST_REPLIES = 2  # they show whether a chat has an answer to vote on
MAX_BARE_ANSWER = 20  # characters; a reply such as "Yes, it is." is an answer by itself

_CALCULATION = re.compile(r"[\d)}]\s*[=≈]\s*\S{0,3}[\d\\]|\b[a-z]\s*=\s*-?\d|\\(?:frac|sqrt|times|cdot|[(\[])")
_LIST_MARK = re.compile(r"^\W*\d+[.)]\s", re.MULTILINE)


@dataclass(frozen=True, kw_only=True)
class Conversation:
    """What a chat needs beyond a question. It always gets a reply, unless `max_risk` withholds it.

    Attributes:
        messages: in OpenAI's format; a model server gets them instead of the prompt. Empty uses the prompt.
        wants_json: a reply that calls no tool votes only if it is JSON.
        is_math: it is one math question that names no format. Other chats reach the model unchanged.
        starts_all: all samples start at once, because a vote is likely. Otherwise the first two come first, and the
            rest only if those have something to vote on.
    """

    messages: tuple[Mapping[str, Any], ...] = field(default=(), hash=False)
    wants_json: bool = False
    is_math: bool = False
    starts_all: bool = True


class ChatVote:
    """Decides what the replies to one chat vote for.

    Args:
        readings: of the samples, by index. They are changed along with the votes.

    Attributes:
        has_vote: None until the first replies have shown it.
    """

    def __init__(self, chat: Conversation, readings: dict[int, Reading], policy: Policy) -> None:
        self._chat, self._readings, self._policy = chat, readings, policy
        self._clusters = LiveClusters(self._policy)
        self._spellings: dict[str | int, Any] = {}  # the first of all equivalent values, by their key
        self._tools: dict[int, tuple[str, ...]] = {}  # that each whole reply calls
        self._gists: dict[str | None, str] = {}  # the short fields of votes without an answer field
        self._in_words: set[int] = set()  # whole replies without an answer
        self._num_heard = 0
        self.has_vote = True if chat.starts_all or chat.wants_json else None

    def hear(self, reply: Completion) -> None:
        """Take note of one of the first replies, which has been read."""
        if self.has_vote is None:
            self._num_heard += 1
            if self._has_answer(reply):
                self.has_vote = True
            elif self._num_heard == NUM_FIRST_REPLIES:
                self.has_vote = False

    def _has_answer(self, reply: Completion) -> bool:
        """Whether a reply has an answer, or may have been on its way to one."""
        words = "\n".join(reply.text.split("```")[::2]).strip()  # without its code
        if reply.tool_calls or reply.finish_reason == "error" or len(reply.text.strip()) <= MAX_BARE_ANSWER:
            return True
        if self._readings[reply.sample].is_marked or fields_in(reply.text) or _CALCULATION.search(words):
            return True
        last_line = _LIST_MARK.sub("", words).rpartition("\n")[2]
        return any(map(str.isdigit, last_line))

    def with_vote(self, candidate: Candidate, completion: Completion) -> Candidate:
        """The candidate with what it votes for as its answer. A broken or cut-off call or value does not vote."""
        is_structured = bool(completion.tool_calls) or self._chat.wants_json
        silent = _voting(candidate, None) if is_structured else candidate
        if completion.finish_reason != "stop" or not (is_structured or completion.text.strip()):
            return silent
        try:
            voter = self._structured(candidate, completion) if is_structured else self._written(candidate)
        except ValueError, RecursionError:
            return silent
        self._tools[candidate.sample] = tuple(sorted(call.name for call in completion.tool_calls))
        return voter

    def settled(self, candidates: Sequence[Candidate]) -> list[Candidate]:
        """The votes once all replies are there."""
        if any(self._tools.values()):
            candidates = [_voting(c, NO_CALL) if c.sample in self._in_words else c for c in candidates]
            candidates = _largest_group_first(candidates, self._tools)
        else:
            candidates = self._without_strays(candidates)
        gists = {c.sample: self._gists.get(c.answer, c.answer) for c in candidates if c.answer is not None}
        is_split = len(set(gists.values())) < len({c.answer for c in candidates} - {None})
        return _largest_group_first(candidates, gists) if is_split else candidates

    def _structured(self, candidate: Candidate, completion: Completion) -> Candidate:
        if not completion.tool_calls:
            return _voting(candidate, self._conclusion(parse_json(completion.text)))
        calls = [(call.name, parse_json(call.arguments.strip() or "{}")) for call in completion.tool_calls]
        vote = "; ".join(sorted(f"{name}({self._conclusion(value) or spelled(value)})" for name, value in calls))
        if not any(answer_field(value) for _, value in calls):
            self._gists[vote] = "; ".join(sorted(f"{name}({spelled(short_fields(value))})" for name, value in calls))
        text = completion.text or "; ".join(sorted(f"{name}({spelled(value)})" for name, value in calls))
        return replace(_voting(candidate, vote), generation=text)  # for the evaluator and the history

    def _written(self, candidate: Candidate) -> Candidate:
        is_marked = candidate.answer is not None and self._readings[candidate.sample].is_marked
        if fields := fields_in(candidate.generation):
            if (found := answer_field(fields)) is None and (marked := _marked_answer(fields)) is not None:
                found = "", marked
            if found is None or not isinstance(found[1], str | int | float) or is_code(found[1]):
                return _voting(candidate, self._conclusion(fields))
            reading = self._readings[candidate.sample] = Reading(_answer(found[1]), is_marked=True)
            return replace(candidate, answer=reading.answer)
        if candidate.answer is not None and not is_marked and (code := _code_with_last_number(candidate.generation)):
            return _voting(candidate, code)
        if candidate.answer is not None:
            return candidate
        self._in_words.add(candidate.sample)
        text = " ".join(candidate.generation.split())
        if len(text) > MAX_SHORT_REPLY:
            return candidate
        return _voting(candidate, self._spellings.setdefault("reply:" + text.casefold().strip(" .!*\"'`"), text))

    def _conclusion(self, value: Any) -> str | None:
        """The answer field, or else all but explanations. None if the answer is empty."""
        if (found := answer_field(value)) is None:
            vote = spelled(without_explanations(value))
            self._gists[vote] = spelled(short_fields(value) or value)
            return vote
        name, given = found
        if not isinstance(given, str | int | float) or is_code(given):
            return spelled({name: without_explanations(given)})
        if (answer := _answer(given)) is None:
            return None
        return spelled(self._spellings.setdefault(self._clusters.number(answer), {name: given}))

    def _without_strays(self, candidates: Sequence[Candidate]) -> list[Candidate]:
        """A text that no other reply repeats is no vote. Nor is an unmarked number, if most replies have none."""
        counts = Counter(c.answer for c in candidates)
        are_words = self.has_vote is False or len(self._in_words) >= MIN_IN_WORDS * len(self._tools)

        def settled(c: Candidate) -> Candidate:
            if c.sample in self._in_words:
                return replace(c, answer=None, is_literal=False) if counts[c.answer] == 1 else c
            return _voting(c, None) if are_words and not (c.is_literal or self._readings[c.sample].is_marked) else c

        return list(map(settled, candidates))


def _largest_group_first(candidates: Sequence[Candidate], groups: Mapping[int, object]) -> list[Candidate]:
    """Replies outside the largest group lose their votes if they could win, such as those that call another tool."""
    sizes = Counter(groups.values())
    leading = {sample for sample, group in groups.items() if sizes[group] == max(sizes.values())}
    votes = Counter(c.answer for c in candidates if c.sample in leading)
    if max(votes.values()) > sum(c.answer is not None and c.sample not in leading for c in candidates):
        return list(candidates)
    return [c if c.sample in leading else _voting(c, None) for c in candidates]


def _marked_answer(fields: Mapping[str, Any]) -> str | None:
    """The last answer that any field marks."""
    texts = (text for text in reversed(list(fields.values())) if isinstance(text, str))
    readings = (read_sample(text, finish_reason="stop") for text in texts if "\\boxed" in text or not is_code(text))
    return next((reading.answer for reading in readings if reading.is_marked), None)


def _code_with_last_number(text: str) -> str | None:
    """The blocks of code in a reply, unless a number follows them. A number in code is no answer."""
    parts = text.split("```")
    return None if any(map(str.isdigit, parts[-1])) else "\n".join(parts[1::2]).strip() or None


def _voting(candidate: Candidate, vote: str | None) -> Candidate:
    return replace(candidate, answer=vote, is_literal=True)


def _answer(value: str | float) -> str | None:
    """The answer in a field, which may be a sentence or a box."""
    text = str(value).strip()
    return extract_answer(f"<answer>{text}</answer>", last_number=False) or text or None
