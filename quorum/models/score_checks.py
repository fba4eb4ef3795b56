"""The check that the results of every evaluator pass. `evaluator_calls.py` applies it to each kind of call."""

import logging
import math
import traceback
from collections.abc import Iterable, Iterator, Mapping, Set
from concurrent.futures import CancelledError
from contextlib import contextmanager
from typing import Any

from quorum.errors import EvaluatorFailed, QuorumError
from quorum.samples.rank_scores import RankScore

LOG = logging.getLogger("quorum.evaluator")
ROUNDING = 1e-6  # by which a probability in fp32 may leave [0, 1]


@contextmanager
def catching_failures(evaluator: Any) -> Iterator[None]:
    """Log what an evaluator raises, also by `sys.exit`, and raise EvaluatorFailed instead."""
    try:
        yield
    except QuorumError, CancelledError, KeyboardInterrupt, GeneratorExit:
        raise
    except BaseException as error:
        what = f"{evaluator.name} raised {type(error).__name__}"
        LOG.error("%s: %s: %.2000s", _origin(error), what, error)
        raise EvaluatorFailed(f"{what}. The log has the details.") from error


def checked_scores(evaluator: Any, results: object, count: int) -> list[float | None]:
    """The results as floats. None (cannot be scored) and NaN (scoring failed) stay as they are.

    Raises:
        EvaluatorFailed: they are not `count` numbers in [0, 1]. Those of NumPy and PyTorch count as numbers.
    """
    if hasattr(results, "tolist"):
        results = results.tolist()
        results = results if isinstance(results, list) else [results]  # `squeeze` makes a single score a scalar
    if not isinstance(results, Iterable) or isinstance(results, str | bytes | Mapping | Set):
        raise _invalid(evaluator, f"a list of scores, but gave {type(results).__name__}")
    scores = [None if result is None else _score(evaluator, result) for result in results]
    if len(scores) != count:
        raise _invalid(evaluator, f"one score for each solution, but gave {len(scores)} for {count}")
    return scores


def has_failed(score: float | None) -> bool:
    """Whether another attempt might give a score. A solution that is too long gets None, and never will."""
    return score is not None and math.isnan(score)


def _score(evaluator: Any, result: Any) -> float:
    if isinstance(result, RankScore):
        return result
    result = result.tolist() if hasattr(result, "tolist") else result
    result = result[0] if isinstance(result, list) and len(result) == 1 else result  # from a head with one output
    if not hasattr(result, "__float__"):
        raise _invalid(evaluator, f"numbers, but gave {type(result).__name__}")
    score = float(result)
    if score < -ROUNDING or score > 1 + ROUNDING:
        raise _invalid(evaluator, f"scores between 0 and 1, but gave {score:g}")
    return score if math.isnan(score) else min(max(score, 0.0), 1.0)


def _invalid(evaluator: Any, expectation: str) -> EvaluatorFailed:
    error = EvaluatorFailed(f"{evaluator.name} must return {expectation}.")
    code = getattr(evaluator.score, "__code__", None)
    LOG.error("%s%s", f"{code.co_filename}:{code.co_firstlineno}: " if code else "", error)
    return error


def _origin(error: BaseException) -> str:
    """The last line that ran in the user's own file, rather than in a library that it called."""
    frames = list(traceback.walk_tb(error.__traceback__))
    ours = ("quorum.", "contextlib")
    entry = next((f for f, _ in frames if not f.f_globals.get("__name__", "").startswith(ours)), frames[-1][0])
    line = [number for frame, number in frames if frame.f_code.co_filename == entry.f_code.co_filename][-1]
    return f"{entry.f_code.co_filename}:{line}"
