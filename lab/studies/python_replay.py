"""Run the Python calls of recorded gpt-oss solutions again, one interpreter per solution, and compare the outputs.

    python -m lab.studies.python_replay SAMPLES.jsonl.gz [--show]

The recording came from a Jupyter kernel, which breaks long values into lines and writes other tracebacks. So outputs
are equal if they agree apart from white space, and errors if their last lines do.
"""

import argparse
import asyncio
import re
from collections import Counter
from pathlib import Path

from quorum.programs.interpreter import Interpreter, Interpreters
from quorum.samples import read_rows

CALL = re.compile(
    r"to=python code<\|message\|>((?:(?!<\|start\|>).)*?)<\|call\|><\|start\|>python to=assistant"
    r"<\|channel\|>analysis<\|message\|>(.*?)<\|end\|>",
    re.DOTALL,
)
NO_OUTPUT = "[WARN] No output available"
SAME, SAME_TEXT, DIFFERENT = "equal", "equal apart from white space or the traceback", "different"


def outcome(code: str, recorded: str, output: str, *, has_lost_state: bool) -> str:
    recorded = "" if recorded.startswith(NO_OUTPUT) else recorded.strip()
    if "timed out" in recorded or "KeyboardInterrupt" in recorded:
        return "left out: the recorded call timed out"
    if "The call was interrupted" in output or "The call took over" in output:
        return "left out: over the time limit here"
    if "No module named" in output and "No module named" not in recorded:
        return "left out: needs another package"
    if output.strip() == recorded:
        return SAME
    if "Traceback (most" in recorded:
        recorded, output = (text.strip().rpartition("\n")[2].partition(" (/")[0] for text in (recorded, output))
    if "".join(output.split()) == "".join(recorded.split()):
        return SAME_TEXT
    if re.search(r"\brandom\.|\btime\.(?:time|perf_counter)\(", code):
        return "left out: uses random numbers or the clock"
    return f"{DIFFERENT}, after a call that was left out" if has_lost_state else DIFFERENT


async def replay(text: str, shared: Interpreters, *, show: bool) -> Counter[str]:
    interpreter, counts = Interpreter(shared, seed=0), Counter[str]()
    try:
        await shared.reserve([interpreter])
        for code, recorded in CALL.findall(text):
            output = await interpreter.run(code)
            found = outcome(code, recorded, output, has_lost_state=any(name.startswith("left") for name in counts))
            counts[found] += 1
            if show and found.startswith(DIFFERENT):
                print(f"== {found}\n{code[-300:]}\n-- recorded\n{recorded[-300:]}\n-- now\n{output[-300:]}", flush=True)
    finally:
        interpreter.close()
    return counts


async def replay_all(path: Path, *, show: bool) -> Counter[str]:
    shared = Interpreters()
    return sum([await replay(row.generation, shared, show=show) for row in read_rows([path])], Counter())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("samples", type=Path, help="rows whose `generation` has gpt-oss's special tokens")
    parser.add_argument("--show", action="store_true", help="print each call whose output differs")
    args = parser.parse_args()
    counts = asyncio.run(replay_all(args.samples, show=args.show))
    for name, count in sorted(counts.items()):
        print(f"{count:>6,}  {name}")
    num_compared = sum(count for name, count in counts.items() if not name.startswith("left"))
    print(f"{(counts[SAME] + counts[SAME_TEXT]) / num_compared:.1%} of {num_compared:,}; {counts.total():,} in all")


if __name__ == "__main__":
    main()
