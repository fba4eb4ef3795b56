"""The public problem sets: how to recognize their records and convert them to problem rows."""

import ast
import json
import re
import warnings
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field

from quorum.answers import extract_answer
from quorum.answers.comparing.equivalence import is_correct
from quorum.answers.extract import find_boxes, reference_answer
from quorum.answers.parsing.names import items
from quorum.samples.fields.chat import options_of, question_text, with_options
from quorum.samples.fields.columns import NAMES, column_named, filled_columns, value_of
from quorum.samples.fields.parse import shown, shown_keys
from quorum.samples.importers.base import number_as_text, present
from quorum.types import Problem


class ProblemRow(BaseModel):
    """A question, its reference answer, and how to solve it.

    Absent fields stay absent, and unknown fields are kept.

    Attributes:
        id: unique in the file set.
        expected_answer: None if the set has no answer.
        solution: a worked solution.
        program: a straight-line program whose `answer` is the expected answer.
        num_steps: calculations in the solution, at least 1.
        template: the template that the problem was made from, if any.
        split: train, validation, test, or another name that the set uses.
        tests: unit tests, if solutions are Python programs: code that raises an error if the program is wrong, or
            inputs with the outputs that a script must print for them. See docs/answers.md.
        entry_point: the function that the tests call.
        starter: the start of that function, which a model may continue.
    """

    model_config = ConfigDict(extra="allow", frozen=True, strict=True)

    id: str = Field(min_length=1)
    problem: str = Field(min_length=1)
    expected_answer: str | None = None
    solution: str | None = None
    program: str | None = None
    num_steps: int | None = Field(default=None, ge=1)
    template: str | None = None
    split: str | None = None
    tests: str | list[dict[Literal["input", "output"], str]] | None = None
    entry_point: str | None = None
    starter: str | None = None

    def to_json(self) -> str:
        """The row as one line of JSON, without the line break. Contains only the fields that were set."""
        return self.model_dump_json(exclude_unset=True)

    @property
    def as_problem(self) -> Problem:
        return Problem(id=self.id, text=self.problem, expected_answer=self.expected_answer)


ProblemRecord = Mapping[str, Any]
ProblemFields = dict[str, Any]  # of a problem row, not validated yet

_ASKS_LIST = re.compile(r"\bseparated by commas\b|\b(?:find|enter|list) all\b", re.IGNORECASE)
_ASKS_TOTAL = re.compile(r"\b(?:how many|what is|sum|product|largest|smallest|average)\b", re.IGNORECASE)
_ASKS_ONE = re.compile(r"\b(?:enter|give) only one\b|, not both\b", re.IGNORECASE)
_OR = re.compile(r"\bor\b")
SOLUTIONS = (
    *("solution", "worked_solution", "full_solution", "reference_solution", "gold_solution", "gt_solution"),
    *("rationale", "explanation"),
)
_CALCULATOR = re.compile(r"<<[^<>]*>>")


@dataclass(frozen=True)
class ProblemSet:
    """One problem set.

    Attributes:
        name: the NAME in `quorum data NAME`.
        matches: whether a record belongs to the set, judging by its keys.
        fields: converts a record to the fields of a row. Raises ValueError for a bad record.
        hub: its name for the `datasets` library, or the address of its JSON Lines files with `{split}` in it; None if
            it is not there.
        configs: the configurations to load from there, in order; None is the default one.
        main_split: the split to load if none is given.
    """

    name: str
    matches: Callable[[ProblemRecord], bool]
    fields: Callable[[ProblemRecord], ProblemFields]
    hub: str | None = None
    configs: tuple[str | None, ...] = (None,)
    main_split: str = "train"


def _gsm8k(record: ProblemRecord) -> ProblemFields:
    """GSM8K: `answer` is a solution with calculator annotations, which are kept, and ends in `#### 18`.

    The number of steps is the number of annotations; it is unknown if there are none.
    """
    question, solution = text_field(record, "question"), text_field(record, "answer")
    head, marker, answer = solution.rpartition("####")
    if not marker or not answer.strip():
        raise ValueError(f"`answer` must end in a line like `#### 18`; got {shown(solution[-40:])}")
    fields = present(
        problem=question,
        expected_answer=answer.strip().replace(",", ""),
        solution=solution,
        num_steps=len(_CALCULATOR.findall(head)) or None,
    )
    return _with_rest(fields, record, used={"question", "answer"})


