"""Every evaluator and selector, through every entry point: each cell has the same result, or a refusal that says why.

Strategies, registered selectors and ways to ask a model join the table by themselves. A new kind of evaluator is an
entry in EVALUATORS, a new entry point one in CHOOSING or SCORING; a test fails for a route that is in neither.
"""

import contextlib
import io
import json
import zlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from itertools import product
from pathlib import Path
from typing import Any

import pytest
from starlette.testclient import TestClient

import quorum
from quorum.cli import main
from quorum.loading import by_name
from quorum.models import Completion
from quorum.models.names import ASKING, COMPARE, VERDICTS
from quorum.reranking.scoring_rules import SCORING_RULES
from quorum.reranking.selector import SELECTORS
from quorum.reranking.strategies import ALIASES, STRATEGIES
from quorum.server.app import create_app
from quorum.server.settings import ServeSettings
from tests.cards import calibrated_card
from tests.processes import wait_until
from tests.recorded_models import RECORDED, RecordedModels, Shortest, demo_problems, load_recorded, rows_of
from tests.tiny_models import save_tiny_model
from tests.tiny_rewards import save_tiny_probe, save_tiny_reward

pytestmark = pytest.mark.slow

SIZES = (1, 4, 64)
NEW, OLD, LARGE = "reranker.json", "first-reranker.json", "reranker-of-200-problems.json"
CALIBRATED = "calibrated verdict model"
FOLDERS: dict[str, Callable[[Path], Path]] = {
    "verdict model": lambda folder: save_tiny_model(folder, max_position_embeddings=2048),
    "reward model": lambda folder: save_tiny_reward(folder, "one label", max_position_embeddings=2048),
    "probe": lambda folder: save_tiny_probe(folder, max_position_embeddings=2048),
    CALIBRATED: lambda folder: save_tiny_model(folder, card=calibrated_card(32, 0.99), max_position_embeddings=2048),
}
EVALUATORS = ("none", *(f"{method}{RECORDED}" for method in ASKING), *FOLDERS, NEW, OLD)
COMPARING = (f"{COMPARE}{RECORDED}", OLD)
FIRST_VERSION = {"kind": "reranker", "version": 1, "checks": {"share": {"weight": 2.0}, "tokens": {"weight": -1}}}


class Refused(Exception):
    """Exit code 2, status 422 or InputError, with its message."""


@dataclass(frozen=True)
class Cell:
    """A question with its options. `server` has the same evaluator."""

    folder: Path
    server: TestClient
    evaluator: str
    question: str
    n: int
    options: dict[str, Any] = field(default_factory=dict)
    given: list[dict[str, Any]] | None = None

    @property
    def rows(self) -> list[dict[str, Any]]:
        return self.given or rows_of(self.question, self.n)

    @property
    def flags(self) -> list[str]:
        return [text for name, value in self.options.items() for text in (f"--{name.replace('_', '-')}", str(value))]

    def file(self, rows: list[dict[str, Any]]) -> str:
        path = self.folder / "samples.jsonl"
        path.write_text("".join(json.dumps(row) + "\n" for row in rows))
        return str(path)

    def scored(self, rows: list[dict[str, Any]]) -> str:
        output = str(self.folder / "scored.jsonl")
        command("score", self.file(rows), "--evaluator", self.evaluator, "-o", output, "--overwrite")
        return output

    def post(self, route: str, **body: Any) -> Any:
        response = self.server.post(route, json=body)
        if response.status_code == 422:
            raise Refused(response.text)
        assert response.status_code == 200, response.text
        return response.json()


def command(*arguments: str) -> list[dict[str, Any]]:
    with contextlib.redirect_stdout(io.StringIO()) as out, contextlib.redirect_stderr(io.StringIO()) as errors:
        code = main(arguments)
    if code == 2:
        raise Refused(errors.getvalue())
    assert code == 0, errors.getvalue()
    return [json.loads(line) for line in out.getvalue().splitlines()]


def python_rerank(cell: Cell) -> dict[str, Any]:
    evaluator = None if cell.evaluator == "none" else cell.evaluator
    found = quorum.rerank(cell.rows, evaluator=evaluator, **cell.options)
    return {name: getattr(found, name) for name in ("answer", "confidence", "confidence_kind", "strategy")}


def rerank_command(cell: Cell) -> dict[str, Any]:
    evaluator = [] if cell.evaluator == "none" else ["--evaluator", cell.evaluator]
    return command("rerank", cell.file(cell.rows), *(evaluator or ["--workers", "1"]), *cell.flags)[0]


