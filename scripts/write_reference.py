"""Write the reference pages in docs/ from `--help`, the OpenAPI document, docstrings and the settings.

    python scripts/write_reference.py

A page marks a place with `<!-- generated: WHAT -->` and `<!-- end of generated -->`. WHAT is a key of WRITERS, or
the class of some settings.
"""

import argparse
import inspect
import json
import re
import textwrap
from collections.abc import Iterator
from dataclasses import is_dataclass
from importlib import import_module
from pathlib import Path
from typing import Any, get_args

from pydantic import BaseModel
from pydantic.fields import FieldInfo

import quorum
from quorum.api.options import Comparing, Planning, Reporting, SampleOptions, declared
from quorum.cli import COMMANDS, add_command_arguments
from quorum.loading.solving import check_options
from quorum.server.app import create_app
from quorum.server.routes.chat.request import ChatRequest
from quorum.server.routes.solve import SolveRequest
from quorum.server.settings import SETTINGS, ServeSettings
from quorum.server.worker import Models
from quorum.solving.options import OPTIONS, SolverOptions

PAGES = sorted((Path(__file__).parents[1] / "docs").glob("*.md"))
PLACE = re.compile(r"(<!-- generated: ([\w.]+) -->\n).*?(<!-- end of generated -->)", re.DOTALL)
MIN_SHARING = 3  # commands, for an option to be described once for all of them
COMBINED = (
    ("method", "aggregate"),
    ("method", "refine"),
    ("stop", "race"),
    ("stop", "lossless"),
    ("stop", "anytime:0.05"),
    ("scoring", "exact"),
    ("scoring", "lazy"),
    ("strategy", "rr.all"),
    ("max_risk", 0.1),
)


def with_reference(page: str) -> str:
    """The text of a page with current tables. Sections that occur several times are listed where they come first."""
    listed: dict[type, str] = {}

    def fill(place: re.Match[str]) -> str:
        module, _, name = place[2].rpartition(".")
        if module:
            title = re.findall(r"(?m)^#+ (.*)", page[: place.start()])[-1]
            lines = [*head("setting, with its default"), *rows(getattr(import_module(module), name), "", listed, title)]
        else:
            lines = list(WRITERS[name]())
        return place[1] + "".join(f"{line}\n" for line in lines) + place[3]

    return PLACE.sub(fill, page)


def head(what: str) -> list[str]:
    return [f"| {what} | meaning |", "| --- | --- |"]


def row(*cells: str) -> str:
    return "| " + " | ".join(" ".join(cell.split()).replace("|", "\\|") for cell in cells) + " |"


def commands() -> Iterator[str]:
    """A section for each command, and one for the options that mean the same in several."""
    parsers = dict(pair for name in COMMANDS for pair in with_subcommands(name, parser_of(name)))
    takers: dict[tuple[str, str], list[str]] = {}
    for name, parser in parsers.items():
        for option in options_of(parser):
            takers.setdefault(option, []).append(name)
    shared = [option for option, names in takers.items() if option[0].startswith("--") and len(names) >= MIN_SHARING]
    for name, parser in parsers.items():
        yield from (f"## {name}", "", str(parser.description), "")
        if own := [row(f"`{flag}`", text) for flag, text in options_of(parser) if (flag, text) not in shared]:
            yield from (*head("option"), *own, "")
        if flags := [f"`{flag.split()[0]}`" for flag, text in options_of(parser) if (flag, text) in shared]:
            yield from (f"[Shared options](#shared-options): {', '.join(flags)}.", "")
    yield from ("## Shared options", "", "| option | meaning | commands |", "| --- | --- | --- |")
    for flag, text in sorted(shared):
        yield row(f"`{flag}`", text, ", ".join(takers[flag, text]))


def parser_of(name: str) -> argparse.ArgumentParser:
    _, text = COMMANDS[name]
    parser = argparse.ArgumentParser(add_help=False, description=f"{text[0].upper()}{text[1:]}.")
    add_command_arguments(parser, name)
    return parser