def _math(record: ProblemRecord) -> ProblemFields:
    r"""MATH: the answer is in the last `\boxed{}` of `solution`, even if more text follows. Other fields are kept."""
    problem, solution = text_field(record, "problem"), text_field(record, "solution")
    answer = _boxed_reference(problem, solution)
    if answer is None:
        raise ValueError(f"`solution` must have an answer in \\boxed{{}}; got {shown(solution[-45:])}")
    return _with_rest({"problem": problem, "expected_answer": answer, "solution": solution}, record)


def _boxed_reference(problem: str, solution: str) -> str | None:
    """Boxes that are joined by "and" or "or" are one list, unless they are alternatives: then the first one counts.

    If the problem asks for a list, and the last box does not repeat the others, all boxes count.
    """
    if not (boxes := find_boxes(solution)):
        return None
    (first, *others), earlier = boxes[-1].contents, [part for box in boxes[:-1] for part in box.contents]
    answer = extract_answer(solution[boxes[-1].start : boxes[-1].end], last_number=False)
    is_same = partial(is_correct, problem=problem)
    if (asked := _ASKS_LIST.search(problem)) and not _ASKS_TOTAL.search(problem, asked.end()):
        is_summary = any(is_same(part, expected=item) for part in earlier for item in items(answer or ""))
        return answer if is_summary or answer is None else ", ".join([*earlier, answer])
    is_either = _OR.search(solution, boxes[-1].start, boxes[-1].end)
    if others and (_ASKS_ONE.search(problem) or (is_either and all(is_same(first, expected=part) for part in others))):
        return first
    return answer


def _svamp(record: ProblemRecord) -> ProblemFields:
    """SVAMP: the story is in `Body`, the question in `Question`. Some bodies lack their final period."""
    fields = {
        "problem": _story(text_field(record, "Body"), text_field(record, "Question")),
        "expected_answer": number_as_text(record.get("Answer")),
        **present(id=number_as_text(record.get("ID"))),
    }
    return _with_rest(fields, record, used={"Body", "Question", "Answer", "ID", "question_concat"})


def _asdiv(record: ProblemRecord) -> ProblemFields:
    """ASDiv: the story is in `body`, the question in `question`. Of an `answer` such as `9 (apples)`, `9` is kept.

    Some answers have several parts: `5 (years old); 15 (years old)` becomes `5; 15`.
    """
    parts = text_field(record, "answer").split(";")
    fields = {
        "problem": _story(text_field(record, "body"), text_field(record, "question")),
        "expected_answer": "; ".join(part.partition(" (")[0].strip() for part in parts),
    }
    return _with_rest(fields, record, used={"body", "question", "answer"})


def _story(body: str, question: str) -> str:
    body, question = body.strip(), question.strip()
    period = "" if body.endswith((".", "?", "!", ",")) or question[:1].islower() else "."
    return f"{body}{period} {question}"


def problem_columns(record: ProblemRecord) -> dict[str, str]:
    """Row field -> the record's column for it, by the usual names; see `quorum.samples.fields.columns`."""
    columns = list(filled_columns(record))
    found = {field: column_named(NAMES[field], columns) for field in ("problem", "expected_answer", "id")}
    texts = [column for column, value in record.items() if isinstance(value, str) and value]
    found |= {"solution": column_named(SOLUTIONS, texts), "program": column_named(["program"], texts)}
    return {field: column for field, column in found.items() if column is not None}


def _any(record: ProblemRecord) -> ProblemFields:
    """Any record with a question and an answer under one of their usual names."""
    found = problem_columns(record)
    if "problem" not in found:
        if (empty := column_named(NAMES["problem"], list(record))) is not None:
            raise ValueError(f"`{empty}` is empty. Fill in the question, or delete the row")
        fields = shown_keys(record) or "no fields"
        raise ValueError(
            f"no question under any of the names {', '.join(NAMES['problem'])}; got {fields}. To name another "
            "field, run `quorum data FILE --field problem=NAME`"
        )
    return mapped(record, found)


def mapped(record: ProblemRecord, mapping: Mapping[str, str]) -> ProblemFields:
    """Rename the fields of a record; `mapping` is row field -> record field. Other fields keep their names.

    If the expected answer is a whole solution (`... #### 18`, a box), it is reduced to its answer, and the solution is
    kept as `solution` unless that is mapped too. The options of a multiple choice are added to the question.
    """
    fields: ProblemFields = {}
    for ours, theirs in mapping.items():
        value = value_of(record, theirs)
        if value is None and theirs not in record:
            raise ValueError(f"`{theirs}` is missing; got only {shown_keys(record) or 'no fields'}")
        value = question_text(value) if ours == "problem" else value
        fields[ours] = value if ours == "num_steps" else number_as_text(value)
    reference = fields.get("expected_answer")
    if isinstance(reference, str):
        answer = reference_answer(reference)
        if answer != reference:
            fields = {"solution": reference, **fields}
        fields["expected_answer"] = answer
    used = set(mapping.values())
    found, question = options_of(record), fields.get("problem")
    if found is not None and isinstance(question, str):
        options, columns = found
        fields |= with_options(question, options, value_of(record, mapping.get("expected_answer", "")))
        used.update(columns)
    return _with_rest(fields, record, used=used)


