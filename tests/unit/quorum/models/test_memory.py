"""A model on a CPU takes little more memory than its weights, and one that does not fit is refused."""

import subprocess
import sys

import pytest
import torch
from transformers import AutoConfig, AutoModelForCausalLM

from quorum.errors import InputError
from quorum.evaluator.probe.train import read_solutions
from quorum.models import loading, memory
from tests.tiny_models import save_tiny_model

PEAK = """
import sys
from pathlib import Path
from quorum.models.loading import load_model

def kilobytes(name):
    return int(Path("/proc/self/status").read_text().split(name)[1].split()[0])

load_model(sys.argv[1])  # imports what loading needs
before = kilobytes("VmRSS:")
model = load_model(sys.argv[2], device="cpu", dtype="fp32").model
print(1024 * (kilobytes("VmHWM:") - before))
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_the_peak_is_at_most_a_fifth_above_the_weights(tmp_path):
    tiny, large = save_tiny_model(tmp_path / "tiny"), save_tiny_model(tmp_path / "large")
    config = AutoConfig.from_pretrained(tiny)
    config.hidden_size, config.intermediate_size, config.num_hidden_layers = 512, 2048, 32
    config.layer_types = ["full_attention"] * 32
    with torch.device("meta"):
        model = AutoModelForCausalLM.from_config(config, dtype=torch.bfloat16)
    model.to_empty(device="cpu").save_pretrained(large)
    peak = int(subprocess.check_output([sys.executable, "-c", PEAK, str(tiny), str(large)]))
    assert 1 < peak / (4 * model.num_parameters()) < 1.2


@pytest.mark.parametrize(
    ("bytes_per_weight", "use", "remedy"),
    [
        (3, {"kind": "generator"}, "use --precision bf16, or a model of .*, or a GGUF file .*, or --generator local"),
        (2, {"kind": "evaluator"}, r"use a model of at most 0.0 billion\.$"),
    ],
)
def test_a_model_that_does_not_fit_is_refused_before_it_loads(bytes_per_weight, use, remedy, tmp_path, monkeypatch):
    folder = str(save_tiny_model(tmp_path))
    available = bytes_per_weight * loading.load_model(folder).model.num_parameters()
    monkeypatch.setattr(loading, "available_bytes", lambda: available)
    monkeypatch.setattr(loading, "read_weights", None)
    with pytest.raises(InputError, match=remedy):
        loading.load_model(folder, device="cpu", dtype="fp32", **use)


def test_training_a_probe_advises_no_option_that_it_lacks(tmp_path, monkeypatch):
    folder = str(save_tiny_model(tmp_path))
    available = 3 * loading.load_model(folder).model.num_parameters()
    monkeypatch.setattr(loading, "available_bytes", lambda: available)
    with pytest.raises(InputError, match=r"Close other programs, or use a model of at most 0.0 billion\.$"):
        read_solutions([], folder, tmp_path / "values", device="cpu")


def test_a_container_has_its_own_limit(tmp_path, monkeypatch):
    monkeypatch.setattr(memory, "CGROUP", tmp_path)
    (tmp_path / "memory.stat").write_text("anon 400\nfile 500\n")
    (tmp_path / "memory.max").write_text("1000\n")
    assert memory.available_bytes() == 600
    (tmp_path / "memory.max").write_text("max\n")
    assert memory.available_bytes() > 10**6
