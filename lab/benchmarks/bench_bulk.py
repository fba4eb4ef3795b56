"""Work on many rows: memory and speed, recovery from crashes, and the gain from several workers.

python -m lab.benchmarks.bench_bulk rows --rows 1000000
python -m lab.benchmarks.bench_bulk kills --kills 50 [--backend ray]
python -m lab.benchmarks.bench_bulk workers
"""

import json
import random
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import islice
from pathlib import Path
from statistics import median

from lab.benchmarks.timing import options, print_ratio, take_turns
from quorum import train_reranker
from quorum.generator.batch import SamplingPlan
from quorum.generator.sampling import sample_file
from quorum.models import Completion, Request, SamplingParams
from quorum.runs.pool import Pool
from tests.slow_job import BATCH, PLAN, Slow, problems, run_killed

SAMPLES = 64
LOOP = "x = 1\nfor _ in range(20_000_000): x = (x * 6364136223846793005 + 1442695040888963407) % 2**64"
COMMANDS = {
    "grade": "graded.jsonl",
    "import": "imported.jsonl",
    "export": "export.jsonl",
    "score": "scored.jsonl",
    "rerank": "chosen.jsonl",
    "report": "report",
}
MEASURED = """
import resource, sys
from pathlib import Path
from quorum.cli import main
code = main(sys.argv[1:])
own, workers = (resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
peak = Path("/proc/self/status").read_text().partition("VmHWM:")[2].split()[0]  # `ru_maxrss` starts at the parent's
print("measured", peak, workers.ru_maxrss, own.ru_utime + own.ru_stime, workers.ru_utime + workers.ru_stime)
sys.exit(code)
"""


def main() -> None:
    args = options(__doc__, part=("rows", "kills", "workers"), rows=100_000, kills=10, backend="local", rounds=3)
    if args.part == "rows":
        measure_rows(args.rows)
    elif args.part == "kills":
        measure_kills(args.kills, args.backend)
    else:
        measure_workers(args.rounds)


def write_rows(path: Path, num_rows: int) -> None:
    """64 scored samples per problem; a fifth of them is wrong."""
    rng = random.Random(0)
    with path.open("w") as file:
        for i in range(num_rows):
            problem, sample = divmod(i, SAMPLES)
            price, count = problem % 97 + 2, problem % 13 + 2
            answer = price * count + (rng.randrange(1, 20) if rng.random() < 0.2 else 0)
            row = {
                "id": f"p{problem}",
                "sample": sample,
                "problem": f"Each of {count} boxes costs ${price}. How much do the boxes cost together?",
                "expected_answer": str(price * count),
                "generation": f"There are {count} boxes, and each of them costs ${price}.\n"
                f"So all of them cost {count} * {price} = ${answer}.\nThe answer is $\\boxed{{{answer}}}$.",
                "reward_model_score": round(rng.random(), 6),
            }
            file.write(json.dumps(row) + "\n")


def measure_rows(num_rows: int) -> None:
    """The commands that people run on many rows, one after another, with a worker per core."""
    with tempfile.TemporaryDirectory() as folder:
        source = Path(folder) / "rows.jsonl"
        write_rows(source, num_rows)
        print(f"{num_rows:,} rows, {source.stat().st_size / 2**20:.0f} MiB")
        reranker = Path(folder) / "reranker.json"
        with source.open() as rows:
            train_reranker([json.loads(row) for row in islice(rows, 50 * SAMPLES)]).save(reranker)
        for command, output in COMMANDS.items():
            arguments = [command, str(source), "-o", str(Path(folder) / output)]
            if command == "score":
                arguments += ["--evaluator", str(reranker)]
            start = time.monotonic()
            done = subprocess.run([sys.executable, "-c", MEASURED, *arguments], capture_output=True, text=True)
            took_s = time.monotonic() - start
            if done.returncode:
                raise SystemExit(f"{command} failed: {done.stderr}")
            main_kib, worker_kib, main_s, workers_s = map(float, done.stdout.rsplit("measured ", 1)[1].split())
            print(
                f"{command:<7} {took_s:5.0f} s; processor {main_s + workers_s:5.0f} s; peak memory "
                f"{main_kib / 1024:,.0f} MiB, largest worker {worker_kib / 1024:,.0f} MiB",
                flush=True,
            )


