"""What kind of server is behind an HTTPS address. The server is a mock on the loopback, with its own certificate."""

import json
import os
import shutil
import ssl
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

pytestmark = pytest.mark.slow
PROGRAM = """
import sys
from quorum.models.openai_engine import OpenAIEngine
print(OpenAIEngine(sys.argv[1], "qwen3").max_concurrent)
"""


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("content-length", 0)))
        self.server.asked.append(self.path)
        reply = self.server.replies.get(self.path, {})
        body = (reply if isinstance(reply, str) else json.dumps(reply)).encode()
        self.send_response(200)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    if shutil.which("openssl") is None:
        pytest.skip("openssl is not installed")
    path = tmp_path_factory.mktemp("tls") / "loopback.pem"
    request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=loopback -addext subjectAltName=IP:127.0.0.1"
    subprocess.run([*request.split(), "-keyout", f"{path}.key", "-out", path], check=True, capture_output=True)
    return path


@pytest.mark.parametrize(
    ("owner", "greeting", "num_slots", "asked"),
    [
        ("library", "Ollama is running", "1", ["/v1/models", "/", "/api/show"]),
        ("library", "<html>A gateway</html>", "None", ["/v1/models", "/"]),
        ("system", "Ollama is running", "None", ["/v1/models"]),
    ],
)
def test_ollama_behind_https_is_known_by_its_greeting(owner, greeting, num_slots, asked, certificate):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, f"{certificate}.key")
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.asked, server.replies = [], {"/": greeting, "/v1/models": {"data": [{"id": "qwen3", "owned_by": owner}]}}
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        command = [sys.executable, "-c", PROGRAM, f"https://127.0.0.1:{server.server_port}/v1"]
        environment = {**os.environ, "SSL_CERT_FILE": str(certificate)}  # read once, when a process starts
        done = subprocess.run(command, env=environment, capture_output=True, text=True)
        server.shutdown()
    assert (done.stdout.strip(), server.asked) == (num_slots, asked), done.stderr
