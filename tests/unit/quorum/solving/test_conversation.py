"""What samples vote for in a conversation, and which one is the reply."""

from dataclasses import dataclass

import pytest

from quorum.models import Completion, SamplingParams
from quorum.models.protocols import ToolCall
from quorum.reranking.candidates import candidate_set
from quorum.reranking.choose import choose_answer
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.solving.conversation import Conversation
from quorum.solving.solver import ProblemSolver, ProblemSolverConfig
from quorum.types import Candidate, Problem

JSON, TOOLS = Conversation(wants_json=True), Conversation()


@dataclass
class Says:
    """A text that ends in ... was cut off. A tuple has the arguments of calls."""

    replies: list
    name = "says"

    def sample(self, requests, params):
        for sample, reply in enumerate(self.replies):
            calls = tuple(ToolCall("id", "f", text) for text in reply) if isinstance(reply, tuple) else ()
            text = "" if calls else reply
            reason = "length" if text.endswith("...") else "stop"
            yield Completion(0, sample, text.removesuffix("..."), 1, 3, reason, tool_calls=calls)


class LongerIsBetter:
    name, num_tokens = "length", 0

    def score(self, problem, solutions):
        return [len(text) / 100 for text in solutions]


def solved(replies, conversation, evaluator=None):
    options = ProblemSolverConfig(num_samples=len(replies), params=SamplingParams(), conversation=conversation)
    *_, last = ProblemSolver(Says(replies), evaluator, options=options).events(Problem("p", "Go."))
    return last


@pytest.mark.parametrize(
    ("replies", "counts"),
    [
        (['{"a": 1, "b": [2.0]}', '{"b":[2],"a":1e0}'], [2]),
        (["[1, 2]", "[2, 1]"], [1, 1]),
        (['{"a": "x y"}', '{"a": "X y"}', '{"a": "xy"}'], [1, 1, 1]),
        (["1", "true", '"1"'], [1, 1, 1]),
        (['"1/2"', '"0.5"'], [1, 1]),
        (["12345678901234567890", "12345678901234567891"], [1, 1]),
        (["NaN", "1e999", "[" * 100_000, "12...", "The answer is 5.", "9" * 5000], []),
    ],
    ids=["spelling", "order", "text", "types", "no mathematics", "long integers", "no value"],
)
def test_json_values_are_compared_exactly(replies, counts):
    assert [len(cluster) for cluster in solved(replies, JSON).solution.clusters] == counts


def test_calls_vote_in_any_order():
    last = solved([("[1]",), ("{}", "[1]"), ("[1.0]", ""), ("{",)], TOOLS)
    assert (last.solution.answer, last.solution.confidence) == ("f([1]); f({})", 0.5)
    assert len(last.reply.tool_calls) == 2


def test_words_alone_vote_only_against_a_call():
    assert solved(["Hello.", "Hi.", ("{}",)], TOOLS).reply.text == "Hello."
    assert solved(["Hello.", "Hi."], TOOLS).solution.clusters == ()
    assert solved(["Hello.", "Hi.", "It is 5."], TOOLS).solution.answer == "5"


def test_without_an_answer_the_reply_is_the_best_scored_whole_one():
    replies = ["", "Short.", "A longer one.", "The longest one was cut off..."]
    last = solved(replies, Conversation(), LongerIsBetter())
    assert (last.reply.text, last.solution.abstained) == ("A longer one.", True)
    assert solved(replies, Conversation()).reply.text == "Short."
    assert solved(replies, None, LongerIsBetter()).reply is None


def test_max_risk_withholds_a_reply_without_an_answer():
    selector, samples = make_selector(SelectorOptions()), candidate_set("Go.", [Candidate(0, None, generation="Hi.")])
    assert choose_answer(selector, samples, needs_reply=True).fallback.generation == "Hi."
    assert choose_answer(selector, samples, needs_reply=True, max_risk=0.1).fallback is None