def score_then_rerank(cell: Cell) -> dict[str, Any]:
    file = cell.file(cell.rows) if cell.evaluator == "none" else cell.scored(cell.rows)
    return command("rerank", file, "--workers", "1", *cell.flags)[0]


def rerank_route(cell: Cell) -> dict[str, Any]:
    facts = ("model", "num_generated_tokens", "finish_reason", "temperature")
    rows = {row["sample"]: row for row in cell.rows}.values()  # a request has no numbers that could repeat
    candidates = [{"text": row["generation"], **{name: row.get(name) for name in facts}} for row in rows]
    return cell.post("/v1/rerank", question=cell.question, candidates=candidates, **cell.options)


def chat_route(cell: Cell) -> dict[str, Any]:
    messages = [{"role": "user", "content": cell.question}]
    return cell.post("/v1/chat/completions", model="any", messages=messages, n=cell.n, seed=0, **cell.options)["quorum"]


def responses_route(cell: Cell) -> dict[str, Any]:
    return cell.post("/v1/responses", model="any", input=cell.question, n=cell.n, seed=0, **cell.options)["quorum"]


CHOOSING: dict[str, Callable[[Cell], dict[str, Any]]] = {
    "Solver": lambda c: quorum.Solver(evaluator=c.evaluator, n=c.n, **c.options).solve(c.question).as_dict(),
    "quorum.rerank": python_rerank,
    "solve": lambda c: command("solve", c.question, "--evaluator", c.evaluator, "--n", str(c.n), "--json", *c.flags)[0],
    "rerank": rerank_command,
    "score, then rerank": score_then_rerank,
    "/solve": lambda c: c.post("/solve", question=c.question, n=c.n, **c.options),
    "/v1/rerank": rerank_route,
    "/v1/chat/completions": chat_route,
    "/v1/responses": responses_route,
}


def score_command(cell: Cell, texts: list[str]) -> list[float]:
    rows = [{"id": "0", "sample": i, "problem": cell.question, "generation": text} for i, text in enumerate(texts)]
    return [json.loads(line)["reward_model_score"] for line in Path(cell.scored(rows)).read_text().splitlines()]


def reward_route(cell: Cell, texts: list[str]) -> list[float]:
    query = [cell.question + text for text in texts]
    return cell.post("/get_reward", query=query, prompts=[cell.question] * len(texts))["rewards"]


SCORING: dict[str, Callable[[Cell, list[str]], list[float]]] = {
    "/v1/score": lambda c, texts: c.post("/v1/score", question=c.question, solutions=texts)["scores"],
    "score": score_command,
    "/get_reward": reward_route,
    "/verify": lambda c, texts: [c.post("/verify", question=c.question, answer=text)["confidence"] for text in texts],
}


@pytest.fixture(scope="module")
def cells(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], Cell]]:
    """Makes a cell for an evaluator. Each gets a server, and the reranker learns from other problems."""
    folder, problems = tmp_path_factory.mktemp("choosing"), demo_problems()
    quorum.train_reranker([row for rows in list(problems.values())[-50:] for row in rows]).save(folder / NEW)
    quorum.train_reranker([row for rows in problems.values() for row in rows[:4]]).save(folder / LARGE)
    (folder / OLD).write_text(json.dumps(FIRST_VERSION))
    by_length = sorted(list(problems)[:-50], key=lambda text: sum(len(text + r["generation"]) for r in problems[text]))
    question = next(text for text in by_length if len({quorum.extract(r["generation"]) for r in rows_of(text, 4)}) == 4)
    found: dict[str, Cell] = {}
    with contextlib.ExitStack() as stack, pytest.MonkeyPatch.context() as patch:
        patch.setattr(by_name, "load_generator", load_recorded)
        patch.setitem(SELECTORS, Shortest.name, Shortest())

        def cell(kind: str) -> Cell:
            if kind not in found:
                name = str(folder / kind) if kind in (NEW, OLD, LARGE) else kind
                name = str(FOLDERS[kind](folder / kind)) if kind in FOLDERS else name
                load = RecordedModels(None if name == "none" else name)
                app = create_app(ServeSettings(), load, preload=["tests.recorded_models"])
                server = stack.enter_context(TestClient(app, base_url="http://localhost"))
                wait_until(lambda: app.state.service.worker.is_ready and app.state.service.text_worker.is_ready)
                found[kind] = Cell(folder, server, name, question, 4)
            return found[kind]

        yield cell


