"""Turn rows into graded problems: extract answers, cluster them, and find the correct cluster."""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial

from quorum.answers import Grouping, as_asked, group
from quorum.answers.comparing.asked import as_graded
from quorum.answers.comparing.copies import COPY
from quorum.answers.policy import Policy
from quorum.errors import InputError, NeedsOption
from quorum.programs.solutions import with_language
from quorum.reranking.clusters import Cluster, build_clusters, is_scored
from quorum.reranking.grading.collect import (
    ProblemRows,
    RowsByProblem,
    let_texts_answer,
    separate_greedy,
    settle_readings,
)
from quorum.reranking.grading.excerpts import Excerpt
from quorum.reranking.grading.extract import ALONE_S, with_readings
from quorum.reranking.grading.judge import Judge, JudgedAnswers, judge_answers
from quorum.reranking.grading.repeats import join_repeats
from quorum.runs.pool import Pool, num_workers
from quorum.samples.by_problem import first_problems
from quorum.samples.fields.parse import shown
from quorum.samples.rows import Row
from quorum.types import Candidate, Problem

PAGE_BYTES = 32 * 2**20  # solution texts kept for the report's page


def group_answers(problem: tuple[str, tuple[str | None, ...], str | None], *, policy: Policy) -> Grouping:
    """Group the answers to a problem and find the correct group; `problem` is (text, predicted, expected).

    The groups do not depend on the expected answer, but grades may: `4 million` and `4` are two votes, and both right.
    """
    text, answers, expected = problem
    distinct = [answer for answer in dict.fromkeys(answers) if answer is not None]
    to_vote: dict[str | None, str] = {answer: as_asked(answer, text) for answer in distinct}
    if expected is None:
        return group(list(map(to_vote.get, answers)), policy=policy)
    to_grade: dict[str | None, str] = {answer: as_graded(answer, text, expected) for answer in distinct}
    graded = group(
        list(map(to_grade.get, answers)), expected=as_asked(expected, text, expected=expected), policy=policy
    )
    labels = graded.labels if to_vote == to_grade else group(list(map(to_vote.get, answers)), policy=policy).labels
    if labels == graded.labels and not graded.grades:
        return graded
    grades = graded.grades or tuple(label is not None and label == graded.correct for label in graded.labels)
    # A copy from the question is wrong, but its cluster is shown with a finished answer if it has one.
    shown = [None if to_grade.get(answer) == COPY else grade for answer, grade in zip(answers, grades, strict=True)]
    return Grouping(labels, next(iter(_correct_by_given_grades(labels, shown)[0]), None), graded.num_unknown, grades)


@dataclass(frozen=True, slots=True)
class GivenGrades:
    """How `symbolic_correct` was used for a problem without an expected answer.

    Attributes:
        num_mixed: clusters with both grades. The majority of the grades decides, and a tie counts as wrong.
        num_ungraded: clusters without a grade. A vote for them counts as wrong.
        num_other_correct: clusters graded as correct beside the largest of them. Most are another way to write
            the correct answer.
    """

    num_mixed: int = 0
    num_ungraded: int = 0
    num_other_correct: int = 0


