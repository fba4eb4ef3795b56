"""Evaluators, and scoring files with them."""

import json
import math
import pickle
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

import pytest

from quorum.errors import InputError, Unavailable
from quorum.evaluator.calibration import EvaluatorCalibration, ScoreMap
from quorum.evaluator.generative.reply_evaluator import LabelEvaluator
from quorum.evaluator.scored_files import ScoreTally, largest_drift, rows_to_score, score_file, scored_rows
from quorum.evaluator.scoring import Scorer
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.model_folder import ModelCard
from quorum.models.prompts import DEFAULT_VERDICT, LABELS
from quorum.samples import Row, read_rows
from quorum.samples.by_problem import StoredRows
from tests.graded_samples import make_groups
from tests.tiny_models import save_tiny_model

(GROUP,) = make_groups(1)
SOLUTIONS = [candidate.text for candidate in GROUP.candidates]
HALVED = ScoreMap(method="isotonic", scores=(0.0, 1.0), probabilities=(0.0, 0.5))


class Lengths(BaseEvaluator):
    """An evaluator that prefers long solutions and counts its calls."""

    name = "lengths"
    num_tokens = 0

    def __init__(self, *, fails_after: int | None = None) -> None:
        self.num_calls = 0
        self._fails_after = fails_after

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        if self.num_calls == self._fails_after:
            raise KeyboardInterrupt
        self.num_calls += 1
        return [None if "long" in s else math.nan if "nan" in s else len(s) / 100 for s in solutions]


class Engine:
    """A label scorer that keeps what it is asked."""

    name = "engine"

    def __init__(self) -> None:
        self.prompts: list[str] = []

    def label_logprobs(self, prompts: Sequence[str], labels: Sequence[str]) -> list[tuple[float, ...] | None]:
        assert tuple(labels) == LABELS
        self.prompts += prompts
        return [None if "long" in prompt else (math.log(0.3), math.log(0.1)) for prompt in prompts]


def row(id_: str, sample: int, generation: str, finish_reason: str = "stop") -> Row:
    return Row(id=id_, sample=sample, problem=f"{id_}?", generation=generation, finish_reason=finish_reason)


def test_scorer(tmp_path: Path) -> None:
    calibration = EvaluatorCalibration(scores=HALVED, num_problems=40).model_dump(mode="json")
    card = ModelCard(kind="evaluator", calibration=calibration)
    folder = save_tiny_model(tmp_path / "model", card=card, max_position_embeddings=512)
    raw = Scorer.from_pretrained(str(folder), device="cpu", calibrated=False)
    scores = raw.score(GROUP.problem, [*SOLUTIONS, "1 " * 500, SOLUTIONS[0]])
    assert scores[-2] is None
    assert scores[-1] == scores[0] is not None
    assert len(set(scores)) > 2
    assert raw.num_tokens > 0
    calibrated = Scorer.from_pretrained(str(folder), device="cpu").score(GROUP.problem, SOLUTIONS)
    for score, original in zip(calibrated, scores, strict=False):
        assert score is not None
        assert original is not None
        assert score == pytest.approx(original / 2)


def test_bf16_scores_are_close_to_fp32(tmp_path: Path) -> None:
    folder = save_tiny_model(tmp_path / "model", initializer_range=0.1, max_position_embeddings=512)
    exact = Scorer.from_pretrained(str(folder), device="cpu").score(GROUP.problem, SOLUTIONS)
    rough = Scorer.from_pretrained(str(folder), device="cpu", precision="bf16").score(GROUP.problem, SOLUTIONS)
    assert 0 < largest_drift(rough, exact) < 0.1


def test_bf16_scores_do_not_tie(tmp_path: Path) -> None:
    scorer = Scorer.from_pretrained(str(save_tiny_model(tmp_path / "model")), device="cpu", precision="bf16")
    assert len(set(scorer.score("1 + 1?", [f"#### {n}" for n in range(100)]))) == 100


def test_refuses_a_generator(tmp_path: Path) -> None:
    folder = save_tiny_model(tmp_path / "model", card=ModelCard(kind="generator"))
    with pytest.raises(InputError, match="trained as the generator, so it cannot be used as the evaluator"):
        Scorer.from_pretrained(str(folder))


def test_any_engine_with_label_logprobs_can_score() -> None:
    engine = Engine()
    assert LabelEvaluator(engine).score("1 + 1?", ["2", "3", "2"]) == pytest.approx([0.75] * 3)
    assert engine.prompts == [DEFAULT_VERDICT.text("1 + 1?", "2"), DEFAULT_VERDICT.text("1 + 1?", "3")]
    assert LabelEvaluator(engine, calibrate=HALVED).score("1 + 1?", ["2"]) == pytest.approx([0.375])


def test_unreadable_prompts_get_no_score() -> None:
    for calibrate, expected in ((None, 0.75), (HALVED, 0.375)):
        scores = LabelEvaluator(Engine(), calibrate=calibrate).score("1 + 1?", ["2", "long", "3"])
        assert scores == [pytest.approx(expected), None, pytest.approx(expected)]


def score(evaluator: Lengths, rows: Iterable[Row], output: Path, **options: Any) -> ScoreTally | None:
    with StoredRows(rows, output=output) as stored:
        return score_file(evaluator, stored, output, **options)


