"""What happens to every request: limits on its body, its API key, room for its work, retries, headers and the log."""

import asyncio
import hashlib
import json
import logging
import re
import time
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from fastapi.routing import APIRoute
from pydantic_core import from_json
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from quorum.server.errors import INTERNAL_ERROR, error_response, retry_later
from quorum.server.request_context import RequestContext, context_of
from quorum.server.service import Service, service_of

OPEN_PATHS = ("/livez", "/readyz")  # need no API key
MODEL_PATHS = frozenset(("/solve", "/v1/solve", "/v1/score", "/get_reward", "/verify", "/v1/chat/completions"))
TEXT_PATHS = frozenset(("/v1/rerank", "/v1/explain"))
SOLUTION_PATHS = frozenset(("/v1/rerank", "/v1/score", "/get_reward", "/verify"))
USUAL_BODY_BYTES = 4 * 2**20
MAX_LARGE_BODIES = 8  # at a time; each takes a few times its size in memory
CLIENT_CLOSED = 499  # in the log and the metrics; no client sees it
REFUSED_LOG_S = 1.0  # between two log lines that count refused requests
MAX_KEPT, KEPT_S = 512, 600.0  # responses to requests with an `Idempotency-Key`, and how long they are kept
MAX_KEPT_BYTES, MAX_RESPONSE = 8 * 2**20, 256 * 1024  # of all of them, and of one; larger ones are not kept
_LOG = logging.getLogger("quorum.request")
_SECURITY_HEADERS = [
    (b"x-content-type-options", b"nosniff"),
    (b"referrer-policy", b"no-referrer"),
    (b"cross-origin-resource-policy", b"same-origin"),
]
_CLOSE = {"connection": "close"}
_IDEMPOTENCY_KEY = re.compile(r"[!-~]{1,128}")


class JsonRequest(Request):
    """A request whose JSON is read by pydantic's parser: it accepts only UTF-8 and limits the nesting."""

    async def json(self) -> Any:
        body = await self.body()
        async with service_of(self).turn:
            await asyncio.sleep(0)
            try:
                return from_json(body)
            except ValueError as error:
                raise HTTPException(400, "The request body is not valid JSON in UTF-8.") from error


class JsonRoute(APIRoute):
    """A route whose POST requests have a JSON body. Repeated requests with an `Idempotency-Key` are replayed."""

    def get_route_handler(self) -> Callable[[Request], Coroutine[Any, Any, Response]]:
        handler = super().get_route_handler()
        if self.methods is None or "POST" not in self.methods:
            return handler

        async def handle(request: Request) -> Response:
            service = service_of(request)
            max_bytes = service.settings.max_body_bytes
            if self.path not in SOLUTION_PATHS and "max_body_bytes" not in service.settings.model_fields_set:
                max_bytes = USUAL_BODY_BYTES
            with ExitStack() as stack:
                body = await read_body(
                    request,
                    max_bytes=max_bytes,
                    timeout_s=service.settings.body_timeout_s,
                    on_large=lambda: stack.enter_context(_large_body(service)),
                )
                return await respond(request, body)

        async def respond(request: Request, body: bytes) -> Response:
            context = context_of(request)
            context.on_body()
            request = JsonRequest(request.scope, request.receive)
            request._body = body
            key = request.headers.get("idempotency-key")
            if key is None:
                return await handler(request)
            scope = (context.caller.name, request.url.path)
            idempotency: Idempotency = request.app.state.idempotency
            return await idempotency.once(scope, key, body, lambda: handler(request))

        return handle


@contextmanager
def _large_body(service: Service) -> Iterator[None]:
    if service.num_large_bodies >= MAX_LARGE_BODIES:
        raise retry_later(503, "The server is busy with other large requests.", 2)
    service.num_large_bodies += 1
    try:
        yield
    finally:
        service.num_large_bodies -= 1


