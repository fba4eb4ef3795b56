"""Why the sandbox does not work on this machine, and how to change that."""

import contextlib
import re
import shutil
from pathlib import Path

ROOT = Path("/")
_IS_FORBIDDEN = re.compile(r"bwrap: .*(?:namespace|not permitted|permission denied)", re.IGNORECASE)
_SYSCTLS = {"kernel.unprivileged_userns_clone": 1, "user.max_user_namespaces": 10_000}  # 0 turns namespaces off


def advice(error: str) -> str:
    """The message for what a trial of the sandbox has printed."""
    reason = error.rpartition("\n")[2].rstrip(".")
    if "Unknown option" in error:
        return f"bubblewrap is too old ({reason}). Install version 0.5 or later."
    if _IS_FORBIDDEN.search(error):
        return f"bubblewrap cannot start a program: {reason}. Allow user namespaces. {_allow_namespaces()}"
    if re.search(r"memory|map segment", error, re.IGNORECASE):
        return f"Python has too little memory in the sandbox: {reason}. Raise `ulimit -v` to 2097152 or more."
    return (
        f"Python does not work in the sandbox: {reason}. It sees only /usr, /lib and its own installation. Install "
        "Quorum with the system's Python, or with one from uv or conda."
    )


def _allow_namespaces() -> str:
    if (ROOT / ".dockerenv").exists() or (ROOT / "run/.containerenv").exists():
        return "Start the container with: --security-opt seccomp=unconfined --security-opt apparmor=unconfined"
    if _sysctl("kernel.apparmor_restrict_unprivileged_userns") == "1":
        profile = f"abi <abi/4.0>, profile bwrap {shutil.which('bwrap')} flags=(unconfined) {{ userns, }}"
        path = "/etc/apparmor.d/bwrap"
        command = f"echo '{profile}' | sudo tee {path} && sudo apparmor_parser -r {path}"
        return f"AppArmor forbids them. Run: {command}"
    for name, value in _SYSCTLS.items():
        if _sysctl(name) == "0":
            return f"They are turned off. Run: sudo sysctl {name}={value}"
    return "In a systemd unit, set RestrictNamespaces=no; in a container, turn off seccomp."


def _sysctl(name: str) -> str | None:
    with contextlib.suppress(OSError):
        return (ROOT / "proc/sys" / name.replace(".", "/")).read_text(encoding="ascii").strip()
    return None
