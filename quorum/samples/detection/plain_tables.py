"""Decide how to read a plain table: by its names, by a reading that its own grades confirm, or not without asking."""

import dataclasses
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from quorum.samples.detection.alternatives import (
    GRADING,
    SOLVING,
    has_gold,
    has_other_model,
    is_worse,
    lack,
    open_readings,
    side_by_side,
)
from quorum.samples.detection.caveats import field_option, setting_of_runs, why_not_scores
from quorum.samples.detection.evidence import MIN_AGREEMENT
from quorum.samples.detection.inference import COPY, MIN_PROBLEMS, Guess, readings
from quorum.samples.detection.known_names import OPEN, WORKED, Found, listed, named_columns, open_question
from quorum.samples.detection.layouts import layout_of
from quorum.samples.detection.omissions import has_unread_reference, unread_flag, unread_samples, unread_solutions
from quorum.samples.detection.roles import is_flag
from quorum.samples.detection.second_opinion import CrossCheck, SecondOpinion
from quorum.samples.detection.step_column import named_like_step
from quorum.samples.detection.trial import Advice, Trial
from quorum.samples.detection.view import MAX_ROWS, Column, Head, share
from quorum.samples.detection.warning_signs import repeated_text, shortened_texts, stray_grades, unlike_answers
from quorum.samples.fields.parse import shown_keys
from quorum.samples.fields.paths import ELEMENTS, covers, scope_of
from quorum.samples.importers.table import ROW_ID, TableLayout
from quorum.samples.rows import ReadOptions, Row

MAX_ADVICE = 3  # readings that are shown
MAX_TRIED = 8
MAX_BAD = 0.1  # share of records that advice may leave out
MAX_MISSED = 0.05  # share of samples that the file grades as correct and we do not
MAX_NAME = 500  # characters of a path in a command
SHOWN = ("id", "problem", *SOLVING, *GRADING)
CONFIRMED = "To read it in another way, name the columns with --field."  # ends the note on a confirmed reading
DISAGREEMENT = "The file disagrees with this reading."  # begins a note with two accuracies
_ONE_EACH = "No column holds the problems or their ids, so each row counts as a problem of its own."
_NO_PROBLEMS = "no column is known to hold the problems"


class Unclear(ValueError):
    """A table that needs options. Its message says what is unclear, and ends with the fix if there is no advice."""

    def __init__(self, question: str, advice: Iterable[Advice] = ()) -> None:
        super().__init__(question)
        self.advice = list(advice)


