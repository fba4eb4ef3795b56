"""Find out what kind of server is at a URL, and which models it has."""

import asyncio
import contextlib
import difflib
import re
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlencode, urlsplit

from quorum.answers.extract import final_marker
from quorum.errors import InputError, QuorumError, Unavailable, unknown
from quorum.models.protocols import ErrorReply
from quorum.models.remote.connection import Connection
from quorum.models.remote.errors import InvalidReply, invalid_reply, translated
from quorum.models.remote.ollama.requests import REPEAT_PENALTY

USUAL_URL = "Most URLs end in /v1, such as http://127.0.0.1:8000/v1."
MAX_SUGGESTED = 8  # names of models in an error
LLAMA_CPP, LM_STUDIO, VLLM, SGLANG = "llamacpp", "organization_owner", "vllm", "sglang"  # `owned_by` of their models
OLLAMA = "ollama"
OPENVINO = "quorum-openvino"  # the server of `local` on x86
OLLAMA_GREETING = "Ollama is running"  # what its root says
OLLAMA_OWNER = "library"  # of the models that come from Ollama
OLLAMA_NO_TEMPLATE = "{{ .Prompt }}"  # of an imported file whose template it does not know
NUM_CONNECTIONS = 16
MANY_CONNECTIONS = 512  # vLLM and SGLang run hundreds of requests at once, and queue the rest
OLLAMA_SLOTS, LM_STUDIO_SLOTS = 1, 4  # their defaults; their lists of models do not say
_ENDPOINT = re.compile(r"(/(chat/)?completions|/models)?/*$")


class Once[Result]:
    """A result that many tasks need. All that wait share one attempt, and after a failure, the next one tries again."""

    def __init__(self) -> None:
        self._task: asyncio.Future[Result] | None = None
        self._num_waiting = 0

    async def get(self, find: Callable[[], Awaitable[Result]]) -> Result:
        task = self._task
        if task is None or (task.done() and (task.cancelled() or task.exception())):
            task = self._task = asyncio.ensure_future(find())
        self._num_waiting += 1
        try:
            return await asyncio.shield(task)
        finally:
            self._num_waiting -= 1
            if not self._num_waiting and task.cancel():
                self._task = None


@dataclass(frozen=True, slots=True)
class ServerKind:
    """How to use a server.

    Attributes:
        name: one of those above; None for any other server.
        num_connections: the number of samples at a time that keeps it busy.
        num_slots: how many samples it writes at once; None if hundreds, or if that is unknown.
        max_choices: how many samples may share a request; see `StreamReader`.
        is_direct: it is known to run the model itself, so it takes a plain prompt unchanged and caches no replies.
        penalty_field: see `Dialect`.
        details: what Ollama says about the model.
        lacks_template: it takes chats, but gives the model only their texts.
        context: the most tokens of a request, if llama.cpp says.
    """

    name: str | None = None
    num_connections: int = NUM_CONNECTIONS
    num_slots: int | None = None
    max_choices: int = 1
    is_direct: bool = False
    penalty_field: str | None = None
    details: Mapping[str, Any] = field(default_factory=dict)
    lacks_template: bool = False
    context: int | None = None


