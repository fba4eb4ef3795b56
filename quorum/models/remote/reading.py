"""Read the streams of one server: one sample in a request or several, and give up on those that stall."""

import asyncio
import contextlib
import math
import time
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from quorum.errors import QuorumError, Unavailable
from quorum.models.protocols import ErrorReply
from quorum.models.remote.connection import Connection, json_or_text
from quorum.models.remote.errors import invalid_reply, is_cache_full
from quorum.models.remote.ollama.replies import from_ollama
from quorum.models.remote.stream import DONE, ReplyStream, events_of, is_stream

STALL_S = 60.0
SILENT_THINKING_S = 900.0  # instead, for a model that hides its reasoning
PAUSE_FACTOR = 3.0  # times the longest pause after which a stream of this server went on
GATHER_S = 0.005  # how long a request with several choices waits for one more
NO_FINISH = """the server's reply ends before the text does. Check its log, or use --extra-body '{"stream": false}'."""


@dataclass(eq=False)
class SharedRequest:
    """Samples with consecutive seeds that are the choices of one request.

    Attributes:
        body: the request for the first.
        finished: for each, whether it has arrived; False if it must be asked for alone.
        overflow: the server's error, if its cache was full. Asking for each alone would fill it again.
    """

    url: str
    body: Mapping[str, Any]
    streams: list[ReplyStream] = field(default_factory=list)
    finished: list[asyncio.Future[bool]] = field(default_factory=list)
    task: asyncio.Task[None] | None = None
    overflow: ErrorReply | None = None

    def is_continued_by(self, url: str, body: Mapping[str, Any]) -> bool:
        return (url, body) == (self.url, {**self.body, "seed": self.body["seed"] + len(self.streams)})

    def finish(self, index: int, *, has_arrived: bool = True) -> None:
        if not self.finished[index].done():
            self.finished[index].set_result(has_arrived)


