"""Measure what a probe learns from fewer problems, and from another generator's solutions.

    quorum train probe mistral.jsonl --model MODEL -o runs/mistral
    quorum train probe llama.jsonl --model MODEL -o runs/llama
    quorum score mistral.jsonl --evaluator runs/evaluator/model -o evaluator.jsonl
    python -m lab.studies.probe_study runs/mistral runs/llama --scored evaluator.jsonl -o lab/studies/data

Reading the solutions takes about an hour for each generator on a CPU. The last command writes a small file for each
generator, with its answers and several scores for each, and one for each scored file. `make results` reads these files.
Every score is from a probe that learned from other problems. For the first generator, some learned from fewer of them.

Shapes: M solutions, D numbers that describe each.
"""

import argparse
import gzip
import json
from pathlib import Path

import numpy as np
from scipy.special import expit

from quorum.api.sample_data import grade_samples
from quorum.evaluator.calibration import fit_platt
from quorum.evaluator.probe.train import VALUES, ReadSolutions, fit_probe, main_directions, read_solutions
from quorum.evaluator.training.graded_samples import read_groups
from quorum.models.model_folder import read_card
from quorum.samples import Row, read_rows
from quorum.seeds import sample_seed
from quorum.terminal import say

NUM_FOLDS = 5
NUM_LEARNED = (50, 100, 200, 400)  # problems
KEPT = ("id", "sample", "predicted_answer", "expected_answer", "reward_model_score")

Scores = dict[tuple[str, str], float]  # by problem id and solution


def main() -> None:
    parser = argparse.ArgumentParser(description="Measure what probes learn from.")
    parser.add_argument("probes", type=Path, nargs="+", help="folders of `quorum train probe`, one per generator")
    parser.add_argument("--scored", type=Path, nargs="*", default=(), help="solutions that another evaluator scored")
    parser.add_argument("-o", "--output", type=Path, required=True, help="folder for the results")
    args = parser.parse_args()
    read = {folder: read_again(folder) for folder in args.probes}
    first = args.probes[0]
    for folder, own in read.items():
        scores = {f"probe_of_{other.name}": held_out_scores(read[other], own) for other in read if other != folder}
        if folder == first:
            scores |= {f"probe_{num}": held_out_scores(own, own, num_learned=num) for num in NUM_LEARNED}
        rows = with_answers(folder / "scored.jsonl")
        columns = {name: [found[row.id, row.generation] for row in rows] for name, found in scores.items()}
        columns["model_accuracy"] = accuracy_of_models(rows, own)
        write_results(rows, columns, args.output / f"{folder.name}.jsonl.gz")
    for path in args.scored:
        write_results(with_answers(path), {}, args.output / f"{path.stem}.jsonl.gz")


def read_again(probe: Path) -> ReadSolutions:
    """What the probe's model cached for the solutions that the probe was trained on."""
    card = read_card(probe)
    assert card is not None
    assert card.probed_model is not None
    return read_solutions(read_groups([probe / "scored.jsonl"]), card.probed_model, probe / VALUES)


def held_out_scores(learned: ReadSolutions, scored: ReadSolutions, *, num_learned: int | None = None) -> Scores:
    """Score one generator's solutions with probes that learned from other problems, perhaps of another generator.

    Args:
        num_learned: learn from this many problems; None for four fifths of all.
    """
    problems = _shuffled({id_ for read in (learned, scored) for id_, _ in read.keys})
    fold_of = {id_: place % NUM_FOLDS for place, id_ in enumerate(problems)}
    scores_M = np.zeros(len(scored.keys))
    for fold in range(NUM_FOLDS):
        known = [id_ for id_ in problems if fold_of[id_] != fold][:num_learned]
        learns_M = np.isin([id_ for id_, _ in learned.keys], known)
        is_scored_M = np.array([fold_of[id_] == fold for id_, _ in scored.keys])
        directions = main_directions(learned.values_M.flatten(1).numpy()[learns_M])
        fitted = fit_probe(directions, learned.correct_M[learns_M], learned.group_M[learns_M])
        values_MD = scored.values_M.flatten(1).numpy()[is_scored_M]
        scores_M[is_scored_M] = expit(values_MD @ fitted.weights_D + fitted.bias)
        say(f"fold {fold + 1} of {NUM_FOLDS}, learned from {len(known)} problems")
    calibrate = fit_platt(scores_M, scored.correct_M)
    return dict(zip(scored.keys, map(calibrate, scores_M.tolist()), strict=True))


def with_answers(path: Path) -> list[Row]:
    """Rows with the answers that a report finds in their solutions."""
    problems = grade_samples(path).graded.problems
    answers = {(problem.problem.id, c.sample): c.answer for problem in problems for c in problem.candidates}
    return [row.model_copy(update={"predicted_answer": answers[row.key]}) for row in read_rows([path])]


def accuracy_of_models(rows: list[Row], read: ReadSolutions) -> list[float]:
    """Score each solution by the accuracy of its model on other problems, which verifies nothing.

    A probe that only recognizes the style of the best model gains as much as these scores.
    """
    is_correct = dict(zip(read.keys, read.correct_M.tolist(), strict=True))
    folds = {id_: place % NUM_FOLDS for place, id_ in enumerate(_shuffled({row.id for row in rows}))}
    graded = [(row.model, folds[row.id], is_correct[row.id, row.generation]) for row in rows]
    accuracy = {
        (model, fold): float(np.mean([correct for m, f, correct in graded if m == model and f != fold]))
        for model, fold in {(model, fold) for model, fold, _ in graded}
    }
    return [accuracy[model, fold] for model, fold, _ in graded]


def write_results(rows: list[Row], columns: dict[str, list[float]], path: Path) -> None:
    """Write the rows without their solutions, so that the file is small."""
    lines = []
    for i, row in enumerate(rows):
        scores = {name: round(column[i], 4) for name, column in columns.items()}
        lines.append(json.dumps({name: getattr(row, name) for name in KEPT} | scores) + "\n")
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(gzip.compress("".join(lines).encode(), mtime=0))


def _shuffled(problems: set[str]) -> list[str]:
    """The problems in a random order that is the same in every run."""
    return sorted(problems, key=lambda id_: sample_seed(0, id_, 0))


if __name__ == "__main__":
    main()
