"""The explanations on the web page: highlights, reasons and strategies."""

import json
from typing import Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from quorum.answers import extract_answer
from quorum.reranking.report.page.formulas import Formulas
from quorum.reranking.strategies import STRATEGIES
from quorum.server.routes.page import ExplainRequest
from quorum.server.worker.explain import MAX_FORMS, answer_span, explain, highlight_answer, why_equal
from quorum.server.worker.jobs import Job, JobModels


def explained(**ask: Any) -> dict[str, Any]:
    checked = ExplainRequest.model_validate_json(json.dumps(ask)).model_dump()
    (event,) = explain(checked, JobModels(Job()))
    assert event[0] == "done"
    return event[1]


def candidates(*rows: tuple[str | None, float | None, int | None]) -> list[dict[str, Any]]:
    return [{"sample": i, "answer": a, "score": s, "cluster": c} for i, (a, s, c) in enumerate(rows)]


@pytest.mark.parametrize(
    ("text", "marked"),
    [
        ("3 + 2 = 5\n#### 5", "5"),
        (r"It is $\boxed{5}$, since 2 + 3 = 5.", r"\boxed{5}"),
        (r"\boxed{4}? No: \boxed{5}", r"\boxed{5}"),
        ("The answer is 5, as 15 - 10 = 5.", "5"),
        ("15 and 5.2 and 1.5, so there are 5 of them", "5"),
        ("After 5 days there are 5", "5"),
    ],
)
def test_highlights_the_place_that_extraction_read(text: str, marked: str) -> None:
    assert extract_answer(text) == "5"
    span = answer_span(text, "5")
    assert span is not None
    assert text[slice(*span)] == marked
    if marked == "5" and "because" not in text:
        assert not text[: span[0]].endswith(("1", "."))


def test_highlights_the_stated_answer_when_it_is_repeated() -> None:
    text = "The answer is 5, as 15 - 10 = 5."
    assert answer_span(text, "5") == (14, 15)


@pytest.mark.parametrize(("text", "answer"), [("fifty", "50"), ("", "5"), ("5", ""), ("15", "5"), ("5.0", "5")])
def test_highlights_nothing_if_the_text_lacks_the_answer(text: str, answer: str) -> None:
    assert answer_span(text, answer) is None
    assert highlight_answer(text, answer, Formulas()) == Formulas().segments(text)


def test_highlights_whole_formulas() -> None:
    formulas = Formulas()
    segments = highlight_answer(r"So $x=\frac{1}{2}$ is it, $y=3$ is not.", r"\frac{1}{2}", formulas)
    assert segments == ["So ", {"mark": [0]}, " is it, ", 1, " is not."]
    assert formulas.entries[0][0] == r"x=\frac{1}{2}"


@settings(deadline=None)
@example("$$$5$$")
@example(r"$The answer is {${\(5\)$")
@given(
    st.lists(
        st.sampled_from([*"$\\{}() 5.,\n1", r"\boxed{5}", "#### 5", "The answer is ", "$x=5$", r"\(5\)"]), max_size=30
    ).map("".join)
)
def test_highlighting_keeps_the_whole_text(text: str) -> None:
    r"""The segments are the text's own pieces, and the mark holds the answer. Formulas lose their `$` or `\(`."""
    without_delimiters = str.maketrans("", "", r"$\()")
    answer = extract_answer(text)
    formulas = Formulas()
    segments = highlight_answer(text, answer, formulas)
    flat: list[str | int] = []
    for segment in segments:
        flat += next(iter(segment.values())) if isinstance(segment, dict) else [segment]
    whole = "".join(s if isinstance(s, str) else formulas.entries[s][0] for s in flat)
    assert [c for c in whole if c in "51x"] == [c for c in text if c in "51x"]
    marked = [s for segment in segments if isinstance(segment, dict) for s in segment.get("mark", [])]
    if marked:
        assert answer is not None
        text = "".join(s if isinstance(s, str) else formulas.entries[s][0] for s in marked)
        assert answer.translate(without_delimiters) in text.translate(without_delimiters)


