"""Solve a problem: sample solutions, extract and cluster their answers, score them, and choose one.

The result is the same as from `quorum sample`, `quorum score` and `quorum rerank`, except that the models get the
question's numbers in their own notation. The evaluator has less to do: it scores each distinct text once, and only in
clusters that the strategy may choose from.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from time import perf_counter
from typing import Any, Self
from weakref import WeakSet

from quorum.answers import Reading
from quorum.answers.policy import Policy
from quorum.arithmetic.notation import in_model_notation, notation_note
from quorum.errors import InputError, QuorumError
from quorum.generator.methods import find_method
from quorum.generator.methods.method import Method
from quorum.generator.methods.python import WithPython
from quorum.generator.rounds import Rounds, readable
from quorum.models import Completion, Evaluator, Sampler, SamplingParams
from quorum.models.base_evaluator import as_evaluator
from quorum.models.base_sampler import as_sampler
from quorum.models.names import members
from quorum.models.prompts import DEFAULT_PROMPT, SolutionPrompt
from quorum.models.protocols import Critique
from quorum.models.remote.notices import sample_notes
from quorum.models.slots import Slots
from quorum.programs.solutions import read_solution, with_values
from quorum.reranking.candidates import CandidateSet, candidate_set, tie_order, without_guesses
from quorum.reranking.choose import Choice, choose_answer
from quorum.reranking.clusters import Order, largest_clusters
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.recalculation import recalculated
from quorum.reranking.scoring import CachedScorer, CandidateEvaluator
from quorum.reranking.selector import SELECTORS, HasSelector
from quorum.reranking.stopping.rules import LIVE_RULES, StopRule, parse_rule
from quorum.reranking.strategies import VOTE
from quorum.seeds import sample_seed
from quorum.solving.conversation import NUM_FIRST_REPLIES, ChatVote, Conversation
from quorum.solving.events import Event, SamplesClustered, SampleScored, Solved
from quorum.solving.notes import (
    NEVER_DECIDED,
    NO_VOTE,
    STOPPED_BY_VOTES,
    check_notes,
    choice_notes,
    failure_notes,
    first_error,
    limit_notes,
    model_notes,
    round_notes,
)
from quorum.solving.online_vote import OnlineVote
from quorum.solving.options import NONE, SolverOptions, shared_options
from quorum.solving.result import SolvedProblem, Timings, solved_problem
from quorum.solving.sampling import Sampling, as_candidate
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
        shows_token_probs: the caller may read the candidates' token probabilities. If nothing does, a server is spared
            the work.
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
    shows_token_probs: bool = True

    @classmethod
    def of(cls, options: SolverOptions, **of_models: Any) -> Self:
        """The user's options, which have an `n`, with the `params`, `prompt`, `calibrations` and `notes` of models."""
        given: dict[str, Any] = {**shared_options(options, cls), "num_samples": options.n, "stop": stop_rule(options)}
        return cls(**given | of_models)


def stop_rule(options: SolverOptions) -> StopRule | None:
    return None if options.stop in (None, NONE) else parse_rule(str(options.stop), among=LIVE_RULES)


