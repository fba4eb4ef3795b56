"""Compute the canonical key of an answer. Two answers have the same value if and only if their keys are equal."""

import re
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache

from flint import fmpq

from quorum.answers.comparing.measures import Unit, stated_unit
from quorum.answers.comparing.numeric import is_infinite, is_near, is_rounded, scalar_key
from quorum.answers.comparing.regions import REALS, Region, region_key, set_key
from quorum.answers.comparing.relations import (
    equation_key,
    interval_region,
    is_unknown,
    joint_region,
    region_of,
    relation_key,
    solved_key,
)
from quorum.answers.guard import guarded
from quorum.answers.parsing import nodes
from quorum.answers.parsing.cleaning import clean
from quorum.answers.parsing.exact import ball_key
from quorum.answers.parsing.lexer import Token, tokenize, without_text_commands
from quorum.answers.parsing.literals import decimal, in_digits
from quorum.answers.parsing.names import concluded, without_name
from quorum.answers.parsing.nodes import Node, as_set, expand_plus_minus, is_name, matrix_value, variables
from quorum.answers.parsing.notations import in_symbols, with_number
from quorum.answers.parsing.parser import parse
from quorum.answers.parsing.qualifiers import without_qualifier
from quorum.answers.parsing.scales import without_numerals, without_scale_words
from quorum.answers.parsing.units import moment_key, singular
from quorum.answers.parsing.words import decide_letters, is_word
from quorum.answers.patterns import regex
from quorum.answers.policy import Inaccurate, ParseError, Policy, Unevaluable

_COORDINATES = frozenset("xyz")
_LETTERS = frozenset("ABCDEFGHabcdfgh")  # may be a choice, `(c)` or `C`; not e, which is Euler's number


def node_key(node: Node, policy: Policy) -> str:
    """The canonical key of an answer's syntax tree.

    Raises:
        Unevaluable: the tree has no value that can be compared exactly.
    """
    match node:
        case nodes.Braces(content=content):
            return node_key(content, policy)
        case nodes.Sequence(kind="list", items=items, joint=joint):
            return _list_key(items, joint, policy)
        case nodes.Sequence(kind="set", items=items):
            return _set_key(items, policy)
        case nodes.Sequence():
            return _tuple_key(node, policy)
        case nodes.Text(content=content):
            return text_key(content)
        case nodes.Relation(operators=operators, operands=operands):
            return _relation_key(operators, operands, policy)
        case nodes.Interval() | nodes.SetOperation():
            return _set_expression_key(node, policy)
        case nodes.Proportion(parts=parts) if len(parts) > 2:
            return "ratio:" + ",".join(scalar_key(nodes.Binary("/", part, parts[0]), policy) for part in parts)
        case nodes.Quantity(value=value, unit=unit):
            return _quantity_key(value, unit, policy)
        case nodes.Symbol(name="reals"):
            return _region_key(REALS, policy)
        case nodes.Symbol(name=name) if name in _LETTERS:
            return f"letter:{name.upper()}"
    if len(signs := expand_plus_minus(node)) > 1:
        return _list_key(signs, ",", policy)
    if (matrix := matrix_value(node)) is not None:
        return "matrix:" + ";".join(",".join(node_key(entry, policy) for entry in row) for row in matrix.rows)
    return scalar_key(node, policy)


def text_key(words: str) -> str:
    """The key of words, which ignores case and spacing."""
    return "text:" + _spelled(tokenize(words)).casefold()


def _spelled(tokens: list[Token]) -> str:
    """The tokens as one text, which has no spaces except between numbers, and no braces around a single token."""
    kept: list[Token] = []
    for token in tokens:
        if token.value == "}" and len(kept) > 1 and kept[-2].value == "{":
            del kept[-2]
        else:
            kept.append(token)
    gaps = (" " * (a.kind == b.kind == "num") for a, b in zip(kept, [*kept[1:], Token("eof", "")], strict=False))
    return "".join("".join(token.value.split()) + gap for token, gap in zip(kept, gaps, strict=True)).strip(".")


def _quantity_key(value: Node, unit: str, policy: Policy) -> str:
    if unit == "%" and policy.percent == "fraction":
        return scalar_key(nodes.Binary("/", value, nodes.Number(fmpq(100))), policy)
    key = node_key(value, policy)
    if unit.startswith("pmod"):
        modulus = unit[4:].strip()
        is_residue = _INTEGER.fullmatch(key) and modulus.isdigit() and int(modulus) > 0
        return f"{int(key) % int(modulus) if is_residue else key} mod {modulus}"
    if policy.percent == "distinct" if unit == "%" else policy.units == "keep":
        return f"{key} {singular(unit)}"
    return key


