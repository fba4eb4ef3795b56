"""Interpreters that keep their variables, in the real sandbox."""

import asyncio
import os

import psutil
import pytest

from quorum.programs.interpreter import MAX_OUTPUT, Interpreter, Interpreters
from tests.conditions import needs_bubblewrap
from tests.processes import children

pytestmark = needs_bubblewrap


def outputs(*cells, seed=0, **limits):
    async def run():
        interpreter = Interpreter(shared := Interpreters(**limits), seed)
        try:
            await shared.reserve([interpreter])
            return [await interpreter.run(cell) for cell in cells]
        finally:
            interpreter.close()
            await asyncio.sleep(0)

    return asyncio.run(run())


def test_it_works_like_a_notebook():
    cells = ("x = 6", "print('a')\nx * 7", "_ + 1", "x;", "'ü'", "None", "exit()", "import sys; sys.exit(1)", "x")
    assert outputs(*cells) == ["", "a\n42", "43", "", "'ü'", "", "", "", "6"]


def test_it_has_the_packages():
    cell = "import sympy, numpy, mpmath\nsympy.factorint(91), int(numpy.linalg.det(numpy.eye(2))), mpmath.mpf(2) ** 3"
    assert outputs(cell) == ["({7: 1, 13: 1}, 1, mpf('8.0'))"]


def test_an_error_shows_its_line_and_keeps_the_state():
    failed, syntax, after = outputs("x = 1\ndef f(): return x / 0\nf()", "x +", "x")
    assert "def f(): return x / 0" in failed
    assert failed.endswith("ZeroDivisionError: division by zero")
    assert "notebook.py" not in failed
    assert "SyntaxError" in syntax
    assert after == "1"


def test_long_output_is_cut_in_the_middle():
    (output,) = outputs("for i in range(100_000): print(i, '😀')")
    assert output.startswith("0 😀\n1 😀")
    assert output.endswith("99999 😀")
    assert "characters cut" in output
    assert len(output) < MAX_OUTPUT + 50


def test_the_same_seed_gives_the_same_output():
    cell = "import random\nrandom.random(), set('abcdefgh')"
    assert outputs(cell) == outputs(cell) != outputs(cell, seed=1)


@pytest.mark.slow
@pytest.mark.parametrize("slow", ["while True: pass", "import time; time.sleep(99)", "7 ** 10 ** 8"])
def test_a_slow_call_is_interrupted_and_the_state_survives(slow):
    _, interrupted, after = outputs("x = 5", f"print('begun')\n{slow}", "x", call_s=1.5)
    assert interrupted.startswith("begun")
    assert interrupted.endswith("interrupted after 1.5 seconds. Variables keep their values.")
    assert after == "5"


@pytest.mark.slow
@pytest.mark.parametrize(
    "fatal",
    [
        "import signal\nsignal.signal(signal.SIGINT, signal.SIG_IGN)\nwhile True: pass",
        "import os; os._exit(0)",
        "import ctypes; ctypes.string_at(0)",
        "import os\nwhile True: os.write(4, b'x' * 9999)",
        "import os; os.write(4, b'[' * 9999 + b'\\n')",
    ],
)
def test_an_interpreter_that_breaks_is_restarted(fatal):
    _, broken, after = outputs("x = 5", fatal, "'x' in globals()", call_s=1.5)
    assert broken.endswith("The interpreter was restarted, and all variables are lost.")
    assert after == "False"


def test_code_cannot_reach_the_machine():
    hostile = [
        "import os; os.fork()",
        "import subprocess; subprocess.run(['true'])",
        "import numpy; numpy.loadtxt('/etc/passwd')",
        f"open({__file__!r})",
        "import sympy; open(sympy.__file__, 'a')",
        "import sympy; sympy.sympify('__import__(\"os\").fork()')",
        "open('/mine', 'w')",
        "open('/dev/shm/mine', 'w')",
        "import os; os.memfd_create('mine')",
        "import numpy; numpy.ones(3 << 30, 'b')",
        "for i in range(99): open(f'/tmp/{i}', 'wb').write(bytes(8 << 20))",
        "import torch",
        f"import os; os.kill({os.getpid()}, 0)",
    ]
    *refused, interfaces, calls = outputs(
        *hostile,
        "import socket; [name for _, name in socket.if_nameindex() if name.startswith(('e', 'w'))]",
        "import ctypes; c = ctypes.CDLL(None); c.shmget(0, 4096, 0o600), c.prctl(1, 0)",
    )
    assert [cell for cell, output in zip(hostile, refused, strict=True) if "Error" not in output] == []
    assert (interfaces, calls) == ("[]", "(-1, -1)")


def test_idle_interpreters_are_stopped_and_share_a_limit_on_memory():
    async def run():
        shared = Interpreters(memory_bytes=600 << 20)
        small, large, last = (Interpreter(shared, seed) for seed in range(3))
        await shared.reserve([small, large, last])
        await small.run("x = 1")
        await large.run("x = b'1' * (90 << 20)")
        await last.run("x = b'1' * (60 << 20)")
        await asyncio.sleep(0.2)
        pythons = [child for child in children("cmdline", "status", recursive=True) if "notebook" in str(child)]
        num_stopped = sum(child["status"] == psutil.STATUS_STOPPED for child in pythons)
        found = [await one.run("'x' in globals()") for one in (small, large, last)]
        for one in (small, large, last):
            one.close()
        await asyncio.sleep(0)
        return num_stopped, found

    num_stopped, (small, large, last) = asyncio.run(run())
    assert (num_stopped, small, last) == (2, "True", "True")
    assert large.startswith("False\nMemory ran out.")


def test_their_number_is_limited():
    async def run():
        shared = Interpreters(memory_bytes=1)
        first = [Interpreter(shared, seed) for seed in range(shared.num_seats)]
        await shared.reserve(first)
        waiting = asyncio.create_task(shared.reserve([Interpreter(shared, 0)]))
        await asyncio.sleep(0.01)
        assert not waiting.done()
        first[0].close()
        await waiting

    asyncio.run(run())
