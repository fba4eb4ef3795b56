"""The defaults that follow from what the models declare."""

import json
import re
import subprocess
import sys
from itertools import takewhile

import pytest

import quorum
from quorum.api.solving import first_lines
from quorum.cli import main
from quorum.evaluator.generative.methods import comparisons, written_verdicts
from quorum.loading.by_name import load_generator
from quorum.loading.solving import named_evaluator
from quorum.models import SamplingParams
from quorum.models.scripted import ScriptedEngine
from quorum.reranking.strategy_selector import Calibration
from quorum.server.defaults import solve_timeout_s
from quorum.server.routes.solve import SolveRequest
from quorum.server.settings import ServeSettings
from quorum.server.worker import Models
from quorum.server.worker.main import Worker
from quorum.solving.defaults import SERIAL_RACE, SLOW_RACE, derive_defaults
from quorum.solving.options import SolverOptions
from tests.chat_server import ChatServer
from tests.stand_in import stand_in
from tests.tiny_models import save_tiny_model

QUESTION = "What is 347 times 286?"
SLIP = "347 * 286 = 99342. The answer is \\boxed{99342}."


def generator(**members):
    return type("Declaring", (ScriptedEngine,), members)(lambda prompt, seed: SLIP, name="model")


def defaults(sampler, evaluator=None, **options):
    return derive_defaults(sampler, evaluator, SolverOptions(**options), load=None)[-1]


@pytest.mark.parametrize(
    ("members", "expected"),
    [
        ({}, (32, "none", False, 60)),
        ({"max_concurrent": 64}, (32, "none", False, 60)),
        ({"is_slow": True}, (8, SLOW_RACE, True, 3600)),
        ({"is_slow": True, "max_concurrent": 8}, (8, SLOW_RACE, True, 3600)),
        ({"max_concurrent": 1}, (8, SERIAL_RACE, True, 3600)),
        ({"max_concurrent": 8}, (8, "race:3:8", True, 3600)),
    ],
)
def test_a_generator_that_keeps_its_user_waiting_gets_a_race_recalculation_and_time(members, expected):
    found = defaults(generator(**members))
    assert (found.n, found.stop, found.recalculate, found.timeout_s) == expected


def test_the_users_options_win():
    found = defaults(generator(is_slow=True), n=20, stop="none", recalculate=False)
    assert (found.n, found.stop, found.recalculate) == (20, "none", False)


def test_the_race_gives_way_to_what_needs_all_samples():
    slow = generator(is_slow=True)
    assert defaults(slow, method="aggregate").stop == "none"
    assert defaults(slow, comparisons(slow)).stop == "none"
    assert defaults(slow, written_verdicts(slow), strategy="rr.all").stop == "none"


def test_a_calibrated_evaluator_gets_all_samples_as_they_were_written():
    slow = generator(is_slow=True)
    calibrations = {"w.rr.majk": Calibration(16, 8, confidence=float, thresholds={})}
    loaded = written_verdicts(slow), calibrations
    for stop, expected in ((None, "none"), ("race:agree:2", "race:agree:2")):
        *_, found = derive_defaults(slow, "folder", SolverOptions(n=16, stop=stop), load=lambda _: loaded)
        assert (found.n, found.stop, found.recalculate) == (16, expected, False)


def test_a_slow_evaluator_only_gets_time():
    found = defaults(generator(), written_verdicts(generator(is_slow=True)))
    assert (found.n, found.stop, found.recalculate, found.timeout_s) == (32, "none", False, 3600)


def test_the_evaluator_that_is_expected_before_loading_is_the_generators_own():
    assert named_evaluator("local", None, None) == "local"
    assert named_evaluator("local", "none", None) is None


def test_python_solves_with_these_defaults():
    slow, fast = (quorum.solve(QUESTION, generator=generator(is_slow=is_slow)) for is_slow in (True, False))
    assert (slow.answer, slow.stopped is not None, slow.usage.num_samples <= 4) == ("99242", True, True)
    assert (fast.answer, fast.stopped, fast.usage.num_samples) == ("99342", None, 32)


