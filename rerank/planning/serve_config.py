"""The settings file with which `quorum serve` and `quorum solve` run a plan."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import yaml  # type: ignore[import-untyped]  # ships no types

from quorum.answers.policy import Policy
from quorum.models.options import GeneratorOptions
from quorum.models.protocols import MAX_CHAT_TOKENS
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.planning.costs import count_tokens
from quorum.reranking.planning.plans import Plan, planned_selector
from quorum.reranking.strategies import STRATEGIES
from quorum.runs.resuming import COMMAND

RERANKER_FILE = "reranker.json"
MAX_SAMPLES = 256  # per request to the server
# Without these, the server would silently use the default models
UNKNOWN_GENERATOR, UNKNOWN_EVALUATOR = "./name-your-generator-here", "./name-your-evaluator-here"


@dataclass(frozen=True)
class Source:
    """The models that wrote and scored the samples, as far as they are known.

    Attributes:
        sampling: the generator's options; None if unknown.
        seed: of the run that drew the samples.
        max_tokens: for samples with unknown options, a limit that fits their lengths.
        unserved: options of `quorum sample` that shaped the samples, and that the server does not have.
        run_code: the samples could run Python.
        policy, last_number: how their answers were read and compared.
    """

    generator: str | None = None
    evaluator: str | None = None
    sampling: Mapping[str, Any] | None = field(default=None, hash=False)
    seed: int = 0
    max_tokens: int | None = None
    unserved: tuple[str, ...] = ()
    run_code: bool = False
    policy: Policy = Policy()
    last_number: bool = True


def recorded_source(settings: Mapping[str, Any]) -> Source | None:
    """The source in the settings that `quorum sample` keeps next to a file; None if they do not name it.

    Every option is there. One that is None was left to the model, as the server will leave it.
    """
    if not (command := settings.get(COMMAND)):
        return None
    # A neutral value, such as top_k 0, was not sent. In serve.yaml it would be, and override the model server's own.
    names = ("temperature", "top_p", "top_k", "min_p", "presence_penalty")
    used = {name: settings[name] for name in names if settings.get(name)}
    sampling = {**dict.fromkeys(GeneratorOptions.model_fields), **used, **command["sampling"]}
    unserved = command.get("unserved", ())  # version 0.2 listed --run-code there
    return Source(
        command["generator"],
        sampling=sampling,
        seed=settings.get("seed", 0),
        unserved=tuple(flag for flag in unserved if flag != "--run-code"),
        run_code=command.get("run_code", "--run-code" in unserved),
    )


def shared_source(sources: Sequence[Source | None]) -> Source | None:
    """The source of several files, if they differ in nothing but their seeds."""
    unseeded = [source and replace(source, seed=0) for source in sources]
    return sources[0] if sources and all(source == unseeded[0] for source in unseeded) else None


def observed_limit(problems: Sequence[GradedProblem]) -> int | None:
    """The length at which samples were cut off, or else a power of two that holds all; None if lengths are unknown."""
    lengths = count_tokens(problems).lengths
    if lengths is None:
        return None
    longest: int = math.ceil(max(own.max() for own in lengths))
    if any(c.is_cut_off and c.num_tokens == longest for problem in problems for c in problem.candidates):
        return longest
    return max(MAX_CHAT_TOKENS, 1 << longest.bit_length())


def serve_yaml(plan: Plan, source: Source) -> str:
    """The content of serve.yaml. It names the reranker's file relative to itself."""
    evaluator = (source.evaluator or UNKNOWN_EVALUATOR) if _needs_evaluator(plan) else "none"
    settings: dict[str, Any] = {
        "generator": source.generator or UNKNOWN_GENERATOR,
        "evaluator": RERANKER_FILE if plan.uses_reranker else evaluator,
        "default_n": min(plan.n, MAX_SAMPLES),
        "default_strategy": plan.strategy,
    }
    if plan.k is not None:
        settings["default_k" if STRATEGIES[plan.strategy].parameter == "k" else "default_top_n"] = plan.k
    settings["default_stop"] = plan.stop or "none"  # or a slow generator would get a race that the plan did not measure
    if _needs_evaluator(plan) and not plan.is_fixed:
        settings["default_scoring"] = plan.scoring
    if source.run_code:
        settings["run_code"] = True
    if source.policy != Policy():
        settings["policy"] = source.policy.as_dict()
    if not source.last_number:
        settings["last_number"] = False
    if source.sampling:
        settings |= {"default_seed": source.seed, "sampling": dict(source.sampling)}
    elif source.max_tokens is not None:
        settings["sampling"] = {"max_tokens": source.max_tokens}
    head = f"# The plan {plan.name}, from `quorum plan`. Use it with --config in `quorum serve` or `quorum solve`.\n"
    head += "".join(f"# {sentence}\n" for sentence in _differences(source))
    return head + str(yaml.safe_dump(settings, sort_keys=False, allow_unicode=True))


def missing(plan: Plan, source: Source) -> list[str]:
    """What the user has to add to serve.yaml, a sentence each."""
    todo = []
    if source.generator is None:
        todo.append("The samples do not say how to reach their generator. Name it with --generator, or in serve.yaml.")
    if source.sampling is None:
        todo.append("Put the prompt and the temperature of the samples under `sampling` in serve.yaml.")
    if _needs_evaluator(plan) and source.evaluator is None:
        todo.append("The plan needs the evaluator that scored the samples. Name it with --evaluator, or in serve.yaml.")
    if plan.n > MAX_SAMPLES:
        todo.append(f"The server draws at most {MAX_SAMPLES} samples. Plan for that with --n {MAX_SAMPLES}.")
    return todo + _differences(source)


def _differences(source: Source) -> list[str]:
    """Where the server's samples will be unlike the measured ones, a sentence each."""
    return [
        f"The samples were drawn with {flag}, which the server does not have. Sample without it, and plan again."
        for flag in source.unserved
    ]


def _needs_evaluator(plan: Plan) -> bool:
    return not plan.uses_reranker and planned_selector(plan.strategy).needs.scores
