"""Reward models from the hub: classifiers of whole solutions, and process reward models that score each step.

A chat model reads the problem as the user's message and the solution as the assistant's. An encoder reads both as a
pair, and other models as one text. Some families need more; see `quorum.evaluator.reward_models.formats`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Self

import torch

from quorum.evaluator.calibration import calibration_of
from quorum.evaluator.generative.reply_evaluator import Calibrate
from quorum.evaluator.reward_models.formats import PLAIN, QWEN_PRM, QWEN_RM, SKYWORK_PRM, RewardFormat, format_by_name
from quorum.evaluator.reward_models.heads import load_reward_model
from quorum.evaluator.reward_models.scale import PRODUCTS, RAW_REWARDS, STEP_MARKER, RewardScale, steps_of
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.loading import LoadedModel, evaluator_precision, threads_for
from quorum.models.pytorch.batches import split_padded
from quorum.models.pytorch.reader import TOKENS_PER_BATCH_CPU, TOKENS_PER_BATCH_GPU
from quorum.samples.fields.chat import bare_solution
from quorum.samples.rows import StepScore, reduced

TokenFields = Mapping[str, list[int]]  # what a tokenizer returns


@dataclass(frozen=True, slots=True)
class EncodedSolution:
    """A solution as the inputs of a reward model.

    Attributes:
        fields: `input_ids` and whatever else the tokenizer adds.
        places: the tokens at which the model scores a step; empty if it scores the whole text.
    """

    fields: TokenFields
    places: tuple[int, ...] = ()

    def __len__(self) -> int:
        return len(self.fields["input_ids"])


class SolutionEncoder:
    """Turns problems and solutions into a reward model's inputs.

    Args:
        has_steps: the model gives numbers for each token, so that each step can be scored.
    """

    def __init__(self, tokenizer: Any, format: RewardFormat, *, has_steps: bool) -> None:
        self._tokenizer, self._format = tokenizer, format
        self.has_steps = has_steps
        self._marker = tokenizer.get_vocab().get(STEP_MARKER)

    def __call__(self, problem: str, solution: str) -> EncodedSolution:
        if self._format == SKYWORK_PRM:
            return self._lines(problem, solution)
        if self.has_steps:
            steps, separator = steps_of(solution)
            return (
                self._marked(problem, steps) if self._marker is not None else self._separated(problem, steps, separator)
            )
        if self._tokenizer.chat_template:
            return EncodedSolution(self._chat(problem, solution))
        if _separates_pairs(self._tokenizer):
            return EncodedSolution(self._tokenizer(problem, solution))
        return EncodedSolution(self._tokenizer(f"{problem}\n{solution}{self._tokenizer.eos_token or ''}"))

    def _chat(self, problem: str, solution: str) -> TokenFields:
        text = self._tokenizer.apply_chat_template(self._format.messages(problem, solution), tokenize=False)
        fields: TokenFields = self._tokenizer(text, add_special_tokens=False)
        return fields

    def _marked(self, problem: str, steps: Sequence[str]) -> EncodedSolution:
        """The steps, each with the marker of Qwen's models after it."""
        fields = self._chat(problem, "".join(f"{step}{STEP_MARKER}" for step in steps))
        places = (place for place, token in enumerate(fields["input_ids"]) if token == self._marker)
        return EncodedSolution(fields, tuple(places))

    def _separated(self, problem: str, steps: Sequence[str], separator: str) -> EncodedSolution:
        """The problem and the steps, each with line breaks after it, as TRL's PRMTrainer joins them."""
        start = self._tokenizer.bos_token_id
        tokens = [*([] if start is None else [start]), *self._plain(problem)]
        places = []
        for step in steps:
            tokens += self._plain(step) + self._plain(separator)
            places.append(len(tokens) - 1)
        return EncodedSolution({"input_ids": tokens}, tuple(places))

    def _lines(self, problem: str, solution: str) -> EncodedSolution:
        """Each line as a step, even an empty one, scored at its line break. Source: skywork-o1-prm-inference."""
        tokens, places = self._plain(f"{self._tokenizer.bos_token or ''}{problem}\n"), []
        line_break = self._plain("\n")[-1]
        for line in solution.split("\n"):
            tokens += [*self._plain(line), line_break]
            places.append(len(tokens) - 1)
        return EncodedSolution({"input_ids": tokens}, tuple(places))

    def _plain(self, text: str) -> list[int]:
        tokens: list[int] = self._tokenizer(text, add_special_tokens=False)["input_ids"]
        return tokens


