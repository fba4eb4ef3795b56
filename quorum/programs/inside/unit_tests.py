"""Finds the program in a model's text, and runs its unit tests. The program itself runs in another sandbox.

Reads a job as JSON from standard input and writes the result as JSON to standard output. The program cannot reach this
process: calls go through two pipes, and only plain data comes back. Finding it belongs here, too, because Python's
parser can crash on hostile text.
"""

import ast
import builtins
import hashlib
import io
import json
import os
import random
import re
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from textwrap import dedent, indent
from types import CodeType
from typing import Any, BinaryIO

from quorum.programs.inside.limits import limit_process
from quorum.programs.inside.values import canonical, pack, unpack

_MAX_REPLY_BYTES = 32 << 20
_MAX_NAME = 60  # characters of an error's name, which the program chooses
_HOLDS = "holds()"  # no name in a test can be equal to it


def main() -> None:
    job = json.load(sys.stdin)
    result, sys.stdout = sys.stdout, io.StringIO()  # tests may print
    limit_process(**job["limits"])
    program = ProgramUnderTest(os.fdopen(job["requests"], "wb"), os.fdopen(job["replies"], "rb"))
    program.send(job["limits"])
    source = find_program(job["text"], entry_point=job["entry_point"], starter=job["starter"])
    failure: str | None = NO_PROGRAM
    if source:
        failure = (_test_code if isinstance(job["tests"], str) else _test_script)(program, source, job)
    json.dump({"failure": failure, "behavior": program.behavior()}, result)
    result.flush()
    os._exit(0)  # objects of the tests may still refer to the program


class ProgramError(Exception):
    """The program raised an exception, or ended."""


class ProgramUnderTest:
    """The pipes to the program, and what it has returned so far."""

    def __init__(self, requests: BinaryIO, replies: BinaryIO) -> None:
        self._requests, self._replies = requests, replies
        self._returned: list[str] = []
        self._has_value = False
        self._errors: list[str] = []
        self._load_error: str | None = None

    def send(self, message: object) -> None:
        self._requests.write(json.dumps(message).encode() + b"\n")
        self._requests.flush()

    def ask(self, *request: object) -> Any:
        """Ask the program for something. Raises ProgramError if it fails."""
        try:
            self.send(request)
            line = self._replies.readline(_MAX_REPLY_BYTES)
            succeeded, reply = json.loads(line)
        except OSError, ValueError, TypeError, RecursionError:
            succeeded, reply = False, ENDED
        if succeeded is not True:
            self._errors.append(str(reply)[:_MAX_NAME])
            raise ProgramError(self._errors[-1])
        return reply

    def load(self, source: str) -> None:
        """Run the source as a module."""
        error = self.ask("load", source)
        self._load_error = None if error is None else str(error)[:_MAX_NAME]

    def call(self, name: str, arguments: tuple[Any, ...], keywords: dict[str, Any]) -> Any:
        """Call one of the program's functions, and note what it returns."""
        try:
            packed = self.ask("call", name, pack(arguments, _name), pack(keywords, _name))
            value = self.value(packed)
            self._note(canonical(packed))
        except Exception as error:
            self._returned.append("error")
            raise ProgramError(str(error)) from error
        return value

    def value(self, packed: Any) -> Any:
        """The value of a reply."""
        return unpack(packed, lambda name: Remote(self, name))

    def run(self, source: str, text: str) -> str | None:
        """The output of the program as a script; None if it fails."""
        try:
            output = str(self.ask("run", source, text))
        except ProgramError:
            self._returned.append("error")
            return None
        self._note(" ".join(output.split()))
        return output

    def failure(self) -> str:
        """Why the program failed its tests: its first error, if there was one."""
        if self._errors[:1] == ["Undefined"] and self._load_error is not None:
            return self._load_error
        return self._errors[0] if self._errors else WRONG

    def behavior(self) -> str | None:
        """A hash of everything that the program returned; None if it never returned anything."""
        text = "\n".join(self._returned).encode("utf-8", "surrogatepass")
        return hashlib.sha256(text).hexdigest()[:16] if self._has_value else None

    def _note(self, returned: str) -> None:
        self._returned.append(returned)
        self._has_value = True


