"""Reward models behind a server: vLLM, SGLang or text-embeddings-inference.

Each endpoint gives the numbers of the model's head, before any activation where the server can leave it out.

Sources: vLLM's docs/models/pooling_models, SGLang's http_server.py, text-embeddings-inference's router/src/http.
"""

import asyncio
import contextlib
import copy
import itertools
import math
import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from quorum.errors import InputError, QuorumError, Unavailable
from quorum.evaluator.reward_models.formats import PLAIN, QWEN_PRM, RewardFormat, format_by_name
from quorum.evaluator.reward_models.scale import (
    PRODUCTS,
    RAW_REWARDS,
    STEP_MARKER,
    RewardScale,
    correct_label,
    steps_of,
)
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.protocols import ErrorReply
from quorum.models.remote.api_keys import key_advice, without_secrets
from quorum.models.remote.connection import Connection
from quorum.models.remote.errors import Disconnected, message
from quorum.models.remote.event_loop import run, run_all
from quorum.samples.fields.chat import bare_solution
from quorum.samples.rank_scores import RankScore, logit
from quorum.samples.rows import StepScore, reduced

NUM_REQUESTS = 32  # at a time, for each server
PLAIN_TEXT = "takes no chat messages, so its model reads the problem and the solution as plain text."
_TRIAL = ("What is 17 + 25?", "17 + 25 = 42\n\nThe answer is 42.")
_NUM_TRIAL_STEPS = 2
_PAIRED = ("/score", "/predict")  # these take the problem and the solution apart
_TWO_LABELS, _REWARD = RewardScale(correct=1, is_probability=True), RewardScale()
TIMEOUT_S = 600.0
MAX_RETRIES = 5
NOT_SUPPORTED = (400, 401, 403, 404, 405, 415, 422, 424, 500, 501)  # how servers refuse what their model cannot do
TOO_LONG = (400, 413, 422)
NO_ENDPOINT = (404, 405, 501)

Numbers = list[list[float]]  # of the whole text, or of each step or token


class Refused(QuorumError):
    """The server refuses this request. It may accept others.

    Attributes:
        has_endpoint: whether the server knows the path.
    """

    has_endpoint = True


class ScoringClient:
    """Sends JSON to any endpoint of a server.

    Args:
        url: the server's URL, without the path of an endpoint.
        api_key: see `Connection`.
    """

    def __init__(self, url: str, *, api_key: str | None = None) -> None:
        self._connection = Connection(url, api_key=api_key, timeout_s=TIMEOUT_S)
        self.url = self._connection.url

    def ask(self, path: str, body: Mapping[str, Any] | None = None) -> Any:
        """Find out whether the server supports a request, and wait for the reply; see `send`."""
        return run(self.send(path, body, is_trial=True))

    async def send(self, path: str, body: Mapping[str, Any] | None, *, is_trial: bool = False) -> Any:
        """The reply to a POST, or without a body, to a GET.

        Args:
            is_trial: failures are not tried again.

        Raises:
            Refused: the server refuses the request.
            QuorumError: the server does not answer, or it rejects the API key.
        """
        try:
            return await self._connection.json(self.url + path, body, max_retries=0 if is_trial else MAX_RETRIES)
        except Disconnected as error:
            if is_trial:
                raise Refused(f"{self.url}: the server broke the connection.") from error
            raise
        except ErrorReply as error:
            status, said = error.status, message(error)
            if status in (NOT_SUPPORTED if is_trial else TOO_LONG):
                refused = Refused(f"{self.url}: the server refuses the request: {said}")
                refused.has_endpoint = status not in NO_ENDPOINT
                raise refused from error
            if status in (401, 403):
                raise InputError(
                    f"{self.url}: the server rejects the API key: {said} {key_advice(self.url)}"
                ) from error
            raise Unavailable(f"{self.url}: the server replied with status {status}: {said}") from error


@dataclass(frozen=True, slots=True)
class Endpoint:
    """One way to have a text scored.

    Attributes:
        path: where requests go.
        body: the request for a problem and a solution.
        numbers: reads the reply; raises LookupError, TypeError or ValueError if it has another form.
        raw: fields that turn the activation off.
        takes_chat: the server applies the model's chat template.
    """

    path: str
    body: Callable[[str, str, RewardFormat], dict[str, Any]]
    numbers: Callable[[Any], Numbers]
    raw: Mapping[str, Any]
    takes_chat: bool = False