def with_subcommands(name: str, parser: argparse.ArgumentParser) -> list[tuple[str, argparse.ArgumentParser]]:
    """A command's subcommands by their full names, or the command itself if it has none."""
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            return [(f"{name} {word}", subparser) for word, subparser in action.choices.items()]
    return [(name, parser)]


def options_of(parser: argparse.ArgumentParser) -> list[tuple[str, str]]:
    """The usage and the help of each option."""
    actions = [action for action in parser._actions if action.help != argparse.SUPPRESS and action.dest != "help"]
    return [(usage(action), (action.help or "").replace("%%", "%")) for action in actions]


def usage(action: argparse.Action) -> str:
    value = action.metavar or ("|".join(map(str, action.choices)) if action.choices else action.dest.upper())
    flag = next((flag for flag in action.option_strings if flag.startswith("--")), "")
    return f"{flag} {'' if action.nargs == 0 else value}".strip()


def routes() -> Iterator[str]:
    document = create_app(ServeSettings(), Models).openapi()
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            yield from (f"## {method.upper()} {path}", "", operation["description"], "")
            body = operation.get("requestBody", {}).get("content", {}).get("application/json", {})
            fields = list(body_fields(body.get("schema", {}), document["components"]["schemas"], ""))
            yield from (*head("field"), *dict.fromkeys(fields), "") if fields else ()


def body_fields(schema: dict[str, Any], schemas: dict[str, Any], place: str) -> Iterator[str]:
    """A row for each field of a request, and for those of the objects in its lists."""
    schema = schemas[schema["$ref"].rpartition("/")[2]] if "$ref" in schema else schema
    for variant in schema.get("anyOf") or schema.get("oneOf", ()):
        yield from body_fields(variant, schemas, place)
    for name, field in schema.get("properties", {}).items():
        own = next(iter(field.get("anyOf", [field])))
        limits = [f"{own['minimum']:g} to {own['maximum']:g}."] if {"minimum", "maximum"} <= own.keys() else []
        required = ["Required."] if name in schema.get("required", ()) else []
        text = field.get("description") or own.get("description", "")
        yield row(f"`{place}{name}`", " ".join([*required, text, *limits]))
        yield from () if place else body_fields(own.get("items", {}), schemas, f"{name}[].")


def rows(section: type[BaseModel], place: str, listed: dict[type, str], title: str) -> Iterator[str]:
    """A row for each setting, followed by those inside it. Settings that the page already has get a link instead.

    Args:
        listed: where each section is described; updated.
        title: the heading above the table.
    """
    base = listed_base(section, listed)
    inherited = base.model_fields.keys() if base else ()
    own = vars(section).get("__annotations__", {}) if base is not section else {}
    link = f"[{title}](#{title.lower().replace(' ', '-')})"
    listed.setdefault(section, f"`{place.rstrip('.')}` in {link}" if place else link)
    for name, field in section.model_fields.items():
        if name in inherited and name not in own:
            continue
        key = f"{place}{field.alias or name}"
        inner = [part for part in classes(field.annotation) if issubclass(part, BaseModel)]
        known = [listed[found] for part in inner if (found := listed_base(part, listed))]
        if not inner or known or field.is_required() or field.default is None:  # else the rows inside say everything
            text = f"{field.description}; has the settings of {known[0]}" if known else field.description
            yield f"| {with_default(key, field)} | {text} |"
        for part in inner:
            yield from rows(part, f"{key}[]." if "tuple" in str(field.annotation) else f"{key}.", listed, title)


def listed_base(section: type[BaseModel], listed: dict[type, str]) -> type[BaseModel] | None:
    """The section if the page has it already, or else the nearest base class that it has."""
    return next((base for base in section.__mro__ if base in listed), None)


