"""Answers that the text states in words: "The answer is 5", `#### 5`, "Final answer: 5", 答案是 5."""

import re
from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from typing import NamedTuple

from quorum.answers.finding.boxes import is_empty_box
from quorum.answers.finding.conclusion import calculates, last_value, repeated_result
from quorum.answers.finding.endings import end_of_solution, is_broken
from quorum.answers.finding.phrases import announcements, chosen_letter, first_form, limit_at, places_of
from quorum.answers.parsing.cleaning import split_choice, tidy
from quorum.answers.parsing.numbers import LONGEST_ANSWER, Value, math_segment, read_value
from quorum.answers.parsing.units import DATE
from quorum.answers.patterns import regex

_NOUN = (
    r"(?<![A-Za-z])(?:(?:final|correct|ultimate|numerical|overall)\s{1,2}){0,2}answers?(?![A-Za-z])"
    r"|(?<![A-Za-z])final\s(?:result|value|solution|total|output)(?![A-Za-z])"
    r"|(?:^|(?<=^\*\*))final(?=(?:\*\*)?\s?:)"
    r"|(?<![A-Za-z])(?:correct|right)\s(?:option|choice)(?![A-Za-z])"
)
_MARKUP = r"[*_`\"')]{0,4}"
_SCOPE = (
    r"(?:,?\s(?:in|to|for|of|as|with|rounded|expressed|then|therefore|thus|here|should|must|will|would)\b[^.:：!?\n]{0,80}?"
    r"|\s\([^()\n]{0,60}\))?"
)
_MARKER = regex(
    rf"(?P<verb>(?:{_NOUN}){_MARKUP}{_SCOPE},?\s{{1,3}}(?:is|are|equals?|be|was|=)(?![A-Za-z])\s{{0,2}}[:：]?)"
    rf"|(?P<colon>(?:{_NOUN}|(?<![A-Za-z])ans(?=\s?[:.=])){_MARKUP}(?:\s\([^()\n]{{0,60}}\))?\s{{0,2}}[:：=][*_]{{0,4}})"
    rf"|(?P<mathematics>(?:{_NOUN}){_MARKUP}\s{{1,3}}(?=\$|\\[(\[]))"
    r"|(?P<of>(?<![A-Za-z])answer\sof\s(?=\$|\\|-?\d))"
    r"|(?P<heading>^[ \t]{0,8}[#*_>\d. \t]{0,10}(?:the\s|my\s)?(?:(?:final|correct)\s)?answer[*_]{0,3}"
    r"[ \t]{0,4}\n)"
    r"|(?P<hashes>(?<!\#)\#\#\#\#(?!\#))"
    r"|(?P<letter>^[ \t]{0,8}(?:\*\*)?A(?:\*\*)?[:：](?:\*\*)?)"
    r"|(?P<tag>[<\[]answer[>\]](?!\s?(?:tags?|and|or)(?![A-Za-z])))"
    r"|(?P<reverse>\s(?:is|are)\s(?:the|our|my)\s(?:(?:final|correct|required|desired)\s)?(?:answers?|solutions?)(?![A-Za-z]))"
    r"|(?P<option>(?<![A-Za-z])(?:option|choice)\s\(?[A-K]\)?\sis\s(?:the\s)?(?:correct|right)(?![A-Za-z]))"
    r"|(?P<roots>(?<![A-Za-z])(?:solutions|roots)(?:\s(?:of|to|for)\b[^.:!?\n]{0,80}?)?\sare(?![A-Za-z])[:：]?)",
    re.IGNORECASE | re.MULTILINE,
)
# Trying _MARKER at every character would be most of the cost of extraction. So it is tried only where it can match: at
# one of these words, or at a line start or leading word up to _REACH characters before it.
_OPENING_WORDS = ("####", "final", "ans", "roots")
_INNER_WORDS = ("answer", "solution", "option", "choice", "a:", "a**:")
_WIDE_INNER_WORDS = ("a：", "a**：")
_LEAD = regex(r"^|(?=\s(?:is|are)\s|(?:final|correct|right|ultimate|numerical|overall)\s|[<\[])", re.MULTILINE)
_REACH = 30  # "^        ##########the correct answer"
# Letters that IGNORECASE equates but `lower` does not, and the one letter that `lower` turns into two.
_OTHER_CASES = str.maketrans({"İ": "i", "ı": "i", "ſ": "s", "ᲀ": "в", "ᲂ": "о", "ᲄ": "т", "ᲅ": "т"})


