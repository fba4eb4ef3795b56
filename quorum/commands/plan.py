"""`quorum plan`: find the cheapest number of samples, strategy and stopping rule for your next run."""

import argparse
import shlex
import sys
from pathlib import Path
from typing import cast

from quorum.api.options import Planning, PlanOptions, declared, with_defaults
from quorum.commands.files import check_folder, check_outputs
from quorum.commands.options import (
    add_declared,
    add_grade_arguments,
    add_limit_argument,
    add_unlabelled_argument,
    sample_options,
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="sample files, folders, or - for stdin")
    parser.add_argument("-o", "--output", type=Path, metavar="DIR", help="folder for serve.yaml, the plans and a chart")
    parser.add_argument("--json", action="store_true", help="print plan.json instead of the table")
    parser.add_argument("--all", action="store_true", help="print every plan, not only the best ones by cost")
    add_declared(parser.add_argument_group("planning"), *declared(Planning).values())
    add_unlabelled_argument(parser)
    add_limit_argument(parser)
    add_grade_arguments(parser)


def run(args: argparse.Namespace) -> int:
    from quorum.api.planning import CONFIG, NAMES, plan
    from quorum.api.sample_data import sample_files
    from quorum.reranking.planning.document import plan_markdown
    from quorum.reranking.planning.serve_config import missing

    if args.output is not None:
        check_folder(args.output)
    files = sample_files(args.files)
    if args.output is not None:
        check_outputs([*files, args.references], *(args.output / name for name in NAMES))
    options = cast(PlanOptions, {**with_defaults(Planning, vars(args)), **sample_options(args)})
    found = plan(files, progress=not args.quiet, **options)
    names = [] if args.output is None else found.save(args.output)
    print(found.to_json() if args.json else plan_markdown(found, everything=args.all), end="", flush=True)
    if names and not args.quiet:
        print(f"wrote {', '.join(names)} to {args.output}", file=sys.stderr)
    if CONFIG in names and found.chosen is not None and not args.quiet:
        command = shlex.join(["quorum", "serve", "--config", str(args.output / CONFIG)])
        print(*missing(found.chosen, found.source), f"Run the plan: {command}", sep="\n", file=sys.stderr)
    return 0