@pytest.mark.parametrize(
    "form",
    [
        '{"steps": [{"explanation": "WHY", "output": "WHY"}], "final_answer": "X"}',
        '{"why": "WHY", "Answer": "X", "result": "WHY"}',
        '{"data": {"note": "WHY", "finalAnswer": "X"}}',
        '{"reasoning": "WHY", "answer": "The answer is X."}',
    ],
)
@pytest.mark.parametrize("kind", ["format", "tool", "prompt"])
def test_json_votes_on_its_answer_by_equivalence(form, kind):
    texts = [form.replace("WHY", f"way {i}").replace("X", x) for i, x in enumerate(["3", "3", "1/2", "0.5", "2/4"])]
    last = solved([(text,) for text in texts] if kind == "tool" else texts, JSON if kind == "format" else TOOLS)
    assert [len(cluster) for cluster in last.solution.clusters] == [3, 2]
    assert (last.reply.text or last.reply.tool_calls[0].arguments) in texts[2:]


@pytest.mark.parametrize(
    "form",
    [
        '{"label": "X", "confidence": 0.N}',
        '```json\n{"label": "X", "comment": "N' + " and so on" * 9 + '"}\n```',
        "[[ ## result ## ]]\nX\n\n[[ ## confidence ## ]]\n0.N\n\n[[ ## completed ## ]]",
        "<label>X</label>\n<confidence>0.N</confidence>",
    ],
)
def test_fields_that_explain_do_not_vote(form):
    replies = [form.replace("X", x).replace("N", n) for x, n in zip(["bad"] * 2 + ["good"] * 3, "99123", strict=True)]
    assert solved(replies, Conversation()).reply.text in replies[2:]


@pytest.mark.parametrize("others", [["I cannot help.", "Say more."], ["It is 381.", "The answer is 381."]])
def test_tools_vote_by_name_first(others):
    assert solved([*others, *((f'{{"code": "{name} = 1"}}',) for name in "abc")], TOOLS).reply.tool_calls


@pytest.mark.parametrize(
    "replies",
    [
        ["Sydney, founded in 1788.", "It is Canberra.", "It is Canberra."],
        ["Sydney, founded in 1788.", "It is Canberra.", "Canberra, of course.", "I think Canberra."],
        ["\\boxed{1788}", "Canberra", "canberra."],
        ["negative", "positive", "**Positive**"],
    ],
)
def test_a_stray_reply_does_not_beat_those_that_agree(replies):
    assert solved(replies, Conversation()).reply.text in replies[1:]


@pytest.mark.parametrize(
    "form",
    [
        '{"work": N, "unit": "J"}',
        '{"work": "N J", "id": 1}',
        '{"steps": [1, N], "unit": "m"}',
        '{"result": "ok", "value": N}',
        '{"plan": "Buy N apples.", "status": "ok"}',
        '{"language": "python", "timeout": 5, "code": "' + "x = 1; " * 20 + 'print(N)"}',
        '{"steps": ["import os", "print(N)"], "retries": 3}',
        '{"answer": "def f(): a = N; b = a + 1; then we return a and b or else 0"}',
        '{"reasoning": "Way WAY takes 3 steps.", "total": N}',
    ],
)
@pytest.mark.parametrize("is_call", [False, True])
def test_replies_that_differ_in_a_number_or_in_code_are_not_equal(form, is_call):
    texts = [form.replace("N", n).replace("WAY", str(i)) for i, n in enumerate(["999", "150", "150", "150", "20"])]
    result = solved([(text,) for text in texts] if is_call else texts, JSON).solution
    assert (result.confidence, result.sample) == (0.6, 1)


@pytest.mark.parametrize(
    "form",
    [
        r"<reasoning>r</reasoning><solution>Way WAY: \boxed{N}</solution>",
        "<a>The answer is N.</a><check>Way WAY agrees.</check>",
        "[[ ## reasoning ## ]]\nWAY\n\n[[ ## response ## ]]\nWay WAY: \\boxed{N}",
        "Way WAY:\n```js\nf(N, 0)\n```",
    ],
)
def test_a_marked_answer_counts_in_any_tags_and_code_as_a_whole(form):
    texts = [form.replace("N", n).replace("WAY", str(i)) for i, n in enumerate(["999", "150", "150", "150", "20"])]
    assert [len(cluster) for cluster in solved(texts, Conversation()).solution.clusters] == [3, 1, 1]
