"""A model server on the loopback whose chat replies come from a function, and `quorum serve` in front of it."""

import contextlib
import json
import re
import select
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

MODEL = "chatty"
PROMPT_TOKENS, COMPLETION_TOKENS = 10, 5


@dataclass
class ChatServer:
    """What the server replies, and what it was asked.

    Attributes:
        reply: the message for a request's body. It may have a `finish_reason`; a `status`, to reply with an error; or
            `hangs`, to send the text and then nothing until the client leaves.
        asked: bodies of the requests, in order.
        num_hanging: requests that wait for their client to leave.
        takes_text: it also completes plain prompts.
    """

    reply: Callable[[dict[str, Any]], dict[str, Any]]
    asked: list[dict[str, Any]] = field(default_factory=list)
    num_hanging: int = 0
    url: str = ""
    takes_text: bool = False
    lock: threading.Lock = field(default_factory=threading.Lock)

    @contextlib.contextmanager
    def running(self) -> Iterator["ChatServer"]:
        server = _Server(("127.0.0.1", 0), type("Handler", (_Handler,), {"chat": self}))
        thread = threading.Thread(target=server.serve_forever, args=(0.02,))
        thread.start()
        self.url = f"http://127.0.0.1:{server.server_port}/v1"
        try:
            yield self
        finally:
            server.shutdown()
            thread.join()
            server.server_close()


class _Server(ThreadingHTTPServer):
    request_queue_size = 256


class _Handler(BaseHTTPRequestHandler):
    chat: ChatServer

    def do_GET(self) -> None:
        self._send(200, {"data": [{"id": MODEL, "owned_by": "vllm"}]})

    def do_POST(self) -> None:
        with contextlib.suppress(ConnectionError, json.JSONDecodeError):  # the client has left
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            if self.path.endswith("/completions" if self.chat.takes_text else "/chat/completions"):
                self._complete(body)
            else:
                self._send(404, {"error": {"message": "Not Found"}})

    def _complete(self, body: dict[str, Any]) -> None:
        with self.chat.lock:
            self.chat.asked.append(body)
            message = {"role": "assistant", "content": None, **self.chat.reply(body)}
        reason = message.pop("finish_reason", "tool_calls" if "tool_calls" in message else "stop")
        head = {"id": "theirs", "created": 1, "model": MODEL}
        usage = {"prompt_tokens": PROMPT_TOKENS, "completion_tokens": COMPLETION_TOKENS, "total_tokens": 15}
        if "status" in message:
            self._send(message["status"], {"error": {"message": message["content"]}})
        elif body.get("stream"):
            self._stream({**head, "object": "chat.completion.chunk"}, message, reason, usage)
        elif message.get("hangs"):
            self._hang()
        else:
            choices = [{"index": 0, "message": message, "finish_reason": reason}]
            self._send(200, {**head, "object": "chat.completion", "choices": choices, "usage": usage})

    def _stream(self, head: dict[str, Any], message: dict[str, Any], reason: str, usage: dict[str, int]) -> None:
        self._start(200, "text/event-stream")
        for delta in _deltas(message):
            self._event({**head, "choices": [{"index": 0, "delta": delta, "finish_reason": None}]})
        if message.get("hangs"):
            self._hang()
            return
        self._event({**head, "choices": [{"index": 0, "delta": {}, "finish_reason": reason}]})
        self._event({**head, "choices": [], "usage": usage})
        self.wfile.write(b"data: [DONE]\n\n")

    def _hang(self) -> None:
        with self.chat.lock:
            self.chat.num_hanging += 1
        select.select([self.connection], [], [], 120)
        with self.chat.lock:
            self.chat.num_hanging -= 1

    def _start(self, status: int, content_type: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.end_headers()

    def _send(self, status: int, body: dict[str, Any]) -> None:
        self._start(status, "application/json")
        self.wfile.write(json.dumps(body).encode())

    def _event(self, event: dict[str, Any]) -> None:
        self.wfile.write(f"data: {json.dumps(event)}\n\n".encode())

    def log_message(self, format: str, *args: Any) -> None:
        pass


def _deltas(message: dict[str, Any]) -> Iterator[dict[str, Any]]:
    yield {"role": "assistant"}
    for name in ("reasoning_content", "content"):
        yield from ({name: word} for word in re.findall(r"\s*\S+", message.get(name) or ""))
    yield from ({"reasoning_details": [piece]} for piece in message.get("reasoning_details", ()))
    for index, call in enumerate(message.get("tool_calls", ())):
        name, arguments = call["function"]["name"], call["function"]["arguments"]
        yield {"tool_calls": [{**call, "index": index, "function": {"name": name, "arguments": arguments[:3]}}]}
        yield {"tool_calls": [{"index": index, "function": {"arguments": arguments[3:]}}]}


def serving(*arguments: str):
    """The URL of `quorum serve` with these arguments, while the block runs. It keeps no history."""
    return started(sys.executable, "-m", "quorum", "serve", "--port", "0", "--set", "history.enabled=false", *arguments)


@contextlib.contextmanager
def started(*command: str) -> Iterator[str]:
    """The URL of the server that a command starts, while the block runs."""
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as server:
        assert server.stderr is not None
        reader = threading.Thread(target=server.stderr.read)  # a full pipe would block the server
        try:
            log = ""
            while "engine ready" not in log:
                log += (line := server.stderr.readline())
                assert line, log
            reader.start()
            yield re.findall(r"serving (\S+)", log)[0]
        finally:
            server.kill()
            if reader.is_alive():
                reader.join()
