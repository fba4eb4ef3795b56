"""The name of a removed evaluator says what to use instead."""

import pytest

from quorum.errors import InputError
from quorum.loading.by_name import load_evaluator


@pytest.mark.parametrize("model", ["local", "org/model", "qwen", "http://127.0.0.1:9/v1#qwen"])
def test_claims_names_its_successor(model: str) -> None:
    with pytest.raises(InputError, match=r"`claims:` was removed\. Write `verdicts:`"):
        load_evaluator(f"claims:{model}")
