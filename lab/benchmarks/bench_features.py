"""Time each feature through Python, its command and its route, against a peer or the plain form of the same job.

    python -m lab.benchmarks.bench_features
    python -m lab.benchmarks.bench_features samples.jsonl --only report --rounds 3

Times are processor seconds, the least of all rounds. Python and commands start a new process each time; a route counts
all processes of the server, and its model is a mock. The large input has ten times the problems of the small one.
"""

import csv
import json
import os
import re
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from itertools import groupby, islice
from pathlib import Path
from random import Random
from typing import Any, NamedTuple
from urllib.request import Request, urlopen

import psutil

from lab.benchmarks.bench_report import SCRIPT as VOTE_WITH_MATH_VERIFY
from lab.benchmarks.timing import options, print_ratio
from lab.studies.public_data import data_file
from lab.studies.recorded_server import RecordedServer
from quorum.samples import read_rows

SAMPLES = "modern/mathtrain512_qwen25math_1p5b_ei_k16.jsonl.gz"  # no speed was tuned on these
NUM_PROBLEMS, NUM_SAMPLES = (30, 300), 8
FIELDS = ("id", "sample", "problem", "expected_answer", "generation")
ONE_WORKER = "--quiet --workers 1"
READ = "import json; rows = [json.loads(line) for line in open('s.jsonl')]\n"
BY_PROBLEM = f"groups = [rows[i : i + {NUM_SAMPLES}] for i in range(0, len(rows), {NUM_SAMPLES})]\n"
READY = "engine ready"

Problem = list[dict[str, Any]]  # its rows


@dataclass(frozen=True, slots=True)
class Input:
    """A folder of files with these problems, and the URL of a model that writes their solutions."""

    folder: Path
    problems: list[Problem]
    model_url: str


Job = Callable[[Input], float]  # returns its processor seconds


class Comparison(NamedTuple):
    name: str
    baseline: str
    is_sized: bool = True  # whether it reads the input


def process(*arguments: str) -> Job:
    def run(given: Input) -> float:
        with tempfile.TemporaryDirectory() as output:
            words = [word.replace("OUT", output) for word in arguments]
            before = _children_s()
            subprocess.run([sys.executable, *words], cwd=given.folder, check=True, stdout=subprocess.DEVNULL)
            return _children_s() - before

    return run


def _children_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def command(line: str) -> Job:
    return process("-m", "quorum", *line.split())


def python(code: str) -> Job:
    return process("-c", code)


@dataclass(frozen=True, slots=True)
class Server:
    url: str
    pid: int

    def processor_s(self) -> float:
        root, total = psutil.Process(self.pid), 0.0
        for each in (root, *root.children(recursive=True)):
            with suppress(psutil.NoSuchProcess):
                total += sum(each.cpu_times()[:4])
        return total

    def send(self, path: str, body: Any = None, *, method: str | None = None) -> Any:
        content = None if body is None else json.dumps(body).encode()
        with urlopen(Request(self.url + path, content, {"content-type": "application/json"}, method=method)) as reply:
            return json.loads(reply.read() or "null")


@contextmanager
def serving(given: Input, *arguments: str) -> Iterator[Server]:
    """`quorum serve` with an empty history, once it is ready."""
    words = [sys.executable, "-m", "quorum", "serve", "--port", "0", "--generator", given.model_url, *arguments]
    with tempfile.TemporaryDirectory() as state, Path(state, "log").open("w") as errors:
        log, environment = Path(errors.name), os.environ | {"XDG_STATE_HOME": state}
        with subprocess.Popen(words, cwd=given.folder, env=environment, stderr=errors) as server:
            try:
                while READY not in log.read_text():
                    if server.poll() is not None:
                        raise SystemExit(log.read_text())
                    time.sleep(0.05)
                yield Server(re.findall(r"serving (http://[\d.:]+)", log.read_text())[0], server.pid)
            finally:
                server.terminate()


def start(*arguments: str) -> Job:
    def run(given: Input) -> float:
        with serving(given, *arguments) as server:
            return server.processor_s()

    return run


def route(send: Callable[[Server, Any], object], *, prepare: Callable[[Server, Problem], Any] | None = None) -> Job:
    """One request for each problem. `send` gets the problem, or what `prepare` has made of it."""

    def run(given: Input) -> float:
        with serving(given, "--n", str(NUM_SAMPLES)) as server:
            first, *others = [prepare(server, problem) for problem in given.problems] if prepare else given.problems
            send(server, first)  # which may import modules
            before = server.processor_s()
            for each in others:
                send(server, each)
            return server.processor_s() - before

    return run


def _rerank(server: Server, problem: Problem, **fields: Any) -> Any:
    candidates = [{"text": row["generation"]} for row in problem]
    return server.send("/v1/rerank", {"question": problem[0]["problem"], "candidates": candidates, **fields})


def _explain(server: Server, problem: Problem) -> Any:
    texts = [{"sample": row["sample"], "generation": row["generation"], "answer": None} for row in problem]
    return server.send("/v1/explain", {"question": problem[0]["problem"], "texts": texts})


