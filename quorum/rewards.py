"""Reward functions for reinforcement learning with TRL, verl and verifiers. docs/api.md has examples.

A reward is 1.0 for a solution whose final answer equals the expected one, and 0.0 for any other. Grading uses no
signals and no processes, so every function works in threads, worker processes and event loops.
"""

import logging
from collections.abc import Sequence
from typing import Any

from quorum.api.answers import grade
from quorum.errors import InputError

# Where data sets keep the expected answer; the first name found is used.
EXPECTED = ("answer", "expected_answer", "solution", "ground_truth", "gold", "target", "reference")

_log = logging.getLogger(__name__)


def correct(completions: Sequence[Any], **columns: Any) -> list[float | None]:
    """Reward a batch of completions, for the trainers of TRL.

    Args:
        completions: texts or chats.
        columns: of the data set, each with one value per completion. One of EXPECTED has the expected answers.

    Returns:
        A reward per completion; None without an expected answer, which tells TRL to leave this reward out.

    Raises:
        InputError: no column has the expected answers.
    """
    name = next((name for name in EXPECTED if columns.get(name) is not None), None)
    if name is None:
        raise InputError(
            f"no column has the expected answers. Columns: {', '.join(columns) or 'none'}. Rename yours to `answer`."
        )
    prompts = columns.get("prompts") or [None] * len(completions)
    return [
        None if expected is None else _reward(completion, expected, prompt)
        for completion, expected, prompt in zip(completions, columns[name], prompts, strict=True)
    ]


def compute_score(data_source: Any, solution_str: str, ground_truth: Any, extra_info: Any = None, **_: Any) -> float:
    """Reward one solution, for verl: `reward.custom_reward_function.path=pkg://quorum.rewards`."""
    return _reward(solution_str, ground_truth)


async def correct_answer(
    completion: Any = None, answer: Any = None, prompt: Any = None, task: Any = None, trace: Any = None
) -> float:
    """Reward one rollout, for verifiers.

    Args:
        completion, answer, prompt: passed by a `Rubric`, before version 0.4.
        task, trace: passed since version 0.4. One of EXPECTED is a field of the task.
    """
    if trace is not None:
        answer = next((value for name in EXPECTED if (value := getattr(task, name, None)) is not None), None)
        completion, prompt = trace.last_reply, getattr(task, "prompt_text", None)
    return _reward(completion, answer, prompt)


def _reward(completion: Any, expected: Any, prompt: Any = None) -> float:
    """1.0 or 0.0. An unforeseen error is logged and counts as wrong, since it must not end a training run."""
    try:
        return float(
            expected is not None and grade(_text(completion), expected=expected, problem=_text(prompt, role="user"))
        )
    except Exception:
        _log.exception("Graded as wrong, because grading failed: %.200r", completion)
        return 0.0


def _text(chat: Any, role: str = "assistant") -> str | None:
    """The text of a completion or prompt. Of a chat, it is the last message with the role."""
    if chat is None or isinstance(chat, str):
        return chat
    content = next((message["content"] for message in reversed(chat) if message["role"] == role), None)
    if content is None or isinstance(content, str):
        return content
    return "".join(part["text"] for part in content if part["type"] == "text")