class RewardModel(BaseEvaluator):
    """An evaluator that runs a reward model in this process.

    Args:
        loaded: the model.
        has_steps: it gives numbers for each token.
        format: what the model expects; None finds it out.
        step_score: how the scores of the steps become one score; None follows the format.
        calibrate: maps scores to probabilities; None keeps them.
    """

    name: str
    num_tokens: int

    def __init__(
        self,
        loaded: LoadedModel,
        *,
        has_steps: bool = False,
        format: RewardFormat | None = None,
        step_score: StepScore | None = None,
        calibrate: Calibrate | None = None,
    ) -> None:
        self.model = loaded.model
        self.name = loaded.name
        self.num_tokens = 0
        self.format = format or _format_of(loaded, has_steps=has_steps)
        self._step_score = step_score or self.format.step_score
        self._calibrate = calibrate
        self._pad: int | None = loaded.model.config.get_text_config().pad_token_id
        self._max_tokens = _max_tokens(loaded)
        self._scale = RewardScale.from_config(
            loaded.model.config, name=loaded.name, num_labels=_num_labels(loaded.model)
        )
        # A model with one number for each token scores steps, or like Qwen2.5-Math-RM the whole text at the last token.
        has_rewards = has_steps and self._scale.correct is None
        self._reads_last = has_rewards and self.format != SKYWORK_PRM and not _is_process_model(loaded.model.config)
        if has_rewards and not self._reads_last:
            self._scale = replace(self._scale, is_probability=True)
        self._encode = SolutionEncoder(loaded.tokenizer, self.format, has_steps=has_steps and not self._reads_last)

    @classmethod
    def from_pretrained(
        cls,
        name: str,
        *,
        device: str | None = None,
        precision: str | None = None,
        step_score: StepScore | None = None,
        calibrated: bool = True,
    ) -> Self:
        """Load a reward model from a folder or from the Hugging Face hub.

        Raises:
            InputError: see `load_model`; or the model has more than two labels.
        """
        loaded, has_steps = load_reward_model(name, device=device, dtype=precision or evaluator_precision(name, device))
        calibration = calibration_of(loaded.card, name=name) if calibrated else None
        calibrate = calibration.scores if calibration else None
        format = PLAIN if calibration and loaded.card and loaded.card.reward_format is None else None
        return cls(loaded, has_steps=has_steps, format=format, step_score=step_score, calibrate=calibrate)

    @property
    def scores_steps(self) -> bool:
        return self._encode.has_steps

    @property
    def reward_format(self) -> str:
        return self.format.name

    @property
    def torch_model(self) -> Any:
        return self.model

    @property
    def only_ranks(self) -> bool:
        is_product = self.scores_steps and self._step_score == "prod"
        return self._calibrate is None and (is_product or not self._scale.is_probability)

    @property
    def note(self) -> str | None:
        return f"{self.name} {PRODUCTS if self.scores_steps else RAW_REWARDS}" if self.only_ranks else None

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """The score of each solution; None if it has no text or exceeds the context, NaN if the model fails."""
        texts = [bare_solution(text) for text in solutions]
        encoded = {text: self._encode(problem, text) for text in dict.fromkeys(texts) if text}
        fitting = sorted(
            (text for text in encoded if len(encoded[text]) <= self._max_tokens), key=lambda t: len(encoded[t])
        )
        found: dict[str, float] = {}
        with threads_for(self.model):
            for batch in self._batches([len(encoded[text]) for text in fitting]):
                rows = [encoded[fitting[i]] for i in batch]
                found.update(zip((fitting[i] for i in batch), self._scores(rows), strict=True))
        return [found.get(text) for text in texts]

    def _batches(self, lengths: Sequence[int]) -> list[list[int]]:
        if self._pad is None:  # the model cannot tell where a shorter text ends
            return [[i] for i in range(len(lengths))]
        tokens = TOKENS_PER_BATCH_CPU if self.model.device.type == "cpu" else TOKENS_PER_BATCH_GPU
        return list(split_padded(range(len(lengths)), lengths, tokens=tokens))

    @torch.inference_mode()
    def _scores(self, rows: Sequence[EncodedSolution]) -> list[float]:
        self.num_tokens += sum(map(len, rows))
        logits = self.model(**self._inputs(rows)).logits.float().cpu()
        scores = []
        for row, numbers in zip(rows, logits, strict=True):
            if row.places:
                raw = reduced([self._scale.score(numbers[place].tolist()) for place in row.places], self._step_score)
            else:
                raw = self._scale.score((numbers[len(row) - 1] if self._reads_last else numbers).tolist())
            scores.append(raw if self._calibrate is None else self._calibrate(raw))
        return scores

    def _inputs(self, rows: Sequence[EncodedSolution]) -> dict[str, torch.Tensor]:
        """The rows as tensors, padded on the right."""
        width = max(map(len, rows))

        def padded(name: str, padding: int) -> torch.Tensor:
            values = [[*row.fields[name], *[padding] * (width - len(row))] for row in rows]
            return torch.tensor(values, device=self.model.device)

        mask = torch.tensor([[1] * len(row) + [0] * (width - len(row)) for row in rows], device=self.model.device)
        inputs = {"input_ids": padded("input_ids", self._pad or 0), "attention_mask": mask}
        return inputs | ({"token_type_ids": padded("token_type_ids", 0)} if "token_type_ids" in rows[0].fields else {})