def chat(problem: str, solution: str, format: RewardFormat) -> dict[str, Any]:
    return {"messages": format.messages(problem, solution)}


def one_text(problem: str, solution: str, format: RewardFormat = PLAIN) -> dict[str, Any]:
    """Both as one text, for a model without a chat template."""
    return {"input": f"{problem}\n{solution}"}


def _first(reply: Any, field: str) -> Any:
    return reply["data"][0][field]


def _classes(reply: Any) -> Numbers:
    """The numbers of one text, that of correct solutions last. The reply names only the most likely label."""
    (numbers,) = _rows(_first(reply, "probs"))
    if len(numbers) == 2:
        names = ["", ""]
        names[numbers[1] > numbers[0]] = str(_first(reply, "label"))
        return [numbers if correct_label(names) else numbers[::-1]]
    return [numbers]


def _rows(value: Any) -> Numbers:
    """Numbers of one text, or of each of its steps or tokens."""
    rows = value if value and isinstance(value[0], Sequence) else [value]
    return [[float(number) for number in row] for row in rows]


def _predictions(reply: Any) -> Numbers:
    """The numbers of one text, that of correct solutions last. The reply sorts the labels by their scores."""
    labels = sorted(reply[0] if isinstance(reply[0], list) else reply, key=lambda one: str(one["label"]))
    numbers = [float(one["score"]) for one in labels]
    return [numbers[::-1] if len(labels) == 2 and not correct_label([one["label"] for one in labels]) else numbers]


_VLLM_RAW = {"use_activation": False}
ENDPOINTS = {
    "/classify": [
        Endpoint("/classify", chat, _classes, _VLLM_RAW, takes_chat=True),
        Endpoint("/classify", one_text, _classes, _VLLM_RAW),
    ],
    "/pooling": [
        Endpoint("/pooling", chat, lambda reply: _rows(_first(reply, "data")), _VLLM_RAW, takes_chat=True),
        Endpoint("/pooling", one_text, lambda reply: _rows(_first(reply, "data")), _VLLM_RAW),
    ],
    "/score": [
        Endpoint(
            "/score",
            lambda problem, solution, format: {"text_1": problem, "text_2": solution},
            lambda reply: [[float(_first(reply, "score"))]],
            _VLLM_RAW,
        )
    ],
    "/predict": [
        Endpoint(
            "/predict",
            lambda problem, solution, format: {"inputs": [[problem, solution]]},
            _predictions,
            {"raw_scores": True},
        )
    ],
}
"""The endpoints that a URL may end with, each with the requests to try."""


def sglang(tokenizer: Any | None) -> Endpoint:
    """SGLang's own endpoint, which takes the text as the model reads it and always gives raw numbers.

    Args:
        tokenizer: the model's, for its chat template; None if it is unknown.
    """

    def body(problem: str, solution: str, format: RewardFormat) -> dict[str, Any]:
        if tokenizer is None or not tokenizer.chat_template:
            return {"text": one_text(problem, solution)["input"]}
        return {"text": tokenizer.apply_chat_template(format.messages(problem, solution), tokenize=False)}

    return Endpoint(
        "/classify",
        body,
        lambda reply: _rows((reply[0] if isinstance(reply, list) else reply)["embedding"]),
        {},
        takes_chat=tokenizer is not None,
    )