def text_field(record: ProblemRecord, name: str) -> str:
    """A field that must have text. Raises ValueError if it has none."""
    value = record.get(name)
    if not isinstance(value, str) or not value.strip():
        raise ValueError(f"`{name}` must be text; got {shown(value)} among the fields {shown_keys(record)}")
    return value


def _with_rest(fields: ProblemFields, record: ProblemRecord, used: set[str] | None = None) -> ProblemFields:
    """Add the record's other fields."""
    rest = {name: value for name, value in record.items() if name not in fields and name not in (used or set())}
    if not isinstance(rest.get("id", ""), str):
        rest["id"] = number_as_text(rest["id"])
    return {**fields, **rest}


GSM8K = ProblemSet(
    "gsm8k",
    matches=lambda record: (
        "question" in record and isinstance(record.get("answer"), str) and "####" in record["answer"]
    ),
    fields=_gsm8k,
    hub="openai/gsm8k",
    configs=("main",),
)
MATH = ProblemSet(
    "math",
    matches=lambda record: (
        record.keys() >= {"problem", "solution"} and not record.keys() & {*NAMES["expected_answer"], "tests"}
    ),
    fields=_math,
    hub="EleutherAI/hendrycks_math",
    configs=tuple(
        "algebra counting_and_probability geometry intermediate_algebra number_theory prealgebra precalculus".split()
    ),
)
MATH500 = ProblemSet(
    "math500",
    matches=lambda record: False,  # its records have the usual names
    fields=_any,
    hub="HuggingFaceH4/MATH-500",
    main_split="test",
)
SVAMP = ProblemSet(
    "svamp",
    matches=lambda record: record.keys() >= {"Body", "Question", "Answer"},
    fields=_svamp,
    hub="ChilleD/SVAMP",
)
ASDIV = ProblemSet(
    "asdiv",
    matches=lambda record: record.keys() >= {"body", "question", "answer", "formula"},
    fields=_asdiv,
    hub="EleutherAI/asdiv",
    main_split="validation",
)
ANY = ProblemSet("any", matches=lambda record: True, fields=_any)


# What the programs of APPS may use without importing it, as on the websites that the problems come from, and in
# eval/testing_util.py of hendrycks/apps. That also offers NumPy, which the sandbox does not have.
_IMPORTS = """import bisect, collections, fractions, functools, heapq, itertools, math, random, re, string, sys, time
from collections import ChainMap, Counter, OrderedDict, defaultdict, deque
from functools import lru_cache, reduce
from heapq import *
from itertools import accumulate, combinations, permutations, product
from math import ceil, cos, exp, fabs, floor, gcd, inf, log, log2, nan, sin, sqrt, tan
from sys import stdin, stdout
from typing import *
"""
_AS_LISTS = """def as_lists(value):
    return [as_lists(item) for item in value] if isinstance(value, (list, tuple)) else value
"""


def _humaneval(record: ProblemRecord) -> ProblemFields:
    """HumanEval: `prompt` is the start of a function, `test` defines `check(candidate)`."""
    prompt, name = text_field(record, "prompt"), text_field(record, "entry_point")
    solution = record.get("canonical_solution")
    return {
        "id": text_field(record, "task_id"),
        "problem": prompt,
        **present(solution=prompt + solution if isinstance(solution, str) else None),
        "tests": f"{text_field(record, 'test')}\ncheck({name})\n",
        "entry_point": name,
        "starter": prompt,
    }


def _mbpp(record: ProblemRecord) -> ProblemFields:
    """MBPP: the question shows the tests, as in the paper, since only they name the function.

    Source: arXiv:2108.07732, section 3, which also defines the splits by task number.
    """
    number, solution = record.get("task_id"), text_field(record, "code").replace("\r\n", "\n")
    tests = record.get("test_list")
    if not isinstance(number, int) or not isinstance(tests, list) or not tests:
        raise ValueError(f"`task_id` must be a number and `test_list` a list of tests; got {shown_keys(record)}")
    question = text_field(record, "text" if "text" in record else "prompt").strip()
    setup = record.get("test_setup_code") or "\n".join(record.get("test_imports") or ())
    return {
        "id": f"mbpp-{number}",
        "problem": "\n".join([question, "Your code should pass these tests:", *tests]),
        "solution": solution,
        "tests": "\n".join([*filter(None, [setup]), *tests]).replace("\r\n", "\n"),
        "entry_point": _tested_function(solution, tests),
        "split": next(name for most, name in _MBPP_SPLITS if number <= most),
    }