def _solve(server: Server, problem: Problem, **fields: Any) -> Any:
    return server.send("/v1/solve", {"question": problem[0]["problem"], **fields})


def _chat(server: Server, text: str) -> Any:
    return server.send("/v1/chat/completions", {"model": "quorum", "messages": [{"role": "user", "content": text}]})


def _stored(server: Server, problem: Problem) -> str:
    return f"/v1/solves/{_solve(server, problem, n=1)['id']}"


def _each_row(imports: str, call: str) -> Job:
    return python(
        f"{READ}{imports}\nfor row in rows: text, expected = row['generation'], row['expected_answer']; {call}"
    )


def _each_problem(options: str) -> Job:
    call = f"quorum.rerank([row['generation'] for row in group], problem=group[0]['problem'], {options})"
    return python(f"{READ}{BY_PROBLEM}import quorum\nfor group in groups: {call}")


JOBS: dict[str, Job] = {
    "Math-Verify": _each_row("from math_verify import parse, verify", "verify(parse(f'${expected}$'), parse(text))"),
    "a vote with Math-Verify": process("-c", VOTE_WITH_MATH_VERIFY, "s.jsonl"),
    "import math_verify": python("import math_verify"),
    "import quorum.rewards": python("import quorum.rewards"),
    "--version": command("--version"),
    "report --help": command("report --help"),
    "env": command("env"),
    "import, JSON Lines": command("import s.jsonl -o OUT/s.jsonl"),
    "import, CSV": command("import s.csv -o OUT/s.jsonl"),
    "import, unknown layout": command("import unknown.jsonl -o OUT/s.jsonl"),
    "grade": command(f"grade s.jsonl -o OUT/s.jsonl {ONE_WORKER}"),
    "quorum.grade": _each_row("import quorum", "quorum.grade(text, expected=expected)"),
    "rewards.correct": _each_row("from quorum.rewards import correct", "correct([text], answer=[expected])"),
    "rerank": command(f"rerank s.jsonl -o OUT/a.jsonl {ONE_WORKER}"),
    "rerank --recalculate": command(f"rerank s.jsonl --recalculate -o OUT/a.jsonl {ONE_WORKER}"),
    "rerank with a reranker": command(f"rerank s.jsonl --evaluator ../reranker.json -o OUT/a.jsonl {ONE_WORKER}"),
    "quorum.rerank": _each_problem(""),
    "quorum.rerank, recalculated": _each_problem("recalculate=True"),
    "report": command(f"report s.jsonl {ONE_WORKER}"),
    "report -o, with paper files": command(f"report s.jsonl -o OUT/report {ONE_WORKER}"),
    "quorum.report, saved": python("import quorum; quorum.report('s.jsonl', workers=1).save('OUT/report')"),
    "plan": command(f"plan s.jsonl {ONE_WORKER}"),
    "quorum.plan": python("import quorum; quorum.plan('s.jsonl', workers=1)"),
    "compare of three parts": command(f"compare part0.jsonl part1.jsonl part2.jsonl -o OUT/table {ONE_WORKER}"),
    "quorum.compare of three parts": python(
        "import quorum; quorum.compare(*(f'part{i}.jsonl' for i in range(3)), workers=1).save('OUT/table')"
    ),
    "train reranker": command(f"train reranker s.jsonl -o OUT/reranker.json {ONE_WORKER}"),
    "quorum.train_reranker": python("import quorum; quorum.train_reranker('s.jsonl', workers=1)"),
    "export --to sft": command("export s.jsonl --to sft -o OUT/sft.jsonl"),
    "export with filters": command(
        "export s.jsonl --to sft --prefer shortest --pass-rate :0.9 --metadata -o OUT/sft.jsonl"
    ),
    "serve, until ready": start(),
    "serve with a reranker, until ready": start("--evaluator", "../reranker.json"),
    "/v1/rerank": route(_rerank),
    "/v1/rerank, recalculated": route(lambda server, problem: _rerank(server, problem, recalculate=True)),
    "/v1/explain": route(_explain),
    "/v1/solve": route(_solve),
    "a chat with math": route(lambda server, problem: _chat(server, problem[0]["problem"])),
    "a chat without math": route(lambda server, problem: _chat(server, f"Write a haiku for {problem[0]['id']}.")),
    "opening an entry of the history": route(Server.send, prepare=_stored),
    "deleting an entry": route(lambda server, path: server.send(path, method="DELETE"), prepare=_stored),
}
COMPARISONS = (
    Comparison("import quorum.rewards", "import math_verify", is_sized=False),
    Comparison("report --help", "--version", is_sized=False),
    Comparison("env", "--version", is_sized=False),
    Comparison("import, CSV", "import, JSON Lines"),
    Comparison("import, unknown layout", "import, JSON Lines"),
    Comparison("grade", "Math-Verify"),
    Comparison("quorum.grade", "Math-Verify"),
    Comparison("rewards.correct", "Math-Verify"),
    Comparison("rerank", "a vote with Math-Verify"),
    Comparison("rerank --recalculate", "rerank"),
    Comparison("rerank with a reranker", "rerank"),
    Comparison("quorum.rerank", "rerank"),
    Comparison("quorum.rerank, recalculated", "quorum.rerank"),
    Comparison("report", "a vote with Math-Verify"),
    Comparison("report -o, with paper files", "report"),
    Comparison("quorum.report, saved", "report -o, with paper files"),
    Comparison("plan", "report"),
    Comparison("quorum.plan", "plan"),
    Comparison("compare of three parts", "report"),
    Comparison("quorum.compare of three parts", "compare of three parts"),
    Comparison("train reranker", "report"),
    Comparison("quorum.train_reranker", "train reranker"),
    Comparison("export --to sft", "grade"),
    Comparison("export with filters", "export --to sft"),
    Comparison("serve with a reranker, until ready", "serve, until ready", is_sized=False),
    Comparison("/v1/rerank", "quorum.rerank"),
    Comparison("/v1/rerank, recalculated", "/v1/rerank"),
    Comparison("/v1/explain", "/v1/rerank"),
    Comparison("a chat with math", "/v1/solve"),
    Comparison("a chat without math", "a chat with math"),
    Comparison("deleting an entry", "opening an entry of the history"),
)


