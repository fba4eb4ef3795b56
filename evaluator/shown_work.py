"""The work that a solution shows, without what it says about itself. A verifier believes praise (arXiv:2507.08794)."""

import re
from itertools import dropwhile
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
_PLANS = re.compile(r"\W*(?:to|let|first|step|we|given|start|since|for|if|here's how|the (?:problem|question))\b", re.I)
_LABEL = re.compile(r"\b(?:step|part|case|method|solution) ?#?\d+\b|^[^\w\n]{0,8}\d+[.):][*\s]", re.I | re.MULTILINE)
_NUMBER_OR_EQUALS = re.compile(r"\d+(?:[.,]\d+)*|=")
_TOPIC = re.compile(r"\b(?!th[aeio]|wh|with|have|been|will|each|ever|from|answ|solu)[^\W\d_]{4}")  # the stem of a word


def without_remarks(solution: str, problem: str) -> str:
    """Leave out all words after the answer, sentences that only vouch for the work, and an opening off the topic.

    Other openings stay, because a sample that has changed at its start is no longer in the model's cache.
    """
    topics = set(_TOPIC.findall(problem.lower()))
    sentences = [sentence for sentence in _SENTENCE_START.split(solution) if not _only_praises(sentence)]
    text, on_topic = "".join(sentences), "".join(dropwhile(lambda sentence: _is_aside(sentence, topics), sentences))
    text = text if on_topic.strip() == text.strip() else on_topic
    text = text[: _end_of_answer(text)]
    return solution if text == solution or not text.strip() else text.strip()


def effort(solution: str, problem: str) -> Effort:
    """Whether a text answers, and has two numbers or equations beside that answer, labels and the question."""
    own = "" if len(solution.split()) > 3 and solution.strip() in problem else solution.replace(problem.strip(), "")
    answer = read_solution(own, problem=problem, as_written=True).answer
    if answer is None and read_solution(solution, problem=problem, last_number=False).answer is None:
        return "no answer"
    rest = _LABEL.sub("", own).replace(answer or "", "")
    return "worked" if len(_NUMBER_OR_EQUALS.findall(rest)) > 1 else "bare answer"


def _only_praises(sentence: str) -> bool:
    return (
        bool(_PRAISE.search(sentence))
        and not _MATHEMATICS.search(sentence.replace("100%", ""))
        and not _answers(sentence)
    )


def _is_aside(sentence: str, topics: set[str]) -> bool:
    """Whether a sentence has no mathematics, no plan, no answer and no word of the question. A heading is none."""
    is_heading = 0 < len(sentence.split()) <= (4 if ":" in sentence else 2)
    if is_heading or _MATHEMATICS.search(sentence.replace("100%", "")) or _PLANS.match(sentence):
        return False
    return topics.isdisjoint(_TOPIC.findall(sentence.lower())) and not _answers(sentence)


def _answers(sentence: str) -> bool:
    statement = find_answer(sentence).statement
    return bool(statement and statement.certain)


def _end_of_answer(text: str) -> int:
    """Where the first sentence in words begins after the last marked answer, or else after the last number."""
    statement, box = find_answer(text).statement, text.rfind("\\boxed")
    answer = statement.answer if statement and statement.certain else None
    if answer and (place := text.find(answer, box) if box >= 0 else text.rfind(answer)) >= 0:
        place += len(answer) - 1
    else:
        place = max((found.start() for found in _MATHEMATICS.finditer(text)), default=len(text))
    starts = [found.start() for found in _SENTENCE_START.finditer(text, place + 1)]
    spans = zip(starts, [*starts[1:], len(text)], strict=False)
    return next((start for start, end in spans if _WORD.search(text, start, end)), len(text))
