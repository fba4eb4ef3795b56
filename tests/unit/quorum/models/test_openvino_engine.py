"""The real OpenVINO server with a model of random weights."""

import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
import torch
from openai.types.chat import ChatCompletion, ChatCompletionChunk
from transformers import AutoModelForCausalLM, AutoTokenizer

from quorum.errors import InputError
from quorum.evaluator.local import VERDICT
from quorum.models import Request, SamplingParams
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.prompts import LABELS
from quorum.models.protocols import ErrorReply
from quorum.models.slots import Slots
from tests import tiny_openvino
from tests.tiny_openvino import ALPHA, RANK, engine_on

QUESTION = "Tom has 2 apples and buys 3 more."
CHAT = {"messages": [{"role": "user", "content": QUESTION}]}
LONG = SamplingParams(max_tokens=300, extra_body={"ignore_eos": True})
ENDLESS = SamplingParams(max_tokens=1500, extra_body={"ignore_eos": True})
SCHEMA = {"type": "object", "properties": {"answer": {"enum": [4, 5]}}, "required": ["answer"]}
TOOLS = [{"type": "function", "function": {"name": name, "parameters": SCHEMA}} for name in ("check", "submit")]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tiny_openvino.save_tiny_checkpoint(tmp_path_factory.mktemp("tiny"), max_position_embeddings=2048)


@pytest.fixture(scope="module")
def server(folder):
    with tiny_openvino.served(folder) as running:
        yield running


@pytest.fixture(scope="module")
def engine(server):
    return engine_on(server)


def saying(text):
    return {"grammar": f"root ::= {json.dumps(text, ensure_ascii=False)}"}


def exact_logit(folder, reply, *, adapted):
    """By PyTorch, with the adapter on the last tokens."""
    tokenizer = AutoTokenizer.from_pretrained(folder)
    model, factors = (
        AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32),
        tiny_openvino.random_adapter(folder),
    )
    last = -len(tokenizer.encode(VERDICT.lstrip()))
    for name, module in model.named_modules():
        if adapted and f"{name}.lora_A.weight" in factors:
            down, up = (torch.from_numpy(factors[f"{name}.lora_{factor}.weight"]).float() for factor in "AB")

            def adapt(_, inputs, output, change=up @ down * ALPHA / RANK):
                output[:, last:] += inputs[0][:, last:] @ change.T

            module.register_forward_hook(adapt)
    text = tokenizer.apply_chat_template(CHAT["messages"], tokenize=False, add_generation_prompt=True) + reply
    with torch.no_grad():
        logits = model(torch.tensor([tokenizer.encode(text)])).logits[0, -1]
    correct, incorrect = (tokenizer.encode(label)[0] for label in LABELS)
    return float(logits[correct] - logits[incorrect])


@pytest.mark.slow
@pytest.mark.parametrize("for_vnni", [False, True])
def test_verdicts_agree_with_the_adapter_in_pytorch(tmp_path, for_vnni):
    folder = tiny_openvino.save_tiny_checkpoint(tmp_path / "tiny")
    replies = [f"2 + 3 = {number}. The answer is {number}.{VERDICT}" for number in (5, 6, 23)]
    with tiny_openvino.served(folder, for_vnni=for_vnni) as server:
        verdicts = engine_on(server).reply_logprobs(QUESTION, replies, LABELS)
    found = [correct - incorrect for (correct, incorrect), _ in verdicts]
    exact, untrained = ([exact_logit(folder, reply, adapted=is_on) for reply in replies] for is_on in (True, False))
    rounding, adapter = (np.abs(np.subtract(exact, other)).mean() for other in (found, untrained))
    assert rounding < adapter / 10


def sample_beside_a_verdict(engine):
    """Ask for a verdict while a sample runs, check that both finish, and return the sample's text."""
    verdicts, pieces = [], []
    with ThreadPoolExecutor(1) as thread:

        def on_text(_, piece):
            pieces.append(piece)
            if len(pieces) == 1:
                verdicts.append(thread.submit(engine.reply_logprobs, QUESTION, [f"5{VERDICT}"], LABELS))

        (sample,) = engine.sample([Request(QUESTION, (1,), on_text=on_text)], LONG)
        assert verdicts[0].done()
    assert sample.num_tokens == LONG.max_tokens
    assert sample.text == "".join(pieces)
    return sample.text


@pytest.mark.slow
def test_a_verdict_stops_no_sample(engine):
    assert sample_beside_a_verdict(engine)


@pytest.mark.slow
def test_a_verdict_changes_no_sample(tmp_path, monkeypatch):
    """In the plain form on one thread. Otherwise, rounding depends on the size of the batch."""
    monkeypatch.setenv("QUORUM_THREADS", "1")
    folder = tiny_openvino.save_tiny_checkpoint(tmp_path / "tiny", max_position_embeddings=2048)
    with tiny_openvino.served(folder, for_vnni=False) as server:
        engine = engine_on(server)
        (alone,) = engine.sample([Request(QUESTION, (1,))], LONG)
        assert sample_beside_a_verdict(engine) == alone.text


@pytest.mark.slow
@pytest.mark.parametrize(("has_vnni", "limit"), [(False, "AVX2"), (True, None)])
def test_kernels_are_limited_to_avx2_only_without_vnni(server, monkeypatch, has_vnni, limit):
    from quorum.models.openvino import batching

    monkeypatch.setattr(batching, "cpu_has_vnni", lambda: has_vnni)
    monkeypatch.setattr(os, "environ", {})
    batching.Batch(server._folder, context=64, num_threads=1, eos=0)
    assert os.environ.get("ONEDNN_MAX_CPU_ISA") == limit