class Marker(NamedTuple):
    """Words that announce an answer. The answer comes between `end` and the next marker or box."""

    start: int
    end: int
    kind: str


def find_markers(text: str) -> list[Marker]:
    """Find every place that announces an answer, in order. Many turn out not to have one."""
    lowered = (text.translate(_OTHER_CASES) if any(map(text.__contains__, map(chr, _OTHER_CASES))) else text).lower()
    markers = english_markers(text, lowered)
    if foreign := [Marker(start, end, "foreign") for start, end in announcements(lowered)]:
        markers, found = [], sorted(markers + foreign)
        for marker in found:
            if not markers or marker.start >= markers[-1].end:
                markers.append(marker)
    return markers


def english_markers(text: str, lowered: str) -> list[Marker]:
    """The markers that _MARKER finds, in order."""
    markers: list[Marker] = []
    end = 0
    for start in _possible_starts(lowered):
        match = _MARKER.match(text, start) if start >= end else None
        if match:
            end = match.end()
            markers.append(Marker(start, end, match.lastgroup or ""))
    return markers


def _possible_starts(lowered: str) -> list[int]:
    """Every position where an English marker can begin, in order."""
    inner = _INNER_WORDS if lowered.isascii() else _INNER_WORDS + _WIDE_INNER_WORDS
    starts: set[int] = set()
    for word in _OPENING_WORDS:
        if word in lowered:
            starts.update(places_of(lowered, word))
    for word in inner:
        if word in lowered:
            for place in places_of(lowered, word):
                starts.add(place)
                starts.update(lead.start() for lead in _LEAD.finditer(lowered, max(0, place - _REACH), place))
    return sorted(starts)


