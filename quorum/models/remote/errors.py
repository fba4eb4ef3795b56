"""The errors of model servers: messages that say how to fix them, and how long to wait at a rate limit."""

import contextlib
import json
import math
import re
import time
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from typing import Any

from quorum.errors import InputError, QuorumError, Unavailable
from quorum.models.protocols import ErrorReply
from quorum.models.remote.api_keys import key_advice, without_secrets

SERVER_FAILED = "The model server failed on this sample"  # starts the error of a sample that was not rejected
_EPOCH_S = 1e9  # larger numbers are points in time: seconds, or milliseconds as OpenRouter's
_UNITS_S = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0}


def asked_wait_s(headers: Mapping[str, str], body: Any = None, *, now_s: float | None = None) -> float | None:
    """The seconds that a reply with status 429 or 503 asks to wait; None if it does not say.

    `Retry-After` counts first. Otherwise it is the latest reset of a limit that is used up: OpenAI and Groq give
    durations such as `6m0s`, Anthropic a date, OpenRouter milliseconds since 1970, also within the body, and Gemini a
    `retryDelay` in the body.

    Args:
        headers: of the reply, with names in lower case.
        body: of the reply, as read from JSON.
        now_s: the time since 1970.
    """
    now_s = time.time() if now_s is None else now_s
    within = _found(body, "headers")
    found = {name.lower(): str(value) for name, value in (within if isinstance(within, dict) else {}).items()}
    found |= {name.lower(): value for name, value in headers.items()}
    if (wait_s := _seconds(found.get("retry-after-ms", "") + "ms", now_s)) is not None:
        return wait_s
    for value in (found.get("retry-after"), _found(body, "retryDelay")):
        if value is not None and (wait_s := _seconds(str(value), now_s)) is not None:
            return wait_s
    waits_s = [
        wait_s
        for name, value in found.items()
        if "ratelimit" in name and "reset" in name
        if found.get(name.replace("reset", "remaining"), "0") in ("0", "0.0", "")
        if (wait_s := _seconds(value, now_s)) is not None
    ]
    return max(waits_s, default=None)


def _seconds(text: str, now_s: float) -> float | None:
    """The time until a moment, or a duration, in any of the formats above."""
    text = text.strip()
    with contextlib.suppress(ValueError):
        number = float(text)
        if not math.isfinite(number):
            return None
        if number > _EPOCH_S:
            number = (number / 1000 if number > 1000 * _EPOCH_S else number) - now_s
        return max(number, 0.0)
    parts = re.findall(r"(\d+(?:\.\d+)?)(ms|[smhd])", text)
    if parts and "".join(number + unit for number, unit in parts) == text:
        return sum(float(number) * _UNITS_S[unit] for number, unit in parts)
    for read in (datetime.fromisoformat, parsedate_to_datetime):
        with contextlib.suppress(ValueError, TypeError):
            moment = read(text)
            return max((moment if moment.tzinfo else moment.replace(tzinfo=UTC)).timestamp() - now_s, 0.0)
    return None


def _found(body: Any, name: str) -> Any:
    """The first value with this name anywhere in a JSON document; None if there is none."""
    if isinstance(body, dict) and name in body:
        return body[name]
    inside = body.values() if isinstance(body, dict) else body if isinstance(body, list) else ()
    return next((value for part in inside if (value := _found(part, name)) is not None), None)


def body_of(text: str) -> Any:
    """A reply's body as read from JSON; None if it is something else."""
    try:
        return json.loads(text)
    except ValueError, RecursionError:
        return None


NO_RAW_PROMPT = "the server is not known to take a raw prompt."
MOST_SHOWN = 300  # characters of a server's message
NO_SUCH_ENDPOINT = (404, 405, 501)
UNSUPPORTED = re.compile(
    r"un(supported|known|recogni[sz]ed|expected|available)|not (be )?(support|permit|allow|accept|recogni|available)"
    r"|n't support|extra[_ ](forbidden|inputs|fields)|deprecated|cannot (both|find|be (used|set|specified|combined))"
    r"|only (the default|be set)|non-default|must be unset|incompatible"
    r"|must be (strictly positive|> 0\.0 and < 1\.0)",  # text-generation-inference, for values that change nothing
    re.IGNORECASE,
)
_ROLES = re.compile(r"system (role|message)|roles? must|only user(,| and) assistant", re.IGNORECASE)
TOO_LONG = re.compile(
    r"context (length|size|window)|(model|prompt) length|max_model_len|max_(completion_)?tokens"
    r"|(output|completion) tokens|too (long|many tokens)|input length|prompt has [\d,]+ tokens",
    re.IGNORECASE,
)
_CONTEXT_SIZE = re.compile(r"context length (?:of|is) (\d+)")
_PROMPT_SIZE = re.compile(r"(\d+) (?:tokens )?(?:from the input|in the (?:messages|prompt)|input tokens)")
_CACHE_FULL = re.compile(r"context size has been exceeded", re.IGNORECASE)  # see `shared_cache.py`
_OVERLOADED = re.compile(r"overload|capacity|busy|loading|too many|queue", re.IGNORECASE)
_FLAGGED = re.compile(r"moderation|flagged", re.IGNORECASE)
_NOT_SAID = ("input", "ctx", "url", "headers")  # parts of an error that repeat the request


class RequestRejected(QuorumError):
    """The server rejects this request. Other requests may succeed.

    Attributes:
        is_too_long: the context has no room for the request.
        room: the tokens that the prompt leaves, if the server says so.
    """

    is_too_long = False
    room: int | None = None


class RequestFailed(Unavailable):
    """This request keeps failing, while the server answers others."""


