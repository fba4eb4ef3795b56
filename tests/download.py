"""Download the public data and the small models that tests use. Run by `make test-data`.

They go to QUORUM_TEST_DATA and QUORUM_TEST_MODELS, by default in `build/`. Files that are there already stay.
"""

import gzip
import json
import os
import sys
from functools import partial
from pathlib import Path
from xml.etree import ElementTree

from lab.studies.public_data import data_file
from lab.studies.public_data.repositories import files_of
from quorum.errors import QuorumError
from quorum.samples.write import atomic_file
from tests.conditions import FOLDERS

MODELS = {
    "smollm2-135m": "HuggingFaceTB/SmolLM2-135M-Instruct",
    "smollm2-135m-base": "HuggingFaceTB/SmolLM2-135M",
    "gpt-neo-125m": "EleutherAI/gpt-neo-125m",
}
# By name, because mirrors of the hub often serve files without a list of them.
MODEL_FILES = (
    "config.json",
    "generation_config.json",
    "tokenizer.json",
    "tokenizer_config.json",
    "special_tokens_map.json",
    "model.safetensors",
)


def _content(path):
    return gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()


def _from_git(repository, path):
    return _content(*files_of(repository, path))


def _samples(name):
    return _content(data_file(name))


def _math(split):
    from pyarrow.parquet import read_table

    (path,) = files_of("TianHongZXY/RLVR-Decomposed", f"data/math/{split}.parquet")
    records = ((row, row["reward_model"]["ground_truth"]) for row in read_table(path).to_pylist())
    rows = (
        {"problem": own["question"], "level": row["level"], "type": row["type"], "solution": own["solution"]}
        for row, own in records
    )
    return _lines(rows)


def _asdiv():
    problems = ElementTree.fromstring(_from_git("chaochun/nlu-asdiv-dataset", "dataset/ASDiv.xml")).iter("Problem")
    return _lines({part.tag.lower().replace("-", "_"): part.text for part in problem} for problem in problems)


def _svamp():
    return _lines(json.loads(_from_git("arkilpatel/SVAMP", "SVAMP.json")))


def _lines(rows):
    return "".join(json.dumps(row) + "\n" for row in rows).encode()


DATA = {
    **{
        f"problems/gsm8k_{split}.jsonl": partial(
            _from_git, "openai/grade-school-math", f"grade_school_math/data/{split}.jsonl"
        )
        for split in ("train", "test")
    },
    "problems/math_test.jsonl.gz": partial(_math, "test"),
    "problems/math_train.jsonl.gz": partial(_math, "train"),
    "problems/asdiv.jsonl.gz": _asdiv,
    "problems/svamp.jsonl.gz": _svamp,
    "problems/humaneval.jsonl.gz": partial(_from_git, "openai/human-eval", "data/HumanEval.jsonl.gz"),
    "problems/mbpp.jsonl.gz": partial(_from_git, "google-research/google-research", "mbpp/mbpp.jsonl"),
    **{
        name: partial(_samples, name)
        for name in ("samples/gsm8k_gpt3_k4.jsonl.gz", "modern/gsm8ktrain420_llama31_8b_k10.jsonl.gz")
    },
}


def main():
    from huggingface_hub import hf_hub_download

    data, models = (Path(os.environ.get(variable, default)) for variable, default in FOLDERS.items())
    for name, repository in MODELS.items():
        for file in MODEL_FILES:
            if not (models / name / file).exists():
                hf_hub_download(repository, file, local_dir=models / name)
    for name, download in DATA.items():
        if not (data / name).exists():
            content = download()
            (data / name).parent.mkdir(parents=True, exist_ok=True)
            with atomic_file(data / name) as file:
                file.write(content)


if __name__ == "__main__":
    try:
        main()
    except QuorumError as error:
        sys.exit(str(error))
