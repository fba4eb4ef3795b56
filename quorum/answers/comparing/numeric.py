r"""Evaluate scalars, and compute their keys: the value of a constant, or an expression's values at fixed points.

An expression with variables is evaluated at fixed points that depend only on the variables' names. Two expressions that
agree at all points to 60 digits are the same function (Schwartz-Zippel lemma). Undefined functions (`f(x)`, `a_n`) get
values hashed from their arguments' values, so `f(x+1)` equals `f(1+x)` and nothing else.

Expressions such as `floor(n/2)` and `(-1)^n` have points of their own, at which INTEGER_LETTERS are positive integers.

An odd root of a negative number is the negative real root. Where an expression has no real value, it counts as
undefined, so `\sqrt{1/n}` equals `1/\sqrt{n}` but `\sqrt{x^2}` differs from `x`.
"""

import hashlib
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache

from flint import acb, arb, fmpq

from quorum.answers.parsing import nodes
from quorum.answers.parsing.exact import (
    ANGLES,
    FUNCTIONS,
    KEY_BITS,
    PRECISIONS,
    Value,
    add,
    ball,
    ball_key,
    certified,
    divide,
    multiply,
    point_key,
    power,
    precision,
    round_significant,
    subtract,
)
from quorum.answers.parsing.literals import unrounded
from quorum.answers.parsing.nodes import Node, is_antiderivative, is_complex, is_stepwise, variables, walk
from quorum.answers.patterns import regex
from quorum.answers.policy import Inaccurate, Policy, TooLarge, Unevaluable

MAX_TERMS = 2_000
_SCALES = (1, 1, 1, 1, 3, 10, 10, 30, 100, 300)
NUM_POINTS = 3 + len(_SCALES)
INTEGER_LETTERS = "nmkNMKpq"
_NUM_SMALL = 37  # a prime; at this many points, each of those letters takes every value from 1 to it
_LARGE = (60, 100, 200, 400, 10**3, 3 * 10**3, 10**4, 10**5, 10**6, 10**9, 10**12)
_STEP_POINTS = range(NUM_POINTS, NUM_POINTS + _NUM_SMALL + len(_LARGE))
_BINARY: dict[str, Callable[[Value, Value], Value]] = {
    "+": add,
    "-": subtract,
    "*": multiply,
    "/": divide,
    "^": power,
}


@dataclass(slots=True)
class Point:
    """Where an expression is evaluated."""

    number: int = 0
    bound: Mapping[str, Value] = field(default_factory=dict)  # indices of the enclosing sums and products
    in_angle: bool = False  # whether degrees are converted to radians
    num_terms: int = 1  # product of the numbers of terms of the enclosing sums and products
    depends: bool = False  # set when a value depends on the point


def evaluate(node: Node, point: Point) -> Value:
    """Evaluate a scalar expression at a point.

    Raises:
        Unevaluable: the node is not a scalar, divides by zero, or is too large to compute.
    """
    match node:
        case nodes.Number(value=value):
            return value
        case nodes.Symbol(name=name):
            return _symbol(name, point)
        case nodes.Negative(operand=operand):
            return -evaluate(operand, point)
        case nodes.Binary(operator=operator, left=left, right=right):
            return _BINARY[operator](evaluate(left, point), evaluate(right, point))
        case nodes.Braces(content=content):
            return evaluate(content, point)
        case nodes.Apply(function=function, arguments=arguments):
            return _apply(function, arguments, point)
        case nodes.Degree(operand=operand):
            angle = evaluate(operand, point)
            return multiply(angle, acb.pi() / 180) if point.in_angle else angle
        case nodes.Quantity(value=quantity):
            return evaluate(quantity, point)
        case nodes.Call(name=name, arguments=arguments):
            if nodes.is_product(node):
                return multiply(_symbol(name, point), evaluate(arguments[0], point))
            return _oracle(name, arguments, point)
        case nodes.Subscript(name=name, index=index):
            return _oracle(name + "_", (index,), point)
        case nodes.Proportion(parts=(left, right)):
            return divide(evaluate(left, point), evaluate(right, point))
        case nodes.BigOperator():
            return _big_operator(node, point)
        case nodes.Text(content=words):  # a name in capitals, as in AB + CD
            return _oracle("words:" + words, (), point)
        case _:
            raise Unevaluable("not a scalar")


