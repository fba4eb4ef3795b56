"""HTTP requests to one server, with that server's key and no other.

The library is aiohttp, which reads a stream with less than half the processor time of httpx.
"""

import asyncio
import base64
import contextlib
import io
import ipaddress
import json
import os
import ssl
import urllib.request
import weakref
from collections.abc import AsyncIterator, Mapping
from functools import cache
from typing import Any
from urllib.parse import unquote, urljoin, urlsplit

import aiohttp
import truststore

from quorum.errors import InputError, Unavailable
from quorum.models.caller import CALLER
from quorum.models.protocols import ErrorReply
from quorum.models.remote.api_keys import headers_for, keep_secret, origin, without_secrets
from quorum.models.remote.errors import Disconnected, asked_wait_s, body_of, one_line
from quorum.models.remote.event_loop import finish_soon

CONNECT_TIMEOUT_S = 15.0
KEEP_ALIVE_S = 4.0  # uvicorn and llama.cpp close an idle connection after 5 s
FIRST_PAUSE_S, MAX_PAUSE_S = 0.5, 8.0  # between attempts
MAX_ASKED_PAUSE_S = 60.0
MAX_REDIRECTS = 20
REDIRECTS, REDIRECTS_WITH_BODY = (301, 302, 303, 307, 308), (307, 308)
TEMPORARY = (408, 409, 429)  # and all from 500


def pause_s(num_failed: int) -> float:
    """How long to wait after so many failed attempts."""
    return float(min(FIRST_PAUSE_S * 2 ** min(num_failed - 1, 30), MAX_PAUSE_S))


class Connection:
    """Sends requests to one server, from the event loop.

    Args:
        url: the server's URL. A user name and a password in it are sent instead of a key.
        api_key: None uses the usual variable; see `quorum.models.remote.api_keys`.
        timeout_s: time limit for a reply that is not streamed.

    Attributes:
        url: without the user name and the password.
    """

    def __init__(self, url: str, *, api_key: str | None, timeout_s: float) -> None:
        self.url = without_secrets(url)
        self.timeout_s = timeout_s
        self._headers = headers_for(url, api_key) | _basic_auth(url)
        self._session: aiohttp.ClientSession | None = None

    async def json(self, url: str, body: Mapping[str, Any] | None = None, *, max_retries: int = 0) -> Any:
        """The reply to a POST, or without a body, to a GET. A reply that is not JSON is returned as text.

        Args:
            max_retries: how often to try again after a failure that may pass.

        Raises:
            ErrorReply, Unavailable: see `open`.
        """
        for num_failed in range(1, max_retries + 1):
            asked_s = None
            try:
                return await self.json(url, body)
            except ErrorReply as error:
                if error.status < 500 and error.status not in TEMPORARY:
                    raise
                asked_s = asked_wait_s(error.headers, body_of(error.text))
            except Unavailable:
                pass
            await asyncio.sleep(min(asked_s or pause_s(num_failed), MAX_ASKED_PAUSE_S))
        try:
            async with asyncio.timeout(self.timeout_s), self.open(url, body) as response:
                return json_or_text(await response.read())
        except TimeoutError as error:
            raise self.no_reply() from error

    def no_reply(self) -> Unavailable:
        return Unavailable(f"{self.url}: no reply within {self.timeout_s:g} s. Is the server overloaded?")

    @contextlib.asynccontextmanager
    async def open(self, url: str, body: Mapping[str, Any] | None) -> AsyncIterator[aiohttp.ClientResponse]:
        """The response to a request, without a time limit. Leaving the block before its end closes the connection.

        Raises:
            ErrorReply: the server answers with an error.
            Unavailable: it cannot be reached, or it breaks the connection.
        """
        try:
            async with await self._response(url, body) as response:
                if (response.status >= 500 or response.status in TEMPORARY) and (caller := CALLER.get()):
                    caller.refused(response.status)
                if response.status >= 300:
                    text = without_secrets((await response.read()).decode(errors="replace"))
                    raise ErrorReply(response.status, text, {k.lower(): v for k, v in response.headers.items()})
                yield response
        except aiohttp.InvalidURL as error:
            raise InputError(f"{self.url}: this URL or its proxy is not valid ({one_line(str(error))}).") from error
        except aiohttp.ClientError as error:
            is_broken = not isinstance(error, aiohttp.ClientConnectorError | TimeoutError)
            said = f"{self.url}: cannot connect to the server ({one_line(_cause(error))}). Start it, or check the URL."
            raise (Disconnected if is_broken else Unavailable)(said) from None

    async def _response(self, url: str, body: Mapping[str, Any] | None) -> aiohttp.ClientResponse:
        """Follow redirects. aiohttp would pass all headers but `Authorization` on to another server."""
        for _ in range(MAX_REDIRECTS):
            response = await self._opened().request(
                "GET" if body is None else "POST",
                url,
                data=None if body is None else _payload(body),
                headers=self._headers if self._is_own(url) else None,
                proxy=_proxy(url),
                allow_redirects=False,
            )
            if response.status not in REDIRECTS or "location" not in response.headers:
                break
            response.close()
            url = urljoin(url, response.headers["location"])
            body = body if response.status in REDIRECTS_WITH_BODY else None
        else:
            raise InputError(f"{self.url}: the server redirects the request again and again. Check the URL.")
        return response

    def _is_own(self, url: str) -> bool:
        """Whether a URL is on this server, perhaps after a change from HTTP to HTTPS."""
        own, other = origin(self.url), origin(url)
        return own == other or (own, other) == (("http", own[1], 80), ("https", own[1], 443))

    def _opened(self) -> aiohttp.ClientSession:
        if self._session is None:
            self._session = session = aiohttp.ClientSession(
                connector=aiohttp.TCPConnector(limit=0, keepalive_timeout=KEEP_ALIVE_S, ssl=_certificates()),
                timeout=aiohttp.ClientTimeout(sock_connect=CONNECT_TIMEOUT_S),
                cookie_jar=aiohttp.DummyCookieJar(),  # cookies would reach other ports of the host
            )
            loop = asyncio.get_running_loop()
            weakref.finalize(self, lambda: finish_soon(session.close(), loop))
        return self._session