@dataclass(frozen=True)
class GradedProblem:
    """One problem with its candidates clustered and graded.

    Attributes:
        problem: the question and its expected answer.
        candidates: by sample index.
        labels: a cluster number per candidate, numbered by first appearance; None for no answer.
        correct: the number of the correct cluster; None if there is none.
        num_unknown: answers that could not be compared with the expected one; they count as wrong.
        num_nan_scores: candidates whose score was not a number and is treated as missing.
        given_grades: set if there is no expected answer and the grades in the file decide which cluster is correct.
        also_correct: other clusters that the reference, a judge or the grades in the file accept. They stay separate
            when votes are counted.
        grades: a grade per candidate if the file's grades decide or those of a cluster may differ; else empty.
        num_chars: the length of each candidate with its reasoning, whatever is kept of its text.
        excerpts: by sample index, what a reranker reads; empty if they did not fit. None if none were asked for, so
            that it reads the candidates.
        num_unfinished: candidates whose only answer is marked in reasoning that never ends.
        other_convention: the problem as it is graded with the other value of `Policy.unfinished_reasoning`; None if
            that changes nothing.
        is_marked: whether each candidate has an answer in a box, a tag or a statement, or in a column of its own.
    """

    problem: Problem
    candidates: tuple[Candidate, ...]
    labels: tuple[int | None, ...]
    correct: int | None
    num_unknown: int = 0
    num_nan_scores: int = 0
    given_grades: GivenGrades | None = None
    also_correct: frozenset[int] = frozenset()
    grades: tuple[bool | None, ...] = ()
    num_chars: tuple[int, ...] = field(default=(), compare=False)
    excerpts: Mapping[int, Excerpt] | None = field(default=None, compare=False)
    num_unfinished: int = 0
    other_convention: "GradedProblem | None" = field(default=None, compare=False)
    is_marked: tuple[bool, ...] = field(default=(), compare=False)

    @property
    def is_read(self) -> bool:
        """Whether a reranker can read all its solutions."""
        return self.excerpts is None or len(self.excerpts) >= len(self.candidates)

    def is_correct(self, label: int | None) -> bool:
        """Whether a cluster is correct; False for no answer."""
        return label is not None and (label == self.correct or label in self.also_correct)

    @cached_property
    def is_right(self) -> tuple[bool, ...]:
        """Whether each candidate is correct: by its own grade if the file's grades decide, otherwise by its cluster.

        For metrics without a vote. Answers read from programs and proofs say little about which of them are correct.
        """
        grades = self.grades or (None,) * len(self.labels)
        return tuple(
            self.is_correct(label) if grade is None else grade for label, grade in zip(self.labels, grades, strict=True)
        )

    def with_only(self, places: Sequence[int]) -> "GradedProblem":
        """The problem with the candidates at these places. Clusters keep their numbers."""

        def kept[Value](values: tuple[Value, ...]) -> tuple[Value, ...]:
            return tuple(values[place] for place in places) if values else ()

        return replace(
            self,
            candidates=kept(self.candidates),
            labels=kept(self.labels),
            grades=kept(self.grades),
            num_chars=kept(self.num_chars),
            is_marked=kept(self.is_marked),
        )

    @property
    def is_graded(self) -> bool:
        """Whether it is known which cluster is correct, or that none is."""
        return self.given_grades is not None or self.problem.expected_answer is not None

    @cached_property
    def clusters(self) -> tuple[Cluster, ...]:
        """The clusters, sorted by their lowest sample."""
        return tuple(build_clusters(self.candidates, self.labels, problem=self.problem.text))

    @cached_property
    def label_of(self) -> Mapping[int, int | None]:
        """The cluster number of each sample index."""
        return {candidate.sample: label for candidate, label in zip(self.candidates, self.labels, strict=True)}

    @cached_property
    def has_scores(self) -> bool:
        """Whether any sample has both an answer and a score."""
        return any(cluster.scores for cluster in self.clusters)

    @property
    def is_tied(self) -> bool:
        """Whether two or more answers have the most votes."""
        sizes = sorted(map(len, self.clusters))
        return len(sizes) > 1 and sizes[-1] == sizes[-2]


def has_scores(problems: Iterable[GradedProblem]) -> bool:
    """Whether any sample has both an answer and a score."""
    return any(problem.has_scores for problem in problems)