async def read_body(
    request: Request, *, max_bytes: int, timeout_s: float, on_large: Callable[[], object] = lambda: None
) -> bytes:
    """Read the body.

    Args:
        timeout_s: for each USUAL_BODY_BYTES.
        on_large: called once, when it grows past that size.

    Raises:
        HTTPException: 400 it is empty, 408 it arrives too slowly, 413 it is too large, 415 it is not plain JSON.
        ClientDisconnect: the client closed the connection.
    """
    headers = request.headers
    if headers.get("content-type", "").partition(";")[0].strip().lower() != "application/json":
        raise HTTPException(415, "The request body must be JSON. Send `Content-Type: application/json`.")
    if headers.get("content-encoding", "identity").strip().lower() not in ("", "identity"):
        raise HTTPException(415, "Compressed request bodies are not supported.")
    # The connection stays open, since a client that is still sending would miss the response. The rest is not kept.
    too_large = HTTPException(413, f"The request body must be at most {max_bytes} bytes.")
    length = headers.get("content-length", "")
    if length.isdecimal() and int(length[:19]) > max_bytes:
        raise too_large
    body = bytearray()
    try:
        async with asyncio.timeout(timeout_s) as timeout:
            async for part in request.stream():
                before = len(body)
                body += part
                if len(body) > max_bytes:
                    raise too_large
                if before <= USUAL_BODY_BYTES < len(body):
                    on_large()
                if before // USUAL_BODY_BYTES < len(body) // USUAL_BODY_BYTES:
                    timeout.reschedule(asyncio.get_running_loop().time() + timeout_s)
    except TimeoutError as error:
        raise HTTPException(408, f"The request body did not arrive within {timeout_s:g} seconds.", _CLOSE) from error
    if not body:
        raise HTTPException(400, "The request body is empty. Send a JSON object.")
    return bytes(body)


@dataclass
class _Kept:
    body_hash: bytes
    since: float
    response: Response | None = None  # None while the first request is running

    @property
    def num_bytes(self) -> int:
        return 0 if self.response is None else len(self.response.body)


class Idempotency:
    """The latest responses to requests with an `Idempotency-Key`.

    A request that is retried, for example after a lost connection, gets the first response.
    """

    def __init__(self) -> None:
        self._kept: OrderedDict[tuple[str, str, str], _Kept] = OrderedDict()
        self.num_bytes = 0

    async def once(
        self, scope: tuple[str, str], key: str, body: bytes, respond: Callable[[], Awaitable[Response]]
    ) -> Response:
        """Respond once per key, and replay that response while it is kept. Errors and streams are not kept.

        Args:
            scope: the API key's name and the path; idempotency keys are only compared within it.
            key: the header's value.
            body: the request's body, which must be the same in each retry.
            respond: does the work.

        Raises:
            HTTPException: 422 the key is malformed or was used with another body, 409 the first request is running.
        """
        if not _IDEMPOTENCY_KEY.fullmatch(key):
            raise HTTPException(422, "`Idempotency-Key` must be 1 to 128 visible ASCII characters.")
        name, body_hash = (*scope, key), hashlib.sha256(body).digest()
        self._forget_old()
        if name in self._kept:
            return _replay(self._kept[name], body_hash)
        kept = self._kept[name] = _Kept(body_hash, time.monotonic())
        try:
            response = await respond()
        except (Exception, asyncio.CancelledError):
            self._kept.pop(name, None)
            raise
        if type(response) is not Response or response.status_code != 200 or len(response.body) > MAX_RESPONSE:
            self._kept.pop(name, None)
        elif name in self._kept:
            kept.response = response
            self.num_bytes += kept.num_bytes
        return response

    def _forget_old(self) -> None:
        too_old = time.monotonic() - KEPT_S
        while self._kept and (
            len(self._kept) > MAX_KEPT
            or self.num_bytes > MAX_KEPT_BYTES
            or next(iter(self._kept.values())).since < too_old
        ):
            self.num_bytes -= self._kept.popitem(last=False)[1].num_bytes


def _replay(kept: _Kept, body_hash: bytes) -> Response:
    if kept.body_hash != body_hash:
        raise HTTPException(422, "This `Idempotency-Key` was already used with a different request body.")
    if kept.response is None:
        raise HTTPException(409, "The first request with this `Idempotency-Key` is still running.")
    first = kept.response
    return Response(first.body, 200, {"idempotent-replayed": "true"}, first.media_type)


