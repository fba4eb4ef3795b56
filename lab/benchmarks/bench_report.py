"""`quorum report` against the script that users would write: vote and grade with Math-Verify.

    python -m lab.benchmarks.bench_report [FILE ...]

Times are processor times of whole commands. The report also computes intervals, curves and a reranker's gain.
"""

from pathlib import Path

from lab.benchmarks.bench_long_samples import measure
from lab.benchmarks.timing import options, print_ratio
from lab.studies.public_data import data_file
from quorum.demo import DEMO_SAMPLES

SCRIPT = r"""
import gzip, json, sys
from collections import defaultdict
from math_verify import parse, verify
groups, expected = defaultdict(list), {}
for line in (gzip.open if sys.argv[1].endswith(".gz") else open)(sys.argv[1], "rt", encoding="utf-8"):
    row = json.loads(line)
    expected[row["id"]] = row["expected_answer"]
    if answer := parse(row["generation"]):
        group = next((group for group in groups[row["id"]] if verify(group[0], answer)), None)
        group.append(answer) if group else groups[row["id"]].append([answer])
print(sum(verify(parse(f"${expected[name]}$"), max(found, key=len)[0]) for name, found in groups.items()))
"""


def main() -> None:
    args = options(__doc__, files=[], rounds=3)
    files = {path.name: path for path in args.files} or {
        "GSM8K": Path(str(DEMO_SAMPLES)),
        "MATH": data_file("modern/math100_llama31_8b_k32.jsonl.gz"),
    }
    for name, path in files.items():
        commands = ["-m", "quorum", "report", str(path), "--quiet", "--workers", "1"], ["-c", SCRIPT, str(path)]
        rounds = [[measure(command)[0] for command in commands] for _ in range(args.rounds)]
        ours, theirs = zip(*rounds, strict=True)
        print(f"{name}: Quorum {min(ours):.1f} s, the script {min(theirs):.1f} s")
        print_ratio(f"`report`, {name}", "a script that votes and grades with Math-Verify", ours, theirs)


if __name__ == "__main__":
    main()
