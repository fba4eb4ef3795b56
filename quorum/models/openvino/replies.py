"""Turn the tokens of a sample into the pieces of a message: text, reasoning and tool calls."""

import codecs
import json
import secrets
from collections.abc import Iterable, Sequence
from typing import Any

THOUGHT_STARTS, THOUGHT_ENDS = "<think>", "</think>"  # one token each
CALL_STARTS, CALL_ENDS = "<tool_call>", "</tool_call>"
Delta = dict[str, Any]


def _split_at_possible(strings: Sequence[str], text: str) -> tuple[str, str]:
    """A text, cut before the end that one of the strings starts with."""
    starts = (start for start in range(len(text)) if any(string.startswith(text[start:]) for string in strings))
    end = next(starts, len(text))
    return text[:end], text[end:]


class StopStrings:
    """Decodes tokens, and holds back the text that may turn out to start a stop string.

    Attributes:
        is_met: a stop string has ended the text.
    """

    def __init__(self, strings: Sequence[str]) -> None:
        self._strings, self._held, self.is_met = strings, "", False
        self._decoder = codecs.getincrementaldecoder("utf-8")(errors="replace")

    def add(self, token: bytes) -> str:
        """The text that can be sent now."""
        text = self._held + self._decoder.decode(token)
        if places := [text.index(string) for string in self._strings if string in text]:
            self._held, self.is_met = "", True
            return text[: min(places)]
        ready, self._held = _split_at_possible(self._strings, text)
        return ready

    def rest(self) -> str:
        return self._held


class MessageParts:
    """Sorts the text of a chat's reply into the fields of a message.

    Attributes:
        num_calls: of tools, so far.
    """

    def __init__(self, *, has_tools: bool) -> None:
        self._has_tools, self.num_calls = has_tools, 0
        self._field, self._is_at_start, self._skips_space = "content", True, False
        self._call: str | None = None  # while one is being written
        self._held = ""  # what may start one

    def add(self, text: str) -> Delta:
        """The piece of the message that some text completes; empty if there is none."""
        if self._call is not None:
            self._call += text
            return self._finished_call() if CALL_ENDS in self._call else {}
        if self._is_at_start and text == THOUGHT_STARTS:
            self._field, self._skips_space = "reasoning_content", True
            return {}
        if self._field != "content" and text == THOUGHT_ENDS:
            self._field, self._skips_space = "content", True
            return {}
        if self._has_tools and self._field == "content":
            text, marker, call = (self._held + text).partition(CALL_STARTS)
            if marker:
                self._call, self._held = marker + call, ""
            else:
                text, self._held = _split_at_possible([CALL_STARTS], text)
        if self._skips_space:
            text = text.lstrip()
        if not text:
            return {}
        self._is_at_start = self._skips_space = False
        return {self._field: text}

    def rest(self) -> Delta:
        """What was held back, or a call that was not closed."""
        if self._call is not None:
            return self._finished_call()
        return {"content": self._held} if self._held else {}

    def _finished_call(self) -> Delta:
        """A call that is not valid stays text."""
        text, self._call = self._call or "", None
        try:
            call = json.loads(text.removeprefix(CALL_STARTS).partition(CALL_ENDS)[0])
            function = {"name": str(call["name"]), "arguments": json.dumps(call["arguments"], ensure_ascii=False)}
        except ValueError, LookupError, TypeError, RecursionError:
            return {"content": text}
        call = {"index": self.num_calls, "id": f"call_{secrets.token_hex(8)}", "type": "function", "function": function}
        self.num_calls, self._skips_space = self.num_calls + 1, True
        return {"tool_calls": [call]}


def joined(pieces: Iterable[Delta]) -> Delta:
    """Pieces as one. Texts and lists are concatenated."""
    whole: Delta = {}
    for piece in pieces:
        for name, value in piece.items():
            whole[name] = whole[name] + value if name in whole else value
    return whole
