"""Every shipped recipe passes a dry run on eight GPUs. test_paper_recipes.py runs those of the papers.

Generated word problems stand in for the problem sets, and a tiny model for the models.
"""

import json
import re
from importlib import resources
from pathlib import Path
from typing import Any

import pytest
import yaml

from quorum.cli import main
from quorum.problems.arith import arith_problems
from quorum.training.models import train_bpe
from tests.graded_samples import write_samples
from tests.tiny_models import arith_texts, tiny_model

RECIPES = {
    file.name.removesuffix(".yaml"): file.read_text()
    for file in resources.files("quorum.recipes").iterdir()
    if file.name.endswith(".yaml")
}
SETS = {"math-train": 1200, "math500-test": 2, "gsm8k-train": 400, "gsm8k-test": 2}
SETS |= {"gsm-python-train": 96, "gsm-python-validation": 2}
SETS |= {"words-train": 400, "words-validation": 2, "words-test": 2}


def write_problems(path: Path, number: int) -> None:
    held_out = re.search("test|numbers|validation|checkpoints", path.name)
    split = "train" if held_out is None else held_out[0].replace("checkpoints", "validation")
    rows = arith_problems(split, style="fine", limit=number if held_out is None else 2)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(row.to_json() + "\n" for row in rows))


@pytest.fixture(scope="module")
def cache(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("cache")
    for name, number in SETS.items():
        write_problems(folder / "quorum" / "problems" / f"{name}.jsonl", number)
    tokenizer = train_bpe(arith_texts(), 2048)  # about a token for each word, as in a real model
    tokenizer.save_pretrained(folder / "shallow")
    tiny_model("llama", tokenizer, num_hidden_layers=1, max_position_embeddings=4096).save_pretrained(
        folder / "shallow"
    )
    return folder


@pytest.fixture(autouse=True)
def in_a_folder(cache: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(cache))
    monkeypatch.chdir(tmp_path)


def trainer_of(fields: dict[str, Any]) -> str:
    marks = {"generator": "sequential", "method": "self-training", "objective": "self-sampling", "loss": "evaluator"}
    return next((trainer for key, trainer in marks.items() if key in fields), "ssft")


def command(name: str, model: Path, settings: dict[str, Any]) -> list[str]:
    fields = yaml.safe_load(RECIPES[name])
    trainer = trainer_of(fields)
    if trainer == "self-training":
        settings = {"model": str(model), **settings}
    elif "from" in fields.get("generator", fields)["model"]:
        settings = {"generator.model.from" if trainer == "sequential" else "model.from": str(model), **settings}
    options = [part for key, value in settings.items() for part in ("--set", f"{key}={json.dumps(value)}")]
    return ["train", trainer, "--config", name, *options]


@pytest.mark.parametrize("name", sorted(RECIPES))
def test_a_dry_run_on_eight_gpus(name: str, cache: Path, capsys: pytest.CaptureFixture[str]) -> None:
    fields = yaml.safe_load(RECIPES[name])
    for number, file in enumerate(sorted(set(re.findall(r"[\w/-]+\.jsonl", json.dumps(fields))))):
        if "sample" in file:
            Path(file).parent.mkdir(exist_ok=True)
            write_samples(Path(file), 24, start=1000 * (number + 1))
        else:
            write_problems(Path(file), 120)
    if fields.get("loss", {}).get("steps"):  # step labels come from the solutions of the sampled problems
        sampled = (Path(file).with_suffix(".problems").read_text() for file in fields["data"]["paths"])
        Path(fields["data"]["references"]).write_text("".join(sampled))
    settings: dict[str, Any] = {"chat": False} if fields.get("chat") else {}
    if "target_modules" in (fields.get("lora") or {}):  # it names layers that the stand-in lacks
        settings["lora"] = {}
    if name == "gsm8k-sequential":  # its slices reach beyond the stand-in
        settings["samples.problems"] = "gsm8k:train[200:]"
    assert main([*command(name, cache / "shallow", settings), "--dry-run", "--gpus", "8", "--gpu-memory", "24"]) == 0
    output = capsys.readouterr().out
    shares, busy = (list(map(float, re.findall(rf"{row} +([\d.]+)", output))) for row in ("real tokens", "with work"))
    assert len(shares) == (2 if "generator" in fields else 1) + ("self_sampling" in fields)
    assert min(shares) >= 90, output
    assert not name.endswith("8x80gb") or min(busy) == 8, output
