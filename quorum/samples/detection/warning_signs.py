"""Signs that an accuracy means little, apart from what the other columns say."""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from quorum.answers.extract import reference_answer
from quorum.samples.detection.evidence import MIN_AGREEMENT, are_alike
from quorum.samples.detection.inference import MIN_PROBLEMS
from quorum.samples.detection.known_names import Found
from quorum.samples.detection.trial import Trial
from quorum.samples.detection.view import MAX_ANSWER, share
from quorum.samples.fields.columns import plain_name
from quorum.samples.fields.parse import shown, shown_keys

MIN_REPEATED, MIN_REPEATED_PROBLEMS = 0.1, 5  # share of the samples, and problems, that have one and the same text
MIN_UNLIKE = 0.25  # share of the samples
MIN_WORDS = 6  # of a reference that is a sentence
MIN_GAP, MIN_SAMPLED_GAP = 0.05, 0.12  # to a stated accuracy, if all samples were checked, and if only some
_ACCURACY = re.compile(r"(?:(?:overall|total|final|test|eval)_)?(?:accuracy|acc|exact_match)(?:_percent|_pct)?")


def shortened_texts(found: Found) -> Iterator[str]:
    solutions = found["generation"]
    if solutions.num_shortened:
        yield (
            f"{solutions.num_shortened:,} of {len(solutions.texts):,} checked texts in "
            f"`{shown_keys([solutions.name])}` have exactly {max(map(len, solutions.texts)):,} characters, so they "
            "seem to be shortened. Answers that were cut away count as wrong."
        )


def stray_grades(found: Found) -> Iterator[str]:
    grades = found.get("symbolic_correct")
    if grades and (strays := grades.stray_grades):
        yield (
            f"In {len(strays):,} of {len(grades.filled):,} checked cells, `{shown_keys([grades.name])}` has no grade "
            f"but {' or '.join(map(shown, list(dict.fromkeys(strays))[:3]))}. These are not used."
        )


def repeated_text(found: Found, trial: Trial) -> Iterator[str]:
    """One long text for many problems, which hardly ever is right: the message of a failed request, or a refusal."""
    texts = Counter(row.generation for row in trial.rows if len(row.generation) > MAX_ANSWER)
    for text, count in texts.most_common(1):
        problems = {row.problem or row.id for row in trial.rows if row.generation == text}
        if len(problems) < MIN_REPEATED_PROBLEMS or count < MIN_REPEATED * len(trial.rows):
            return
        is_right = any(grade for index, grade in trial.grades.items() if trial.rows[index].generation == text)
        references = {row.expected_answer for row in trial.rows if row.generation == text}
        if not is_right or len(references) >= MIN_REPEATED_PROBLEMS:
            yield (
                f"{count:,} of {len(trial.rows):,} checked samples in `{shown_keys([found['generation'].name])}` are "
                f"the same text, for different problems, as after failed requests: {shown(text)}. They are graded "
                "like solutions."
            )


def unlike_answers(found: Found, trial: Trial) -> Iterator[str]:
    """Many answers that cannot equal their references, such as numbers against letters, topics or sentences."""
    if len(trial.grades) < 2 * MIN_PROBLEMS or share(trial.agreements) >= MIN_AGREEMENT:
        return
    wrong = [
        (answer, expected)
        for index, is_right in trial.grades.items()
        if not is_right and (answer := trial.readings[index].answer) and (expected := trial.rows[index].expected_answer)
    ]
    unlike = [(answer, expected) for answer, expected in wrong if _are_unlike(answer, expected)]
    if len(unlike) >= MIN_UNLIKE * len(trial.grades) and 2 * len(unlike) > len(wrong):
        answer, expected = unlike[0]
        yield (
            f"In {len(unlike):,} of {len(trial.grades):,} checked samples, the answer is of another kind than the "
            f"reference in `{shown_keys([found['expected_answer'].name])}`, such as {shown(answer)} and "
            f"{shown(expected)}. They count as wrong, so the accuracy may be far too low."
        )


def _are_unlike(answer: str, expected: str) -> bool:
    reference = reference_answer(expected) or ""
    num_words = sum(word.isalpha() and len(word) > 1 for word in reference.split())
    return num_words >= MIN_WORDS or not are_alike(answer, reference)


def stated_accuracies(value: Mapping[str, Any]) -> dict[str, float]:
    """The accuracies that an object states beside its table, also in a part such as `summary`, by their place."""
    parts = [("", value), *((f"{name}.", part) for name, part in value.items() if isinstance(part, dict))]
    return {
        f"{place}{name}": number
        for place, part in parts
        for name, number in part.items()
        if type(number) in (int, float) and 0 < number <= 100 and _ACCURACY.fullmatch(plain_name(str(name)))
    }


def other_accuracy(stated: Mapping[str, float], trial: Trial) -> Iterator[str]:
    """None of the stated accuracies is that of the table. With several samples per problem, they may be a vote's."""
    if not trial.is_whole or trial.num_problems < len(trial.rows) or len(trial.grades) < 2 * MIN_PROBLEMS:
        return
    gap = MIN_GAP if len(trial.grades) == len(trial.rows) else MIN_SAMPLED_GAP
    shares = (number / scale for number in stated.values() for scale in (1, 100))
    if all(abs(theirs - trial.accuracy) >= gap for theirs in shares):
        name, number = next(iter(stated.items()))
        yield (
            f"The file states {number:.4g} as `{shown_keys([name])}`, but {trial.accuracy:.0%} of "
            f"{len(trial.grades):,} checked samples are right in this reading."
        )