_MBPP_SPLITS = ((10, "prompt"), (510, "test"), (600, "validation"), (10**9, "train"))


def _tested_function(solution: str, tests: Iterable[str]) -> str:
    """The function of the solution that the tests call."""
    with warnings.catch_warnings(action="ignore"):  # about escape sequences
        defined = {node.name for node in ast.parse(solution).body if isinstance(node, ast.FunctionDef)}
        calls = ast.walk(ast.parse("\n".join(tests)))
    for node in calls:
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id in defined:
            return node.func.id
    raise ValueError(f"no test calls a function of `code`, which defines {', '.join(sorted(defined)) or 'none'}")


def _apps(record: ProblemRecord) -> ProblemFields:
    """APPS: `input_output` has the tests in JSON. With `fn_name`, they call a function; otherwise, the program is a
    script that reads standard input.
    """
    question, tests = text_field(record, "question").strip(), _json(record, "input_output") or {}
    inputs, outputs = tests.get("inputs") or [], tests.get("outputs") or []
    if not inputs or len(inputs) != len(outputs):
        raise ValueError(f"`input_output` has no tests: {len(inputs)} inputs and {len(outputs)} outputs")
    name, starter = tests.get("fn_name"), record.get("starter_code") or ""
    if name is None:
        question += "\n\nRead the input from standard input and print the output."
    elif starter.strip():
        question += f"\n\nStart with this code:\n{starter.strip()}"
    else:
        question += f"\n\nWrite a function `{name}`."
    return {
        "problem": question,
        **present(solution=next(iter(_json(record, "solutions") or ()), None)),
        "tests": _script_tests(inputs, outputs) if name is None else _function_tests(name, inputs, outputs),
        **present(
            entry_point=name, difficulty=record.get("difficulty"), url=record.get("url"), split=record.get("split")
        ),
        "starter": _IMPORTS + starter,
    }


def _script_tests(inputs: Iterable[Any], outputs: Iterable[Any]) -> list[dict[str, str]]:
    """Texts may be given as lists of lines."""
    as_text = ["\n".join(map(str, text)) if isinstance(text, list) else str(text) for text in (*inputs, *outputs)]
    half = len(as_text) // 2
    return [{"input": text, "output": output} for text, output in zip(as_text[:half], as_text[half:], strict=True)]


def _function_tests(name: str, inputs: Iterable[list[Any]], outputs: Iterable[Any]) -> str:
    """Most results, but not all, are inside a list of one element, so both forms are accepted."""
    lines = [_AS_LISTS]
    for arguments, result in zip(inputs, outputs, strict=True):
        forms = [result, *result] if isinstance(result, list) and len(result) == 1 else [result]
        accepted = (*forms, *(keyed for form in forms if (keyed := _with_integer_keys(form)) != form))
        call = f"{name}({', '.join(repr(_with_integer_keys(argument)) for argument in arguments)})"
        lines.append(f"assert as_lists({call}) in {accepted!r}")
    return "\n".join(lines)


def _with_integer_keys(value: Any) -> Any:
    """JSON has turned the keys of dictionaries into text. As in the set's own tests, integers become integers again."""
    if isinstance(value, dict) and all(re.fullmatch(r"0|-?[1-9][0-9]*", key) for key in value):
        return {int(key): part for key, part in value.items()}
    return value


def _json(record: ProblemRecord, name: str) -> Any:
    """A field with JSON, which may be empty."""
    text = record.get(name)
    if not isinstance(text, str) or not text.strip():
        return text or None
    try:
        return json.loads(text)
    except ValueError as error:
        raise ValueError(f"`{name}` must be JSON; got {shown(text)}") from error


HUMANEVAL = ProblemSet(
    "humaneval",
    matches=lambda record: record.keys() >= {"task_id", "prompt", "entry_point", "test"},
    fields=_humaneval,
    hub="openai/openai_humaneval",
    main_split="test",
)
MBPP = ProblemSet(
    "mbpp",
    matches=lambda record: record.keys() >= {"task_id", "code", "test_list"},
    fields=_mbpp,
    hub="google-research-datasets/mbpp",
    configs=("full",),
)
APPS = ProblemSet(
    "apps",
    matches=lambda record: record.keys() >= {"question", "input_output"},
    fields=_apps,
    hub="hf://datasets/codeparrot/apps/{split}.jsonl",
)
