"""The fields of OpenAI's API that the server reads, and llama.cpp's `grammar`. It ignores others."""

import json
import secrets
from typing import Annotated, Any, Literal

from openvino_genai import StructuredOutputConfig as Constraint
from pydantic import AliasChoices, BaseModel, Field, model_validator

from quorum.models.openvino.grammars import Grammar, json_pattern
from quorum.models.openvino.replies import CALL_ENDS, CALL_STARTS

UNCHANGED = {"presence_penalty", "frequency_penalty", "repetition_penalty", "ignore_eos"}  # settings of GenAI too
MAX_CHOICES = 128
MAX_ALTERNATIVES = 20
Penalty = Annotated[float, Field(ge=-2, le=2)]


class Function(BaseModel):
    name: str
    arguments: str = "{}"
    parameters: dict[str, Any] = {"type": "object"}


class Call(BaseModel):
    """A tool, a choice among tools, or a call."""

    function: Function


class Part(BaseModel):
    type: Literal["text"]
    text: str


class Message(BaseModel):
    role: str
    content: str | list[Part] = ""
    tool_calls: list[Call] = []

    @model_validator(mode="before")
    @classmethod
    def _without_nulls(cls, fields: Any) -> Any:
        return _without_nulls(fields)

    def for_template(self) -> dict[str, str]:
        """The template would drop calls, parts, and the role `developer`."""
        texts = [self.content] if isinstance(self.content, str) else [part.text for part in self.content]
        for call in self.tool_calls:
            name, arguments = json.dumps(call.function.name), call.function.arguments
            texts.append(f'{CALL_STARTS}\n{{"name": {name}, "arguments": {arguments}}}\n{CALL_ENDS}')
        return {"role": "system" if self.role == "developer" else self.role, "content": "\n".join(filter(None, texts))}


class Schema(BaseModel):
    content: dict[str, Any] = Field({"type": "object"}, alias="schema")


class ResponseFormat(Schema):
    type: Literal["text", "json_object", "json_schema"]
    json_schema: Schema | None = None


class Body(BaseModel):
    """A request for a chat's reply if it has `messages`, else for the continuation of `prompt`."""

    model: str | None = None
    prompt: str = ""
    messages: list[Message] = []
    chat_template_kwargs: dict[str, Any] = {}
    tools: list[dict[str, Any]] = []
    tool_choice: Literal["auto", "none", "required"] | Call = "auto"

    n: int = Field(1, ge=1, le=MAX_CHOICES)
    max_tokens: int | None = Field(None, ge=1)
    seed: int = Field(default_factory=lambda: secrets.randbits(32))
    temperature: float = Field(1.0, ge=0, allow_inf_nan=False)
    top_p: float = Field(1.0, gt=0, le=1)
    top_k: int = Field(0, lt=2**31)
    min_p: float = Field(0.0, ge=0, le=1)
    presence_penalty: Penalty = 0.0
    frequency_penalty: Penalty = 0.0
    repetition_penalty: float = Field(1.0, gt=0, validation_alias=AliasChoices("repetition_penalty", "repeat_penalty"))
    logit_bias: dict[str, float] = Field({}, max_length=0)  # GenAI has none
    ignore_eos: bool = False
    stop: str | list[str] = []

    grammar: str | None = None
    json_schema: dict[str, Any] | None = None
    response_format: ResponseFormat | None = None

    stream: bool = False
    logprobs: bool | int = False
    top_logprobs: int = Field(0, ge=0, le=MAX_ALTERNATIVES)

    @model_validator(mode="before")
    @classmethod
    def _without_nulls(cls, fields: Any) -> Any:
        return _without_nulls(fields)

    @property
    def stop_strings(self) -> list[str]:
        return [text for text in ([self.stop] if isinstance(self.stop, str) else self.stop) if text]

    @property
    def num_alternatives(self) -> int:
        """For each token. A chat has a field for the number, and a plain completion gives it as `logprobs`."""
        return min(max(self.top_logprobs, self.logprobs), MAX_ALTERNATIVES) if self.logprobs else 0

    @property
    def offered_tools(self) -> list[dict[str, Any]]:
        return [] if self.tool_choice == "none" else self.tools

    @property
    def must_call(self) -> bool:
        return bool(self.offered_tools) and self.tool_choice != "auto"

    def reply_grammar(self) -> Grammar | None:
        """What the reply has to follow."""
        if self.must_call:
            return Constraint.Regex(rf"{CALL_STARTS}\n({json_pattern(self._call_schema())})\n{CALL_ENDS}")
        if self.json_schema is not None:
            return Constraint.Regex(json_pattern(self.json_schema))
        if self.response_format is not None and self.response_format.type != "text":
            return Constraint.Regex(json_pattern((self.response_format.json_schema or self.response_format).content))
        return None if self.grammar is None else Constraint.EBNF(self.grammar)

    def _call_schema(self) -> dict[str, Any]:
        functions = [Call.model_validate(tool).function for tool in self.tools]
        if isinstance(self.tool_choice, Call):
            functions = [function for function in functions if function.name == self.tool_choice.function.name]
        fields = [{"name": {"const": one.name}, "arguments": one.parameters} for one in functions]
        calls = [{"properties": properties, "required": list(properties)} for properties in fields]
        # References start at the top of a schema.
        definitions = {name: part for one in functions for name, part in one.parameters.get("$defs", {}).items()}
        return {"anyOf": calls, "$defs": definitions}

    def settings(self, choice: int) -> dict[str, Any]:
        """Those of GenAI's `GenerationConfig` that say how one choice is sampled."""
        settings = self.model_dump(include=UNCHANGED)
        settings["logprobs"] = min(self.num_alternatives, 1)
        if self.temperature == 0 or self.min_p == 1:
            return settings
        settings |= self.model_dump(include={"temperature", "top_p", "min_p"})
        if self.top_k > 0:
            settings["top_k"] = self.top_k
        return settings | {"do_sample": True, "rng_seed": (self.seed + choice) % 2**32}


class VerdictBody(BaseModel):
    """A request for the log-probabilities of labels after a reply, with the adapter on; see `ReplyScorer`."""

    message: str
    reply: str
    labels: list[str]


def _without_nulls(fields: Any) -> Any:
    """Clients send null for a default."""
    return {name: value for name, value in fields.items() if value is not None} if isinstance(fields, dict) else fields
