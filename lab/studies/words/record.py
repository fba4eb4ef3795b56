"""Record the test samples of a run.

    python -m lab.studies.words.record base runs/words/stages/test-base-*/samples.jsonl
    python -m lab.studies.words.record buffers runs/self-sampling/buffers.jsonl

The records leave out the texts of the problems, because ASDiv has a stricter licence than Quorum.
"""

import argparse
import json
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from quorum.answers import is_correct
from quorum.pipelines.sections import SamplesSection
from quorum.problems import read_problems
from quorum.problems.named import with_problem_files
from quorum.samples import Row, read_rows, write_rows

Record = dict[str, Any]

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
KEPT_IF_SCORED = {"reward_model_score", "mean_token_prob"}
SIMILAR = 0.4  # Jaccard similarity of the words of two problems
SUBSETS: dict[str, Callable[[Record], bool]] = {
    "ASDiv": lambda row: row["id"].startswith("asdiv"),
    "SVAMP": lambda row: not row["id"].startswith("asdiv"),
    "unlike any in training": lambda row: row["is_new"],
    "not solved by subtracting": lambda row: not row["is_difference"],
}


def path_of(name: str) -> Path:
    return Path(__file__).with_name("data") / f"{name}.jsonl.gz"


def recorded(name: str) -> list[Record]:
    return [row.model_dump(exclude_unset=True) for row in read_rows([path_of(name)])]


def record(name: str, samples: Path) -> None:
    """Keep the samples, with what `SUBSETS` needs to know about their problems."""
    training = with_problem_files(SamplesSection(problems=Path("words:train"))).problems
    learned, rows = [_words(row.problem) for row in read_problems([training])], list(read_rows([samples]))
    about = {
        row.id: {"problem": row.id, "is_new": _is_new(row, learned), "is_difference": _is_difference(row)}
        for row in rows
        if row.sample == 0
    }
    kept = KEPT if rows[0].reward_model_score is None else KEPT | KEPT_IF_SCORED
    write_rows((Row.model_validate(row.model_dump(include=kept) | about[row.id]) for row in rows), path_of(name))


def _found_programs(buffers: Path) -> Iterator[Row]:
    """What self-sampling added to the buffers, each of which starts with the reference and the empty program."""
    for buffer in map(json.loads, buffers.read_bytes().splitlines()):
        (reference, *correct), partial = buffer["saved_fcp_programs"], buffer["saved_pcp_programs"][1:]
        for number, text in enumerate([*correct, *partial]):
            row = {"id": buffer["task_id"], "problem": buffer["task_id"], "sample": number, "generation": text}
            is_renamed = _without_targets(reference).startswith(_without_targets(text))
            yield Row.model_validate(row | {"symbolic_correct": number < len(correct), "is_renamed": is_renamed})


def _without_targets(program: str) -> str:
    return re.sub(r"(?m)^\w+=", "", program) + "\n"


def _is_new(row: Row, learned: list[set[str]]) -> bool:
    own = _words(row.problem)
    return all(len(own & other) < SIMILAR * len(own | other) for other in learned)


def _words(text: str) -> set[str]:
    return set(re.findall(r"[a-z]+", text.lower()))


def _is_difference(row: Row) -> bool:
    """Whether the answer is the difference of the last two numbers, which needs no reading."""
    *_, a, b = 0.0, 0.0, *map(float, re.findall(r"\d+(?:\.\d+)?", row.problem))
    return is_correct(str(round(abs(a - b), 6)), problem=row.problem, expected=row.expected_answer or "")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name", help="of a file in data/, without its endings")
    parser.add_argument("samples", type=Path)
    args = parser.parse_args()
    if args.name == "buffers":
        write_rows(_found_programs(args.samples), path_of(args.name))
    else:
        record(args.name, args.samples)
