"""`quorum compare`: compare two or more runs on the same problems."""

import argparse
import shlex
import sys
from collections.abc import Sequence
from pathlib import Path

from quorum.api.options import Comparing, declared, reading_flags, with_defaults
from quorum.commands.options import (
    add_declared,
    add_grade_arguments,
    add_unlabelled_argument,
    sample_options,
)
from quorum.errors import InputError, NeedsOption, RowError
from quorum.reranking.report.file_names import COMPARISON_NAMES, PAGE_OF_TWO, is_page

_FOR_ONE_LAYOUT = frozenset(("--field", "--records", "--score-transform"))


def add_arguments(parser: argparse.ArgumentParser) -> None:
    kinds = "a sample file, a folder of them, or the folder of a report"
    parser.add_argument("a", type=Path, metavar="A", help=f"the run of interest: {kinds}")
    parser.add_argument("b", type=Path, metavar="B", help="the run to compare it with. Differences are A minus B")
    parser.add_argument(
        "more", nargs="*", type=Path, default=[], metavar="MORE", help="further runs; every pair is tested"
    )
    parser.add_argument(
        "-o",
        "--output",
        type=Path,
        metavar="PATH",
        help="folder for a paper's figure and table, or an .html page that shows two runs side by side",
    )
    add_declared(parser, *declared(Comparing).values())
    add_unlabelled_argument(parser)
    parser.add_argument("--json", action="store_true", help="print JSON instead of the table")
    add_grade_arguments(parser)


def run(args: argparse.Namespace) -> int:
    from quorum.api.reports import compare
    from quorum.commands.files import check_file, check_folder, check_outputs
    from quorum.reranking.report.folder import to_json

    paths = [args.a, args.b, *args.more]
    has_page = args.output is not None and is_page(args.output)
    if has_page and args.more:
        raise InputError(PAGE_OF_TWO)
    if args.output is not None:
        (check_file if has_page else check_folder)(args.output)
        outputs = [args.output] if has_page else [args.output / name for name in COMPARISON_NAMES]
        check_outputs([path for path in (*paths, args.references) if path and path.is_file()], *outputs)
    try:
        comparison = compare(
            args.a,
            args.b,
            *args.more,
            page_mb=32.0 if has_page else 0,
            progress=not args.quiet,
            **with_defaults(Comparing, vars(args)),
            **sample_options(args),
        )
    except InputError as error:
        if _advised(error):
            _check_that_advice_fits_all(paths, args)
        raise
    if args.output is not None:
        comparison.save(args.output)
    if args.json:
        print(to_json(comparison.as_dict()), end="")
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


def _check_that_advice_fits_all(paths: Sequence[Path], args: argparse.Namespace) -> None:
    """Options apply to all runs. If only some need them, raise InputError with commands that read one alone."""
    from quorum.api.sample_data import grade_samples
    from quorum.reranking.report.runs import report_file
    from quorum.samples.detection.trial import UnclearFile

    if any(not (path.is_file() or path.is_dir()) or report_file(path) for path in paths):
        return  # a pipe cannot be read again, and a report takes no options
    options = sample_options(args)
    options.pop("judge", None)
    errors: dict[Path, InputError] = {}
    for path in paths:
        try:
            grade_samples(path, checksums=False, **options)
        except InputError as error:
            errors[path] = error
    if all(_advised(errors.get(path)) == _advised(errors.get(paths[0])) for path in paths):
        return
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
