"""The model `local`, and its sampling parameters. Nothing here loads it."""

from pathlib import Path

LOCAL = "local"
# In place of llama.cpp's own limits, which models' makers do not use. Without any top-k, its softmax over the whole
# vocabulary would take longer than a GPU needs for the token.
LOCAL_SAMPLING = {"top_k": 128, "min_p": 0.0}


def is_local(name: object) -> bool:
    """Whether a name stands for the model that Quorum downloads. A model folder of that name comes first."""
    return name == LOCAL and not Path(LOCAL, "config.json").exists()
