"""The grammar of atoms: numbers, words, functions, commands with arguments, and everything in brackets."""

from collections.abc import Callable

from flint import fmpq

from quorum.answers.parsing import nodes
from quorum.answers.parsing.lexer import Token
from quorum.answers.parsing.literals import based, decimal, ellipsis, repeating
from quorum.answers.parsing.nodes import Node, as_set, list_items, ungroup
from quorum.answers.parsing.units import CURRENCIES, UnitReader
from quorum.answers.parsing.words import CURRENCY_CODES, FIGURES
from quorum.answers.policy import ParseError

OPENERS = frozenset(("(", "[", "{", r"\{", "<(", "lfloor", "lceil"))
_MATRICES = frozenset(("pmatrix", "bmatrix", "Bmatrix", "matrix", "smallmatrix", "array", "vmatrix"))
_CONDITIONS = frozenset(("if", "when", "for", "where"))
_ROWS = frozenset(("cases", "aligned", "align", "gather", "gathered", "equation", "split"))


class Brackets(UnitReader):
    """Reads bracketed expressions."""

    # Rules that subclasses implement, for the content of brackets
    answer: Callable[[], Node]
    items: Callable[[], Node]
    relation: Callable[[], Node]
    union: Callable[[], Node]
    number_in_base: Callable[[str], Node]

    def bracket(self, token: Token) -> Node:
        opener = token.value
        if token.kind != "op" or (opener not in OPENERS and opener not in ("|", "...")):
            raise ParseError(f"unexpected {opener!r}")
        if opener == "...":
            return nodes.Symbol("...")
        if opener == "|":
            return self.bars()
        if opener == "{":
            return self.braces()
        if opener == r"\{":
            return self.set()
        if opener in ("lfloor", "lceil"):
            inner = self.deeper(self.relation)
            self.expect("rfloor" if opener == "lfloor" else "rceil")
            return nodes.Apply("floor" if opener == "lfloor" else "ceil", (inner,))
        if self.peek().kind == "num" and self.peek(1).value == ")" and self.peek(2).value == "_":
            literal = self.next().value
            self.next()
            return self.number_in_base(literal)  # (1011)_2
        bars, self.open_bars = self.open_bars, 0
        inner = self.deeper(self.answer)
        self.open_bars = bars
        return _bracketed(opener, inner, self.expect(")", "]", ")>"))

    def bars(self) -> Node:
        self.open_bars += 1
        inner = self.deeper(self.relation)
        self.expect("|")
        self.open_bars -= 1
        return nodes.Apply("det" if isinstance(inner, nodes.Matrix) else "abs", (inner,))

    def braces(self) -> Node:
        if self.accept("}"):
            return nodes.Sequence("set", ())
        bars, self.open_bars = self.open_bars, 0
        inner = self.deeper(self.answer)
        self.open_bars = bars
        if self.peek().kind == "cmd" and self.peek().value in ("choose", "over"):
            is_binomial = self.next().value == "choose"
            below = self.deeper(self.answer)
            inner = nodes.Apply("binom", (inner, below)) if is_binomial else nodes.Binary("/", inner, below)
        self.expect("}")
        items = list_items(inner)
        return nodes.Braces(inner) if items == (inner,) else nodes.Sequence("set", tuple(map(as_set, items)))

    def set(self) -> Node:
        if self.accept(r"\}"):
            return nodes.Sequence("set", ())
        if self.peek().kind == "sym" and self.is_set_builder():
            return self.set_builder()
        inner = self.deeper(self.answer)
        self.expect(r"\}")
        return nodes.Sequence("set", tuple(map(as_set, list_items(inner))))

    def is_set_builder(self) -> bool:
        """Whether `x` or `x \\in A` is followed by a colon or bar inside these braces."""
        if self.peek(1).value in (":", "|"):
            return True
        if self.peek(1).value != "in":
            return False
        depth = 0
        for token in self.tokens[self.position + 2 :]:
            depth += (token.value in OPENERS) - (token.value in (")", "]", "}", r"\}", ")>"))
            if depth < 0 or (depth == 0 and token.value in (":", "|")):
                return depth == 0
        return False

    def set_builder(self) -> Node:
        """`\\{x \\in \\mathbb{R} : x > 0\\}` stands for its condition."""
        self.next()
        if self.accept("in"):
            self.open_bars += 1
            if self.deeper(self.union) not in (nodes.Symbol("reals"), nodes.Symbol("R")):
                raise ParseError("a condition on other numbers than the reals")
            self.open_bars -= 1
        self.expect(":", "|")
        condition = self.deeper(self.items)
        self.expect(r"\}")
        return condition

    def environment(self, name: str) -> Node:
        if name not in _MATRICES and name not in _ROWS:
            raise ParseError(f"environment {name}")
        if name in _ROWS and name != "cases":
            self.drop_alignment()
        rows: list[tuple[Node, ...]] = []
        while self.peek().kind != "end":
            cells = []
            while self.peek().kind not in ("row", "end", "eof"):
                if self.peek().kind == "text" and self.peek().value in _CONDITIONS:
                    self.next()
                elif not self.accept("&"):
                    cells.append(self.deeper(self.items))
            if cells:
                rows.append(tuple(cells))
            if self.peek().kind == "eof":
                raise ParseError(f"\\end{{{name}}} is missing")
            if self.peek().kind == "row":
                self.next()
        self.next()
        if name in _ROWS:  # in `cases`, a row with a condition is a pair
            items = (row[0] if len(row) == 1 else nodes.Sequence("tuple", row) for row in rows)
            return nodes.Sequence("list", tuple(items), "and")
        if not rows or len({len(row) for row in rows}) != 1:
            raise ParseError("a matrix needs rows of one length")
        matrix = nodes.Matrix(tuple(rows))
        return nodes.Apply("det", (matrix,)) if name == "vmatrix" else matrix

    def drop_alignment(self) -> None:
        """Remove `&` up to the end of the environment: `x &= 3` is `x = 3`."""
        end = next((i for i in range(self.position, len(self.tokens)) if self.tokens[i].kind == "end"), self.position)
        inside = [token for token in self.tokens[self.position : end] if token.value != "&"]
        self.tokens[self.position : end] = inside


