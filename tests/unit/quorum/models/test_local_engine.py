"""Which engine runs `local`."""

import pytest

from quorum.errors import QuorumError
from quorum.models import local_engine, openvino_engine
from quorum.models.llama_cpp.devices import Gpu
from quorum.models.local import model_file, processor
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
    assert uses_openvino(openvino_engine.form(), model_file.GGUF, **machine) == expected


PLAIN, VNNI = model_file.OPENVINO, model_file.OPENVINO_VNNI


@pytest.mark.parametrize(
    ("flags", "cached", "expected"),
    [
        ("avx2 avx512_vnni", [], VNNI),
        ("avx2 avx_vnni", [PLAIN, VNNI], VNNI),
        ("avx2 avx_vnni", [PLAIN], VNNI),
        ("avx2 avx512f avx512_4vnniw", [], PLAIN),
        ("avx2", [VNNI], PLAIN),
    ],
)
def test_the_form_suits_the_processor(uses_openvino, monkeypatch, tmp_path, flags, cached, expected):
    (tmp_path / "cpuinfo").write_text(f"flags : {flags}\n")
    monkeypatch.setattr(processor, "CPU_INFO", tmp_path / "cpuinfo")
    assert uses_openvino(model_file.GGUF, *cached) == (expected in cached)
    assert openvino_engine.form() == expected
    assert local_engine.is_downloaded() == (expected in cached)


def test_the_cached_gguf_file_answers_without_a_network(uses_openvino, capsys):
    with pytest.raises(QuorumError, match="no network"):
        uses_openvino()
    assert not uses_openvino(model_file.GGUF)
    assert "4-bit model in the cache" in capsys.readouterr().err
    assert not local_engine.is_downloaded()  # or a server that only reranks would start a download
