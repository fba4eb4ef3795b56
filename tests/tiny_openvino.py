"""Small models on the real OpenVINO server, with a random adapter."""

import contextlib
import importlib.util
import json
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest
import torch
from tokenizers import Tokenizer

from lab.studies.gguf_adapters import write_lora
from quorum.evaluator.local import VERDICT
from quorum.models import openvino_engine
from quorum.models.local.processor import cpu_has_vnni
from quorum.models.openvino.server import OpenVinoServer
from tests.tiny_models import save_tiny_model

HAS_OPENVINO = importlib.util.find_spec("openvino_genai") is not None  # importing it here would send a usage event
NOT_X86 = "does not apply: OpenVINO runs the local model only on x86 Linux"
RANK, ALPHA = 4, 8


def save_tiny_checkpoint(folder: Path, **config) -> Path:
    """A chat model with tied embeddings in bf16, as on the hub."""
    from transformers import AutoModelForCausalLM

    shape = {"hidden_size": 128, "intermediate_size": 192, "tie_word_embeddings": True, "initializer_range": 0.1}
    save_tiny_model(folder, chat=True, **shape | config)
    model = AutoModelForCausalLM.from_pretrained(folder, dtype=torch.bfloat16)
    with torch.no_grad():  # in a model of this width, the usual scale would end nearly every text at once
        model.lm_head.weight[model.config.eos_token_id] /= 2
    model.save_pretrained(folder)
    saved = json.loads((folder / "config.json").read_text())
    (folder / "config.json").write_text(json.dumps(saved | {"rope_theta": saved["rope_parameters"]["rope_theta"]}))
    return folder


def random_adapter(folder: Path) -> dict[str, np.ndarray]:
    """Factors for all four layers of the first block's attention, by PEFT's names."""
    config, random, factors = json.loads((folder / "config.json").read_text()), np.random.default_rng(0), {}
    width = config["hidden_size"]
    narrow = width // config["num_attention_heads"] * config["num_key_value_heads"]
    for name, num_outputs in {"q": width, "k": narrow, "v": narrow, "o": width}.items():
        layer = f"model.layers.0.self_attn.{name}_proj"
        factors[f"{layer}.lora_A.weight"] = random.normal(0, 0.1, (RANK, width)).astype(np.float16)
        factors[f"{layer}.lora_B.weight"] = random.normal(0, 0.3, (num_outputs, RANK)).astype(np.float16)
    return factors


@contextlib.contextmanager
def served(folder: Path, *, context: int = 2048, for_vnni: bool | None = None):
    """The running server of the model in a folder; by default in the form for this processor."""
    if not HAS_OPENVINO:
        pytest.skip(NOT_X86)
    from quorum.models.openvino.convert import write_openvino

    invocation = Tokenizer.from_file(str(folder / "tokenizer.json")).encode(VERDICT.lstrip()).ids
    config = json.loads((folder / "config.json").read_text())
    adapter = write_lora(random_adapter(folder), folder / "a.gguf", config=config, alpha=ALPHA, invocation=invocation)
    for_vnni = cpu_has_vnni() if for_vnni is None else for_vnni
    write_openvino(folder, path := folder.with_suffix(f".{for_vnni}.openvino"), adapter=adapter, for_vnni=for_vnni)
    server = OpenVinoServer(path, name="tiny", context=context)
    server.start()
    try:
        yield server
    finally:
        with server._process:
            server._process.kill()


def engine_on(server, *, chat=None):
    with patch.object(openvino_engine, "_local_server", lambda: server):
        return openvino_engine.OpenVinoEngine(chat=chat)
