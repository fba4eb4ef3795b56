"""A chat whose first two replies have no answer to vote on costs no more samples."""

from dataclasses import dataclass, field

import pytest

from quorum.errors import Unavailable
from quorum.models import Completion, SamplingParams
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.protocols import ToolCall
from quorum.reranking.stopping import parse_rule
from quorum.solving.conversation import Conversation
from quorum.solving.events import SampleDrawn, SamplesStarted
from quorum.solving.solver import ProblemSolver, ProblemSolverConfig
from quorum.types import Problem
from tests.chat_server import ChatServer

HAIKU = "Crimson leaves drift down\nwhispering to the cold earth\nautumn's quiet breath"
CALL, CUT = "a call", "..."


@dataclass
class Says:
    """The last reply repeats. One that ends in CUT was cut off."""

    replies: list[str]
    batches: list[int] = field(default_factory=list)
    name = "says"

    def sample(self, requests, params):
        (request,) = requests
        self.batches.append(len(request.seeds))
        for i, sample in enumerate(request.samples):
            text = self.replies[min(sample, len(self.replies) - 1)]
            if text == CALL:
                yield Completion(0, i, "", 1, 3, "stop", tool_calls=(ToolCall("id", "f", "{}"),))
            else:
                yield Completion(0, i, text.removesuffix(CUT), 1, 3, "length" if text.endswith(CUT) else "stop")


def events(model, *, starts_all=False, **options):
    chat = Conversation(starts_all=starts_all)
    config = ProblemSolverConfig(num_samples=32, params=SamplingParams(), conversation=chat, **options)
    return list(ProblemSolver(model, options=config).events(Problem("p", "Go.")))


@pytest.mark.parametrize(
    "text",
    [
        HAIKU,
        f"Here is one in the form 5-7-5:\n\n{HAIKU}",
        f"**Autumn**\n\n{HAIKU}",
        "Hello! How can I help you today?",
        "Three tips:\n\n1. Sleep 8 hours.\n2. Drink water.\n3. Walk every day.",
        "Dear team,\n\nWe meet on May 3 at 10:30.\n\nBest regards,\nThe office",
        "The landing took place in 1969.\n\nIt changed how people saw the Earth.",
        "```python\ndef double(x):\n    y = 2 * x\n    return y\n```\n\nThis doubles its argument.",
        "Once upon a time there was a fox who lived in a" + CUT,
        "Bonjour, comment allez-vous ce matin ?",
        "秋の風が静かに吹いて、赤い葉が山道に落ちていく。",
    ],
)
def test_replies_in_words_end_after_two(text):
    model = Says([text, "So. " + text.replace("double", "twice")])
    *earlier, last = events(model)
    assert model.batches == [2]
    assert sum(isinstance(event, SampleDrawn) for event in earlier) == last.solution.usage.num_samples == 2
    assert last.reply.text in [reply.removesuffix(CUT) for reply in model.replies]
    assert (last.solution.degraded, last.solution.num_failed) == (False, 0)
    assert all(candidate.answer is None or candidate.is_literal for candidate in last.solution.candidates)


@pytest.mark.parametrize(
    "text",
    [
        r"We add them up and get \boxed{7}",
        "After that she is left with 7 apples.",
        "Of these, I choose <answer>the second one</answer>",
        "We find 3 + 4 = 7.\n\nI hope that this helps you!",
        "Subtract on both sides, so x = 7.\n\nLet me know if you need more.",
        r"First we expand \(a + b\) and then we" + CUT,
        CUT,  # while it was still reasoning
        "Paris",
        "Yes, it is.",
        '{"city": "Paris", "country": "France"}',
        "她还剩下7个苹果。",
        CALL,
    ],
)
def test_one_reply_with_an_answer_is_enough_for_a_vote(text):
    model = Says([HAIKU, text, r"\boxed{8}"])
    *earlier, last = events(model)
    assert model.batches == [2, 30]
    assert sum(isinstance(event, SampleDrawn) for event in earlier) == last.solution.usage.num_samples == 32


@pytest.mark.parametrize(
    "options", [{"stop": parse_rule("race")}, {"stop": parse_rule("race:agree:8:3")}, {"method": "aggregate"}]
)
def test_neither_a_race_nor_rounds_draw_more(options):
    model = Says([HAIKU, f"So. {HAIKU}"])
    assert not events(model, **options)[-1].solution.degraded
    assert model.batches == [2]


def test_a_race_goes_on_from_the_first_two():
    model = Says([r"\boxed{7}"])
    assert events(model, stop=parse_rule("race:agree:2"))[-1].solution.answer == "7"
    assert model.batches == [2]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rule", "text", "asked"),
    [("race", HAIKU, 2), ("race:agree:1", HAIKU, 2), ("race:agree:8:3", HAIKU, 2), ("race:3:3", "7", 3)],
)
def test_a_race_on_a_server_fills_its_slots_only_after_an_answer(rule, text, asked):
    with ChatServer(lambda body: {"content": text}).running() as server:
        *earlier, last = events(OpenAIEngine(server.url), stop=parse_rule(rule))
    started = [sample for event in earlier if isinstance(event, SamplesStarted) for sample in event.samples]
    assert (last.solution.usage.num_samples, last.solution.degraded) == (asked, False)
    assert started == list(range(len(started)))
    assert (len(started) == sum("Go." in str(body) for body in server.asked) == 2) == (text == HAIKU)


def test_a_likely_vote_starts_all_samples_at_once():
    model = Says([r"\boxed{7}"])
    events(model, starts_all=True)
    assert model.batches == [32]


def test_a_model_that_is_down_is_asked_once():
    class Down(Says):
        def sample(self, requests, params):
            self.batches.append(len(requests[0].seeds))
            raise Unavailable("down")

    with pytest.raises(Unavailable):
        events(model := Down([]))
    assert model.batches == [2]