class RequestMiddleware:
    """The server's own middleware; `scope["context"]` holds the request's RequestContext."""

    def __init__(self, app: ASGIApp, service: Service) -> None:
        self._app, self._service, self._metrics = app, service, service.metrics
        self._admissions = {
            **dict.fromkeys(MODEL_PATHS, service.admission),
            **dict.fromkeys(TEXT_PATHS, service.text_admission),
        }
        self._num_refused = 0

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await self._app(scope, receive, send)
            return
        headers = dict(scope["headers"])
        context = scope["context"] = RequestContext.from_headers(headers)
        status, is_refused = 0, False

        async def send_with_headers(message: Message) -> None:
            nonlocal status
            if message["type"] == "http.response.start":
                status = message["status"]
                request_id = (b"x-request-id", context.request_id.encode())
                message["headers"] = [*message["headers"], request_id, *_SECURITY_HEADERS]
            await send(message)

        async def send_error(error: HTTPException) -> None:
            if status == 0:
                await error_response(error, scope)(scope, receive, send_with_headers)

        self._metrics.in_flight.inc()
        try:
            self._check(scope, headers, context)
            with await self._reservation(scope) as context.on_body:
                await self._app(scope, receive, send_with_headers)
        except HTTPException as error:  # from the checks here; the routes' errors are already responses
            is_refused = error.status_code == 503
            await send_error(error)
        except ClientDisconnect:
            status = CLIENT_CLOSED
            self._metrics.cancelled.inc()
        except Exception:
            _LOG.exception("request failed", extra={"fields": {"request_id": context.request_id}})
            await send_error(HTTPException(500, INTERNAL_ERROR))
        finally:
            self._metrics.in_flight.dec()
            self._record(scope, context, status or CLIENT_CLOSED, is_refused=is_refused)

    def _check(self, scope: Scope, headers: Mapping[bytes, bytes], context: RequestContext) -> None:
        """Check the host name and the API key, whether the path exists or not."""
        if scope["path"] in OPEN_PATHS:
            return
        self._service.keys.check_host(headers)
        context.caller = self._service.keys.caller(headers)
        if self._service.is_draining:
            raise retry_later(503, "The server is shutting down.", 1)
        if not scope["path"].isprintable():  # the router takes "/solve\n" for "/solve"
            raise HTTPException(404)

    async def _reservation(self, scope: Scope) -> AbstractContextManager[Callable[[], None]]:
        """Give a request that takes work its place, or a 503, before its body is read.

        Clients that ask again at once wait for room. Refusing them again and again would take time from all others.
        """
        admission = self._admissions.get(scope["path"])
        if admission is None:
            return nullcontext(lambda: None)
        if scope.get("is_back"):
            await admission.room()
        return admission.reservation()

    def _record(self, scope: Scope, context: RequestContext, status: int, *, is_refused: bool) -> None:
        path = scope["path"]
        route = getattr(scope.get("route"), "path", path if path in self._admissions else "other")
        seconds = time.monotonic() - context.started
        self._metrics.requests.labels(route, str(status)).inc()
        self._metrics.request_s.labels(route).observe(seconds)
        if path in OPEN_PATHS and status < 400:
            return  # health checks come every few seconds
        if is_refused:
            self._count_refused()
            return
        fields = {
            "request_id": context.request_id,
            "trace_id": context.trace_id,
            "key": context.caller.name or None,
            "method": scope["method"],
            "route": route,
            "status": status,
            "seconds": round(seconds, 6),
            **context.log_fields,
        }
        _LOG.info("request", extra={"fields": fields})

    def _count_refused(self) -> None:
        """Log one line a second for all refused requests; a line each would cost more than refusing them."""
        if self._num_refused == 0:
            asyncio.get_running_loop().call_later(REFUSED_LOG_S, self._log_refused)
        self._num_refused += 1

    def _log_refused(self) -> None:
        _LOG.info("requests refused", extra={"fields": {"status": 503, "num_requests": self._num_refused}})
        self._num_refused = 0


class JsonLines(logging.Formatter):
    """Formats a record as a line of ASCII JSON. `extra={"fields": {...}}` adds fields."""

    def format(self, record: logging.LogRecord) -> str:
        fields = {
            "time": datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds"),
            "level": record.levelname.lower(),
            "logger": record.name,
            "event": record.getMessage()[:2000],
            **getattr(record, "fields", {}),
        }
        if record.exc_info:
            fields["traceback"] = self.formatException(record.exc_info)[-8000:]
        return json.dumps(fields, default=str)
