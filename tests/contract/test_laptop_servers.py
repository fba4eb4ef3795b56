"""Long samples and chats on the real Ollama and llama.cpp's real server, with the settings that they start with."""

import json

import openai
import pytest

import quorum
from quorum.models import Request, SamplingParams
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.protocols import TOKEN_LIMIT
from tests import real_servers
from tests.chain_model import START, words, write_chain_model
from tests.chat_server import serving

pytestmark = pytest.mark.slow

QUESTION = "What is 2 + 3?"
ANSWER = " \\boxed{5}"
CALL = ["<tool_call>", '{"name": "add", "arguments": {"a": 2}}', "</tool_call>"]
TOOL = {"type": "function", "function": {"name": "add", "parameters": {"type": "object", "properties": {}}}}
TEMPLATE = (  # Ollama learns from it how a model marks its reasoning and its calls
    'TEMPLATE """{{ .Tools }}{{ range .Messages }}{{ if .Thinking }}<think>{{ .Thinking }}</think>{{ end }}'
    "{{ .Content }}{{ if .ToolCalls }}<tool_call>{{ range .ToolCalls }}"
    '{"name": "{{ .Function.Name }}", "arguments": {{ .Function.Arguments }}}{{ end }}</tool_call>{{ end }}'
    "{{ end }}" + START + '"""'
)


def thinking(num_tokens):
    return ["<think>", *words(num_tokens), "</think>"]


@pytest.fixture(scope="module")
def ollama():
    with real_servers.ollama() as running:
        yield running


@pytest.fixture
def add(ollama, tmp_path):
    """Imports a model that replies with some pieces."""

    def imported(name, pieces, *lines):
        return ollama.add(name, write_chain_model(tmp_path / f"{name}.gguf", pieces), TEMPLATE, *lines)

    return imported


def sample(engine, num_samples=1, **params):
    return list(engine.sample([Request(QUESTION, tuple(range(num_samples)))], SamplingParams(**params)))


class TestLlamaCpp:
    def test_samples_that_overflow_the_shared_cache_are_drawn_again(self, tmp_path, capsys):
        model = write_chain_model(tmp_path / "model.gguf", [*words(399), ANSWER])
        with real_servers.llama_cpp(model, context=1024) as url:
            found = sample(OpenAIEngine(url, max_retries=1), 8)
        assert [(one.finish_reason, one.text.endswith(ANSWER)) for one in found] == [("stop", True)] * 8
        assert capsys.readouterr().err.count("do not fit into the server's context together") == 1

    def test_the_end_of_the_context_is_named(self, tmp_path):
        model = write_chain_model(tmp_path / "model.gguf", [*words(600), ANSWER])
        with real_servers.llama_cpp(model, context=512) as url:
            engine = OpenAIEngine(url)
            found, (short,) = sample(engine, 3), sample(engine, max_tokens=20)
        assert {one.finish_reason for one in [*found, short]} == {"length"}
        assert all("512 tokens" in one.limit and "--ctx-size" in one.limit for one in found)
        assert short.limit == TOKEN_LIMIT

    def test_log_probabilities_can_be_left_out(self, tmp_path, capsys):
        model = write_chain_model(tmp_path / "model.gguf", [*thinking(40), ANSWER])
        with real_servers.llama_cpp(model, context=1024) as url:
            engine = OpenAIEngine(url)
            (usual,), without = sample(engine), sample(engine, 4, num_alternatives=0)
        assert usual.mean_token_prob == pytest.approx(1, abs=0.01)
        assert {(one.mean_token_prob, one.text) for one in without} == {(None, usual.text)}
        assert without[0].num_reasoning_tokens == pytest.approx(usual.num_reasoning_tokens, abs=1)
        assert "caches replies" not in capsys.readouterr().err


