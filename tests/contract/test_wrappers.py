"""Every wrapper keeps every member of the model that it wraps, unless it is listed here with the reason."""

import inspect
import pickle
from dataclasses import dataclass

import pytest

import quorum.loading.serving  # noqa: F401  (defines wrappers)
from quorum.generator.methods.python import WithPython
from quorum.loading.workers import WorkerEvaluator, WorkerGenerator
from quorum.models import Completion, Request, SamplingParams
from quorum.models.base_evaluator import BaseEvaluator, as_evaluator
from quorum.models.base_sampler import BaseSampler, SamplerWrapper, as_sampler
from quorum.models.evaluator_wrapper import EvaluatorWrapper
from quorum.models.mixed_sampler import MixedSampler
from quorum.models.protocols import Critique
from quorum.models.scripted import ScriptedEngine
from quorum.reranking.batch.paid_calls import _KeptReplies, _KeptScores
from quorum.server.worker.batches import Batcher, JobSampler
from quorum.server.worker.jobs import Job
from quorum.server.worker.shared_evaluator import JobEvaluator, SharedEvaluator

PARAMS, REQUEST = SamplingParams(), Request("2 + 3", (0,))
MODEL, ASKED = object(), ScriptedEngine({})


class OddGenerator(BaseSampler):
    """Differs from the default in every member."""

    name = "odd"
    is_slow = chat = has_slots = draws_in_tasks = batches_greedy = has_server = calls_tools = forwards = True
    max_concurrent, num_cheap, own_evaluator, torch_model = 3, 2, "judge", MODEL
    keeps = False

    def sample(self, requests, params):
        yield Completion(0, 0, "5", 1, 3, "stop")

    def does_reason(self, params, *, system=None):
        return system == "/think"

    def token_limit(self, params, *, system=None):
        return len(system)

    def draw(self, request, sample, params):
        return "a draw"

    def sample_with_greedy(self, requests, params, greedy):
        return "greedy samples"

    def keep_caches(self):
        self.keeps = True

    def is_up(self):
        return False

    def forward(self, body, slots=None):
        return body


class OddEvaluator(BaseEvaluator):
    """Differs from the default in every member."""

    name, num_tokens = "verdicts:odd", 0
    scores_alone = runs_model = False
    only_ranks = scores_steps = is_slow = waits_for_samples = rereads_corrections = judges_own_reply = True
    reward_format = "a format"
    note, min_score, num_checks, asked_sampler, torch_model = "a note", 0.25, 3, ASKED, MODEL

    def score(self, problem, solutions):
        return [0.1] * len(solutions)

    def score_problems(self, problems):
        yield 0, [0.2]

    def check_problems(self, problems):
        yield 0, [0.3]

    def critiques(self, solutions):
        yield 0, Critique(0.4, "because")

    def for_request(self, sampler=None):
        return self


GENERATOR_CALLS = {
    "does_reason": lambda one: one.does_reason(PARAMS, system="/think"),
    "token_limit": lambda one: one.token_limit(PARAMS, system="/think"),
    "draw": lambda one: one.draw(REQUEST, 0, PARAMS),
    "sample_with_greedy": lambda one: one.sample_with_greedy([REQUEST], PARAMS, [0]),
    "is_up": lambda one: one.is_up(),
    "forward": lambda one: one.forward({"model": "odd"}),
}
EVALUATOR_CALLS = {
    "score": lambda one: one.score("2 + 3", ["5"]),
    "score_problems": lambda one: list(one.score_problems([("2 + 3", ["5"])])),
    "check_problems": lambda one: list(one.check_problems([("2 + 3", [("5", 1)])])),
    "critiques": lambda one: list(one.critiques([("2 + 3", "5")])),
}


class NoCalls:
    def get(self, *key):
        return None

    def add(self, *entry):
        pass


# Each with the members in which it differs on purpose.
GENERATOR_WRAPPERS = {
    JobSampler: (  # everything goes through the shared batches
        lambda inner: JobSampler(Batcher(inner, on_batch=print), Job()),
        {"draws_in_tasks", "batches_greedy", "calls_tools", "forwards"},
    ),
    WithPython: (WithPython, {"draw", "batches_greedy"}),  # each sample has several turns
    WorkerGenerator: (lambda inner: WorkerGenerator("odd", "odd", None, None, None), set()),
    _KeptReplies: (lambda inner: _KeptReplies(inner, NoCalls()), {"has_slots", "draws_in_tasks", "batches_greedy"}),
    MixedSampler: (  # these belong to a single model
        lambda inner: MixedSampler((inner, inner), run_together=False),
        {"own_evaluator", "torch_model", "draw", "batches_greedy", "sample_with_greedy"} | {"forwards", "forward"},
    ),
}
EVALUATOR_WRAPPERS = {
    JobEvaluator: (lambda inner: JobEvaluator(SharedEvaluator(inner), Job()), set()),
    _KeptScores: (lambda inner: _KeptScores(inner, NoCalls()), set()),
    WorkerEvaluator: (  # these are read outside the workers, where the model is only a name
        lambda inner: WorkerEvaluator(inner.name, inner.name, None, None, True),
        {"note", "scores_alone", "num_checks"},
    ),
}


