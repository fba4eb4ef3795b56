"""One running program: its variables, the names it can use, and its remaining budget.

Every limit counts something that is the same on every machine: characters, bits, elements or steps, never time. Sizes
are checked before anything is computed.
"""

import ast
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace

# Source, checked before it is parsed
MAX_CHARACTERS = 8192
MAX_LINES = 400
MAX_LINE_CHARACTERS = 2000  # the parser recurses along a line
MAX_BRACKETS = 60  # open at once
MAX_SIGNS = 60  # in a row: ----1, not not not x

# Syntax tree of one step
MAX_DEPTH = 100

# Values
MAX_BITS = 4096  # of an integer
TOO_LARGE = 1 << MAX_BITS
MAX_ELEMENTS = 10_000  # of one list
MAX_CELLS = 100_000  # in all lists of a program together
MAX_VARIABLES = 256

# Running
MAX_STEPS = 20_000
MAX_CALLS = 16  # nested
MAX_NESTING = 250  # depth of all running functions together; Python's own stack ends near 1,000 frames


class Stopped(Exception):
    """The program is wrong or outside the language."""


class OutOfSteps(Exception):
    """The program used up its MAX_STEPS."""


@dataclass(frozen=True, slots=True)
class Frame:
    """The context of an expression or a statement.

    Attributes:
        local: names that the function assigns, including its parameters; None outside functions.
        hidden: names bound by comprehensions, mapped to variables whose names no program can write.
        in_loop: whether `break` and `continue` are allowed.
        nested: whether the statement is in a block.
    """

    local: frozenset[str] | None = None
    hidden: dict[str, str] = field(default_factory=dict)
    in_loop: bool = False
    nested: bool = False

    def hide(self, name: str) -> "Frame":
        """The scope inside a comprehension that binds this name."""
        return replace(self, hidden={**self.hidden, name: f"{len(self.hidden)}.{check_name(name)}"})

    def inside_block(self, *, in_loop: bool = False) -> "Frame":
        return replace(self, in_loop=in_loop or self.in_loop, nested=True)


def function_scope(definition: ast.FunctionDef, parameters: tuple[str, ...]) -> Frame:
    """The scope of a function body. As in Python, a name assigned anywhere in it is local everywhere in it."""
    assigned = {name for statement in definition.body for name in _assigned(statement)}
    local = assigned.union(parameters)
    if len(local) > MAX_VARIABLES:
        raise Stopped("too many variables in a function")
    return Frame(local=frozenset(local), nested=True)


def _assigned(statement: ast.stmt) -> Iterator[str]:
    """The names that a statement binds, except those of comprehensions, which have their own scope."""
    pending: list[ast.AST] = [statement]
    while pending:
        node = pending.pop()
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            yield node.id
        elif not isinstance(node, ast.comprehension):
            pending.extend(ast.iter_child_nodes(node))


def check_name(name: str) -> str:
    """The name, if programs can use it. Names like `__class__` have a special meaning in Python."""
    if name.startswith("__"):
        raise Stopped("a name starts with two underscores")
    return name


type Scalar = int | float | str | None  # bool is an int
# Lists are flat and never change, so two names for one list behave like two lists
type Value = Scalar | list[Scalar] | tuple[Scalar, ...] | range


class Machine:
    """The variables, functions and budget of one program.

    `variables` are the ones that assignments change: the program's own (`globals`), or those of the running function.
    """

    __slots__ = ("cells", "depth", "functions", "globals", "nesting", "result", "steps", "variables")

    def __init__(self) -> None:
        self.variables: dict[str, Value] = {}
        self.globals = self.variables
        self.functions: dict[str, Function] = {}
        self.steps = MAX_STEPS
        self.cells = MAX_CELLS
        self.depth = 0
        self.nesting = 0
        self.result: Value = None  # of the last return

    def charge(self, steps: int) -> None:
        """Pay for work before doing it."""
        self.steps -= steps
        if self.steps < 0:
            raise OutOfSteps

    def reserve(self, num_elements: int) -> None:
        """Pay for a list before creating it."""
        self.cells -= num_elements
        if num_elements > MAX_ELEMENTS or self.cells < 0:
            raise Stopped("the lists are too long")
        self.charge(num_elements >> 6)

    def call(self, function: "Function", arguments: list[Value]) -> Value:
        """Run a function of the program with its own variables."""
        if len(arguments) != len(function.parameters):
            raise Stopped("wrong number of arguments")
        self.depth += 1
        self.nesting += function.nesting
        if self.depth > MAX_CALLS or self.nesting > MAX_NESTING:
            raise Stopped("calls are nested too deeply")
        self.charge(1)
        caller, self.variables = self.variables, dict(zip(function.parameters, arguments, strict=True))
        self.result = None
        function.body(self)
        result, self.result = self.result, None
        self.variables = caller
        self.depth -= 1
        self.nesting -= function.nesting
        return result


type Expression = Callable[[Machine], Value]
type Signal = str | None  # "break", "continue", "return", or None
type Statement = Callable[[Machine], Signal]


@dataclass(frozen=True, slots=True)
class Function:
    parameters: tuple[str, ...]
    body: Statement
    nesting: int  # depth of its syntax tree, which limits how much of Python's stack it can use
