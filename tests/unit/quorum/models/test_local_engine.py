"""Which engine runs `local`."""

import pytest

from quorum.errors import QuorumError
from quorum.models import local_engine
from quorum.models.llama_cpp.devices import Gpu
from quorum.models.local import model_file
from quorum.models.memory import GIB
from tests.tiny_openvino import HAS_OPENVINO, NOT_X86

pytestmark = pytest.mark.skipif(not HAS_OPENVINO, reason=NOT_X86)


@pytest.fixture
def uses_openvino(monkeypatch, tmp_path):
    """On a machine without a network, whose cache has some forms of the model."""

    def offline(name):
        raise QuorumError("no network.")

    def choose(*cached, machine="x86_64", gpu=None, gib=8):
        monkeypatch.setattr(local_engine.platform, "machine", lambda: machine)
        monkeypatch.setattr(local_engine, "find_gpu", lambda: gpu)
        monkeypatch.setattr(local_engine, "available_bytes", lambda: gib * GIB)
        for form in cached:
            form.path.parent.mkdir(parents=True, exist_ok=True)
            form.path.touch()
        return local_engine.uses_openvino.__wrapped__()

    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr(model_file, "_described", offline)
    return choose


@pytest.mark.parametrize(
    ("machine", "expected"),
    [({}, True), ({"gib": 4.9}, False), ({"machine": "aarch64"}, False), ({"gpu": Gpu(8 * GIB, False)}, False)],
)
def test_openvino_needs_x86_and_memory_and_yields_to_a_gpu(uses_openvino, machine, expected):
    assert uses_openvino(model_file.OPENVINO, model_file.GGUF, **machine) == expected


def test_the_cached_gguf_file_answers_without_a_network(uses_openvino, capsys):
    with pytest.raises(QuorumError, match="no network"):
        uses_openvino()
    assert not uses_openvino(model_file.GGUF)
    assert "4-bit model in the cache" in capsys.readouterr().err
    assert not local_engine.is_downloaded()  # or a server that only reranks would start a download
