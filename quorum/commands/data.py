"""`quorum data`: write problems as JSON Lines."""

import argparse
import itertools
import sys
from collections.abc import Iterable, Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from quorum.commands.files import OUTPUT_HELP, check_outputs
from quorum.commands.options import add_field_argument, positive, seed
from quorum.errors import InputError, unknown
from quorum.reranking.display.numbers import counted
from quorum.samples.formats.slices import file_and_slice
from quorum.terminal import inert

if TYPE_CHECKING:
    from pydantic import BaseModel

    from quorum.problems import ProblemRow
    from quorum.problems.programs import Conversion
    from quorum.samples import ReadCounts

ARITH = "arith"
PROGRAM_SETS = ("gsm-python", "mathqa-python", "mathqa-python-unfiltered")
PRM800K = "prm800k"
USUAL_SPLITS = ("train", "validation", "test")
ROWS_PER_LINE = 100_000
EXAMPLES = (
    "quorum data arith --limit 100 -o problems.jsonl",
    "quorum data gsm8k --split test -o gsm8k.jsonl",
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "name",
        metavar="NAME",
        help="arith (generated word problems), gsm8k, math, math500, svamp, asdiv, prm800k, gsm-python, mathqa-python, "
        "mathqa-python-unfiltered, humaneval, mbpp, apps, or a file of problems, which may have a slice, as in "
        "p.csv[:40]",
    )
    parser.add_argument("-i", "--input", type=Path, nargs="+", metavar="FILE", help="files of the set; - is stdin")
    parser.add_argument("-o", "--output", type=Path, metavar="FILE", help=f"{OUTPUT_HELP} (default: stdout)")
    parser.add_argument(
        "--split",
        help="train, validation or test; arith also has numbers (default: train, test for humaneval, all for files)",
    )
    parser.add_argument("--limit", type=positive, metavar="L", help="write only the first L problems (default: all)")
    parser.add_argument("--seed", type=int, default=0, help="seed of arith and the splits of *-python (default: 0)")
    arith = parser.add_argument_group("arith")
    arith.add_argument(
        "--style", choices=("terse", "fine"), default="terse", help="short or detailed solutions (default: terse)"
    )
    arith.add_argument("--start", type=seed, default=0, metavar="N", help="number of the first problem (default: 0)")
    arith.add_argument("--part", type=_part, metavar="I/N", help="use part I of N of arith's templates, such as 1/2")
    files = parser.add_argument_group("files and public sets")
    add_field_argument(files)
    files.add_argument("--hub", metavar="NAME", help="name of the set on the Hugging Face hub")
    files.add_argument("--skip-bad-rows", action="store_true", help="count bad rows instead of stopping at the first")
    leaks = parser.add_argument_group("keeping test problems out of training")
    leaks.add_argument("--manifest", type=Path, metavar="FILE", help="also write hashes of the problems to FILE")
    leaks.add_argument(
        "--exclude",
        type=Path,
        nargs="+",
        default=[],
        metavar="FILE",
        help="leave out problems that are also, or nearly the same, in one of these problem files or manifests",
    )


def run(args: argparse.Namespace) -> int:
    """Write the problems. Output files appear only if everything succeeds."""
    from quorum.problems.programs import Conversion
    from quorum.samples import ReadCounts
    from quorum.samples.formats.sources import STDIN
    from quorum.samples.output import check_output_name, write_records

    counts, converted = ReadCounts(), Conversion()
    left_out: list[str] = []
    rows = itertools.islice(_kept(_rows(args, counts, converted), args.exclude, left_out), args.limit)
    to_stdout = args.output is None or args.output == STDIN
    check_output_name(args.output)
    if not to_stdout and args.name == ARITH and args.limit is None:
        raise InputError(f"{args.name} never ends, so a file needs --limit, such as --limit 10000.")
    read = [file_and_slice(path)[0] for path in (*(args.input or [Path(args.name)]), *args.exclude)]
    read = [path for path in read if path == STDIN or path.exists()]
    check_outputs(read, None if to_stdout else args.output, args.manifest)
    num_rows = write_records(_lines(rows, args.manifest), args.output)
    skipped = f"; {counted(counts.num_bad_rows, 'bad row')} skipped" if counts.num_bad_rows else ""
    if left_out:
        skipped += f"; {counted(len(left_out), 'problem')} left out, such as {left_out[0]}"
    print(f"{counted(num_rows, 'problem')}{skipped}", file=sys.stderr)
    if converted.num_problems:
        print(converted.sentence(), file=sys.stderr)
    for message in counts.messages:
        print(inert(f"  skipped {message}"), file=sys.stderr)
    return 0


def with_problem_sets[Recipe: BaseModel](recipe: Recipe) -> Recipe:
    """The recipe with files in place of its named sets, which may be generated ones such as `arith:train[:1000]`."""
    from quorum.problems.named import with_problem_files

    def generated(style: str, split: str, start: int, limit: int) -> "Iterator[ProblemRow]":
        unused = dict.fromkeys(("input", "fields", "hub", "part"))
        asked = argparse.Namespace(style=style, split=split, start=start, limit=limit, seed=0, **unused)
        return _generated(asked)

    sets = {ARITH: partial(generated, "terse"), f"{ARITH}-fine": partial(generated, "fine")}
    return with_problem_files(recipe, generated=sets)


