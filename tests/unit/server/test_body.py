"""A body with too many values is refused before it is parsed."""

import json

import pytest
from pydantic import ValidationError

from quorum.server.middleware.body import MAX_VALUES, has_too_many_values
from quorum.server.routes import MAX_CANDIDATES, MAX_COLUMNS
from quorum.server.routes.candidates import CandidateBody, ScoreRequest


@pytest.mark.parametrize("value", [{}, [], 0, "", "\\", '"', {"a": "b"}])
def test_short_values_are_counted(value):
    assert has_too_many_values(json.dumps({"a": "\\", "candidates": [value] * (MAX_VALUES + 1)}).encode())


def test_the_fullest_request_passes_whatever_its_texts_hold():
    candidate = dict.fromkeys(CandidateBody.model_fields, '",[{\\' * 9) | {"scores": dict.fromkeys(range(MAX_COLUMNS))}
    assert not has_too_many_values(json.dumps({"candidates": [candidate] * MAX_CANDIDATES}).encode())


def test_many_unknown_fields_are_one_error():
    with pytest.raises(ValidationError, match="1 validation error"):
        ScoreRequest.model_validate(dict.fromkeys(map(str, range(1000))))
