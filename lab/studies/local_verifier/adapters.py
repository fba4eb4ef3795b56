"""Record the verdicts of trained adapters at 4 bits, for the validation and test problems. The run resumes.

    python -m lab.studies.local_verifier.adapters cross-entropy margin

Each argument is a copy of the `model/` folder of a run of `recipe.yaml`. The logits are recorded under its name;
delete that file after training again. `write_adapter` converts the winner into the package's `verdict.gguf`.
"""

import argparse
import json
import tempfile
from collections.abc import Sequence
from pathlib import Path

from safetensors.numpy import load_file
from transformers import AutoConfig

from lab.studies.gguf_adapters import write_lora
from lab.studies.local_verifier.record import (
    SETS,
    Verdict,
    append,
    deciding_rows,
    recorded_rows,
    trained_logits,
    verdict_key,
)
from lab.studies.local_verifier.training_set import validation_rows
from quorum.evaluator.local import verdict_logits
from quorum.models.llama_cpp.client import LlamaClient
from quorum.models.llama_cpp.server import LlamaServer
from quorum.models.llama_engine import CONTEXTS, prepare
from quorum.models.model_folder import ADAPTERS
from quorum.samples import Row


def write_adapter(folder: Path, path: Path) -> Path:
    """Convert activated LoRA from PEFT's format to GGUF."""
    lora = json.loads((folder / "adapter_config.json").read_bytes())
    config = AutoConfig.from_pretrained(lora["base_model_name_or_path"]).to_dict()
    weights = load_file(folder / ADAPTERS)
    return write_lora(
        weights, path, config=config, alpha=lora["lora_alpha"], invocation=lora["alora_invocation_tokens"]
    )


def load_adapters(model: Path, folders: Sequence[Path]) -> list[Verdict]:
    with tempfile.TemporaryDirectory() as converted:
        files = [write_adapter(folder, Path(converted, f"{number}.gguf")) for number, folder in enumerate(folders)]
        server = LlamaServer(model, context=CONTEXTS[0], adapters=files)
        server.start()
    return [Verdict(folder.name, LlamaClient(server, number)) for number, folder in enumerate(folders)]


def record(adapters: Sequence[Verdict], rows: Sequence[Row]) -> None:
    known = {adapter.name: trained_logits(adapter.name) for adapter in adapters}
    for key, row in {verdict_key(row): row for row in rows}.items():
        for adapter in adapters:
            if key not in known[adapter.name]:
                ((logit, _),) = verdict_logits(adapter, row.problem, [row.generation])
                append(adapter.name, {"key": key, "logit": logit and round(logit, 4)})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folders", nargs="+", type=Path)
    folders = parser.parse_args().folders
    adapters = load_adapters(prepare(), folders)
    validation = validation_rows()
    record(adapters, deciding_rows(validation) + validation)  # the calibration needs the others too
    for name in SETS:
        if name.endswith("test"):
            record(adapters, deciding_rows(recorded_rows(name)))


if __name__ == "__main__":
    main()
