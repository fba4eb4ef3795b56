"""Probes: what they read, what they learn, and that they load again."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
import torch

from quorum.errors import InputError
from quorum.evaluator.probe.model import Probe, ValueReader
from quorum.evaluator.probe.train import (
    TrainedProbe,
    fit_probe,
    held_out_scores,
    main_directions,
    read_solutions,
    train_probe,
    within_auroc,
)
from quorum.evaluator.training.graded_samples import CandidateGroup, GradedCandidate
from quorum.models import SamplingParams
from quorum.models.loading import load_model
from quorum.models.prompts import DEFAULT_PROMPT
from quorum.models.pytorch.reader import Reader
from quorum.models.transformers_engine import TransformersEngine
from tests.tiny_models import ARCHITECTURES, save_tiny_model, tiny_model, tiny_tokenizer

SEQUENCES = [(5, 6, 7, 8, 9, 10, 11), (5, 6, 7, 8, 9, 12), (5, 6, 7, 13, 14, 15, 16, 17, 18, 19, 20)]


class TestReading:
    @pytest.mark.parametrize("architecture", ARCHITECTURES)
    def test_solutions_read_together_have_the_same_values_as_alone(self, architecture: str) -> None:
        reader = Reader(tiny_model(architecture, tiny_tokenizer()))
        together = reader.values(SEQUENCES, start=3)
        for values, sequence in zip(together, SEQUENCES, strict=True):
            (alone,) = reader.values([sequence], start=3)
            assert torch.allclose(values.float(), alone.float(), atol=2e-3)

    def test_a_sampled_solution_has_the_same_values_as_when_it_is_read(self, tmp_path: Path) -> None:
        loaded = load_model(str(save_tiny_model(tmp_path, "qwen2", chat=True)), device="cpu")
        engine = TransformersEngine(loaded)
        kept = engine.keep_values()
        request = DEFAULT_PROMPT.request("1 + 1", tuple(range(100)))
        completions = list(engine.sample([request], SamplingParams(temperature=1.0, max_tokens=30)))
        reader = ValueReader(loaded)
        num_compared = 0
        for completion in completions:
            tokens = loaded.tokenizer(completion.text, add_special_tokens=False)["input_ids"]
            if completion.finish_reason == "stop" and 0 < len(tokens) == completion.num_tokens:  # as it was generated
                (prompt,) = {prompt for prompt, _ in kept}
                (read,) = reader.values("1 + 1", [completion.text])
                assert read is not None
                assert torch.allclose(kept[prompt, completion.text].float(), read.float(), atol=2e-3)
                num_compared += 1
        assert num_compared >= 3


def _planted(*, strength: float, num_problems: int = 60, seed: int = 0) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Values in which one direction tells correct solutions apart, beside large differences between problems."""
    rng = np.random.default_rng(seed)
    group_M = np.repeat(np.arange(num_problems), 8)
    correct_M = rng.random(len(group_M)) < 0.4
    values_MD = rng.normal(size=(len(group_M), 40)) + 2 * rng.normal(size=(num_problems, 40))[group_M]
    values_MD[:, 7] += strength * correct_M
    return values_MD.astype(np.float32), correct_M, group_M


class TestFitting:
    @pytest.mark.slow
    def test_finds_what_tells_solutions_of_one_problem_apart(self) -> None:
        values_MD, correct_M, group_M = _planted(strength=4.0)
        scores_M = held_out_scores(main_directions(values_MD), correct_M, group_M)
        assert within_auroc(scores_M, correct_M, group_M) > 0.8
        assert np.argmax(np.abs(fit_probe(main_directions(values_MD), correct_M, group_M).weights_D)) == 7

    def test_held_out_scores_show_no_skill_where_there_is_nothing_to_learn(self) -> None:
        values_MD, correct_M, group_M = _planted(strength=0.0, num_problems=200)
        scores_M = held_out_scores(main_directions(values_MD), correct_M, group_M)
        assert within_auroc(scores_M, correct_M, group_M) == pytest.approx(0.5, abs=0.05)


def _groups(num_problems: int = 40) -> list[CandidateGroup]:
    """Problems whose correct solutions end with another word than the incorrect ones."""
    return [
        CandidateGroup(
            str(i),
            f"What is {i} + 2?",
            tuple(
                GradedCandidate(f"{i} + 2 = {i + 2 + wrong}, so {'7 apples' if wrong else 'it is'} {wrong}", not wrong)
                for wrong in range(4)
            ),
        )
        for i in range(num_problems)
    ]