class RewardServer(BaseEvaluator):
    """An evaluator that sends solutions to servers of one reward model.

    Args:
        clients: the servers.
        endpoint: what to send.
        model: the model's name on the servers; None for the only one.
        step_score: how the scores of a process reward model's steps become one score; None follows its authors.
        num_connections: requests at a time, for each server.

    Raises:
        InputError: the model has more than two labels, or `step_score` is given and it scores no steps.
    """

    name: str
    num_tokens: int

    def __init__(
        self,
        clients: Sequence[ScoringClient],
        endpoint: Endpoint,
        *,
        model: str | None = None,
        step_score: StepScore | None = None,
        num_connections: int = NUM_REQUESTS,
    ) -> None:
        url = clients[0].url
        self.name = model or url
        self.num_tokens = 0
        self._clients, self._endpoint = itertools.cycle(clients), endpoint
        self._model = {} if model is None else {"model": model}
        self._connections = asyncio.Semaphore(num_connections * len(clients))
        self._lock = threading.Lock()
        self._is_in_range = True  # all single numbers so far were in [0, 1]
        activated, numbers = (run(self._numbers(endpoint.body(*_TRIAL, PLAIN), raw=raw)) for raw in (False, True))
        self._is_activated = bool(endpoint.raw) and not _differ(activated, numbers)
        num_labels = len(numbers[-1])
        self._has_markers = (
            endpoint.path == "/pooling"
            and endpoint.takes_chat
            and len(run(self._numbers(endpoint.body(_TRIAL[0], _marked(_TRIAL[1]), PLAIN), raw=True)))
            == _NUM_TRIAL_STEPS
        )
        self._format = QWEN_PRM if self._has_markers else format_by_name(model or _served_name(clients[0]))
        self._step_score = step_score or self._format.step_score
        self._scores_tokens = not self._has_markers and len(numbers) > 1 and num_labels == len(("wrong", "correct"))
        self._is_reward = num_labels == 1 and not self._has_markers
        if num_labels > len(("wrong", "correct")):
            raise InputError(f"{url}: the model has {num_labels} labels. An evaluator has one or two.")
        if step_score is not None and not self._has_markers and not self._scores_tokens:
            raise InputError(f"{url}: the model scores whole solutions, not steps. Leave out `{step_score}:`.")

    @property
    def only_ranks(self) -> bool:
        return self._is_reward or self._step_score == "prod"

    @property
    def note(self) -> str | None:
        notes = [RAW_REWARDS if self._is_reward else PRODUCTS] if self.only_ranks else []
        notes += [] if self._endpoint.takes_chat or self._endpoint.path in _PAIRED else [PLAIN_TEXT]
        return " ".join(f"{self.name} {note}" for note in notes) or None

    def for_request(self, sampler: object = None) -> "RewardServer":
        """A copy whose count of tokens starts at 0."""
        own = copy.copy(self)
        own.num_tokens = 0
        return own

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """The score of each solution; None if it is empty or the server refuses it, usually for its length."""
        texts = [bare_solution(text) for text in solutions]
        distinct = [text for text in dict.fromkeys(texts) if text]
        replies = run_all(self._steps(problem, text) for text in distinct)
        numbers = {text: steps for text, steps in zip(distinct, replies, strict=True) if steps is not None}
        with self._lock:  # a server without activation may start with rewards that look like probabilities
            self._is_in_range &= all(0 <= number <= 1 for steps in numbers.values() for row in steps for number in row)
        scores = {text: reduced(list(map(self._score, steps)), self._step_score) for text, steps in numbers.items()}
        return [scores.get(text) for text in texts]

    async def _steps(self, problem: str, text: str) -> Numbers | None:
        """The numbers for a solution, or for each of its steps; None if the server refuses it."""
        try:
            if self._has_markers:
                return await self._numbers(self._endpoint.body(problem, _marked(text), self._format), raw=True)
            if not self._scores_tokens:
                return (await self._numbers(self._endpoint.body(problem, text, self._format), raw=True))[-1:]
            steps, separator = steps_of(text)
            ends = [len(steps)] if self._step_score == "last" else range(1, len(steps) + 1)
            beginnings = [separator.join([*steps[:end], ""]) for end in ends]
            return [(await self._numbers(one_text(problem, beginning), raw=True))[-1] for beginning in beginnings]
        except Refused:
            await self._numbers(self._endpoint.body(*_TRIAL, PLAIN), raw=True)  # raises if it refuses every text
            return None

    async def _numbers(self, body: dict[str, Any], *, raw: bool) -> Numbers:
        endpoint = self._endpoint
        async with self._connections:
            client = next(self._clients)
            reply = await client.send(endpoint.path, {**self._model, **body, **(endpoint.raw if raw else {})})
        try:
            numbers = endpoint.numbers(reply)
        except (LookupError, TypeError, ValueError) as error:
            raise Unavailable(f"{client.url}{endpoint.path}: the reply has no scores: {str(reply)[:200]}") from error
        usage = reply.get("usage") if isinstance(reply, dict) else None
        self.num_tokens += int((usage or {}).get("prompt_tokens") or 0)
        return numbers

    def _score(self, numbers: Sequence[float]) -> float:
        """The score for the numbers of one text or step, to which the server may have applied the activation."""
        if len(numbers) == 1:
            is_sigmoid = self._is_activated and self._is_in_range
            score = RankScore(numbers[0], logit(numbers[0]), "reward") if is_sigmoid else _REWARD.score(numbers)
            return score if self._is_reward else float(score)
        is_activated = min(numbers) >= 0 and math.isclose(sum(numbers), 1.0, abs_tol=1e-3)
        return numbers[1] if is_activated else _TWO_LABELS.score(numbers)


