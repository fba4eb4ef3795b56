"""Read, weight and grade samples, from files or from memory: the first step of reports, comparisons and plans."""

import hashlib
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from inspect import signature
from pathlib import Path
from typing import TYPE_CHECKING, Any, Unpack

from quorum.answers.extract import reads_like_solution
from quorum.answers.policy import Policy
from quorum.api.options import SampleOptions as SampleOptions
from quorum.api.options import reading_flags
from quorum.api.options import with_options as with_options
from quorum.errors import InputError, unknown
from quorum.reranking.batch.confidences import StoredConfidences, has_confidence, track_confidences
from quorum.reranking.clusters import check_score_kinds
from quorum.reranking.display.numbers import counted
from quorum.reranking.grading.empty_samples import empty_notes, noting_missed_answers, without_unfinished_end
from quorum.reranking.grading.excerpts import QUICK_CHARS
from quorum.reranking.grading.extract import GradingOptions
from quorum.reranking.grading.grade import Graded, check_independent, grade_rows
from quorum.reranking.grading.judge import Judge, default_cache
from quorum.reranking.grading.misfits import Misfits
from quorum.reranking.grading.reference_file import with_references
from quorum.reranking.grading.references import cut_reference_notes, puzzle_notes, rounding_notes
from quorum.reranking.grading.retries import retry_notes
from quorum.reranking.grading.run_rows import RunRows
from quorum.reranking.grading.summary import Endings, InputSummary, own_grade_notes, summarise_input
from quorum.reranking.report.file_names import PER_PROBLEM, REPORT
from quorum.samples import ReadCounts, ReadOptions, Row, read_records, read_rows
from quorum.samples.detection.detect import REMEDY
from quorum.samples.detection.plain_tables import CONFIRMED
from quorum.samples.formats.sources import data_files
from quorum.samples.read import note_if_none_correct
from quorum.samples.steps import POOLING
from quorum.terminal import with_progress

if TYPE_CHECKING:
    from datasets import Dataset
    from pandas import DataFrame


type SampleData = str | Path | Iterable[str | Path] | Iterable[Mapping[str, Any]] | DataFrame | Dataset
Record = dict[str, Any]


def paths_or_records(data: SampleData) -> tuple[list[Path], list[Record]]:
    """The files to read and the records; one of the two is empty.

    Raises:
        InputError: the data is something else.
    """
    if isinstance(data, str | Path):
        return [Path(data)], []
    if isinstance(data, Mapping):
        raise InputError(
            "the data is a dict. Pass a list of dicts, one per sample, or one split of a DatasetDict: data['test']."
        )
    items: list[Any] = _frame_records(data) if hasattr(data, "convert_dtypes") else list(data)
    if items and all(isinstance(item, str | Path) for item in items):
        return [Path(item) for item in items], []
    if items and all(isinstance(item, Mapping) for item in items):
        return [], [dict(item) for item in items]
    if not items:
        raise InputError("the data is empty.")
    found = type(next((item for item in items if not isinstance(item, Mapping)), None)).__name__
    raise InputError(
        f"the data must be a path, a list of dicts, a pandas DataFrame or a Dataset; got a list of {found}."
    )


def _frame_records(frame: "DataFrame") -> list[Record]:
    """The rows of a DataFrame as Python values, with None for missing ones.

    A missing `predicted_answer` may only mean that other rows have one, so it is left out if there is a solution.
    """
    frame = frame.convert_dtypes()  # whole numbers that pandas stores as floats become int again
    records: list[Record] = frame.astype(object).where(frame.notna(), None).to_dict("records")
    found = [{str(name): _plain(value) for name, value in record.items()} for record in records]
    for record in found:
        if record.get("generation") and record.get("predicted_answer", "") is None:
            del record["predicted_answer"]
    return found


def _plain(value: Any) -> Any:
    """The value with lists in place of arrays, also inside it."""
    if hasattr(value, "tolist"):
        value = value.tolist()
    if isinstance(value, list):
        return [_plain(part) for part in value]
    return {name: _plain(part) for name, part in value.items()} if isinstance(value, Mapping) else value


