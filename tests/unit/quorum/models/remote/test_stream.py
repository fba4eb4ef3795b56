"""Streamed replies in the forms that servers send, and cancelling them."""

import contextlib
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

import quorum
from quorum.models import Request, SamplingParams
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.protocols import ToolCall
from quorum.models.remote.notices import bills_cancelled
from quorum.models.remote.replies import Reply
from quorum.models.remote.stream import ReplyStream, TokenEstimates
from quorum.models.slots import Slots
from tests.processes import HANGS_S

PARAMS = SamplingParams(max_tokens=50)
STREAM, JSON = "text/event-stream", "application/json"
USAGE = {"choices": [], "usage": {"prompt_tokens": 4, "completion_tokens": 9}}


@contextlib.contextmanager
def engine_for(answer, *, root="", **options):
    """An engine whose server answers each request with `answer(body, handler)`: status, content type and content."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.reply(200, "text/plain", root) if self.path == "/" else self.reply(
                200, JSON, '{"data": [{"id": "m"}]}'
            )

        def do_POST(self):
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            with contextlib.suppress(ConnectionError):
                self.reply(*((404, JSON, "{}") if self.path in ("/tokenize", "/api/show") else answer(body, self)))

        def reply(self, status, kind, content):
            self.send_response(status)
            self.send_header("Content-Type", kind)
            self.end_headers()
            self.wfile.write(content.encode())

        def log_message(self, *args):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield OpenAIEngine(f"http://127.0.0.1:{server.server_port}/v1", **options)
        finally:
            server.shutdown()


def events(*found):
    lines = [f"data: {json.dumps(event, ensure_ascii=False)}\r\n\r\n" for event in found]
    return 200, STREAM, ": keep-alive\n\n" + "".join(lines) + "data: [DONE]\n\n"


def delta(finish_reason=None, **fields):
    return {"choices": [{"delta": fields, "finish_reason": finish_reason}]}


def one_sample(answer, **options):
    with engine_for(answer, **options) as engine:
        (completion,) = engine.sample([Request("2 + 3?", (0,), slots=Slots(1))], PARAMS)
    return completion


def test_reasoning_and_text_are_joined():
    pieces = (
        delta(role="assistant"),
        delta(reasoning_content="hm\u2028"),
        delta(content="#### "),
        delta("stop", content="5"),
    )
    found = one_sample(lambda *_: events(*pieces, USAGE))
    assert (found.reasoning, found.text, found.finish_reason) == ("hm\u2028", "#### 5", "stop")
    assert (found.num_tokens, found.num_prompt_tokens, found.is_estimated) == (9, 4, False)


def test_a_plain_completion_keeps_its_log_probabilities():
    pieces = [{"choices": [{"text": t, "logprobs": {"tokens": [t], "token_logprobs": [-1.0]}}]} for t in "ab"]
    found = one_sample(lambda *_: events(*pieces, {"choices": [{"text": "", "finish_reason": "length"}]}), chat=False)
    assert (found.text, found.finish_reason, found.mean_token_prob) == ("ab", "length", 0.36788)
    assert (found.num_tokens, found.is_estimated) == (2, True)


def test_ollama_streams_lines_of_json():
    def answer(body, handler):
        assert (handler.path, body["stream"], "stream_options" in body) == ("/api/chat", True, False)
        last = {"message": {"content": ""}, "done": True, "done_reason": "stop", "eval_count": 7}
        lines = [{"message": {"thinking": "hm"}}, {"message": {"content": "5"}}, last]
        return 200, "application/x-ndjson", "\n".join(map(json.dumps, lines))

    found = one_sample(answer, root="Ollama is running")
    assert (found.reasoning, found.text, found.num_tokens) == ("hm", "5", 7)


@pytest.mark.parametrize(
    ("field", "message"),
    [
        ("stream_options", "Unrecognized request argument supplied: stream_options"),
        ("stream", "Your organization must be verified to stream this model."),
    ],
)
def test_a_server_may_refuse_to_stream(field, message, capsys):
    def answer(body, _):
        if field in body:
            return 400, JSON, json.dumps({"error": {"message": message, "param": field}})
        if body["seed"]:
            slots.cancel()
        whole = {"choices": [{"message": {"content": "5"}, "finish_reason": "stop"}]}
        return events(delta("stop", content="5")) if "stream" in body else (200, JSON, json.dumps(whole))

    slots = Slots(1)
    with engine_for(answer) as engine:
        first, second = engine.sample([Request("2 + 3?", (0, 1), slots=slots)], PARAMS)
    assert (first.text, second.finish_reason) == ("5", "cancelled")
    assert ("paid in full" in capsys.readouterr().err) == (field == "stream")


@pytest.mark.parametrize(
    "broken",
    [
        (200, STREAM, f"data: {json.dumps(delta(content='#### 1'))}\n\n"),
        (200, STREAM, 'data: {"choices": [{"del'),
        events(delta(content="#### 1"), {"error": {"message": "engine died", "code": 500}}),
    ],
)
def test_a_stream_that_breaks_off_is_asked_again(broken, monkeypatch):
    monkeypatch.setattr("quorum.models.remote.connection.FIRST_PAUSE_S", 0.0)
    replies = iter([broken, events(delta("stop", content="#### 12"))])
    assert one_sample(lambda *_: next(replies)).text == "#### 12"


def test_a_request_that_is_rejected_within_the_stream_fails_alone():
    found = one_sample(lambda *_: events({"error": {"message": "The prompt is empty", "code": 400}}))
    assert (found.finish_reason, "The prompt is empty" in found.error) == ("error", True)


def test_cancelling_closes_a_request_that_has_no_reply_yet():
    slots, closed = Slots(1), threading.Event()

    def answer(_, handler):
        slots.cancel()
        if not handler.rfile.read(1):
            closed.set()
        return events()

    with engine_for(answer) as engine:
        (found,) = engine.sample([Request("2 + 3?", (0, 1), slots=slots)], PARAMS)
        assert closed.wait(HANGS_S)
    assert (found.finish_reason, found.num_tokens, found.is_estimated) == ("cancelled", 0, True)


class Arrived(ReplyStream):
    elapsed_s = num_logprobs = num_pieces = 0

    def __init__(self, num_characters, num_logprobs, elapsed_s, num_pieces=1):
        self.num_pieces = num_pieces
        self.num_characters, self.num_logprobs, self.elapsed_s = num_characters, num_logprobs, elapsed_s


@pytest.mark.parametrize(
    ("num_logprobs", "num_hidden", "expected"), [(100, None, 17), (20, None, 80 / 4), (0, 90, 5 * 100 / 2)]
)
def test_cancelled_tokens_are_estimated_from_finished_samples(num_logprobs, num_hidden, expected):
    estimates = TokenEstimates()
    estimates.add(Arrived(400, num_logprobs, 2.0), Reply("text", "", "stop", 100, 5, num_hidden, ()))
    assert estimates.estimate(Arrived(80, 17, 5.0)) == expected


@pytest.mark.parametrize(("num_pieces", "expected"), [(98, 13), (30, 80 / 4)])
def test_pieces_count_as_tokens_where_each_has_been_one(num_pieces, expected):
    estimates = TokenEstimates()
    estimates.add(Arrived(400, 0, 2.0, num_pieces), Reply("text", "", "stop", 100, 5, None, ()))
    assert estimates.estimate(Arrived(80, 0, 5.0, 13)) == expected


def whole(message, finish_reason="stop", **usage):
    return 200, JSON, json.dumps({"choices": [{"message": message, "finish_reason": finish_reason}], "usage": usage})


@pytest.mark.parametrize(
    "pieces",
    [
        [
            [{"index": 0, "id": "a", "function": {"name": "add", "arguments": ""}}],
            [{"index": 0, "function": {"arguments": '{"x"'}}, {"index": 1, "id": "b", "function": {"name": "now"}}],
            [{"index": 1, "function": {"arguments": "{}"}}, {"index": 0, "function": {"arguments": ": 1}"}}],
        ],
        [
            [{"id": "a", "function": {"name": "add", "arguments": {"x": 1}}}],
            [{"id": "b", "function": {"name": "now", "arguments": "{}"}}],
        ],
    ],
    ids=["in pieces", "whole, without an index"],
)
def test_tool_calls_are_assembled(pieces):
    sample = one_sample(lambda *_: events(*(delta(tool_calls=calls) for calls in pieces), delta("tool_calls")))
    assert sample.tool_calls == (ToolCall("a", "add", '{"x": 1}'), ToolCall("b", "now", "{}"))
    assert (sample.finish_reason, sample.text) == ("stop", "")


def test_half_a_character_and_a_long_event_are_read():
    text = "\ud83d" + "x" * 200_000
    assert one_sample(lambda *_: (200, STREAM, f"data: {json.dumps(delta('stop', content=text))}")).text == text


def test_gemini_is_not_cut_off_and_its_thinking_is_counted():
    def answer(body, _):
        if "max_tokens" in body:
            return whole({"role": "assistant"}, "length", completion_tokens=0, prompt_tokens=4, total_tokens=12)
        usage = {"completion_tokens": 100, "prompt_tokens": 4, "total_tokens": 704}
        return events({**delta("stop", content="5"), "usage": usage})

    with engine_for(answer) as engine:
        (sample,) = engine.sample([Request("2 + 3?", (0,))], SamplingParams())
        assert engine.token_limit(SamplingParams()) is None
    assert (sample.text, sample.num_tokens, sample.num_reasoning_tokens) == ("5", 700, 600)


def test_a_text_that_ollama_gives_up_on_has_failed():
    def answer(body, _):
        is_done = "2 + 3" not in str(body)
        return 200, JSON, json.dumps({"message": {"content": "The first row has 7......"}, "done": is_done})

    sample = one_sample(answer, root="Ollama is running", max_retries=0)
    assert (sample.finish_reason, sample.text) == ("error", "")


@pytest.mark.parametrize(
    ("message", "note"),
    [
        ({"content": None, "reasoning_content": "6 * 7 = 42.\n\\boxed{42}"}, "reasoning parser"),
        ({"content": "Adding gives 6 + 7 = 13.\n\\boxed{13}"}, "the same text at temperature 0.6"),
        ({"content": "\\boxed{42}"}, None),
    ],
)
def test_a_server_that_is_set_up_wrongly_is_named(message, note, capsys):
    with engine_for(lambda *_: whole(message)) as engine:
        notes = quorum.solve("6 rows of 7 chairs?", generator=engine, n=4).notes
    for said in (" ".join(notes), capsys.readouterr().err):
        assert note in said if note else "Check" not in said


@pytest.mark.parametrize(("provider", "expected"), [("Groq", 9), ("Together", 1)])
def test_a_provider_that_bills_cancelled_samples_is_named_and_counted(provider, expected, capsys):
    slots = Slots(1)

    def answer(body, handler):
        if body["seed"] == 0:
            return events(delta("stop", content="x" * 9), USAGE)
        handler.reply(200, STREAM, f"data: {json.dumps({**delta(reasoning='y'), 'provider': provider})}\n\n")
        handler.rfile.read(1)
        return events()

    with engine_for(answer) as engine:
        request = Request("?", (0, 1), slots=slots, on_text=lambda sample, _: sample and slots.cancel())
        _, cancelled = engine.sample([request], PARAMS)
    assert cancelled.num_tokens == expected
    assert ("paid in full" in capsys.readouterr().err) == (provider == "Groq")


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("https://generativelanguage.googleapis.com/v1beta/openai", True),
        ("https://bedrock-runtime.us-west-2.amazonaws.com/openai/v1", True),
        ("https://api.openai.com/v1", False),
        ("http://mistral-gpu:8000/v1", False),
    ],
)
def test_who_bills_cancelled_samples(url, expected):
    assert bills_cancelled(url) == expected
