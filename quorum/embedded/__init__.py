"""The toy models."""

from quorum.demo import DEMO_SAMPLES as DEMO_SAMPLES
