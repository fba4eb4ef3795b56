"""The first stage of `--method cascade`: draw short programs, and answer from them if they are sure."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from time import perf_counter

from quorum.generator.methods import cascade
from quorum.models import Completion, Sampler, SamplingParams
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
from quorum.types import Candidate, Problem

BY_PROGRAMS = "Short programs gave this answer. Their arithmetic is exact, but they may have misread the question."
UNCONFIRMED = "Sampling ended before the programs agreed, so the answer is not confirmed."
BY_WORDS = "Short programs did not settle the question, so solutions in words followed."


class ProgramStage:
    """The programs for one problem.

    Args:
        prompt, params: of the solutions in words.
        first_sample: programs are numbered after those solutions, which thus keep the seeds of independent samples.
    """

    def __init__(
        self,
        sampler: Sampler,
        problem: Problem,
        *,
        prompt: SolutionPrompt,
        params: SamplingParams,
        seed: int,
        first_sample: int,
        on_text: Callable[[int, str], None] | None = None,
    ) -> None:
        self._model, self._question = sampler.name, problem.text
        self._first, self._start_s = first_sample, perf_counter()
        sampler, prompt = cascade.program_source(sampler, prompt)
        seeds = [sample_seed(seed, problem.id, i) for i in range(first_sample + cascade.MAX_PROGRAMS)]
        request = replace(prompt.request(problem.text, seeds), on_text=on_text)
        params = cascade.program_params(params, reasons=getattr(sampler, "reasons", False))
        self._sampling = Sampling(sampler, request, params, self._read, {})
        self._solutions: dict[int, str] = {}

    def draw(self) -> Iterator[Event]:
        yield StageStarted("programs")
        samples = range(self._first, self._first)
        while self._sampling.error is None and (number := cascade.num_to_draw(self._programs)):
            samples = range(samples.stop, samples.stop + number)
            yield from self._sampling.all_at_once(samples)

    @property
    def is_final(self) -> bool:
        """Whether no words follow: the programs are sure, or they are all that a time limit or an outage has left."""
        has_ended = self._sampling.error is not None and not all(program.has_failed for program in self._programs)
        return has_ended or cascade.is_sure(self._programs)

    def hand_over(self, words: Sampling) -> Iterator[Event]:
        """Take the programs out of the vote. Their tokens still count.

        Raises:
            QuorumError: the engine has failed.
        """
        if self._sampling.error is not None:
            raise self._sampling.error
        words.discarded = [one for one in self._sampling.completions.values() if one.finish_reason != "error"]
        yield from (SampleCancelled(one.sample, one.num_tokens, one.is_estimated) for one in words.discarded)
        yield StageStarted("words")

    def answer(self, order: Order, *, models: Mapping[str, str | None], notes: Sequence[str]) -> Iterator[Event]:
        """The vote of the programs. Evaluators do not score them."""
        sampling, programs = self._sampling, self._programs
        choice = choose_answer(StrategySelector(STRATEGIES[VOTE]), candidate_set(self._question, programs, order=order))
        yield SamplesClustered(choice.clusters)
        given = choice.given
        failures = (
            [UNCONFIRMED, str(sampling.error)] if sampling.error else failure_notes(sampling, len(programs), choice)
        )
        solution = solved_problem(
            choice,
            solution=None if given is None else self._solutions[given.sample],
            degraded=bool(failures),
            notes=(*([BY_PROGRAMS] if given else []), *failures, *notes),
            num_failed=len(programs) - len(choice.candidates),
            usage=sampling.usage(CachedScorer(None, self._question)),
            timings=Timings(perf_counter() - self._start_s, 0.0, 0.0),
            models=models,
            stage="programs",
        )
        yield Solved(solution, None if given is None else sampling.completions[given.sample])

    @property
    def _programs(self) -> list[Candidate]:
        return list(self._sampling.candidates.values())

    def _read(self, completion: Completion) -> Candidate:
        """A program that was cut off may still run, with half of its last line."""
        worked = cascade.read_program(completion.text, self._question) if completion.finish_reason == "stop" else None
        if worked is not None:
            self._solutions[completion.sample] = worked.text
        return as_candidate(completion, None if worked is None else worked.answer, model=self._model)
