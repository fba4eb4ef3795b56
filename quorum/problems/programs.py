"""Add programs to problems: from GSM8K's calculator annotations, and from MathQA's formulas.

`<<48/2=24>>` and `<<48+24=72>>` become `n0=48`, `n1=2`, `t0=n0/n1`, `answer=n0+t0`. A number that is the result of an
earlier step refers to that step. Every other number gets one name, however often it occurs.

Source: the style of GSM5.5K-Python, arXiv:2205.14318, section 4.1.

`multiply(n0,const_100)|divide(#0,n1)|` is two steps on the first two numbers in the text: `t0=n0*100`, `answer=t0/n1`.

Source: arXiv:1905.13319. The operations are implemented as their names suggest, and the programs have the style of
MathQA-Python, arXiv:2108.07732.

Source: MathQA-Python-Filtered, arXiv:2205.14318, section 4.1. Training and development questions are merged, one
question per template is kept, and the split divides templates.
"""

import re
import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from decimal import Decimal

from quorum.problems.held_out import normalized, problem_hash
from quorum.problems.sets import ProblemFields, ProblemRecord, ProblemRow, ProblemSet
from quorum.programs import execute
from quorum.programs.testing import answer_for
from quorum.samples.importers.base import number_as_text, present
from quorum.seeds import sample_seed


class NoProgramError(Exception):
    """A solution cannot be converted. The message gives the reason, in the same words for the same reason."""


@dataclass(slots=True)
class Conversion:
    """Counts of converted problems, updated as rows are consumed.

    Attributes:
        num_problems: problems examined.
        num_programs: problems with a program that gives the expected answer.
        reasons: reason for a missing program -> number of problems.
        num_duplicates: problems left out because an earlier one differs only in its numbers.
    """

    num_problems: int = 0
    num_programs: int = 0
    reasons: Counter[str] = field(default_factory=Counter)
    num_duplicates: int = 0

    def sentence(self) -> str:
        """`5,612 of 5,987 have a program; 375 have none: 300 whose program gives another answer, 75 ...`."""
        text = f"{self.num_programs:,} of {self.num_problems:,} have a program"
        if self.reasons:
            parts = ", ".join(f"{number:,} {reason}" for reason, number in self.reasons.most_common())
            text += f"; {self.num_problems - self.num_programs:,} have none: {parts}"
        if self.num_duplicates:
            text += f"; {self.num_duplicates:,} left out that differ from others only in numbers"
        return text

    def program(
        self, row: ProblemRow, convert: Callable[[ProblemRow], str], *, may_be_rounded: bool = False
    ) -> ProblemFields:
        """Convert a problem and count it. Empty if there is no program, or the program does not give the answer.

        Args:
            convert: returns the program, or raises NoProgramError.
            may_be_rounded: accept a program if the expected answer is its rounded result, which then takes its place.

        Returns:
            The fields `program` and `expected_answer`.
        """
        self.num_problems += 1
        try:
            program = convert(row)
            answer = _checked_answer(program, row.expected_answer, may_be_rounded=may_be_rounded)
        except NoProgramError as reason:
            self.reasons[str(reason)] += 1
            return {}
        self.num_programs += 1
        return {"program": program, "expected_answer": answer}


def _checked_answer(program: str, expected_answer: str | None, *, may_be_rounded: bool) -> str:
    execution = execute(program)
    if execution.answer is None or execution.answer_text is None:
        raise NoProgramError("whose program does not run")
    if expected_answer is not None:
        if answer_for(execution, expected_answer) == expected_answer:
            return expected_answer
        if may_be_rounded and _is_rounded(execution.answer, expected_answer):
            return execution.answer_text
    raise NoProgramError("whose program gives another answer")


MOST_ROUNDED = 0.01  # share of the result that rounding may change; 3 for 3.4 is more likely another calculation


def _is_rounded(value: float, text: str) -> bool:
    """Whether a decimal number is the value, rounded or cut off after its last digit: 270 for 270.0416."""
    if _NUMBER.fullmatch(text.removeprefix("-")) is None or abs(value) > sys.float_info.max:
        return False
    unit = 10.0 ** -len(text.partition(".")[2])
    missing = value - float(text) if value >= 0 else float(text) - value
    return -unit / 2 <= missing < unit and abs(missing) < MOST_ROUNDED * abs(value)