def _apply(function: str, arguments: tuple[Node, ...], point: Point) -> Value:
    if function == "det" and len(arguments) == 1 and isinstance(arguments[0], nodes.Matrix):
        return _determinant(arguments[0], point)
    if function in ANGLES:
        inner = Point(point.number, point.bound, in_angle=True, num_terms=point.num_terms)
        values = [evaluate(argument, inner) for argument in arguments]
        point.depends = point.depends or inner.depends
    else:
        values = [evaluate(argument, point) for argument in arguments]
    try:
        result = FUNCTIONS[function](*values)
    except (KeyError, TypeError, ValueError, OverflowError, ZeroDivisionError) as error:
        raise Unevaluable(f"{function} of these arguments") from error
    if isinstance(result, acb) and not result.is_finite():
        raise Unevaluable("not finite")
    return result


def _determinant(matrix: nodes.Matrix, point: Point) -> Value:
    rows = [[evaluate(entry, point) for entry in row] for row in matrix.rows]
    if len(rows) != len(rows[0]) or len(rows) > 6:
        raise Unevaluable("the matrix is not square, or too large")
    return _expand(rows)


def _expand(rows: list[list[Value]]) -> Value:
    if len(rows) == 1:
        return rows[0][0]
    total: Value = fmpq(0)
    for column, entry in enumerate(rows[0]):
        minor = [row[:column] + row[column + 1 :] for row in rows[1:]]
        term = multiply(entry, _expand(minor))
        total = add(total, -term if column % 2 else term)
    return total


def _symbol(name: str, point: Point) -> Value:
    if name in point.bound:
        return point.bound[name]
    if name == "pi":
        return acb.pi()
    if name == "e":
        return acb(1).exp()
    if name in ("i", "I"):
        return acb(0, 1)
    if name in ("infty", "..."):
        raise Unevaluable("not a number")
    point.depends = True
    return _variable(name, point.number)


@lru_cache(maxsize=16_384)
def _variable(name: str, number: int) -> Value:
    """The fixed value of a variable at a point, chosen to reveal where functions bend or jump.

    At the first three points all variables have the same sign. At the others, signs differ and sizes follow the point's
    scale. Only _STEP_POINTS have integers, since factorials have poles there. All values are exact, whatever the
    caller's precision, since they are kept.
    """
    digest = hashlib.sha256(f"{number}:{name}".encode()).digest()
    drawn, step = int.from_bytes(digest[:8], "big"), number - NUM_POINTS
    if step >= 0 and len(name) == 1 and name in INTEGER_LETTERS:
        if step >= _NUM_SMALL:
            return fmpq(_LARGE[step - _NUM_SMALL] + drawn % _LARGE[step - _NUM_SMALL])
        place = INTEGER_LETTERS.index(name)
        return fmpq((step * 5**place + 7 * place) % _NUM_SMALL + 1)
    with precision(PRECISIONS[0]):
        size = arb(drawn) / arb(2) ** 64
        if number < 3:
            return acb((arb(1) / 8 + size * 3 / 4, 1 + 4 * size, -(1 + 2 * size))[number])
        value = _SCALES[(number - 3) % len(_SCALES)] * (1 + 9 * size) * (-1 if digest[8] % 2 else 1)
        return fmpq(value.floor().unique_fmpz() or 0) if step >= 0 and step % 3 else acb(value)


def _oracle(name: str, arguments: tuple[Node, ...], point: Point) -> acb:
    """A value that depends only on the function's name and its arguments' values."""
    point.depends = True
    keys = []
    for argument in arguments:
        try:
            keys.append(point_key(evaluate(argument, point)))
        except Unevaluable:
            if not isinstance(argument, nodes.Text | nodes.Symbol):
                raise
            keys.append(str(argument))
    digest = hashlib.sha256("|".join((str(point.number), name, *keys)).encode()).digest()
    return acb(1 + arb(int.from_bytes(digest[:16], "big")) / arb(2) ** 128)


