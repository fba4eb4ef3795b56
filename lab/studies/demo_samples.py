"""Make the sample file that ships with Quorum: real solutions to GSM8K problems, with the scores of a probe.

    quorum data gsm8k --split test --limit 200 -o problems.jsonl
    quorum sample problems.jsonl --generator Qwen/Qwen2.5-Coder-0.5B-Instruct --n 16 --batch 16 \\
        --temperature 0.7 --top-p 0.95 --top-k 0 --max-tokens 512 -o samples.jsonl
    quorum train probe samples.jsonl --model Qwen/Qwen2.5-Coder-0.5B-Instruct -o probe
    python -m lab.studies.demo_samples probe/scored.jsonl -o quorum/demo/demo_samples.jsonl.gz

Sampling takes two hours on two processor cores, and minutes on a GPU. The shipped samples are from a copy of the model
with 4-bit weights. They solve problems 0 to 135 and 160 to 223.
"""

import argparse
import gzip
import json
from pathlib import Path

FIELDS = (
    "id sample problem expected_answer generation predicted_answer reward_model_score num_generated_tokens "
    "finish_reason mean_token_prob tail_token_prob prompt seed temperature"
).split()
SOURCE = {
    "model": "Qwen2.5-Coder-0.5B-Instruct (4-bit weights)",
    "evaluator": "probe of the same model, trained on other problems",
}


def main() -> None:
    parser = argparse.ArgumentParser(description="Make the sample file that ships with Quorum.")
    parser.add_argument("scored", type=Path, help="scored.jsonl from `quorum train probe`")
    parser.add_argument("-o", "--output", type=Path, required=True, help="a .jsonl.gz file")
    args = parser.parse_args()
    lines = []
    for line in args.scored.read_bytes().splitlines():
        row = json.loads(line)
        kept = {name: row[name] for name in FIELDS if name in row}
        lines.append(json.dumps(kept | SOURCE, ensure_ascii=False) + "\n")
    # Without a file name and time in the header, the bytes depend only on the rows.
    args.output.write_bytes(gzip.compress("".join(lines).encode(), mtime=0))


if __name__ == "__main__":
    main()