@dataclass(frozen=True, slots=True)
class Graded:
    """All problems of a set of rows.

    Attributes:
        problems: sorted by id, with numbers inside an id compared as numbers.
        greedy: for each problem, whether its greedy sample is correct, if every problem has one; otherwise None. A
            greedy sample is the only row with temperature 0 among several. It is then not one of the candidates, which
            are samples from one distribution.
        num_rows: rows read, including greedy samples.
        num_greedy_kept: greedy samples among the candidates, because other problems have none.
        num_unlabelled: problems left out because their correct answer is not known.
        num_claims: rows that come with a grade, in problems with an expected answer.
        num_disagreements: such grades that differ from ours; ours are used.
        num_accepted_claims, num_right_claims: such rows that the files call correct, and those that we do.
        num_dropped_texts: solution texts that were not kept for the page.
        judged: what a judge decided; None without a judge.
        notes: what users should know about the problems, such as that they repeat.
    """

    problems: tuple[GradedProblem, ...]
    greedy: tuple[bool | None, ...]
    num_rows: int
    num_greedy_kept: int = 0
    num_unlabelled: int = 0
    num_claims: int = 0
    num_disagreements: int = 0
    num_dropped_texts: int = 0
    judged: JudgedAnswers | None = None
    notes: tuple[str, ...] = ()
    num_accepted_claims: int = 0
    num_right_claims: int = 0

    @property
    def has_scores(self) -> bool:
        return has_scores(self.problems)

    @property
    def has_rounds(self) -> bool:
        return any(candidate.round for problem in self.problems for candidate in problem.candidates)

    @property
    def num_nan_scores(self) -> int:
        return sum(problem.num_nan_scores for problem in self.problems)

    @property
    def num_samples(self) -> int:
        """Of the problems, with their greedy samples."""
        return sum(len(problem.candidates) for problem in self.problems) + len(self.greedy) - self.greedy.count(None)

    @property
    def num_missing_scores(self) -> int:
        """Samples without a score, with or without an answer."""
        return sum(not is_scored(candidate) for problem in self.problems for candidate in problem.candidates)


def grade_rows(
    rows: Iterable[Row],
    *,
    policy: Policy = Policy(),
    workers: int | None = None,
    last_number: bool = True,
    re_extract: bool = False,
    need_expected: bool = True,
    skip_unlabelled: bool = False,
    page_bytes: int = PAGE_BYTES,
    excerpt_chars: int = 0,
    limit: int | None = None,
    judge: Judge | None = None,
    join_copies: bool = True,
    why_missing: Callable[[], str] = str,
) -> Graded:
    """Cluster and grade sampled solutions.

    The result does not depend on the order of rows or the number of workers. Memory holds an answer and a score per
    row, and up to `page_bytes` of solution texts.

    Args:
        rows: in any order.
        policy: which answers are equal.
        workers: processes; None for one per core.
        last_number: use the last number of a text that does not mark its answer.
        re_extract: extract answers even from rows that have a predicted answer.
        need_expected: require an expected answer or a `symbolic_correct` for every problem.
        skip_unlabelled: leave out problems that have neither.
        page_bytes: UTF-8 bytes of solution text to keep; see `RowsByProblem`.
        excerpt_chars: characters to keep for a reranker; see `Excerpts`.
        limit: use only this many problems, in the order of their first rows; None for all.
        judge: compares answers with the expected one where Quorum cannot.
        join_copies: see `join_repeats`. Without it, every row keeps its id and its sample index.
        why_missing: once the rows are read, why `--references` left problems without an expected answer.

    Raises:
        InputError: no rows, a problem that cannot be graded, rows that contradict each other, or a row with Python code
            that has not been run.
    """
    collected = RowsByProblem(page_bytes, excerpt_chars)
    if limit is not None:
        rows = first_problems(rows, limit, problem_id=lambda row: row.id)
    with Pool(workers or num_workers()) as pool:
        rows = map(with_language, rows)
        for row, reading in with_readings(
            rows, pool=pool, policy=policy, last_number=last_number, re_extract=re_extract
        ):
            collected.add(row, reading)
        problems = sorted(collected.finish(), key=lambda problem: (natural_order(problem.id), problem.id))
        problems, notes = join_repeats(problems) if join_copies else (problems, [])
        num_problems = len(problems)
        _check(problems, need_expected=need_expected, skip_unlabelled=skip_unlabelled, why_missing=why_missing())
        if skip_unlabelled:
            problems = [problem for problem in problems if problem.can_be_graded]
        for problem in problems:
            settle_readings(problem)
            let_texts_answer(problem)
        num_greedy_kept = separate_greedy(problems)
        answers = ((problem.text, problem.answers, problem.expected) for problem in problems)
        groupings = list(pool.map(partial(group_answers, policy=policy), answers, alone_s=ALONE_S))
    verdicts, judged = judge_answers(problems, groupings, judge=judge, policy=policy)
    claims = Counter[tuple[bool, bool]]()
    results = []
    problems.reverse()
    for grouping, judged_clusters in zip(groupings, verdicts, strict=True):
        problem = problems.pop()  # frees its rows
        graded, greedy, own_claims = _grade(problem, grouping, judged_clusters, has_excerpts=excerpt_chars > 0)
        results.append((_with_other_convention(graded, problem, policy), greedy))
        claims.update(own_claims)
    return Graded(
        problems=tuple(graded for graded, _ in results),
        greedy=tuple(greedy for _, greedy in results),
        num_rows=collected.num_rows,
        num_greedy_kept=num_greedy_kept,
        num_unlabelled=num_problems - len(results),
        num_claims=claims.total(),
        num_disagreements=claims[True, False] + claims[False, True],
        num_accepted_claims=claims[True, True] + claims[True, False],
        num_right_claims=claims[True, True] + claims[False, True],
        num_dropped_texts=collected.num_dropped_texts,
        judged=judged,
        notes=tuple(notes),
    )