def main() -> None:
    args = options(__doc__, files=[], only="", rounds=1)
    problems = _problems(args.files or [data_file(SAMPLES)])
    chosen = [each for each in COMPARISONS if re.search(args.only, each.name)]
    model = RecordedServer(_recording(problems), speed=10**9, tick_s=0.001)
    with tempfile.TemporaryDirectory() as root, model.running():
        inputs = [_written(Path(root, str(size)), problems[:size], model.url) for size in NUM_PROBLEMS]
        command(f"train reranker s.jsonl -o ../reranker.json {ONE_WORKER}")(inputs[0])
        sized = {name: each.is_sized for each in chosen for name in (each.baseline, each.name)}
        seconds: dict[str, list[float]] = {}
        for _ in range(args.rounds):
            for name, is_sized in sized.items():
                found = [JOBS[name](given) for given in (inputs if is_sized else inputs[:1])]
                seconds[name] = list(map(min, found, seconds.get(name, found), strict=True))
    _print(chosen, seconds)


def _print(comparisons: Sequence[Comparison], seconds: dict[str, list[float]]) -> None:
    """Worst first, by the ratio on the large input."""
    tick_s = 1 / os.sysconf("SC_CLK_TCK")  # a server's time is counted in these

    def ratios(each: Comparison) -> list[float]:
        return [ours / max(base, tick_s) for ours, base in zip(seconds[each.name], seconds[each.baseline], strict=True)]

    ordered = sorted(comparisons, key=lambda each: -ratios(each)[-1])
    print("| job | baseline | seconds, small and large | times the baseline |\n| --- | --- | ---: | ---: |")
    for each in ordered:
        cells = (", ".join(f"{number:.2f}" for number in numbers) for numbers in (seconds[each.name], ratios(each)))
        print(f"| {each.name} | {each.baseline} | {' | '.join(cells)} |")
    for each in ordered:
        print_ratio(each.name, each.baseline, [max(seconds[each.name][-1], tick_s)], seconds[each.baseline][-1:])


def _problems(files: Sequence[Path]) -> list[Problem]:
    """The first problems with their first samples, and random scores."""
    chance = Random(0)
    rows = ({name: getattr(row, name) for name in FIELDS} for row in read_rows(files))
    by_problem = (list(islice(group, NUM_SAMPLES)) for _, group in groupby(rows, key=lambda row: row["id"]))
    problems = list(islice((group for group in by_problem if len(group) == NUM_SAMPLES), max(NUM_PROBLEMS)))
    if len(problems) < max(NUM_PROBLEMS):
        raise SystemExit(f"expected {max(NUM_PROBLEMS)} problems of {NUM_SAMPLES} samples; got {len(problems)}")
    return [[row | {"reward_model_score": round(chance.random(), 3)} for row in group] for group in problems]


def _recording(problems: Sequence[Problem]) -> Callable[[str, int], tuple[str, int]]:
    def recording(message: str, seed: int) -> tuple[str, int]:
        problem = next((problem for problem in problems if problem[0]["problem"] in message), None)
        text = problem[seed % NUM_SAMPLES]["generation"] if problem else "Rain on the old roof,\nthe kettle sings."
        return text, len(text) // 4 + 1

    return recording


def _written(folder: Path, problems: list[Problem], model_url: str) -> Input:
    """Write the samples as JSON Lines, as CSV, in a layout that no importer knows, and in three parts."""
    rows = [row for problem in problems for row in problem]
    unknown = [
        {
            "task": {"question": problem[0]["problem"], "ground_truth": problem[0]["expected_answer"]},
            "tries": [{"reply": row["generation"]} for row in problem],
        }
        for problem in problems
    ]
    parts = {f"part{i}": [row for problem in problems for row in problem[i::3]] for i in range(3)}
    folder.mkdir()
    for name, records in {"s": rows, "unknown": unknown, **parts}.items():
        (folder / f"{name}.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    with (folder / "s.csv").open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)
    return Input(folder, problems, model_url)


if __name__ == "__main__":
    main()
