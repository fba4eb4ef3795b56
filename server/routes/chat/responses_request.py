"""The body of a request to the Responses API, and the chat request that means the same."""

from typing import Annotated, Any, Literal, Self

from fastapi.exceptions import RequestValidationError
from pydantic import ConfigDict, Field, ValidationError, model_validator

from quorum.server.routes import Body, MaxTokens, Store, Text
from quorum.server.routes.chat.request import MAX_MESSAGES, ChatRequest, Name, Part, only_text

_STATEFUL = ("previous_response_id", "conversation", "prompt", "background")
# A chat request has no such fields, or gives them another meaning, so a strict model server would refuse them.
_IGNORED = (
    *("access_programs", "background_options", "client_metadata", "context_management", "image", "include"),
    *("max_tool_calls", "metadata", "stream_options", "top_logprobs", "truncation"),
)


class InputText(Part):
    """Text within a message."""

    type: Literal["input_text", "output_text", "refusal"]
    text: Text = ""


Content = Text | Annotated[list[InputText], Field(max_length=64)]


class InputItem(Part):
    """A message, a function call or its output. Reasoning is left out."""

    type: Literal["message", "function_call", "function_call_output", "reasoning"] = "message"
    role: Literal["system", "developer", "user", "assistant"] | None = None
    content: Content = ""
    call_id: Name = ""
    name: Name = ""
    arguments: Text = ""
    output: Content = ""

    @model_validator(mode="before")
    @classmethod
    def _check(cls, item: Any) -> Any:
        kind = item.get("type", "message") if isinstance(item, dict) else None
        if kind == "item_reference":
            raise ValueError(
                "This server stores no responses. Send the item itself; most clients do with `store` false."
            )
        if isinstance(item, dict):
            only_text(item.get("content") or item.get("output"))
        if kind == "message" and item.get("role") is None:
            raise ValueError("A message needs a `role`.")
        return {"type": kind} if kind == "reasoning" else item


class FunctionTool(Part):
    """A function that the client runs."""

    type: Literal["function"]
    name: Name
    description: Text | None = None
    parameters: dict[str, Any] | None = None
    strict: bool | None = None


class TextOptions(Part):
    """The form of the reply."""

    format: dict[str, Any] | None = None
    verbosity: Name | None = None


class ReasoningOptions(Part):
    """How much a reasoning model thinks."""

    effort: Name | None = None


class ResponsesRequest(Body):
    """A conversation. It also takes the options of a chat request, such as `temperature`, `n` and `stop_rule`."""

    model_config = ConfigDict(extra="allow")

    model: Name = Field(description="As in a chat request.")
    input: Annotated[list[InputItem], Field(min_length=1, max_length=MAX_MESSAGES)] | Text
    instructions: Text | None = None
    tools: list[FunctionTool] | None = None
    tool_choice: Name | FunctionTool | None = None
    text: TextOptions | None = None
    reasoning: ReasoningOptions | None = None
    max_output_tokens: MaxTokens | None = None
    stream: bool | None = False
    store: Store = None

    @model_validator(mode="after")
    def _check(self) -> Self:
        for name in _STATEFUL:
            if (self.model_extra or {}).get(name):
                raise ValueError(
                    f"`{name}` needs stored state, and this server has none. Send all messages as `input`."
                )
        return self

    def as_chat_request(self) -> ChatRequest:
        """The same request for `/v1/chat/completions`.

        Raises:
            RequestValidationError: an option that both have is invalid.
        """
        text, choice = self.text or TextOptions(), self.tool_choice
        fields = {
            **{name: value for name, value in (self.model_extra or {}).items() if name not in (*_STATEFUL, *_IGNORED)},
            "model": self.model,
            "messages": self._messages(),
            "tools": [_chat_tool(tool) for tool in self.tools] if self.tools else None,
            "tool_choice": _chat_tool(choice) if isinstance(choice, FunctionTool) else choice,
            "response_format": text.format and _chat_format(text.format),
            "verbosity": text.verbosity,
            "reasoning_effort": self.reasoning and self.reasoning.effort,
            "max_tokens": self.max_output_tokens,
            **({"stream": True, "stream_options": {"include_usage": True}} if self.stream else {}),
        }
        try:
            return ChatRequest.model_validate({name: value for name, value in fields.items() if value is not None})
        except ValidationError as error:
            raise RequestValidationError([{**one, "loc": ("body", *one["loc"])} for one in error.errors()]) from error

    def _messages(self) -> list[dict[str, Any]]:
        messages: list[dict[str, Any]] = [{"role": "system", "content": self.instructions}] if self.instructions else []
        for item in [InputItem(role="user", content=self.input)] if isinstance(self.input, str) else self.input:
            if item.type == "message":
                messages.append({"role": item.role, "content": _text(item.content)})
            elif item.type == "function_call_output":
                messages.append({"role": "tool", "tool_call_id": item.call_id, "content": _text(item.output)})
            elif item.type == "function_call":
                if not messages or messages[-1]["role"] != "assistant":  # the calls of one turn share a message
                    messages.append({"role": "assistant", "content": ""})
                function = {"name": item.name, "arguments": item.arguments}
                call = {"id": item.call_id, "type": "function", "function": function}
                messages[-1].setdefault("tool_calls", []).append(call)
        return messages


def _text(content: str | list[InputText]) -> str:
    return content if isinstance(content, str) else "\n".join(part.text for part in content)


def _chat_tool(tool: FunctionTool) -> dict[str, Any]:
    return {"type": "function", "function": tool.model_dump(exclude={"type"}, exclude_none=True)}


def _chat_format(text_format: dict[str, Any]) -> dict[str, Any]:
    if text_format.get("type") != "json_schema":
        return text_format
    return {
        "type": "json_schema",
        "json_schema": {name: value for name, value in text_format.items() if name != "type"},
    }
