"""Split cleaned text into tokens, in one linear pass, and read them with limits on nesting."""

import re
from collections.abc import Callable
from typing import Any, NamedTuple

from quorum.answers.parsing.exact import FUNCTIONS as EXACT_FUNCTIONS
from quorum.answers.parsing.nodes import Node
from quorum.answers.patterns import regex
from quorum.answers.policy import ParseError

# LaTeX commands that only change the appearance
_IGNORED = frozenset(
    "left right big Big bigg Bigg bigl bigr Bigl Bigr biggl biggr Biggl Biggr middle displaystyle textstyle "
    "scriptstyle limits nolimits , ; : ! > quad qquad space thinspace medspace thickspace enspace hfill noindent "
    "mathstrut strut nonumber centering large Large LARGE huge Huge normalsize small it bf rm".split()
)
_TEXT_COMMANDS = frozenset(
    "text textbf textit textrm textnormal textsf texttt textsc textup mbox hbox mathrm mathbf mathit mathsf mathtt "
    "mathnormal boldsymbol bm operatorname emph underline unit mathop mathord vec overrightarrow hat widehat "
    "textstyle mathcal mathscr mathfrak mathbb ensuremath".split()
)
_OPERATORS = {
    "le": "<=", "leq": "<=", "leqslant": "<=", "leqq": "<=", "lt": "<", "ge": ">=", "geq": ">=", "geqslant": ">=",
    "geqq": ">=", "gt": ">", "ne": "!=", "neq": "!=", "approx": "approx", "thickapprox": "approx", "simeq": "approx",
    "doteq": "approx", "equiv": "equiv", "sim": "sim", "cong": "equiv", "in": "in", "notin": "notin", "to": "to",
    "rightarrow": "to", "mapsto": "to",
    "times": "*", "cdot": "*", "ast": "*", "div": "/", "cup": "cup", "bigcup": "cup", "cap": "cap",
    "bigcap": "cap", "setminus": "setminus", "smallsetminus": "setminus", "backslash": "setminus", "pm": "pm",
    "mp": "mp", "lbrace": r"\{", "rbrace": r"\}", "langle": "<(", "rangle": ")>", "lvert": "|", "rvert": "|",
    "vert": "|", "mid": "|", "lfloor": "lfloor", "rfloor": "rfloor", "lceil": "lceil", "rceil": "rceil",
    "lor": "or", "vee": "or", "land": "and", "wedge": "and", "circ": "circ", "degree": "degree", "%": "%",
    "ldots": "...", "dots": "...", "cdots": "...", "dotsc": "...", "prime": "'", "colon": ":", "lbrack": "[",
    "rbrack": "]", "iff": "iff", "Rightarrow": "iff", "implies": "iff", "Leftrightarrow": "iff",
    "lparen": "(", "rparen": ")", "ratio": ":", "And": "and",
}  # fmt: skip
GREEK = frozenset(
    "alpha beta gamma delta epsilon varepsilon zeta eta theta vartheta iota kappa lambda mu nu xi rho varrho sigma tau "
    "upsilon phi varphi chi psi omega Gamma Delta Theta Lambda Xi Pi Sigma Upsilon Phi Psi Omega ell hbar".split()
)
_ALIASES = {
    "dfrac": "frac", "tfrac": "frac", "cfrac": "frac", "dbinom": "binom", "tbinom": "binom", "arcsin": "asin",
    "arcsinh": "asinh", "arccosh": "acosh", "arctanh": "atanh",
    "arccos": "acos", "arctan": "atan", "arcctg": "acot", "arccot": "acot", "tg": "tan", "ctg": "cot",
    "infinity": "infty", "oo": "infty", "inf": "infty", "ceiling": "ceil", "varnothing": "emptyset",
}  # fmt: skip
CONSTANTS = frozenset(("pi", "infty"))
FUNCTIONS = frozenset(("det", "frac", *EXACT_FUNCTIONS)) - {"root"}
FOREIGN_JOINERS = {
    **dict.fromkeys(("或", "或者", "または", "또는", "или", "або", "lub", "oder", "ou", "ή", "أو", "या"), "or"),
    **dict.fromkeys(("和", "及", "と", "및", "와", "과", "и", "і", "und", "et", "και", "و", "और"), "and"),
}
_WORDS = {"or": "or", "and": "and", "percent": "%", "percentage": "%", "pct": "%", **FOREIGN_JOINERS}

