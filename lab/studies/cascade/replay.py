"""Replay gates on recorded programs. Needs no model."""

import re
from collections.abc import Iterator
from statistics import fmean, mode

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

CONSTANTS = {0, 1, 2, 7, 12, 24, 60, 100, 1000}  # that a program may use although the question does not state them
TOKEN_PROBS = (0.8, cascade.MIN_TOKEN_PROB, 0.85, 0.88)  # that the likelier of two agreeing programs must reach
Recorded = list[tuple[ProblemRow, Record]]


def candidates(row: ProblemRow, record: Record) -> list[Candidate]:
    programs = []
    for sample, one in enumerate(record["programs"]):
        worked = cascade.read_program(one["text"], row.problem) if one["finish_reason"] == "stop" else None
        answer = None if worked is None else worked.answer
        measures = {"num_tokens": one["num_tokens"], "token_prob": one["mean_token_prob"]}
        programs.append(Candidate(sample, answer, generation=one["text"], **measures))
    return programs


def batches(programs: list[Candidate]) -> Iterator[list[Candidate]]:
    """The programs that the cascade would draw, grouped as they run together."""
    num_drawn = 0
    while number := cascade.num_to_draw(programs[:num_drawn]):
        yield programs[num_drawn : num_drawn + number]
        num_drawn += number


def replayed(programs: list[Candidate]) -> list[Candidate]:
    return [program for batch in batches(programs) for program in batch]


def sure_answer(programs: list[Candidate]) -> str | None:
    """None if words follow."""
    drawn = replayed(programs)
    return mode(program.answer for program in drawn if program.answer is not None) if cascade.is_sure(drawn) else None


def is_right(row: ProblemRow, answer: str | None) -> bool:
    return bool(is_correct(answer, problem=row.problem, expected=row.expected_answer or ""))


def uses_given_numbers(row: ProblemRow, program: str) -> bool:
    given = {float(value / scale) for value in given_values(row.problem) for scale in (1, 100)}
    return set(map(float, re.findall(r"\b\d+(?:\.\d+)?", program.replace("_", "")))) <= given | CONSTANTS


def share_right(row: ProblemRow, record: Record) -> float:
    return fmean(is_right(row, program.answer) for program in candidates(row, record))


def one_program(records: Recorded) -> dict[str, str]:
    """How often it hands over, and how often it is right."""
    hands_over = (cascade.HAND_OVER in one["text"] for _, record in records for one in record["programs"])
    right = (share_right(row, record) for row, record in records)
    return {"hands over": f"{fmean(hands_over):.0%}", "one program is right": f"{fmean(right):.0%}"}


def decisions(records: Recorded) -> dict[str, str]:
    """How many questions each gate decides, and how many of them wrongly."""
    grades: dict[str, list[bool]] = {gate: [] for gate in ("agreement", *map(str, TOKEN_PROBS), "three against one")}
    for row, record in records:
        programs = candidates(row, record)
        if cascade.agree(drawn := replayed(programs)):
            voting = [program for program in drawn if program.answer is not None]
            likeliest = max(program.token_prob or 0 for program in voting)
            for gate in ("agreement", *(str(prob) for prob in TOKEN_PROBS if likeliest >= prob)):
                grades[gate].append(is_right(row, voting[0].answer))
        elif all(answers := [program.answer for program in programs]) and answers.count(mode(answers)) == 3:
            grades["three against one"].append(is_right(row, mode(answers)))
    return {gate: f"{len(found)}; {found.count(False)}" for gate, found in grades.items()}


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
    """Gates, and the signals that an evaluator must beat, on fully recorded validation sets."""
    gates, signals = [], []
    for name in VALIDATION_SETS:
        rows, found = problems(name), recorded("prompt", name)
        if len(found) < len(rows):
            continue
        records = [(row, found[row.id]) for row in rows]
        head = {"set": name.removesuffix("-validation")}
        gates.append(head | decisions(records))
        if not name.startswith("other"):
            signals.append(head | simple_gates(records))
    return Table.of(gates), Table.of(signals)
