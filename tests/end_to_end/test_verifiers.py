"""verifiers accepts the reward function. It is not a dependency: `pip install verifiers`."""

import asyncio
from importlib import import_module
from typing import Any

import pytest

from quorum.rewards import correct_answer

verifiers = pytest.importorskip("verifiers")
pytestmark = pytest.mark.filterwarnings("default")
REPLIES = [("2 + 3 is 5.", 1.0), (r"\boxed{6}", 0.0)]


@pytest.mark.parametrize(("reply", "reward"), REPLIES)
def test_a_rubric(reply: str, reward: float) -> None:
    if not hasattr(verifiers, "Rubric"):
        pytest.skip("does not apply: removed in version 0.4")
    prompt, completion = (
        [{"role": role, "content": text}] for role, text in (("user", "2 + 3?"), ("assistant", reply))
    )
    state = verifiers.State(prompt=prompt, completion=completion, answer="5")
    asyncio.run(verifiers.Rubric(funcs=[correct_answer]).score_rollout(state))
    assert state["reward"] == reward


@pytest.mark.parametrize(("reply", "reward"), REPLIES)
def test_a_task(reply: str, reward: float) -> None:
    if hasattr(verifiers, "Rubric"):
        pytest.skip("does not apply: new in version 0.4")
    vf: Any = import_module("verifiers.v1")
    data = type("Sum", (vf.TaskData,), {"__annotations__": {"answer": str}})(prompt="2 + 3?", answer="5")
    task = vf.Task(data, vf.TaskConfig(rewards={"correct": {"fn": "quorum.rewards:correct_answer"}}))
    record = {"task": {"type": "Sum", "data": data}, "agent": {"config": vf.AgentConfig()}, "root_reply": reply}
    trace = vf.Trace.model_validate(record)
    asyncio.run(task.score(trace))
    assert trace.reward == reward
