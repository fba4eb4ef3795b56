"""Replies whose reasoning the prompt opened. One that never closes it is all reasoning, and has no answer."""

from collections.abc import Callable, Mapping, Sequence
from functools import cached_property, lru_cache
from pathlib import Path
from typing import Any, Literal

from quorum.answers.extract import final_marker, opens_thinking, split_thinking
from quorum.samples.fields.chat import question_text
from quorum.samples.fields.columns import NAMES, plain_name
from quorum.samples.formats.contents import Contents
from quorum.samples.importers.base import Fields

Source = Literal["trainer", "run", "other"]  # verl's or TRL's log, other samples with steps, or neither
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

    def __call__(self, fields: Fields, record: Mapping[str, Any], *, source: Source) -> Fields:
        """The fields of a row that was read from the record."""
        reply = fields.get("generation")
        if not isinstance(reply, str) or not reply or fields.get("reasoning") or not self._is_open(record, source):
            return fields
        _, after_reasoning = split_thinking(reply, is_open=True)
        return fields if after_reasoning or opens_thinking(reply) else {**fields, "generation": f"<think>{reply}"}

    def _is_open(self, record: Mapping[str, Any], source: Source) -> bool:
        """Runs log whole replies, but may omit the template. Other tools may remove the reasoning instead."""
        prompts = [record[name] for name in _prompt_columns(tuple(record)) if isinstance(record[name], str)]
        markers = [_final_marker(prompt) for prompt in prompts]
        if "opens" not in markers:
            if source == "other" or "closes" in markers or any(map(_has_template, prompts)):
                return False
            return self._replies_close
        if source == "trainer":
            return True
        return not _only_asks_for_tags(prompts[markers.index("opens")]) and (source == "run" or self._replies_close)

    @cached_property
    def _replies_close(self) -> bool:
        files = self._files
        looks = [self._contents(file) for file in dict.fromkeys((files[0], files[len(files) // 2], files[-1]))]
        num_closing = sum(contents.num_closing for contents in looks)
        num_opening = sum(contents.num_opening for contents in looks)
        return num_closing >= MIN_CLOSING and num_opening <= MAX_OPENING * num_closing


def _has_template(prompt: str) -> bool:
    return question_text(prompt) != prompt


def _only_asks_for_tags(prompt: str) -> bool:
    """Whether a prompt explains the tags to a base model, as R1-Zero's does. Such a model often ignores them."""
    return "</think>" in prompt and not _has_template(prompt)


@lru_cache(maxsize=64)
def _prompt_columns(columns: tuple[str, ...]) -> list[str]:
    names = ((column, plain_name(str(column))) for column in columns)
    return [column for column, name in names if name in NAMES["problem"] or "prompt" in name]