def held_out(keys: Iterable[str], *, seed: int, share: float) -> set[str]:
    """Choose a share of the keys by hash, so that the order of the keys does not matter."""
    distinct = sorted(set(keys), key=lambda key: (sample_seed(seed, key, 0), key))
    return set(distinct[: round(share * len(distinct))])


VALIDATION_SHARE = 0.2  # of train

_ANNOTATION = re.compile(r"<<([^<>]*)>>")
_NUMBER = re.compile(r"\d+\.?\d*|\.\d+")
_ARITHMETIC = re.compile(r"[-+*/(). \d]*\d[-+*/(). \d]*", re.ASCII)


def gsm_python(
    rows: Iterable[ProblemRow], *, seed: int = 0, split: str | None = None, counts: Conversion | None = None
) -> Iterator[ProblemRow]:
    """Add programs to the rows of GSM8K, and use a fifth of `train` as `validation`.

    Training rows without a program are left out. Validation and test rows stay, because only their answers matter.
    Reads all rows before yielding the first.

    Args:
        rows: rows of the set `gsm8k`. Rows without a split count as `train`.
        seed: chooses the validation problems. Copies of a problem stay in the same split.
        split: train, validation or test; None for all.
        counts: updated as rows are consumed.
    """
    counts = Conversion() if counts is None else counts
    keyed = [(row, problem_hash(row.problem)) for row in rows]
    training = [key for row, key in keyed if row.split in (None, "train")]
    validation = held_out(training, seed=seed, share=VALIDATION_SHARE)
    for row, key in keyed:
        own_split = row.split if row.split not in (None, "train") else "validation" if key in validation else "train"
        if split not in (None, own_split):
            continue
        found = counts.program(row, lambda row: program_of(row.solution or ""))
        if found or own_split != "train":
            yield ProblemRow.model_validate({**row.model_dump(exclude_unset=True), "split": own_split, **found})


def program_of(solution: str) -> str:
    """Convert an annotated solution to a program. The program's answer is not checked.

    The last calculation is the answer. A number that occurs both in the question and as the result of a step refers to
    the step, and to the latest if there are several.

    Raises:
        NoProgramError: the solution has no calculation, or one that is not arithmetic on numbers.
    """
    names: dict[Decimal, str] = {}
    results: dict[Decimal, str] = {}
    lines: list[str] = []

    def name(match: re.Match[str]) -> str:
        value = Decimal(match[0])
        return results.get(value) or names.setdefault(value, f"n{len(names)}")

    for annotation in _ANNOTATION.findall(solution):
        expression, _, result = annotation.rpartition("=")
        if not (_ARITHMETIC.fullmatch(expression) and _ARITHMETIC.fullmatch(result)):
            raise NoProgramError("with a calculation that is not arithmetic")
        lines.append(_NUMBER.sub(name, expression.replace(" ", "")))
        if _NUMBER.fullmatch(result.strip()):
            results[Decimal(result)] = f"t{len(lines) - 1}"
    if not lines:
        raise NoProgramError("without a calculation")
    inputs = [f"{name}={format(value.normalize(), 'f')}" for value, name in names.items()]
    steps = [f"t{number}={line}" for number, line in enumerate(lines[:-1])]
    return "\n".join([*inputs, *steps, f"answer={lines[-1]}"])


