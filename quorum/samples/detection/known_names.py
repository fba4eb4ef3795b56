"""Find the fields of a plain table by the names that the user gave, and by names that are known.

A name only counts if the column's values can be that field.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence

from quorum.answers import extract_answer, is_correct
from quorum.answers.extract import reference_answer
from quorum.samples.detection.verdicts import accepting_words
from quorum.samples.detection.view import Column, Head, share
from quorum.samples.fields.columns import GRADE_WORDS, LISTED, NAMES, STEPS, TEXT, TRUTH_WORDS
from quorum.samples.fields.parse import shown_keys
from quorum.samples.fields.paths import ELEMENTS, VALUES, Each, Steps, paths_named, samples_in, scope_of
from quorum.samples.importers.table import CONTEXTS, PER_SAMPLE, ROW_ID

Found = dict[str, Column]  # by field
ANSWERS = ("prediction", "predictions", "pred", "preds", "model_answer", "answer")  # the model's; may be a solution
WORKED = ("solution", "text", "content")  # the model's solution or the reference
OPEN = ("label", "correct", "answer")  # names of expected answers that also have other meanings
MODEL = re.compile(
    r"pred|resp|gen|output|complet|(?<!reward_)model|sampl|extract|pars|assistant|cand|llm|attempt|repl[yi]|rollout|guess|hat\b"
    r"|vot|maj|student|teacher|submi|chosen|select|best|greedy|execut|tries|think|thought|reasoning|\bgot\b"
    r"|gpt|llama|qwen|claude|gemini|deepseek|mistral|^ai_"
)
JUDGE = re.compile(r"judg|critique|feedback|verif|eval|grad|review|system|analysis|error")
NONE = "none"  # as a path: the table has no such field
MIN_ANSWERS = 5  # different ones; the letters of choices say little about problems
_ANYWHERE = ("problem", "expected_answer", "num_generated_tokens", "finish_reason")  # others only count near a sample
_RUNS = ("sample", "attempt", "rollout", "run", "try", *ANSWERS[:-1], *WORKED)  # of numbered columns
_PARTS = re.compile(r"segment|sentence|chunk|step_|nodes?$|conversation$")  # of one solution
# Names that consist of known words: `gold_answer_text`, `true_ans`, `model_response_raw`
_FILLERS = "final|extracted|parsed|clean|cleaned|norm|normalized|numeric|numerical|text|str|value|raw|full"
_GOLD = "gold|golden|gt|ground_?truth|expected"
_COMPOSED_REFERENCE = re.compile(
    rf"(?:(?:{_FILLERS})_)*(?:(?:{_GOLD}|true|correct|ref|reference|target|official)_(?:(?:{_FILLERS})_)*(?:answer|ans)"
    rf"|(?:{_GOLD})(?:_num|_number)?)(?:_(?:{_FILLERS}))*"
)
_COMPOSED_SOLUTION = re.compile(
    r"(?:(?:model|llm|lm|ai|generated|raw|full)_)*(?:response|output|completion|generation)(?:_(?:raw|full|text))*"
    r"|(?:(?:raw|full)_)?(?:model|llm|generated)_(?:(?:raw|full)_)?(?:solution|text)"
)


def named_columns(head: Head, given: Mapping[str, str]) -> Found:
    """The columns that names tell, for each sample. Without solutions or predicted answers, there is one per record.

    Args:
        given: field -> path, as the user wrote it.

    Raises:
        ValueError: a given path leads nowhere.
    """
    absent = {field for field, text in given.items() if text == NONE and not paths_named(text, head.records)}
    paths = {field: _given(head, field, text) for field, text in given.items() if field not in absent}
    if "generation" not in {*paths, *absent}:
        paths = _solutions(head, paths) | paths
        if "generation" in paths and scope_of(paths["generation"]) == () != scope_of(paths.get("predicted_answer", ())):
            del paths["generation"]  # one text next to the answers of many samples
    scope = scope_of(paths.get("generation") or paths.get("predicted_answer", ()))
    found = {field: head.column(path, scope) for field, path in paths.items()}
    for field in ("problem", "symbolic_correct", "expected_answer", *NAMES, "seed", "temperature"):
        if field not in {*found, *absent, "generation"} and (columns := _candidates(head, scope, field, found)):
            found[field] = _best(field, columns, found)
    if not {*found, *absent} & {"expected_answer", "symbolic_correct"}:
        for column in _by_name(WORKED[:1], free_columns(head, scope, found))[:1]:
            if column.filled and all(map(_marks_reference, filter(None, column.texts))):
                found["expected_answer"] = column
    if (expected := found.get("expected_answer")) and _has_answer_parts(head, expected, scope):
        found["expected_answer"] = head.column(expected.path[:-1], scope)
    own = found.get("generation") or found.get("predicted_answer")
    if own and own.path[-1] == "assistant" and "problem" not in {*found, *absent}:
        asked = head.column((*own.path[:-1], "user"), scope)
        found |= {"problem": asked} if asked.num_distinct > MIN_ANSWERS else {}  # no "Check again."
    return _with_problem_id(head, found, given)


def _marks_reference(text: str) -> bool:
    return "####" in text or "\\boxed" in text or reference_answer(text) != text


def _has_answer_parts(head: Head, expected: Column, scope: Steps) -> bool:
    """Whether a list holds the parts of a reference, which only by chance are as many as the samples."""
    if not scope or expected.path[-1] != ELEMENTS or scope_of(expected.path[:-1]):
        return False
    sizes = ([len(list(samples_in(record, path))) for path in (expected.path, scope)] for record in head.records)
    return share(num_parts == num_samples for num_parts, num_samples in sizes) < 0.5


def is_numbered_step(step: object) -> bool:
    return isinstance(step, Each) and step != VALUES and "*" in step.name


def _given(head: Head, field: str, text: str) -> Steps:
    """The path that a text names. Inside an object or a list, known names and then the longest texts decide."""
    columns = [head.column(path) for path in paths_named(text, head.records)]
    if not columns:
        raise ValueError(f"there is no column {shown_keys([text])}. {listed(head)}".removesuffix("."))
    exact = [column for column in columns if column.name == text and column.filled]
    exact = exact[::-1] if field in PER_SAMPLE else exact  # the text `[1, 0]` is then a list, and no interval
    inner = [column for column in columns if not column.is_mixed] or columns
    if field == "generation":
        inner = [column for column in inner if column.path[-1] != "user"] or inner
        named = [c for c in inner if c.names[0] in ("assistant", *NAMES[field], *TEXT, *ANSWERS, *WORKED)]
        named.sort(key=lambda column: -column.prose)
    else:
        named = [column for column in inner if column.names[0] in ("user", *NAMES.get(field, ()))]
    return (exact or named or sorted(inner, key=lambda column: -sum(map(len, column.texts))))[0].path


def listed(head: Head) -> str:
    return f"Columns: {shown_keys(dict.fromkeys(c.name for c in head.columns(()) if not c.is_mixed)) or 'none'}."


def _by_name(names: Sequence[str], columns: Sequence[Column]) -> list[Column]:
    """The columns that have one of the names: those with values first, then outer ones, then by the order of names."""
    ranks = {name: rank for rank, name in reversed(list(enumerate(names)))}

    def order(column: Column) -> tuple[bool, int, int, bool]:
        if column.name in ranks:
            return not column.filled, 0, ranks[column.name], False
        return not column.filled, column.depth, min(ranks.get(name, len(names)) for name in column.names), True

    return sorted((column for column in columns if ranks.keys() & {column.name, *column.names}), key=order)


def _solutions(head: Head, taken: Mapping[str, Steps]) -> dict[str, Steps]:
    """The path of the model's solutions, or at least of its answers; empty if no name tells."""
    problems = _by_name(NAMES["problem"], head.columns())
    columns = [c for c in head.columns() if c.path not in taken.values() and c.path[-1] != "user" and not c.is_mixed]
    replies = [c for c in columns if c.is_named(MODEL) and c.is_scalar and c.is_long and c not in problems]
    if not all(column.has_verdicts for column in replies):  # a judge's replies stand next to the solutions
        columns = [column for column in columns if column not in replies or not column.has_verdicts]
    outer = [column for column in columns if not column.depth]
    known = [column for column in _by_name(NAMES["generation"], columns) if _can_be_solutions(column)]
    known += [c for c in columns if _COMPOSED_SOLUTION.fullmatch(c.names[0]) and c.prose and c not in known]
    listed = [c for c in _by_name((*WORKED, *ANSWERS), columns) if c.path[:-1] == scope_of(c.path) != () and c.prose]
    listed = [column for column in listed if not has_parts(column)]
    choices = [
        *(column for column in known if not column.depth),
        *(column for column in _by_name(_RUNS, columns) if is_numbered_step(column.path[-1])),
        *(column for column in problems if column.path[-1] == "assistant"),
        *(column for column in known if column.depth and not JUDGE.search(column.name.lower())),
        *(column for column in listed if not _is_beside(column, problems)),
    ]
    if column := next((column for column in choices if column.filled), None):
        column = next((other for other in known if _lists(other, column, head)), column)
        return {"generation": widest(column, columns, head).path}
    references = [c for c in _by_name(NAMES["expected_answer"][:-1], outer) if c.filled and not c.has_grades]
    others = [c for c in outer if c.is_named(MODEL) and c.is_long and c not in problems]
    is_reply = any(c.name == "answer" and c.is_long and not c.has_unmarked_solutions for c in outer)
    has_other = any(not (is_reply and c.name == "reasoning") for c in others)  # then `answer` is not the model's
    names = ANSWERS if (references or "expected_answer" in taken) and not has_other else ANSWERS[:-1]
    own = [column for column in _by_name(NAMES["predicted_answer"], outer) if column.filled]
    for column in (column for column in _by_name(names, outer) if column.filled):
        if column.prose or ELEMENTS in column.path:
            return {"generation": column.path}
        own.append(column)
    if own and "predicted_answer" not in taken:
        return {"generation" if own[0].has_sentences else "predicted_answer": own[0].path}
    for column in _by_name(WORKED, outer)[:1] if problems else ():
        if column.varies_within(head.column(problems[0].path, scope_of(column.path))) and not has_parts(column):
            return {"generation": column.path}
    for column in _by_name(NAMES["predicted_answer"], columns) if "predicted_answer" not in taken else ():
        has_texts = any(other.prose and _is_beside(column, [other]) for other in columns)
        if column.filled and column.path[1:-1] == (ELEMENTS,) and not has_texts:  # a list of samples without texts
            return {"predicted_answer": column.path}
    return {"generation": choices[0].path} if choices else {}