_FILLER = regex(
    r"(?:[\s:：,*_}]|\b(?:therefore|thus|then|so|simply|just|approximately|about|roughly|around|exactly"
    r"|equal to|given by|clearly|indeed|hence|now|also|option|choice|equals|is|are|that|found to be)\b"
    r"|\bthe (?:number|value)(?=\s[-$\\\d])|\beither\b"
    r"|```(?:[a-z][a-z\d+-]{0,15})?[ \t\r]{0,8}\n(?!```)"  # opens a block, and may name its language
    r"|[≈~]|\\approx(?![a-z])){0,12}",
    re.IGNORECASE,
)
# A block of Python that is more than a value
_PROGRAM = regex(r"[\s:：*_]{0,12}```py\w{0,5}[ \t\r]{0,8}\n(?:print\(|[^\n]*+\n(?!\s{0,8}```))")
_ITEM_MARK = regex(
    r"[ \t\r:：*_]{0,12}(?:\n\s{0,12}(?:[-–•+]|1[.)](?!(?s:.*)\n\s{0,8}2[.)]\s))[ \t]+(?=\S)(?!The\b)"
    r"|[-–•][ \t]+(?=\*\*|(?i:yes|no|true|false)\b)|•)"
)
_BULLETS = regex(r"(?s:.)??[ \t\r:：*_]{0,12}((?:\n\s{0,12}[-–•*][ \t][^\n]{1,200}){2,20})")
_PLACEHOLDER = regex(
    r"[\s:：*_]{0,12}< ?((?:[-$\\]{0,3}\d|\\[a-z])(?:[^<>,=\n]|,\d{3}){0,60}|(?i:yes|no|true|false)|[A-K]) ?>"
    r"(?![ \t]*[\d$\\])"
)
_NUMBER_STARTS = frozenset("0123456789$-\\")
_DENIAL = regex(r"(?:not|never|neither|n't|no longer)\b", re.IGNORECASE)
# Remarks about an answer: "a 2-digit number", "100% correct"
_REMARK = regex(r"an? \d{1,9}-[a-z]|\d{1,3}\s?\\?% (?:correct|right|accurate|certain|sure)\b", re.IGNORECASE)
_HYPOTHETICAL = regex(
    r"\b(?:if|suppose|supposing|unless|whether|might|could|would|wrong|incorrect|guess(?:ed)?|think|thought|say|says|claims?)\b",
    re.IGNORECASE,
)
# The sentence is about something else: "The reward for this answer is 1", but not "The value of the answer is 1".
_OTHER_SUBJECT = regex(
    r"\b(?:the|my|our|your|an?)\s(?:\w+\s){0,3}(?!(?:value|form|expression|formula|estimate|choice|option)\b)\w+"
    r"\s(?:for|of|in|on|with|to|from)\s(?:the|this|that|my|our|your|an?|each)\s(?:[\w'’]+(?:['’]s|ed|en)\s)?\Z",
    re.IGNORECASE,
)
_HEDGE = regex(r"\b(?:[Mm]aybe|[Pp]erhaps|[Pp]ossibly|[Pp]robably|likely|recall|remember)\b[^.!?\n]*\Z")
_NUMBERED_TITLE = regex(r"\s{0,4}\d{1,2}[.)]\s{1,4}[^\W\d]")
_AMOUNT_LINE = regex(r"[-$€£* ]{0,4}[\d.][\d.,/:]*+(?<!:)[%*]{0,3}(?: [^\W\d_]+\.?)?\s*(?:<.*)?|\(?[A-K]\)?\s*")
_MORE_WORK = regex(r"\d|\*\*")
_NO_ANSWER = regex(
    r"(?:correct|right|wrong|incorrect|reasonable|clear|obvious|below|above|follow|known|unknown|unclear|verified|simple"
    r"|found|given|in\b|the\b|as\b|that\b|an?\b(?!\s(?:half|third|quarter|dozen|hundred|thousand|million|billion)\b)|to\b|see\b|shown|consistent|confirmed|good|fine|what|when|where|how|based"
    r"|step|this\b|these\b|we\b|i\b|you\b|let|reached|unique|already|still|even\b|odd\b|of\b|negative|positive|same|valid|invalid|hard|easy|\[|\.\.\.|…)",
    re.IGNORECASE,
)
# Remarks in a sentence, but answers after a colon or with a capital: "The answer is: odd", "The answer is Step 2"
_LABEL = regex(
    r"[`\"']?((?:(?:an?|the|not) )?(?:(?:in)?(?:correct|valid|consistent)|right|wrong|even|odd|negative|positive|same"
    r"|unique|unknown|simple|good|hard|easy|neither|never)(?: (?:tri)?angle| number| function)?|step \d{1,3}\b)"
    r"[*_`\"' ]{0,4}(?:[.!](?!\d)|$|(?:,? (?:because|since|where)|(?<!\d) [-–—(]))",
    re.IGNORECASE | re.MULTILINE,
)
# What explains an answer in words: "yes, because it has 2 divisors", "Yes (2 divisors)"
_REASON = regex(r",?\s(?:because|since)\b|(?<!ed)(?<!en),?\sas\b|\s\(", re.IGNORECASE)
_MINUS = regex(r"(?:negative|minus)\s(?=[$€£¥₹]?\d)", re.IGNORECASE)
_TIME = regex(r"\d{1,2}(?::\d\d)?\s?[AP]\.\s?M\b\.?", re.IGNORECASE)
_NEXT_SENTENCE = regex(r"(?:[a-z]{2}|[\d\"”'’])[.!?]\s+[A-Z]")
# "no, since ..." and "no - it is", but not "no solution" or "yes, no"
_VERDICT = regex(r"[\"'“]?(yes|no)[\"'”*]{0,2}(?:\.(?!\s?\d)|!|\s*\Z|(?:[,;]|\s[-–—])\s(?!yes\b|no\b))", re.IGNORECASE)
_OPENS_LINE = regex(
    r"(?:\A|\n|[.!?$\]*]\s)[ \t#*_>\d.)-]{0,10}(?:(?:so|therefore|thus|hence|and),?\s)?"
    r"(?:(?:the|our|my)\s)?\Z",
    re.IGNORECASE,
)
_LINE = regex(r"[^\n。]{1,400}")
_SENTENCE_END = regex(r"(?<!\bMr)(?<!\bMs)(?<!\bDr)(?<!\bSt)(?<!\bMrs)[.!?](?:\s|$)")
_DANGLING = regex(
    r"\b(?:is|are|was|were|has|have|had|will|should|would|can|the|an?|of|to|for|in|by|and|or|with)\Z",
    re.IGNORECASE,
)
# What a number counts does something: "6 tickets cost", but not "6 because", "6, the cost of" or "6 tickets"
_SUBJECT = regex(
    r"(?<!,)(?:\s(?!because|since|which|as\b|if\b)[^\W\d_]{1,20}){0,4}?\s(?:costs?|weighs?|takes?"
    r"|makes?|gives?|equals?|earns?|needs?|holds?"
    r"|contains?|fills?|uses?|requires?|have|has|sells? for|(?:is|are) (?:worth|equal to|(?=[$€£]))"
    r"|pays?|reads?|drives?|travels?|walks?|produces?|lasts?|form|yields?)\b(?=[^\n]{0,80}\d)",
    re.IGNORECASE,
)
_WRITTEN_OUT = regex(r"\s{0,3}(?:[^\W\d_]{1,20}\s){0,3}(?:[-+*/x×÷=]|\\times|\\div)\s{0,3}[$\d(\\]")
_OWN_QUESTION = regex(r"[^?\n]{1,60}\?\s+(?=\S)")  # 10 or 12? 12.
_COUNTED = regex(r"\b(?:[Ff]or|[Ww]ith|has|gets|got)\s\d{1,9}\s\Z")  # for 4 correct answers
_WITHDRAWN = regex(r"\?\s{0,2}No[.,:!]")  # "The answer is 10? No."
_OPEN_QUOTE = regex(r"(?<![^\s:*])'(?:[^'\n]|(?<=\w)'(?=\w))*\Z")
_QUOTE_REACH = 200  # characters
_LIST = regex(r"\s{0,4}1[.)]\s")
_WORDS = regex(r"[\w'’(),./+\- ]{1,60}")
_FIRST_STEP = regex(r"[\s*_]*+(.+?)(?:[.!。](?!\S)|。|$)", re.MULTILINE)
_EXPLAINS = regex(
    r"\W*(?:(?:step.by.step )?(?:expla|reason|solution|work)|because|since|here|to see|why|this is)", re.I
)