def with_enough_samples(graded: Graded, minimum: int) -> tuple[Graded, int]:
    """The problems with at least `minimum` samples, and the number of the others."""
    kept = [i for i, problem in enumerate(graded.problems) if len(problem.candidates) >= minimum]
    if not kept:
        most = max(len(problem.candidates) for problem in graded.problems)
        raise InputError(f"no problem has {minimum} samples; the most is {most}. Use --min-samples {most}.")
    problems, greedy = tuple(graded.problems[i] for i in kept), tuple(graded.greedy[i] for i in kept)
    num_excluded = len(graded.problems) - len(kept)
    return replace(graded, problems=problems, greedy=greedy), num_excluded


def check_independent(graded: Graded) -> None:
    """Raise InputError for samples of later rounds. Estimates for subsets and calibrations do not hold for them."""
    if graded.has_rounds:
        raise InputError(
            "this needs independent samples, but later rounds build on earlier ones. Sample without --method. "
            "`quorum report` compares the rounds with the plain vote."
        )


def _check(problems: Sequence[ProblemRows], *, need_expected: bool, skip_unlabelled: bool, why_missing: str) -> None:
    if not problems:
        raise InputError("there are no rows. Check the file names.")
    without = [problem for problem in problems if not problem.can_be_graded]
    has_others = len(without) < len(problems)
    if not need_expected or not without or (skip_unlabelled and has_others):
        return
    message = f"{len(without)} of {len(problems)} problems have no expected_answer"
    if why_missing:
        message += f": {why_missing}"
        if has_others:
            message += " Or leave such problems out with --skip-unlabelled."
    else:
        leave_out = "leave such problems out with --skip-unlabelled, " if has_others else ""
        first = without[0]
        name = f"{shown(first.text)} (id {shown(first.id)})" if first.text else shown(first.id)
        message += (
            f", the first is {name}. To fix it, {leave_out}add the field to one row of each problem, or add a grade "
            "(`symbolic_correct`) to its rows. --references joins expected answers from another file. "
            "`quorum rerank` chooses answers without grading them."
        )
    raise NeedsOption(message, ("--skip-unlabelled",)) if has_others else InputError(message)


