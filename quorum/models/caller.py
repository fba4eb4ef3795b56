"""Whom a thread's requests to models belong to, such as one client of `quorum serve`."""

import contextlib
from collections.abc import Callable, Iterator
from concurrent.futures import CancelledError
from contextvars import ContextVar
from http import HTTPStatus

from quorum.errors import QuorumError
from quorum.models.slots import Slots


class Caller(Slots):
    """Callers share a server's connections equally. `cancel` ends all requests of one, with a `CancelledError`.

    Attributes:
        limit: the time limit in words, if the caller was cancelled because it ran out.
        last_status: the HTTP status of the last temporary refusal, such as 429.
        on_refusal: called with that status when it changes, from any thread.
    """

    def __init__(self) -> None:
        super().__init__(1)
        self.limit: str | None = None
        self.last_status: int | None = None
        self.on_refusal: Callable[[int], None] = lambda status: None

    def refused(self, status: int) -> None:
        """A model server has refused a request for now, or takes none."""
        if status != self.last_status:
            self.last_status = status
            self.on_refusal(status)


def refusal(status: int) -> str:
    """What a temporary refusal means, as the start of a sentence in lower case."""
    if status == HTTPStatus.TOO_MANY_REQUESTS:
        return f"a model server reached its rate limit (status {status})"
    return f"a model server replied with status {status}"


CALLER: ContextVar[Caller | None] = ContextVar("caller", default=None)  # tasks inherit it


@contextlib.contextmanager
def as_caller(caller: Caller) -> Iterator[None]:
    """Make the requests of this thread those of one caller."""
    token = CALLER.set(caller)
    try:
        yield
    finally:
        CALLER.reset(token)


def check_caller() -> None:
    """Raise CancelledError if this thread's caller was cancelled."""
    if (caller := CALLER.get()) is not None and caller.is_cancelled:
        raise CancelledError


def cancelled(what: str) -> QuorumError:
    """Why the results of this thread's cancelled requests are missing. `what` names them, in the plural."""
    caller = CALLER.get()
    if caller is None or caller.limit is None:
        return QuorumError(f"{what} were cancelled.")
    cause = f"{refusal(caller.last_status)}, and " if caller.last_status else ""
    return QuorumError(f"{cause}{what} did not arrive {caller.limit}")
