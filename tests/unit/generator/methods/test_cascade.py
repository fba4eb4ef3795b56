"""The cascade, through Python, commands and the server."""

import json

import pytest

import quorum
from quorum.cli import main
from quorum.errors import InputError, Unavailable
from quorum.generator.methods.cascade import HAND_OVER, is_sure
from quorum.models.scripted import ScriptedEngine
from quorum.server.worker import rescue
from quorum.server.worker.jobs import Job, JobModels
from quorum.solving.events import SampleCancelled, SampleDrawn, StageStarted
from quorum.types import Candidate
from tests.chat_server import ChatServer, serving
from tests.unit.generator.methods.test_python import post

QUESTION = "A bag has 4 red and 8 blue marbles. How likely is a red one?"
RIGHT, WRONG, BROKEN = "marbles = 4 + 8\nanswer = 4 / marbles", "answer = 4 / 8", "answer = 4 / marbls"


def writing(*programs):
    """A model that writes these programs in turn, and then goes down."""
    left = list(programs)

    def reply(prompt, seed):
        if HAND_OVER not in prompt:
            return f"Try {seed}: \\boxed{{7}}"
        if not left:
            raise Unavailable("the server is down.")
        return left.pop(0)

    return ScriptedEngine(reply)


@pytest.mark.parametrize(
    "programs",
    [(RIGHT, RIGHT), (RIGHT, BROKEN, RIGHT), (BROKEN, RIGHT, BROKEN, RIGHT), (f"```python\n{RIGHT}\n```", f" {RIGHT}")],
)
def test_programs_that_are_sure_give_the_answer(programs):
    solved = quorum.Solver(writing(*programs), n=3, method="cascade").solve(QUESTION)
    assert (solved.answer, solved.as_dict()["stage"], solved.degraded) == ("1/3", "programs", False)
    assert solved.solution.startswith("Marbles: 4 + 8 = 12\nAnswer: 4 ÷ 12 = 1/3")
    assert solved.usage.completion_tokens == len(" ".join(programs).split())
    assert "Short programs gave this answer" in str(solved)


@pytest.mark.parametrize("stop", [None, "race"])
@pytest.mark.parametrize(
    "programs",
    [
        (BROKEN, BROKEN),
        ("answer = 5", "answer = 5"),
        (RIGHT, HAND_OVER),
        (RIGHT, WRONG),
        (RIGHT, BROKEN, WRONG),
        (RIGHT, BROKEN, BROKEN, BROKEN),
        ("answer = 10" + " +10" * 150,) * 2,
    ],
    ids=["broken", "stated", "handed over", "disputed", "disputed later", "unconfirmed", "cut off"],
)
def test_otherwise_the_usual_samples_follow_and_all_tokens_count(programs, stop):
    plain = quorum.Solver(writing(), n=3, stop=stop).solve(QUESTION)
    *events, last = quorum.Solver(writing(*programs), n=3, stop=stop, method="cascade").events(QUESTION)
    solved, drawn = last.solution, [event.candidate for event in events if isinstance(event, SampleDrawn)]
    assert (solved.candidates, solved.stage, solved.degraded) == (plain.candidates, "words", False)
    assert "stage" not in plain.as_dict()
    assert [event.stage for event in events if isinstance(event, StageStarted)] == ["programs", "words"]
    assert [e.sample for e in events if isinstance(e, SampleCancelled)] == list(range(3, 3 + len(programs)))
    assert solved.usage.completion_tokens == sum(candidate.num_tokens for candidate in drawn)


@pytest.mark.parametrize(
    ("probs", "reasoning", "expected"),
    [((0.7, 0.9), "", True), ((0.7, 0.8), "", False), ((None, None), "", True), ((0.7, 0.7), "Let me see.", True)],
)
def test_one_of_the_agreeing_programs_must_be_likely(probs, reasoning, expected):
    programs = [Candidate(i, "5", token_prob=prob, reasoning=reasoning) for i, prob in enumerate(probs)]
    assert is_sure([*programs, Candidate(2, None, token_prob=0.99)]) == expected


def test_an_outage_keeps_what_has_arrived():
    solved = quorum.Solver(writing(RIGHT), n=3, method="cascade").solve(QUESTION)
    assert (solved.answer, solved.degraded) == ("1/3", True)
    assert "not confirmed" in str(solved)
    with pytest.raises(Unavailable):
        quorum.Solver(writing(), n=3, method="cascade").solve(QUESTION)


def test_greedy_programs_cannot_confirm_each_other():
    assert quorum.Solver(writing(RIGHT, RIGHT), n=1, temperature=0, method="cascade").solve(QUESTION).answer == "7"


