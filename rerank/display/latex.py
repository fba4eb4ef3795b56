"""Tables for LaTeX. They are plain ASCII and need only the package booktabs, so any engine compiles them."""

import textwrap
import unicodedata
from collections.abc import Sequence

_SPECIAL = {
    **{character: f"\\{character}" for character in "#$%&"},
    **{character: rf"\texttt{{\char{ord(character)}}}" for character in '\\{}~^"`'},
    **{character: f"${character}$" for character in "<>|"},
    **{character: f"{{{character}}}" for character in "[*"},  # at the start of a row, they would belong to `\\`
    "_": r"\_",
    "\u2013": r"\textendash{}",
    "\u2014": r"\textemdash{}",
    "\u2019": "'",
    "\u03bb": r"$\lambda$",
    "\u00d7": r"$\times$",
    "\u00df": r"\ss{}",
    "\u00f8": r"\o{}",
}
_ACCENTS = dict(zip("\u0300\u0301\u0302\u0303\u0304\u0306\u0307\u0308\u030a\u030c\u0327", "`'^~=u.\"rvc", strict=True))
_GREEK = "alpha beta gamma delta epsilon zeta eta theta kappa mu pi rho sigma tau phi chi psi omega"
_SPECIAL |= {unicodedata.lookup(f"greek small letter {name}"): f"$\\{name}$" for name in _GREEK.split()}


def escaped(text: str) -> str:
    """Any text as one line of LaTeX. A character that its standard fonts lack is written as its code, `U+4E2D`."""
    line = unicodedata.normalize("NFKC", " ".join(text.split()))
    return "".join(map(_character, line)).replace("--", "-{}-")  # two hyphens would become a dash


def tabular(head: Sequence[str], rows: Sequence[Sequence[str]], *, caption: str, is_tall: bool = False) -> str:
    """A table whose first column names the rows, for `\\input` inside a `table` environment.

    Args:
        head, rows: cells in LaTeX; see `escaped`.
        caption: plain text, which becomes a comment.
        is_tall: leave space between the rows, for subscripts and superscripts.
    """
    comment = [r"Needs \usepackage{booktabs}.", *textwrap.wrap(escaped(caption), 100)]
    lines = [
        *(f"% {line}" for line in comment),
        rf"\begin{{tabular}}{{l{'r' * (len(head) - 1)}}}",
        r"\toprule",
        _row(head),
        r"\midrule",
        ("\n\\addlinespace\n" if is_tall else "\n").join(map(_row, rows)),
        r"\bottomrule",
        r"\end{tabular}",
    ]
    return "\n".join(lines) + "\n"


def _row(cells: Sequence[str]) -> str:
    return " & ".join(cells) + r" \\"


def _character(character: str) -> str:
    if character in _SPECIAL:
        return _SPECIAL[character]
    if character.isascii() and character.isprintable():
        return character
    letter, *marks = list(unicodedata.normalize("NFD", character))
    if letter.isascii() and len(marks) == 1 and marks[0] in _ACCENTS:
        return f"\\{_ACCENTS[marks[0]]}{{{letter}}}"
    return rf"{{\footnotesize U+{ord(character):04X}}}"