class Remote:
    """A function, a class or an object of the program, as its tests see it."""

    def __init__(self, program: ProgramUnderTest, name: str) -> None:
        self.__dict__.update(_program=program, _name=name)

    def __call__(self, *arguments: Any, **keywords: Any) -> Any:
        return self._program.call(self._name, arguments, keywords)

    def __getattr__(self, attribute: str) -> Any:
        return self._program.value(self._program.ask("get", self._name, attribute))

    def __setattr__(self, attribute: str, value: Any) -> None:
        self._program.ask("set", self._name, attribute, pack(value, _name))


def same_output(output: str | None, expected: str) -> bool:
    """Whether two outputs have the same words. Decimal numbers may differ by rounding errors."""
    if output is None:
        return False
    words, wanted = output.split(), expected.split()
    return len(words) == len(wanted) and all(map(_same_word, words, wanted, strict=True))


def _same_word(word: str, expected: str) -> bool:
    if word == expected or "." not in word + expected:
        return word == expected
    try:
        return abs(float(word) - float(expected)) <= 1e-6 * max(1.0, abs(float(expected)))
    except ValueError:
        return False


def _name(value: Any) -> str:
    if not isinstance(value, Remote):
        raise ProgramError(f"a test cannot send a value of type {type(value).__name__} to the program")
    return str(value.__dict__["_name"])


def _test_script(program: ProgramUnderTest, source: str, job: Mapping[str, Any]) -> str | None:
    """Run the source as a script on every input, even after an output was wrong. Returns why it fails, if it does."""
    script, tests = f"{job['starter']}\n{source}", job["tests"]
    outputs = [program.run(script, test.get("input", "")) for test in tests]
    passed = all(same_output(output, test.get("output", "")) for output, test in zip(outputs, tests, strict=True))
    return None if passed else program.failure()


def _test_code(program: ProgramUnderTest, source: str, job: Mapping[str, Any]) -> str | None:
    """Run tests that are Python code. Returns why the program fails, if it does.

    Every `assert` runs, even after one has failed, to learn what the program returns.
    """
    failed: list[object] = []

    def holds(condition: Callable[[], object]) -> None:
        try:
            if not condition():
                failed.append(condition)
        except Exception as error:
            failed.append(error)

    try:
        tests, names = _prepared(program, job)
    except Exception as error:
        return f"{BROKEN}: {error}"
    try:
        program.load(with_body(job["starter"]))
        program.load(source)
        exec(tests, {**names, _HOLDS: holds})
    except ImportError as error:
        return f"{BROKEN}: {error}"
    except Exception as error:
        failed.append(error)
    return program.failure() if failed else None


def _prepared(program: ProgramUnderTest, job: Mapping[str, Any]) -> tuple[CodeType, dict[str, Any]]:
    """The compiled tests and their names: the program's functions, standard modules, and helpers from the starter."""
    tree = ast.parse(job["tests"])
    used = {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)}
    names: dict[str, Any] = {"__name__": "tests"}
    for name in used - set(dir(builtins)):
        names[name] = __import__(name) if name in sys.stdlib_module_names else Remote(program, name)
    exec(with_body(job["starter"]), names)  # tests use the original helpers, not those of the program
    if job["entry_point"] is not None:
        names[job["entry_point"]] = Remote(program, job["entry_point"])
    random.seed(0)  # some tests draw their inputs
    return compile(ast.fix_missing_locations(_EachAssert().visit(tree)), "tests", "exec"), names


class _EachAssert(ast.NodeTransformer):
    """Replaces `assert condition` by `holds(lambda: condition)`."""

    def visit_Assert(self, node: ast.Assert) -> ast.Expr:
        no_arguments = ast.arguments(posonlyargs=[], args=[], kwonlyargs=[], kw_defaults=[], defaults=[])
        condition = ast.Lambda(args=no_arguments, body=node.test)
        return ast.Expr(ast.Call(func=ast.Name(_HOLDS, ast.Load()), args=[condition], keywords=[]))