@dataclass(frozen=True)
class PlainTable:
    """The first records of a table, with the user's options.

    Attributes:
        is_whole: whether the file has no more records.
        is_run: whether the records have training steps, which are kept apart.
    """

    head: Head
    options: ReadOptions
    is_whole: bool
    is_run: bool = False
    _trials: dict[object, Trial] = dataclasses.field(default_factory=dict)
    _checks: dict[object, CrossCheck] = dataclasses.field(default_factory=dict)

    @property
    def given(self) -> Mapping[str, str]:
        return self.options.fields or {}

    def by_names(self) -> tuple[TableLayout, list[str]] | None:
        """The layout and notes on it, if names tell it and the content does not contradict them.

        Raises:
            ValueError: a column that the user named is missing, or it is unclear what the scores are.
        """
        found = self._named(self.given)
        if self._question(found) is not None:
            return None
        if not found.keys() & GRADING:
            return None if self.has_grades else self._checked(found)
        return None if self.options.need_answers and self._is_doubtful(found) else self._checked(found)

    @property
    def has_grades(self) -> bool:
        return any(map(is_flag, self.head.columns()))

    @property
    def shows_little(self) -> bool:
        """Whether the records have too few different references to check the names on."""
        expected = self._named(self.given).get("expected_answer")
        return expected is not None and expected.num_distinct <= 2 * MIN_PROBLEMS

    def by_content(self) -> tuple[TableLayout, list[str]]:
        """The layout and notes on it, where names are not enough.

        Raises:
            Unclear: the user has to choose, or the table lacks something.
        """
        named = self._named(self.given)
        question, found = self._question(named), readings(self.head, self.given)
        confirmed = [reading for reading in found if reading.is_confirmed and not is_worse(reading, found, named)]
        if confirmed and all(
            confirmed[0].grades_like(reading) or confirmed[0].includes(reading) for reading in confirmed
        ):
            if (inferred := self._inferred(confirmed[0], named)) is not None:
                return inferred
        elif confirmed and question is None and not self._agrees(named):
            question = "the file's grades do not fit the columns with known names. They fit several others."
        if question is None:
            return self._despite_doubts(named, found)
        if question.startswith(_NO_PROBLEMS):
            own = named.get("generation") or named["predicted_answer"]
            grouped = (r for r in found if r.columns.keys() & {"problem", "id"} and r.solutions.path == own.path)
            if advice := self._advice(grouped):
                raise Unclear(question, advice)
            layout, notes = self._despite_doubts(named, found)
            return layout, [*notes, *([] if layout.scope else [_ONE_EACH])]
        offered = [*open_readings(named, self.given), *found[:1], *side_by_side(self.head, found), *found[1:]]
        advice = self._advice(offered)
        is_solved = named.keys() & SOLVING or any(0 < share(r.hits) < COPY for r in found)
        if advice and "problem" in named and not is_solved:
            question += " If it only holds problems, let a model solve them with `quorum sample`."
        missing = lack(named, found, need_answers=self.options.need_answers)
        raise Unclear(question if advice else f"{question} {missing}", advice)

    def advice_as_named(self) -> list[Advice]:
        """What the options read as they are, or else the best reading."""
        try:
            if self.by_names() is not None:
                return list(self.tried({}))
        except ValueError:
            pass
        return self._advice(readings(self.head, self.given))[:1]

    def note_if_none_correct(self, layout: TableLayout) -> str:
        """The columns that were read, and options with which some samples are correct."""
        names = {field: shown_keys([name]) for field, name in layout.names.items()}
        text = f"Expected answers were read from `{names['expected_answer']}`, solutions from "
        text += f"`{names.get('generation') or names['predicted_answer']}`."
        if self._agrees(self.columns_of(layout)):
            return f"{text} The file's own grades agree."
        found = (r for r in readings(self.head, {}) if share(r.hits) > 0.1 and "expected_answer" in r.columns)
        for advice in self._advice(found)[:1]:
            return f"{text} Other columns fit better ({advice.result}): add {advice.options}."
        return f"{text} If other columns have them, name these with --field."

    def _named(self, given: Mapping[str, str]) -> Found:
        """The columns by their names. The one that the user wants to rank by keeps its name."""
        found = named_columns(self.head, given)
        is_own = self.options.score not in Row.model_fields
        return {
            field: c for field, c in found.items() if field in given or not (is_own and c.name == self.options.score)
        }

    def _question(self, found: Found) -> str | None:
        """What names leave open; None if nothing."""
        if not found.keys() & SOLVING:
            what = "the model's solutions"
        elif unclear := open_question(found, self.given):
            return f"{unclear}."
        elif self.options.need_answers and not found.keys() & GRADING:
            what = "the expected answers"
        elif not found.keys() & {"problem", "id", ROW_ID}:
            what = "the problems"
        else:
            return None
        return f"no column is known to hold {what}. {listed(self.head)}"

    def trial(self, found: Found) -> Trial:
        key = tuple((field, column.path) for field, column in found.items())
        if key not in self._trials:
            self._trials[key] = Trial(
                layout_of(self.head, found), self.head.records, options=self.options, max_rows=MAX_ROWS
            )
        return self._trials[key]

    def _agrees(self, found: Found) -> bool:
        agreements = self.trial(found).agreements
        return bool(agreements) and share(agreements) >= MIN_AGREEMENT

    def _is_doubtful(self, found: Found) -> bool:
        """Whether the file's grades disagree, or so many samples are correct that the columns may be the same thing."""
        if "expected_answer" not in found:
            return "expected_answer" not in self.given and has_unread_reference(self.head, found)
        if self._is_settled:
            return False
        flag = found.get("symbolic_correct") or unread_flag(self.head, found)
        trial = self.trial(found if flag is None else found | {"symbolic_correct": flag})
        if len(trial.grades) < MIN_PROBLEMS:
            return False
        if self._reads_steps(found):
            return True
        missed = share(bool(trial.rows[i].symbolic_correct) and not ours for i, ours in trial.grades.items())
        is_extreme = not 1 - COPY < trial.accuracy < COPY
        disagrees = share(trial.agreements) < MIN_AGREEMENT or missed > MAX_MISSED
        return (disagrees if trial.agreements else is_extreme) or self._better_way(found) is not None

    def _reads_steps(self, found: Found) -> bool:
        """Whether a list that only has a vague name, such as `parts.text`, holds steps and no samples."""
        solutions = found.get("generation")
        is_vague = solutions is not None and ELEMENTS in solutions.path and solutions.names[0] in WORKED
        return is_vague and "generation" not in self.given and self.trial(found).has_steps

    def columns_of(self, layout: TableLayout) -> Found:
        return {field: self.head.column(path, layout.scope) for field, path in layout.columns.items()}

    def cross_check(self, found: Found) -> CrossCheck | None:
        """What the other columns say about a reading; None if nothing is graded, or the user chose how."""
        if not (self.options.need_answers and self.options.grades_as_tried):
            return None
        if not (found.keys() & SOLVING and found.keys() & GRADING):
            return None
        key = frozenset((field, column.path) for field, column in found.items())
        if key not in self._checks:
            self._checks[key] = CrossCheck(self.head, found, self.options)
        return self._checks[key]

    def doubts(self, layout: TableLayout) -> list[str]:
        """Notes on signs that the accuracy means little, and on columns that give another one than the layout."""
        found = self.columns_of(layout)
        notes = [*stray_grades(found), *(shortened_texts(found) if _is_read_from_texts(found) else ())]
        if (check := self.cross_check(found)) is None:
            return notes
        notes += repeated_text(found, self.trial(found))
        notes += unlike_answers(found, self.trial(found))
        notes += check.unexplained()
        for opinion, sentence in check.disagreements(is_whole=self.is_whole):
            needed = self._fields(Guess(found, 0))  # columns that were inferred, and would not be with other grades
            hint = self._hint("To grade in that way", needed | opinion.fields) if opinion.fields else ""
            notes.append(f"{sentence}{hint}" if opinion.is_about_others else f"{DISAGREEMENT} {sentence}{hint}")
        return notes

    def _better_way(self, found: Found) -> tuple[SecondOpinion, str] | None:
        """See `CrossCheck.better_way`. None if it contradicts a `--field` of the user."""
        check = self.cross_check(found)
        better = check.better_way() if check else None
        if better and any(self.given.get(field, name) != name for field, name in better[0].fields.items()):
            return None
        return better

    def _ask_about_better_way(self, found: Found) -> None:
        """Raise Unclear if another column has the answers that the reading lacks, unless the user has decided."""
        better = None if self._is_settled else self._better_way(found)
        if better and (advice := list(self.tried(better[0].fields))):
            raise Unclear(better[1], [*advice, *self._as_named(found)])

    @property
    def _is_settled(self) -> bool:
        return "expected_answer" in self.given and bool(self.given.keys() & SOLVING)

    def _settling(self, found: Found) -> dict[str, str]:
        """The fields to add so that a reading is not questioned."""
        fields = (field for field in (*SOLVING, "expected_answer") if field in found and field not in self.given)
        return {field: found[field].name for field in fields}

    def _as_named(self, named: Found) -> Iterator[Advice]:
        return self.tried(self._settling(named))

    def _despite_doubts(self, named: Found, found: Sequence[Guess]) -> tuple[TableLayout, list[str]]:
        """Read by names, unless nearly no sample or nearly all would be correct, and the content explains why."""
        expected, trial = named.get("expected_answer"), self.trial(named)
        if expected is None or not self.options.need_answers:
            return self._checked(named)
        if self._reads_steps(named):
            wholes = [r for r in found if any(r.hits) and not scope_of(r.solutions.path)]
            steps = shown_keys([named["generation"].name])
            self._ask_about(wholes, named, f"`{steps}` seems to hold the parts of one solution, and no samples.")
        if self._agrees(named):
            self._ask_about_better_way(named)
            return self._checked(named)
        own = named.get("generation") or named["predicted_answer"]
        is_open = "expected_answer" not in self.given and bool(set(expected.names) & set(OPEN))
        name = shown_keys([expected.name])
        accepts_more = share(row.symbolic_correct is True for row in trial.rows) > 10 * trial.accuracy + 0.1
        may_be_own = not expected.is_long and ("problem" not in named or len(expected.filled) < len(expected.values))
        if is_open and (accepts_more or (may_be_own and trial.copies_answers)):
            layout, notes = self._checked({field: column for field, column in named.items() if column is not expected})
            return layout, [f"`{name}` does not fit the file's grades, so only these are used.", *notes]
        rivals = [reading for reading in found if 0.1 < share(reading.hits) < COPY]
        if trial.accuracy <= 1 - COPY and trial.num_problems >= MIN_PROBLEMS:
            rivals = [r for r in rivals if "expected_answer" in r.columns and r.is_supported]
            if share(reading.is_marked for reading in trial.readings.values()) > 0.5 and "generation" in named:
                rivals = [r for r in rivals if r.solutions.path == own.path]  # a weak model is no reason for others
            self._ask_about(rivals, named, f"hardly any answer in `{shown_keys([own.name])}` equals `{name}`.")
        layout, notes = self._checked(named)
        if trial.accuracy < COPY:
            self._ask_about_better_way(named)
            return layout, notes
        text = f"nearly all answers in `{shown_keys([own.name])}` equal `{name}`"
        rivals = [r for r in rivals if not covers(own.path, r.solutions.path) or r.solutions.path == own.path]
        rivals = [reading for reading in rivals if has_other_model(reading, own) or (is_open and has_gold(reading))]
        self._ask_about(rivals, named, f"{text}, so the two may be the same thing.")
        if not is_open or len(trial.grades) < 4 * MIN_PROBLEMS:
            return layout, notes
        if "problem" not in named or expected.varies_within(named["problem"]):
            raise Unclear(
                f"{text}, which seems to be the model's own answer. Add a column `expected_answer`. If it does hold "
                f"the expected answers, name it with {field_option('expected_answer', expected)}."
            )
        return layout, [*notes, f"N{text[1:]}. Check that it holds the expected answers, and not the model's own."]

    def _ask_about(self, rivals: Sequence[Guess], named: Found, question: str) -> None:
        """Raise Unclear if one of the rivals works. The reading by names comes last."""
        advice = self._advice(rivals)
        as_named = list(self._as_named(named)) if advice else []
        if others := [each for each in advice if all(each.examples != own.examples for own in as_named)]:
            raise Unclear(question, [*others[: MAX_ADVICE - 1], *as_named])

    def _inferred(self, reading: Guess, named: Found) -> tuple[TableLayout, list[str]] | None:
        """The layout of a confirmed reading, with a note that says what was read; None if it does not work."""
        fields = self._fields(reading)
        working = self._working(fields) if fields.keys() - {"symbolic_correct"} else None
        if working is None or not self._is_usable(self.trial(self.columns_of(working[2]))):
            return None
        found = self._named({**self.given, **fields})
        if (better := self._better_way(found)) and (advice := list(self.tried(fields | better[0].fields))):
            raise Unclear(better[1], [*advice, *self.tried(fields)])
        layout, notes = self._checked(found, {**self.given, **fields})
        read = ", ".join(
            f"{field} from `{shown_keys([layout.names[field]])}`" for field in SHOWN[:-1] if field in layout.names
        )
        flag = shown_keys([reading.columns["symbolic_correct"].name])
        note = (
            f"Read {read}. The file's own grades in `{flag}` confirm this on {reading.agreement:.0%} of "
            f"{len(reading.hits)} samples. {CONFIRMED}"
        )
        is_grouped = layout.scope or found.keys() & {"problem", "id", ROW_ID}
        return layout, [note, *notes, *([] if is_grouped else [_ONE_EACH])]

    def _fields(self, reading: Guess) -> dict[str, str]:
        """The `--field` options that a reading needs besides the user's."""
        fields: dict[str, str] = {}
        for field in ("generation", "predicted_answer", "problem", "id", "expected_answer", "symbolic_correct"):
            if (column := reading.columns.get(field)) is not None:
                named = self._named({**self.given, **fields})
                known = named.get(field) or named.get(ROW_ID if field == "id" else field)
                if known is None or known.path != column.path or (field in GRADING and open_question(named, fields)):
                    fields[field] = column.name
        return fields

    def _advice(self, found: Iterable[Guess]) -> list[Advice]:
        """The best readings that work and differ."""
        advice: dict[object, Advice] = {}
        shown: list[Guess] = []
        usable = (r for r in found if not self.options.need_answers or r.columns.keys() & GRADING)
        for reading, _ in zip(usable, range(MAX_TRIED), strict=False):
            if len(advice) < MAX_ADVICE and not any(reading.hits and reading.grades_like(other) for other in shown):
                fields = self._fields(reading)
                named = self._named({**self.given, **fields})
                choices = [] if _lacks_answers(named) or _only_adds_grades(reading, named, shown) else [fields]
                if better := self._better_way(named):
                    choices.insert(0, fields | better[0].fields)
                if "expected_answer" in reading.columns and not any(self.tried(fields)):  # grades are then optional
                    choices = [{field: name for field, name in fields.items() if field != "symbolic_correct"}]
                is_open = named.keys() & SOLVING and not self.given.keys() & SOLVING
                if is_open and (samples := unread_samples(self.head, named)):
                    choices.insert(0, _with_samples(named, samples))
                is_supported = reading.is_supported or better is not None
                offers = (self.tried(choice, is_supported=is_supported) for choice in choices)
                for tried in (each for offer in offers for each in offer if each.arguments):
                    if any(reading.hits) or not reading.hits or not shown:  # no alternative without a correct sample
                        advice.setdefault(tried.examples, tried)
                        shown.append(reading)
        return list(advice.values())[:MAX_ADVICE]

    def tried(self, fields: Mapping[str, str], *, is_supported: bool = True) -> Iterator[Advice]:
        """The advice to add these fields, with any further options that they need; nothing if they do not work."""
        if (working := self._working(fields)) is None:
            return
        table, found, layout = working
        trial = Trial(layout, self.head.records, options=self.options)
        if not self._is_usable(trial):
            return
        if self.options.need_answers and table._is_doubtful(found):  # the command would ask again, or differ
            fields = {**fields, **table._settling(found)}
        if not all(name.isprintable() and len(name) <= MAX_NAME for name in fields.values()):
            return
        arguments = [part for field, name in fields.items() for part in ("--field", f"{field}={name}")]
        columns = {field: found[field] for field in SHOWN if field in found and found[field].filled}
        examples = ((field, column.name, next(filter(None, column.texts), "")) for field, column in columns.items())
        yield trial.advice(self.options, arguments, tuple(examples), is_whole=self.is_whole, is_supported=is_supported)

    def _working(self, fields: Mapping[str, str]) -> tuple["PlainTable", Found, TableLayout] | None:
        """The table with further fields, its columns and its layout; None if it would be refused."""
        table = replace(self, options=replace(self.options, fields={**self.given, **fields}))
        try:
            found = table._named(table.given)
            question = table._question(found)
            if question and not question.startswith(_NO_PROBLEMS):
                return None
            return table, found, table._checked(found)[0]
        except ValueError:
            return None

    def _is_usable(self, trial: Trial) -> bool:
        if not (trial.has_solutions and trial.is_consistent) or trial.num_bad > MAX_BAD * trial.num_records:
            return False
        return not (self.options.need_answers and trial.num_unlabelled == trial.num_problems)

    def _checked(self, found: Found, given: Mapping[str, str] | None = None) -> tuple[TableLayout, list[str]]:
        """The layout without scores that are no evaluator's, and notes on it.

        Raises:
            Unclear: all scores are 0 or 1, and nothing tells what they mean.
        """
        given, notes = self.given if given is None else given, []
        if not self.given.keys() & SOLVING and (samples := unread_samples(self.head, found)):
            wider = self._named({**self.given, **_with_samples(found, samples)})
            if wider.keys() & GRADING or not self.options.need_answers:
                own = shown_keys([(found.get("generation") or found["predicted_answer"]).name])
                notes.append(f"Read the samples from `{shown_keys([samples.name])}`, instead of only `{own}`.")
                found = wider
        if not {*found, *given} & {"generation"} and (solutions := unread_solutions(self.head, found)):
            found = {"generation": solutions} | found
            notes.append(f"Read the solutions from `{shown_keys([solutions.name])}`, which ends in the same answers.")
        if (scores := found.get("reward_model_score")) and "reward_model_score" not in given:
            reason = why_not_scores(scores, self.trial(found), is_transformed=bool(self.options.score_transform))
            if self.is_run and scores.path[-1] != "reward_model_score":
                reason = "may be the reward of the training run"
            if reason:
                found = {field: column for field, column in found.items() if field != "reward_model_score"}
                hint = self._hint("If an evaluator wrote it", {**given, "reward_model_score": scores.name})
                notes.append(f"`{shown_keys([scores.name])}` {reason}, so it is not used to rerank.{hint}")
            elif scores.has_grades and scores.num_distinct > 1 and "symbolic_correct" not in found:
                what = "holds only 0 and 1, which may be grades or an evaluator's scores"
                advice = (self.tried({field: scores.name}) for field in ("symbolic_correct", "reward_model_score"))
                raise Unclear(f"`{shown_keys([scores.name])}` {what}.", (each for part in advice for each in part))
        ranked_by = None if self.options.score in Row.model_fields else self.options.score
        layout = layout_of(self.head, found, ranked_by=ranked_by, is_run=self.is_run)
        others = (c for c in self.head.columns(layout.scope) if not (self.is_run and named_like_step({c.name: 0})))
        if "model" not in given and (setting := setting_of_runs(found, others)):
            values = shown_keys(dict.fromkeys(filter(None, setting.texts)))
            notes.append(
                f"The file holds runs that differ in `{shown_keys([setting.name])}` ({values}). Their samples vote "
                f"together.{self._hint('To see the accuracy of each run', {**given, 'model': setting.name})}"
            )
        return layout, notes

    def _hint(self, lead: str, fields: Mapping[str, str]) -> str:
        """A sentence with the options for these fields, if they work; otherwise nothing."""
        new = {field: name for field, name in fields.items() if self.given.get(field) != name}
        return "".join(f" {lead}, add {advice.options}." for advice in (self.tried(new) if new else ()))


def _with_samples(found: Found, samples: Column) -> dict[str, str]:
    """The fields that read the same problems with other samples."""
    kept: dict[str, str] = {field: found[field].name for field in ("problem", "expected_answer") if field in found}
    return {**kept, "generation" if samples.is_long else "predicted_answer": samples.name}


def _is_read_from_texts(found: Found) -> bool:
    return found.keys() >= {"generation", "expected_answer"} and "predicted_answer" not in found


def _only_adds_grades(reading: Guess, named: Found, shown: Sequence[Guess]) -> bool:
    """Whether a reading by grades would use the known reference after all, like one that is shown."""
    if "expected_answer" in reading.columns or "expected_answer" not in named:
        return False
    return any(other.solutions.path == reading.solutions.path for other in shown)


def _lacks_answers(found: Found) -> bool:
    """Whether the answers would come from texts of which most are shortened."""
    return _is_read_from_texts(found) and 2 * found["generation"].num_shortened > len(found["generation"].filled)