def _kept(rows: "Iterable[ProblemRow]", excluded: list[Path], left_out: list[str]) -> "Iterator[ProblemRow]":
    """The rows that are not in the excluded files. Adds the ids of the others to `left_out`."""
    from quorum.problems import HeldOut

    held_out = [HeldOut.read(path) for path in excluded]
    for row in rows:
        if any(problems.find(row.problem) is not None for problems in held_out):
            left_out.append(row.id)
        else:
            yield row


def _rows(args: argparse.Namespace, counts: "ReadCounts", converted: "Conversion") -> "Iterator[ProblemRow]":
    if args.name == ARITH:
        return _generated(args)
    if args.style != "terse" or args.start or args.part:
        raise InputError(f"--style, --start and --part only work with {ARITH}. Remove them.")
    if args.name in PROGRAM_SETS:
        return _with_programs(args, counts, converted)
    if args.name == PRM800K:
        return _prm800k(args, counts)
    from quorum.problems import SETS, ProblemOptions, load_problems, read_problems

    problem_set = SETS.get(args.name)
    if problem_set is None and args.input:
        raise InputError(f"--input needs the name of a set, got {args.name!r}. Use one of {', '.join(SETS)}.")
    if problem_set is None and args.name != "-" and not file_and_slice(Path(args.name))[0].exists():
        names = ", ".join((ARITH, *SETS, PRM800K, *PROGRAM_SETS))
        raise InputError(f"there is no set or file {args.name!r}. Sets: {names}.")
    if args.input or problem_set is None:
        if args.hub:
            raise InputError("--hub cannot be used with a file. Remove one of them.")
        options = ProblemOptions(
            problem_set=problem_set, fields=args.fields, split=args.split, skip_bad_rows=args.skip_bad_rows
        )
        return read_problems(args.input or [Path(args.name)], options=options, counts=counts)
    if args.fields:
        raise InputError("--field only works with files. Add --input FILE.")
    return load_problems(problem_set, hub=args.hub, split=args.split, skip_bad_rows=args.skip_bad_rows, counts=counts)


def _with_programs(args: argparse.Namespace, counts: "ReadCounts", converted: "Conversion") -> "Iterator[ProblemRow]":
    """A set whose solutions are converted to programs. It has its own splits."""
    from quorum.problems import SETS, ProblemOptions, load_problems, read_problems
    from quorum.problems.programs import MATHQA, gsm_python, mathqa_python

    if args.split not in (None, "train", "validation", "test"):
        raise unknown("split", args.split, USUAL_SPLITS)
    if args.fields or (args.input and args.hub):
        raise InputError(f"{args.name} takes either --input or --hub, and no --field.")
    is_gsm = args.name == PROGRAM_SETS[0]
    source, convert = (SETS["gsm8k"], gsm_python) if is_gsm else (MATHQA, mathqa_python)
    if args.input:
        options = ProblemOptions(problem_set=source, skip_bad_rows=args.skip_bad_rows)
        rows = read_problems(args.input, options=options, counts=counts)
    elif is_gsm or args.hub:
        split = "test" if args.split == "test" else "train"
        rows = load_problems(source, hub=args.hub, split=split, counts=counts)
    else:
        raise InputError(f"{args.name} needs the files of the set: --input train.json dev.json.")
    if args.name == PROGRAM_SETS[2]:
        return mathqa_python(rows, split=args.split, counts=converted, filtered=False)
    return convert(rows, seed=args.seed, split=args.split, counts=converted)


def _prm800k(args: argparse.Namespace, counts: "ReadCounts") -> "Iterator[ProblemRow]":
    from quorum.problems import ProblemOptions, read_problems
    from quorum.problems.prm800k import PRM800K, correct_solutions

    if not args.input or args.fields or args.hub:
        raise InputError("prm800k takes the files of the set: --input phase1_train.jsonl phase2_train.jsonl.")
    options = ProblemOptions(problem_set=PRM800K, split=args.split, skip_bad_rows=args.skip_bad_rows)
    return correct_solutions(read_problems(args.input, options=options, counts=counts))


def _generated(args: argparse.Namespace) -> "Iterator[ProblemRow]":
    from quorum.problems.arith import SPLITS, arith_problems

    if args.input or args.fields or args.hub:
        raise InputError(f"{ARITH} generates its problems, so it takes no --input, --field or --hub.")
    split = args.split or "train"
    if split not in SPLITS:
        raise unknown("split", split, SPLITS)
    return arith_problems(split, seed=args.seed, style=args.style, start=args.start, limit=args.limit, part=args.part)


def _part(text: str) -> tuple[int, int]:
    """Argument type: `1/2` as the part's index from 0 and the number of parts."""
    index, _, parts = text.partition("/")
    if not (index.isdecimal() and parts.isdecimal() and 1 <= int(index) <= int(parts)):
        raise argparse.ArgumentTypeError(f"must be I/N with I from 1 to N, such as 1/2; got {text!r}")
    return int(index) - 1, int(parts)


def _lines(rows: "Iterable[ProblemRow]", manifest_path: Path | None) -> Iterator[str]:
    """The rows as lines, with progress. After the last one, the manifest is written if there is a path for it."""
    from quorum.problems import problem_hash, write_manifest

    manifest: dict[str, str] = {}
    for number, row in enumerate(rows, 1):
        if manifest_path is not None:
            manifest.setdefault(problem_hash(row.problem), row.id)
        yield row.to_json()
        if number % ROWS_PER_LINE == 0:
            print(f"{number:,} problems", file=sys.stderr)
    if manifest_path is not None:
        write_manifest(manifest, manifest_path)
