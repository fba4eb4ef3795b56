"""The contract of engines with slots: the same texts, a few at a time, and samples that stop when cancelled."""

from dataclasses import replace

import pytest

from lab.studies.recorded_server import RecordedServer
from quorum.generator.methods.python import WithPython
from quorum.models import Request, SamplingParams
from quorum.models.loading import load_model
from quorum.models.mixed_sampler import MixedSampler
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.prompts import solution_prompt
from quorum.models.slots import Slots
from quorum.models.transformers_engine import TransformersEngine
from tests.tiny_models import save_tiny_model

PARAMS = SamplingParams(temperature=1.0, max_tokens=60)
QUESTION = "Tom has 3 boxes with 12 pens each. He gives away 5 pens. How many pens does Tom have now?"
REQUEST = Request(solution_prompt(QUESTION), tuple(range(10)))


def recording(message, seed):
    num_tokens = 5 + 17 * seed % 50
    return f"{seed} " * num_tokens, num_tokens


@pytest.fixture(scope="module", params=["transformers", "vllm", "openai", "two servers", "with Python"])
def engine(request, tmp_path_factory):
    if request.param == "transformers":
        yield TransformersEngine(
            load_model(str(save_tiny_model(tmp_path_factory.mktemp("model"), "llama")), device="cpu")
        )
    elif request.param == "vllm":
        pytest.importorskip("vllm")
        from quorum.models.vllm_engine import VllmEngine

        folder = save_tiny_model(tmp_path_factory.mktemp("model"), "llama")
        yield VllmEngine.from_pretrained(str(folder), dtype="float32", enforce_eager=True)
    else:
        with RecordedServer(recording, speed=1000).running() as server:
            one = OpenAIEngine(server.url)
            several = MixedSampler((one, OpenAIEngine(server.url)), run_together=True)
            yield {"openai": one, "two servers": several, "with Python": WithPython(one)}[request.param]


@pytest.fixture(autouse=True)
def _needs_slots(engine):
    if not engine.has_slots:
        pytest.skip("does not apply: the engine has no slots")


def texts(completions):
    return sorted((c.request, c.sample, c.text, c.num_tokens, c.finish_reason) for c in completions)


@pytest.mark.slow
def test_slots_change_no_text(engine):
    slots, found = Slots(3), []
    for completion in engine.sample([replace(REQUEST, slots=slots)], PARAMS):
        assert slots.num_started <= len(found) + 3
        found.append(completion)
    assert texts(found) == texts(engine.sample([REQUEST], PARAMS))


def test_cancelling_accounts_for_every_started_sample_and_starts_no_other(engine):
    whole = {completion.sample: completion for completion in engine.sample([REQUEST], PARAMS)}
    slots, found = Slots(4), []
    for completion in engine.sample([replace(REQUEST, slots=slots)], PARAMS):
        found.append(completion)
        slots.cancel()
    assert sorted(completion.sample for completion in found) == [0, 1, 2, 3]
    for completion in found:
        if completion.finish_reason == "cancelled":
            assert completion.text == ""
            assert completion.is_estimated or 0 < completion.num_tokens <= whole[completion.sample].num_tokens
        else:
            assert completion.text == whole[completion.sample].text


@pytest.mark.slow
def test_other_requests_go_on(engine):
    slots, found = Slots(2), []
    for completion in engine.sample([replace(REQUEST, slots=slots), replace(REQUEST, slots=Slots(5)), REQUEST], PARAMS):
        found.append(completion)
        if completion.request == 0:
            slots.cancel()
    by_request = [[replace(c, request=0) for c in found if c.request == number] for number in range(3)]
    assert len(by_request[0]) == 2
    assert texts(by_request[1]) == texts(by_request[2])
    assert len(by_request[2]) == len(REQUEST.seeds)


def test_nothing_starts_after_cancelling(engine):
    slots = Slots(2)
    slots.cancel()
    assert list(engine.sample([replace(REQUEST, slots=slots)], PARAMS)) == []
