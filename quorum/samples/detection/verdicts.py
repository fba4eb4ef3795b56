"""Read a grader's verdicts in any wording, such as "Correct Answer", "not equivalent" or "PARTIALLY_CORRECT"."""

import re

from quorum.samples.detection.view import Column, share
from quorum.samples.fields.columns import TRUTH_WORDS, plain_name

MAX_VALUES = 8  # of a column of verdicts
MAX_WORDS = 4  # of a verdict
_ACCEPTING = re.compile(r"correct|right|pass(?:ed)?|match(?:e[sd])?|equal|equivalent|accepted|solved|正确|[✓✔✅]")
_REJECTING = re.compile(r"incorrect|wrong|fail(?:ed)?|mismatch|unequal|rejected|unsolved|错误|不正确|[✗✘❌]")
_CLEAR = re.compile(r"correct|^pass(?:ed)?$|正确")  # unlike `right` beside `left`
_LIMITING = re.compile(r"not?|non|partial(?:ly)?|partly|half|almost")


def verdict_in(text: str) -> bool | None:
    """Whether a few words call a sample right; None if they do not speak of that."""
    words = re.findall(r"[^\W_]+|[✓✔✅✗✘❌]", plain_name(text))
    if len(words) > MAX_WORDS:
        return None
    if any(map(_ACCEPTING.fullmatch, words)):
        return not any(_LIMITING.fullmatch(word) or _REJECTING.fullmatch(word) for word in words)
    if any(map(_REJECTING.fullmatch, words)):
        return False
    return None if text.isdecimal() else TRUTH_WORDS.get(text.strip().lower())


def has_few_values(column: Column) -> bool:
    """Whether the samples share a few short values, as they do with grades, topics and levels."""
    is_few = 1 < column.num_distinct <= MAX_VALUES
    return is_few and column.is_scalar and column.is_per_sample and not column.is_long


def accepting_words(column: Column) -> set[str]:
    """The values that mean "correct", if a column is worded like verdicts. Other values reject."""
    if not has_few_values(column) or column.has_numbers:
        return set()
    verdicts = {text: verdict_in(text) for text in set(column.texts) if text}
    accepted = {text for text, verdict in verdicts.items() if verdict}
    is_worded = False in verdicts.values() and share(verdicts[text] is not None for text in column.texts if text) > 0.5
    return accepted if is_worded or any(_CLEAR.search(text.lower()) for text in accepted) else set()