def test_rows_of_a_problem_are_scored_together(tmp_path: Path) -> None:
    rows = list(rows_to_score([row("a", 0, "x"), row("b", 0, "xx"), row("a", 1, "xxx")]))
    assert [r.key for r in rows] == [("a", 0), ("a", 1), ("b", 0)]
    evaluator = Lengths()
    score(evaluator, rows, tmp_path / "out.jsonl", settings={})
    assert evaluator.num_calls == 2
    written = list(read_rows([tmp_path / "out.jsonl"]))
    assert [r.reward_model_score for r in written] == [0.01, 0.03, 0.02]
    assert [(r.model_extra or {})["evaluator"] for r in written] == ["lengths"] * 3


def test_rows_without_the_problem_text_get_it_from_others() -> None:
    texts = [row("a", 0, "x").model_copy(update={"problem": " "}), row("b", 0, "xx"), row("a", 1, "xxx")]
    rows = list(rows_to_score(texts))
    assert len({r.problem for r in rows if r.id == "a"}) == 1
    assert all(r.problem.strip() for r in rows)
    with pytest.raises(InputError, match="problem a: none of its 1 rows has the text of the problem"):
        list(rows_to_score([row("a", 0, "x").model_copy(update={"problem": ""})]))


def test_limits_the_number_of_problems() -> None:
    rows = rows_to_score([row("a", 0, "x"), row("b", 0, "xx"), row("a", 1, "xxx")], limit=1)
    assert [r.key for r in rows] == [("a", 0), ("a", 1)]


def test_an_unavailable_evaluator_reports_earlier_answers() -> None:
    class Leaving(Lengths):
        def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
            if self.num_calls == 1:
                raise Unavailable("gone")
            return super().score(problem, solutions)

    with pytest.raises(Unavailable) as caught:
        scored_rows(Leaving(), [row("a", 0, "x"), row("b", 0, "xx")])
    assert caught.value.has_answered


def test_counts_rows_without_a_score(tmp_path: Path) -> None:
    rows = [row("a", 0, "x"), row("a", 1, "long"), row("a", 2, "", "error"), row("a", 3, "nan")]
    tally = score(Lengths(), rows, tmp_path / "out.jsonl", settings={})
    assert tally is not None
    assert (tally.rows, tally.too_long, tally.failed, tally.nan) == (4, 1, 1, 1)
    scores = [r.reward_model_score for r in read_rows([tmp_path / "out.jsonl"])]
    assert scores[:3] == [0.01, None, None]
    assert scores[3] is not None
    assert math.isnan(scores[3])


@pytest.mark.parametrize("name", ["out.jsonl", "out.jsonl.gz", "out.parquet"])
def test_interrupted_scoring_resumes_with_the_same_bytes(name: str, tmp_path: Path) -> None:
    rows = [row(f"p{i // 100}", i % 100, "x" * (i % 90)) for i in range(800)]
    (tmp_path / "whole").mkdir()
    score(Lengths(), rows, tmp_path / "whole" / name, settings={"weights": "w"})
    with pytest.raises(KeyboardInterrupt):
        score(Lengths(fails_after=7), rows, tmp_path / name, settings={"weights": "w"})
    assert not (tmp_path / name).exists()
    resumed: list[int] = []
    score(Lengths(), rows, tmp_path / name, settings={"weights": "w"}, on_resume=resumed.append)
    assert resumed == [700]  # whole problems, also those of an unfinished block
    assert (tmp_path / name).read_bytes() == (tmp_path / "whole" / name).read_bytes()
    assert score(Lengths(), rows, tmp_path / name, settings={"weights": "w"}) is None


def test_refuses_to_mix_scores_of_two_evaluators(tmp_path: Path) -> None:
    score(Lengths(), [row("a", 0, "x")], tmp_path / "out.jsonl", settings={"weights": "1"})
    with pytest.raises(InputError, match="made with other settings: the model's files changed"):
        score(Lengths(), [row("a", 0, "x")], tmp_path / "out.jsonl", settings={"weights": "2"})
    with pytest.raises(InputError, match="made with other settings: the samples changed"):
        score(Lengths(), [row("a", 0, "y")], tmp_path / "out.jsonl", settings={"weights": "1"})
    assert json.loads((tmp_path / "out.jsonl").read_text())["reward_model_score"] == 0.01


def test_rows_are_kept_on_disk_and_read_by_problem(tmp_path: Path) -> None:
    rows = [row(f"p{i}", k, "x\u2028\x85" * k) for i in range(5) for k in range(i + 1)]
    with StoredRows(rows, output=tmp_path / "out.jsonl") as stored:
        assert list(tmp_path.iterdir()) == []
        assert (len(stored), stored.most_per_problem) == (15, 5)
        blocks = stored.blocks(2)
        assert [block.num_rows for block in blocks] == [3, 7, 5]
        assert [str(block) for block in blocks] == ["p0 to p1", "p2 to p3", "p4"]
        assert [r for block in blocks for r in block] == rows
        assert pickle.loads(pickle.dumps(blocks[1])) == list(blocks[1])  # what other processes get


def test_refuses_an_empty_file(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="there are no rows to score"):
        score(Lengths(), [], tmp_path / "out.jsonl", settings={})


def test_drift() -> None:
    assert largest_drift([0.1, None, math.nan, 0.5], [0.2, 0.1, 0.3, 0.45]) == pytest.approx(0.1)
    assert largest_drift([None], [0.2]) == 0.0
