import json

import pytest

from quorum.models.openvino.replies import MessageParts, StopStrings, joined

CALL = ["<tool_call>", '\n{"name": "add", ', '"arguments": {"a": 1}}\n', "</tool_call>"]


def message(pieces, *, has_tools=False):
    parts = MessageParts(has_tools=has_tools)
    return joined([*map(parts.add, pieces), parts.rest()])


def test_reasoning_has_a_field_of_its_own():
    pieces = ["<think>", "\n", "Is", " it?\n", "</think>", "\n\n", "It", " is."]
    assert message(pieces) == {"reasoning_content": "Is it?\n", "content": "It is."}


@pytest.mark.parametrize("pieces", [["Write ", "<think>", " first."], ["No ", "</think>"], CALL])
def test_markers_stay_text_where_they_mean_nothing(pieces):
    assert message(pieces) == {"content": "".join(pieces)}


def test_calls_are_numbered():
    found = message(["I add.", *CALL, "\n", *CALL], has_tools=True)
    assert found["content"] == "I add."
    assert [(c["index"], json.loads(c["function"]["arguments"])) for c in found["tool_calls"]] == [
        (0, {"a": 1}),
        (1, {"a": 1}),
    ]


@pytest.mark.parametrize("pieces", [CALL[:2], ["<tool_call>", "[1]", "</tool_call>"], ["1 <", " 2 <"]])
def test_a_broken_call_stays_text(pieces):
    assert message(pieces, has_tools=True) == {"content": "".join(pieces)}


def test_text_waits_for_a_whole_character_and_for_a_possible_stop_string():
    stops = StopStrings(["END"])
    assert [stops.add(token) for token in (b"5 \xe2\x82", b"\xac E", b"N", b"T E")] == ["5 ", "€ ", "", "ENT "]
    assert (stops.rest(), stops.is_met) == ("E", False)
