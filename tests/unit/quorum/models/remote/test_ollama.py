"""What a real Ollama cannot show without a GPU or in little time. `test_laptop_servers.py` has the rest."""

import asyncio
import json
import math

import pytest

from quorum.models import Request, SamplingParams
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.protocols import ErrorReply
from quorum.models.remote.connection import Connection
from quorum.models.remote.ollama.context import OllamaContext
from quorum.models.remote.ollama.requests import forwarded_request, ollama_request
from quorum.models.remote.reading import StreamReader
from quorum.models.remote.stream import ReplyStream
from tests.streaming_server import StreamingServer

UNLIMITED = {"messages": [{"role": "user", "content": "2 + 3?"}], "options": {"num_predict": -1}}


class SimulatedOllama:
    """Loads a model. Its GPU and all of its memory have room for contexts up to some length."""

    url = "ollama"

    def __init__(self, *, default=4096, gpu=0, memory=math.inf):
        self.default, self.gpu, self.memory, self.loads = default, gpu, memory, []

    async def json(self, url, body=None):
        if url == "/api/ps":
            model = {"name": "qwen3:latest", "context_length": self.loads[-1], "size": 10}
            return {"models": [{**model, "size_vram": 10 if self.loads[-1] <= self.gpu else 7}]}
        self.loads.append(body["options"].get("num_ctx", self.default))
        if self.loads[-1] > self.memory:
            said = "model requires more system memory (10.6 GiB) than is available (7.9 GiB)"
            raise ErrorReply(500, json.dumps({"error": said}))
        return {"done": True, "done_reason": "load"}


def contexts(ollama, *requests, details=None):
    """The `num_ctx` of requests that start together."""

    async def fit():
        context = OllamaContext(ollama, "", "qwen3", details or {})
        return await asyncio.gather(*map(context.fitted, requests))

    return [request["options"].get("num_ctx") for request in asyncio.run(fit())]


@pytest.mark.parametrize(
    ("computer", "loads", "chosen"),
    [
        ({}, [4096, 32_768], 32_768),
        ({"gpu": 20_000}, [4096, 32_768, 16_384], 16_384),
        ({"gpu": 5000}, [4096, 32_768, 16_384, 8192], 8192),
        ({"memory": 10_000}, [4096, 32_768, 16_384, 8192], 8192),
        ({"memory": 5000}, [4096, 32_768, 16_384, 8192], 4096),
        ({"default": 262_144, "gpu": math.inf}, [262_144], 262_144),
    ],
)
def test_the_context_fits_the_computer(computer, loads, chosen, capsys):
    ollama = SimulatedOllama(**computer)
    assert contexts(ollama, UNLIMITED, UNLIMITED) == [chosen] * 2
    assert ollama.loads == loads
    assert ("too much memory" in capsys.readouterr().err) == (chosen < 32_768)


def test_a_model_with_a_short_context_is_left_alone():
    ollama, info = SimulatedOllama(), {"general.architecture": "olmo2", "olmo2.context_length": 4096}
    assert contexts(ollama, UNLIMITED, details={"model_info": info}) == [None]
    assert not ollama.loads


def test_the_users_context_also_holds_for_chats_that_pass_through():
    own = {**UNLIMITED, "options": {"num_predict": -1, "num_ctx": 5000}}
    assert contexts(SimulatedOllama(), own, UNLIMITED) == [5000, 5000]


@pytest.mark.parametrize(("effort", "think"), [("ultra", "max"), ("xhigh", "max"), ("high", "high"), ("none", False)])
def test_efforts_get_ollamas_names(effort, think):
    assert forwarded_request({"messages": [], "reasoning_effort": effort})["think"] == think


def test_a_chat_keeps_its_parts():
    call = {"id": "c1", "type": "function", "function": {"name": "add", "arguments": '{"a": 2}'}}
    image = {"type": "image_url", "image_url": {"url": "data:image/png;base64,QUJD"}}
    messages = [
        {"role": "user", "content": [{"type": "text", "text": "Add."}, image]},
        {"role": "assistant", "content": None, "reasoning_content": "Hm.", "tool_calls": [call]},
        {"role": "tool", "tool_call_id": "c1", "content": "5"},
    ]
    schema = {"type": "json_schema", "json_schema": {"name": "sum", "schema": {"type": "integer"}}}
    body = {"model": "m", "messages": messages, "stop": "END", "seed": None, "max_completion_tokens": 9}
    assert forwarded_request({**body, "response_format": schema, "reasoning_effort": "none", "keep_alive": 0}) == {
        "model": "m",
        "messages": [
            {"role": "user", "content": "Add.", "images": ["QUJD"]},
            {
                "role": "assistant",
                "content": "",
                "thinking": "Hm.",
                "tool_calls": [{"id": "c1", "function": {"name": "add", "arguments": {"a": 2}}}],
            },
            {"role": "tool", "content": "5", "tool_call_id": "c1", "tool_name": "add"},
        ],
        "options": {"stop": ["END"], "num_predict": 9},
        "format": {"type": "integer"},
        "think": False,
        "stream": False,
        "truncate": True,
        "shift": False,
    }


@pytest.mark.parametrize(
    "message",
    [
        {"content": [{"type": "input_audio", "input_audio": {"data": "QUJD"}}]},
        {"content": [{"type": "image_url", "image_url": {"url": "https://example.com/a.png"}}]},
        {"tool_calls": [{"id": "c1", "function": {"name": "add", "arguments": "{"}}]},
    ],
)
def test_other_parts_are_left_to_the_openai_endpoint(message):
    assert ollama_request({"model": "m", "messages": [{"role": "user", **message}]}) is None


def test_a_request_in_a_queue_has_not_stalled_when_a_later_one_has_finished():
    reader, waiting = StreamReader(Connection("http://127.0.0.1/v1", api_key=None, timeout_s=900)), ReplyStream()
    waiting.begin()
    reader._newest_finished_s = math.inf
    assert reader.silence_limit_s(waiting) == 60
    reader.has_queue = True
    assert reader.silence_limit_s(waiting) == 900


@pytest.mark.parametrize(("owner", "slots"), [("llamacpp", 4), ("organization_owner", 4), ("vllm", None), ("x", None)])
def test_servers_say_how_many_samples_they_write_at_once(owner, slots):
    with StreamingServer(owner=owner).running() as server:
        engine = OpenAIEngine(server.url)
        assert (engine.max_concurrent, engine.is_slow) == (slots, False)
        assert engine.does_reason(SamplingParams(max_tokens=9))
        assert len(list(engine.sample([Request("?", (1, 2))], SamplingParams()))) == 2