def with_default(key: str, field: FieldInfo) -> str:
    """The setting as a recipe has it by default; only its name if it is off."""
    if field.is_required():
        return f"`{key}`, required"
    is_section = is_dataclass(field.default) or isinstance(field.default, BaseModel)
    if field.default is None or field.default_factory or is_section:
        return f"`{key}`"
    return f"`{key}: {json.dumps(field.default)}`"


def classes(annotation: Any) -> list[type]:
    """The classes within a type."""
    if isinstance(annotation, type) and not get_args(annotation):
        return [annotation]
    return [part for inner in get_args(annotation) for part in classes(inner)]


def options() -> Iterator[str]:
    flags = {name: parser_of(name)._option_string_actions for name in ("solve", "serve", "sample", "rerank")}
    yield from ("| option | flag of | setting of the server | in `/solve` | in a chat |", "| --- " * 5 + "|")
    for name in OPTIONS:
        spellings = {f"--{no}{name.replace('_', '-')}" for no in ("", "no-")}
        takers = ", ".join(command for command, known in flags.items() if spellings & known.keys())
        fields = ((SolveRequest, name), (ChatRequest, "stop_rule" if name == "stop" else name))
        requests = (f"`{field}`" if field in request.model_fields else "" for request, field in fields)
        yield f"| `{name}` | {takers} | `{SETTINGS[name]}` | {' | '.join(requests)} |"


def combinations() -> Iterator[str]:
    """Each pair of options is put to the check that all routes share."""
    flags = {pair: f"`--{pair[0].replace('_', '-')} {pair[1]}`" for pair in COMBINED}
    yield from ("| option | works with | is refused with |", "| --- | --- | --- |")
    for first in COMBINED:
        accepted = {flags[other]: is_accepted(dict([first, other])) for other in COMBINED if other[0] != first[0]}
        cells = (", ".join(flag for flag in accepted if accepted[flag] == wanted) for wanted in (True, False))
        yield f"| {flags[first]} | {' | '.join(cells)} |"


def is_accepted(values: dict[str, Any]) -> bool:
    try:
        check_options("local", None, SolverOptions(**values))
    except quorum.InputError:
        return False
    return True


def python() -> Iterator[str]:
    for name in sorted(vars(quorum)["__all__"], key=lambda name: (name[0].isupper(), name)):
        value = getattr(quorum, name)
        yield from (f"## quorum.{name}", "", *described_value(value))
        for member, method in vars(value).items() if inspect.isclass(value) else ():
            if not member.startswith("_") and (inspect.isfunction(method) or isinstance(method, property)):
                yield from (f"### {name}.{member}", "", *described_value(method))
    for kind in (SampleOptions, Reporting, Comparing, Planning):
        yield from (f"## {kind.__name__}", "", *described_value(kind))
        for name, option in declared(kind).items():
            value = "=False" if option.flag.default is True else ""
            yield f"- `{name}{value}`: {option.flag.help}."
        yield ""


def described_value(value: Any) -> Iterator[str]:
    """The signature as the source has it, and the docstring with its sections as lists."""
    if inspect.isfunction(value):
        signature = re.findall(r"(?ms)^(?:async )?def .*?\) -> .*?(?=:$)", textwrap.dedent(inspect.getsource(value)))[0]
        yield from ("```py", signature, "```", "")
    text = re.sub(r"\n {8}", " ", inspect.cleandoc(value.__doc__ or ""))
    text = re.sub(r"(?m)^ {4}([\w, ]+): ", r"- `\1`: ", re.sub(r"(?m)^([A-Z]\w+):$", r"**\1**\n", text))
    yield from (re.sub(r"(?m)^ {4}", "", text), "") if text else ()


WRITERS = {writer.__name__: writer for writer in (commands, routes, options, combinations, python)}

if __name__ == "__main__":
    for path in PAGES:
        path.write_text(with_reference(path.read_text(encoding="utf-8")), encoding="utf-8")
