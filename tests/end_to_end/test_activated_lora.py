"""Activated LoRA, from the training to a served answer, with PEFT's own implementation as the reference."""

import contextlib
import json
import shutil
import signal
from pathlib import Path

import httpx2 as httpx
import pytest
import torch
from peft import PeftModel
from safetensors.torch import load_file
from transformers import AutoModelForCausalLM

from quorum.cli import main
from quorum.evaluator.activated import training
from quorum.loading.by_name import load_evaluator, load_generator
from quorum.models import SamplingParams
from quorum.models.model_folder import ADAPTERS, CARD, ModelCard, read_card, write_card
from quorum.models.prompts import SolutionPrompt
from quorum.models.pytorch import prefix_cache
from quorum.samples import read_rows
from tests.chat_server import serving
from tests.forks import Kill, quorum
from tests.graded_samples import write_samples
from tests.tiny_models import arith_texts, tiny_model, tiny_tokenizer

MODEL = Path("generator")
SETTINGS = ["activated_lora=true", "optimizer={lr: 0.003, warmup_steps: 0}", "run={epochs: 3, checkpoint_every: 2}"]


def command(output, *settings):
    changes = [f"--set={setting}" for setting in (*SETTINGS, "batch.tokens=1024", *settings)]
    return ["train", "evaluator", "samples.jsonl", "--model", str(MODEL), "-o", output, *changes]


def weights(run):
    return load_file(Path(run, "model", ADAPTERS))


def save_generator():
    """A tiny model that has learned to write words. Random bytes would get other tokens when they are read again."""
    tokenizer = tiny_tokenizer()
    model = tiny_model(tokenizer=tokenizer, initializer_range=0.02, max_position_embeddings=1024)
    optimizer = torch.optim.Adam(model.parameters(), lr=0.01)
    texts = arith_texts(8)
    batch = tokenizer([text + tokenizer.eos_token for text in texts], padding=True, return_tensors="pt")
    labels = batch.input_ids.masked_fill(batch.attention_mask == 0, -100)
    for _ in range(150):
        optimizer.zero_grad()
        model(input_ids=batch.input_ids, labels=labels).loss.backward()
        optimizer.step()
    model.save_pretrained(MODEL)
    tokenizer.save_pretrained(MODEL)
    write_card(ModelCard(kind="generator"), MODEL)


@pytest.fixture(scope="module", autouse=True)
def held_out(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("activated")):
        save_generator()
        write_samples(Path("samples.jsonl"), 24, num_samples=6)
        assert main(command("run")) == 0
        yield list(read_rows([Path("run/evaluations/held-out.jsonl")]))


@pytest.mark.filterwarnings("ignore::FutureWarning")  # of PEFT
def test_training_scoring_and_peft_agree(held_out):
    evaluator = load_evaluator("run")
    verdict = evaluator.model.verdict
    peft = PeftModel.from_pretrained(AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32), "run/model")

    @torch.no_grad()
    def by_peft(row):
        (question,) = verdict.questions(row.problem, [row.generation])
        logits = peft(input_ids=torch.tensor([question.tokens])).logits[0, -1]
        return float(logits[list(verdict.audit.first_tokens)].softmax(0)[0])

    scores = [evaluator.score(row.problem, [row.generation])[0] for row in held_out]
    assert scores == pytest.approx(list(map(by_peft, held_out)), abs=1e-5)
    assert scores == pytest.approx([row.reward_model_score for row in held_out], abs=5e-4)  # its cache is in bf16
    with peft.disable_adapter():
        assert scores != pytest.approx(list(map(by_peft, held_out)), abs=5e-3)
    assert evaluator.score("1 + 1", ["2 " * 5000]) == [None]


def test_the_generator_stays_as_it_is_and_its_samples_are_not_read_again(held_out):
    generator, problem = load_generator(str(MODEL), precision="fp32"), held_out[0].problem
    request = SolutionPrompt.from_card(read_card(MODEL)).request(problem, range(4))

    def sample():
        return [completion.text for completion in generator.sample([request], SamplingParams(0.8, max_tokens=100))]

    shared, alone = load_evaluator("run", generator=generator), load_evaluator("run")
    texts = sample()
    assert shared.score(problem, texts) == pytest.approx(alone.score(problem, texts), abs=1e-5)
    assert shared.num_tokens <= len(set(texts)) * (len(shared.model.verdict.invocation) + 3) < alone.num_tokens
    assert sample() == texts


