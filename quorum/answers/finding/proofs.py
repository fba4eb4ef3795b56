"""Recognize problems that have no final answer."""

import re

_PROVE = re.compile(r"(?:^|[.,:;!)$\n])\s*(?:prove\b|show that\b)|证明|求证", re.IGNORECASE)
_ASKS = re.compile(r"[?？]|\b(?:find|determine|compute|calculate|evaluate|solve|disprove)\b|求(?!证)", re.IGNORECASE)


def asks_for_proof(problem: str) -> bool:
    """Whether a problem asks for nothing but a proof. "Show that f is constant, and find its value" has an answer."""
    return _PROVE.search(problem) is not None and _ASKS.search(problem) is None