def test_a_request_to_the_server_gets_them_too():
    slow, settings = generator(max_concurrent=1), ServeSettings()
    model = json.loads(json.dumps(Worker(Models(sampler=slow, defaults=defaults(slow)), print).description))["sampling"]
    asked, size = SolveRequest(question=QUESTION).settings(settings, model)
    assert (asked["n"], asked["stop"], asked["recalculate"]) == (8, SERIAL_RACE, True)
    assert solve_timeout_s(settings, model, max_tokens=size.max_tokens) == 3600
    assert solve_timeout_s(ServeSettings(timeout_s=5), model, max_tokens=size.max_tokens) == 5
    asked, _ = SolveRequest(question=QUESTION, n=3, stop="none", recalculate=False).settings(settings, model)
    assert (asked["n"], asked["stop"], asked["recalculate"]) == (3, None, False)


def test_the_first_lines_say_what_is_on_and_offer_only_what_works():
    assert first_lines(quorum.Solver(generator(is_slow=True))) == [
        f"Drawing up to 8 samples from model, with the stopping rule {SLOW_RACE} and recalculation.",
        "You could turn on an evaluator (--evaluator MODEL).",
    ]
    first, second = first_lines(quorum.Solver(generator()))
    assert first == "Drawing 32 samples from model."
    assert re.findall(r"--\w+", second) == ["--evaluator", "--stop", "--recalculate"]
    first, second = first_lines(quorum.Solver(generator(), method="aggregate"))
    assert "the method aggregate" in first
    assert "--stop" not in second


def test_solve_begins_with_them_and_keeps_its_output_clean(capsys):
    with stand_in() as url:
        assert main(["solve", "--generator", url, "--json", "--n", "2", "What is 2 + 3?"]) == 0
    output, errors = capsys.readouterr()
    assert errors.startswith("Drawing 2 samples from chatty.\n")
    assert "answer" in json.loads(output)


@pytest.mark.slow
def test_serve_names_the_samples_that_it_will_draw():
    """Only eight whole samples of a reasoning model fit into a request."""
    with ChatServer(lambda body: {"content": "5", "reasoning_content": "Let me see."}).running() as chat:
        options = ["--generator", chat.url, "--port", "0", "--set", "history.enabled=false"]
        command = [sys.executable, "-m", "quorum", "serve", *options]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as server:
            try:
                log = "".join(takewhile(lambda line: line != "ready\n", server.stderr))
            finally:
                server.kill()
    assert "\nDrawing 8 samples from " in log
    assert re.findall(r'"n": (\d+)', log) == ["8"]


@pytest.mark.slow
def test_a_model_on_a_cpu_is_slow_unless_it_is_tiny(tmp_path, monkeypatch):
    engine = load_generator(str(save_tiny_model(tmp_path)), device="cpu")
    assert defaults(engine).stop == "none"
    monkeypatch.setattr("quorum.models.transformers_engine.MIN_SLOW_PARAMETERS", engine.model.num_parameters())
    assert defaults(engine).stop == SLOW_RACE


@pytest.mark.slow
def test_a_model_whose_reasoning_is_turned_off_does_not_reason(tmp_path):
    folder = save_tiny_model(tmp_path, chat=True)
    (folder / "chat_template.jinja").write_text(
        "{{ messages[-1].content }}<think>{% if enable_thinking is false %}</think>{% endif %}"
    )
    engine = load_generator(str(folder), device="cpu")
    off = SamplingParams(extra_body={"chat_template_kwargs": {"enable_thinking": False}})
    assert (engine.does_reason(SamplingParams()), engine.token_limit(SamplingParams())) == (True, None)
    assert (engine.does_reason(off), engine.token_limit(off)) == (False, 2048)
