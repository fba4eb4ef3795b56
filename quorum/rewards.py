"""Reward functions for reinforcement learning with TRL, verl and verifiers. docs/python.md has examples.

A reward is 1.0 for a solution whose final answer equals the expected one, and 0.0 for any other. Grading uses no
signals and no processes, so every function works in threads, worker processes and event loops.

Where a plain number is expected, a calculation or an unsolved equation earns nothing, since it may be a copy of the
question. Each function takes a `tolerance`, such as "2%" or 0.01, and `last_number=False`, which rewards only marked
answers. `correct` and `compute_score` also take the other fields of `quorum.answers.Policy`.
"""

import logging
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields
from functools import cache
from typing import Any, NamedTuple

from quorum.answers.extract import joined_reference
from quorum.answers.finding.thinking import final_marker, split_thinking
from quorum.answers.policy import Policy
from quorum.api.answers import cell_text, is_solved, known_cell
from quorum.errors import InputError

# Where data sets keep the expected answer; the first one that has a value is used.
EXPECTED = ("answer", "expected_answer", "solution", "ground_truth", "gold", "target", "reference")
QUESTION = ("question", "problem", "raw_problem", "query")
OPTIONS = ("last_number", *(field.name for field in fields(Policy)))
_NOT_FOR_REWARDS = ("policy", "judge", "recalculate", "re_extract", "expected")  # options of other functions
_TEXT_PARTS = ("text", "output_text", "input_text")

_log = logging.getLogger(__name__)


def correct(completions: Sequence[Any], *, tolerance: Any = None, **columns: Any) -> list[float | None]:
    """Reward a batch of completions, for the trainers of TRL.

    Args:
        completions: texts or chats.
        tolerance: one for all completions, or a column of the data set.
        columns: of the data set, each with one value per completion. One of EXPECTED has the expected answers.
            One of OPTIONS may be a column too, or one value for all.

    Returns:
        A reward per completion; None without an expected answer, which tells TRL to leave this reward out.

    Raises:
        InputError: no column has the expected answers, or an option for all is invalid.
    """
    references = [columns[name] for name in EXPECTED if columns.get(name) is not None]
    if not references:
        raise InputError(
            f"no column has the expected answers. Columns: {', '.join(columns) or 'none'}. Rename yours to `answer`."
        )
    prompts = columns.get("prompts") or [None] * len(completions)
    given = {**columns, "tolerance": tolerance}
    _grading(given)  # an invalid option raises even if no row has a reference
    used = {name: given[name] for name in (*OPTIONS, *QUESTION) if name in given}
    listed = {name: list(values) for name, values in used.items() if _is_column(values)}
    rewards: list[float | None] = []
    for row, (completion, prompt, *values) in enumerate(zip(completions, prompts, *references, strict=True)):
        cells = used | {name: column[row] for name, column in listed.items()}
        question, expected = None if prompt else _question(cells), _expected(values)
        grading = _row_grading(used | listed, row)
        rewards.append(None if expected is None else _reward(completion, expected, prompt, question, grading=grading))
    return rewards


def compute_score(
    data_source: Any,
    solution_str: str,
    ground_truth: Any,
    extra_info: Any = None,
    *,
    tolerance: str | float | None = None,
    **options: Any,
) -> float:
    """Reward one solution, for verl: `reward.custom_reward_function.path=pkg://quorum.rewards`.

    verl passes no prompt, so the question comes from `extra_info`: its `question`, `problem` or `prompt`.
    If your prompt ends in `<think>`, put it there as `prompt`.
    For Countdown, the ground truth may be a mapping with `target` and `numbers`.
    """
    info = extra_info if isinstance(extra_info, Mapping) else {}
    question, grading = _question(info) or _question(options), _grading({**options, "tolerance": tolerance})
    if isinstance(ground_truth, Mapping) and {"target", "numbers"} <= ground_truth.keys():
        numbers = ", ".join(map(str, ground_truth["numbers"]))
        ground_truth = ground_truth["target"]
        question = f"Using all the numbers {numbers} once, write an expression that equals {ground_truth}."
    return _reward(solution_str, _expected([ground_truth]), info.get("prompt"), question, grading=grading)


