"""The study of many epochs, with a tiny model."""

import json
from xml.etree import ElementTree

import pytest

from lab.studies.overfitting import record
from lab.studies.overfitting.__main__ import drawing, table
from lab.studies.overfitting.guessing import chance
from lab.studies.overfitting.record import Point
from quorum.config import check_recipe
from quorum.generator.self_sampling.recipe import SelfSamplingRecipe
from quorum.samples import read_rows
from quorum.training.run_folder import RunFolder
from tests.sums import write_recipe


def texts(path):
    return [row.generation for row in read_rows([path])]


def test_the_counts_are_those_of_the_run_and_mle_is_sampled_again_from_the_same_weights(tmp_path, monkeypatch):
    evaluation = {"path": str(tmp_path / "test.jsonl"), "every": 30, "num_samples": 5, "best_k": 5, "max_tokens": 40}
    fields = write_recipe(tmp_path) | {"objective": "mle", "evaluation": evaluation | {"best_temperature": 0.0}}
    recipe, folder = check_recipe(SelfSamplingRecipe, fields, "recipe"), RunFolder(tmp_path / "run")
    monkeypatch.setattr(record, "TEMPERATURES", (0.8,))  # the run's own, so the samples must be the same

    points = record.measure("mle", recipe, folder)

    metrics = {line["step"]: line for line in map(json.loads, folder.metrics.read_text().splitlines())}
    coverage = {point.step: point.coverage for point in points if point.temperature == 0.8}
    assert coverage == pytest.approx({step: metrics[step]["pass@5"] for step in (30, 60)})
    own = dict(zip((30, 60), map(texts, sorted(folder.evaluations.iterdir())), strict=True))
    assert own[30] != own[60]
    for step in {max(coverage, key=coverage.get), 60}:
        assert texts(folder.path / f"step-{step}-at-0.8.jsonl.gz") == own[step]
    assert record.measure("mle", recipe, folder) == points


def test_gains_are_over_mle_at_its_best_temperature():
    counts = {
        ("mle", 1, 0.8): [1, 1, 1, 0],
        ("mle", 2, 0.8): [2, 0, 0, 0],
        ("mle", 2, 1.1): [1, 1, 0, 0],
        ("fully", 1, 0.8): [1, 0, 0, 0],
        ("fully", 2, 0.8): [2, 1, 0, 0],
        ("fully", 2, 1.1): [1, 0, 0, 0],
        ("partially", 1, 0.8): [1, 1, 1, 1],
        ("partially", 2, 0.8): [1, 1, 1, 0],
        ("partially", 2, 1.1): [1, 1, 1, 1],
    }
    points = [Point(*key, 2, correct) for key, correct in counts.items()]
    cells = [[cell.strip() for cell in line.split("|")[1:-1]] for line in str(table(points)).splitlines()[2:]]
    assert [(row[0], row[2], row[3], row[5], row[6].partition(" ")[0]) for row in cells] == [
        ("last", "2", "0.8", "25.0", ""),
        ("last", "2", "1.1", "50.0", ""),
        ("last", "2", "0.8", "50.0", "+0.0"),
        ("last", "2", "0.8", "75.0", "+25.0"),
        ("last", "2", "1.1", "100.0", "+50.0"),
        ("best", "1", "0.8", "75.0", ""),
        ("best", "2", "0.8", "50.0", "-25.0"),
        ("best", "1", "0.8", "100.0", "+25.0"),
    ]
    assert "Pass@2" in "".join(ElementTree.fromstring(drawing(points)).itertext())


@pytest.mark.parametrize(
    ("problem", "expected", "right"),
    [("Add 100, 7 and 2.5.", 109.5, 6), ("Take 7 and 3 from 100.", 90, 2), ("0, 0 and 0", 1, 0), ("3 and 4", 7, 0)],
)
def test_a_guess_is_one_of_six_orders_with_sixteen_pairs_of_operations(problem, expected, right):
    assert chance(problem, expected) == pytest.approx(right / 96)
