"""Turn the columns that were found into the layout by which all records of a table are read."""

import re

from quorum.answers.extract import extract_answer
from quorum.samples.detection.known_names import MIN_ANSWERS, Found, free_columns, is_numbered_step
from quorum.samples.detection.step_column import REWARD_NAMES
from quorum.samples.detection.view import Column, Head, share
from quorum.samples.fields.chat import prompt_length, question_text
from quorum.samples.fields.parse import from_text
from quorum.samples.fields.paths import ELEMENTS, KEY, MAX_KEYS, Steps, paths_named
from quorum.samples.importers.table import ROW_ID, TableLayout

MAX_NUMBERS = 32  # further columns with a number for each sample
MAX_STEPS = 1_000  # of a solution; longer lists are about tokens
MAX_EXPLAINED = 0.2  # share of texts in a column of answers that are long, or sentences
_SCORE = re.compile(r"score|reward|prob|conf|logit|entropy|tokens|value|(?<![a-z])[op]?rm(?![a-z])|risk|num_compared")
_STEP_SCORE = re.compile(r"score|reward|(?<![a-z])prm(?![a-z])|step_?(?:prob|value|conf)")


def layout_of(head: Head, found: Found, *, ranked_by: str | None = None, is_run: bool = False) -> TableLayout:
    """The layout with these columns, which keeps all further scores of a sample.

    Args:
        ranked_by: the path of a score that the user named.
        is_run: whether the records come from a training run, whose reward may be spread over the tokens.
    """
    columns = {field: column.path for field, column in found.items()}
    scope = TableLayout(columns).scope
    if "model" not in columns and scope and scope[-1] != ELEMENTS and not is_numbered_step(scope[-1]):
        keys = head.column((*scope, KEY), scope)
        if keys.num_distinct > MAX_KEYS and not columns.keys() & {"id", ROW_ID, "problem"}:
            columns["id"] = keys.path
        elif not all(text.isdecimal() for text in keys.texts) and not _problems_are_keyed(found, scope):
            columns["model"] = keys.path
    free = [column for column in free_columns(head, scope, found) if column.is_named(_SCORE) and column.is_scalar]
    numbers = {c.name: c.path for c in free[:MAX_NUMBERS] if c.filled and c.is_per_sample and c.has_numbers}
    lists = _lists_of_scores(head, scope, found)
    rewards = {c.name: c.path for c in lists if is_run and c.names[0] in REWARD_NAMES}
    numbers |= {c.name: c.path for c in lists if c.name not in rewards and max(map(_length, c.filled)) <= MAX_STEPS}
    if ranked_by is not None:
        numbers.update((ranked_by, path) for path in paths_named(ranked_by, head.records)[:1])
    numbers = {_own_name(name, path, scope, ranked_by): path for name, path in numbers.items()}
    solutions, problem, expected = map(found.get, ("generation", "problem", "expected_answer"))
    values = solutions.filled if solutions else []
    prose = solutions.prose if solutions else 1.0
    are_answers = len(values) > MIN_ANSWERS and prose < 0.5
    repeats = problem is not None and 2 * problem.num_distinct <= len(problem.filled)
    return TableLayout(
        columns,
        numbers,
        rewards,
        has_bare_numbers=are_answers or share(isinstance(value, int | float) for value in values) > 0.5,
        has_bare_answers=are_answers and "predicted_answer" not in found and prose <= MAX_EXPLAINED,
        has_prompts=solutions is not None and problem is not None and _has_prompts(solutions, problem),
        has_repeats=repeats and expected is not None and expected.varies_within(problem) <= 0.5,
    )


def _lists_of_scores(head: Head, scope: Steps, found: Found) -> list[Column]:
    """The columns that give each sample a list of scores, for its steps or tokens."""
    named = [c for c in free_columns(head, scope, found) if c.is_named(_STEP_SCORE) and not c.is_scalar]
    lists = (head.column(c.path[:-1] if c.path[-1] == ELEMENTS else c.path, scope) for c in named if c.has_numbers)
    return [column for column in lists if column.is_per_sample][:MAX_NUMBERS]


def _length(value: object) -> int:
    value = from_text(value) if isinstance(value, str) else value
    return len(value) if isinstance(value, list) else 1


def _has_prompts(solutions: Column, problem: Column) -> bool:
    """Whether the solutions begin with their prompts, and these hold worked examples with answers of their own."""
    pairs = [(text, str(question_text(asked))) for text, asked in zip(solutions.texts, problem.texts, strict=True)]
    prompts = [text[: prompt_length(text, asked)] for text, asked in pairs[:: len(pairs) // 20 + 1] if text]
    return share(extract_answer(prompt, last_number=False) is not None for prompt in prompts) >= 0.9


def _own_name(name: str, path: Steps, scope: Steps, ranked_by: str | None) -> str:
    """A field of a sample's own object keeps its key as its name."""
    return str(path[-1]) if path[:-1] == scope and name != ranked_by else name


def _problems_are_keyed(found: Found, scope: Steps) -> bool:
    return any(found[field].path[: len(scope)] == scope for field in ("id", "problem") if field in found)
