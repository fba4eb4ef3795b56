"""The prompts for the generator and the evaluator, and their tokens."""

import hashlib
import json
import os
import re
from bisect import bisect_left
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import takewhile
from pathlib import Path
from typing import Any

from quorum.answers.extract import final_marker, opens_thinking, split_thinking
from quorum.errors import InputError, unknown
from quorum.models.model_folder import ModelCard
from quorum.models.protocols import Request, SamplingParams
from quorum.problems import read_examples
from quorum.problems.templates import FEW_SHOT, PLACEHOLDER, PROMPTS
from quorum.programs.solutions import is_program, read_answer
from quorum.types import Solutions

LABELS = (" correct", " incorrect")
"""The verdict labels. Each carries the space before it, which most tokenizers put into the word's token."""
NEXT_PROBLEM = "\nProblem:"  # base models invent further problems after the solution

_MARKUP = re.compile(r"<(?=[|｜/a-z])|\[(?=/?INST\])", re.IGNORECASE)
MAX_RESULT = 30  # characters; a program may return a number of a thousand digits
_VERDICT = (
    "Here is a math problem: {problem}. Here is a candidate solution: {solution}. The above candidate solution is"
)
_WITHOUT_PERIODS = (
    "Here is a math problem: {problem} Here is a candidate solution: {solution} The above candidate solution is"
)


@dataclass(frozen=True, slots=True)
class SolutionPrompt:
    """The prompt that asks a generator for a solution.

    Attributes:
        chat: the user's message to a chat model, with `{problem}` in place of the question.
        text: the text that a base model continues, in the same form.
        system: the system message; None leaves it to the chat template, which may have its own.
        examples: (problem, solution) pairs to show first, as earlier turns of the chat or as text.
        name: shown in sample rows; None uses the name in PROMPTS.
        earlier: (role, text) of the messages before the question, in a conversation. Only chat models read them.
        solutions: what the model writes: words, or programs whose result is the answer. None recognizes programs by
            their text.
    """

    chat: str = PROMPTS["boxed"]
    text: str = PROMPTS["solution"]
    system: str | None = None
    examples: tuple[tuple[str, str], ...] = ()
    name: str | None = None
    earlier: tuple[tuple[str, str], ...] = ()
    solutions: Solutions | None = None

    @classmethod
    def from_name(cls, name: str) -> "SolutionPrompt":
        """The same template for chat and base models.

        Args:
            name: a key of PROMPTS, a text with `{problem}`, or a file with such a text. A line break at the end of the
                file is ignored.

        Raises:
            InputError: there is no such prompt or file, or the file has no `{problem}`.
        """
        if name in FEW_SHOT:
            return cls(examples=_few_shot(name), name=name)
        template, shown = PROMPTS.get(name), None
        if template is None and PLACEHOLDER in name:
            template, shown = name, "custom"
        if template is None:
            template, shown = _read(name), Path(name).stem
        return cls(chat=template, text=template, name=shown, solutions="programs" if name == "program" else None)

    @classmethod
    def from_card(cls, card: ModelCard | None) -> "SolutionPrompt":
        """The prompt that a generator was trained with, or the default for one without a card."""
        if card is None:
            return cls()
        template = card.prompt or PROMPTS["solution"]
        return cls(chat=template, text=template, examples=card.examples or (), solutions=written_solutions(card))

    def for_code(self) -> "SolutionPrompt":
        """The prompt for problems with unit tests. The default prompt asks for code; others stay as they are.

        A base model continues the problem itself, which may be the start of a function.
        """
        return replace(self, chat=PROMPTS["code"], text=PROMPTS["problem"]) if self.is_default else self

    def for_programs(self) -> "SolutionPrompt":
        """The prompt for a model that writes programs. Only the default one changes, and asks chat models for them.

        A base model learns the form from examples.
        """
        chat = PROMPTS["program"] if self.is_default else self.chat
        examples = _few_shot(self.name, "programs") if self.name in FEW_SHOT else self.examples
        return replace(self, chat=chat, examples=examples, solutions="programs")

    def for_python(self) -> "SolutionPrompt":
        """The prompt for a model that can run Python. Only the default one changes, and says so to chat models."""
        return replace(self, chat=PROMPTS["python"]) if self.is_default else self

    def with_examples(self, examples: tuple[tuple[str, str], ...]) -> "SolutionPrompt":
        """The prompt with these solved problems, if there are any. A model that is shown programs writes programs."""
        if not examples:
            return self
        asked = self.for_programs() if all(is_program(solution) for _, solution in examples) else self
        return replace(asked, examples=examples)

    @property
    def is_default(self) -> bool:
        """Whether neither the user nor the model has chosen the template."""
        return (self.chat, self.text) == (PROMPTS["boxed"], PROMPTS["solution"])

    def request(self, problem: str, seeds: Sequence[int]) -> Request:
        """The request for some samples of a problem."""
        # Chat templates accept only one system message, and only at the start.
        said = [text for role, text in self.earlier if role == "system"]
        system = "\n\n".join(filter(None, [self.system, *said])) if said else self.system
        turns = [] if system is None else [("system", system)]
        text = "" if self.system is None else f"{self.system}\n\n"
        space = "" if self.text[-1].isspace() else " "
        for question, solution in self.examples:
            turns += [("user", _filled(self.chat, question)), ("assistant", solution.strip())]
            text += f"{_filled(self.text, question)}{space}{solution.strip()}\n\n"
        turns += [(role, text) for role, text in self.earlier if role != "system"]
        turns.append(("user", _filled(self.chat, problem)))
        return Request(text + _filled(self.text, problem), tuple(seeds), tuple(turns))

    def label(self, *, is_chat: bool) -> str:
        """The prompt's name and the start of its SHA-256, such as `boxed-1f0c9a3e`."""
        template = self.chat if is_chat else self.text
        name = self.name or next((name for name, text in PROMPTS.items() if text == template), "custom")
        content = json.dumps([template, self.system, self.examples])
        return f"{name}-{hashlib.sha256(content.encode()).hexdigest()[:8]}"