def json_or_text(content: bytes) -> Any:
    try:
        return json.loads(content)
    except ValueError, RecursionError:
        return content.decode(errors="replace")


def _payload(body: Mapping[str, Any]) -> aiohttp.BytesIOPayload:
    """A body that is sent in pieces, so that a long one does not hold up the streams."""
    return aiohttp.BytesIOPayload(io.BytesIO(json.dumps(body).encode()), content_type="application/json")


def _cause(error: aiohttp.ClientError) -> str:
    if isinstance(error, aiohttp.ClientConnectorError):
        is_refused = isinstance(error.os_error, ConnectionRefusedError)
        return "connection refused" if is_refused else str(error.os_error)
    return error.message if isinstance(error, aiohttp.ClientResponseError) else str(error)


def _basic_auth(url: str) -> dict[str, str]:
    parts = urlsplit(url)
    if parts.username is None:
        return {}
    secret = base64.b64encode(unquote(f"{parts.username}:{parts.password or ''}").encode()).decode()
    keep_secret(secret)
    return {"authorization": f"Basic {secret}"}


@cache
def _certificates() -> ssl.SSLContext:
    """Those of the operating system, unless the environment names others."""
    if os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR"):
        return ssl.create_default_context()
    return truststore.SSLContext(ssl.PROTOCOL_TLS_CLIENT)


def _proxy(url: str) -> str | None:
    """The proxy that the environment names for a URL. This machine is always reached directly."""
    scheme, host, port = origin(url)
    if _is_this_machine(host):
        return None
    proxies = urllib.request.getproxies()
    proxy = proxies.get(scheme) or proxies.get("all")
    if not proxy or urllib.request.proxy_bypass(f"{host}:{port}"):
        return None
    if proxy.lower().startswith("socks"):
        raise InputError(
            f"SOCKS proxies are not supported. Name an HTTP proxy in {scheme.upper()}_PROXY, or add {host} to NO_PROXY."
        )
    return proxy if "://" in proxy else f"http://{proxy}"


def _is_this_machine(host: str) -> bool:
    with contextlib.suppress(ValueError):
        address = ipaddress.ip_address(host)
        return address.is_loopback or address.is_unspecified  # http://0.0.0.0:8000 also reaches this machine
    return host == "localhost" or host.endswith(".localhost")
