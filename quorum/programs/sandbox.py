"""Processes that run any Python code under bubblewrap.

A process sees the standard library and an empty folder that it can write to; an interpreter also sees PACKAGES. It has
no network, sees no other files or processes, and cannot start processes. Limits on time and memory are set inside; see
`inside/limits.py`.
"""

import importlib.util
import json
import os
import platform
import shutil
import struct
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from functools import cache
from pathlib import Path

from quorum.errors import InputError
from quorum.installation import install_command
from quorum.programs.inside.limits import FILE_BYTES, MEMORY_BYTES
from quorum.programs.sandbox_advice import advice

PACKAGES = ("sympy", "numpy", "mpmath")
_PROBE_S = 60.0
_PACKAGE = "quorum/programs/inside"  # its modules have the same names in the sandbox
_MODULES = "/quorum"
# Sets of texts keep their order from run to run, and NumPy starts no thread for each core.
_NOTEBOOK_VARIABLES = {"PYTHONHASHSEED": "0", "OPENBLAS_NUM_THREADS": "1", "PYTHONUTF8": "1"}
# Machine -> (audit architecture, clone, clone3, other calls). These start a process (fork, vfork), hold memory outside
# of its limit (shmget, semget, msgget, memfd_create), or let it outlive its parent (prctl).
_CALLS = {
    "x86_64": (0xC000003E, 56, 435, (57, 58, 29, 64, 68, 319, 157)),
    "aarch64": (0xC00000B7, 220, 435, (194, 190, 186, 279, 167)),
}
_CLONE_THREAD = 0x00010000
_ALLOW, _EPERM, _ENOSYS = 0x7FFF0000, 0x00050001, 0x00050026


def start(module: str, *, stdin: int, stdout: int, keep: Sequence[int] = ()) -> subprocess.Popen[bytes]:
    """Start the `main` of a module of `quorum.programs.inside` in a new sandbox.

    Args:
        stdin, stdout: file descriptors, or subprocess.PIPE.
        keep: other file descriptors that the process may use, under the same numbers.
    """
    return _start(_main_of(module), stdin=stdin, stdout=stdout, stderr=subprocess.DEVNULL, keep=keep)


def start_notebook(connection: int, *, info: int) -> subprocess.Popen[bytes]:
    """Start `inside/notebook.py` in a new sandbox that has PACKAGES.

    Args:
        connection: the file descriptor of its input and output.
        info: bubblewrap writes JSON to this file descriptor, in which `child-pid` is the id of Python's process.
    """
    streams = {"stdin": connection, "stdout": connection, "stderr": subprocess.DEVNULL}
    return _start(_main_of("notebook"), **streams, keep=[info], options=[*_notebook_options(), "--info-fd", str(info)])


def _notebook_options() -> list[str]:
    options = ["--as-pid-1"]
    for name, value in _NOTEBOOK_VARIABLES.items():
        options += ["--setenv", name, value]
    for folder in package_folders():
        options += ["--ro-bind", str(folder), f"{_MODULES}/{folder.name}"]
    return options


def check_interpreter() -> None:
    """Run a call that uses PACKAGES. Raises InputError, with the cause and the fix, if that fails."""
    check_available()
    _check_packages()


@cache
def _check_packages() -> None:
    imports = f"import {', '.join(PACKAGES)}"
    sources = [folder / "__init__.py" for folder in package_folders() if folder.name in PACKAGES]
    if not all(os.path.exists(importlib.util.cache_from_source(str(source))) for source in sources):
        # uv installs no bytecode, and the sandbox cannot write any, so each sample would compile SymPy again.
        subprocess.run(
            [sys.executable, "-P", "-c", f"import sys; sys.dont_write_bytecode = False; {imports}"], capture_output=True
        )
    settings = {"limits": {"cpu_s": int(_PROBE_S), "memory_bytes": MEMORY_BYTES}, "seed": 0, "max_chars": 1000}
    cell = f"{imports}\nint(numpy.dot([6.0], [7.0]))"
    reply = _probe(_main_of("notebook"), f"{json.dumps(settings)}\n{json.dumps(cell)}\n", _notebook_options())
    if (output := json.loads(reply or '""').strip()) != "42":
        raise InputError(advice(output))


@cache
def package_folders() -> list[Path]:
    """The folders of PACKAGES, and of the libraries that their wheels bring.

    Raises:
        InputError: a package is not installed.
    """
    folders: list[Path] = []
    for name in PACKAGES:
        spec = importlib.util.find_spec(name)
        if spec is None or spec.origin is None:
            raise InputError(f"--run-code needs the package {name}. Install it: {install_command('api')}")
        folder = Path(spec.origin).parent
        folders += filter(Path.is_dir, [folder, folder.with_name(f"{name}.libs")])
    return folders


def _main_of(module: str) -> str:
    name = f"{_PACKAGE.replace('/', '.')}.{module}"
    set_up = f"import os, sys; del os.environ['LD_LIBRARY_PATH']; sys.path.append({_MODULES!r})"
    return f"{set_up}; from {name} import main; main()"


