"""Compare a reading with everything else that a table knows about its samples, in both directions.

Each other column is taken for what its content says: few values may be grades, and short texts answers or references.
If one of them gives another accuracy, users see both figures. It is offered instead of the reading only if it fills a
gap, as the results of programs do, or the answers of shortened texts. A higher accuracy alone is no reason.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property
from typing import NamedTuple

from quorum.answers import is_correct, is_settled
from quorum.samples.detection.evidence import MAX_CHANCE, are_alike, differ, overlap_by_luck
from quorum.samples.detection.inference import COPY, MAX_CHARS, MIN_PROBLEMS, spread
from quorum.samples.detection.known_names import JUDGE, MODEL, NONE, Found
from quorum.samples.detection.layouts import layout_of
from quorum.samples.detection.roles import (
    ANSWER,
    FACT,
    GOLD,
    INVERTED,
    can_be_answers,
    can_be_grades,
    can_be_reference,
    can_be_solutions,
    is_gold,
    is_named_grade,
    is_of_another_stage,
    may_be_own_answers,
    words_of,
)
from quorum.samples.detection.trial import reading_of, row_of
from quorum.samples.detection.verdicts import accepting_words, has_few_values
from quorum.samples.detection.view import Column, Head, share
from quorum.samples.fields.columns import TRUTH_WORDS
from quorum.samples.fields.parse import shown, shown_keys
from quorum.samples.rows import ReadOptions

MIN_GAP = 0.1  # share of the samples that another column must decide, before users are asked
MIN_SAMPLES = 3  # from which a share says something
MIN_HITS = 0.1  # share of a column's values that equal the references, if it holds answers
MIN_SENSITIVITY = 0.9  # a lenient grader still accepts right answers, and a strict one still rejects wrong ones
MIN_LENIENT = 0.6  # share of the other samples that such a grader gets right
MAX_LOW = 0.3  # accuracy up to which any column of few values is suspected to hold grades
MAX_COLUMNS = 8  # of each kind
MAX_NOTES = 3
MAX_COMPARED = 400  # samples; of more, about a third are compared
NUM_PROBED = 40  # samples that tell whether a short column holds answers
_TOPIC = re.compile(r"topic|subject|categor|domain|split|source|dataset|task|lang|model")
_CHOICE = re.compile(r"option|choice|letter|ans")


class Verdict(NamedTuple):
    """How one sample is graded. Grades from the file come without an answer."""

    is_right: bool
    answer: str | None = None
    is_marked: bool = False
    expected: str = ""
    problem: str = ""

    @property
    def is_clearly_wrong(self) -> bool:
        """Whether the sample marks an answer that certainly differs from the expected one."""
        if self.is_right or not self.is_marked or self.answer is None:
            return False
        return are_alike(self.answer, self.expected) and is_settled(candidate=self.answer, expected=self.expected)


Grader = Callable[[int], Verdict | None]  # by the index of a sample; None if it has no grade
Pair = tuple[Verdict, Verdict]  # the reading's, and another


@dataclass(frozen=True, slots=True)
class SecondOpinion:
    """Another way to grade the same samples.

    Attributes:
        fields: the `--field` options for it; empty if there are none.
        claim: what it finds, with `{}` for the share of correct samples.
        is_about_others: the column holds the answers of another run or stage, and so contradicts nothing.
        may_replace: whether users may be asked to read the file in this way.
        may_overrule: also where the reading has clear answers, since it is the source of these, or of their references.
    """

    column: Column
    fields: dict[str, str]
    claim: str
    grade: Grader
    is_about_others: bool = False
    may_replace: bool = True
    may_overrule: bool = False


class CrossCheck:
    """A reading of the first records of a table, and what the other columns say about it."""

    def __init__(self, head: Head, found: Found, options: ReadOptions) -> None:
        self._head, self._found, self._options = head, found, options
        self._layout = replace(layout_of(head, found), numbers={})
        self._own = found.get("predicted_answer") or found["generation"]
        self._samples = head.samples(self._layout.scope)
        self._rows = spread(len(self._samples))
        self._grade = self._grader()

    def better_way(self) -> tuple[SecondOpinion, str] | None:
        """An opinion that decides many samples in which the reading finds no clear answer, and a sentence on it."""
        for opinion in self._opinions:
            pairs = self._pairs(opinion, self._rows) if opinion.may_replace else []
            added = [ours for ours, theirs in pairs if theirs.is_right and not ours.is_right]
            num_lost = sum(ours.is_right and not theirs.is_right for ours, theirs in pairs)
            if len(pairs) < MIN_PROBLEMS or len(added) - num_lost < max(MIN_SAMPLES, MIN_GAP * len(pairs)):
                continue
            if self._is_refuted(opinion):
                continue
            if opinion.may_overrule or share(ours.is_clearly_wrong for ours in added) < 0.5:
                return opinion, self._sentence(opinion, pairs, "the samples")
        return None

    def _is_refuted(self, opinion: SecondOpinion) -> bool:
        """Whether other answers fit the grades that were read less well than the reading's do."""
        flag = self._found.get("symbolic_correct")
        if flag is None or opinion.may_overrule:
            return False
        lead = 0
        for index, ours in self._ours.items():
            grade, theirs = TRUTH_WORDS.get(flag.texts[index].strip().lower()), opinion.grade(index)
            if theirs is not None:
                lead += (ours.is_right == grade) - (theirs.is_right == grade)
        return lead > 0

    @property
    def is_unanimous(self) -> bool:
        """Whether all other columns give the same accuracy on some samples."""
        return all(_net_gain(self._pairs(opinion, self._rows)) == 0 for opinion in self._opinions)

    def disagreements(self, *, is_whole: bool) -> list[tuple[SecondOpinion, str]]:
        """The opinions that give another accuracy, each with a sentence that has both.

        The grades that the reading includes are left out: they are compared on all samples, after grading.

        Args:
            is_whole: whether the file has no more records.
        """
        found: dict[int, tuple[SecondOpinion, str]] = {}  # the first opinion with each accuracy
        size = len(self._samples)
        more = range(size) if size <= MAX_COMPARED else sorted({*self._rows, *range(0, size, 3)})
        for opinion in self._opinions:
            some = self._pairs(opinion, self._rows)
            if opinion.column is self._found.get("symbolic_correct") or not differ(2 * _net_gain(some), 0, len(some)):
                continue
            pairs = self._pairs(opinion, more)
            if len(pairs) >= MIN_PROBLEMS and differ(_net_gain(pairs), 0, len(pairs)):
                is_all = is_whole and len(pairs) == self._head.num_samples(self._layout.scope)
                samples = "the samples" if is_all else f"{len(pairs):,} checked samples"
                found.setdefault(_net_gain(pairs), (opinion, self._sentence(opinion, pairs, samples)))
        return list(found.values())[:MAX_NOTES]

    def _sentence(self, opinion: SecondOpinion, pairs: Sequence[Pair], samples: str) -> str:
        ours, theirs = (share(pair[side].is_right for pair in pairs) for side in (0, 1))
        claim = f"`{shown_keys([opinion.column.name])}` {opinion.claim.format(f'{theirs:.0%} of {samples}')}"
        if "expected_answer" not in self._found:
            return f"{claim}, but `{shown_keys([self._found['symbolic_correct'].name])}` {ours:.0%}."
        if "predicted_answer" in self._found:
            return f"{claim}, but the answers in `{shown_keys([self._own.name])}` give {ours:.0%}."
        return f"{claim}, but Quorum finds {ours:.0%} in `{shown_keys([self._own.name])}`."

    def _pairs(self, opinion: SecondOpinion, rows: Sequence[int]) -> list[Pair]:
        pairs = ((self._grade(index), opinion.grade(index)) for index in rows)
        return [(ours, theirs) for ours, theirs in pairs if ours is not None and theirs is not None]

    def _grader(self, **changes: Column | None) -> Grader:
        """Grades a sample as the commands would, with other columns for some fields."""
        columns = {field: column.path for field, column in (self._found | changes).items() if column is not None}
        layout = replace(self._layout, columns=columns)

        @cache
        def grade(index: int) -> Verdict | None:
            row = row_of(layout, self._samples[index])
            if row is None:
                return None
            if row.expected_answer is None:
                return None if row.symbolic_correct is None else Verdict(row.symbolic_correct)
            reading = reading_of(row, self._options)
            is_right = is_correct(reading.answer, problem=row.problem, expected=row.expected_answer)
            return Verdict(is_right, reading.answer, reading.is_marked, row.expected_answer, row.problem)

        return grade

    @cached_property
    def _ours(self) -> dict[int, Verdict]:
        return {index: verdict for index in self._rows if (verdict := self._grade(index)) is not None}

    @cached_property
    def _free(self) -> list[Column]:
        """The columns that hold no field, and belong to no other solutions."""
        read = {column.path for column in self._found.values()}
        solutions = self._found.get("generation", self._own)
        columns = (c for c in self._head.columns(self._layout.scope) if c.path not in read and not c.is_mixed)
        return [c for c in columns if c.filled and c.is_scalar and not self._head.is_of_another_run(c, solutions)]

    @cached_property
    def _opinions(self) -> list[SecondOpinion]:
        if "expected_answer" not in self._found:
            return [replace(opinion, may_replace=False) for opinion in self._by_grades()]
        return [*self._by_texts(), *self._by_answers(), *self._by_references(), *self._by_grades()]

    def _by_texts(self) -> Iterator[SecondOpinion]:
        """Our own extraction instead of the file's. Columns with Quorum's own names are never replaced."""
        if "predicted_answer" not in self._found:
            return
        claim = "ends in the right answer for {}"
        if solutions := self._found.get("generation"):
            grade = self._grader(predicted_answer=None)
            is_meant = solutions.name == "generation" or self._own.name == "predicted_answer"
            if self._has_answers(solutions, grade):
                fields = {"predicted_answer": NONE}
                yield SecondOpinion(solutions, fields, claim, grade, may_replace=not is_meant, may_overrule=True)
            return
        texts = (c for c in self._free if c.is_per_sample and c.is_long and c.is_named(MODEL) and can_be_solutions(c))
        for column in [c for c in texts if not JUDGE.search(c.name.lower())][:MAX_COLUMNS]:
            grade = self._grader(generation=column, predicted_answer=None)
            if self._has_answers(column, grade) and not self._is_copy(grade):
                is_other = self._is_of_another_stage(column)
                fields = {"generation": column.name, "predicted_answer": NONE}
                yield SecondOpinion(column, fields, claim, grade, is_about_others=is_other, may_replace=not is_other)

    def _has_answers(self, texts: Column, grade: Grader) -> bool:
        """Whether texts state answers. Programs and shortened texts lack those that the file has."""
        pairs = [(ours, theirs) for index, ours in self._ours.items() if (theirs := grade(index)) is not None]
        lost = [theirs for ours, theirs in pairs if ours.is_right and not theirs.is_right]
        if _net_gain(pairs) >= 0:
            return True
        return not texts.num_shortened and share(theirs.is_marked for theirs in lost) >= 0.5

    def _by_answers(self) -> Iterator[SecondOpinion]:
        """Short columns that hold the answers of these samples, or of others. The likeliest comes first."""
        problem = self._found.get("problem") or self._found.get("id")
        opinions = []
        columns = [c for c in self._free if can_be_answers(c) and not self._is_of_other_problems(c)]
        for column in [c for c in columns if self._equals_answers(c)][:MAX_COLUMNS]:
            grade = self._grader(predicted_answer=column)
            follows = self._follows(grade)
            is_named = may_be_own_answers(column, problem) or column.is_named(ANSWER)
            if not follows and (not is_named or self._is_copy(grade) or self._is_variant_of_reference(column)):
                continue
            is_other = follows is False or self._is_of_another_stage(column)
            fields, claim = {"predicted_answer": column.name}, "has the right answer for {}"
            is_second = "predicted_answer" in self._found
            opinions.append(SecondOpinion(column, fields, claim, grade, is_other or is_second, not is_other))
        yield from sorted(opinions, key=lambda opinion: -self._likeness(opinion))
        if "predicted_answer" not in self._found and self._own.prose < 0.5:  # short solutions may be answers
            grade = self._grader(predicted_answer=self._own)
            if _net_gain([(ours, grade(index) or ours) for index, ours in self._ours.items()]) > 0:
                yield SecondOpinion(
                    self._own, {"predicted_answer": self._own.name}, "is the right answer for {}", grade
                )

    def _equals_answers(self, column: Column) -> bool:
        """Whether a column has the expected answer or ours more often than a count or an index would."""
        verdicts = list(self._ours.items())
        probed = [
            (column.texts[index][:MAX_CHARS], ours) for index, ours in verdicts[:: len(verdicts) // NUM_PROBED + 1]
        ]
        hits = (
            text == ours.answer or is_correct(text or None, problem=ours.problem, expected=ours.expected)
            for text, ours in probed
        )
        return share(hits) >= MIN_HITS

    def _follows(self, grade: Grader) -> bool | None:
        """Whether other answers make the same clear mistakes as the samples; None if these make too few."""
        wrong = [(ours, grade(index)) for index, ours in self._ours.items() if ours.is_clearly_wrong]
        if len(wrong) < MIN_SAMPLES:
            return None
        return share(_have_same_answer(ours, theirs) for ours, theirs in wrong) >= 0.5

    def _is_copy(self, grade: Grader) -> bool:
        """Whether a column is nearly always right, like a second column of the data set."""
        return share(theirs.is_right for theirs in filter(None, map(grade, self._rows))) >= COPY

    def _is_variant_of_reference(self, column: Column) -> bool:
        """Whether a name only extends that of the references, as `answer_norm` does, and unlike `answer_pred`."""
        return column.name.startswith(self._found["expected_answer"].name) and not column.is_named(MODEL)

    def _likeness(self, opinion: SecondOpinion) -> float:
        """How many answers are like ours, and of the kind of the expected ones, such as letters."""
        pairs = self._pairs(opinion, self._rows)
        is_alike = share(are_alike(theirs.answer, ours.expected) for ours, theirs in pairs if theirs.answer) > 0.5
        return is_alike + share(_have_same_answer(ours, theirs) for ours, theirs in pairs)

    def _is_of_another_stage(self, column: Column) -> bool:
        solutions = self._found.get("generation", self._own)
        return is_of_another_stage(column, solutions, self._head.columns(self._layout.scope))

    def _is_of_other_problems(self, column: Column) -> bool:
        """Whether a column belongs to another stage that has its own references, as `hard_pred` has `hard_answer`."""
        shared = words_of(self._own) & words_of(self._found["expected_answer"])
        stage = {word for word in shared if not ANSWER.search(word)}
        if not stage or stage & words_of(column):
            return False
        twin = words_of(self._found["expected_answer"]) - stage
        other = words_of(column) - words_of(self._own) - twin
        return bool(other) and any(words_of(c) == twin | other for c in self._free)

    def _by_references(self) -> Iterator[SecondOpinion]:
        """Other columns of the data set that the answers fit, such as the letter of a choice next to its text."""
        for column in list(filter(_is_short_reference, self._free))[:MAX_COLUMNS]:
            grade = self._grader(expected_answer=column, symbolic_correct=None)
            fields = {"expected_answer": column.name}
            opinion = SecondOpinion(column, fields, "equals the answer of {}", grade, may_overrule=True)
            pairs = self._pairs(opinion, self._rows)
            num_problems = len({(ours.problem, ours.expected) for ours, _ in pairs})
            if num_problems >= MIN_PROBLEMS and 2 * _net_gain(pairs) > -sum(ours.is_right for ours, _ in pairs):
                yield opinion

    @cached_property
    def _possible_grades(self) -> list[Column]:
        return [c for c in self._free if can_be_grades(c) and not self._is_of_another_stage(c)]

    def _by_grades(self) -> Iterator[SecondOpinion]:
        """Columns with few values that their name, their wording or their content shows to be grades."""
        read, columns = self._found.get("symbolic_correct"), self._possible_grades
        for column in [read, *columns] if read and "expected_answer" in self._found else columns:
            is_named = column is read or is_named_grade(column)
            grades = {text: TRUTH_WORDS.get(text.strip().lower()) for text in set(column.texts)}
            is_known = all(grade is not None for text, grade in grades.items() if text)
            is_plain = column is read or column.has_grades or (is_known and column.num_distinct <= 2)
            fields, claim = {"expected_answer": NONE, "symbolic_correct": column.name}, "calls {} correct"
            if not (is_named and is_plain):
                accepted = self._accepting_values(column, is_named=is_named)
                if not accepted:
                    continue
                if not (is_plain and all(grades[text] for text in accepted)):
                    values = " or ".join(map(shown, sorted(accepted))).replace("{", "{{").replace("}", "}}")
                    fields, claim = {}, f"{claim} ({values})"
                grades = {text: text in accepted for text in grades if text}
            elif column.num_distinct == 1 and "correct" not in column.name.lower():
                continue  # it may only say that no request failed, as `success` does
            verdicts = [None if grades.get(text) is None else Verdict(bool(grades[text])) for text in column.texts]
            yield SecondOpinion(column, fields, claim, verdicts.__getitem__, may_replace=bool(fields))

    def _accepting_values(self, column: Column, *, is_named: bool) -> set[str]:
        """The values that mean "correct": by their words, unless they only say true or yes, or else by the samples."""
        worded = accepting_words(column)
        is_vague = all(text.lower() in ("true", "yes") for text in worded) and not is_named
        if worded and not is_vague and not column.is_named(INVERTED):
            return worded
        return set(filter(None, [self._accepting_value(column)]))

    def unexplained(self) -> list[str]:
        """A note on a column of few values that may explain a low accuracy, if no column is known to hold grades.

        A grader that accepts far more than we do says little about the wrong samples. But the right ones share a value.
        """
        if "symbolic_correct" in self._found or not self._possible_grades:
            return []
        right = [index for index, ours in self._ours.items() if ours.is_right]
        if len(self._ours) < 2 * MIN_PROBLEMS or len(right) > MAX_LOW * len(self._ours):
            return []
        if any(opinion.column in self._possible_grades for opinion in self._opinions):
            return []
        ours = len(right) / len(self._ours)
        for column in filter(has_few_values, self._possible_grades):
            is_named = is_named_grade(column) or column.is_named(JUDGE)
            if column.is_named(FACT) or column.is_named(_TOPIC) or not (is_named or len(right) >= MIN_SAMPLES):
                continue
            value = Counter(column.texts[index] for index in right or self._ours).most_common(1)[0][0]
            theirs = share(column.texts[index] == value for index in self._ours)
            is_shared = not right or share(column.texts[index] == value for index in right) >= MIN_SENSITIVITY
            if value and is_shared and theirs >= ours + MIN_GAP:
                name = shown_keys([column.name])
                return [
                    f"Only {ours:.0%} of {len(self._ours):,} checked samples are right, and `{name}` "
                    f"is {shown(value)} for {theirs:.0%}. If that is a grade, the file disagrees with this reading."
                ]
        return []

    def _accepting_value(self, column: Column) -> str | None:
        """The value that means "correct", if a column tells right samples from wrong ones as graders do.

        A column such as `has_box` or `is_short` also goes with the grades, but has the same value for most of both.
        """
        if column.num_distinct < 2:
            return None
        right = [column.texts[index] for index, ours in self._ours.items() if ours.is_right]
        wrong = [column.texts[index] for index, ours in self._ours.items() if ours.is_marked and not ours.is_right]
        if not right or not wrong:
            return None
        accepted = Counter(right).most_common(1)[0][0]
        rates = share(text == accepted for text in right), share(text != accepted for text in wrong)
        ours = [True] * len(right) + [False] * len(wrong)
        is_luck = overlap_by_luck(ours, [text == accepted for text in (*right, *wrong)]) >= MAX_CHANCE
        least = MIN_LENIENT if column.has_grades or column.has_yes_or_no else MIN_SENSITIVITY
        return accepted if accepted and min(rates) >= least and max(rates) >= MIN_SENSITIVITY and not is_luck else None


def _net_gain(pairs: Sequence[Pair]) -> int:
    """How many more samples the other side accepts."""
    return sum(theirs.is_right - ours.is_right for ours, theirs in pairs)


def _have_same_answer(ours: Verdict, theirs: Verdict | None) -> bool:
    if theirs is None or ours.answer is None:
        return False
    return is_correct(theirs.answer, problem=ours.problem, expected=ours.answer)


def _is_short_reference(column: Column) -> bool:
    is_named = is_gold(column) and not column.is_named(MODEL) and (column.is_named(GOLD) or column.is_named(_CHOICE))
    is_short = is_named and not column.is_long and not column.has_grades
    return is_short and column.num_distinct > 1 and can_be_reference(column)
