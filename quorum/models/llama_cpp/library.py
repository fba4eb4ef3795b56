"""Import llama.cpp. Only child processes do: it starts CUDA or Metal, after which a fork is unsafe, and it can crash.

Run as a module, this file prints the devices that llama.cpp finds.
"""

import ctypes
import importlib
import json
import re
import sys
from pathlib import Path
from typing import Any

_CUDA_LIBRARY = re.compile(r"lib(?:cudart|cublas\w*)\.so[.\d]*")


def import_xllamacpp() -> Any:
    """Its build for CUDA needs libraries that a driver lacks. pip installs them where the system does not look."""
    loaded = set()
    while True:
        try:
            return importlib.import_module("xllamacpp")
        except ImportError as error:
            missing = _CUDA_LIBRARY.match(str(error))
            library = _from_pip(missing[0]) if missing else None
            if library is None or library in loaded:
                raise
            loaded.add(library)
            try:
                ctypes.CDLL(str(library), mode=ctypes.RTLD_GLOBAL)
            except OSError as failure:
                raise ImportError(str(failure)) from error


def _from_pip(name: str) -> Path | None:
    return next((path for folder in sys.path for path in Path(folder).glob(f"nvidia/*/lib/{name}")), None)


def _report() -> dict[str, Any]:
    try:
        devices = import_xllamacpp().get_device_info()
    except ImportError as error:
        return {"import_error": str(error)}
    return {"devices": [{"type": one["type"].name, "memory_free": one["memory_free"]} for one in devices]}


if __name__ == "__main__":
    print(f"\n{json.dumps(_report())}")  # on a line of its own, since drivers print too
