"""What `quorum env` finds on the machine it runs on."""

import json
import platform
import subprocess
import sys
import time
from importlib.metadata import version
from pathlib import Path

import pytest
import torch

from quorum.commands.env import (
    PURPOSES,
    Device,
    as_text,
    device_text,
    inspect_environment,
    missing_packages,
    missing_sandbox,
    threads,
)
from quorum.installation import dependencies, install_command


def test_lists_dependencies_with_their_extra_and_the_core_first() -> None:
    extras = dependencies()
    assert (extras["numpy"], extras["torch"]) == (None, "models")
    assert list(extras).index("numpy") < list(extras).index("torch")
    assert not {"quorum-math", "pytest"} & set(extras)


def test_a_dependency_for_another_machine_is_not_missed(monkeypatch: pytest.MonkeyPatch) -> None:
    markers = ('python_version < "3"', 'platform_machine == "abacus"', 'sys_platform == "none"', 'python_version > "3"')
    lines = [f'package{i}>=1; ({marker}) and extra == "local"' for i, marker in enumerate(markers)]
    monkeypatch.setattr("quorum.installation.requires", lambda _: lines)
    assert dependencies() == {"package3": "local"}


def test_every_extra_has_its_purpose() -> None:
    assert set(dependencies().values()) <= set(PURPOSES)


def test_versions_are_the_installed_ones() -> None:
    environment = inspect_environment()
    assert environment.quorum == version("quorum-math")
    assert environment.versions["numpy"] == version("numpy")
    assert environment.python == platform.python_version()
    assert environment.devices[-1].name == "cpu"


def test_missing_packages_come_with_the_command_that_installs_them() -> None:
    extras = {"numpy": None, "torch": "models", "peft": "models", "safetensors": "models", "ray": "ray"}
    versions = {**dict.fromkeys(extras), "safetensors": "0.4", "ray": "2.40"}
    numpy, models = missing_packages(extras, versions)
    assert (numpy.name, numpy.remedy) == ("numpy", install_command())
    assert (models.name, models.remedy) == ("torch, peft", install_command("models"))


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the sandbox")
def test_looks_for_the_sandbox_on_the_path(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    assert [program.name for program in missing_sandbox()] == ["bubblewrap"]
    (tmp_path / "bwrap").touch(mode=0o755)
    assert list(missing_sandbox()) == []


def test_the_text_names_every_dependency() -> None:
    environment = inspect_environment()
    text = as_text(environment)
    assert all(name in text for name in environment.versions)


def test_device_text() -> None:
    assert device_text(Device("cpu", "arm64", None, None)) == "cpu      arm64, bf16 unknown"
    assert device_text(Device("cuda:0", "GPU", 139.8, True)) == "cuda:0   GPU, 139.8 GiB, bf16 yes"


def test_threads(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("OMP_NUM_THREADS", "3")
    assert threads() == "3 (OMP_NUM_THREADS)"
    monkeypatch.delenv("OMP_NUM_THREADS")
    monkeypatch.setattr("quorum.models.threads._latest", (time.monotonic(), 1))
    monkeypatch.setattr(torch, "get_num_threads", lambda: 1)
    assert threads() == "1, or 1 for models below 50 million parameters"
    monkeypatch.setattr(torch, "get_num_threads", lambda: 4)
    assert threads() == "1, or 1 for models below 50 million parameters (4 possible; chosen by a quick trial)"


@pytest.mark.slow
def test_json_output_imports_only_torch() -> None:
    program = (
        "import sys; from quorum.cli import main; main(['env', '--json']); "
        "print({'transformers', 'matplotlib', 'sklearn', 'datasets'} & set(sys.modules), file=sys.stderr)"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert json.loads(done.stdout)["devices"][-1]["name"] == "cpu"
    assert done.stderr == "set()\n"
