from collections.abc import Iterator

import pytest
import torch

from quorum.models import loading, threads
from quorum.models.loading import threads_for


@pytest.fixture(autouse=True)
def two_threads(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.delenv("OMP_NUM_THREADS", raising=False)
    before = torch.get_num_threads()
    torch.set_num_threads(2)
    yield
    torch.set_num_threads(before)


def test_small_models_run_on_one_thread() -> None:
    with threads_for(torch.nn.Linear(2, 2)):
        assert torch.get_num_threads() == 1
    assert torch.get_num_threads() == 2


@pytest.mark.parametrize("speeds", [(10.0, 19.0), (10.0, 2.0), (10.0, 10.5)])
def test_larger_models_use_what_is_fastest(monkeypatch: pytest.MonkeyPatch, speeds: tuple[float, float]) -> None:
    """On a busy machine, two threads can be five times slower than one."""
    monkeypatch.setattr(loading, "SMALL", 4)
    monkeypatch.setattr(threads, "_latest", None)
    monkeypatch.setattr(threads, "_products_per_second", lambda: speeds[torch.get_num_threads() - 1])
    with threads_for(torch.nn.Linear(2, 2)):
        assert torch.get_num_threads() == (2 if speeds == (10.0, 19.0) else 1)
    assert torch.get_num_threads() == 2


def test_the_trial_restores_the_number_of_threads(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(threads, "_latest", None)
    assert threads.fastest_num_threads() in (1, 2)
    assert torch.get_num_threads() == 2


def test_omp_num_threads_wins(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("OMP_NUM_THREADS", "2")
    with threads_for(torch.nn.Linear(2, 2)):
        assert torch.get_num_threads() == 2
