"""Read the samples of a problem, and decide which were cut off. Those vote only with an answer that they marked.

`read_sample` judges one sample by its `finish_reason` and its text. If that leaves a doubt, `settle` compares it with
the other samples of its problem.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from quorum.answers.comparing.asked import as_shown
from quorum.answers.comparing.choices import as_choice, closing_choice, ends_with_choice, has_choices
from quorum.answers.finding.boxes import is_empty_box
from quorum.answers.finding.calculations import with_calculation
from quorum.answers.finding.endings import CLOSING_TAG, Ending, end_of_solution, ending, is_broken
from quorum.answers.finding.forms import Form, all_parts, asked_form, form_of, in_form, offered_words, rounded_form
from quorum.answers.finding.marks import MAX_SOLUTION, find_answer, guess, in_sentence, last_firm
from quorum.answers.finding.phrases import chosen_letter
from quorum.answers.finding.question import before_next_question
from quorum.answers.finding.thinking import (
    after_instruction,
    solution_span,
    without_calls,
    without_prompt,
    without_role,
)
from quorum.answers.guard import guarded
from quorum.answers.policy import Policy

_CUT_OFF = frozenset({"length", "max_tokens", "max_output_tokens", "model_length", "error", "abort", "cancelled"})
_FINISHED = frozenset({"stop", "eos", "eos_token", "end_turn", "stop_sequence"})
_LONG = 4_000  # characters; a model that writes this much and finishes says what its answer is
_MIN_OPEN = 20  # characters; a shorter text may be nothing but an answer
_CLOSING = 400  # characters at the end in which a finished text states its answer
_LAST_WORDS = 1_000  # characters at the end of reasoning in which a box is its result


@dataclass(frozen=True, slots=True)
class Reading:
    """What one sample answers. It holds no text, so a whole file's readings fit in memory.

    Attributes:
        answer: what the sample votes for; None for no answer.
        is_marked: the answer stands in a box, a tag or a statement. Otherwise it is guessed from the conclusion.
        is_cut_off: the sample did not finish.
        unfinished_answer: the last answer marked in reasoning that never ends, if the sample has no other. It is also
            `answer` under `Policy(unfinished_reasoning="read")`.
        has_reasoning: the solution follows reasoning that was closed.
        doubt: set if the other samples can change this reading; see `settle`.
    """

    answer: str | None
    is_marked: bool = False
    is_cut_off: bool = False
    unfinished_answer: str | None = None
    has_reasoning: bool = False
    doubt: "Doubt | None" = None


@dataclass(frozen=True, slots=True)
class Doubt:
    """What a sample answers if the other samples show that it was cut off.

    Attributes:
        if_others_mark: its reading if they mark their answers; None if that proves nothing.
        if_others_reason: its reading if they close their reasoning first, so that its text is all reasoning.
    """

    if_others_mark: Reading | None
    if_others_reason: Reading | None


@guarded(lambda _: Reading(None), "the sample has no answer")
def read_sample(
    text: str,
    *,
    problem: str | None = None,
    expected: str | None = None,
    finish_reason: str | None = None,
    reasoning: str | None = None,
    last_number: bool = True,
    policy: Policy = Policy(),
    as_written: bool = False,
) -> Reading:
    """Read one sample by itself. `extract_answer` lists the rules.

    Args:
        text: the solution, with or without the reasoning before it.
        problem: if given, the answer has the form that it asks for, such as the letter of a choice.
        expected: tells the form of the answer instead of the problem. Not for samples that vote; see `form_of`.
        finish_reason: "stop" and "length" decide whether the sample was cut off. Without one, the text decides.
        reasoning: what the model thought, if that is kept apart from `text`.
        last_number: whether a finished text that marks no answer gets the value in its conclusion.
        as_written: keep the answer as the text has it, for a caller that applies `as_asked` later.
    """
    text, ends_with_output = without_calls(without_prompt(text))
    if problem and (reply := after_instruction(text, problem.strip())) is not None:
        text = reply
    start, end = solution_span(text)
    sample = _Sample(
        solution=without_role(text[max(start, end - MAX_SOLUTION) : end]),
        closed=text[max(0, start - _LAST_WORDS) : start] or (reasoning or "")[-_LAST_WORDS:],
        problem=problem,
        expected=expected,
        policy=policy,
        as_written=as_written,
    )
    said = (finish_reason or "").lower()
    is_cut_off = True if said in _CUT_OFF or ends_with_output else False if said in _FINISHED else None
    if end < len(text):
        reading = sample.read(is_cut_off=is_cut_off, last_number=last_number)
        return reading if reading.answer is not None else sample.unfinished(text)
    if reasoning and not text.strip():
        return sample.unfinished(reasoning)
    return sample.read(is_cut_off=is_cut_off, last_number=last_number)


def settle(readings: Sequence[Reading]) -> list[Reading]:
    """Decide the doubtful readings of one problem by what most of its finished samples do.

    If they mark their answers, a sample that stops in mid-sentence without a mark was cut off. If they close their
    reasoning, so was a sample that neither does that nor ends with its answer. The order does not matter.
    """
    finished = [reading for reading in readings if not reading.is_cut_off and reading.doubt is None]
    others_mark = 2 * sum(reading.is_marked for reading in finished) > len(finished)
    others_reason = 2 * sum(reading.has_reasoning for reading in finished) > len(finished)

    def decided(reading: Reading) -> Reading:
        if reading.doubt is None:
            return reading
        return (
            (reading.doubt.if_others_reason if others_reason else None)
            or (reading.doubt.if_others_mark if others_mark else None)
            or replace(reading, doubt=None)
        )

    return [decided(reading) for reading in readings]


def read_samples(
    texts: Sequence[str],
    *,
    problem: str | None = None,
    finish_reasons: Sequence[str | None] | None = None,
    last_number: bool = True,
    policy: Policy = Policy(),
) -> list[Reading]:
    """Read all samples of one problem: `read_sample` for each, then `settle`."""
    return settle(
        [
            read_sample(text, problem=problem, finish_reason=reason, last_number=last_number, policy=policy)
            for text, reason in zip(texts, finish_reasons or [None] * len(texts), strict=True)
        ]
    )


@dataclass(frozen=True, slots=True)
class _Sample:
    """A sample's solution, and the end of the reasoning that was `closed` before it."""

    solution: str
    closed: str
    problem: str | None
    expected: str | None
    policy: Policy
    as_written: bool

    def read(self, *, is_cut_off: bool | None, last_number: bool) -> Reading:
        """The reading of the solution; `is_cut_off` is None if only the text can tell."""
        if is_cut_off or (is_cut_off is None and len(self.solution) > _LONG and self._breaks_off_without_answer()):
            return self._in_doubt(self._cut_off(), "broken")
        problem = self.problem or ""
        own = before_next_question(self.solution, problem)
        statement, solution, is_closed = find_answer(own)
        is_closed = is_closed or own != self.solution
        is_marked = statement is not None and statement.certain
        letter = closing_choice(solution, problem)
        if letter and not (is_marked and statement and as_choice(statement.answer, problem, None)):
            return Reading(letter, is_marked=True, has_reasoning=bool(self.closed))
        has_ended = is_cut_off is False or is_closed or ends_with_choice(solution, problem)
        end = None if has_ended or CLOSING_TAG.search(own[-40:]) else ending(solution)
        if end == "broken":
            return self._in_doubt(self._cut_off(), end)
        if (
            not (has_ended or (statement and statement.firm))
            and self._summary_stops_short()
            and (cut := self._cut_off()).answer
        ):
            return cut
        answer = statement.answer if statement else guess(solution, last_number=last_number, problem=problem)
        if last_number and not is_marked:
            answer = in_form(self._form.kind, solution) or offered_words(solution, problem) or answer
        elif statement and is_marked and solution.find("box", 0, statement.start) >= 0:
            answer = all_parts(self._form.num_parts, solution, statement.start) or answer
        elif statement:
            answer = in_sentence(statement, solution, problem)
        if answer is None and self.problem is not None and has_choices(self.problem):
            answer = chosen_letter(solution.strip().rpartition("\n")[2])
        answer = answer and rounded_form(answer, solution, problem)
        answer = answer and with_calculation(answer, solution, statement.start if statement else None, problem)
        runs_on = is_cut_off is None and is_closed and is_marked and is_broken(solution)
        reading = Reading(self._asked(answer), is_marked, is_cut_off=runs_on, has_reasoning=bool(self.closed))
        return reading if end is None else self._in_doubt(reading, end)

    @property
    def _form(self) -> Form:
        return form_of(self.expected) if self.expected else asked_form(self.problem or "")

    def unfinished(self, reasoning: str) -> Reading:
        """The reading of reasoning that never ends."""
        statement = last_firm(reasoning, reach=_LAST_WORDS)
        marked = self._asked(statement.answer) if statement else None
        answer = marked if self.policy.unfinished_reasoning == "read" else None
        return Reading(answer, is_marked=answer is not None, is_cut_off=True, unfinished_answer=marked)

    def _cut_off(self) -> Reading:
        """Only an answer that the text commits to counts, in the solution or else at the end of the reasoning."""
        statement = None
        if len(self.solution) <= _LONG or end_of_solution(self.solution, 0) < len(self.solution):
            statement = find_answer(self.solution).statement
        if statement is None or not statement.firm:
            statement = last_firm(self.solution) or last_firm(self.closed)
        answer = self._asked(statement.answer) if statement else None
        return Reading(answer, is_marked=answer is not None, is_cut_off=True, has_reasoning=bool(self.closed))

    def _in_doubt(self, reading: Reading, end: Ending) -> Reading:
        is_short = len(self.solution) < (_LONG if end == "whole" else _MIN_OPEN)
        if is_short or (reading.is_cut_off and (self.closed or reading.answer is None)):
            return reading
        if_others_mark = None if reading.is_cut_off else self._cut_off()
        return replace(reading, doubt=Doubt(if_others_mark, None if self.closed else self.unfinished(self.solution)))

    def _breaks_off_without_answer(self) -> bool:
        """Whether a long text stops in mid-sentence, far from any statement and before any new turn."""
        return (
            ending(self.solution) != "whole"
            and find_answer(self.solution[-_CLOSING:]).statement is None
            and "}" not in self.solution[-12:]
            and end_of_solution(self.solution, 0) == len(self.solution)
        )

    def _summary_stops_short(self) -> bool:
        """Whether the solution follows reasoning and has no last sentence that could overrule it."""
        summary = self.solution.rstrip(" \n*_")
        return bool(self.closed) and len(summary) >= _MIN_OPEN and not summary.endswith((".", "。", "!"))

    def _asked(self, answer: str | None) -> str | None:
        if answer is None or is_empty_box(answer):
            return None
        return answer if self.problem is None or self.as_written else as_shown(answer, self.problem)
