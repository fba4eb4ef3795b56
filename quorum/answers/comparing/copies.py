"""Answers that have the right value only because they hand the question back: `673 * 418` for "Compute 673 * 418"."""

import re
from collections.abc import Iterator
from functools import lru_cache
from itertools import pairwise

from quorum.answers.comparing.asked_forms import asked_forms, is_scientific, mentioned_forms
from quorum.answers.comparing.keys import key_of, node_key, syntax_tree
from quorum.answers.comparing.puzzles import graded_puzzle, stated_puzzle
from quorum.answers.comparing.tolerance import is_within
from quorum.answers.guard import guarded
from quorum.answers.parsing import nodes
from quorum.answers.parsing.cleaning import clean
from quorum.answers.parsing.nodes import Node
from quorum.answers.parsing.notations import with_number
from quorum.answers.parsing.scales import scales_in
from quorum.answers.parsing.shapes import Shape, shape_of
from quorum.answers.patterns import regex
from quorum.answers.policy import Inaccurate, ParseError, Policy, Unevaluable

COPY = "a copy from the question"  # what such an answer is graded as
FORMULA = regex(r"\$\$?([^$]+)\$|\\\((.{1,500}?)\\\)|\\\[(.{1,500}?)\\\]", re.DOTALL)

_MAX_FORMULAS, _MAX_PROBLEM = 40, 4_000  # of a problem's formulas and characters, the last ones count
_DECIMAL = regex(r"-?\$?[\d.,]+")
_PROSE = regex(  # what separates formulas that have no delimiters
    r"(?<![\\A-Za-z])(?!(?:sqrt|sin|cos|tan|log|ln|pi|gcd|lcm)(?![a-z]))[A-Za-z]{2,}(?![\w^])(?<![xyz]{2})(?:['’]s)?"
    r"|[.,;:](?!\S)|[?\n$]|=\s*(?=[?？_]|\Z)|\S*[à-öø-ž]\S*|[\u0400-\u0fff\u3000-\ud7ff？，：]+"
)
_PRODUCT = regex(  # of variables beside a sign, as in `ab + 2ac`, which would otherwise be taken for words
    r"(?:(?<=[-+(\d])|(?<=[-+] ))[a-dmnp-z]{2,3}(?![A-Za-z])(?<!and)"
    r"|(?<![\\A-Za-z])(?!(?:and|add|sum|was|by|as|at)\b)[a-dmnp-z]{2,3}(?= ?[-+])"
)
_LAYOUT = regex(r"\\(?:begin|end)\{(?:align|equation|gather|eqnarray)\w*\*?\}")
_OPERATORS = {
    "times": "*", "multiplied by": "*", "plus": "+", "minus": "-", "divided by": "/", "squared": "^2", "cubed": "^3",
    "to the power of": "^", "factorial": "!", "square root of": r"\sqrt",
}  # fmt: skip
_OPERATOR = regex(rf"(?<!\\)\b(?:{'|'.join(_OPERATORS)})\b")
_PADDING = r"(?:[\s{(]|\\[,;!]|\\(?:text|mathrm))*+"
_NOTATION = regex(  # a base, or a repeating decimal
    rf"(?<=[\dA-F)]){_PADDING}_{_PADDING}(?!10\b)(\d+)|\\(overline){_PADDING}\d"
)
_NUMERAL = regex(r"\.\d*\\overline\{?\d+|(?<![\w.])(?<!_\{)(?=[A-F]*\d|[A-F]+_)[\dA-F]++(?!\.\d*\\overline)")
_ASKS_WHICH = regex(
    r"\bwhich (?:\w+ )?(?:is|of)\b[^.?]{0,200}\b(?:larg|small|great|bigg|le[as]s)|\bwho has (?:more|less|fewer)\b"
    r"|\bthe (?:maximum|minimum|(?:larg|small|great)(?:er|est)|least) of\b",
    re.IGNORECASE,
)
_CONVERTS = regex(
    r"\b(?:(?:re)?write|express|convert|change|turn)\b(?! down| (?:\w+ ){1,2}answer)(?:[^.?]|\.[\d\\]){0,200}?"
    r"\b(?:as|to|into|in|using) (?:[\w-]+ ){0,3}(?:decimal|fraction|percent|mixed|ratio|form\b|notation|power|quotient)"
    r"|[\d$}%)] (?:as an?|in|to) (?:\w+ )?(?:decimal|fraction|percent|mixed)"
    r"|\b(?:decimal|fraction) (?:form|equiv)|化[成为]",
    re.IGNORECASE,
)
_ASKS_MEASURE = regex(
    r"\bhow (?:long|far|tall|high|wide|much)\b|\bwhat (?:fraction|share|part) of\b|\b(?:what is|find) (?:the|its) "
    r"(?:\w+ )?(?:length|side|diameter|radius|distance|height|width|area|perimeter|volume|speed|probability|chance)\b",
    re.IGNORECASE,
)
_ASKS_WORK = regex(
    r"\b(?:simpl|reduc|rationali|express|(?:re)?writ|convert|evaluat|decimal|nearest|round)|how much is\b",
    re.IGNORECASE,
)
_RATIONAL = regex(r"-?\d+(?:/\d+)?")
_SCALE_WORD = regex(r"\b(?:dozen|hundred|thousand|[mb]illion|trillion)\b", re.IGNORECASE)
_E_NOTATION = regex(r"(?<=\d)[eE]\+?(-?\d+)\Z")


