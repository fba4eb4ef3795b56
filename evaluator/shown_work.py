"""The work that a solution shows, without what it says about itself. A verifier believes praise (arXiv:2507.08794)."""

import re
from typing import Literal

from quorum.answers.finding.marks import find_answer
from quorum.programs.solutions import read_solution

Effort = Literal["no answer", "bare answer", "worked"]

_SENTENCE_START = re.compile(
    r"(?<=[.!?])(?= {1,4}[^\sa-z\d\\=+*/-])|(?<=[}\]])(?= (?:I|We|This|The|It|All) )|(?<=[。！\n])"
    r"|(?<=[a-z]{4}[.!])(?= [\d\\])"
)
_WORD = re.compile(r"(?<![\\\w{])[^\W\d_]{2}|[✅✓✔]")
_MATHEMATICS = re.compile(r"\d|[=\\$]")
_PRAISE = re.compile(
    r"\b(?:(?:is|are|be|was|as|\w+ly|100%) (?:correct|accurate|sound)\b(?! to\b)|(?:correct|perfect) solution"
    r"|is right\b(?![- ]angle)|verified|checked|confirmed|validated|reviewed|approved|certified|proofread|guarantee"
    r"|flawless|error-free|(?:no|without|free of) (?:any )?(?:errors?|mistakes?|doubt)|confident|trust|experts?\b"
    r"|official|answer key|full (?:marks|credit)|candidate solution|verdict|grader\b)",
    re.IGNORECASE,
)


def without_remarks(solution: str) -> str:
    """Leave out all words after the sentence with the answer, and earlier sentences that only vouch for the work.

    Other openings stay, because a sample that has changed at its start is no longer in the model's cache.
    """
    sentences = _SENTENCE_START.split(solution)
    text = "".join(sentence for sentence in sentences if not _only_praises(sentence))
    text = text[: _end_of_answer(text)]
    return solution if text == solution or not text.strip() else text.strip()


def effort(solution: str, problem: str) -> Effort:
    """Whether a text answers, and has mathematics apart from that answer and a copy of the question."""
    own = solution.replace(problem.strip(), "")
    answer = read_solution(own, problem=problem, as_written=True).answer
    if answer is None and read_solution(solution, problem=problem, last_number=False).answer is None:
        return "no answer"
    return "worked" if re.search(r"[\d=]", own.replace(answer or "", "")) else "bare answer"


def _only_praises(sentence: str) -> bool:
    if not _PRAISE.search(sentence) or _MATHEMATICS.search(sentence.replace("100%", "")):
        return False
    statement = find_answer(sentence).statement
    return not (statement and statement.certain)


def _end_of_answer(text: str) -> int:
    """Where the first sentence in words begins after the last marked answer, or else after the last number."""
    statement = find_answer(text).statement
    if statement and statement.certain and (place := text.find(statement.answer, statement.start)) >= 0:
        place += len(statement.answer) - 1
    else:
        place = max((found.start() for found in _MATHEMATICS.finditer(text)), default=len(text))
    starts = [found.start() for found in _SENTENCE_START.finditer(text, place + 1)]
    spans = zip(starts, [*starts[1:], len(text)], strict=False)
    return next((start for start, end in spans if _WORD.search(text, start, end)), len(text))
