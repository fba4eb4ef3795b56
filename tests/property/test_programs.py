"""Laws of running programs, on random programs. Arithmetic is compared with CPython."""

import math
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorum.programs import execute, execute_many, split, trace
from quorum.programs.execution import EMPTY, state_of
from quorum.programs.machine import Value

NAMES = ("a", "b", "c", "n0", "t1", "answer")
NUMBERS = st.one_of(
    st.integers(0, 100).map(str),
    st.integers(0, 10**15).map(str),
    st.floats(0, 1e6, allow_nan=False).map(repr),
    st.sampled_from(["1e-7", "0.5", "10.", "1_000", "0x1f", "True", "1e300"]),
)
TOKENS = st.sampled_from(
    "a|b|answer|1|0.5|10**9|+|-|*|/|//|%|**|<<|=|+=|==|<|(|)|[|]|:|,|.|\n|\n    | if | else |for | in |while |"
    "def f(a):|return |range|sum|max|int|round|math.sqrt|math.comb|math|lambda |import |'x'|#|not | and |__".split("|")
)


def operations(operands: st.SearchStrategy[str]) -> st.SearchStrategy[str]:
    signs = st.sampled_from(["+", "-", "*", "/", "//", "%", "**", "<", "==", " and ", " or "])
    calls = st.sampled_from(["max", "min", "divmod", "pow"])
    functions = st.sampled_from(["-", "abs", "int", "float", "round", "not "])
    return st.one_of(
        st.tuples(operands, signs, operands).map(lambda x: f"({x[0]}){x[1]}({x[2]})"),
        st.tuples(calls, operands, operands).map(lambda x: f"{x[0]}({x[1]}, {x[2]})"),
        st.tuples(functions, operands).map(lambda x: f"{x[0]}({x[1]})"),
        st.tuples(operands, operands, operands).map(lambda x: f"({x[0]} if {x[1]} else {x[2]})"),
        st.tuples(operands, st.integers(-3, 6)).map(lambda x: f"round({x[0]}, {x[1]})"),
    )  # fmt: skip


EXPRESSIONS = st.recursive(st.sampled_from(NAMES) | NUMBERS, operations, max_leaves=5)
LINES = st.tuples(st.sampled_from(NAMES), EXPRESSIONS).map(" = ".join)
PROGRAMS = st.lists(LINES, min_size=1, max_size=8).map("\n".join)


@pytest.mark.slow
@given(PROGRAMS)
@settings(max_examples=500)
def test_values_match_cpython(program: str) -> None:
    """As long as our interpreter accepts a program, CPython gives the same values with the same types."""
    builtins = {f.__name__: f for f in (abs, divmod, float, int, max, min, pow, round)}
    variables: dict[str, Any] = {"__builtins__": builtins}
    ours = trace(program)
    for line, snapshot in zip(program.split("\n"), ours, strict=False):
        exec(line, variables)  # safe: this test generated the line, and the interpreter accepted it
        assert repr(snapshot) == repr({name: variables[name] for name in snapshot})
    if len(ours) == program.count("\n") + 1:
        answer = variables.get("answer")
        is_number = type(answer) in (int, float) and (type(answer) is int or math.isfinite(answer))  # type: ignore[arg-type]
        execution = execute(program)
        assert (execution.status == "value") == is_number
        assert not is_number or repr(execution.answer) == repr(answer)


@pytest.mark.slow
@given(PROGRAMS)
def test_states_match_the_traced_values(program: str) -> None:
    assert execute(program).states == tuple(state_of(variables.values()) for variables in trace(program))


@pytest.mark.slow
@given(PROGRAMS, st.integers(0, 8))
def test_a_prefix_of_a_program_has_the_first_states(program: str, length: int) -> None:
    prefix = "\n".join(split(program)[:length])
    assert execute(prefix).states == execute(program).states[:length]


@given(st.lists(st.integers(0, 10**12) | st.floats(allow_nan=False), max_size=6), st.randoms(use_true_random=False))
def test_names_and_order_do_not_matter(values: list[Value], random: Any) -> None:
    shuffled = list(values)
    random.shuffle(shuffled)
    assert state_of(shuffled) == state_of(values)
    assert state_of([*values, 7.25]) != state_of(values)
    assert state_of([]) == EMPTY


@pytest.mark.slow
@given(st.lists(TOKENS, max_size=40).map("".join) | st.text(max_size=80))
@settings(max_examples=500)
def test_no_text_raises(text: str) -> None:
    execution = execute(text)
    assert (execution.answer is None) == (execution.status != "value")
    assert execute(text) == execution
    assert len(trace(text)) == len(execution.states)


@pytest.mark.slow
@given(st.lists(PROGRAMS | st.text(max_size=80), max_size=10), st.integers(1, 2))
@settings(max_examples=30)
def test_execute_many_matches_execute(sources: list[str], workers: int) -> None:
    assert execute_many(sources, workers=workers) == [execute(source) for source in sources]
