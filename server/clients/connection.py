"""Single connections: slow headers, clients that stop reading or disconnect, and server-sent events."""

import asyncio
import json
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import aclosing
from typing import Any, NamedTuple, cast

from starlette.requests import ClientDisconnect
from starlette.responses import Response
from starlette.types import Receive, Scope, Send
from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol

MAX_HEADER_BYTES = 32 * 1024  # request line and headers, of every request
LINGER_S = 30.0  # for the rest of a body to arrive after its response; nginx waits as long
HEADER_TIMEOUT_S = 10.0
WRITE_TIMEOUT_S = 30.0  # for the client to read anything once the buffer is full
MAX_PIPELINED = 16
BACK_S = 1.0  # a client that sends its next request within this time after a response is back: see `Admission.room`
_TOO_LARGE = b"HTTP/1.1 431 Request Header Fields Too Large\r\nconnection: close\r\ncontent-length: 0\r\n\r\n"


class HeadersTooLarge(Exception):
    """Stops the parser."""


class JoinedWrites:
    """A transport that sends the head of a response together with its body, which saves a system call on both sides."""

    def __init__(self, transport: asyncio.Transport, loop: asyncio.AbstractEventLoop) -> None:
        self._transport, self._loop = transport, loop
        self._held = b""

    def __getattr__(self, name: str) -> Any:
        return getattr(self._transport, name)

    def write(self, data: bytes) -> None:
        if self._held:
            self._transport.writelines((self._held, data))
            self._held = b""
        else:
            self._held = data
            self._loop.call_soon(self._flush)

    def write_eof(self) -> None:
        self._flush()
        self._transport.write_eof()

    def close(self) -> None:
        self._flush()
        self._transport.close()

    def _flush(self) -> None:
        if self._held and not self._transport.is_closing():
            self._transport.write(self._held)
        self._held = b""


class ResponseTransport(NamedTuple):
    """What a response can do with its connection."""

    write: Callable[[bytes], None]
    is_closing: Callable[[], bool]
    close: Callable[[], None]


