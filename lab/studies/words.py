"""Print the tables of `words-sequential-cpu` from its recorded test samples, or record those of a run first.

    python -m lab.studies.words [RUN]

The records leave out the texts of the problems, because ASDiv has a stricter licence than Quorum.
"""

import argparse
import re
from collections.abc import Callable, Iterator
from pathlib import Path

from quorum.api.sample_data import grade_samples
from quorum.config import load_recipe
from quorum.pipelines.sequential.comparison import BASE, CONTROL, SCORES, accuracies, stage_table
from quorum.pipelines.sequential.recipe import GENERATOR, SequentialRecipe
from quorum.problems import read_problems
from quorum.reranking.display.names import stem
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain
from quorum.reranking.report.scores import score_quality
from quorum.reranking.strategies import DEFAULT_K
from quorum.samples import Row, read_rows, write_rows

FILES = {name: Path(__file__).parent / "data" / f"words_{name}.jsonl.gz" for name in (BASE, GENERATOR, CONTROL, SCORES)}
KEPT = {
    "id",
    "sample",
    "expected_answer",
    "generation",
    "predicted_answer",
    "symbolic_correct",
    "temperature",
    "language",
}
KEPT_SCORES = {"reward_model_score", "mean_token_prob"}
SIMILAR = 0.4  # Jaccard similarity of the words of two problems
STRATEGIES = ("rr.all", "rr.majk", "w.rr", "w.rr.majk", "maj1.topn")


def record(run: Path) -> None:
    """Keep the newest test samples of each stage, and whether a training problem resembles theirs."""
    recipe = load_recipe(SequentialRecipe, run / "recipe.yaml")
    learned = [_words(row.problem) for row in read_problems([recipe.samples.problems])]
    tested = {row.id: _words(row.problem) for row in read_problems([recipe.test.problems])}
    is_new = {name: all(len(a & b) < SIMILAR * len(a | b) for b in learned) for name, a in tested.items()}
    for name, path in FILES.items():
        newest = max(run.glob(f"stages/test-{name}-*/s*.jsonl"), key=lambda path: path.stat().st_mtime)
        kept = KEPT | KEPT_SCORES if name == SCORES else KEPT
        rows = (
            row.model_dump(include=kept) | {"problem": row.id, "is_new": is_new[row.id]} for row in read_rows([newest])
        )
        write_rows(map(Row.model_validate, rows), path)


def _words(text: str) -> set[str]:
    return set(re.findall(r"[a-z]+", text.lower()))


def stages() -> Iterator[str]:
    """The table that the run ends with."""
    yield from str(stage_table(FILES)).splitlines()


def answered() -> Iterator[str]:
    """Whether the base model fails only because of the format."""
    has_answer = [row.predicted_answer is not None for row in read_rows([FILES[BASE]]) if row.sample == 1]
    yield f"{sum(has_answer) / len(has_answer):.0%} of the base model's greedy programs give an answer."


def subsets() -> Iterator[str]:
    """The gains on each source, and on problems that resemble none in training."""
    chosen: dict[str, Callable[[Row], bool]] = {
        "ASDiv": lambda row: row.id.startswith("asdiv"),
        "SVAMP": lambda row: not row.id.startswith("asdiv"),
        "unlike any in training": lambda row: (row.model_extra or {})["is_new"],
    }
    rows, table = [list(read_rows([FILES[name]])) for name in (BASE, GENERATOR, SCORES)], []
    for name, is_chosen in chosen.items():
        base, first, last = (
            accuracies([row.model_dump(exclude_unset=True) for row in own if is_chosen(row)]) for own in rows
        )
        pairs = ((first["greedy"], base["greedy"]), (last["maj1"], last["mean"]), (last["w.rr"], last["maj1"]))
        table.append([name, f"{len(base['greedy']):,}", *(gain(*pair) for pair in pairs)])
    yield from str(Table(["problems", "number", "SSFT", "majority vote", "weighted vote"], table)).splitlines()


def scores() -> Iterator[str]:
    """Each strategy with the evaluator, and with scores that need no training."""
    kinds: dict[str, Callable[[Row], float | None]] = {
        "evaluator": lambda row: row.reward_model_score,
        "token probability": lambda row: (row.model_extra or {}).get("mean_token_prob"),
        "whole numbers": _is_count,
        "evaluator and whole numbers": lambda row: _is_count(row) * (row.reward_model_score or 0.0),
    }
    rows, columns = list(read_rows([FILES[SCORES]])), []
    for score in kinds.values():
        scored = [row.model_dump(exclude_unset=True) | {"reward_model_score": score(row)} for row in rows]
        found, quality = accuracies(scored), score_quality(grade_samples(scored).graded.problems)
        assert quality is not None
        assert quality.auroc_within is not None
        auroc = "{:.2f} ({:.2f} to {:.2f})".format(quality.auroc_within, *quality.intervals["auroc_within"])
        columns.append([auroc, *(gain(found[name], found["maj1"]) for name in STRATEGIES)])
    names = ["AUROC within problems", *(stem(name, DEFAULT_K) for name in STRATEGIES)]
    yield from str(Table(["", *kinds], list(zip(names, *columns, strict=True)))).splitlines()


def _is_count(row: Row) -> float:
    """1 unless the answer is negative or a fraction, as few right ones are."""
    return 1.0 if re.fullmatch(r"\d+(\.0*)?", row.predicted_answer or "") else 0.001


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("run", nargs="?", type=Path)
    if folder := parser.parse_args().run:
        record(folder)
    print("\n\n".join("\n".join(table()) for table in (stages, answered, subsets, scores)))
