"""What a single column can be, by the words in its name and the kind of its values: solutions, references, grades."""

import re
from collections.abc import Iterable

from quorum.samples.detection.known_names import JUDGE, MIN_ANSWERS, MODEL, has_parts
from quorum.samples.detection.verdicts import has_few_values
from quorum.samples.detection.view import MAX_VARYING, Column, share
from quorum.samples.fields.columns import GRADE_WORDS, NAMES, TEXT, plain_name
from quorum.samples.fields.paths import ELEMENTS

GOLD = re.compile(
    r"gold|(?<![a-z])(?:gts?|refs?)(?![a-z])|ground|truth(?!ful)|referen|target|expect(?!ation)|standard|official|oracle|^want(?:ed)?$|dataset_(?:ans|sol)|(?:answer|solution)_(?:from_)?dataset|标准|参考"
)
_MAYBE_GOLD = re.compile(
    r"true|correct(?!ion|ed|ness)|actual|real|right|label|正确"
)  # unless the name is also a model's
_GOLD_OBJECTS = ("reference", "references", "reference_outputs", "ground_truth", "gold")
_PREDICTED = re.compile(r"^pred(?:icted)?_")
_GOLD_STEPS = re.compile(r"^(?:true|correct|actual|real|right)_(?:reasoning|thought)")
_GRADE = re.compile(
    r"correct(?!ion)|grad|pass|(?<![a-z])(?:acc|em|ok|tf|r)(?![a-z])|accura|label|verdict|judg|match|right|succe|solved|score|reward|result|equal|equiv|hit|verif|eval|check|true_false|正确"
)
_OTHER_FLAG = re.compile(
    r"format|maj|vot|consis|agree|any|pass(?:@|_at|_k)|best|length|trunc|extract(?:ed|ion)|pars|box|has_|validator"
)
_GROUP = re.compile(r"(?:^|_)(?:group|condition|treatment|experiment|arm|cohort)(?:_(?:label|name|type))?$")
INVERTED = re.compile(r"incorrect|wrong")
_CONTAINER = re.compile(r"(?:eval|check)[^.]*_(?:meta|info|stats|config)[^.]*|meta[^.]*")  # of all kinds of facts
QUESTION = re.compile(r"question|problem|prompt|query|input|user|task|example|instruct|statement|^q$|问题|题目")
ID = re.compile(r"(?<![a-z])(?:u?u?id|qid|pid|idx|index|key|no|i|num|number|name)$|problem|question|task")
FACT = re.compile(
    r"(?<![a-z])(?:id|idx|index|seed|step|epoch|time|seconds|tokens?|len|length|count|level|difficulty|temp|temperature|path"
    r"|url|reason|error|cost|rank|name|type|year|score|attempt|round|trial)$|^(?:num|n|max|total)_"
)
ANSWER = re.compile(r"ans|sol|result|final|答案")
NO_QUESTION = re.compile("|".join(pattern.pattern for pattern in (MODEL, GOLD, ANSWER, JUDGE)))
_MEASURE = re.compile(r"accura|(?<![a-z])(?:accs?|rates?|scores|marks?|rewards?)(?![a-z])|similar|confiden|entrop")
_TRIES = re.compile(r"(?<!file_)(?<!image_)(?:paths|trials)$")
_MODELS_START = re.compile(
    r"\W*(?:let(?:'|’| u)s (?:think|solve|break|work)|okay\b|sure\b|certainly\b|alright\b|think>)", re.IGNORECASE
)
_OF_A_SAMPLE = re.compile(r"^[qv]$|value$|score|reward|logprob|confidence|visits|tokens|finish_reason|^model$")
_ORDINAL = re.compile(r"\d+|[a-z]|first|second|third|last|initial|final|revised|refined|old|new|other|alt(?:ernative)?")
_VOTED = re.compile(r"maj|vot|consen")


def can_be_solutions(column: Column) -> bool:
    is_written = column.is_long and (column.is_named(MODEL) or column.is_named(_TRIES))
    is_fact = (column.is_named(FACT) or column.is_named(_MEASURE)) and not is_written
    if column.path[-1] == "user" or column.is_mixed or column.has_grades or is_fact or not column.num_distinct:
        return False
    if column.names[0] in ("choices", "options", *NAMES["model"], *NAMES["sample"]) or is_gold(column):
        return False
    if has_parts(column) or column.has_verdicts or column.has_hashes:
        return False
    return not _has_questions(column) if column.prose >= 0.5 else column.is_named(MODEL) or column.is_named(ANSWER)


