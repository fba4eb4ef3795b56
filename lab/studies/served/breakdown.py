"""Where `make serve` spends its time on the test sets, and what a better verifier could still gain."""

from collections.abc import Sequence
from statistics import fmean

from lab.studies.served.comparison import Comparison, is_right, plain_sample_time, writing_time
from lab.studies.served.held_out import comparisons, is_recorded
from lab.studies.served.record import SETS
from lab.studies.served.records import DATA
from quorum.arithmetic.notation import in_model_notation
from quorum.reranking.display.tables import Table


def _has_right_sample(question: Comparison) -> bool:
    return any(is_right(question.row, candidate.answer) for candidate in question.current.drawn)


def _line(title: str, questions: Sequence[Comparison]) -> dict[str, str]:
    races = [[candidate.num_tokens or 0 for candidate in one.current.drawn] for one in questions]
    plain_time = plain_sample_time(questions)
    first_time = fmean(writing_time(lengths[:2]) for lengths in races)
    drawing_time = fmean(writing_time(lengths) for lengths in races)
    total_time = fmean(one.current.time for one in questions)
    return {
        "questions": f"{title}, {len(questions)}",
        "end after two samples": str(sum(len(lengths) == 2 for lengths in races)),
        "time of the first two": f"{first_time / plain_time:.2f}",
        "of further samples": f"{(drawing_time - first_time) / plain_time:.2f}",
        "of reading again": f"{(total_time - drawing_time) / plain_time:.2f}",
        "right": str(sum(is_right(one.row, one.current.answer) for one in questions)),
        "any sample is right": str(sum(map(_has_right_sample, questions))),
    }


def table() -> Table | None:
    if not is_recorded(DATA):
        return None
    parts = {title: list(comparisons(name, DATA)) for name, title in SETS.items()}
    parts["everyday with rewritten numbers"] = [
        one for one in parts["everyday"] if in_model_notation(one.row.problem) != one.row.problem
    ]
    return Table.of(_line(title, questions) for title, questions in parts.items())
