"""`quorum serve`: answer questions over HTTP."""

import argparse
import hashlib
import itertools
import json
import os
import re
import secrets
from pathlib import Path
from typing import TYPE_CHECKING

from quorum.commands.options import ASKING_HELP, add_generator_argument, add_sampling_arguments
from quorum.errors import InputError
from quorum.models.options import GeneratorOptions

if TYPE_CHECKING:
    from quorum.server.settings import ServeSettings

_LOCAL_PORT = re.compile(r"(?://|@)(?:127\.0\.0\.1|0\.0\.0\.0|localhost|\[::1?\]):(\d+)")
EMBEDDED, NONE = "embedded", "none"
SETTINGS = {  # option -> the setting that it changes
    **{name: name for name in ("generator", "evaluator", "host", "port", "device")},
    **{name: f"sampling.{name}" for name in GeneratorOptions.model_fields},
    "n": "default_n",
}
EXAMPLES = (
    "quorum serve",
    "quorum serve --generator http://127.0.0.1:8000 --port 8080",
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--config", type=Path, metavar="FILE", help="YAML file of settings, see docs/serving.md")
    add_generator_argument(parser, required=False)
    parser.add_argument(
        "--evaluator",
        metavar="MODEL",
        help=f"the same, or none for majority voting; {ASKING_HELP} (default: embedded with the embedded generator, "
        "else none)",
    )
    parser.add_argument("--host", help="address to listen on (default: 127.0.0.1)")
    parser.add_argument(
        "--port", type=int, help="port to listen on; 0 picks a free one (default: 8000, or 8001 if the model is there)"
    )
    add_sampling_arguments(parser, n=None, has_seed=False)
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
    from quorum.models.api_keys import with_own_keys
    from quorum.server.app import create_app, serve
    from quorum.server.history import SolveHistory
    from quorum.server.settings import load_settings

    settings = load_settings(args.config, os.environ, _overrides(args))
    ships_with_evaluator = settings.generator == EMBEDDED and has_embedded("evaluator")
    evaluator = settings.evaluator or (EMBEDDED if ships_with_evaluator else NONE)
    generator, evaluator = with_own_keys(settings.generator, evaluator)
    models = NamedModels(generator, None if evaluator == NONE else evaluator, settings.device, settings.sampling)
    check_option("--device", models.device, models.generator, models.evaluator)
    model_folder(models.generator, "generator")  # fail before the server starts
    if models.evaluator is not None:
        model_folder(models.evaluator, "evaluator")
    settings = settings.model_copy(update={"port": _port(settings)})
    history = SolveHistory.open(settings.history) if settings.history.enabled else None
    serve(create_app(settings, models, preload=models.modules, history=history), settings)
    return 0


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
    given = {setting: value for name, setting in SETTINGS.items() if (value := getattr(args, name)) is not None}
    return [*(f"{setting}={json.dumps(value)}" for setting, value in given.items()), *args.overrides]


def _new_key(name: str) -> str:
    key = secrets.token_urlsafe(32)
    digest = hashlib.sha256(key.encode()).hexdigest()
    return f"key: {key}\nkeys:\n  - name: {name}\n    sha256: {digest}"