def _set_key(items: tuple[Node, ...], policy: Policy) -> str:
    """The key of a set. `{5}` is 5, but `{{1, 2}}` is not `{1, 2}`."""
    if (named := _named_key(items, policy) or _solutions_key(items, policy)) is not None:
        return named
    if any(_is_set(item) for item in items):
        return "{" + ",".join(sorted({_inner_key(item, policy) for item in items})) + "}"
    return set_key([node_key(sign, policy) for item in items for sign in expand_plus_minus(item)])


def _inner_key(item: Node, policy: Policy) -> str:
    key = node_key(item, policy)
    return "{" + key + "}" if _is_set(item) and not key.startswith("{") else key


def _is_set(node: Node) -> bool:
    return isinstance(node, nodes.Sequence) and node.kind == "set"


def _tuple_key(node: nodes.Sequence, policy: Policy) -> str:
    if len(signs := expand_plus_minus(node)) > 1:
        return _list_key(signs, ",", policy)
    items = node.items
    if len(items) == 2 and (policy.interval_or_tuple == "interval" or any(map(_is_unbounded, items))):
        region = interval_region(nodes.Interval(items[0], items[1], False, False), policy)
        if region is not None:
            return _region_key(region, policy)
    return _named_key(items, policy) or "(" + ",".join(_place_key(item, policy) for item in items) + ")"


def _place_key(item: Node, policy: Policy) -> str:
    """The key of a coordinate. A letter is a variable here, not a choice: `(a, b)` is not `(A, B)`."""
    return (
        scalar_key(item, policy) if isinstance(item, nodes.Symbol) and item.name in _LETTERS else node_key(item, policy)
    )


def _is_unbounded(node: Node) -> bool:
    return is_infinite(node.operand if isinstance(node, nodes.Negative) else node)


def _list_key(items: tuple[Node, ...], joint: str, policy: Policy) -> str:
    """The key of a list without brackets.

    Order does not matter unless the policy keeps it. Duplicates count, except for tuples and with "or", because a
    solution written twice is one solution. `x=1, y=2` is a tuple in the order of the names, but `x=1, x=2` and `x=1, 2`
    list the values of one unknown. `1,2; 3,4` is a list of tuples.
    """
    if joint == ";" and any(isinstance(item, nodes.Sequence) and item.kind == "list" for item in items):
        items = tuple(
            nodes.Sequence("tuple", item.items) if isinstance(item, nodes.Sequence) else item for item in items
        )
    region = joint_region(items, joint, policy)
    if region is not None:
        return _region_key(region, policy)
    if (named := _named_key(items, policy) or _solutions_key(items, policy)) is not None:
        return named
    values, name = [], None
    for item in items:  # a name holds for the values after it: `(b, a) = (1, 2), (3, 4)`
        name, value = _name_and_value(item) or (name, item)
        values.append((name and _in_order_of_names(name, value)) or value)
    signs = [sign for value in values for sign in expand_plus_minus(value)]
    units = {singular(sign.unit) for sign in signs if isinstance(sign, nodes.Quantity)}
    keys = [_item_key(sign, policy, keep_unit=len(units) > 1) for sign in signs]
    if policy.list_order == "keep":
        return "[" + ",".join(keys) + "]"
    if joint == "or" or all(key.startswith("(") for key in keys):
        return set_key(keys)
    return "{" + ",".join(sorted(keys)) + "}"


def _item_key(item: Node, policy: Policy, *, keep_unit: bool) -> str:
    """The key of a list item, including what distinguishes it from the others.

    That is the unknown of an inequality (`x > 1, y < 5`), and the unit if units differ (`5 boys and 3 girls`).
    """
    key = node_key(item, policy)
    if isinstance(item, nodes.Relation) and key.startswith(("region:", "(")):
        return f"{','.join(sorted(variables(item)))}:{key}"
    if keep_unit and isinstance(item, nodes.Quantity) and policy.units == "ignore":
        return f"{key} {singular(item.unit)}"
    return key


def _named_key(items: tuple[Node, ...], policy: Policy) -> str | None:
    """The key of `x=1, y=2`: a tuple in the order of the names. None unless every item is `name = value`."""
    named = {repr(pair[0]): pair[1] for item in items if (pair := _name_and_value(item))}
    if len(named) < len(items) or len(named) < 2 or _are_numbered(items):
        return None
    return "(" + ",".join(node_key(named[name], policy) for name in sorted(named)) + ")"


