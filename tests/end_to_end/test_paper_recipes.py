"""Each recipe of the papers runs on its real data with a pretrained model, up to a served answer.

Needs QUORUM_TEST_DATA, and QUORUM_TEST_MODELS with `smollm2-135m-base` and `gpt-neo-125m`.
"""

import json
import os
import shutil
from pathlib import Path

import pytest

from lab.gpu_check.short_runs import QUESTION, served_answer, train_command
from lab.gpu_check.sizes import TRAINERS, for_cpu, for_gpu
from quorum.cli import main
from quorum.models.model_folder import read_card
from tests.public_sets import PROBLEMS, public_sets  # noqa: F401

MODELS = Path(os.environ.get("QUORUM_TEST_MODELS", "nowhere")).absolute()
BASE, NEO = MODELS / "smollm2-135m-base", MODELS / "gpt-neo-125m"

pytestmark = pytest.mark.skipif(
    not all(path.exists() for path in (PROBLEMS, BASE / "model.safetensors", NEO / "model.safetensors")),
    reason="needs QUORUM_TEST_DATA and QUORUM_TEST_MODELS",
)


def test_the_empty_boxes_of_math_are_left_out_and_named(capsys):
    assert main(["data", "math", "-o", "math.jsonl"]) == 0
    said = capsys.readouterr().err
    assert "7,498 problems; 2 bad rows skipped" in said
    assert "primes in that range" in said


@pytest.mark.parametrize("paper", TRAINERS)
def test_the_settings_for_a_gpu_are_valid(paper, capsys):
    command = train_command(paper, "24gb", for_gpu(paper, str(BASE)))
    assert main([*command, "--dry-run", "--gpu-memory", "24"]) == 0
    assert "disk" in capsys.readouterr().out


@pytest.mark.parametrize(("hardware", "num_processes"), [("24gb", 1), ("8x80gb", 2)])
@pytest.mark.parametrize("paper", TRAINERS)
def test_a_recipe_runs_up_to_a_served_answer(paper, hardware, num_processes):
    if (paper, hardware) == ("gsm-full", "8x80gb"):
        pytest.skip("does not apply: there is no such recipe")
    if num_processes > 1:
        pytest.importorskip("deepspeed")
    model = NEO if paper == "gsm-self-sampling" else BASE
    settings = for_cpu(paper, str(model), has_adapters=hardware == "24gb")
    command = train_command(paper, hardware, settings, num_gpus=num_processes)
    run = Path(command[-1])
    run.mkdir()  # as when it resumes: the folder must not hide the recipe of the same name
    assert main(command) == 0
    CHECKS[paper](run)
    assert not list(run.glob("stages/*/checkpoints"))

    reply = served_answer(run, num_samples=4, max_tokens=48)
    print(f"{run}: {QUESTION} {reply['answer']}")
    assert reply["usage"]["num_samples"] == 4
    assert reply["answer"] is not None
    assert "\nProblem:" not in reply["solution"]
    shutil.rmtree(run)  # gigabytes


def check_sequence(run):
    assert [read_card(run / kind).kind for kind in ("generator", "evaluator")] == ["generator", "evaluator"]
    assert "Reranking with the evaluator" in (run / "comparison.md").read_text()


def check_rest_em(run):
    assert not read_card(next(run.glob("stages/round-1-model-*/model"))).chat
    rows = map(json.loads, next(run.glob("stages/round-1-samples-*/samples.jsonl")).read_bytes().splitlines())
    assert all("\nProblem:" not in row["generation"] for row in rows)
    assert json.loads((run / "analysis.json").read_bytes())["rounds"][1]["kept"]["rows"] > 0


def check_self_sampling(run):
    assert "\N{LINE SEPARATOR}" in (run / "buffers.jsonl").read_text()
    assert read_card(run / "model").figures["num_problems"] > 5000
    assert (run / "report" / "report.md").exists()


def check_chain(run):
    check_sequence(run)
    assert "{result}" in read_card(run / "evaluator").prompt
    assert "self-sampling, greedy" in (run / "comparison.md").read_text()


CHECKS = {
    "gsm-full": check_chain,
    "math-sequential": check_sequence,
    "math-rest-em": check_rest_em,
    "gsm-self-sampling": check_self_sampling,
}
