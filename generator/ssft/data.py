"""Tokenizing training rows."""

import itertools
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial

from transformers import PreTrainedTokenizerBase

from quorum.errors import InputError
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.generator.ssft.rows import TrainingRow, checked_rows, prompt_text, read_training_rows
from quorum.models.prompts import TRAINED_PROMPT, SolutionPrompt
from quorum.models.replies import chat_texts, reply_text
from quorum.problems import HeldOut
from quorum.training.examples import Examples, joined, to_examples
from quorum.training.processes import Process

TOKENIZER_ROWS = 100_000  # rows per source that a new tokenizer is trained on
ROWS_PER_CALL = 512

Ids = list[int]


@dataclass(frozen=True)
class SsftData:
    """The examples of all sources, in the order of the recipe.

    Attributes:
        sizes: number of examples of each source.
        too_long: places (`file:line`) of rows that were left out because they exceed the context.
    """

    examples: Examples
    sizes: list[int]
    too_long: list[str]


def load_data(
    recipe: SsftRecipe,
    tokenizer: PreTrainedTokenizerBase,
    *,
    context: int | None,
    held_out: Sequence[HeldOut],
    prompt: SolutionPrompt = TRAINED_PROMPT,
    process: Process | None = None,
) -> SsftData:
    """Read and tokenize every source.

    Args:
        context: the model's context length; None means unlimited.
        held_out: validation and test problems.
        prompt: what comes before each solution.
        process: shares the tokenizing with the other processes of its run.

    Raises:
        InputError: a file or row is invalid, a row is too long, a source is empty, or it contains a held-out problem.
    """
    parts, too_long = [], list[str]()
    for source in recipe.data:
        rows = checked_rows(source, held_out, prompt)
        part, skipped = tokenize(
            rows,
            tokenizer,
            chat=recipe.chat,
            max_tokens=recipe.length.limit(context),
            skip_too_long=recipe.length.skip_too_long,
            process=process,
        )
        if not len(part):
            reason = f" All {len(skipped):,} rows are longer than the context." if skipped else ""
            raise InputError(f"{source.path}: no rows to train on.{reason}")
        parts.append(part)
        too_long += skipped
    return SsftData(joined(parts), [len(part) for part in parts], too_long)


def tokenize(
    rows: Iterable[TrainingRow],
    tokenizer: PreTrainedTokenizerBase,
    *,
    chat: bool,
    max_tokens: int | None,
    skip_too_long: bool,
    process: Process | None = None,
) -> tuple[Examples, list[str]]:
    """Tokenize rows. Prompts are tokenized separately, as in sampling; completions end with end-of-sequence.

    Args:
        chat: apply the chat template to prompts.
        max_tokens: limit for prompt and completion together; None means unlimited.
        skip_too_long: leave out longer rows instead of failing.

    Returns:
        The examples, and the places of the rows that were left out.

    Raises:
        InputError: a row is too long, or needs a chat template.
    """
    if chat and tokenizer.chat_template is None:
        raise InputError("chat: this tokenizer has no chat template. Set `chat: false`.")
    too_long: list[str] = []
    ids_of = partial(_chat_ids if chat else _plain_ids, tokenizer)

    def with_ids() -> Iterator[tuple[TrainingRow, tuple[Ids, Ids]]]:
        iterator = iter(rows)
        while chunk := list(itertools.islice(iterator, ROWS_PER_CALL)):
            yield from zip(chunk, ids_of(chunk) if process is None else process.map(ids_of, chunk), strict=True)

    def fitting() -> Iterator[tuple[Ids, Ids]]:
        for row, (prompt, completion) in with_ids():
            length = len(prompt) + len(completion)
            if max_tokens is None or length <= max_tokens:
                yield prompt, completion
            elif skip_too_long:
                too_long.append(row.place)
            else:
                raise InputError(
                    f"{row.place}: the row has {length:,} tokens, but the context is {max_tokens:,}. Set "
                    "length.skip_too_long to leave out such rows."
                )

    return to_examples(fitting()), too_long


def tokenizer_texts(recipe: SsftRecipe) -> Iterator[str]:
    """The texts for training a new tokenizer: the first rows of each source."""
    for source in recipe.data:
        for row in itertools.islice(read_training_rows(source, recipe.solution_prompt), TOKENIZER_ROWS):
            yield prompt_text(row) + _plain_completion(row)


def _plain_completion(row: TrainingRow) -> str:
    return reply_text(row.completion, row.reasoning, prompt=prompt_text(row))


def _plain_ids(tokenizer: PreTrainedTokenizerBase, rows: Sequence[TrainingRow]) -> list[tuple[Ids, Ids]]:
    prompts = _ids(tokenizer, [prompt_text(row) for row in rows], special=True)
    completions = _ids(tokenizer, [_plain_completion(row) for row in rows], special=False)
    return [(prompt, [*ids, tokenizer.eos_token_id]) for prompt, ids in zip(prompts, completions, strict=True)]


def _chat_ids(tokenizer: PreTrainedTokenizerBase, rows: Sequence[TrainingRow]) -> list[tuple[Ids, Ids]]:
    texts = [chat_texts(tokenizer, row.turns, row.completion, row.reasoning) for row in rows]
    prompts, replies = (_ids(tokenizer, [pair[side] for pair in texts], special=False) for side in (0, 1))
    return [(prompt, _ended(ids, tokenizer.eos_token_id)) for prompt, ids in zip(prompts, replies, strict=True)]


def _ended(ids: Ids, eos: int) -> Ids:
    """The tokens up to end-of-sequence, without what a template adds after it."""
    return ids[: len(ids) - ids[::-1].index(eos)] if eos in ids else [*ids, eos]


def _ids(tokenizer: PreTrainedTokenizerBase, texts: list[str], *, special: bool) -> list[Ids]:
    return tokenizer(texts, add_special_tokens=special)["input_ids"] if texts else []
