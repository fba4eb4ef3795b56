"""Sample a batch of problems by a plan. Each sample becomes a row as soon as it is finished."""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Protocol

from quorum.answers import as_asked
from quorum.answers.policy import Policy
from quorum.errors import QuorumError, Unavailable
from quorum.generator.methods.independent import INDEPENDENT
from quorum.generator.methods.method import Method, Task
from quorum.generator.rounds import Rounds, readable
from quorum.generator.rows import kept_fields, sample_row
from quorum.models import Completion, Request, Sampler, SamplingParams
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.base_sampler import BaseSampler, as_sampler
from quorum.models.evaluator_calls import criticize
from quorum.models.prompts import DEFAULT_PROMPT, SolutionPrompt
from quorum.models.protocols import Critique
from quorum.problems import ProblemRow
from quorum.runs.shards import Journal
from quorum.samples import Row
from quorum.samples.rows import as_candidate
from quorum.seeds import sample_seed
from quorum.types import Candidate

if TYPE_CHECKING:
    pass

PROBLEMS_PER_CALL, SAMPLES_PER_CALL = 32, 512  # at least. The last samples of a batch are slow, because they are few
CRITIQUE_FIELDS = {"text": "critique", "score": "critique_score", "num_tokens": "num_critique_tokens"}
SHORT_PROBLEM, SHORT_TOKENS = "What is 1 + 1?", 16  # to find out whether an engine works at all

Key = tuple[int, int]  # the index of a problem in its batch, and the number of a sample
Tasks = Mapping[int, Mapping[int, Task]]  # by the same two


class Stop(Protocol):
    """A rule that ends the sampling of a problem early. Must be picklable, and `str()` must name all its settings."""

    def __call__(self, answers: Sequence[str | None]) -> int:
        """The number of further samples to draw.

        Args:
            answers: the answers so far, by sample. None means that there is no answer or that sampling failed.
        """
        ...


@dataclass(frozen=True, kw_only=True)
class SamplingPlan:
    """What to sample for each problem.

    Attributes:
        num_samples: samples per problem, not counting the greedy one; with `stop`, the maximum.
        params: how tokens are sampled.
        seed: seed of the run; see `sample_seed`.
        greedy: also draw one sample at temperature 0, as the last sample of each problem. Reports use it for Pass@1 and
            leave it out of the votes.
        prompt: the prompt template.
        keep_fields: fields of the problem rows to copy to their sample rows; None copies all.
        problems_per_call: problems per call of the engine, and per batch. None takes 32, or more if there are few
            samples per problem.
        stop: ends the sampling of a problem before `num_samples`. Samples are then drawn a few at a time.
        method, num_rounds: with several rounds, each has `num_samples`; see `quorum.generator.rounds`.
        critic: for a method that needs critiques.
        policy: for the grades in the rows.
    """

    num_samples: int
    params: SamplingParams
    seed: int = 0
    greedy: bool = False
    prompt: SolutionPrompt = DEFAULT_PROMPT
    keep_fields: tuple[str, ...] | None = None
    problems_per_call: int | None = None
    stop: Stop | None = None
    method: Method = INDEPENDENT
    num_rounds: int = 1
    critic: BaseEvaluator | None = None
    policy: Policy = Policy()

    @property
    def rows_per_problem(self) -> int:
        """At most."""
        return self.num_samples * self.num_rounds + self.greedy

    @property
    def greedy_sample(self) -> int | None:
        return self.rows_per_problem - 1 if self.greedy else None

    @property
    def problems_per_batch(self) -> int:
        if self.problems_per_call is not None:
            return self.problems_per_call
        return max(PROBLEMS_PER_CALL, math.ceil(SAMPLES_PER_CALL / self.rows_per_problem))


