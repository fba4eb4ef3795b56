"""Run a training in processes of its own, one per GPU. When they end, all their memory is free again.

Under torchrun, the processes that torchrun started do no training themselves. Each starts one child for each training,
and they wait for each other through torchrun's store, without a GPU.
"""

import itertools
import operator
import os
import socket
from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from functools import cache
from multiprocessing import connection
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from typing import Any

from quorum.errors import QuorumError
from quorum.runs.children import THREADS, start_child
from quorum.runs.pool import num_workers
from quorum.runs.supervisor import describe_exit

LOOPBACK = "127.0.0.1"
MAX_WAIT = timedelta(days=365)  # for the first process, which may sample for days. If it fails, the launcher ends all
# Transformers imports a model's code on first use, and most of that code is shared by all architectures.
PRELOAD = (
    "transformers.models.llama.modeling_llama",
    "peft",
    "quorum.training.deepspeed_engine",
    "deepspeed.runtime.zero.muon.muon_optimizer",  # ZeRO imports it for any optimizer, and with it PyTorch's compiler
    "quorum.pipelines.model_stages",
)

_meetings = itertools.count()


def is_first() -> bool:
    """Whether this is the only process, or the first of those that a launcher such as torchrun started."""
    return os.environ.get("RANK", "0") == "0"


def num_launched() -> int:
    """The number of processes that a launcher started on all machines; 1 without a launcher."""
    return int(os.environ.get("WORLD_SIZE", "1"))


def wait_for_all(message: str = "") -> str:
    """Return the first process's message, once all processes of the launcher have called this."""
    if num_launched() == 1:
        return message
    store, key = _launcher_store(), f"meeting/{next(_meetings)}"
    if is_first():
        store.wait([f"{key}/{rank}" for rank in range(1, num_launched())], MAX_WAIT)
        store.set(key, message)
        store.wait([f"{key}/{rank}/left" for rank in range(1, num_launched())], MAX_WAIT)  # the store may end with it
        return message
    store.set(f"{key}/{os.environ['RANK']}", "")
    store.wait([key], MAX_WAIT)
    received: str = store.get(key).decode()
    store.set(f"{key}/{os.environ['RANK']}/left", "")
    return received


def run_on_ranks[Result](work: Callable[[], Result], *, num_ranks: int) -> Result:
    """Call a function in new processes that can form a process group, and return the result of the first one.

    If one of them fails, the others are killed at once, and its error is raised here.

    Args:
        work: must be picklable, and not defined in the main script.
        num_ranks: the number of processes. Under a launcher, each of its processes starts one instead.

    Raises:
        QuorumError: a process died.
    """
    is_launched = num_launched() > 1
    store = _new_store("" if is_launched else LOOPBACK) if is_first() else None  # lives until the work is done
    shared = {
        "MASTER_PORT": wait_for_all("" if store is None else str(store.port)),
        "TORCHELASTIC_USE_AGENT_STORE": "True",  # no rank starts a store of its own
        "TORCHELASTIC_RESTART_COUNT": "0",
    }
    places = [{}] if is_launched else [_place(rank, num_ranks) for rank in range(num_ranks)]
    children: list[tuple[BaseProcess, Connection]] = []
    try:
        for place in places:
            children.append(start_child({**os.environ, **shared, **place}, preload=PRELOAD))
            children[-1][1].send((operator.call, work))
        result: Result = _results(children)[0]
        wait_for_all()  # the ranks of other launched processes may still need this one
        return result
    finally:
        for process, _ in children:
            process.kill()
        for process, pipe in children:
            process.join()
            pipe.close()


def _place(rank: int, num_ranks: int) -> dict[str, str]:
    """The variables that torchrun would set for a rank."""
    threads = {} if num_ranks == 1 or THREADS in os.environ else {THREADS: max(1, num_workers() // num_ranks)}
    place = {"RANK": rank, "LOCAL_RANK": rank, "WORLD_SIZE": num_ranks, "LOCAL_WORLD_SIZE": num_ranks, **threads}
    return {"MASTER_ADDR": LOOPBACK, **{name: str(value) for name, value in place.items()}}


def _results(children: Sequence[tuple[BaseProcess, Connection]]) -> Mapping[int, Any]:
    """Wait for the result of each child, or for the first failure."""
    results: dict[int, Any] = {}
    while waiting := {pipe: number for number, (_, pipe) in enumerate(children) if number not in results}:
        errors = []
        for pipe in connection.wait(list(waiting)):
            assert isinstance(pipe, Connection)
            try:
                answer = pipe.recv()
            except EOFError, OSError:  # the cause of any error that the others have now
                raise _death(children[waiting[pipe]][0]) from None
            if answer is not None and answer[0]:
                results[waiting[pipe]] = answer[1]
            elif answer is not None:
                errors.append(answer[1])
        if errors:
            raise errors[0]
    return results


def _death(process: BaseProcess) -> QuorumError:
    process.join()
    how = describe_exit(process.exitcode or 0)
    return QuorumError(f"a training process {how}. Run the same command again to resume from the last checkpoint.")


def _new_store(host: str) -> Any:
    """Where the ranks of one training find each other, on a free port."""
    from torch.distributed import TCPStore  # type: ignore[attr-defined]  # public, but missing from __all__

    listening = socket.create_server((host, 0))
    port = listening.getsockname()[1]
    return TCPStore(LOOPBACK, port, is_master=True, wait_for_workers=False, master_listen_fd=listening.detach())


@cache
def _launcher_store() -> Any:
    from torch.distributed import PrefixStore, rendezvous  # type: ignore[attr-defined]  # as above

    store, _, _ = next(rendezvous("env://", timeout=MAX_WAIT))
    return PrefixStore(f"quorum/{os.environ.get('TORCHELASTIC_RESTART_COUNT', 0)}", store)
