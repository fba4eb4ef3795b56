"""The file of the local model: it is downloaded and converted once, and kept in the user's cache."""

import shutil
from collections.abc import Callable
from pathlib import Path

from quorum.errors import QuorumError
from quorum.models.llama_cpp.download import (
    HubFile,
    WrongContent,
    alone,
    check_disk,
    download,
    failed_download,
    models_folder,
)
from quorum.terminal import say

REPOSITORY = "HuggingFaceTB/SmolLM3-3B"
REVISIONS = ("fcdab600285a1a9288ed2b08a38e2499bb9cca79", "main")  # a mirror may have only the second
NAME = REPOSITORY.partition("/")[2]
FILES = {  # with their SHA-256
    "config.json": "c72b1031274ff4626e434d0019e88e95a767460135db9ee492eb80652b786af1",
    "tokenizer.json": "7b6a500b662a34eb3f0374db856ba4ad7de4c81040571d78dc0d357238930005",
    "chat_template.jinja": None,  # several versions of it are in use with the same weights
    "model-00001-of-00002.safetensors": "e5eed4113a925264c33e3cdf76cd9f547c06a207ef2270914a7274a2bf685ffd",
    "model-00002-of-00002.safetensors": "6c3ad90646457295723e4da5ee8afac47006e20407b122df5174693dd8d68a43",
}
ADAPTER = Path(__file__).with_name("verdict.gguf")  # activated LoRA for these weights; see lab/studies/local_verifier
CONVERTED_SHARE = 0.31  # of the download; 4.5 bits a weight instead of 16
BYTES_PER_TOKEN = 36 * 2 * 512 * 2  # the keys and values of its layers, in fp16


def model_path() -> Path:
    return models_folder() / f"{NAME}-Q4_0.gguf"


def model_file(check_memory: Callable[[int], object]) -> Path:
    """The model in llama.cpp's format. Only the first call needs the network, and an interrupted one resumes.

    Args:
        check_memory: gets the size that the file will have, and may refuse it before the download starts.

    Raises:
        QuorumError: the hub cannot be reached, or the disk is too small.
    """
    path = model_path()
    if path.exists():
        return path
    folder = path.with_suffix(".download")
    folder.mkdir(parents=True, exist_ok=True)
    with alone(path.with_suffix(".lock"), NAME):
        if not path.exists():
            from quorum.models.llama_cpp.convert import write_gguf

            if not all((folder / name).exists() for name in FILES):
                _download(folder, check_memory)
            write_gguf(folder, path)
        shutil.rmtree(folder, ignore_errors=True)
    return path


def _download(folder: Path, check_memory: Callable[[int], object]) -> None:
    files = [_described(name) for name in FILES]
    total = sum(file.size for file in files)
    converted = int(CONVERTED_SHARE * total)
    check_memory(converted)
    check_disk(NAME, files, folder, more_bytes=converted)
    say(
        f"Downloading {REPOSITORY} once: {total / 1e9:.1f} GB. At 4 bits it then keeps {converted / 1e9:.1f} GB in "
        f"{folder.parent}. If you interrupt it, the download resumes."
    )
    try:
        download(files, folder)
    except WrongContent as error:
        raise QuorumError(f"{error} If that fails too, the file has changed on the hub: update Quorum.") from error


def _described(name: str) -> HubFile:
    from huggingface_hub import get_hf_file_metadata, hf_hub_url

    for revision in REVISIONS:
        url = hf_hub_url(REPOSITORY, name, revision=revision)
        try:
            metadata = get_hf_file_metadata(url, timeout=10)
            return HubFile(REPOSITORY, name, url, metadata.size or 0, metadata.etag or "", FILES[name])
        except Exception as error:  # the type depends on the HTTP library
            failure = error
    raise failed_download(REPOSITORY, failure) from failure
