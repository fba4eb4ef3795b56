"""Where `make serve` spends its time on the test sets, and what a better verifier could still gain."""

from statistics import fmean

from lab.studies.served.comparison import answering_time, is_right, writing_time
from lab.studies.served.held_out import RELEASED, released_answers, samples_as_typed
from lab.studies.served.record import SETS, problems, recorded_models, served
from lab.studies.served.records import DATA, Records
from quorum.arithmetic.notation import in_model_notation
from quorum.problems import ProblemRow
from quorum.reranking.display.tables import Table
from quorum.solving.defaults import SLOW_RACE


def _line(title: str, rows: list[ProblemRow], released: Records) -> dict[str, str]:
    generator, evaluator = recorded_models()
    plain_time = fmean(one["num_tokens"] for row in rows for one in samples_as_typed(row, generator)[:2])
    first_time = drawing_time = total_time = 0.0
    num_short = num_right = num_solvable = 0
    for row in rows:
        solved = served(row, generator=generator, evaluator=evaluator, stop=SLOW_RACE)
        drawn = solved.candidates
        lengths = [candidate.num_tokens or 0 for candidate in drawn]
        first_time += writing_time(lengths[:2])
        drawing_time += writing_time(lengths)
        total_time += answering_time(drawn, [candidate for candidate in drawn if candidate.score is not None])
        num_short += len(drawn) == 2
        num_right += is_right(row, solved.answer)
        num_solvable += any(is_right(row, candidate.answer) for candidate in drawn)

    unit = plain_time * len(rows)
    return {
        "questions": f"{title}, {len(rows)}",
        "end after two samples": str(num_short),
        "time of the first two": f"{first_time / unit:.2f}",
        "of further samples": f"{(drawing_time - first_time) / unit:.2f}",
        "of reading again": f"{(total_time - drawing_time) / unit:.2f}",
        "right": str(num_right),
        f"right with {RELEASED}": str(sum(is_right(row, released[row.id]["answer"]) for row in rows)),
        "any sample is right": str(num_solvable),
    }


def table() -> Table | None:
    released = released_answers(DATA)
    if released is None:
        return None
    parts = {title: problems(name) for name, title in SETS.items()}
    parts["everyday with rewritten numbers"] = [
        row for row in problems("everyday") if in_model_notation(row.problem) != row.problem
    ]
    return Table.of(_line(title, rows, released) for title, rows in parts.items())
