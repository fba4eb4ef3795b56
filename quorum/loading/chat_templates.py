"""Whether a generator has a chat template and can use it, judging by its files. No tokenizer is loaded."""

import json
from functools import cache
from pathlib import Path
from typing import Any

from quorum.loading.by_name import model_folder, uses_http
from quorum.models.llama_cpp.names import is_gguf
from quorum.models.model_folder import check_hub_model
from quorum.models.vllm_names import split_vllm
from quorum.terminal import say

TOKENIZER = "tokenizer_config.json"


def chat_template(name: str) -> str:
    """The chat template of a model folder, a GGUF file or a model on the hub; empty if it has none."""
    if is_gguf(name):
        from quorum.models.llama_cpp.hub import gguf_model

        return gguf_model(name).chat_template
    path = _model_file(name, "chat_template.jinja")
    return path.read_text(encoding="utf-8") if path else str(_settings(name, TOKENIZER).get("chat_template") or "")


def warn_if_turns_never_end(name: str) -> None:
    """Warn about a base model that ships a template, as Qwen2.5's do: its turns end with a token that is no end."""
    template = "" if uses_http(name) else chat_template(name)
    if not template or "eos_token" in template:
        return
    tokenizer = _settings(name, TOKENIZER)
    special = {int(number): token["content"] for number, token in tokenizer.get("added_tokens_decoder", {}).items()}
    ids: Any = _settings(name, "generation_config.json").get("eos_token_id")
    ends = [tokenizer.get("eos_token"), *map(special.get, ids if isinstance(ids, list) else [ids])]
    written = [token for token in special.values() if token in template]
    if written and not any(token in ends for token in written):
        _warn_once(name)


@cache
def _warn_once(name: str) -> None:
    say(
        f"warning: the chat template of {name} never writes the model's end token, so this is probably a base model, "
        "and its samples may not end. Use --no-chat, or `chat: false` in a recipe."
    )


def _settings(name: str, file: str) -> dict[str, Any]:
    path = _model_file(name, file)
    return json.loads(path.read_bytes()) if path else {}


def _model_file(name: str, file: str) -> Path | None:
    if (folder := model_folder(name, "generator")) is not None:
        return folder / file if (folder / file).is_file() else None
    from transformers.utils.hub import cached_file

    name = split_vllm(name)[0]
    check_hub_model(name)
    try:
        path = cached_file(name, file)
    except OSError:  # the model has no such file
        return None
    return None if path is None else Path(path)
