"""What a command's `--help` shows: its common options, and a line that points to the others."""

import argparse

HELP_ALL = "--help-all"

# The options that a command shows, and what its others are for. A command that is not listed has few, and shows all.
COMMON = {
    "solve": (
        "--generator --evaluator --n --max-tokens --input --output --json",
        "prompts, sampling, methods and strategies",
    ),
    "serve": (
        "--generator --evaluator --n --config --set --host --port",
        "prompts, sampling, methods, strategies and API keys",
    ),
    "sample": (
        "--generator --n --greedy --output --limit --temperature --max-tokens --overwrite",
        "prompts, sampling, methods and large jobs",
    ),
    "score": ("--evaluator --output --limit --workers --overwrite", "reading files, devices and large jobs"),
    "rerank": (
        "--output --evaluator --strategy --score --score-transform --recalculate --field",
        "strategies, reading files and grading",
    ),
    "report": (
        "--output --json --strategy --k --field --references --score --limit",
        "reading files, grading and strategies",
    ),
    "compare": ("--output --json --n --strategy --k --intersection --field", "reading files, grading and strategies"),
    "plan": ("--output --target --budget --price --json", "prices, speeds, plans to try, reading files and grading"),
    "grade": ("--output --field --references --tolerance --judge --tests", "reading files and grading"),
    "import": ("--output --from --field --score-transform --skip-bad-rows", "nested records and scores"),
    "export": ("--output --to --per-problem --pick --template", "prompts, reading files and grading"),
    "data": ("--output --split --limit --input --field --exclude", "generated problems, the hub and manifests"),
    "calibrate": ("--evaluator --method --risk --limit", "devices, strategies, reading files and grading"),
    "train reranker": ("--output --scores --score --score-transform --field --limit", "reading files and grading"),
}


def arrange(parser: argparse.ArgumentParser, command: str, *, shows_all: bool = False) -> None:
    """Shorten the help of a command and of its subcommands. Every option works as before."""
    if subparsers := subcommands(parser):
        for name, subparser in subparsers.items():
            arrange(subparser, f"{command} {name}", shows_all=shows_all)
        return
    parser.add_argument(HELP_ALL, action="help", help=argparse.SUPPRESS)
    if shows_all:
        return
    options = [action for action in parser._actions if _is_documented_option(action)]
    parser._action_groups = [parser._positionals]
    if command in COMMON:
        flags, topics = COMMON[command]
        shown = [parser._option_string_actions[flag] for flag in flags.split()]
        parser.add_argument_group("common options")._group_actions = shown
        parser.epilog = f"{HELP_ALL} shows {len(options) - len(shown)} more options, for {topics}."
    else:
        parser.add_argument_group("options")._group_actions = options
    needed = [action for action in parser._actions if action.required or not action.option_strings]
    usage = parser._get_formatter()
    usage.add_usage(None, needed, [], "")
    parser.usage = f"{usage.format_help().strip().replace('%', '%%')} [options]"


def subcommands(parser: argparse.ArgumentParser) -> dict[str, argparse.ArgumentParser]:
    """The parsers of a command's subcommands, by name."""
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            return dict(action.choices)
    return {}


def reword(parser: argparse.ArgumentParser, flag: str, text: str) -> None:
    """Replace the help of an option that other commands have too, where it means something else."""
    parser._option_string_actions[flag].help = text


def _is_documented_option(action: argparse.Action) -> bool:
    return bool(action.option_strings) and action.dest != "help" and action.help != argparse.SUPPRESS
