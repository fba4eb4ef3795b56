"""Solve a problem: sample solutions, extract and cluster their answers, score them, and choose one.

The result is the same as from `quorum sample`, `quorum score` and `quorum rerank`. The evaluator has less to do: it
scores each distinct text once, and only in clusters that the strategy may choose from.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from time import perf_counter
from typing import Any, Self
from weakref import WeakSet

from quorum.answers import Reading
from quorum.answers.policy import Policy
from quorum.errors import InputError, QuorumError
from quorum.generator.methods import find_method
from quorum.generator.methods.python import WithPython
from quorum.generator.rounds import Rounds, readable
from quorum.installation import REAL_MODEL_NOTE, local_model_command
from quorum.models import Completion, Evaluator, Sampler, SamplingParams
from quorum.models.capabilities import min_score, only_ranks, waits_for_samples
from quorum.models.names import members
from quorum.models.prompts import DEFAULT_PROMPT, SolutionPrompt
from quorum.models.protocols import Critique
from quorum.models.remote.notices import sample_notes
from quorum.models.remote.sample_tasks import DrawsInTasks
from quorum.models.slots import Slots, has_slots
from quorum.programs.solutions import read_solution, with_values
from quorum.reranking.candidates import candidate_set, tie_order, without_guesses
from quorum.reranking.choose import Choice, choose_answer
from quorum.reranking.clusters import Order, largest_clusters
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.recalculation import recalculated
from quorum.reranking.scoring import CachedScorer
from quorum.reranking.stopping.rules import LIVE_RULES, StopRule, parse_rule
from quorum.reranking.strategies import VOTE
from quorum.seeds import sample_seed
from quorum.solving.cascade import BY_WORDS, ProgramStage
from quorum.solving.conversation import ChatVote, Conversation
from quorum.solving.events import Event, SamplesClustered, SampleScored, Solved
from quorum.solving.notes import (
    NEVER_DECIDED,
    STOPPED_BY_VOTES,
    check_notes,
    choice_notes,
    failure_notes,
    first_error,
    limit_notes,
    model_notes,
    round_notes,
)
from quorum.solving.options import NONE, SolverOptions, shared_options
from quorum.solving.result import SolvedProblem, Timings, Usage, solved_problem
from quorum.solving.sampling import OnlineVote, Sampling, as_candidate
from quorum.types import Candidate, Problem


@dataclass(frozen=True, kw_only=True)
class ProblemSolverConfig(SelectorOptions):
    """How to solve; see also `SelectorOptions`.

    Attributes:
        num_samples: number of samples to draw.
        params: how to draw tokens.
        prompt: the generator's prompt.
        seed: of the run. With the problem's id it determines the samples, as in `quorum sample`, and breaks ties, as
            in `quorum rerank`.
        policy, last_number: how answers are read and compared.
        stop: may end the sampling before `num_samples`. None draws all at once.
        notes: about the models, added to every result.
        conversation: if the question comes from a chat.
        run_code: see `WithPython`.
        recalculate: see `recalculated`.
        method, rounds: see `find_method`.
    """

    num_samples: int
    params: SamplingParams
    prompt: SolutionPrompt = DEFAULT_PROMPT
    seed: int = 0
    policy: Policy = Policy()
    last_number: bool = True
    stop: StopRule | None = None
    notes: tuple[str, ...] = ()
    conversation: Conversation | None = None
    run_code: bool = False
    recalculate: bool | None = False
    method: str | None = None
    rounds: int | None = None

    @classmethod
    def of(cls, options: SolverOptions, **of_models: Any) -> Self:
        """The user's options, which have an `n`, with the `params`, `prompt`, `calibrations` and `notes` of models."""
        given: dict[str, Any] = {**shared_options(options, cls), "num_samples": options.n, "stop": stop_rule(options)}
        return cls(**given | of_models)


def stop_rule(options: SolverOptions) -> StopRule | None:
    return None if options.stop in (None, NONE) else parse_rule(str(options.stop), among=LIVE_RULES)


