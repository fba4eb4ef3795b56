"""The requests that follow a server's error, and replies: of many servers, recorded, and of hosted models."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from quorum.models import Request, SamplingParams
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.protocols import ErrorReply
from quorum.models.remote.dialects import Dialect
from quorum.models.remote.ollama.replies import from_ollama
from quorum.models.remote.ollama.requests import ollama_request
from quorum.models.remote.replies import read_reply
from tests.streaming_server import StreamingServer

ERRORS: list[dict[str, Any]] = json.loads(
    (Path(__file__).parents[4] / "golden" / "servers" / "errors.json").read_text()
)
CHAT = Dialect(chat=True, may_switch=False)
ALL = SamplingParams(0.6, 0.9, 7, 100, 0.1, 0.5, ("Q:",))
REQUEST = Request("1 + 1 =", (1,))


def error_of(status: int, body: Any) -> ErrorReply:
    return ErrorReply(status, json.dumps(body))


@pytest.mark.parametrize("case", ERRORS, ids=lambda case: f"{case['server']}-{json.dumps(case['body'])[:60]}")
def test_errors_of_servers(case: dict[str, Any]) -> None:
    found = CHAT.corrected(error_of(case["status"], case["body"]))
    if case.get("other"):
        assert found is None
        return
    sets = {name: frozenset(case[name]) for name in ("left_out", "renamed") if name in case}
    values = {name: case[name] for name in ("top_k_for_all", "short_seeds", "max_top_logprobs") if name in case}
    assert found == replace(CHAT, **sets, **values)


def test_mistral_gets_the_seed_under_its_own_name_and_others_get_none() -> None:
    unknown = error_of(400, {"error": {"message": 'Unknown name "seed": Cannot find field.'}})
    mistral = CHAT.corrected(unknown)
    assert mistral is not None
    body = mistral.sampling(REQUEST, ALL, seed=5, limit=9)
    assert (body["random_seed"], "seed" in body) == (5, False)
    still_unknown = error_of(400, {"error": {"message": 'Unknown name "random_seed": Cannot find field.'}})
    neither = mistral.corrected(still_unknown)
    assert neither is not None
    assert not [name for name in neither.sampling(REQUEST, ALL, seed=5, limit=9) if "seed" in name]


def test_an_error_that_names_no_field_has_another_cause() -> None:
    assert CHAT.corrected(error_of(400, {"error": {"message": "Image input is not supported."}})) is None


@pytest.mark.parametrize(
    ("owner", "field"),
    [("vllm", "repetition_penalty"), ("sglang", "repetition_penalty"), ("llamacpp", "repeat_penalty")],
)
def test_known_servers_get_no_penalty_and_only_the_log_probabilities_that_are_read(owner: str, field: str) -> None:
    with StreamingServer(owner=owner).running() as server:
        engine = OpenAIEngine(server.url)
        list(engine.sample([REQUEST], ALL))
        list(engine.sample([REQUEST], replace(ALL, num_alternatives=0, extra_body={field: 1.2})))
    assert [(body[field], "logprobs" in body) for body in server.bodies] == [(1.0, True), (1.2, False)]


def test_other_servers_get_no_unknown_field_and_are_checked_for_a_cache() -> None:
    with StreamingServer(owner="openai").running() as server:
        list(OpenAIEngine(server.url).sample([REQUEST], replace(ALL, num_alternatives=0)))
    (body,) = server.bodies
    assert body["logprobs"]
    assert not {"repetition_penalty", "repeat_penalty"} & body.keys()


def test_a_gateway_may_refuse_the_repetition_penalty() -> None:
    error = error_of(400, {"error": {"message": "Unrecognized request argument supplied: repetition_penalty"}})
    assert replace(CHAT, penalty_field="repetition_penalty").corrected(error) == CHAT


class TestOllama:
    def test_gets_every_option_and_refuses_to_cut_prompts(self) -> None:
        params = replace(ALL, extra_body={"chat_template_kwargs": {"enable_thinking": False}})
        path, body = ollama_request({"model": "qwen3", **CHAT.sampling(REQUEST, params, seed=5, limit=100)})
        assert path == "/api/chat"
        assert body == {
            "model": "qwen3",
            "messages": [{"role": "user", "content": "1 + 1 ="}],
            "options": {
                "temperature": 0.6,
                "top_p": 0.9,
                "top_k": 7,
                "min_p": 0.1,
                "presence_penalty": 0.5,
                "seed": 5,
                "stop": ["Q:"],
                "num_predict": 100,
            },
            "stream": False,
            "truncate": False,
            "shift": False,
            "logprobs": True,
            "top_logprobs": 1,
            "think": False,
        }

    def test_plain_prompts_stay_plain(self) -> None:
        plain = Dialect(chat=False, may_switch=False)
        params = SamplingParams(extra_body={"options": {"num_ctx": 8192}})
        path, body = ollama_request(plain.sampling(REQUEST, params, seed=5, limit=None))
        assert (path, body["prompt"], body["raw"]) == ("/api/generate", "1 + 1 =", True)
        assert (body["options"]["num_predict"], body["options"]["num_ctx"]) == (-1, 8192)

    @pytest.mark.parametrize("name", ["ollama_chat", "ollama_generate"])
    def test_replies(self, name: str) -> None:
        recorded = json.loads((Path(__file__).parents[4] / "golden" / "servers" / f"{name}.json").read_text())
        reply = read_reply(from_ollama(recorded))
        assert reply is not None
        assert (reply.text, reply.finish_reason, reply.num_tokens, reply.num_prompt_tokens) == ("2", "stop", 2, 16)
        assert reply.reasoning == ("1 and 1" if name == "ollama_chat" else "")
        assert [token.text for token in reply.tokens] == ["2"]


RECORDED = Path(__file__).parents[4] / "golden" / "servers"


def recorded(name: str) -> Any:
    return json.loads((RECORDED / f"{name}.json").read_text())


def chat(message: dict[str, Any], **usage: Any) -> dict[str, Any]:
    return {"choices": [{"message": message, "finish_reason": "stop"}], "usage": {"completion_tokens": 9, **usage}}


@pytest.mark.parametrize("name", ["vllm_chat", "llama_cpp_chat", "vllm_completion", "llama_cpp_completion"])
def test_real_servers(name: str) -> None:
    reply = read_reply(recorded(name))
    assert reply is not None
    assert (reply.finish_reason, reply.num_tokens, reply.num_reasoning_tokens) == ("length", 2, None)
    assert reply.num_prompt_tokens == (31 if "chat" in name else 4)
    assert "".join(token.text for token in reply.tokens) == reply.text
    for token in reply.tokens:
        assert token.logprob is not None
        assert max(token.top.values()) >= token.logprob


def test_vllm_echoes_the_prompt() -> None:
    reply = read_reply(recorded("vllm_echo"))
    assert reply is not None
    assert [token.text for token in reply.tokens] == ["2", "+", "3", "=", "2"]
    assert [token.logprob is None for token in reply.tokens] == [True, False, False, False, False]


@pytest.mark.parametrize(
    ("body", "num_reasoning_tokens"),
    [
        (chat({"content": "\n\n5", "reasoning_content": "2 + 3"}), None),
        (chat({"content": "5", "reasoning": "2 + 3"}, completion_tokens_details={"reasoning_tokens": 7}), 7),
        (chat({"content": "5", "reasoning": "2 + 3"}, reasoning_tokens=7), 7),
        (chat({"content": "<think>\n2 + 3\n</think>\n\n5"}), None),
        (
            chat(
                {
                    "content": [
                        {"type": "thinking", "thinking": [{"type": "text", "text": "2 + 3"}]},
                        {"type": "text", "text": "5"},
                    ]
                }
            ),
            None,
        ),
    ],
    ids=["vLLM before 0.12 and DeepSeek", "vLLM and OpenRouter", "SGLang", "without a reasoning parser", "Mistral"],
)
def test_reasoning_is_kept_apart(body: Any, num_reasoning_tokens: int | None) -> None:
    reply = read_reply(body)
    assert reply is not None
    assert (reply.text, reply.reasoning) == ("5", "2 + 3")
    assert reply.num_reasoning_tokens == num_reasoning_tokens


def test_reasoning_tokens_are_counted_from_the_log_probabilities() -> None:
    body = chat({"content": "It is 5", "reasoning": "2 + 3"})
    texts = ["2", " +", " 3", "</think>", "It", " is", " 5"]
    body["choices"][0]["logprobs"] = {"content": [{"token": text, "logprob": -1.0} for text in texts]}
    reply = read_reply(body)
    assert reply is not None
    assert reply.num_reasoning_tokens == 4


def test_a_model_that_ran_out_of_tokens_while_thinking_has_no_text() -> None:
    reply = read_reply(chat({"content": None, "reasoning": "2 + 3 is"}))
    assert reply is not None
    assert (reply.text, reply.num_reasoning_tokens) == ("", 9)
