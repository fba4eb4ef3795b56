"""The names that columns have in other people's files, and what their values can be."""

import re
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from typing import Any

LISTED = (
    *("samples", "responses", "completions", "candidates", "generations", "outputs", "choices"),
    *("model_outputs", "model_responses", "model_completions", "model_generations", "model_solutions"),
    *("generated_responses", "generated_solutions", "generated_texts", "generated_answers", "sampled_solutions"),
    *("rollouts", "attempts", "replies", "resps", "all_responses", "all_outputs"),
)
STEPS = ("steps", "solution_steps", "reasoning_steps", "model_steps", "response_steps")
# Names for each field of a row, in small letters and with _ for spaces. The first one that is found is used.
NAMES: dict[str, tuple[str, ...]] = {
    # OpenAI's batches have a `custom_id` from the user, next to their own `id`.
    "id": (
        *("custom_id", "id", "problem_id", "question_id", "unique_id", "task_id", "idx"),
        *("problem_idx", "question_idx", "problem_index", "question_index", "example_id", "doc_id", "qid"),
        *("item_id", "index"),
    ),
    "sample": ("sample", "sample_index", "sample_idx"),
    "problem": (
        *("problem", "question", "prompt", "query", "input", "instruction", "messages", "conversations"),
        *("problem_text", "question_text", "problem_statement", "input_text", "user_message", "user_prompt"),
        *("original_question", "input_prompt", "prompt_text", "full_prompt", "origin_prompt"),
    ),
    "generation": (
        *("generation", "response", "completion", "output", "model_output", "model_response", "generated_text"),
        *("full_response", "full_output", "model_completion", "model_generation", "model_solution"),
        *("llm_response", "llm_output", "raw_response", "raw_output", "raw_generation", "full_model_response"),
        *("generated_response", "generated_solution", "generated_answer", "generated_output", "predicted_solution"),
        *("student_solution", "assistant_response", "response_text", "output_text", "completion_text", "reply"),
        *("model_prediction", "full_model_output", "final_output", "final_response", "generated", "result"),
        *("final_solution", "output_response"),
        *LISTED,
        *STEPS,
    ),
    # `answer` comes last, since next to a `target` it is the model's answer.
    "expected_answer": (
        *("expected_answer", "expected", "gold", "gold_answer", "gt", "gt_answer", "target"),
        *("ground_truth", "groundtruth", "reference", "reference_answer", "ref_answer", "correct_answer"),
        *("answer_key", "answerkey", "reward_model.ground_truth"),
        *("env_extras.reward_spec.ground_truth", "env_extras.reward_model.ground_truth"),
        *("gts", "gt_ans", "gold_ans", "golden_answer", "ref_ans", "true_answer", "ground_truth_answer"),
        *("groundtruth_answer", "target_answer", "standard_answer", "expected_output", "gold_label", "gold_target"),
        *("correct_ans", "answer_gt", "answer_gold", "gold_solution", "gt_solution", "reference_solution"),
        *("correct_output", "label", "correct", "answer"),
    ),
    "predicted_answer": ("predicted_answer", "extracted_answer"),
    "symbolic_correct": (
        *("symbolic_correct", "is_correct", "correct", "passed", "final_answer_correct", "answer_correct"),
        *("acc", "exact_match", "is_right", "is_passed", "label", "labels"),
    ),
    "reward_model_score": ("reward_model_score", "score", "scores"),
    "model": ("model", "model_name", "generator", "model_id"),
    "num_generated_tokens": (
        *("num_generated_tokens", "completion_tokens", "output_tokens", "response_tokens", "generated_tokens"),
        *("num_completion_tokens", "num_output_tokens", "num_tokens", "n_tokens", "token_count"),
    ),
    "finish_reason": ("finish_reason",),
}
RUN_FIELDS = ("step", "reward")  # what `--field` can name besides the fields of a row
_REMARK = re.compile(r"\s*[(\[][^()\[\]]*[)\]]\Z")
_NUMBER = re.compile(r"\s*-?[.,]?\d[\d.,]*(e[+-]?\d+|\s?%)?\s*|nan", re.IGNORECASE)
INDEX = re.compile(r"|Unnamed: \d+|__index_level_\d+__")  # columns that pandas adds for its index


def column_named(names: Iterable[str], columns: Iterable[str]) -> str | None:
    """The first column that has one of the names, whatever its capitals and spaces; None if there is none."""
    known = _by_plain_name(tuple(columns))
    return next((known[name] for name in names if name in known), None)


@lru_cache(maxsize=64)
def _by_plain_name(columns: tuple[str, ...]) -> dict[str, str]:
    return {plain_name(column): column for column in reversed(columns)}


@lru_cache(maxsize=4096)
def plain_name(column: str) -> str:
    """The name in small letters, with _ for spaces, hyphens and changes to capitals: `modelOutput`, `Model Output`.

    A unit or remark after it, as in `Score (0-1)`, does not count.
    """
    name = _REMARK.sub("", column.strip()) or column
    spaced = re.sub(r"(?<=[a-z0-9])(?=[A-Z][a-z])", "_", name)
    return re.sub(r"[\s-]+", "_", spaced.lower())


TEXT = ("text", "content", "value", "generation", "completion", "response")  # of a solution that is an object


def value_of(record: Mapping[str, Any], column: str) -> Any:
    """The value of a column, or of a field inside an object, such as `doc.answer`; None if there is none."""
    if column in record:
        return record[column]
    name, _, rest = column.partition(".")
    return value_of(record[name], rest) if rest and isinstance(record.get(name), Mapping) else None


GRADE_WORDS = {
    **dict.fromkeys(("correct", "right", "passed", "pass"), True),
    **dict.fromkeys(("incorrect", "wrong", "failed", "fail"), False),
}
# Rules give 1 or 100 for the right answer, and a little for a wrong one in the right form.
REWARDS = {"100": True, "100.0": True, "0.1": False, "0.2": False, "-0.5": False}
_GRADES = {"true", "false", "0", "1", "0.0", "1.0", "-1", "-1.0", *GRADE_WORDS}
TRUTH_WORDS = {
    **GRADE_WORDS,
    **REWARDS,
    **dict.fromkeys(("true", "yes", "1", "1.0"), True),
    **dict.fromkeys(("false", "no", "0", "0.0", "-1", "-1.0"), False),
}


def are_grades(values: Iterable[Any]) -> bool:
    """Whether all values are words or numbers for right and wrong, which may be 1 and 0 or 1 and -1."""
    texts = {str(value).strip().lower() for value in values}
    return texts <= _GRADES and not (texts & {"0", "0.0"} and texts & {"-1", "-1.0"})


def is_number(value: Any) -> bool:
    return isinstance(value, int | float) or _NUMBER.fullmatch(str(value)) is not None


def filled_columns(record: Mapping[str, Any], prefix: str = "") -> Iterator[str]:
    """The names of the fields that are not empty, including those inside objects, such as `doc.answer`."""
    for name, value in record.items():
        if value not in (None, ""):
            yield f"{prefix}{name}"
        if isinstance(value, Mapping):
            yield from filled_columns(value, f"{prefix}{name}.")
