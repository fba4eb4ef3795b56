"""Whether the prebuilt llama.cpp suits this processor."""

import platform
import re
import signal
import subprocess
import sys
from functools import cache
from pathlib import Path

from quorum.errors import QuorumError

CPU_INFO = Path("/proc/cpuinfo")
BUILD = "Build xllamacpp from source, which needs Rust: https://github.com/xorbitsai/xllamacpp"
PROBE = "import xllamacpp; xllamacpp.get_device_info()"


@cache
def check_processor() -> None:
    """Raise QuorumError where llama.cpp would crash. A build from source needs no AVX2, so a child process tries it."""
    if platform.machine() != "x86_64" or not CPU_INFO.is_file() or re.search(r"\bavx2\b", CPU_INFO.read_text()):
        return
    if subprocess.run([sys.executable, "-P", "-c", PROBE], capture_output=True).returncode == -signal.SIGILL:
        raise QuorumError(f"the prebuilt llama.cpp needs a processor with AVX2. {BUILD}")


def speed_advice() -> str:
    is_arm_linux = (sys.platform, platform.machine()) == ("linux", "aarch64")
    return f" The prebuilt llama.cpp lacks the fast kernels for ARM. {BUILD}" if is_arm_linux else ""
