"""`quorum demo`: a report on real samples, a problem on which a verifier corrects the vote, and a running server."""

import argparse
import gzip
import json
import os
import socket
import sys
import textwrap
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from importlib.resources import as_file
from pathlib import Path
from typing import TYPE_CHECKING, Any

import quorum
from quorum.demo import DEMO_SAMPLES
from quorum.errors import QuorumError
from quorum.installation import install_command, installed_version, local_model_command
from quorum.terminal import inert

if TYPE_CHECKING:
    from quorum.reranking.grading.grade import GradedProblem

WHAT_THE_SAMPLES_ARE = (
    "Solutions to GSM8K problems by Qwen2.5-Coder-0.5B-Instruct (4-bit weights), scored by a probe of the same model."
)
START_S = 120.0
STRATEGY = "w.rr.majk"
Post = Callable[[str, dict[str, Any]], dict[str, Any]]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "-o", "--output", type=Path, default=Path("demo-report"), help="folder of the report (default: demo-report)"
    )
    parser.add_argument(
        "--rows", type=Path, metavar="FILE", help="only write the sample data to FILE (.jsonl or .jsonl.gz)"
    )


def run(args: argparse.Namespace) -> int:
    from quorum.commands.files import check_outputs
    from quorum.reranking.report.file_names import NAMES
    from quorum.samples.write import atomic_file

    check_outputs([], *([args.rows] if args.rows else (args.output / name for name in NAMES)))
    if args.rows is not None:
        with atomic_file(args.rows) as file:
            file.write(gzip.decompress(DEMO_SAMPLES.read_bytes()))
        print(inert(f"wrote the sample data to {args.rows}"), file=sys.stderr)
        return 0
    print(WHAT_THE_SAMPLES_ARE + "\n", flush=True)
    with as_file(DEMO_SAMPLES) as path:
        report = quorum.report(path, progress=True)
    report.save(args.output)
    print(report, flush=True)
    print(inert(f"wrote {args.output / 'report.html'} and {len(NAMES) - 1} more files"), file=sys.stderr)
    if installed_version("uvicorn") is None:
        print(inert(f"\nThe rest of the demo asks the server. To add it, run: {install_command('serve')}"))
    else:
        with _server() as post:
            _show_reranking(report.samples.graded.problems, post)
            _show_solving(post)
    command = "make serve" if os.environ.get("MAKELEVEL") else local_model_command("serve")
    print(inert(f"\nTo ask a real model your own questions (it downloads 6.2 GB once), run: {command}"))
    return 0


def _show_reranking(problems: Sequence["GradedProblem"], post: Post) -> None:
    from quorum.reranking.graded import is_correct, winners

    outcomes = [tuple(is_correct(p, winner) for winner in winners(p, ["maj1", STRATEGY], seed=0)) for p in problems]
    rescued = [problem for problem, outcome in zip(problems, outcomes, strict=True) if outcome == (False, True)]
    if not rescued:
        return
    shown = max(rescued, key=lambda problem: max(map(len, problem.clusters)) - sum(problem.is_right))
    candidates = [{"text": candidate.generation, "score": candidate.score} for candidate in shown.candidates]
    reply = post("/v1/rerank", {"question": shown.problem.text, "candidates": candidates, "strategy": STRATEGY})
    print(
        f"\n# POST /v1/rerank: the vote is wrong, and the verifier right\n\n"
        f"This problem was picked for that. It happens on {len(rescued)} of the {len(problems)} problems, and the "
        f"opposite on {outcomes.count((True, False))}.\n\n{textwrap.fill(shown.problem.text, 100)}\n\n"
        f"  {'answer':<10}votes  score sum"
    )
    for cluster in reply["clusters"][:4]:
        print(f"  {cluster['answer']:<10}{cluster['count']:>5}{cluster['score_sum']:>11.2f}")
    print(
        f"\nThe vote says {reply['clusters'][0]['answer']}. With the scores, the answer is {reply['answer']}, "
        f"and GSM8K's is {shown.problem.expected_answer}."
    )


def _show_solving(post: Post) -> None:
    from quorum.demo.replay import recording

    recorded = recording()
    body = {"question": recorded["problem"]}
    reply = post("/solve", body)
    shown = {name: reply[name] for name in ("answer", "confidence", "confidence_kind", "strategy")}
    print(f"\n# POST /solve: a replay\n\n{json.dumps(body)}\n\n{json.dumps(shown, indent=2)}\n")
    written = " and ".join(str(quorum.extract(sample["text"])) for sample in recorded["samples"])
    explanation = (
        f"No model ran: the server replayed what {recorded['model']}, called `local`, wrote for this question. Its "
        f"samples say {written}. Quorum corrected their arithmetic, and they then agree on {reply['answer']}. The "
        f"right answer is {recorded['expected_answer']}. This question was picked to show that."
    )
    print(textwrap.fill(explanation, 100))


@contextmanager
def _server() -> Iterator[Post]:
    """Run the server with the replay on a free port, in a process that ends with this one."""
    from urllib.error import HTTPError
    from urllib.request import ProxyHandler, Request, build_opener

    from quorum.runs.children import start_child

    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    url, opener = f"http://127.0.0.1:{port}", build_opener(ProxyHandler({}))

    def post(route: str, body: dict[str, Any]) -> dict[str, Any]:
        request = Request(url + route, json.dumps(body).encode(), {"content-type": "application/json"})
        with opener.open(request, timeout=START_S) as response:
            return dict(json.load(response))

    def is_ready() -> bool:
        with suppress(OSError):
            try:
                opener.open(f"{url}/readyz", timeout=START_S).close()
                return True
            except HTTPError as loading:
                loading.close()
        return False

    process, pipe = start_child({k: v for k, v in os.environ.items() if not k.startswith("QUORUM_SERVE_")})
    try:
        pipe.recv()
        pipe.send((_serve, port))
        deadline_s = time.monotonic() + START_S
        while not is_ready():
            if pipe.poll(0.1) or time.monotonic() > deadline_s:
                raise QuorumError("the demo's server did not start. To see why, run: quorum serve")
        yield post
    finally:
        process.terminate()
        pipe.close()
        process.join()


def _serve(port: int) -> None:
    from quorum.demo.replay import replayed_models
    from quorum.server import app
    from quorum.server.settings import ServeSettings

    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stderr.fileno())  # its log
    settings = ServeSettings(port=port)
    app.serve(app.create_app(settings, replayed_models), settings)
