"""Where a solution ends: before a new turn or an invented question, or in the middle of a sentence."""

import re
from collections.abc import Iterator
from typing import Literal

from quorum.answers.languages import question_words
from quorum.answers.patterns import regex

type Ending = Literal["whole", "open", "broken"]

_SPECIAL_TOKEN = regex(
    r"<(?:\|(?:im_start|im_end|endoftext|end_of_text|eot_id|eom_id|end_of_msg|close|end|return|user|start_header_id)\|"
    r"|/s|eos|(?:start|end)_of_turn|\|turn|turn\||｜(?:end▁of▁sentence|User)｜)>"
)
_NEXT_QUESTION = regex(
    r"(?:^|(?<=[.!?$\])*]\s))[ \t]{0,8}[#*>]{0,6}[ \t]{0,2}(?:(?:(?:New|Next|Another|Math)[ ])?"
    r"(?:(?:Problem|Exercise)(?:[ ]\d{1,3})?|Question)|Q|Human|User|Instruction|Input)[*]{0,2}[ \t]?[:：]"
    r"|^[ \t]{0,8}#{1,6}[ \t](?:New |Next |Another )?(?:Problem|Question|Instruction|Input|Exercise)[*]{0,2}[ \t]*$"
    rf"|(?:^|(?<=[.!?।]\s)|(?<=。))[ \t]{{0,8}}[#*>]{{0,6}}[ \t]{{0,2}}"
    rf"(?:{'|'.join(question_words())})[*]{{0,2}}\s?[:：]"
    r"|(?<=[.!?\d])Human:",
    re.MULTILINE,
)
# Every match of the pattern contains one of these words, and searching for them is much faster.
_QUESTION_WORDS = ("Q", "Problem", "Exercise", "Human", "User", "Instruction", "Input", *question_words())
_ASCII_WORDS = tuple(filter(str.isascii, _QUESTION_WORDS))
_QUESTION_REACH = 40  # characters around such a word
# The last words of a solution in the four-shot prompt of Minerva (arXiv:2206.14858), which models copy.
_MINERVA_END = regex(r"I hope (?:it|this) is correct\b")
_SYSTEM_PROMPT = regex(r"You are an? (?:AI|helpful) assistant\b")  # with which Qwen goes on to another task
_CONCLUSION = regex(r"\b(?:therefore|thus|hence|so|in total|altogether)\b[^\n]{0,400}\d", re.IGNORECASE)
_STEP = regex(  # a label before a value, a remark, or a question that needs the numbers of the problem
    r"[^:：\n]{1,40}[:：][ *]{0,4}(?:[-$(]{0,2}\d[^?？A-Za-z\n]{0,60}(?:[A-Za-z]+\.?)?[ \t]*$"
    r"|(?:we|I) (?:still|also|forgot)\b"
    r"|[Hh]ow (?:many|much) (?:is|are|do|does)\b[^\d.?\n]{0,60}\d*[^\d.?\n]{0,30}\?)",
    re.MULTILINE,
)
_CONCLUSION_REACH = 400
_DIGIT = regex(r"\d")


def end_of_solution(text: str, answered: int) -> int:
    """Find where the solution ends and a new turn or an invented question begins.

    Text is cut only after an answer, because a solution may start by repeating its problem (`Question: ...`). Once the
    text has `answered`, every marker counts. Before that, a chat template's special token counts if there is a number
    before it, and a written marker counts if a conclusion ("Therefore ... 5") comes shortly before it, and
    it does not label a step, as in "Input: 6".

    Args:
        answered: where the first explicit answer ends; the length of the text if there is none.
    """
    digit = _DIGIT.search(text)
    first = min(answered, digit.end()) if digit else answered
    found = (
        _SPECIAL_TOKEN.search(text, first),
        _MINERVA_END.search(text, answered),
        _SYSTEM_PROMPT.search(text, answered) if answered else None,
    )
    cuts = [cut.start() for cut in found if cut] + [text.find("[INST]", first)]
    for start in sorted(question_labels(text)) if ":" in text or "#" in text or "：" in text else ():
        has_concluded = _CONCLUSION.search(text[max(0, start - _CONCLUSION_REACH) : start])
        if answered <= start or (has_concluded and not _STEP.match(text, start)):
            cuts.append(start)
            break
    return min((cut for cut in cuts if cut >= 0), default=len(text))


