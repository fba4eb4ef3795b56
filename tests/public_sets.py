"""Public problem sets from QUORUM_TEST_DATA, laid out as on the hub.

`datasets` takes a folder in the working directory for the data set of that name. A tenth of MATH's test split
stands for MATH-500.
"""

import contextlib
import gzip
import json
import os
from pathlib import Path

import pytest
import yaml
from datasets import Dataset

from quorum.answers import extract_answer

PROBLEMS = Path(os.environ.get("QUORUM_TEST_DATA", "nowhere")) / "problems"


def write_public_sets(folder):
    gsm8k = {split: _records(PROBLEMS / f"gsm8k_{split}.jsonl") for split in ("train", "test")}
    _write(folder / "openai/gsm8k", {"main": gsm8k})

    math = _records(PROBLEMS / "math_test.jsonl.gz")
    tenth = enumerate(math[5::10])
    test = [{**row, "answer": extract_answer(row["solution"]), "unique_id": f"test/{i}"} for i, row in tenth]
    _write(folder / "HuggingFaceH4/MATH-500", {"default": {"test": test}})

    subjects = {}
    for row in _records(PROBLEMS / "math_train.jsonl.gz"):
        subject = row["type"].lower().replace("&", "and").replace(" ", "_")
        subjects.setdefault(subject, {"train": []})["train"].append(row)
    _write(folder / "EleutherAI/hendrycks_math", subjects)

    svamp = _records(PROBLEMS / "svamp.jsonl.gz")
    _write(folder / "ChilleD/SVAMP", {"default": {"train": svamp[:700], "test": svamp[700:]}})
    _write(folder / "EleutherAI/asdiv", {"asdiv": {"validation": _records(PROBLEMS / "asdiv.jsonl.gz")}})


@pytest.fixture(scope="module", autouse=True)
def public_sets(tmp_path_factory):
    """Work in a folder with these sets, and with empty caches."""
    folder = tmp_path_factory.mktemp("public")
    write_public_sets(folder)
    with pytest.MonkeyPatch.context() as patch, contextlib.chdir(folder):
        patch.setenv("XDG_CACHE_HOME", str(folder / "cache"))
        patch.setattr("datasets.config.HF_DATASETS_CACHE", folder / "datasets")
        yield


def _records(path):
    content = path.read_bytes()
    return [json.loads(line) for line in (gzip.decompress(content) if path.suffix == ".gz" else content).splitlines()]


def _write(folder, configs):
    """Parquet files for each configuration and split, and the card that lists them."""
    listed = []
    for name, splits in configs.items():
        files = {split: f"{name}/{split}-00000-of-00001.parquet" for split in splits}
        (folder / name).mkdir(parents=True)
        for split, rows in splits.items():
            Dataset.from_list(rows).to_parquet(folder / files[split])
        listed.append({"config_name": name, "data_files": [{"split": s, "path": p} for s, p in files.items()]})
    (folder / "README.md").write_text(f"---\n{yaml.safe_dump({'configs': listed})}---\n")