@lru_cache(maxsize=4_096)
@guarded(lambda _: False, "it is compared only by its value")
def leaves_work_undone(answer: str, problem: str, finished: str) -> bool:
    """Whether an answer equals a finished one, but lacks the asked form or repeats a formula of the problem.

    `2^{10}` for a count of 1024 is finished, since the problem has no such formula. So is a formula that the problem
    lists as a choice.
    """
    if not problem or answer == finished:
        return False
    key, problem = key_of(answer), problem[-_MAX_PROBLEM:]
    is_equal = key == key_of(finished)
    # A tolerance must not accept the question's own formula for its rounded value.
    is_rounded = _DECIMAL.fullmatch(finished) and not _DECIMAL.fullmatch(answer)
    if not is_equal and not (is_rounded and is_within(key, key_of(finished), "10%")):
        return False
    if is_equal and (puzzle := stated_puzzle(problem)) and puzzle.is_solved_by(finished):
        return not puzzle.is_solved_by(answer)
    if is_equal and _keeps_notation(answer, problem, finished):
        return True
    own, wanted = (_result(syntax_tree(_E_NOTATION.sub(r"*10^{\1}", text)), key) for text in (answer, finished))
    if own is None or wanted is None or shape_of(own) == shape_of(wanted):
        return False
    if not is_equal:
        is_copy = any(shape_of(own).contains(shape_of(given)) for given in _formulas(problem).get(key, ()))
        return is_copy and not (_is_number(own) and _asks_measure(problem))
    if _lacks_form(shape_of(own), shape_of(wanted), problem, key):
        return True
    if _may_be_given_measure(own, finished, problem):
        return False
    return any(_is_no_further(own, given, wanted, problem) for given in _formulas(problem).get(key, ()))


@guarded(lambda _: False, "it is compared only by its value")
def is_uncalculated(answer: str, problem: str, expected: str) -> bool:
    """Whether an answer is a calculation or an unsolved equation, although a plain number is expected.

    A fraction is a result, unless it stands for a whole number. So are `3 million`, scientific notation, an irrational
    number for its rounded value, a formula that is offered as a choice, and a puzzle's calculation.
    """
    if _DECIMAL.fullmatch(answer) or not _RATIONAL.fullmatch(key := key_of(answer)) or graded_puzzle(problem, expected):
        return False
    if _lists_choices(problem[-_MAX_PROBLEM:]) and key in _formulas(problem[-_MAX_PROBLEM:]):
        return False
    own, wanted = _result(syntax_tree(answer), key), _result(syntax_tree(expected), key_of(expected))
    if own is None or wanted is None or not _is_number(wanted) or _is_number(own):
        return False
    is_scaled = _SCALE_WORD.search(answer) or scales_in(answer) or _E_NOTATION.search(answer)
    return not (is_scaled or is_scientific(shape_of(own)) or ("/" in key and _is_fraction(own)))


