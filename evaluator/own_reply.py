"""The verdict prompt of untrained chat models and of activated LoRA: a solution as the model's own reply."""

from collections.abc import Sequence
from datetime import date
from typing import Any

from quorum.answers.extract import without_thinking
from quorum.errors import InputError
from quorum.evaluator.local import VERDICT, as_text
from quorum.evaluator.verdict import VerdictQuestion, VerdictTokens, audit_labels, tokens_of
from quorum.models.model_folder import ModelCard
from quorum.models.prompts import TEMPLATE_OPTIONS, PromptEncoder, SolutionPrompt, TokenIds, uses_chat
from quorum.models.protocols import SamplingParams
from quorum.models.template_date import DAY, with_date

INVOCATION = VERDICT.lstrip()  # the line breaks before it may share a token with the end of the solution


class ReplyTokens(VerdictTokens):
    """Tokenizes verdict prompts that begin like the generator's samples, and all end in the tokens `invocation`.

    Args:
        card: the generator's.
        today: for chat templates that name the date.

    Raises:
        InputError: a label has several tokens.
    """

    def __init__(self, tokenizer: Any, card: ModelCard | None, *, today: date | None = None) -> None:
        super().__init__(tokenizer, audit_labels(tokenizer))
        if not self.audit.reads_logits:
            raise InputError(
                "activated_lora: this tokenizer splits the verdict labels. Use --set activated_lora=false."
            )
        self.invocation = tokens_of(tokenizer, INVOCATION, special=False)
        self._asked = SolutionPrompt.from_card(card)
        self._encoder = PromptEncoder(tokenizer, chat=uses_chat(tokenizer, card))
        options: dict[str, Any] = {"enable_thinking": False}
        if today is not None and self._encoder.chat:  # transformers passes no functions to a template
            options["chat_template"] = with_date(tokenizer.get_chat_template(), today)
        self._params = SamplingParams(extra_body={TEMPLATE_OPTIONS: options})

    def head(self, problem: str) -> TokenIds:
        """The generator's prompt, which all solutions of a problem share."""
        return self._encoder.encode(self._asked.request(as_text(problem), ()), self._params).tokens

    def questions(self, problem: str, solutions: Sequence[str]) -> list[VerdictQuestion]:
        prompt = self.head(problem)
        return [VerdictQuestion(prompt + self._reply(text), self.audit.tokens) for text in solutions]

    def _reply(self, solution: str) -> TokenIds:
        """The tokens of the whole text, as other engines read it, unless they do not end in `invocation`."""
        text = as_text(without_thinking(solution)) + VERDICT
        tokens = tokens_of(self.tokenizer, text, special=False)
        if tokens[-len(self.invocation) :] == self.invocation:
            return tokens
        return tokens_of(self.tokenizer, text.removesuffix(INVOCATION), special=False) + self.invocation


def untrained_reply(tokenizer: Any, card: ModelCard | None) -> ReplyTokens | None:
    """The prompts for an untrained chat model. None if the model needs a `VerdictPrompt`."""
    applies = card.score == "reply" if card else tokenizer.chat_template and audit_labels(tokenizer).reads_logits
    return ReplyTokens(tokenizer, None, today=DAY) if applies else None
