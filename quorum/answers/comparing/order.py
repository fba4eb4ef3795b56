"""Whether a problem asks for its values in an order. "In order to" and the order of given values do not."""

import re
from functools import lru_cache

from quorum.answers.patterns import regex

_REACH = 2_000  # characters at the end of a problem
_FORMULA = regex(r"\$[^$]{1,300}\$|\\\[.{1,300}?\\\]|\\\(.{1,300}?\\\)", re.DOTALL)
_SENTENCE_END = regex(r"[.?!;](?:\s|\Z)|\n")
_START = r"(?:\A\W*|[,:] |\b(?:and|then|please|now|must|should|is to|you) )"  # of an instruction
_SORTS = regex(
    rf"{_START}(?:sort|(?:re)?order|(?:re)?arrange|rank|alphabetize)\b(?! of\b| (?:does|is|matters)\b| ?=)"
    r"(?!.*\b(?:into|to (?:form|make|get))\b(?!.* order\b))"
)
_REQUEST = regex(
    rf"{_START}(?:list|give|write|express|enter|state|put|place|name|find|determine|compute|calculate|report|provide"
    r"|return|output|print|answer|show|present|separate|solve)\b"
    r"|\b(?:what|which|who) (?:is|are|was|were|will be)\b(?! in )"
    r"|\b(?:answers?|list|results?) (?:should|must) be\b"
)
_EXTREME = r"(?:the )?(?:\w+est|least|most|low|high|small|large|first|last|left|right|best|worst)\b"
_DIRECTION = (
    r"\b(?:(?:(?:non-?)?(?:in|de)creasing|(?:a|de)scending|alphabetic(?:al)?|numerical|chronological|lexicographic\w*"
    r"|sorted|reversed?|correct) order|in order (?:of (?!operations)|from |by )|alphabetically|sorted\b"
    rf"|{_EXTREME}(?: \w+)? to {_EXTREME}|(?:\w+est|least|smaller|larger|greater)(?: \w+)? first\b"
    rf"|(?:start|beginn)ing (?:with|from) {_EXTREME})"
)
_ORDER = regex(
    rf"(?P<direction>{_DIRECTION})|\bin (?:that|this|the (?:same|given)) order\b|\bin order(?=[,:)]|\s*\Z)"
    r"|\bin the order\b|\brespectively\b|\bfirst\b.{1,80}\bthen the\b|\bfollowed by the\b"
    r"|\A (?:out |down )?the (?:first|next|last) \w+ (?:terms|numbers in the (?:sequence|pattern))\b"
)
# The words after one of these describe what is given, and not how to answer.
_CLAUSE = regex(r"\b(?:that|which|if|whose|when|where|given|are|is|be|have|has|form|with)\b")
_STATE = regex(r"\b(?:if|when|given)\b|\b(?:are|is|be|were|stands?|appears?|forms?)(?: \w+ed| written)? \w* ?\Z")
_ALL = regex(r"\b(?:all|possible|every)\b")
_ANY_ORDER = regex(
    r"\b(?:any|either|no particular|whatever) order|\border (?:\w+ ){0,3}(?:does not|doesn't|is not|is ir|is un)"
    r"|\b(?:not|n't) (?:need|have) to (?:be )?(?:sort|order)|\bneed not (?:be )?(?:sort|order)"
)
_IN_OTHER_LANGUAGES = regex(
    r"(?:从小到大|从大到小|由小到大|由大到小)(?:的顺序)?(?:排|写|依次)|(?:auf|ab)steigender reihenfolge|der größe nach"
    r"|ordre (?:dé)?croissant|de m(?:en|ay)or a m(?:en|ay)or|ord(?:en|em|ine) (?:de)?cres?ci?ente"
    r"|порядке (?:возрастания|убывания)"
)


@lru_cache(maxsize=4_096)
def asks_order(problem: str) -> bool:
    """The last sentence that speaks of an order, or asks for all values, decides."""
    text = _FORMULA.sub(_placeholder, problem[-_REACH:]).lower()
    for sentence in reversed(_SENTENCE_END.split(text)):
        if _ANY_ORDER.search(sentence):
            return False
        requests = list(_REQUEST.finditer(sentence))
        if _IN_OTHER_LANGUAGES.search(sentence) or any(_names_order(sentence[one.end() :]) for one in requests):
            return True
        if requests and _ALL.search(sentence, requests[-1].end()):
            return False
        if _SORTS.search(sentence):
            return True
    return False


def _placeholder(formula: re.Match[str]) -> str:
    return "x." if formula[0].rstrip("$\\]) \n").endswith(".") else "x"


def _names_order(request: str) -> bool:
    """Whether the words after "List" or "What are" say in which order."""
    for order in _ORDER.finditer(request):
        before = request[: order.start()]
        if order["direction"]:
            is_set_off = before.endswith((", ", ", in ", ", from ", "(", "(in ", "(from "))
            if is_set_off or not _STATE.search(before):
                return True
        elif not (_CLAUSE.search(before) or _ALL.search(before)):
            return True
    return False
