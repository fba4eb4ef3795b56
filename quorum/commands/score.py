"""`quorum score`: add an evaluator's scores to samples."""

import argparse
import re
import shlex
import sys
from collections.abc import Mapping
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorum.commands.files import OUTPUT_HELP, check_outputs, print_counts
from quorum.commands.model_options import ASKING_HELP, MODEL_HELP, add_device_argument
from quorum.commands.options import (
    add_bulk_arguments,
    add_limit_argument,
    add_read_arguments,
    bulk_evaluator,
    chunk,
    chunk_output,
    opened_backend,
    read_options,
    uses_workers,
)
from quorum.terminal import Progress, inert

if TYPE_CHECKING:
    from quorum.evaluator.scored_files import ScoreTally
    from quorum.models import Evaluator
    from quorum.samples.by_problem import StoredRows

SCORE = "reward_model_score"
DRIFT_PROBLEMS = 4  # scored again in fp32, one solution at a time
EXAMPLES = ("quorum score samples.jsonl --evaluator runs/evaluator/model -o scored.jsonl",)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="sample files, folders, or - for stdin")
    parser.add_argument("-o", "--output", type=Path, required=True, metavar="FILE", help=OUTPUT_HELP)
    parser.add_argument("--evaluator", required=True, metavar="MODEL", help=f"{MODEL_HELP}; {ASKING_HELP}")
    add_device_argument(parser)
    parser.add_argument(
        "--precision",
        choices=("fp32", "bf16"),
        help="bf16 is faster on GPUs; prints how far scores move (default: bf16 on a GPU, fp32 on a CPU)",
    )
    parser.add_argument("--raw", action="store_true", help="write scores without calibration")
    parser.add_argument(
        "--column",
        type=_column,
        default=SCORE,
        metavar="NAME",
        help=f"field for the scores, such as prm_score, so that a reranker can combine several (default: {SCORE})",
    )
    add_limit_argument(parser)
    add_read_arguments(parser)
    parser.add_argument("--quiet", action="store_true", help="hide progress")
    add_bulk_arguments(parser)


def _column(name: str) -> str:
    if name != SCORE and not re.fullmatch(r"[A-Za-z]\w*_score", name):
        raise argparse.ArgumentTypeError(f"must be a name that ends in _score, such as prm_score; got {name!r}")
    return name


def run(args: argparse.Namespace) -> int:
    from quorum.api.sample_data import sample_files
    from quorum.evaluator.scored_files import rows_to_score
    from quorum.loading.by_name import check_option, model_digest, scoring_precision
    from quorum.samples import ReadCounts, read_rows
    from quorum.samples.by_problem import StoredRows

    check_option("--device", args.device, args.evaluator)
    check_option("--precision", args.precision, args.evaluator)
    files, part, counts = sample_files(args.files), chunk(args), ReadCounts()
    output = chunk_output(args.output, part)
    check_outputs(files, output)
    settings = {
        "model_files": model_digest(args.evaluator, "evaluator"),
        "precision": scoring_precision(args.evaluator, args.precision, device=args.device, output=output),
        "calibration": _calibration(args),
    }
    read = read_rows(files, options=read_options(args), counts=counts, one_step=True)
    with StoredRows(rows_to_score(read, limit=args.limit, output=output), output=output) as rows:
        messages, has_failed = _score(args, rows, output, settings=settings, part=part)
    if not args.quiet:
        print_counts(counts)
    if not has_failed and part is None and args.column == SCORE:
        messages.append(f"Choose answers by score: quorum rerank {shlex.quote(str(output))}")
    for message in messages:
        print(inert(message), file=sys.stderr)
    return 1 if has_failed else 0


def _score(
    args: argparse.Namespace,
    rows: "StoredRows",
    output: Path,
    *,
    settings: Mapping[str, Any],
    part: tuple[int, int] | None,
) -> tuple[list[str], bool]:
    """Write the rows with their scores. Return what to tell about them, and whether the evaluator failed."""
    from quorum.evaluator.generative.reply_evaluator import writes_replies
    from quorum.evaluator.scored_files import rows_in_chunk, score_file
    from quorum.loading.by_name import evaluator_notes, fits_twice
    from quorum.loading.calibration import load_calibrations
    from quorum.reranking.batch.confidences import RowScorer
    from quorum.reranking.options import cannot_score_alone

    evaluator = bulk_evaluator(args, device=args.device, precision=settings["precision"], calibrated=not args.raw)
    if args.column != SCORE and not evaluator.scores_alone:
        raise cannot_score_alone("--column", evaluator)
    scorer = RowScorer(evaluator, None if args.raw else load_calibrations(args.evaluator))
    progress = Progress(rows_in_chunk(evaluator, rows, part), "rows", doing="scoring", quiet=args.quiet)
    with opened_backend(args, model=args.evaluator) as backend, progress:
        tally = score_file(
            evaluator,
            rows,
            output,
            settings=settings,
            scorer=scorer.for_file(chain.from_iterable(rows.blocks(1))) if scorer.adds_confidences else None,
            column=args.column,
            overwrite=args.overwrite,
            backend=backend,
            chunk=part,
            on_resume=progress.resume,
            on_rows=None if uses_workers(args) else progress.add,
            on_batch=(lambda rows: progress.add(len(rows))) if uses_workers(args) else None,
        )
    messages = [
        f"{output}: {_summary(tally, evaluator)}",
        *evaluator_notes(evaluator),
        *(tally.caveats if tally else ()),
    ]
    if args.precision == "bf16" and tally is not None and not writes_replies(evaluator) and fits_twice(args.evaluator):
        messages.append(_drift(evaluator, rows, args))
    return messages, tally is not None and tally.nan > 0


def _calibration(args: argparse.Namespace) -> dict[str, Any] | None:
    """The map from raw scores to the scores that are written; None for raw scores."""
    from quorum.loading.by_name import model_card

    card = None if args.raw else model_card(args.evaluator, "evaluator")
    return None if card is None or card.calibration is None else card.calibration["scores"]


def _summary(tally: "ScoreTally | None", evaluator: "Evaluator") -> str:
    from quorum.evaluator.generative.reply_evaluator import writes_replies

    if tally is None:
        return "already complete. Use --overwrite to score again."
    unscored = "they are too long for the evaluator, or its server refused them"
    if writes_replies(evaluator):
        unscored = "no reply had a verdict on them"
    counts = (
        (tally.failed, "without a score because their sampling failed"),
        (tally.too_long, f"without a score because {unscored}"),
        (tally.nan, "with the score NaN because the evaluator failed. To retry those, run the same command again."),
    )
    return "; ".join([f"{tally.rows:,} rows scored", *(f"{number:,} {what}" for number, what in counts if number)])


def _drift(evaluator: "Evaluator", rows: "StoredRows", args: argparse.Namespace) -> str:
    """Compare some scores with those in fp32, where each solution is scored alone."""
    from quorum.evaluator.scored_files import largest_drift
    from quorum.loading.by_name import load_evaluator

    exact = load_evaluator(args.evaluator, device=args.device, precision="fp32", calibrated=not args.raw)
    scores: list[float | None] = []
    reference: list[float | None] = []
    for row in rows.blocks(DRIFT_PROBLEMS)[0]:
        scores += evaluator.score(row.problem, [row.generation])
        reference += exact.score(row.problem, [row.generation])
    return f"bf16 moves scores by at most {largest_drift(scores, reference):.4f} ({len(scores)} compared with fp32)"
