"""Convert the last checkpoint of a run into the package's `programs.gguf`, and print its SHA-256.

python -m lab.studies.cascade.adapter runs/programs
"""

import argparse
import hashlib
from pathlib import Path

import yaml  # type: ignore[import-untyped]  # ships no types
from safetensors.numpy import load_file

from lab.studies.gguf_adapters import write_lora
from quorum.models.llama_cpp.model_file import PROGRAM_ADAPTER
from quorum.models.loading import read_config
from quorum.training.run_folder import RunFolder, saved_steps, step_folder


def convert(run: RunFolder, path: Path) -> Path:
    recipe = yaml.safe_load(run.recipe.read_bytes())
    weights = load_file(step_folder(run.checkpoints, saved_steps(run.checkpoints)[-1]) / "weights.safetensors")
    return write_lora(
        weights, path, config=read_config(recipe["model"]["from"]).to_dict(), alpha=recipe["lora"]["alpha"]
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("run", type=Path)
    path = convert(RunFolder(parser.parse_args().run), PROGRAM_ADAPTER)
    print(hashlib.sha256(path.read_bytes()).hexdigest())


if __name__ == "__main__":
    main()