def row_of(cell: Cell) -> dict[str, Any]:
    """The result of each entry point, or its refusal as a string."""
    found: dict[str, Any] = {}
    for name, choose in CHOOSING.items():
        if cell.n == 1 and choose in (chat_route, responses_route):
            continue  # a chat always votes: `n: 1` means the default there
        try:
            result = choose(cell)
            found[name] = {key: result[key] for key in ("answer", "confidence", "confidence_kind", "strategy")}
        except (Refused, quorum.InputError) as error:
            found[name] = str(error)
    return found


def same_result(cell: Cell) -> dict[str, Any]:
    row = row_of(cell)
    first = row["Solver"]
    assert isinstance(first, dict), first
    assert row == dict.fromkeys(row, pytest.approx(first, abs=1e-4))
    return first


def same_refusal(cell: Cell, why: str) -> None:
    row = row_of(cell)
    assert {name: found for name, found in row.items() if not (isinstance(found, str) and why in found)} == {}


@pytest.mark.parametrize("n", SIZES)
@pytest.mark.parametrize("kind", EVALUATORS)
def test_default_options(cells: Callable[[str], Cell], kind: str, n: int) -> None:
    """The first four samples all differ, so a vote among them is a tie."""
    options = {"scoring": "exact"} if kind.startswith(VERDICTS) else {}  # its default, but not that of a scored file
    assert same_result(replace(cells(kind), n=n, options=options))["answer"] is not None


@pytest.mark.parametrize("scoring", SCORING_RULES)
@pytest.mark.parametrize("kind", [f"{VERDICTS}{RECORDED}", "reward model"])
def test_every_scoring_rule(cells: Callable[[str], Cell], kind: str, scoring: str) -> None:
    assert same_result(replace(cells(kind), n=12, options={"scoring": scoring}))["answer"] is not None


@pytest.mark.parametrize(
    ("strategy", "n"), [*product([*STRATEGIES, *SELECTORS, Shortest.name], SIZES), *product(ALIASES, [4])]
)
def test_every_selector(cells: Callable[[str], Cell], strategy: str, n: int) -> None:
    assert same_result(replace(cells(NEW), n=n, options={"strategy": strategy}))["answer"] is not None


FIVE, SIX = {"generation": "The answer is 5."}, {"generation": "The answer is 6."}
FAILED = {"generation": "", "finish_reason": "error"}
CUT_OFF = {"generation": "First we take the 6 apples and", "finish_reason": "length"}
ODD_SAMPLES = {  # the rows, and the answer and confidence of the majority vote
    "failed": ([FIVE, FAILED, FIVE, FAILED], "5", 1.0),
    "greedy": ([SIX | {"temperature": 0}, FIVE, SIX, FIVE], "5", 2 / 3),
    "greedy and failed": ([SIX | {"temperature": 0}, FAILED], "6", 1.0),
    "all greedy": ([SIX | {"temperature": 0}] * 2 + [FIVE], "6", 2 / 3),
    "cut off": ([FIVE, CUT_OFF, CUT_OFF, CUT_OFF], "5", 1 / 4),
    "same text": ([SIX, FIVE, FIVE], "5", 2 / 3),
    "same row": ([FIVE, FIVE, *[SIX | {"sample": 2}] * 3], "5", 2 / 3),
}


@pytest.mark.parametrize("kind", ["none", NEW])
@pytest.mark.parametrize("case", ODD_SAMPLES)
def test_the_same_samples_vote_everywhere(cells: Callable[[str], Cell], kind: str, case: str) -> None:
    samples, answer, confidence = ODD_SAMPLES[case]
    cell = cells(kind)
    usual = {"id": "0", "problem": cell.question, "finish_reason": "stop", "model": "recorded"}
    usual["num_generated_tokens"] = 7
    cell = replace(cell, given=[{**usual, "sample": i, **row} for i, row in enumerate(samples)])
    results = [choose(cell) for choose in (python_rerank, rerank_command, score_then_rerank, rerank_route)]
    if not case.startswith(("greedy", "all greedy", "same row")):  # a solver draws no such samples
        solver = quorum.Solver(Replayed(cell.rows), cell.evaluator, n=len(samples))
        results.append(solver.solve(cell.question).as_dict())
    outcomes = [(result["answer"], result["confidence"]) for result in results]
    expected = (answer, confidence) if kind == "none" else outcomes[0]
    assert outcomes == [(expected[0], pytest.approx(expected[1], abs=1e-4))] * len(results)