class Statement(NamedTuple):
    """An answer that the text states explicitly, in words or in a box.

    Attributes:
        start, end: position of the words that announce it, or of the box.
        certain: False for words that may not be an answer ("the answer is nice") and for hypothetical statements.
        firm: the text commits to it as its answer, so it counts even if the text is cut off later. "Maybe the answer
            is 5" and "the roots are 1 and 4" are not firm.
    """

    start: int
    end: int
    answer: str
    certain: bool = True
    firm: bool = True


class _Read(NamedTuple):
    answer: str
    certain: bool = True


def find_statements(text: str, boxed: Sequence[Statement]) -> list[Statement]:
    """Find the answers stated outside of boxes, in order. Each one is read up to the next statement or box."""
    box_starts = [box.start for box in boxed]
    markers = []
    for marker in find_markers(text):
        index = bisect_right(box_starts, marker.start) - 1
        box_end = boxed[index].end if index >= 0 else 0
        if box_end <= marker.start:
            markers.append((marker, box_end))
    stops = sorted({*box_starts, *(marker.start for marker, _ in markers), len(text)})
    statements = []
    floor = 0
    for marker, box_end in markers:
        if marker.kind == "reverse":  # in "\\boxed{5} is the answer" the box already counts
            floor = max(floor, box_end)
        ceiling = stops[bisect_left(stops, marker.end)]
        found = _read(text, marker, floor=floor, ceiling=ceiling)
        answer = tidy(first_form(_unquoted(found.answer, text, marker))) if found else None
        if (
            found
            and answer is not None
            and not _is_instruction(text, marker, answer)
            and not (_is_step(text, marker, ceiling) or _opens_solution(text, marker, answer))
        ):
            firm = found.certain and _commits(text, marker, floor)
            statements.append(Statement(marker.start, marker.end, answer, found.certain, firm))
        floor = marker.end
    return statements


