"""The real llama.cpp with a tiny random model. End-to-end tests download one, and score with an adapter."""

import asyncio
import json
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import numpy as np
import pytest
import torch

from lab.studies.gguf_adapters import write_lora
from quorum.errors import InputError
from quorum.models import Request, SamplingParams, llama_engine
from quorum.models.llama_cpp import slot_pool
from quorum.models.llama_cpp.cache_budget import CacheBudget
from quorum.models.llama_cpp.client import LlamaClient
from quorum.models.llama_cpp.convert import write_gguf
from quorum.models.llama_cpp.server import LlamaServer
from quorum.models.local import model_file
from quorum.models.protocols import ErrorReply
from quorum.models.remote.event_loop import run, submit
from tests.tiny_models import CHAT_TEMPLATE, tiny_model, tiny_tokenizer


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    folder, tokenizer = tmp_path_factory.mktemp("tiny"), tiny_tokenizer()
    tokenizer.chat_template = "{{ strftime_now('%d %B %Y') }}" + CHAT_TEMPLATE
    tokenizer.save_pretrained(folder)
    model = tiny_model(hidden_size=64, intermediate_size=64, max_position_embeddings=2048)
    model.to(torch.bfloat16).save_pretrained(folder)
    config = json.loads((folder / "config.json").read_text())
    (folder / "config.json").write_text(json.dumps(config | {"rope_theta": 10_000.0, "bos_token_id": 0}))
    write_gguf(folder, path := tmp_path_factory.mktemp("converted") / "tiny.gguf")
    weight, layer = np.random.default_rng(0).normal(size=(4, 64)), "model.layers.0.self_attn.o_proj"
    factors = {f"{layer}.lora_A.weight": weight, f"{layer}.lora_B.weight": weight.T.copy()}
    adapter = write_lora(factors, folder / "adapter.gguf", config=config, alpha=4)
    server = LlamaServer(path, context=2048, adapters=[adapter])
    server.start()
    with server._process:
        yield server


def test_samples(server, monkeypatch):
    monkeypatch.setattr(llama_engine, "_local_server", lambda: server)
    params = SamplingParams(max_tokens=4, extra_body={"grammar": "root ::= [0-9]{20}"})  # random bytes are no UTF-8
    drawn = list(llama_engine.LlamaEngine(chat=False).sample([Request("2 + 3 =", (0, 1))], params))
    assert sorted((c.sample, c.finish_reason, len(c.text)) for c in drawn) == [(0, "length", 4), (1, "length", 4)]


@pytest.fixture
def engine(server, monkeypatch):
    monkeypatch.setattr(llama_engine, "_local_server", lambda: server)
    engine = llama_engine.LlamaEngine()
    engine.keep_caches()
    return engine


def test_a_verdict_reads_no_sample_again_however_many_came_after_it(engine, server):
    params = SamplingParams(max_tokens=30, extra_body={"grammar": "root ::= [0-9]{40}"})
    questions = [f"{number} + 3 =" for number in range(6)]
    texts = {question: [c.text for c in engine.sample([Request(question, (0, 1))], params)] for question in questions}
    for question, replies in texts.items():
        verdicts = run(LlamaClient(server).reply_logprobs(question, [f"{reply}=" for reply in replies], "12"))
        assert all(0 < num_read < 5 for _, num_read in verdicts)
    assert not list(server.folder.iterdir())


def test_requests_wait_for_room_in_the_order_of_their_arrival():
    budget, log = CacheBudget(100), []

    async def request(name, num_tokens):
        async with budget.reserved(num_tokens):
            log.append(name.upper())
            await asyncio.sleep(0.01)
            log.append(name)

    async def four():
        await asyncio.gather(request("a", 1), request("b", 1), request("c", 200), request("d", 1))

    run(four())
    assert "".join(log) == "ABabCcDd"


def test_other_prompts_do_not_overwrite_cached_examples():
    pool = slot_pool.SlotPool(2)

    async def slot_for(*turns):
        async with pool.taken(slot_pool.transcript(turns)) as slot:
            return slot.number

    examples = ("A first example", "Its reply")
    chats = [(*examples, "A question"), ("A question",), (*examples, "The next"), ("The next",)]
    assert [run(slot_for(*chat)) for chat in chats] == [0, 1, 0, 1]


def test_samples_without_a_verdict_do_not_fill_the_disk(tmp_path, monkeypatch):
    monkeypatch.setattr(slot_pool, "MAX_SAVED_BYTES", 25)
    saved = slot_pool.SavedCaches()
    for name in "abc":
        (tmp_path / name).write_text(10 * name)
        saved.add(tmp_path / name, slot_pool.transcript(["Why?", "So " + 10 * name]))
    assert sorted(path.name for path in tmp_path.iterdir()) == ["b", "c"]
    assert [saved.take("Why?", "So " + 10 * name) for name in "ac"] == [None, tmp_path / "c"]


def test_requests_that_pass_through_wait_for_room_and_have_a_length_limit(engine, monkeypatch):
    monkeypatch.setattr("quorum.models.managed_engine.FORWARDED_TOKENS", 40)

    def reply(number):
        messages = [{"role": "user", "content": str(number) * 400}]
        return list(engine.forward({"messages": messages, "grammar": "root ::= [0-9]{99}"}))

    with ThreadPoolExecutor(8) as threads:
        replies = [(one["model"], one["usage"]["completion_tokens"]) for (one,) in threads.map(reply, range(8))]
    assert replies == [("tiny", 40)] * 8


def test_a_request_that_needs_the_whole_cache_gets_its_turn_among_many_samples(engine):
    grammar = {"grammar": "root ::= [0-9]{20}"}
    drawn = engine.sample([Request("2 + 3 =", tuple(range(40)))], SamplingParams(max_tokens=20, extra_body=grammar))
    next(drawn)
    passing = submit(engine._forward({"messages": [{"role": "user", "content": "Hi"}], "n": 2, **grammar}, id))
    try:
        passing.result(timeout=300)  # a deadlock must not hang the tests
    finally:
        passing.cancel()
    assert len(list(drawn)) == 39


@pytest.mark.parametrize("field", [{"id_slot": 0}, {"lora": []}])
def test_a_request_chooses_neither_slot_nor_adapter(engine, field):
    with pytest.raises(ErrorReply, match="400"):
        list(engine.forward({"messages": [], **field}))
    with pytest.raises(InputError, match="Remove them"):
        list(engine.sample([Request("2 + 3 =", (0,))], SamplingParams(extra_body=field)))


def test_prompts_have_the_date_that_the_verifier_was_trained_with(server):
    prompt = run(LlamaClient(server)._prompt({"messages": [{"role": "user", "content": "Hello"}]}))
    assert prompt.startswith("01 January 2026<|user|>\nHello")


@pytest.mark.parametrize("known", [model_file.REVISIONS, ("main",)])
def test_downloads_the_pinned_revision_unless_a_mirror_lacks_it(known, monkeypatch):
    files = dict.fromkeys(known, SimpleNamespace(size=1, etag="a"))
    monkeypatch.setattr("huggingface_hub.get_hf_file_metadata", lambda url, **_: files[url.split("/")[-2]])
    assert model_file._described("config.json").url.endswith(f"/{known[0]}/config.json")