@dataclass
class Replayed:
    rows: list[dict[str, Any]]
    name: str = "recorded"

    def sample(self, requests: Any, params: Any) -> Iterator[Completion]:
        return (Completion(0, i, row["generation"], 7, 0, row["finish_reason"]) for i, row in enumerate(self.rows))


def test_stored_confidences_do_not_hold_for_other_clusters(cells: Callable[[str], Cell]) -> None:
    cell = cells(NEW)
    unmarked = {**cell.rows[0], "generation": "She has 3 boxes, so that makes 36"}
    scored = cell.scored([unmarked, *cell.rows[1:]])

    def kind(*options: str) -> str:
        return command("rerank", scored, "--workers", "1", *options)[0]["confidence_kind"]

    assert kind() == kind("--re-extract") == "calibrated"
    assert kind("--re-extract", "--no-last-number") == "score share"


def test_the_reranker_can_be_asked_for_by_name(cells: Callable[[str], Cell]) -> None:
    assert same_result(replace(cells(NEW), options={"strategy": "reranker"})) == same_result(cells(NEW))
    same_refusal(replace(cells("none"), options={"strategy": "reranker"}), "needs a reranker")
    text = repr(quorum.Solver(evaluator=cells(NEW).evaluator, n=4).solve(cells(NEW).question))
    assert "Chosen by the reranker" in text
    assert "rr.all" not in text


@pytest.mark.parametrize(("kind", "n"), [(LARGE, 1), (LARGE, 4), (CALIBRATED, 32)])
def test_a_calibrated_confidence_limits_the_risk(cells: Callable[[str], Cell], kind: str, n: int) -> None:
    found = same_result(replace(cells(kind), n=n, options={"max_risk": 0.2}))
    assert (found["confidence_kind"], found["answer"]) == ("calibrated", None)
    assert found["confidence"] < 0.8


def test_a_reranker_from_few_problems_does_not(cells: Callable[[str], Cell]) -> None:
    same_refusal(replace(cells(NEW), options={"max_risk": 0.2}), "200 problems")


@pytest.mark.parametrize("kind", EVALUATORS)
def test_no_other_does(cells: Callable[[str], Cell], kind: str) -> None:
    """Nothing was calibrated for 64 samples."""
    same_refusal(replace(cells(kind), n=64, options={"max_risk": 0.2}), "calibrated")


@pytest.mark.parametrize(("kind", "why"), [("none", "w.rr needs"), (OLD, "Train it again")])
def test_a_weighted_vote_needs_scores_of_single_solutions(cells: Callable[[str], Cell], kind: str, why: str) -> None:
    same_refusal(replace(cells(kind), options={"strategy": "weighted"}), why)


@pytest.mark.parametrize("kind", EVALUATORS[1:])
def test_a_solution_has_one_score(cells: Callable[[str], Cell], kind: str) -> None:
    cell = replace(cells(kind), question="3 dogs have 4 legs each. How many legs is that?")
    texts = ["3 * 4 = 12\n#### 12", "3 * 4 = 14\n#### 14", "banana #### 77"]
    together = SCORING["/v1/score"](cell, texts)
    assert SCORING["score"](cell, texts) == pytest.approx(together, abs=1e-4)
    for name in ("/get_reward", "/verify"):
        if kind in COMPARING:
            with pytest.raises(Refused, match="only compares solutions"):
                SCORING[name](cell, texts)
        else:
            assert SCORING[name](cell, texts) == pytest.approx(together, abs=1e-4)
    assert kind != NEW or together[0] > max(together[1:])


def test_named_scores_reach_the_selector(cells: Callable[[str], Cell], tmp_path: Path) -> None:
    """The reranker learns that `oracle_score` is nearly always right. Then it follows that column to any answer."""
    cell, known = cells("none"), [row for rows in list(demo_problems().values())[-30:] for row in rows[:6]]
    is_right = [quorum.grade(row["generation"], expected=row["expected_answer"]) for row in known]
    taught = [{**row, "oracle_score": 0.1 + 0.8 * right} for row, right in zip(known, is_right, strict=True)]
    reranker = str(tmp_path / NEW)
    quorum.train_reranker(taught, scores=["oracle_score"]).save(reranker)
    app = create_app(ServeSettings(), RecordedModels(reranker), preload=["tests.recorded_models"])
    with TestClient(app, base_url="http://localhost") as server:
        wait_until(lambda: app.state.service.worker.is_ready)
        for favourite in (0, 3):
            scores = [0.9 if i == favourite else 0.1 for i in range(4)]
            rows = [{**row, "oracle_score": score} for row, score in zip(cell.rows, scores, strict=True)]
            texts = [row["generation"] for row in rows]
            given = [{"text": row["generation"], "scores": {"oracle_score": row["oracle_score"]}} for row in rows]
            chosen = (
                quorum.rerank(texts, {"oracle_score": scores}, problem=cell.question, evaluator=reranker).index,
                command("rerank", cell.file(rows), "--evaluator", reranker, "--workers", "1")[0]["sample"],
                command("rerank", replace(cell, evaluator=reranker).scored(rows), "--workers", "1")[0]["sample"],
                server.post("/v1/rerank", json={"question": cell.question, "candidates": given}).json()["index"],
            )
            assert chosen == (favourite,) * 4


