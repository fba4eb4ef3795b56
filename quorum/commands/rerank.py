"""`quorum rerank`: choose one answer per problem."""

import argparse
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

from quorum.api.sample_data import file_facts, read_warnings, sample_files
from quorum.commands.files import OUTPUT_HELP, OVERWRITE_HELP, check_file, check_outputs, output_file
from quorum.commands.help import reword
from quorum.commands.options import (
    add_backend_argument,
    add_choice_arguments,
    add_grade_arguments,
    add_limit_argument,
    add_option,
    bulk_evaluator,
    opened_backend,
    policy,
    read_options,
    seed,
)
from quorum.reranking.display.numbers import counted
from quorum.reranking.strategies import VOTE, WEIGHTED_VOTE
from quorum.runs.pool import num_workers
from quorum.samples.write import is_stream
from quorum.terminal import Progress, inert, rate_text, say, with_progress

if TYPE_CHECKING:
    from quorum.reranking.batch.rows import RerankSummary
    from quorum.runs.batches import Backend


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="sample files, folders, or - for stdin")
    parser.add_argument(
        "-o", "--output", type=output_file, metavar="FILE", help=f"{OUTPUT_HELP} (default: JSON Lines to stdout)"
    )
    add_choice_arguments(parser)
    add_option(
        parser,
        "recalculate",
        help="correct slips in arithmetic, so that each sample votes with the answer that follows from its own steps "
        "(default: off)",
    )
    parser.add_argument(
        "--weights",
        type=Path,
        metavar="FILE",
        help="graded samples of the same models; each vote then counts as much as its model's accuracy there",
    )
    parser.add_argument(
        "--evaluator",
        metavar="MODEL",
        help="scores the samples now: a reranker from `quorum train reranker`, or any evaluator of `quorum score`",
    )
    parser.add_argument("--seed", type=seed, default=0, help="breaks ties at random (default: 0)")
    add_limit_argument(parser)
    add_grade_arguments(parser)
    reword(parser, "--workers", "number of processes (default: one per core, or only this one if a model scores)")
    add_backend_argument(parser)
    parser.add_argument("--overwrite", action="store_true", help=OVERWRITE_HELP)


def run(args: argparse.Namespace) -> int:
    if args.output is not None:
        check_file(args.output)
    files = sample_files(args.files)
    check_outputs([*files, args.references], args.output)
    start = time.monotonic()
    if args.output is not None and not is_stream(args.output):
        summary = _choose(args, files, args.output)
    else:  # results go to a temporary file first, and a pipe or device has no folder for one
        with TemporaryDirectory() as folder:
            output = Path(folder) / "selections.jsonl"
            summary = _choose(args, files, output)
            _copy(output, args.output)
    for warning in read_warnings(summary.counts):
        print(inert(warning), file=sys.stderr)
    for caveat, number in summary.caveats.items():
        say(f"warning: {counted(number, 'problem')}: {caveat}")
    if summary.num_unscored:
        unscored = counted(summary.num_unscored, "problem")
        say(f"warning: incomplete or no scores for {unscored}; without any, the vote chose. {summary.failure}".strip())
        if args.output is not None and not is_stream(args.output):
            say("To ask only for the missing scores, run the same command again.")
    if not args.quiet:
        num_rows, took_s = summary.counts.num_rows, time.monotonic() - start
        size = f"{counted(summary.num_problems, 'problem')}, {counted(num_rows, 'sample')}"
        print(f"{size}, {rate_text(num_rows / took_s, 'samples')}", file=sys.stderr)
        for line in _outcome(summary, args):
            print(line, file=sys.stderr)
    return 1 if summary.num_unscored else 0


def _outcome(summary: "RerankSummary", args: argparse.Namespace) -> Iterator[str]:
    """Which strategies chose, how often at random, and how many answers are correct."""
    for selector, number in summary.num_chosen.items():
        name, _, description = selector.partition(": ")
        answers = counted(number, "answer")
        yield f"{name} chose {answers}: {description}" if description else f"the reranker chose {answers}"
    if summary.num_softmax:
        yield f"the scores are not probabilities: used their softmax within {counted(summary.num_softmax, 'problem')}"
    if summary.num_recalculated:
        yield f"corrected the arithmetic of {counted(summary.num_recalculated, 'sample')}"
    if summary.num_saved:
        num_all = summary.num_calls + summary.num_saved
        yield f"the scoring rule took {summary.num_calls:,} of {num_all:,} calls ({summary.num_calls / num_all:.0%})"
    if summary.num_withheld:
        yield f"{counted(summary.num_withheld, 'answer')} withheld (--max-risk {args.max_risk:g})"
    if summary.num_tied:
        yield f"{counted(summary.num_tied, 'tie')} broken at random (--seed {args.seed})"
    if summary.num_abstained:
        yield f"no answer to {counted(summary.num_abstained, 'problem')}"
    if summary.num_graded:
        share = summary.num_correct / summary.num_graded
        yield f"{summary.num_correct:,} of {summary.num_graded:,} answers correct ({share:.1%})"


