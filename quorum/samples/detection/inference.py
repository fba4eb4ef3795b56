"""Infer the fields of a plain table from its content, where names do not tell.

The reference is the column that the solutions' answers equal more often than those of other problems do. Content alone
cannot tell a reference from the model's own answer or from a vote, so words in the names count too, and only the file's
own grades confirm a reading. Confirmed readings come first. No solutions are preferred for being right more often.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from quorum.answers import as_asked, cluster, extract_answer
from quorum.answers.extract import reference_answer
from quorum.samples.detection.evidence import MAX_CHANCE, MIN_AGREEMENT, Fit, are_alike, confirmed_share, luck
from quorum.samples.detection.known_names import JUDGE, MODEL, NONE, WORKED, Found, named_columns, repeats, widest
from quorum.samples.detection.roles import (
    ANSWER,
    FACT,
    GOLD,
    ID,
    NO_QUESTION,
    QUESTION,
    asks,
    can_be_answers,
    can_be_grades,
    can_be_reference,
    can_be_solutions,
    is_flag,
    is_from_model,
    is_gold,
    is_graded,
    is_of_another_stage,
    is_reward,
    is_second_solution,
    may_be_own_answers,
    points_by_name,
    rivals_of_reference,
    words_of,
)
from quorum.samples.detection.view import MAX_VARYING, Column, Head, share
from quorum.samples.fields.columns import NAMES, TRUTH_WORDS
from quorum.samples.fields.paths import Steps, covers, scope_of
from quorum.samples.importers.table import ROW_ID

NUM_GRADED = 120  # samples whose answers are compared
RUN = 8
TAIL_CHARS = 2_000  # of a solution, in which its answer is looked for
MAX_CHARS = 200  # of an answer
MAX_SOLUTIONS, MAX_REFERENCES = 12, 40  # columns that are tried
MAX_REJECTED = 0.1  # share of the answers that equal a reference, which a strict grader may call wrong
MIN_EVIDENCE = 0.15  # share of correct samples above chance, from which the content overrules a name
COPY = 0.97  # share of equal answers from which a column may be the model's own answer
NEAR_COPY = 0.9  # the same for a column without a telling name; scripts extract a few answers in another way
MAX_UNNAMED = 0.95  # share of right texts from which they may be the data set's solutions
MISSING_TEXTS = 2  # points that mere answers lose against written solutions
MIN_PROBLEMS = 8  # from which that is suspicious

_GSM8K = re.compile(r"\n#### -?[\d,.]+\Z")  # all references of GSM8K end so, but hardly all samples of a model
_VERDICT = re.compile("correct|acc|pass|right|match|score|reward|grad|label|正确")  # unlike a constant `success`
_REPLY = re.compile(r"^(?:raw|final|full)_|^content$")  # next to the reasoning before it
_PROBLEMS = NAMES["problem"][:2]  # names that never hold solutions
_OWN = ("generation", "predicted_answer")

Pair = tuple[int | None, int | None]  # the numbers of an answer's cluster and its reference's


@dataclass(frozen=True)
class Guess:
    """One way to read a table.

    Attributes:
        columns: by field, the solutions first; only those that decide grades and which samples belong together.
        points: for the evidence. They only order readings.
        hits: whether each of some samples is correct.
        agreement: the share of these on which the file's own grades say the same, if that is no luck; otherwise None.
        is_supported: False if neither grades nor more hits than by luck back the reference. No accuracy is shown then.
    """

    columns: Found
    points: float
    hits: tuple[bool, ...] = ()
    agreement: float | None = None
    is_supported: bool = True

    @property
    def is_confirmed(self) -> bool:
        return self.agreement is not None

    @property
    def solutions(self) -> Column:
        return next(iter(self.columns.values()))

    def includes(self, other: "Guess") -> bool:
        """Whether the other one has some of the same solutions, and no others."""
        ours, theirs = self.solutions.path, other.solutions.path
        return ours != theirs and covers(ours, theirs)

    def grades_like(self, other: "Guess") -> bool:
        """Whether both call nearly the same samples correct, or the same grades confirm both."""
        is_even = len(self.hits) == len(other.hits)
        flags = [reading.columns.get("symbolic_correct") for reading in (self, other) if reading.is_confirmed]
        if len(flags) == 2 and flags[0] is flags[1]:
            return True
        return is_even and share(a == b for a, b in zip(self.hits, other.hits, strict=True)) >= COPY


def readings(head: Head, given: Mapping[str, str]) -> list[Guess]:
    """The plausible readings that keep what the user said, the best first. Some may have no expected answers."""
    named = named_columns(head, given)
    own = named.get("generation") or named.get("predicted_answer")
    taken = [named[field].path for field in given if field in named]
    if own and given.keys() & {"generation", "predicted_answer"}:
        columns = [own]
    else:
        taken += [named["problem"].path] if "problem" in named and named["problem"].names[0] in _PROBLEMS else []
        columns = [c for c in head.columns() if c.path not in taken and can_be_solutions(c)]
        others = [c for c in columns if (own and c.path == own.path) or not JUDGE.search(c.name.lower())]
        if own or any(c.is_long and c.is_named(MODEL) for c in others):  # a judge may quote the reference
            columns = others
        settings = [c for c in columns if len(c.filled) == 1 and len(c.path) > 1 and "problem" not in named]
        columns = [c for c in columns if c not in settings or (own and c.path == own.path)]
        columns = [c for c in columns if widest(c, columns, head) is c]
        columns = sorted(columns, key=lambda c: -points_by_name(c) - c.prose + asks(c))[:MAX_SOLUTIONS]
    found = [reading for column in columns for reading in _Solutions(head, column, given, named).readings()]
    has_texts = any(r.columns.keys() >= {"generation", "expected_answer"} and 0 < share(r.hits) < COPY for r in found)
    found.sort(
        key=lambda r: (not r.is_confirmed, MISSING_TEXTS * (has_texts and "generation" not in r.columns) - r.points)
    )
    explained = {reading.columns["symbolic_correct"].path for reading in found if reading.is_confirmed}
    return [reading for reading in found if reading.is_confirmed or not _has_only(reading, explained)]


def _has_only(reading: Guess, grades: Collection[Steps]) -> bool:
    """Whether a reading is graded by nothing but one of these columns."""
    flag = reading.columns.get("symbolic_correct")
    return flag is not None and flag.path in grades and "expected_answer" not in reading.columns


def spread(size: int) -> list[int]:
    """The indices of the samples that are graded: runs of neighbours from all over the table, to see votes too."""
    step = size // NUM_GRADED + 1
    return [index for index in range(size) if index // RUN % step == 0]


class _Solutions:
    """The evidence for one column as the model's solutions or answers."""

    def __init__(self, head: Head, column: Column, given: Mapping[str, str], named: Found) -> None:
        self.column, self.given = head.column(column.path), given
        known = [field for field in _OWN if field in named and named[field].path == column.path]
        self.is_known = bool(known)
        self.has_rival = "generation" in named and not known  # another column is named like the solutions
        self.is_named_reference = "expected_answer" in named and named["expected_answer"].path == column.path
        is_text = column.prose > 0 or column.names[0] in WORKED
        self.needs_evidence = not known and column.prose >= 0.5 and asks(column)  # named like a prompt
        self.field = known[0] if known else "generation" if is_text else "predicted_answer"
        named = named if known else named_columns(head, {**given, self.field: column.name})
        self.named = {field: head.column(found.path, scope_of(column.path)) for field, found in named.items()}
        size = len(column.path)
        self.others = [c for c in head.columns(scope_of(column.path)) if c.path[:size] != column.path and c.filled]
        self.others = [c for c in self.others if GOLD.search(c.name.lower()) or not head.is_of_another_run(c, column)]
        self.rows = spread(len(column.values))
        self.coverage = share(value not in (None, []) for value in head.column(column.path, ()).values)  # of records

    def readings(self) -> Iterator[Guess]:
        """A reading for each column that may be the reference, for each that may hold grades, and one with neither."""
        problems = {reference: self._problem(reference) for reference in self._references()}
        fits = [self._fit(reference, problem) for reference, problem in problems.items()]
        fits = [fit for fit in fits if self._is_plausible(fit, problems[fit.reference])]
        best_gain = max((fit.gain for fit in fits if fit.is_related), default=0.0)
        for fit in fits:
            if reading := self._with_reference(fit, problems[fit.reference], best_gain):
                yield reading
        if self.needs_evidence:
            return
        problem = self._problem(None)
        is_meant = self.is_known or self.column.is_named(MODEL) or self.column.names[0] in WORKED
        is_meant = is_meant or is_graded(self.column)
        is_text = self.column.is_long or (self.column.prose and self._differs(problem))
        if not (is_meant or (is_text and not self.has_rival)):
            return
        columns, points = self._columns(problem), self._points(problem)
        flags = [flag for flag in self.flags if flag.num_distinct > 1 or flag.is_named(_VERDICT)]
        flags = flags if self.flags else list(filter(is_reward, self.others))
        for flag in flags if self.given.get("expected_answer", NONE) == NONE else ():
            is_about = flag.path[:-1] == self.column.path[:-1] != () or bool(words_of(flag) & words_of(self.column))
            bonus = 0.3 * is_about + 0.2 * (flag is self.named.get("symbolic_correct")) + 0.2 * (flag.num_distinct > 1)
            yield Guess(columns | {"symbolic_correct": flag}, points + 0.5 + bonus, self._grades(flag))
        yield Guess(columns, points)

    def _columns(self, problem: Column | None) -> Found:
        if problem is None:
            return {self.field: self.column}
        is_id = problem in (self.named.get("id"), self.named.get(ROW_ID)) or (
            problem.prose < 0.5 and problem.is_named(ID)
        )
        return {
            self.field: self.column,
            "id" if is_id and problem is not self.named.get("problem") else "problem": problem,
        }

    def _differs(self, problem: Column | None) -> bool:
        return bool(problem or scope_of(self.column.path)) and self.column.varies_within(problem) > MAX_VARYING

    @cached_property
    def marked(self) -> float:
        """The share of texts that mark an answer."""
        texts = (self.column.texts[i][-TAIL_CHARS:] for i in self.rows[:20])
        return share(extract_answer(text, last_number=False) is not None for text in texts)

    @cached_property
    def own_answers(self) -> Column | None:
        """The column with the answers that a script took from the model's texts, by its name."""
        if "predicted_answer" in self.named:
            return self.named["predicted_answer"]
        return next(
            iter(self._of_this_stage(c for c in self.others if may_be_own_answers(c) and c.is_named(ANSWER))), None
        )

    def _points(self, problem: Column | None) -> float:
        points = self.column.prose * (1 + self.marked / 2) + 1.5 * (self._differs(problem) - self.needs_evidence)
        if self.field == "generation" and self.own_answers:
            points += 2 * share(_hits(self._labels(self.extracted, self.own_answers, problem)))
        return points + points_by_name(self.column) + self.is_known - 2 * (1 - self.coverage)

    def _is_from_gsm8k(self, column: Column) -> bool:
        return all(_GSM8K.search(column.texts[i][-40:]) for i in self.rows)

    def _problem(self, reference: Column | None) -> Column | None:
        """The column of the questions, or else of ids that samples share."""
        known = [self.named[field] for field in ("problem", "id", ROW_ID) if field in self.named]
        if "problem" in self.named and (known[0].num_distinct > 1 or "problem" in self.given):
            return known[0]
        if reference is not None and "id" not in self.given:  # the name of a run with many problems
            known = [c for c in known if not (scope_of(reference.path) and reference.varies_within(c) > 0.5)]
        free = [c for c in self.others if c is not reference and c.is_scalar and len(c.filled) > 0.9 * len(c.values)]
        free = [c for c in free if c.num_distinct > 1 or len(c.values) == 1 or asks(c)]
        if reference is not None:
            free = [c for c in free if reference.varies_within(None) or not c.varies_within(None)]
        texts = [c for c in free if (c.prose >= 0.5 or c.names == ("text",)) and not c.is_named(FACT)]
        texts = [c for c in texts if asks(c)] or [c for c in texts if not (c.is_named(NO_QUESTION) or is_gold(c))]
        texts.sort(
            key=lambda column: (
                column.num_distinct == 1 or (reference is not None and not reference.is_fixed_for(column)),
                not column.is_named(QUESTION),
                column.num_distinct,
            )
        )
        ids = [c for c in free if c.is_named(ID) and not c.is_named(MODEL) and c.num_distinct < len(c.filled)]
        ids = sorted((c for c in ids if reference and not reference.varies_within(c)), key=lambda c: -c.num_distinct)
        return next(iter([*(c for c in texts if asks(c) or not known), *known, *ids]), None)

    def _references(self) -> list[Column]:
        taken = [self.named[field] for field in self.given if field in self.named]
        if "expected_answer" in self.given:
            return [self.named["expected_answer"]] if "expected_answer" in self.named else []
        columns = [c for c in self.others if c not in taken and not c.is_mixed and can_be_reference(c)]
        own = scope_of(self.column.path)
        if own and "problem" in self.named and not scope_of(self.named["problem"].path):  # samples hold no references
            size = 1 + any(isinstance(step, int) for step in own[1:2])  # as in `[samples, reference]`
            columns = [c for c in columns if c.path[:size] != own[:size] or is_gold(c)]
        elif own and any(c.prose and c.is_named(QUESTION) and not scope_of(c.path) for c in self.others):
            columns = [c for c in columns if c.path[: len(own)] != own or is_gold(c) or not is_from_model(c)]
        columns = rivals_of_reference(columns, self.named.get("expected_answer"))
        columns = [c for c in columns if not (repeats(c, self.column) or covers(c.path, self.column.path))]
        columns.sort(key=lambda column: (not is_gold(column), not column.is_named(ANSWER)))
        return columns[:MAX_REFERENCES]

    @cached_property
    def flags(self) -> list[Column]:
        """The columns that may say whether a sample is correct."""
        if "symbolic_correct" in self.given:
            return [self.named["symbolic_correct"]] if "symbolic_correct" in self.named else []
        return self._of_this_stage(c for c in self.others if is_flag(c) or self._is_named_after(c))

    def _of_this_stage(self, columns: Iterable[Column]) -> list[Column]:
        return [column for column in columns if not is_of_another_stage(column, self.column, self.others)]

    def _possible_grades(self, fit: Fit) -> list[Column]:
        """The columns that can confirm a reference. Under another name, one might say that two answers agree."""
        if "symbolic_correct" in self.given or not (fit.has_name or fit.is_known):
            return self.flags
        unnamed = (c for c in self.others if c not in self.flags and c.has_grades and can_be_grades(c))
        return [*self.flags, *self._of_this_stage(unnamed)]

    def _is_named_after(self, column: Column) -> bool:
        """Whether a column of grades has the name of the solutions' model, as `gpt-4` beside `gpt-4_response`."""
        return column.has_grades and column.num_distinct > 1 and self.column.name.startswith(column.name)

    def _grades(self, flag: Column) -> tuple[bool, ...]:
        return tuple(TRUTH_WORDS.get(flag.texts[i].strip().lower(), False) for i in self.rows)

    def _answers(self, column: Column) -> list[str | None]:
        """The model's answers in a column."""
        texts = (column.texts[i] for i in self.rows)
        return [extract_answer(text[-TAIL_CHARS:]) if column.prose else text or None for text in texts]

    @cached_property
    def extracted(self) -> list[str | None]:
        return self._answers(self.column)

    @cached_property
    def answers(self) -> list[str | None]:
        return self._answers(self.named["predicted_answer"]) if "predicted_answer" in self.named else self.extracted

    def _labels(self, answers: Sequence[str | None], reference: Column, problem: Column | None) -> list[Pair]:
        """A number for each answer and each reference, which is the same for equal ones."""
        wanted = [reference_answer(reference.texts[i][-TAIL_CHARS:]) or None for i in self.rows]
        questions = [problem.texts[i] if problem else "" for i in self.rows]
        triples = (*zip(answers, questions, wanted, strict=True), *zip(wanted, questions, wanted, strict=True))
        read = (
            text and as_asked(text[:MAX_CHARS], question, expected=expected) for text, question, expected in triples
        )
        labels = cluster(list(read))
        return list(zip(labels[: len(answers)], labels[len(answers) :], strict=True))

    def _fit(self, reference: Column, problem: Column | None) -> Fit:
        pairs = self._labels(self.answers, reference, problem)
        hits, counts = _hits(pairs), Counter(wanted for _, wanted in pairs)
        chance = share(counts[answer] / len(pairs) if answer is not None else 0 for answer, _ in pairs)
        is_known = reference is self.named.get("expected_answer")
        has_name = is_gold(reference) or "expected_answer" in self.given
        has_name = has_name or (not is_known and self._is_from_gsm8k(reference) > self._is_from_gsm8k(self.column))
        is_named = has_name or is_known or reference.is_named(ANSWER)
        margin = 0.03 if is_named else MIN_EVIDENCE / 2
        is_varied = len(counts) >= MIN_PROBLEMS
        is_small = not is_varied and (problem is None or problem.num_distinct < 2 * MIN_PROBLEMS)
        given = [(answer, reference.texts[i][-TAIL_CHARS:]) for i, answer in zip(self.rows, self.answers, strict=True)]
        is_alike = share(are_alike(answer, reference_answer(text)) for answer, text in given[:20]) >= 0.5
        is_hint = share(hits) >= MIN_EVIDENCE or (any(hits) and is_named)
        return Fit(
            reference,
            hits,
            gain=share(hits) - chance,
            is_known=is_known,
            has_name=has_name,
            is_varied=is_varied,
            is_related=share(hits) > chance + margin and luck(sum(hits), len(hits), chance) < MAX_CHANCE,
            is_alike=is_alike,
            is_hint=is_small and is_hint and not reference.has_grades and (len(self.column.values) > 1 or is_named),
            is_copy=is_varied and self._follows_the_model(pairs, problem),
            is_fixed=not problem or reference.is_fixed_for(problem) or "expected_answer" in self.given,
        )

    def _is_meant(self, fit: Fit, problem: Column | None) -> bool:
        """Whether names tell both sides, although few answers equal the reference, as with a weak model."""
        reference = fit.reference
        is_written = self.is_known or self.column.is_named(MODEL) or self.column.names[0] in WORKED
        is_written = is_written or (self.marked > 0.5 and (not fit.is_varied or self._differs(problem)))
        is_answer = reference.is_named(ANSWER) and fit.is_varied and "expected_answer" not in self.named
        is_named = fit.is_known or fit.has_name or (is_answer and self.column.is_long)
        if self.column.num_shortened:
            return is_named
        return is_written and is_named and fit.is_alike and not reference.has_unmarked_solutions

    def _is_plausible(self, fit: Fit, problem: Column | None) -> bool:
        """Whether its content or its name speaks for a reference, and nothing rules it out."""
        is_named = fit.has_name or fit.is_known
        is_evident = is_named and fit.is_related and not fit.is_copy and fit.gain >= MIN_EVIDENCE
        if self.needs_evidence and not (is_evident and (self.marked > 0.5 or not self.has_rival)):
            return False
        if not (fit.is_related or fit.is_hint or self._is_meant(fit, problem)) or (fit.is_copy and not is_named):
            return False
        may_share_texts = fit.is_related and share(fit.hits) < MIN_AGREEMENT
        if not (fit.is_fixed or (may_share_texts and (fit.has_name or problem is not self.named.get("id")))):
            return False
        is_copy = fit.is_copy or (share(fit.hits) >= MIN_AGREEMENT and any(map(may_be_own_answers, self.others)))
        if is_copy and self.field == "predicted_answer" and not (self.is_known or self.column.is_named(MODEL)):
            return False  # a second column of the data set
        if self.is_named_reference and not fit.has_name:  # agreement cannot tell which of two columns is the model's
            return False
        return is_named or not self.flags or not all(self._rejects(flag, fit.hits) for flag in self.flags)

    def _fit_points(self, fit: Fit, best_gain: float) -> float:
        """Hits only choose among the references of these solutions: the best one gets the same points for any."""
        reference = fit.reference
        points = 1 + fit.gain / best_gain if fit.is_related else 0.5 * fit.is_hint
        points -= 1.5 * (not fit.is_fixed)
        if self.column.names[0] in WORKED and fit.is_related and share(fit.hits) < MIN_AGREEMENT and self.marked > 0.5:
            points += 1  # the data set's solutions would all be right
        return points + fit.has_name + 0.5 * fit.is_known + 0.3 * reference.is_named(ANSWER) - 0.6 * reference.prose

    def _with_reference(self, fit: Fit, problem: Column | None, best_gain: float) -> Guess | None:
        """The reading with a reference; None if no grades confirm it, and its hits have another explanation."""
        reference, points = fit.reference, self._points(problem) + self._fit_points(fit, best_gain)
        columns = self._columns(problem) | {"expected_answer": reference}
        flags = self._possible_grades(fit)
        can_confirm = flags and (fit.is_related or fit.has_name or fit.is_known)
        confirmed = [
            Guess(columns | own | {"symbolic_correct": flag}, points + 2 * agreement - 0.06 * len(own), hits, agreement)
            for own, hits in (self._gradings(fit, problem) if can_confirm else ())
            for flag in flags
            if (agreement := confirmed_share(hits, self._grades(flag)))
        ]
        if confirmed:
            return max(confirmed, key=lambda reading: reading.points)
        if self._may_be_no_reference(fit, problem) or self._may_be_data_sets(fit, problem):
            return None
        return Guess(columns, points, fit.hits, is_supported=fit.is_related)

    def _may_be_no_reference(self, fit: Fit, problem: Column | None) -> bool:
        """Whether a column without a telling name may be a rating or a count, or come from the model too."""
        if fit.has_name or fit.is_known:
            return False
        if is_second_solution(fit.reference, self.column):
            return True
        is_answer = fit.reference.is_named(ANSWER)
        is_evident = self.field == "generation" and (fit.is_varied or self.marked > 0.5)
        if not (is_answer or is_evident or self.is_known or (fit.is_related and self.column.is_named(ANSWER))):
            return True
        is_near_copy = fit.is_varied and share(fit.hits) >= NEAR_COPY and not is_answer
        return not self._differs(problem) and (is_near_copy or self._is_taken_from_texts(fit.reference, fit.hits))

    def _may_be_data_sets(self, fit: Fit, problem: Column | None) -> bool:
        """Whether the texts are nearly all right, and names do not say that a model wrote them."""
        column, reference = self.column, fit.reference
        if self.is_known or share(fit.hits) < MIN_AGREEMENT or column.is_named(_REPLY):
            return False
        has_other = any(c.is_long and c.is_named(MODEL) and can_be_solutions(c) for c in self.others)
        if is_from_model(column):  # unless they are named like the reference, as `book_response` and `book_answer`
            shared = set() if reference.depth else words_of(column) & words_of(reference)
            return has_other and any(not ANSWER.search(word) for word in shared)
        is_models = self._differs(problem) or "model" in self.named
        return has_other or (not is_models and fit.is_varied and share(fit.hits) >= MAX_UNNAMED)

    def _rejects(self, flag: Column, hits: Sequence[bool]) -> bool:
        """Whether the file calls many samples wrong that equal a column, which then is another answer of the model."""
        rejected = [not grade for grade, is_hit in zip(self._grades(flag), hits, strict=True) if is_hit]
        return flag.num_distinct > 1 and sum(rejected) >= 3 and share(rejected) > MAX_REJECTED

    def _gradings(self, fit: Fit, problem: Column | None) -> Iterator[tuple[Found, tuple[bool, ...]]]:
        """The hits of our extraction, then those of each column that may hold answers, such as results of programs."""
        yield {}, fit.hits
        if self.field != "generation" or share(fit.hits) >= COPY or "predicted_answer" in self.named:
            return
        named = (c for c in self.others if may_be_own_answers(c, problem) or (c.is_named(ANSWER) and can_be_answers(c)))
        for column in self._of_this_stage(c for c in named if c is not fit.reference):
            own = _hits(self._labels(self._answers(column), fit.reference, problem))
            if sum(own) > sum(fit.hits):  # otherwise, the texts have answers that the file's script missed
                yield {"predicted_answer": column}, own

    def _is_taken_from_texts(self, reference: Column, hits: Sequence[bool]) -> bool:
        """Whether a column's value mostly ends a solution even where we read another answer, unlike a reference."""
        missed = [i for i, is_hit in zip(self.rows, hits, strict=True) if not is_hit and reference.texts[i]]
        values = ((re.escape(reference.texts[i][:MAX_CHARS]), self.column.texts[i][-MAX_CHARS:]) for i in missed)
        return len(missed) > 3 and share(bool(re.search(rf"(?<!\w){v}(?!\w)", end)) for v, end in values) > 0.6

    def _follows_the_model(self, pairs: Sequence[Pair], problem: Column | None) -> bool:
        """Whether a column nearly always has the most frequent answer of a problem, as a vote or a copy does."""
        votes: dict[tuple[object, int], Counter[int]] = {}
        for i, (answer, wanted) in zip(self.rows, pairs, strict=True):
            if answer is not None and wanted is not None:
                votes.setdefault((problem.texts[i] if problem else i, wanted), Counter())[answer] += 1
        return share(found[wanted] == max(found.values()) for (_, wanted), found in votes.items()) >= COPY


def _hits(pairs: Sequence[Pair]) -> tuple[bool, ...]:
    return tuple(answer is not None and answer == wanted for answer, wanted in pairs)
