"""Recognize problems that have no final answer."""

import re

from quorum.answers.patterns import regex

_PROVE = regex(r"(?:^|[.,:;!)$\n])\s*(?:prove\b|show that\b)|证明|求证", re.IGNORECASE)
_ASKS = regex(
    r"[?？]|\b(?:find|determine|compute|calculate|evaluate|solve|disprove|how (?:many|much|long|far))\b"
    r"|(?:[.,;] |\b(?:and|then|hence) )(?:(?:give|state|count|obtain|deduce|estimate|list|write down|express) "
    r"(?:the|its|their)\b(?! (?:\w+ )?(?:proof|answer|step|reason|theorem|argument))|simplify\b|what is\b)"
    r"|求(?!证)|多少|计算",
    re.IGNORECASE,
)


def asks_for_proof(problem: str) -> bool:
    """Whether a problem asks for nothing but a proof. "Show that f is constant, and find its value" has an answer."""
    return _PROVE.search(problem) is not None and _ASKS.search(problem) is None
