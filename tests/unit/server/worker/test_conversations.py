"""How the options of a chat request join those of the server."""

import pytest

from quorum.models import SamplingParams
from quorum.models.prompts import SolutionPrompt
from quorum.models.scripted import ScriptedEngine
from quorum.server.worker.conversations import is_bare_math, looks_like_math, with_chat
from quorum.solving.solver import ProblemSolverConfig

PARAMS = SamplingParams(top_k=20, stop_strings=("ours",), extra_body={"a": 1, "b": 1})
OPTIONS = ProblemSolverConfig(num_samples=2, params=PARAMS, prompt=SolutionPrompt(system="Ours."))


def joined(name="remote", **chat):
    chat = {"earlier": [], "options": {}, "is_direct": False, **chat}
    return with_chat(OPTIONS, chat, question="Go.", generator=ScriptedEngine({}, name=name))


def test_a_request_adds_to_the_settings():
    params = joined(options={"stop": "theirs", "top_k": -1, "b": 2}).params
    assert (params.stop_strings, params.top_k, params.extra_body) == (("ours", "theirs"), 0, {"a": 1, "b": 2})


def test_there_is_one_system_message():
    user = {"role": "user", "content": "Go."}
    messages = joined(messages=[user, {"role": "system", "content": "Theirs."}]).conversation.messages
    assert messages == ({"role": "system", "content": "Ours.\n\nTheirs."}, user)


@pytest.mark.parametrize("question", ["What is 17 times 23?", "How many divisors has 196?", "Find $x$ if $x^2=4$."])
def test_only_a_bare_math_question_gets_the_request_for_a_box(question):
    assert is_bare_math(question, (("system", "You are a helpful assistant."),))
    for instruction in ("Reply in JSON.", "Only the number.", "\nAnswer:", "End with #### and the result."):
        assert not is_bare_math(f"{question} {instruction}", ())
        assert not is_bare_math(question, (("system", instruction),))
    assert not is_bare_math(question, (("user", "1 + 1?"), ("assistant", "2")))


@pytest.mark.parametrize("question", ["Hi!", "Who won in 1998?", "Write a poem on 3 cats and 2 dogs."])
def test_other_chats_do_not(question):
    assert not is_bare_math(question, ())


@pytest.mark.parametrize(
    ("question", "starts_all"),
    [
        ("What is 17 times 23?", True),
        ("Solve 2x + 3 = 11. Reply with only the number.", True),
        ("Ann writes a 3-page letter to 2 friends. How many pages is that?", True),
        ("Write the sum of 1/2 and 1/3 as a fraction.", True),
        ("Hi, write me a haiku about autumn", False),
        ("Write a poem about 2 cats and 3 dogs", False),
        ("Summarize: sales rose from 120 to 150 in 2024.", False),
        ("Give me 5 tips for a trip of 3 days", False),
    ],
)
def test_all_samples_start_at_once_only_for_math(question, starts_all):
    assert looks_like_math(question) == starts_all
