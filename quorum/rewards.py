"""Reward functions for reinforcement learning with TRL, verl and verifiers. docs/api.md has examples.

A reward is 1.0 for a solution whose final answer equals the expected one, and 0.0 for any other. Grading uses no
signals and no processes, so every function works in threads, worker processes and event loops.

Each function takes a `tolerance`, as `quorum.grade` does: "2%" or 0.01.
"""

import logging
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from typing import Any

from quorum.answers.finding.thinking import final_marker, split_thinking
from quorum.answers.policy import Policy
from quorum.api.answers import cell_text, grade, known_cell
from quorum.errors import InputError

# Where data sets keep the expected answer; the first one that has a value is used.
EXPECTED = ("answer", "expected_answer", "solution", "ground_truth", "gold", "target", "reference")
QUESTION = ("question", "problem", "raw_problem", "query")

_log = logging.getLogger(__name__)


def correct(completions: Sequence[Any], *, tolerance: Any = None, **columns: Any) -> list[float | None]:
    """Reward a batch of completions, for the trainers of TRL.

    Args:
        completions: texts or chats.
        tolerance: one for all completions, or a column of the data set.
        columns: of the data set, each with one value per completion. One of EXPECTED has the expected answers.

    Returns:
        A reward per completion; None without an expected answer, which tells TRL to leave this reward out.

    Raises:
        InputError: no column has the expected answers, or the tolerance for all is invalid.
    """
    references = [columns[name] for name in EXPECTED if columns.get(name) is not None]
    if not references:
        raise InputError(
            f"no column has the expected answers. Columns: {', '.join(columns) or 'none'}. Rename yours to `answer`."
        )
    prompts = columns.get("prompts") or [None] * len(completions)
    tolerances = map(_cell_tolerance, tolerance) if _is_column(tolerance) else [tolerance] * len(completions)
    return [
        None if (expected := _expected(values)) is None else _reward(completion, expected, prompt, tolerance=allowed)
        for completion, prompt, allowed, *values in zip(completions, prompts, tolerances, *references, strict=True)
    ]


def compute_score(
    data_source: Any,
    solution_str: str,
    ground_truth: Any,
    extra_info: Any = None,
    *,
    tolerance: str | float | None = None,
    **_: Any,
) -> float:
    """Reward one solution, for verl: `reward.custom_reward_function.path=pkg://quorum.rewards`.

    verl passes no prompt, so the question comes from `extra_info`: its `question`, `problem` or `prompt`. Without one,
    a copy of the question's formula is rewarded. If your prompt ends in `<think>`, put it there as `prompt`.
    For Countdown, the ground truth may be a mapping with `target` and `numbers`.
    """
    info = extra_info if isinstance(extra_info, Mapping) else {}
    question = next((info[name] for name in QUESTION if isinstance(info.get(name), str) and info[name]), None)
    if isinstance(ground_truth, Mapping) and {"target", "numbers"} <= ground_truth.keys():
        numbers = ", ".join(map(str, ground_truth["numbers"]))
        ground_truth = ground_truth["target"]
        question = f"Using all the numbers {numbers} once, write an expression that equals {ground_truth}."
    return _reward(solution_str, _expected([ground_truth]), info.get("prompt"), question, tolerance=tolerance)


async def correct_answer(
    completion: Any = None,
    answer: Any = None,
    prompt: Any = None,
    task: Any = None,
    trace: Any = None,
    *,
    tolerance: str | float | None = None,
) -> float:
    """Reward one rollout, for verifiers.

    Args:
        completion, answer, prompt: passed by a `Rubric`, before version 0.4.
        task, trace: passed since version 0.4. One of EXPECTED is a field of the task.
    """
    if trace is None:
        return _reward(completion, _expected([answer]), prompt, tolerance=tolerance)
    expected = _expected(getattr(task, name, None) for name in EXPECTED)
    return _reward(trace.last_reply, expected, getattr(task, "prompt_text", None), tolerance=tolerance)


def _expected(values: Iterable[Any]) -> str | None:
    """The first value that is not None, NaN or empty."""
    texts = (str(value) if hasattr(value, "__len__") else cell_text(value) for value in values)  # arrays have no truth
    expected = next((text for text in texts if text and text.strip()), None)
    if expected is None:
        _warn_of_missing_answer()
    return expected


@cache  # once per process
def _warn_of_missing_answer() -> None:
    _log.warning("A problem has no expected answer, so none of its completions is rewarded. Check the data set.")


def _is_column(values: Any) -> bool:
    return isinstance(values, Iterable) and not isinstance(values, str | Mapping)


def _cell_tolerance(cell: Any) -> str | float | None:
    """A data set may use the name for something else, which must not end a training run."""
    try:
        return Policy(tolerance=known_cell(cell)).tolerance
    except InputError:
        _warn_of_invalid_tolerance()
        return None


@cache  # once per process
def _warn_of_invalid_tolerance() -> None:
    _log.warning("The column `tolerance` has an invalid value, so that row is graded exactly. Write 2% or 0.01.")


def _reward(
    completion: Any,
    expected: str | None,
    prompt: Any = None,
    question: str | None = None,
    *,
    tolerance: str | float | None,
) -> float:
    """1.0 or 0.0. An unforeseen error is logged and counts as wrong, since it must not end a training run."""
    Policy(tolerance=tolerance)  # an invalid one raises here, instead of making every reward 0
    try:
        text = _text(completion)
        if text and _opens_reasoning(prompt) and not split_thinking(text, is_open=True)[1]:
            return 0.0
        problem = question or _text(prompt, role="user")
        return float(expected is not None and grade(text, expected=expected, problem=problem, tolerance=tolerance))
    except Exception:
        _log.exception("Graded as wrong, because grading failed: %.200r", completion)
        return 0.0


def _opens_reasoning(prompt: Any) -> bool:
    """Whether a prompt ends in `<think>` or the like: a text, or a chat whose last message begins the reply."""
    return final_marker(_text(prompt if isinstance(prompt, str | None) else prompt[-1:]) or "") == "opens"


def _text(chat: Any, role: str = "assistant") -> str | None:
    """The text of a completion or prompt. Of a chat, it is the last message with the role."""
    if chat is None or isinstance(chat, str):
        return chat
    content = next((message["content"] for message in reversed(chat) if message["role"] == role), None)
    if content is None or isinstance(content, str):
        return content
    return "".join(part["text"] for part in content if part["type"] == "text")