def _big_operator(node: nodes.BigOperator, point: Point) -> Value:
    lower, upper = evaluate(node.lower, point), evaluate(node.upper, point)
    combine = add if node.operator == "sum" else multiply
    if isinstance(lower, fmpq) and isinstance(upper, fmpq) and lower.q == upper.q == 1:
        num_terms = point.num_terms * max(int(upper.p - lower.p) + 1, 1)
        if num_terms > MAX_TERMS:
            raise TooLarge("too many terms")
        total: Value = fmpq(0 if node.operator == "sum" else 1)
        for index in range(int(lower.p), int(upper.p) + 1):
            total = combine(total, _evaluate_bound(node, fmpq(index), point, num_terms))
        return total
    samples = [point_key(_evaluate_bound(node, acb(arb(7 + 4 * k) / 3), point, point.num_terms)) for k in range(2)]
    digest = "|".join((node.operator, point_key(lower), point_key(upper), *samples))
    return _oracle(digest, (), point)


def _evaluate_bound(node: nodes.BigOperator, value: Value, point: Point, num_terms: int) -> Value:
    inner = Point(point.number, {**point.bound, node.index: value}, point.in_angle, num_terms)
    result = evaluate(node.body, inner)
    point.depends = point.depends or inner.depends
    return result


UNDEFINED = "undefined"
NUM_NEAR_POINTS = 3
_MAGNIFIER_BITS = 4_500
_MAX_SUMS = 20
# Most are between -1 and 1, where asin(x) and sqrt(1 - x^2) are defined.
_ARGUMENTS = [
    *(fmpq(37, 101), fmpq(61, 103), fmpq(89, 97), fmpq(-29, 107), fmpq(-71, 109), fmpq(131, 97), fmpq(-113, 89)),
    *(fmpq(547, 101), fmpq(-911, 103), fmpq(40009, 997), fmpq(-30011, 991)),
]
_FRACTION_KEY = regex(r"-?\d+(?:/\d+)?")


def scalar_key(node: Node, policy: Policy) -> str:
    """The canonical key of a number or an expression.

    Raises:
        Unevaluable: the expression has no value, or is too large to compute.
    """
    if is_infinite(node):
        return "+inf"
    if isinstance(node, nodes.Negative) and is_infinite(node.operand):
        return "-inf"
    if isinstance(node, nodes.Number) and node.digits < 12 and policy.significant_digits is None:
        return ball_key(node.value)
    form = _float_form(node)
    if form is not None:
        return certified(lambda: value_key(form(), policy))
    return certified(lambda: _key(node, policy))


def is_infinite(node: Node) -> bool:
    """Whether the node is infinity without a sign."""
    return isinstance(node, nodes.Symbol) and node.name == "infty"


def is_near(exact: Node, decimal: Node) -> bool:
    """Whether a number is a constant, rounded or cut at its last digit. A percentage may stand for its fraction."""
    while isinstance(decimal, nodes.Quantity | nodes.Degree):
        if isinstance(decimal, nodes.Quantity) and decimal.unit == "%":
            return True
        decimal = decimal.value if isinstance(decimal, nodes.Quantity) else decimal.operand
    with precision(PRECISIONS[0]):
        try:
            value, rounded = ball(evaluate(exact, Point())), evaluate(decimal, Point())
        except Inaccurate:
            return False
        if not isinstance(rounded, fmpq):
            return bool(abs(value - rounded) < abs(value) / 100)
        place = fmpq(1)
        for _ in range(20):
            place = place if (rounded / place).q == 1 else place / 10
        is_cut = bool(abs(arb(rounded)) < abs(value))
        slack = arb(place) / (1 if is_cut else 2) + abs(value) / 1500  # 36π is 113.04 if π is 3.14
        return bool(abs(value - arb(rounded)) < slack)


def is_rounded(node: Node) -> bool:
    """Whether a result may be rounded: it is a number, or has a decimal in it. `ln(2)/5730` is exact."""
    while isinstance(node, nodes.Negative):
        node = node.operand
    numbers = (part.value for part in nodes.walk(node) if isinstance(part, nodes.Number))
    return isinstance(node, nodes.Number | nodes.Quantity) or any(number.q != 1 for number in numbers)


def value_key(value: Value, policy: Policy) -> str:
    """The key of a number, rounded according to the policy."""
    key = ball_key(value)
    if policy.significant_digits is None:
        return key
    exact = fmpq(key) if _FRACTION_KEY.fullmatch(key) else value  # so that halves always round away from zero
    return ball_key(round_significant(exact, policy.significant_digits))