def _bracketed(opener: str, inner: Node, closer: str) -> Node:
    """`(a)` is a group, `(a, b)` a pair, `[a, b)` an interval and `[a, b, c]` a tuple."""
    items = list_items(inner)
    if len(items) == 1 and opener + closer not in ("()", "[]", "<()>"):
        raise ParseError("unbalanced brackets")
    if len(items) == 1 or (isinstance(inner, nodes.Sequence) and inner.joint in ("and", "or")):
        return inner
    if len(items) == 2 and ("[" in opener or "]" in closer):
        return nodes.Interval(items[0], items[1], opener == "[", closer == "]")
    return nodes.Sequence("tuple", tuple(part for item in items for part in list_items(item)))


_UNSUPPORTED = frozenset(
    "int iint iiint oint lim limsup liminf sup inf forall exists partial nabla bmod mod atop dagger begin end "
    "subset subseteq supset supseteq subsetneq nsubseteq propto gg ll prec succ preceq succeq leftarrow Leftarrow "
    "longrightarrow parallel nparallel perp oplus otimes odot star bullet vdash models asymp nmid neg lnot".split()
)
_INVERSE = {name: f"a{name}" for name in "sin cos tan cot sec csc sinh cosh tanh".split()}
_CONSTANTS = frozenset(("pi", "infty", "e", "i", "I"))


