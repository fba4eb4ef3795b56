"""Nothing that users can rely on is added or removed by accident.

After a change on purpose, run `python -m tests.contract.test_surface`. Each line that it removes needs an upgrade step
in the changelog.
"""

import argparse
import inspect
from importlib import import_module
from pathlib import Path
from typing import Unpack, get_args, get_origin

from pydantic import BaseModel

import quorum
from quorum.cli import COMMANDS, add_command_arguments
from quorum.commands.train import TRAINERS
from quorum.samples import Row
from quorum.server.app import create_app
from quorum.server.settings import ServeSettings
from quorum.server.worker import Models
from scripts.write_reference import classes

SNAPSHOT = Path(__file__).parents[1] / "golden" / "surface.txt"


def flags(name, parser):
    for action in parser._actions:
        yield from (f"{name} {flag}" for flag in action.option_strings)
        for word, inner in action.choices.items() if isinstance(action, argparse._SubParsersAction) else ():
            yield from flags(f"{name} {word}", inner)


def settings(place, section):
    for name, field in section.model_fields.items():
        yield (key := f"{place}.{field.alias or name}") + " (required)" * field.is_required()
        for part in classes(field.annotation):
            yield from settings(key, part) if issubclass(part, BaseModel) else ()


def python_names():
    for name in quorum.__all__:
        yield f"quorum.{name}"
        value = getattr(quorum, name)
        if inspect.isfunction(value) or value is quorum.Solver:
            for place, one in enumerate(inspect.signature(value).parameters.values()):
                position = f" at {place}" * (one.kind is one.POSITIONAL_OR_KEYWORD)
                is_options = get_origin(one.annotation) is Unpack
                for keyword in get_args(one.annotation)[0].__annotations__ if is_options else [one.name]:
                    yield f"quorum.{name}({keyword}{position})"


def surface():
    yield from python_names()
    for name in COMMANDS:
        add_command_arguments(parser := argparse.ArgumentParser(), name)
        yield from flags(f"quorum {name}", parser)
    for name, (package, recipe, *_) in TRAINERS.items():
        yield from settings(f"recipe {name}", getattr(import_module(f"{package}.recipe"), recipe))
    yield from (*settings("serve", ServeSettings), *settings("row", Row))
    document = create_app(ServeSettings(), Models).openapi()
    yield from (f"{method.upper()} {path}" for path, methods in document["paths"].items() for method in methods)
    for name, schema in document["components"]["schemas"].items():
        yield from (f"body {name}.{field}" for field in schema.get("properties", ()))


def test_the_public_surface_is_that_of_the_snapshot():
    assert set(surface()) == set(SNAPSHOT.read_text().splitlines())


if __name__ == "__main__":
    lines = set(surface())
    for line in sorted(set(SNAPSHOT.read_text().splitlines()) - lines):
        print(f"removed: {line}")
    SNAPSHOT.write_text("".join(f"{line}\n" for line in sorted(lines)))