def test_a_score_can_go_into_a_named_column(cells: Callable[[str], Cell]) -> None:
    cell = cells(NEW)
    usual = [json.loads(line) for line in Path(cell.scored(cell.rows)).read_text().splitlines()]
    output = cell.folder / "named.jsonl"
    command("score", cell.file(cell.rows), "--evaluator", cell.evaluator, "--column", "own_score", "-o", str(output))
    expected = [{**row, "own_score": found["reward_model_score"]} for row, found in zip(cell.rows, usual, strict=True)]
    assert [json.loads(line) for line in output.read_text().splitlines()] == expected


@pytest.mark.parametrize("n", SIZES)
def test_report_and_plan_measure_what_rerank_does(cells: Callable[[str], Cell], n: int, tmp_path: Path) -> None:
    """Every third problem has no scores. Where no tie is broken at random, the estimates are `rerank`'s outcomes."""
    rows = [
        {**row, "reward_model_score": None if i % 3 == 0 else zlib.crc32(f"{i} {row['sample']}".encode()) / 2**32}
        for i, question in enumerate(list(demo_problems())[:6])
        for row in rows_of(question, n)
    ]
    file = cells("none").file(rows)
    quorum.report(file, page_mb=0).save(tmp_path / "report")
    reported = {p["id"]: p for p in map(json.loads, (tmp_path / "report/per_problem.jsonl").read_text().splitlines())}
    plans = quorum.plan(file, n=n, k=8, stop=(), reranker=False).plans
    for name in (*STRATEGIES, *SELECTORS):
        values = []
        for chosen in command("rerank", file, "--strategy", name, "--workers", "1"):
            problem = reported[chosen["id"]]
            values += [found["value"] for found in problem["values"] if found["name"] == name][-1:]
            assert chosen["tied"] or values[-1] == pytest.approx(float(chosen["correct"])), name
            assert name in SELECTORS or problem["selections"][name]["sample"] == chosen["sample"]
        assert len(values) == len(reported)
        for plan in (plan for plan in plans if (plan.strategy, plan.stop) == (name, None)):
            assert plan.accuracy == pytest.approx(sum(values) / len(values)), name
    assert {plan.strategy for plan in plans} >= {"maj1", "w.rr", *SELECTORS}


def test_a_plan_with_a_registered_selector_can_be_run(cells: Callable[[str], Cell], tmp_path: Path) -> None:
    """The right solution is the shortest and has one vote of four, so n samples contain it with a chance of n / 4."""
    rows = [
        {"id": str(i), "sample": j, "problem": f"{i} + 1?", "expected_answer": str(i + 1), "generation": text}
        for i in range(100)
        for j, text in enumerate([f"#### {i + 1}", *[f"It stays the same.\n#### {i}"] * 3])
    ]
    found = quorum.plan(cells("none").file(rows), target=0.9, reranker=False, generator=RECORDED)
    accuracies = {plan.n: plan.accuracy for plan in found.plans if plan.strategy == Shortest.name}
    assert accuracies == pytest.approx({n: n / 4 for n in accuracies}, abs=0.05)
    found.save(tmp_path)
    (solved,) = command("solve", cells("none").question, "--config", str(tmp_path / "serve.yaml"), "--json")
    assert (solved["strategy"], solved["usage"]["num_samples"]) == (Shortest.name, 4)


def test_every_route_is_in_the_table(cells: Callable[[str], Cell]) -> None:
    routes = {route.path for route in cells("none").server.app.routes if "POST" in getattr(route, "methods", ())}
    assert routes - {*CHOOSING, *SCORING} == {"/v1/solve", "/v1/explain"}  # /solve's other name, and the page's
