"""The openai engine, against a real HTTP server that fails on demand."""

import json
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest
import torch

from quorum.errors import InputError, QuorumError, Unavailable
from quorum.models import Completion, Request, SamplingParams
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.prompts import LABELS
from quorum.models.protocols import MAX_CHAT_TOKENS
from quorum.models.remote import connection, pace
from quorum.models.remote.dialects import STREAMING
from quorum.models.remote.model_server import NUM_PROBE_TOKENS
from tests.tiny_models import CONTEXT, tiny_model, tiny_tokenizer
from tests.tiny_server import MODEL, TinyServer

PARAMS = SamplingParams(temperature=1.0, max_tokens=4)
REQUEST = Request("Problem: Ann has 3 pens.", (1, 2, 3))
GREEDY = replace(PARAMS, temperature=0.0)
# What proxies and hosted routers send with status 200 while the server behind them is busy.
INVALID_REPLIES = (
    '{"error": {"message": "Provider returned error", "code": 502}}',
    "<html>Bad gateway</html>",
    '{"choices": []}',
    '{"choices": null}',
    '{"choices": [null]}',
    '{"choices": [{"index": 0, "text": null, "message": null, "finish_reason": "stop"}]}',
    '["busy"]',
    "null",
)


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[TinyServer]:
    monkeypatch.setattr(connection, "FIRST_PAUSE_S", 0.01)
    monkeypatch.setattr(pace, "FIRST_WAIT_S", 0.01)
    tokenizer = tiny_tokenizer(chat=True)
    with TinyServer(tiny_model("llama", tokenizer), tokenizer).running() as running:
        yield running


def sampled(engine: OpenAIEngine, params: SamplingParams = PARAMS) -> list[Completion]:
    return sorted(engine.sample([REQUEST], params), key=lambda c: c.sample)