def members(base):
    return {name for name in vars(base) if not name.startswith("_")}


def value(model, member, calls):
    found = calls[member](model) if member in calls else getattr(model, member)
    assert not inspect.ismethod(found), f"say how to call {member}"
    return found


def subclasses(base):
    direct = {kind for kind in base.__subclasses__() if kind.__module__.startswith("quorum.")}
    return direct.union(*map(subclasses, direct))


def test_these_tests_cover_every_member_and_every_wrapper():
    assert members(BaseSampler) <= members(OddGenerator)
    assert members(BaseEvaluator) <= members(OddEvaluator)
    # By name, because a dataclass with slots leaves a second class behind.
    wrappers = subclasses(SamplerWrapper) | subclasses(EvaluatorWrapper)
    assert {kind.__name__ for kind in wrappers} <= {kind.__name__ for kind in GENERATOR_WRAPPERS | EVALUATOR_WRAPPERS}


@pytest.mark.parametrize("kind", GENERATOR_WRAPPERS, ids=lambda kind: kind.__name__)
def test_a_wrapper_keeps_every_member_of_its_generator(kind, monkeypatch):
    inner, (wrap, changed) = OddGenerator(), GENERATOR_WRAPPERS[kind]
    monkeypatch.setattr("quorum.loading.workers._generator", lambda _: inner)
    wrapper = wrap(inner)
    for member in members(BaseSampler) - changed - {"sample", "keep_caches"}:
        assert value(wrapper, member, GENERATOR_CALLS) == value(inner, member, GENERATOR_CALLS), member
    wrapper.keep_caches()
    assert inner.keeps


@pytest.mark.parametrize("kind", EVALUATOR_WRAPPERS, ids=lambda kind: kind.__name__)
def test_a_wrapper_keeps_every_member_of_its_evaluator(kind, monkeypatch):
    inner, (wrap, changed) = OddEvaluator(), EVALUATOR_WRAPPERS[kind]
    monkeypatch.setattr("quorum.loading.workers._evaluator", lambda _: inner)
    wrapper = wrap(inner)
    for member in members(BaseEvaluator) - changed - {"for_request"}:
        assert value(wrapper, member, EVALUATOR_CALLS) == value(inner, member, EVALUATOR_CALLS), member
    assert wrapper.for_request().score("2 + 3", ["5"]) == [0.1]


@pytest.mark.parametrize("method", ["verdicts:", "compare:"])
def test_what_the_name_of_a_workers_evaluator_says_is_true(method):
    model = f"{method}http://127.0.0.1:9#never-asked"
    outside = WorkerEvaluator(model, model, None, None, True)
    assert (outside.num_checks, outside.scores_alone) == (outside.inner.num_checks, outside.inner.scores_alone)


@dataclass
class Own:
    """A user's generator and evaluator, with attributes that only look like members."""

    name: str = "own"
    num_tokens: int = 0
    max_concurrent: int = 1
    chat: str = "a client"

    def sample(self, requests, params):
        yield Completion(0, 0, "5", 1, 3, "stop")

    def score(self, problem, solutions):
        self.num_tokens += 7
        return [0.5] * len(solutions)


def test_a_users_own_generator_gets_the_defaults():
    adapted = as_sampler(Own())
    assert as_sampler(adapted) is adapted
    assert [completion.text for completion in adapted.sample([REQUEST], PARAMS)] == ["5"]
    assert (adapted.name, adapted.max_concurrent, adapted.chat, adapted.has_slots) == ("own", None, False, False)


def test_a_users_own_evaluator_gets_the_defaults_and_can_go_to_another_process():
    adapted = as_evaluator(Own())
    assert as_evaluator(adapted) is adapted
    assert list(adapted.critiques([("2 + 3", "5")])) == [(0, Critique(0.5, None, 7))]
    assert (adapted.num_tokens, adapted.scores_alone, adapted.note) == (7, True, None)
    assert pickle.loads(pickle.dumps(adapted)).num_tokens == 7