# A block ends at the next fence. If that names a language, it opens a block: some models write ```markdown and then
# ```python.
_FENCE = re.compile(
    r"^[ \t]*```[ \t]*([\w+-]*)[^\n]*\n(.*?)(?:^[ \t]*```[ \t]*$|(?=^[ \t]*```)|\Z)", re.DOTALL | re.MULTILINE
)
_LANGUAGES = ("", "py", "python", "python3")
_INDENT = " " * 4


def find_program(text: str, *, entry_point: str | None = None, starter: str = "") -> str:
    """The Python program in a text; "" if there is none.

    Text around the program is left out, with or without Markdown fences. Of several pieces of code, the last one that
    defines the entry point counts, because it corrects the earlier ones. Without an entry point, it is the longest.

    Args:
        text: what the model wrote.
        entry_point: the function to find.
        starter: the start of the function, such as its signature and docstring. If no piece of code defines the entry
            point, the text continues the starter.
    """
    if not text.strip():
        return ""
    blocks = [dedent(code) for language, code in _FENCE.findall(text) if language.lower() in _LANGUAGES]
    pieces = [piece for block in blocks or [text] for piece in _pieces(block.split("\n"))]
    if entry_point is None:
        return max(pieces, key=len, default="")
    complete = [piece for piece in pieces if defines(piece, entry_point)]
    if complete:
        return complete[-1]
    return _completed(starter, blocks or [text]) if starter else max(pieces, key=len, default="")


def defines(source: str, name: str) -> bool:
    """Whether valid source defines a function at the top level, or as a method of a top-level class."""
    found = ast.parse(source).body
    found += [child for node in found if isinstance(node, ast.ClassDef) for child in node.body]
    return any(
        (isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef) and node.name == name)
        or (isinstance(node, ast.Assign) and name in [getattr(target, "id", None) for target in node.targets])
        for node in found
    )


def with_body(starter: str) -> str:
    """The starter as a complete program, whose last function may do nothing."""
    if not starter.strip() or _num_valid_lines(lines := starter.rstrip().split("\n")) == len(lines):
        return starter
    last = lines[-1]
    return "\n".join([*lines, last[: len(last) - len(last.lstrip())] + _INDENT + "pass"])


def _completed(starter: str, texts: Sequence[str]) -> str:
    """The starter with the longest valid body from the texts."""
    start = starter.rstrip().split("\n")
    found = start
    for text in texts:
        body = text.strip("\n")
        for written in (body, _INDENT + body, indent(body, _INDENT)):  # chat models may drop the first indentation
            lines = [*start, *written.split("\n")]
            found = max(found, lines[: _num_valid_lines(lines)], key=len)
    return "\n".join(found) if any(line.strip() for line in found[len(start) :]) else ""


def _pieces(lines: Sequence[str]) -> Iterator[str]:
    """The stretches of lines that are valid Python, from the first line on."""
    while lines:
        if lines[0].strip().lower() in _LANGUAGES[1:]:  # the fence's language on a line of its own
            lines = lines[1:]
            continue
        length = _num_valid_lines(lines)
        piece = "\n".join(lines[:length])
        if piece.strip():
            yield piece
        lines = lines[max(length, 1) :]


def _num_valid_lines(lines: Sequence[str]) -> int:
    """The number of lines before the first syntax error. A statement that the error is in does not count."""
    length = len(lines)
    while length:
        try:
            compile("\n".join(lines[:length]), "program", "exec", dont_inherit=True)
        except SyntaxError as error:
            length = min(length, error.lineno or length) - 1
        except ValueError:  # null characters
            return 0
        else:
            break
    return length


NO_PROGRAM, WRONG, ENDED, BROKEN = "no program", "wrong result", "ended early", "broken tests"  # reasons to fail
