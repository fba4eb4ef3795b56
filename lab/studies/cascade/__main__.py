"""Replay the cascade's gate on the recorded programs of the validation sets. Needs no model."""

from statistics import fmean

from lab.studies.cascade.problems import VALIDATION_SETS, problems
from lab.studies.cascade.record import Record, recorded
from quorum.answers import is_correct
from quorum.generator.methods import cascade
from quorum.problems import ProblemRow
from quorum.types import Candidate

COLUMNS = ("set", "recorded", "one program is right", "programs decide", "wrongly", "tokens of programs")


def candidates(row: ProblemRow, record: Record) -> list[Candidate]:
    programs = []
    for sample, one in enumerate(record["programs"]):
        worked = cascade.read_program(one["text"], row.problem) if one["finish_reason"] == "stop" else None
        answer = None if worked is None else worked.answer
        programs.append(Candidate(sample, answer, generation=one["text"], num_tokens=one["num_tokens"]))
    return programs


def replayed(programs: list[Candidate]) -> list[Candidate]:
    """The programs that the cascade would draw."""
    num_drawn = 0
    while number := cascade.num_to_draw(programs[:num_drawn]):
        num_drawn += number
    return programs[:num_drawn]


def is_right(row: ProblemRow, answer: str | None) -> bool:
    return bool(is_correct(answer, problem=row.problem, expected=row.expected_answer or ""))


def summary(name: str, records: dict[str, Record]) -> tuple[object, ...]:
    rows, grades, decisions, tokens = problems(name), list[bool](), [], []
    for row in rows:
        if row.id in records:
            programs = candidates(row, records[row.id])
            grades += [is_right(row, program.answer) for program in programs]
            drawn = replayed(programs)
            tokens.append(sum(program.num_tokens or 0 for program in drawn))
            if cascade.is_sure(drawn):
                answers = [program.answer for program in drawn if program.answer is not None]
                decisions.append(is_right(row, max(answers, key=answers.count)))
    share = f"{len(records)} of {len(rows)}"
    return name, share, f"{fmean(grades):.0%}", len(decisions), decisions.count(False), round(fmean(tokens))


def main() -> None:
    rows = [summary(name, records) for name in VALIDATION_SETS if (records := recorded("prompt", name))]
    for cells in (COLUMNS, ["---"] * len(COLUMNS), *rows):
        print(f"| {' | '.join(map(str, cells))} |")


if __name__ == "__main__":
    main()
