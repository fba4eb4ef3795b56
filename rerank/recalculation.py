"""The step between samples and candidates that lets a sample vote with the answer that follows from its own steps."""

from collections.abc import Sequence
from dataclasses import asdict, replace
from typing import Any

from quorum.answers import extract_answer
from quorum.answers.extract import without_thinking
from quorum.arithmetic.numerals import numerals
from quorum.arithmetic.recalculation import recalculate
from quorum.programs.solutions import is_program
from quorum.types import Candidate

MAX_NAMED = 6  # corrections in a note


def recalculated(candidate: Candidate, problem: str) -> Candidate:
    """The candidate with its slips corrected, if that leads to another answer. JSON, programs and reasoning stay."""
    if candidate.answer is None or candidate.is_literal or candidate.is_cut_off:
        return candidate
    written = without_thinking(candidate.generation).strip()
    if written.startswith(("{", "[{")) or "<tool_call>" in written or is_program(written):
        return candidate
    text, corrections = recalculate(written, candidate.answer, problem)
    offset = candidate.generation.rfind(written)
    if not corrections or offset < 0:
        return candidate
    before, after = (extract_answer(solution, problem=problem) for solution in (written, text))
    if after is None or _values(after) == _values(before) or _values(before) != _values(candidate.answer):
        return candidate
    return replace(
        candidate,
        answer=after,
        generation=candidate.generation[:offset] + text + candidate.generation[offset + len(written) :],
        corrections=tuple(replace(one, start=offset + one.start) for one in corrections),
    )


def _values(answer: str | None) -> list[object]:
    return [numeral.value for numeral in numerals(answer or "")]


def correction_fields(candidate: Candidate | None) -> dict[str, Any]:
    """`corrections` and the `original` solution as JSON values; nothing if there are no corrections."""
    if candidate is None or not candidate.corrections:
        return {}
    return {"corrections": list(map(asdict, candidate.corrections)), "original": candidate.original}


def correction_note(candidates: Sequence[Candidate], chosen: Candidate | None) -> str | None:
    if not (number := sum(bool(candidate.corrections) for candidate in candidates)):
        return None
    note = f"Quorum corrected the arithmetic of {number} of {len(candidates)} samples."
    changes = list(dict.fromkeys(f"{one.written} to {one.corrected}" for one in (chosen.corrections if chosen else ())))
    more = "; and more" * (len(changes) > MAX_NAMED)
    return f"{note} In this solution, it changed {'; '.join(changes[:MAX_NAMED])}{more}." if changes else note
