"""The settings file with which `quorum serve` and `quorum solve` run a plan."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

import yaml  # type: ignore[import-untyped]  # ships no types

from quorum.reranking.planning.plans import Plan, planned_selector
from quorum.reranking.strategies import STRATEGIES

RERANKER_FILE = "reranker.json"
MAX_SAMPLES = 256  # per request to the server
# Without these, the server would silently use the embedded models
UNKNOWN_GENERATOR, UNKNOWN_EVALUATOR = "./name-your-generator-here", "./name-your-evaluator-here"


@dataclass(frozen=True)
class Source:
    """The models that wrote and scored the samples, as far as they are known.

    Attributes:
        sampling: the generator's options; None if unknown.
    """

    generator: str | None = None
    evaluator: str | None = None
    sampling: Mapping[str, Any] | None = field(default=None, hash=False)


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
    if plan.stop is not None:
        settings["default_stop"] = plan.stop
    if source.sampling:
        settings["sampling"] = dict(source.sampling)
    head = f"# The plan {plan.name}, from `quorum plan`. Use it with --config in `quorum serve` or `quorum solve`.\n"
    return head + str(yaml.safe_dump(settings, sort_keys=False, allow_unicode=True))


def missing(plan: Plan, source: Source) -> list[str]:
    """What the user has to add to serve.yaml, a sentence each."""
    found = []
    if source.generator is None:
        found.append("The samples do not say how to reach their generator. Name it with --generator, or in serve.yaml.")
    if source.sampling is None:
        found.append("Put the prompt and the temperature of the samples under `sampling` in serve.yaml.")
    if _needs_evaluator(plan) and source.evaluator is None:
        found.append(
            "The plan needs the evaluator that scored the samples. Name it with --evaluator, or in serve.yaml."
        )
    if plan.n > MAX_SAMPLES:
        found.append(f"The server draws at most {MAX_SAMPLES} samples. Plan for that with --n {MAX_SAMPLES}.")
    return found


def _needs_evaluator(plan: Plan) -> bool:
    return planned_selector(plan.strategy).needs.scores and not plan.uses_reranker
