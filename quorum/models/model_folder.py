"""Model folders: Hugging Face folders with safetensors weights, plus Quorum's card."""

import hashlib
import json
import os
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from quorum.errors import InputError
from quorum.models.llama_cpp.names import gguf_path
from quorum.models.names import on_ollama
from quorum.samples.fields.parse import first_fault
from quorum.samples.write import atomic_file

Kind = Literal["generator", "evaluator"]

CARD = "quorum.json"
RERANKER = "reranker"  # the `kind` in the file of a reranker, which is a model without a folder
PROBE = "probe.safetensors"  # the weights of a probe, which reads another model
ADAPTERS = "adapter_model.safetensors"  # the weights of activated LoRA, without their base model
MODEL_FILES = (  # configuration, tokenizer and weights; a folder may also hold samples, for example
    *("*config.json", "*.safetensors", "*.safetensors.index.json", "*.jinja", "chat_template.json"),
    *("tokenizer.json", "*_tokens*.json", "vocab.*", "merges.txt", "*.model", "*.tiktoken", "tekken.json"),
)
_PICKLES = ("*.bin", "*.pt", "*.pth", "*.ckpt", "*.pkl")


class ModelCard(BaseModel):
    """What Quorum knows about a model that it trained.

    Attributes:
        kind: what the model is for. A generator cannot be used as an evaluator, or vice versa.
        chat: whether prompts go through the tokenizer's chat template.
        prompt: the prompt that the model was trained on, with `{problem}` for the question and, for an evaluator,
            `{solution}`. None for a generator's preset `solution`, and for evaluators from before cards named it.
        examples: (problem, solution) pairs that came before each problem in the training of a generator.
        solutions: "programs" for a generator that writes programs; None for words. For cards without this entry, see
            `quorum.models.prompts.written_solutions`.
        demonstration: for a demonstration model, a notice to users about what it can do; None for other models.
        score: "likelihood" for an evaluator that was trained only on correct solutions, and whose raw score is the
            solution's p(X | P); "steps" for a process reward model that writes a verdict on each step; None for the
            score of the verdict labels, Eq. 7; "reply" for that score after a solution as a chat model's own reply.
        probed_model: for a probe or activated LoRA, the folder or hub name of the model that it reads.
        label_audit: results of the label audit (evaluators).
        calibration: how raw scores become probabilities, and the thresholds for a given risk (evaluators).
        reward_format: the format in which a published reward model was calibrated. A calibration without it was made
            with the last step's score and without a system message, and is used so.
        recipe: the resolved recipe of the training run.
        figures: measured results, by name.
    """

    model_config = ConfigDict(extra="forbid", frozen=True)

    kind: Kind
    chat: bool = False
    prompt: str | None = Field(default=None, pattern=r"\{problem\}")
    examples: tuple[tuple[str, str], ...] | None = None
    solutions: Literal["programs"] | None = None
    demonstration: str | None = None
    score: Literal["likelihood", "steps", "reply"] | None = None
    probed_model: str | None = None
    label_audit: dict[str, Any] | None = None
    calibration: dict[str, Any] | None = None
    reward_format: str | None = None
    recipe: dict[str, Any] | None = None
    figures: dict[str, Any] | None = None


def is_reranker_file(path: Path) -> bool:
    """Whether a path is the file of a reranker, to judge by its beginning."""
    if not path.is_file():
        return False
    with path.open("rb") as file:
        return f'"kind": "{RERANKER}"'.encode() in file.read(200)


def is_activated_lora(folder: Path) -> bool:
    return (folder / ADAPTERS).is_file() and (folder / CARD).is_file() and not (folder / "config.json").exists()


def _reads_model(folder: Path) -> bool:
    return (folder / PROBE).is_file() or is_activated_lora(folder)


def existing_folder(name: str, kind: Kind = "generator") -> Path | None:
    """The checked folder of a model; None for a name on the hub, which is NAME or OWNER/NAME.

    The folder of a training run stands for the model in it; of two models, for that of this kind.

    Raises:
        InputError: see `check_model_folder`.
    """
    if name.endswith(".json") and not os.path.exists(name):
        raise InputError(f"there is no file {name}. Correct the path.")
    looks_like_a_path = name.startswith((".", "/", "~")) or name.endswith("/") or name.count("/") > 1
    if not looks_like_a_path and not os.path.exists(name):
        return None
    inside = (Path(name, part) for part in ("", "model", kind))
    found = next((one for one in inside if (one / "config.json").is_file() or _reads_model(one)), Path(name))
    check_model_folder(found)
    folder = Path(os.path.abspath(found))  # the same name however the path is written
    return folder.relative_to(Path.cwd()) if folder.is_relative_to(Path.cwd()) else folder


