"""Parse tokens to a syntax tree, by recursive descent with limited depth.

Precedence, loosest first: `;`, then `,` / and / or, relations, ratios, unions, sums, products, powers. Where LaTeX and
common usage differ, common usage wins: `2^10` is 1024 and `\\sqrt10` is the root of ten, but `\\frac12` is a half.
"""

from flint import fmpq

from quorum.answers.parsing import nodes
from quorum.answers.parsing.atoms import Atoms
from quorum.answers.parsing.lexer import MAX_DEPTH, tokenize
from quorum.answers.parsing.literals import based
from quorum.answers.parsing.nodes import Node, as_set
from quorum.answers.parsing.words import decide_letters
from quorum.answers.policy import ParseError

_RELATIONS = frozenset(("=", "<", ">", "<=", ">=", "!=", "in", "notin", "approx", "equiv", "sim", "to", "iff"))


def parse(text: str) -> Node:
    """Parse a cleaned answer.

    Raises:
        ParseError: the text is not an answer in this grammar, or nests deeper than MAX_DEPTH.
    """
    if _nesting(text) > MAX_DEPTH:
        raise ParseError("too deep")
    parser = _Parser(decide_letters(tokenize(text)))
    node = parser.answer()
    if parser.peek().kind != "eof":
        raise ParseError(f"unexpected {parser.peek().value!r}")
    return node


def _nesting(text: str) -> int:
    depth = deepest = 0
    for character in text:
        if character in "([{":
            depth += 1
            deepest = max(deepest, depth)
        elif character in ")]}":
            depth -= 1
    return deepest


