"""Requests of many jobs in one call of the sampler."""

import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence

import pytest

from quorum.errors import QuorumError
from quorum.models import Completion, Request, SamplingParams
from quorum.server.worker.batches import MAX_SAMPLES, Batcher, JobSampler
from quorum.server.worker.jobs import Job, JobStopped
from tests.processes import HANGS_S, wait_until

PARAMS = SamplingParams(max_tokens=8)


class Held:
    """A sampler that says prompt and seed, once it may; "bad" prompts fail."""

    name = "held"

    def __init__(self) -> None:
        self.may_go = threading.Event()
        self.started = threading.Semaphore(0)
        self.batches: list[list[str]] = []

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        self.batches.append([request.prompt for request in requests])
        self.started.release()
        assert self.may_go.wait(HANGS_S)
        if any(request.prompt == "bad" for request in requests):
            raise QuorumError("bad prompt")
        for number, request in reversed(list(enumerate(requests))):
            for sample, seed in enumerate(request.seeds):
                yield Completion(number, sample, f"{request.prompt} {seed}", 1, 1, "stop")


class Asking(threading.Thread):
    """A job that asks for samples."""

    def __init__(self, batcher: Batcher, prompt: str, seeds: tuple[int, ...], params: SamplingParams = PARAMS) -> None:
        super().__init__(daemon=True)
        self.job = Job()
        self.texts: list[str] = []
        self.error: BaseException | None = None
        self._ask: Callable[[], Iterable[Completion]] = lambda: JobSampler(batcher, self.job).sample(
            [Request(prompt, seeds)], params
        )
        self.start()

    def run(self) -> None:
        try:
            self.texts += [completion.text for completion in self._ask()]
        except BaseException as error:
            self.error = error

    def ended(self) -> list[str]:
        self.join(HANGS_S)
        assert not self.is_alive()
        return sorted(self.texts)


@pytest.fixture
def held() -> Held:
    return Held()


@pytest.fixture
def batcher(held: Held) -> Batcher:
    return Batcher(held, on_batch=lambda *_: None)


def gathered(batcher: Batcher, *asked: tuple[str, tuple[int, ...]]) -> list[Asking]:
    """Jobs whose requests wait in this order."""
    jobs = []
    for i, (prompt, seeds) in enumerate(asked):
        jobs.append(Asking(batcher, prompt, seeds))
        with batcher._changed:
            batcher._changed.notify()
        wait_until(lambda num=i + 1: len(batcher._waiting) == num)
    return jobs


def test_waiting_requests_share_the_next_batch(held: Held, batcher: Batcher) -> None:
    first = Asking(batcher, "a", (1,))
    assert held.started.acquire(timeout=HANGS_S)
    others = gathered(batcher, ("b", (1, 2)), ("c", (3,)))
    held.may_go.set()
    assert [first.ended(), *(job.ended() for job in others)] == [["a 1"], ["b 1", "b 2"], ["c 3"]]
    assert held.batches == [["a"], ["b", "c"]]


def test_other_sampling_parameters_need_another_batch(held: Held, batcher: Batcher) -> None:
    first = Asking(batcher, "a", (1,))
    assert held.started.acquire(timeout=HANGS_S)
    (hot,) = gathered(batcher, ("b", (1,)))
    cold = Asking(batcher, "c", (1,), SamplingParams(temperature=0.5, max_tokens=8))
    wait_until(lambda: len(batcher._waiting) == 2)
    held.may_go.set()
    assert [job.ended() for job in (first, hot, cold)] == [["a 1"], ["b 1"], ["c 1"]]
    assert held.batches == [["a"], ["b"], ["c"]]


def test_limits_the_size_of_a_batch(held: Held, batcher: Batcher) -> None:
    first = Asking(batcher, "a", (1,))
    assert held.started.acquire(timeout=HANGS_S)
    jobs = gathered(batcher, ("b", tuple(range(MAX_SAMPLES))), ("c", (1,)))
    held.may_go.set()
    for job in (first, *jobs):
        job.ended()
    assert held.batches == [["a"], ["b"], ["c"]]


def test_a_failing_request_does_not_fail_the_others(held: Held, batcher: Batcher) -> None:
    first = Asking(batcher, "a", (1,))
    assert held.started.acquire(timeout=HANGS_S)
    good, bad = gathered(batcher, ("b", (1,)), ("bad", (1,)))
    held.may_go.set()
    assert (first.ended(), good.ended(), bad.ended()) == (["a 1"], ["b 1"], [])
    assert isinstance(bad.error, QuorumError)


def test_a_batch_ends_when_all_its_jobs_are_cancelled(held: Held, batcher: Batcher) -> None:
    first = Asking(batcher, "a", (1,))
    assert held.started.acquire(timeout=HANGS_S)
    (waiting,) = gathered(batcher, ("b", (1,)))
    waiting.job.stop()
    assert waiting.ended() == []
    assert isinstance(waiting.error, JobStopped)
    batcher.check()
    first.job.stop()
    first.ended()
    with pytest.raises(JobStopped):
        batcher.check()
    held.may_go.set()
    last = Asking(batcher, "c", (1,))
    assert last.ended() == ["c 1"]
    assert held.batches == [["a"], ["c"]]


def test_a_batch_ends_when_only_cancelled_jobs_wait(held: Held, batcher: Batcher) -> None:
    def sample(requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        yield from Held.sample(held, requests[:1], params)
        while len(requests) > 1:  # the second request never ends
            batcher.check()
            time.sleep(0.01)

    held.sample = sample  # type: ignore[method-assign]
    first = Asking(batcher, "a", (1,))
    assert held.started.acquire(timeout=HANGS_S)
    short, endless = gathered(batcher, ("b", (1,)), ("c", (1,)))
    held.may_go.set()
    assert (first.ended(), short.ended()) == (["a 1"], ["b 1"])
    endless.job.stop()
    assert Asking(batcher, "d", (1,)).ended() == ["d 1"]
