"""Sampling from real HTTP servers that fail."""

import itertools
import json
from pathlib import Path
from types import SimpleNamespace

import pytest

from quorum.cli import main
from quorum.errors import Unavailable
from quorum.generator.batch import SamplingPlan
from quorum.generator.sampling import sample_file
from quorum.models import Request, SamplingParams
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.prompts import solution_prompt
from quorum.models.remote import connection
from quorum.models.remote import pool as server_pool
from quorum.models.remote.model_server import SHORT_REQUEST
from quorum.problems import ProblemRow
from quorum.runs.batches import PAUSES_S, in_threads
from tests.faulty_server import FAULTS, MODEL, FaultyServer, text_of
from tests.processes import HANGS_S

NUM_PROBLEMS, NUM_SAMPLES = 10, 64
PLAN = SamplingPlan(num_samples=NUM_SAMPLES, params=SamplingParams(max_tokens=64), seed=3, problems_per_call=5)


@pytest.fixture(autouse=True)
def short_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connection, "FIRST_PAUSE_S", 0.01)
    monkeypatch.setattr(connection, "MAX_PAUSE_S", 0.05)
    monkeypatch.setattr(server_pool, "AVOIDED_S", 0.02)


def problems() -> list[ProblemRow]:
    return [ProblemRow(id=f"p{i}", problem=f"What is {i}?", expected_answer=str(i % 5)) for i in range(NUM_PROBLEMS)]


def test_faults_change_no_sample(tmp_path: Path) -> None:
    """With two servers, a fifth of whose replies are faults of seven kinds."""
    output = tmp_path / "rows.jsonl"
    with FaultyServer(0.2, hang_s=0.5).running() as a, FaultyServer(0.2, hang_s=0.5).running() as b:
        engine = OpenAIEngine([a.url, b.url], MODEL, timeout_s=0.4, max_retries=50)
        tally = sample_file(engine, problems(), output, plan=PLAN)
    rows = [json.loads(line) for line in output.read_text().splitlines()]
    assert [(row["id"], row["sample"]) for row in rows] == [(f"p{i}", j) for i in range(10) for j in range(64)]
    assert {row["finish_reason"] for row in rows} == {"stop"}
    assert all(row["generation"] == text_of(solution_prompt(row["problem"]), row["seed"]) for row in rows)
    assert tally is not None
    assert (tally.rows, tally.failed) == (640, 0)
    faults = a.num + b.num
    assert set(faults) == {"ok", *FAULTS}
    assert faults["ok"] + faults["hang"] >= 640  # one may be waited out on a slow machine


def test_one_server_alone_with_faults(tmp_path: Path) -> None:
    with FaultyServer(0.1, hang_s=0.6).running() as server:
        engine = OpenAIEngine(server.url, MODEL, timeout_s=0.4, max_retries=50)
        tally = sample_file(engine, problems()[:2], tmp_path / "rows.jsonl", plan=PLAN)
    assert tally is not None
    assert (tally.rows, tally.failed) == (128, 0)


def test_requests_are_spread_over_the_working_servers(monkeypatch: pytest.MonkeyPatch) -> None:
    """While one is slow, the other gets them: first a, then b."""
    monkeypatch.setattr(server_pool, "AVOIDED_S", HANGS_S)
    with FaultyServer().running() as a, FaultyServer().running() as b:
        a.may_answer = lambda: b.num["ok"] >= 20
        b.may_answer = lambda: b.num["ok"] < 20 or a.num["ok"] >= 20
        down = FaultyServer(is_down=True)
        with down.running():
            engine = OpenAIEngine([a.url, down.url, b.url], MODEL, concurrency=4)
            rows = list(
                engine.sample([Request(f"{i}", tuple(range(6))) for i in range(10)], SamplingParams(max_tokens=9))
            )
    assert len(rows) == 60
    assert min(a.num["ok"], b.num["ok"]) >= 20
    assert a.num["ok"] + b.num["ok"] == 60
    assert down.num["cut before"] < 30