class Atoms(Brackets):
    """Reads expressions without a top-level operator."""

    # Rules of the subclass
    product: Callable[[], Node]
    signed: Callable[[], Node]
    power: Callable[[], Node]
    exponent: Callable[[], Node]

    def starts_factor(self) -> bool:
        kind, value, _ = self.peek()
        if kind == "op":
            return value in OPENERS or (value == "|" and not self.open_bars)
        return kind in ("num", "sym", "fn", "word", "cmd", "text", "begin") and value not in ("choose", "over")

    def atom(self) -> Node:
        token = self.next()
        if token.kind == "num":
            return self.number(token.value)
        if token.kind == "sym":
            return self.symbol(token)
        if token.kind == "fn":
            return self.function(token.value)
        if token.kind in ("word", "text"):
            return self.words(token)
        if token.kind == "begin":
            return self.environment(token.value)
        if token.kind == "cmd":
            return self.command(token)
        return self.bracket(token)

    def number(self, literal: str) -> Node:
        if self.at("..."):
            self.next()
            return ellipsis(literal)
        if self.at("_"):
            return self.number_in_base(literal)
        token = self.peek()
        is_overlined = token.kind == "cmd" and token.value in ("overline", "bar", "dot")
        in_brackets = self.at("(") and not token.spaced and self.peek(2).value == ")"  # 0.1(6)
        if "." in literal and (is_overlined or in_brackets):
            self.next()
            return repeating(literal, self.digits())
        return decimal(literal)

    def number_in_base(self, literal: str) -> Node:
        """Read the base of `1011_2` or `0.11_{2}`."""
        self.next()
        base = ungroup(self.argument(whole_number=True))
        if not isinstance(base, nodes.Number) or base.value.q != 1 or base.digits:
            raise ParseError("a base must be an integer")
        return based(literal, int(base.value.p))

    def digits(self) -> str:
        self.accept("{")
        token = self.next()
        self.accept("}", ")")
        return token.value

    def symbol(self, token: Token) -> Node:
        if token.value == "emptyset":
            return nodes.Sequence("set", ())
        name = token.value
        while self.at("'"):
            name += self.next().value
        if name in _CONSTANTS:
            return nodes.Symbol(name)
        if self.at("("):
            return self.call(name)
        is_factor = self.peek().spaced or (self.peek(1).value == "^" and self.peek(2).kind != "num")  # n2^{n-1}
        if self.peek().kind == "num" and self.peek().value.isdigit() and not is_factor:  # x1 is a name
            return nodes.Subscript(name, decimal(self.next().value))
        return nodes.Symbol(name)

    def call(self, name: str) -> Node:
        start = self.position
        inner = self.deeper(self.bracket, self.next())
        if isinstance(inner, nodes.Interval):
            self.position = start
            return nodes.Symbol(name)
        arguments = inner.items if isinstance(inner, nodes.Sequence) else (inner,)
        call = nodes.Call(name, arguments)
        if nodes.is_product(call) and self.at("^", "!", "_"):  # x(x+1)^2
            self.position = start
            return nodes.Symbol(name)
        return call

    def words(self, token: Token) -> Node:
        if token.value.upper() in CURRENCY_CODES and self.starts_factor():
            return nodes.Quantity(self.deeper(self.signed), token.value)
        content = [token.value]
        while self.peek().kind in ("word", "text", "sym"):
            content.append(self.next().value)
        return nodes.Text(" ".join(content))

    def function(self, name: str) -> Node:
        if name in ("sqrt", "cbrt", "frac"):
            return self.command(Token("cmd", name))
        base = power = None
        if self.accept("_"):
            base = self.argument(whole_number=True)
        if self.accept("^"):
            power = self.exponent()
        if base is None and self.accept("_"):
            base = self.argument(whole_number=True)
        arguments = self.function_arguments()
        if base is not None:
            arguments = (*arguments, base)
        if isinstance(power, nodes.Negative) and power.operand == nodes.Number(fmpq(1)) and name in _INVERSE:
            name, power = _INVERSE[name], None
        applied = nodes.Apply(name, arguments)
        return applied if power is None else nodes.Binary("^", applied, power)

    def function_arguments(self) -> tuple[Node, ...]:
        """Read `(x, y)`, `{x}`, or the next factors: `\\sin 2x\\cos y` applies sin to 2x."""
        if self.at("(", "{", "[", r"\{"):
            inner = ungroup(self.deeper(self.bracket, self.next()))
            if isinstance(inner, nodes.Interval):
                return (inner.low, inner.high)
            return inner.items if isinstance(inner, nodes.Sequence) else (inner,)
        if self.at("-"):
            return (self.deeper(self.signed),)
        argument = self.power()
        while self.starts_factor() and (self.peek().kind in ("num", "sym") or self.peek().value == "pi"):
            self.link()
            argument = nodes.Binary("*", argument, self.power())
        return (argument,)

    def command(self, token: Token) -> Node:
        name = token.value
        if name == "frac":
            return nodes.Binary("/", self.argument(), self.argument())
        if name == "sqrt":
            index = self.deeper(self.bracket, self.next()) if self.at("[") else None
            radicand = self.argument(whole_number=True)
            return nodes.Apply("sqrt", (radicand,)) if index is None else nodes.Apply("root", (radicand, index))
        if name == "cbrt":
            return nodes.Apply("root", (self.argument(whole_number=True), nodes.Number(fmpq(3))))
        if name == "binom":
            return nodes.Apply("binom", (self.argument(), self.argument()))
        if name in ("sum", "prod"):
            return self.big_operator(name)
        if name in FIGURES:
            label = self.label()
            return nodes.Call(f"\\{name}", self.function_arguments() if label is None else (label,))
        if name in CURRENCIES:
            return nodes.Quantity(self.deeper(self.product), CURRENCIES[name])
        if name in _UNSUPPORTED:
            raise ParseError(f"\\{name} is not supported")
        return nodes.Symbol(f"\\{name}")

    def label(self) -> Node | None:
        """Read several letters in braces as one name, as in `a_{i j}`, `V_{\\max}` and `\\overline{AB}`; else None."""
        if self.peek().kind in ("text", "word") or self.peek().value in ("max", "min"):
            return nodes.Text(self.next().value)
        end = self.position + 1
        while self.at("{") and self.tokens[end].kind in ("sym", "word", "text", "fn"):
            end += 1
        letters = self.tokens[self.position + 1 : end]
        if not letters or self.tokens[end].value != "}" or (len(letters) == 1 and letters[0].kind == "sym"):
            return None
        self.position = end + 1
        return nodes.Text("".join(token.value for token in letters))

    def big_operator(self, name: str) -> Node:
        self.expect("_")
        lower = ungroup(self.argument())
        self.expect("^")
        upper = self.exponent()
        if not (isinstance(lower, nodes.Relation) and isinstance(lower.operands[0], nodes.Symbol)):
            raise ParseError("a sum needs an index with a lower bound")
        body = self.deeper(self.product)
        return nodes.BigOperator(name, lower.operands[0].name, lower.operands[1], upper, body)  # type: ignore[arg-type]

    def argument(self, *, whole_number: bool = False) -> Node:
        """Read the argument of a command: a group or the next token.

        LaTeX takes only the first digit of a number (`\\frac12`). With `whole_number`, all digits are read
        (`\\sqrt10`).
        """
        token = self.peek()
        if token.kind == "num" and not whole_number and len(token.value) > 1:
            self.tokens[self.position] = Token("num", token.value[1:])
            return decimal(token.value[0])
        if token.kind == "sym" and token.value != "emptyset":
            self.next()
            return nodes.Symbol(token.value)
        if token.kind == "num":
            self.next()
            return decimal(token.value)
        return ungroup(self.deeper(self.atom))