def _unquoted(answer: str, text: str, marker: Marker) -> str:
    """Without the end of a quotation that holds the whole statement: 'So the answer is 350'. In `f'`, it stays."""
    if answer.endswith("'") and _OPEN_QUOTE.search(text, max(0, marker.start - _QUOTE_REACH), marker.start):
        return answer[:-1]
    return answer


def _is_instruction(text: str, marker: Marker, answer: str) -> bool:
    """Whether an empty box only shows the format. At the end of a text, it says that the model has given up."""
    return is_empty_box(answer) and len(text) - marker.end > len(answer) + 20


def _is_step(text: str, marker: Marker, ceiling: int) -> bool:
    """Whether a marker is part of a step: roots that the text goes on to use, or "4 correct answers" in a quiz."""
    if marker.kind == "roots":
        end = _SENTENCE_END.search(text, marker.end, ceiling)
        return end is not None and calculates(text[end.end() : ceiling])
    return marker.kind == "verb" and _COUNTED.search(text, max(0, marker.start - 20), marker.start) is not None


def _opens_solution(text: str, marker: Marker, answer: str) -> bool:
    """Whether "Answer:" labels a worked solution, whose first step is then not the answer.

    "Answer: He has 5 apples." is the answer if an explanation follows, or the calculations that give the 5.
    """
    label = text[marker.start : marker.end]
    is_label = marker.kind in ("colon", "heading", "foreign") and label.rstrip("*_ ")[-1] in ":：\n"
    if not is_label or "final" in label.lower() or "=" in text[: marker.start]:
        return False
    step = _FIRST_STEP.match(text, marker.end)
    if step is None or not ("=" in step[1].lstrip("$xy ")[1:] or len(step[1].replace(answer, "").split()) > 3):
        return False
    rest = text[step.end() : end_of_solution(text, marker.end)]
    is_derived = "=" not in step[1] and re.search(rf"=[\s$\\]*{re.escape(answer.lstrip('$'))}(?![.,]?\d)", rest)
    return not is_derived and not _EXPLAINS.match(rest) and calculates(rest)


def _read(text: str, marker: Marker, *, floor: int, ceiling: int) -> _Read | None:
    """Read the answer that a marker announces, between `floor` (for "5 is the answer") and `ceiling`.

    A value right after the marker is the answer: "The answer is 5 because 2 + 3 = 5". After a colon or "final answer",
    the answer is the last value of a sentence ("Final answer: Jane started 3 hours ago"), or a few words as they are
    ("Answer: Evelyn"). `#### Step 2` is a heading and "A: Let us think" opens a turn: neither is an answer.
    """
    if marker.kind == "reverse":
        return _read_backwards(text, marker, floor)
    if marker.kind == "option":
        return _Read(text[marker.start : marker.end].split()[1].strip("()"))
    payload = text[marker.end : min(ceiling, marker.end + LONGEST_ANSWER + 200)]
    if marker.kind == "roots":
        payload = payload.replace("**", "")  # The roots are **2** and **3**
    if marker.kind == "hashes" and (_NUMBERED_TITLE.match(payload) or _is_heading(payload)):
        return None
    if _PROGRAM.match(payload):
        return None
    if listed := _listed_values(text[marker.end - 1] + payload):
        return _Read(listed)
    payload = _without_marks(payload, opens_line=text[marker.end - 1] == "\n")
    filler = _FILLER.match(payload)
    payload = payload[filler.end() :] if filler else payload
    if marker.kind == "colon" and "?" in payload[:80] and (question := _OWN_QUESTION.match(payload)):
        payload = payload[question.end() :]
    if payload[:1] not in _NUMBER_STARTS:
        line = _LINE.match(payload)
        if line and marker.kind == "letter" and _NEXT_SENTENCE.search(line[0]):
            return None  # a turn that opens with "A:"
        if line and (verdict := _VERDICT.match(line[0])):
            return _Read(verdict[1], certain=not _is_hypothetical(text, marker, floor))
        if (label := _LABEL.match(payload)) and _announces_label(text, marker, payload):
            return _Read(label[1])
        if line and (letter := chosen_letter(line[0])):
            return _Read(letter, certain=not _is_hypothetical(text, marker, floor))
        if limit := limit_at(payload):
            return _Read(limit, certain=False)
    if _DENIAL.match(payload) or _REMARK.match(payload):
        return None
    if _LIST.match(payload) and re.search(r"\n\s{0,4}2[.)]\s", payload):
        return None
    value = _read_direct(payload)
    if value is not None and (limit := limit_at(payload, value_end=value.end)):
        return _Read(limit, certain=False)
    if value is not None and (result := _result_in_sentence(text, marker, payload, value.end)):
        return _Read(result)
    if value is not None and not (marker.kind == "letter" and _continues(payload, value.end)):
        is_withdrawn = _WITHDRAWN.match(payload, value.end)
        return _Read(value.content, certain=not (is_withdrawn or _is_hypothetical(text, marker, floor)))
    if marker.kind in ("letter", "roots", "of", "mathematics") or value is not None:
        return None
    return _read_prose(text, marker, payload)


