"""Solve problems with a generator and an evaluator."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from dataclasses import KW_ONLY, dataclass, field
from functools import cached_property
from threading import Lock
from typing import Any, cast

from quorum.errors import InputError, explained_imports
from quorum.loading import models as load
from quorum.loading.calibration import before_loading, load_calibrations
from quorum.loading.generation import generation, generator_options
from quorum.loading.local import LOCAL_N, is_local, local_race
from quorum.loading.methods import check_method, critic_name, default_critic
from quorum.models import Evaluator, Sampler
from quorum.models.capabilities import for_request
from quorum.models.options import Precision
from quorum.models.remote.api_keys import with_own_keys
from quorum.models.speed import DEFAULT_N, default_samples, few_samples_notes
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.stopping import LIVE_RULES, parse_rule
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N
from quorum.solving import solver
from quorum.solving.events import Event, Solved
from quorum.solving.result import SolvedProblem as SolvedProblem
from quorum.types import Problem

NO_EVALUATOR = NO_STOP = "none"


@dataclass(eq=False, frozen=True)
class Solver:
    """Solves problems. The models load when the first problem is solved, and stay loaded.

    Several threads may use one solver. Local models then work on one problem at a time, hosted ones on several.

    Attributes:
        generator: `local`, a small open model that is downloaded once; `embedded`, a demonstration model; a model
            folder; a model on the Hugging Face hub; `URL#MODEL`, any OpenAI-compatible server; or an engine object.
        evaluator: the same, `verdicts:MODEL` or `compare:MODEL` to ask any generator, a reranker or its file, or
            `none` for the majority vote. The default is `embedded` with the embedded generator, else `none`.
        n: number of samples; by default 32, or fewer if the generator is slow on this machine or the
            reranker learned from fewer.
        prompt: the generator's prompt: `boxed`, `solution`, `problem`, a text with `{problem}` in place of the
            question, or a file with such a text. The default is `boxed` for chat models and `solution` for others.
        system: the system message; by default the chat template's own, if it has one.
        chat: whether to use the chat template; by default, if the model has one.
        temperature: of sampling; must be above 0 unless `n` is 1. The default is the model's own, else 0.6.
        top_p: share of the probability mass to draw tokens from, in (0, 1]. The default is the model's own, else 0.95.
        top_k: number of most likely tokens to draw from; 0 for all. The default is the model's own.
        min_p, presence_penalty, extra_body, precision: see `quorum solve --help`.
        max_tokens: maximum length of a sample. By default, a reasoning model may fill its context, another chat model
            writes up to 2,048 tokens, and a base model 512.
        seed: the same seed and question give the same samples.
        strategy: how to choose the answer; see `quorum.rerank`.
        k: number of largest clusters that `rr.majk` and `w.rr.majk` choose from.
        top_n: number of best-scored samples that vote in `maj1.topn`.
        stop: a rule that ends sampling early, such as `race` or `lossless`; see docs/planning.md. With `local`,
            the default is a race among 8 samples, and `none` turns it off.
        max_risk: give no answer if more than this share of answers with that confidence is wrong. Needs a
            reranker or a calibrated evaluator.
        scoring: which solutions the evaluator scores; see `quorum.rerank`.
        device: for local models, such as `cpu` or `cuda:1`; a GPU by default if there is one.
        run_code: give each sample a Python interpreter in a sandbox.
        method: `independent` samples, the default; `aggregate` or `refine`, which write new solutions from earlier
            ones. Without an evaluator, `refine` lets the generator criticize and score.
        rounds: of `n` samples for `aggregate` and `refine`, including the first; 3 by default.
    """

    generator: str | Sampler = load.EMBEDDED
    evaluator: str | Evaluator | None = None
    _: KW_ONLY
    n: int | None = None
    prompt: str | None = None
    system: str | None = None
    chat: bool | None = None
    temperature: float | None = None
    top_p: float | None = None
    top_k: int | None = None
    min_p: float | None = None
    presence_penalty: float | None = None
    max_tokens: int | None = None
    extra_body: dict[str, Any] | None = None
    precision: Precision | None = None
    seed: int = 0
    strategy: str | None = None
    k: int = DEFAULT_K
    top_n: int = DEFAULT_TOP_N
    stop: str | None = None
    max_risk: float | None = None
    scoring: str | None = None
    device: str | None = None
    run_code: bool = False
    method: str | None = None
    rounds: int | None = None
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
        generator, evaluator, options = self._loaded
        evaluator = None if evaluator is None else for_request(evaluator)
        yield from solver.ProblemSolver(generator, evaluator, options=options).events(problem, on_text=on_text)

    @property
    def is_hosted(self) -> bool:
        """Whether all models are on servers, which can work on several problems at a time."""
        models = filter(load.is_model, (self.generator, self._evaluator))
        return all(isinstance(model, str) and load.is_remote(model) for model in models)

    @property
    def notes(self) -> tuple[str, ...]:
        """What users should know about the models, such as that they are a demonstration. Loads the models."""
        return self._loaded[-1].notes

    @property
    def _evaluator(self) -> str | Evaluator | None:
        """The evaluator with its default filled in; None for the majority vote."""
        if self.evaluator is None and self.generator == load.EMBEDDED and load.has_embedded("evaluator"):
            return load.EMBEDDED
        return None if self.evaluator == NO_EVALUATOR else self.evaluator

    @cached_property
    @explained_imports()
    def _loaded(self) -> tuple[Sampler, Evaluator | None, solver.SolveOptions]:
        """The models, and how to solve."""
        models = with_own_keys(self.generator, self._evaluator)
        generator, evaluator = cast(tuple[str | Sampler, str | Evaluator | None], models)
        evaluator_name = evaluator if isinstance(evaluator, str) else None
        names = [name for name in (generator, evaluator) if isinstance(name, str)]
        load.check_option("--device", self.device, *names)
        load.check_option("--precision", self.precision if names else None, *names)
        stop = None if self.stop in (None, NO_STOP) else parse_rule(str(self.stop), among=LIVE_RULES)
        choosing = SelectorOptions(
            strategy=self.strategy,
            k=self.k,
            top_n=self.top_n,
            max_risk=self.max_risk,
            scoring=self.scoring,
            calibrations=load_calibrations(evaluator),
        )
        has_rounds = check_method(self.method, self.rounds, run_code=self.run_code)
        if has_rounds:
            solver.check_rounds(choosing, stop)
        elif is_local(generator) and self.stop is None:
            stop = local_race(choosing, before_loading(evaluator))
        judge = before_loading(evaluator or critic_name(self.method))
        selector = make_selector(choosing, judge, stop=stop, num_samples=self.n)
        asked = generation(generator, generator_options(vars(self)))
        notes: tuple[str, ...] = () if asked.note is None else (asked.note,)
        num_samples = LOCAL_N if self.n is None and is_local(generator) else self.n
        if isinstance(generator, str):
            notes += load.notices(generator, evaluator_name)
            precision = load.precision_for(generator, self.precision)
            generator = load.load_generator(generator, device=self.device, precision=precision, chat=self.chat)
        if num_samples is None:
            affordable = default_samples(generator, prompt=asked.prompt, params=asked.params)
            num_samples = selector.default_samples(affordable, usual=DEFAULT_N)
            notes += few_samples_notes(num_samples, "--n") if num_samples == affordable else ()
        if isinstance(evaluator, str):
            precision = load.precision_for(evaluator, self.precision)
            evaluator = load.load_evaluator(evaluator, device=self.device, precision=precision, generator=generator)
            notes += load.evaluator_notes(evaluator)
        evaluator = evaluator or default_critic(self.method, generator)
        options = solver.SolveOptions(
            **vars(choosing),
            num_samples=num_samples,
            params=asked.params,
            prompt=asked.prompt,
            seed=self.seed,
            stop=stop,
            notes=notes,
            run_code=self.run_code,
            method=self.method,
            rounds=self.rounds,
        )
        return generator, evaluator, options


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
) -> SolvedProblem:
    """Solve one problem. For several, use a `Solver`, which loads the models once and has more options.

    Args:
        question: the problem's text.
        generator, evaluator, n, prompt, temperature, strategy, seed, run_code: see `Solver`.

    Raises:
        InputError: an option is wrong, or there is no such model.
        QuorumError: every sample failed.
    """
    options: dict[str, Any] = {"prompt": prompt, "temperature": temperature, "strategy": strategy, "seed": seed}
    return Solver(generator, evaluator, n=n, run_code=run_code, **options).solve(question)