def _is_fraction(node: Node) -> bool:
    match nodes.ungroup(node):
        case nodes.Negative(operand=inner) | nodes.Quantity(value=inner) | nodes.Degree(operand=inner):
            return _is_fraction(inner)
        case nodes.Binary("/", top, bottom) | nodes.Proportion(parts=(top, bottom)):
            return all(_is_number(part) and "/" not in (_key(part) or "/") for part in (top, bottom))
        case nodes.Binary("+", nodes.Number(), nodes.Binary("/", nodes.Number(p), nodes.Number(q))):
            return bool(p < q)
    return False


def _lacks_form(answer: Shape, reference: Shape, problem: str, key: str) -> bool:
    """Whether the answer lacks a form that is asked for, either by name or by a verb with a formula to work on."""
    for form in mentioned_forms(problem):
        wanted = form.fit(reference)
        if form.fit(answer) >= wanted:
            continue
        if form in asked_forms(problem):
            return True
        if any(not form.fit(shape_of(given)) >= wanted for given in _with_value(problem, key)):
            return True
    return False


def _with_value(problem: str, key: str) -> list[Node]:
    """The formulas of a problem that have a value, also as products of neighbors: "Multiply x + 1 by x + 2"."""
    trees = (syntax_tree(text) for text in list(_formula_texts(problem))[-_MAX_FORMULAS:])
    factors = [tree for tree in trees if tree and nodes.variables(tree)]
    products = [nodes.Binary("*", left, right) for left, right in pairwise(factors)]
    return [*_formulas(problem).get(key, ()), *(product for product in products if _key(product) == key)]


def _may_be_given_measure(own: Node, finished: str, problem: str) -> bool:
    r"""Whether a story asks for a measure that equals a given one: a side of `\sqrt{8}`, and the circle's diameter.

    A single root or fraction is then as finished as it would be in any other story.
    """
    if _DECIMAL.fullmatch(finished) or not _asks_measure(problem):
        return False
    match nodes.ungroup(own.value if isinstance(own, nodes.Quantity) else own):
        case nodes.Apply("sqrt", (nodes.Number(),)) | nodes.Binary("/", nodes.Number(), nodes.Number()):
            return True
    return False


def _asks_measure(problem: str) -> bool:
    return _ASKS_MEASURE.search(problem) is not None and _ASKS_WORK.search(problem) is None


def _is_no_further(own: Node, given: Node, wanted: Node, problem: str) -> bool:
    if _is_unsolved(own):
        return not _is_unsolved(wanted) or shape_of(own) == shape_of(given)
    if isinstance(own, nodes.Relation) or isinstance(given, nodes.Relation):
        return False
    answer, formula, reference = shape_of(own), shape_of(given), shape_of(wanted)
    if reference.contains(formula) or (answer == formula and _lists_choices(problem)):
        return False
    if _is_number(given):  # a given 1/2 may happen to be the answer
        return answer.contains(formula) and not answer.is_integer and _CONVERTS.search(problem) is not None
    if answer.contains(formula):
        return True
    # A calculation asks for a number. A single power or quotient will do, unless the question was one already.
    is_number = _is_number(own) or is_scientific(answer) or _only_operator(own) in {"/", "^"} - {_only_operator(given)}
    return _is_number(wanted) and not is_number


def _only_operator(node: Node) -> str | None:
    operators = [part.operator for part in nodes.walk(node) if isinstance(part, nodes.Binary)]
    return operators[0] if len(operators) == 1 else None


def _lists_choices(problem: str) -> bool:
    if _ASKS_WHICH.search(problem) is None:
        return False
    return len(_formulas(problem).keys() - {None}) > 1 or len(FORMULA.findall(problem)) > 1


