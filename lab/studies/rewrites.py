"""Rewrites of a reference answer that keep its meaning, and rewrites that change it.

They work on the text and share no code with the grader that they test. Each returns None where it does not apply.
"""

import re
from collections.abc import Callable
from itertools import pairwise
from random import Random

type Rewrite = Callable[[str, Random], str | None]

SENTENCE = "So the result is "

_TOKEN = re.compile(
    r"\\(?:text\w*|mbox|math[a-z]+|operatorname|begin\s*\{array\}|begin|end)\s*\{[^{}]*\}|\\(?:left|right)\s*(?:\\[{}|]|[^\\\w])"
    r"|\\[A-Za-z]+|\\.|\d+(?:(?:[.,]|\{,\}|,\\!| )\d+)*|\.\d+|\.{3}|[<>!]=|\*\*|[A-Za-z]{3,}|\s+|.",
    re.DOTALL,
)
_PROSE = re.compile(r"(?<![\\A-Za-z])(?:[A-Za-z]{3,}|(?:or|is|if|to|no|in|of)\b)|[^\x00-\x7f]", re.IGNORECASE)
_RELATION = re.compile(r"[=<>:]|\\(?:[lg]eq?|neq?|[lg]eqslant|in|notin|approx|equiv|sim|to|mid|[a-z]*arrow)(?![a-z])")
_NAMES = ("x", "S", "a_n", r"V_{\max}", r"P(X \ge 2)", r"\det A", r"\text{Area}", r"\lim_{n \to \infty} a_n")
_OPENERS, _CLOSERS = ("(", "[", "{", r"\{", r"\langle"), (")", "]", "}", r"\}", r"\rangle")


def formula(reference: str) -> str | None:
    """The reference without its dollar signs, if it is one formula without prose."""
    inner = reference.strip().rstrip(".").strip().strip("$").strip().rstrip(".")
    is_prose = _PROSE.search(re.sub(r"\\(?:begin|end|math[a-z]+|operatorname)\s*\{[^{}]*\}(?:\{[lcr|]+\})?", "", inner))
    return None if not inner or is_prose or re.search(r"(?<!\\)\$|\\boxed", inner) else inner


def _in_formulas(reference: str, change: Callable[[list[str]], str]) -> str:
    """Change the tokens of each formula of a reference."""
    if "$" not in reference:
        return reference if formula(reference) is None else change(_TOKEN.findall(reference))
    return re.sub(r"(?<!\\)\$([^$]*[^$\\])\$", lambda found: f"${change(_TOKEN.findall(found[1]))}$", reference)


def _spaced(tokens: list[str], space: str) -> str:
    """The tokens with `space` between them. Words, commands before letters and numbers need a space in any case."""
    parts = []
    for left, right in pairwise([*(token for token in tokens if not token.isspace()), ""]):
        is_letters = left[-1].isalpha() and right[:1].isalpha() and len(left + right) > 2
        parts.append(left + (" " if is_letters or (left[-1].isdigit() and right[:1].isdigit()) else space))
    return "".join(parts).strip()


def _split(text: str, separators: tuple[str, ...]) -> list[str]:
    """Split before each separator outside all brackets."""
    parts, depth = [""], 0
    for token in _TOKEN.findall(text):
        is_bar = token == "|"
        opens = token in _OPENERS or token.startswith((r"\left", r"\begin", r"\lfloor", r"\lceil"))
        closes = token in _CLOSERS or token.startswith((r"\right", r"\end", r"\rfloor", r"\rceil"))
        depth += opens - closes + 100 * is_bar
        if depth == 0 and token in separators and parts[-1].strip()[-1:] not in "^_*/+-":
            parts.append("")
        parts[-1] += token
    return parts


def _expression(reference: str) -> str | None:
    """The reference, if it is one value: no relation, list, set, unit or operator that reaches to its end."""
    text = formula(reference)
    others = r"[,;%&]|\\(?:\{|\$|begin|mathrm|mathbb|circ|infty|cup|int|lim|[a-z]?dots|pm|mp|[pb]?mod|emptyset"
    others += r"|varnothing)|\.\."
    return None if text is None or _RELATION.search(text) or re.search(others, text) else text


def _with_sizes(tokens: list[str]) -> str:
    return "".join({"(": r"\left(", ")": r"\right)", "[": r"\left[", "]": r"\right]"}.get(t, t) for t in tokens)


