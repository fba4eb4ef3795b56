"""Creates the FastAPI application and runs it: signals, graceful shutdown and the log."""

import asyncio
import gc
import logging
import socket
import sys
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from functools import cache, partial
from importlib.metadata import version
from types import FrameType

import uvicorn
from fastapi import FastAPI
from fastapi.exceptions import RequestValidationError
from starlette.exceptions import HTTPException
from starlette.middleware.cors import CORSMiddleware

from quorum.errors import InputError
from quorum.server.cache import Cache
from quorum.server.clients.admission import Admission
from quorum.server.clients.api_keys import ApiKeys
from quorum.server.clients.connection import BoundedProtocol
from quorum.server.defaults import default_n
from quorum.server.errors import handle_http_error, handle_invalid_request
from quorum.server.history.access import shows_token
from quorum.server.history.store import SolveHistory
from quorum.server.metrics import ServerMetrics
from quorum.server.middleware.idempotency import Idempotency
from quorum.server.middleware.requests import JsonLines, RequestMiddleware
from quorum.server.routes import candidates, chat, operations, page, solve, solves
from quorum.server.routes.openapi import openapi_document
from quorum.server.service import Service
from quorum.server.settings import ServeSettings
from quorum.server.worker import Models
from quorum.server.worker.process import WorkerProcess
from quorum.terminal import inert

TEXT_JOBS = 4  # run at once; they share one process


def create_app(
    settings: ServeSettings,
    load: Callable[[], Models],
    *,
    preload: Sequence[str] = (),
    history: SolveHistory | None = None,
) -> FastAPI:
    """Create the application. Starting it starts the worker processes; `app.state.service` holds its parts.

    Args:
        settings: the server's settings.
        load: loads the models in the worker process. Must be picklable by name.
        preload: slow modules that `load` imports.
        history: stores solves; closed when the application stops.
    """
    metrics = ServerMetrics()
    service = Service(
        settings=settings,
        keys=ApiKeys(settings),
        metrics=metrics,
        worker=WorkerProcess(load, preload=preload, metrics=metrics, fit_samples=partial(default_n, settings)),
        text_worker=WorkerProcess(Models, preload=preload, metrics=metrics),
        admission=Admission(settings.max_active, settings.max_waiting, metrics),
        text_admission=Admission(TEXT_JOBS, settings.max_waiting, metrics),
        cache=Cache(max_entries=settings.cache_entries),
        history=history,
    )

    @asynccontextmanager
    async def lifespan(_: FastAPI) -> AsyncIterator[None]:
        workers = (service.worker, service.text_worker)
        for worker in workers:
            worker.start()
        try:
            yield
        finally:
            for worker in workers:
                worker.close()
            if history is not None:
                history.close()

    app = FastAPI(
        title="Quorum",
        version=version("quorum-math"),
        lifespan=lifespan,
        docs_url=None,  # server/routes/operations.py
        redoc_url=None,
        redirect_slashes=False,
    )
    app.state.service = service
    app.state.idempotency = Idempotency()
    for routes in (solve, candidates, chat, solves, page, operations):
        app.router.routes += routes.router.routes  # `include_router` would search each router for every request
    app.mount("/page", page.PAGE)
    app.openapi = cache(lambda: openapi_document(app, has_keys=bool(settings.keys)))  # type: ignore[method-assign]
    app.add_exception_handler(HTTPException, handle_http_error)
    app.add_exception_handler(RequestValidationError, handle_invalid_request)
    app.add_middleware(RequestMiddleware, service=service)
    if settings.cors_origins:
        app.add_middleware(
            CORSMiddleware,
            allow_origins=settings.cors_origins,
            allow_methods=("GET", "POST", "DELETE"),
            allow_headers=("*",),  # OpenAI's client sends some of its own
        )
    return app


KEEP_CONNECTION_S = 65  # longer than the minute for which most proxies keep connections
BACKLOG = 512
LAST_ANSWERS_S = 8  # after `drain_s`, to choose among the samples that have arrived


class DrainingServer(uvicorn.Server):
    """Finishes running requests after the first SIGTERM or SIGINT and stops at the second."""

    def __init__(self, config: uvicorn.Config, service: Service) -> None:
        super().__init__(config)
        self._service = service
        self._is_announced = False

    def handle_exit(self, sig: int, frame: FrameType | None) -> None:
        """Does not call uvicorn's method, which would raise the signal again after the shutdown: the exit code is 0."""
        self.force_exit = self.should_exit
        self.should_exit = self._service.is_draining = True

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        """Requests that outlast `drain_s` end as if they had reached their time limit."""
        timer = asyncio.get_running_loop().call_later(self._service.settings.drain_s, self._service.worker.end_jobs)
        await super().shutdown(sockets)
        timer.cancel()

    async def on_tick(self, counter: int) -> bool:
        """Called ten times a second. Returns True to stop the server."""
        worker = self._service.worker
        if worker.is_ready and not self._is_announced:
            self._is_announced = True
            for line in self._service.first_lines:
                print(inert(line), file=sys.stderr)
            print("ready", file=sys.stderr, flush=True)
        return self._service.failure is not None or await super().on_tick(counter)


def serve(app: FastAPI, settings: ServeSettings) -> None:
    """Serve until a signal arrives.

    Args:
        app: from `create_app`.
        settings: the same as for `create_app`.

    Raises:
        InputError: the address is not available, or the models cannot be loaded.
    """
    log_to_stderr()
    listening = _listen(settings)
    host, port = listening.getsockname()[:2]
    address = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    print(f"serving http://{address} (Ctrl-C to stop). Loading models ...", file=sys.stderr, flush=True)
    service: Service = app.state.service
    has_token = service.history is not None and not settings.keys
    if has_token and shows_token(listening, has_remote_users=settings.open_to_all or bool(settings.hosts)):
        link = f"http://{address}/#token={service.history_access.token}"
        print(f"The page with your history (keep this link private): {link}", file=sys.stderr, flush=True)
    config = uvicorn.Config(
        app,
        http=BoundedProtocol,
        ws="none",
        lifespan="on",
        log_config=None,
        access_log=False,
        server_header=False,
        proxy_headers=False,
        timeout_keep_alive=KEEP_CONNECTION_S,
        timeout_graceful_shutdown=int(settings.drain_s) + LAST_ANSWERS_S,
        backlog=BACKLOG,
    )
    gc.freeze()  # visiting all modules would delay requests by up to 80 ms
    with asyncio.Runner(loop_factory=config.get_loop_factory()) as runner:
        runner.run(DrainingServer(config, service).serve(sockets=[listening]))
    if service.failure is not None:
        raise service.failure


def _listen(settings: ServeSettings) -> socket.socket:
    listening = socket.socket(socket.AF_INET6 if ":" in settings.host else socket.AF_INET, socket.SOCK_STREAM)
    listening.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    try:
        listening.bind((settings.host, settings.port))
        listening.listen(BACKLOG)  # connections wait from now on
    except OSError as error:
        listening.close()
        raise InputError(
            f"cannot listen on {settings.host}:{settings.port}: {error.strerror or error}. Choose another address with "
            "--host or --port."
        ) from error
    return listening


def log_to_stderr() -> None:
    """Log the server and uvicorn to standard error, without uvicorn's access log."""
    handler = logging.StreamHandler(sys.stderr)
    handler.setFormatter(JsonLines())
    levels = {"quorum": logging.INFO, "uvicorn.error": logging.WARNING, "uvicorn.access": logging.ERROR}
    for name, level in levels.items():
        logger = logging.getLogger(name)
        logger.handlers, logger.propagate = [handler], False
        logger.setLevel(level)
