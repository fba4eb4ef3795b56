"""The model `local`, and its sampling parameters. Nothing here loads it."""

from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from quorum.models.options import GeneratorOptions

LOCAL = "local"
# In place of llama.cpp's own limits, which models' makers do not use. Without any top-k, its softmax over the whole
# vocabulary would take longer than a GPU needs for the token.
LOCAL_SAMPLING = {"top_k": 128, "min_p": 0.0}
EARLIER_DEFAULTS = {"top_k": (0,), "max_tokens": (2048, 8192)}  # that runs up to version 0.6 have recorded


def is_local(name: object) -> bool:
    """Whether a name stands for the model that Quorum downloads. A model folder of that name comes first."""
    return name == LOCAL and not Path(LOCAL, "config.json").exists()


def with_earlier_defaults(name: str, options: "GeneratorOptions", recorded: Mapping[str, Any]) -> "GeneratorOptions":
    """The options with which a run of `local` continues, if it began with the defaults of an earlier version."""
    if not is_local(name):
        return options
    kept = {
        field: recorded[field]
        for field, values in EARLIER_DEFAULTS.items()
        if getattr(options, field) is None and recorded.get(field) in values
    }
    return options.model_copy(update=kept)
