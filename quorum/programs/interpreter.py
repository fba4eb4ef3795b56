"""Python interpreters that keep their variables from call to call, each in a sandbox. Everything here is asyncio.

Between calls an interpreter is stopped by a signal, so its threads take neither time nor further memory.
"""

import asyncio
import contextlib
import json
import os
import signal
import socket
import subprocess
import threading
from collections.abc import Sequence
from pathlib import Path

from quorum.errors import QuorumError
from quorum.programs.fair_semaphore import FairSemaphore
from quorum.programs.inside.limits import MEMORY_BYTES
from quorum.programs.sandbox import start_notebook
from quorum.runs.pool import num_workers

CALL_S = 10.0
GRACE_S, INTERRUPT_EVERY_S = 2.0, 0.1  # code may catch an interrupt, or be in a library that does not look for one
MAX_OUTPUT = 4_000  # characters
IDLE_BYTES = 64 << 20  # of one that has imported SymPy and NumPy
MIN_SEATS, MAX_SEATS = 16, 256
CPU_S = 3600  # only a last resort, since calls are timed from outside

INTERRUPTED = "The call was interrupted after {:g} seconds. Variables keep their values."
RESTARTED = "{} The interpreter was restarted, and all variables are lost."


class Interpreters:
    """The limits that the interpreters of a process share: a quarter of the memory runs, and a quarter waits.

    Attributes:
        num_seats: how many may exist. A sample reserves its own before it starts, so it never waits half-way.
    """

    def __init__(self, memory_bytes: int | None = None, *, call_s: float = CALL_S) -> None:
        self.call_s, self.idle_bytes = call_s, (memory_bytes or _memory_bytes()) // 4
        self.num_seats = min(max(self.idle_bytes // IDLE_BYTES, MIN_SEATS), MAX_SEATS)
        self.running = FairSemaphore(max(1, min(num_workers(), self.idle_bytes // MEMORY_BYTES)))
        self._seats, self._reserving = asyncio.Semaphore(self.num_seats), FairSemaphore(1)
        self.open: set[Interpreter] = set()

    async def reserve(self, interpreters: Sequence["Interpreter"]) -> None:
        """Wait for a seat for each, at most `num_seats`. Close them afterwards, also if this is cancelled."""
        # One at a time, since two callers that each got half of their seats would wait forever.
        async with self._reserving.place(interpreters[0].caller):
            for interpreter in interpreters:
                await self._seats.acquire()
                self.open.add(interpreter)

    def release(self, interpreter: "Interpreter") -> None:
        if interpreter in self.open:
            self.open.remove(interpreter)
            self._seats.release()

    def make_room(self) -> None:
        """Restart the largest idle interpreters until the others fit."""
        idle = sorted(self.open, key=lambda interpreter: interpreter.idle_bytes)
        while sum(interpreter.idle_bytes for interpreter in idle) > self.idle_bytes:
            idle.pop().restart("Memory ran out.")


class Interpreter:
    """The interpreter of one sample. Its process starts with the first call.

    Attributes:
        caller: whom it works for. Callers take turns.
        idle_bytes: its memory between calls; 0 during one.
    """

    def __init__(self, shared: Interpreters, seed: int, *, caller: object = None) -> None:
        self._shared, self._seed, self.caller = shared, seed, caller
        self._process: _Process | None = None
        self._notes: list[str] = []
        self.idle_bytes = 0

    async def run(self, code: str) -> str:
        """What the code prints, then its last expression or its error. Whatever the code does, this returns.

        Raises:
            QuorumError: the sandbox cannot start.
        """
        async with self._shared.running.place(self.caller):
            self.idle_bytes, output = 0, ""
            self._process = process = self._process or _Process()
            await process.connect(self._seed)
            try:
                output = await self._output(process, code)
                process.signal(signal.SIGSTOP)
                self.idle_bytes = process.memory_bytes()
            except TimeoutError:
                self.restart(f"The call took over {self._shared.call_s:g} seconds, and could not be interrupted.")
            except OSError, ValueError, RecursionError:
                self.restart("The code ended or broke the interpreter.")
            self._shared.make_room()
        notes, self._notes = self._notes, []
        return "\n".join(filter(None, [output.rstrip(), *notes]))

    async def _output(self, process: "_Process", code: str) -> str:
        process.signal(signal.SIGCONT)
        process.send(code)
        with contextlib.suppress(TimeoutError):
            return await process.reply(self._shared.call_s)
        for _ in range(round(GRACE_S / INTERRUPT_EVERY_S)):
            process.signal(signal.SIGINT)
            with contextlib.suppress(TimeoutError):
                output = await process.reply(INTERRUPT_EVERY_S)
                self._notes.append(INTERRUPTED.format(self._shared.call_s))
                return output
        raise TimeoutError

    def restart(self, why: str) -> None:
        """End the process. The next output says so."""
        self._end()
        self._notes.append(RESTARTED.format(why))

    def close(self) -> None:
        self._end()
        self._shared.release(self)

    def _end(self) -> None:
        if self._process is not None:
            self._process.kill()
        self._process, self.idle_bytes = None, 0


class _Process:
    """`inside/notebook.py` in its sandbox. Nothing that it sends is trusted."""

    def __init__(self) -> None:
        self._socket, theirs = socket.socketpair()
        self._info, their_info = socket.socketpair()
        with theirs, their_info:
            self._bwrap: subprocess.Popen[bytes] = start_notebook(theirs.fileno(), info=their_info.fileno())
        self._socket.setblocking(False)
        self._info.setblocking(False)
        self._pid: int | None = None
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def connect(self, seed: int) -> None:
        if self._streams is not None:
            return
        info = b""
        while b"}" not in info:
            if not (piece := await asyncio.get_running_loop().sock_recv(self._info, 4096)):
                raise QuorumError("bubblewrap could not start an interpreter. Check the limits on processes and files.")
            info += piece
        self._info.close()
        self._pid = json.loads(info)["child-pid"]
        self._streams = await asyncio.open_unix_connection(sock=self._socket, limit=16 * MAX_OUTPUT)  # JSON's escapes
        self.send({"limits": {"cpu_s": CPU_S, "memory_bytes": MEMORY_BYTES}, "seed": seed, "max_chars": MAX_OUTPUT})

    def send(self, value: object) -> None:
        assert self._streams is not None
        self._streams[1].write(json.dumps(value).encode() + b"\n")

    async def reply(self, timeout_s: float) -> str:
        assert self._streams is not None
        async with asyncio.timeout(timeout_s):
            reply = str(json.loads(await self._streams[0].readline()))
        return reply[: MAX_OUTPUT + 100].encode(errors="replace").decode()  # with the note on what was cut

    def signal(self, number: signal.Signals) -> None:
        if self._pid is not None and self._bwrap.poll() is None:  # else the id may belong to another process by now
            with contextlib.suppress(ProcessLookupError):
                os.kill(self._pid, number)

    def memory_bytes(self) -> int:
        return int(Path(f"/proc/{self._pid}/statm").read_bytes().split()[1]) * os.sysconf("SC_PAGE_SIZE")

    def kill(self) -> None:
        """Kill the interpreter itself, so that bubblewrap collects it and ends. A thread waits for that."""
        self.signal(signal.SIGKILL)
        if self._pid is None:
            self._bwrap.kill()
        (self._socket if self._streams is None else self._streams[1]).close()
        self._info.close()
        threading.Thread(target=self._bwrap.wait, name="interpreter's end", daemon=True).start()


def _memory_bytes() -> int:
    """The memory of the machine, or of its container."""
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    with contextlib.suppress(OSError, ValueError):  # there is no cgroup, or its limit is "max"
        return min(memory, int(Path("/sys/fs/cgroup/memory.max").read_bytes()))
    return memory