class _Parser(Atoms):
    """The grammar from lists down to powers."""

    def answer(self) -> Node:
        """Lists separated by semicolons: `p=5,q=2; p=7,q=2`."""
        parts = [self.items()]
        while self.accept(";"):
            if self.peek().kind == "eof":
                break
            parts.append(self.items())
        return parts[0] if len(parts) == 1 else nodes.Sequence("list", tuple(parts), ";")

    def items(self) -> Node:
        """`a, b and c`; `joint` is the word before the last item."""
        items, joint = [self.relation()], ","
        while self.at(",", "and", "or"):
            while self.at(",", "and", "or"):
                word = self.next().value
                joint = joint if word == "," else word
            if self.peek().kind in ("eof", "row", "end") or self.at("}", ")", "]", r"\}", "&"):
                break
            items.append(self.relation())
        if len(items) == 1:
            return items[0]
        return nodes.Sequence("list", tuple(items), joint)  # type: ignore[arg-type]

    def relation(self) -> Node:
        operands, operators = [self.ratio()], []
        while self.peek().kind == "op" and self.peek().value in _RELATIONS:
            operators.append(self.next().value)
            operands.append(self.ratio())
        return nodes.Relation(tuple(operators), tuple(operands)) if operators else operands[0]

    def ratio(self) -> Node:
        parts = [self.union()]
        while self.accept(":"):
            parts.append(self.union())
        return nodes.Proportion(tuple(parts)) if len(parts) > 1 else parts[0]

    def union(self) -> Node:
        left = self.intersection()
        while self.at("cup", "setminus"):
            self.link()
            operator = self.next().value
            left = nodes.SetOperation(operator, as_set(left), as_set(self.intersection()))  # type: ignore[arg-type]
        return left

    def intersection(self) -> Node:
        left = self.sum()
        while self.accept("cap"):
            self.link()
            left = nodes.SetOperation("cap", as_set(left), as_set(self.sum()))
        return left

    def sum(self) -> Node:
        if self.at("pm", "mp"):
            upper = self.next().value == "pm"
            left: Node = nodes.PlusMinus(None, self.product(), upper)
        else:
            left = self.product()
        terms = [left]
        while self.at("+", "-", "pm", "mp"):
            operator = self.next().value
            right = self.product()
            if operator in ("pm", "mp"):
                self.link()
                terms = [nodes.PlusMinus(_total(terms), right, operator == "pm")]
            else:
                terms.append(right if operator == "+" else nodes.Negative(right))
        return _total(terms)

    def product(self) -> Node:
        left = self.signed()
        while True:
            if self.at("*", "/"):
                operator = self.next().value
                left = nodes.Binary(operator, left, self.signed())  # type: ignore[arg-type]
            elif self.accept("%"):
                left = nodes.Quantity(left, "%")
            elif (scale := self.scale_word(left)) is not None:
                left = nodes.Binary("*", left, scale)
            elif unit := self.unit(left):
                left = nodes.Quantity(left, unit)
            elif self.starts_factor():
                left = self.juxtapose(left)
            else:
                return left
            self.link()

    def signed(self) -> Node:
        if self.accept("-"):
            return nodes.Negative(self.deeper(self.signed))
        if self.accept("+"):
            return self.deeper(self.signed)
        return self.power()

    def juxtapose(self, left: Node) -> Node:
        """Two factors side by side: a mixed number if an integer comes before a proper fraction, else a product."""
        if isinstance(left, nodes.Quantity) and self.peek().kind == "num":
            raise ParseError("a compound quantity")  # 5 feet 6 inches
        in_brackets = self.at("(", "[")
        right = self.power()
        if any(isinstance(factor, nodes.Text) and not factor.content.isupper() for factor in (left, right)):
            raise ParseError("words are not factors")  # 1 to 3
        if in_brackets:
            return nodes.Binary("*", left, right)  # 2(1/2) is 1, not 2.5
        whole = left.operand if isinstance(left, nodes.Negative) else left
        if isinstance(whole, nodes.Number) and isinstance(right, nodes.Number) and self.peek().value != "frac":
            if not self.accept("/"):
                raise ParseError("two numbers side by side")
            right = nodes.Binary("/", right, self.power())
        if _is_integer(whole) and isinstance(right, nodes.Degree) and _is_proper_fraction(right.operand):
            return nodes.Degree(nodes.Binary("+", whole, right.operand))
        if _is_integer(whole) and _is_proper_fraction(right):
            mixed = nodes.Binary("+", whole, right)
            return nodes.Negative(mixed) if whole is not left else mixed
        if (
            isinstance(left, nodes.Binary)
            and left.operator == "*"
            and _is_integer(left.right)
            and _is_proper_fraction(right)
        ):
            return nodes.Binary("*", left.left, nodes.Binary("+", left.right, right))
        return nodes.Binary("*", left, right)

    def power(self) -> Node:
        base = self.postfix(self.deeper(self.atom))
        while self.accept("^"):
            self.link()
            if self.accept("circ", "degree"):
                base = nodes.Degree(base)
            elif self.at("{") and self.peek(1).value in ("circ", "degree", "'") and self.peek(2).value == "}":
                base = nodes.Degree(base) if self.peek(1).value != "'" else _prime(base)
                self.position += 3
            else:
                base = self.raised(base, self.deeper(self.exponent))
        return base

    def raised(self, base: Node, exponent: Node) -> Node:
        """Raise to a power; `f^{-1}(x)` is the value of the inverse function."""
        is_inverse = exponent == nodes.Negative(nodes.Number(fmpq(1)))
        if is_inverse and isinstance(base, nodes.Symbol) and base.name in nodes.FUNCTION_LETTERS and self.at("("):
            return self.call(base.name + "^-1")
        return nodes.Binary("^", base, exponent)

    def exponent(self) -> Node:
        """Read what follows `^`; `2^3^2` is 2^9."""
        if self.accept("-"):
            return nodes.Negative(self.deeper(self.exponent))
        if self.accept("+"):
            return self.deeper(self.exponent)
        base = self.postfix(self.argument(whole_number=True)) if self.at("(") else self.argument(whole_number=True)
        return nodes.Binary("^", base, self.deeper(self.exponent)) if self.accept("^") else base

    def postfix(self, node: Node) -> Node:
        while True:
            if self.at("!"):
                self.next()
                self.link()
                if self.at("!"):
                    raise ParseError("double factorials are not supported")
                node = nodes.Apply("factorial", (node,))
            elif self.at("'") and isinstance(node, nodes.Symbol | nodes.Call):
                self.next()
                node = _prime(node)
            elif self.at("_"):
                self.next()
                node = self.subscripted(node)
            elif self.accept("degree"):
                node = nodes.Degree(node)
            else:
                return node

    def subscripted(self, node: Node) -> Node:
        if (label := self.label()) is not None:
            return nodes.Subscript(_name(node), label)
        index = self.argument(whole_number=True)
        if (
            isinstance(node, nodes.Number)
            and _is_integer(node)
            and isinstance(index, nodes.Number)
            and _is_integer(index)
        ):
            return based(str(node.value), int(index.value.p))  # (1011)_2
        return nodes.Subscript(_name(node), index)


def _total(terms: list[Node]) -> Node:
    """Add the terms in a balanced tree, so that a thousand terms nest ten deep."""
    if len(terms) == 1:
        return terms[0]
    middle = (len(terms) + 1) // 2
    left, right = _total(terms[:middle]), _total(terms[middle:])
    if len(terms) == 2 and isinstance(right, nodes.Negative):
        return nodes.Binary("-", left, right.operand)
    return nodes.Binary("+", left, right)


def _is_integer(node: Node) -> bool:
    return isinstance(node, nodes.Number) and node.value.q == 1 and not node.digits


def _is_proper_fraction(node: Node) -> bool:
    return (
        isinstance(node, nodes.Binary) and node.operator == "/" and _is_integer(node.left) and _is_integer(node.right)
        and 0 < node.left.value.p < node.right.value.p  # type: ignore[union-attr]
    )  # fmt: skip


def _prime(node: Node) -> Node:
    if isinstance(node, nodes.Call):
        return nodes.Call(node.name + "'", node.arguments)
    return nodes.Symbol(_name(node) + "'")


def _name(node: Node) -> str:
    if isinstance(node, nodes.Symbol):
        return node.name
    if isinstance(node, nodes.Subscript) and isinstance(node.index, nodes.Number):
        return f"{node.name}_{node.index.value}"
    raise ParseError("only a letter takes a subscript")
