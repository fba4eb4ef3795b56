"""`quorum compare`: compare two runs on the same problems."""

import argparse
import json
import shlex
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
from quorum.errors import InputError, NeedsOption, RowError
from quorum.reranking.display.names import metric_names
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N

_FOR_ONE_LAYOUT = frozenset(("--field", "--records", "--score-transform"))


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
    try:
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
    except InputError as error:
        if _advised(error):
            _check_that_advice_fits_both(args)
        raise
    if args.output is not None:
        comparison.save(args.output)
    if args.json:
        print(json.dumps(comparison.as_dict(), ensure_ascii=False, indent=1, allow_nan=False))
    else:
        print(comparison)
    if args.output is not None and not args.quiet:
        print(f"wrote {args.output}", file=sys.stderr)
    return 0


def _advised(error: InputError | None) -> list[tuple[str, ...]]:
    """The sets of options that an error recommends and that would change how another file is read."""
    from quorum.samples.detection.trial import UnclearFile

    if isinstance(error, UnclearFile):
        advised = [advice.arguments for advice in error.advice]
    else:
        advised = [error.arguments] if isinstance(error, NeedsOption | RowError) else []
    return [options for options in advised if not _FOR_ONE_LAYOUT.isdisjoint(options)]


def _check_that_advice_fits_both(args: argparse.Namespace) -> None:
    """Options apply to both runs. If only one needs them, raise InputError with commands that read it alone."""
    from quorum.api.reading_flags import reading_flags
    from quorum.api.sample_data import grade_samples
    from quorum.reranking.report.runs import report_file
    from quorum.samples.detection.trial import UnclearFile

    if any(not (path.is_file() or path.is_dir()) or report_file(path) for path in (args.a, args.b)):
        return  # a pipe cannot be read again, and a report takes no options
    options = sample_options(args)
    options.pop("judge", None)
    errors: dict[Path, InputError] = {}
    for path in (args.a, args.b):
        try:
            grade_samples(path, checksums=False, **options)
        except InputError as error:
            errors[path] = error
    if _advised(errors.get(args.a)) == _advised(errors.get(args.b)):
        return  # a pipe cannot be read again, and a report takes no options
    path, stop = next((path, error) for path, error in errors.items() if _advised(error))
    folder = f"{path.stem}-report"
    command = shlex.join(["quorum", "report", str(path), "-o", folder, *reading_flags(options)])
    if isinstance(stop, UnclearFile):
        how = f"{path}: {stop.described(command)}"
    else:
        how = f"   {command} {shlex.join(_advised(stop)[0])}"
    raise InputError(
        f"{path} needs options that the other run does not. Make a report of it first, and compare the folder "
        f"{folder} in its place.\n\n{how}"
    )