class ProblemSolver:
    """Solves problems with a generator and, optionally, an evaluator.

    Args:
        sampler: the generator.
        evaluator: None chooses by majority vote.
        options: how to solve.

    Attributes:
        selector: chooses the answer.

    Raises:
        InputError: an option is out of range, or the options do not work together; see `make_selector`.
    """

    def __init__(self, sampler: Sampler, evaluator: Evaluator | None = None, *, options: ProblemSolverConfig) -> None:
        _check(options)
        method, num_rounds = find_method(options.method, options.rounds)
        if num_rounds > 1:
            check_rounds(options, options.stop)
        # A chat expects a reply in words, and at temperature 0 two programs would always agree.
        self._is_cascade = method.tries_programs and options.conversation is None and options.params.temperature > 0
        if self._is_cascade:
            check_cascade(options)
        if options.run_code:
            options = replace(options, prompt=options.prompt.for_python())
        self._sampler, self._evaluator, self._options = sampler, evaluator, options
        self._writer = WithPython(sampler) if options.run_code else sampler
        self._rounds = Rounds(
            n=options.num_samples, method=method, num_rounds=num_rounds, seed=options.seed, policy=options.policy
        )
        self._running: WeakSet[Slots] = WeakSet()
        self.selector = make_selector(
            options, evaluator, stop=options.stop, num_samples=options.num_samples, models=members(self._writer.name)
        )
        self._scores_last = self.selector.scores_last or only_ranks(evaluator)
        if options.stop is not None and self.selector.needs.scores and only_ranks(evaluator):
            stop, note = (None, NEVER_DECIDED) if options.stop.is_exact else (options.stop, STOPPED_BY_VOTES)
            self._options = replace(options, stop=stop, notes=(note, *options.notes))

    def solve(self, problem: Problem) -> SolvedProblem:
        """Solve a problem.

        Raises:
            QuorumError: every sample failed.
        """
        *_, last = self.events(problem)
        assert isinstance(last, Solved)
        return last.solution

    def events(
        self,
        problem: Problem,
        *,
        on_text: Callable[[int, str], None] | None = None,
        drawn_before: Sequence[Completion] = (),
    ) -> Iterator[Event]:
        """Solve a problem and report progress.

        Yields a `SampleDrawn` for each sample in order of arrival, `SamplesClustered`, a `SampleScored` for each scored
        sample, and `Solved`. A stopping rule adds `SamplesStarted`, `RaceStanding` and `SampleCancelled`, and scores
        samples as they arrive. Each later round begins with `RoundStarted`, and each stage of the cascade with
        `StageStarted`. If the generator declines the problem, there is only `Solved`.

        Closing the iterator ends the sampling. The order of arrival changes the solution only in a race.

        Args:
            on_text: gets the index of a sample and each new piece of its text; see `Request.on_text`.
            drawn_before: `Solved.unscored` of an earlier attempt.

        Raises:
            QuorumError: every sample failed.
        """
        options, start_s, scorer = self._options, perf_counter(), CachedScorer(self._evaluator, problem.text)
        reason = why_declined(self._sampler, problem.text)
        if reason is not None:
            yield Solved(self._declined(problem.text, reason))
            return
        order = tie_order(options.seed, problem.text, fallback=problem.id)
        seeds = tuple(sample_seed(options.seed, problem.id, i) for i in range(options.num_samples))
        chat = options.conversation
        request = options.prompt.request(problem.text, seeds)
        request = replace(request, on_text=on_text, api_messages=chat.messages if chat else ())
        readings: dict[int, Reading] = {}
        chat_vote = None if chat is None else ChatVote(chat, readings, options.policy)
        read = partial(self._candidate, problem.text, readings, chat_vote)
        sampling = Sampling(self._writer, request, options.params, read, {c.sample: c for c in drawn_before})
        if self._is_cascade and not drawn_before:
            programs = self._program_stage(problem, on_text)
            yield from programs.draw()
            if programs.is_final:
                yield from programs.answer(order, models=self._models, notes=options.notes)
                return
            yield from programs.hand_over(sampling)
        vote = None if options.stop is None else self._online_vote(options.stop, problem.text, scorer, order)
        if vote is None:
            yield from sampling.all_at_once(range(options.num_samples))
            yield from self._later_rounds(problem, sampling, scorer)
        elif self._can_cancel and not drawn_before:
            slots = Slots(vote.monitor.num_slots)
            self._running.add(slots)
            yield from sampling.in_slots(vote, slots)
        else:
            yield from sampling.in_batches(vote)
        drawn = list(sampling.candidates.values())
        drawn = drawn if chat_vote is None else chat_vote.settled(drawn)
        if all(candidate.has_failed for candidate in drawn):
            all_failed = f"{self._sampler.name}: all {options.num_samples} samples failed"
            raise sampling.error or QuorumError(all_failed + first_error(sampling))
        generate_s = perf_counter() - start_s - scorer.took_s

        has_rounds = self._rounds.num_rounds > 1
        samples = candidate_set(problem.text, drawn, readings=readings, order=order, policy=options.policy)
        samples = without_guesses(samples) if has_rounds else samples
        yield SamplesClustered(tuple(largest_clusters(samples.clusters, order=order)))
        choice = choose_answer(
            self.selector,
            samples,
            scorer=scorer,
            max_risk=options.max_risk,
            needs_reply=bool(chat),
            needs_solution=has_rounds,
        )
        for sample, score in choice.new_scores.items():
            if vote is None or sample not in vote.scores:
                yield SampleScored(sample, score)
        timings = Timings(generate_s, scorer.took_s, perf_counter() - start_s - generate_s - scorer.took_s)
        shown = choice.given or choice.fallback
        reply = None if shown is None else sampling.completions[shown.sample]
        reply = replace(reply, text=shown.generation) if reply and shown and shown.corrections else reply
        unscored = tuple(c for c in sampling.completions.values() if choice.failure and c.finish_reason != "error")
        yield Solved(self._solution(choice, sampling, scorer, timings), reply, unscored)

    def _program_stage(self, problem: Problem, on_text: Callable[[int, str], None] | None) -> ProgramStage:
        options = self._options
        return ProgramStage(
            self._sampler,
            problem,
            prompt=options.prompt,
            params=options.params,
            seed=options.seed,
            first_sample=options.num_samples,
            on_text=on_text,
        )

    def _later_rounds(self, problem: Problem, sampling: Sampling, scorer: CachedScorer) -> Iterator[Event]:
        rounds, options = self._rounds, self._options
        critiques: dict[int, Critique] = {}
        while sampling.error is None and rounds.goes_on(problem, samples := list(sampling.candidates.values())):
            if rounds.method.needs_critiques:
                critiques |= scorer.criticize([c for c in readable(samples) if c.sample not in critiques])
            tasks = rounds.next_tasks(problem, samples, critiques)
            requests = [
                replace(options.prompt.request(task.question, [sample_seed(options.seed, problem.id, i)]), samples=(i,))
                for i, task in tasks.items()
            ]
            yield from sampling.later_round(len(samples) // rounds.n, requests, [t.parents for t in tasks.values()])

    def cancel(self) -> None:
        """End the samples that run in slots, from any thread. `events` goes on with those that have arrived."""
        for slots in list(self._running):
            slots.cancel()

    def _online_vote(self, rule: StopRule, question: str, scorer: CachedScorer, order: Order) -> OnlineVote:
        options, selector = self._options, self.selector.for_problem(question)
        needed = scorer if selector.needs.scores and not self._scores_last else None
        monitor = rule.start(
            strategy=VOTE if self._scores_last and selector.needs.scores else selector.name,
            budget=options.num_samples,
            scored=self._evaluator is not None,
            order=order,
            k=options.k,
            top_n=options.top_n,
            min_score=0.0 if needed is None else min_score(self._evaluator),
        )
        return OnlineVote(monitor, needed, question, options.policy, in_order=rule.counts_in_order)

    @property
    def _can_cancel(self) -> bool:
        """Whether samples can run in slots. An evaluator that shares their model may have to wait for them."""
        must_wait = waits_for_samples(self._evaluator, self._sampler) and not self._scores_last
        return has_slots(self._writer) and not must_wait

    def _solution(self, choice: Choice, sampling: Sampling, scorer: CachedScorer, timings: Timings) -> SolvedProblem:
        budget = self._options.num_samples
        num_asked = budget if sampling.stopped in (None, "budget") else len(sampling.completions)
        failures = failure_notes(sampling, num_asked, choice)
        return solved_problem(
            choice,
            solution=None if choice.given is None else with_values(choice.given.generation),
            degraded=bool(failures),
            notes=_distinct(
                *([BY_WORDS] if self._is_cascade else []),
                *choice_notes(choice, has_evaluator=self._evaluator is not None),
                *check_notes(choice, scorer.problem, min_score(self._evaluator), runs_code=self._options.run_code),
                *limit_notes(choice, sampling),
                *round_notes(self._rounds, choice, sampling),
                *model_notes(choice.candidates),
                *failures,
                *self._server_notes(sampling),
                *(stop.note(sampling.stopped, num_asked, budget) if (stop := self._options.stop) else ()),
                *([scorer.note] if scorer.note else []),
                *choice.notes,
                *self._options.notes,
            ),
            num_failed=num_asked - len(choice.candidates),
            usage=sampling.usage(scorer),
            timings=timings,
            models=self._models,
            stopped=sampling.stopped,
            stage="words" if self._is_cascade else None,
        )

    def _server_notes(self, sampling: Sampling) -> list[str]:
        if not isinstance(self._sampler, DrawsInTasks):
            return []
        drawn, temperature = list(sampling.completions.values()), self._options.params.temperature
        is_refused = any("temperature" in completion.provenance for completion in drawn)
        refusal = [f"The model server refused the temperature {temperature:g}, and used its own."] if is_refused else []
        return [*refusal, *sample_notes(drawn, temperature)]

    @property
    def _models(self) -> dict[str, str | None]:
        evaluator = None if self._evaluator is None else self._evaluator.name
        return {"generator": self._writer.name, "evaluator": evaluator}

    def _declined(self, question: str, reason: str) -> SolvedProblem:
        """The solution of a problem for which no sample was drawn."""
        notes = [note for note in self._options.notes if not note.startswith(REAL_MODEL_NOTE)]
        return SolvedProblem(
            answer=None,
            solution=None,
            confidence=None,
            confidence_kind="vote share",
            abstained=True,
            reason=reason,
            degraded=False,
            notes=_distinct(*notes, REAL_MODEL_NOTE + local_model_command("solve", "--", question)),
            strategy=self.selector.name,
            parameter=self.selector.parameter,
            sample=None,
            clusters=(),
            candidates=(),
            num_failed=0,
            usage=Usage(num_samples=0, prompt_tokens=0, completion_tokens=0, evaluator_tokens=0),
            timings=Timings(0.0, 0.0, 0.0),
            models=self._models,
        )

    def _candidate(
        self, question: str, readings: dict[int, Reading], chat_vote: ChatVote | None, completion: Completion
    ) -> Candidate:
        reading = readings[completion.sample] = read_solution(
            completion.text,
            self._options.prompt.solutions,
            problem=question,
            last_number=self._options.last_number,
            finish_reason=completion.finish_reason,
            reasoning=completion.reasoning,
            policy=self._options.policy,
        )
        candidate = as_candidate(completion, reading.answer, model=self._writer.name)
        candidate = candidate if chat_vote is None else chat_vote.with_vote(candidate, completion)
        return recalculated(candidate, question) if self._options.recalculate else candidate


def why_declined(sampler: Sampler, question: str) -> str | None:
    """Why a generator cannot solve a question, from those that know their limits; None if it may."""
    declines = getattr(sampler, "declines", None)
    reason: str | None = None if declines is None else declines(question)
    return reason


def _distinct(*notes: str) -> tuple[str, ...]:
    return tuple(dict.fromkeys(notes))


def check_rounds(options: SelectorOptions, stop: StopRule | None) -> None:
    """Raise InputError for options that need independent samples."""
    if stop is not None:
        raise InputError("--stop needs independent samples. Rounds end by themselves once the answers agree.")
    if options.max_risk is not None:
        raise InputError("--max-risk is calibrated for independent samples, which later rounds are not. Leave it out.")


def check_cascade(options: SelectorOptions) -> None:
    if options.max_risk is not None:
        raise InputError("--max-risk is not calibrated for the programs of the cascade. Leave it out.")


def _check(options: ProblemSolverConfig) -> None:
    if options.num_samples < 1:
        raise InputError(f"`num_samples` must be at least 1; got {options.num_samples}")
    if options.params.temperature == 0 and options.num_samples > 1:
        raise InputError(
            f"at temperature 0 all {options.num_samples} samples are the same. Draw one sample, or use a higher "
            "temperature."
        )