def sample_rows(
    sampler: Sampler,
    problems: Sequence[ProblemRow],
    plan: SamplingPlan,
    *,
    on_completion: Callable[[Completion], None] | None = None,
    journal: Journal | None = None,
) -> list[Row]:
    """Sample problems together and return their rows, ordered by problem, then by sample.

    Args:
        on_completion: called with every completion.
        journal: gets each finished row immediately, and has those that an interrupted run finished. Failed samples are
            not among them, so they get another chance.

    Raises:
        QuorumError: the engine fails for every problem, or did not return all samples. Some problems may fail, for
            example because they are too long.
    """
    sampler = as_sampler(sampler)
    batch = SampleBatch(sampler, problems, plan, on_completion, journal)
    rows: dict[Key, Row] = {}
    samples = _next_samples(plan, rows, range(len(problems)))
    if plan.greedy and plan.stop is None and plan.num_rounds == 1 and sampler.batches_greedy:
        samples = dict.fromkeys(samples, range(plan.rows_per_problem))
    while samples:
        rows |= batch.sampled(plan.params, samples)
        _check_sampled(sampler, problems, plan, rows)
        samples = {} if plan.stop is None else _next_samples(plan, rows, samples)
    if plan.num_rounds > 1:
        _add_later_rounds(batch, problems, plan, rows)
    if plan.greedy and (0, plan.greedy_sample) not in rows:
        last = dict.fromkeys(range(len(problems)), range(plan.num_samples, plan.rows_per_problem))
        rows |= batch.sampled(replace(plan.params, temperature=0.0), last)
    return [rows[key] for key in sorted(rows)]


def _add_later_rounds(
    batch: "SampleBatch", problems: Sequence[ProblemRow], plan: SamplingPlan, rows: dict[Key, Row]
) -> None:
    rounds = Rounds(n=plan.num_samples, method=plan.method, num_rounds=plan.num_rounds, seed=plan.seed)
    while True:
        samples: dict[int, list[Candidate]] = {}
        for (index, _), row in rows.items():
            samples.setdefault(index, []).append(as_candidate(row, row.predicted_answer, row.generation))
        samples = {i: own for i, own in sorted(samples.items()) if rounds.goes_on(problems[i].as_problem, own)}
        if not samples:
            return
        if plan.method.needs_critiques:
            rows |= batch.criticized({(i, c.sample): rows[i, c.sample] for i in samples for c in readable(samples[i])})
        tasks = {
            i: rounds.next_tasks(problems[i].as_problem, own, {c.sample: _critique(rows[i, c.sample]) for c in own})
            for i, own in samples.items()
        }
        rows |= batch.sampled(plan.params, {i: list(own) for i, own in tasks.items()}, tasks)


def _critique(row: Row) -> Critique:
    extra = row.model_extra or {}
    return Critique(**{name: extra[column] for name, column in CRITIQUE_FIELDS.items() if column in extra})


def _next_samples(plan: SamplingPlan, rows: Mapping[Key, Row], problems: Iterable[int]) -> dict[int, range]:
    """Map each unfinished problem to the samples of its next round."""
    if plan.stop is None:
        return dict.fromkeys(problems, range(plan.num_samples))
    next_round = {}
    for problem in problems:
        answers: list[str | None] = []
        while (row := rows.get((problem, len(answers)))) is not None:
            answer = None if row.finish_reason == "error" else row.predicted_answer
            answers.append(None if answer is None else as_asked(answer, row.problem))
        more = min(plan.stop(answers), plan.num_samples - len(answers))
        if more > 0:
            next_round[problem] = range(len(answers), len(answers) + more)
    return next_round


def _check_sampled(
    sampler: Sampler, problems: Sequence[ProblemRow], plan: SamplingPlan, rows: Mapping[Key, Row]
) -> None:
    """Stop the run if every sample of several problems failed, unless the engine can solve a short one."""
    if len(problems) == 1 or any(row.finish_reason != "error" for row in rows.values()):
        return
    short = plan.prompt.request(SHORT_PROBLEM, (0,))
    if all(
        completion.error is None
        for completion in sampler.sample([short], replace(plan.params, max_tokens=SHORT_TOKENS))
    ):
        return
    first = str((rows[min(rows)].model_extra or {}).get("error")).removesuffix(".")
    raise QuorumError(
        f"{sampler.name}: all {len(rows):,} samples of a batch failed. The first error: {first}. Run the same command "
        "again to resume."
    )


