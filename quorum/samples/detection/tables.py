"""Find the tables in a file that is one JSON object.

Their records are in a list under a key, in an object with an id or a name for each, or in one list per column.
"""

import itertools
import json
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from quorum.samples.fields.columns import NAMES, column_named
from quorum.samples.fields.parse import shown_keys
from quorum.samples.fields.paths import MAX_TUPLE

Records = list[dict[str, Any]]
Tables = dict[str, Records]  # place in the object, such as `details.direct` -> records
ALL = "all"  # the place of a table that all lists of the object form
MAX_DEPTH = 6  # of a table in the object
MAX_TABLES = 1_000  # that are looked at
_MIN_WORDS = 3  # of a key that is a question


def find_table(value: Mapping[str, Any], fits: Callable[[Records], bool]) -> Records | None:
    """The records of the only table of an object that fits; None if there is none.

    Raises:
        ValueError: there are several.
    """
    tables = fitting_tables(value, fits)
    if len(tables) > 1:
        raise ValueError(f"{several(tables)}. Choose one with --records {next(iter(tables))}")
    return next(iter(tables.values()), None)


def several(tables: Tables) -> str:
    return f"the file has {len(tables)} tables: {shown_keys(tables)}"


def fitting_tables(value: Mapping[str, Any], fits: Callable[[Records], bool]) -> Tables:
    """The different tables of an object that fit. Only without any, one that several lists form together."""
    tables = {place: records for place, records in itertools.islice(_tables(value), MAX_TABLES) if fits(records)}
    tables = {place: records for place, records in tables.items() if not _is_wrapper(place, tables)}
    tables = _distinct({place: records for place, records in tables.items() if not _has_parent(place, tables)})
    size = max(map(len, tables.values()), default=0)
    tables = dict(sorted(tables.items(), key=lambda table: 2 * len(table[1]) < size))  # excerpts come last
    joined = ((place, records) for place, records in _joined_tables(value) if fits(records))
    return tables or dict(itertools.islice(joined, 1))


def table_at(value: Mapping[str, Any], place: str) -> Records | None:
    """The records at a place that the user named, such as `details.direct`; None if there are none."""
    tables = itertools.chain(_tables(value), _joined_tables(value))
    return next((records for name, records in tables if place in (name, name or ALL)), None) or _runs_at(value, place)


def place_of_runs(value: Mapping[str, Any], tables: Tables) -> str | None:
    """The place of all tables, such as `*.results`, if they are runs on the same problems; otherwise None."""
    places = [place.split(".") for place in tables]
    start = _shared_start([place[:-1] for place in places])
    end = _shared_start([place[: len(start) : -1] for place in places])
    place = ".".join([*start, "*", *reversed(end)])
    return place if len(_runs_at(value, place) or ()) == sum(map(len, tables.values())) else None


def _shared_start(places: list[list[str]]) -> list[str]:
    shared = itertools.takewhile(lambda keys: len(set(keys)) == 1, zip(*places, strict=False))
    return [keys[0] for keys in shared]


def _runs_at(value: Mapping[str, Any], place: str) -> Records | None:
    """The records of several runs on the same problems, with the key that `*` stands for as their model."""
    start, star, end = place.partition("*")
    if not star:
        return None
    runs = {
        name.removeprefix(start).removesuffix(end): records
        for name, records in itertools.islice(_tables(value), MAX_TABLES)
        if name.startswith(start) and name.endswith(end) and column_named(NAMES["problem"], records[0])
    }
    questions = [{str(r.get(column_named(NAMES["problem"], r) or "")) for r in records} for records in runs.values()]
    if len(runs) < 2 or 2 * len(set.intersection(*questions)) <= max(map(len, questions)):
        return None
    return [record for key, records in runs.items() for record in with_model(records, {"model": key})]


def joining_place(value: Mapping[str, Any], tables: Tables) -> str | None:
    """The place at which several tables are one; None if there is none."""
    places = (place for place, _ in _joined_tables(value))
    return next(
        (place or ALL for place in places if all(not place or name.startswith(f"{place}.") for name in tables)), None
    )


