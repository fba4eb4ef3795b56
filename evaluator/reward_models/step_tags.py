"""Process reward models that are language models: after each step of a solution they write `+` or `-`.

Two formats are in use. Math-Shepherd (arXiv:2312.08935) gives the verdict at a tag after each step. RLHFlow's models
read each step as the user's message and reply with the verdict. A model's files name neither, so a short trial shows
whether it knows one of them.
"""

import math
from bisect import bisect_right
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import accumulate
from typing import Any

from quorum.evaluator.reward_models.formats import MATH_SHEPHERD, RLHFLOW, RLHFLOW_ORM
from quorum.evaluator.reward_models.scale import steps_of
from quorum.evaluator.verdict import score_of
from quorum.models.prompts import TokenIds
from quorum.models.pytorch.token_trees import reads_of
from quorum.samples.rows import StepScore, reduced

TAG = "ки"  # Math-Shepherd's
GOOD, BAD = "+", "-"
_PLACE = "\ue000"  # stands for a verdict while a template is filled; no font or text uses it
_TRIAL = ("What is 1 + 1?", "1 + 1 = 2")
_LEAST_SHARE = 0.5  # of the probability, on the two verdicts; other models write something else there


@dataclass(frozen=True, slots=True)
class TaggedSolution:
    """A solution in tokens, and the places after which the model gives its verdicts."""

    tokens: TokenIds
    places: tuple[int, ...]


Format = Callable[[Any, str, Sequence[str], str], TaggedSolution]


def tagged(tokenizer: Any, problem: str, steps: Sequence[str], separator: str) -> TaggedSolution:
    """The solution as one text with a tag after each step, at which the model predicts the verdict."""
    text, ends = f"{problem} ", []
    for step in steps:
        text += f"{step} {TAG}"
        ends.append(len(text) - 1)
        text += separator
    return _placed(tokenizer, text[: ends[-1] + 1], ends, special=True, before=0)


def in_turns(tokenizer: Any, problem: str, steps: Sequence[str], separator: str) -> TaggedSolution:
    """The solution as a conversation in which the model's replies are the verdicts."""
    messages = []
    for number, step in enumerate(steps):
        content = step if number else f"{problem} {step}"
        messages += [{"role": "user", "content": content}, {"role": "assistant", "content": _PLACE}]
    text = tokenizer.apply_chat_template(messages, tokenize=False)
    ends = [place for place, character in enumerate(text) if character == _PLACE]
    return _placed(tokenizer, text.replace(_PLACE, GOOD)[: ends[-1] + 1], ends, special=False, before=1)


class StepTagModel:
    """Scores solutions by the verdicts on their steps.

    Args:
        reader: runs the model.
        make: puts solutions into the model's format.
        step_score: how the scores of the steps become one score; None follows the model's authors.
        is_outcome: the model judges the whole solution in one turn.
    """

    def __init__(
        self,
        reader: Any,
        tokenizer: Any,
        make: Format,
        *,
        step_score: StepScore | None = None,
        is_outcome: bool = False,
    ) -> None:
        self.reader = reader
        self._tokenizer = tokenizer
        self._make = make
        self.format = MATH_SHEPHERD if make is tagged else RLHFLOW_ORM if is_outcome else RLHFLOW
        self.step_score = step_score or self.format.step_score
        self._verdicts = [tokenizer(text, add_special_tokens=False)["input_ids"][-1] for text in (GOOD, BAD)]

    def logprobs(self, problem: str, solutions: Sequence[str]) -> list[list[tuple[float, float]] | None]:
        """For each step of each solution, the log-probabilities of both verdicts; None if it exceeds the context."""
        texts = {text: self._steps(text) for text in solutions}
        made = {text: self._make(self._tokenizer, problem, *steps) for text, steps in texts.items() if steps[0]}
        fitting = {text: one for text, one in made.items() if self.reader.fits([one.tokens])}
        if not fitting:
            return [None] * len(solutions)
        places = [(number, place) for number, one in enumerate(fitting.values()) for place in one.places]
        rows = [
            (*place, token, 2 * number + label)
            for number, place in enumerate(places)
            for label, token in enumerate(self._verdicts)
        ]
        sums = self.reader.sums([one.tokens for one in fitting.values()], reads_of(rows, num_sums=2 * len(places)))
        pairs = iter(zip(sums[0::2], sums[1::2], strict=True))
        found = {text: [next(pairs) for _ in one.places] for text, one in fitting.items()}
        return [found.get(text) for text in solutions]

    def _steps(self, solution: str) -> tuple[list[str], str]:
        return ([solution], "") if self.format == RLHFLOW_ORM and solution.strip() else steps_of(solution)

    def scores(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """The score of each solution from those of its steps; None if it is empty or exceeds the context."""
        return [
            None if steps is None else reduced([score_of(*pair) for pair in steps], self.step_score)
            for steps in self.logprobs(problem, solutions)
        ]


def find_step_tags(
    reader: Any, tokenizer: Any, *, step_score: StepScore | None = None, is_outcome: bool = False
) -> StepTagModel | None:
    """The process reward model that a language model is; None if it knows neither format."""
    formats: list[Format] = [tagged, *([in_turns] if tokenizer.chat_template else [])]
    for make in formats:
        model = StepTagModel(reader, tokenizer, make, step_score=step_score, is_outcome=is_outcome)
        (steps,) = model.logprobs(_TRIAL[0], [_TRIAL[1]])
        if steps and sum(map(math.exp, steps[0])) > _LEAST_SHARE:
            return model
    return None


def _placed(tokenizer: Any, text: str, ends: Sequence[int], *, special: bool, before: int) -> TaggedSolution:
    """Tokenize a text, and find the tokens that hold some of its characters, or those before them."""
    encoded = tokenizer(text, add_special_tokens=special, return_offsets_mapping=True)
    starts = list(accumulate((start for start, _ in encoded["offset_mapping"]), max))  # special tokens start at 0
    places = tuple(bisect_right(starts, end) - 1 - before for end in ends)
    return TaggedSolution(tuple(encoded["input_ids"]), places)
