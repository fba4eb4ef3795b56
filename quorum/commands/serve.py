"""`quorum serve`: answer questions over HTTP."""

import argparse
import hashlib
import itertools
import json
import os
import re
import secrets
from typing import TYPE_CHECKING

from quorum.commands.model_options import add_solving_arguments, setting_overrides
from quorum.errors import InputError

if TYPE_CHECKING:
    from quorum.server.settings import ServeSettings

_LOCAL_PORT = re.compile(r"(?://|@)(?:127\.0\.0\.1|0\.0\.0\.0|localhost|\[::1?\]):(\d+)")
EMBEDDED, NONE = "embedded", "none"
EXAMPLES = (
    "quorum serve --generator local",
    "quorum serve --config plan/serve.yaml",
    "quorum serve --generator http://127.0.0.1:8000 --port 8080",
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_solving_arguments(parser)
    parser.add_argument("--host", help="address to listen on (default: 127.0.0.1)")
    parser.add_argument(
        "--port", type=int, help="port to listen on; 0 picks a free one (default: 8000, or 8001 if the model is there)"
    )
    parser.add_argument(
        "--set",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        dest="overrides",
        help="change a setting, such as max_active=8; repeatable",
    )
    parser.add_argument("--new-key", metavar="NAME", help="print a new API key and its setting, and exit")


def run(args: argparse.Namespace) -> int:
    """Serve until the process is stopped."""
    if args.new_key is not None:
        print(_new_key(args.new_key))
        return 0
    from quorum.loading.models import check_option, has_embedded, model_folder
    from quorum.loading.serving import NamedModels
    from quorum.models.remote.api_keys import with_own_keys
    from quorum.server.app import create_app, serve
    from quorum.server.history.store import SolveHistory
    from quorum.server.settings import load_settings

    settings = load_settings(args.config, os.environ, _overrides(args))
    ships_with_evaluator = settings.generator == EMBEDDED and has_embedded("evaluator")
    evaluator = settings.evaluator or (EMBEDDED if ships_with_evaluator else NONE)
    generator, evaluator = with_own_keys(settings.generator, evaluator)
    models = NamedModels(
        generator, None if evaluator == NONE else evaluator, settings.device, settings.sampling, settings.method
    )
    check_option("--device", models.device, models.generator, models.evaluator)
    model_folder(models.generator, "generator")  # fail before the server starts
    if models.evaluator is not None:
        model_folder(models.evaluator, "evaluator")
    settings = _with_defaults(settings, models.evaluator)
    settings = settings.model_copy(update={"port": _port(settings)})
    history = SolveHistory.open(settings.history) if settings.history.enabled else None
    serve(create_app(settings, models, preload=models.modules, history=history), settings)
    return 0


def _with_defaults(settings: "ServeSettings", evaluator: str | None) -> "ServeSettings":
    """Refuse defaults with which every request would fail. For `local`, add its own, and download the model."""
    from quorum.loading.calibration import before_loading, load_calibrations
    from quorum.loading.local import LOCAL_N, LOCAL_TIMEOUT_S, is_local, local_race
    from quorum.loading.methods import check_method, critic_name
    from quorum.reranking.options import SelectorOptions, make_selector
    from quorum.reranking.stopping import parse_rule
    from quorum.solving.solver import check_rounds

    options = SelectorOptions(
        strategy=settings.default_strategy,
        k=settings.default_k,
        top_n=settings.default_top_n,
        max_risk=settings.default_max_risk,
        scoring=settings.default_scoring,
        calibrations=load_calibrations(evaluator),
    )
    stop = None if settings.default_stop is None else parse_rule(settings.default_stop)
    if has_rounds := check_method(settings.method, settings.rounds, run_code=settings.run_code):
        check_rounds(options, stop)
    make_selector(
        options, before_loading(evaluator or critic_name(settings.method)), stop=stop, num_samples=settings.default_n
    )
    if not is_local(settings.generator):
        return settings
    from quorum.models.llama_engine import prepare

    prepare()
    race = None if has_rounds else local_race(options, before_loading(evaluator))
    defaults = {"default_n": LOCAL_N, "default_stop": race and str(race), "timeout_s": LOCAL_TIMEOUT_S}
    unset = {name: value for name, value in defaults.items() if name not in settings.model_fields_set}
    return settings.model_copy(update=unset)


def _port(settings: "ServeSettings") -> int:
    """The port to listen on. vLLM has the same default as Quorum, so the default gives way to a local model server.

    Raises:
        InputError: the user has chosen the port of a model server.
    """
    taken = {int(port) for port in _LOCAL_PORT.findall(f"{settings.generator} {settings.evaluator}")}
    free = next(port for port in itertools.count(settings.port) if port not in taken)
    if free != settings.port and "port" in settings.model_fields_set:
        raise InputError(f"port {settings.port} belongs to the model's server. Use --port {free}.")
    return free


def _overrides(args: argparse.Namespace) -> list[str]:
    address = [f"{name}={json.dumps(value)}" for name in ("host", "port") if (value := getattr(args, name)) is not None]
    return [*setting_overrides(args), *address, *args.overrides]


def _new_key(name: str) -> str:
    key = secrets.token_urlsafe(32)
    digest = hashlib.sha256(key.encode()).hexdigest()
    return f"key: {key}\nkeys:\n  - name: {name}\n    sha256: {digest}"
