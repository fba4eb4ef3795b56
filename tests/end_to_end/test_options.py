"""Every option of a solver goes through every route: it has its effect there, or is refused by name."""

import contextlib
import io
import json
from dataclasses import dataclass, field
from itertools import count, product
from pathlib import Path

import httpx2 as httpx
import pytest
import yaml

import quorum
from quorum.cli import main
from quorum.server.settings import SETTINGS
from quorum.solving.options import OPTIONS
from tests.chat_server import ChatServer, serving
from tests.conditions import needs_bubblewrap

QUESTION = "What is 1 of 2?"
TEXTS = [r"\boxed{7}", r"\boxed{7}", r"\boxed{50\%}", "It is 0.2 + 0.2 = 0.5."]  # the judge rejects 7
pytestmark = needs_bubblewrap


@dataclass
class Case:
    """A value, and what shows its effect in the requests to the model and the result. None: every route refuses it."""

    value: object
    has_effect: object
    needs: dict = field(default_factory=dict)


def sent(name, value):
    return Case(value, lambda asked, _: all(body.get(name) == value for body in asked))


def says(value, text):
    return Case(value, lambda asked, _: all(text in json.dumps(body) for body in asked))


def counts(result):
    return [cluster["count"] for cluster in result["clusters"]]


CASES = {
    "n": Case(3, lambda asked, _: len(asked) == 3),
    "seed": Case(9, lambda asked, _: quorum.seeds.sample_seed(9, QUESTION, 0) in [body["seed"] for body in asked]),
    "device": Case("cpu", None),
    "precision": Case("bf16", None),
    "max_risk": Case(0.1, None),
    "run_code": says(True, "run_python"),
    "method": Case("aggregate", lambda asked, _: len(asked) == 12),
    "rounds": Case(2, lambda asked, _: len(asked) == 8, {"method": "aggregate"}),
    "strategy": Case("maj1", lambda _, result: result["answer"] == "7"),
    "k": Case(1, lambda _, result: result["answer"] == "7"),
    "top_n": Case(1, lambda _, result: result["answer"] != "7", {"strategy": "maj1.topn"}),
    "scoring": Case(
        "all",
        lambda _, result: result["usage"]["evaluator_calls"] == 3 * quorum.models.names.NUM_VERDICTS,
        {"strategy": "rr.all"},
    ),
    "recalculate": Case(True, lambda _, result: "0.4" in [cluster["answer"] for cluster in result["clusters"]]),
    "stop": Case("race:1:1", lambda asked, _: len(asked) == 1),
    "policy": Case({"percent": "fraction"}, lambda _, result: counts(result) == [2, 2]),
    "last_number": Case(False, lambda _, result: counts(result) == [2, 1]),
    "prompt": says("Mine: {problem}", "Mine: "),
    "solutions": says("programs", "Write a Python program"),
    "system": says("Be kind.", "Be kind."),
    "chat": Case(False, lambda asked, _: all("prompt" in body for body in asked)),
    "extra_body": says({"own": 1}, '"own": 1'),
    **{name: sent(name, 0.25) for name in ("temperature", "top_p", "min_p", "presence_penalty")},
    **{name: sent(name, 77) for name in ("top_k", "max_tokens")},
}


class Refused(Exception):
    pass


def flags(options):
    for name, value in options.items():
        flag = name.replace("_", "-")
        if isinstance(value, bool):
            yield f"--{flag}" if value else f"--no-{flag}"
        else:
            yield from (f"--{flag}", value if isinstance(value, str) else json.dumps(value))


def command(*arguments):
    with (
        contextlib.redirect_stdout(io.StringIO()) as output,
        contextlib.redirect_stderr(io.StringIO()) as errors,
        contextlib.suppress(SystemExit),
    ):
        if main(list(arguments)) == 0:
            return json.loads(output.getvalue() or "null")
    raise Refused(errors.getvalue())


def config(options):
    settings = {"sampling": {}}
    for name, value in options.items():
        section, _, key = SETTINGS[name].rpartition(".")
        (settings[section] if section else settings)[key] = value
    Path("serve.yaml").write_text(yaml.safe_dump(settings))
    return "--config", "serve.yaml"


def post(url, **body):
    response = httpx.post(url, json=body, timeout=None)
    if response.status_code == 422:
        raise Refused(response.text)
    return response.raise_for_status().json()


