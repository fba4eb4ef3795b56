"""A part of a file of problems, named as in Python: `problems.csv[:40]`."""

import re
from pathlib import Path

WHOLE = slice(None)
_SLICED = re.compile(r"(?P<file>.+)\[(?P<start>-?\d+)?:(?P<stop>-?\d+)?\]", re.DOTALL)


def file_and_slice(path: Path) -> tuple[Path, slice]:
    """The file that a path names, and which of its problems. A file with brackets in its own name is read whole."""
    match = _SLICED.fullmatch(str(path))
    if match is None or path.exists() or not Path(match["file"]).is_file():
        return path, WHOLE
    start, stop = (None if text is None else int(text) for text in (match["start"], match["stop"]))
    return Path(match["file"]), slice(start, stop)
