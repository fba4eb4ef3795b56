"""`quorum calibrate`: turn an evaluator's scores into probabilities, and find when not to answer."""

import argparse
import shlex
import sys
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Literal

from quorum.api.sample_data import sample_files
from quorum.commands.model_options import add_device_argument
from quorum.commands.options import (
    add_grade_arguments,
    add_limit_argument,
    add_size_arguments,
    add_unlabelled_argument,
    policy,
    read_options,
    risk,
)
from quorum.errors import InputError
from quorum.terminal import Progress, inert

if TYPE_CHECKING:
    from quorum.evaluator.calibration import EvaluatorCalibration
    from quorum.models.base_evaluator import BaseEvaluator
    from quorum.models.model_folder import ModelCard

EXAMPLES = ("quorum calibrate held-out.jsonl --evaluator runs/evaluator/model",)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "files", nargs="+", type=Path, metavar="FILE", help="samples of problems that no model was trained on"
    )
    parser.add_argument(
        "--evaluator", type=Path, required=True, metavar="FOLDER", help="model folder; the calibration is saved there"
    )
    parser.add_argument(
        "--method",
        choices=("platt", "isotonic"),
        default="platt",
        help="platt keeps the ranking; isotonic fits any increasing curve (default: platt)",
    )
    parser.add_argument(
        "--risk",
        type=risk,
        action="append",
        metavar="R",
        help="accepted share of wrong answers, for `quorum solve --max-risk`; repeatable (default: 0.05, 0.1, 0.2)",
    )
    parser.add_argument(
        "--guarantee", type=risk, default=0.95, help="confidence that risks are not exceeded (default: 0.95)"
    )
    add_size_arguments(parser)
    add_device_argument(parser)
    parser.add_argument(
        "--precision", choices=("fp32", "bf16"), help="of the evaluator (default: bf16 on a GPU, fp32 on a CPU)"
    )
    add_limit_argument(parser)
    add_unlabelled_argument(parser)
    add_grade_arguments(parser)


def run(args: argparse.Namespace) -> int:
    """Score the samples, fit the calibration, and save it on the evaluator's card."""
    from quorum.api.calibration import RISKS, calibrate, check_size
    from quorum.evaluator.scored_files import rows_to_score, scored_rows
    from quorum.loading.by_name import load_evaluator
    from quorum.models.model_folder import check_kind, existing_folder, is_reranker_file, read_card, write_card
    from quorum.reranking.grading.grade import check_independent, grade_rows
    from quorum.reranking.grading.reference_file import with_references
    from quorum.samples import ReadCounts, read_rows

    if is_reranker_file(args.evaluator):
        raise InputError(
            f"{args.evaluator} is a reranker, which is calibrated when it is trained. For these samples, run: quorum "
            f"train reranker {shlex.join(map(str, args.files))} -o {shlex.quote(str(args.evaluator))}"
        )
    if not args.evaluator.exists():
        raise InputError(
            f"{args.evaluator}: there is no such folder, and a calibration is saved in the model's folder. Download a "
            "model from the hub with: hf download NAME --local-dir FOLDER"
        )
    args.evaluator = existing_folder(str(args.evaluator), "evaluator")
    check_kind(args.evaluator, "evaluator")
    files = sample_files(args.files)
    counts = ReadCounts()
    read = with_references(read_rows(files, options=read_options(args), one_step=True), args.references, counts)
    rows = list(rows_to_score(read, limit=args.limit))
    for note in counts.notes:
        print(inert(note), file=sys.stderr)
    if not rows:
        raise InputError(f"{files[0]}: there are no samples.")
    grade = partial(
        grade_rows,
        policy=policy(args),
        workers=args.workers,
        last_number=args.last_number,
        re_extract=args.re_extract,
        skip_unlabelled=args.skip_unlabelled,
    )
    unscored = grade(rows)  # finds bad input before the long scoring
    check_independent(unscored)
    labelled = {graded.problem.id for graded in unscored.problems}
    check_size(len(labelled))
    rows = [row for row in rows if row.id in labelled]
    evaluator = load_evaluator(str(args.evaluator), device=args.device, precision=args.precision, calibrated=False)
    with Progress(len(rows), "rows", doing="scoring", quiet=args.quiet) as progress:
        scored = scored_rows(evaluator, rows, on_rows=progress.add)
    calibration = calibrate(
        grade(scored).problems,
        method=args.method,
        risks=args.risk or RISKS,
        guarantee=args.guarantee,
        k=args.k,
        top_n=args.top_n,
        files=[file.name for file in files],
    )
    card = read_card(args.evaluator) or _first_card(evaluator)
    changes = {"calibration": calibration.model_dump(mode="json"), "reward_format": evaluator.reward_format}
    write_card(card.model_copy(update=changes), args.evaluator)
    for line in _as_text(calibration):
        print(inert(line), file=sys.stderr)
    return 0


def _first_card(evaluator: "BaseEvaluator") -> "ModelCard":
    """A card for a model that has none. It records the prompt that the calibration used."""
    from quorum.models.model_folder import ModelCard
    from quorum.models.prompts import DEFAULT_VERDICT

    if evaluator.judges_own_reply:
        return ModelCard(kind="evaluator", chat=True, score="reply")
    score: Literal["steps"] | None = "steps" if evaluator.scores_steps else None
    return ModelCard(kind="evaluator", prompt=DEFAULT_VERDICT.template, score=score)


def _as_text(calibration: "EvaluatorCalibration") -> list[str]:
    """The quality of the scores before and after, and the minimum confidence of each strategy for each risk."""
    lines = []
    for name in ("raw", "calibrated"):
        figures = calibration.figures[name]
        lines.append(
            f"{name + ':':<12} Brier {figures['brier']:.4f}, ECE {figures['ece']:.4f}, "
            f"AUROC {_number(figures['auroc'])}, within problems {_number(figures['auroc_within'])}"
        )
    for name, choice in calibration.choices.items():
        for threshold in choice.thresholds:
            found = "none found"
            if threshold.min_confidence is not None:
                found = (
                    f"at confidence {threshold.min_confidence:.3f} or higher, {threshold.coverage:.0%} of problems "
                    f"({threshold.num_wrong} of {threshold.num_answered} wrong)"
                )
            lines.append(f"{name + ':':<12} risk {threshold.risk:g}: {found}")
    return lines


def _number(value: float | None) -> str:
    return "-" if value is None else f"{value:.3f}"