def _is_wrapper(place: str, tables: Tables) -> bool:
    """Whether a single record only holds a table: `{"run": {"results": [...]}}`."""
    inside = f"{place}." if place else ""
    return len(tables[place]) == 1 and any(
        name != place and name.startswith(inside) and len(records) > 1 for name, records in tables.items()
    )


def _has_parent(place: str, tables: Tables) -> bool:
    """Whether a table lies inside a record of another one."""
    return any(place != other and place.startswith(f"{other}." if other else "") for other in tables)


def _distinct(tables: Tables) -> Tables:
    """The tables without those that only repeat records of another one, such as the wrong ones."""
    if len(tables) < 2:
        return tables
    contents = {place: Counter(json.dumps(record) for record in records) for place, records in tables.items()}
    kept: list[str] = []
    for place in sorted(tables, key=lambda place: -len(tables[place])):
        if not any(contents[place] <= contents[other] for other in kept):
            kept.append(place)
    return {place: records for place, records in tables.items() if place in kept}


def _parts(value: Any, place: str = "", depth: int = 0) -> Iterator[tuple[str, Any]]:
    """The lists and objects in an object, each with its place, the outer ones first."""
    if isinstance(value, list | dict) and value:
        yield place, value
    if isinstance(value, dict) and depth < MAX_DEPTH:
        for name, part in value.items():
            yield from _parts(part, f"{place}.{name}" if place else name, depth + 1)


def _tables(value: Mapping[str, Any]) -> Iterator[tuple[str, Records]]:
    for place, part in _parts(value):
        if isinstance(part, list):
            records = [_row(record) for record in part] if all(isinstance(record, dict) for record in part) else None
        else:
            records = _by_column(part) or _split(part) or _side_by_side(part, of_objects=False)
            records = records or _by_problem_and_model(part) or _by_name(part)
        if records:
            yield place, records


def _joined_tables(value: Mapping[str, Any]) -> Iterator[tuple[str, Records]]:
    """The tables that several lists form together: `{"task-1": [sample, ...], "task-2": [...]}`."""
    for place, part in _parts(value):
        if isinstance(part, dict) and (records := _side_by_side(part, of_objects=True)):
            yield place, records
        is_listed = isinstance(part, dict) and len(part) > 1
        if is_listed and all(isinstance(samples, list) and samples for samples in part.values()):
            samples = [sample for listed in part.values() for sample in listed]
            if all(isinstance(sample, str) for sample in samples):
                yield place, [_named(key, {"generation": listed}) for key, listed in part.items()]
            elif all(isinstance(sample, dict) for sample in samples):
                yield place, [_named(key, sample) for key, listed in part.items() for sample in listed]
            elif len(part) > MAX_TUPLE:  # `{"What is ...?": [samples, reference], ...}`
                yield place, [_named(key, {"value": listed}) for key, listed in part.items()]


def _row(record: dict[str, Any]) -> dict[str, Any]:
    """The record in an answer of the Hugging Face dataset viewer; others stay the same."""
    row = record.get("row")
    return row if isinstance(row, dict) and "row_idx" in record else record


def _by_column(value: dict[str, Any]) -> Records | None:
    """The records of `{"question": [...], "answer": [...]}`, or with objects for lists, as pandas writes them."""
    columns = {_singular(name): list(part.values()) if isinstance(part, dict) else part for name, part in value.items()}
    if len(columns) < 2 or not all(isinstance(column, list) and column for column in columns.values()):
        return None
    keys = {tuple(part) for part in value.values() if isinstance(part, dict)}
    are_even = len({len(column) for column in columns.values()}) == 1 and len(keys) < 2
    problem = column_named(NAMES["problem"], columns) or column_named(NAMES["id"], columns)
    is_indexed = any(key.isdecimal() for names in keys for key in names[:1]) and not next(iter(value)).isdecimal()
    has_problems = problem is not None and not isinstance(columns[problem][0], dict | list)
    is_flat = not any(isinstance(column[0], dict) for column in columns.values())
    return _rows(columns) if are_even and (has_problems or (is_indexed and is_flat)) else None