@cache
def check_hub_model(name: str) -> None:
    """Check that a model is on the Hugging Face Hub or in its local cache.

    This asks the hub once. Downloads repeat their requests for a minute if it cannot be reached.

    Raises:
        InputError: there is no such model, or it is not cached and the hub cannot be reached.
    """
    from huggingface_hub import HfApi, try_to_load_from_cache
    from huggingface_hub.errors import HfHubHTTPError, HFValidationError, RepositoryNotFoundError

    hint = "" if "/" in name or " " in name else f" To sample from a model of Ollama, write {on_ollama(name)}"
    try:
        if try_to_load_from_cache(name, "config.json") is None:
            HfApi().model_info(name, timeout=10)
    except (RepositoryNotFoundError, HFValidationError) as error:
        raise InputError(
            f"no model named {name!r} was found locally or on Hugging Face. Check the name.{hint}"
        ) from error
    except HfHubHTTPError:
        return  # the hub is busy, for example; downloads try again
    except Exception as error:  # the type depends on the HTTP library
        raise InputError(
            f"no model named {name!r} was found locally, and Hugging Face can't be reached. Check the name and the "
            f"network.{hint}"
        ) from error


def check_model_folder(folder: Path) -> None:
    """Check that a folder has a configuration, a tokenizer, and weights in safetensors, or a probe or adapters.

    Raises InputError.
    """
    if not folder.is_dir():
        if gguf_path(str(folder)) is not None and folder.exists():
            raise InputError(
                f"{folder}: a GGUF file only writes solutions, as --generator. Here, name the model's folder or its "
                "name on Hugging Face."
            )
        problem = "this is a file" if folder.exists() else "no such folder"
        raise InputError(f"{folder}: {problem}. Name a model folder.")
    if _reads_model(folder):
        return
    if not any(folder.glob("*.safetensors")) and (files := sorted(folder.glob("*.gguf"))):
        raise InputError(f"{folder}: this folder holds GGUF files. Name one of them: --generator {files[0]}")
    if not (folder / "config.json").is_file():
        raise InputError(
            f"{folder}: this is not a Hugging Face model folder, because it has no config.json. Name the folder of a "
            "model, or of a finished training run."
        )
    if not any(folder.glob("*.safetensors")):
        pickles = sorted(path.name for pattern in _PICKLES for path in folder.glob(pattern))
        problem = (
            f"{pickles[0]} is a pickle, which can run code when loaded" if pickles else "the folder has no weights"
        )
        raise InputError(
            f"{folder}: {problem}. Save the model in safetensors: save_pretrained(..., safe_serialization=True)."
        )
    if not (folder / "tokenizer.json").is_file() and not (folder / "tokenizer_config.json").is_file():
        raise InputError(f"{folder}: the folder has no tokenizer. Add it with tokenizer.save_pretrained(...).")


def read_card(folder: Path) -> ModelCard | None:
    """The card in a model folder; None if Quorum did not train the model. Raises InputError for an invalid card."""
    path = folder / CARD
    if not path.is_file():
        return None
    try:
        return ModelCard.model_validate_json(path.read_bytes())
    except ValidationError as error:
        raise InputError(f"{path}: the model card is invalid: {first_fault(error)}.") from error


def write_card(card: ModelCard, folder: Path) -> None:
    """Write or replace the card in a model folder."""
    with atomic_file(folder / CARD) as file:
        file.write(json.dumps(card.model_dump(exclude_none=True), indent=1, ensure_ascii=False).encode() + b"\n")


def content_digest(path: Path, *, patterns: Sequence[str] = ("*",)) -> str:
    """SHA-256 of a file, or of the names and contents of a folder's files.

    Of a model's card, only what changes its output counts. The rest records where the model was made.

    Args:
        path: the file or folder.
        patterns: in a folder, only files with such names count, such as MODEL_FILES.

    Raises:
        InputError: the path does not exist.
    """
    if path.is_file():
        with path.open("rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest()
    if not path.is_dir():
        raise InputError(f"{path}: no such file or folder. Correct the path.")
    digest = hashlib.sha256()
    files = {file for pattern in patterns for file in path.rglob(pattern) if file.is_file() and file.name != CARD}
    for name in sorted(str(file.relative_to(path)) for file in files):
        digest.update(f"{name}\0{content_digest(path / name)}\n".encode("utf-8", "surrogatepass"))
    card = read_card(path)
    if card is not None:
        digest.update(card.model_dump_json(include={"kind", "chat", "prompt", "examples", "score"}).encode())
    return digest.hexdigest()


def check_kind(folder: Path, kind: Kind) -> None:
    """Raise InputError if the model's card says that it is of the other kind."""
    card = read_card(folder)
    if card is not None and card.kind != kind:
        raise InputError(f"{folder}: this model was trained as the {card.kind}, so it cannot be used as the {kind}.")