def _keeps_notation(answer: str, problem: str, finished: str) -> bool:
    """Whether an answer repeats a numeral of the problem that the finished answer has converted."""
    answer, finished = (with_number(clean(text).rpartition("=")[2].strip()) for text in (answer, finished))
    if set(_NOTATION.findall(answer)) == set(_NOTATION.findall(finished)):
        return False
    if "overline" in finished:  # the numbers of an equal fraction may stand in the problem by chance
        return False
    given, converted = set(_NUMERAL.findall(clean(problem))), set(_NUMERAL.findall(finished))
    return any(numeral in given - converted for numeral in _NUMERAL.findall(answer))


def _result(node: Node | None, key: str) -> Node | None:
    """The last side of `x = 5` or `2 + 3 = 5`, or the only item of a set. An equation that is not solved stays."""
    match node:
        case nodes.Sequence(items=(inner,)) | nodes.Braces(content=inner):
            return _result(inner, key)
        case nodes.Relation(operators=("approx",), operands=(exact, _)) if _key(exact) == key:
            return exact
        case nodes.Relation(operands=(first, *middle, last)):
            if _key(last) == key and (middle or nodes.is_name(first) or _key(first) == key):
                return last
            if nodes.is_name(last) and _key(first) == key:
                return first
    return node


def _is_unsolved(node: Node) -> bool:
    if isinstance(node, nodes.Sequence):
        return any(map(_is_unsolved, node.items))
    if not isinstance(node, nodes.Relation):
        return False
    sides = [side for side in node.operands if nodes.variables(side)]
    alone = [side for side in sides if nodes.is_name(side)]
    return bool(sides) and not any(sum(nodes.variables(a) <= nodes.variables(s) for s in sides) == 1 for a in alone)


def _is_number(node: Node) -> bool:
    """Whether it is a number as results are written: a decimal, a fraction in lowest terms, or a mixed number."""
    match nodes.ungroup(node):
        case nodes.Negative(operand=inner) | nodes.Quantity(value=inner) | nodes.Degree(operand=inner):
            return _is_number(inner)
        case nodes.Binary("+" | "-", real, nodes.Binary("*", nodes.Number(value=0), nodes.Symbol("i"))):
            return _is_number(real)
        case nodes.Binary("/", nodes.Number(value=p) | nodes.Negative(nodes.Number(value=p)), nodes.Number(value=q)):
            return bool(p.q == 1 and q > 1 and (p / q).q == q)
        case nodes.Binary("+", nodes.Number(value=whole), nodes.Binary("/", nodes.Number(p), nodes.Number(q)) as part):
            return bool(whole.q == 1 and p < q) and _is_number(part)
    return isinstance(nodes.ungroup(node), nodes.Number)


@lru_cache(maxsize=256)
def _formulas(problem: str) -> dict[str | None, list[Node]]:
    """The formulas of a problem and the sides of its equations, by their keys."""
    by_key: dict[str | None, list[Node]] = {}
    for text in list(dict.fromkeys(_formula_texts(problem)))[-_MAX_FORMULAS:]:
        tree = syntax_tree(text)
        for item in nodes.list_items(tree) if tree else ():
            for formula in (item, *item.operands) if isinstance(item, nodes.Relation) else (item,):
                by_key.setdefault(_key(formula), []).append(formula)
    return by_key


def _formula_texts(problem: str) -> Iterator[str]:
    problem = _LAYOUT.sub("$", problem.replace("\\$", "")).replace("&=", "=")
    in_symbols = _OPERATOR.sub(lambda words: _OPERATORS[words[0]], problem.replace("$", ""))
    delimited = [found[found.lastindex or 0] for found in FORMULA.finditer(problem)]
    in_symbols = _PRODUCT.sub(lambda letters: " ".join(letters[0]), in_symbols)
    texts = (text.strip().rstrip("=? ") for text in (*_PROSE.split(in_symbols), *delimited))
    return (text for text in texts if len(text) > 1)


def _key(node: Node) -> str | None:
    try:
        return node_key(node, Policy())
    except ParseError, Unevaluable, Inaccurate:
        return None
