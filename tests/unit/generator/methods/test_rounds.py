"""Methods with rounds, through Python, commands, the server and reports."""

import json
import random
import re
from pathlib import Path

import pytest

import quorum
from quorum.answers.finding.proofs import asks_for_proof
from quorum.cli import main
from quorum.errors import InputError, Unavailable
from quorum.generator.batch import SamplingPlan
from quorum.generator.methods import METHODS
from quorum.generator.methods.method import Method, Task
from quorum.generator.sampling import sample_file
from quorum.models import SamplingParams
from quorum.models.scripted import ScriptedEngine
from quorum.problems import ProblemRow
from quorum.samples import read_rows
from quorum.solving.defaults import default_critic
from quorum.solving.events import RoundStarted, SampleDrawn
from tests.chat_server import ChatServer, serving
from tests.unit.generator.methods.test_python import post

QUESTION, PROOF = "What is 6 * 7?", "Prove that 6 * 7 is even."


def writes(prompt, seed):
    """A model that is right on a third of its first attempts, and recognizes the right answer when it reads it."""
    if prompt.startswith("Check a solution"):
        return "Fine.\nVerdict: correct" if "{42}" in prompt else "The product is wrong.\nVerdict: incorrect"
    read = re.findall(r"boxed\{(\d+)\}", prompt)
    answer = 42 if "42" in read or "product is wrong" in prompt else random.Random(seed).choice([41, 42, 43])
    return f"Try {seed % 1000}: \\boxed{{{answer}}}"


def chat_reply(body):
    return {"content": writes(body["messages"][-1]["content"], body["seed"]), "reasoning_content": "Secret."}


@pytest.fixture
def server():
    with ChatServer(chat_reply).running() as chat:
        yield chat


def problem_file(folder, number=6):
    lines = (json.dumps({"id": str(i), "problem": f"{i}. {QUESTION}", "expected_answer": "42"}) for i in range(number))
    (folder / "problems.jsonl").write_text("\n".join(lines))
    return str(folder / "problems.jsonl")


@pytest.mark.parametrize(("method", "num_parents"), [("aggregate", 4), ("refine", 1)])
def test_the_last_round_votes_and_agreement_ends_the_loop(method, num_parents):
    plain = quorum.Solver(ScriptedEngine(writes), n=6).solve(QUESTION)
    *events, last = quorum.Solver(ScriptedEngine(writes), n=6, method=method, rounds=9).events(QUESTION)
    drawn = [event.candidate for event in events if isinstance(event, SampleDrawn)]
    assert [c.generation for c in drawn[:6]] == [c.generation for c in plain.candidates]
    rounds = [event for event in events if isinstance(event, RoundStarted)]
    assert 1 <= len(rounds) < 4
    solved = last.solution
    assert (solved.answer, len(solved.clusters), solved.degraded) == ("42", 1, False)
    assert tuple(c.sample for c in solved.candidates) == rounds[-1].samples
    assert all(len(c.parents) == num_parents and max(c.parents) < 6 * c.round for c in solved.candidates)
    assert solved.usage.completion_tokens == sum(c.num_tokens for c in drawn)
    assert f"took {len(rounds) + 1} of 9 rounds, since the answers agree" in str(solved)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("method", "options"), [("aggregate", []), ("refine", []), ("refine", ["--workers", "1"])], ids=str
)
def test_files_and_the_solver_agree_and_no_reasoning_is_passed_on(server, tmp_path, method, options):
    problems, samples, answers = problem_file(tmp_path, 2), tmp_path / "samples.jsonl", tmp_path / "answers.jsonl"
    shared = ["--generator", server.url, "--n", "4", "--method", method, "--rounds", "2"]
    assert main(["sample", problems, *shared, "-o", str(samples), *options]) == 0
    assert main(["solve", "-i", problems, *shared, "--strategy", "maj1", "-o", str(answers)]) == 0
    assert not any("Secret" in json.dumps(body) for body in server.asked)
    rows = list(read_rows([samples]))
    assert {(row.round, bool(row.parents)) for row in rows} == {(0, False), (1, True)}
    assert all(("critique" in row.model_extra) == (method == "refine") for row in rows if row.sample == 0)
    assert main(["rerank", str(samples), "-o", str(tmp_path / "chosen.jsonl")]) == 0
    chosen, solved = (
        [json.loads(line) for line in path.read_text().splitlines()] for path in (tmp_path / "chosen.jsonl", answers)
    )
    assert [(one["sample"], one["solution"]) for one in chosen] == [(one["sample"], one["solution"]) for one in solved]


