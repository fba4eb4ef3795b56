"""Does a model that Quorum was not built with reach its published accuracy? A gap would suggest a fault in Quorum.

    python -m lab.studies.olmo [--record samples.jsonl]

These commands make the samples, in PyTorch. Their texts are recorded, and graded again for each table.

    quorum data gsm8k --split test --limit 100 -o problems.jsonl
    quorum sample problems.jsonl --generator allenai/OLMo-2-0425-1B-Instruct --precision fp32 --n 4 \\
        --temperature 0.7 -o samples.jsonl
"""

import argparse
import gzip
import json
from pathlib import Path

from lab.studies.results import STUDY, estimates
from quorum.api.sample_data import grade_samples
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import accuracy
from quorum.samples import read_rows

RECORDS = STUDY / "olmo.jsonl.gz"
FIELDS = ("id", "sample", "problem", "expected_answer", "generation", "num_generated_tokens", "finish_reason")
# On 500 test problems, at temperature 0.7. Source: `results/overnight_summary.md` of ignoreandfly/implicit-adaptation.
PUBLISHED = {"mean": ("one sample", 67.5), "maj1": ("vote of four", 72.4), "pass": ("any of four is right", 82.6)}


def record(samples: Path) -> None:
    lines = [json.dumps({field: getattr(row, field) for field in FIELDS}) + "\n" for row in read_rows([samples])]
    RECORDS.write_bytes(gzip.compress("".join(lines).encode(), mtime=0))


def table() -> Table:
    problems = grade_samples(RECORDS).graded.problems
    found, measured = estimates(problems), f"Quorum on {len(problems)} problems, % (95% interval)"
    rows = [
        {"GSM8K": title, measured: accuracy(found[name].values), "published, %": f"{published:.1f}"}
        for name, (title, published) in PUBLISHED.items()
    ]
    return Table.of(rows)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--record", type=Path, metavar="FILE", help="first replace the records by these samples")
    if samples := parser.parse_args().record:
        record(samples)
    print(table())


if __name__ == "__main__":
    main()
