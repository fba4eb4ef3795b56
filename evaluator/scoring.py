"""Scoring solutions with a model that runs in this process and reads shared text only once.

Shapes: S sums of log-probabilities.
"""

import math
from collections.abc import Sequence
from typing import Any, Self

from quorum.evaluator.calibration import calibration_of
from quorum.evaluator.generative.reply_evaluator import UNTRAINED, Calibrate
from quorum.evaluator.own_reply import ReplyTokens, untrained_reply
from quorum.evaluator.reward_models.formats import RLHFLOW_ORM, is_named_orm
from quorum.evaluator.reward_models.step_tags import StepTagModel, find_step_tags
from quorum.evaluator.verdict import LabelAudit, VerdictQuestion, VerdictTokens, audit_labels, score_of, solution_tokens
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.loading import load_model, threads_for
from quorum.models.prompts import DEFAULT_VERDICT, TokenIds, VerdictPrompt
from quorum.models.pytorch.reader import Reader
from quorum.models.pytorch.token_trees import (
    Reads,
    reads_of,
)
from quorum.samples.fields.chat import bare_solution
from quorum.samples.rows import StepScore


def label_reads(questions: Sequence[VerdictQuestion]) -> tuple[list[TokenIds], Reads]:
    """The sequences that the model must process, and the reads that score both labels of each question.

    Sum 2q is the log-probability of the correct label of question q, and sum 2q + 1 that of the incorrect one.
    """
    sequences: list[TokenIds] = []
    rows: list[tuple[int, int, int, int]] = []
    for number, question in enumerate(questions):
        rows += [(len(sequences) + s, place, token, 2 * number + label) for s, place, token, label in question.reads]
        sequences += question.sequences
    return sequences, reads_of(rows, num_sums=2 * len(questions))


LabelLogprobs = tuple[float, float]  # of the correct and the incorrect label


