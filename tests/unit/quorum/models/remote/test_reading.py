"""Streams that stall or break, samples that share a request on llama.cpp, and requests that are passed through."""

import contextlib
from concurrent.futures import CancelledError
from dataclasses import replace

import pytest

from quorum.errors import Unavailable
from quorum.models import Request, SamplingParams
from quorum.models.caller import Caller, as_caller
from quorum.models.mixed_sampler import MixedSampler
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.protocols import ErrorReply
from quorum.models.remote import connection, reading
from quorum.models.remote.connection import Connection
from quorum.models.remote.errors import SERVER_FAILED
from quorum.models.remote.stream import ReplyStream
from quorum.models.slots import Slots
from tests.processes import wait_until
from tests.streaming_server import StreamingServer

PARAMS = SamplingParams(max_tokens=50)
ENDLESS = "tokens=100000 rate=100"
SEEDS = (100, 200, 300, 400, 500, 600)


@pytest.fixture
def server(monkeypatch):
    monkeypatch.setattr(connection, "FIRST_PAUSE_S", 0.0)
    with StreamingServer().running() as running:
        yield running


@pytest.fixture
def llama(server):
    server.owner = "llamacpp"
    return server


def once_for(seed, fault):
    faults = iter([fault])
    return lambda body: next(faults, None) if body["seed"] == seed else None


def sampled(engine, request):
    return sorted(engine.sample([request], PARAMS), key=lambda completion: completion.sample)


def answers(completions):
    return [int(completion.text.partition("{")[2].rstrip("}.")) for completion in completions]


class TestFaults:
    @pytest.mark.parametrize("fault", ["stall", "silent", "garbage", "no finish", "abort"])
    def test_the_sample_is_drawn_again(self, server, fault, monkeypatch):
        monkeypatch.setattr(reading, "STALL_S", 0.2)
        server.fault = once_for(1, fault)
        completions = sampled(OpenAIEngine(server.url), Request("?", (1, 2)))
        assert answers(completions) == [1, 2]
        assert {(one.finish_reason, one.reasoning.strip()) for one in completions} == {("stop", "So we compute 12 *")}
        wait_until(lambda: server.num_open == 0)

    @pytest.mark.parametrize("fault", ["garbage", "no finish", "abort"])
    def test_a_lasting_fault_fails_its_sample_or_else_the_call(self, server, fault):
        engine = OpenAIEngine(server.url, max_retries=1)
        server.fault = lambda body: fault if body["seed"] == 1 else None
        failed, other = sampled(engine, Request("?", (1, 2)))
        assert (failed.finish_reason, failed.text, other.finish_reason) == ("error", "", "stop")
        assert failed.error.startswith(SERVER_FAILED)
        server.fault = lambda _: fault
        with pytest.raises(Unavailable):
            sampled(engine, Request("?", (1, 2)))

    def test_the_limit_of_silence(self):
        reader = reading.StreamReader(Connection("http://127.0.0.1:1", api_key=None, timeout_s=3600))
        stream = ReplyStream()
        stream.begin()
        assert reader.silence_limit_s(stream) == 3600  # it may wait in a queue
        stream.add({"text": "So"}, 0.0)
        assert reader.silence_limit_s(stream) == reading.STALL_S
        stream.num_attempts = 3
        assert reader.silence_limit_s(stream) == 4 * reading.STALL_S
        reader.thinks_in_silence, stream.num_attempts = True, 1
        assert reader.silence_limit_s(stream) == reading.SILENT_THINKING_S

    def test_a_server_that_fails_on_log_probabilities_is_asked_without(self, server, capsys):
        server.fault = lambda body: 500 if body.get("logprobs") else None
        completions = sampled(OpenAIEngine(server.url, max_retries=1), Request("?", (1, 2)))
        assert (answers(completions), completions[0].mean_token_prob) == ([1, 2], None)
        assert capsys.readouterr().err.count("fails when it is asked for log-probabilities") == 1


class TestCancelling:
    def test_a_caller_ends_requests_without_slots(self, server):
        caller = Caller()
        with as_caller(caller), pytest.raises(CancelledError):
            sampled(OpenAIEngine(server.url), Request(ENDLESS, SEEDS, on_text=lambda *_: caller.cancel()))
        wait_until(lambda: server.num_open == 0)

    def test_closing_the_iterator_ends_all_requests(self, server):
        engine = OpenAIEngine(server.url)
        with contextlib.closing(engine.sample([Request(ENDLESS, SEEDS), Request("?", (1,))], PARAMS)) as completions:
            assert next(completions).request == 1
        wait_until(lambda: server.num_open == 0)


