"""Loading models, and models that are rejected."""

from pathlib import Path

import pytest
import torch

from quorum.errors import InputError
from quorum.models.loading import evaluator_precision, load_model
from quorum.models.model_folder import ModelCard
from tests.tiny_models import save_tiny_model

CARD = ModelCard(kind="generator", demonstration="sums")


def test_loads_model_tokenizer_and_card(tmp_path: Path) -> None:
    folder = save_tiny_model(tmp_path / "model", card=CARD)
    loaded = load_model(str(folder), device="cpu", kind="generator")
    assert loaded.card == CARD
    assert loaded.name == str(folder)
    assert loaded.device == torch.device("cpu")
    assert not loaded.model.training
    assert loaded.tokenizer.eos_token == "<eos>"
    assert next(loaded.model.parameters()).dtype == torch.float32


def test_a_model_without_a_card_can_be_used_as_either(tmp_path: Path) -> None:
    folder = save_tiny_model(tmp_path / "model")
    assert load_model(str(folder), kind="evaluator").card is None


def test_precision_can_be_chosen(tmp_path: Path) -> None:
    folder = save_tiny_model(tmp_path / "model")
    assert load_model(str(folder), device="cpu", dtype="bf16").model.dtype == torch.bfloat16
    with pytest.raises(InputError, match="dtype must be auto, fp32, bf16, fp16; got 'float7'"):
        load_model(str(folder), dtype="float7")


@pytest.mark.parametrize(
    ("flags", "dtype"), [("fma avx512_bf16 sse", torch.bfloat16), ("fma avx512f sse", torch.float32)]
)
def test_weights_keep_bf16_on_processors_that_have_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, flags: str, dtype: torch.dtype
) -> None:
    folder = save_tiny_model(tmp_path / "model")
    load_model(str(folder), dtype="bf16").model.save_pretrained(folder)
    (tmp_path / "cpuinfo").write_text(f"flags : {flags}\n")
    monkeypatch.setattr("quorum.models.local.processor.CPU_INFO", tmp_path / "cpuinfo")
    assert load_model(str(folder), device="cpu").model.dtype == dtype


def test_a_model_of_the_other_kind_is_rejected(tmp_path: Path) -> None:
    folder = save_tiny_model(tmp_path / "model", card=CARD)
    with pytest.raises(InputError, match="trained as the generator, so it cannot be used as the evaluator"):
        load_model(str(folder), kind="evaluator")


def test_no_such_folder(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="no such folder"):
        load_model(str(tmp_path / "nowhere"))
    with pytest.raises(InputError, match=r"no config\.json"):
        load_model(str(tmp_path))


def test_pickles_are_rejected(tmp_path: Path) -> None:
    folder = save_tiny_model(tmp_path / "model")
    (folder / "model.safetensors").rename(folder / "pytorch_model.bin")
    with pytest.raises(InputError, match=r"pytorch_model\.bin is a pickle.*safe_serialization=True"):
        load_model(str(folder))


def test_damaged_weights_are_rejected(tmp_path: Path) -> None:
    folder = save_tiny_model(tmp_path / "model")
    (folder / "model.safetensors").write_bytes(b"\x00" * 100)
    with pytest.raises(InputError, match="cannot load a causal language model in safetensors: "):
        load_model(str(folder))


def test_code_in_a_folder_is_never_run(tmp_path: Path) -> None:
    folder = save_tiny_model(tmp_path / "model")
    config = folder / "config.json"
    config.write_text(
        config.read_text()
        .replace('"model_type": "llama"', '"model_type": "evil"')
        .replace("{", '{"auto_map": {"AutoConfig": "evil.Config", "AutoModelForCausalLM": "evil.Model"},', 1)
    )
    (folder / "evil.py").write_text(f"open({str(tmp_path / 'ran')!r}, 'w')\n")
    with pytest.raises(InputError, match=r"cannot load|expected "):
        load_model(str(folder))
    assert not (tmp_path / "ran").exists()


def test_no_such_device(tmp_path: Path) -> None:
    folder = save_tiny_model(tmp_path / "model")
    with pytest.raises(InputError, match="this machine has no device 'warp'"):
        load_model(str(folder), device="warp")


def test_no_such_model_on_the_hub(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_OFFLINE", True)
    with pytest.raises(InputError, match="no model named 'nobody/here' was found locally, and Hugging Face can't be"):
        load_model("nobody/here")
    with pytest.raises(InputError, match="no model named 'not a name' was found locally or on Hugging Face"):
        load_model("not a name")


@pytest.mark.parametrize(("kind", "precision"), [("llama", "fp16"), ("gemma3_text", "bf16")])
def test_an_old_gpu_takes_fp16_unless_the_model_overflows_it(kind, precision, tmp_path, monkeypatch):
    (tmp_path / "config.json").write_text(f'{{"model_type": "{kind}"}}')
    monkeypatch.setattr("torch.cuda.device_count", lambda: 1)
    monkeypatch.setattr("torch.cuda.is_bf16_supported", lambda **_: False)
    assert evaluator_precision(str(tmp_path), "cuda") == precision
