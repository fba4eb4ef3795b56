"""The server's own description of its API, for tests that check it against the running server."""

from typing import Any

from quorum.server.app import create_app
from quorum.server.settings import KeySettings, ServeSettings
from tests.scripted_models import Scripted

DOCUMENT: dict[str, Any] = create_app(
    ServeSettings(keys=(KeySettings(name="ann", sha256="0" * 64),)), Scripted()
).openapi()
PATHS = list(DOCUMENT["paths"])


def statuses(path: str) -> frozenset[int]:
    """The documented statuses of a path."""
    return frozenset(int(status) for operation in DOCUMENT["paths"][path].values() for status in operation["responses"])
