"""`quorum import`: convert another tool's samples to rows."""

import argparse
from pathlib import Path

from quorum.commands.files import OUTPUT_HELP, check_outputs, print_counts
from quorum.commands.help import reword
from quorum.commands.options import add_read_arguments, read_options
from quorum.samples import ReadCounts, read_rows, write_rows
from quorum.samples.importers import IMPORTERS
from quorum.terminal import with_progress

EXAMPLES = ("quorum import output-rs*.jsonl -o samples.jsonl",)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="sample files, folders, or - for stdin")
    parser.add_argument("-o", "--output", type=Path, help=f"{OUTPUT_HELP} (default: stdout)")
    add_read_arguments(parser)
    reword(parser, "--from", f"tool that wrote the files (default: detected): {', '.join(IMPORTERS)}")


def run(args: argparse.Namespace) -> int:
    check_outputs(args.files, args.output)
    counts = ReadCounts()
    rows = read_rows(args.files, options=read_options(args), counts=counts)
    write_rows(with_progress(rows), args.output)
    print_counts(counts)
    return 0
