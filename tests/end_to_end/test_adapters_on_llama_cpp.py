"""The study's recipe trains SmolLM2-135M, and llama.cpp gives the verdicts that PyTorch does."""

import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from pathlib import Path

import numpy as np
import pytest

from lab.studies.local_verifier import adapters, record
from lab.studies.own_mistakes import adapter as own_adapter
from lab.studies.own_mistakes import read
from lab.studies.own_mistakes.prefill import Prefill
from lab.studies.own_mistakes.questions import Question, Solution, solutions_of
from lab.studies.served.model import restore, started_reader
from lab.studies.served.records import Records
from lab.studies.served.slot_files import read_cache
from quorum.cli import main
from quorum.evaluator.activated.training import ActivatedTraining
from quorum.evaluator.local import VERDICT, verdict_logits, verdict_message
from quorum.evaluator.probe.model import ValueReader
from quorum.loading.by_name import load_evaluator
from quorum.models.llama_cpp import convert
from quorum.models.llama_cpp.client import LlamaClient
from quorum.models.llama_cpp.server import LlamaServer
from quorum.models.loading import load_model
from quorum.models.prompts import LABELS
from quorum.models.remote.event_loop import run
from quorum.problems import ProblemRow
from quorum.samples import Row
from tests.graded_samples import write_samples

MODEL = Path(os.environ.get("QUORUM_TEST_MODELS", "nowhere"), "smollm2-135m").absolute()
RECIPE = Path(adapters.__file__).with_name("recipe.yaml")
LOSSES = {"cross-entropy": "{cross_entropy: 1.0}", "margin": "{margin: 1.0, cross_entropy: 0}"}
PROBLEM, SOLUTIONS = "What is 2 + 3?", ["2 + 3 = 5, so the answer is 5.", "Two and three are six."]
pytestmark = pytest.mark.skipif(not MODEL.is_dir(), reason="QUORUM_TEST_MODELS names no folder with smollm2-135m")


def converted(tmp_path):
    folder = shutil.copytree(MODEL, tmp_path / "model", copy_function=os.symlink)
    template = json.loads((MODEL / "tokenizer_config.json").read_bytes())["chat_template"]
    (folder / "chat_template.jinja").unlink(missing_ok=True)
    (folder / "chat_template.jinja").write_text(template)
    convert.write_gguf(folder, path := tmp_path / "model.gguf")
    return path


@pytest.fixture
def unrounded_model(tmp_path, monkeypatch):
    monkeypatch.setattr(convert, "_quantization", lambda _: convert.Quantization.F32)
    yield (path := converted(tmp_path))
    path.unlink()