_NUMBER_SETS = {"R": "reals", "Z": "integers", "Q": "rationals", "N": "naturals", "C": "complexes"}
UNIT_LETTERS = frozenset("mgsLhNJWVAK")  # more often variables; words.py decides
_TEXT = regex(r"\\(?:text(?:bf|it|rm|normal|sf|up)?|mbox|emph)\s*\{([^{}]*)\}")
_UNIT = regex(r"[A-Za-z]+\s*/\s*[A-Za-z]+|[mgsLhNJWVAK]")

_TOKEN = regex(
    r"""(?P<space>\s+|~)
    | (?P<hex>0[xX][0-9A-Fa-f]{1,1000}(?![0-9A-Za-z]))
    | (?P<num>(?:\d+\.\d*|\.\d+)[eE][-+]?\d+(?![A-Za-z])|\d+[eE](?:\d+|[-+]\d{2,})(?![A-Za-z])
        |1[eE][-+]\d(?![A-Za-z.])|\d+E[-+]\d(?![A-Za-z.])
        |\d+(?:,\d{3})*(?:\.\d+|\.(?![.\d]))?|\.\d+)
    | (?P<env>\\(?:begin|end)\s*\{[A-Za-z*]+\})
    | (?P<derivative>\\[dt]?frac\s*\{\s*(?:d|\\mathrm\{d\})\s*(?:\^\s*\{?\s*\d\s*\}?\s*)?(?:\\[a-z]+|[A-Za-z])?\s*\}
        \s*\{\s*(?:d|\\mathrm\{d\})\s*(?:\\[a-z]+|[A-Za-z])\s*(?:\^\s*\{?\s*\d\s*\}?\s*)?\}|d\s*[A-Za-z]\s*/\s*d\s*[a-z]\b)
    | (?P<cmd>\\[A-Za-z]+)
    | (?P<row>\\\\(?:\s*\[-?[\d.]+\s*(?:pt|em|ex|mm|cm)\])?|\\cr\b|\\newline\b)
    | (?P<escaped>\\[^A-Za-z0-9])
    | (?P<other>[\u3040-\u30ff\u3400-\u9fff\uac00-\ud7af]+
        | (?:[A-Za-z]*[^\x00-\x7f\u3040-\u30ff\u3400-\u9fff\uac00-\ud7af])+[A-Za-z]*)
    | (?P<word>[A-Za-z]+)
    | (?P<op><=|>=|!=|==|=<|=>|\.\.\.|\*\*|->|[-+*/^_=<>()\[\]{}|,;:!'%&?@#"`])
    | (?P<unknown>[\s\S])
    """,
    re.VERBOSE | re.ASCII,
)
_SPACED_THOUSANDS = regex(r"\d{1,3}(?: \d{3})+(?![\d,/.]|\s*/)", re.ASCII)
_COMMA_DIGITS = regex(r"\d+(?:,\d+)+", re.ASCII)
_THOUSANDS = regex(r"[1-9]\d{0,2}(?:,\d{3})+")


class Token(NamedTuple):
    """A token of kind num, sym, word, fn, operator, cmd, text, op, begin, end, row, unknown or eof."""

    kind: str
    value: str
    spaced: bool = False


def tokenize(text: str) -> list[Token]:
    """Split cleaned text into tokens. What no answer contains is a token of kind "unknown", which no rule accepts."""
    tokens: list[Token] = []
    position, spaced, depth = 0, False, 0
    while position < len(text):
        match = _TOKEN.match(text, position)
        assert match is not None, "the last alternative matches any character"
        kind, value = match.lastgroup or "", match[0]
        end = match.end()
        if kind == "space" or (kind == "escaped" and value[1] in " ,;:!>"):
            spaced = spaced or kind == "space" or value[1] in " ,;:"
            position = end
            continue
        if kind == "num":
            value, end = _number(text, position, end, depth)
            tokens.append(Token("num", value, spaced))
        elif kind == "hex":
            tokens.append(Token("num", str(int(value, 16)), spaced))
        elif kind == "cmd":
            end = _command(text, value[1:], end, spaced, tokens)
        elif kind == "word":
            _letters(value, spaced, tokens)
        elif kind == "other":
            tokens.append(_other_script(value, spaced))
        elif kind == "env":
            name = value[value.index("{") + 1 : -1].rstrip("*")
            if value.startswith("\\begin") and name == "array" and text[end:].lstrip().startswith("{"):
                _, end = braced(text, end)  # the column format `{cc|c}`
            tokens.append(Token(value[1 : 6 if value[1] == "b" else 4].rstrip(), name, spaced))
        elif kind == "escaped":
            tokens.append(_escaped(value, spaced))
        elif kind in ("row", "unknown"):
            tokens.append(Token(kind, value, spaced))
        elif kind == "derivative":
            tokens.append(Token("operator", re.sub(r"\\[dt]?frac|\\mathrm|\W", "", value), spaced))
        else:
            value = {"==": "=", "=<": "<=", "=>": ">=", "**": "^", "->": "to"}.get(value, value)
            depth += (value in "([" or (value == "{" and not _is_argument(tokens))) - (value in ")]" and depth > 0)
            tokens.append(Token("op", value, spaced))
        if tokens and tokens[-1].value in (r"\{", "<("):
            depth += 1
        position, spaced = end, False
    return tokens


