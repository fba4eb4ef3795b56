"""The verdict prompt as tokens, the check that a tokenizer can tell its labels apart, and the score."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from quorum.errors import InputError
from quorum.models.prompts import DEFAULT_VERDICT, LABELS, TokenIds, VerdictPrompt, shared_length

CORRECT, INCORRECT = range(2)  # positions of the labels in LABELS and in tensors with two columns

# (problem, solution): words, digits, line breaks, LaTeX, and an empty solution
_PROBES = (
    ("Ann has 3 pens. How many pens does she have?", "1 + 2 = 3\n#### 3"),
    ("What is $\\frac{1}{2}$ of 10?", "Half of 10 is $\\boxed{5}$."),
    ("Count: 10, 20", "So we get\n\nx = 30"),
    ("Is it?", "(a) is 7)\n"),
    ("Empty", ""),
)


@dataclass(frozen=True, slots=True)
class LabelAudit:
    """How a tokenizer splits the verdict prompt and its labels.

    Attributes:
        labels: the label texts, the correct one first.
        tokens: the tokens of each label after a prompt.
        is_single: whether each label is a single token.
        is_separate: whether appending a label leaves the prompt's tokens unchanged.
        splits: whether the prompt can be tokenized in two parts, split before the solution.
    """

    labels: tuple[str, str]
    tokens: tuple[TokenIds, TokenIds]
    is_single: bool
    is_separate: bool
    splits: bool

    @property
    def reads_logits(self) -> bool:
        """Whether two logits at the last position give the score. Otherwise whole label strings are scored."""
        return self.is_single and self.is_separate

    @property
    def first_tokens(self) -> tuple[int, int]:
        """The first token of each label in which the labels differ."""
        shared = shared_length(*self.tokens)
        return self.tokens[CORRECT][shared], self.tokens[INCORRECT][shared]

    def to_json(self) -> dict[str, Any]:
        """The audit for the model's card."""
        return {**asdict(self), "reads": "two logits" if self.reads_logits else "whole label strings"}


def audit_labels(tokenizer: Any, prompt: VerdictPrompt = DEFAULT_VERDICT) -> LabelAudit:
    """Check how a tokenizer splits the labels after a prompt.

    ` correct` may be one token, several tokens (` cor`, `rect`), or part of a token that starts in the prompt
    (`is correct`). Only in the first case do two logits give the score.

    Raises:
        InputError: one label's tokens are a prefix of the other's, so no score could tell them apart.
    """
    probes = [(prompt.head(problem), prompt.tail(solution)) for problem, solution in _PROBES]
    prompts = [tokens_of(tokenizer, head + rest) for head, rest in probes]
    labelled = [[tokens_of(tokenizer, head + rest + label) for label in LABELS] for head, rest in probes]
    correct, incorrect = (tokens[shared_length(tokens, prompts[0]) :] for tokens in labelled[0])
    if shared_length(correct, incorrect) == min(len(correct), len(incorrect)):
        raise InputError(
            f"this tokenizer cannot tell the verdict labels apart: {LABELS[CORRECT]!r} is {list(correct)} and "
            f"{LABELS[INCORRECT]!r} is {list(incorrect)}. Use another tokenizer."
        )
    return LabelAudit(
        labels=LABELS,
        tokens=(correct, incorrect),
        is_single=len(correct) == len(incorrect) == 1,
        is_separate=all(
            tokens[: len(before)] == before for before, both in zip(prompts, labelled, strict=True) for tokens in both
        ),
        splits=all(
            tokens_of(tokenizer, head) + tokens_of(tokenizer, rest, special=False) == whole
            for (head, rest), whole in zip(probes, prompts, strict=True)
        ),
    )


@dataclass(frozen=True, slots=True)
class VerdictQuestion:
    """A tokenized verdict prompt and the labels that may follow it.

    Attributes:
        tokens: the tokens of the prompt.
        answers: the tokens of each label, the correct one first. Their first tokens differ.
    """

    tokens: TokenIds
    answers: tuple[TokenIds, TokenIds]

    @property
    def sequences(self) -> tuple[TokenIds, ...]:
        """The sequences that the model must process to score both labels: just one if both labels are single tokens."""
        return tuple(dict.fromkeys(self.tokens + answer[:-1] for answer in self.answers))

    @property
    def reads(self) -> list[tuple[int, int, int, int]]:
        """(sequence, place, token, label) for each token of both labels."""
        sequences = self.sequences
        return [
            (sequences.index(self.tokens + answer[:-1]), place, token, label)
            for label, answer in enumerate(self.answers)
            for place, token in enumerate(answer, len(self.tokens) - 1)
        ]


