"""Reading training rows in the formats of many tools."""

import itertools
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from quorum.errors import InputError, RowError
from quorum.generator.ssft.columns import ROWS_TO_RECOGNIZE, solution_columns, worked_columns
from quorum.generator.ssft.recipe import SourceSection, SsftRecipe
from quorum.models.prompts import DEFAULT_VERDICT, TRAINED_PROMPT, SolutionPrompt
from quorum.models.replies import REASONING_KEYS
from quorum.problems import HeldOut, checked
from quorum.problems.read import detect
from quorum.problems.sets import ASDIV, SVAMP, mapped
from quorum.problems.templates import PLACEHOLDER, PROMPTS, question_in
from quorum.programs.solutions import is_program
from quorum.samples.fields.chat import is_conversation
from quorum.samples.fields.parse import parse_object
from quorum.samples.formats.sources import data_files, raw_records
from quorum.training.problem_files import shown_path
from quorum.types import Solutions


@dataclass(frozen=True, slots=True)
class TrainingRow:
    """A text to learn and the text before it.

    Attributes:
        place: `file:line`, for error messages.
        columns: where in the record its texts are, in words.
        problem: the question, if the row has one.
        prompt: the text before the completion; None for a multi-turn chat, which needs a chat template.
        turns: the same as (role, text) pairs for a chat template.
        completion: the text to learn.
        reasoning: what a reasoning model thought before it, which is learned too.
    """

    place: str
    columns: str
    problem: str | None
    prompt: str | None
    turns: tuple[tuple[str, str], ...]
    completion: str
    reasoning: str | None = None


def read_training_rows(source: SourceSection, prompt: SolutionPrompt = TRAINED_PROMPT) -> Iterator[TrainingRow]:
    """Read the rows of a source in file order.

    Args:
        prompt: what comes before a solution; rows that have their own prompt keep it.

    Raises:
        InputError: the file does not exist, or a row cannot be used for training.
    """
    rows = (
        _row(record, source, prompt, path, line, worked=worked)
        for path in data_files([source.path])
        for worked in [worked_columns(record for _, record in _records(path))]
        for line, record in _records(path)
    )
    return itertools.islice(rows, source.limit)


def describe_source(source: SourceSection) -> str:
    """One line that says which columns of a source's first row are learned."""
    row = next(read_training_rows(source), None)
    return f"{shown_path(source.path)}: " + ("no rows" if row is None else f"learning {row.columns}")


def _records(path: Path) -> Iterator[tuple[int, dict[str, Any]]]:
    return ((line, parse_object(raw, path, line)) for line, raw in raw_records(path))


def _row(
    record: dict[str, Any], source: SourceSection, asked: SolutionPrompt, path: Path, line: int, *, worked: set[str]
) -> TrainingRow:
    fields = source.fields
    if fields is None and (row := _prompted_row(record, asked, path, line)) is not None:
        if source.prompt == "verdict":
            raise RowError(
                path,
                line,
                "`prompt: verdict` needs a problem and its solution, but this row has its own prompt. Name them in "
                "the source's `fields`, or convert the row.",
            )
        return row
    if fields is None:
        problem_column, solution_column = solution_columns(record, worked, path, line)
        problem = _problem(record, problem_column, path, line)
    elif set(fields) == {"problem", "solution"}:
        problem_column, solution_column = fields["problem"], fields["solution"]
        problem = _text(record, problem_column, path, line)
    else:
        raise InputError(f"data.fields: set `problem` and `solution`, got {', '.join(fields) or 'neither'}.")
    place, solution = f"{path}:{line}", _text(record, solution_column, path, line)
    columns = f"the solutions in `{solution_column}` of the problems in `{problem_column}`"
    if source.prompt == "verdict":
        prompt = DEFAULT_VERDICT.head(problem)
        return TrainingRow(place, columns, problem, prompt, (("user", prompt),), f" {solution}")
    request = asked.request(problem, ())  # the same as in sampling
    reasoning = _reasoning(record) if fields is None or solution_column == "generation" else None
    return TrainingRow(place, columns, problem, request.prompt, request.messages, solution, reasoning)


def _prompted_row(record: dict[str, Any], asked: SolutionPrompt, path: Path, line: int) -> TrainingRow | None:
    """A chat, or a prompt with its completion; None if the record is a problem with a solution."""
    if "messages" in record:
        return _chat(record["messages"], "the replies in `messages`", asked, path, line)
    if not record.keys() >= {"prompt", "completion"}:
        return None
    columns = "the `completion` of each `prompt`"
    if isinstance(record["prompt"], list):  # as `quorum export` writes it
        return _chat([*record["prompt"], *(record["completion"] or ())], columns, asked, path, line)
    prompt, completion = (_text(record, name, path, line) for name in ("prompt", "completion"))
    return TrainingRow(f"{path}:{line}", columns, None, prompt, (("user", prompt),), completion, _reasoning(record))