@cache
def check_available() -> None:
    """Check that the sandbox works on this machine.

    Raises:
        InputError: it does not; the message says why.
    """
    if platform.machine() not in _CALLS or sys.platform != "linux":
        raise InputError(
            f"running a model's code needs Linux on x86_64 or aarch64; this is {sys.platform} on "
            f"{platform.machine()}. Run it in a Linux virtual machine."
        )
    if shutil.which("bwrap") is None:
        raise InputError(
            "running a model's code needs bubblewrap, but there is no program `bwrap`. Install it, for example "
            "with apt-get install bubblewrap."
        )
    _probe("pass")


def _probe(code: str, given: str = "", options: Sequence[str] = ()) -> bytes:
    """What some code prints in the sandbox. Raises InputError if it fails."""
    with _start(code, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, options=options) as probe:
        try:
            output, error = probe.communicate(given.encode(), timeout=_PROBE_S)
        except subprocess.TimeoutExpired:
            probe.kill()
            output, error = b"", b"timed out"
    if probe.returncode:
        raise InputError(advice(error.decode(errors="replace").strip() or f"exit status {probe.returncode}"))
    return output


def _start(
    code: str, *, stdin: int, stdout: int, stderr: int, keep: Sequence[int] = (), options: Sequence[str] = ()
) -> subprocess.Popen[bytes]:
    """Start Python in a new sandbox, with further options of bubblewrap."""
    with tempfile.TemporaryFile() as seccomp:
        seccomp.write(_no_processes())
        seccomp.seek(0)
        return subprocess.Popen(
            [*_sandbox(seccomp.fileno(), options), "-P", "-S", "-B", "-c", code],
            stdin=stdin,
            stdout=stdout,
            stderr=stderr,
            pass_fds=(seccomp.fileno(), *keep),
            env={},
            cwd="/",
            start_new_session=True,
        )


def _sandbox(seccomp: int, options: Sequence[str]) -> list[str]:
    """The command that starts Python in a sandbox, without Python's arguments."""
    python = Path(sys._base_executable).resolve()  # type: ignore[attr-defined]  # not the link in the virtual environment
    roots = [Path("/usr"), Path("/lib"), Path("/lib64"), Path("/lib32"), Path("/bin"), Path(sys.base_prefix).resolve()]
    binds = ["--ro-bind", str(Path(__file__).with_name("inside")), f"{_MODULES}/{_PACKAGE}"]
    for root in dict.fromkeys(roots):
        if root.is_symlink():
            binds += ["--symlink", os.readlink(root), str(root)]
        elif root.exists() and (root == roots[0] or not root.is_relative_to(roots[0])):
            binds += ["--ro-bind", str(root), str(root)]
    bwrap = shutil.which("bwrap") or "bwrap"
    apart = ["--unshare-all", "--die-with-parent", "--new-session", "--cap-drop", "ALL", "--clearenv"]
    # Python's Docker image finds libpython, and conda's NumPy its BLAS, by relative paths that break in the sandbox.
    apart += ["--setenv", "LD_LIBRARY_PATH", str(roots[-1] / "lib")]
    scratch = ["--size", str(2 * FILE_BYTES), "--tmpfs"] if _limits_size(bwrap) else ["--dir"]
    places = ["--dev", "/dev", *scratch, "/tmp", "--chdir", "/tmp"]
    read_only = ["--remount-ro", "/dev", "--remount-ro", "/"]  # both are in memory, without a limit
    return [bwrap, *apart, "--seccomp", str(seccomp), *places, *binds, *options, *read_only, str(python)]


@cache
def _limits_size(bwrap: str) -> bool:
    """Before version 0.7, as on Ubuntu 22.04, bubblewrap cannot limit a folder's size. The folder is then read-only."""
    return b"--size" in subprocess.run([bwrap, "--help"], capture_output=True).stdout


def _no_processes() -> bytes:
    """A seccomp filter that allows new threads but no new processes.

    It also refuses the system calls of other architectures, including x86_64 with 32-bit pointers.
    """
    architecture, clone, clone3, others = _CALLS[platform.machine()]
    load, jump_if, jump_from, jump_set, give = 0x20, 0x15, 0x35, 0x45, 0x06
    program = [
        (load, 0, 0, 4),  # the architecture
        (jump_if, 1, 0, architecture),
        (give, 0, 0, _EPERM),
        (load, 0, 0, 0),  # the number of the call
        (jump_from, 0, 1, 0x40000000),
        (give, 0, 0, _EPERM),
        (jump_if, 0, 1, clone3),
        (give, 0, 0, _ENOSYS),  # so that the C library uses clone, whose flags the filter can check
    ]
    for call in others:
        program += [(jump_if, 0, 1, call), (give, 0, 0, _EPERM)]
    program += [
        (jump_if, 0, 3, clone),
        (load, 0, 0, 16),  # the low half of the first argument
        (jump_set, 1, 0, _CLONE_THREAD),
        (give, 0, 0, _EPERM),
        (give, 0, 0, _ALLOW),
    ]
    return b"".join(struct.pack("=HBBI", *instruction) for instruction in program)
