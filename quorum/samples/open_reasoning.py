"""Replies whose reasoning the prompt opened. One that never closes it is all reasoning, and has no answer."""

from collections.abc import Callable, Mapping, Sequence
from functools import cached_property, lru_cache
from pathlib import Path
from typing import Any

from quorum.answers.extract import final_marker, opens_thinking, split_thinking
from quorum.samples.fields.chat import question_text
from quorum.samples.fields.columns import NAMES, plain_name
from quorum.samples.formats.contents import Contents
from quorum.samples.importers.base import Fields

MIN_CLOSING = 3  # replies that close reasoning which they never opened, to show that the template opens it
MAX_OPENING = 0.25  # replies that open it themselves, for each of these
_final_marker = lru_cache(maxsize=16)(final_marker)  # each sample of a problem has the same prompt


class OpenReasoning:
    """Writes `<think>` before replies that are unfinished reasoning, so that every grader sees it.

    Args:
        contents: looks into one of the files.
    """

    def __init__(self, files: Sequence[Path], contents: Callable[[Path], Contents]) -> None:
        self._files, self._contents = files, contents

    def __call__(self, fields: Fields, record: Mapping[str, Any], *, is_run: bool) -> Fields:
        """The fields of a row that was read from the record."""
        reply = fields.get("generation")
        if not isinstance(reply, str) or not reply or fields.get("reasoning") or not self._is_open(record, is_run):
            return fields
        _, after_reasoning = split_thinking(reply, is_open=True)
        return fields if after_reasoning or opens_thinking(reply) else {**fields, "generation": f"<think>{reply}"}

    def _is_open(self, record: Mapping[str, Any], is_run: bool) -> bool:
        """Trainers log whole replies, but may omit the template. Other tools may remove the reasoning instead."""
        prompts = [record[name] for name in _prompt_columns(tuple(record)) if isinstance(record[name], str)]
        markers = [_final_marker(prompt) for prompt in prompts]
        if "opens" in markers:
            return is_run or self._replies_close
        if not is_run or "closes" in markers or not self._replies_close:
            return False
        return all(question_text(prompt) == prompt for prompt in prompts)  # or else, the template is there to see

    @cached_property
    def _replies_close(self) -> bool:
        files = self._files
        looks = [self._contents(file) for file in dict.fromkeys((files[0], files[len(files) // 2], files[-1]))]
        num_closing = sum(contents.num_closing for contents in looks)
        num_opening = sum(contents.num_opening for contents in looks)
        return num_closing >= MIN_CLOSING and num_opening <= MAX_OPENING * num_closing


@lru_cache(maxsize=64)
def _prompt_columns(columns: tuple[str, ...]) -> list[str]:
    names = ((column, plain_name(str(column))) for column in columns)
    return [column for column, name in names if name in NAMES["problem"] or "prompt" in name]