class SampleBatch:
    """Problems that are sampled together.

    Args:
        sampler, problems, plan, on_completion, journal: see `sample_rows`.
    """

    def __init__(
        self,
        sampler: BaseSampler,
        problems: Sequence[ProblemRow],
        plan: SamplingPlan,
        on_completion: Callable[[Completion], None] | None,
        journal: Journal | None,
    ) -> None:
        self._sampler = sampler
        self._problems = problems
        self._plan = plan
        self._on_completion = on_completion
        self._journal = journal
        self._kept = {} if journal is None else {row.key: row for row in journal.rows()}

    def sampled(
        self, params: SamplingParams, samples: Mapping[int, Sequence[int]], tasks: Tasks | None = None
    ) -> dict[Key, Row]:
        """Draw the given samples of some problems, unless an interrupted run has.

        Args:
            tasks: what the samples of a later round are asked.
        """
        rows: dict[Key, Row] = {}
        missing: dict[int, list[int]] = {}
        for index, numbers in samples.items():
            for sample in numbers:
                if (row := self._kept.get((self._problems[index].id, sample))) is not None:
                    rows[index, sample] = row
                else:
                    missing.setdefault(index, []).append(sample)
        return rows | (self._drawn(params, missing, tasks) if missing else {})

    def criticized(self, rows: Mapping[Key, Row]) -> dict[Key, Row]:
        """Add a critique to the rows that have none yet."""
        assert self._plan.critic is not None
        keys = sorted(key for key, row in rows.items() if CRITIQUE_FIELDS["num_tokens"] not in (row.model_extra or {}))
        updated = {}
        for index, critique in criticize(self._plan.critic, [(rows[k].problem, rows[k].generation) for k in keys]):
            fields = {column: getattr(critique, name) for name, column in CRITIQUE_FIELDS.items()}
            row = updated[keys[index]] = rows[keys[index]].model_copy(update=fields)
            if self._journal is not None:
                self._journal.add(row)
        return updated

    def _drawn(
        self, params: SamplingParams, samples: Mapping[int, Sequence[int]], tasks: Tasks | None
    ) -> dict[Key, Row]:
        asked = [(index, own, Task(self._problems[index].problem)) for index, own in samples.items()]
        if tasks is not None:
            asked = [(index, [sample], tasks[index][sample]) for index, own in samples.items() for sample in own]
        requests = [self._request(*one) for one in asked]
        greedy = replace(params, temperature=0.0)
        rows: dict[Key, Row] = {}
        try:
            for completion in self._completions(requests, params):
                index, numbers, task = asked[completion.request]
                sample = numbers[completion.sample]
                row = self._row(
                    completion, index, sample, greedy if sample == self._plan.greedy_sample else params, task
                )
                rows[index, sample] = row
                if self._journal is not None and completion.error is None:
                    self._journal.add(row)
                if self._on_completion is not None:
                    self._on_completion(completion)
        except Unavailable as error:
            error.has_answered |= bool(rows)
            raise
        num_requested = sum(map(len, samples.values()))
        if len(rows) < num_requested:
            raise QuorumError(
                f"{self._sampler.name}: the engine returned {len(rows):,} of {num_requested:,} completions. Run the "
                "same command again."
            )
        return rows

    def _completions(self, requests: Sequence[Request], params: SamplingParams) -> Iterable[Completion]:
        greedy = [len(r.seeds) - 1 if self._plan.greedy_sample in (r.samples or ()) else None for r in requests]
        if params.temperature == 0 or set(greedy) == {None}:
            return self._sampler.sample(requests, params)
        return self._sampler.sample_with_greedy(requests, params, greedy)

    def _prompt(self, index: int) -> SolutionPrompt:
        return self._plan.prompt.for_code() if self._problems[index].tests else self._plan.prompt

    def _request(self, index: int, samples: Sequence[int], task: Task) -> Request:
        seeds = [sample_seed(self._plan.seed, self._problems[index].id, sample) for sample in samples]
        return replace(self._prompt(index).request(task.question, seeds), samples=tuple(samples))

    def _row(self, completion: Completion, index: int, sample: int, params: SamplingParams, task: Task) -> Row:
        problem, plan, prompt = self._problems[index], self._plan, self._prompt(index)
        seed = sample_seed(plan.seed, problem.id, sample)
        provenance = {"model": self._sampler.name, "seed": seed, "temperature": float(params.temperature)}
        if completion.error is None:
            provenance["prompt"] = prompt.label(is_chat=completion.is_chat)
        if plan.stop is not None:
            provenance["stop"] = f"{plan.stop}, at most {plan.num_samples}"
        if plan.policy.tolerance is not None:
            provenance["tolerance"] = plan.policy.tolerance
        if plan.num_rounds > 1:
            provenance |= {"round": sample // plan.num_samples, "parents": list(task.parents)}
        if plan.num_rounds > 1 or completion.turns:
            provenance["num_prompt_tokens"] = completion.num_prompt_tokens + completion.num_reread_tokens
        fields = {**kept_fields(problem, plan.keep_fields), **provenance, **completion.provenance}
        return sample_row(problem, completion, prompt.solutions, sample=sample, fields=fields, policy=plan.policy)
