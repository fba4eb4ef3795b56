"""Generators made of others."""

from collections.abc import Iterator, Sequence

import pytest

from quorum.errors import Unavailable
from quorum.models import Completion, Request, Sampler, SamplingParams
from quorum.models.base_sampler import BaseSampler
from quorum.models.mixed_sampler import MixedSampler
from quorum.models.scripted import ScriptedEngine

PARAMS = SamplingParams()
REQUESTS = [Request("a", (10, 11, 12)), Request("b", (20, 21), samples=(1, 4)), Request("c", (30,), samples=(1,))]


class Down(BaseSampler):
    name = "down"

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        raise Unavailable("not now")


def mixed(*samplers: Sampler, run_together: bool) -> MixedSampler:
    return MixedSampler(samplers, run_together=run_together)


def engine(name: str) -> ScriptedEngine:
    return ScriptedEngine(lambda prompt, seed: f"{name} {prompt}{seed}", name=name)


@pytest.mark.parametrize("run_together", [False, True])
def test_a_samples_number_decides_its_model(run_together: bool) -> None:
    sampler = mixed(engine("x"), engine("y"), run_together=run_together)
    found = {(c.request, c.sample): c for c in sampler.sample(REQUESTS, PARAMS)}
    assert {key: c.text for key, c in found.items()} == {
        (0, 0): "x a10",
        (0, 1): "y a11",
        (0, 2): "x a12",
        (1, 0): "y b20",
        (1, 1): "x b21",
        (2, 0): "y c30",
    }
    assert all(c.provenance == {"model": c.text[0]} for c in found.values())
    assert sampler.name == "x + y"


def test_a_model_that_is_down_does_not_lose_the_others_samples() -> None:
    found: list[Completion] = []
    with pytest.raises(Unavailable, match="not now"):
        found.extend(mixed(Down(), engine("y"), run_together=True).sample(REQUESTS, PARAMS))
    assert sorted(completion.text for completion in found) == ["y a11", "y b20", "y c30"]
