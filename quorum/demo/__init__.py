"""The recorded samples that `quorum demo` shows, so that it needs no model."""

from importlib.resources import files
from importlib.resources.abc import Traversable

# Made by lab/studies/demo_samples.py; 200 problems with 16 samples each, as canonical rows with scores.
DEMO_SAMPLES: Traversable = files("quorum.demo") / "demo_samples.jsonl.gz"
