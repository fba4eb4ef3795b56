"""A model server on loopback that streams as vLLM does: one event per token, with log-probabilities.

Words in the question shape a sample: `tokens=N`, `rate=R` (tokens per second; 0 is at once) and `answer=A` (by default
the seed). With `n`, it answers as llama.cpp does. It runs on asyncio, so hundreds of streams need no threads.
"""

import asyncio
import contextlib
import json
import re
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

WORDS = "So we compute 12 * 7 = 84 , and then check the sum again . Wait , let me verify that step .".split()
FAULT_AFTER = 3  # tokens
TURNS_TO_HANDLER = 10  # of the event loop
Body = dict[str, Any]


def _chunk(data: bytes) -> bytes:
    return b"%x\r\ndata: %s\n\n\r\n" % (len(data) + 8, data)


def _event(index: int, part: str, text: str, finish_reason: str | None = None, *, logprobs: bool) -> bytes:
    token = {"token": text, "logprob": -0.25, "bytes": list(text.encode())}
    tokens = {"content": [{**token, "top_logprobs": [token]}]} if logprobs else None
    choice = {"index": index, "delta": {part: text}, "logprobs": tokens, "finish_reason": finish_reason}
    head = {"id": "chatcmpl-0123456789abcdef", "object": "chat.completion.chunk", "created": 1, "model": "mock"}
    return _chunk(json.dumps({**head, "choices": [choice]}).encode())


@dataclass
class StreamingServer:
    """What the server does, and what it was asked.

    Attributes:
        owner: `owned_by` of its model.
        num_slots: `total_slots` of `/props`.
        fault: of a request: a status; "stall", "garbage", "no finish" or "abort" after a few tokens; "silent"; or None.
        is_down: it closes every connection.
        bodies: of the chat requests.
        num_open: chat requests now.
    """

    owner: str = "vllm"
    num_slots: int = 4
    fault: Callable[[Body], int | str | None] = lambda _: None
    is_down: bool = False
    bodies: list[Body] = field(default_factory=list)
    num_open: int = 0
    port: int = 0

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}/v1"

    @contextlib.contextmanager
    def running(self) -> Iterator["StreamingServer"]:
        """Serve on a free port while the block runs."""
        ready, stop = threading.Event(), threading.Event()

        async def serve() -> None:
            server = await asyncio.start_server(self._handle, "127.0.0.1", 0, backlog=1024)
            self.port = server.sockets[0].getsockname()[1]
            ready.set()
            await asyncio.to_thread(stop.wait)
            # A connection that is accepted, but not yet with its handler, would never be closed.
            asyncio.get_running_loop().remove_reader(server.sockets[0])
            for _ in range(TURNS_TO_HANDLER):
                await asyncio.sleep(0)
            server.close()

        thread = threading.Thread(target=lambda: asyncio.run(serve()))
        thread.start()
        ready.wait()
        try:
            yield self
        finally:
            stop.set()
            thread.join()

    async def _handle(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError, EOFError, asyncio.CancelledError), contextlib.closing(writer):
            head = (await reader.readuntil(b"\r\n\r\n")).lower()
            size = re.search(rb"content-length: (\d+)", head)
            body = json.loads(await reader.readexactly(int(size[1]))) if size else {}
            if self.is_down:
                return
            if b"/chat/completions" not in head:
                _reply(writer, {"data": [{"id": "mock", "owned_by": self.owner}], "total_slots": self.num_slots})
                return
            self.bodies.append(body)
            self.num_open += 1
            tasks = [asyncio.create_task(self._answer(body, writer)), asyncio.create_task(reader.read())]
            try:
                await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)  # reading ends when the client leaves
            finally:
                self.num_open -= 1
                for task in tasks:
                    task.cancel()
                await asyncio.gather(*tasks, return_exceptions=True)

    async def _answer(self, body: Body, writer: asyncio.StreamWriter) -> None:
        fault = self.fault(body)
        if isinstance(fault, int):
            _reply(writer, {"error": {"message": "not now"}}, fault)
        elif not body.get("stream"):
            message = {"reasoning": "So", "content": "2"}
            _reply(writer, {"choices": [{"message": message, "finish_reason": "stop"}]})
        else:
            writer.write(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-type: text/event-stream\r\n")
            writer.write(b"transfer-encoding: chunked\r\n\r\n")
            await asyncio.gather(*(self._choice(body, index, fault, writer) for index in range(body.get("n", 1))))
            writer.write(_chunk(b"[DONE]") + b"0\r\n\r\n")

    async def _choice(self, body: Body, index: int, fault: str | None, writer: asyncio.StreamWriter) -> None:
        """With `longer=N`, each choice has N more tokens than the one before."""
        asked = {name: int(value) for name, value in re.findall(r"(\w+)=(\d+)", str(body["messages"][-1]["content"]))}
        length, rate = asked.get("tokens", 6) + index * asked.get("longer", 0), asked.get("rate", 0)
        logprobs = bool(body.get("logprobs"))
        events = [_event(index, "reasoning", f" {word}", logprobs=logprobs) for word in WORDS]
        for number in range(length - 1):
            if (fault, number) in (("stall", FAULT_AFTER), ("silent", 0)):
                await asyncio.Event().wait()
            if self.is_down:
                raise ConnectionError
            writer.write(
                _chunk(b"{oops") if (fault, number) == ("garbage", FAULT_AFTER) else events[number % len(events)]
            )
            await (asyncio.sleep(1 / rate) if rate else writer.drain())
        text = f"The answer is \\boxed{{{asked.get('answer', body.get('seed', 0) + index)}}}."
        finish_reason = {"no finish": None, "abort": "abort"}.get(fault or "", "stop")
        usage = {"prompt_tokens": 30, "completion_tokens": length}
        writer.write(_event(index, "content", text, finish_reason, logprobs=logprobs))
        writer.write(_chunk(json.dumps({"choices": [], "usage": usage}).encode()))


def _reply(writer: asyncio.StreamWriter, value: Any, status: int = 200) -> None:
    data = json.dumps(value).encode()
    head = b"HTTP/1.1 %d -\r\nconnection: close\r\nretry-after: 1\r\ncontent-type: application/json\r\n" % status
    writer.write(head + b"content-length: %d\r\n\r\n" % len(data) + data)
