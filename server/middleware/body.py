"""Reading a request's JSON body, within limits on its size and time."""

import asyncio
from collections.abc import Callable, Coroutine, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

from fastapi.routing import APIRoute
from pydantic_core import from_json
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from quorum.server.clients.request_context import context_of
from quorum.server.errors import retry_later
from quorum.server.middleware.idempotency import Idempotency
from quorum.server.service import Service, service_of

SOLUTION_PATHS = frozenset(("/v1/rerank", "/v1/score", "/get_reward", "/verify"))
USUAL_BODY_BYTES = 4 * 2**20
MAX_LARGE_BODIES = 8  # at a time; each takes a few times its size in memory
MAX_VALUES = 50_000  # 1,024 candidates with every field have 45,000; each takes up to 200 bytes, however short it is
_CLOSE = {"connection": "close"}


class JsonRequest(Request):
    """A request whose JSON is read by pydantic's parser: it accepts only UTF-8 and limits the nesting."""

    async def json(self) -> Any:
        body = await self.body()
        async with service_of(self).turn:
            await asyncio.sleep(0)
            try:
                if has_too_many_values(body):
                    from_json(body[:1024], allow_partial=True)  # what is no JSON from its start gets that error
                    raise HTTPException(413, f"The request body must have at most {MAX_VALUES} JSON values.")
                return from_json(body)
            except ValueError as error:
                if "recursion limit" in str(error):
                    raise HTTPException(400, "The request body is nested more than 200 levels deep.") from error
                raise HTTPException(400, "The request body is not valid JSON in UTF-8.") from error


def has_too_many_values(body: bytes) -> bool:
    """Count the commas and opening brackets outside strings, without parsing."""
    if sum(map(body.count, b",[{")) <= MAX_VALUES:
        return False
    unescaped = body.replace(b"\\\\", b"").replace(b'\\"', b"")
    if unescaped.count(b'"') > 4 * MAX_VALUES:  # around each value and its name
        return True
    return sum(map(b"".join(unescaped.split(b'"')[::2]).count, b",[{")) > MAX_VALUES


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