@dataclass
class Routes:
    models: dict
    url: str

    def python(self, options):
        try:
            return quorum.Solver.from_dict(self.models | options).solve(QUESTION).as_dict()
        except quorum.InputError as error:
            raise Refused(error) from error

    def solve(self, options):
        return command("solve", QUESTION, "--json", *flags(self.models | options))

    def solve_config(self, options):
        return command("solve", QUESTION, "--json", *config(self.models | options))

    def sample(self, options):
        Path("problems.jsonl").write_text(json.dumps({"id": QUESTION, "problem": QUESTION}))
        own = {"generator": self.models["generator"], "n": self.models["n"], **options}
        return command("sample", "problems.jsonl", "-o", "rows.jsonl", *flags(own))

    def http(self, options):
        return post(f"{self.url}/solve", question=QUESTION, **options)

    def chat(self, options):
        options = {"stop_rule" if name == "stop" else name: value for name, value in options.items()}
        messages = [{"role": "user", "content": QUESTION}]
        return post(
            f"{self.url}/v1/chat/completions", model="quorum", messages=messages, **{"temperature": 0, **options}
        )["quorum"]


@pytest.fixture(scope="module")
def model():
    with ChatServer(lambda body: {"content": "5"}, takes_text=True).running() as server:
        yield server


@pytest.fixture(scope="module")
def routes(model):
    with ChatServer(lambda body: {"content": f"Verdict: {'in' * ('{7}' in str(body))}correct"}).running() as judge:
        models = {"generator": model.url, "evaluator": f"verdicts:{judge.url}", "n": len(TEXTS)}
        with serving(*flags(models), "--set", "cache_entries=0") as url:
            yield Routes(models, url)


@pytest.fixture
def outcome(model, tmp_path, monkeypatch):
    """The requests to the model, and the result of a route."""
    monkeypatch.chdir(tmp_path)

    def run(route, options):
        numbers = count()
        model.reply = lambda body: {"content": TEXTS[next(numbers) % len(TEXTS)] if QUESTION in str(body) else "5"}
        model.asked.clear()
        result = route(options)
        return [body for body in model.asked if QUESTION in str(body)], result

    return run


ROUTES = ("python", "solve", "solve_config", "sample", "http", "chat")
ABBREVIATIONS = [("k", "sample")]  # there, released scripts may write --k for --keep-fields


@pytest.mark.parametrize(("name", "route"), [pair for pair in product(OPTIONS, ROUTES) if pair not in ABBREVIATIONS])
def test_an_option_has_its_effect_or_is_refused_by_name(routes, outcome, name, route):
    case, refusal = CASES[name], None
    try:
        asked, result = outcome(getattr(routes, route), {name: case.value, **case.needs})
    except Refused as error:
        refusal = str(error).replace("-", "_")
    if refusal is None:
        assert asked
        assert case.has_effect(asked, result)
    else:
        assert any(option in refusal for option in (name, *case.needs))
        assert case.has_effect is None or route not in ("python", "solve_config")


@pytest.mark.parametrize("name", [name for name in OPTIONS if CASES[name].has_effect])
def test_a_setting_has_its_effect_on_both_routes_of_the_server(routes, outcome, name):
    case = CASES[name]
    assert not case.has_effect(*outcome(routes.python, case.needs)), "the case would pass without its option"
    with serving(*config({**routes.models, **case.needs, name: case.value})) as url:
        for route in (Routes({}, url).http, Routes({}, url).chat):
            assert case.has_effect(*outcome(route, {}))


def test_none_is_not_the_default(routes, outcome):
    asked, result = outcome(routes.solve_config, {"evaluator": "none", "method": "refine", "stop": "none"})
    assert (result["strategy"], "Verdict" in str(asked)) == ("maj1", False)


def test_a_plan_is_served_with_its_grading_options(routes, outcome):
    Path("problems.jsonl").write_text(
        "".join(json.dumps({"problem": f"{QUESTION} {i}", "answer": "7"}) + "\n" for i in range(30))
    )
    assert (
        main(["sample", "problems.jsonl", "--generator", routes.models["generator"], "--n", "4", "-o", "rows.jsonl"])
        == 0
    )
    assert main(["plan", "rows.jsonl", "--percent", "fraction", "--no-reranker", "-o", "plan"]) == 0
    with serving("--config", "plan/serve.yaml") as url:
        assert counts(outcome(Routes({}, url).http, {"n": 4, "stop": "none"})[1]) == [2, 2]
        assert counts(post(f"{url}/v1/rerank", candidates=[{"text": text} for text in TEXTS])) == [2, 2]
