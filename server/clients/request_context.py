"""What the server knows about one request: its ID, its caller and the fields of its log line."""

import random
import re
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from starlette.requests import Request

from quorum.server.clients.api_keys import Caller

_SAFE_ID = re.compile(rb"[A-Za-z0-9._-]{1,64}")
_TRACEPARENT = re.compile(rb"(?!ff)[0-9a-f]{2}-(?!0{32})([0-9a-f]{32})-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}")


@dataclass(slots=True)
class RequestContext:
    """One request.

    Attributes:
        request_id: the client's `X-Request-ID` if it is safe to log, else a new ID.
        trace_id: from a valid `traceparent` header. Source: W3C Trace Context, section 3.2.
        caller: the API key that sent the request.
        started: when it arrived, or when the models that it waited for had loaded; by `time.monotonic`.
        log_fields: extra fields for the request's log line.
        is_private: it says `store: false`, so none of its text may reach the history, the cache or the log.
        on_body: called when the request's body has arrived.
    """

    request_id: str
    trace_id: str | None
    caller: Caller = field(default_factory=Caller)
    started: float = field(default_factory=time.monotonic)
    log_fields: dict[str, object] = field(default_factory=dict)
    is_private: bool = False
    on_body: Callable[[], None] = lambda: None

    @classmethod
    def from_headers(cls, headers: Mapping[bytes, bytes]) -> "RequestContext":
        client_id = headers.get(b"x-request-id", b"")
        trace = _TRACEPARENT.fullmatch(headers.get(b"traceparent", b""))
        request_id = client_id.decode() if _SAFE_ID.fullmatch(client_id) else f"{random.getrandbits(64):016x}"
        return cls(request_id, trace[1].decode() if trace else None)


def context_of(request: Request) -> RequestContext:
    context: RequestContext = request.scope["context"]
    return context
