"""`quorum env`: what is installed, what is missing, and which devices there are. Useful for bug reports."""

import argparse
import json
import os
import platform
import re
import shutil
import sys
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path

from quorum.installation import DISTRIBUTION, dependencies, install_command, installed_version

PURPOSES = {  # of the extras
    None: "everything",
    "api": "models behind a URL",
    "data": "DataFrames, Parquet files and public problem sets",
    "local": "the local model",
    "models": "running models in PyTorch",
    "postgres": "a server's history in PostgreSQL",
    "ray": "work on many machines",
    "serve": "the HTTP server",
    "train": "training",
    "vllm": "vLLM in this process",
}


@dataclass(frozen=True)
class Device:
    """A device that PyTorch can use.

    Attributes:
        memory_gib: its own memory; None if it shares the machine's.
        bf16: whether it has instructions for bfloat16; None if unknown.
    """

    name: str
    description: str
    memory_gib: float | None
    bf16: bool | None


@dataclass(frozen=True)
class Missing:
    """Something that is not installed, what needs it, and the command that installs it."""

    name: str
    needed_for: str
    remedy: str


@dataclass(frozen=True)
class Environment:
    """What this machine has. The version of a missing package is None."""

    quorum: str | None
    python: str
    platform: str
    num_cpus: int
    memory_gib: float | None
    versions: dict[str, str | None]
    threads: str | None
    devices: tuple[Device, ...]
    missing: tuple[Missing, ...]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--json", action="store_true", help="print JSON")


def run(args: argparse.Namespace) -> int:
    environment = inspect_environment()
    print(json.dumps(asdict(environment), indent=2) if args.json else as_text(environment))
    return 0


def inspect_environment() -> Environment:
    """Look at this machine. PyTorch is the only dependency that this imports."""
    extras = dependencies()
    versions = {name: installed_version(name) for name in extras}
    has_torch = versions.get("torch") is not None
    return Environment(
        quorum=installed_version(DISTRIBUTION),
        python=platform.python_version(),
        platform=platform.platform(),
        num_cpus=os.cpu_count() or 1,
        memory_gib=memory_gib(),
        versions=versions,
        threads=threads() if has_torch else None,
        devices=devices() if has_torch else (),
        missing=(*missing_packages(extras, versions), *missing_sandbox()),
    )


def memory_gib() -> float | None:
    """The machine's memory; None if unknown."""
    try:
        size = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    except AttributeError, ValueError, OSError:
        return None
    return round(size / 2**30, 1)


def threads() -> str:
    """How many threads models use on the CPU."""
    if "OMP_NUM_THREADS" in os.environ:
        return f"{os.environ['OMP_NUM_THREADS']} (OMP_NUM_THREADS)"
    import torch

    from quorum.models.threads import SMALL, fastest_num_threads

    most = torch.get_num_threads()
    trial = f" ({most} possible; chosen by a quick trial)" if most > 1 else ""
    return f"{fastest_num_threads()}, or 1 for models below {SMALL // 10**6} million parameters{trial}"


def devices() -> tuple[Device, ...]:
    """The devices that PyTorch can use, GPUs first."""
    import torch

    found = []
    for index in range(torch.cuda.device_count()):
        properties = torch.cuda.get_device_properties(index)
        memory = round(properties.total_memory / 2**30, 1)
        with torch.cuda.device(index):
            found.append(
                Device(
                    f"cuda:{index}", properties.name, memory, torch.cuda.is_bf16_supported(including_emulation=False)
                )
            )
    if torch.backends.mps.is_available():
        found.append(Device("mps", "Apple GPU", None, torch.backends.mps.is_macos_or_newer(14, 0)))
    return (*found, cpu())


def cpu() -> Device:
    """The processor. Systems other than Linux only report its architecture."""
    path = Path("/proc/cpuinfo")
    text = path.read_text() if path.exists() else ""
    model = re.search(r"^model name\s*: (.+)", text, flags=re.MULTILINE)
    # Without these instructions, PyTorch computes bf16 more slowly than float32.
    bf16 = bool(re.search(r"\b(avx512_|amx_)?bf16\b", text)) if text else None
    return Device("cpu", model[1] if model else platform.machine(), None, bf16)


def missing_packages(extras: Mapping[str, str | None], versions: Mapping[str, str | None]) -> Iterator[Missing]:
    """The packages that are not installed, by extra."""
    for extra in dict.fromkeys(extras.values()):
        names = [name for name, its_extra in extras.items() if its_extra == extra and versions[name] is None]
        if names:
            yield Missing(", ".join(names), PURPOSES[extra], install_command(extra))


def missing_sandbox() -> Iterator[Missing]:
    """The sandbox for Python programs, if this system supports it but lacks it."""
    if sys.platform == "linux" and not shutil.which("bwrap"):
        yield Missing("bubblewrap", "running Python programs in a sandbox", "apt-get install bubblewrap")


def as_text(environment: Environment) -> str:
    """The environment as text, one fact per line."""
    memory = "unknown" if environment.memory_gib is None else f"{environment.memory_gib} GiB"
    return "\n".join(
        [
            f"quorum    {environment.quorum or 'not installed. Run: ' + install_command()}",
            f"python    {environment.python}",
            f"platform  {environment.platform}",
            f"cpus      {environment.num_cpus}",
            f"memory    {memory}",
            *([] if environment.threads is None else [f"threads   {environment.threads}"]),
            *(["", "devices"] if environment.devices else []),
            *(f"  {device_text(device)}" for device in environment.devices),
            "",
            "packages",
            *(f"  {name:<24} {installed}" for name, installed in environment.versions.items() if installed),
            "",
            "not installed" if environment.missing else "nothing is missing",
            *(f"  {item.name}\n    for {item.needed_for}: {item.remedy}" for item in environment.missing),
        ]
    )


def device_text(device: Device) -> str:
    memory = "" if device.memory_gib is None else f", {device.memory_gib} GiB"
    bf16 = {True: "yes", False: "no", None: "unknown"}[device.bf16]
    return f"{device.name:<8} {device.description}{memory}, bf16 {bf16}"