FEWEST_WRONG = 3  # wrong samples, and no correct one, that make the columns suspicious
MAX_REFERENCE = 80  # characters; nearly all final answers are shorter
MIN_WORKED = 10  # worked solutions among the references, from which a file is refused
RENAME = "Rename the field that holds the solution to `generation`."
JOINT_SCORES = (
    "Ignored the scores of an older reranker: each depends on all samples of its problem, so it says nothing about "
    "fewer. Train the reranker again to get a score for each solution."
)
LAST_STEP = (
    "Each solution has the score of its last step. Process reward models often rank better by the worst step: try "
    "`--step-score min`."
)
UNREAD_STEPS = "The rows also score each step. To rank by the worst step, try `--score step_scores --step-score min`."


@dataclass(frozen=True, slots=True)
class GradedSamples:
    """Graded samples, with what a report records about their origin.

    Attributes:
        graded: the problems.
        counts: of the rows read.
        files: path, size and SHA-256 of each file; None for files that can be read only once, such as standard input.
        policy: which answers are equal.
        extraction: how answers were found.
        reading: which columns were read, and how many records were used.
        grade: grades other rows in the same way.
        confidences: by problem id, what `quorum score` stored about the choice of its evaluator.
    """

    graded: Graded
    counts: ReadCounts
    files: tuple[dict[str, Any], ...]
    policy: Policy
    extraction: dict[str, bool]
    reading: InputSummary
    grade: Callable[[Iterable[Row]], Graded] = field(compare=False, repr=False)
    confidences: Mapping[str, StoredConfidences] = field(compare=False, repr=False)

    @property
    def warnings(self) -> list[str]:
        """What to know about the files, besides what `reading` says."""
        return [warning for warning in read_warnings(self.counts) if not warning.endswith((CONFIRMED, POOLING))]


def grade_samples(
    data: SampleData,
    *,
    page_bytes: int = 0,
    excerpts: bool | int = False,
    checksums: bool = True,
    progress: bool = False,
    allow_rounds: bool = False,
    run: RunRows | None = None,
    **options: Unpack[SampleOptions],
) -> GradedSamples:
    """Read samples and grade them.

    Args:
        data: a file, a folder, `-` for standard input, or several of these; or a list of dicts, a pandas DataFrame or a
            `datasets.Dataset`.
        page_bytes: UTF-8 bytes of solution text to keep in memory.
        excerpts: keep what a reranker reads: of a few thousand samples, or up to this many characters.
        checksums: compute the SHA-256 of each file.
        progress: show progress on standard error.
        allow_rounds: accept samples of later rounds, which are not independent.
        run: takes the rows of all training steps, of which the last is graded. Without it, several are an error.
        options: see SampleOptions.

    Raises:
        InputError: see `read_rows` and `grade_rows`; or no row has a solution or an answer.
    """
    given: dict[str, Any] = dict(options)
    counts, policy = ReadCounts(), with_options(Policy, given)
    extraction = {"last_number": given.get("last_number", True), "re_extract": given.get("re_extract", False)}
    reading = GradingOptions.of(
        with_options(ReadOptions, given),
        policy=policy,
        judge=given.get("judge"),
        has_references=given.get("references") is not None,
        **extraction,
    )
    paths, records = paths_or_records(data)
    files = sample_files(paths) if paths else []
    read = partial(read_rows, files) if paths else partial(read_records, records)
    misfits, endings = Misfits(), Endings()
    rows = with_references(read(options=reading, counts=counts, one_step=run is None), given.get("references"), counts)
    rows = without_unfinished_end(with_progress(rows) if progress else rows, counts)
    rows = rows if extraction["re_extract"] else noting_missed_answers(rows, counts)
    rows = endings.watch(misfits.watch(rows if run is None else run.last_step(rows)))
    confidences: dict[str, StoredConfidences] = {}
    if reading.score is None:
        rows = _noting_step_scores(_without_joint_scores(track_confidences(rows, confidences), counts), counts)
    grade: Callable[..., Graded] = partial(
        grade_rows,
        policy=policy,
        workers=given.get("workers", 1),
        skip_unlabelled=given.get("skip_unlabelled", False),
        page_bytes=0,
        limit=given.get("limit"),
        why_missing=lambda: counts.why_unmatched,
        judge=load_judge(given["judge"]) if given.get("judge") else None,
        **extraction,
    )
    graded = grade(rows, page_bytes=page_bytes, excerpt_chars=QUICK_CHARS if excerpts is True else excerpts)
    for problem in graded.problems:
        check_score_kinds(problem.candidates, problem_id=problem.problem.id)
    num_earlier = 0 if run is None else run.num_earlier
    if 0 < counts.num_rows == counts.num_blank:
        raise InputError(f"{counts.first_blank}. {RENAME}")
    if not allow_rounds:
        check_independent(graded)
    if not given.get("judge"):
        _check_references(graded)
    counts.add_notes(
        [
            *graded.notes,
            *own_grade_notes(graded),
            *retry_notes(graded.problems),
            *empty_notes(graded),
            *cut_reference_notes(graded.problems),
            *puzzle_notes(graded.problems),
            *rounding_notes(graded.problems, policy),
            *misfits.notes(graded.problems),
            *[LAST_STEP] * (counts.has_step_scores and reading.step_score == "last"),
        ]
    )
    num_graded = sum(len(problem.labels) for problem in graded.problems)
    if num_graded >= FEWEST_WRONG and not num_earlier and not any(any(problem.is_right) for problem in graded.problems):
        note_if_none_correct(files, records, reading, counts)
    candidates = (candidate for problem in graded.problems for candidate in problem.candidates)
    if reading.score is not None and all(candidate.score is None for candidate in candidates):
        raise InputError(f"no row has a number in `{reading.score}`. Name another field with --score.")
    facts = tuple(file_facts(file, checksum=checksums) for file in files)
    summary = summarise_input(graded, counts, reading, endings, num_earlier=num_earlier, arguments=reading_flags(given))
    return GradedSamples(graded, counts, facts, policy, extraction, summary, grade, confidences)