def _grade(
    problem: ProblemRows, grouping: Grouping, verdicts: Mapping[int, bool], *, has_excerpts: bool
) -> tuple[GradedProblem, bool | None, list[tuple[bool, bool]]]:
    """The graded problem, whether its separate greedy sample is correct, and each given grade next to ours.

    Args:
        verdicts: of a judge, by cluster.
    """
    order, correct, given = problem.order, grouping.correct, None
    accepted = {label for label, accepts in verdicts.items() if accepts}
    grades: tuple[bool | None, ...] = ()
    if problem.expected is None and problem.given_grades:
        grades = tuple(problem.given_grades.get(sample) for sample in order)
        found, given = _correct_by_given_grades(grouping.labels, grades)
        correct, accepted = next(iter(found), None), set(found)
    elif grouping.grades:
        grades = tuple(
            grade or label in accepted for grade, label in zip(grouping.grades, grouping.labels, strict=True)
        )
        accepted = set(_correct_by_given_grades(grouping.labels, grades)[0])
    is_correct = {
        s: label is not None and (label == correct or label in accepted)
        for s, label in zip(order, grouping.labels, strict=True)
    }
    is_correct |= {s: bool(grade) for s, grade in zip(order, grades, strict=True)} if grouping.grades else {}
    num_votes = len(order) - (problem.greedy is not None)  # the greedy sample is the last one
    labels = grouping.labels[:num_votes]
    graded = GradedProblem(
        problem=Problem(problem.id, problem.text, problem.expected),
        candidates=tuple(problem.candidates[sample] for sample in order[:num_votes]),
        labels=labels,
        correct=correct if correct in labels else None,
        num_unknown=0 if verdicts else grouping.num_unknown,
        num_nan_scores=len(problem.nan_scores - {problem.greedy}),
        given_grades=given,
        also_correct=frozenset(accepted.intersection(label for label in labels if label is not None)),
        grades=grades[:num_votes],
        num_chars=tuple(problem.num_chars[sample] for sample in order[:num_votes]),
        is_marked=tuple(
            problem.readings[sample].is_marked and problem.candidates[sample].answer is not None
            for sample in order[:num_votes]
        ),
        excerpts=problem.excerpts if has_excerpts else None,
    )
    claims = [(grade, is_correct[sample]) for sample, grade in problem.given_grades.items()]
    greedy = None
    if problem.greedy is not None:
        given_grade = grades[-1] if grades else None
        greedy = is_correct[problem.greedy] if given_grade is None else given_grade
    return graded, greedy, [] if problem.expected is None else claims


def _with_other_convention(graded: GradedProblem, rows: ProblemRows, policy: Policy) -> GradedProblem:
    """The problem with its grades if answers in unfinished reasoning were treated in the other way."""
    unfinished = {c.sample: answer for c in graded.candidates if (answer := rows.readings[c.sample].unfinished_answer)}
    if not unfinished or rows.expected is None:
        return graded
    are_read = policy.unfinished_reasoning == "read"
    candidates = tuple(
        replace(c, answer=None if are_read else unfinished[c.sample]) if c.sample in unfinished else c
        for c in graded.candidates
    )
    grouping = group_answers((rows.text, tuple(c.answer for c in candidates), rows.expected), policy=policy)
    correct = grouping.correct if grouping.correct in grouping.labels else None
    accepted = frozenset(_correct_by_given_grades(grouping.labels, grouping.grades)[0] if grouping.grades else ())
    other = GradedProblem(graded.problem, candidates, grouping.labels, correct, also_correct=accepted)
    return replace(graded, num_unfinished=len(unfinished), other_convention=other)


def _correct_by_given_grades(
    labels: Sequence[int | None], grades: Sequence[bool | None]
) -> tuple[list[int], GivenGrades]:
    """The clusters whose graded samples are mostly correct, the largest first.

    Clusters are not merged just because the file grades both as correct: that would leak the solution into the vote.
    """
    grades_of: dict[int, list[bool | None]] = {}
    for label, grade in zip(labels, grades, strict=True):
        if label is not None:
            grades_of.setdefault(label, []).append(grade)
    distinct = {label: set(found) - {None} for label, found in grades_of.items()}
    correct = [label for label, found in grades_of.items() if found.count(True) > found.count(False)]
    given = GivenGrades(
        num_mixed=sum(len(found) == 2 for found in distinct.values()),
        num_ungraded=sum(not found for found in distinct.values()),
        num_other_correct=max(0, len(correct) - 1),
    )
    return sorted(correct, key=lambda label: (-len(grades_of[label]), label)), given


def natural_order(text: str) -> tuple[tuple[str, int, str], ...]:
    """A sort key that puts `p2` before `p10`."""
    parts = re.findall(r"([^0-9]*)([0-9]{0,18})", text)
    return tuple((word, int(number) if number else -1, number) for word, number in parts)
