"""Moved to `quorum.api.options`."""

from quorum.api.options import reading_flags as reading_flags