def _format_of(loaded: LoadedModel, *, has_steps: bool) -> RewardFormat:
    """The format of a model, by its architecture, head and tokenizer, or else by its name."""
    architecture = (getattr(loaded.model.config, "architectures", None) or [""])[0]
    if getattr(loaded.model, "has_value_head", False) and architecture.endswith(("PrmModel", "RewardModel")):
        return SKYWORK_PRM
    if architecture == "Qwen2ForRewardModel":
        return QWEN_RM
    if has_steps and STEP_MARKER in loaded.tokenizer.get_vocab():
        return QWEN_PRM
    return format_by_name(loaded.name)


def _is_process_model(config: Any) -> bool:
    """Whether a model with one number for each token scores steps."""
    names = getattr(config, "architectures", None) or [""]
    return "Process" in names[0] or not names[0].endswith("RewardModel")


def _separates_pairs(tokenizer: Any) -> bool:
    """Whether the tokenizer marks where the second of two texts starts, as those of encoders do."""
    return tokenizer.sep_token_id is not None and tokenizer.sep_token_id in tokenizer("1", "2")["input_ids"]


def _num_labels(model: Any) -> int | None:
    """The number of labels of a head that the configuration does not describe."""
    head = getattr(model, "head", None)
    last = head[-1] if isinstance(head, torch.nn.Sequential) else None
    return last.out_features if isinstance(last, torch.nn.Linear) else None


def _max_tokens(loaded: LoadedModel) -> int:
    """The longest text that the model reads."""
    config = loaded.model.config.get_text_config()
    limit = getattr(config, "max_position_embeddings", None)
    own: int = loaded.tokenizer.model_max_length  # a huge number if there is none; RoBERTa's is below its positions
    return own if limit is None else min(own, int(limit))
