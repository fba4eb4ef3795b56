"""How the numbers that a reward model gives become scores, whether it runs here or on a server."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Self

from quorum.errors import InputError
from quorum.samples.rank_scores import reward_score, sigmoid

ONLY_RANKS = (
    "gives {}, not probabilities, so its scores only rank solutions. `quorum calibrate` changes that for a model "
    "folder."
)
RAW_REWARDS, PRODUCTS = ONLY_RANKS.format("rewards"), ONLY_RANKS.format("products over steps")
STEP_MARKER = "<extra_0>"  # Qwen's process reward models give their verdict on a step at this token
_IS_CORRECT = re.compile(r"correct|right|true|positive|good|yes|accept\w*|chosen|pass|valid|\+", re.IGNORECASE)
_IS_WRONG = re.compile(r"incorrect|wrong|false|negative|bad|no|reject\w*|fail|invalid|-", re.IGNORECASE)
_ACTIVATIONS = ("activation_fn", "sbert_ce_default_activation_function")  # of sentence-transformers


@dataclass(frozen=True, slots=True)
class RewardScale:
    """How a reward model's numbers become a score in [0, 1].

    Attributes:
        correct: which of two labels means "correct"; None for a model with one number.
        is_probability: whether the score estimates P(correct). If not, it is a `RankScore`.
        mean, std: those of the rewards in training, if the model's configuration has them.
    """

    correct: int | None = None
    is_probability: bool = False
    mean: float = 0.0
    std: float = 1.0

    @classmethod
    def from_config(cls, config: Any, *, name: str, num_labels: int | None = None) -> Self:
        """Read the scale from a model's configuration.

        Args:
            num_labels: of the model's head, if the configuration does not tell it.

        Raises:
            InputError: the model has more than two labels.
        """
        labels: Mapping[int, str] = getattr(config, "id2label", None) or {}
        number = num_labels or len(labels)
        if number > 2:
            raise InputError(
                f"{name}: the model has {number} labels ({', '.join(map(str, labels.values()))}). An evaluator has "
                "one, a reward, or two, for correct and incorrect solutions."
            )
        if number == 2:
            return cls(correct=correct_label([labels.get(0, ""), labels.get(1, "")]), is_probability=True)
        own = getattr(config, "sentence_transformers", None) or {}
        activation = own.get(_ACTIVATIONS[0]) or getattr(config, _ACTIVATIONS[1], None) or ""
        is_probability = (
            activation.endswith("Sigmoid") or getattr(config, "problem_type", None) == "multi_label_classification"
        )
        mean, std = getattr(config, "mean", None), getattr(config, "std", None)  # OpenRLHF's names
        return cls(is_probability=is_probability, mean=mean or 0.0, std=std or 1.0)

    def score(self, numbers: Sequence[float]) -> float:
        """The score for the outputs of the model's head before any activation; NaN if one is not a number."""
        if self.correct is None:
            reward = (numbers[0] - self.mean) / self.std
            return sigmoid(reward) if self.is_probability else reward_score(reward)
        return sigmoid(numbers[self.correct] - numbers[1 - self.correct])


def correct_label(names: Sequence[str]) -> int:
    """Which of two labels means "correct", by their names; the second, as with labels 0 and 1, if these do not tell.

    A name that is unknown is empty.
    """
    first, second = (name.strip() for name in names)
    return 0 if _IS_CORRECT.fullmatch(first) or _IS_WRONG.fullmatch(second) else 1


def steps_of(solution: str) -> tuple[list[str], str]:
    """The steps of a solution, and the line breaks between them: paragraphs, or lines if there is only one."""
    separator = "\n\n" if "\n\n" in solution.strip() else "\n"
    return [step.strip() for step in solution.split(separator) if step.strip()], separator
