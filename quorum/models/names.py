"""The parts of a model's name that say how to use it."""

import os
import re

from quorum.errors import InputError

VERDICTS, COMPARE, PROGRAMS = "verdicts:", "compare:", "programs:"
ASKING = (VERDICTS, COMPARE, PROGRAMS)  # start the names of evaluators that ask a generator in writing
AND = " + "  # between the names of several models
OLLAMA_PORT = 11434
_CONNECTIONS = re.compile(r"#connections=([^#]*)")


def members(name: str) -> list[str]:
    """The models that a name such as `A + B` stands for; mostly one."""
    return [name] if os.path.exists(name) else name.split(AND)


def on_ollama(model: str) -> str:
    """`URL#MODEL` for a model of Ollama, at the address where Ollama's own client would look."""
    host = os.environ.get("OLLAMA_HOST", "").strip().rstrip("/").replace("0.0.0.0", "127.0.0.1") or "127.0.0.1"
    if "://" in host:
        return f"{host}#{model}"
    address, _, port = host.rpartition(":")
    if not port.isdecimal():
        address, port = host, str(OLLAMA_PORT)
    return f"http://{address or '127.0.0.1'}:{port}#{model}"


def split_connections(name: str) -> tuple[str, int | None]:
    """`URL#MODEL` and the number of `URL#MODEL#connections=64`; None if the name gives none.

    Raises:
        InputError: it is not a positive number.
    """
    match = _CONNECTIONS.search(name)
    if match is None:
        return name, None
    if not match[1].isdecimal() or int(match[1]) < 1:
        raise InputError(f"`connections` must be at least 1; got {match[1]!r}. Write URL#MODEL#connections=64.")
    return _CONNECTIONS.sub("", name), int(match[1])


NUM_VERDICTS = 8  # for a solution: nine different scores, for about eight times the tokens of the solution