class Identity:
    """What a server says about itself.

    Args:
        model: the model's name on the server; None uses the only model there.
        max_retries: how often to ask again for the list of models, if the model's name depends on it.
    """

    def __init__(self, connection: Connection, model: str | None, *, max_retries: int) -> None:
        self._connection, self._model, self._max_retries = connection, model, max_retries
        self._url = connection.url
        self.root = self._url.removesuffix("/v1")
        self._listed: Once[dict[str, Mapping[str, Any]]] = Once()

    async def model(self) -> str:
        """The model's name on the server.

        Raises:
            InputError: no name was given, and the server has several models, or none.
        """
        if self._model is None:
            models = await self._models(self._max_retries)
            names = [name for name in models if "embed" not in name.lower()]  # LM Studio always lists one
            if len(names) != 1:
                listed = ", ".join(names[:MAX_SUGGESTED]) or "none"
                raise InputError(f"{self._url}: name one of the server's models ({listed}): openai:{self._url}#MODEL")
            self._model = names[0]
        return self._model

    async def kind(self) -> ServerKind:
        """The kind of server.

        Raises:
            InputError: llama.cpp's server has loaded another model, which would answer in place of this one.
            Unavailable: the server is unreachable, or still loading.
        """
        owners: set[str] = set()
        try:
            owners = {str(model.get("owned_by")) for model in (await self._models()).values()}
        except QuorumError as error:  # some gateways have no list
            if isinstance(error, Unavailable) and not _is_without_list(error):
                raise
        if LLAMA_CPP in owners:
            await self.check_model()
            return await self._llama_cpp()
        if OPENVINO in owners:
            return ServerKind(OPENVINO, is_direct=True)
        for name in (VLLM, SGLANG):
            if name in owners:
                return ServerKind(name, MANY_CONNECTIONS, is_direct=True, penalty_field="repetition_penalty")
        is_https = self._url.startswith("https:")
        if is_https and OLLAMA_OWNER not in owners:  # a hosted service
            return ServerKind()
        if OLLAMA_GREETING in str(await self._optional("/")):
            return await self._ollama()
        if is_https:  # Ollama's cloud, or a gateway that passes on only OpenAI's routes
            return ServerKind(OLLAMA)
        return ServerKind(LM_STUDIO, num_slots=LM_STUDIO_SLOTS) if LM_STUDIO in owners else ServerKind()

    async def check_model(self) -> None:
        """Raise InputError if the server lists its models, and this one is not among them."""
        try:
            models = await self._models()
        except QuorumError:
            return
        names = list(
            dict.fromkeys(n for one, details in models.items() for n in (one, *(details.get("aliases") or ())))
        )
        model = await self.model()
        if names and model not in names:
            near = difflib.get_close_matches(model, names, n=MAX_SUGGESTED, cutoff=0.3)
            raise InputError(f"{self._url}: {unknown('model', model, near or names[:MAX_SUGGESTED])}")

    async def opens_thinking(self, template_kwargs: Any) -> bool:
        """Whether prompts end with the start of the reasoning, so the model's text does not contain the start marker.

        Servers with a reasoning parser handle this themselves. vLLM has none by default, but it shows its prompts.
        """
        body = {
            "model": await self.model(),
            "messages": [{"role": "user", "content": "Invent a short math problem."}],
            "chat_template_kwargs": template_kwargs,
            "return_token_strs": True,
        }
        tokens = (await self._optional_object("/tokenize", body)).get("token_strs")
        return final_marker("".join(tokens or ()).replace("Ċ", "\n")) == "opens"  # the tokenizer's line break

    async def tokens_per_s(self, num_tokens: int) -> float | None:
        """How fast llama.cpp writes one text, by its own clock, which leaves out the wait for a slot."""
        body = {"model": await self.model(), "prompt": "1, 2, 3,", "n_predict": num_tokens, "ignore_eos": True}
        timings = (await self._optional_object("/completion", body)).get("timings") or {}
        speed = timings.get("predicted_per_second")
        return speed if isinstance(speed, int | float) else None

    async def _llama_cpp(self) -> ServerKind:
        props = await self._optional_object("/props")
        if props.get("role") == "router":  # which starts a server for each model
            props = await self._optional_object(f"/props?{urlencode({'model': await self.model()})}")
        num_slots = _count(props.get("total_slots"))
        return ServerKind(
            LLAMA_CPP,
            num_connections=num_slots or NUM_CONNECTIONS,
            num_slots=num_slots,
            max_choices=num_slots or 1,
            is_direct=True,
            penalty_field=REPEAT_PENALTY,
            context=_count((props.get("default_generation_settings") or {}).get("n_ctx")),
        )

    async def _ollama(self) -> ServerKind:
        details = await self._optional_object("/api/show", {"model": await self.model()})
        if details.get("remote_host"):  # it passes the requests on to its cloud
            return ServerKind(OLLAMA)
        has_renderer = "\nRENDERER " in details.get("modelfile", "")  # a template that is built into Ollama
        return ServerKind(
            OLLAMA,
            num_slots=OLLAMA_SLOTS,
            is_direct=True,
            penalty_field=REPEAT_PENALTY,
            details=details,
            lacks_template=details.get("template") == OLLAMA_NO_TEMPLATE and not has_renderer,
        )

    async def _optional_object(self, path: str, body: Mapping[str, Any] | None = None) -> dict[str, Any]:
        reply = await self._optional(path, body)
        return reply if isinstance(reply, dict) else {}

    async def _optional(self, path: str, body: Mapping[str, Any] | None = None) -> Any:
        """The reply of an endpoint that only some servers have; None without it."""
        with contextlib.suppress(QuorumError):
            return await self._connection.json(self.root + path, body)
        return None

    async def _models(self, max_retries: int = 0) -> dict[str, Mapping[str, Any]]:
        """The server's models by name."""
        return await self._listed.get(lambda: self._list_models(max_retries))

    async def _list_models(self, max_retries: int) -> dict[str, Mapping[str, Any]]:
        try:
            reply = await self._connection.json(f"{self._url}/models", max_retries=max_retries)
        except ErrorReply as error:
            if error.status != 404:
                raise translated(self._url, error) from error
            raise InputError(
                f"{self._url}: found no OpenAI API at this URL. {USUAL_URL} If the URL is right, add the model's "
                f"name: {self._url}#MODEL"
            ) from error
        models = reply.get("data") if isinstance(reply, dict) else None
        if not isinstance(models, list) or not all(isinstance(model, dict) and "id" in model for model in models):
            raise invalid_reply(self._url, "a list of models", reply)
        return {str(model["id"]): model for model in models}


def _count(value: object) -> int | None:
    return value if isinstance(value, int) and value > 0 else None


def _is_without_list(error: Unavailable) -> bool:
    """Whether a server has answered, but will have no list of models later either."""
    cause = error.__cause__
    return isinstance(error, InvalidReply) or (isinstance(cause, ErrorReply) and cause.status in (500, 501))


def base_url(url: str) -> str:
    """The URL without the name of an endpoint, and with `/v1` if there is no path."""
    base = _ENDPOINT.sub("", url)
    return base if urlsplit(base).path else f"{base}/v1"
