"""Notice solutions that are filed under the wrong problem, as after a wrong reshape of a batch.

Such a file shows a large gain from reranking, because any evaluator can tell that a solution is off topic.
"""

import itertools
import math
import random
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence

from quorum.reranking.grading.grade import GradedProblem
from quorum.samples.fields.parse import shown
from quorum.samples.rows import Row

NUM_SOLUTIONS = 200  # compared with the problems
MAX_PROBLEMS = 2_000  # the first ones, whose solutions are compared
TEXT_CHARS = 1_000  # from the start of a text, where a solution restates its problem
MIN_WORDS = 4  # of a problem
MIN_FIT = 0.5  # share of another problem's words that a solution repeats, weighted by their rarity
MIN_SHARE = 0.1  # of the solutions; similar problems cause a few false matches
MIN_MISFITS = 3
MAX_CHANCE_DIGITS = 3
MAX_SHIFT = 3  # problems between an answer and its expected answer
_WORD = re.compile(r"\d+|[a-z\u00c0-\u04ff]{3,}|[\u3040-\u9fff\uac00-\ud7af]")


class Misfits:
    """Keeps the beginnings of some solutions while rows are read, and then compares them with all problems."""

    def __init__(self) -> None:
        self._solutions: list[tuple[str, int, str]] = []  # id, sample, text
        self._problems: dict[str, str] = {}

    def watch(self, rows: Iterable[Row]) -> Iterator[Row]:
        """The same rows."""
        draw, num_seen = random.Random(0).random, 0
        for row in rows:
            if row.id not in self._problems and len(self._problems) < MAX_PROBLEMS:
                self._problems[row.id] = row.problem[-TEXT_CHARS:]
            if row.generation and row.id in self._problems:
                num_seen += 1
                place = num_seen - 1 if num_seen <= NUM_SOLUTIONS else int(draw() * num_seen)  # reservoir sampling
                if place < NUM_SOLUTIONS:
                    self._solutions[place : place + 1] = [(row.id, row.sample, row.generation[:TEXT_CHARS])]
            yield row

    def notes(self, problems: Sequence[GradedProblem]) -> list[str]:
        """A warning if many solutions fit another problem better than their own, by their words or their answers."""
        by_id = {problem.problem.id: problem for problem in problems}
        found = self._by_words(by_id) or _by_answers([by_id[name] for name in self._problems if name in by_id])
        advice = "Check how samples were assigned to problems; until then, no number of this report holds."
        return [f"{found} {advice}"] if found else []

    def _by_words(self, problems: Mapping[str, GradedProblem]) -> str | None:
        """A right solution fits its problem, even if its result is a number in another one."""
        words = {name: set(_WORD.findall(text.lower())) for name, text in self._problems.items()}
        problems_with: dict[str, list[str]] = {}
        for name, found in words.items():
            for word in found if len(found) >= MIN_WORDS else ():
                problems_with.setdefault(word, []).append(name)
        weights = {word: math.log(len(words) / len(names)) for word, names in problems_with.items()}
        totals = {name: math.fsum(weights.get(word, 0.0) for word in found) for name, found in words.items()}
        misfits = []
        for name, sample, text in self._solutions:
            if name in problems and problems[name].is_correct(problems[name].label_of.get(sample)):
                continue
            fits: dict[str, float] = {}
            own_words = set(_WORD.findall(text.lower()))
            for word in sorted(word for word in own_words if weights.get(word)):
                for other in problems_with[word]:
                    fits[other] = fits.get(other, 0.0) + weights[word]
            best = max(fits, key=lambda other: fits[other] ** 2 / totals[other], default=name)
            if name != best and len(words[name]) >= MIN_WORDS and totals[name]:
                own, other_fit = fits.get(name, 0.0), fits[best] / totals[best]
                is_closer = other_fit >= MIN_FIT and own / totals[name] < other_fit / 2 and own < fits[best] / 2
                if is_closer and not _may_be_chance((own_words & words[best]) - words[name]):
                    misfits.append((name, best))
        if len(misfits) < max(MIN_MISFITS, MIN_SHARE * len(self._solutions)):
            return None
        name, best = misfits[0]
        return (
            f"{len(misfits)} of {len(self._solutions)} solutions that were checked fit another problem than their own: "
            f"one of problem {shown(name)} reads like a solution to problem {shown(best)}."
        )


def _may_be_chance(shared: set[str]) -> bool:
    """Whether two texts share only a few small numbers, as any two in a set of generated problems may."""
    return all(map(str.isdecimal, shared)) and sum(map(len, shared)) <= MAX_CHANCE_DIGITS


def _by_answers(problems: Sequence[GradedProblem]) -> str | None:
    """Compare the answers to each problem with the expected answers of its neighbours, as plain text."""
    problems = [problem for problem in problems if problem.problem.expected_answer is not None]
    expected = [problem.problem.expected_answer for problem in problems]
    answers = [Counter(candidate.answer for candidate in problem.candidates) for problem in problems]

    def share(shift: int) -> float:
        pairs = ((found, expected[(i + shift) % len(expected)]) for i, found in enumerate(answers))
        return math.fsum(found[wanted] / found.total() for found, wanted in pairs) / len(answers)

    if len(set(expected)) < 2 * MIN_MISFITS:
        return None
    shift = max((shift for shift in range(-MAX_SHIFT, MAX_SHIFT + 1) if shift), key=share)
    own = math.fsum(sum(problem.is_right) / len(problem.is_right) for problem in problems) / len(problems)
    chance = max(Counter(expected).values()) / len(expected)
    if share(shift) < max(2 * own, chance) + max(MIN_SHARE, MIN_MISFITS / len(problems)):
        return None
    if own >= MIN_SHARE and _count_up(expected):  # being off by one then gives a neighbour's answer too
        return None
    place = f"{abs(shift)} {'later' if shift > 0 else 'earlier'}"
    return (
        f"The solutions fit other problems than their own: {own:.0%} have their own problem's expected answer, but "
        f"{share(shift):.0%} have that of the problem {place} in the file."
    )


def _count_up(answers: Sequence[str | None]) -> bool:
    """Whether most answers are whole numbers close to the one before, as in generated problems."""
    numbers = [int(answer) for answer in answers if answer and answer.isdecimal() and len(answer) < 10]
    return 2 * sum(abs(a - b) <= MAX_SHIFT for a, b in itertools.pairwise(numbers)) > len(answers)