def has_parts(column: Column) -> bool:
    """Whether the name of a list says that it holds the parts of one solution."""
    is_named = column.is_named(_PARTS) or "tokens" in scope_of(column.path)
    return bool(scope_of(column.path)) and is_named and column.path[-1] != "assistant"


def widest(column: Column, columns: Iterable[Column], head: Head) -> Column:
    """The same field of the largest group of columns: all four models, not just the two that `*b_tuned` selects."""
    if not isinstance(column.path[0], Each):
        return column
    alike = (c for c in columns if isinstance(c.path[0], Each) and c.path[1:] == column.path[1:] != ())
    return max([column, *alike], key=lambda c: len(list(samples_in(head.records[0], scope_of(c.path)))))


def _lists(samples: Column, one: Column, head: Head) -> bool:
    """Whether `one` only repeats a sample from the list in its own record, such as the first or the chosen one."""
    if scope_of(one.path) or not scope_of(samples.path):
        return False
    listed, repeated = (head.column(column.path, scope_of(samples.path)).texts for column in (samples, one))
    in_own_list = {text for text, sample in zip(repeated, listed, strict=True) if text == sample}
    return share(text in in_own_list for text in repeated) > 0.5


def _is_beside(column: Column, others: Iterable[Column]) -> bool:
    return any(other.path[:-1] == column.path[:-1] for other in others)


