"""Find what a reading leaves out: the texts behind the model's answers, the samples behind a vote, the references."""

import re
from collections.abc import Mapping
from typing import Any

from quorum.answers import cluster, extract_answer, is_correct
from quorum.answers.extract import reference_answer
from quorum.samples.detection.inference import MAX_CHARS, NUM_GRADED, TAIL_CHARS
from quorum.samples.detection.known_names import JUDGE, MIN_ANSWERS, MODEL, Found, has_parts
from quorum.samples.detection.roles import (
    ANSWER,
    can_be_answers,
    can_be_solutions,
    is_flag,
    is_gold,
    is_of_another_stage,
)
from quorum.samples.detection.view import Column, Head, share
from quorum.samples.fields.paths import ELEMENTS, samples_in, scope_of, value_at
from quorum.samples.importers.table import as_solution

MIN_WRONG = 3  # answers that tell the model's texts from the data set's
MIN_ALIKE = 0.6  # share of answers that two ways of extraction agree on
MIN_VOTES = 0.15  # share of the samples that have the chosen answer; hardly any step before the last one has it
NUM_RECORDS, NUM_SAMPLES = 30, 16  # that are compared with the chosen answers
MIN_REPEATED = 0.3  # share of the lists that have the chosen answer twice; options and steps have it once
MAX_COLUMNS = 8
_TURNS = re.compile(r"history|round|turn|iter|loop|revis|refine|example|shot|demo")  # which depend on each other


def unread_solutions(head: Head, found: Found) -> Column | None:
    """The texts that end in the model's answers, also in its wrong ones, if no name tells the solutions."""
    answers, expected = found["predicted_answer"], found.get("expected_answer")
    given = [index for index, text in enumerate(answers.texts) if text][:NUM_GRADED]
    wrong = [
        index
        for index in given
        if expected and not is_correct(answers.texts[index], problem="", expected=_reference(expected, index))
    ]
    for column in head.columns(scope_of(answers.path)):
        is_free = column not in found.values() and column.is_per_sample
        if is_free and len(wrong) >= MIN_WRONG and column.is_scalar and column.is_long and can_be_solutions(column):
            ends = [extract_answer(column.texts[index][-TAIL_CHARS:]) for index in wrong]
            pairs = zip(ends, wrong, strict=True)
            if share(is_correct(end, problem="", expected=answers.texts[index]) for end, index in pairs) >= MIN_ALIKE:
                return column
    return None


def has_unread_reference(head: Head, found: Found) -> bool:
    """Whether a reading that only has grades leaves out a column that is named like the expected answers."""
    own = found.get("generation") or found["predicted_answer"]
    free = (column for column in head.columns(scope_of(own.path)) if column not in found.values())
    return any(is_gold(c) and c.is_scalar and not c.has_grades and c.num_distinct > MIN_ANSWERS for c in free)


def unread_flag(head: Head, found: Found) -> Column | None:
    """A column that seems to hold grades, but has no name that is known for them."""
    own = found.get("generation") or found["predicted_answer"]
    columns = [column for column in head.columns(scope_of(own.path)) if not head.is_of_another_run(column, own)]
    flags = (c for c in columns if is_flag(c) and c.has_grades and c not in found.values())
    return next((flag for flag in flags if not is_of_another_stage(flag, own, columns)), None)


def _reference(expected: Column, index: int) -> str:
    return reference_answer(expected.texts[index][-TAIL_CHARS:]) or ""


def unread_samples(head: Head, found: Found) -> Column | None:
    """The list of samples from which the reading has only the vote or the chosen one, or a greedy one beside it.

    Solutions come before mere answers.
    """
    own = found.get("generation") or found["predicted_answer"]
    inner = (c for c in head.columns() if len(scope_of(c.path)) > len(scope_of(own.path)) and not c.is_mixed)
    lists = [c for c in inner if not (JUDGE.search(c.name.lower()) or _TURNS.search(c.name.lower()))]
    columns = [c for c in lists if c.prose >= 0.5 and c.is_long and can_be_solutions(c)]
    columns += [c for c in lists if scope_of(c.path)[-1] == ELEMENTS and can_be_answers(c) and not has_parts(c)]
    picks = [found[field] for field in ("generation", "predicted_answer") if field in found]
    picks = picks if JUDGE.search(own.name.lower()) else [own]  # a verifier may only say which solution it prefers
    return next((c for c in columns[:MAX_COLUMNS] if any(_is_picked_from(pick, c, head) for pick in picks)), None)


def _is_picked_from(own: Column, column: Column, head: Head) -> bool:
    """Whether a list holds samples, among which the answers in `own` were chosen."""
    pairs = [(_texts(record, own), _texts(record, column)) for record in head.records[:NUM_RECORDS]]
    pairs = [(chosen, samples) for chosen, samples in pairs if chosen and samples]
    if share(len(samples) > len(chosen) for chosen, samples in pairs) <= 0.5:
        return False
    votes = [_votes_for(chosen[0], samples[:NUM_SAMPLES]) for chosen, samples in pairs]
    if share(map(any, votes)) < MIN_ALIKE or share(share(each[:-1]) for each in votes) < MIN_VOTES:
        return False
    if not column.is_long:
        return share(sum(each) > 1 for each in votes) >= MIN_REPEATED and not all(map(all, votes))
    is_quoted = share(chosen[0] in samples for chosen, samples in pairs) >= MIN_ALIKE
    if is_quoted or not own.is_long or "greedy" in own.name.lower():
        return True
    # The text was written about the samples. These disagree at times, unlike a data set's own solutions.
    is_named = column.is_named(MODEL) or column.is_named(ANSWER) or JUDGE.search(own.name.lower()) is not None
    is_marked = share(extract_answer(texts[0][-TAIL_CHARS:], last_number=False) is not None for _, texts in pairs)
    return is_named and is_marked >= MIN_ALIKE and share(any(each) and not all(each) for each in votes) >= MIN_VOTES


def _texts(record: Mapping[str, Any], column: Column) -> list[str]:
    values = (value_at(sample, column.path)[0] for sample in samples_in(record, scope_of(column.path)))
    return [text for text in map(as_solution, values) if text and isinstance(text, str)]


def _votes_for(chosen: str, samples: list[str]) -> list[bool]:
    """Whether each sample has the answer of the chosen text, which may be only an answer."""
    answers = [extract_answer(text[-TAIL_CHARS:]) or text[:MAX_CHARS] for text in (chosen, *samples)]
    label, *labels = cluster(answers)
    return [other == label for other in labels]
