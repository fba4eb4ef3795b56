"""Find the GGUF model that a name stands for, and download it once if it is on the hub."""

import re
from collections.abc import Collection, Iterable
from pathlib import Path, PurePosixPath

from quorum.errors import InputError, unknown
from quorum.models.llama_cpp.devices import check_fits
from quorum.models.llama_cpp.gguf_file import PART, GgufFile, part_names, read_gguf
from quorum.models.llama_cpp.names import QUANT, gguf_path, split_hub_name
from quorum.models.local.download import HubFile, alone, check_disk, download, failed_download, models_folder
from quorum.terminal import say

DEFAULT_QUANTS = ("Q4_K_M", "Q8_0")  # and else any model, as in `common/download.cpp` of llama.cpp
LATEST = "latest"  # Ollama's word for the default
DEFAULT_FILE = "default.txt"  # names the file that a repository's bare name has stood for
_QUANT_IN_NAME = re.compile(rf"(?<![a-z0-9]){QUANT}(?![a-z0-9])", re.IGNORECASE)
_HELPERS = re.compile(r"(?i:mmproj)|imatrix|mtp-|eagle3-|dflash-|dspark-")  # read images, calibrate or draft tokens


def gguf_model(name: str) -> GgufFile:
    """The model in a file, or on the hub. Only the first call for a model on the hub needs the network.

    Raises:
        InputError: there is no such model, or its file is damaged.
        QuorumError: the network, the disk space or the memory for a download is missing.
    """
    if (on_hub := split_hub_name(name)) is None:
        return read_gguf(gguf_path(name) or Path(name))
    repository, quant = on_hub
    if quant is None or quant == LATEST:
        quant = _default(repository)
    return read_gguf(_stored(repository, quant) or _downloaded(repository, quant))


def _default(repository: str) -> str:
    """The quantization or file for a repository's bare name. The choice is kept, so that it holds offline too."""
    kept = models_folder() / repository / DEFAULT_FILE
    if _stored(repository, DEFAULT_QUANTS[0]):
        return DEFAULT_QUANTS[0]
    if kept.exists() and _stored(repository, name := kept.read_text()):
        return name
    name = _preferred(_listed(repository))
    kept.parent.mkdir(parents=True, exist_ok=True)
    kept.write_text(name)
    return name


def _preferred(names: Collection[str]) -> str:
    usual = [quant for quant in DEFAULT_QUANTS if _matching(names, quant)]
    return [*usual, *_first_parts(names), DEFAULT_QUANTS[0]][0]


def _stored(repository: str, quant: str) -> Path | None:
    """The file, if Quorum or another program with the hub's cache has downloaded all of its parts."""
    from huggingface_hub import constants

    snapshots = Path(constants.HF_HUB_CACHE, f"models--{repository.replace('/', '--')}", "snapshots")
    newest_first = sorted(snapshots.glob("*"), key=lambda folder: folder.stat().st_mtime, reverse=True)
    for folder in (models_folder() / repository, *newest_first):
        paths = {path.name: path for path in folder.rglob("*.gguf")}
        found = _matching(paths, quant)
        if len(found) == 1 and all(paths[found[0]].with_name(part).exists() for part in part_names(found[0])):
            return paths[found[0]]
    return None


def _downloaded(repository: str, quant: str) -> Path:
    listed = _listed(repository)
    first = _chosen(repository, listed, quant)
    if missing := [name for name in part_names(first) if name not in listed]:
        raise InputError(f"{repository} lacks {missing[0]}. Name another quantization.")
    files, model = [listed[name] for name in part_names(first)], f"{repository}:{quant}"
    num_bytes = sum(file.size for file in files)
    check_fits(model, num_bytes)
    folder = models_folder() / repository
    folder.mkdir(parents=True, exist_ok=True)
    with alone(folder / f"{first}.lock", model):
        if not all((folder / file.name).exists() for file in files):
            check_disk(model, files, folder)
            say(f"Downloading {model} once: {num_bytes / 1e9:.1f} GB, into {folder}. If you interrupt it, it resumes.")
            download(files, folder)
    return folder / first


def _listed(repository: str) -> dict[str, HubFile]:
    """The GGUF files of a repository, by their names without folders."""
    from huggingface_hub import HfApi, hf_hub_url
    from huggingface_hub.errors import GatedRepoError, HFValidationError, RepositoryNotFoundError

    try:
        described = HfApi().model_info(repository, files_metadata=True, timeout=10)
    except GatedRepoError as error:
        raise failed_download(repository, error) from error
    except (RepositoryNotFoundError, HFValidationError) as error:
        raise InputError(f"there is no repository {repository} on Hugging Face. Check the name.") from error
    except Exception as error:
        raise failed_download(repository, error) from error
    files = {}
    for file in described.siblings or ():
        name, sha256 = PurePosixPath(file.rfilename).name, file.lfs.sha256 if file.lfs else None
        if name.endswith(".gguf"):
            url = hf_hub_url(repository, file.rfilename, revision=described.sha)
            version, source = sha256 or described.sha or "", (file.rfilename, described.sha)
            files[name] = HubFile(repository, name, url, file.size or 0, version, sha256, source)
    return files


def _chosen(repository: str, names: Collection[str], quant: str) -> str:
    """The one file with a quantization. Raises InputError with the choices if there is none, or several."""
    models = _first_parts(names)
    found = _matching(names, quant)
    if len(found) == 1:
        return found[0]
    if found:
        raise InputError(
            f"{repository} has several files in {quant}: {', '.join(found)}. Write {repository}:{found[0]}"
        )
    if not models:
        raise InputError(f"{repository} has no GGUF file. Check the name.")
    choices = dict.fromkeys(_quant_of(name) or name for name in models)
    raise InputError(f"{repository}: {unknown('quantization', quant, choices)}")


def _matching(names: Collection[str], quant: str) -> list[str]:
    """The models with a quantization or a file name. Q4_K_XL also finds UD-Q4_K_XL, if there is no plain one."""
    models, wanted = _first_parts(names), quant.upper()
    named = [part_names(name)[0] for name in names if name.upper() == wanted]  # also if it looks like a helper
    exact = [name for name in models if _quant_of(name) == wanted]
    return named or exact or [name for name in models if _quant_of(name) == f"UD-{wanted}"]


def _first_parts(names: Iterable[str]) -> list[str]:
    return sorted({part_names(name)[0] for name in names if not _HELPERS.search(name)})


def _quant_of(name: str) -> str | None:
    found = _QUANT_IN_NAME.findall(PART.sub("", name))
    return str(found[-1]).upper() if found else None