@pytest.mark.parametrize(("options", "message"), [({"max_risk": 0.1}, "cascade"), ({"rounds": 2}, "one round")])
def test_options_that_do_not_apply_are_refused(options, message):
    with pytest.raises(InputError, match=message):
        quorum.Solver(writing(), n=3, method="cascade", **options).solve(QUESTION)


@pytest.fixture
def server():
    with ChatServer(lambda body: {"content": RIGHT if len(body["messages"]) > 1 else "\\boxed{7}"}).running() as chat:
        yield chat


@pytest.mark.slow
def test_solve_grades_a_file_and_sample_points_to_it(server, tmp_path, capsys):
    (problems := tmp_path / "problems.jsonl").write_text(json.dumps({"problem": QUESTION, "answer": "\\frac13"}))
    options = ["--generator", server.url, "--method", "cascade", "-o", str(output := tmp_path / "out.jsonl")]
    assert main(["sample", str(problems), *options]) == 2
    assert "quorum solve --input" in capsys.readouterr().err
    assert main(["solve", "-i", str(problems), *options]) == 0
    assert json.loads(output.read_text()).items() >= {"correct": True, "stage": "programs"}.items()


@pytest.mark.slow
def test_the_server_tries_programs_except_in_chats(server):
    with serving("--generator", server.url, "--method", "cascade", "--n", "3") as url:
        solved = post(f"{url}/solve", {"question": QUESTION})
        assert (solved["answer"], solved["stage"]) == ("1/3", "programs")
        chat = post(
            f"{url}/v1/chat/completions", {"model": "quorum", "messages": [{"role": "user", "content": QUESTION}]}
        )
        assert chat["choices"][0]["message"]["content"] == "\\boxed{7}"
        replies = iter([{"content": RIGHT}])
        server.reply = lambda body: next(replies, {"content": RIGHT, "hangs": True})
        late = post(f"{url}/solve", {"question": QUESTION, "seed": 1, "timeout_s": 3})
        assert (late["answer"], late["degraded"]) == ("1/3", True)
        assert all(note[0].isupper() for note in late["notes"])


@pytest.mark.parametrize(
    ("question", "expression", "answer"),
    [
        ("What is 18,472 divided by 37?", "18_472 / 37", "18472/37"),
        ("Share $100.00 among 3 people.", "100 / 3", "100/3"),
        ("What does 1 pen cost at $2.50 each?", "1 * 2.50", "2.5"),
        ("What is 2% of $71,360?", "71,360 * 0.02", "1427.2"),
        ("Halve 1,412,000.50.", "1,412,000.5 / 2", "706000.25"),
        ("Add 5 to the larger of $1,250.00 and $900.", "max(1,250, 900) + 5", "1255"),
        ("Add 5 to the larger of 100 and 250.", "max(100,250) + 5", "255"),
        ("Wie viel ist die Hälfte von 2.743,60 €?", "2,743.60 / 2", "1371.8"),
    ],
)
def test_the_numbers_of_the_question_count_however_they_are_written(question, expression, answer):
    solved = quorum.Solver(writing(*[f"answer = {expression}"] * 2), method="cascade").solve(question)
    assert (solved.answer, solved.stage) == (answer, "programs")


@pytest.mark.slow
def test_a_program_that_cannot_matter_is_cancelled():
    programs = iter([{"content": HAND_OVER}])

    def reply(body):
        if len(body["messages"]) == 1:
            return {"content": "\\boxed{7}"}
        return next(programs, {"content": RIGHT, "hangs": True})

    with ChatServer(reply).running() as chat:
        solved = quorum.Solver(chat.url, n=3, method="cascade").solve(QUESTION)
    assert (solved.answer, solved.stage, solved.degraded, solved.usage.num_cancelled) == ("7", "words", False, 2)


@pytest.mark.slow
def test_a_model_on_a_server_may_think_before_its_program():
    with ChatServer(lambda body: {"content": RIGHT, "reasoning_content": "Let me see."}).running() as chat:
        assert quorum.Solver(chat.url, n=3, method="cascade").solve(QUESTION).stage == "programs"
        programs = [body for body in chat.asked if len(body["messages"]) > 1]
    assert [body.get("max_tokens") or body.get("max_completion_tokens") for body in programs] == [None, None]


def test_a_vote_after_a_crash_names_its_stage():
    sample = {"sample": 0, "answer": "7", "generation": "7", "num_tokens": 1, "finish_reason": "stop"}
    seen = [("stage", {"stage": "programs"}), ("stage", {"stage": "words"}), ("candidate", sample)]
    fields = {"question": QUESTION, "n": 3, "is_chat": False, "took_s": 1.0, "models": {}}
    fields |= {"samples": rescue.arrived_samples(seen), "stage": rescue.last_stage(seen)}
    ((_, result),) = rescue.vote(fields, JobModels(Job()))
    assert (result["answer"], result["stage"]) == ("7", "words")
