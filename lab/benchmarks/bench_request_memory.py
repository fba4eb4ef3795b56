"""The memory that large requests take, as a multiple of their size. Each process may use 2 GB of address space.

python -m lab.benchmarks.bench_request_memory
"""

import json
from collections.abc import Callable
from pathlib import Path

import httpx2 as httpx
import psutil

from quorum.reranking.display.tables import Table
from tests.scripted_server import scripted_server

CAP_BYTES = 2_000_000 * 1024


def texts(text: str) -> bytes:
    """78 MB of solutions."""
    size = len(json.dumps(text, ensure_ascii=False).encode())
    candidates = [{"text": f"{text} #### {number}"} for number in range(78_000_000 // size)]
    return json.dumps({"question": "2 + 3?", "candidates": candidates}, ensure_ascii=False).encode()


BODIES: dict[str, Callable[[], bytes]] = {
    "26 million empty candidates": lambda: b'{"candidates":[' + b"{}," * 26_000_000 + b"{}]}",
    "unknown fields": lambda: json.dumps({f"f{number}": 0 for number in range(49_000)}).encode(),
    "English": lambda: texts("one, two " * 22_000),
    "Russian": lambda: texts("раз, два " * 22_000),
    "English with one emoji": lambda: texts("\N{PARTY POPPER}" + "one, two " * 22_000),  # Python keeps 4 bytes a letter
}


def peak_bytes(pid: int) -> int:
    return 1024 * int(Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0])


def measure(name: str) -> dict[str, str]:
    body = BODIES[name]()
    with scripted_server() as server:
        pids = {"server": server.pid, "worker": server.engine_pid()}
        for pid in pids.values():
            psutil.Process(pid).rlimit(psutil.RLIMIT_AS, (CAP_BYTES, CAP_BYTES))
        before = {role: peak_bytes(pid) for role, pid in pids.items()}
        headers = {"content-type": "application/json"}
        status = httpx.post(f"{server.url}/v1/rerank", content=body, headers=headers, timeout=600).status_code
        ratios = {role: f"{(peak_bytes(pid) - before[role]) / len(body):.1f}x" for role, pid in pids.items()}
    return {"request": name, "MB": f"{len(body) / 1e6:.1f}", "status": str(status), **ratios}


if __name__ == "__main__":
    print(Table.of(map(measure, BODIES)))