def test_a_sample_that_is_read_again_evicts_no_other(held_out, monkeypatch):
    monkeypatch.setattr(prefix_cache, "MAX_TEXTS", 3)
    generator, problem = load_generator(str(MODEL), precision="fp32"), held_out[0].problem
    evaluator = load_evaluator("run", generator=generator)
    request = SolutionPrompt.from_card(read_card(MODEL)).request(problem, range(3))
    texts = [completion.text for completion in generator.sample([request], SamplingParams(0.8, max_tokens=100))]
    evaluator.score(problem, [f"{digit} + " * 20 for digit in "123"])
    before = evaluator.num_tokens
    evaluator.score(problem, texts)
    assert evaluator.num_tokens - before <= len(set(texts)) * (len(evaluator.model.verdict.invocation) + 3)


def test_a_killed_run_resumes_and_other_settings_read_nothing_again(monkeypatch):
    done = quorum(*command("killed"), kill=Kill(4, ["quorum.evaluator.train:_take_step"]))
    assert done.returncode == -signal.SIGKILL, done.stderr
    assert main(command("killed")) == 0
    torch.testing.assert_close(weights("killed"), weights("run"))
    monkeypatch.delattr(training.ActivatedTraining, "_read")
    assert main([*command("killed", "optimizer.lr=0.001"), "--overwrite"]) == 0


def test_what_precedes_every_problem_is_read_once_and_changes_no_score(monkeypatch):
    model = shutil.copytree(MODEL, Path("instructed"))
    card = json.loads((model / CARD).read_bytes()) | {"prompt": "Add 1 and 2 and 3 and 4. Then:\n{problem}\n"}
    (model / CARD).write_text(json.dumps(card))
    read, to_rows = [], training.to_rows
    monkeypatch.setattr(training, "to_rows", lambda trees, **options: read.extend(trees) or to_rows(trees, **options))
    assert main([*command("prefixed"), "--model", str(model)]) == 0

    evaluator, rows = load_evaluator("prefixed"), list(read_rows([Path("prefixed/evaluations/held-out.jsonl")]))
    assert sum("Then:" in evaluator.model.verdict.tokenizer.decode(tree.tokens) for tree in read) == 1 < len(read)
    scores = [evaluator.score(row.problem, [row.generation])[0] for row in rows]
    assert scores == pytest.approx([row.reward_model_score for row in rows], abs=5e-4)


def test_a_full_cache_changes_no_weight(monkeypatch):
    limit = sum(path.stat().st_size for path in Path("run/states").iterdir()) // 2
    monkeypatch.setattr(training, "MAX_BYTES", limit)
    assert main(command("small")) == 0
    assert 0 < sum(path.stat().st_size for path in Path("small/states").iterdir()) <= limit
    torch.testing.assert_close(weights("small"), weights("run"))


def test_two_processes_follow_the_margin_loss_of_one():
    pytest.importorskip("deepspeed")
    losses = []
    for number in "12":
        settings = ("loss={margin: 1.0}", "run={max_steps: 3, log_every: 1}")
        assert main([*command(f"on-{number}", *settings), "--gpus", number]) == 0
        lines = map(json.loads, Path(f"on-{number}/metrics.jsonl").read_bytes().splitlines())
        losses.append([line["loss"] for line in lines if "loss" in line])
    assert losses[0] == pytest.approx(losses[1], rel=1e-2)
    assert weights("on-2").keys() == weights("run").keys()


def test_the_commands_take_it(held_out, capsys):
    assert main([*command("dry"), "--dry-run", "--gpus", "2", "--gpu-memory", "24"]) == 0
    assert "states/ take up to" in "".join(capsys.readouterr())
    for name in ("score", "rerank"):
        assert main([name, "samples.jsonl", "--evaluator", "run", "-o", f"{name}.jsonl"]) == 0
    with serving("--generator", str(MODEL), "--evaluator", "run", "--port", "0", "--n", "4") as url:
        reply = httpx.post(f"{url}/solve", json={"question": held_out[0].problem}, timeout=None).json()
    assert 0 < reply["clusters"][0]["score_max"] < 1


@pytest.mark.parametrize("setting", ["loss.steps=1", "warmup={}", "added_layers=2"])
def test_what_needs_other_tokens_is_refused(setting, capsys):
    assert main(command("refused", setting)) == 2
    assert "lora`" in capsys.readouterr().err
