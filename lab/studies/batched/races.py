"""Replay `make serve` on both engines through the solver itself, and estimate its time from the times of steps."""

from collections.abc import Sequence
from statistics import fmean, median
from typing import NamedTuple

import numpy as np

from lab.studies.batched.record import Models, all_scored, solved
from lab.studies.served import held_out, records
from lab.studies.served.comparison import Comparison, first_samples, is_right, plain_sample_time
from lab.studies.served.record import SETS
from quorum.arithmetic.notation import in_model_notation
from quorum.models.openvino_engine import NUM_CHEAP
from quorum.problems import ProblemRow
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain
from quorum.solving.defaults import WIDE_RACE
from quorum.solving.result import SolvedProblem

SIZES = (1, 2, 4, 8)  # of a batch


class Processor(NamedTuple):
    """Milliseconds: for a token of one sample on llama.cpp, for a step of each size, and to read a token."""

    plain: float
    steps: tuple[float, ...]
    reading: float


PROCESSORS = {"AVX2": Processor(90, (102, 112, 153, 225), 20), "VNNI": Processor(117, (99, 96, 105, 126), 10)}


def race_ms(race: SolvedProblem, processor: Processor) -> float:
    """The time to write until the last sample that counts, and to read the whole of each corrected one with a score."""
    lengths = sorted(candidate.num_tokens or 0 for candidate in race.candidates)
    num_running = NUM_CHEAP - np.arange(len(lengths))
    writing = float(np.diff([0, *lengths]) @ np.interp(num_running, SIZES, processor.steps))
    num_reread = sum(one.num_tokens or 0 for one in race.candidates if one.corrections and one.score is not None)
    return writing + num_reread * processor.reading


def line(title: str, on_llama: Sequence[Comparison], models: Models) -> dict[str, str]:
    rule = WIDE_RACE.format(NUM_CHEAP)
    races = [solved(one.row, models=models, n=NUM_CHEAP, stop=rule, recalculate=True) for one in on_llama]
    right_P = np.array([is_right(one.row, race.answer) for one, race in zip(on_llama, races, strict=True)], float)
    before_P = np.array([is_right(one.row, one.current.answer) for one in on_llama], float)
    cells = {
        "questions": f"{title}, {len(races)}",
        "llama.cpp, %": percent(before_P.mean()),
        "OpenVINO, %": percent(right_P.mean()),
        "gain": gain(right_P, before_P),
        "gain of one sample": _gain_of_eight_bits(on_llama, models),
    }
    for name, processor in PROCESSORS.items():
        times = [race_ms(race, processor) / (plain_sample_time(on_llama) * processor.plain) for race in races]
        cells[f"time with {name}"] = f"{fmean(times):.2f}; {median(times):.2f}; {max(times):.1f}"
    return cells


def table(models: Models) -> Table:
    return Table.of(line(title, list(held_out.comparisons(name, records.DATA)), models) for name, title in SETS.items())


def _gain_of_eight_bits(on_llama: Sequence[Comparison], models: Models) -> str:
    """Single samples without recalculation, on the questions that both engines got as they were typed."""
    same = [one for one in on_llama if in_model_notation(one.row.problem) == one.row.problem]
    four_P = [fmean(is_right(row, sample.answer) for row, sample in first_samples([one])) for one in same]
    return gain(np.array([_share_right(one.row, models) for one in same]), np.array(four_P))


def _share_right(row: ProblemRow, models: Models) -> float:
    return fmean(is_right(row, one.answer) for one in all_scored(row, models=models, recalculate=False).candidates)
