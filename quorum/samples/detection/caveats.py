"""What users should know about a table that can be read: scores that are none, and runs that vote together."""

import re
import shlex
from collections.abc import Iterable

from quorum.samples.detection.evidence import MIN_AGREEMENT
from quorum.samples.detection.inference import MIN_PROBLEMS
from quorum.samples.detection.known_names import Found
from quorum.samples.detection.trial import Trial
from quorum.samples.detection.view import Column, share
from quorum.samples.fields.parse import shown_keys

MIN_SCORES = 4  # fewer may follow the grades by chance
MAX_REWARDS = 4  # different rewards of a rule, such as 0, 0.1 for the right form, and 1
MAX_RUNS = 12
_SETTING = re.compile(
    r"(?<![a-z])temp|method|strategy|mode$|setting|variant|condition|config|checkpoint|approach|prompt_|style|^step$"
)
_COUNTER = re.compile(r"seed|rng|random|(?<![a-z])(?:id|idx|index|run|rank|worker)$")


def why_not_scores(scores: Column, trial: Trial, *, is_transformed: bool) -> str | None:
    """Why the column named like a score is none; None if it may be one.

    Reranking by rewards that were computed from the expected answers would look perfect.
    """
    pairs = [(score, grade) for i, grade in trial.grades.items() if (score := trial.scores[i]) is not None]
    values = {score for score in trial.scores if score is not None}
    top = max(values, default=0)
    are_rewards = len(pairs) >= MIN_SCORES and len(values) <= MAX_REWARDS and min(values) in (-1, 0)
    if are_rewards and share((score >= 1) == grade for score, grade in pairs) >= MIN_AGREEMENT:
        return "seems to be computed from the expected answers"
    if any(isinstance(value, bool) for value in scores.filled):
        return "holds grades"
    per_problem = {(row.id, score) for row, score in zip(trial.rows, trial.scores, strict=True)}
    is_fixed = len(per_problem) == trial.num_problems and len(trial.rows) >= MIN_SCORES
    if is_fixed and top > 1 and all(float(value).is_integer() for value in values) and not is_transformed:
        return "never differs between the samples of a problem, like the points that a question is worth"
    return None


def setting_of_runs(found: Found, columns: Iterable[Column]) -> Column | None:
    """The column of a setting that tells runs apart whose samples vote together."""
    key = found.get("id") or found.get("problem")
    if key is None or ("model" in found and found["model"].num_distinct > 1):
        return None
    for column in columns:
        is_named = column.is_named(_SETTING)
        if not (is_named or key.num_distinct < len(key.texts)) or not column.is_scalar:
            continue
        if not is_named and column in found.values():
            continue
        is_setting = 1 < column.num_distinct <= MAX_RUNS and (is_named or _is_swept(column, key))
        if is_setting and not column.prose and column.varies_within(key) > 0.5:
            return column
    return None


def _is_swept(column: Column, key: Column) -> bool:
    """Whether each problem has each of some numbers once, such as 1, 5 and 10, and they do not just count samples."""
    values = set(column.texts)
    if column.is_named(_COUNTER) or key.num_distinct < MIN_PROBLEMS or not all(map(str.isdecimal, values)):
        return False
    is_crossed = len(set(zip(key.texts, column.texts, strict=True))) == len(key.texts)
    is_complete = len(key.texts) > (key.num_distinct - 1) * len(values)
    numbers = sorted(map(int, values))
    return is_crossed and is_complete and numbers[-1] - numbers[0] >= len(numbers)


def field_option(field: str, column: Column) -> str:
    return f"--field {shlex.quote(f'{field}={shown_keys([column.name])}')}"
