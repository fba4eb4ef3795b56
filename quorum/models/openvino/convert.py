"""Convert a model from safetensors to the folder that `server.py` runs, without PyTorch."""

import json
import os
import shutil
from pathlib import Path

import openvino as ov
from openvino_tokenizers.tokenizer_pipeline import FuseStep, TokenizerPipeline, VocabDecoderStep
from openvino_tokenizers.utils import change_inputs_type

from quorum.models.local.checkpoint import read_config, read_template, stored_tensors
from quorum.models.openvino.adapter import Adapter
from quorum.models.openvino.grammars import TRIAL_FOLDER, trial_graph
from quorum.models.openvino.graph import build_graph
from quorum.models.openvino.vocabulary import VERDICT_FILE, Vocabulary
from quorum.models.prompts import LABELS
from quorum.terminal import Progress


def write_openvino(folder: Path, path: Path, *, adapter: Path, for_vnni: bool) -> None:
    """Convert the model in a folder, with an adapter for verdicts. The result appears only when it is complete."""
    unfinished = folder / path.name
    (unfinished / TRIAL_FOLDER).mkdir(parents=True, exist_ok=True)
    config, vocabulary = read_config(folder), Vocabulary(folder)
    verifier, labels = Adapter(adapter, config), [vocabulary.encode(label)[0] for label in LABELS]
    tensors = {tensor.name: tensor for tensor in stored_tensors(folder)}
    with Progress(config["num_hidden_layers"], "layers", doing="converting to 8 bits") as progress:
        graph = build_graph(
            config, tensors, verifier, labels=labels, for_vnni=for_vnni, on_layer=lambda: progress.add(1)
        )
        ov.save_model(graph, unfinished / "openvino_model.xml", compress_to_fp16=False)
    ov.save_model(_detokenizer(vocabulary), unfinished / "openvino_detokenizer.xml")
    ov.save_model(trial_graph(vocabulary.size), unfinished / TRIAL_FOLDER / "openvino_model.xml")
    for name in ("config.json", "tokenizer.json"):
        shutil.copyfile(folder / name, unfinished / name)
    (unfinished / "chat_template.jinja").write_text(read_template(folder), encoding="utf-8")
    (unfinished / VERDICT_FILE).write_text(json.dumps({"num_adapted_tokens": verifier.num_tokens}))
    for written in filter(Path.is_file, unfinished.rglob("*")):
        with written.open("rb") as file:
            os.fsync(file.fileno())
    unfinished.replace(path)


def _detokenizer(vocabulary: Vocabulary) -> ov.Model:
    """GenAI's grammars take the vocabulary from this graph. OpenVINO's own converter would need transformers."""
    pipeline = TokenizerPipeline()
    pipeline.add_steps([VocabDecoderStep(vocabulary.token_bytes, skip_tokens=[vocabulary.eos]), FuseStep()])
    model: ov.Model = change_inputs_type(pipeline.get_detokenizer_ov_subgraph(), ov.Type.i64)
    return model
