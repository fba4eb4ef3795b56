"""Problem sets by name in recipes, such as `math:train[200:]`, in place of files that someone has to prepare.

A whole split is downloaded once and kept as a file. Public sets are often sorted by subject, so a slice counts in a
fixed shuffled order, the same on every machine. A slice of a file, such as `p.csv[:40]`, counts in the file's order.
"""

import itertools
import json
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from pydantic import BaseModel

from quorum.errors import InputError, unknown
from quorum.problems.held_out import HeldOut, problem_hash
from quorum.problems.programs import gsm_python
from quorum.problems.read import SETS, ProblemOptions, load_problems, read_problems, report_skipped, sliced_records
from quorum.problems.sets import ProblemRow
from quorum.problems.words import WORDS, words
from quorum.runs.resuming import lines_hash
from quorum.samples.formats.slices import WHOLE, file_and_slice
from quorum.samples.rows import ReadCounts
from quorum.samples.write import atomic_file, write_lines
from quorum.terminal import say

Generated = Callable[[str, int, int], Iterable[ProblemRow]]
"""Makes the problems of an endless set: (split, first problem, number of problems)."""

GSM_PYTHON = "gsm-python"
_NAME = re.compile(r"(?P<set>[a-z][\w-]+):(?P<split>\w+)(?:\[(?P<start>\d*):(?P<stop>\d*)\])?")
_HELD_OUT = re.compile(r"(?:^|\.)(?:(?:test|transfer|evaluation|validation\w*)\.(?:problems|path)|disjoint_from\.\d+)$")


def with_problem_files[Recipe: BaseModel](
    recipe: Recipe, *, generated: Mapping[str, Generated] | None = None
) -> Recipe:
    """The recipe with files in place of its named sets and of its slices of files.

    Named sets that are trained on lose the problems that the recipe holds out for validation and tests. MATH, for
    example, has near duplicates within and between its splits.

    Args:
        generated: further sets by name.

    Raises:
        InputError: a set or split does not exist or cannot be downloaded, or a slice is empty.
    """
    paths = dict(_paths(recipe, ""))
    slices = {place: _stored_slice(path) for place, path in paths.items() if file_and_slice(path)[1] != WHOLE}
    paths |= slices
    named = {place: match for place, path in paths.items() if (match := _match(path))}
    rows = partial(_rows, generated=generated or {})
    files = {place: _stored(match, rows(match)) for place, match in named.items() if _HELD_OUT.search(place)}
    if len(files) < len(named):
        held_out = [HeldOut.read(path) for place, path in (paths | files).items() if _HELD_OUT.search(place)]
        files |= {place: _stored(m, _apart(m, rows(m), held_out)) for place, m in named.items() if place not in files}
    replaced: Recipe = _with_paths(recipe, "", slices | files)
    return replaced


def cache_folder() -> Path:
    """Where splits are kept, as `SET-SPLIT.jsonl`. A machine without a network can be given these files."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "quorum", "problems")


def _match(path: Path) -> re.Match[str] | None:
    return None if path.exists() else _NAME.fullmatch(str(path))


def _rows(name: re.Match[str], *, generated: Mapping[str, Generated]) -> list[ProblemRow]:
    start, stop = int(name["start"] or 0), int(name["stop"]) if name["stop"] else None
    if name["set"] in generated:
        if stop is None:
            raise InputError(f"{name[0]}: this set never ends. Name a slice, such as {name['set']}:train[:10000].")
        return list(generated[name["set"]](name["split"], start, max(0, stop - start)))
    if name["set"] not in (*SETS, GSM_PYTHON, WORDS):
        raise unknown("problem set", name["set"], [*SETS, GSM_PYTHON, WORDS, *generated])
    rows = _split(name["set"], name["split"])
    return rows if name["start"] is None else sorted(rows, key=lambda row: problem_hash(row.problem))[start:stop]


def _split(problem_set: str, split: str) -> list[ProblemRow]:
    """All problems of a split, from the cache if it has them."""
    path = cache_folder() / f"{problem_set}-{split}.jsonl"
    if path.exists():  # perhaps the set's original file, which a user has put here
        counts = ReadCounts()
        rows = list(read_problems([path], options=ProblemOptions(skip_bad_rows=True), counts=counts))
        report_skipped(counts)
        return rows
    if problem_set == WORDS:
        return words(split, _split)
    if problem_set == GSM_PYTHON:
        return list(gsm_python(_split("gsm8k", "test" if split == "test" else "train"), split=split))
    try:
        rows = list(load_problems(SETS[problem_set], split=split))
    except InputError as error:
        reason = str(error).partition(" Check the name")[0]
        raise InputError(f"{reason} Check the split and the network, or save its problems as {path}.") from error
    _write(path, [row.to_json() for row in rows])
    return list(read_problems([path]))  # as later runs get them, or their stages would count as changed


def _apart(name: re.Match[str], rows: Sequence[ProblemRow], held_out: Sequence[HeldOut]) -> list[ProblemRow]:
    kept = [row for row in rows if all(problems.find(row.problem) is None for problems in held_out)]
    if len(kept) < len(rows) and os.environ.get("RANK", "0") == "0":
        say(f"{name[0]}: leaving out {len(rows) - len(kept):,} of {len(rows):,} problems, which are held out")
    return kept


def _stored(name: re.Match[str], rows: Sequence[ProblemRow]) -> Path:
    if not rows:
        raise InputError(f"{name[0]}: this leaves no problems. Choose another split or slice.")
    return _file_with([row.to_json() for row in rows], name=f"{name['set']}-{name['split']}")


def _stored_slice(path: Path) -> Path:
    file, part = file_and_slice(path)
    lines = [json.dumps(record, ensure_ascii=False, default=str) for record in sliced_records(file, part)]
    return _file_with(lines, name=file.name)


def _file_with(lines: Sequence[str], *, name: str) -> Path:
    """A file with the lines. Its name changes with its content, so runs never disturb each other."""
    path = cache_folder() / "slices" / f"{name}-{lines_hash(lines)[:12]}.jsonl"
    if not path.exists():
        _write(path, lines)
    return path


def _write(path: Path, lines: Iterable[str]) -> None:
    try:
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)  # slices hold the user's own problems
    except OSError as error:
        raise InputError(f"{path.parent}: cannot write here: {error.strerror}. Set XDG_CACHE_HOME.") from error
    with atomic_file(path) as file:
        write_lines(lines, file)


def _parts(value: Any) -> Iterable[tuple[Any, Any]]:
    """The fields of a section, or the elements of a tuple."""
    return value if isinstance(value, BaseModel) else enumerate(value) if isinstance(value, tuple) else ()


def _paths(value: Any, place: str) -> Iterator[tuple[str, Path]]:
    """All paths in a part of a recipe, with their dotted places."""
    if isinstance(value, Path):
        yield place, value
    yield from itertools.chain.from_iterable(_paths(part, f"{place}.{key}") for key, part in _parts(value))


def _with_paths(value: Any, place: str, paths: Mapping[str, Path]) -> Any:
    """A part of a recipe with other paths. What does not change stays the same object, and unset if it was."""
    if place in paths:
        return paths[place]
    parts = dict(_parts(value))
    changed = {
        key: new for key, part in parts.items() if (new := _with_paths(part, f"{place}.{key}", paths)) is not part
    }
    if not changed:
        return value
    return value.model_copy(update=changed) if isinstance(value, BaseModel) else tuple((parts | changed).values())