# operation -> expression
OPERATIONS = {
    "add": "{0}+{1}",
    "subtract": "{0}-{1}",
    "multiply": "{0}*{1}",
    "divide": "{0}/{1}",
    "power": "{0}**{1}",
    "negate": "-{0}",
    "inverse": "1/{0}",
    "max": "max({0},{1})",
    "min": "min({0},{1})",
    "reminder": "{0}%{1}",  # the dataset's spelling
    "sqrt": "math.sqrt({0})",
    "log": "math.log({0})",
    "floor": "math.floor({0})",
    "factorial": "math.factorial(int({0}))",
    "choose": "math.comb(int({0}),int({1}))",
    "permutation": "math.perm(int({0}),int({1}))",
    "gcd": "math.gcd(int({0}),int({1}))",
    "lcm": "math.lcm(int({0}),int({1}))",
    "speed": "{0}/{1}",
    "square_area": "{0}**2",
    "square_perimeter": "4*{0}",
    "square_edge_by_area": "math.sqrt({0})",
    "square_edge_by_perimeter": "{0}/4",
    "rectangle_area": "{0}*{1}",
    "rectangle_perimeter": "2*({0}+{1})",
    "triangle_area": "{0}*{1}/2",
    "triangle_perimeter": "{0}+{1}+{2}",
    "diagonal": "math.sqrt({0}**2+{1}**2)",
    "circle_area": "math.pi*{0}**2",
    "circumface": "2*math.pi*{0}",
    "quadrilateral_area": "{0}*({1}+{2})/2",
    "rhombus_area": "{0}*{1}/2",
    "rhombus_perimeter": "4*{0}",
    "volume_cube": "{0}**3",
    "surface_cube": "6*{0}**2",
    "cube_edge_by_volume": "{0}**(1/3)",
    "volume_rectangular_prism": "{0}*{1}*{2}",
    "surface_rectangular_prism": "2*({0}*{1}+{0}*{2}+{1}*{2})",
    "volume_cylinder": "math.pi*{0}**2*{1}",
    "volume_cone": "math.pi*{0}**2*{1}/3",
    "volume_sphere": "4*math.pi*{0}**3/3",
    "surface_sphere": "4*math.pi*{0}**2",
}
CONSTANTS = {"const_pi": "math.pi", "const_deg_to_rad": "(math.pi/180)"}

_STEP = re.compile(r"([a-z_]+)\(([^()|]*)\)")
_FORMULA_NUMBER = re.compile(r"\d+(?:,\d{3})+(?:\.\d+)?|\d+\.?\d*|\.\d+")
_CONSTANT = re.compile(r"const_(\d+)(?:[._](\d+))?")


def program_of_formula(formula: str, problem: str) -> str:
    """Convert a linear formula to a program. The program's answer is not checked.

    Args:
        formula: steps separated by `|`. Arguments are `n0` (the first number in the text), `#0` (the result of the
            first step) and `const_100`.
        problem: the text with the numbers.

    Raises:
        NoProgramError: an operation or an argument is unknown.
    """
    texts = [step.strip() for step in formula.split("|") if step.strip()]
    if not texts:
        raise NoProgramError("without a formula")
    steps = [_step(text, len(_numbers(problem))) for text in texts]
    lines = [f"t{number}={step}" for number, step in enumerate(steps[:-1])] + [f"answer={steps[-1]}"]
    used = {int(number) for step in steps for number in re.findall(r"\bn(\d+)\b", step)}
    inputs = [f"n{number}={value}" for number, value in enumerate(_numbers(problem)) if number in used]
    imports = ["import math"] if any("math." in step for step in steps) else []
    return "\n".join([*imports, *inputs, *lines])


def _step(text: str, num_numbers: int) -> str:
    found = _STEP.fullmatch(text)
    template = OPERATIONS.get(found[1]) if found else None
    if found is None or template is None:
        raise NoProgramError("with an operation that is not known")
    arguments = [_argument(argument.strip(), num_numbers) for argument in found[2].split(",")]
    try:
        return template.format(*arguments)
    except IndexError as error:
        raise NoProgramError("with an operation on too few numbers") from error


def _argument(text: str, num_numbers: int) -> str:
    constant = _CONSTANT.fullmatch(text)
    if constant is not None:
        return constant[1] if constant[2] is None else f"{constant[1]}.{constant[2]}"
    if text in CONSTANTS:
        return CONSTANTS[text]
    if re.fullmatch(r"#\d+", text):
        return f"t{text[1:]}"
    if re.fullmatch(r"n\d+", text) and int(text[1:]) < num_numbers:
        return text
    raise NoProgramError("with an argument that is not known")


def _numbers(problem: str) -> list[str]:
    """The numbers in a text, in Python's notation: 1000 for `1,000`, 0.5 for `.5`."""
    plain = (number.replace(",", "") for number in _FORMULA_NUMBER.findall(problem))
    return [(number if number[0] != "." else f"0{number}").rstrip(".").lstrip("0") or "0" for number in plain]


TEMPLATE_VALIDATION_SHARE = 0.1  # of the templates; the paper has 0.7K of 7.5K

