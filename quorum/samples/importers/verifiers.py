"""verifiers: `results.jsonl` of `vf-eval` and `prime eval`, and from version 0.2 on its and prime-rl's episodes."""

from typing import Any

from pydantic import AliasPath, Field

from quorum.samples.fields.chat import reasoning_text, solution_text
from quorum.samples.importers.base import (
    Answer,
    Importer,
    Origin,
    Question,
    Reasoning,
    Record,
    Rows,
    Solution,
    present,
    text_id,
)


class RolloutRecord(Record):
    prompt: Question
    completion: Solution
    reasoning: Reasoning
    answer: Answer = None
    is_truncated: bool = False
    error: Any = None


def rollout_rows(record: RolloutRecord, origin: Origin) -> Rows:
    """Yield one row. The id is a hash of the question, since `example_id` repeats in every environment.

    The reward keeps its name. It may add up several things and knows the answer, so it is neither a grade nor a score.
    """
    if record.error:
        origin.num_failed += 1
        return
    problem_id = text_id(record.prompt)
    yield {
        **present(
            id=problem_id,
            sample=origin.next_sample(problem_id),
            problem=record.prompt,
            generation=record.completion,
            reasoning=record.reasoning,
            expected_answer=record.answer,
            finish_reason="length" if record.is_truncated else None,
        ),
        **record.kept("example_id", "reward"),
    }


class TaskData(Record):
    prompt: Question = ""
    answer: Answer = None


class Task(Record):
    data: TaskData


class Node(Record):
    message: dict[str, Any]
    sampled: bool = False  # by the model, and not part of the prompt


class Reward(Record):
    score: float
    weight: float = 1.0


class Call(Record):
    finish_reason: str | None = None


class Outcome(Record):
    """How a trace or an episode ended. `errors` also lists those of attempts that were repeated with success."""

    ok: bool | None = None
    errors: list[Any] = Field(default_factory=list)
    dropped: str | None = None  # why trainers leave it out

    @property
    def has_failed(self) -> bool:
        is_ok = not self.errors if self.ok is None else self.ok
        return not is_ok or self.dropped is not None


class Trace(Outcome):
    task: Task
    nodes: list[Node] = Field(default_factory=list)
    calls: list[Call] = Field(default_factory=list)
    rewards: dict[str, Reward | None] = Field(default_factory=dict)


class EpisodeRecord(Outcome):
    task: Task
    traces: list[Trace]
    work: str | None = Field(default=None, validation_alias=AliasPath("run", "work", "type"))


def episode_rows(record: EpisodeRecord, origin: Origin) -> Rows:
    """Yield one row per agent that worked on the task itself, which leaves out judges.

    A rollout that failed, as after a provider's timeout, says nothing about the model.
    """
    question = record.task.data.prompt
    problem_id = text_id(question)
    traces = [trace for trace in record.traces if trace.task.data.prompt == question]
    if record.has_failed:
        origin.num_failed += len(traces) or 1
        return
    for trace in traces:
        if trace.has_failed:
            origin.num_failed += 1
            continue
        rewards = [reward for reward in trace.rewards.values() if reward]
        replies = [node.message for node in trace.nodes if node.sampled]
        is_cut_off = bool(trace.calls) and trace.calls[-1].finish_reason == "length"
        yield present(
            id=problem_id,
            sample=origin.next_sample(problem_id),
            problem=question,
            generation=solution_text(replies) or "",
            reasoning=reasoning_text(replies),
            expected_answer=record.task.data.answer,
            finish_reason="length" if is_cut_off else None,
            reward=sum(reward.score * reward.weight for reward in rewards) if rewards else None,
            work=record.work,
        )


VERIFIERS = Importer(
    "verifiers",
    RolloutRecord,
    matches=lambda record: record.keys() >= {"example_id", "prompt", "completion", "reward"},
    rows=rollout_rows,
)
VERIFIERS_TRACES = Importer(
    "verifiers-traces",
    EpisodeRecord,
    matches=lambda record: record.keys() >= {"task", "traces"},
    rows=episode_rows,
)