def _check_references(graded: Graded) -> None:
    """Refuse references that are worked solutions without a marked answer, which hardly any answer equals."""
    references = (problem.problem.expected_answer or "" for problem in graded.problems)
    num_worked = sum(len(text) > MAX_REFERENCE and _has_words(text) for text in references)
    num_solved = sum(any(problem.is_right) for problem in graded.problems)
    if num_worked >= max(MIN_WORKED, len(graded.problems) / 2, 10 * num_solved):
        raise InputError(
            f"{num_worked:,} of {len(graded.problems):,} expected answers are worked solutions that mark no final "
            "answer, so answers cannot be compared with them. Add a column `expected_answer` with the final answers, "
            "or let a model compare them with --judge MODEL."
        )


def _has_words(text: str) -> bool:
    """Whether a text is prose, in any script, and not a long formula."""
    return reads_like_solution(text) or not text.isascii()


def _without_joint_scores(rows: Iterable[Row], counts: ReadCounts) -> Iterator[Row]:
    """Drop the scores of a reranker of the first version. They include the votes of all samples, also for a subset."""
    for row in rows:
        if has_confidence(row) and "selector" not in (row.model_extra or {}):
            counts.add_notes([JOINT_SCORES])
            yield row.model_copy(update={"reward_model_score": None})
        else:
            yield row


def _noting_step_scores(rows: Iterable[Row], counts: ReadCounts) -> Iterator[Row]:
    """Note if the first row has scores of steps in a field of their own."""
    for number, row in enumerate(rows):
        if not number and isinstance((row.model_extra or {}).get("step_scores"), list | tuple):
            counts.add_notes([UNREAD_STEPS])
        yield row


def load_judge(name: str) -> Judge:
    """A judge by the name of its model."""
    from quorum.loading.by_name import load_generator

    return Judge(load_generator(name), cache=default_cache())


