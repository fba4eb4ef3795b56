"""Read each solution once, for the shipped verdict, the untrained one, the probe and new adapters.

    python -m lab.studies.own_mistakes.read

The run resumes. Its slot files take about 35 GB in Quorum's cache.
"""

import shutil
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from lab.studies.own_mistakes.prefill import Prefill
from lab.studies.own_mistakes.questions import DATA, Question, Solution, questions, questions_with, solutions_of
from lab.studies.served.model import Reader, restore
from lab.studies.served.records import Records, values_file
from quorum.models.llama_cpp.server import LlamaServer
from quorum.models.llama_engine import CONTEXTS, prepare
from quorum.models.local.model_file import ADAPTER, REPOSITORY
from quorum.models.prompts import LABELS
from quorum.models.remote.event_loop import run

VERDICTS = DATA / "verdicts.jsonl"


def slot_file(solution: Solution) -> Path:
    return values_file(solution.key).with_suffix(".slot")


def cached_questions() -> list[Question]:
    """What has been read on this machine."""
    mixed = questions_with(lambda solution: slot_file(solution).exists())
    if not mixed:
        raise SystemExit("No solution is cached. First run: python -m lab.studies.own_mistakes.read")
    return mixed


def read(solutions: Sequence[Solution], prefill: Prefill, server: LlamaServer, verdicts: Records) -> None:
    reader, prefilled = Reader(server), server.folder / "prefilled"
    for solution in solutions:
        if slot_file(solution).exists() and solution.key in verdicts:
            continue
        prefill.write(solution, prefilled)
        run(restore(server, prefilled, *solution.chat))
        verdict = reader.verdict(*solution.chat, LABELS)
        assert verdict is not None, "a sample of the model fits into its context"

        if solution.key not in verdicts:
            verdicts.add(solution.key, logit=round(verdict.logit, 4), untrained=round(verdict.untrained, 4))
        slot_file(solution).parent.mkdir(parents=True, exist_ok=True)
        np.save(values_file(solution.key), verdict.values)
        unfinished = slot_file(solution).with_suffix(".part")
        shutil.move(reader.last_cache, unfinished)
        unfinished.replace(slot_file(solution))


def main() -> None:
    server = LlamaServer(prepare(), context=CONTEXTS[-1], adapters=[ADAPTER])
    server.start()
    read(solutions_of(questions()), Prefill(REPOSITORY, prepare()), server, Records(VERDICTS))


if __name__ == "__main__":
    main()