class BoundedProtocol(HttpToolsProtocol):
    """Uvicorn's HTTP protocol, which closes connections that exceed the limits.

    A request may be refused before its body has arrived. The rest is then read and ignored: most clients send all of it
    before they read, and would see a reset connection instead of the response.
    """

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._arrived_bytes = 0  # of headers that are not complete
        self._header_bytes = 0  # of those that are complete
        self._in_body = self._closes_after_body = False
        self._linger_timer: asyncio.TimerHandle | None = None
        self._responded = -BACK_S  # when the last response was complete
        self._in_headers = True
        self._header_timer: asyncio.TimerHandle | None = None
        self._write_timer: asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        super().connection_made(cast(asyncio.Transport, JoinedWrites(transport, self.loop)))
        self._header_timer = self.loop.call_later(HEADER_TIMEOUT_S, self._abort)

    def connection_lost(self, exc: Exception | None) -> None:
        for timer in (self._header_timer, self._write_timer, self._linger_timer):
            if timer is not None:
                timer.cancel()
        super().connection_lost(exc)

    def data_received(self, data: bytes | memoryview) -> None:
        if self._in_headers:
            end = bytes(data).find(b"\r\n\r\n")
            self._arrived_bytes += len(data) if end < 0 else end
            if self._arrived_bytes > MAX_HEADER_BYTES:
                self._refuse_headers()
                return
        super().data_received(data)
        if len(self.pipeline) > MAX_PIPELINED:
            self._abort()

    def on_message_begin(self) -> None:
        super().on_message_begin()
        cast(dict[str, Any], self.scope)["is_back"] = self.loop.time() < self._responded + BACK_S
        self._in_headers, self._header_bytes = True, 0
        if self._header_timer is None:
            self._header_timer = self.loop.call_later(HEADER_TIMEOUT_S, self._abort)

    def on_headers_complete(self) -> None:
        self._in_headers, self._arrived_bytes = False, 0
        if self._header_timer is not None:
            self._header_timer.cancel()
            self._header_timer = None
        self._header_bytes = len(self.url) + sum(len(name) + len(value) + 4 for name, value in self.headers)
        if self._header_bytes > MAX_HEADER_BYTES:  # they arrived together with the end of the previous request
            raise HeadersTooLarge
        super().on_headers_complete()
        self._in_body = True
        own = ResponseTransport(self.transport.write, self.transport.is_closing, self._close_after_body)
        self.cycle.transport = cast(asyncio.Transport, own)

    def on_message_complete(self) -> None:
        self._in_body = False
        if self._linger_timer is not None:
            self._linger_timer.cancel()
            self._linger_timer = None
        if self._closes_after_body:
            self.transport.close()
        super().on_message_complete()

    def _close_after_body(self) -> None:
        if self._is_refused_early and not self.transport.is_closing():
            self._closes_after_body = True
            self.transport.write_eof()
        else:
            self.transport.close()

    @property
    def _is_refused_early(self) -> bool:
        return self._in_body and self.cycle.response_complete

    def on_response_complete(self) -> None:
        self._responded = self.loop.time()
        if self._is_refused_early:
            self._linger_timer = self.loop.call_later(LINGER_S, self._abort)
        super().on_response_complete()

    def send_400_response(self, msg: str) -> None:
        """Called when the parser fails, also because of an exception above."""
        if self._header_bytes > MAX_HEADER_BYTES:
            self._refuse_headers()
        else:
            super().send_400_response(msg)

    def _refuse_headers(self) -> None:
        self.transport.write(_TOO_LARGE)
        self.transport.close()

    def pause_writing(self) -> None:
        super().pause_writing()
        self._write_timer = self.loop.call_later(WRITE_TIMEOUT_S, self._abort)

    def resume_writing(self) -> None:
        super().resume_writing()
        if self._write_timer is not None:
            self._write_timer.cancel()
            self._write_timer = None

    def _abort(self) -> None:
        if self.transport is not None:
            self.transport.abort()


KEEP_ALIVE = b": keep-alive\n\n"


def event_bytes(number: int, event: str, fields: Mapping[str, Any]) -> bytes:
    """A server-sent event. ASCII JSON contains no line breaks."""
    return f"id: {number}\nevent: {event}\ndata: {json.dumps(fields)}\n\n".encode()


async def unless_disconnected[T](receive: Receive, work: Awaitable[T]) -> T:
    """Wait for some work, but cancel it if the client disconnects. The request's body must have been read.

    Raises:
        ClientDisconnect: the client closed the connection.
    """

    async def disconnected() -> None:
        while (await receive())["type"] != "http.disconnect":
            pass

    task, watcher = asyncio.ensure_future(work), asyncio.ensure_future(disconnected())
    try:
        await asyncio.wait({task, watcher}, return_when=asyncio.FIRST_COMPLETED)
        if not task.done():
            raise ClientDisconnect
        return task.result()
    finally:
        task.cancel()
        watcher.cancel()
        await asyncio.gather(task, watcher, return_exceptions=True)


class EventStream(Response):
    """Sends what a generator yields and always closes the generator, which stops the underlying work.

    Starlette's StreamingResponse neither closes the generator nor reports that the client disconnected.
    """

    media_type = "text/event-stream"

    def __init__(self, parts: AsyncGenerator[bytes]) -> None:
        super().__init__(headers={"cache-control": "no-store", "x-accel-buffering": "no"})
        del self.headers["content-length"]
        self._parts = parts

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async with aclosing(self._parts):
            await unless_disconnected(receive, self._send(send))

    async def _send(self, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": self.raw_headers})
        async for part in self._parts:
            await send({"type": "http.response.body", "body": part, "more_body": True})
        await send({"type": "http.response.body", "body": b"", "more_body": False})