def _can_be_solutions(column: Column) -> bool:
    """Texts in `choices` are options, those in `result` say what happened, and `steps` and `samples` may be counts."""
    if column.names[0] in ("choices", "result"):
        return False
    if column.filled and not column.num_distinct:  # steps without texts
        return False
    is_count = column.names[0] in (*STEPS, *LISTED) and not scope_of(column.path) and column.is_scalar
    return not (is_count and column.filled and column.has_numbers)


def free_columns(head: Head, scope: Steps, found: Found) -> list[Column]:
    """The columns that hold no field yet, and do not lie inside one."""
    taken = {column.path for column in found.values()}
    around = taken - {scope}  # a list of texts may also hold objects with scores
    inside = (c for c in head.columns(scope) if c.path not in taken)
    return [c for c in inside if not any(c.path[: len(path)] == path for path in around)]


def _candidates(head: Head, scope: Steps, field: str, found: Found) -> list[Column]:
    """The columns with a name for a field and values that fit it, the likeliest first."""
    columns = _by_name(NAMES.get(field, (field,)), free_columns(head, scope, found))
    if field == "expected_answer":
        composed = [c for c in free_columns(head, scope, found) if _is_composed_reference(c) and c not in columns]
        columns = sorted([*columns, *composed], key=lambda c: bool(composed) and (not c.filled or c.names[0] in OPEN))
    if field in PER_SAMPLE:
        columns = [column for column in columns if column.is_per_sample]
    if field not in _ANYWHERE:
        homes = [found[name].path[:-1] for name in ("problem", "expected_answer") if name in found and field == "id"]
        homes = [scope, *(home for home in homes if scope_of(home))]
        columns = [c for c in columns if not c.depth or c.path[:-1] in homes or c.path[:-2] == scope != ()]
    if "generation" in found and found["generation"].names[0] in STEPS and not _lists_steps(found["generation"]):
        columns = [column for column in columns if "label" not in column.names]  # they are about steps
    return [column for column in columns if not column.is_mixed and _FITS[field](column, found)]


