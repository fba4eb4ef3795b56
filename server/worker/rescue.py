"""The majority vote among the samples that had reached the server when the process of the models died."""

from collections.abc import Iterator, Sequence
from typing import Any

from quorum.models.protocols import Completion, FinishReason
from quorum.programs.solutions import with_values
from quorum.reranking.candidates import candidate_set, tie_order
from quorum.reranking.choose import choose_answer
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.server.doubts import doubts
from quorum.server.worker.conversations import reply_fields
from quorum.server.worker.jobs import Event, JobModels
from quorum.solving.options import SolverOptions
from quorum.solving.result import Timings, Usage, solved_problem
from quorum.types import Candidate, Correction

CRASHED = "The process of the models crashed, so the majority vote chose among the samples that had arrived."
_OF_EVENT = ("cluster", "finish_reason", "error")  # not among the fields of a response's candidate


def arrived_samples(events: Sequence[Event]) -> list[dict[str, Any]]:
    """The fields of the `candidate` events that count."""
    samples: dict[int, dict[str, Any]] = {}
    for event, fields in events:
        if event == "candidate" and fields["finish_reason"] != "error":
            samples[fields["sample"]] = fields
        elif event == "cancelled":
            samples.pop(fields["sample"], None)
    return list(samples.values())


def vote(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """The last event of a solve, from its settings and its `samples`. Tokens of prompts are no longer known."""
    options, question = SolverOptions.from_dict(fields), fields["question"]
    drawn = [_candidate(sample) for sample in fields["samples"]]
    samples = candidate_set(question, drawn, order=tie_order(options.seed, question), policy=options.policy)
    selector = make_selector(SelectorOptions())
    choice = choose_answer(selector, samples, max_risk=options.max_risk, needs_reply=fields["is_chat"])
    solved = solved_problem(
        choice,
        solution=None if choice.given is None else with_values(choice.given.generation),
        degraded=True,
        notes=(CRASHED, *choice.notes),
        num_failed=max(0, fields["n"] - len(choice.candidates)),
        usage=Usage(len(drawn), 0, sum(c.num_tokens or 0 for c in drawn), 0, is_estimated=True),
        timings=Timings(fields["took_s"], 0.0, 0.0),
        models=fields["models"],
    )
    by_index = {one["sample"]: {k: v for k, v in one.items() if k not in _OF_EVENT} for one in fields["samples"]}
    candidates = [{**by_index[c.sample], "score": None} for c in choice.candidates]
    reply = {"reply": _reply(choice.given or choice.fallback)} if fields["is_chat"] else {}
    result = {**solved.as_dict(), "description": solved.description}
    yield "done", {**result, "doubts": doubts(result, question), "candidates": candidates, **reply}


def _candidate(sample: dict[str, Any]) -> Candidate:
    return Candidate(
        sample["sample"],
        sample["answer"],
        generation=sample["generation"],
        num_tokens=sample["num_tokens"],
        is_cut_off=sample["finish_reason"] == "length",
        round=sample.get("round", 0),
        corrections=tuple(Correction(**one) for one in sample.get("corrections", ())),
    )


def _reply(chosen: Candidate | None) -> dict[str, Any] | None:
    if chosen is None:
        return None
    reason: FinishReason = "length" if chosen.is_cut_off else "stop"
    return reply_fields(
        Completion(0, chosen.sample, chosen.generation, num_tokens=0, num_prompt_tokens=0, finish_reason=reason)
    )
