"""Solve problems with a generator and an evaluator."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from functools import cached_property
from threading import Lock
from typing import Any, ClassVar

from quorum.errors import InputError, explained_imports
from quorum.loading import by_name as load
from quorum.loading.local import LOCAL
from quorum.loading.solving import LoadedModels, check_options, load_models, named_evaluator
from quorum.models import Evaluator, Sampler
from quorum.models.base_evaluator import as_evaluator
from quorum.solving import solver
from quorum.solving.defaults import summary
from quorum.solving.events import Event, Solved
from quorum.solving.options import SolverOptions
from quorum.solving.result import SolvedProblem as SolvedProblem
from quorum.types import Problem


@dataclass(eq=False, frozen=True)
class Solver(SolverOptions):
    """Solves problems. The models load when the first problem is solved, and stay loaded.

    Several threads may use one solver. In-process models then work on one problem at a time, hosted ones on several.

    Attributes:
        generator: `local`, a small open model that is downloaded once; a model folder; a model on the Hugging Face
            hub; `URL#MODEL`, any OpenAI-compatible server; or an engine object.
        evaluator: the same, `verdicts:MODEL` or `compare:MODEL` to ask any generator, a reranker or its file, or
            `none` for the majority vote. By default, only `local` scores its samples.
        policy, last_number: how answers are read and compared; see `quorum.answers.Policy` and `quorum.extract`.

    The other keyword arguments are the options of `quorum solve`, such as `n`, `temperature`, `strategy` and `stop`.
    """

    generator: str | Sampler = LOCAL
    evaluator: str | Evaluator | None = None
    _shows_token_probs: ClassVar[bool] = True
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
        evaluator = self.evaluator
        if evaluator is None or isinstance(evaluator, str):
            evaluator = named_evaluator(self.generator, evaluator, self.method)
        if not isinstance(self.generator, str) or not load.uses_http(self.generator):
            return False
        if isinstance(evaluator, str):
            return load.uses_http(evaluator) or load.is_reranker(evaluator)
        return evaluator is None or not as_evaluator(evaluator).runs_model

    @property
    def notes(self) -> tuple[str, ...]:
        """What users should know about the models, such as that scores are not calibrated. Loads the models."""
        return self._loaded[1].notes

    @cached_property
    @explained_imports()
    def _loaded(self) -> tuple[LoadedModels, solver.ProblemSolverConfig]:
        """The models, and how to solve."""
        check_options(self.generator, self.evaluator, self)
        models = load_models(self.generator, self.evaluator, self, command="solve")
        asked, defaults = models.generation, models.defaults
        how = solver.ProblemSolverConfig.of(
            replace(self, n=defaults.n, stop=defaults.stop, recalculate=defaults.recalculate),
            params=asked.params,
            prompt=asked.prompt,
            calibrations=models.calibrations,
            notes=(*filter(None, [asked.note]), *models.notes),
            shows_token_probs=self._shows_token_probs,
        )
        return models, how


class CommandSolver(Solver):
    """The solver of `quorum solve`, which prints no token probabilities."""

    _shows_token_probs = False


def problem_solver(of: Solver) -> solver.ProblemSolver:
    """What solves one problem with a solver's models, and counts only that problem's tokens."""
    models, options = of._loaded
    evaluator = None if models.evaluator is None else models.evaluator.for_request()
    return solver.ProblemSolver(models.generator, evaluator, options=options)


def first_lines(of: Solver) -> list[str]:
    """What is on, and what the user could turn on. Loads the models."""
    models, _ = of._loaded
    evaluator = None if models.evaluator is None else models.evaluator.name
    return summary(models.defaults, of, generator=models.generator.name, evaluator=evaluator)


def solve(
    question: str,
    *,
    generator: str | Sampler = LOCAL,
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
