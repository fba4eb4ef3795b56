"""Real servers with a chat model: Ollama and llama.cpp with SmolLM2, and the one whose URL is in QUORUM_TEST_SERVER.

QUORUM_TEST_SERVER=http://127.0.0.1:8000/v1 pytest tests/contract/test_real_server.py -k named
"""

import json
import math
import os
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from quorum.errors import InputError
from quorum.models import Request, SamplingParams
from quorum.models.llama_cpp.convert import write_gguf
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.slots import Slots
from tests import real_servers, tiny_openvino
from tests.processes import wait_until

MODEL = Path(os.environ.get("QUORUM_TEST_MODELS", "nowhere")) / "smollm2-135m"
QUESTION = "What is 2 + 3? Put your final answer within \\boxed{}."
REQUEST = Request("2 + 3 =", (1, 2, 3), (("user", QUESTION),))
PARAMS = SamplingParams(temperature=0.7, top_p=0.95, max_tokens=12)

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def model_file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    if not MODEL.is_dir():
        pytest.skip("QUORUM_TEST_MODELS names no folder with smollm2-135m")
    folder = tmp_path_factory.mktemp("smollm2")
    for name in ("config.json", "tokenizer.json", "model.safetensors"):
        (folder / name).symlink_to(MODEL.resolve() / name)
    template = json.loads((MODEL / "tokenizer_config.json").read_bytes())["chat_template"]
    (folder / "chat_template.jinja").write_text(template)
    write_gguf(folder, folder / "model.gguf")
    return folder / "model.gguf"


@pytest.fixture(scope="module", params=["named", "ollama", "llama.cpp", "openvino"])
def url(request: pytest.FixtureRequest) -> Iterator[str]:
    if request.param == "named":
        yield os.environ.get("QUORUM_TEST_SERVER") or pytest.skip("QUORUM_TEST_SERVER names no server")
    elif request.param == "ollama":
        with real_servers.ollama() as ollama:
            ollama.add("smollm2", request.getfixturevalue("model_file"))
            yield ollama.url
    elif request.param == "openvino":
        folder = request.getfixturevalue("model_file").parent
        with tiny_openvino.served(folder, context=8192) as server, pytest.MonkeyPatch.context() as patch:
            patch.setenv("OPENAI_BASE_URL", server.url)
            patch.setenv("OPENAI_API_KEY", server.api_key)
            yield server.url
    else:
        with real_servers.llama_cpp(request.getfixturevalue("model_file"), context=8192) as started:
            yield started


def test_samples_with_the_chat_template(url: str) -> None:
    found = list(OpenAIEngine(url).sample([REQUEST], PARAMS))
    assert sorted(c.sample for c in found) == [0, 1, 2]
    for completion in found:
        assert completion.is_chat
        assert completion.error is None
        assert 1 <= completion.num_tokens <= 12
        assert completion.num_prompt_tokens > 20
        assert completion.mean_token_prob is None or 0 < completion.mean_token_prob <= 1


def test_samples_plain_text(url: str) -> None:
    found = list(OpenAIEngine(url, chat=False).sample([REQUEST], PARAMS))
    assert len(found) == 3
    assert not any(c.is_chat or c.error for c in found)


def test_a_long_prompt_fails_alone(url: str) -> None:
    long = Request("", (1,), (("user", "1 2 3 4 5 6 7 8 9 " * 100_000),))
    found = {c.request: c for c in OpenAIEngine(url).sample([long, REQUEST], PARAMS)}
    assert found[0].finish_reason == "error"
    assert found[1].error is None


def test_texts_may_fill_the_context(url: str) -> None:
    stopped = SamplingParams(temperature=0.0, max_tokens=10_000_000, stop_strings=(" ", "\n"))
    (found,) = OpenAIEngine(url).sample([Request("", (1,), (("user", "Say hello to Ann."),))], stopped)
    assert found.error is None


def test_an_unknown_model_is_an_error(url: str) -> None:
    name = OpenAIEngine(url).name
    with pytest.raises(InputError, match=f"Did you mean {name}"):
        list(OpenAIEngine(url, f"{name}x").sample([REQUEST], PARAMS))


def test_scores_the_likely_next_tokens(url: str) -> None:
    (found,) = OpenAIEngine(url).label_logprobs(["One, two, three, four, five, six, seven,"], (" eight", " nine"))
    assert found is not None
    eight, nine = map(math.exp, found)
    assert 1 > eight > nine > 0


def test_cancelled_samples_free_their_slots(url: str) -> None:
    """For llama.cpp with --metrics, and vLLM. The samples would run to the end of the context."""
    endless = SamplingParams(temperature=0.7, max_tokens=100_000, extra_body={"ignore_eos": True})
    engine, slots = OpenAIEngine(url), Slots(4)
    if _num_running(url) is None:
        pytest.skip("does not apply: the server has no /metrics")
    with ThreadPoolExecutor(1) as thread:
        found = thread.submit(list, engine.sample([replace(REQUEST, seeds=tuple(range(8)), slots=slots)], endless))
        try:
            wait_until(lambda: _num_running(url) == 4)
        finally:
            slots.cancel()
    assert [completion.finish_reason for completion in found.result()] == ["cancelled"] * 4
    wait_until(lambda: _num_running(url) == 0)


def _num_running(url: str) -> float | None:
    try:
        with urlopen(url.removesuffix("/v1") + "/metrics") as reply:
            text = reply.read().decode()
    except HTTPError as error:
        error.close()
        return None
    found = re.search(r"^\w+:(?:requests_processing|num_requests_running)\S* (\S+)", text, re.M)
    return None if found is None else float(found[1])
