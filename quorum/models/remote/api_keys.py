"""Which API key a server gets, and keeping keys out of messages.

A server gets the key in the variable that its name gives, `URL#MODEL#key=VARIABLE`, or else in its provider's usual
variable. OPENAI_API_KEY belongs to OPENAI_BASE_URL if that is set. Any other server gets no key.
"""

import os
import re
from urllib.parse import urlsplit

from quorum.errors import InputError
from quorum.models.names import AND, members, split_connections

DEFAULT_VARIABLE = "OPENAI_API_KEY"
PROVIDERS = {
    "api.anthropic.com": "ANTHROPIC_API_KEY",
    "api.cerebras.ai": "CEREBRAS_API_KEY",
    "api.deepinfra.com": "DEEPINFRA_API_KEY",
    "api.deepseek.com": "DEEPSEEK_API_KEY",
    "api.fireworks.ai": "FIREWORKS_API_KEY",
    "api.groq.com": "GROQ_API_KEY",
    "api.mistral.ai": "MISTRAL_API_KEY",
    "api.together.ai": "TOGETHER_API_KEY",
    "api.together.xyz": "TOGETHER_API_KEY",
    "api.x.ai": "XAI_API_KEY",
    "dashscope.aliyuncs.com": "DASHSCOPE_API_KEY",
    "dashscope-intl.aliyuncs.com": "DASHSCOPE_API_KEY",
    "generativelanguage.googleapis.com": "GEMINI_API_KEY",
    "openrouter.ai": "OPENROUTER_API_KEY",
    "router.huggingface.co": "HF_TOKEN",
}
KEY = "#key="  # ends the name of a model on a server, before the variable
NO_KEY = "none"  # as the variable, and as the key itself: servers without keys ignore it
OPENAI_HEADERS = {"openai-organization": "OPENAI_ORG_ID", "openai-project": "OPENAI_PROJECT_ID"}
MIN_SECRET_LENGTH = 6  # shorter keys, such as vLLM's EMPTY, are placeholders

_CREDENTIALS = re.compile(r"(https?://)[^/#\s]*@")
_VARIABLE = re.compile(r"[A-Z][A-Z0-9]*(_[A-Z0-9]+)+")  # what is safe to show; a key does not look like this
_secrets: set[str] = set()


def default_key(url: str) -> str:
    """The key for a server whose name gives no variable."""
    variable = _usual_variable(url)
    if variable is None:
        return NO_KEY
    return os.environ.get(variable) or NO_KEY


def headers_for(url: str, api_key: str | None) -> dict[str, str]:
    """The headers with a server's key, with names in lower case.

    The headers that OpenAI's client reads from the environment go only to the server that it would send them to. An
    `Authorization` among them replaces the usual key, but not one that was given for this server.

    Raises:
        InputError: a header has a character that cannot be sent.
    """
    own = _environment_headers() if origin(url) == origin(_openai_url()) else {}
    key = (api_key or default_key(url)).strip()
    bearer = {"authorization": f"Bearer {key}"}
    headers = own | bearer if api_key else bearer | own
    for name, value in headers.items():
        if not f"{name}{value}".isprintable():
            raise InputError(f"{without_secrets(url)}: the API key or a header has a control character. Remove it.")
        if re.search("auth|key|token|secret", name):
            keep_secret(value.removeprefix("Bearer "))
    return headers


def origin(url: str) -> tuple[str, str, int]:
    """The scheme, the host and the port of a URL. Raises InputError if the port is not a number."""
    try:
        parts = urlsplit(url)
        return parts.scheme, parts.hostname or "", parts.port or (443 if parts.scheme == "https" else 80)
    except ValueError as error:
        raise InputError(f"{without_secrets(url)}: this URL is not valid ({error}). Correct it.") from error


def split_key(name: str) -> tuple[str, str | None]:
    """`URL#MODEL` and the key of `URL#MODEL#key=VARIABLE`; the key is None if the name gives no variable.

    Raises:
        InputError: the variable is not set.
    """
    place, has_key, variable = split_connections(name)[0].partition(KEY)
    if not has_key or variable == NO_KEY:
        return place, variable or None
    if not os.environ.get(variable):
        problem = f"{variable} is not set" if _VARIABLE.fullmatch(variable) else "there is no such variable"
        raise InputError(
            f"{without_secrets(place)}: {problem}. Put the API key into an environment variable, and write the "
            f"variable's name after `{KEY}`."
        )
    return place, os.environ[variable]


def key_advice(url: str) -> str:
    """How to give a server its key."""
    variable = _usual_variable(url)
    if variable is None:
        return f"Put this server's key into a variable, and name it after the model: URL#MODEL{KEY}VARIABLE."
    return f"Set {variable}, or name the variable with this server's key: URL#MODEL{KEY}VARIABLE."


def keep_secret(key: str) -> None:
    """Have `without_secrets` hide a key. Some servers repeat it in their errors."""
    if len(key) >= MIN_SECRET_LENGTH:
        _secrets.add(key)


def without_secrets(text: str) -> str:
    """A message without the keys that are in use, and without user names and passwords in URLs."""
    for key in sorted(_secrets, key=len, reverse=True):
        text = text.replace(key, "***")
    return _CREDENTIALS.sub(r"\1", text)


def recorded_name(name: str) -> str:
    """A model's name as the settings of a run have it: its key and its connections do not change its answers."""
    return AND.join(_CREDENTIALS.sub(r"\1", split_connections(one)[0].partition(KEY)[0]) for one in members(name))


def _openai_url() -> str:
    """Where OpenAI's client sends its key and its headers."""
    return os.environ.get("OPENAI_BASE_URL") or "https://api.openai.com"


def _environment_headers() -> dict[str, str]:
    headers = {name: os.environ[variable] for name, variable in OPENAI_HEADERS.items() if os.environ.get(variable)}
    lines = (line.partition(":") for line in os.environ.get("OPENAI_CUSTOM_HEADERS", "").split("\n"))
    return headers | {name.strip().lower(): value.strip() for name, colon, value in lines if colon}


def _usual_variable(url: str) -> str | None:
    """The variable whose key is known to be this server's. A provider's key travels only over HTTPS."""
    scheme, host, _ = origin(url)
    own = PROVIDERS.get(host) if scheme == "https" else None
    if origin(url) == origin(_openai_url()) and not (own and os.environ.get(own)):
        return DEFAULT_VARIABLE
    return own