def written_solutions(card: ModelCard) -> Solutions | None:
    """What a trained generator writes; None if its card does not say.

    Cards did not always name it, but their recipes say what the model has learned.
    """
    if card.solutions is not None or card.recipe is None:
        return card.solutions
    sources = card.recipe.get("data")
    fields = [source.get("fields") or {} for source in sources] if isinstance(sources, list | tuple) else []
    learned = {field.get("solution") for field in fields}
    return "programs" if card.recipe.get("solutions") == "programs" or learned == {"program"} else None


DEFAULT_PROMPT = SolutionPrompt()
TRAINED_PROMPT = SolutionPrompt(chat=PROMPTS["solution"], text=PROMPTS["solution"])
"""The prompt that generators learn, unless their recipe adds examples."""


def solution_prompt(problem: str) -> str:
    """The text that a generator trained by Quorum continues with a solution."""
    return _filled(PROMPTS["solution"], problem)


@dataclass(frozen=True, slots=True)
class VerdictPrompt:
    """The prompt that an evaluator continues with one of LABELS. It has no final space: the labels start with one.

    Attributes:
        template: with `{problem}` and, after a space, `{solution}`. A later `{result}` gets what the solution returns
            as a program (LEVER, arXiv:2302.08468).

    Source: arXiv:2310.10047, section 3.2.
    """

    template: str = _VERDICT

    @classmethod
    def from_card(cls, card: ModelCard | None) -> "VerdictPrompt":
        """The prompt that an evaluator was trained with, or the default for one without a card.

        Cards did not name the prompt before it had periods.
        """
        return cls() if card is None else cls(card.prompt or _WITHOUT_PERIODS)

    def head(self, problem: str) -> str:
        """The part that all candidates of a problem share. It ends before the space that precedes the solution.

        Most tokenizers put that space into the solution's first token.
        """
        return _filled(self.template.partition(" {solution}")[0], problem)

    def tail(self, solution: str) -> str:
        """The rest: a space, the solution, and the text after it."""
        after = self.template.partition(" {solution}")[2]
        if "{result}" in after:
            after = after.replace("{result}", (read_answer(solution, "programs") or "an error")[:MAX_RESULT])
        return f" {solution}{after}"

    def text(self, problem: str, solution: str) -> str:
        """The whole prompt."""
        return self.head(problem) + self.tail(solution)