def measure_kills(kills: int, backend: str) -> None:
    """Like tests/end_to_end/test_bulk_killed.py, but longer."""
    num_problems, workers = 8 * kills + 40, 2
    with tempfile.TemporaryDirectory() as folder:
        whole, output, log = (Path(folder) / name for name in ("whole.jsonl", "rows.jsonl", "log"))
        sample_file(Slow(Path(folder) / "whole.log"), problems(num_problems), whole, plan=PLAN)
        killed = run_killed(
            output, log, workers=workers, num_problems=num_problems, kills=kills, seed=0, backend=backend
        )
        started = Counter(log.read_text().splitlines())
        is_same = output.read_bytes() == whole.read_bytes()
    num_batches = num_problems // BATCH
    allowed = workers * (killed.total() - killed["worker"]) + killed["worker"]
    print(f"{backend}, {workers} workers, processes killed: {dict(killed)}; same output as without: {is_same}")
    print(f"{num_batches} batches; {started.total() - num_batches} repeated, at most {allowed} allowed")


@dataclass(frozen=True)
class BusyEngine:
    """An engine that only computes."""

    rounds: int
    name: str = "busy"

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        for i, request in enumerate(requests):
            for j, seed in enumerate(request.seeds):
                number = seed
                for _ in range(self.rounds):
                    number = (number * 6364136223846793005 + 1442695040888963407) % 2**64
                yield Completion(i, j, f"#### {number % 5}", 3, 9, "stop")


def measure_workers(rounds: int) -> None:
    """Whole commands with one, two and four workers, and for comparison two unrelated processes."""
    one, two = take_turns(partial(run_loops, 1), partial(run_loops, 2), rounds=rounds)
    print_ratio("two unrelated Python processes", "one after the other", two, [2 * seconds for seconds in one])
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_rows(folder / "rows.jsonl", 100_000)
        rerank = ("rerank", folder / "rows.jsonl", "--strategy", "w.rr")
        works: dict[str, Callable[[int, Path], None]] = {
            "an engine that only computes": sample_busy,
            "rerank 100,000 rows": partial(quorum, rerank),
        }
        for what, work in works.items():
            outputs: set[bytes] = set()

            def run(workers: int, work: Callable[[int, Path], None] = work, outputs: set[bytes] = outputs) -> None:
                output = Path(tempfile.mkdtemp(dir=folder), "out.jsonl")
                work(workers, output)
                outputs.add(output.read_bytes())

            one, two, four = take_turns(*(partial(run, workers) for workers in (1, 2, 4)), rounds=rounds)
            shown = ", ".join(f"{median(seconds):.1f}" for seconds in (one, two, four))
            print(f"{what}: {shown} s with 1, 2, 4 workers; same output: {len(outputs) == 1}")
            print_ratio(f"{what}, two workers", "one worker", two, one)


def run_loops(number: int) -> None:
    for process in [subprocess.Popen([sys.executable, "-c", LOOP]) for _ in range(number)]:
        process.wait()


def sample_busy(workers: int, output: Path) -> None:
    plan = SamplingPlan(num_samples=SAMPLES, params=SamplingParams(), problems_per_call=4)
    with Pool(workers) as pool:
        sample_file(BusyEngine(rounds=4000), problems(192), output, plan=plan, backend=pool.each)


def quorum(arguments: Sequence[object], workers: int, output: Path) -> None:
    command = [sys.executable, "-m", "quorum", *map(str, arguments), "--workers", str(workers), "-o", str(output)]
    subprocess.run(command, check=True, capture_output=True)


if __name__ == "__main__":
    main()
