"""Programs as worked solutions."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from quorum.programs.worked import worked_solution


def test_each_step_shows_its_numbers_and_its_value():
    program = "import math\nrate = 0.042\nyearly_growth = 1 + rate\nanswer = round(2500 * yearly_growth**6, 2)"
    assert worked_solution(program).text.splitlines() == [
        "Rate: 0.042",
        "Yearly growth: 1 + 0.042 = 1.042",
        "Answer: 2500 × 1.042^6, rounded to 2 decimals = 3199.97",
    ]


def test_a_list_is_a_step():
    worked = worked_solution("gas_bills = [0.1, 0.2]\nanswer = sum(gas_bills)")
    assert worked.text == "Gas bills: 0.1, 0.2\nAnswer: 0.1 + 0.2 = 0.3"


@pytest.mark.parametrize(
    ("program", "line"),
    [
        ("answer = 10 - (4 - 1)", "10 - (4 - 1) = 7"),
        ("loss = 2 - 5\nanswer = loss ** 2", "(-3)^2 = 9"),
        ("share = 2 / 6\nanswer = 5 / share", "5 ÷ (1/3) = 15"),
        ("answer = 3 * math.ceil(10 / 4)", "3 × (10 ÷ 4, rounded up) = 9"),
        ("answer = (2 ** 3) ** 2", "(2^3)^2 = 64"),
        ("answer = 5\nanswer *= 2 + 1", "5 × (2 + 1) = 15"),
        ("answer = 84.5 / 0.63", "84.5 ÷ 0.63 ≈ 134.126984"),
        ("answer = 2 * sum([1.5, 2, 4 - 1])", "2 × (1.5 + 2 + (4 - 1)) = 13"),
        ("bills = [10, 20, 60]\nanswer = sum(bills) / len(bills)", "(10 + 20 + 60) ÷ 3 = 30"),
        ("shirts = [3, 1, 2]\nanswer = sum(shirts) - min(shirts)", "3 + 1 + 2 - (the smallest of 3, 1, 2) = 5"),
        ("answer = max((2 * 3, 5))", "the larger of 2 × 3 and 5 = 6"),
    ],
)
def test_the_text_means_what_the_program_does(program, line):
    assert worked_solution(program).text.endswith(f"Answer: {line}")


@pytest.mark.parametrize(
    ("expression", "answer"),
    [
        ("4 / 12", "1/3"),
        ("0.1 / 0.3", "1/3"),
        ("1 / math.comb(52, 5)", "1/2598960"),
        ("0.1 + 0.2 - 0.3", "0"),
        ("12345678.90 + 0.01", "12345678.91"),
        ("round(2.01 / 2, 2)", "1.01"),
        ("round(-10 / 4)", "-3"),
        ("math.ceil(1.1 * 100)", "110"),
        ("10**20 / 2 + 1", "50000000000000000001"),
        ("math.sqrt(1.44)", "1.2"),
        ("64 ** (1 / 3)", "4"),
        ("round(math.pi * 3**2, 1)", "28.3"),
        ("round(1000 * (1 + 0.05 / 365) ** 3650, 2)", "1648.66"),
    ],
)
def test_answers_are_exact(expression, answer):
    assert worked_solution(f"answer = {expression}").answer == answer


@pytest.mark.parametrize(
    "program",
    [
        "answer = 42",
        "answer = -42",
        "total = 42\nanswer = total",
        "unused = 6 * 7\nanswer = 42",
        "answer = round(42.25, 1)",
        "answer = 42 * 1 + 0",
        "answer = max(3, 42)",
        "answer = 3 / 8",
        "answer = sum([42])",
        "answer = len([4, 2])",
        "sizes = [3, 42, 5]\nanswer = max(sizes)",
    ],
)
def test_a_stated_number_is_no_solution(program):
    assert worked_solution(program) is None


def test_a_calculation_on_the_numbers_of_the_question_counts_however_simple():
    assert worked_solution("answer = 3 / 8", given=["3", "8"]).answer == "0.375"


@pytest.mark.parametrize(
    "program",
    [
        "answer = totl * 2",
        "answer = 2 * math.sqrt(3)",
        "answer = 20 > 3 * 7",
        "answer = 2 ^ 3",
        "answer = 1 + 2, 3",
        "answer = 6 * 7\nanswer = [1 + 2, 3]",
        "answer = sum([])",
        "parts = [1, 2]\nparts += [3]\nanswer = sum(parts)",
        "parts = [1, 2]\nparts = parts * 2\nanswer = sum(parts)",
        "parts = [1, 2]\nparts[0] = 5\nanswer = sum(parts)",
        "parts = [1, 2]\nparts.append(5)\nanswer = sum(parts)",
        "answer = 0\nfor day in range(4):\n    answer += day",
        "answer = 1 / (0.1 + 0.2 - 0.3)",
        "answer = round(math.exp(50))",
        "answer = 1.0000001 ** 100000000",
        "answer = 0.9999999" + "\nanswer = answer * answer" * 60,
    ],
)
def test_other_programs_give_no_solution(program):
    assert worked_solution(program) is None


def _combined(parts):
    templates = [f"({{}}) {sign} ({{}})" for sign in ("+", "-", "*", "/", "//", "%", "**")]
    templates += ["round({}, {})", "math.sqrt({})", "math.log({})", "min({}, {})", "divmod({}, {})", "-({})"]
    return st.builds(str.format, st.sampled_from(templates), parts, parts)


@given(st.recursive(st.sampled_from(["0", "2", "0.1", "999", "1e308", "1e-300", "math.inf", "True"]), _combined))
def test_no_expression_raises(expression):
    worked = worked_solution(f"step = {expression}\nanswer = 6 * 7")
    assert worked is None or worked.answer == "42"


@pytest.mark.parametrize(
    ("name", "shown"), [("größe", "Größe"), ("élèves", "Élèves"), ("цена", "Цена"), ("总数", "总数")]
)
def test_steps_keep_names_in_other_languages(name, shown):
    assert worked_solution(f"{name} = 4 + 8\nanswer = {name} * 2").text == f"{shown}: 4 + 8 = 12\nAnswer: 12 × 2 = 24"
    assert worked_solution(f"{name} = 4 + 8\nanswer = {name}² * 2") is None


@pytest.mark.parametrize(
    ("expression", "answer"),
    [
        ("math.ceil(math.log(125) / math.log(5))", None),  # floats give 4
        ("int(math.log(1000, 10))", None),
        ("math.trunc(math.log(243, 3))", None),
        ("math.floor(math.sqrt(3) ** 2)", None),
        ("round(math.log(1000, 10) // 1)", None),
        ("round(math.log(1000, 10) % 1)", None),
        ("round(math.log(1000, 100))", None),  # exactly 1.5
        ("math.ceil(math.log(126) / math.log(5))", "4"),
        ("math.ceil(math.log(2) / math.log(1.05))", "15"),
        ("round(math.log(125) / math.log(5))", "3"),
        ("math.floor(math.sqrt(144) / 4)", "3"),
        ("round(1_000_000 * 1.05 ** 2.5, 2)", "1129726.32"),
    ],
)
def test_a_float_is_rounded_only_where_its_error_cannot_matter(expression, answer):
    solution = worked_solution(f"import math\nanswer = {expression}")
    assert (solution and solution.answer) == answer
