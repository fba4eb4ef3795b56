"""Independent samples of the same prompt: self-consistency, arXiv:2203.11171. Every other method starts with them."""

from quorum.generator.methods.method import Method

INDEPENDENT = Method("independent")