def _side_by_side(value: dict[str, Any], *, of_objects: bool) -> Records | None:
    """The records that lists of the same length form, next to facts about the run. A question makes them its samples.

    Args:
        of_objects: whether one of the lists holds objects. Lists of objects that are alike are several tables instead.
    """
    lists = {name: part for name, part in value.items() if isinstance(part, list) and len(part) > 1}
    size = max(map(len, lists.values()), default=0)
    columns = {_singular(name): part for name, part in lists.items() if len(part) == size}
    kinds = [frozenset(column[0]) for column in columns.values() if isinstance(column[0], dict)]
    others = [name for name, part in value.items() if isinstance(part, str | int | float)]
    is_problem = column_named((*NAMES["problem"][:2], *NAMES["expected_answer"][:-3], "answer"), others) is not None
    are_keys = any(len(name.split()) >= _MIN_WORDS or name[-1:].isdigit() for name in columns)  # of problems
    if len(columns) < 2 or is_problem or are_keys or bool(kinds) != of_objects or len(set(kinds)) < len(kinds):
        return None
    return _rows(columns)


def _rows(columns: Mapping[str, list[Any]]) -> Records:
    return [dict(zip(columns, row, strict=True)) for row in zip(*columns.values(), strict=True)]


def _singular(name: str) -> str:
    """The name of a column in a row: `questions` is `question`."""
    is_known = any(column_named(names, [name]) for names in NAMES.values())
    return name if is_known or not any(column_named(names, [name[:-1]]) for names in NAMES.values()) else name[:-1]


def _split(value: dict[str, Any]) -> Records | None:
    """The records of `{"columns": [...], "data": [[...], ...]}`."""
    columns, data = value.get("columns"), value.get("data")
    if not isinstance(columns, list) or not isinstance(data, list) or not all(isinstance(row, list) for row in data):
        return None
    return [dict(zip(map(str, columns), row, strict=False)) for row in data]


def _by_problem_and_model(value: dict[str, Any]) -> Records | None:
    """The samples of `{"task-1": {"model-a": [sample, ...], ...}, ...}`.

    All lists under a key must have one question. Otherwise the keys may be runs, and the lists their data sets.
    """
    records: Records = []
    for key, models in value.items():
        if not isinstance(models, dict) or not all(isinstance(samples, list) for samples in models.values()):
            return None
        samples = [(model, sample) for model, listed in models.items() for sample in listed]
        if not all(isinstance(sample, dict) for _, sample in samples):
            return None
        columns = {column_named(NAMES["problem"], sample) for _, sample in samples}
        if len(columns) > 1 or None in columns:
            return None
        if len({str(sample[column]) for _, sample in samples for column in columns}) > 1:
            return None
        records += [{"model": model, **sample, "id": key} for model, sample in samples]
    return records if any(len(models) > 1 for models in value.values()) else None


def _by_name(value: dict[str, Any]) -> Records | None:
    """The records of `{"task-1": {...}, "task-2": {...}}`, whose keys are ids or questions."""
    if not all(isinstance(part, dict) for part in value.values()):
        return None
    records = [_named(key, _row(part)) for key, part in value.items()]
    first, *others = value.values()
    return records if all(2 * len(first.keys() & part.keys()) >= max(1, len(first)) for part in others[:1]) else None


def _named(key: str, record: dict[str, Any]) -> dict[str, Any]:
    """The record with its key as id or question, unless it has its own."""
    if column_named(NAMES["problem"], record) is None and len(key.split()) >= _MIN_WORDS:
        return {"problem": key, **record}
    return record if column_named(NAMES["id"], record) else {"id": key, **record}


def with_model(records: Records, value: Mapping[str, Any]) -> Records:
    """The records with the name of the model that the object around them has, unless they have their own."""
    name = column_named(NAMES["model"], value)
    if name is None or not isinstance(value[name], str) or any(column_named(NAMES["model"], r) for r in records):
        return records
    return [{**record, "model": value[name]} for record in records]
