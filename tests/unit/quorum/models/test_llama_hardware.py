"""llama.cpp on hardware that is simulated: GPUs by a stand-in for xllamacpp, and processors by their files in /sys."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from quorum.errors import InputError, QuorumError
from quorum.models.llama_cpp import devices
from quorum.models.llama_cpp.cache_size import CacheSize
from quorum.models.llama_cpp.devices import Gpu, Placement
from quorum.models.llama_engine import CONTEXTS, LOCAL_CACHE
from quorum.models.local import processor
from quorum.models.memory import GIB

LOCAL_BYTES = 1_900_000_000


def placed(monkeypatch, gpu, *, system_gib=16.0, num_bytes=LOCAL_BYTES, cache=LOCAL_CACHE):
    monkeypatch.setattr(devices, "find_gpu", lambda: gpu)
    monkeypatch.setattr(devices, "available_bytes", lambda: int(system_gib * GIB))
    return devices.place("It", num_bytes, cache=cache, contexts=CONTEXTS)


@pytest.mark.parametrize(
    ("free_gib", "context", "device", "note"),
    [
        (7.5, 32_768, "GPU", "It runs on the GPU."),
        (5.0, 16_384, "GPU", "It runs on the GPU."),
        (3.9, 8_192, "GPU", "It runs on the GPU."),
        (3.0, 8_192, "both", "It runs partly on the CPU, because the GPU has only 3.0 GiB free."),
        (0.5, 32_768, "CPU", "It runs on the CPU, because the GPU has only 0.5 GiB free."),
    ],
)
def test_the_cache_shrinks_before_layers_leave_the_gpu(free_gib, context, device, note, monkeypatch):
    placement = placed(monkeypatch, Gpu(int(free_gib * GIB), shares_memory=False))
    assert placement == Placement(context, device)
    assert devices.device_note("It", placement).startswith(note)


def test_without_a_gpu_the_cache_follows_the_free_memory(monkeypatch):
    assert [placed(monkeypatch, None, system_gib=gib).context for gib in (5, 4, 3)] == list(CONTEXTS)
    with pytest.raises(QuorumError, match=r"needs 2.8 GiB of memory, and 2.5 GiB are free.*smaller GGUF file"):
        placed(monkeypatch, None, system_gib=2.5)


def test_recurrent_states_take_room_on_the_gpu_and_their_checkpoints_in_the_system(monkeypatch):
    hybrid = {"num_bytes": 4 * GIB, "cache": CacheSize(per_slot=GIB // 8)}
    assert placed(monkeypatch, Gpu(6 * GIB, shares_memory=False), **hybrid).device == "both"
    with pytest.raises(QuorumError, match=r"needs 7.5 GiB of memory, and 7.0 GiB are free"):
        placed(monkeypatch, None, system_gib=7, **hybrid)


def test_only_a_card_adds_memory(monkeypatch):
    large = {"system_gib": 16, "num_bytes": 18 * GIB}
    assert placed(monkeypatch, Gpu(23 * GIB, shares_memory=False), **large) == Placement(32_768, "GPU")
    with pytest.raises(QuorumError, match=r"16.0 GiB are free"):
        placed(monkeypatch, Gpu(23 * GIB, shares_memory=True), **large)


def test_names_the_build_and_the_libraries_for_an_nvidia_gpu(monkeypatch):
    placement = placed(monkeypatch, None)
    monkeypatch.setattr(shutil, "which", lambda name: name)
    pattern = "runs on the CPU.*runtime-cu12 nvidia-cublas-cu12 && .*pip install.*cu128 '(xllamacpp.*<.*)'"
    advice = re.search(pattern, devices.device_note("It", placement))
    assert f'"{advice[1]}"' in (Path(__file__).parents[4] / "pyproject.toml").read_text()


@pytest.fixture
def site(tmp_path, monkeypatch):
    """A folder from which child processes import before any other."""
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join([str(tmp_path), os.environ.get("PYTHONPATH", "")]))
    monkeypatch.chdir(tmp_path)  # for a core dump
    return tmp_path


def stand_in(*kinds, first="pass"):
    """The source of a module that lists devices as xllamacpp does, each with a GiB."""
    return f"""{first}
from types import SimpleNamespace as Kind
print("ggml_cuda_init: found devices")
get_device_info = lambda: [dict(type=Kind(name="GGML_BACKEND_DEVICE_TYPE_" + k), memory_free=2**30) for k in {kinds}]
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kinds", "gpu"),
    [
        (("CPU", "ACCEL"), None),
        (("GPU", "IGPU", "GPU", "CPU"), Gpu(2 * GIB, shares_memory=sys.platform == "darwin")),
        (("IGPU", "CPU"), Gpu(GIB, shares_memory=True)),
    ],
)
def test_a_child_process_finds_the_gpus(kinds, gpu, site):
    (site / "xllamacpp.py").write_text(stand_in(*kinds))
    assert devices.find_gpu.__wrapped__() == gpu