class TestTraining:
    def test_a_trained_probe_loads_and_ranks_new_solutions(self, tmp_path: Path) -> None:
        model = save_tiny_model(tmp_path / "model", chat=True)
        trained = train_probe(_groups(), str(model), tmp_path / "probe", device="cpu")
        assert trained.auroc_within > 0.9
        probe = Probe.from_folder(tmp_path / "probe", device="cpu")
        new = _groups(42)[-1]
        correct, *wrong = probe.score(new.problem, [candidate.text for candidate in new.candidates])
        assert correct is not None
        assert all(score is not None and score < correct for score in wrong)
        assert probe.score(new.problem, [""]) == [None]

    @pytest.mark.slow
    def test_tells_how_long_reading_takes(self, tmp_path: Path) -> None:
        model, estimates = save_tiny_model(tmp_path / "model"), list[float]()
        train_probe(_groups(), str(model), tmp_path / "probe", device="cpu", on_estimate=estimates.append)
        assert len(estimates) == 1
        assert estimates[0] > 0

    @pytest.mark.parametrize(
        ("interval", "says"),
        [((0.52, 0.7), "did not learn from."), ((0.33, 0.47), "don't use it"), ((0.45, 0.6), "no better")],
    )
    def test_says_when_a_probe_is_of_no_use(self, interval: tuple[float, float], says: str) -> None:
        assert says in TrainedProbe({}, sum(interval) / 2, interval).summary

    @pytest.mark.slow
    def test_training_again_reads_nothing_twice(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        model = save_tiny_model(tmp_path / "model")
        first = train_probe(_groups(), str(model), tmp_path / "probe", device="cpu")
        monkeypatch.setattr(ValueReader, "values", lambda *_: pytest.fail("read again"))
        assert train_probe(_groups(), str(model), tmp_path / "probe", device="cpu") == first

    def test_a_retrained_model_reads_everything_again(self, tmp_path: Path) -> None:
        model, values = save_tiny_model(tmp_path / "model"), tmp_path / "values"
        before = read_solutions(_groups(2), str(model), values, device="cpu").values_M
        save_tiny_model(model, seed=1)
        after = read_solutions(_groups(2), str(model), values, device="cpu").values_M
        assert not torch.allclose(before, after, atol=1e-2)

    @pytest.mark.slow
    def test_a_probe_of_the_generator_reads_no_solution_again(self, tmp_path: Path) -> None:
        model = save_tiny_model(tmp_path / "model", chat=True)
        train_probe(_groups(), str(model), tmp_path / "probe", device="cpu")
        engine = TransformersEngine(load_model(str(model), device="cpu"))
        probe = Probe.from_folder(tmp_path / "probe", generator=engine)
        before = probe.num_tokens
        request = DEFAULT_PROMPT.request("1 + 1", (1, 2, 3))
        texts = [completion.text for completion in engine.sample([request], SamplingParams(max_tokens=20))]
        assert all(score is not None for score in probe.score("1 + 1", [text for text in texts if text]))
        assert probe.num_tokens == before


class TestBadInput:
    def test_samples_of_one_kind(self, tmp_path: Path) -> None:
        groups = [replace(g, candidates=tuple(c for c in g.candidates if c.is_correct)) for g in _groups()]
        with pytest.raises(InputError, match="all samples are correct, but a probe needs both kinds"):
            train_probe(groups, "model", tmp_path)

    def test_too_few_problems_says_how_many_more(self, tmp_path: Path) -> None:
        with pytest.raises(InputError, match=r"only 20 of 20 problems .* about 10 more problems"):
            train_probe(_groups(20), "model", tmp_path)

    @pytest.mark.slow
    def test_another_model_than_the_probe_learned_to_read(self, tmp_path: Path) -> None:
        model = save_tiny_model(tmp_path / "model")
        train_probe(_groups(), str(model), tmp_path / "probe", device="cpu")
        save_tiny_model(model, num_hidden_layers=3)
        with pytest.raises(InputError, match=r"reads 2 layers of \d+ values, but .* has 3 of"):
            Probe.from_folder(tmp_path / "probe", device="cpu")
