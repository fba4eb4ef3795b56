"""Recipes: YAML files that describe a run. Read, override, validate and write them."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, get_args

import yaml  # type: ignore[import-untyped]  # ships no types
from pydantic import BaseModel, ConfigDict, ValidationError

from quorum.errors import InputError, unknown
from quorum.samples.fields.parse import fault_at, shown
from quorum.samples.write import atomic_file

AS_SET = {"as_set": True}  # when dumping: leave open what the machine decides, so that the recipe reads back the same
_ALTERNATIVES = {"max_steps": "epochs", "epochs": "max_steps"}  # overriding one removes the other


class Section(BaseModel):
    """A part of a recipe. Frozen, and unknown keys are errors."""

    model_config = ConfigDict(extra="forbid", frozen=True, allow_inf_nan=False, populate_by_name=True)


def load_recipe[R: BaseModel](recipe: type[R], path: Path | None, overrides: Sequence[str] = ()) -> R:
    """Read a recipe file.

    Args:
        recipe: the expected type.
        path: a YAML file; None for the defaults.
        overrides: `a.b=value`, with the value in YAML; later ones win. `a.0.b` refers to an element of a list, and
            `null` removes a setting. `max_steps` and `epochs` replace each other.

    Raises:
        InputError: the file does not exist or is not YAML, a key is unknown, or a value is invalid.
    """
    fields = {} if path is None else _read(path)
    for override in overrides:
        _apply(fields, override)
    return check_recipe(recipe, fields, "settings" if path is None else str(path))


def check_recipe[R: BaseModel](recipe: type[R], fields: dict[str, Any], place: str) -> R:
    """Validate the fields of a recipe.

    Args:
        recipe: the expected type.
        fields: keys and values.
        place: the source of the fields, such as a file name; error messages start with it.

    Raises:
        InputError: see `load_recipe`.
    """
    try:
        return recipe.model_validate(fields)
    except ValidationError as error:
        raise InputError(f"{place}: {_first_error(error, recipe)}") from error


def write_recipe(recipe: BaseModel, path: Path) -> None:
    """Write all settings of a recipe, including defaults, to a file that `load_recipe` can read."""
    with atomic_file(path) as file:
        settings = recipe.model_dump(mode="json", by_alias=True, context=AS_SET)
        file.write(yaml.safe_dump(settings, sort_keys=False, allow_unicode=True).encode())


def resolved(recipe: BaseModel) -> dict[str, Any]:
    """All settings of a recipe, including defaults, as plain values under the names used in files."""
    return recipe.model_dump(mode="json", by_alias=True)


def _read(path: Path) -> dict[str, Any]:
    try:
        fields = yaml.safe_load(path.read_text(encoding="utf-8"))
    except OSError as error:
        raise InputError(f"{path}: cannot read the recipe: {error.strerror}") from error
    except (yaml.YAMLError, UnicodeDecodeError) as error:
        raise InputError(f"{path}: invalid YAML: {' '.join(str(error).split())}") from error
    if not isinstance(fields, dict | None):
        raise InputError(f"{path}: a recipe must be a mapping of settings; got {shown(fields)}.")
    return fields or {}


def _apply(fields: dict[str, Any], override: str) -> None:
    """Apply one override in place."""
    name, equals, text = override.partition("=")
    keys = name.split(".")
    if not equals or not all(keys):
        raise InputError(f"--set takes KEY.KEY=VALUE, such as optimizer.lr=0.001; got {override!r}.")
    try:
        value = yaml.safe_load(text)
    except yaml.YAMLError as error:
        raise InputError(f"--set {name}: the value {text!r} is not valid YAML.") from error
    parent: Any = fields
    for key in keys[:-1]:
        parent = _child(parent, key, override)
    if isinstance(parent, list):
        parent[_index(parent, keys[-1], override)] = value
    else:
        parent[keys[-1]] = value
        if value is not None and keys[-1] in _ALTERNATIVES:
            parent.pop(_ALTERNATIVES[keys[-1]], None)


def _child(parent: Any, key: str, override: str) -> Any:
    if isinstance(parent, list):
        child = parent[_index(parent, key, override)]
    else:
        child = parent.get(key)
        if child is None:
            child = parent[key] = {}
    if not isinstance(child, dict | list):
        raise InputError(f"--set {override}: `{key}` is {shown(child)} and has no settings of its own.")
    return child


def _index(parent: list[Any], key: str, override: str) -> int:
    if not key.isdecimal() or int(key) >= len(parent):
        raise InputError(f"--set {override}: the list has the indexes 0 to {len(parent) - 1}; got {key!r}.")
    return int(key)


def _first_error(error: ValidationError, recipe: type[BaseModel]) -> str:
    errors = error.errors(include_url=False)
    first = min(errors, key=lambda e: e["type"] != "extra_forbidden")  # a misspelled setting also counts as missing
    place = ".".join(map(str, first["loc"]))
    if first["type"] == "extra_forbidden":
        *section, key = first["loc"]
        kind = f"`{'.'.join(map(str, section))}` setting" if section else "setting"
        return str(unknown(kind, str(key), _keys(recipe, section)))
    if first["type"] == "missing":
        return f"the setting `{place}` is missing."
    return f"{fault_at(place, first)}."


def _keys(recipe: type[BaseModel], location: Sequence[int | str]) -> list[str]:
    """The valid keys at a location in a recipe."""
    sections: list[type[BaseModel]] = [recipe]
    for key in location:
        fields = [f for s in sections for n, f in s.model_fields.items() if key in (n, f.alias)]
        if fields:
            sections = [part for field in fields for part in _sections(field.annotation)]
    return [field.alias or name for section in sections for name, field in section.model_fields.items()]


def _sections(annotation: Any) -> list[type[BaseModel]]:
    """The sections in a field's type."""
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return [annotation]
    return [section for part in get_args(annotation) for section in _sections(part)]
