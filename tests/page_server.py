"""Runs a real server with a scripted generator and a simple evaluator in a separate process."""

import contextlib
import hashlib
import json
import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from quorum.models import Completion, Request, SamplingParams
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.base_sampler import BaseSampler
from quorum.models.scripted import ScriptedEngine
from quorum.server.worker import Models
from tests.processes import wait_until
from tests.stand_in import RIGHT, WRONG

ROOT = Path(__file__).parents[1]
_EQUATION = re.compile(r"(-?\d+(?:\.\d+)?) ?([-+*/]) ?(-?\d+(?:\.\d+)?) ?= ?(-?\d+(?:\.\d+)?)")


class EquationEvaluator(BaseEvaluator):
    """Scores solutions by their arithmetic. The same text always gets the same score."""

    name = "equations"
    num_tokens = 0
    rereads_corrections = True  # like the local verifier

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        self.num_tokens += sum(len(text.split()) for text in solutions)
        return [_score(text) for text in solutions]


def _score(text: str) -> float:
    """About 0.9 if every sum is correct, else about 0.3."""
    sums = [(float(a), op, float(b), float(c)) for a, op, b, c in _EQUATION.findall(text)]
    holds = all(abs(_value(a, op, b) - c) < 1e-6 for a, op, b, c in sums)
    jitter = hashlib.sha256(text.encode()).digest()[0] / 255
    return round((0.9 if holds and sums else 0.3) + 0.18 * (jitter - 0.5), 3)


def _value(a: float, operator: str, b: float) -> float:
    match operator:
        case "+":
            return a + b
        case "-":
            return a - b
        case "*":
            return a * b
    return a / b if b else float("nan")


class FileSampler(BaseSampler):
    """Samples the solutions in a file: some at once, the rest when a second file exists."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self.name = "written"

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        texts, num_at_once = json.loads(self._path.read_text()) if self._path.exists() else ([""], None)
        for number, request in enumerate(requests):
            for i in range(len(request.seeds)):
                if i == num_at_once:
                    self._wait()
                text = texts[i % len(texts)]
                if text is None:
                    yield Completion(number, i, "", 0, 10, "error", "The file has no text here.")
                else:
                    yield Completion(number, i, text, len(text.split()), 10, "stop")

    def _wait(self) -> None:
        wait_until(going_on(self._path).exists)


def going_on(path: Path) -> Path:
    """The file that makes a FileSampler continue."""
    return path.with_suffix(".go")


def load_scripted() -> Models:
    sampler = ScriptedEngine(lambda prompt, seed: WRONG if seed % 5 == 0 else RIGHT)
    return Models(sampler=sampler, evaluator=EquationEvaluator())


class LoadWritten:
    """Loads a FileSampler, which reads its file for each request."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def __call__(self) -> Models:
        return Models(sampler=FileSampler(self.path), evaluator=EquationEvaluator(), shares_batches=False)


@contextlib.contextmanager
def serving(
    folder: Path, *, written: Path | None = None, history: bool = True, database: str | None = None, **others: Any
) -> Iterator[str]:
    """Run a server and yield its URL.

    Its history is in `folder`, or in `database` if given. If `written` is given, its samples come from that file.
    `others` are further settings.
    """
    kept = {"enabled": history, "url": database or f"sqlite:///{folder / 'solves.sqlite'}"}
    settings = {"history": kept, "port": 0, **others}
    arguments = [json.dumps(settings), *([] if written is None else [str(written)])]
    command = [sys.executable, "-m", "tests.page_server", *arguments]
    log = folder / "log"
    with log.open("w") as errors:
        process = subprocess.Popen(command, cwd=ROOT, stderr=errors)
    try:
        # One engine for the models and one for texts
        wait_until(lambda: "engine ready" in log.read_text() or process.poll() is not None)
        assert process.poll() is None, log.read_text()
        yield re.findall(r"http://127\.0\.0\.1:\d+", log.read_text())[0]
    finally:
        process.kill()  # a sampler may still wait
        process.wait()


def main(arguments: list[str]) -> None:
    from quorum.server.app import create_app, serve
    from quorum.server.history.store import SolveHistory
    from quorum.server.settings import ServeSettings

    settings = ServeSettings.model_validate(json.loads(arguments[0]))
    load: Any = LoadWritten(Path(arguments[1])) if len(arguments) > 1 else load_scripted
    history = SolveHistory.open(settings.history) if settings.history.enabled else None
    serve(create_app(settings, load, history=history), settings)


if __name__ == "__main__":
    import tests.page_server  # its functions are pickled by this name, which __main__ is not

    tests.page_server.main(sys.argv[1:])