def _lists_steps(solutions: Column) -> bool:
    """Whether a column `steps` has several solutions, each a list of its steps."""
    return solutions.path[-1] == ELEMENTS and not solutions.is_scalar


def _is_composed_reference(column: Column) -> bool:
    is_named = not column.depth and _COMPOSED_REFERENCE.fullmatch(column.names[0]) is not None
    is_filled = is_named and len(column.filled) > 0.8 * len(column.values)
    return is_filled and column.is_scalar and not column.has_grades and not column.has_unmarked_solutions


def _can_be_expected(column: Column, found: Found) -> bool:
    if column.has_grades and set(column.names) & set(NAMES["symbolic_correct"]):
        return False
    if column.has_step_grades or ("generation" in found and repeats(column, found["generation"])):
        return False
    if column.depth and "symbolic_correct" in found and column.name not in NAMES["expected_answer"]:
        return column.path[:-1] == scope_of(column.path) and _is_fixed(column, found)
    if not set(column.names) & set(OPEN):
        return True
    verdicts = set() if "answer" in column.names else accepting_words(column)
    if any(text.lower() not in TRUTH_WORDS for text in verdicts):  # "Correct Answer", unlike "yes"
        return False
    if column.depth and "correct" in column.names and not column.is_scalar:  # the ratings of several people
        return False
    is_models = column.depth and any(isinstance(step, str) and MODEL.search(step.lower()) for step in column.path[:-1])
    if is_models and not ("problem" in found and _is_beside(column, [found["problem"]])):
        return False
    return _is_fixed(column, found)


def repeats(column: Column, solutions: Column) -> bool:
    """Whether a column repeats the model's text, as `target` does in data for fine-tuning."""
    return column.is_long and share(a == b for a, b in zip(column.texts, solutions.texts, strict=True)) > 0.9


def _is_fixed(column: Column, found: Found) -> bool:
    """Whether the samples of a problem have the same value, as far as the problems are known."""
    problem = found.get("problem")
    if problem is None or (problem.num_distinct == 1 and not scope_of(column.path)):
        return True
    if "generation" in found and found["generation"].varies_within(None) > 0.5 and not scope_of(column.path):
        return True  # a record with several samples is a problem, even if another one has the same text
    return column.is_fixed_for(problem) or (
        "generation" in found and _has_one_stray(column, problem, found["generation"])
    )


def _has_one_stray(column: Column, problem: Column, solutions: Column) -> bool:
    """Whether only one problem has two values, and they are not the model's answers. In a small file, one is many."""
    if column.is_long or len(set(zip(problem.texts, column.texts, strict=True))) != problem.num_distinct + 1:
        return False
    pairs = zip(column.texts, map(extract_answer, solutions.texts), strict=True)
    return any(text and own and not is_correct(own, problem="", expected=text) for text, own in pairs)


def _can_be_id(column: Column, found: Found) -> bool:
    """An id stands next to its problem: not inside one of its samples, and not above a list of problems."""
    problem = found.get("problem") or found.get("expected_answer")
    if problem is None:
        return column.is_scalar and not scope_of(column.path)
    is_inside = len(scope_of(column.path)) > 0 and not scope_of(problem.path)
    return column.is_scalar and not is_inside and (not problem.varies_within(None) or column.varies_within(None) > 0)


def _is_whole(column: Column, _: Found) -> bool:
    return column.is_scalar and all(text.removeprefix("-").isdecimal() for text in column.texts if text)


def _is_sample_index(column: Column, _: Found) -> bool:
    is_filled = bool(column.filled) and column.is_per_sample and column.is_scalar
    return is_filled and all(text.isdecimal() for text in column.texts if text)


def _is_text(column: Column, _: Found) -> bool:
    return all(isinstance(value, str) for value in column.filled)