def _solutions_key(items: tuple[Node, ...], policy: Policy) -> str | None:
    """The key of several unknowns whose names repeat; None for any other list.

    `x=1, y=2 or x=3, y=4` is two tuples, and `x=1, x=2, y=3` keeps each value with its name.
    """
    pairs: list[tuple[Node, ...]] = []
    for part in (part for item in items for part in nodes.list_items(item)):
        pair = _name_and_value(part)
        if pair is None and (not pairs or isinstance(part, nodes.Relation | nodes.Text)):
            return None
        pairs.append(pair or (pairs[-1][0], part))  # a name holds for the values after it
    names = [repr(name) for name, _ in pairs]
    size = len(set(names))
    is_words = any(isinstance(name, nodes.Text | nodes.Sequence) for name, _ in pairs)
    if not 1 < size < len(pairs) or is_words:
        return None
    starts = range(0, len(pairs), size)
    if all(len(set(names[start : start + size])) == size for start in starts):
        equations = tuple(nodes.Relation(("=",), pair) for pair in pairs)
        groups = (nodes.Sequence("tuple", equations[start : start + size]) for start in starts)
        return _list_key(tuple(groups), ",", policy)
    keys = {f"{name}={node_key(value, policy)}" for name, (_, value) in zip(names, pairs, strict=True)}
    return "named:" + ",".join(sorted(keys))


def _are_numbered(items: tuple[Node, ...]) -> bool:
    """Whether `x_1 = ..., x_2 = ...` number the values of one unknown; `a_3 = ..., a_37 = ...` do not."""
    names = [item.operands[0] for item in items if isinstance(item, nodes.Relation)]
    subscripts = [name for name in names if isinstance(name, nodes.Subscript)]
    numbers = [name.index.value for name in subscripts if isinstance(name.index, nodes.Number)]
    return len({name.name for name in subscripts}) == 1 and sorted(numbers) == list(range(1, len(names) + 1))


def _name_and_value(item: Node) -> tuple[Node, ...] | None:
    """Both sides of `name = value`; None for any other node."""
    if isinstance(item, nodes.Relation) and item.operators == ("=",) and is_name(item.operands[0]):
        return item.operands
    return None


def _set_expression_key(node: nodes.Interval | nodes.SetOperation, policy: Policy) -> str:
    """The key of intervals and set operations, by structure if an end is not a known real number."""
    region = region_of(node, policy)
    if region is not None:
        return _region_key(region, policy)
    if isinstance(node, nodes.Interval):
        ends = f"{scalar_key(node.low, policy)},{scalar_key(node.high, policy)}"
        return f"interval:{'[' if node.low_closed else ']'}{ends}{']' if node.high_closed else '['}"
    parts = [node_key(part, policy) for part in _operands(node, node.operator)]
    if node.operator != "setminus":
        parts = sorted(set(parts))
    return f"{node.operator}:" + "&".join(parts)


def _operands(node: Node, operator: str) -> list[Node]:
    if isinstance(node, nodes.SetOperation) and node.operator == operator:
        right = [node.right] if operator == "setminus" else _operands(node.right, operator)
        return _operands(node.left, operator) + right
    return [node]


def _region_key(region: Region, policy: Policy) -> str:
    return region_key(region, open_pair=policy.interval_or_tuple == "either")


def _relation_key(operators: tuple[str, ...], operands: tuple[Node, ...], policy: Policy) -> str:
    """The key of a relation. `x ≈ 5` is 5, `sqrt(2) ≈ 1.41` is sqrt(2), and `a ⇒ b` is b."""
    if not operators:
        return node_key(operands[0], policy)
    if "iff" in operators:
        cut = len(operators) - operators[::-1].index("iff")
        return _relation_key(operators[cut:], operands[cut:], policy)
    if "approx" in operators:
        cut = operators.index("approx")
        if cut == 0 and is_name(operands[0]):
            return _relation_key(operators[1:], operands[1:], policy)
        if not any(map(variables, operands[cut : cut + 2])) and not is_near(*operands[cut : cut + 2]):
            raise Unevaluable("a false approximation")
        return _relation_key(operators[:cut], operands[: cut + 1], policy)
    if set(operators) == {"="} or (operators == ("equiv",) and is_name(operands[0])):
        return _equation_key(operands, policy)
    if operators == ("in",) and is_unknown(operands[0]):
        return node_key(as_set(operands[1]), policy)
    node = nodes.Relation(operators, operands)
    region = region_of(node, policy)
    return relation_key(node, policy) if region is None else _region_key(region, policy)