class RateLimited(Unavailable):
    """The server's rate limit is reached, or it is overloaded.

    Attributes:
        reason: what the server says.
        wait_s: how long it asks to wait; None if it does not say.
    """

    reason = ""
    wait_s: float | None = None


class Disconnected(Unavailable):
    """The server accepted the connection, and closed it before the end of its reply."""


class InvalidReply(Unavailable):
    """A reply with status 200 that is not a completion, such as a gateway's error page."""


def invalid_reply(url: str, expected: str, reply: object) -> InvalidReply:
    found = one_line(reply if isinstance(reply, str) else json.dumps(reply)) or "nothing"
    return InvalidReply(f"{url}: the server's reply is not {expected}: {found}. Check the URL and the server's log.")


@contextlib.contextmanager
def translated_errors(url: str, *, has_system: bool = False) -> Iterator[None]:
    """Convert a server's error replies to errors that say what to do.

    Args:
        has_system: the request has a system message, which the model's chat template may reject.
    """
    try:
        yield
    except ErrorReply as error:
        raise translated(url, error, has_system=has_system) from error


def translated(url: str, error: ErrorReply, *, has_system: bool = False) -> QuorumError:
    status, said = error.status, message(error)
    if has_system and _ROLES.search(said):
        return InputError(
            f"{url}: the model's chat template rejects the system message: {said} Leave out --system, or "
            "put its text into --prompt."
        )
    if status in (400, 413) or (status == 403 and _FLAGGED.search(said)):
        rejected = RequestRejected(f"{url}: the server rejects the request: {said}")
        rejected.is_too_long = bool(TOO_LONG.search(said)) and not is_cache_full(error)
        rejected.room = _room(said)
        is_option = status == 400 and not rejected.is_too_long and UNSUPPORTED.search(said)
        return _option_error(url, said) if is_option else rejected
    if status in (401, 403):
        return InputError(f"{url}: the server rejects the API key: {said} {key_advice(url)}")
    if status == 422:
        return _option_error(url, said)
    if status == 402 or "insufficient_quota" in full_message(error):
        return QuorumError(
            f"{url}: the account has no credit left: {said} Add credit, then run the same command again."
        )
    if status == 429:
        return _busy(url, said, wait_s=asked_wait_s(error.headers, body_of(error.text)))
    if status == 529 or (status == 503 and _OVERLOADED.search(said)):
        return _busy(url, said)
    kind = Unavailable if status in (408, 409) or status >= 500 else QuorumError
    return kind(f"{url}: the server replied with status {status}: {said}")


def is_cache_full(error: BaseException | None) -> bool:
    """Whether a server's reply, or the one that caused an error, says that the cache of all its requests is full."""
    if isinstance(error, ErrorReply):
        return _CACHE_FULL.search(error.text) is not None
    return error is not None and is_cache_full(error.__cause__)


def _busy(url: str, said: str, *, wait_s: float | None = None) -> RateLimited:
    reason = f"the server takes no more requests: {said}"
    limited = RateLimited(f"{url}: {reason} Run the same command again later.")
    limited.reason, limited.wait_s = reason, wait_s
    return limited


def error_within(url: str, reply: Any) -> Unavailable | None:
    """The error in a reply with status 200, which OpenRouter sends if a provider fails; None if there is none."""
    choices = reply.get("choices") if isinstance(reply, dict) else None
    found = choices[0] if isinstance(choices, list) and choices else reply
    error = found.get("error") if isinstance(found, dict) else None
    if not isinstance(error, dict) or (found.get("message") or {}).get("content"):
        return None
    if error.get("code") in (429, 529):
        return _busy(url, one_line(str(error.get("message"))).removesuffix(".") + ".")
    return invalid_reply(url, "a completion", error)


def _room(said: str) -> int | None:
    """The tokens between the end of the prompt and that of the context. SGLang needs one to spare."""
    context, prompt = _CONTEXT_SIZE.search(said), _PROMPT_SIZE.search(said)
    room = int(context[1]) - int(prompt[1]) - 1 if context and prompt else 0
    return room if room > 0 else None


def _option_error(url: str, said: str) -> InputError:
    return InputError(
        f"{url}: the server does not support an option: {said} If it is in --extra-body, remove it there."
    )


def message(error: ErrorReply) -> str:
    """The server's own message, on one line, ending in a period."""
    said = body_of(error.text) or error.text
    if isinstance(said, list) and isinstance(said[0], dict):  # Gemini
        said = said[0]
    if isinstance(said, dict):
        said = said.get("error") if isinstance(said.get("error"), dict) else said
    while isinstance(said, dict):
        said = next((said[name] for name in ("message", "detail", "error") if said.get(name)), str(said))
    if isinstance(said, list):  # the errors of a body that a Pydantic model does not accept
        said = "; ".join(_said(part) for part in said)
    return one_line(str(said or f"status {error.status}")).removesuffix(".") + "."


def full_message(error: ErrorReply) -> str:
    """Everything that the server says about an error: its message, and the fields that it names."""
    body = body_of(error.text)
    return error.text if body is None else _said(body)


def _said(body: Any) -> str:
    """All texts in a JSON document, without what the server repeats from the request."""
    if isinstance(body, dict):
        return " ".join(_said(part) for name, part in body.items() if name not in _NOT_SAID)
    return " ".join(map(_said, body)) if isinstance(body, list) else str(body)


def one_line(text: str) -> str:
    """The start of a text on one line, without characters that control a terminal."""
    shown = " ".join(without_secrets(text).split())[:MOST_SHOWN]
    return "".join(c if c.isprintable() else c.encode("unicode_escape").decode() for c in shown)