class TestOllama:
    def test_reasoning_may_be_longer_than_the_default_context(self, ollama, add):
        solution = quorum.solve(QUESTION, generator=add("long", [*thinking(4300), ANSWER]), n=1)
        assert (solution.answer, solution.degraded) == ("5", False)
        assert ollama.context("long") == 32_768

    def test_the_context_grows_only_as_far_as_samples_need(self, ollama, add):
        add("plain", [ANSWER])
        engine = OpenAIEngine(ollama.url, "plain")
        contexts = []
        for max_tokens in (None, 5000, 10, 10**7):
            assert sample(engine, max_tokens=max_tokens)[0].text.strip() == ANSWER.strip()
            contexts.append(ollama.context("plain"))
        assert contexts == [4096, 8192, 8192, 32_768]

    def test_the_models_own_context_stays_and_is_named(self, add):
        generator = add("short", [*thinking(600), ANSWER], "PARAMETER num_ctx 512")
        solution = quorum.solve(QUESTION, generator=generator, n=1)
        assert solution.answer is None
        assert any("512 tokens" in note and "num_ctx" in note for note in solution.notes)

    @pytest.mark.parametrize(
        ("line", "chat", "num_warnings"),
        [("", None, 1), ("", False, 0), (TEMPLATE, None, 0), ("RENDERER olmo3", None, 0)],
    )
    def test_a_model_without_a_chat_template_is_named(self, ollama, tmp_path, capsys, line, chat, num_warnings):
        ollama.add("imported", write_chain_model(tmp_path / "model.gguf", [ANSWER]), line)
        sample(OpenAIEngine(ollama.url, "imported", chat=chat), 2, max_tokens=2)
        assert capsys.readouterr().err.count("no chat template") == num_warnings

    def test_the_operators_context_stays(self, tmp_path):
        with real_servers.ollama(OLLAMA_CONTEXT_LENGTH="6144") as ollama:
            generator = ollama.add("m", write_chain_model(tmp_path / "m.gguf", [*thinking(9), ANSWER]), TEMPLATE)
            assert quorum.solve(QUESTION, generator=generator, n=1).answer == "5"
            assert (ollama.context("m"), ollama.num_loads) == (6144, 1)

    def test_chats_and_calls_do_not_load_the_model_again(self, ollama, add):
        generator = add("calling", [*thinking(9), *CALL])
        messages = [{"role": "user", "content": [{"type": "text", "text": QUESTION}]}]
        with serving("--generator", generator, "--n", "2") as url, client_of(url) as client:
            vote, passing = (model.id for model in client.models.list().data)
            client.chat.completions.create(model=vote, messages=messages)
            num_loads = ollama.num_loads
            for model in (passing, vote):
                (choice,) = client.chat.completions.create(model=model, messages=messages, tools=[TOOL]).choices
                (call,) = choice.message.tool_calls
                assert (choice.finish_reason, call.function.name) == ("tool_calls", "add")
                assert json.loads(call.function.arguments) == {"a": 2}
                result = {"role": "tool", "tool_call_id": call.id, "content": "5"}
                history = [*messages, choice.message.model_dump(exclude_none=True), result]
                with client.chat.completions.stream(
                    model=model, messages=history, tools=[TOOL], stream_options={"include_usage": True}
                ) as stream:
                    streamed = stream.get_final_completion()
                assert streamed.choices[0].finish_reason == "tool_calls"
                assert streamed.choices[0].message.tool_calls[0].function.arguments == call.function.arguments
                assert streamed.usage.completion_tokens > 9
            cut = client.chat.completions.create(
                model=passing, messages=messages, max_tokens=4, extra_body={"keep_alive": 0}
            )
            assert (cut.choices[0].finish_reason, cut.usage.completion_tokens) == ("length", 4)
            assert "w0" in cut.choices[0].message.reasoning
        assert (ollama.num_loads, ollama.context("calling")) == (num_loads, 32_768)


def client_of(url):
    return openai.OpenAI(base_url=f"{url}/v1", api_key="any", max_retries=0)