_QUESTION_NUMBER = re.compile(r"\d+(?:[.,]\d+)*|\.\d+")
_OPTION = re.compile(r"""([a-e]) ?\) ?(.*?)(?=['"]? ?, ?['"]?[a-e] ?\)|(?:['"]\])?$)""", re.DOTALL)
_DECIMAL = r"(?:\d+(?:,\d{3})+(?:\.\d+)?|\d*\.?\d+)"
_VALUE = re.compile(  # options have spaces around every sign: `- 15`, `3 : 7`, `4 1 / 2`
    rf"(?P<minus>(?<![a-z.] )[-–−] ?)?(?:(?P<whole>\d+) (?P<above>\d+) ?/ ?(?P<below>\d+)"
    rf"|(?P<number>{_DECIMAL}(?: ?/ ?\d+|(?: ?: ?{_DECIMAL})+)?))"
)


def mathqa_python(
    rows: Iterable[ProblemRow],
    *,
    seed: int = 0,
    split: str | None = None,
    counts: Conversion | None = None,
    filtered: bool = True,
) -> Iterator[ProblemRow]:
    """Add programs to the rows of MathQA, keep one row per template, and split the templates again.

    An option may be the rounded result. The program's result is then the expected answer. Rows without a program are
    left out. All test rows stay; they are neither merged nor compared with others. Reads all rows before yielding the
    first.

    Args:
        rows: rows of MATHQA. Training, validation and unlabeled rows are merged.
        seed: chooses the validation templates.
        split: train, validation or test; None for all.
        counts: updated as rows are consumed.
        filtered: False keeps all rows of a template and the public splits, as in MathQA-Python itself.
    """
    counts = Conversion() if counts is None else counts
    keyed = [(row, template_of(row.problem)) for row in rows]
    validation = held_out(
        (key for row, key in keyed if row.split != "test"), seed=seed, share=TEMPLATE_VALIDATION_SHARE
    )
    seen: set[str] = set()
    for row, key in keyed:
        own_split = "test" if row.split == "test" else "validation" if key in validation else "train"
        if not filtered:
            own_split = row.split or "train"
        if split not in (None, own_split):
            continue
        if filtered and own_split != "test" and key in seen:
            counts.num_duplicates += 1
            continue
        found = counts.program(row, _program, may_be_rounded=True)
        if not found and own_split != "test":
            continue
        seen.add(key)
        fields = row.model_dump(exclude_unset=True, exclude={"linear_formula"})
        yield ProblemRow.model_validate({**fields, "split": own_split, "template": key, **found})


def template_of(problem: str) -> str:
    """The normalized question with `#` for each number.

    Numbers in words stay, so "two trains" and "three trains" are different templates.
    """
    return _QUESTION_NUMBER.sub("#", normalized(problem))


def _program(row: ProblemRow) -> str:
    if row.program is not None:
        return row.program
    return program_of_formula(str((row.model_extra or {}).get("linear_formula") or ""), row.problem)


def _fields(record: ProblemRecord) -> ProblemFields:
    """Read MathQA (`Problem`, `options`, `correct`, `linear_formula`) or MathQA-Python (`text`, `code`)."""
    if "text" in record:
        return {
            "problem": record["text"],
            "expected_answer": number_as_text(record.get("answer")),
            **present(program=record.get("code"), id=number_as_text(record.get("task_id"))),
        }
    if "Problem" not in record:
        raise ValueError(f"MathQA needs `Problem` or `text`; got only {', '.join(record) or 'no fields'}")
    options = record.get("options")
    answers = dict(_OPTION.findall(options)) if isinstance(options, str) else {}
    return {
        "problem": record["Problem"],
        "expected_answer": _option_value(answers.get(str(record.get("correct")), "")),
        **present(solution=record.get("Rationale"), linear_formula=record.get("linear_formula")),
    }


def _option_value(option: str) -> str | None:
    if (value := _VALUE.search(option)) is None:
        return None
    number = value["number"] or f"{int(value['whole']) * int(value['below']) + int(value['above'])}/{value['below']}"
    return "-" * bool(value["minus"]) + number.replace(",", "").replace(" ", "")


MATHQA = ProblemSet(
    "mathqa",
    matches=lambda record: (
        record.keys() >= {"text", "code", "answer"} or record.keys() >= {"Problem", "options", "correct"}
    ),
    fields=_fields,
)