def values_key(values: Sequence[Value | None], *, real: bool) -> str:
    """The key of a function, given its values at the points; None where it is undefined.

    With `real`, complex values count as undefined unless all values are complex. A function with the same value
    everywhere is that constant.
    """
    keys = [_key_at_point(value, is_near=number < NUM_NEAR_POINTS) for number, value in enumerate(values)]
    on_line = [UNDEFINED if real and key.endswith("i") else key for key in keys]
    if set(on_line) != {UNDEFINED}:
        keys = on_line
    defined = set(keys) - {UNDEFINED}
    if not defined:
        raise Unevaluable("undefined everywhere")
    if len(defined) == 1 and keys.count(UNDEFINED) <= 1:
        index = next(i for i, key in enumerate(keys) if key != UNDEFINED)
        return ball_key(values[index])  # type: ignore[arg-type]
    return "f:" + digest(keys)


def _key_at_point(value: Value | None, *, is_near: bool) -> str:
    if value is None or not _is_finite(value):
        return UNDEFINED
    try:
        return point_key(value, all_digits=is_near)  # the near points show the 1 in e^x + 1
    except TooLarge:
        return UNDEFINED


def _is_finite(value: Value) -> bool:
    return isinstance(value, fmpq) or bool(value.is_finite())


def values_at_points(node: Node) -> list[Value | None]:
    """The values of an expression at the fixed points; None where it is undefined."""
    return [value_at(node, Point(number)) for number in (_STEP_POINTS if is_stepwise(node) else range(NUM_POINTS))]


def value_at(node: Node, point: Point) -> Value | None:
    """The value of an expression at one point; None if undefined or, beyond the first points, too large."""
    try:
        return evaluate(node, point)
    except TooLarge:
        if point.number < NUM_NEAR_POINTS:
            raise
        return None
    except Unevaluable:
        return None


def digest(parts: Iterable[str]) -> str:
    """A short hash of a long key."""
    return hashlib.sha256("|".join(parts).encode()).hexdigest()[:40]


def _float_form(node: Node) -> Callable[[], Value] | None:
    """The exact value behind a long decimal with or without a minus sign; None for everything else."""
    number = node.operand if isinstance(node, nodes.Negative) else node
    if not isinstance(number, nodes.Number) or number.digits < 12:
        return None
    form = unrounded(number.value if number is node else -number.value, number.digits)
    if isinstance(form, fmpq):
        exact: fmpq = form
        return lambda: exact
    return form


def _key(node: Node, policy: Policy) -> str:
    point = Point()
    value = None
    try:
        value = evaluate(node, point)
    except TooLarge:
        raise
    except Unevaluable:
        if not point.depends:
            raise
    if value is not None and not point.depends:
        if isinstance(value, acb) and policy.significant_digits is None and _hides_a_term(node, value):
            return "magnified:" + ball_key(value * acb(2) ** _MAGNIFIER_BITS)
        return value_key(value, policy)
    if is_antiderivative(node) and (key := _antiderivative_key(node)) is not None:
        return key
    return values_key(values_at_points(node), real=not is_complex(node))


def _hides_a_term(node: Node, value: acb) -> bool:
    """Whether a sum has more digits than the key of the value keeps, as in `sqrt((2^2009 - 1) / (2^2009 + 1))`."""
    sums = [part for part in walk(node) if isinstance(part, nodes.Binary) and part.operator in "+-"]
    if len(sums) > _MAX_SUMS or any(isinstance(part, nodes.BigOperator) for part in walk(node)):
        return False
    totals = [evaluate(part, Point()) for part in sums]
    limit = (abs(value) + 1) * arb(2) ** (KEY_BITS - 20)
    return any(isinstance(total, fmpq) and arb(abs(total)) > limit for total in totals)


def _antiderivative_key(node: Node) -> str | None:
    """The key of `f(x) + C`, which does not change if a constant is added to f: `sin(x)^2 + C` is `-cos(x)^2 + C`.

    It consists of the changes of f between fixed values of x. None if f is defined at fewer than three of them.
    """
    (name,) = variables(node) - {"C"}
    values = [value_at(node, Point(NUM_NEAR_POINTS, {"C": fmpq(0), name: x})) for x in _ARGUMENTS]
    is_real = [value is not None and ball(value).imag == 0 for value in values]
    if sum(is_real) < 3:
        return None
    start = is_real.index(True)
    base = values[start]
    assert base is not None
    changes = [None if value is None else subtract(value, base) for value in values]
    changes[start] = fmpq(0)  # exactly, and not only up to the working precision
    return f"antiderivative of {name}:" + values_key(changes, real=not is_complex(node))
