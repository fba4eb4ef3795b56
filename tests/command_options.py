"""Every option of a command, also those that its `--help` leaves out."""

import argparse

from scripts.write_reference import parser_of


def options_of(command: str) -> list[argparse.Action]:
    """The options of a command such as `report` or `train probe`, without `--help`."""
    name, _, trainer = command.partition(" ")
    parser = parser_of(name)
    for action in parser._actions:
        if trainer and isinstance(action, argparse._SubParsersAction):
            parser = action.choices[trainer]
    options = (action for action in parser._actions if action.option_strings and action.dest != "help")
    return [option for option in options if option.help != argparse.SUPPRESS]