DEFAULT_VERDICT = VerdictPrompt()
PROGRAM_VERDICT = VerdictPrompt(_VERDICT.replace("{solution}.", "{solution}. Its result is {result}."))


def quoted(text: str) -> str:
    """A solution or problem for a prompt that marks its parts with tags.

    A space after each `<` that starts a tag keeps the text from ending its part of the prompt, and from containing the
    special tokens of chat templates, such as `<|im_end|>`.
    """
    return _MARKUP.sub(lambda match: f"{match[0]} ", text)


def _few_shot(name: str, solutions: Solutions = "words") -> tuple[tuple[str, str], ...]:
    """The examples of a prompt in FEW_SHOT."""
    return read_examples(Path(__file__).parents[1] / "problems" / FEW_SHOT[name], solutions=solutions)


def _filled(template: str, problem: str) -> str:
    return template.replace(PLACEHOLDER, problem)


def _read(name: str) -> str:
    path = Path(name)
    if not os.path.isfile(name):  # also False for a text that is too long for a name
        raise unknown("prompt", name, [*PROMPTS, "a file with {problem}"])
    try:
        template = path.read_text(encoding="utf-8").removesuffix("\n")
    except (OSError, UnicodeDecodeError) as error:
        raise InputError(f"{path}: cannot read the prompt: {error}.") from error
    if PLACEHOLDER not in template:
        raise InputError(f"{path}: the prompt has no {PLACEHOLDER}. Write it where the question belongs.")
    return template


TEMPLATE_OPTIONS = "chat_template_kwargs"  # vLLM's and SGLang's name for them in a request

TokenIds = tuple[int, ...]


@dataclass(frozen=True, slots=True)
class EncodedPrompt:
    """A prompt in tokens.

    Attributes:
        tokens: including the special tokens that the tokenizer or the template adds.
        reasons: the model thinks before it answers this prompt.
        is_thinking: the prompt ends with the start marker of the reasoning, so the model's text does not contain it.
    """

    tokens: TokenIds
    reasons: bool = False
    is_thinking: bool = False


@dataclass(frozen=True, slots=True)
class GeneratedText:
    """A generated text; see `Completion` for the attributes."""

    solution: str
    reasoning: str | None
    num_reasoning_tokens: int | None


