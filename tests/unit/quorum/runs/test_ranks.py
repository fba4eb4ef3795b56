"""Trainings in processes of their own, and workers on GPUs of their own."""

import os
import signal
import time
from functools import partial

import pytest
import torch
from torch import distributed

from quorum.errors import InputError, QuorumError
from quorum.runs import gpus
from quorum.runs.pool import Pool
from quorum.runs.ranks import run_on_ranks

pytestmark = pytest.mark.slow


def all_pids():
    distributed.init_process_group("gloo")
    found = [None] * distributed.get_world_size()
    distributed.all_gather_object(found, os.getpid())
    return found


def fail_on_second_rank(how):
    distributed.init_process_group("gloo")
    if distributed.get_rank() == 0:
        time.sleep(3600)
    elif how == "error":
        raise InputError("bad data")
    os.kill(os.getpid(), signal.SIGKILL)


def own_gpus(_):
    return os.environ["CUDA_VISIBLE_DEVICES"]


def test_each_training_has_new_processes_which_end_with_it():
    pids = run_on_ranks(all_pids, num_ranks=2) + run_on_ranks(all_pids, num_ranks=3)
    assert len({os.getpid(), *pids}) == 6
    for pid in pids:
        with pytest.raises(ProcessLookupError):
            os.kill(pid, 0)


@pytest.mark.parametrize(
    ("how", "kind", "message"), [("error", InputError, "bad data"), ("death", QuorumError, "killed by signal 9")]
)
def test_one_rank_that_fails_ends_the_others(how, kind, message):
    with pytest.raises(kind, match=message):
        run_on_ranks(partial(fail_on_second_rank, how), num_ranks=2)


def test_each_worker_sees_only_its_own_gpus():
    with Pool(2, gpus=["4", "5", "6", "7"]) as pool:
        assert set(pool.map(own_gpus, range(4))) == {"4,5", "6,7"}
        pool.free_worker().stop()
        assert set(pool.map(own_gpus, range(4))) == {"4,5", "6,7"}


def test_a_worker_under_torchrun_is_no_rank(monkeypatch):
    names = ["RANK", "LOCAL_WORLD_SIZE", "MASTER_PORT", "TORCHELASTIC_USE_AGENT_STORE", "RANKING"]
    for name in names:
        monkeypatch.setenv(name, "1")
    with Pool(2) as pool:
        assert list(pool.map(os.getenv, names)) == [None, None, None, None, "1"]


@pytest.mark.parametrize(("num_workers", "shares"), [(3, ["a", "b", "c"]), (6, ["a", "b", "c", "d", "a", "b"])])
def test_workers_take_turns_on_the_gpus(num_workers, shares):
    assert ["".join(gpus.gpus_of_worker(worker, num_workers, "abcd")) for worker in range(num_workers)] == shares


def test_a_run_uses_the_visible_gpus(monkeypatch):
    monkeypatch.setattr(torch.cuda, "is_available", lambda: True)
    monkeypatch.setattr(torch.cuda, "device_count", lambda: 2)
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "GPU-1f, 3")
    assert gpus.visible_gpus() == ["GPU-1f", "3"]
    with gpus.using_gpus(1):
        assert gpus.num_processes() == 1
    assert gpus.num_processes() == 2
    with pytest.raises(InputError, match=r"visible GPUs \(2\); got 8"), gpus.using_gpus(8):
        pass
