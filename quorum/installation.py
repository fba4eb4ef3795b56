"""Quorum's extras, and the command that adds one to this installation.

Quorum is not on PyPI, so the command names the folder or URL that it was installed from.
"""

import json
import re
import shlex
import shutil
import sys
from importlib.metadata import PackageNotFoundError, distribution, requires, version
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit
from urllib.request import url2pathname

DISTRIBUTION = "quorum-math"
REAL_MODEL_NOTE = "To use a real model, run: "
INCLUDED: dict[str | None, tuple[str, ...]] = {"train": ("data", "models"), "local": ("api",)}  # extras in extras
_PROJECTS = {"sklearn": "scikit-learn"}  # packages whose project has another name


def dependencies() -> dict[str, str | None]:
    """Each dependency with its extra; None for the core, which comes first. Empty if Quorum is not installed.

    Leaves out those for tests, and those for another system, processor or Python.
    """
    from packaging.requirements import Requirement

    try:
        requirements = requires(DISTRIBUTION) or []
    except PackageNotFoundError:
        return {}
    found: dict[str, str | None] = {}
    for requirement in map(Requirement, requirements):
        named = re.search(r'extra == "([^"]+)"', str(requirement))
        extra = named[1] if named else None
        applies = requirement.marker is None or requirement.marker.evaluate({"extra": extra or ""})
        if applies and requirement.name != DISTRIBUTION and extra != "dev":
            found[requirement.name] = extra
    return dict(sorted(found.items(), key=lambda item: item[1] or ""))


def extra_with(package: str) -> str | None:
    """The extra that installs a package, by its import name; None if there is none."""
    return dependencies().get(_PROJECTS.get(package, package))


def installed_version(name: str) -> str | None:
    """The version of a distribution; None if it is not installed."""
    try:
        return version(name)
    except PackageNotFoundError:
        return None


def install_command(extra: str | None = None) -> str:
    """The command that installs Quorum with an extra, from where it came and with the tool that installed it."""
    prefix = Path(sys.prefix)
    origin = json.loads(_metadata("direct_url.json") or "{}")
    if (prefix / "uv-receipt.toml").exists():
        return f"uv tool install --force {_requirement(origin, _with_installed(extra))}"
    if (prefix / "pipx_metadata.json").exists():
        return f"pipx install --force {_requirement(origin, _with_installed(extra))}"
    if re.fullmatch(r"archive-v\d+", prefix.resolve().parent.name):  # where uvx keeps its environments
        return f"uvx --from {_requirement(origin, _with_installed(extra))} quorum {shlex.join(sys.argv[1:])}"
    editable = "-e " if origin.get("dir_info", {}).get("editable") else ""
    return f"{pip_command()} {editable}{_requirement(origin, [extra] if extra else [])}"


def local_model_command(command: str, *arguments: str) -> str:
    """A command with `--generator local` that works as printed: it first installs what is missing."""
    program = "quorum" if shutil.which("quorum") else f"{shlex.quote(sys.executable)} -m quorum"
    line = f"{program} {shlex.join([command, '--generator', 'local', *arguments])}"
    return line if installed_version("xllamacpp") else f"{install_command('local')} && {line}"


def _metadata(name: str) -> str | None:
    try:
        return distribution(DISTRIBUTION).read_text(name)
    except PackageNotFoundError:
        return None


def pip_command() -> str:
    """The start of a command that installs into this environment, which need not be the active one."""
    python = shlex.quote(sys.executable)
    if (_metadata("INSTALLER") or "").strip() == "uv":
        return f"uv pip install --python {python}"
    is_active = Path(shutil.which("pip") or "").parent == Path(sys.executable).parent
    return "pip install" if is_active else f"{python} -m pip install"


def _with_installed(extra: str | None) -> list[str]:
    """An extra and those that are installed, for tools that replace the environment."""
    extras = dependencies()
    missing = {its_extra for name, its_extra in extras.items() if installed_version(name) is None}
    return sorted(name for name in {*extras.values()} - missing | {extra} if name)


def _requirement(origin: dict[str, Any], extras: list[str]) -> str:
    """Quorum with extras, quoted for a shell.

    Args:
        origin: the contents of direct_url.json; see PEP 610.
    """
    wanted = f"[{','.join(extras)}]" if extras else ""
    url = origin.get("url", "")
    if vcs := origin.get("vcs_info"):
        return shlex.quote(f"{DISTRIBUTION}{wanted} @ {vcs['vcs']}+{url}@{vcs['commit_id']}")
    if url and not url.startswith("file:"):
        return shlex.quote(f"{DISTRIBUTION}{wanted} @ {url}")
    if url and Path(path := url2pathname(urlsplit(url).path)).exists():
        return shlex.quote(f"{path}{wanted}")
    return f"{shlex.quote(f'.{wanted}')} (in a clone of Quorum)"