def test_the_commands_keep_a_server_busy(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """Small batches overlap, and so do problems."""
    source = tmp_path / "problems.jsonl"
    source.write_text("".join(problem.to_json() + "\n" for problem in problems()))
    with FaultyServer().running() as server:
        server.may_answer = lambda: server.most_under_way > 6 or server.num.total() < 5  # the first are trials
        sample = ["sample", str(source), "--n", "3", "--batch", "1", "-o", str(tmp_path / "rows.jsonl")]
        assert main([*sample, "--generator", f"{server.url}#{MODEL}"]) == 0
        server.most_under_way = 0
        server.num.clear()
        assert main(["solve", "-i", str(source), "--n", "3", "--generator", server.url]) == 0
    assert [line.partition("\t")[0] for line in capsys.readouterr().out.splitlines()] == [f"p{i}" for i in range(10)]


def test_the_command_takes_several_urls(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    source = tmp_path / "problems.jsonl"
    source.write_text("".join(problem.to_json() + "\n" for problem in problems()))
    with FaultyServer().running() as a, FaultyServer().running() as b:
        command = ["sample", str(source), "--n", "3", "--max-tokens", "9", "-o", str(tmp_path / "rows.jsonl")]
        command.append("--generator")
        assert main([*command, f"openai:{a.url},{b.url}"]) == 0
        assert main([*command, f"openai:{a.url},{a.url}", "--overwrite"]) == 2
    assert "30 samples of 10 problems" in (told := capsys.readouterr().err)
    assert "the URLs must differ" in told
    assert a.num["ok"] + b.num["ok"] == 30
    assert min(a.num["ok"], b.num["ok"]) > 0


def test_several_models_take_turns(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    source, output = tmp_path / "problems.jsonl", tmp_path / "rows.jsonl"
    source.write_text("".join(problem.to_json() + "\n" for problem in problems()))
    with FaultyServer(model="x").running() as x, FaultyServer(model="y").running() as y:
        models = ["--generator", x.url, "--generator", y.url, "--max-tokens", "9", "--n", "5"]
        assert main(["sample", str(source), *models, "-o", str(output)]) == 0
        assert main(["solve", "What is 1?", *models]) == 0
    rows = [json.loads(line) for line in output.read_text().splitlines()]
    assert [row["model"] for row in rows] == ["x", "y", "x", "y", "x"] * NUM_PROBLEMS
    assert len({row["seed"] for row in rows}) == len(rows)
    assert "The samples come from several models: 3 of x, 2 of y." in capsys.readouterr().out


def test_retries_an_unavailable_server_and_then_resumes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The server fails after the first batch, until the first run gives up."""
    monkeypatch.setattr("quorum.runs.batches.time.sleep", lambda _: None)
    output = tmp_path / "rows.jsonl"
    with FaultyServer().running() as server:
        engine = OpenAIEngine(server.url, MODEL, max_retries=0)

        def go_down(_: object) -> None:
            server.is_down = True

        with pytest.raises(Unavailable, match="cannot connect"):
            sample_file(engine, problems(), output, plan=PLAN, on_batch=go_down)
        assert capsys.readouterr().err.count("Finished work is kept; trying again in") == len(PAUSES_S)
        server.is_down = False
        resumed: list[int] = []
        tally = sample_file(engine, problems(), output, plan=PLAN, on_resume=resumed.append)
    assert resumed == [320]
    assert tally is not None
    assert (tally.rows, tally.failed) == (640, 0)


def test_texts_that_a_server_cannot_return_do_not_cost_the_others(tmp_path: Path) -> None:
    with FaultyServer(refuses=lambda seed: seed % 16 == 1).running() as server:
        engine = OpenAIEngine(server.url, MODEL, max_retries=2)
        tally = sample_file(engine, problems(), tmp_path / "rows.jsonl", plan=PLAN)
    rows = [json.loads(line) for line in (tmp_path / "rows.jsonl").read_text().splitlines()]
    failed = [row for row in rows if row["finish_reason"] == "error"]
    assert tally is not None
    assert 0 < len(failed) == tally.failed < 100
    assert all(row["seed"] % 16 == 1 and "status 500: not now" in row["error"] for row in failed)
    samples = [count for (prompt, _), count in server.answered.items() if prompt != SHORT_REQUEST.prompt]
    assert samples == [1] * (640 - len(failed))


def test_a_server_that_restarts_within_a_batch_answers_nothing_twice(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    with FaultyServer().running() as server:
        waiting = SimpleNamespace(sleep=lambda _: setattr(server, "is_down", False))
        monkeypatch.setattr("quorum.runs.batches.time", waiting)
        count = itertools.count()

        def go_down(_: object) -> None:
            server.is_down |= next(count) == 100

        engine = OpenAIEngine(server.url, MODEL, max_retries=1)
        tally = sample_file(
            engine, problems(), tmp_path / "rows.jsonl", plan=PLAN, backend=in_threads, on_completion=go_down
        )
    assert "Finished work is kept; trying again in" in capsys.readouterr().err
    assert tally is not None
    assert (tally.rows, tally.failed) == (640, 0)
    assert {count for (prompt, _), count in server.answered.items() if prompt != SHORT_REQUEST.prompt} == {1}