def test_two_adapters_agree_with_pytorch_and_share_the_cache(unrounded_model, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_samples(Path("samples.jsonl"), 4)
    settings = [f"model.from={MODEL}", "data.paths=[samples.jsonl]", "optimizer={lr: 0.005, warmup_steps: 0}"]
    expected = {}
    for name, loss in LOSSES.items():
        changes = [f"--set={setting}" for setting in (*settings, f"loss={loss}")]
        assert main(["train", "evaluator", "--config", str(RECIPE), "-o", "run", "--overwrite", *changes]) == 0
        shutil.copytree("run/model", name)
        expected[name] = [right - wrong for right, wrong in load_evaluator(name).model.logprobs(PROBLEM, SOLUTIONS)]
    assert expected["margin"] != pytest.approx(expected["cross-entropy"], abs=0.1)

    loaded = adapters.load_adapters(unrounded_model, list(map(Path, LOSSES)))
    for number, solution in enumerate(SOLUTIONS):
        verdicts = [verdict_logits(adapter, PROBLEM, [solution])[0] for adapter in loaded]
        logits, num_tokens = zip(*verdicts, strict=True)
        assert logits == pytest.approx([expected[name][number] for name in LOSSES], abs=0.02)
        assert num_tokens[1] == 5 < num_tokens[0]

    with ThreadPoolExecutor(8) as pool:
        for verdicts in pool.map(lambda _: verdict_logits(loaded[1], PROBLEM, SOLUTIONS), range(8)):
            assert [logit for logit, _ in verdicts] == pytest.approx(expected["margin"], abs=0.02)

    monkeypatch.setattr(record, "DATA", tmp_path)
    rows = [Row(id="sum", sample=number, problem=PROBLEM, generation=text) for number, text in enumerate(SOLUTIONS)]
    adapters.record(loaded[:1], rows[:1])  # an interrupted run
    adapters.record(loaded, rows)
    for name in LOSSES:
        assert [saved["logit"] for saved in record.records_of(name)] == pytest.approx(expected[name], abs=0.02)

    check_reader(unrounded_model, Path("cross-entropy"), expected["cross-entropy"])


def check_reader(model, adapter, expected):
    """The recorder's verdicts are those of PyTorch, and so are the values that it takes from llama.cpp's slot files."""
    reader = started_reader(model, adapters.write_adapter(adapter, Path("adapter.gguf")))
    values = ValueReader(load_model(str(MODEL), device="cpu", dtype="fp32")).values(PROBLEM, SOLUTIONS)
    message = verdict_message(PROBLEM)
    for solution, logit, in_pytorch in zip(SOLUTIONS, expected, values, strict=True):
        verdict = reader.verdict(message, solution + VERDICT, LABELS)
        assert verdict.logit == pytest.approx(logit, abs=0.02)
        assert verdict.untrained != pytest.approx(logit, abs=0.1)
        assert verdict.values == pytest.approx(in_pytorch.numpy(), abs=0.05)


def sums(number):
    problem = f"What is {number} + 3?"
    right = [Solution(problem, f"{number} + 3 = {number + 3}.{end}", True) for end in ("", " That is the sum.")]
    wrong = Solution(problem, f"{number} * 3 = {number * 3}.", False)
    return Question(ProblemRow(id=str(number), problem=problem), False, tuple(right), (wrong,))


def test_slot_files_train_the_same_adapter_as_reading_in_pytorch(unrounded_model, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    mixed = [sums(2), sums(7)]
    settings = [f"model.from={MODEL}", "optimizer={lr: 0.001, warmup_steps: 0}", "run.precision=fp32"]
    solutions = solutions_of(mixed)
    with monkeypatch.context() as unpatched:
        unpatched.setattr(own_adapter, "states_from", nullcontext)
        in_pytorch = own_adapter.trained_adapter(mixed, Path("pytorch"), settings)

    server = LlamaServer(unrounded_model, context=2048, adapters=[in_pytorch])
    server.start()
    prefill = Prefill(str(MODEL), unrounded_model, precision="fp32")
    read.read(solutions[3:], prefill, server, Records(Path("elsewhere.jsonl")))  # another checkout shares the cache
    read.read(solutions[:2], prefill, server, Records(Path("verdicts.jsonl")))  # an interrupted run
    read.read(solutions, prefill, server, expected := Records(Path("verdicts.jsonl")))
    assert len(Path("verdicts.jsonl").read_bytes().splitlines()) == len(solutions)

    monkeypatch.setattr(ActivatedTraining, "_read", lambda *_: pytest.fail("a solution was read again"))
    adapter = own_adapter.trained_adapter(mixed, Path("slots"), settings)
    logits = dict(own_adapter.logits(solutions, model=unrounded_model, adapter=adapter))
    assert logits == pytest.approx({solution: expected[solution.key]["logit"] for solution in solutions}, abs=0.05)
    assert max(abs(one["logit"] - one["untrained"]) for one in expected.values()) > 0.5


def test_pytorch_fills_a_slot_as_llama_cpp_does_at_4_bits(tmp_path):
    model, solutions = converted(tmp_path), sums(2).solutions
    server = LlamaServer(model, context=2048)
    server.start()
    client, prefill = LlamaClient(server), Prefill(str(MODEL), model, precision="fp32")
    for solution in solutions:  # the later ones continue the first
        message, reply = solution.chat
        run(client.reply_logprobs(message, [reply], LABELS))
        run(client.save(0, "own"))
        prefill.write(solution, tmp_path / "prefilled")
        own, prefilled = read_cache(server.folder / "own"), read_cache(tmp_path / "prefilled")
        for whole, start in ((own.keys_LTF, prefilled.keys_LTF), (own.values_LTF, prefilled.values_LTF)):
            expected = whole[:, : start.shape[1]].astype(np.float32)
            assert np.linalg.norm(start - expected) < 0.06 * np.linalg.norm(expected)

        run(restore(server, tmp_path / "prefilled", message, reply))
        ((_, num_read),) = run(client.reply_logprobs(message, [reply], LABELS))
        assert num_read == 5
