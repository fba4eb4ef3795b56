"""What the question tells about its solution: which numbers were given, and where another question begins."""

import re
from functools import lru_cache

from quorum.answers.finding.endings import question_labels
from quorum.answers.parsing.literals import in_digits
from quorum.answers.patterns import regex

_SMALL = "one|two|three|four|five|six|seven|eight|nine"
NUMBER_WORDS = regex(
    rf"(?<![\w-])(?:(?:zero|ten|eleven|twelve|(?:twen|thir|fou?r|fif|six|seven|eigh|nine)t(?:een|y)|{_SMALL}"
    r"|(?:hundred|thousand)(?: and)?|half|(?:third|quarter|fourth|fifth)s?)\b[ -]?){1,8}(?<![ -])(?!-)",
    re.IGNORECASE,
)
_NUMBER = regex(r"(?:(?<![\w)])-)?(?<![A-Z])\d+(?:,\d{3})*(?:[./]\d+)?")
_QUESTION = regex(r"[^:]{1,30}:[\s*]*([A-Z][a-z]* [^?=\n]{1,600})(?:\?|\.?\s*\Z|\.\s+(?:A|Answer|Solution):)")
_LABEL = regex(r"(?:Q|Question|Problem|Exercise|Human|User)(?: \d+)?\**:")  # a quick first test
_HAS_ANSWERED = regex(r"(?:\d[a-z ]*|know|sure|idea)\.\Z")
_REACH = 2_000  # characters; a longer reply marks its answer


@lru_cache(maxsize=256)
def numbers_in(text: str) -> frozenset[str]:
    """The numbers of a text in digits, without units."""
    return frozenset(map(plain_number, _NUMBER.findall(NUMBER_WORDS.sub(lambda words: in_digits(words[0]), text))))


def plain_number(number: str) -> str:
    digits = number.strip("$€£¥₹ ").replace(",", "")
    return digits.rstrip("0").rstrip(".") if "." in digits else digits


def before_next_question(text: str, problem: str) -> str:
    """The text up to a question with numbers of its own. A sub-question or the repeated problem brings none."""
    start = min(question_labels(text[:_REACH]), default=0) if _LABEL.search(text, 0, _REACH) else 0
    reply, question = text[:start].rstrip(), _QUESTION.match(text, start)
    may_repeat = problem[:40] in text[start:] if problem else not _HAS_ANSWERED.search(reply)
    if not reply or question is None or reply.endswith(":") or may_repeat:
        return text
    asked = numbers_in(question[1])
    return reply if 2 * len(asked - numbers_in(problem) - numbers_in(reply)) >= len(asked) > 1 else text
