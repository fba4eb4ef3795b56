"""Runs cells of Python in one namespace, and shows what each prints and its last expression, as a notebook does.

Reads its settings, then one cell per line, as JSON from standard input. Answers each cell with a line of JSON. SIGINT
interrupts the running cell.
"""

import ast
import io
import json
import linecache
import os
import random
import re
import signal
import sys
import textwrap
import traceback
from types import FrameType, ModuleType, SimpleNamespace

from quorum.programs.inside.limits import limit_process

MAX_FRAMES = 3  # of a traceback
NO_PROCESSES = "PermissionError: this sandbox cannot start processes. Use a plain loop.\n"
_FENCED = re.compile(r"\s*```\w*[ ]*\n(.*)```\s*", re.DOTALL)
_CELL = "<cell "


class Output(io.TextIOBase):
    """Keeps the start and the end of what a cell prints."""

    def __init__(self, max_chars: int) -> None:
        self._half, self._start, self._end, self._num_chars = max_chars // 2, "", "", 0
        self.buffer = SimpleNamespace(
            write=lambda data: self.write(bytes(data).decode(errors="replace")), flush=self.flush
        )

    def write(self, text: str) -> int:
        room = self._half - len(self._start)
        self._start += text[:room]
        self._end = (self._end + text[room:])[-self._half :]
        self._num_chars += len(text)
        return len(text)

    def __str__(self) -> str:
        num_cut = self._num_chars - len(self._start) - len(self._end)
        return self._start + (f"\n[{num_cut:,} characters cut]\n" if num_cut else "") + self._end


class Notebook:
    """The variables that cells share."""

    def __init__(self, max_chars: int) -> None:
        self._module = sys.modules["__main__"] = ModuleType("__main__")
        vars(self._module).update(exit=sys.exit, quit=sys.exit, display=_display)
        self._max_chars, self._num_cells = max_chars, 0
        signal.signal(signal.SIGINT, _interrupt)

    def run(self, code: str) -> str:
        self._num_cells += 1
        code = fenced[1] if (fenced := _FENCED.fullmatch(code)) else code
        code = textwrap.dedent(code) if code[:1].isspace() else code
        output = sys.stdout = sys.stderr = Output(self._max_chars)
        try:
            _execute(code, f"{_CELL}{self._num_cells}>", vars(self._module))
        except SystemExit:
            pass
        except BaseException as error:
            output.write(_traceback(error))
        return str(output)


def _display(*values: object) -> None:
    print(*map(repr, values), sep="\n")


def _execute(code: str, name: str, names: dict[str, object]) -> None:
    linecache.cache[name] = (len(code), None, io.StringIO(code).readlines(), name)  # for tracebacks
    tree = ast.parse(code, name)
    last = tree.body[-1] if tree.body else None
    if not isinstance(last, ast.Expr) or code.rstrip().endswith(";"):
        exec(compile(tree, name, "exec"), names)
        return
    exec(compile(ast.Module(tree.body[:-1], []), name, "exec"), names)
    if (value := eval(compile(ast.Expression(last.value), name, "eval"), names)) is not None:
        names["_"] = value
        print(repr(value))


def _interrupt(number: int, frame: FrameType | None) -> None:
    """A signal that comes just after its cell has ended does nothing."""
    if frame is not None and any(outer.f_code is _execute.__code__ for outer, _ in traceback.walk_stack(frame)):
        raise KeyboardInterrupt


def _traceback(error: BaseException) -> str:
    """The error with the last lines of cells that led to it. Those inside a library would only cost tokens."""
    stack = traceback.extract_tb(error.__traceback__)
    frames = [frame for frame in stack if frame.filename.startswith(_CELL)]
    is_refused = isinstance(error, OSError) and any(re.search("multiprocessing|subprocess", f.filename) for f in stack)
    said = [NO_PROCESSES] if is_refused else traceback.format_exception_only(error)
    return "".join([*traceback.format_list(frames[-MAX_FRAMES:]), *said])


def main() -> None:
    cells, replies = os.fdopen(os.dup(0), "rb"), os.fdopen(os.dup(1), "wb")
    for descriptor in (0, 1):
        os.dup2(os.open(os.devnull, os.O_RDWR), descriptor)
    settings = json.loads(cells.readline())
    limit_process(**settings["limits"])
    random.seed(settings["seed"])
    notebook = Notebook(settings["max_chars"])
    for line in cells:
        replies.write(json.dumps(notebook.run(json.loads(line))).encode() + b"\n")
        replies.flush()