def _equation_key(operands: tuple[Node, ...], policy: Policy) -> str:
    """The key of an equation: the value it names, the last member of a chain, or else the equation up to a factor.

    `A = 2x` names 2x, but `x = 3z` is the same plane as `x - 3z = 0`.
    """
    left, right = operands[0], operands[-1]
    if len(operands) > 2:
        return _chain_key(operands, policy)
    if (ordered := _in_order_of_names(left, right)) is not None:
        return node_key(ordered, policy)
    if isinstance(left, nodes.Symbol) and is_name(left) and not variables(right):
        return node_key(right, policy)
    solved = solved_key(left, right, policy)
    if solved is not None:
        return solved
    letters = variables(left) | variables(right)
    if not (letters or is_name(left) or is_name(right)):
        key = node_key(right, policy)
        if node_key(left, policy) != key:
            raise Unevaluable("a false equation")
        return key
    if is_name(left) and not (isinstance(left, nodes.Symbol) and letters <= _COORDINATES):
        return node_key(right, policy)
    if is_name(right) and not letters <= _COORDINATES:
        return node_key(left, policy)
    return equation_key(left, right)


def _chain_key(operands: tuple[Node, ...], policy: Policy) -> str:
    """The key of `a = b = c`: the last member, if the others name it, calculate it or equal it.

    `x/2 = y/3 = z` is a line, and `x = 5/2 = 4` is false, so neither is its last member.
    """
    last = operands[-1]
    key = node_key(last, policy)
    steps = [step for step in operands[:-1] if not is_name(step)]
    if variables(last):
        if (steps or not is_name(last)) and node_key(steps[-1] if steps else last, policy) == key:
            return key
        return relation_key(nodes.Relation(("=",) * (len(operands) - 1), operands), policy)
    constants = [step for step in steps if not variables(step)]
    converts = any(isinstance(member, nodes.Quantity | nodes.Degree) for member in operands)  # pi/6 = 30°
    calculations = [step for step in constants if not (converts or isinstance(step, nodes.Number))]
    may_be_rounded = any(map(is_rounded, (*calculations, last)))
    if not all(node_key(step, policy) == key or (may_be_rounded and is_near(step, last)) for step in calculations):
        raise Unevaluable("a step does not give the result")
    if len(steps) == len(operands) - 1 and not constants:
        return relation_key(nodes.Relation(("=",) * len(steps), operands), policy)
    return key


def _in_order_of_names(names: Node, values: Node) -> Node | None:
    """The tuple of `(p, r, q) = (3, 2, 7)` in the order of its names, as that of `p=3, q=7, r=2` is; else None."""
    if not (isinstance(names, nodes.Sequence) and isinstance(values, nodes.Sequence) and is_name(names)):
        return None
    if values.kind != "tuple" or len(values.items) != len(names.items):
        return None
    pairs = sorted(zip(names.items, values.items, strict=True), key=lambda pair: repr(pair[0]))
    return nodes.Sequence("tuple", tuple(value for _, value in pairs))


MAX_PARSED = 4_000  # characters; longer answers are not parsed
IN_ORDER = " (in this order)"  # after a list whose order counts; see `as_asked`

