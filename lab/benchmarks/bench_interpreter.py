"""Start-up time and memory of one interpreter of `--run-code`, beside a Jupyter kernel.

python -m lab.benchmarks.bench_interpreter
"""

import asyncio
import statistics
import time

import psutil
from jupyter_client.manager import start_new_kernel

from quorum.programs.interpreter import Interpreter, Interpreters

CELLS = {"first call": "1 + 1", "after importing SymPy and NumPy": "import sympy, numpy"}
NUM_RUNS = 5
Figures = list[tuple[float, float]]  # for each cell, the seconds since the start and the MiB of all processes


def children_mib() -> float:
    return float(sum(child.memory_info().rss for child in psutil.Process().children(recursive=True)) / 2**20)


async def ours() -> Figures:
    start_s, interpreter, figures = time.perf_counter(), Interpreter(Interpreters(), seed=0), []
    for code in CELLS.values():
        await interpreter.run(code)
        figures.append((time.perf_counter() - start_s, children_mib()))
    interpreter.close()
    await asyncio.sleep(0.2)  # until it is gone
    return figures


def jupyter() -> Figures:
    start_s, figures = time.perf_counter(), []
    manager, client = start_new_kernel()
    for code in CELLS.values():
        client.execute_interactive(code, output_hook=lambda message: None)
        figures.append((time.perf_counter() - start_s, children_mib()))
    client.stop_channels()
    manager.shutdown_kernel(now=True)
    return figures


def main() -> None:
    runs = [(asyncio.run(ours()), jupyter()) for _ in range(NUM_RUNS)]
    for cell, name in enumerate(CELLS):
        for kind, unit in enumerate(("s", "MiB")):
            own, theirs = (statistics.median(run[side][cell][kind] for run in runs) for side in (0, 1))
            print(f"{name}: {own:.2f} {unit} against {theirs:.2f} {unit}, ratio {own / theirs:.2f}")


if __name__ == "__main__":
    main()