def _copy(source: Path, target: Path | None) -> None:
    """Write the lines of a file to a pipe or device, or to standard output."""
    with source.open(encoding="utf-8") as lines:
        if target is None:
            sys.stdout.writelines(lines)
            sys.stdout.flush()  # report a full disk before printing the summary
        else:
            with target.open("w", encoding="utf-8") as file:
                file.writelines(lines)


def _choose(args: argparse.Namespace, files: Sequence[Path], output: Path) -> "RerankSummary":
    """Write the selected answers to a file."""
    from quorum.api.sample_data import mixed_note, model_weights, tallied_rows, weighted_rows
    from quorum.loading.by_name import is_reranker, model_digest
    from quorum.loading.calibration import load_calibrations
    from quorum.reranking.batch.files import rerank_file
    from quorum.reranking.batch.rows import RerankOptions
    from quorum.reranking.batch.unread_scores import UnreadScores
    from quorum.reranking.grading.reference_file import placed_with_references
    from quorum.reranking.learned.reranker import Reranker
    from quorum.samples import ReadCounts
    from quorum.samples.by_problem import first_problems
    from quorum.samples.formats.slices import file_and_slice
    from quorum.samples.read import placed_rows

    options, counts = read_options(args), ReadCounts()
    is_file = is_reranker(args.evaluator) or str(args.evaluator).endswith(".json")
    reranker, model = (Reranker.load(Path(args.evaluator)), None) if is_file else (None, args.evaluator)
    weights = [] if args.weights is None else sample_files([args.weights])
    tally = Counter[str | None]()
    rows = tallied_rows(placed_rows(files, options=options, counts=counts, one_step=True), tally)
    unread = UnreadScores()
    rows = unread.watch(rows)
    references = [] if args.references is None else sample_files([file_and_slice(args.references)[0]])
    if references:
        rows = placed_with_references(rows, args.references, counts)
    if args.weights is not None:
        rows = weighted_rows(rows, model_weights(args.weights))
        args.strategy = WEIGHTED_VOTE if args.strategy in (None, VOTE) else args.strategy
    if args.limit is not None:
        rows = first_problems(rows, args.limit, problem_id=lambda placed: placed[0].id)
    if args.backend == "local" and model is None:  # on a cluster, the default is all of its cores
        args.workers = args.workers or num_workers()
    evaluator = None if model is None else bulk_evaluator(args)
    summary = rerank_file(
        rows if args.quiet else with_progress(rows),
        output,
        RerankOptions(
            strategy=args.strategy,
            k=args.k,
            top_n=args.top_n,
            max_risk=args.max_risk,
            seed=args.seed,
            policy=policy(args),
            scoring=args.scoring,
            reranker=reranker,
            evaluator=evaluator,
            calibrations=load_calibrations(model),
            uses_confidences=args.weights is None and options.score is None,
            last_number=args.last_number,
            re_extract=args.re_extract,
            recalculate=bool(args.recalculate),
        ),
        sources=files,
        read_options=options,
        counts=counts,
        settings={
            "files": list(map(file_facts, [*files, *weights, *references])),
            "options": asdict(options),
            "limit": args.limit,
            **({} if evaluator is None else {"model": [evaluator.name, model_digest(args.evaluator, "evaluator")]}),
        },
        backend=opened_backend(args, use_gpus=False) if model is None else _scoring_backend(args),
        workers=args.workers,
        overwrite=args.overwrite or not all(path.is_file() for path in files),  # a pipe cannot be read again
    )
    if (note := mixed_note(tally)) is not None:
        say(note)
    if not summary.has_scores and args.evaluator is None and args.strategy is None and (advice := unread.advice()):
        print(inert(advice), file=sys.stderr)
    return summary


@contextmanager
def _scoring_backend(args: argparse.Namespace) -> Iterator["Backend"]:
    """The backend for a model, which shows how many buckets are done."""
    with opened_backend(args, model=args.evaluator) as backend:

        def run(work: Callable[[Any], None], items: Iterable[Any]) -> Iterator[tuple[Any, bool]]:
            todo = list(items)
            with Progress(len(todo), "parts", doing="scoring", quiet=args.quiet or not todo) as progress:
                for outcome in backend(work, todo):
                    progress.add(1)
                    yield outcome

        yield run
