"""Tokens a second of `quorum sample --generator local` on each engine, for the whole command with its start-up.

    python -m lab.benchmarks.bench_sample

The problems are the first of each development set. Both forms of the model are set up before the clock starts.
"""

import json
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory

from lab.benchmarks.timing import options, print_row
from lab.studies.questions import problems
from quorum.models import llama_engine, openvino_engine

SETS = ("everyday-test", "gsm8k-test", "math-test")
COMMAND = "import sys; {}from quorum.cli import main; sys.exit(main())"
ENGINES = {"OpenVINO": "", "llama.cpp": "sys.modules['openvino_genai'] = None; "}  # as if it were not installed


def tokens_per_s(engine: str, questions: Path, num_samples: int) -> float:
    output = questions.with_name(f"{engine}.jsonl")
    arguments = ["sample", str(questions), "--generator", "local", "--n", str(num_samples), "-o", str(output)]
    start_s = time.perf_counter()
    subprocess.run([sys.executable, "-c", COMMAND.format(ENGINES[engine]), *arguments], check=True)
    took_s = time.perf_counter() - start_s
    num_tokens = sum(int(json.loads(line)["num_generated_tokens"]) for line in output.read_bytes().splitlines())
    print(f"{engine}: {num_tokens:,} tokens in {took_s:.0f} s, {num_tokens / took_s:.1f} a second", flush=True)
    return num_tokens / took_s


def main() -> None:
    args = options(__doc__, problems=2, n=8)
    openvino_engine.prepare()
    llama_engine.prepare()
    rows = [row for name in SETS for row in problems(name)[: args.problems]]
    with TemporaryDirectory() as folder:
        questions = Path(folder, "questions.jsonl")
        questions.write_text("".join(json.dumps({"id": row.id, "problem": row.problem}) + "\n" for row in rows))
        ours, theirs = (tokens_per_s(engine, questions, args.n) for engine in ENGINES)
    print_row("`sample` with `local` on OpenVINO", "llama.cpp", f"{ours / theirs:.2f}")


if __name__ == "__main__":
    main()
