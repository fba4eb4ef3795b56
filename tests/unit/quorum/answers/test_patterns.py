"""Patterns compile on first use, so a mistake in one would not show at import."""

import sys

import quorum.answers  # noqa: F401
from quorum.answers.patterns import _LazyPattern


def test_every_pattern_compiles() -> None:
    modules = [module for name, module in sys.modules.items() if name.startswith("quorum.answers.")]
    patterns = [value for module in modules for value in vars(module).values() if isinstance(value, _LazyPattern)]
    assert len(patterns) > 100
    assert all(pattern.groups >= 0 for pattern in patterns)
