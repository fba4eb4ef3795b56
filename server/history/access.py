"""Who may read the history of a server without API keys: the account that started it, and whoever has its token."""

import asyncio
import hmac
import ipaddress
import os
import secrets
import socket
import sys
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from starlette.exceptions import HTTPException
from starlette.requests import Request

TABLES = (Path("/proc/net/tcp"), Path("/proc/net/tcp6"))  # Linux lists each socket there, with its account
NUM_READS = 3  # a table may skip a row while other sockets open and close
REFUSAL = (
    "Only the account that started this server may use its history. From elsewhere, open the link with a token that "
    "the server printed, or send that token as `Authorization: Bearer TOKEN`."
)
_OF_PROXIES = ("forwarded", "x-forwarded-for", "x-real-ip", "via")  # a proxy's account says nothing about its client

Address = tuple[str, int]


@dataclass(frozen=True)
class HistoryAccess:
    """The token is new at each start."""

    token: str = field(default_factory=lambda: secrets.token_urlsafe(24))

    async def check(self, request: Request) -> None:
        """Raise a 403 unless the request has the token, or comes straight from the server's own account."""
        scheme, _, given = request.headers.get("authorization", "").partition(" ")
        if scheme.lower() == "bearer" and hmac.compare_digest(given.strip().encode(), self.token.encode()):
            return
        client, server = request.scope.get("client"), request.scope.get("server")
        is_proxied = any(name in request.headers for name in _OF_PROXIES)
        if is_proxied or not (client and server and await asyncio.to_thread(is_own_socket, client, server)):
            raise HTTPException(403, REFUSAL)


def shows_token(listening: socket.socket, *, has_remote_users: bool) -> bool:
    """Whether to print the token. Where the account is enough, it stays out of log files, which others may read."""
    host, port = listening.getsockname()[:2]
    nobody = ("::" if ":" in host else "0.0.0.0", 0)
    return has_remote_users or not is_own_socket((host, port), nobody) or sys.stderr.isatty() or _logs_to_journal()


def _logs_to_journal() -> bool:
    """A service of systemd may run under an account that nobody can log in to."""
    with suppress(OSError):
        stream = os.fstat(sys.stderr.fileno())
        return os.environ.get("JOURNAL_STREAM") == f"{stream.st_dev}:{stream.st_ino}"
    return False


def is_own_socket(local: Address, remote: Address) -> bool:
    """Whether this process's account has the TCP socket with these two ends. False where the system does not say."""
    try:
        ends = [(_unmapped(ipaddress.ip_address(host)), port) for host, port in (local, remote)]
    except ValueError:
        return False
    for _ in range(NUM_READS):
        for row in _rows(with_port=local[1]):
            account, inode = int(row[7]), int(row[9])
            if inode and [_end(row[1]), _end(row[2])] == ends:  # a closed socket has no inode, and counts as root's
                return account == os.geteuid()
    return False


def _rows(*, with_port: int) -> Iterator[list[str]]:
    for table in TABLES:
        with suppress(OSError):
            yield from (line.split() for line in table.read_text().splitlines() if f":{with_port:04X} " in line)


def _end(text: str) -> tuple[str, int]:
    """An address in a table: hexadecimal words of four bytes in the machine's order, and a port."""
    words, _, port = text.partition(":")
    packed = b"".join(int(words[i : i + 8], 16).to_bytes(4, sys.byteorder) for i in range(0, len(words), 8))
    return _unmapped(ipaddress.ip_address(packed)), int(port, 16)


def _unmapped(address: ipaddress.IPv4Address | ipaddress.IPv6Address) -> str:
    """One end of a connection may see an IPv4 address that the other sees as IPv6."""
    return str((address.ipv4_mapped or address) if isinstance(address, ipaddress.IPv6Address) else address)
