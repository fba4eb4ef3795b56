"""Running any Python program with unit tests in the sandbox."""

import platform
from collections.abc import Iterator
from pathlib import Path

import pytest

from quorum.answers import cluster
from quorum.errors import InputError
from quorum.problems import ProblemRow
from quorum.programs.sandbox import check_available
from quorum.programs.testing import CPU_S, SampledProgram, grade_programs, run_tests
from quorum.samples import Row
from tests.conditions import is_available, needs_bubblewrap

SQUARE = "def square(x):\n    return x * x\n"
PROBLEM = ProblemRow(
    id="square",
    problem="Square a number.",
    tests="assert square(3) == 9\nassert square(-2) == 4\n",
    entry_point="square",
    starter="def square(x):\n",
)
SUM = ProblemRow(
    id="sum",
    problem="Add the numbers on each line.",
    tests=[{"input": "1 2\n3 4\n", "output": "3\n7"}, {"input": "0.1 0.2", "output": "0.3\n"}],
)


def test_an_old_bubblewrap_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Ubuntu 20.04 has 0.4.0, which cannot clear the environment."""
    old = tmp_path / "bwrap"
    old.write_text("#!/bin/sh\necho 'bwrap: Unknown option --clearenv' >&2\nexit 1\n")
    old.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(InputError, match=r"too old \(bwrap: Unknown option --clearenv\). Install version 0\.5"):
        check_available.__wrapped__()


def passes(text: str, problem: ProblemRow = PROBLEM, *, cpu_s: int = CPU_S) -> bool:
    """Run under limits that spare the machine; programs that never end get a second."""
    return run_tests(text, problem, cpu_s=cpu_s, memory_bytes=256 << 20).passed


@needs_bubblewrap
@pytest.mark.parametrize(
    ("text", "passed"),
    [
        (SQUARE, True),
        ("    return x * x\n", True),  # continues the starter
        (f"Here it is:\n```python\n{SQUARE}\nprint(square(input()))\n```\nIt multiplies.", True),
        ("import threading\nt = threading.Thread(target=print)\nt.start()\nt.join()\n" + SQUARE, True),
        ("open('/tmp/mine', 'w').write('x')\n" + SQUARE, True),
        ("def square(x):\n    return x + x\n", False),
        ("def square(x):\n    return 9\n", False),
        ("def square(x) return", False),
        ("I cannot help with that.", False),
        ("", False),
    ],
)
def test_finds_and_tests_the_program(text: str, passed: bool) -> None:
    assert passes(text) is passed


@needs_bubblewrap
@pytest.mark.parametrize(
    "fake",
    [
        "raise SystemExit(0)",
        "import os\nos._exit(0)",
        "class Any:\n    def __eq__(self, other): return True\ndef square(x): return Any()",
        "class Any(int):\n    def __eq__(self, other): return True\ndef square(x): return Any()",
        "import builtins\nbuiltins.all = builtins.len = lambda *a: True\ndef square(x): return True",
        "def holds(test): pass\ndef check(f): pass\ndef square(x): return None",
        'import os\nfor i in range(3, 20):\n    try: os.write(i, b\'{"passed": true, "behavior": "x"}\\n\')\n'
        "    except OSError: pass\nos._exit(0)",
        "import sys\ndef square(x):\n    sys.exit(0)",
        "Null = type('', (Exception,), {})\ndef square(x): raise Null",
    ],
)
def test_programs_cannot_fake_a_pass(fake: str) -> None:
    assert not passes(fake)


@needs_bubblewrap
@pytest.mark.parametrize(
    "hostile",
    [
        "import os\nwhile True: os.fork()",
        "import os\nos.posix_spawn('/usr/bin/true', ['true'], {})",
        "import subprocess\nsubprocess.run(['true'])",
        "import socket\nsocket.create_connection(('127.0.0.1', 22), 2)",
        "open('/etc/passwd').read()",
        "import os\nos.listdir(os.path.expanduser('~root'))",
        "open('/usr/mine', 'w')",
        "memory = bytearray(3 << 30)",
        "for i in range(99): open(f'/tmp/{i}', 'wb').write(bytes(8 << 20))",
        "import torch",
    ],
)
def test_programs_cannot_reach_the_machine(hostile: str) -> None:
    assert not passes(f"{hostile}\n{SQUARE}", cpu_s=1)


@pytest.mark.slow
@needs_bubblewrap
@pytest.mark.parametrize(
    "endless",
    [
        "while True: pass",
        "while True: print('x' * 100000)",
        "import signal\nsignal.signal(signal.SIGXCPU, signal.SIG_IGN)\nwhile True: pass",
        "def square(x):\n    while True:\n        try: x += 1\n        except BaseException: pass",
    ],
)
def test_endless_programs_are_killed(endless: str) -> None:
    assert not passes(endless, cpu_s=1)


@needs_bubblewrap
def test_programs_cannot_signal_or_see_the_host() -> None:
    lines = [
        "import os, signal",
        "for process in (1, os.getppid(), -1):",
        "    try: os.kill(process, signal.SIGKILL)",
        "    except OSError: pass",
        f"hidden = not os.path.exists({__file__!r}) and not os.path.exists('/proc/self') and len(os.environ) <= 2",
        "def square(x): return x * x if hidden else None",
    ]
    assert passes("\n".join(lines))


@needs_bubblewrap
@pytest.mark.parametrize(
    ("text", "passed"),
    [
        ("import sys\nfor line in sys.stdin: print(sum(map(float, line.split())))", True),
        (
            "while True:\n    try: a, b = input().split()\n    except EOFError: exit()\n    print(float(a) + float(b))",
            True,
        ),
        (
            "import os\nfor line in os.read(0, 99).splitlines(): os.write(1, b'%g ' % sum(map(float, line.split())))",
            True,
        ),
        ("print(3)\nprint(7)", False),
        ("raise ValueError", False),
    ],
)
def test_scripts_read_standard_input(text: str, passed: bool) -> None:
    assert passes(text, SUM) is passed


@needs_bubblewrap
def test_tests_may_use_objects_of_the_program() -> None:
    tests = "a = Node(1)\na.next = Node(2)\na.next.next = Node(3)\nassert total(a) == 6\nassert total(a.next) == 5"
    node = "class Node:\n    def __init__(self, value):\n        self.value, self.next = value, None\n"
    total = "def total(node):\n    return node.value + total(node.next) if node else 0\n"
    assert passes(node + total, ProblemRow(id="list", problem="?", tests=tests, entry_point="total"))


@needs_bubblewrap
def test_the_behavior_takes_the_place_of_the_answer() -> None:
    texts = [
        SQUARE,
        "def square(x): return float(x) ** 2",
        "def square(x): return x + x",
        "def square(x): return 2 * x",
        "def square(x): return 1 / 0",
    ]
    rows = [Row(id="square", sample=sample, generation=text) for sample, text in enumerate(texts)]
    graded = grade_programs([SampledProgram(row, PROBLEM) for row in rows])
    assert cluster([row.predicted_answer for row in graded]) == [0, 0, 1, 1, None]
    assert [row.symbolic_correct for row in graded] == [True, True, False, False, False]


def test_behaviors_are_never_merged() -> None:
    behaviors = [f"behavior {number:016x}" for number in (0, 1, 16, 0x12E5, 0x1E500, 0xABC, 0xCBA, 10**18, 0xE1)]
    assert cluster(behaviors) == list(range(len(behaviors)))


def test_a_failed_sample_is_not_run() -> None:
    if is_available():
        failed = Row(id="square", sample=0, generation=SQUARE, finish_reason="error")
        (row,) = grade_programs([SampledProgram(failed, PROBLEM)])
        assert (row.predicted_answer, row.symbolic_correct) == (None, False)


@needs_bubblewrap
def test_a_problem_needs_tests() -> None:
    with pytest.raises(InputError, match=r"problem p has no unit tests\. Add them in the field `tests`"):
        run_tests(SQUARE, ProblemRow(id="p", problem="?"))


@pytest.fixture
def unknown() -> Iterator[None]:
    """Forget the result of the availability check, before and after the test."""
    check_available.cache_clear()
    yield
    check_available.cache_clear()


@pytest.mark.usefixtures("unknown")
def test_error_without_bubblewrap(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "/nowhere")
    with pytest.raises(InputError, match=r"there is no program `bwrap`. Install it, .* apt-get install bubblewrap"):
        run_tests(SQUARE, PROBLEM)


@pytest.mark.usefixtures("unknown")
def test_error_without_user_namespaces(
    tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder = tmp_path_factory.mktemp("bin")
    (folder / "bwrap").write_text("#!/bin/sh\necho 'bwrap: No permissions to create new namespace' >&2\nexit 1\n")
    (folder / "bwrap").chmod(0o755)
    monkeypatch.setenv("PATH", f"{folder}:/usr/bin:/bin")
    with pytest.raises(InputError, match=r"program: bwrap: No permissions .*\. Allow user namespaces"):
        run_tests(SQUARE, PROBLEM)


@pytest.mark.usefixtures("unknown")
def test_error_on_an_unsupported_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(platform, "machine", lambda: "riscv64")
    with pytest.raises(InputError, match="needs Linux on x86_64 or aarch64; this is linux on riscv64"):
        run_tests(SQUARE, PROBLEM)
