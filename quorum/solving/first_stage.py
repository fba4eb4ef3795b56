"""Run the `FirstStage` of a method: draw its samples, and answer from them if they are sure."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from time import perf_counter

from quorum.generator.methods.method import FirstStage
from quorum.models import Completion, SamplingParams
from quorum.models.base_sampler import BaseSampler
from quorum.models.prompts import SolutionPrompt
from quorum.reranking.candidates import candidate_set
from quorum.reranking.choose import choose_answer
from quorum.reranking.clusters import Order
from quorum.reranking.scoring import CachedScorer
from quorum.reranking.strategies import STRATEGIES, VOTE
from quorum.reranking.strategy_selector import StrategySelector
from quorum.seeds import sample_seed
from quorum.solving.events import Event, SampleCancelled, SamplesClustered, Solved, StageStarted
from quorum.solving.notes import failure_notes
from quorum.solving.result import Timings, solved_problem
from quorum.solving.sampling import Sampling, as_candidate
from quorum.types import Candidate, Problem, Solutions

LAST_STAGE: Solutions = "words"


class StageRun:
    """The first stage for one problem.

    Args:
        prompt, params: of the usual samples.
        first_sample: the stage's samples are numbered after the usual ones, which thus keep their seeds.
    """

    def __init__(
        self,
        stage: FirstStage,
        sampler: BaseSampler,
        problem: Problem,
        *,
        prompt: SolutionPrompt,
        params: SamplingParams,
        seed: int,
        first_sample: int,
        on_text: Callable[[int, str], None] | None = None,
    ) -> None:
        self._stage, self._model, self._question = stage, sampler.name, problem.text
        self._first, self._start_s = first_sample, perf_counter()
        seeds = [sample_seed(seed, problem.id, i) for i in range(first_sample + stage.max_samples)]
        request = replace(stage.prompt(prompt).request(problem.text, seeds), on_text=on_text)
        params = stage.params(params, sampler.does_reason(params, system=prompt.system))
        self._sampling = Sampling(sampler, request, params, self._read, {})
        self._solutions: dict[int, str] = {}

    def draw(self) -> Iterator[Event]:
        yield StageStarted(self._stage.name)
        samples = range(self._first, self._first)
        while self._sampling.error is None:
            number = self._stage.num_to_draw(self._candidates)
            if number == 0:
                return
            samples = range(samples.stop, samples.stop + number)
            yield from self._sampling.until(samples, lambda: self._stage.gives_up(self._candidates))

    @property
    def is_final(self) -> bool:
        """Whether nothing follows: the samples are sure, or they are all that a time limit or an outage has left."""
        has_ended = self._sampling.error is not None and not all(one.has_failed for one in self._candidates)
        return has_ended or self._stage.is_sure(self._candidates)

    def hand_over(self, usual: Sampling) -> Iterator[Event]:
        """Take the stage's samples out of the vote. Their tokens still count.

        Raises:
            QuorumError: the engine has failed.
        """
        if self._sampling.error is not None:
            raise self._sampling.error
        drawn = [*self._sampling.completions.values(), *self._sampling.cancelled]
        usual.discarded = [one for one in drawn if one.finish_reason != "error"]
        for one in usual.discarded:
            yield SampleCancelled(one.sample, one.num_tokens, one.is_estimated)
        yield StageStarted(LAST_STAGE)

    def answer(self, order: Order, *, models: Mapping[str, str | None], notes: Sequence[str]) -> Iterator[Event]:
        """The vote of the stage's samples. Evaluators do not score them."""
        sampling, drawn = self._sampling, self._candidates
        choice = choose_answer(StrategySelector(STRATEGIES[VOTE]), candidate_set(self._question, drawn, order=order))
        yield SamplesClustered(choice.clusters)
        given = choice.given
        if sampling.error is None:
            failures = failure_notes(sampling, len(drawn), choice)
        else:
            failures = [f"{self._stage.unconfirmed_note}: {sampling.error}"]
        origin = [] if given is None else [self._stage.answered_note]
        solution = solved_problem(
            choice,
            solution=None if given is None else self._solutions[given.sample],
            degraded=bool(failures),
            notes=(*origin, *failures, *notes),
            num_failed=len(drawn) - len(choice.candidates),
            usage=sampling.usage(CachedScorer(None, self._question)),
            timings=Timings(perf_counter() - self._start_s, 0.0, 0.0),
            models=models,
            stage=self._stage.name,
        )
        yield Solved(solution, None if given is None else sampling.completions[given.sample])

    @property
    def _candidates(self) -> list[Candidate]:
        return list(self._sampling.candidates.values())

    def _read(self, completion: Completion) -> Candidate:
        """A sample that was cut off does not vote. A program may still run with half of its last line."""
        worked = self._stage.read(completion.text, self._question) if completion.finish_reason == "stop" else None
        if worked is not None:
            self._solutions[completion.sample] = worked.text
        return as_candidate(completion, None if worked is None else worked.answer, model=self._model)