def find_reward_server(
    urls: Sequence[str],
    model: str | None,
    *,
    step_score: StepScore | None = None,
    api_key: str | None = None,
    num_connections: int | None = None,
) -> RewardServer | None:
    """The reward model at some URLs; None if the model there writes text.

    Args:
        urls: of servers of the same model, or of one of ENDPOINTS there.
        model: its name on the servers; None for the only one.
        api_key: see `Connection`.
        num_connections: requests at a time, for each server.

    Raises:
        InputError: the URL names an endpoint that does not score solutions.
        Unavailable: the server does not answer.
    """
    url = without_secrets(urls[0]).rstrip("/")
    path = next((path for path in ENDPOINTS if url.endswith(path)), None)
    roots = (one.rstrip("/").removesuffix(path or "").removesuffix("/v1") for one in urls)
    clients = [ScoringClient(root, api_key=api_key) for root in roots]
    endpoint = _find_endpoint(clients[0], {} if model is None else {"model": model}, path)
    if endpoint is None and path is not None:
        raise InputError(f"{url}: the server does not score solutions here. Check the URL, the model and its log.")
    if endpoint is None:
        return None
    return RewardServer(
        clients, endpoint, model=model, step_score=step_score, num_connections=num_connections or NUM_REQUESTS
    )


def _find_endpoint(client: ScoringClient, model: dict[str, str], path: str | None) -> Endpoint | None:
    """The first endpoint that scores a short solution."""
    info = _sglang_info(client) if path in (None, "/classify") else None
    if info is not None and path is None and info.get("is_generation"):
        return None
    candidates = [endpoint for one in ([path] if path else ENDPOINTS) for endpoint in ENDPOINTS[one]]
    missing = set()
    for endpoint in [sglang(_tokenizer(info))] if info is not None else candidates:
        if endpoint.path in missing:
            continue
        try:
            endpoint.numbers(client.ask(endpoint.path, {**model, **endpoint.body(*_TRIAL, PLAIN)}))
        except Refused as error:
            missing |= set() if error.has_endpoint else {endpoint.path}
        except LookupError, TypeError, ValueError:
            continue
        else:
            return endpoint
    if info is not None and missing:
        raise InputError(
            f"{client.url}: this SGLang server has no /classify, as is usual for its gateway. Use a worker's URL."
        )
    return None


def _served_name(client: ScoringClient) -> str:
    """The name of a server's only model; empty if it does not tell."""
    with contextlib.suppress(QuorumError, LookupError, TypeError):
        return str(_first(client.ask("/v1/models"), "id"))
    return ""


def _sglang_info(client: ScoringClient) -> dict[str, Any] | None:
    """What SGLang says about its model; None for other servers."""
    for path in ("/model_info", "/get_model_info"):
        with contextlib.suppress(Refused):
            found = client.ask(path)
            if isinstance(found, dict) and "is_generation" in found:
                return found
    return None


def _tokenizer(info: dict[str, Any]) -> Any | None:
    """The tokenizer of the model that SGLang serves; None if it cannot be loaded here."""
    name = info.get("tokenizer_path") or info.get("model_path")
    with contextlib.suppress(QuorumError, ImportError):
        from quorum.models.loading import load_tokenizer

        return load_tokenizer(str(name), needs_end=False)
    return None


def _marked(solution: str) -> str:
    """The solution with the marker of Qwen's process reward models after each step."""
    return "".join(f"{step}{STEP_MARKER}" for step in steps_of(solution)[0])


def _differ(first: Numbers, second: Numbers) -> bool:
    """Whether two replies differ by more than rounding."""
    pairs = zip(itertools.chain(*first), itertools.chain(*second), strict=False)
    return any(not math.isclose(a, b, rel_tol=0.01, abs_tol=0.001) for a, b in pairs)