@pytest.mark.parametrize("num_models", [1, 2])
def test_text_is_reported_as_it_arrives(server, num_models):
    engines = tuple(OpenAIEngine(server.url) for _ in range(num_models))
    pieces = {0: [], 1: [], 2: []}
    request = Request("?", (7, 8, 9), on_text=lambda sample, piece: pieces[sample].append(piece))
    for completion in sampled(engines[0] if num_models == 1 else MixedSampler(engines, run_together=True), request):
        assert len(pieces[completion.sample]) == 6
        assert "".join(pieces[completion.sample]) == completion.reasoning + completion.text


class TestLlamaCpp:
    def test_samples_that_start_together_share_a_request_within_the_slots(self, llama):
        completions = sampled(OpenAIEngine(llama.url), Request("longer=2", SEEDS))
        assert (llama.bodies[0]["n"], llama.bodies[0]["seed"]) == (4, 100)
        assert sum(body.get("n", 1) for body in llama.bodies) == 6
        assert answers(completions) == [one.provenance.get("seed", 100) for one in completions] == [*range(100, 106)]
        assert [one.num_tokens for one in completions[:4]] == [6, 8, 10, 12]
        assert sum(not one.is_prompt_shared for one in completions) == len(llama.bodies)

    def test_other_servers_get_one_request_for_each_sample(self, server):
        assert answers(sampled(OpenAIEngine(server.url), Request("?", SEEDS))) == list(SEEDS)
        assert not any("n" in body for body in server.bodies)

    def test_slots_change_no_text(self, llama):
        assert answers(sampled(OpenAIEngine(llama.url), Request("?", SEEDS, slots=Slots(2)))) == [*range(100, 106)]

    def test_a_finished_choice_does_not_wait_and_cancelling_closes_the_rest(self, llama):
        slots, reasons = Slots(3), []
        for completion in OpenAIEngine(llama.url).sample(
            [Request("rate=100 longer=99999", SEEDS, slots=slots)], PARAMS
        ):
            reasons.append(completion.finish_reason)
            slots.cancel()
        assert (reasons, len(llama.bodies)) == (["stop", "cancelled", "cancelled"], 1)
        wait_until(lambda: llama.num_open == 0)

    @pytest.mark.parametrize("missing", [(0, 3), (0, 2, 3, 5), (1, 2, 4)])
    @pytest.mark.parametrize("num_models", [1, 2])
    def test_a_resumed_run_draws_no_text_twice(self, llama, missing, num_models):
        engine = MixedSampler(tuple(OpenAIEngine(llama.url) for _ in range(num_models)), run_together=True)
        kept = [one for one in sampled(engine, Request("?", SEEDS)) if one.sample not in missing]
        resumed = sampled(engine, Request("?", tuple(SEEDS[sample] for sample in missing), samples=missing))
        assert len(set(answers(kept + resumed))) == len(SEEDS)

    @pytest.mark.parametrize("fault", [400, 500, "garbage"])
    def test_after_a_failure_each_sample_goes_alone(self, llama, fault):
        llama.fault = lambda body: fault if "n" in body else None
        assert answers(sampled(OpenAIEngine(llama.url), Request("?", SEEDS[:3]))) == [100, 101, 102]


class TestForwarding:
    BODY = {"model": "any", "messages": [{"role": "user", "content": "answer=5"}], "user": "ann"}  # noqa: RUF012

    def test_a_reply_and_a_stream_pass_unchanged(self, server):
        engine = OpenAIEngine(server.url)
        (reply,) = engine.forward(self.BODY)
        assert (reply["choices"][0]["message"]["content"], server.bodies) == ("2", [{**self.BODY, "model": "mock"}])
        *_, last, usage = events = list(engine.forward({**self.BODY, "stream": True}))
        assert (len(events), last["choices"][0]["finish_reason"], usage["usage"]["prompt_tokens"]) == (7, "stop", 30)

    @pytest.mark.parametrize("status", [400, 429, 500])
    def test_an_error_is_not_tried_again(self, server, status):
        server.fault = lambda _: status
        with pytest.raises(ErrorReply) as caught:
            list(OpenAIEngine(server.url).forward(self.BODY))
        assert (caught.value.status, caught.value.headers["retry-after"], len(server.bodies)) == (status, "1", 1)

    def test_cancelling_ends_it(self, server):
        slots = Slots(1)
        for _ in OpenAIEngine(server.url).forward({"messages": [{"content": ENDLESS}], "stream": True}, slots):
            slots.cancel()
        wait_until(lambda: server.num_open == 0)


def test_whole_messages_reach_the_server(server):
    messages = ({"role": "tool", "tool_call_id": "a", "content": [{"type": "text", "text": "5"}]},)
    sampled(OpenAIEngine(server.url), replace(Request("?", (1,)), api_messages=messages))
    assert server.bodies[0]["messages"] == list(messages)
