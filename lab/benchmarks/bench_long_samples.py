"""Reports and rerankers on samples of 50,000 characters, against a plain script: `json.loads`, last box, `Counter`.

    python -m lab.benchmarks.bench_long_samples [--problems 100] [--chars 50000]

Each sample is one of DeepSeek-R1-Distill-Llama-8B's 32 solutions to a problem of MATH-500, after more of its
reasoning. Times are processor times of whole commands, with their start. A second file has texts of a quarter of the
length, to show that memory does not grow with them.
"""

import gzip
import json
import os
import random
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from lab.benchmarks.timing import options, print_ratio
from lab.studies.public_data import data_file

SOURCE = "modern/math100_r1_llama8b_k32_long.jsonl.gz"
PLAIN = r"""
import json, sys
from collections import Counter, defaultdict
votes, expected = defaultdict(Counter), {}
for line in open(sys.argv[1], encoding="utf-8"):
    row = json.loads(line)
    text, expected[row["id"]] = row["generation"], row["expected_answer"]
    start = end = text.rfind("\\boxed{") + 7
    depth = int(start > 6)
    while depth and end < len(text):
        depth += (text[end] == "{") - (text[end] == "}")
        end += 1
    votes[row["id"]][text[start : end - 1]] += 1
print(sum(found.most_common(1)[0][0] == expected[name] for name, found in votes.items()))
"""
COMMANDS = {
    "rerank": "rerank {samples} --overwrite -o {folder}/voted.jsonl",
    "report": "report {samples}",
    "report -o": "report {samples} -o {folder}/report",
    "train reranker": "train reranker {samples} -o {folder}/reranker.json",
    "rerank --evaluator": "rerank {samples} --evaluator {folder}/reranker.json --overwrite -o {folder}/chosen.jsonl",
}


def main() -> None:
    args = options(__doc__, problems=200, chars=50_000, rounds=3)
    with tempfile.TemporaryDirectory() as folder:
        samples, shorter = Path(folder, "samples.jsonl"), Path(folder, "shorter.jsonl")
        with ProcessPoolExecutor(1) as pool:  # a command's peak memory would start at that of this process
            list(pool.map(write_samples, (samples, shorter), [args.problems] * 2, (args.chars, args.chars // 4)))
        print(f"{args.problems} problems, 32 samples each, {samples.stat().st_size / 1e6:.0f} MB")
        for name, command in COMMANDS.items():
            less_mib = measure(_arguments(command, shorter))[1]
            ours, plain = [], []
            for _ in range(args.rounds):
                plain.append(measure(["-c", PLAIN, str(samples)])[0])
                took_s, memory_mib = measure(_arguments(command, samples))
                ours.append(took_s)
            print(
                f"{name}: {min(ours) / min(plain):.1f} times the script's {min(plain):.1f} s; {memory_mib:.0f} MiB, "
                f"and {less_mib:.0f} MiB with the shorter texts"
            )
            print_ratio(f"`{name}`, {args.chars:,}-character samples", "a script that only votes", ours, plain)


def write_samples(path: Path, num_problems: int, num_chars: int) -> None:
    """Problems beyond the source's repeat it, with other ids and reasoning."""
    with gzip.open(data_file(SOURCE), "rt", encoding="utf-8") as lines:
        rows = list(map(json.loads, lines))
    thoughts = (part for row in rows for part in row["generation"].partition("</think>")[0].split("\n\n"))
    filler = "\n\n".join(part for part in thoughts if "boxed" not in part and "nswer" not in part)
    draw = random.Random(0)
    with path.open("w", encoding="utf-8") as file:
        for number in range(num_problems * 32):
            row, copy = rows[number % len(rows)], number // len(rows)
            text, start = row["generation"][-num_chars:], draw.randrange(len(filler) - num_chars)
            fields = {
                "id": f"{row['id']}-{copy}",
                "sample": row["sample"],
                "problem": row["problem"] + " Think." * copy,
                "expected_answer": row["expected_answer"],
                "generation": f"<think>\n{filler[start : start + num_chars - len(text)]}\n\n{text}",
            }
            file.write(json.dumps(fields) + "\n")


def measure(arguments: Sequence[str]) -> tuple[float, float]:
    """Processor seconds and peak memory in MiB of a Python process."""
    process = subprocess.Popen([sys.executable, *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        raise SystemExit(f"failed: {' '.join(arguments)}")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def _arguments(command: str, samples: Path) -> list[str]:
    words = [word.format(samples=samples, folder=samples.parent) for word in command.split()]
    return ["-m", "quorum", *words, "--quiet", "--workers", "1"]


if __name__ == "__main__":
    main()