@pytest.mark.slow
def test_the_process_that_asks_never_imports_llama_cpp():
    script = "import sys, quorum.models.llama_engine as e; e.find_gpu(); sys.exit('xllamacpp' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", script]).returncode == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("import signal; signal.raise_signal(signal.SIGILL)", "needs a processor with AVX2"),
        ("raise ImportError('libgomp.so.1: cannot open shared object file')", "apt-get install libgomp1"),
        ("raise ImportError('libcuda.so.1: cannot open shared object file')", "NVIDIA's driver.\nTo go back"),
        ("import os; os.abort()", "does not start: exit code -6. To go back"),
    ],
)
def test_a_build_that_cannot_start_is_explained(source, message, site):
    (site / "xllamacpp.py").write_text(source)
    with pytest.raises(QuorumError, match=message):
        devices.find_gpu.__wrapped__()


def compile_library(path, *needed):
    path.parent.mkdir(parents=True, exist_ok=True)
    command = ["cc", "-shared", "-o", path, f"-Wl,-soname,{path.name},--no-as-needed", *needed, "-xc", os.devnull]
    subprocess.run(command, check=True)
    return path


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="does not apply: the build for CUDA is for Linux")
def test_the_build_for_cuda_finds_the_libraries_from_pip_or_names_them(site):
    """Empty libraries that the real linker loads. No system has their version."""
    runtime = compile_library(site / "later/cuda_runtime/lib/libcudart.so.99")
    blas = compile_library(site / "later/cublas/lib/libcublas.so.99")
    extension = compile_library(site / "extension.so", runtime, blas)
    load = f"import ctypes\ntry: ctypes.CDLL({str(extension)!r})\nexcept OSError as e: raise ImportError(str(e))"
    (site / "xllamacpp.py").write_text(stand_in("GPU", first=load))
    with pytest.raises(QuorumError, match=r"libcudart.*nvidia-cublas-cu12\nTo go back.*--force-reinstall 'xllamacpp"):
        devices.find_gpu.__wrapped__()
    (site / "later").rename(site / "nvidia")
    assert devices.find_gpu.__wrapped__() == Gpu(GIB, shares_memory=False)


def simulate(monkeypatch, folder, siblings, *, fast=None, allowed=None, quota=99):
    """`siblings` has the list of each logical CPU's core."""
    for cpu, listed in enumerate(siblings):
        (topology := folder / f"system/cpu/cpu{cpu}/topology").mkdir(parents=True)
        (topology / "thread_siblings_list").write_text(f"{listed}\n")
    if fast is not None:
        (folder / "cpu_core").mkdir()
        (folder / "cpu_core/cpus").write_text(f"{fast}\n")
    monkeypatch.delenv(processor.THREADS, raising=False)
    monkeypatch.setattr(processor, "DEVICES", folder)
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: set(allowed or range(len(siblings))), raising=False)
    monkeypatch.setattr(processor, "num_workers", lambda: quota)


ALDER_LAKE = [f"{cpu & ~1}-{cpu | 1}" for cpu in range(12)] + list(range(12, 20))


@pytest.mark.parametrize(
    ("siblings", "options", "num_threads"),
    [
        pytest.param(range(20), {"fast": "0-7"}, 8, id="Arrow Lake"),
        pytest.param(range(20), {"fast": "0-1,6-9,18-19"}, 8, id="fast cores among the others"),
        pytest.param(range(8), {"fast": "0-3"}, 4, id="Lunar Lake"),
        pytest.param(ALDER_LAKE, {"fast": "0-11"}, 6, id="Alder Lake"),
        pytest.param(ALDER_LAKE, {"fast": "0-11", "allowed": [12, 13, 14]}, 3, id="only efficient cores allowed"),
        pytest.param([f"{cpu % 8},{cpu % 8 + 8}" for cpu in range(16)], {}, 8, id="Ryzen"),
        pytest.param(range(64), {"quota": 2}, 2, id="container"),
        pytest.param([], {"allowed": [0, 1, 2]}, 3, id="no topology"),
    ],
)
def test_one_thread_for_each_physical_performance_core(siblings, options, num_threads, tmp_path, monkeypatch):
    simulate(monkeypatch, tmp_path, siblings, **options)
    assert processor.num_threads() == num_threads


@pytest.mark.parametrize("wrong", ["0", "-1", "2.5", "all"])
def test_the_user_sets_the_number_of_threads(wrong, monkeypatch):
    monkeypatch.setenv("QUORUM_THREADS", "37")
    assert processor.num_threads() == 37
    monkeypatch.setenv("QUORUM_THREADS", wrong)
    with pytest.raises(InputError, match="QUORUM_THREADS must be"):
        processor.num_threads()