def question_labels(text: str) -> Iterator[int]:
    """Where labels such as `Question:` begin."""
    for word in _ASCII_WORDS if text.isascii() else _QUESTION_WORDS:
        place = text.find(word) if word[0] in text else -1  # one character is found many times faster
        while place >= 0:
            end = place + _QUESTION_REACH
            if (
                text.find(":", place, end) >= 0
                or text.find("：", place, end) >= 0
                or "#" in text[max(0, place - 12) : place]
            ):
                labels = _NEXT_QUESTION.finditer(text, max(0, place - _QUESTION_REACH), end)
                yield from (label.start() for label in labels if label.start() <= place < label.end())
            place = text.find(word, place + 1)


_SENTENCE_END = regex(r"""(?:[.!。！∎□■✓✔✅]|\\blacksquare|\\square|```)[\s*_"'”’$)\]\\}]{0,8}\Z""")
# No finished text ends with one of these. A single `a` may be a variable, and `in` inches.
_DANGLING = regex(
    r"(?:[,(\[{=+×÷/^\\，]|\s[-−*<>]|\\(?:[dt]?frac|times|cdot|div|sqrt|left|text|boxed|approx|[lg]eq?)"
    r"|(?<![\w'\\-])(?:the|an|of|and|or|but|that|which|because|since|if|we|is|are|be|to|by|as|than|so|then|let|let's"
    r"|wait|therefore|thus|hence|alternatively))\Z",
    re.IGNORECASE,
)
# These only look like it: "12 is how many there are", "12 or so" and a sad face
_COMPLETE = regex(r"(?:\d(?: \w+)? is (?:how|what|the \w+ that) (?:\w+ ){1,4}(?:is|are|by|to|of)|\w or so| :\()\Z")
_RESULT = regex(  # a value with its unit, or a closed formula
    r"(?:(?:[=≈:\n]|\s\s|\b(?:is|are))[\s*]{0,4}-?[$€£]?\d[\d.,/]*+%?(?: ?[^\W\d_]{1,20}+){0,3}\**"
    r"|\S\$|\\[)\]]|\S\*\*)\Z"
)
_PROSE = regex(r"(?<![\\A-Za-z])[^\W\d_]{2}")
_OPEN_FORMULA = regex(r"\\(?<!\\\\)[(\[](?:[^\\]|\\[^()\[\]])*+\\?\Z")
CLOSING_TAG = regex(r"(?:</(?!tool|code|su[bp])\w+>|<end \w+>|\n[Aa]nswer -?\d+)\s*\Z")
_ENDING_REACH = 300  # characters
_MIN_BROKEN = 40  # characters; a shorter text may be nothing but an answer


def ending(text: str) -> Ending:
    """How a text ends: "whole", "broken" off where no author would stop, or "open" to either reading.

    "She has 18 apples." and "9 * 2 = 18 apples" are whole, "She has 18 apples" is open, and "She has 18 apples and" is
    broken.
    """
    if is_broken(text):
        return "broken"
    tail = text[-_ENDING_REACH:].rstrip()
    is_whole = _SENTENCE_END.search(tail[-24:]) or _RESULT.search(tail[-48:]) or not _has_sentences(text)
    return "whole" if is_whole else "open"


def is_broken(text: str) -> bool:
    """Whether a text ends where no author would stop: inside a formula, or after "and" or a plus sign."""
    tail = text[-_ENDING_REACH:].rstrip()
    if len(tail) < _MIN_BROKEN:
        return False
    may_dangle = tail[-1] not in ".0123456789}$" and _SENTENCE_END.search(tail[-24:]) is None
    may_dangle = may_dangle and _COMPLETE.search(tail[-80:]) is None
    is_open = ("\\" in tail and _OPEN_FORMULA.search(tail)) or (may_dangle and _DANGLING.search(tail, len(tail) - 16))
    return bool(is_open) and _has_sentences(text)


def _has_sentences(text: str) -> bool:
    """Whether a text is more than mathematics, which has no sentence to break off."""
    return _PROSE.search(text, 0, _ENDING_REACH) is not None


def has_open_brace(answer: str) -> bool:
    r"""Whether an answer ends inside a formula, as `\frac{3` does after a script took a box up to its first `}`."""
    text = answer.replace("\\{", "").replace("\\}", "")
    return "{" in text and "}" not in text