class VerdictModel:
    """Scores a solution by the probabilities of the verdict labels after its prompt.

    Args:
        reader: runs the model.
        audit: the label audit of the tokenizer; None runs it now.
        prompt: the prompt that the model was trained with.
    """

    def __init__(
        self,
        reader: Reader,
        tokenizer: Any,
        *,
        audit: LabelAudit | None = None,
        prompt: VerdictPrompt = DEFAULT_VERDICT,
    ) -> None:
        self.reader = reader
        self.verdict = VerdictTokens(tokenizer, audit or audit_labels(tokenizer, prompt), prompt)

    def logprobs(self, problem: str, solutions: Sequence[str]) -> list[LabelLogprobs | None]:
        """The log-probabilities of both labels for each solution, or None if it exceeds the context."""
        distinct = list(dict.fromkeys(solutions))
        questions = dict(zip(distinct, self.verdict.questions(problem, distinct), strict=True))
        fitting = [text for text in distinct if self.reader.fits(questions[text].sequences)]
        if not fitting:
            return [None] * len(solutions)
        sums_S = self.reader.sums(*label_reads([questions[text] for text in fitting]))
        by_text = dict(zip(fitting, zip(sums_S[0::2], sums_S[1::2], strict=True), strict=True))
        return [by_text.get(text) for text in solutions]

    def scores(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """P(correct) of each solution (arXiv:2310.10047, Eq. 7); None if it exceeds the context."""
        return [None if logprobs is None else score_of(*logprobs) for logprobs in self.logprobs(problem, solutions)]


class LikelihoodModel:
    """Scores a solution by its likelihood, with a model trained on correct solutions in the verdict prompt."""

    def __init__(self, reader: Reader, tokenizer: Any, *, prompt: VerdictPrompt = DEFAULT_VERDICT) -> None:
        self.reader = reader
        self._tokenizer = tokenizer
        self._prompt = prompt

    def logprobs(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """log p(X | P) of each solution X, including end-of-sequence, or None if it exceeds the context."""
        head, texts = solution_tokens(self._tokenizer, self._prompt, problem, dict.fromkeys(solutions))
        fitting = {text: tokens for text, tokens in texts.items() if self.reader.fits([head + tokens[:-1]])}
        if not fitting:
            return [None] * len(solutions)
        rows = [
            (number, len(head) - 1 + place, token, number)
            for number, tokens in enumerate(fitting.values())
            for place, token in enumerate(tokens)
        ]
        sequences = [head + tokens[:-1] for tokens in fitting.values()]
        by_text = dict(zip(fitting, self.reader.sums(sequences, reads_of(rows, num_sums=len(fitting))), strict=True))
        return [by_text.get(text) for text in solutions]

    def scores(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """p(X | P) of each solution; None if it exceeds the context."""
        return [None if logprob is None else math.exp(logprob) for logprob in self.logprobs(problem, solutions)]


class Scorer(BaseEvaluator):
    """An evaluator that runs in this process.

    Args:
        model: computes raw scores.
        name: shown in reports.
        calibrate: maps raw scores to probabilities; None keeps raw scores.
        note: what users should know about the scores.
    """

    name: str
    note: str | None = None

    def __init__(
        self,
        model: VerdictModel | LikelihoodModel | StepTagModel,
        *,
        name: str,
        calibrate: Calibrate | None = None,
        note: str | None = None,
    ) -> None:
        self.model = model
        self.name = name
        self.note = note
        self._calibrate = calibrate

    @classmethod
    def from_pretrained(
        cls,
        name: str,
        *,
        device: str | None = None,
        precision: str = "fp32",
        calibrated: bool = True,
        step_score: StepScore | None = None,
    ) -> Self:
        """Load an evaluator from a folder, or any causal language model from the Hugging Face hub.

        Args:
            device: a torch device; by default a CUDA GPU if there is one.
            precision: fp32 or bf16, for the weights and the computation.
            calibrated: return calibrated probabilities if the model's card contains a calibration.
            step_score: how a process reward model's scores of the steps become one score; None for its own way.

        Raises:
            InputError: there is no such model, it was trained as a generator, or its tokenizer cannot tell the verdict
                labels apart.
        """
        loaded = load_model(name, device=device, dtype=precision, kind="evaluator")
        calibration = calibration_of(loaded.card, name=name) if calibrated else None
        calibrate = calibration.scores if calibration else None
        reader, card = Reader(loaded.model), loaded.card
        if card is None or card.score == "steps":
            is_outcome = card is not None and card.reward_format == RLHFLOW_ORM.name
            is_outcome |= calibration is None and is_named_orm(name)  # a calibration holds only for its own format
            steps = find_step_tags(reader, loaded.tokenizer, step_score=step_score, is_outcome=is_outcome)
            if steps is not None:
                return cls(steps, name=loaded.name, calibrate=calibrate)
        kind = LikelihoodModel if card is not None and card.score == "likelihood" else VerdictModel
        model = kind(reader, loaded.tokenizer, prompt=VerdictPrompt.from_card(card))
        if isinstance(model, VerdictModel):
            model.verdict = untrained_reply(loaded.tokenizer, card) or model.verdict
        note = UNTRAINED.format(loaded.name) if card is None else None
        return cls(model, name=loaded.name, calibrate=calibrate, note=note)

    @property
    def scores_steps(self) -> bool:
        return isinstance(self.model, StepTagModel)

    @property
    def reward_format(self) -> str | None:
        return self.model.format.name if isinstance(self.model, StepTagModel) else None

    @property
    def judges_own_reply(self) -> bool:
        return isinstance(self.model, VerdictModel) and isinstance(self.model.verdict, ReplyTokens)

    @property
    def torch_model(self) -> Any:
        return self.model.reader.model

    @property
    def only_ranks(self) -> bool:
        return self._calibrate is None and isinstance(self.model, StepTagModel) and self.model.step_score == "prod"

    @property
    def num_tokens(self) -> int:
        """Number of tokens processed so far; text shared by several solutions counts once."""
        return self.model.reader.num_tokens

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """P(correct) of each solution; None if it exceeds the context, NaN if the model fails numerically."""
        with threads_for(self.model.reader.model):
            raw = self.model.scores(problem, list(map(bare_solution, solutions)))
        return raw if self._calibrate is None else [None if s is None else self._calibrate(s) for s in raw]