def sized(reference: str, _: Random) -> str | None:
    if r"\left" in reference:
        return re.sub(r"\\(?:left|right)(?![a-z])\.?", "", reference)
    return None if r"\sqrt[" in reference or r"\big" in reference.lower() else _in_formulas(reference, _with_sizes)


def named(reference: str, rng: Random) -> str | None:
    text = formula(reference)
    if text is None or _RELATION.search(text) or len(_split(text, (",", ";"))) > 1:
        return None
    return f"{rng.choice([name for name in _NAMES if len(name) > 1 or name not in text])} = {text}"


def reordered(reference: str, _: Random) -> str | None:
    text = _expression(reference)
    terms = _split(text, ("+", "-")) if text else []
    if len(terms) < 2:
        return None
    first = terms[0] if terms[0].startswith(("+", "-")) else "+" + terms[0]
    return " ".join([*terms[1:], first]).removeprefix("+")


def _places(text: str | None, pattern: str) -> list[int]:
    """Where a pattern matches, outside what is no value: the index in `y_2 =` and in `c_1`, and the power of a unit."""
    ignored = r"\A\w_\{?\d+\}?(?=\s*=)|[ac]_\{\d\}|\\(?:text|mbox|mathrm)\s*\{[^{}]*\}\s*\^\{?-?\d"
    blanked = re.sub(ignored, lambda found: " " * len(found[0]), text or "")
    return [found.start() for found in re.finditer(pattern, blanked)]


def other_digit(reference: str, rng: Random) -> str | None:
    text = formula(reference)
    places = _places(text, r"\d")
    if text is None or not places:
        return None
    place = rng.choice(places)
    return text[:place] + rng.choice([digit for digit in "23456789" if digit != text[place]]) + text[place + 1 :]


def other_sign(reference: str, rng: Random) -> str | None:
    text = formula(reference)
    places = _places(text, r"[-+](?!\s*0(?![.\d]))")
    if text is None or not places:
        return f"-{text}" if text and _expression(text) and re.search("[1-9]", text) else None
    place = rng.choice(places)
    return text[:place] + {"+": "-", "-": "+"}[text[place]] + text[place + 1 :]


def without_factor(reference: str, _: Random) -> str | None:
    r"""Drop the last factor: a letter, π, a root or a bracket, as in `2 n`, `3\sqrt{2}` and `x(x+1)`."""
    text = _expression(reference) or ""
    found = re.search(
        r"(?<=[\dA-Za-z)}])\s*(?:\\pi|\\sqrt\{[^{}]*\}|\([^()]*[-+][^()]*\)|(?<![A-Za-z])[a-z])(?=\}?\Z)", text
    )
    return text[: found.start()] + text[found.end() :] if found else None


def without_element(reference: str, rng: Random) -> str | None:
    """Drop a term of a sum, or an item of a list, tuple or set."""
    text = formula(reference) or ""
    brackets = re.fullmatch(r"(\(|\\\{)([^(){}]*)(\)|\\\})", text)
    opening, inner, closing = brackets.groups() if brackets else ("", text, "")
    parts = _split(inner, ("+", "-") if _expression(text) else (",",))
    if len(parts) < 2:
        return None
    del parts[rng.randrange(len(parts))]
    return opening + "".join(parts).lstrip(",+ ") + closing


def in_sentence(reference: str, _: Random) -> str | None:
    if r"\boxed" in reference or reference.count("{") != reference.count("}"):
        return None
    return rf"{SENTENCE}$\boxed{{{formula(reference) or reference}}}$, as claimed."


KEEPING: dict[str, Rewrite] = {
    "no spaces": lambda reference, _: _in_formulas(reference, lambda tokens: _spaced(tokens, "")),
    "spaces everywhere": lambda reference, _: _in_formulas(reference, lambda tokens: _spaced(tokens, " ")),
    r"\dfrac": lambda reference, _: re.sub(r"\\(d?)frac", lambda f: r"\frac" if f[1] else r"\dfrac", reference),
    r"\left and \right": sized,
    "a name in front": named,
    "order of terms": reordered,
    "a box in a sentence": in_sentence,
}
CHANGING: dict[str, Rewrite] = {
    "a digit": other_digit,
    "a sign": other_sign,
    "a dropped factor": without_factor,
    "a dropped element": without_element,
}
