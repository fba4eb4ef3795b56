"""Make a reply follow a grammar or a JSON schema."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
import openvino as ov
import openvino.opset13 as op
import openvino_genai as genai
from openvino_genai import StructuredOutputConfig as Constraint
from outlines_core.json_schema import build_regex_from_schema

from quorum.errors import InputError
from quorum.models.openvino.layers import floats, ints, usual_inputs
from quorum.models.openvino.replies import THOUGHT_ENDS, THOUGHT_STARTS

TRIAL_FOLDER = "trial"  # within the model's, for `trial_graph`
JSON_SPACE = r"[ \n]{0,20}"
type Grammar = Constraint.EBNF | Constraint.Regex


def json_pattern(schema: Mapping[str, Any]) -> str:
    """A regular expression for a JSON schema. Under GenAI's own grammar, a model can write white space without end.

    Raises:
        InputError: the schema is invalid.
    """
    try:
        pattern: str = build_regex_from_schema(json.dumps(schema), JSON_SPACE)
    except (TypeError, ValueError) as error:
        raise InputError(f"the JSON schema is invalid: {error}") from error
    return pattern.replace(r"\x7F-\x9F", "")  # GenAI cannot exclude these rare characters, and would log that each time


def trial_graph(vocabulary_size: int) -> ov.Model:
    """A model without layers, to which all tokens are equally likely."""
    inputs = usual_inputs()
    ids_BT1 = op.unsqueeze(op.convert(inputs[0], "f32"), ints(-1))
    logits_BTV = op.multiply(ids_BT1, floats(np.zeros((1, 1, vocabulary_size))))
    logits_BTV.output(0).set_names({"logits"})
    return ov.Model([op.result(logits_BTV)], inputs)


class Grammars:
    """Tries each grammar on `trial_graph` first. GenAI parses it within a step, where an error ends the whole batch."""

    def __init__(self, folder: Path, tokenizer: genai.Tokenizer, *, eos: int) -> None:
        self._folder, self._tokenizer, self._eos = folder / TRIAL_FOLDER, tokenizer, eos

    def constraint(self, grammar: Grammar, *, reasons: bool) -> Constraint:
        """What holds a reply to a grammar, after its reasoning if it `reasons`.

        Raises:
            InputError: the grammar is invalid.
        """
        thought = Constraint.Tag(THOUGHT_STARTS, Constraint.AnyText(), f"{THOUGHT_ENDS}\n")
        constraint = Constraint(structural_tags_config=Constraint.Concat(thought, grammar) if reasons else grammar)
        config = genai.GenerationConfig(max_new_tokens=1, eos_token_id=self._eos, structured_output_config=constraint)
        trial = genai.LLMPipeline(self._folder, self._tokenizer, "CPU", ATTENTION_BACKEND="SDPA")
        try:
            trial.generate(ov.Tensor(np.zeros((1, 1), np.int64)), config)
        except RuntimeError as error:
            cause = str(error).strip().splitlines()[-1].rpartition(".cc:")[2].partition(": ")[2]
            raise InputError(f"the grammar is invalid: {cause or error}") from error
        return constraint
