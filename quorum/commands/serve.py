"""`quorum serve`: answer questions over HTTP."""

import argparse
import hashlib
import json
import os
import secrets

from quorum.commands.model_options import add_solving_arguments, setting_overrides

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
    from quorum.api.serving import run_server
    from quorum.server.settings import load_settings

    run_server(load_settings(args.config, os.environ, _overrides(args)))
    return 0


def _overrides(args: argparse.Namespace) -> list[str]:
    address = [f"{name}={json.dumps(value)}" for name in ("host", "port") if (value := getattr(args, name)) is not None]
    return [*setting_overrides(args), *address, *args.overrides]


def _new_key(name: str) -> str:
    key = secrets.token_urlsafe(32)
    digest = hashlib.sha256(key.encode()).hexdigest()
    return f"key: {key}\nkeys:\n  - name: {name}\n    sha256: {digest}"
