"""The final answer of one text: of a solution, or of a reference that may be a whole solution."""

import re
from collections.abc import Sequence
from functools import lru_cache

from quorum.answers.comparing.copies import is_uncalculated
from quorum.answers.comparing.equivalence import cluster, is_correct
from quorum.answers.finding.boxes import ANSWER_TAG, find_boxes
from quorum.answers.finding.calculations import miscalculates
from quorum.answers.finding.thinking import final_marker, opens_thinking, split_thinking, without_thinking
from quorum.answers.parsing.notations import as_in, asked_base
from quorum.answers.patterns import regex
from quorum.answers.policy import Policy
from quorum.answers.reading import read_sample

__all__ = [
    "extract_answer",
    "final_marker",
    "find_boxes",
    "joined_reference",
    "opens_thinking",
    "reads_like_solution",
    "reference_answer",
    "solves",
    "split_thinking",
    "without_thinking",
]

_PROSE_WORD = regex(r"(?<![\\A-Za-z])[A-Za-z]{2,}")  # not a LaTeX command
_SOLUTION_WORDS = 3  # at least
_MAX_PART = 100  # characters of an answer in a list
_MARKS = ("####", "\\boxed", "\\fbox", "\nA: ")
_STATED = regex(r"(?:\b[Tt]he (?:final )?answer is\b|\bAnswer:)[^\n]{1,200}\s*\Z")
_EXPLAINED = regex(
    r"(-?\$?\d[\d,]*(?:[./]\d+)?%?)\.? \((?:[Uu]sing|[Bb]ecause|[Ss]ince|[Bb]y|[Ff]rom)\b.*\)\.?", re.DOTALL
)
_WRAPPED = regex(r"""#{1,3}\s*([^#\s].*)|\[(["'])([^"',]+)\2\]""")  # a title, or a list of one text


def extract_answer(text: str, *, problem: str | None = None, last_number: bool = True) -> str | None:
    r"""Find the final answer of a solution, written as in the text; None if there is none.

    1. Reasoning is skipped: `<think>...</think>`, or everything after a `<think>` that never closes. So are blocks of
       Python with their output.
    2. The last box (`\boxed{}`), tag (`<answer>...</answer>`) or statement ("The answer is ...", `#### ...`, 答案是)
       wins: "\boxed{12}. Wait. Final answer: 13" is 13, "The answer is 4? No: \boxed{5}" is 5. Vague statements ("the
       answer is nice") and hypothetical ones ("if n were 3, the answer would be 7") count only if nothing else does.
       A check or remark after a box does not count.
    3. Anything after the answer that starts a new turn or a new question is ignored.
    4. Without a box or statement, a reply that is only a choice ("C"), yes, no, true or false is the answer.
    5. Otherwise, the answer is the value in the concluding sentence. Set `last_number=False` to return None instead.
    6. A text that breaks off, as in "so she has 5 and", has no conclusion. Only an answer that it marked counts.

    If the `problem` lists choices, the answer is the letter of a choice: "The answer is C. 42" is C.

    Units, percent signs and LaTeX are kept, because `grade` understands them. Answers over 2,000 characters are
    skipped, and only the last 50,000 characters of a solution are read. docs/answers.md has examples.
    """
    return read_sample(text, problem=problem, last_number=last_number).answer


@lru_cache(maxsize=256)  # every sample of a problem has the same one
def reference_answer(text: str | None) -> str | None:
    r"""The final answer of a reference: a whole solution (`... #### 18`, `\boxed{18}`), `# 18`, `["18"]` or `18`."""
    if text is not None and (wrapped := _WRAPPED.fullmatch(text.strip())):
        text = wrapped[1] or wrapped[3]
    if text is not None and (explained := _EXPLAINED.fullmatch(text.strip())):
        return explained[1]
    if text is None or not (any(mark in text for mark in _MARKS) or ANSWER_TAG.search(text)):
        return (extract_answer(text, last_number=False) or text) if text and _STATED.search(text) else text
    return extract_answer(text) or text


def joined_reference(parts: Sequence[object]) -> str:
    """The text of a reference that is a list, which holds spellings of one answer or else its parts."""
    texts = list(map(str, parts))
    if len(set(texts)) == 1 or (max(map(len, texts)) <= _MAX_PART and not any(cluster(texts[:_MAX_PART]))):
        return texts[0]
    return ", ".join(texts) if isinstance(parts[0], str) else f"[{', '.join(texts)}]"


def reads_like_solution(text: str) -> bool:
    """Whether a text explains its answer, like "It is 6.", and unlike `x + 1` or `2 hours 30 minutes`.

    Only Latin script can tell. This helps to find the solutions in a file; no grade depends on it.
    """
    num_words = len(_PROSE_WORD.findall(text))
    return num_words >= _SOLUTION_WORDS or (num_words > 0 and text.rstrip().endswith("."))


def solves(
    text: str,
    *,
    problem: str,
    expected: str,
    policy: Policy = Policy(),
    last_number: bool = True,
    needs_result: bool = False,
) -> bool:
    """Whether a solution ends in the expected answer, or is nothing but the expected answer.

    The second counts for answers in words, such as "all integers above 2", from which extraction takes a number.

    Args:
        last_number: if False, only an answer that the text marks counts.
        needs_result: refuse a calculation or an unsolved equation for a plain number, whatever the problem says.
    """
    expected = expected if problem else as_in(expected, text)

    def is_right(answer: str) -> bool:
        is_equal = is_correct(answer, problem=problem, expected=expected, policy=policy)
        return is_equal and not (needs_result and is_uncalculated(answer, problem, expected))

    answer = read_sample(text, problem=problem or None, last_number=last_number, policy=policy).answer
    if answer and is_right(answer):
        return bool(problem) or not miscalculates(answer, text, expected)
    return (
        last_number
        and asked_base(problem) is None
        and "\\boxed" not in text
        and len(text) <= 2 * len(expected) + 20
        and is_right(text)
    )
