"""The GPU that llama.cpp finds, and the largest cache that fits beside a model."""

import functools
import importlib.util
import json
import platform
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from quorum.errors import QuorumError, explanation
from quorum.installation import pip_command
from quorum.models.llama_cpp.cache_size import CacheSize
from quorum.models.memory import GIB, available_bytes

PROBE = ("-m", "quorum.models.llama_cpp.library")
BUFFER_BYTES = GIB // 2
GPU_MARGIN_BYTES = GIB  # llama.cpp moves layers to the CPU until this much is free; see its `common/fit.cpp`
BUILD = "Build xllamacpp from source, which needs Rust: https://github.com/xorbitsai/xllamacpp"
CUDA_INDEX = "https://xorbitsai.github.io/xllamacpp/whl/cu128"
CUDA_PACKAGES = "nvidia-cuda-runtime-cu12 nvidia-cublas-cu12"
REQUIREMENT = "xllamacpp>=2026.10.11549,<2026.11"  # as in pyproject.toml


@dataclass(frozen=True, slots=True)
class Gpu:
    """The GPUs that llama.cpp uses, as one.

    Attributes:
        shares_memory: its memory is a part of the system's, as on a Mac.
    """

    free_bytes: int
    shares_memory: bool


@dataclass(frozen=True, slots=True)
class Placement:
    """Where a model runs, and the tokens that its cache has for all running samples."""

    context: int
    device: Literal["CPU", "GPU", "both"]


@functools.cache
def find_gpu() -> Gpu | None:
    """Metal on a Mac, or what the installed build of xllamacpp supports. A child process asks llama.cpp, once.

    Raises:
        QuorumError: llama.cpp does not start on this machine.
    """
    if importlib.util.find_spec("xllamacpp") is None:
        raise ModuleNotFoundError("No module named 'xllamacpp'", name="xllamacpp")
    done = subprocess.run([sys.executable, "-P", *PROBE], capture_output=True, text=True, errors="replace")
    if done.returncode == -signal.SIGILL:
        raise QuorumError(f"the prebuilt llama.cpp needs a processor with AVX2. {BUILD}")
    if done.returncode != 0:
        raise _cannot_start(" ".join(done.stderr.split())[-400:] or f"exit code {done.returncode}")
    report = json.loads(next(line for line in reversed(done.stdout.splitlines()) if line.startswith("{")))
    if "import_error" in report:
        raise _cannot_start(report["import_error"])
    for kind in ("GPU", "IGPU"):  # llama.cpp uses an integrated GPU only if there is no other
        if free := [one["memory_free"] for one in report["devices"] if one["type"].endswith(f"_{kind}")]:
            return Gpu(sum(free), shares_memory=kind == "IGPU" or sys.platform == "darwin")
    return None


def _cannot_start(said: str) -> QuorumError:
    if explained := explanation(ImportError(said)):
        return QuorumError(explained)
    fix = ""
    if re.search(r"libcudart|libcublas", said):
        fix = f" Its build for NVIDIA GPUs needs CUDA's libraries. Run: {pip_command()} {CUDA_PACKAGES}\n"
    elif "libcuda.so" in said:
        fix = " Its build for NVIDIA GPUs needs NVIDIA's driver.\n"
    back = f"To go back to the build for the CPU, run: {pip_command()} --force-reinstall '{REQUIREMENT}'"
    return QuorumError(f"llama.cpp does not start: {said.rstrip('.')}.{fix or ' '}{back}")


def place(name: str, num_bytes: int, *, cache: CacheSize, contexts: Sequence[int]) -> Placement:
    """The first of some contexts that fits into the GPU, or without one, into the system's memory.

    Given too large a context, llama.cpp would move layers to the CPU. If it must do so anyway, the last context leaves
    it the most room.

    Raises:
        QuorumError: not even the last one fits.
    """
    gpu, available = find_gpu(), available_bytes() - cache.checkpoint_bytes
    needed = {context: num_bytes + cache.num_bytes(context) + BUFFER_BYTES for context in contexts}
    on_gpu = 0 if gpu is None else max(gpu.free_bytes - GPU_MARGIN_BYTES, 0)
    if gpu is not None and gpu.shares_memory:
        on_gpu = max(min(on_gpu, available), 0)
    else:
        available += on_gpu
    for context in contexts:
        if needed[context] <= (on_gpu or available):
            return Placement(context, "GPU" if on_gpu else "CPU")
    least = needed[contexts[-1]]
    if least <= available:
        return Placement(contexts[-1], "both")
    least_gib, free_gib = (least + cache.checkpoint_bytes) / GIB, (available + cache.checkpoint_bytes) / GIB
    raise QuorumError(
        f"{name} needs {least_gib:.1f} GiB of memory, and {free_gib:.1f} GiB are free. Close other programs, "
        "or name a smaller GGUF file, or a model on a server: --generator URL#MODEL."
    )


def check_fits(name: str, num_bytes: int) -> None:
    """Raise QuorumError if a model's weights alone are too large. Its file, which tells the rest, is not here yet."""
    place(name, num_bytes, cache=CacheSize(), contexts=[0])


def device_note(name: str, placement: Placement) -> str:
    """Where a model runs, and how to use an NVIDIA GPU that llama.cpp does not find."""
    if placement.device == "GPU":
        return f"{name} runs on the GPU."
    if (gpu := find_gpu()) is not None:
        where = "partly on the CPU" if placement.device == "both" else "on the CPU"
        return (
            f"{name} runs {where}, because the GPU has only {gpu.free_bytes / GIB:.1f} GiB free. A smaller GGUF file "
            "would be faster."
        )
    if shutil.which("nvidia-smi") is None:
        if (sys.platform, platform.machine()) == ("linux", "aarch64"):
            return f"{name} runs on the CPU. The prebuilt llama.cpp lacks the fast kernels for ARM. {BUILD}"
        return f"{name} runs on the CPU, on llama.cpp."
    pip = pip_command()  # the libraries come first, so that a failure leaves the working build
    install = f"{pip} {CUDA_PACKAGES} && {pip} --force-reinstall --index-url {CUDA_INDEX} '{REQUIREMENT}'"
    return f"{name} runs on the CPU. To use your NVIDIA GPU, run: {install}"
