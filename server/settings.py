"""The settings of `quorum serve`."""

import os
import re
from collections.abc import Mapping, Sequence
from operator import attrgetter
from pathlib import Path
from typing import Annotated, Any

from pydantic import Field

from quorum.answers.policy import Policy
from quorum.config import Section, load_recipe
from quorum.errors import InputError
from quorum.generator.methods import find_method
from quorum.models.options import GeneratorOptions
from quorum.reranking.scoring_rules import ScoringName
from quorum.reranking.selector import selector_name
from quorum.reranking.stopping import LIVE_RULES, parse_rule
from quorum.reranking.strategies import BEST_OF_N, DEFAULT_K, DEFAULT_TOP_N, RERANKER
from quorum.solving.options import NONE, OPTIONS
from quorum.terminal import say

PREFIX = "QUORUM_SERVE_"
MAX_TIMEOUT_S = 86_400
LOOPBACK = ("127.0.0.1", "::1", "localhost")


class KeySettings(Section):
    """An API key. Only its SHA-256 is stored."""

    name: Annotated[str, Field(pattern=r"^[A-Za-z0-9._-]{1,64}$", description="Shown in the log.")]
    sha256: Annotated[str, Field(pattern=r"^[0-9a-f]{64}$", description="From `quorum serve --new-key NAME`.")]
    tokens_per_minute: int | None = Field(None, ge=1, description="Limit on n x max_tokens; null: no limit.")
    concurrent: int | None = Field(None, ge=1, description="Limit on concurrent requests; null: no limit.")


def _default_history_url() -> str:
    state = os.environ.get("XDG_STATE_HOME") or str(Path.home() / ".local" / "state")
    return f"sqlite:///{Path(state) / 'quorum' / 'solves.sqlite'}"


class HistorySettings(Section):
    """The history of solved questions."""

    enabled: bool = Field(True, description="Store questions and answers.")
    url: str = Field(
        default_factory=_default_history_url,
        description="sqlite:///FILE, by default in ~/.local/state/quorum/; or "
        "postgresql://USER:PASSWORD@HOST:PORT/DATABASE with the extra `postgres`.",
    )
    max_age_days: float | None = Field(90, gt=0, description="Older solves are deleted; null: never.")
    max_solves: int | None = Field(10_000, ge=1, description="Only the newest are kept; null: all.")


class ServeSettings(Section):
    """All settings of the server."""

    host: str = Field("127.0.0.1", description="The address to listen on.")
    port: int = Field(
        8000,
        ge=0,
        le=65535,
        description="0 picks a free port. If a model server on this machine has 8000, the default is 8001.",
    )
    generator: str | None = Field(
        None, description="The model that writes solutions. `none`: only score and rerank; null: `local` if downloaded."
    )
    evaluator: str | None = Field(None, description="`none`: majority vote; null: the generator's default evaluator.")
    device: str | None = Field(None, description="For in-process models; null: a CUDA GPU if there is one.")
    sampling: GeneratorOptions = Field(
        GeneratorOptions(), description="Prompt and sampling, as in `quorum solve`. Requests may override some of it."
    )
    run_code: bool = Field(False, description="Give each sample a Python interpreter in a sandbox.")
    method: str | None = Field(None, description="`aggregate` or `refine`; null: independent samples.")
    rounds: int | None = Field(None, ge=1, description="Most rounds of `method`, including the first; null: 3.")
    policy: Policy = Field(
        Policy(), description="Which answers are equal, such as `{percent: fraction}`; see `quorum report`."
    )
    last_number: bool = Field(True, description="Take the last number of a solution that marks no answer.")
    keys: tuple[KeySettings, ...] = Field((), description="API keys. Without any, only this machine has access.")
    open_to_all: bool = Field(False, description="Allow access from other machines without API keys.")
    hosts: tuple[str, ...] = Field(
        (), description="Accepted host names. Empty: any with API keys or `open_to_all`; otherwise only localhost."
    )
    cors_origins: tuple[str, ...] = Field((), description="Web pages of these origins may call the API.")

    default_n: int | None = Field(
        None,
        ge=1,
        le=256,
        description="Samples per question if the request doesn't set `n`. By default 32, or 8 for a slow generator; "
        "fewer if it reasons, or if the reranker learned from fewer.",
    )
    default_strategy: str | None = Field(None, description="For requests that do not set `strategy`.")
    default_k: int = Field(DEFAULT_K, ge=1, le=256, description="For requests that do not set `k`.")
    default_top_n: int = Field(DEFAULT_TOP_N, ge=1, le=256, description="For requests that do not set `top_n`.")
    default_stop: str | None = Field(
        None, description="For requests that set no `stop` and can stop early; null: a race for a slow generator."
    )
    default_max_risk: float | None = Field(None, gt=0, lt=1, description="For requests that do not set `max_risk`.")
    default_recalculate: bool | None = Field(
        None, description="For questions that do not set `recalculate`; null: on for a slow generator."
    )
    default_scoring: ScoringName | None = Field(None, description="For requests that do not set `scoring`.")
    default_seed: int = Field(0, ge=0, lt=2**53, description="For requests that do not set `seed`.")
    max_active: int = Field(32, ge=1, le=1024, description="Requests that can use the models at once.")
    max_waiting: int = Field(64, ge=0, le=10_000, description="Requests that may wait for the models.")
    max_request_tokens: int = Field(
        262_144,
        ge=1,
        description="Limit on n x max_tokens of one request, or of one of its rounds. "
        "By default, at least enough for `default_n` whole samples.",
    )
    max_body_bytes: int = Field(80 * 2**20, ge=1024, description="By default, 4 MiB for routes that take no solutions.")
    timeout_s: float | None = Field(
        None,
        gt=0,
        le=MAX_TIMEOUT_S,
        description="Time limit of requests that do not set one. "
        "By default 60, or 3600 for a slow model, and more for a reasoning model and long solutions.",
    )
    body_timeout_s: float = Field(15.0, gt=0, description="Time for a request body to arrive, per 4 MiB.")
    keep_alive_s: float = Field(10.0, gt=0, description="Time between keep-alive comments in a silent stream.")
    drain_s: float = Field(
        30.0, ge=0, description="Time for running requests to finish after SIGTERM; then they get the answer so far."
    )
    cache_entries: int = Field(1024, ge=0, description="Answers to keep for identical requests; 0: no cache.")
    log_questions: bool = Field(False, description="Include questions in the log, which has one JSON object per line.")
    history: HistorySettings = HistorySettings()

    def solver_options(self) -> dict[str, Any]:
        """The models and the `SolverOptions`, by name."""
        return {name: attrgetter(setting)(self) for name, setting in SETTINGS.items()}


