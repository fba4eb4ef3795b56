"""Names of models that vLLM runs, which carry its options: `vllm:MODEL,max_model_len=8192,dtype=float16`."""

import json
import os
import re
from collections.abc import Mapping
from typing import Any

VLLM = "vllm:"
_OPTION = re.compile(r",\s*([\w-]+)=")


def split_vllm(name: str) -> tuple[str, dict[str, Any]]:
    """The model and its options; a name without `vllm:` has none.

    Values are JSON, Python's True, False and None, or else text.
    """
    model = name.removeprefix(VLLM)
    ends = [] if model == name else [*(option.start() for option in _OPTION.finditer(model)), len(model)]
    end = max((end for end in ends if os.path.exists(model[:end])), default=min(ends, default=len(model)))
    _, *parts = _OPTION.split(model[end:])  # a folder may have a name such as `run,lr=0.1`
    options = zip(parts[::2], parts[1::2], strict=True)
    return model[:end], {key.replace("-", "_"): _value(text) for key, text in options}


def vllm_name(model: str, options: Mapping[str, Any]) -> str:
    """The opposite of `split_vllm`."""
    return ",".join([f"{VLLM}{model}", *(f"{key}={json.dumps(value)}" for key, value in options.items())])


def _value(text: str) -> Any:
    try:
        return json.loads({"True": "true", "False": "false", "None": "null"}.get(text, text))
    except ValueError:
        return text
