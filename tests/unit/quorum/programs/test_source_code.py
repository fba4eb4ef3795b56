"""Finding the program in a model's text, and exchanging values with it."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorum.programs.inside.unit_tests import find_program, same_output, with_body
from quorum.programs.inside.values import canonical, pack, unpack

STARTER = 'from typing import List\n\n\ndef double(x: int) -> int:\n    """Double a number."""\n'
DOUBLE = "def double(x):\n    return 2 * x"


INDENTED = DOUBLE.replace("\n", "\n   ")
METHOD = "class Solution:\n    def double(self, x):\n        return 2 * x"


@pytest.mark.parametrize(
    ("text", "program"),
    [
        (DOUBLE, DOUBLE),
        (f"Sure, here is the function:\n\n{DOUBLE}\n\nIt doubles a number.", DOUBLE),
        (f"```python\n{DOUBLE}\n```", DOUBLE),
        (f"1. The code:\n   ```py\n   {INDENTED}\n   ```\n2. Done.", DOUBLE),
        (f"```\n{DOUBLE}", DOUBLE),  # cut off before the end of the block
        (f"```python\ndef double(x): ...\n```\nBetter:\n```python\n{DOUBLE}\n```", DOUBLE),  # a correction
        (f"```python\n{DOUBLE}\n```\nExample:\n```python\nprint(double(2))\n```", DOUBLE),
        (f"```python\n{DOUBLE}\n```\n```bash\npython double.py\n```", DOUBLE),
        (f"```markdown\n```python\n{DOUBLE}\n```\nThis function doubles a number.", DOUBLE),
        (f"```python\n{DOUBLE}\n``` It doubles a number.", DOUBLE),
        (f"```\npython\n{DOUBLE}\n```", DOUBLE),
        (f"```markdown\npython\n{DOUBLE}\n```", DOUBLE),
        (f"{DOUBLE}\n\ndef triple(x):\n    return (3 *", DOUBLE),  # cut off in the next function
        (METHOD, METHOD),
    ],
)
def test_finds_the_function(text: str, program: str) -> None:
    assert find_program(text, entry_point="double", starter=STARTER).strip() == program


@pytest.mark.parametrize(
    "text",
    [
        "    return 2 * x\n",
        "return 2 * x",
        "y = 2 * x\nreturn y",
        "y = x\n    return 2 * y",  # the first indentation was dropped
        "    return 2 * x\n\nThis doubles the number.",
        "```python\nreturn 2 * x\n```",
        "```python\n    return 2 * x\n```",
    ],
)
def test_completes_a_function_without_its_signature(text: str) -> None:
    names: dict[str, object] = {}
    exec(find_program(text, entry_point="double", starter=STARTER), names)  # written above, so it is safe
    double = names["double"]
    assert callable(double)
    assert double(4) == 8


@pytest.mark.parametrize("text", ["", " \n", "I cannot help.", "```bash\nls\n```"])
def test_finds_nothing_where_there_is_no_program(text: str) -> None:
    assert find_program(text, entry_point="double", starter=STARTER) == ""


def test_a_script_is_the_longest_piece_of_code() -> None:
    script = "n = int(input())\nprint(n * n)\n"
    assert find_program(f"Read `n`.\n```python\n{script}```\nInput:\n```\n5\n```") == script


def test_a_starter_can_stand_alone() -> None:
    assert with_body(STARTER) == STARTER
    assert with_body("class A:\n    def f(self):\n") == "class A:\n    def f(self):\n        pass"


VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text() | st.binary(),
    lambda inner: st.lists(inner) | st.lists(inner).map(tuple) | st.dictionaries(st.text() | st.integers(), inner),
    max_leaves=8,
)


def test_types_are_values() -> None:
    assert unpack(pack([int, set], str), str) == [int, set]


@settings(max_examples=30)
@given(VALUES)
def test_values_survive_the_exchange(value: object) -> None:
    packed = pack(value, str)
    assert unpack(packed, str) == value
    assert canonical(packed) == canonical(pack(value, str))


def test_equal_results_have_the_same_text() -> None:
    def text(value: object) -> str:
        return canonical(pack(value, str))

    assert text([1, 0.1 + 0.2, {2, 3}, {"a": 1, "b": 2}]) == text((1.0, 0.3, {3, 2}, {"b": 2, "a": True}))
    assert len({text(value) for value in (1, "1", [1], ["1"], {1}, {1: 1}, None, b"1")}) == 8


@pytest.mark.parametrize(
    ("output", "expected", "is_same"),
    [
        ("3\n7\n", "3\n7", True),
        ("3 \r\n\n7", "3\n7", True),
        ("0.30000000000000004", "0.3", True),
        ("3\n8", "3\n7", False),
        ("3", "3\n7", False),
        ("10000000000000001", "10000000000000000", False),
        ("x", "0.3", False),
        (None, "", False),
    ],
)
def test_compares_outputs(output: str | None, expected: str, is_same: bool) -> None:
    assert same_output(output, expected) is is_same
