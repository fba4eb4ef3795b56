"""What every evaluator promises, whatever kind of model it runs."""

import zlib
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from quorum.errors import InputError
from quorum.evaluator.generative.methods import comparisons, written_verdicts
from quorum.evaluator.generative.reply_evaluator import LabelEvaluator
from quorum.loading.by_name import load_evaluator
from quorum.models import Evaluator
from quorum.models.loading import load_model
from quorum.models.model_folder import ModelCard
from quorum.models.scripted import ScriptedEngine
from quorum.models.transformers_engine import TransformersEngine
from tests.reward_server import RewardStandIn
from tests.tiny_models import save_tiny_model
from tests.tiny_rewards import KINDS, save_tiny_probe, save_tiny_reward

PROBLEM = "What is 3 + 4?"
SOLUTIONS = ["3 + 4 = 7\n#### 7", "3 + 4 = 8\n#### 8", "First 3 + 4 = 7.\n\nSo the answer is 7."]
ENDS = ["\n", " \t\n\n", "<|im_end|>", "</s>", "<eos>\n", "<|eot_id|><|start_header_id|>assistant<|end_header_id|>\n\n"]
REAL = ("cross-encoder/ms-marco-MiniLM-L6-v2", "HuggingFaceTB/SmolLM2-135M-Instruct")

Make = Callable[[Path], Evaluator]


def _tiny(folder: Path, card: ModelCard | None = None) -> Evaluator:
    return load_evaluator(str(save_tiny_model(folder, card=card)), device="cpu")


def _replies(prompt: str, seed: int) -> str:
    """A model whose verdict depends on every character of its prompt."""
    return f"Verdict: {'correct' if zlib.crc32(f'{prompt}{seed}'.encode()) % 3 else 'incorrect'}"


def _preference(prompt: str, seed: int) -> str:
    return f"Verdict: solution {zlib.crc32(prompt.encode()) % 2 + 1}"


def _real(name: str) -> Make:
    def make(folder: Path) -> Evaluator:
        try:
            return load_evaluator(name, device="cpu")
        except InputError as error:
            pytest.skip(f"{name} cannot be downloaded: {error}")

    return make


EVALUATORS: dict[str, Make] = {
    "verdict model": _tiny,
    "likelihood model": lambda folder: _tiny(folder, ModelCard(kind="evaluator", score="likelihood")),
    "labels from an engine": lambda folder: LabelEvaluator(
        TransformersEngine(load_model(str(save_tiny_model(folder)), device="cpu"))
    ),
    "probe": lambda folder: load_evaluator(str(save_tiny_probe(folder)), device="cpu"),
    "written verdicts": lambda folder: written_verdicts(ScriptedEngine(_replies)),
    "comparisons": lambda folder: comparisons(ScriptedEngine(_preference)),
    **{
        f"reward model, {kind}": lambda folder, kind=kind: load_evaluator(
            str(save_tiny_reward(folder, kind)), device="cpu"
        )
        for kind in KINDS
    },
    **{name: _real(name) for name in REAL},
}


@pytest.mark.slow
@pytest.mark.parametrize("kind", EVALUATORS)
def test_what_follows_a_solution_never_changes_its_score(kind: str, tmp_path: Path) -> None:
    _check(EVALUATORS[kind](tmp_path), ENDS[-2:] if kind in REAL else ENDS)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["classify", "score", "sglang", "tei"])
def test_nor_does_it_on_a_server(kind: str) -> None:
    with RewardStandIn(kind).running() as server:
        _check(load_evaluator(f"{server.url}#rm"), ENDS)


@pytest.mark.slow
def test_concurrent_requests_count_only_their_own_tokens():
    def tokens(_):
        own = evaluator.for_request()
        own.score(PROBLEM, SOLUTIONS)
        return own.num_tokens

    with RewardStandIn("classify").running() as server, ThreadPoolExecutor(8) as threads:
        evaluator = load_evaluator(f"{server.url}#rm")
        assert set(threads.map(tokens, range(8))) == {tokens(0)} != {0}


def _check(evaluator: Evaluator, ends: Sequence[str]) -> None:
    expected = evaluator.score(PROBLEM, SOLUTIONS)
    assert len(set(expected)) > 1, "an evaluator that gives the same score to everything passes any test"
    assert all(score is not None and 0 <= score <= 1 for score in expected)
    for end in ends:
        found = evaluator.score(PROBLEM, [f"{solution}{end}" for solution in SOLUTIONS])
        assert found == pytest.approx(expected, rel=1e-6), repr(end)