async def correct_answer(
    completion: Any = None,
    answer: Any = None,
    prompt: Any = None,
    task: Any = None,
    trace: Any = None,
    *,
    tolerance: str | float | None = None,
    last_number: bool = True,
) -> float:
    """Reward one rollout, for verifiers.

    Args:
        completion, answer, prompt: passed by a `Rubric`, before version 0.4.
        task, trace: passed since version 0.4. One of EXPECTED is a field of the task.
    """
    grading = _grading({"tolerance": tolerance, "last_number": last_number})
    if trace is None:
        return _reward(completion, _expected([answer]), prompt, grading=grading)
    expected = _expected(getattr(task, name, None) for name in EXPECTED)
    return _reward(trace.last_reply, expected, getattr(task, "prompt_text", None), grading=grading)


def _expected(values: Iterable[Any]) -> str | None:
    """The first value that is not None, NaN or empty."""
    expected = next((text for text in map(_reference_text, values) if text and text.strip()), None)
    if expected is None:
        _warn_of_missing_answer()
    return expected


@cache  # once per process
def _warn_of_missing_answer() -> None:
    _log.warning("A problem has no expected answer, so none of its completions is rewarded. Check the data set.")


def _reference_text(value: Any) -> str | None:
    value = value.tolist() if hasattr(value, "tolist") else value
    if not isinstance(value, list | tuple):
        return cell_text(value)
    parts = [part for part in value if known_cell(part) is not None]
    return joined_reference(parts) if parts else None


def _is_column(values: Any) -> bool:
    return isinstance(values, Iterable) and not isinstance(values, str | Mapping)


class _Grading(NamedTuple):
    policy: Policy
    last_number: bool


def _grading(given: Mapping[str, Any]) -> _Grading:
    """Read Quorum's options among the arguments. The others belong to the framework or the data set."""
    for name in _NOT_FOR_REWARDS:
        if given.get(name) is not None and not _is_column(given[name]):
            raise InputError(f"a reward does not take `{name}`. Its options are: {', '.join(OPTIONS)}.")
    options = {name: given[name] for name in OPTIONS if given.get(name) is not None and not _is_column(given[name])}
    last_number, digits = options.pop("last_number", True), options.get("significant_digits", 1)
    if last_number not in (True, False):
        raise InputError(f"invalid last_number {last_number!r}. Give True or False.")
    if not isinstance(digits, int) or digits < 1:
        raise InputError(f"invalid significant_digits {digits!r}. Give a positive whole number.")
    return _Grading(Policy(**options), last_number)


def _row_grading(columns: Mapping[str, Any], row: int) -> _Grading:
    """A data set may use an option's name for something else, which must not end a training run."""
    options = {name: columns[name] for name in OPTIONS if name in columns}
    for name in [name for name, values in options.items() if _is_column(values)]:
        cell = known_cell(options.pop(name)[row])
        try:
            _grading({name: cell})
            options[name] = cell
        except InputError as error:
            _warn_of_invalid_column(name, str(error).rpartition(". ")[2])
    return _grading(options)


@cache  # once per process
def _warn_of_invalid_column(name: str, advice: str) -> None:
    _log.warning("The column `%s` has an invalid value, so that row is graded without the option. %s", name, advice)


def _reward(
    completion: Any, expected: str | None, prompt: Any = None, question: str | None = None, *, grading: _Grading
) -> float:
    """1.0 or 0.0. An unforeseen error is logged and counts as wrong, since it must not end a training run."""
    policy, last_number = grading
    try:
        text = _text(completion)
        if text is None or expected is None:
            return 0.0
        if _opens_reasoning(prompt) and not split_thinking(text, is_open=True)[1]:
            return 0.0
        problem = question or _text(prompt, role="user")
        return float(
            is_solved(text, problem=problem, expected=expected, policy=policy, last_number=last_number, is_reward=True)
        )
    except Exception:
        _log.exception("Graded as wrong, because grading failed: %.200r", completion)
        return 0.0


def _question(named: Mapping[str, Any]) -> str | None:
    return next((named[name] for name in QUESTION if isinstance(named.get(name), str) and named[name]), None)


def _opens_reasoning(prompt: Any) -> bool:
    """Whether a prompt ends in `<think>` or the like: a text, or a chat whose last message begins the reply."""
    return final_marker(_text(prompt if isinstance(prompt, str | None) else prompt[-1:]) or "") == "opens"


def _text(chat: Any, role: str = "assistant") -> str | None:
    """The text of a completion or prompt. Of a chat, it is the last message with the role."""
    if chat is None or isinstance(chat, str):
        return chat
    messages = [chat] if isinstance(chat, Mapping) else chat
    content = next((message.get("content") for message in reversed(messages) if message.get("role") == role), None)
    if content is None or isinstance(content, str):
        return content
    return "".join(part["text"] for part in content if part["type"] in _TEXT_PARTS)
