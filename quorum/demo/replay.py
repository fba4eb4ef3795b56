"""A generator that replays what `local` wrote for one question."""

import json
from collections.abc import Iterator, Sequence
from importlib.resources import files
from typing import Any

from quorum.models import Completion, Request, SamplingParams
from quorum.models.base_sampler import BaseSampler
from quorum.server.worker import Models
from quorum.solving.defaults import Defaults


def recording() -> dict[str, Any]:
    """The question with its samples. Made by lab/studies/demo_replay.py."""
    return dict(json.loads((files("quorum.demo") / "replay.json").read_bytes()))


class Replay(BaseSampler):
    """Gives the recorded samples in their order, whatever it is asked."""

    name = "replay of local"

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        samples = recording()["samples"]
        for number, request in enumerate(requests):
            for i, sample in enumerate(samples[: len(request.seeds)]):
                yield Completion(number, i, sample["text"], sample["num_tokens"], 0, "stop")


def replayed_models() -> Models:
    """As in `make serve`, samples are recalculated. The recorded ones then agree, so no evaluator is needed."""
    return Models(sampler=Replay(), defaults=Defaults(n=len(recording()["samples"]), recalculate=True))