def _listed_values(payload: str) -> str | None:
    """The values of two or more bullet points, if these are nothing else."""
    bullets = _BULLETS.match(payload)
    lines = [line.strip()[1:].strip(" *.") for line in bullets[1].strip().splitlines()] if bullets else []
    values = [value.content for line in lines if (value := read_value(line)) and value.end == len(line)]
    return ", ".join(values) if values and len(values) == len(lines) else None


def _without_marks(payload: str, *, opens_line: bool) -> str:
    """Remove the mark of a list item, which is no sign or number, and the brackets of a placeholder: `<48>`."""
    padded = "\n" + payload if opens_line else payload
    if mark := _ITEM_MARK.match(padded):
        payload = padded[mark.end() :]
    if placeholder := _PLACEHOLDER.match(payload):
        return placeholder[1] + payload[placeholder.end() :]
    return payload


def _announces_label(text: str, marker: Marker, payload: str) -> bool:
    opens_steps = marker.kind != "verb" and payload[:4].lower() == "step" and len(payload.split()) > 2
    is_set_off = marker.kind != "verb" or text[marker.end - 1] in ":：" or payload[:3].istitle()
    return is_set_off and not opens_steps and _opens_line(text, marker)


def _is_heading(payload: str) -> bool:
    """Whether `####` heads more work. GSM8K's line is a plain amount, or ends the solution."""
    line, _, rest = payload.lstrip().partition("\n")
    return (
        not _AMOUNT_LINE.fullmatch(line.lstrip("`").partition("`")[0])
        and _MORE_WORK.search(rest, 0, end_of_solution(rest, 0)) is not None
    )


def _result_in_sentence(text: str, marker: Marker, payload: str, end: int) -> str | None:
    """The result in a sentence that begins with another number: "Final answer: 6 tickets cost $72." """
    if not _takes_sentence(text, marker):
        return None
    line = _LINE.match(payload, end)
    stop = _SENTENCE_END.search(payload, end, line.end()) if line else None
    sentence = payload[: stop.start() if stop else line.end() if line else end]
    verb = _SUBJECT.match(sentence, end)
    if verb is None:
        return None
    return repeated_result(text, marker.start, sentence) or last_value(sentence[verb.end() :])


def _commits(text: str, marker: Marker, floor: int) -> bool:
    """Whether the marker announces the answer to the problem, without "maybe"."""
    if marker.kind == "roots" or (marker.kind == "reverse" and "answer" not in text[marker.start : marker.end]):
        return False
    start = max(floor, marker.start - 80)
    return _HEDGE.search(text, max(start, text.rfind("\n", start, marker.start)), marker.start) is None


def _takes_sentence(text: str, marker: Marker) -> bool:
    """Whether a whole sentence may follow the marker: after "final answer", a colon or "that"."""
    return (
        "final" in text[marker.start : marker.end].lower()
        or text[marker.end - 1] in ":："
        or text.startswith("that ", marker.end)
    )


