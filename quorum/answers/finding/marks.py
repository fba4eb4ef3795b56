"""Find the answer in the text of a solution: the last one that it marks, or else a guess from its conclusion."""

import re
from functools import lru_cache
from typing import NamedTuple

from quorum.answers.comparing.keys import key_of
from quorum.answers.finding.bare import is_bare_answer
from quorum.answers.finding.boxes import Box, find_boxes, find_tags
from quorum.answers.finding.conclusion import last_value, repeated_result
from quorum.answers.finding.endings import end_of_solution
from quorum.answers.finding.number_words import with_signs_and_fractions
from quorum.answers.finding.phrases import first_form, value_in_sentence
from quorum.answers.finding.question import numbers_in
from quorum.answers.finding.statements import Statement, find_markers, find_statements
from quorum.answers.parsing.cleaning import split_choice, tidy
from quorum.answers.parsing.notations import in_english_style, with_english_joiners
from quorum.answers.parsing.numbers import LONGEST_ANSWER
from quorum.answers.parsing.scales import without_scale_words
from quorum.answers.patterns import regex

MAX_SOLUTION = 50_000  # characters after the reasoning; the answer is at the end, and reading more takes too long
_LONG = 3_000  # characters; of a longer text, the end is read first
_TAILS = (400, 3_000)
_CONTEXT = 200  # characters before a marker that can change its meaning, as "if" does
_CLOSING = 200  # characters that may follow the answer at the end of a finished text
_MARK_WORDS = ("boxed", "nswer", "####", "答案")
_MAX_MARKS = 8  # places before the end of a long text that are read
_CONCLUSION_REACH = 6_000  # characters

_DIGIT = regex(r"\d")
_ANNOTATION = regex(r"<<[^<>\n]{0,200}(?:>>|\Z)")  # GSM8K's calculations: 2*3=<<2*3=6>>6
_RESULT_LINE = regex(r"(?<=\n)#### -?\d[\d,]*+(?:\.\d+)?(?![.)]? [A-Za-z])")
_RULES = tuple(sign * 4 for sign in "-=_─━—")
_RULE = regex(r"^[ \t]{0,8}[-=_─━—]{4,}[ \t]{0,8}\n", re.MULTILINE)
_FORMATTING = regex(r"</?(?:b|i|u|em|strong|span|font|mark|p|div|code)(?:\s[^<>]{0,100})?>", re.IGNORECASE)
_WORD = regex(r"(?<!\S)[A-Za-z']{2,30}(?=[\s.,;:!?]|\Z)")
_CALCULATION = regex(r"\d ?[-+*/×÷x] ?[$(]?\d[^=\n]{0,80}=\Z")
_AMOUNT = regex(r"\$?\d[\d,]*(?:\.\d+)?")
_PLAIN_NUMBER = regex(r"(?:[-\d./{}]|\\[dt]?frac){1,40}")  # no unit or name that could tell two parts apart
_MAX_TAG_WORDS = 5  # in a tag; more are a solution
_SURE_WORDS = ("onfiden", "ertain", " sure")
_CONFIDENCE = regex(
    r"\b(?:(?P<own>my (?:confidence|certainty)"
    r"|(?:confidence|certainty)(?: level)? (?:in|for|regarding) (?:this|the|my) (?:answer|solution))"
    r"|(?:confidence|certainty)(?: level| score| of|(?=\**:| \()))(?!\sinterval)(?: \([^()\n]{1,12}\))?"
    r"(?:(?!\b(?:is|that|high)\b)[^\d\n.,:]){0,60}"
    r"(?:(?:is(?: at a| around| about)?:?|:)\s{0,8})?[\\\[$(*]{0,4}\s{0,4}\Z",
    re.IGNORECASE,
)
_CONFIDENT = regex(r"[\\)$% ]{1,6}(?:confident|(?:sure|certain)(?=[.!]| (?:of|about|that|in) ))\b")
_PERCENTAGE = regex(r"(?:100|\d\d?(?:\.\d+)?)\s?(?:\\?%|/\s?10{1,2})?")
_REMARK = regex(
    r"\b(?:check|verif|confirm|note\b|remark|indeed|in fact|alternat|another (?:way|method)|(?:can|could|may) also"
    r"|also (?:can|could)|by the way|for comparison)|[.$]\s+\([A-Za-z]{2,}\b(?![^()]*\))",
    re.IGNORECASE,
)
_CORRECTION = regex(
    r"\b(?:wait|oops|sorry|however|mistake|error|wrong|incorrect|fail|forgot|missed|instead|should (?:be|have)|final"
    r"|correct(?:ion|ed| answer))|(?:\bnot|n't) (?:match|work|hold|right|correct|equal|satisf|\$?\d)"
    r"|[.?!:\n]\s*(?:actually|but|no)\b|\n\W*answer\b|####"
    r"|\bagain\b|\bre-?(?:check|comput|calculat)|\b(?:so|thus|therefore|hence),? the answer is\W*\Z",
    re.IGNORECASE,
)
_OTHER_CASE = regex(  # a last sentence that starts with a condition
    r"(?:\A|[.!?\n])\W{0,8}(?:but |however, |and )?(?:(?:had|were|should|assuming|provided|otherwise|in case)\b"
    r"|(?P<may_go_on>with(?:out)?|for|when|under)\b(?! (?:this|that|these|the given)\b))"
    r"(?:(?!final|correct|total)[^.!?\n]|\.\d){0,200}\Z",
    re.IGNORECASE,
)
_SENTENCES = regex(
    r"(?<=:)[\s*]*(?P<first>[A-Z](?:[^.\n]|\.\d){1,300})(?:(?s:.{0,300})\s(?P<conclusion>Therefore,.{1,200})\s*\Z)?"
)
# A whole reply that is a choice (`C`, `(C)`, `C. Paris`) or a verdict
_SHORT_REPLY = regex(
    r"[*_$]{0,3}(?:\(?[A-K]\)?|(?:\([A-K]\)|[A-K][.)])(?:\s(?:[^\W\d]|['-]){1,30}){1,5}|(?i:yes|no|true|false))[.:*_$]{0,4}"
)


