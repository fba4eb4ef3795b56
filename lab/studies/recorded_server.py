"""A server with OpenAI's chat API that streams recorded samples at a set speed, on the loopback.

It stands in for a large model: every request runs at the same speed however many there are, and a request stops when
its client closes the connection.
"""

import contextlib
import json
import select
import threading
import time
from collections.abc import Callable, Collection, Generator, Iterator
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

MODEL = "recorded"


@dataclass
class RecordedServer:
    """What the server sends, and what it has sent.

    Attributes:
        recording: the text and its number of tokens, for a user's message and a seed.
        speed: tokens per second of each request.
        tick_s: between two pieces of a text.
        cut_off: seeds whose texts ended at a token limit when they were recorded.
        num_tokens: generated so far, for finished and cancelled requests.
        num_running, most_running, num_cancelled: of requests.
    """

    recording: Callable[[str, int], tuple[str, int]]
    speed: float
    tick_s: float = 0.02
    cut_off: Collection[int] = ()
    url: str = ""
    num_tokens: int = 0
    num_running: int = 0
    most_running: int = 0
    num_cancelled: int = 0
    lock: threading.Lock = field(default_factory=threading.Lock)

    @contextlib.contextmanager
    def running(self) -> Iterator["RecordedServer"]:
        """Serve on a free port while the block runs."""
        server = _Server(("127.0.0.1", 0), type("Handler", (_Handler,), {"recorded": self}))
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
    request_queue_size = 256  # all samples of a vote connect at once


class _Handler(BaseHTTPRequestHandler):
    recorded: RecordedServer
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        self._send_json({"data": [{"id": MODEL, "owned_by": "vllm"}]})  # which takes any number of requests

    def do_POST(self) -> None:
        length = int(self.headers.get("Content-Length", 1))
        content = self.rfile.read(length)
        if len(content) < length:  # cancelled while it was sent
            return
        body = json.loads(content)
        if not self.path.endswith("/chat/completions"):
            self.send_error(404)
            return
        message = body["messages"][-1]["content"]
        text, whole = self.recorded.recording(message, body.get("seed", 0))
        num_tokens = min(whole, body.get("max_tokens") or whole)
        text = text[: len(text) * num_tokens // whole]
        reason = "length" if num_tokens < whole or body.get("seed") in self.recorded.cut_off else "stop"
        usage = {"prompt_tokens": len(message.split()), "completion_tokens": num_tokens}
        with contextlib.suppress(ConnectionError), contextlib.closing(self._generate(text, num_tokens)) as pieces:
            if not body.get("stream"):
                choice = {"message": {"content": "".join(pieces)}, "finish_reason": reason}
                self._send_json({"choices": [choice], "usage": usage})
                return
            self._send_headers("text/event-stream")
            for piece in pieces:
                self._send_event({"choices": [{"delta": {"content": piece}}]})
            self._send_event({"choices": [{"delta": {}, "finish_reason": reason}]})
            self._send_event({"choices": [], "usage": usage})
            self.wfile.write(b"data: [DONE]\n\n")

    def _generate(self, text: str, num_tokens: int) -> Generator[str]:
        """Yield the text in pieces as the time passes, until it ends or the client leaves."""
        recorded, start_s, duration_s = self.recorded, time.monotonic(), num_tokens / self.recorded.speed
        with recorded.lock:
            recorded.num_running += 1
            recorded.most_running = max(recorded.most_running, recorded.num_running)
        share = 0.0
        try:
            while share < 1:
                wait_s = min(recorded.tick_s, max(0.0, start_s + duration_s - time.monotonic()))
                has_left = bool(select.select([self.connection], [], [], wait_s)[0])
                before, share = share, min(1.0, (time.monotonic() - start_s) / duration_s)
                if has_left:
                    raise ConnectionResetError
                yield text[int(before * len(text)) : int(share * len(text))]
        finally:
            with recorded.lock:
                recorded.num_running -= 1
                recorded.num_cancelled += share < 1
                recorded.num_tokens += round(share * num_tokens)

    def _send_headers(self, content_type: str) -> None:
        self.send_response(200)
        self.send_header("Content-Type", content_type)
        self.end_headers()

    def _send_json(self, body: dict[str, Any]) -> None:
        self._send_headers("application/json")
        self.wfile.write(json.dumps(body).encode())

    def _send_event(self, event: dict[str, Any]) -> None:
        self.wfile.write(f"data: {json.dumps(event, ensure_ascii=False)}\n\n".encode())

    def log_message(self, format: str, *args: Any) -> None:
        pass
