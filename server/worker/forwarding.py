"""The task that passes a chat request through to the model server."""

import json
from collections.abc import Iterator
from contextlib import closing, suppress
from typing import Any

from quorum.models.protocols import ErrorReply
from quorum.models.slots import Slots
from quorum.server.worker.jobs import Event, JobModels

MAX_ERROR = 1000  # characters of the model server's message
RETRY_AFTER_S = 2  # if the model server does not say


def forward(body: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Yield a `part` for the reply or for each of its chunks, or `rejected` for an error status; then `done`."""
    assert models.sampler is not None
    slots = Slots(1)
    models.job.on_stop = slots.cancel
    models.job.check()
    try:
        with closing(models.sampler.forward(body, slots)) as parts:
            yield from (("part", part) for part in parts)
    except ErrorReply as error:
        wait = error.headers.get("retry-after", "")
        retry_after_s = int(wait[:9]) if wait.isdecimal() else RETRY_AFTER_S
        yield "rejected", {"status": error.status, "message": _message(error), "retry_after_s": retry_after_s}
    yield "done", {}


def _message(error: ErrorReply) -> str:
    with suppress(ValueError, LookupError, TypeError):
        return str(json.loads(error.text)["error"]["message"])[:MAX_ERROR]
    return error.text[:MAX_ERROR]
