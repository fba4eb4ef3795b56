"""What to know before trusting the numbers of a report."""

from collections.abc import Sequence
from dataclasses import replace

from quorum.reranking.clusters import is_scored
from quorum.reranking.display.numbers import counted
from quorum.reranking.estimators.estimates import estimate
from quorum.reranking.graded import has_rank_scores
from quorum.reranking.grading.grade import Graded, GradedProblem
from quorum.reranking.grading.retries import is_sampled_until_right
from quorum.reranking.grading.summary import repeats_grades
from quorum.reranking.strategy_selector import SOFTMAX


def caveats(graded: Graded, n: int) -> list[str]:
    """The warnings that apply, a sentence or two each.

    Args:
        n: the largest number of samples that every problem has.
    """
    problems, warnings = graded.problems, []
    num_mixed = sum(len({c.model for c in p.candidates if c.model is not None}) > 1 for p in problems)
    if num_mixed:
        warnings.append(
            f"The samples come from several models, in {num_mixed:,} of {counted(len(problems), 'problem')}. Accuracy "
            "with n samples therefore means n samples picked at random from these models, not n samples of one model."
        )
    if graded.num_unlabelled:
        warnings.append(
            f"Left out {counted(graded.num_unlabelled, 'problem')} with neither an expected answer nor a "
            "`symbolic_correct` (--skip-unlabelled)."
        )
    counts = [len(p.candidates) for p in problems]
    if min(counts) < max(counts):
        warnings.append(
            f"Problems have {min(counts)} to {max(counts)} samples. Accuracies use up to {n}, the number that every "
            f"problem has.{_remedy(problems)} Difficulty, confidence, score quality and the answers selected for each "
            "problem are based on all samples."
        )
    if graded.num_disagreements:
        warnings.append(
            f"{graded.num_disagreements:,} of {graded.num_claims:,} grades in the files differ from Quorum's. This "
            "report uses Quorum's."
        )
    if graded.num_nan_scores and not any(is_scored(c) for p in problems for c in p.candidates):
        warnings.append(
            f"All {graded.num_nan_scores:,} scores are NaN, so reranking is not measured. Whatever computed them "
            "failed."
        )
    if graded.has_scores and repeats_grades(problems):
        warnings.append(
            "The scores are all 0 or 1, and nearly always equal the grades. If they were computed from the expected "
            "answers, every gain of reranking here is an illusion."
        )
    if has_rank_scores(problems):
        warnings.append(f"{SOFTMAX} Scoring rules are left out, and stopping rules count only votes.")
    if graded.has_scores and graded.num_missing_scores:
        warnings.append(
            f"{counted(graded.num_missing_scores, 'sample')} without a score ({graded.num_nan_scores:,} NaN). They "
            "vote, and count with the mean score of their problem."
        )
    return [
        *warnings,
        *_cut_off(graded),
        *_unfinished(graded, n),
        *_greedy_warnings(graded),
        *_given_grades(graded),
        *_judged(graded, n),
    ]


def _remedy(problems: Sequence[GradedProblem]) -> str:
    """The minimum number of samples with which a report uses most samples, if that leaves out any problem."""
    counts = [len(problem.candidates) for problem in problems]

    def num_used(minimum: int) -> int:
        return minimum * sum(count >= minimum for count in counts)

    best = max(sorted(set(counts), reverse=True), key=num_used)
    num_excluded = sum(count < best for count in counts)
    if not num_excluded or is_sampled_until_right(problems):  # only the hard problems would stay
        return ""
    others = _accuracies([problem for problem in problems if len(problem.candidates) >= best], best)
    return f" Add `--min-samples {best}` to leave out {counted(num_excluded, 'problem')} with fewer. Then {others}"


def _cut_off(graded: Graded) -> list[str]:
    cut_off = [c for problem in graded.problems for c in problem.candidates if c.is_cut_off]
    if not cut_off:
        return []
    total, num_silent = sum(len(p.candidates) for p in graded.problems), sum(c.answer is None for c in cut_off)
    return [
        f"{len(cut_off):,} of {counted(total, 'sample')} {'was' if len(cut_off) == 1 else 'were'} cut off. Such a "
        f"sample votes only with an answer that it marked before, which leaves {num_silent:,} without a vote."
    ]


def _unfinished(graded: Graded, n: int) -> list[str]:
    """How many samples depend on the convention for reasoning that never ends, and the accuracy with the other one."""
    others = [problem.other_convention for problem in graded.problems if problem.other_convention is not None]
    if not others:
        return []
    samples = counted(sum(problem.num_unfinished for problem in graded.problems), "sample")
    are_read = sum(p.labels.count(None) for p in others) > sum(
        p.labels.count(None) for p in graded.problems if p.other_convention is not None
    )
    now, option = ("counts", "skip") if are_read else ("does not count", "read")
    return [
        f"In {samples}, the only answer is marked in reasoning that never ends, as when a sampler stops at the first "
        f"box. Here it {now}. With `--unfinished-reasoning {option}`, "
        + _accuracies([problem.other_convention or problem for problem in graded.problems], n)
    ]


def _accuracies(problems: Sequence[GradedProblem], n: int) -> str:
    found = {(e.name, e.n): e.mean for e in estimate(problems, sample_sizes=sorted({1, n}), ks=(1,), top_ns=(1,))}
    vote = f", and the majority vote over {n} on {found['maj1', n]:.1%}" if n > 1 else ""
    return f"a single sample is right on {found['pass', 1]:.1%} of problems{vote}."


def _greedy_warnings(graded: Graded) -> list[str]:
    if any(is_correct is not None for is_correct in graded.greedy):
        return [
            "Each problem has a greedy sample (temperature 0), which does not vote. Pass@1 is the accuracy of the "
            "greedy samples, Mean@1 the average accuracy of the others."
        ]
    if graded.num_greedy_kept:
        return [
            f"Only {graded.num_greedy_kept:,} of {counted(len(graded.problems), 'problem')} have a greedy sample "
            "(temperature 0), so greedy samples vote like the others, and Pass@1 is the average over all samples."
        ]
    return []


def _given_grades(graded: Graded) -> list[str]:
    """How problems without an expected answer were graded, if there are any."""
    found = [problem.given_grades for problem in graded.problems if problem.given_grades is not None]
    if not found:
        return []
    text = (
        f"No expected answer for {len(found):,} of {counted(len(graded.problems), 'problem')}. These are graded by the "
        "`symbolic_correct` of their rows."
    )
    if num_mixed := sum(given.num_mixed for given in found):
        text += f" In {counted(num_mixed, 'cluster')} with contradictory grades, the majority of the grades decides."
    if num_ungraded := sum(given.num_ungraded for given in found):
        text += f" Counted as wrong: {counted(num_ungraded, 'cluster')} without a grade."
    return [text]


def _judged(graded: Graded, n: int) -> list[str]:
    """How many grades come from a judge, and the accuracy without them."""
    if graded.judged is None:
        return []
    judged, num_samples = graded.judged, sum(len(problem.candidates) for problem in graded.problems)
    text = (
        f"The judge {judged.judge} graded {judged.num_samples:,} of {counted(num_samples, 'sample')}, whose answers "
        f"Quorum cannot compare with the expected one, and accepted {judged.num_accepted:,}."
    )
    if judged.num_accepted:
        strict = [replace(problem, also_correct=frozenset()) for problem in graded.problems]
        text += f" Without its verdicts, {_accuracies(strict, n)}"
    if judged.num_unclear:
        text += f" Its reply on {counted(judged.num_unclear, 'answer')} was neither yes nor no; these count as wrong."
    return [text]