def _is_argument(tokens: list[Token]) -> bool:
    """Whether an opening brace here starts a LaTeX argument rather than a set."""
    return bool(tokens) and (tokens[-1].kind in ("cmd", "fn") or tokens[-1].value in ("}", "^", "_", "]"))


def _number(text: str, start: int, end: int, depth: int) -> tuple[str, int]:
    """Read a number with its thousands separators. Inside brackets, commas separate items.

    `0,111` has a decimal comma, because no group of thousands starts with 0. `1,2,345` is a list.
    """
    value = text[start:end]
    if "," in value or text[end : end + 1] == ",":
        run = _COMMA_DIGITS.match(text, start)
        if run is not None:
            if depth == 0 and re.fullmatch(r"0,\d{3}", run[0]):
                return run[0].replace(",", "."), run.end()
            is_item = start > 1 and text[start - 1] == "," and text[start - 2].isdigit()
            if depth > 0 or is_item or not _THOUSANDS.fullmatch(run[0]):
                first = re.match(r"\d+", value)
                assert first is not None
                return first[0], start + first.end()
    elif len(value) <= 3 and depth == 0 and (run := _SPACED_THOUSANDS.match(text, start)):
        return run[0].replace(" ", ""), run.end()
    return value.replace(",", ""), end


def _command(text: str, name: str, end: int, spaced: bool, tokens: list[Token]) -> int:
    name = _ALIASES.get(name, name)
    if name in _TEXT_COMMANDS:
        content, end = braced(text, end)
        if name == "mathbb":
            tokens.append(Token("sym", _NUMBER_SETS.get(content.strip(), content.strip()), spaced))
        elif name == "operatorname" and (called := content.replace(" ", "")) not in FUNCTIONS:
            known = _ALIASES.get(called)
            tokens.append(Token("fn" if known else "operator", known or called, spaced))
        else:
            _text(content, spaced, tokens, is_font=not name.startswith(("text", "mbox", "hbox", "emph")))
    elif name in ("left", "right") and text[end : end + 2].strip().startswith("."):
        end = text.index(".", end) + 1  # an invisible bracket
    elif name in ("hspace", "vspace", "phantom", "hphantom", "label", "tag"):
        _, end = braced(text, end)
    elif name in _OPERATORS:
        tokens.append(Token("op", _OPERATORS[name], spaced))
    elif name in GREEK or name in CONSTANTS or name == "emptyset":
        tokens.append(Token("sym", name, spaced))
    elif name in FUNCTIONS and name not in ("frac", "sqrt", "binom"):
        tokens.append(Token("fn", name, spaced))
    elif name not in _IGNORED:
        tokens.append(Token("cmd", name, spaced))
    return end


def _letters(run: str, spaced: bool, tokens: list[Token]) -> None:
    """Add the token for a run of letters: a function, a constant, a connective, a letter or a word."""
    name = _ALIASES.get(run, run)
    if run in ("min", "sec") and _follows_number(tokens):
        tokens.append(Token("word", run, spaced))
    elif name in FUNCTIONS:
        tokens.append(Token("fn", name, spaced))
    elif name in CONSTANTS or name in ("theta", "alpha", "beta", "emptyset"):
        tokens.append(Token("sym", name, spaced))
    elif name.lower() in _WORDS:
        tokens.append(Token("op", _WORDS[name.lower()], spaced))
    elif len(run) == 1:
        tokens.append(Token("sym", run, spaced))
    else:
        tokens.append(Token("word", run, spaced))


def _other_script(run: str, spaced: bool) -> Token:
    """The token for a word with letters outside ASCII: a connective, or text such as the unit in `24 км` and `24元`."""
    if not any(c.isalpha() for c in run):
        return Token("unknown", run, spaced)
    word = run.casefold()
    return Token("op", _WORDS[word], spaced) if word in _WORDS else Token("text", run, spaced)


