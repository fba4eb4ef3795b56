"""Start the server."""

import itertools
import json
import multiprocessing
import os
import re
import sys
from typing import Any

from pydantic import BaseModel
from pydantic_core import to_jsonable_python

from quorum.errors import InputError, explained_imports
from quorum.installation import local_model_command
from quorum.loading.by_name import download, has_local, model_folder
from quorum.loading.local import LOCAL
from quorum.loading.solving import check_options
from quorum.models import Evaluator
from quorum.server.settings import ServeSettings, load_settings
from quorum.solving.options import NONE, SolverOptions
from quorum.terminal import say

_LOCAL_PORT = re.compile(r"(?://|@)(?:127\.0\.0\.1|0\.0\.0\.0|localhost|\[::1?\]):(\d+)")


def serve(*, evaluator: str | Evaluator | None = None, **settings: Any) -> None:
    """Serve like `quorum serve`, until the process is stopped. Call it under `if __name__ == "__main__":`.

    Args:
        evaluator: a name, or your own object. The server copies it to another process, so its class must stand at the
            top level of a file.
        settings: those of the server, such as `generator="local"` and `port=8080`.

    Raises:
        InputError: a setting is wrong, the port is taken, or the models cannot be loaded.
    """
    if isinstance(evaluator, str | os.PathLike):
        settings, evaluator = {**settings, "evaluator": evaluator}, None
    elif evaluator is not None:
        _check_own(evaluator)
    overrides = [f"{name}={json.dumps(value, default=_as_json)}" for name, value in settings.items()]
    run_server(load_settings(None, os.environ, overrides), evaluator)


def _as_json(value: object) -> Any:
    """A setting that is an object, such as a `Policy`, a section of settings or a path."""
    if isinstance(value, BaseModel):
        return value.model_dump(mode="json", exclude_unset=True)
    return to_jsonable_python(value, fallback=lambda other: other.item() if hasattr(other, "item") else str(other))


def _check_own(evaluator: object) -> None:
    kind = type(evaluator)
    if isinstance(evaluator, type) or not all(hasattr(evaluator, name) for name in ("name", "num_tokens", "score")):
        raise InputError("the evaluator must be a name, or an instance with `name`, `num_tokens` and `score`.")
    if "<locals>" in kind.__qualname__ or not os.path.isfile(getattr(sys.modules.get(kind.__module__), "__file__", "")):
        raise InputError(f"the server's processes cannot import {kind.__name__}. Define it at the top level of a file.")


@explained_imports()
def run_server(settings: ServeSettings, own_evaluator: Evaluator | None = None) -> None:
    """Check the models, and serve until the process is stopped."""
    from quorum.loading.serving import NamedModels
    from quorum.server import app
    from quorum.server.history.store import SolveHistory
    from quorum.server.worker.process import PROCESS_NAME

    if multiprocessing.current_process().name == PROCESS_NAME:  # it imports the main script
        raise InputError('call `quorum.serve` under `if __name__ == "__main__":`.')
    generator = settings.generator or _default_generator()
    evaluator = settings.evaluator if own_evaluator is None else own_evaluator
    if generator != NONE:
        model_folder(generator, "generator")  # fail before the server starts
    options = SolverOptions.from_dict(settings.solver_options())
    check_options(generator, evaluator, options)
    models = NamedModels(generator, evaluator, options)
    if models.named_evaluator is not None:
        model_folder(models.named_evaluator, "evaluator")
    for model in filter(None, (generator, models.named_evaluator)):
        download(model)
    settings = settings.model_copy(update={"port": _port(settings)})
    history = SolveHistory.open(settings.history) if settings.history.enabled else None
    app.serve(app.create_app(settings, models, preload=models.modules, history=history), settings)


def _default_generator() -> str:
    """`local` if it is there. A server that may only be meant to rerank downloads nothing unasked."""
    if has_local():
        return LOCAL
    command = local_model_command("serve")
    say(f"No generator is named. To solve questions with a small open model (6.2 GB, downloaded once), run: {command}")
    return NONE


def _port(settings: ServeSettings) -> int:
    """The port to listen on. vLLM has the same default as Quorum, so ours gives way to a server on this machine.

    Raises:
        InputError: the user has chosen the port of a model server.
    """
    taken = {int(port) for port in _LOCAL_PORT.findall(f"{settings.generator} {settings.evaluator}")}
    free = next(port for port in itertools.count(settings.port) if port not in taken)
    if free != settings.port and "port" in settings.model_fields_set:
        raise InputError(f"port {settings.port} belongs to the model's server. Use --port {free}.")
    return free