class Stated(NamedTuple):
    """What a text states.

    Attributes:
        statement: its last answer, if any.
        solution: the text up to a new turn or question, for `guess`.
        has_ended: the solution ends soon after a firm answer, or a new turn or question follows it.
    """

    statement: Statement | None
    solution: str
    has_ended: bool


def find_answer(text: str) -> Stated:
    """Find the last box, tag or statement. A vague statement is returned only if there is no other."""
    text = text[-MAX_SOLUTION:]
    if len(text) > _LONG and end_of_solution(text, 0) == len(text):
        for size in _TAILS:
            found = _read(text[-size:])
            statement = found.statement
            is_clear = statement and statement.certain and statement.start >= _CONTEXT and not _may_be_confidence(found)
            if is_clear and ("boxed" in found.solution or "boxed" not in text[-_TAILS[-1] :]):  # see `_is_remark`
                return found
    return _read(text)


def last_firm(text: str, *, reach: int = MAX_SOLUTION) -> Statement | None:
    """The last answer that a text commits to, within `reach` characters of its end. See `Statement.firm`."""
    end, floor = len(text), max(0, len(text) - reach)
    for _ in range(_MAX_MARKS):
        place = max(text.rfind(word, floor, end) for word in _MARK_WORDS)
        if place < 0:
            break
        start = max(0, place - _CONTEXT - 100)
        plain = _plain(text[start : place + LONGEST_ANSWER])
        if firm := [s for s in _with_statements(plain, _boxed(plain)) if s.firm]:
            return max(firm)
        end = max(0, place - 100)
    return None


def guess(solution: str, *, last_number: bool, problem: str = "") -> str | None:
    """The answer of a text that states none: a whole reply that is a choice or a formula, else the concluding value."""
    line = solution.rfind("\n", 0, -_CONCLUSION_REACH) + 1
    reply = (solution[line:] if _DIGIT.search(solution, line) else solution).strip()
    if _SHORT_REPLY.fullmatch(reply):
        return tidy(reply)
    is_choice = "\n" not in reply and not reply.startswith("A:")  # which stands for "Answer:"
    letter, rest = split_choice(reply) if is_choice else ("", reply)
    if not last_number:
        return None
    value = rest if is_bare_answer(rest, problem) else last_value(rest, problem)
    return None if value is None else tidy(letter + value)


def in_sentence(statement: Statement, solution: str, problem: str) -> str:
    """The result of sentences after "Answer:", if they go on to a conclusion or end in a number of the problem."""
    found = _SENTENCES.match(solution, statement.end) if _AMOUNT.fullmatch(statement.answer.rstrip("%")) else None
    if found is None or _REMARK.search(found[0]):
        return statement.answer
    if found["conclusion"] or numbers_in(statement.answer) <= numbers_in(problem):
        value = last_value(found["conclusion"] or found["first"], problem)
        if value and not numbers_in(value) <= numbers_in(problem):
            return value
    return statement.answer


def _read(text: str) -> Stated:
    plain = _plain(text)
    boxed, has_confidence = _boxed(plain), any(map(plain.__contains__, _SURE_WORDS))
    if boxed and not has_confidence and _is_last_word(plain, boxed[-1]):
        return _stated(boxed[-1], plain, len(plain))
    found = _with_statements(plain, boxed)
    if has_confidence:
        plain, found = _without_confidences(plain, found)
    certain = [statement for statement in found if statement.certain]
    stop = end_of_solution(plain, min((s.end for s in certain), default=len(plain)))
    kept = [s for s in certain if s.start < stop] or [s for s in found if s.start < stop]
    return _stated(_result_line(plain, kept) or max(kept, default=None), plain, stop)


def _is_last_word(text: str, box: Statement) -> bool:
    """Whether no statement follows a box, and no new turn precedes it. Earlier statements then need not be read."""
    is_followed = text[box.end :].strip(" \n.$*\\])") and find_markers(text[box.end - 1 :])
    return not is_followed and end_of_solution(text, 1) == len(text)


