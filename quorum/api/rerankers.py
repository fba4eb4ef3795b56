"""Train a reranker on graded samples."""

import sys
from collections.abc import Sequence
from typing import Unpack

from quorum.api.sample_data import SampleData, SampleOptions, check_options, grade_samples, listed
from quorum.reranking.display.numbers import counted
from quorum.reranking.grading.excerpts import TRAINING_CHARS
from quorum.reranking.learned.blas import one_blas_thread
from quorum.reranking.learned.reranker import Reranker
from quorum.reranking.learned.training import train
from quorum.terminal import inert


def train_reranker(
    data: SampleData, *, scores: str | Sequence[str] = (), progress: bool = False, **options: Unpack[SampleOptions]
) -> Reranker:
    """Learn from graded samples what tells right solutions from wrong ones. This takes seconds and runs no model.

    Use the result as `evaluator` in `quorum.rerank` and `quorum.solve`, or save it and name the file.

    Args:
        data: a file, a folder, `-` for standard input, or several of these; or a list of dicts, a pandas DataFrame or a
            `datasets.Dataset`. At least 25 problems with known answers, and several samples of each.
        scores: fields with further scores to combine, such as those of several reward models. They may be
            probabilities or raw rewards. `reward_model_score` is read without being named.
        progress: show progress on standard error, and what was left out.
        options: see `quorum.report`. Problems without an expected answer are left out.

    Returns:
        The reranker. Print it for its cross-validated gain over the majority vote.

    Raises:
        InputError: the samples cannot be read, or cannot teach anything.
    """
    check_options(train_reranker, options)
    reranker, notes = train_with_notes(data, scores=listed(scores), progress=progress, options=options)
    if progress:
        for note in notes:
            print(inert(note), file=sys.stderr)
    return reranker


@one_blas_thread()
def train_with_notes(
    data: SampleData, *, scores: Sequence[str], progress: bool, options: SampleOptions
) -> tuple[Reranker, list[str]]:
    """The reranker, and sentences on the samples and problems that its figures do not cover."""
    options = {"skip_unlabelled": True, **options}
    samples = grade_samples(data, excerpts=TRAINING_CHARS, checksums=False, progress=progress, **options)
    graded, notes = samples.graded, samples.warnings
    reranker = train(graded.problems, scores=scores)
    if graded.num_unlabelled:
        notes.append(f"Left out {counted(graded.num_unlabelled, 'problem')} without an expected answer or a grade.")
    num_read = sum(problem.is_read for problem in graded.problems)
    if num_read < len(graded.problems):
        notes.append(
            f"To save memory, the reranker is trained and measured on {num_read:,} of "
            f"{counted(len(graded.problems), 'problem')}, picked at random."
        )
    return reranker, notes
