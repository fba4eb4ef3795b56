"""`quorum report`: how much voting and reranking improve accuracy on your samples."""

import argparse
import sys
from pathlib import Path

from quorum.api.options import Reporting, declared, with_defaults
from quorum.commands.options import (
    add_declared,
    add_grade_arguments,
    add_judge_argument,
    add_limit_argument,
    add_unlabelled_argument,
    amount,
    sample_options,
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="sample files, folders, or - for stdin")
    parser.add_argument(
        "-o",
        "--output",
        type=Path,
        metavar="DIR",
        help="folder for report.html, report.json, and a paper's figure and table",
    )
    add_declared(parser, *declared(Reporting).values())
    add_unlabelled_argument(parser)
    add_limit_argument(parser)
    parser.add_argument("--json", action="store_true", help="print report.json instead of the table")
    parser.add_argument(
        "--page-mb",
        type=amount,
        default=32.0,
        metavar="MB",
        help="MiB of solution text to keep for report.html (default: 32); long solutions lose their middle",
    )
    add_grade_arguments(parser)
    add_judge_argument(parser)


def run(args: argparse.Namespace) -> int:
    from quorum.api.reports import report
    from quorum.commands.files import check_folder, check_outputs
    from quorum.reranking.report.file_names import FIGURE, NAMES, PAGE, TABLE
    from quorum.reranking.report.folder import to_json
    from quorum.samples.formats.sources import chosen_files

    if args.output is not None:
        check_folder(args.output)
        files = chosen_files(args.files, may_choose=True).files
        check_outputs([*files, args.references], *(args.output / name for name in NAMES))
    found = report(
        args.files,
        page_mb=0 if args.output is None else args.page_mb,
        checksums=args.json or args.output is not None,
        progress=not args.quiet,
        **with_defaults(Reporting, vars(args)),
        **sample_options(args),
    )
    if args.output is not None:
        found.save(args.output)
    print(to_json(found.as_dict()) if args.json else f"{found}\n", end="", flush=True)
    if args.output is not None and not args.quiet:
        print(
            f"wrote {args.output / PAGE} and {len(NAMES) - 1} more files, among them {FIGURE} and {TABLE}",
            file=sys.stderr,
        )
    return 0