def _stated(last: Statement | None, text: str, stop: int) -> Stated:
    is_closing = last is not None and last.firm and stop - last.end <= len(last.answer) + _CLOSING
    return Stated(last, text[:stop], is_closing or stop < len(text))


def _result_line(text: str, found: list[Statement]) -> Statement | None:
    """The last line such as `#### 18`, if the text ends in stray `####0`, as those of models that cannot stop do."""
    start = max(found).start if found else 0
    if not text.startswith("####", start) or text.startswith("#### ", start):
        return None
    return max((s for s in found if _RESULT_LINE.match(text, s.start)), default=None)


def _may_be_confidence(found: Stated) -> bool:
    """Whether the last statement is a confidence, provided that an answer comes before it."""
    end = found.statement.start if found.statement else 0
    return _CONFIDENCE.search(found.solution, max(0, end - _CONTEXT), end) is not None


def _without_confidences(text: str, found: list[Statement]) -> tuple[str, list[Statement]]:
    """Leave out statements of how sure the model is: "My confidence in this answer is 99%".

    "The confidence level is 95%" may answer a problem of statistics, so it is left out only after another answer.
    """
    kept: list[Statement] = []
    end = len(text)
    for statement in sorted(found):
        start = max(statement.start - _CONTEXT, kept[-1].end if kept else 0, 0)
        stop = statement.start + len("answer") * text.startswith("answer", statement.start)  # "in this answer is"
        said = _CONFIDENCE.search(text, start, stop)
        is_own = (said and (said["own"] or kept)) or _CONFIDENT.match(text, statement.end)
        if is_own and _PERCENTAGE.fullmatch(statement.answer):
            end = min(end, said.start() if said else statement.start)
        else:
            kept.append(statement)
    return text if kept else text[:end], kept


def _plain(text: str) -> str:
    """The text with decimal points and English "and", and without annotations, horizontal rules and HTML."""
    text = with_english_joiners(in_english_style(_ANNOTATION.sub("", text) if "<<" in text else text))
    text = with_signs_and_fractions(without_scale_words(text))
    text = _RULE.sub("", text) if any(map(text.__contains__, _RULES)) else text
    return _FORMATTING.sub("", text) if "</" in text else text


def _boxed(text: str) -> list[Statement]:
    boxes = find_boxes(text)
    marked = [(box, _boxed_answer(box.contents)) for box in boxes]
    marked += [(tag, _tagged_answer(text, tag)) for tag in find_tags(text, boxes)]
    return sorted([Statement(box.start, box.end, answer) for box, answer in marked if answer is not None])


def _with_statements(text: str, boxed: list[Statement]) -> list[Statement]:
    found, mark = list(boxed), boxed[-1] if boxed else None
    for statement in find_statements(text, boxed):
        if not (mark and _is_remark(text, mark, statement)):
            found.append(statement)
            if statement.firm and text[statement.start : statement.end].lower().startswith(("####", "final")):
                mark = max(mark or statement, statement)
    return found


def _is_remark(text: str, box: Statement, statement: Statement) -> bool:
    """Whether a statement only checks a mark or comments on it: "\\boxed{14}. Indeed, the roots are 2 and 7."

    Corrections still count, and so do results that follow from a boxed step: "\\boxed{3k}. So the answer is 15."
    The answer in another case does not: "\\boxed{10}. Had there been six, the answer is 12."
    """
    if not 0 <= statement.start - box.end <= _TAILS[-1]:
        return False
    if statement.answer.lower() == "correct" and _REMARK.search(text, box.end, statement.end):
        return True
    between = text[box.end : statement.end]
    if (case := _OTHER_CASE.search(between)) and (not case["may_go_on"] or _AMOUNT.fullmatch(box.answer)):
        return not _CORRECTION.search(between, 0, case.start())
    return (not statement.firm or _REMARK.search(between) is not None) and not _CORRECTION.search(between)


@lru_cache(maxsize=256)  # the samples of a problem share their answers
def _boxed_answer(contents: tuple[str, ...]) -> str | None:
    tidied = [tidy(content) for content in contents]
    if len(contents) == 2 and all(map(_PLAIN_NUMBER.fullmatch, contents)) and len(set(map(key_of, contents))) == 1:
        return tidied[0]  # one value, written twice
    return tidy(first_form(", ".join(content for content in tidied if content is not None)))


def _tagged_answer(text: str, tag: Box) -> str | None:
    """The answer in a tag. Some models write a sentence or a whole solution there, which is read like other text."""
    content = tag.contents[0]
    if len(_WORD.findall(content)) <= _MAX_TAG_WORDS:
        return tidy(value_in_sentence(content) or content)
    statement, solution, _ = find_answer(content)
    if statement:
        return statement.answer
    value = guess(solution, last_number=True)
    equals = text.rfind("=", 0, tag.start)
    is_calculated = _CALCULATION.search(text, max(0, equals - _CONTEXT), equals + 1) is not None
    if value and is_calculated and _AMOUNT.fullmatch(value) and "**" not in content:
        return repeated_result(text, tag.start, content) or value
    return value or tidy(content)
