"""Replay gates on recorded programs. Needs no model."""

import re
from statistics import fmean

import numpy as np

from lab.studies.cascade.problems import VALIDATION_SETS, problems
from lab.studies.cascade.record import Record, recorded
from quorum.answers import is_correct
from quorum.arithmetic.numerals import given_values
from quorum.generator.methods import cascade
from quorum.metrics import auroc_of
from quorum.problems import ProblemRow
from quorum.reranking.display.tables import Table
from quorum.types import Candidate

WAYS = ("prompt", "ssft")
CONSTANTS = {0, 1, 2, 7, 12, 24, 60, 100, 1000}  # that a program may use although the question does not state them
Recorded = list[tuple[ProblemRow, Record]]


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


def uses_given_numbers(row: ProblemRow, program: str) -> bool:
    given = {float(value / scale) for value in given_values(row.problem) for scale in (1, 100)}
    return set(map(float, re.findall(r"\b\d+(?:\.\d+)?", program))) <= given | CONSTANTS


def decisions(records: Recorded) -> dict[str, str]:
    """What the shipped gate does."""
    grades, decided, tokens = list[bool](), [], []
    for row, record in records:
        programs = candidates(row, record)
        grades += [is_right(row, program.answer) for program in programs]
        drawn = replayed(programs)
        tokens.append(sum(program.num_tokens or 0 for program in drawn))
        if cascade.is_sure(drawn):
            answers = [program.answer for program in drawn if program.answer is not None]
            decided.append(is_right(row, max(answers, key=answers.count)))
    return {
        "one program is right": f"{fmean(grades):.0%}",
        "programs decide": str(len(decided)),
        "wrongly": str(decided.count(False)),
        "tokens": f"{fmean(tokens):.0f}",
    }


def simple_gates(records: Recorded) -> dict[str, str]:
    """The AUROCs that an evaluator has to beat, over all programs with an answer."""
    grades, signals = [], []
    for row, record in records:
        answers = [program.answer for program in candidates(row, record)]
        for answer, one in zip(answers, record["programs"], strict=True):
            if answer is not None:
                grades.append(is_right(row, answer))
                signals.append((answers.count(answer), one["mean_token_prob"], uses_given_numbers(row, one["text"])))
    names = ("agreement of four", "token probability", "numbers from the question")
    aurocs = (auroc_of(signal, np.array(grades, dtype=bool)) for signal in np.reshape(signals, (-1, len(names))).T)
    return {name: "" if auroc is None else f"{auroc:.2f}" for name, auroc in zip(names, aurocs, strict=True)}


def tables() -> tuple[Table, Table]:
    """Of the validation sets, as far as they are recorded."""
    decided, gates = [], []
    for name in VALIDATION_SETS:
        for way in WAYS:
            rows, found = problems(name), recorded(way, name)
            if records := [(row, found[row.id]) for row in rows if row.id in found]:
                head = {"set": name.removesuffix("-validation"), "programs": way}
                decided.append({**head, "recorded": f"{len(records)} of {len(rows)}", **decisions(records)})
                if len(records) == len(rows) and not name.startswith("other"):
                    gates.append(head | simple_gates(records))
    return Table.of(decided), Table.of(gates)