class StreamReader:
    """Reads the streams of one server.

    Attributes:
        max_choices: the most samples in one request. llama.cpp reads the prompt once for all choices, gives choice i
            the seed plus i, and sends each choice's usage right after its end. Source: `server_task::add_child` in
            `tools/server/server-task.h` of ggml-org/llama.cpp.
        has_queue: the server gets more requests than it has slots, and starts them in any order.
        thinks_in_silence: the model may reason without sending anything.
        heard_s: when the last event arrived.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self.max_choices = 1
        self.has_queue = self.thinks_in_silence = False
        self.heard_s = -math.inf
        self._max_pause_s = 0.0
        self._newest_finished_s = -math.inf  # when the newest request that has finished was sent
        self._gathering: SharedRequest | None = None

    async def read(self, url: str, body: Mapping[str, Any], stream: ReplyStream) -> Any:
        """Send a request and fill its stream. If the server does not stream, return its reply; else `stream`.

        Raises:
            ErrorReply: the server answers with an error.
            Unavailable: it does not answer, or the stream stalls, breaks off or is invalid.
        """
        stream.begin()
        try:
            async with self.watched(stream):
                if not (self._may_share(body, stream) and await self._read_shared(url, body, stream)):
                    whole = await self._read(url, body, [stream], on_finish=lambda _: None)
                    if whole is not DONE:
                        return whole
        except Unavailable:
            if stream.finish_reason is None:  # else only the usage is missing
                raise
        if stream.finish_reason is None:
            raise Unavailable(f"{self._connection.url}: {NO_FINISH}")
        self._max_pause_s = max(self._max_pause_s, stream.max_pause_s)
        self._newest_finished_s = max(self._newest_finished_s, stream.begun_s)
        return stream

    def silence_limit_s(self, stream: ReplyStream) -> float:
        """How long a stream may be silent. The limit doubles with each attempt.

        Before its first text, a request may be waiting in the server's queue, unless a later one has finished.
        """
        may_wait = self.has_queue or self._newest_finished_s < stream.begun_s
        if not stream.num_characters and (self.thinks_in_silence or may_wait):
            return self._connection.timeout_s
        limit_s = max(SILENT_THINKING_S if self.thinks_in_silence else STALL_S, PAUSE_FACTOR * self._max_pause_s)
        return min(limit_s * math.pow(2, min(stream.num_attempts - 1, 30)), self._connection.timeout_s)

    @contextlib.asynccontextmanager
    async def watched(self, stream: ReplyStream) -> AsyncIterator[None]:
        """Raise Unavailable if a stream is silent for too long. A timer for each piece would cost too much."""
        loop = asyncio.get_running_loop()
        period_s = min(STALL_S, self._connection.timeout_s) / 10

        timer: asyncio.TimerHandle

        def look() -> None:
            nonlocal timer
            is_queued = self.has_queue and not stream.num_characters  # for as long as the server writes other texts
            heard_s = max(stream.heard_s, self.heard_s) if is_queued else stream.heard_s
            if time.monotonic() - heard_s > self.silence_limit_s(stream):
                timeout.reschedule(loop.time())
            else:
                timer = loop.call_later(period_s, look)

        timer = loop.call_later(period_s, look)
        stream.is_open = True
        try:
            async with asyncio.timeout(None) as timeout:
                yield
        except TimeoutError as error:
            silent_s = self.silence_limit_s(stream)
            if not stream.num_characters and silent_s == self._connection.timeout_s:
                raise self._connection.no_reply() from error
            said = f"the server has sent nothing of a sample for {silent_s:.0f} s. Check its log."
            raise Unavailable(f"{self._connection.url}: {said}") from error
        finally:
            stream.is_open = False
            timer.cancel()

    def add(self, event: Mapping[str, Any], streams: Sequence[ReplyStream], index: int, now_s: float) -> int:
        """Add an event to the stream of its choice, and return the choice's index.

        Args:
            index: of the previous event's choice, to which an event without choices belongs.
        """
        self.heard_s = now_s
        if "provider" in event:
            streams[index].provider = str(event["provider"])
        try:
            if "choices" not in event:
                event = from_ollama(event, is_piece=True)
            for choice in event.get("choices") or ():
                if (number := choice.get("index") or 0) < len(streams):
                    index = number
                    streams[index].add(choice, now_s)
                else:  # the request's own `n` asks for more
                    streams[index].heard_s = now_s
        except (AttributeError, LookupError, TypeError) as error:
            raise invalid_reply(self._connection.url, "a completion", event) from error
        if usage := event.get("usage"):
            streams[index].usage = usage
        return index

    async def _read(
        self, url: str, body: Mapping[str, Any], streams: Sequence[ReplyStream], *, on_finish: Callable[[int], None]
    ) -> Any:
        """Hand each event to the stream of its choice. Returns DONE, or the reply if it is not streamed."""
        name, index, is_shared = self._connection.url, 0, len(streams) > 1
        async with self._connection.open(url, body) as response:
            if not is_stream(response):
                return json_or_text(await response.read())
            async with contextlib.aclosing(events_of(name, response)) as arriving:
                async for events in arriving:
                    now_s = time.monotonic()
                    for event in events:
                        if event is DONE:
                            return DONE
                        index = self.add(event, streams, index, now_s)
                        if is_shared and streams[index].usage and streams[index].finish_reason:
                            on_finish(index)
        return DONE

    def _may_share(self, body: Mapping[str, Any], stream: ReplyStream) -> bool:
        """A second attempt goes alone, because a text that llama.cpp cannot parse fails all choices."""
        is_plain = body.get("stream") and isinstance(body.get("seed"), int) and "n" not in body
        return self.max_choices > 1 and stream.num_attempts == 1 and bool(is_plain)

    async def _read_shared(self, url: str, body: Mapping[str, Any], stream: ReplyStream) -> bool:
        """Join the samples that start at this moment. False if the sample must be asked for alone."""
        shared = self._gathering
        if shared is None or len(shared.streams) >= self.max_choices or not shared.is_continued_by(url, body):
            shared = self._gathering = SharedRequest(url, body)
            shared.task = asyncio.create_task(self._send_shared(shared))
        stream.is_prompt_shared = bool(shared.streams)
        shared.streams.append(stream)
        finished: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
        shared.finished.append(finished)
        try:
            has_arrived = await finished
        finally:
            if finished.cancelled():
                shared.streams[shared.finished.index(finished)] = ReplyStream()  # gets the rest of this choice
            if shared.task is not None and all(one.done() for one in shared.finished):
                shared.task.cancel()
                self._stop_gathering(shared)
        if not has_arrived and shared.overflow is not None:
            raise ErrorReply(shared.overflow.status, shared.overflow.text)
        if not has_arrived and len(shared.streams) > 1:
            stream.begin()
        return has_arrived

    async def _send_shared(self, shared: SharedRequest) -> None:
        num_choices = 0
        while num_choices < len(shared.streams):
            num_choices = len(shared.streams)
            await asyncio.sleep(GATHER_S)
        self._stop_gathering(shared)
        try:
            if num_choices > 1:
                await self._read(shared.url, {**shared.body, "n": num_choices}, shared.streams, on_finish=shared.finish)
        except ErrorReply as error:
            if "one completion choice" in error.text:  # older releases
                self.max_choices = 1
            if is_cache_full(error):
                shared.overflow = error
        except QuorumError:
            pass  # each sample tries again alone, and reports its own error
        finally:
            for index, stream in enumerate(shared.streams):
                shared.finish(index, has_arrived=stream.finish_reason is not None)

    def _stop_gathering(self, shared: SharedRequest) -> None:
        if self._gathering is shared:
            self._gathering = None
