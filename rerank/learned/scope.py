"""What a reranker was learned for. Its confidence is only calibrated there."""

import math
import re
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from statistics import fmean, median

import numpy as np

from quorum.reranking.learned.columns import MAX_MODELS, MODEL, column_feature
from quorum.reranking.learned.samples import Solutions
from quorum.samples.fields.parse import shown

TAIL = 0.005  # share of the samples on either side of a range
MARGIN = 0.25  # added to either side of a range, as a share of its width
MIN_MARGIN = math.log(1.5)
MAX_SHIFT = 0.75  # of the mean over many problems, in standard deviations
MIN_SHIFT = 0.1
MIN_PROBLEMS = 20  # to tell a shift from chance

_SYMBOLS = re.compile(r"\\[a-zA-Z]+|[\^_{}=]")


@dataclass(frozen=True, slots=True)
class Statistic:
    """Something that differs between kinds of problems or models.

    Attributes:
        values: on a logarithmic scale, for a problem or for each of its solutions.
        more, less: what to say if they are too high or too low.
        needs: the feature without which the statistic does not matter.
    """

    values: Callable[[Solutions], list[float]]
    more: str
    less: str
    needs: str | None = None


def _of_question(count: Callable[[str], int]) -> Callable[[Solutions], list[float]]:
    return lambda solutions: [math.log1p(count(solutions.problem))] if solutions.problem else []


STATISTICS = {
    "log_problem_chars": Statistic(_of_question(len), "longer problems", "shorter problems"),
    "log_problem_symbols": Statistic(
        _of_question(lambda text: len(_SYMBOLS.findall(text))), "problems with more formulas", "fewer formulas"
    ),
    "log_solution_chars": Statistic(
        lambda solutions: [math.log1p(excerpt.num_chars) for excerpt in solutions.excerpts],
        "longer solutions",
        "shorter solutions",
        needs="wordier",
    ),
    "log_tokens": Statistic(
        lambda solutions: [math.log1p(c.num_tokens) for c in solutions.candidates if c.num_tokens is not None],
        "longer solutions",
        "shorter solutions",
        needs="tokens",
    ),
}


@dataclass(frozen=True, slots=True)
class Range:
    """The values of a statistic: their limits, and the mean and standard deviation over problems."""

    low: float
    high: float
    mean: float
    std: float


@dataclass(frozen=True, slots=True)
class Scope:
    """The conditions under which a confidence was calibrated.

    Attributes:
        min_samples, max_samples: per problem; 0 if unknown.
        models: the generators; empty if unknown.
        ranges: by the name of a statistic, or of a column's feature.
    """

    min_samples: int = 0
    max_samples: int = 0
    models: tuple[str, ...] = ()
    ranges: dict[str, Range] = field(default_factory=dict)

    @classmethod
    def of(cls, problems: Sequence[Solutions], features: Collection[str]) -> "Scope":
        """The scope of a reranker with these features that has learned from subsets of these problems."""
        models = {c.model for problem in problems for c in problem.candidates if c.model}
        names = [
            name for name, statistic in STATISTICS.items() if statistic.needs is None or statistic.needs in features
        ]
        names += [name for name in features if name.partition(":")[0] in ("score", "token_prob")]
        values = {name: [found for p in problems if (found := _statistic(name).values(p))] for name in names}
        return cls(
            min_samples=1,
            max_samples=max(len(problem.candidates) for problem in problems),
            models=tuple(sorted(models)) if len(models) <= MAX_MODELS else (),
            ranges={name: _range(found, is_log=name in STATISTICS) for name, found in values.items() if found},
        )

    def outside_setup(self, num_samples: int | None, models: Collection[str]) -> str | None:
        """What differs from the conditions, of what is known before sampling; None if nothing does."""
        if not self.max_samples:
            return "its file does not say what it was trained on"
        known = set(map(_short_name, self.models))
        if known and (others := sorted(model for model in models if _short_name(model) not in known)):
            more = f" and {len(self.models) - 1} other models" if len(self.models) > 1 else ""
            return f"it was trained on samples of {shown(self.models[0])}{more}, not of {shown(others[0])}"
        if num_samples is not None and not self.min_samples <= num_samples <= self.max_samples:
            side = "more" if num_samples > self.max_samples else "fewer"
            return (
                f"it was trained on {self.min_samples} to {self.max_samples} samples per problem, and there are {side}"
            )
        return None

    def outside(self, solutions: Solutions, features: Collection[str]) -> str | None:
        """What differs from the conditions for one problem, in the same words for every problem; None if nothing."""
        candidates = solutions.candidates
        if found := self.outside_setup(len(candidates), {c.model for c in candidates if c.model}):
            return found
        for feature in filter(None, map(column_feature, features)):
            if all(map(math.isnan, feature.values(candidates))):
                source = "the names of their models" if feature.name.startswith(MODEL) else feature.source
                return f"it learned from samples with {source}, and these have none"
        for name, known in self.ranges.items():
            statistic = _statistic(name)
            if (values := statistic.values(solutions)) and not known.low <= (middle := median(values)) <= known.high:
                return f"it has not seen such data ({statistic.more if middle > known.high else statistic.less})"
        return None

    def shifted(self, problems: Sequence[Solutions]) -> str | None:
        """How many problems differ on average from those it learned from, although each may be in range."""
        for name, known in self.ranges.items():
            statistic = _statistic(name)
            means = [fmean(values) for problem in problems if (values := statistic.values(problem))]
            if len(means) >= MIN_PROBLEMS:
                shift, error = fmean(means) - known.mean, float(np.std(means)) / len(means) ** 0.5
                if abs(shift) - 2 * error > max(MAX_SHIFT * known.std, MIN_SHIFT):
                    return f"these samples differ from its own ({statistic.more if shift > 0 else statistic.less})"
        return None


def is_statistic(name: str) -> bool:
    return name in STATISTICS or column_feature(name) is not None


def _statistic(name: str) -> Statistic:
    if (feature := column_feature(name)) is None:
        return STATISTICS[name]
    return Statistic(
        lambda solutions: [value for value in feature.values(solutions.candidates) if not math.isnan(value)],
        f"higher {feature.source}",
        f"lower {feature.source}",
    )


def _range(values: Sequence[Sequence[float]], *, is_log: bool) -> Range:
    """The range of the values of all problems, with a margin for those that did not happen to occur."""
    low, high = np.quantile(np.concatenate(values), [TAIL, 1 - TAIL]).tolist()
    margin, means = max(MARGIN * (high - low), MIN_MARGIN * is_log), list(map(fmean, values))
    return Range(*(round(x, 4) for x in (low - margin, high + margin, fmean(means), float(np.std(means)))))


def _short_name(model: str) -> str:
    """`qwen3-8b` for a folder, a repository or a server's model of that name."""
    parts = [part for part in re.split(r"[/#\\]|^vllm:|^openai:", model.lower()) if part]
    return "/".join(parts[-2:] if parts[-1:] == ["model"] else parts[-1:])