@dataclass
class _Run:
    """The state of one problem while it is solved.

    Attributes:
        problem: as the models get it.
        readings: of the samples so far, by index.
        vote: counts samples for the stopping rule, if there is one.
        notes: those that do not depend on the samples.
        generate_s: seconds spent sampling.
    """

    problem: Problem
    order: Order
    sampling: Sampling
    scorer: CachedScorer
    readings: dict[int, Reading]
    chat_vote: ChatVote | None
    vote: OnlineVote | None
    notes: tuple[str, ...]
    start_s: float
    generate_s: float = 0.0

    @property
    def has_vote(self) -> bool:
        """False for a chat whose first replies have nothing to vote on."""
        return self.chat_vote is None or self.chat_vote.has_vote is not False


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
        sampler, evaluator = as_sampler(sampler), as_evaluator(evaluator)
        method, num_rounds = find_method(options.method, options.rounds)
        check_method(method, num_rounds, options=options, stop=options.stop)
        if options.run_code:
            options = replace(options, prompt=options.prompt.for_python())
        is_reranked = isinstance(evaluator, CandidateEvaluator | HasSelector) or options.strategy in SELECTORS
        if not options.shows_token_probs and not is_reranked:
            options = replace(options, params=replace(options.params, num_alternatives=0))
        self._sampler, self._evaluator, self._options = sampler, evaluator, options
        self._writer = WithPython(sampler) if options.run_code else sampler
        self._rounds = Rounds(
            n=options.num_samples, method=method, num_rounds=num_rounds, seed=options.seed, policy=options.policy
        )
        self._running: WeakSet[Slots] = WeakSet()
        self.selector = make_selector(
            options, evaluator, stop=options.stop, num_samples=options.num_samples, models=members(self._writer.name)
        )
        only_ranks = evaluator is not None and evaluator.only_ranks
        self._min_score = 0.0 if evaluator is None else evaluator.min_score
        self._scores_last = self.selector.scores_last or only_ranks
        if options.stop is not None and self.selector.needs.scores and only_ranks:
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
        samples as they arrive. Each later round begins with `RoundStarted`.

        Closing the iterator ends the sampling. The order of arrival changes the solution only in a race.

        Args:
            on_text: gets the index of a sample and each new piece of its text; see `Request.on_text`.
            drawn_before: `Solved.unscored` of an earlier attempt.

        Raises:
            QuorumError: every sample failed.
        """
        run = self._begin(problem, on_text, drawn_before)

        # 1. Sample solutions, and read the answer of each.
        yield from self._sample(run, can_cancel=self._can_cancel and not drawn_before)
        run.generate_s = perf_counter() - run.start_s - run.scorer.took_s

        # 2. Cluster equivalent answers.
        samples = self._cluster(run)
        yield SamplesClustered(tuple(largest_clusters(samples.clusters, order=run.order)))

        # 3. Score the solutions that the strategy needs, and choose one.
        choice = choose_answer(
            self.selector,
            samples,
            scorer=run.scorer,
            max_risk=self._options.max_risk,
            needs_reply=run.chat_vote is not None,
            needs_solution=self._rounds.num_rounds > 1,
        )
        for sample, score in choice.new_scores.items():
            if run.vote is None or sample not in run.vote.scores:
                yield SampleScored(sample, score)

        yield self._solved(run, choice)

    def question_for_model(self, question: str) -> str:
        """The question with its numbers as models write them. A chat that is no math question stays as it is."""
        chat = self._options.conversation
        return in_model_notation(question) if chat is None or chat.is_math else question

    def _begin(
        self, asked: Problem, on_text: Callable[[int, str], None] | None, drawn_before: Sequence[Completion]
    ) -> _Run:
        options, start_s, chat = self._options, perf_counter(), self._options.conversation
        problem = replace(asked, text=self.question_for_model(asked.text))
        notes = options.notes
        rewritten = None if problem.text == asked.text else notation_note(asked.text)
        if rewritten is not None:
            notes = (rewritten, *notes)

        seeds = tuple(sample_seed(options.seed, problem.id, i) for i in range(options.num_samples))
        request = options.prompt.request(problem.text, seeds)
        request = replace(request, on_text=on_text, api_messages=chat.messages if chat else ())
        readings: dict[int, Reading] = {}
        chat_vote = None if chat is None else ChatVote(chat, readings, options.policy)
        read = partial(self._candidate, problem.text, readings, chat_vote)
        sampling = Sampling(self._writer, request, options.params, read, {c.sample: c for c in drawn_before})

        order = tie_order(options.seed, problem.text, fallback=problem.id)
        scorer = CachedScorer(self._evaluator, problem.text)
        vote = None if options.stop is None else self._online_vote(options.stop, problem.text, scorer, order)
        return _Run(problem, order, sampling, scorer, readings, chat_vote, vote, notes, start_s)

    def _sample(self, run: _Run, *, can_cancel: bool) -> Iterator[Event]:
        """Draw all samples and any later rounds, or only as many as a chat or the stopping rule needs."""
        undecided = None
        if run.chat_vote and run.chat_vote.has_vote is None and self._options.num_samples > NUM_FIRST_REPLIES:
            undecided = run.chat_vote
            # Only a server waits for us before it refills a slot.
            can_cancel = can_cancel and self._writer.draws_in_tasks
            if run.vote is None or not can_cancel:
                yield from run.sampling.first_replies(undecided)
        if not run.has_vote:
            return

        if run.vote is None:
            yield from run.sampling.all_at_once(range(self._options.num_samples))
            yield from self._later_rounds(run.problem, run.sampling, run.scorer)
        elif can_cancel:
            slots = Slots(run.vote.monitor.num_slots)
            self._running.add(slots)
            yield from run.sampling.in_slots(run.vote, slots, undecided)
        else:
            yield from run.sampling.in_batches(run.vote)

    def _cluster(self, run: _Run) -> CandidateSet:
        """Raises QuorumError if every sample has failed."""
        options = self._options
        drawn = list(run.sampling.candidates.values())
        if run.chat_vote is not None:
            drawn = run.chat_vote.settled(drawn)
        if all(candidate.has_failed for candidate in drawn):
            all_failed = f"{self._sampler.name}: all {options.num_samples} samples failed"
            raise run.sampling.error or QuorumError(all_failed + first_error(run.sampling))
        samples = candidate_set(run.problem.text, drawn, readings=run.readings, order=run.order, policy=options.policy)
        return without_guesses(samples) if self._rounds.num_rounds > 1 else samples

    def _solved(self, run: _Run, choice: Choice) -> Solved:
        completions = run.sampling.completions
        shown, reply = choice.given or choice.fallback, None
        if shown is not None:
            reply = completions[shown.sample]
            if shown.corrections:
                reply = replace(reply, text=shown.generation)
        unscored: tuple[Completion, ...] = ()
        if choice.failure:
            unscored = tuple(completion for completion in completions.values() if completion.finish_reason != "error")
        return Solved(self._solution(run, choice), reply, unscored)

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
        options, selector = self._options, self.selector
        needed = scorer if selector.needs.scores and not self._scores_last else None
        monitor = rule.start(
            strategy=VOTE if self._scores_last and selector.needs.scores else selector.name,
            budget=options.num_samples,
            scored=self._evaluator is not None,
            order=order,
            k=options.k,
            top_n=options.top_n,
            min_score=0.0 if needed is None else self._min_score,
        )
        return OnlineVote(monitor, needed, question, options.policy, in_order=rule.counts_in_order)

    @property
    def _can_cancel(self) -> bool:
        """Whether samples can run in slots. An evaluator that shares their model may have to wait for them."""
        evaluator = self._evaluator
        if evaluator is None or self._scores_last:
            return self._writer.has_slots
        must_wait = evaluator.asked_sampler is self._sampler or evaluator.waits_for_samples
        return self._writer.has_slots and not must_wait

    def _solution(self, run: _Run, choice: Choice) -> SolvedProblem:
        sampling, scorer = run.sampling, run.scorer
        choose_s = perf_counter() - run.start_s - run.generate_s - scorer.took_s
        budget = self._options.num_samples
        has_drawn_all = run.has_vote and sampling.stopped in (None, "budget")
        num_asked = budget if has_drawn_all else len(sampling.completions)
        failures = failure_notes(sampling, num_asked, choice)
        return solved_problem(
            choice,
            solution=None if choice.given is None else with_values(choice.given.generation),
            degraded=bool(failures),
            notes=_distinct(
                *([] if run.has_vote else [NO_VOTE]),
                *choice_notes(choice, has_evaluator=self._evaluator is not None),
                *check_notes(choice, scorer.problem, self._min_score, runs_code=self._options.run_code),
                *limit_notes(choice, sampling),
                *(round_notes(self._rounds, choice, sampling) if run.has_vote else []),
                *model_notes(choice.candidates),
                *failures,
                *self._server_notes(sampling),
                *(stop.note(sampling.stopped, num_asked, budget) if (stop := self._options.stop) else ()),
                *([scorer.note] if scorer.note else []),
                *choice.notes,
                *run.notes,
            ),
            num_failed=num_asked - len(choice.candidates),
            usage=sampling.usage(scorer),
            timings=Timings(run.generate_s, scorer.took_s, choose_s),
            models=self._models,
            stopped=sampling.stopped,
        )

    def _server_notes(self, sampling: Sampling) -> list[str]:
        if not self._sampler.draws_in_tasks:
            return []
        drawn, temperature = list(sampling.completions.values()), self._options.params.temperature
        is_refused = any("temperature" in completion.provenance for completion in drawn)
        refusal = [f"The model server refused the temperature {temperature:g}, and used its own."] if is_refused else []
        return [*refusal, *sample_notes(drawn, temperature)]

    @property
    def _models(self) -> dict[str, str | None]:
        evaluator = None if self._evaluator is None else self._evaluator.name
        return {"generator": self._writer.name, "evaluator": evaluator}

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


def _distinct(*notes: str) -> tuple[str, ...]:
    return tuple(dict.fromkeys(notes))


def check_method(method: Method, num_rounds: int, *, options: SelectorOptions, stop: StopRule | None) -> None:
    """Raise InputError for options that need independent samples, if the method draws others."""
    if num_rounds > 1 and stop is not None:
        raise InputError("--stop needs independent samples. Rounds end by themselves once the answers agree.")
    if num_rounds > 1 and options.max_risk is not None:
        raise InputError("--max-risk is calibrated for independent samples, which later rounds are not. Leave it out.")


def _check(options: ProblemSolverConfig) -> None:
    if options.num_samples < 1:
        raise InputError(f"`num_samples` must be at least 1; got {options.num_samples}")
    if options.params.temperature == 0 and options.num_samples > 1:
        raise InputError(
            f"at temperature 0 all {options.num_samples} samples are the same. Draw one sample, or use a higher "
            "temperature."
        )