def _setting(option: str) -> str:
    if option in GeneratorOptions.model_fields:
        return f"sampling.{option}"
    return option if option in ServeSettings.model_fields else f"default_{option}"


SETTINGS = {option: _setting(option) for option in ("generator", "evaluator", *OPTIONS)}
_RETIRED = {"generator": "embedded", "evaluator": "embedded", "method": "cascade"}
_PLAN_HEADING = re.compile(r"# The plan .*, from `quorum plan`")


def load_settings(path: Path | None, environment: Mapping[str, str], overrides: Sequence[str] = ()) -> ServeSettings:
    """Load the settings.

    Args:
        path: a YAML file.
        environment: variables such as QUORUM_SERVE_PORT=80 and QUORUM_SERVE_HISTORY__URL=... override the file.
        overrides: `port=80` or `history.url=...`; these override both.

    Raises:
        InputError: the file cannot be read, a setting is unknown or invalid, or the server would be open by accident.
    """
    variables = [
        f"{name.removeprefix(PREFIX).lower().replace('__', '.')}={value}"
        for name, value in sorted(environment.items())
        if name.startswith(PREFIX)
    ]
    settings = load_recipe(ServeSettings, path, [*variables, *overrides])
    if path is not None:
        settings = _without_retired(settings, path, [*variables, *overrides])
    if settings.host not in LOOPBACK and not settings.keys and not settings.open_to_all:
        raise InputError(
            f"other machines can reach {settings.host}, and there are no API keys. Add one with "
            "`quorum serve --new-key NAME`, serve 127.0.0.1, or set open_to_all."
        )
    if settings.sampling.temperature == 0 and settings.default_n != 1:
        raise InputError(
            "sampling.temperature is 0, so all samples are the same. Set default_n to 1, or raise the temperature."
        )
    if find_method(settings.method, settings.rounds)[1] > 1 and settings.default_stop not in (None, NONE):
        raise InputError("default_stop needs independent samples. Remove it, or `method`.")
    if len({key.name for key in settings.keys}) < len(settings.keys):
        raise InputError("keys: two API keys have the same name. Rename one.")
    if path is not None and _is_plan(path):
        settings = _as_planned(settings, [*variables, *overrides])
    is_from_file = not any(override.startswith("evaluator=") for override in (*variables, *overrides))
    return settings.model_copy(update=_resolved(settings, path if is_from_file else None))


def _without_retired(settings: ServeSettings, path: Path, overrides: Sequence[str]) -> ServeSettings:
    """A stored file may name what Quorum no longer has. The default then takes its place."""
    overridden = {override.partition("=")[0] for override in overrides}
    names = [name for name, value in _RETIRED.items() if name not in overridden and getattr(settings, name) == value]
    for name in names:
        say(f"{path}: ignoring `{name}: {_RETIRED[name]}`, which Quorum no longer has. Remove that line.")
    return settings.model_copy(update=dict.fromkeys(names))


def _is_plan(path: Path) -> bool:
    """Whether `quorum plan` wrote a file."""
    return path.is_file() and _PLAN_HEADING.match(path.read_text(encoding="utf-8-sig")) is not None


def _as_planned(settings: ServeSettings, overrides: Sequence[str]) -> ServeSettings:
    """A stored plan may name no stopping rule where it draws all samples, and call its reranker's choice `rr.all`."""
    meant = {"default_stop": settings.default_stop or NONE}
    is_from_file = not any(override.startswith("default_strategy=") for override in overrides)
    if is_from_file and (settings.evaluator, settings.default_strategy) == ("reranker.json", BEST_OF_N):
        meant["default_strategy"] = RERANKER
    return settings.model_copy(update=meant)


def _resolved(settings: ServeSettings, path: Path | None) -> dict[str, str | None]:
    """The settings that have another spelling. An evaluator is looked for beside the file first."""
    found: dict[str, str | None] = {}
    if settings.default_strategy is not None:
        found["default_strategy"] = selector_name(settings.default_strategy)
    if settings.default_stop not in (None, NONE):
        found["default_stop"] = str(parse_rule(str(settings.default_stop), among=LIVE_RULES))
    if path is not None and settings.evaluator and os.path.exists(beside := path.parent / settings.evaluator):
        found["evaluator"] = str(beside)
    return found
