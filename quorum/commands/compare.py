"""`quorum compare`: compare two runs on the same problems."""

import argparse
import json
import sys
from pathlib import Path

from quorum.commands.files import check_file, check_not_read
from quorum.commands.options import (
    add_estimate_arguments,
    add_grade_arguments,
    add_unlabelled_argument,
    positive,
    sample_options,
)
from quorum.reranking.display.names import metric_names
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N


def add_arguments(parser: argparse.ArgumentParser) -> None:
    kinds = "a sample file, a folder of them, or the folder of a report"
    parser.add_argument("a", type=Path, metavar="A", help=f"the run of interest: {kinds}")
    parser.add_argument("b", type=Path, metavar="B", help="the run to compare it with. Differences are A minus B")
    parser.add_argument("-o", "--output", type=Path, metavar="FILE", help="HTML page that shows both runs side by side")
    parser.add_argument(
        "--strategy",
        nargs="+",
        metavar="NAME",
        help=f"metrics to compare: {', '.join(metric_names())} (default: all that both runs have)",
    )
    parser.add_argument("--n", type=positive, help="samples per problem (default: the most that both runs have)")
    add_estimate_arguments(parser, ks=[DEFAULT_K], top_ns=[DEFAULT_TOP_N])
    parser.add_argument("--intersection", action="store_true", help="use only the problems that both runs have")
    add_unlabelled_argument(parser)
    parser.add_argument("--json", action="store_true", help="print JSON instead of the table")
    add_grade_arguments(parser)


def run(args: argparse.Namespace) -> int:
    from quorum.api.reports import compare

    if args.output is not None:
        check_file(args.output)
        check_not_read([path for path in (args.a, args.b, args.references) if path and path.is_file()], args.output)
    comparison = compare(
        args.a,
        args.b,
        n=args.n,
        k=args.k,
        top_n=args.top_n,
        strategy=args.strategy,
        intersection=args.intersection,
        seed=args.seed,
        page_mb=32.0 if args.output is not None else 0,
        progress=not args.quiet,
        **sample_options(args),
    )
    if args.output is not None:
        comparison.save(args.output)
    if args.json:
        print(json.dumps(comparison.as_dict(), ensure_ascii=False, indent=1, allow_nan=False))
    else:
        print(comparison)
    if args.output is not None and not args.quiet:
        print(f"wrote {args.output}", file=sys.stderr)
    return 0
