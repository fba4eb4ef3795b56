"""The local model: it is downloaded and converted once, and kept in the user's cache."""

import shutil
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from quorum.errors import QuorumError
from quorum.models.local.download import (
    HubFile,
    WrongContent,
    alone,
    check_disk,
    download,
    failed_download,
    models_folder,
)
from quorum.models.memory import return_memory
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


@dataclass(frozen=True)
class Form:
    """The model as one engine reads it.

    Attributes:
        suffix: of its name in the cache.
        num_bits: of most weights.
        share: its size, as a share of the download.
    """

    suffix: str
    num_bits: int
    share: float

    @property
    def path(self) -> Path:
        return models_folder() / f"{NAME}-{self.suffix}"


GGUF = Form("Q4_0.gguf", num_bits=4, share=0.31)
OPENVINO = Form("int8-v1.openvino", num_bits=8, share=0.55)  # has the adapter in it; a new graph needs a new name
OPENVINO_VNNI = Form("int8-vnni-v1.openvino", num_bits=8, share=0.55)


def model_file(
    form: Form, convert: Callable[[Path, Path], None], check_memory: Callable[[int], object] | None = None
) -> Path:
    """The model in an engine's form. Only the first call needs the network, and an interrupted one resumes.

    Args:
        convert: gets the folder of the download, and the path at which the result appears once it is complete.
        check_memory: gets the size that the result will have, and may refuse it before the download starts.

    Raises:
        QuorumError: the hub cannot be reached, or the disk is too small.
    """
    if form.path.exists():
        return form.path
    folder = GGUF.path.with_suffix(".download")  # both forms are made from the same files
    models_folder().mkdir(parents=True, exist_ok=True)
    with alone(folder.with_suffix(".lock"), NAME):
        if not form.path.exists():
            folder.mkdir(exist_ok=True)
            if not all((folder / name).exists() for name in FILES):
                _download(folder, form, check_memory)
            convert(folder, form.path)
            return_memory()
        shutil.rmtree(folder, ignore_errors=True)
    return form.path


def _download(folder: Path, form: Form, check_memory: Callable[[int], object] | None) -> None:
    files = [_described(name) for name in FILES]
    total = sum(file.size for file in files)
    converted = int(form.share * total)
    if check_memory is not None:
        check_memory(converted)
    check_disk(NAME, files, folder, more_bytes=converted)
    say(
        f"Downloading {REPOSITORY} once: {total / 1e9:.1f} GB. At {form.num_bits} bits it then keeps "
        f"{converted / 1e9:.1f} GB in {folder.parent}. If you interrupt it, the download resumes."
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