def _text(content: str, spaced: bool, tokens: list[Token], *, is_font: bool) -> None:
    """Add the tokens for `\\text{...}`: a connective, an upright number or letter, or words."""
    stripped = content.strip().strip("$").strip()
    bare = stripped.strip("()., ")
    if is_font and re.fullmatch("[A-Z ]+", stripped):
        stripped = stripped.replace(" ", "")  # \overrightarrow{A B}
    if bare.lower() in _WORDS:
        tokens.append(Token("op", _WORDS[bare.lower()], True))
    elif is_font and tokens and tokens[-1].value == "in" and stripped in _NUMBER_SETS:
        tokens.append(Token("sym", _NUMBER_SETS[stripped], spaced))  # k \in \mathbf{Z}
    elif is_font and tokens and tokens[-1].kind == "num" and _UNIT.match(stripped):
        tokens.append(Token("text", stripped, spaced))  # 20\,\mathrm{m/s}
    elif stripped.count("{") > MAX_DEPTH:
        tokens.append(Token("unknown", stripped, spaced))
    elif is_font and not re.search(r"[A-Za-z]{2}", re.sub(r"\\[A-Za-z]+", "", stripped)):
        tokens.extend(tokenize(stripped))  # \mathbf{x}, \mathrm{e}, \mathbb{R}, \vec{v}
    elif not is_font and len(bare) == 1 and bare in UNIT_LETTERS and _follows_number(tokens):
        tokens.append(Token("text", bare, spaced))  # 5\text{ m}
    elif len(bare) <= 1 or re.fullmatch(r"[-+]?[\d,]*\.?\d+", bare):
        tokens.extend(tokenize(bare))
    elif bare in FUNCTIONS and not (bare in ("min", "sec") and _follows_number(tokens)):
        tokens.append(Token("fn", bare, spaced))
    else:
        tokens.append(Token("text", stripped, spaced))


def _follows_number(tokens: list[Token]) -> bool:
    return bool(tokens) and (tokens[-1].kind == "num" or tokens[-1].value in ("}", ")"))


def _escaped(value: str, spaced: bool) -> Token:
    if value in (r"\{", r"\}"):
        return Token("op", value, spaced)
    if value == r"\%":
        return Token("op", "%", spaced)
    if value == r"\$":
        return Token("cmd", "$", spaced)
    if value in (r"\|", r"\&", r"\#", r"\_"):
        return Token("op", value[1], spaced)
    return Token("unknown", value, spaced)


def without_text_commands(text: str) -> str:
    r"""Write `\text{ is }` as plain words."""
    return _TEXT.sub(r" \1 ", text)


def braced(text: str, start: int) -> tuple[str, int]:
    """Read the braces that open at `start`, or else the next character or command.

    Returns:
        The content, and the position after it. Braces that never close reach to the end, and stay in the content.
    """
    while start < len(text) and text[start].isspace():
        start += 1
    if start >= len(text):
        return "", start
    if text[start] != "{":
        command = re.compile(r"\\[A-Za-z]+").match(text, start)
        end = command.end() if command else start + 1
        return text[start:end], end
    depth = 0
    for position in range(start, len(text)):
        character = text[position]
        if character == "{" and text[position - 1] != "\\":
            depth += 1
        elif character == "}" and text[position - 1] != "\\":
            depth -= 1
            if depth == 0:
                return text[start + 1 : position], position + 1
    return text[start:], len(text)


MAX_DEPTH = 60
MAX_LINKS = 200

_END = Token("eof", "")


class TokenReader:
    """A list of tokens and the position of the next one."""

    def __init__(self, tokens: list[Token]) -> None:
        self.tokens = [*tokens, _END, _END, _END]
        self.position = 0
        self.depth = 0
        self.links = 0
        self.open_bars = 0

    def peek(self, offset: int = 0) -> Token:
        return self.tokens[self.position + offset]

    def next(self) -> Token:
        token = self.tokens[self.position]
        if token.kind != "eof":
            self.position += 1
        return token

    def at(self, *values: str) -> bool:
        kind, value, _ = self.tokens[self.position]
        return kind == "op" and value in values

    def accept(self, *values: str) -> bool:
        kind, value, _ = self.tokens[self.position]
        if kind == "op" and value in values:
            self.position += 1
            return True
        return False

    def expect(self, *values: str) -> str:
        token = self.next()
        if token.kind != "op" or token.value not in values:
            raise ParseError(f"expected {' or '.join(values)}, found {token.value!r}")
        return token.value

    def deeper(self, rule: Callable[..., Node], *arguments: Any) -> Node:
        """Apply a grammar rule one level down."""
        self.depth += 1
        if self.depth > MAX_DEPTH:
            raise ParseError("too deep")
        node = rule(*arguments)
        self.depth -= 1
        return node

    def link(self) -> None:
        """Count an operator that nests the tree to the left, which `deeper` does not see."""
        self.links += 1
        if self.links > MAX_LINKS:
            raise ParseError("too many operators in a row")