@pytest.mark.parametrize("num_replies", [3, 10, 19])
def test_an_interrupted_run_repeats_nothing(tmp_path, num_replies):
    asked = []

    def run(name, limit=None):
        def counted(prompt, seed):
            if len(asked) == limit:
                raise KeyboardInterrupt
            asked.append((prompt, seed))
            return writes(prompt, seed)

        engine = ScriptedEngine(counted)
        options = {"method": METHODS["refine"], "num_rounds": 3, "critic": default_critic("refine", engine)}
        problems = [ProblemRow(id=str(i), problem=f"{i}. {QUESTION}") for i in range(2)]
        sample_file(
            engine, problems, tmp_path / name, plan=SamplingPlan(num_samples=4, params=SamplingParams(), **options)
        )
        return (tmp_path / name).read_bytes()

    with pytest.raises(KeyboardInterrupt):
        run("resumed.jsonl", num_replies)
    resumed, num_asked = run("resumed.jsonl"), len(asked)
    assert resumed == run("whole.jsonl")
    assert len(asked) == 2 * num_asked


def test_an_evaluator_that_only_scores_picks_the_parents():
    class Likes43:
        name, num_tokens = "likes 43", 0

        def score(self, problem, solutions):
            return [0.9 if "{43}" in solution else 0.1 for solution in solutions]

    events = quorum.Solver(ScriptedEngine(writes), Likes43(), n=12, method="refine", rounds=2).events(QUESTION)
    drawn = {event.candidate.sample: event.candidate for event in events if isinstance(event, SampleDrawn)}
    assert drawn[drawn[12].parents[0]].answer == "43"


def test_a_proof_gets_the_best_scored_solution_without_a_confidence():
    solved = quorum.Solver(ScriptedEngine(writes), n=4, method="refine", rounds=2).solve(PROOF)
    assert (solved.answer, solved.confidence, solved.abstained, solved.clusters) == (None, None, False, ())
    assert "{42}" in solved.solution
    assert "Answer:" not in str(solved)
    assert "the best-scored solution" in str(solved)


@pytest.mark.parametrize(
    ("problem", "is_proof"),
    [
        ("Let $a>0$. Show that $a + 1/a \\ge 2$.", True),
        ("For all $n$ prove: $n^2+n$ is even", True),
        ("证明：根号2是无理数。", True),
        ("Show that f is constant, and find its value.", False),
        ("Surveys show that 3 of 5 people like tea. Of 20 people, the number who do is", False),
        ("Sales improve by 5%. What are they now?", False),
    ],
)
def test_proofs_are_recognized(problem, is_proof):
    assert asks_for_proof(problem) is is_proof


def test_a_round_that_fails_leaves_the_choice_to_the_one_before():
    def fails(prompt, seed):
        if "<attempt>" in prompt:
            raise Unavailable("the server is down.")
        return writes(prompt, seed)

    solved = quorum.Solver(ScriptedEngine(fails), n=6, method="aggregate").solve(QUESTION)
    assert solved.degraded
    assert solved.answer == quorum.Solver(ScriptedEngine(writes), n=6).solve(QUESTION).answer
    assert "A later round failed, so round 0 decides: the server is down." in solved.notes


def test_a_new_method_is_one_function(monkeypatch):
    hint = Method("hint", lambda problem, rounds, n, random: [Task(problem + " \\boxed{42}", (0,))] * n)
    monkeypatch.setitem(METHODS, "hint", hint)
    assert quorum.Solver(ScriptedEngine(writes), n=6, method="hint").solve(QUESTION).confidence == 1


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"method": "agregate"}, "Did you mean aggregate"),
        ({"rounds": 2}, "Use --method"),
        ({"method": "refine", "rounds": 99}, "1 to 32"),
        ({"method": "aggregate", "stop": "lossless"}, "--stop needs independent samples"),
        ({"method": "aggregate", "max_risk": 0.1}, "--max-risk is calibrated for independent samples"),
    ],
)
def test_wrong_options_are_refused(options, message):
    with pytest.raises(InputError, match=message):
        quorum.Solver(**options).solve(QUESTION)


