"""Solve problems with a generator and an evaluator."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from functools import cached_property
from threading import Lock
from typing import Any, cast

from quorum.errors import InputError, explained_imports
from quorum.loading import by_name as load
from quorum.loading.calibration import load_calibrations
from quorum.loading.solving import load_models, named_evaluator, resolved_options
from quorum.models import Evaluator, Sampler
from quorum.models.capabilities import for_request
from quorum.models.remote.api_keys import with_own_keys
from quorum.models.speed import DEFAULT_N, default_samples, few_samples_notes
from quorum.reranking.options import make_selector
from quorum.solving import solver
from quorum.solving.events import Event, Solved
from quorum.solving.options import SolverOptions, selector_options
from quorum.solving.result import SolvedProblem as SolvedProblem
from quorum.types import Problem


@dataclass(eq=False, frozen=True)
class Solver(SolverOptions):
    """Solves problems. The models load when the first problem is solved, and stay loaded.

    Several threads may use one solver. In-process models then work on one problem at a time, hosted ones on several.

    Attributes:
        generator: `local`, a small open model that is downloaded once; `embedded`, a demonstration model; a model
            folder; a model on the Hugging Face hub; `URL#MODEL`, any OpenAI-compatible server; or an engine object.
        evaluator: the same, `verdicts:MODEL` or `compare:MODEL` to ask any generator, a reranker or its file, or
            `none` for the majority vote. By default, only `local` and `embedded` score their samples.
        policy, last_number: how answers are read and compared; see `quorum.answers.Policy` and `quorum.extract`.

    The other keyword arguments are the options of `quorum solve`, such as `n`, `temperature`, `strategy` and `stop`.
    """

    generator: str | Sampler = load.EMBEDDED
    evaluator: str | Evaluator | None = None
    _lock: Lock = field(default_factory=Lock, init=False, repr=False)

    def solve(self, question: str | Problem) -> SolvedProblem:
        """Solve a problem.

        Raises:
            InputError: an option is wrong, or there is no such model.
            QuorumError: every sample failed.
        """
        with nullcontext() if self.is_hosted else self._lock:
            *_, last = self.events(question)
        assert isinstance(last, Solved)
        return last.solution

    async def solve_async(self, question: str | Problem) -> SolvedProblem:
        """Like `solve`, in a thread. Cancelling the task does not end the sampling."""
        return await asyncio.to_thread(self.solve, question)

    def events(self, question: str | Problem, *, on_text: Callable[[int, str], None] | None = None) -> Iterator[Event]:
        """Solve a problem and report progress; see `quorum.solving.solver.ProblemSolver.events`. Not thread-safe."""
        problem = Problem(id=question.strip(), text=question.strip()) if isinstance(question, str) else question
        if not problem.text:
            raise InputError("the question is empty.")
        yield from problem_solver(self).events(problem, on_text=on_text)

    @property
    def is_hosted(self) -> bool:
        """Whether all models are on servers, which can work on several problems at a time."""
        models = filter(load.is_model, (self.generator, self._evaluator))
        return all(isinstance(model, str) and load.uses_http(model) for model in models)

    @property
    def notes(self) -> tuple[str, ...]:
        """What users should know about the models, such as that they are a demonstration. Loads the models."""
        return self._loaded[-1].notes

    @property
    def _evaluator(self) -> str | Evaluator | None:
        return named_evaluator(self.generator, self.evaluator, self.method)

    @cached_property
    @explained_imports()
    def _loaded(self) -> tuple[Sampler, Evaluator | None, solver.ProblemSolverConfig]:
        """The models, and how to solve."""
        names = cast(tuple[str | Sampler, str | Evaluator | None], with_own_keys(self.generator, self.evaluator))
        options = resolved_options(*names, self)
        models, calibrations = load_models(*names, options, command="solve"), load_calibrations(self._evaluator)
        asked = models.generation
        notes = (*filter(None, [asked.note]), *models.notes)
        if options.n is None:
            selector = make_selector(
                selector_options(options, calibrations), models.evaluator, stop=solver.stop_rule(options)
            )
            affordable = default_samples(models.generator, prompt=asked.prompt, params=asked.params)
            options = replace(options, n=selector.default_samples(affordable, usual=DEFAULT_N))
            notes += few_samples_notes(affordable, "--n") if options.n == affordable else ()
        how = solver.ProblemSolverConfig.of(
            options, params=asked.params, prompt=asked.prompt, calibrations=calibrations, notes=notes
        )
        return models.generator, models.evaluator, how


def problem_solver(of: Solver) -> solver.ProblemSolver:
    """What solves one problem with a solver's models, and counts only that problem's tokens."""
    generator, evaluator, options = of._loaded
    return solver.ProblemSolver(generator, None if evaluator is None else for_request(evaluator), options=options)


def solve(
    question: str,
    *,
    generator: str | Sampler = load.EMBEDDED,
    evaluator: str | Evaluator | None = None,
    n: int | None = None,
    prompt: str | None = None,
    temperature: float | None = None,
    strategy: str | None = None,
    seed: int = 0,
    run_code: bool = False,
    recalculate: bool | None = None,
) -> SolvedProblem:
    """Solve one problem. For several, use a `Solver`, which loads the models once and has more options.

    Args:
        question: the problem's text.
        generator, evaluator, n, prompt, temperature, strategy, seed, run_code, recalculate: see `Solver`.

    Raises:
        InputError: an option is wrong, or there is no such model.
        QuorumError: every sample failed.
    """
    options: dict[str, Any] = {"prompt": prompt, "temperature": temperature, "strategy": strategy, "seed": seed}
    return Solver(generator, evaluator, n=n, run_code=run_code, recalculate=recalculate, **options).solve(question)