class PromptEncoder:
    """Converts between text and tokens.

    Args:
        tokenizer: a tokenizer from transformers.
        chat: put each prompt through the chat template.

    Raises:
        InputError: the tokenizer has no chat template.
    """

    def __init__(self, tokenizer: Any, *, chat: bool) -> None:
        if chat and not tokenizer.chat_template:
            raise InputError("the model has no chat template. Use --no-chat, or the instruction-tuned model.")
        self._tokenizer = tokenizer
        self.chat = chat
        self.reasons = chat and opens_thinking(str(tokenizer.chat_template))

    def does_reason(self, params: SamplingParams, *, system: str | None = None) -> bool:
        """See `BaseSampler`. The options of a template, or a system message, can turn its reasoning off."""
        if not self.reasons:
            return False
        return self.encode(replace(DEFAULT_PROMPT, system=system).request("What is 2 + 3?", []), params).reasons

    def encode(self, request: Request, params: SamplingParams) -> EncodedPrompt:
        """Encode a request in the form that the model reads.

        Raises:
            InputError: the chat template rejects the messages, or `params.extra_body` has options for servers.
        """
        others = params.extra_body.keys() - {TEMPLATE_OPTIONS}
        if others:
            raise InputError(
                f"an in-process model has no {', '.join(sorted(others))}. It reads only {TEMPLATE_OPTIONS}."
            )
        if request.is_raw:
            return EncodedPrompt(self._tokens(request.prompt, special=False), reasons=self.reasons)
        if not self.chat:
            return EncodedPrompt(self._tokens(request.prompt, special=True))
        text = self._chat_text(request.chat_messages, params.extra_body.get(TEMPLATE_OPTIONS, {}))
        marker = final_marker(text)  # a template that turns reasoning off ends with an empty block
        return EncodedPrompt(
            self._tokens(text, special=False),
            reasons=self.reasons and marker != "closes",
            is_thinking=marker == "opens",
        )

    def prompt(self, text: str) -> TokenIds:
        """The tokens of a text that is the whole prompt or the user's message."""
        return self._tokens(self._prompt_text(text), special=not self.chat)

    def label(self, prompt: str, label: str) -> TokenIds:
        """The tokens of a label after a prompt.

        If the tokenizer merges the end of the prompt with the label, the label is tokenized separately.
        """
        before = self.prompt(prompt)
        whole = self._tokens(self._prompt_text(prompt) + label, special=not self.chat)
        if len(whole) > len(before) and whole[: len(before)] == before:
            return whole[len(before) :]
        return self._tokens(label, special=False)

    def text(self, tokens: Sequence[int]) -> str:
        """The text of generated tokens."""
        text: str = self._tokenizer.decode(tokens, skip_special_tokens=True, clean_up_tokenization_spaces=False)
        return text

    def stop_finder(self, stop_strings: Sequence[str]) -> Callable[[list[int]], bool] | None:
        """A function that checks whether the last token completes a stop string; None without stop strings."""
        if not stop_strings:
            return None
        reach = max(len(stop.encode()) for stop in stop_strings) + 1  # a token has at least one byte

        def has_stop(tokens: list[int]) -> bool:
            tail = self.text(tokens[-reach:])
            return any(stop in tail for stop in stop_strings)

        return has_stop

    def solution(self, tokens: Sequence[int], prompt: EncodedPrompt, stop_strings: Sequence[str] = ()) -> GeneratedText:
        """The text of generated tokens up to the first stop string, with the reasoning kept apart."""
        # In some models, the markers around the reasoning are special tokens, which `text` leaves out.
        decode = self._raw_text if prompt.reasons else self.text
        whole = decode(tokens)
        reasoning, solution = split_thinking(whole, is_open=prompt.is_thinking)
        if reasoning is None:
            return GeneratedText(_until(self.text(tokens), stop_strings), None, None)
        if not solution:
            return GeneratedText("", reasoning, len(tokens))
        start = len(whole) - len(solution)
        num_tokens = bisect_left(range(len(tokens)), start, key=lambda n: len(decode(tokens[:n])))
        return GeneratedText(_until(self.text(tokens[num_tokens:]), stop_strings).strip(), reasoning, num_tokens)

    def _raw_text(self, tokens: Sequence[int]) -> str:
        text: str = self._tokenizer.decode(tokens, skip_special_tokens=False, clean_up_tokenization_spaces=False)
        return text

    def _prompt_text(self, text: str) -> str:
        return self._chat_text([{"role": "user", "content": text}], {}) if self.chat else text

    def _chat_text(self, messages: list[dict[str, str]], options: Mapping[str, Any]) -> str:
        try:
            filled: str = self._tokenizer.apply_chat_template(
                messages, tokenize=False, add_generation_prompt=True, **options
            )
        except Exception as error:  # templates are programs and can raise anything
            has_system = messages[0]["role"] == "system"
            fix = "Leave out --system, or put its text into --prompt." if has_system else "Use --no-chat."
            raise InputError(f"the model's chat template rejects the messages: {error}. {fix}") from error
        return filled

    def _tokens(self, text: str, *, special: bool) -> TokenIds:
        return tuple(self._tokenizer(text, add_special_tokens=special)["input_ids"])


def _until(text: str, stop_strings: Sequence[str]) -> str:
    """The part of a text before its first stop string."""
    return text[: min((place for stop in stop_strings if (place := text.find(stop)) >= 0), default=None)]


def uses_chat(tokenizer: Any, card: ModelCard | None) -> bool:
    """Whether to apply the chat template: as the model's card says, or without a card, if there is a template."""
    return card.chat if card is not None else bool(tokenizer.chat_template)


def shared_length(first: Sequence[int], second: Sequence[int]) -> int:
    """Length of the longest common prefix of two sequences."""
    return sum(1 for _ in takewhile(lambda pair: pair[0] == pair[1], zip(first, second, strict=False)))