_INTEGER = regex(r"-?[0-9]{1,18}")
_DECIMAL = regex(r"-?(?=[0-9.]{1,12}\Z)(?:[0-9]{1,10}(?:\.[0-9]{0,10})?|\.[0-9]{1,10})")
_LONG_NUMBER = regex(r"-?[0-9]+(?:\.[0-9]+)?")
_FRACTION = regex(r"(-?)(?:\\[dtc]?frac\{(-?[0-9]{1,18})\}\{([0-9]{1,18})\}|([0-9]{1,18})/([0-9]{1,18}))")
_CHOICE = regex(r"(?:(?:option|choice|answer)\s*:?\s*\(?([A-Ha-h])\)?|([A-Ha-h])\)):?", re.IGNORECASE)
_TRUTHS = {"true": "yes", "false": "no"}
_AS_NUMBER = {"yes": "1", "true": "1", "no": "0", "false": "0"}
_GLOSS = regex(
    r"(?P<number>\d{1,9})(?:\s|\\[ ,;]|\\quad|\\text\{){1,4}\((?:\\text\{)?(?P<words>[A-Za-z -]{2,40})\}?\)\}?"
)
_PRECISION = regex(  # a remark such as (approx.), (rounded) or (3 s.f.)
    r"(?<=[^\s(])(?:\s|\\[ ,;]|\\quad){0,4}(?:\\text\{\s?)?\((?:\\text\{)?"
    r"(?:approx(?:imate(?:ly)?|\.)?|exact(?:ly)?|rounded(?: up| down| off)?"
    r"|(?<![\w)}]\()(?:to )?\d ?(?:s\.? ?f|d\.? ?p)\.?)"  # x(2dp) is a product
    r"\}?\)\}?\Z",
    re.IGNORECASE,
)
_WRAPPED = regex(r"\\(?:text|textbf|textit|mbox|textrm|textnormal)\s*\{([^{}]*)\}")
_BASED = regex(r"\(?([0-9A-Z]{1,200})\)?_\{?(1[1-9]|2[0-9]|3[0-6])\}?")
_RAISED = r"\s*+\^?\s*+\{?\s*+(?:\\(?:text\w*|mathrm|rm)\s*+\{?\s*+)?"
_ORDINAL = regex(  # 9th, 3^{\text{rd}} term
    rf"(?:the\s)?(?:(\d*1){_RAISED}st|(\d*2){_RAISED}nd|(\d*3){_RAISED}rd|(\d*(?:[04-9]|1\d)){_RAISED}th)[\s}}]*+"
    r"(?:(?<=\W)(?:\\text\s*\{\s*)?[a-z]{3,12}\}?)?"
)
_LABELLED = regex(
    r"(?:\\text(?:bf)?\{\s*)?\(([A-K])\)\s*\}?(?:\\ |\\quad|~|\s)\s*(?=[^\s+\-*/=<>,;)^_]|-[\d.$\\])"
    r"|[A-K][.)]\s+(?=-?[\d$.]|\\(?:d?frac|sqrt|pi)\b)"
)
_LABEL_STARTS = frozenset("(\\ABCDEFGHIJK")
_INTEGRAL = regex(r"\\int|Integral\(")  # the second is SymPy's


@dataclass(frozen=True, slots=True)
class Canonical:
    """The canonical form of one answer.

    Attributes:
        key: equal for equal values.
        decided: False for mathematics that cannot be evaluated; the key is then the answer's text.
        unit: the unit that the answer states, if the key leaves it out.
    """

    key: str
    decided: bool
    unit: Unit | None = None

    def units_agree(self, other: Canonical) -> bool:
        return self.unit is None or other.unit is None or self.unit.matches(other.unit)


def canonical(text: str, policy: Policy) -> Canonical:
    """Compute the canonical form of an answer. It depends only on the text and the policy."""
    if _INTEGER.fullmatch(text) and policy.significant_digits is None:
        return Canonical(str(int(text)), True)
    return _canonical(text, policy) if len(text) <= MAX_PARSED else _canonical_of_long(text, policy)


def key_of(text: str) -> str:
    return canonical(text, Policy()).key


_unknown_on_error = guarded(lambda text: Canonical(f"text:{text}", False), "its grade is unknown")


@lru_cache(maxsize=4_096)
@_unknown_on_error
def _canonical(text: str, policy: Policy) -> Canonical:
    if text.endswith(IN_ORDER):
        listed = _canonical(text.removesuffix(IN_ORDER), replace(policy, list_order="keep"))
        return _as_tuple(listed, syntax_tree(text.removesuffix(IN_ORDER)), policy)
    cleaned = _bare(text)
    if len(cleaned) < 40 and (ordinal := _ORDINAL.fullmatch(cleaned)):
        cleaned = ordinal[1] or ordinal[2] or ordinal[3] or ordinal[4]
    simple = _simple_number(cleaned) if policy.significant_digits is None else None
    if simple is not None:
        return Canonical(simple, True, stated_unit(text, None))
    cleaned = in_symbols(cleaned)
    if (surface := _surface_key(cleaned)) is not None:
        return Canonical(surface, True)
    if cleaned[:1] in _LABEL_STARTS:
        cleaned = _LABELLED.sub("", cleaned, count=1)
    if (form := _parsed(cleaned, text, policy)) is not None:
        return form
    result = concluded(cleaned)
    if result and (form := _parsed(clean(without_name(result)), text, policy)) and "text:" not in form.key:
        return form
    return _as_text(cleaned)


