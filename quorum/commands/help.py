"""The layout of a command's `--help`: its few common options first, then the others in groups."""

import argparse

# Of a command; any other starts with those that it has of USUAL.
COMMON = {
    "solve": "--generator --evaluator --n --input --output --json",
    "serve": "--generator --evaluator --config --port",
    "sample": "--generator --n --output --limit",
    "report": "--output --json --field",
    "compare": "--output --json --strategy",
    "plan": "--output --target --price",
    "rerank": "--output --evaluator --strategy",
    "data": "--output --split --limit",
}
USUAL = "--output --to --model --evaluator --config --set --dry-run --rows --json"
# Where the options go that a command has put into no group.
GROUPS = {
    "choosing": "--strategy --k --top-n --max-risk --scoring --recalculate --weights",
    "problems": "--limit --min-samples --skip-unlabelled --intersection",
    "large jobs": "--workers --backend --overwrite --quiet --batch",
}


def arrange(parser: argparse.ArgumentParser, command: str) -> None:
    """Regroup the options of a command and of its subcommands. This changes only the help."""
    groups = {group.title: group for group in parser._action_groups}
    ungrouped, common = parser._optionals, parser.add_argument_group("common options")
    for option in COMMON.get(command, USUAL).split():
        _move(parser, option, common)
    for title, options in GROUPS.items():
        for option in options.split():
            if parser._option_string_actions.get(option) in ungrouped._group_actions:
                groups[title] = groups.get(title) or parser.add_argument_group(title)
                _move(parser, option, groups[title])
    ungrouped.title = "other options"
    parser._action_groups.sort(key=lambda group: (group is not parser._positionals, group is not common))
    parser._action_groups.sort(key=lambda group: group is ungrouped)
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for name, subparser in action.choices.items():
                arrange(subparser, f"{command} {name}")
            return
    usage = parser._get_formatter()
    usage.add_usage(
        None, [action for action in parser._actions if action.required or not action.option_strings], [], ""
    )
    parser.usage = f"{usage.format_help().strip().replace('%', '%%')} [options]"


def _move(parser: argparse.ArgumentParser, option: str, target: argparse._ArgumentGroup) -> None:
    action = parser._option_string_actions.get(option)
    for group in parser._action_groups:
        if action in group._group_actions and group is not target:
            group._group_actions.remove(action)
            target._group_actions.append(action)
