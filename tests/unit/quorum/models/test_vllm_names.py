"""vLLM's options in names, and when pipelines use vLLM. The contract tests run vLLM itself if it is installed."""

import sys

import pytest

from quorum.loading import workers
from quorum.loading.by_name import engine_name, model_digest
from quorum.models import Request, SamplingParams
from quorum.models.vllm_names import split_vllm, vllm_name
from tests.tiny_models import save_tiny_model


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("", {}),
        (",max-model-len=8192, dtype=float16", {"max_model_len": 8192, "dtype": "float16"}),
        (",enforce_eager=True,enable_prefix_caching=false", {"enforce_eager": True, "enable_prefix_caching": False}),
        (',hf_overrides={"a": [1,2],"b": 0.5},seed=1', {"hf_overrides": {"a": [1, 2], "b": 0.5}, "seed": 1}),
    ],
)
def test_options_follow_the_model(options, expected):
    assert split_vllm(f"vllm:Qwen/Qwen3-8B{options}") == ("Qwen/Qwen3-8B", expected)
    assert split_vllm(vllm_name("Qwen/Qwen3-8B", expected)) == ("Qwen/Qwen3-8B", expected)


def test_options_are_not_part_of_the_model(tmp_path):
    folder = str(save_tiny_model(tmp_path / "run,lr=0.1"))
    for name in (f"vllm:{folder}", f"vllm:{folder},max_model_len=99"):
        assert engine_name(name, "generator") == folder
        assert model_digest(name, "generator") == model_digest(folder, "generator")


def test_pipelines_prefer_vllm_on_a_gpu(monkeypatch):
    monkeypatch.setattr(workers.importlib.util, "find_spec", lambda name: name)
    monkeypatch.setattr(workers, "visible_gpus", list)
    assert workers.preferring_vllm("model", None) is None
    monkeypatch.setattr(workers, "visible_gpus", lambda: ["0"])
    assert workers.preferring_vllm("model", None) == "vllm:model"
    assert workers.preferring_vllm("model", {"max_model_len": 99}) == "vllm:model,max_model_len=99"
    assert workers.preferring_vllm("model", False) is None


def test_a_worker_uses_transformers_if_vllm_does_not_start(tmp_path, monkeypatch, capsys):
    monkeypatch.setitem(sys.modules, "vllm", None)
    monkeypatch.setattr("quorum.models.vllm_engine.ENVIRONMENT", {})
    folder = str(save_tiny_model(tmp_path))
    generator = workers.WorkerGenerator(folder, folder, None, None, None, in_vllm=f"vllm:{folder}")
    (completion,) = generator.sample([Request("1 + 1", (0,))], SamplingParams(max_tokens=2))
    assert completion.error is None
    assert "Using transformers instead of vLLM" in capsys.readouterr().err