@pytest.mark.parametrize(
    "text", ["5 " * 16_000, r"\boxed{5}" * 3_500, "The answer is 5. " * 1_800, "$5$" * 10_000, r"\(" * 16_000], ids=len
)
def test_long_solutions_get_one_highlight(text: str) -> None:
    segments = highlight_answer(text, "5", Formulas())
    assert sum(isinstance(segment, dict) for segment in segments) == ("5" in text)


@pytest.mark.parametrize(
    ("answers", "expected"),
    [
        (["5"], "All samples write it the same way."),
        (["1/2", "0.5", r"\frac{1}{2}"], "Written in 3 ways, all equal to 1/2."),
        (["Tom", "tom"], "Written in 2 ways, all the same words."),
        (["A", "(A)"], "Written in 2 ways, all the same choice."),
        (["x+1", "1+x"], "Written in 2 ways, all the same expression."),
        (["(1,2)", "(1, 2)"], "Written in 2 ways, all equal to (1,2)."),
        ([r"\oint x", r"\oint  x"], "Written in 2 ways that differ only in spacing."),
        (["5", "6"], "Written in 2 ways."),
    ],
)
def test_says_why_answers_are_equal(answers: list[str], expected: str) -> None:
    assert why_equal(answers) == expected


def test_lists_what_each_strategy_chooses() -> None:
    """The vote takes 1, the best score 2; the first sample has no answer."""
    result = explained(
        candidates=candidates((None, None, None), ("1", 0.4, 0), ("1.0", 0.3, 0), ("2", 0.6, 1)), k=1, top_n=1
    )
    chosen = {row["name"]: row["sample"] for row in result["strategies"]}
    assert list(chosen) == list(STRATEGIES)
    assert chosen == {
        "first": None, "maj1": 1, "rr.all": 3, "rr.majk": 1, "w.rr": 1, "w.rr.majk": 1, "maj1.topn": 3,
    }  # fmt: skip
    assert [row["label"] for row in result["strategies"]][3:7:3] == ["RR.Maj1", "Maj1.Top1"]
    assert [(group["cluster"], group["num_forms"]) for group in result["clusters"]] == [(0, 2), (1, 1)]


def test_only_votes_choose_without_scores() -> None:
    result = explained(candidates=candidates(("1", None, 0), ("2", None, 1)))
    assert [row["name"] for row in result["strategies"] if row["sample"] is not None] == ["first", "maj1"]


def test_lists_the_first_of_many_spellings() -> None:
    result = explained(
        candidates=candidates(
            *((f"{i}.{'0' * i}", None, i) for i in range(2)), *((f"7.{'0' * i}", None, 9) for i in range(20))
        )
    )
    group = next(group for group in result["clusters"] if group["cluster"] == 9)
    assert (len(group["forms"]), group["num_forms"]) == (MAX_FORMS, 20)


def test_every_part_is_optional() -> None:
    assert explained() == {"question": [], "clusters": [], "strategies": [], "texts": [], "formulas": []}
    result = explained(question="Is $x^2$ 4?", texts=[{"sample": 3, "generation": "#### 2", "answer": "2"}])
    assert result["question"] == ["Is ", 0, " 4?"]
    assert result["texts"] == [{"sample": 3, "segments": ["#### ", {"mark": ["2"]}]}]


@pytest.mark.parametrize(
    "ask",
    [
        {"candidates": candidates(("1", None, None))},
        {"candidates": candidates((None, None, 1))},
        {"candidates": candidates(("1", 1.5, 0))},
        {"candidates": [*candidates(("1", None, 0)), *candidates(("1", None, 0))]},
        {"texts": [{"sample": 0, "generation": "x" * 32_001, "answer": None}]},
        {"question": "x" * 8_001},
        {"more": 1},
    ],
)
def test_invalid_requests(ask: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match="validation error"):
        ExplainRequest.model_validate_json(json.dumps(ask))
