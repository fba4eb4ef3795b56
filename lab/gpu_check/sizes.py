"""How the papers' recipes are cut short: for an hour on one GPU, or for minutes on a CPU."""

from pathlib import Path
from typing import Any

from quorum.commands.data import with_problem_sets
from quorum.config import Section
from quorum.problems import ProblemRow, read_problems

Settings = dict[str, Any]
TRAINERS = {
    "math-sequential": "sequential",
    "math-rest-em": "self-training",
    "gsm-self-sampling": "self-sampling",
    "gsm-full": "sequential",
}
NUM_SAMPLED, NUM_EXAMPLES = 8, 2


class _Named(Section):
    path: Path


def in_section(section: str, **settings: Any) -> Settings:
    return {f"{section}.{name}": value for name, value in settings.items()}


def for_gpu(paper: str, model: str) -> Settings:
    """Fewer problems, samples and steps. Everything else is the recipe's own."""
    test = in_section("test", limit=100, num_samples=8, max_tokens=384)
    if TRAINERS[paper] == "sequential":
        return {
            **(in_section("self_sampling", run={"max_steps": 10}) if paper == "gsm-full" else {}),
            **in_section("generator", run={"max_steps": 30}, batch={"tokens": 8192}),
            **in_section("generator.validation", limit=100, max_tokens=384),
            **in_section("samples", limit=300, num_samples=8, max_tokens=384),
            **in_section("validation_samples", limit=100, num_samples=8, max_tokens=384),
            "generator.model.from": model,
            "evaluator.batch.tokens": 4096,
            "again.max_steps": 30,
            **test,
        }
    if paper == "math-rest-em":
        return {
            "model": model,
            "rounds": 1,
            "problems_per_round": 300,
            "training.batch.tokens": 16_384,
            **in_section("sampling", num_samples=8, max_tokens=384),
            **in_section("training.validation", limit=100, max_tokens=384),
            **in_section("validation", limit=100, num_samples=4, max_tokens=384),
            **test,
        }
    return {"model.from": model, "run.max_steps": 150, **in_section("evaluation", limit=100, num_samples=10)}


def for_cpu(paper: str, model: str, *, has_adapters: bool) -> Settings:
    """The least that takes every stage. It writes some problems to the working directory.

    Training data and held-out problems are the recipe's own. Evaluators and ReST-EM need correct samples, and a model
    of this size solves hardly any problem of MATH. So only the recipe's shortest problems are sampled, and ReST-EM
    takes others of these as its examples.
    """
    once = {"limit": 1, "max_tokens": 2}
    test = in_section("test", **once, num_samples=2)
    if paper == "gsm-self-sampling":
        return {
            "model.from": model,
            "run.max_steps": 10,
            "batch.problems": 2,
            "optimizer.warmup_steps": 0,
            "sampling.max_tokens": 8,
            **in_section("evaluation", **once, num_samples=2),
        }
    if paper == "math-rest-em":
        shortest = _shortest("math:train[504:]", NUM_EXAMPLES + NUM_SAMPLED)
        examples = _write(shortest[:NUM_EXAMPLES], "examples.jsonl")
        return {
            "model": model,
            "rounds": 1,
            "problems": _write(shortest[NUM_EXAMPLES:], "shortest.jsonl"),
            **in_section("sampling", num_samples=8, max_tokens=48, examples=examples),
            **in_section("training", run={"max_steps": 1}, batch={"tokens": 256}),
            **in_section("training.validation", **once),
            **in_section("validation", **once, num_samples=1),
            **test,
        }
    is_chain = paper == "gsm-full"
    problems = _write(_shortest("gsm-python:train" if is_chain else "math:train[1000:]", NUM_SAMPLED), "shortest.jsonl")
    self_sampling = in_section("self_sampling", run={"max_steps": 1}, batch={"problems": 2}, sampling={"max_tokens": 8})
    optimizer = {"lr": 1e-3 if has_adapters else 1e-4, "warmup_steps": 0}  # high enough for a few steps
    return {
        **in_section("generator", model={"from": model}, run={"max_steps": 8}, optimizer=optimizer),
        **in_section("generator.validation", **once),
        **in_section("samples", problems=problems, num_samples=12, max_tokens=48),
        **in_section("evaluator", run={"max_steps": 1}, batch={"tokens": 256}, data={"pairs": 1}, validation=None),
        **(self_sampling if is_chain else {}),
        "generator.batch.tokens": 256,
        "generator.length.skip_too_long": True,
        "generator.length.max_tokens": 80,  # short solutions teach it sooner to box an answer and stop
        "validation_samples": None,
        "again.max_steps": 1,
        **test,
    }


def _shortest(named_set: str, number: int) -> list[ProblemRow]:
    """The shortest problems whose answer is a digit."""
    rows = read_problems([with_problem_sets(_Named(path=Path(named_set))).path])
    digits = (row for row in rows if len(row.expected_answer or "") == 1)
    return sorted(digits, key=lambda row: len(row.problem) + len(row.solution or ""))[:number]


def _write(problems: list[ProblemRow], name: str) -> str:
    Path(name).write_text("".join(row.to_json() + "\n" for row in problems), encoding="utf-8")
    return name