_FITS: dict[str, Callable[[Column, Found], bool]] = {
    "id": _can_be_id,
    "sample": _is_sample_index,
    "problem": lambda column, _: column.is_scalar and column.path[-1] != "assistant",
    "expected_answer": _can_be_expected,
    "predicted_answer": lambda column, _: not any(isinstance(value, dict) for value in column.filled),
    "symbolic_correct": lambda column, _: column.has_grades,
    "reward_model_score": lambda column, _: column.has_numbers,
    "model": _is_text,
    "num_generated_tokens": _is_whole,
    "finish_reason": _is_text,
    "seed": _is_whole,
    "temperature": lambda column, _: column.is_scalar and column.has_numbers,
}


def _best(field: str, columns: list[Column], found: Found) -> Column:
    """The first column, unless a later one tells problems apart and the first does not."""
    if field == "problem":  # not an instruction that all problems share
        asked = [column for column in columns if column.num_distinct > 1] or columns
        if len(asked) > 1 and "generation" in found:  # nor a judge's prompt
            return next((column for column in asked if not _quotes(column, found["generation"])), asked[0])
        return asked[0]
    if field == "id" and "problem" not in found:  # not one that each sample has for itself
        expected = found.get("expected_answer")
        shared = (
            c for c in columns if 1 < c.num_distinct < len(c.filled) and not (expected and expected.varies_within(c))
        )
        return next(shared, columns[0])
    return columns[0]


def _quotes(column: Column, solutions: Column) -> bool:
    pairs = zip(solutions.texts, column.texts, strict=True)
    return solutions.is_long and share(solution in text for solution, text in pairs if solution) > 0.5


def _with_problem_id(head: Head, found: Found, given: Mapping[str, str]) -> Found:
    """Leave out what does not identify problems or samples, such as an `id` that each sample has for itself."""
    id_, problem, expected = map(found.get, ("id", "problem", "expected_answer"))
    left_out = set()
    has_remarks = problem and not id_ and 2 * len(problem.filled) < len(problem.values)  # on what went wrong
    if has_remarks or (id_ and problem and expected and _is_no_question(problem, id_, expected)):
        left_out.add("problem")
    elif id_ and expected and expected.is_long and not problem and expected.varies_within(id_) > 0.5:
        left_out.add("id")  # that of a template, from which several problems were made
    elif id_ and problem and problem.filled and "id" not in given:
        is_unique = id_.num_distinct == len(id_.filled)
        is_numbered = "sample" in found or not id_.is_per_sample
        is_shared = problem.num_distinct < len(problem.filled) and not _differ_in_context(head, problem)
        is_vague = is_unique and expected is not None and expected.varies_within(problem) > 0.5  # "Find the mean."
        if (is_shared and not is_vague) if is_unique else problem.varies_within(id_) and not is_numbered:
            left_out.add("id")
        elif is_unique and not (is_numbered or is_vague):
            found = {ROW_ID if field == "id" else field: column for field, column in found.items()}
    keys = [found[field].texts for field in ("id", "problem", "sample") if field in found and field not in left_out]
    if "sample" in found and "generation" in found:
        numbered = set(zip(*keys, strict=True))
        if len(set(zip(*keys, found["generation"].texts, strict=True))) > len(numbered):
            left_out.add("sample")  # several runs number their samples alike
    return {field: column for field, column in found.items() if field in given or field not in left_out}


def _differ_in_context(head: Head, problem: Column) -> bool:
    """Whether the few problems that share a text have pictures, tables or passages, which may differ."""
    has_context = _by_name(CONTEXTS, head.columns(())) or any("<image" in text for text in problem.texts)
    return bool(has_context) and 2 * problem.num_distinct > len(problem.filled)


def _is_no_question(problem: Column, id_: Column, expected: Column) -> bool:
    """Whether the ids tell problems apart, and the texts are one instruction or several prompts for each problem."""
    if expected.varies_within(id_) or expected.num_distinct <= MIN_ANSWERS:
        return False
    return problem.num_distinct == 1 or problem.varies_within(id_) > 0.5


def open_question(found: Found, given: Mapping[str, str]) -> str | None:
    """What a column with an open name may be, if its values do not tell either."""
    grades, expected = found.get("symbolic_correct"), found.get("expected_answer")
    if grades and expected is None and "symbolic_correct" not in given and grades.names[0] in OPEN:
        are_words = all(text.lower() in {"true", "false", "", *GRADE_WORDS} for text in grades.texts)
        if not are_words and not ("problem" in found and grades.varies_within(found["problem"])):
            return f"`{shown_keys([grades.name])}` holds only 0 and 1, which may be grades or the expected answers"
    if expected and "expected_answer" not in given and expected.names[0] in OPEN[:2] and expected.has_yes_or_no:
        return f"`{shown_keys([expected.name])}` holds only yes and no, which may be grades or the expected answers"
    return None
