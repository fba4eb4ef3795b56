"""One declaration of an option gives its flag, its Python argument and its place in suggested commands."""

import argparse
from dataclasses import fields
from typing import Annotated

import pytest

import quorum
from quorum.answers import Policy
from quorum.api.options import Flag, Grading, Reading, SampleOptions, declared, reading_flags
from quorum.api.sample_data import check_options
from quorum.cli import add_command_arguments
from quorum.samples import ReadOptions


@pytest.mark.parametrize("command", ["report", "plan", "rerank", "grade"])
def test_a_new_option_needs_only_its_declaration(command, monkeypatch):
    for kind in (Grading, SampleOptions):
        monkeypatch.setitem(kind.__annotations__, "max_digits", Annotated[int, Flag("most digits", 9, kind="count")])
    add_command_arguments(parser := argparse.ArgumentParser(), command)
    assert parser.parse_args(["rows.jsonl"]).max_digits == 9
    assert reading_flags(vars(parser.parse_args(["rows.jsonl", "--max-digits", "3"]))) == ("--max-digits", "3")
    check_options(quorum.report, ["max_digits"])


@pytest.mark.parametrize(("kind", "user"), [(Reading, ReadOptions), (Grading, Policy)])
def test_defaults_are_those_of_the_code_that_uses_them(kind, user):
    options = declared(kind)
    for field in fields(user):
        assert field.name not in options or options[field.name].flag.default == field.default