class TestRequests:
    def test_each_seed_is_a_request_with_all_options(self, server: TinyServer) -> None:
        params = SamplingParams(0.6, 0.9, 7, 4, min_p=0.1, stop_strings=("Q:",), extra_body={"reasoning_effort": "low"})
        sampled(OpenAIEngine(server.url, MODEL), params)
        assert sorted(body["seed"] for body in server.asked) == [1, 2, 3]
        for body in server.asked:
            assert body == {
                "model": MODEL,
                "messages": [{"role": "user", "content": REQUEST.prompt}],
                "temperature": 0.6,
                "top_p": 0.9,
                "seed": body["seed"],
                "max_tokens": 4,
                "top_k": 7,
                "min_p": 0.1,
                "stop": ["Q:"],
                "stream": True,
                "stream_options": {"include_usage": True},
                "logprobs": True,
                "top_logprobs": 1,
                "reasoning_effort": "low",
            }

    def test_greedy_samples_share_one_request(self, server: TinyServer) -> None:
        found = sampled(OpenAIEngine(server.url, MODEL), GREEDY)
        assert len(found) == 3
        assert len(server.asked) == 1
        assert len({(c.text, c.num_tokens) for c in found}) == 1

    def test_gives_the_probabilities_of_the_sampled_tokens(self, server: TinyServer) -> None:
        for chat in (True, False):
            (found, *_) = sampled(OpenAIEngine(server.url, MODEL, chat=chat))
            assert found.is_chat == chat
            assert 0 < (found.mean_token_prob or 0) < 1
            assert 0 < (found.tail_token_prob or 0) < 1

    @pytest.mark.parametrize("host", ["127.0.0.1", "0.0.0.0"])
    def test_no_proxy_for_this_machine(self, host: str, server: TinyServer, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("HTTP_PROXY", "http://127.0.0.1:1")
        assert sampled(OpenAIEngine(server.url.replace("127.0.0.1", host), MODEL, max_retries=0))


class TestEndpoints:
    CHAT = Request(REQUEST.prompt, (1, 2, 3), (("system", "Be brief."), ("user", "How many pens?")))

    def test_a_chat_model_gets_messages(self, server: TinyServer) -> None:
        assert all(c.is_chat for c in OpenAIEngine(server.url, MODEL).sample([self.CHAT], PARAMS))
        assert server.asked[0]["messages"] == self.CHAT.chat_messages

    def test_a_model_without_a_chat_template_gets_plain_text(self, server: TinyServer) -> None:
        server.tokenizer.chat_template = None
        engine = OpenAIEngine(server.url, MODEL, concurrency=1)
        assert not any(c.is_chat for c in engine.sample([self.CHAT], PARAMS))
        assert [body.get("prompt") for body in server.asked] == [None, *[REQUEST.prompt] * 3]

    @pytest.mark.slow
    def test_a_server_without_chat_gets_plain_text_from_all_threads(self, server: TinyServer) -> None:
        server.serves_chat = False
        found = list(OpenAIEngine(server.url, MODEL).sample([replace(REQUEST, seeds=tuple(range(30)))], PARAMS))
        assert len(found) == 30
        assert not any(c.is_chat or c.error for c in found)

    def test_the_caller_can_choose(self, server: TinyServer) -> None:
        sampled(OpenAIEngine(server.url, MODEL, chat=False))
        assert server.asked[0]["prompt"] == REQUEST.prompt
        server.serves_chat = False
        with pytest.raises(InputError, match=r"does not know this URL or the model tiny: Not Found\. Most URLs"):
            sampled(OpenAIEngine(server.url, MODEL, chat=True))

    @pytest.mark.parametrize("suffix", ["", "/", "/v1/", "/v1/chat/completions", "/v1/models"])
    def test_finds_the_api_from_other_urls_of_the_server(self, server: TinyServer, suffix: str) -> None:
        assert OpenAIEngine(server.url.removesuffix("/v1") + suffix).name == MODEL


class TestRejectedOptions:
    def test_log_probabilities_are_left_out(self, server: TinyServer) -> None:
        server.rejects = {"logprobs": (403, "You are not allowed to request logprobs from this model")}
        found = sampled(OpenAIEngine(server.url, MODEL))
        assert all(c.error is None and c.mean_token_prob is None for c in found)

    def test_max_tokens_gets_its_new_name(self, server: TinyServer) -> None:
        said = (
            "Unsupported parameter: 'max_tokens' is not supported with this model. Use 'max_completion_tokens' instead."
        )
        server.rejects = {"max_tokens": (400, said)}
        assert {c.num_tokens for c in sampled(OpenAIEngine(server.url, MODEL))} <= {1, 2, 3, 4}
        assert server.asked[-1]["max_completion_tokens"] == 4

    def test_sampling_options_are_left_out_with_a_notice(
        self, server: TinyServer, capsys: pytest.CaptureFixture[str]
    ) -> None:
        """OpenAI's reasoning models support none of these."""
        for name in ("temperature", "top_p", "min_p", "seed", "random_seed"):
            said = f"Unsupported parameter: '{name}' is not supported with this model."
            server.rejects[name] = (400, said)
        found = sampled(OpenAIEngine(server.url, MODEL), replace(PARAMS, min_p=0.1, top_p=0.9))
        assert [c.error for c in found] == [None] * 3
        assert found[0].provenance == {"temperature": None, "seed": None}
        assert set(server.asked[-1]) == {"model", "messages", "max_tokens", "logprobs", "top_logprobs", *STREAMING}
        said = capsys.readouterr().err
        assert said.count("does not support") == 1
        assert "tiny does not support `min_p` and `seed` and `temperature` and `top_p`, so another run gives" in said

    def test_fields_that_the_user_adds_are_errors(self, server: TinyServer) -> None:
        server.rejects = {"top_a": (400, "Unsupported parameter: 'top_a' is not supported with this model.")}
        with pytest.raises(InputError, match=r"support an option: .*'top_a' .* If it is in --extra-body, remove it"):
            sampled(OpenAIEngine(server.url, MODEL), replace(PARAMS, extra_body={"top_a": 0.1}))

    def test_zero_is_a_value(self, server: TinyServer) -> None:
        """The server may have limits of its own, from the model's generation_config.json."""
        sampled(OpenAIEngine(server.url, MODEL), replace(PARAMS, explicit=("top_k", "min_p")))
        assert (server.asked[-1]["top_k"], server.asked[-1]["min_p"]) == (0, 0.0)
        sampled(OpenAIEngine(server.url, MODEL))
        assert {"top_k", "min_p"}.isdisjoint(server.asked[-1])

    def test_a_reasoning_model_that_rejects_the_trial(self, server: TinyServer) -> None:
        """OpenAI's reasoning models answer with status 400 if a text ends before the answer."""
        said = "Could not finish the message because max_tokens or model output limit was reached."
        server.rejects = {"max_tokens": (400, said)}
        found = sampled(OpenAIEngine(server.url, MODEL), replace(PARAMS, max_tokens=None))
        assert [c.error for c in found] == [None] * 3
        assert len([body for body in server.asked if "max_tokens" in body]) == 1

    def test_a_template_without_system_messages(self, server: TinyServer) -> None:
        server.rejects = {"system": (400, "System role not supported")}
        with pytest.raises(InputError, match=r"rejects the system message: System role not .* Leave out --system"):
            list(OpenAIEngine(server.url, MODEL).sample([TestEndpoints.CHAT], PARAMS))


class TestLimits:
    def test_texts_may_fill_the_context(self, server: TinyServer) -> None:
        """As with an in-process model, which also has no room for all of `max_tokens`."""
        found = sampled(OpenAIEngine(server.url, MODEL), replace(PARAMS, max_tokens=10 * CONTEXT))
        assert all(c.error is None for c in found)

    def test_a_model_that_does_not_reason_has_a_default_limit(self, server: TinyServer) -> None:
        sampled(OpenAIEngine(server.url, MODEL), replace(PARAMS, max_tokens=None))
        limits = [body.get("max_tokens") for body in server.asked]
        assert limits[:2] == [NUM_PROBE_TOKENS] * 2
        assert set(limits[2:]) == {MAX_CHAT_TOKENS, None}  # the context has less room

    def test_a_reasoning_model_has_none(self, server: TinyServer) -> None:
        message = {"role": "assistant", "content": "2", "reasoning_content": "1 + 1"}
        engine = OpenAIEngine(server.url)
        assert engine.name == MODEL
        server.instead = [json.dumps({"choices": [{"message": message, "finish_reason": "stop"}]})]
        assert sampled(engine, replace(PARAMS, max_tokens=None))
        assert [body.get("max_tokens") for body in server.asked] == [
            NUM_PROBE_TOKENS,
            NUM_PROBE_TOKENS,
            None,
            None,
            None,
        ]

    @pytest.mark.parametrize("max_tokens", [None, 4])
    def test_a_template_that_opens_the_reasoning(self, max_tokens: int | None, server: TinyServer) -> None:
        """vLLM without a reasoning parser returns texts that start in the middle of it."""
        server.prompt_tokens = ["<|assistant|>", "<think>", "Ċ"]
        found = sampled(OpenAIEngine(server.url, MODEL), replace(PARAMS, max_tokens=max_tokens))
        assert {c.text for c in found} == {""}
        assert all(c.reasoning and c.num_reasoning_tokens == c.num_tokens for c in found)

    def test_says_that_a_server_ignores_the_seed(self, server: TinyServer, capsys: pytest.CaptureFixture[str]) -> None:
        sampled(OpenAIEngine(server.url, MODEL), replace(PARAMS, max_tokens=None))
        assert capsys.readouterr().err == ""
        server.uses_seed = False
        sampled(OpenAIEngine(server.url, MODEL), replace(PARAMS, max_tokens=None))
        assert "v1: the server ignores `seed`, so another run gives other samples." in capsys.readouterr().err


class TestModels:
    def test_a_single_model_needs_no_name(self, server: TinyServer) -> None:
        assert OpenAIEngine(server.url).name == MODEL

    def test_several_models_are_listed(self, server: TinyServer) -> None:
        server.models = ("a", "b")
        with pytest.raises(InputError, match=r"name one of the server's models \(a, b\): openai:http.*#MODEL"):
            _ = OpenAIEngine(server.url).name

    def test_a_url_without_an_api_is_an_error(self, server: TinyServer) -> None:
        with pytest.raises(InputError, match=r"/chat: found no OpenAI API at this URL\. Most URLs end in /v1"):
            _ = OpenAIEngine(server.url.replace("/v1", "/chat")).name

    def test_an_unknown_model_is_an_error(self, server: TinyServer) -> None:
        server.models = ("qwen3-8b", "llama-3.1-8b")
        with pytest.raises(InputError, match=r"v1: unknown model 'qwen3'\. Did you mean qwen3-8b\?"):
            sampled(OpenAIEngine(server.url, "qwen3"))

    def test_embedding_models_do_not_count(self, server: TinyServer) -> None:
        server.models = ("text-embedding-nomic-embed-text-v1.5", "qwen3-8b")
        assert OpenAIEngine(server.url).name == "qwen3-8b"


class TestFaults:
    @pytest.mark.slow
    @pytest.mark.parametrize("status", [408, 429, 500, 503])
    def test_temporary_errors_are_retried(self, server: TinyServer, status: int) -> None:
        expected = sampled(OpenAIEngine(server.url, MODEL))
        server.faults = [status] * 4
        assert sampled(OpenAIEngine(server.url, MODEL)) == expected

    def test_lasting_errors_are_raised(self, server: TinyServer) -> None:
        server.faults = [503] * 100
        with pytest.raises(QuorumError, match="replied with status 503: not now"):
            sampled(OpenAIEngine(server.url, MODEL, max_retries=1))

    def test_time_outs(self, server: TinyServer) -> None:
        server.faults = [0] * 100
        with pytest.raises(QuorumError, match=r"no reply within 0.1 s\."):
            sampled(OpenAIEngine(server.url, MODEL, timeout_s=0.1, max_retries=1))

    def test_no_server(self) -> None:
        engine = OpenAIEngine("http://127.0.0.1:1/v1", MODEL, max_retries=0)
        with pytest.raises(QuorumError, match=r"127.0.0.1:1/v1: cannot connect to the server"):
            sampled(engine)

    @pytest.mark.slow
    @pytest.mark.parametrize("body", INVALID_REPLIES)
    def test_invalid_replies_are_retried(self, server: TinyServer, body: str) -> None:
        expected = sampled(OpenAIEngine(server.url, MODEL))
        server.instead = [body] * 4
        assert sampled(OpenAIEngine(server.url, MODEL)) == expected

    @pytest.mark.slow
    @pytest.mark.parametrize("body", INVALID_REPLIES)
    def test_lasting_invalid_replies_are_shown(self, server: TinyServer, body: str) -> None:
        for chat in (None, True):
            engine = OpenAIEngine(server.url, MODEL, chat=chat, max_retries=1)
            server.instead = [body] * 100
            with pytest.raises(Unavailable, match=r"v1: the server's reply is not a completion: .+ Check the URL"):
                sampled(engine)
            with pytest.raises(Unavailable, match="the server's reply is not a completion"):
                engine.label_logprobs(["Problem:"], LABELS)

    def test_a_failed_provider_behind_a_router_gets_another_chance(self, server: TinyServer) -> None:
        """OpenRouter reports it with status 200, within the choice."""
        expected = sampled(OpenAIEngine(server.url, MODEL))
        failed = {"finish_reason": "error", "error": {"code": 502, "message": "upstream"}, "message": {"content": ""}}
        limited = {"error": {"code": 429, "message": "Provider is busy"}}
        server.instead = [json.dumps({"choices": [failed]}), json.dumps(limited)] * 2
        assert sampled(OpenAIEngine(server.url, MODEL)) == expected
        server.instead = [json.dumps({"choices": [{**failed, "message": {"content": "So 5"}}]})] * 4
        assert sampled(OpenAIEngine(server.url, MODEL)) == expected

    def test_invalid_replies_are_shortened_and_escaped(self, server: TinyServer) -> None:
        server.instead = ["<html>\n\x1b]0;title\x07\u202e" + "x" * 10_000] * 100
        with pytest.raises(Unavailable, match=r"a completion: <html> \\x1b\]0;title\\x07\\u202exxx") as caught:
            sampled(OpenAIEngine(server.url, MODEL, max_retries=0))
        assert len(str(caught.value)) < 500
        assert str(caught.value).isprintable()

    def test_another_server_takes_over_after_invalid_replies(self, server: TinyServer) -> None:
        expected = sampled(OpenAIEngine(server.url, MODEL))
        with TinyServer(server.model, server.tokenizer, instead=[INVALID_REPLIES[0]] * 100).running() as other:
            assert sampled(OpenAIEngine([other.url, server.url], MODEL)) == expected
        assert other.asked

    @pytest.mark.parametrize("body", ["<html>busy</html>", '{"error": {"message": "no"}}'])
    def test_an_invalid_list_of_models(self, server: TinyServer, body: str) -> None:
        server.instead = [body]
        with pytest.raises(Unavailable, match=r"reply is not a list of models: .+ Check the URL"):
            _ = OpenAIEngine(server.url).name

    def test_an_unsupported_option(self, server: TinyServer) -> None:
        server.faults = [422] * 100
        with pytest.raises(InputError, match="does not support an option: not now"):
            sampled(OpenAIEngine(server.url, MODEL))

    def test_a_long_prompt_fails_only_its_own_samples(self, server: TinyServer) -> None:
        long = Request(" 1" * CONTEXT, (1, 2))
        found = {(c.request, c.sample): c for c in OpenAIEngine(server.url, MODEL).sample([long, REQUEST], PARAMS)}
        assert len(found) == 5
        assert found[0, 1].finish_reason == "error"
        assert f"maximum context length is {CONTEXT}" in (found[0, 1].error or "")
        assert found[1, 0].error is None

    def test_no_requests_are_sent_after_the_caller_stops(self, server: TinyServer) -> None:
        engine = OpenAIEngine(server.url, MODEL, concurrency=1)
        completions = engine.sample([Request(REQUEST.prompt, tuple(range(200)))], PARAMS)
        next(completions)
        completions.close()  # type: ignore[attr-defined]
        assert len(server.asked) < 100


class TestKeys:
    def test_the_key_comes_from_the_environment(self, server: TinyServer, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("OPENAI_API_KEY", "secret")
        monkeypatch.setenv("OPENAI_BASE_URL", server.url)
        server.key = "secret"
        assert sampled(OpenAIEngine(server.url, MODEL))

    def test_a_key_can_be_given(self, server: TinyServer) -> None:
        server.key = "mine"
        assert sampled(OpenAIEngine(server.url, MODEL, api_key="mine"))

    def test_a_wrong_key_is_not_shown(self, server: TinyServer) -> None:
        server.key = "mine"
        with pytest.raises(InputError, match=r"rejects the API key: wrong key\. Put this server's key") as caught:
            sampled(OpenAIEngine(server.url, MODEL, api_key="yours"))
        assert "yours" not in str(caught.value)


class TestLabels:
    PROMPT = "The above candidate solution is"

    def _expected(self, server: TinyServer) -> list[float]:
        tokens: Any = server.tokenizer(self.PROMPT, return_tensors="pt")["input_ids"]
        with torch.inference_mode():
            logprobs = server.model(tokens).logits[0, -1].log_softmax(-1)
        return [float(logprobs[server.tokenizer(label)["input_ids"][0]]) for label in LABELS]

    def test_are_read_from_the_most_likely_next_tokens(self, server: TinyServer) -> None:
        server.top, server.echoes = 400, False
        (found,) = OpenAIEngine(server.url, MODEL).label_logprobs([self.PROMPT], LABELS)
        assert found == pytest.approx(self._expected(server), abs=1e-4)
        assert len(server.asked) == 1

    def test_use_chat_if_there_are_no_plain_completions(self, server: TinyServer) -> None:
        server.top, server.serves_completions = 400, False
        found = OpenAIEngine(server.url, MODEL).label_logprobs([self.PROMPT], LABELS)
        assert [("messages" in body) for body in server.asked] == [False, True]
        assert server.asked[1]["logprobs"] is True
        assert server.asked[1]["top_logprobs"] == 20
        assert found == OpenAIEngine(server.url, MODEL, chat=True).label_logprobs([self.PROMPT], LABELS)

    def test_unlikely_labels_are_read_from_the_echoed_prompt(self, server: TinyServer) -> None:
        server.top = 0
        (found,) = OpenAIEngine(server.url, MODEL).label_logprobs([self.PROMPT], LABELS)
        assert found == pytest.approx(self._expected(server), abs=1e-4)
        assert len(server.asked) == 3

    @pytest.mark.parametrize("gives_logprobs", [True, False])
    def test_fail_if_the_server_supports_neither(self, server: TinyServer, gives_logprobs: bool) -> None:
        server.top, server.echoes, server.gives_logprobs = 0, False, gives_logprobs
        with pytest.raises(InputError, match="no log-probabilities for the label ' correct', neither"):
            OpenAIEngine(server.url, MODEL).label_logprobs([self.PROMPT], LABELS)

    def test_are_none_for_a_long_prompt(self, server: TinyServer) -> None:
        server.top = 400
        engine = OpenAIEngine(server.url, MODEL)
        assert engine.label_logprobs([" 1" * CONTEXT], LABELS) == [None]
        none, found = engine.label_logprobs([" 1" * CONTEXT, self.PROMPT], LABELS)
        assert none is None
        assert found == pytest.approx(self._expected(server), abs=1e-4)

    def test_are_none_if_prompt_and_label_do_not_fit_together(self, server: TinyServer) -> None:
        server.top = 0
        room_for_one = " 1" * (CONTEXT - 1)
        assert OpenAIEngine(server.url, MODEL).label_logprobs([room_for_one], LABELS) == [None]
        assert "echo" not in server.asked[0]

    @pytest.mark.parametrize("chat", [None, True])
    def test_fail_if_every_request_is_rejected(self, server: TinyServer, chat: bool | None) -> None:
        server.faults = [400] * 100
        with pytest.raises(QuorumError, match="the server rejects the request: not now"):
            OpenAIEngine(server.url, MODEL, chat=chat).label_logprobs([self.PROMPT], LABELS)

    def test_that_merge_with_the_prompt_are_rejected(self, server: TinyServer) -> None:
        with pytest.raises(InputError, match="no log-probabilities for the label 'blem'"):
            OpenAIEngine(server.url, MODEL).label_logprobs(["Pro"], ["blem"])