class VerdictTokens:
    """Tokenizes verdict prompts.

    The tokens always equal those of the whole prompt string. If the audit allows it, the prompt is split before the
    space that precedes the solution, and the problem is tokenized only once for all its solutions.
    """

    def __init__(self, tokenizer: Any, audit: LabelAudit, prompt: VerdictPrompt = DEFAULT_VERDICT) -> None:
        self.tokenizer = tokenizer
        self.audit = audit
        self.prompt = prompt

    def questions(self, problem: str, solutions: Sequence[str]) -> list[VerdictQuestion]:
        """One tokenized prompt per solution."""
        if not solutions:
            return []
        head, rests = self.prompt.head(problem), [self.prompt.tail(solution) for solution in solutions]
        if not self.audit.reads_logits:
            return [self._with_label_strings(head + rest) for rest in rests]
        if not self.audit.splits:
            return [VerdictQuestion(tokens_of(self.tokenizer, head + rest), self.audit.tokens) for rest in rests]
        head_tokens = tokens_of(self.tokenizer, head)
        rests = self.tokenizer(rests, add_special_tokens=False)["input_ids"]
        return [VerdictQuestion(head_tokens + tuple(rest), self.audit.tokens) for rest in rests]

    def line_ends(self, problem: str, solution: str) -> list[int]:
        """The position, within the prompt's tokens, of the last token of each non-blank line of the solution."""
        head, rest = self.prompt.head(problem), self.prompt.tail(solution)
        head_tokens = tokens_of(self.tokenizer, head) if self.audit.splits else ()
        text = rest if self.audit.splits else head + rest
        encoded = self.tokenizer(text, add_special_tokens=not self.audit.splits, return_offsets_mapping=True)
        token_ends = [end for _, end in encoded["offset_mapping"]]
        start = len(text) - len(rest) + 1
        positions = []
        for line in solution.splitlines(keepends=True):
            if line.strip():
                line_end = start + len(line.rstrip())
                position = next(i for i, token_end in enumerate(token_ends) if token_end >= line_end)
                positions.append(len(head_tokens) + position)
            start += len(line)
        return positions

    def _with_label_strings(self, prompt: str) -> VerdictQuestion:
        """Tokenize the prompt together with each label, and split where the two sequences start to differ.

        A label may merge with the last word of the prompt, so the prompt's own tokens cannot be used.
        """
        correct, incorrect = (tokens_of(self.tokenizer, prompt + label) for label in self.audit.labels)
        shared = shared_length(correct, incorrect)
        return VerdictQuestion(correct[:shared], (correct[shared:], incorrect[shared:]))


def solution_tokens(
    tokenizer: Any, prompt: VerdictPrompt, problem: str, solutions: Iterable[str]
) -> tuple[TokenIds, dict[str, TokenIds]]:
    """The verdict prompt up to the solution, and the tokens of each solution including end-of-sequence.

    `quorum train ssft` trains on the same texts with `prompt: verdict`.
    """
    end = (tokenizer.eos_token_id,)
    tokens = {text: tokens_of(tokenizer, f" {text}", special=False) + end for text in solutions}
    return tokens_of(tokenizer, prompt.head(problem)), tokens


def score_of(logprob_correct: float, logprob_incorrect: float) -> float:
    """P(correct), normalized over the two labels.

    Source: arXiv:2310.10047, Eq. 7.
    """
    difference = logprob_incorrect - logprob_correct
    if difference > 0:
        return math.exp(-difference) / (1.0 + math.exp(-difference))
    return 1.0 / (1.0 + math.exp(difference))


def tokens_of(tokenizer: Any, text: str, *, special: bool = True) -> TokenIds:
    """The tokens of a text, with the special tokens that the tokenizer puts first unless `special` is False."""
    return tuple(tokenizer(text, add_special_tokens=special)["input_ids"])