@pytest.mark.slow
def test_the_server_runs_rounds_and_answers_from_the_last_whole_one_at_its_time_limit(server):
    with serving("--generator", server.url, "--method", "refine", "--rounds", "2", "--n", "6") as url:
        solved = post(f"{url}/solve", {"question": QUESTION, "return_candidates": True})
        assert (solved["answer"], solved["models"]["evaluator"]) == ("42", "verdicts:chatty")
        assert {(c["round"], len(c["parents"])) for c in solved["candidates"]} == {(1, 1)}
        proved = post(f"{url}/solve", {"question": PROOF})
        assert (proved["answer"], proved["confidence"], proved["abstained"]) == (None, None, False)
        server.reply = lambda body: {**chat_reply(body), "hangs": "<attempt>" in body["messages"][-1]["content"]}
        late = post(f"{url}/solve", {"question": QUESTION, "seed": 1, "timeout_s": 4})
        assert late["degraded"]
        assert late["sample"] < 6


@pytest.mark.slow
def test_the_report_compares_rounds_with_a_vote_of_equal_cost(server, tmp_path, capsys):
    problems, rounds, plain = problem_file(tmp_path, 30), str(tmp_path / "rounds.jsonl"), str(tmp_path / "plain.jsonl")
    shared = ["sample", problems, "--generator", server.url]
    assert main([*shared, "--n", "4", "--method", "aggregate", "--rounds", "2", "-o", rounds]) == 0
    rows = list(read_rows([rounds]))
    report = quorum.report(rounds)
    (gain,) = report.rounds
    assert (report.n, gain.vote_n, gain.n, gain.verdict) == (4, 4, 8, "unknown")
    assert gain.num_tokens == 15 * len(rows) / 30
    assert "`quorum sample --n 4 --seed 1`" in str(report)
    assert main([*shared, "--n", "4", "--seed", "1", "-o", plain]) == 0
    report = quorum.report([rounds, plain])
    (both,) = report.rounds
    assert (both.accuracy, both.num_tokens) == (gain.accuracy, gain.num_tokens)
    assert (both.vote_n, both.vote_tokens, both.verdict) == (8, 8 * 15, "better")
    assert both.vote_accuracy == pytest.approx(next(m.value for m in report.metrics if (m.name, m.n) == ("maj1", 8)))
    report.save(tmp_path / "report")
    assert "The rounds beat a plain vote of equal cost" in (tmp_path / "report" / "report.html").read_text()
    assert main(["export", rounds, "--to", "canonical", "-o", str(tmp_path / "rounds.csv")]) == 0
    assert quorum.report(tmp_path / "rounds.csv").rounds == (gain,)
    (tmp_path / "far.jsonl").write_text(Path(rounds).read_text().replace('"round":1', f'"round":{10**12}'))
    assert [(far.round, far.accuracy) for far in quorum.report(tmp_path / "far.jsonl").rounds] == [
        (10**12, gain.accuracy)
    ]
    for command in (["plan", rounds], ["compare", rounds, plain], ["train", "reranker", rounds]):
        assert main([*command, "-o", str(tmp_path / "refused.json")] if command[0] == "train" else command) == 2
        assert "needs independent samples" in capsys.readouterr().err


def test_a_reranker_scores_every_round_and_claims_no_calibration(server, tmp_path):
    problems, rounds, scored = problem_file(tmp_path, 2), str(tmp_path / "rounds.jsonl"), str(tmp_path / "scored.jsonl")
    rows = (
        {"problem": f"{i}. {QUESTION}", "gold": "42", "response": writes("", 9 * i + k)}
        for i in range(30)
        for k in range(4)
    )
    quorum.train_reranker(list(rows)).save(reranker := str(tmp_path / "reranker.json"))
    assert main(["sample", problems, "--generator", server.url, "--n", "4", "--method", "aggregate", "-o", rounds]) == 0
    assert main(["score", rounds, "--evaluator", reranker, "-o", scored]) == 0
    assert all(row.reward_model_score > 0 for row in read_rows([scored]))
    for arguments in ([scored], [rounds, "--evaluator", reranker]):
        assert main(["rerank", *arguments, "-o", str(tmp_path / "chosen.jsonl")]) == 0
        for chosen in map(json.loads, (tmp_path / "chosen.jsonl").read_text().splitlines()):
            assert chosen["sample"] >= 4
            assert chosen["confidence_kind"] == "uncalibrated"