def _problem(record: dict[str, Any], column: str, path: Path, line: int) -> str:
    """The problem as `quorum data` reads it: with its story, its options, or the `input` of an instruction."""
    if not is_conversation(record.get(column)):
        _text(record, column, path, line)
    problem_set = detect(record)
    try:
        fields = problem_set.fields(record) if problem_set in (SVAMP, ASDIV) else mapped(record, {"problem": column})
    except ValueError as error:
        raise RowError(path, line, f"{error}. Correct or remove the row.") from error
    problem = _text(fields, "problem", path, line)
    if column == "instruction" and record.get("input"):
        return f"{problem}\n\n{_text(record, 'input', path, line)}"
    return problem


def _reasoning(record: dict[str, Any]) -> str | None:
    """The reasoning that a row or a message keeps apart from its solution."""
    texts = (record.get(key) for key in REASONING_KEYS)
    return next((text.strip() for text in texts if isinstance(text, str) and text.strip()), None)


def _chat(messages: Any, columns: str, asked: SolutionPrompt, path: Path, line: int) -> TrainingRow:
    """A chat. A single question and answer also works without a chat template, as a problem."""
    *before, (_, completion) = _messages(messages, path, line)
    problem = before[0][1] if len(before) == 1 else None
    prompt = None if problem is None else replace(asked, examples=()).request(problem, ()).prompt
    return TrainingRow(f"{path}:{line}", columns, problem, prompt, tuple(before), completion, _reasoning(messages[-1]))


def _text(record: dict[str, Any], name: str, path: Path, line: int) -> str:
    value = record.get(name)
    if not isinstance(value, str) or not value.strip():
        raise RowError(path, line, f"`{name}` must be non-empty text. Correct or remove the row.")
    return value


def _messages(messages: object, path: Path, line: int) -> list[tuple[str, str]]:
    """The (role, text) pairs of a chat that ends with the assistant."""
    turns = []
    for message in messages if isinstance(messages, list) else []:
        if not (isinstance(message, dict) and isinstance(message.get("content"), str) and "role" in message):
            raise RowError(path, line, "`messages` must be a list of objects with `role` and `content` as text.")
        turns.append((str(message["role"]), message["content"]))
    if len(turns) < 2 or turns[-1][0] != "assistant":
        raise RowError(path, line, "`messages` must have at least two messages and end with one by the assistant.")
    return turns


def prompt_text(row: TrainingRow) -> str:
    """The text before the completion.

    Raises:
        InputError: the row is a multi-turn chat.
    """
    if row.prompt is None:
        raise InputError(f"{row.place}: a multi-turn chat needs a chat template. Set `chat: true`.")
    return row.prompt


def trained_prompt(recipe: SsftRecipe) -> str:
    """The prompt that the model learns: the recipe's, or that of rows with their own prompt, if it is in PROMPTS."""
    prompt = recipe.solution_prompt
    row = next(read_training_rows(next(source for source in recipe.data if source.prompt == "solution"), prompt))
    asked = _user_turns(row)[0] if recipe.chat else prompt_text(row)
    if row.problem is not None and asked == prompt.text.replace(PLACEHOLDER, row.problem):
        return prompt.text
    question = question_in(asked)
    return next(template for template in PROMPTS.values() if template.replace(PLACEHOLDER, question) == asked)


def learned_solutions(recipe: SsftRecipe) -> Solutions | None:
    """ "programs" if the first solutions are all programs; else None."""
    sources = [source for source in recipe.data if source.prompt == "solution"]
    rows = [row for source in sources for row in itertools.islice(read_training_rows(source), ROWS_TO_RECOGNIZE)]
    return "programs" if rows and all(is_program(row.completion) for row in rows) else None


def checked_rows(
    source: SourceSection, held_out: Sequence[HeldOut], prompt: SolutionPrompt = TRAINED_PROMPT
) -> Iterator[TrainingRow]:
    """The rows of a source. After the last one, raises InputError if any is a held-out problem."""

    def question(row: TrainingRow) -> tuple[str, str]:
        asked = [row.problem] if row.problem else _user_turns(row)
        return row.place, next((text for text in asked if any(problems.find(text) for problems in held_out)), "")

    return checked(read_training_rows(source, prompt), question, held_out, name=str(source.path))


def check_source(source: SourceSection, held_out: Sequence[HeldOut]) -> None:
    """Raise InputError if a source contains a held-out problem."""
    for _ in checked_rows(source, held_out):
        pass


def _user_turns(row: TrainingRow) -> list[str]:
    return [text for role, text in row.turns if role == "user"]