def check_options(function: Callable[..., object], options: Iterable[str], kind: type = SampleOptions) -> None:
    """Raise TypeError for a keyword argument that neither the function nor its kind of options has."""
    names = [name for name in signature(function).parameters if name != "options"] + [*kind.__annotations__]
    for name in options:
        if name not in names:
            raise TypeError(str(unknown("argument", name, names)))


def listed(values: Any) -> list[Any]:
    """The values as a list. Options also accept a single value."""
    return list(values) if isinstance(values, Iterable) and not isinstance(values, str) else [values]


def sample_files(paths: Sequence[Path]) -> list[Path]:
    """The files to read. In a folder, the files that a report wrote are left out.

    Raises:
        InputError: a path does not exist, or a folder holds nothing but a report.
    """
    named = set(paths)
    files = [file for file in data_files(list(paths)) if file in named or file.name not in (PER_PROBLEM, REPORT)]
    if not files:
        folders = ", ".join(map(str, paths))
        raise InputError(f"{folders} holds a report, but no samples. Name the files that the report was made from.")
    return files


def file_facts(path: Path, *, checksum: bool = True) -> dict[str, Any]:
    """A file's path, size and SHA-256; the last two are None for a file that can be read only once, such as a pipe."""
    if not path.is_file():
        return {"path": str(path), "num_bytes": None, "sha256": None}
    digest = None
    if checksum:
        with path.open("rb") as file:
            digest = hashlib.file_digest(file, "sha256").hexdigest()
    return {"path": str(path), "num_bytes": path.stat().st_size, "sha256": digest}


def read_warnings(counts: ReadCounts) -> list[str]:
    """A sentence for each kind of row that was skipped, dropped or is suspicious."""
    warnings = [*counts.notes, *counts.cut_files]
    if counts.num_bad_rows:
        first = counts.messages[0].removesuffix(REMEDY).rstrip()
        warnings.append(f"Skipped {counted(counts.num_bad_rows, 'bad row')}. The first: {first}")
    if counts.num_duplicates:
        warnings.append(f"Dropped {counted(counts.num_duplicates, 'exact duplicate')} of other rows.")
    if counts.num_blank:
        warnings.append(
            f"Counted {counted(counts.num_blank, 'row')} without a solution and without an answer as wrong. The first: "
            f"{counts.first_blank}. {RENAME}"
        )
    if counts.num_stopped:
        warnings.append(
            f"Read {counted(counts.num_stopped, 'row')} from `quorum sample --stop`, which draws more samples of "
            "problems that are hard to decide. Only the majority vote over all samples of a problem is meaningful. For "
            "the other numbers, sample without --stop."
        )
    return warnings


Placed = tuple[Row, tuple[Path, int]]  # a row with its file and line


def model_weights(path: Path) -> dict[str, float]:
    """The share of correct samples of each model in a file or folder of graded samples.

    Raises:
        InputError: no problem has samples of several models.
    """
    from quorum.reranking.report.models import model_accuracies

    found = model_accuracies(grade_samples(path, skip_unlabelled=True).graded.problems)
    if not found:
        raise InputError(f"{path}: no problem has samples of several models, so there is nothing to weight.")
    return {each.model: each.accuracy for each in found}


def weighted_rows(rows: Iterable[Placed], weights: Mapping[str, float]) -> Iterator[Placed]:
    """The rows with their model's weight as the score.

    Raises:
        InputError: a row's model has no weight.
    """
    for row, place in rows:
        if row.model is None or row.model not in weights:
            raise unknown("model", str(row.model), weights)
        yield row.model_copy(update={"reward_model_score": weights[row.model]}), place


def tallied_rows(rows: Iterable[Placed], tally: Counter[str | None]) -> Iterator[Placed]:
    """The rows, counted by their model."""
    for row, place in rows:
        tally[row.model] += 1
        yield row, place


def mixed_note(tally: Mapping[str | None, int]) -> str | None:
    """A sentence about votes of several models; None if there is only one."""
    if len(tally) < 2:
        return None
    shares = ", ".join(f"{number:,} of {model or 'unknown models'}" for model, number in tally.items())
    return f"the votes come from several models: {shares}. `quorum report` tells whether that is worth its cost"
