"""Jobs of a worker process, run without a server."""

import socket
import threading
from queue import SimpleQueue
from typing import Any

import pytest

from quorum.evaluator.generative.methods import NUM_VERDICTS, written_verdicts
from quorum.models.scripted import ScriptedEngine
from quorum.reranking.strategy_selector import Calibration
from quorum.server.routes.solve import SolveRequest
from quorum.server.settings import ServeSettings
from quorum.server.worker import Models
from quorum.server.worker.main import Sender, Worker
from quorum.server.worker.process import DEFAULT_SAMPLING
from tests.processes import HANGS_S

SAMPLING = DEFAULT_SAMPLING | {"temperature": 0.6, "top_p": 0.95, "max_tokens": 16, "n": 4, "reasons": False}


class Recorder(Sender):
    """Keeps the events instead of sending them."""

    def __init__(self) -> None:
        with socket.socket() as unused:
            super().__init__(unused)
        self.events: SimpleQueue[tuple[str, dict[str, Any]]] = SimpleQueue()

    def __call__(self, job: int | None, event: str, fields: dict[str, Any]) -> None:
        self.events.put((event, fields))


def test_verdicts_of_the_generator_join_its_batches() -> None:
    """Two threads must not run one model at the same time."""
    engine = ScriptedEngine(lambda prompt, _seed: f"Verdict: {'correct' if '#### 2' in prompt else 'incorrect'}")
    recorder = Recorder()
    worker = Worker(Models(sampler=engine, evaluator=written_verdicts(engine)), recorder)
    worker.warm_up()
    items = [{"question": "What is 1 + 1?", "solutions": ["#### 2", "#### 3"]}]
    worker.handle({"job": 1, "task": "score", "fields": {"items": items}})
    assert recorder.events.get(timeout=HANGS_S) == ("batch", {"num_requests": 1, "num_samples": 2 * NUM_VERDICTS})
    event, fields = recorder.events.get(timeout=HANGS_S)
    assert (event, fields["scores"], fields["model"]) == ("done", [1.0, 0.0], "verdicts:scripted")
    assert fields["usage"]["evaluator_tokens"] > 0


def solve(request: SolveRequest, **sampling: float) -> tuple[str, dict[str, Any]]:
    """The last event of a question, with a calibrated evaluator."""
    evaluator = written_verdicts(ScriptedEngine(lambda _prompt, _seed: "Verdict: correct"))
    models = Models(
        sampler=ScriptedEngine(lambda _prompt, _seed: "#### 2"),
        evaluator=evaluator,
        calibrations={"w.rr.majk": Calibration(4, 8, lambda _: 0.5, {})},
    )
    recorder = Recorder()
    settings, _ = request.settings(ServeSettings(), {**SAMPLING, **sampling})
    fields = {"question": request.question, **settings}
    Worker(models, recorder).handle({"job": 1, "task": "solve", "fields": fields})
    while True:
        event, fields = recorder.events.get(timeout=HANGS_S)
        if event in ("done", "refused", "failed"):
            return event, fields


def test_confidences_are_calibrated_only_for_all_samples() -> None:
    options = [{"scoring": "all"}, {"stop": "anytime:0.05"}, {"scoring": "exact"}]
    kinds = [solve(SolveRequest(question="1 + 1", **one))[1]["confidence_kind"] for one in options]
    assert kinds == ["calibrated", "score share", "vote share"]


@pytest.mark.parametrize(
    ("body", "sampling", "reason"),
    [
        (SolveRequest(question="1 + 1", stop="anytime:0.05", max_risk=0.2), {}, "`stop` and `max_risk`"),
        (SolveRequest(question="1 + 1"), {"temperature": 0}, "At temperature 0"),
    ],
    ids=["risk after an early stop", "temperature 0 by default"],
)
def test_refuses_what_no_model_can_do(body: SolveRequest, sampling: dict[str, float], reason: str) -> None:
    event, fields = solve(body, **sampling)
    assert event == "refused"
    assert fields["detail"].startswith(reason)


def test_jobs_reuse_threads() -> None:
    """Each new thread that compares numbers would cost memory for good."""
    recorder = Recorder()
    worker = Worker(Models(), recorder)
    rows = [{"predicted_answer": rf"\frac{{{i}}}{{7}}"} for i in range(4)]
    fields = {"question": None, "rows": rows, "max_risk": None, "strategy": "maj1", "k": 2, "top_n": 5}
    fields["scoring"] = None
    before = threading.active_count()
    for number in range(40):
        worker.handle({"job": number, "task": "rerank", "fields": fields})
        assert recorder.events.get(timeout=HANGS_S)[0] == "done"
    assert threading.active_count() - before <= 4