def _as_tuple(listed: Canonical, tree: Node | None, policy: Policy) -> Canonical:
    """Where the order counts, `2, 5, 7` and `{2, 5, 7}` are the tuple `(2, 5, 7)`."""
    if isinstance(tree, nodes.Sequence) and tree.kind == "set" and listed.key.startswith("{"):
        listed = replace(listed, key=_list_key(tree.items, ",", replace(policy, list_order="keep")))
    return replace(listed, key=f"({listed.key[1:-1]})") if listed.key.startswith("[") else listed


def _bare(text: str) -> str:
    """The answer without its name and its conditions, and with numbers in digits."""
    cleaned = _without_gloss(clean(text))
    if "=" in cleaned:
        cleaned = clean(without_name(without_qualifier(cleaned)))
    if wrapped := _WRAPPED.fullmatch(cleaned):
        cleaned = clean(wrapped[1])
    return without_qualifier(with_number(in_digits(without_scale_words(without_numerals(cleaned)))))


def _without_gloss(cleaned: str) -> str:
    """`1 (yes)` is 1, `5 (five)` is 5 and `1.41 (rounded)` is 1.41, but `1 (no)` says two things."""
    if "(" not in cleaned:
        return cleaned
    cleaned = _PRECISION.sub("", cleaned)
    found = _GLOSS.fullmatch(cleaned)
    if found is None:
        return cleaned
    words = found["words"].lower()
    return found["number"] if _AS_NUMBER.get(words, in_digits(words)) == found["number"] else cleaned


@lru_cache(maxsize=4_096)
def syntax_tree(text: str) -> Node | None:
    """The tree from which an answer gets its key; None for an answer outside the grammar."""
    cleaned = _LABELLED.sub("", _bare(text), count=1) if len(text) <= MAX_PARSED else ""
    with suppress(ParseError, Unevaluable):
        return parse(cleaned)
    with suppress(ParseError, Unevaluable):
        return parse(clean(without_name(concluded(cleaned) or "")))
    return None


def _parsed(cleaned: str, text: str, policy: Policy) -> Canonical | None:
    try:
        tree = parse(cleaned)
        return Canonical(node_key(tree, policy), True, stated_unit(text, tree))
    except ParseError, Unevaluable, Inaccurate:
        return None


def _surface_key(cleaned: str) -> str | None:
    """The key of choices, numbers with letters as digits, dates and times; None for everything else."""
    if not cleaned[:1].isalnum() and cleaned[:1] != "(":
        return None
    if word := _TRUTHS.get(cleaned.lower()):
        return text_key(word)
    if choice := _CHOICE.fullmatch(cleaned):
        return f"letter:{(choice[1] or choice[2]).upper()}"
    if "_" in cleaned and (number := _BASED.fullmatch(cleaned)) is not None and not number[1].isdigit():
        digits, base = number[1], int(number[2])
        return str(int(digits, base)) if _is_in_base(digits, base) else None
    return moment_key(cleaned)


def _is_in_base(digits: str, base: int) -> bool:
    return all(int(digit, 36) < base for digit in digits)


def _simple_number(cleaned: str) -> str | None:
    """The key of common integers, decimals and fractions, which need no parser."""
    if _DECIMAL.fullmatch(cleaned):
        return str(decimal(cleaned.lstrip("+")).value)
    if fraction := _FRACTION.fullmatch(cleaned):
        numerator, denominator = int(fraction[2] or fraction[4]), int(fraction[3] or fraction[5])
        if denominator:
            return str(fmpq(-numerator if fraction[1] else numerator, denominator))
    return None


def _as_text(cleaned: str) -> Canonical:
    """The form of an answer outside the grammar. Words are compared as text; mathematics is undecided."""
    tokens = decide_letters(tokenize(without_text_commands(cleaned)))
    words = [token.value for token in tokens if token.kind in ("word", "text")]
    has_words = any(is_word(word) or not word.isascii() for word in words)
    spelled = _spelled(tokens)
    return Canonical("text:" + (spelled.casefold() if words else spelled), has_words and not _INTEGRAL.search(cleaned))


@_unknown_on_error
def _canonical_of_long(text: str, policy: Policy) -> Canonical:
    """The form of a long answer: a number if it consists of digits, else its own text."""
    cleaned = clean(text)
    digits = cleaned.replace(",", "")
    if _LONG_NUMBER.fullmatch(digits) and policy.significant_digits is None:
        return Canonical(ball_key(decimal(digits).value), True)
    return Canonical("text:" + " ".join(cleaned.split()), False)