def is_gold(column: Column) -> bool:
    """Whether the name says that a column comes from the data set."""
    if column.is_named(_PREDICTED):
        return False
    is_written = column.is_named(MODEL) and not column.is_named(_GOLD_STEPS)
    is_inside = any(step in _GOLD_OBJECTS for step in column.path[:-1]) and column.names[0] in (*TEXT, "answer")
    return is_inside or column.is_named(GOLD) or (column.is_named(_MAYBE_GOLD) and not is_written)


def is_from_model(column: Column) -> bool:
    """Whether the name of a column, or of an object around it, says that a model wrote it."""
    return any(isinstance(step, str) and MODEL.search(step.lower()) for step in column.path) or column.is_named(MODEL)


def is_flag(column: Column) -> bool:
    """Whether a column may say which samples are correct."""
    is_about = is_named_grade(column) or _GRADE.search(_CONTAINER.sub("", column.name.lower()))
    if not is_about or column.is_named(INVERTED) or not can_be_grades(column):
        return False
    return column.has_grades or column.has_yes_or_no


def can_be_grades(column: Column) -> bool:
    """Whether each sample has one of a few values, and the name does not say that they are about something else."""
    if column.is_named(_OTHER_FLAG) or column.is_named(_GROUP):
        return False
    if not (column.filled and column.is_scalar and column.is_per_sample):
        return False
    return column.has_grades or column.has_yes_or_no or has_few_values(column)


def is_named_grade(column: Column) -> bool:
    """Whether the name of a column speaks of grades, or its values do, as "Correct" and "Wrong"."""
    is_named = column.is_named(_GRADE) and not column.is_named(INVERTED)
    return is_named or all(text.strip().lower() in GRADE_WORDS for text in column.texts if text)


def can_be_answers(column: Column) -> bool:
    """Whether each sample has a short value that is no grade, no fact, no vote and not the data set's."""
    is_vote = column.is_named(_VOTED) and column.path[-1] != ELEMENTS  # unlike a list of `votes`
    if is_vote or column.is_named(FACT) or is_gold(column):
        return False
    return column.is_per_sample and column.is_scalar and not column.has_grades and column.prose < 0.5


def is_of_another_stage(column: Column, solutions: Column, columns: Iterable[Column]) -> bool:
    """Whether names pair a column with other solutions, or the solutions with another column of its kind.

    `initial_correct` does not grade `revised_text` if there is an `initial_text`, or a `revised_correct`.
    """
    own, written = words_of(column), words_of(solutions)
    for other in columns:
        if not _object_of(column) == _object_of(solutions) == _object_of(other):
            continue
        if other.path in (column.path, solutions.path) or is_gold(other) or JUDGE.search(other.name.lower()):
            continue
        words = words_of(other)
        if words & written and set() < words - written < own and _are_of_one_kind(other, solutions):
            return True
        if words & own and set() < words - own < written and _are_of_one_kind(other, column):
            return True
    return False


def _object_of(column: Column) -> list[str]:
    return [step for step in column.path if isinstance(step, str)][:-1]


def words_of(column: Column) -> set[str]:
    return set(re.findall(r"[a-z]+|\d+", plain_name(column.name)))


def _are_of_one_kind(column: Column, other: Column) -> bool:
    return not column.is_named(FACT) and (column.has_grades, column.is_long) == (other.has_grades, other.is_long)


def is_reward(column: Column) -> bool:
    """Whether a column may hold a rule's rewards, which can serve as grades."""
    return column.names[0] in ("score", "reward") and column.is_per_sample and column.has_rewards


def may_be_own_answers(column: Column, problem: Column | None = None) -> bool:
    """Whether a column may hold the answer of each sample, and not that of a vote or of the data set."""
    is_named = column.is_named(MODEL) or column.names[0] == "final_answer"
    if problem is not None and column.is_named(ANSWER):  # a data set has one answer for a problem
        is_named = is_named or column.varies_within(problem) > MAX_VARYING
    return is_named and can_be_answers(column)