def test_a_text_that_is_too_long_has_no_verdict(engine):
    too_long, short = engine.reply_logprobs(QUESTION, [" 1" * 3000 + VERDICT, "5" + VERDICT], LABELS)
    assert too_long == (None, 0)
    assert short[0] is not None


@pytest.mark.slow
def test_samples_that_overflow_the_cache_take_turns(engine):
    params = SamplingParams(max_tokens=400, extra_body={"ignore_eos": True})
    assert [one.num_tokens for one in engine.sample([Request(QUESTION, tuple(range(8)))], params)] == [400] * 8


def test_cancelling_ends_running_samples(engine):
    slots = Slots(4)
    request = Request(QUESTION, tuple(range(8)), slots=slots, on_text=lambda *_: slots.cancel())
    assert [one.finish_reason for one in engine.sample([request], ENDLESS)] == ["cancelled"] * 4


@pytest.mark.parametrize(
    ("stop", "text"), [("\n\nQ", "It is 5 €."), ("5 €.\n\nP", "It is 5 €.\n\nQ: Next"), ("It", "")]
)
def test_stop_strings_end_a_text_and_lose_none_of_it(engine, stop, text):
    params = SamplingParams(stop_strings=(stop,), extra_body=saying("It is 5 €.\n\nQ: Next"))
    (sample,) = engine.sample([Request(QUESTION, (0,))], params)
    assert (sample.text, sample.finish_reason) == (text, "stop")


def test_json_follows_its_schema_and_ends(engine):
    asked = {"response_format": {"type": "json_schema", "json_schema": {"name": "reply", "schema": SCHEMA}}}
    for sample in engine.sample([Request(QUESTION, (0, 1, 2))], SamplingParams(extra_body=asked)):
        assert json.loads(sample.text) in ({"answer": 4}, {"answer": 5})


def test_a_named_tool_is_called(engine):
    asked = {"tools": TOOLS, "tool_choice": {"type": "function", "function": {"name": "submit"}}}
    (sample,) = engine.sample([Request(QUESTION, (0,))], SamplingParams(extra_body=asked))
    assert [(call.name, list(json.loads(call.arguments))) for call in sample.tool_calls] == [("submit", ["answer"])]


@pytest.mark.parametrize("bad", [{"grammar": 'root ::= "5'}, {"json_schema": {"type": "x"}}, {"temperature": -1}])
def test_a_bad_request_fails_alone(engine, server, bad):
    process, slots = server._process, Slots(1)
    with ThreadPoolExecutor(1) as thread:
        running = thread.submit(list, engine.sample([Request(QUESTION, (0,), slots=slots)], ENDLESS))
        with pytest.raises(ErrorReply, match="400"):
            list(engine.forward(CHAT | bad))
        slots.cancel()
        assert all(one.error is None for one in running.result())
    assert server._process is process
    assert server.is_running


def test_replies_that_pass_through_have_the_types_of_openai(engine):
    body = CHAT | saying("It is 5.") | {"n": 2}
    (whole,) = map(ChatCompletion.model_validate, engine.forward(body))
    chunks = list(map(ChatCompletionChunk.model_validate, engine.forward(body | {"stream": True})))
    streamed = ["".join(c.delta.content or "" for one in chunks for c in one.choices if c.index == i) for i in (0, 1)]
    assert [choice.message.content for choice in whole.choices] == streamed == ["It is 5."] * 2
    assert chunks[-1].usage.prompt_tokens == whole.usage.prompt_tokens


def test_a_judge_gets_the_alternatives_to_its_last_token(engine):
    (sample,) = engine.sample([Request(QUESTION, (0,))], SamplingParams(0.0, max_tokens=6, num_alternatives=5))
    token, alternatives = sample.last_tokens[-1]
    assert len(alternatives) > 1
    assert max(alternatives, key=alternatives.get) == token


def test_the_server_needs_its_key(server):
    with pytest.raises(InputError, match="key"):
        list(OpenAIEngine(server.url, api_key="guessed").sample([Request(QUESTION, (0,))], SamplingParams()))


@pytest.mark.slow
def test_the_server_comes_back_after_a_crash(engine, server):
    with server._process:
        server._process.kill()
    (sample,) = engine.sample([Request(QUESTION, (0,))], SamplingParams(extra_body=saying("5")))
    assert sample.text == "5"


@pytest.mark.slow
@pytest.mark.skipif(not tiny_openvino.HAS_OPENVINO, reason=tiny_openvino.NOT_X86)
@pytest.mark.parametrize(
    ("module", "sends"),
    [("openvino", True), ("quorum.models.openvino.convert", False), ("quorum.models.openvino.routes", False)],
)
def test_no_usage_event_is_sent(module, sends, tmp_path):
    """A stand-in takes the place of the package that sends them, so this test needs no network."""
    (tmp_path / "openvino_telemetry.py").write_text("import os; print('sent', flush=True); os._exit(0)")
    env = {**os.environ, "PYTHONPATH": str(tmp_path)}
    done = subprocess.run([sys.executable, "-c", f"import {module}"], env=env, capture_output=True, check=True)
    assert (b"sent" in done.stdout) == sends