def _read_direct(payload: str) -> Value | None:
    """The value at the start of the payload; "12 feet - 11 feet = 1 foot" gives its result."""
    if date := DATE.match(payload) or _TIME.match(payload):
        return Value(date[0], date.end())
    if (minus := _MINUS.match(payload)) and (value := read_value(payload[minus.end() :])):
        return Value(f"-{value.content}", minus.end() + value.end)
    letter, rest = split_choice(payload)
    payload, offset = rest, len(payload) - len(rest)
    value = read_value(payload)
    if value is None:
        return None
    line = _LINE.match(payload, value.end)
    if line and _WRITTEN_OUT.match(line[0]) and "=" in line[0]:
        result = read_value(line[0].rpartition("=")[2]) or value
        return Value(letter + result.content, offset + line.end())
    return Value(letter + value.content, offset + value.end)


def _read_prose(text: str, marker: Marker, payload: str) -> _Read | None:
    line = _LINE.match(payload)
    is_final = "final" in text[marker.start : marker.end].lower()
    is_firm = marker.kind != "verb" or is_final
    if line is None or (not is_firm and _NO_ANSWER.match(payload)):
        return None
    if marker.kind == "hashes" and payload[line.end() :].strip():
        return None  # a Markdown heading
    end = _SENTENCE_END.search(line[0])
    sentence = line[0][: end.start()] if end else line[0]
    words = sentence.strip().strip("*_`\"'").strip()
    if any(c.isdigit() for c in words) and (reason := _REASON.search(words)):
        explained = words[: reason.start()].strip("*_`\"' ")
        if _may_be_answer(explained) and not any(c.isdigit() or c in "$\\" for c in explained):
            return _Read(explained, certain=is_firm)
    if not any(c.isdigit() or c in "$\\" for c in words):
        return _Read(words, certain=is_firm) if _may_be_answer(words) else None
    has_colon = text[marker.end - 1] in ":："
    if not (is_final or has_colon or marker.kind not in ("verb", "colon")) or not _opens_line(text, marker):
        return None
    if end is None and is_broken(sentence):  # it goes on in the next line
        return None
    value = repeated_result(text, marker.start, sentence) or last_value(sentence)
    return _Read(value) if value else None


def _may_be_answer(words: str) -> bool:
    """Whether a few words without a number can be an answer by themselves: "Evelyn"."""
    return (
        len(words.split()) <= 5
        and _WORDS.fullmatch(words) is not None
        and not _NO_ANSWER.match(words)
        and not _DANGLING.search(words)
    )


def _read_backwards(text: str, marker: Marker, floor: int) -> _Read | None:
    """The formula or number right before the marker: `$x > 5$ is the answer`."""
    before = text[max(floor, marker.start - 300) : marker.start]
    if before.endswith("$") and (opening := before.rfind("$", 0, len(before) - 1)) >= 0:
        segment = math_segment(before, opening)
        return _Read(segment.content) if segment else None
    if before.endswith("\\)") and (opening := before.rfind("\\(")) >= 0:
        return _Read(before[opening + 2 : -2].strip())
    number = re.search(r"(?<![\w.,])-?\$?\d[\d,]{0,30}(?:\.\d{1,30})?%?\Z", before)
    return _Read(number[0]) if number else None


def _opens_line(text: str, marker: Marker) -> bool:
    """Whether the marker begins a sentence or line; in "to find the answer: add 2 and 3" it does not."""
    return _OPENS_LINE.search(text, max(0, marker.start - 40), marker.start) is not None or marker.start == 0


def _continues(payload: str, end: int) -> bool:
    """Whether a sentence follows the value on its line, as in "A: 5 apples cost $10, so ..."."""
    rest = payload[end:].split("\n", 1)[0]
    return len(rest.split()) > 3


def _is_hypothetical(text: str, marker: Marker, floor: int) -> bool:
    """Whether the sentence before the marker says "if", "would" or "I thought", or has another subject."""
    if marker.kind not in ("verb", "of"):
        return False
    if _OTHER_SUBJECT.search(text, max(floor, marker.start - 80), marker.start):
        return True
    before = text[max(floor, marker.start - 200) : marker.end]
    sentence = re.split(r"[.!?\n]\s|\n", before)[-1]
    return _HYPOTHETICAL.search(sentence) is not None
