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
from quorum.solving.options import SolverOptions

if TYPE_CHECKING:
    from quorum.server.settings import ServeSettings

_LOCAL_PORT = re.compile(r"(?://|@)(?:127\.0\.0\.1|0\.0\.0\.0|localhost|\[::1?\]):(\d+)")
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
    from quorum.loading.models import model_folder
    from quorum.loading.serving import NamedModels
    from quorum.loading.solving import resolved_options
    from quorum.models.remote.api_keys import with_own_keys
    from quorum.server.app import create_app, serve
    from quorum.server.history.store import SolveHistory
    from quorum.server.settings import load_settings

    settings = load_settings(args.config, os.environ, _overrides(args))
    generator, evaluator = with_own_keys(settings.generator, settings.evaluator)
    assert generator is not None
    model_folder(generator, "generator")  # fail before the server starts
    options = resolved_options(generator, evaluator, SolverOptions.from_dict(settings.solver_options()))
    models = NamedModels(generator, evaluator, options)
    if models.named_evaluator is not None:
        model_folder(models.named_evaluator, "evaluator")
    settings = _with_local(settings.model_copy(update={"default_n": options.n, "default_stop": options.stop}))
    settings = settings.model_copy(update={"port": _port(settings)})
    history = SolveHistory.open(settings.history) if settings.history.enabled else None
    serve(create_app(settings, models, preload=models.modules, history=history), settings)
    return 0


def _with_local(settings: "ServeSettings") -> "ServeSettings":
    """If a model is `local`, download it, and give requests more time."""
    from quorum.loading.local import LOCAL_TIMEOUT_S, is_local

    if not (is_local(settings.generator) or is_local(settings.evaluator)):
        return settings
    from quorum.models.llama_engine import prepare

    prepare()
    return settings.model_copy(
        update={} if "timeout_s" in settings.model_fields_set else {"timeout_s": LOCAL_TIMEOUT_S}
    )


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