def asks(column: Column) -> bool:
    """Whether a column holds questions."""
    is_named = column.path[-1] == "user" or (column.is_named(QUESTION) and not column.is_named(MODEL))
    is_named = is_named and column.path[-1] != "assistant" and not column.is_named(ANSWER)
    return is_named or _has_questions(column)


def _has_questions(column: Column) -> bool:
    return share(bool(re.search(r"[?？]\W{0,3}$", text[-9:])) for text in column.texts if text) > 0.5


def points_by_name(column: Column) -> float:
    """How much the path says that a column holds a model's solutions."""
    is_given = is_gold(column) or column.name == "rationale"  # as in AQuA
    is_judges = JUDGE.search(column.name.lower()) is not None
    return 0.7 * is_from_model(column) - 0.7 * is_given - is_judges


def can_be_reference(column: Column) -> bool:
    if column.has_step_grades:
        return False
    if asks(column) or column.is_named(FACT) or (column.has_grades and column.is_named(_GRADE)):
        return False
    if (column.is_named(_MEASURE) and not column.is_named(GOLD)) or (not is_gold(column) and is_graded(column)):
        return False
    is_other = column.is_named(MODEL) or column.is_named(JUDGE) or len(column.filled) < 0.8 * len(column.values)
    is_other = is_other or (column.is_long and is_from_model(column))
    is_other = is_other or not set(column.names).isdisjoint(NAMES["generation"])
    is_other = is_other and not _is_training_target(column)
    is_other = is_other or not (column.is_scalar or column.is_named(ANSWER))
    return is_gold(column) or not (is_other or (column.has_grades and not column.is_named(ANSWER)))


def is_second_solution(column: Column, solutions: Column) -> bool:
    """Whether texts were sampled too: they begin like a model's, are scored, or are named like the solutions' twin."""
    if column.prose < 0.5:
        return False
    begins_like_model = share(_MODELS_START.match(text) is not None for text in column.texts if text) > 0.5
    has_own_object = len(column.path) > 1 and not any(QUESTION.search(name.lower()) for name in column.siblings)
    is_scored = has_own_object and any(_OF_A_SAMPLE.search(plain_name(name)) for name in column.siblings)
    is_twin = all(map(_ORDINAL.fullmatch, words_of(column) ^ words_of(solutions)))
    return begins_like_model or is_scored or is_twin


def rivals_of_reference(columns: list[Column], known: Column | None) -> list[Column]:
    """The columns that may replace the reference that was found by its name.

    A weak model's texts match its own extracted answers far better than the true reference. So a clearly named
    reference is only replaced by another column of the data set.
    """
    clear = (c for c in columns if c is known or c.is_named(ANSWER))
    if any(c.is_named(GOLD) and is_gold(c) and c.num_distinct > MIN_ANSWERS for c in clear):
        worked = [c for c in columns if c.is_long and not c.has_unmarked_solutions and not is_from_model(c)]
        return [c for c in columns if c is known or is_gold(c) or c in worked]
    if known in columns and known and is_gold(known):  # and not a rival's solutions
        columns = [c for c in columns if is_gold(c) or c.prose < 0.5 or c.is_named(ANSWER)]
    return [c for c in columns if known is None or c is known or is_gold(c) or not is_from_model(c)]


def _is_training_target(column: Column) -> bool:
    """Whether an `output` may be that of a data set for fine-tuning, with the model's text next to it."""
    has_other = any(plain_name(name) in ("instruction", "generation", "predict") for name in column.siblings)
    return column.name in ("output", "response") and has_other


def is_graded(column: Column) -> bool:
    """Whether a column is the only answer in an object with a grade, as in `{"answer": 5, "is_correct": true}`."""
    beside = column.siblings if column.depth and column.is_named(ANSWER) else ()
    names = [plain_name(name) for name in beside if name != column.path[-1]]
    has_others = any(pattern.search(name) for name in names for pattern in (MODEL, ANSWER, GOLD))
    return not has_others and not set(names).isdisjoint(NAMES["symbolic_correct"][:4])
