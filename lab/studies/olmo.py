"""Does a model that Quorum was not built with reach its published accuracy? A gap would suggest a fault in Quorum.

    quorum data gsm8k --split test --limit 100 -o problems.jsonl
    python -m lab.studies.olmo --sample problems.jsonl

This samples the problems that are not recorded yet, in PyTorch, which takes hours on a CPU. Without an option, it only
grades the recorded texts again. There is no table until all problems are there, because short samples finish first.
"""

import argparse
import gzip
import json
import tempfile
from collections import Counter
from pathlib import Path

import quorum.cli
from lab.studies.results import STUDY, estimates
from quorum.api.sample_data import grade_samples
from quorum.problems import read_problems
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import accuracy
from quorum.samples import Row, read_rows

MODEL = "allenai/OLMo-2-0425-1B-Instruct"
NUM_SAMPLES = 4
SAMPLING = ("--temperature", "0.7", "--max-tokens", "512")  # as for the published figures
OPTIONS = ("--generator", MODEL, "--precision", "fp32", "--n", str(NUM_SAMPLES), *SAMPLING)
IDS = [f"gsm8k-test-{number}" for number in range(100)]
PROBLEMS_AT_A_TIME = 10  # an interruption loses at most these
RECORDS = STUDY / "olmo.jsonl.gz"
FIELDS = ("id", "sample", "problem", "expected_answer", "generation", "num_generated_tokens", "finish_reason")
# On 500 test problems. Source: `results/overnight_summary.md` of ignoreandfly/implicit-adaptation.
PUBLISHED = {"mean": ("one sample", 67.5), "maj1": ("vote of four", 72.4), "pass": ("any of four is right", 82.6)}


def recorded() -> list[Row]:
    return list(read_rows([RECORDS])) if RECORDS.exists() else []


def missing() -> set[str]:
    return set(IDS) - {row.id for row in recorded()}


def record(samples: Path) -> None:
    """Add the missing problems of which a file has all samples."""
    wanted = missing()
    new = [row for row in read_rows([samples]) if row.id in wanted and row.finish_reason != "error"]
    counts = Counter(row.id for row in new)
    rows = recorded() + [row for row in new if counts[row.id] == NUM_SAMPLES]
    rows.sort(key=lambda row: (IDS.index(row.id), row.sample))
    lines = [json.dumps({field: getattr(row, field) for field in FIELDS}) + "\n" for row in rows]
    if lines:
        RECORDS.write_bytes(gzip.compress("".join(lines).encode(), mtime=0))


def sample(problems: Path) -> None:
    """A sample's seed depends only on its problem and its number, so it does not matter which run draws it."""
    wanted = missing()
    lines = [f"{problem.model_dump_json()}\n" for problem in read_problems([problems]) if problem.id in wanted]
    for start in range(0, len(lines), PROBLEMS_AT_A_TIME):
        with tempfile.TemporaryDirectory() as folder:
            asked, samples = Path(folder, "problems.jsonl"), Path(folder, "samples.jsonl")
            asked.write_text("".join(lines[start : start + PROBLEMS_AT_A_TIME]), encoding="utf-8")
            if code := quorum.cli.main(["sample", str(asked), *OPTIONS, "-o", str(samples)]):
                raise SystemExit(code)
            record(samples)


def result() -> str:
    if num_missing := len(missing()):
        return f"{num_missing} of {len(IDS)} problems are not recorded yet. Add them with --sample."
    found = estimates(grade_samples(RECORDS).graded.problems)
    rows = [
        {"GSM8K": title, "Quorum, % (95% interval)": accuracy(found[name].values), "published, %": str(published)}
        for name, (title, published) in PUBLISHED.items()
    ]
    return str(Table.of(rows))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sample", type=Path, metavar="PROBLEMS", help="sample the problems that are missing")
    parser.add_argument("--record", type=Path, metavar="SAMPLES", help="add those that `quorum sample` has finished")
    args = parser.parse_args()
    if args.record:
        record(args.record)
    if args.sample:
        sample(args.sample)
    print(result())


if __name__ == "__main__":
    main()
