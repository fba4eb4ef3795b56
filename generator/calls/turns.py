"""Find the calls of Python in a model's reply, in whichever form it wrote them."""

import contextlib
import json
import re
import textwrap
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

from quorum.models import Completion
from quorum.models.protocols import ToolCall
from quorum.models.replies import REASONING_KEYS, provider_fields, reply_text
from quorum.problems.templates import PYTHON, TOOL_NAME

Form = Literal["tools", "harmony", "tagged", "fenced"]
FORMS: tuple[Form, ...] = ("tools", "harmony", "tagged", "fenced")
Message = dict[str, Any]

BAD_CALL = f'Error: cannot read this call. Call the tool `{TOOL_NAME}` with the arguments {{"code": "..."}}.'

# gpt-oss names the recipient before or after the channel. Servers may drop its special tokens.
_CHANNEL = r"(?:<\|channel\|>)?(?:analysis|commentary)"
_HARMONY = re.compile(
    rf"to=(?:functions\.)?(?:run_)?python(?:{_CHANNEL})?(?: ?(?:<\|constrain\|>)?(?:code|json))?(?:<\|message\|>)?"
    r"(.*?)(?:<\|call\|>|<\|end\|>|\Z)",
    re.DOTALL,
)
_HEADER = re.compile(rf"(?:<\|end\|>)?(?:<\|start\|>)?(?:assistant)?(?:{_CHANNEL})? ?\Z")
_TAGGED = re.compile(r"\s*<tool_call>(.*?)(</tool_call>|\Z)", re.DOTALL)
_BARE = re.compile(r'\s*(?:<\|python_tag\|>)?(\{\s*"(?:name|type)"\s*:.*)', re.DOTALL)  # of Llama 3
_FENCED = re.compile(r"^[ \t]*```(?:python3?|py)[ ]*\n(.*?)^[ \t]*```", re.DOTALL | re.MULTILINE)
_XML = re.compile(r"<(?:parameter=\w+|arg_value)>\n?(.*?)(?:</parameter>|</arg_value>|\Z)", re.DOTALL)  # Qwen, GLM
_DECODER = json.JSONDecoder(strict=False)  # models write real line breaks into strings


@dataclass(frozen=True, slots=True)
class Call:
    """One call. If it cannot be read, `code` is all of it, and it gets BAD_CALL as its output."""

    code: str
    is_readable: bool = True


@dataclass(frozen=True, slots=True)
class Turn:
    """One reply, up to the end of its calls. What follows them is dropped, since the model has not seen their output.

    Attributes:
        text, reasoning: without the calls.
        message: the reply, as the model gets it back.
        form: of the calls; None if there are none.
    """

    text: str
    reasoning: str
    message: Message
    calls: tuple[Call, ...] = ()
    form: Form | None = None

    def answers(self, outputs: Sequence[str]) -> list[Message]:
        """The messages that bring the outputs. Servers accept the role `tool` only after a call that has an id."""
        if ids := [call["id"] for call in self.message.get("tool_calls", ())]:
            return [{"role": "tool", "tool_call_id": i, "content": o} for i, o in zip(ids, outputs, strict=True)]
        block = output_block if self.form == "fenced" else "<tool_response>\n{}\n</tool_response>".format
        return [{"role": "user", "content": "\n".join(map(block, outputs))}]


def output_block(output: str) -> str:
    return f"```output\n{output}\n```"


def read_turn(completion: Completion, forms: Collection[Form] = FORMS, *, number: int = 0) -> Turn:
    """The turn in a completion. A call in the reasoning counts only if the model stopped there; else it is a draft.

    Args:
        forms: those that count as calls.
        number: of the turn, for calls that need an id.
    """
    text, reasoning, is_whole = completion.text, completion.reasoning or "", completion.finish_reason == "stop"
    if completion.tool_calls and "tools" in forms and is_whole:
        calls = tuple(_call(call.arguments, call.name) for call in completion.tool_calls)
        message = _message(completion, text) | {"tool_calls": _sent_back(completion, number)}
        return Turn(text, reasoning, message, calls, "tools")
    in_reasoning = is_whole and not text.strip()
    found = _find(reasoning if in_reasoning else text, forms, is_whole=is_whole)
    if found is None:
        return Turn(text, reasoning, _message(completion, text))
    form, words, written, calls = found
    if in_reasoning:
        completion = replace(completion, reasoning=words if form == "harmony" else None)
    message = _message(completion, written)
    if form == "harmony":  # chat templates take its own tool only as a function
        call = ToolCall(f"call_{number}", TOOL_NAME, json.dumps({"code": calls[0].code}))
        message = _message(completion, "" if in_reasoning else words) | {"tool_calls": [_as_sent(call)]}
    return Turn("" if in_reasoning else words, words if in_reasoning else reasoning, message, calls, form)


def _find(text: str, forms: Collection[Form], *, is_whole: bool) -> tuple[Form, str, str, tuple[Call, ...]] | None:
    """The form of the first calls, the text before them, the text up to their end, and the calls.

    gpt-oss ends its turn with a call, so there the last one counts.
    """
    if "harmony" in forms and is_whole and (match := _HARMONY.search(text, max(text.rfind("to=python"), 0))):
        before = text[: match.start()]
        return "harmony", before[:-60] + _HEADER.sub("", before[-60:]), text[: match.end()], (_call(match[1]),)
    if "tagged" in forms and (start := text.find("<tool_call>")) >= 0:
        calls, end = [], start
        while (match := _TAGGED.match(text, end)) and (match[2] or is_whole):
            calls.append(_call(match[1]))
            end = match.end()
        return ("tagged", text[:start], text[:end], tuple(calls)) if calls else None
    if "tagged" in forms and is_whole and (match := _BARE.match(text)):
        return "tagged", "", text, (_call(match[1]),)
    if "fenced" in forms and (match := _FENCED.search(text)):
        return "fenced", text[: match.start()], text[: match.end()], (Call(textwrap.dedent(match[1]).strip("\n")),)
    return None


def _call(written: str, name: str = PYTHON) -> Call:
    """The code in JSON, in XML, or by itself, as gpt-oss and OpenMath-Nemotron write it."""
    if match := _XML.search(written):
        return Call(match[1].strip("\n"))
    if not re.match(r'\s*\{\s*(?:["\'](?:name|type|code|arguments|script|input)["\']\s*:|\}\s*\Z)', written):
        block = _FENCED.match(written.strip())
        return Call(block[1] if block else written.strip("\n"), is_readable=PYTHON in name.lower())
    code = _code(_json(written), name)
    return Call(written.strip(), is_readable=False) if code is None else Call(code)


def _code(value: object, name: str) -> str | None:
    if not isinstance(value, dict):
        return None
    if isinstance(value.get("code"), str):  # whatever the model calls the tool
        return str(value["code"])
    if (inner := value.get("arguments", value.get("parameters"))) is not None:
        return _code(_json(inner) if isinstance(inner, str) else inner, str(value.get("name", name)))
    texts = [text for key, text in value.items() if isinstance(text, str) and key != "name"]
    return texts[0] if len(texts) == 1 and PYTHON in name.lower() else None


def _json(text: str) -> object:
    """The value at the start of a text, even if closing braces are missing; None if there is none."""
    with contextlib.suppress(ValueError, RecursionError):
        return _DECODER.raw_decode(text.strip() + "}}")[0]
    return None


def _message(completion: Completion, content: str) -> Message:
    """The reasoning goes back in the field that it came in, or else in the text."""
    fields = provider_fields(completion.message or {})
    if not completion.reasoning and any(name in fields for name in REASONING_KEYS):
        fields = {}
    elif completion.reasoning:
        fields |= {name: completion.reasoning for name in fields if name in REASONING_KEYS}
    return {"role": "assistant", "content": content if fields else reply_text(content, completion.reasoning), **fields}


def _sent_back(completion: Completion, number: int) -> list[Message]:
    """The calls with their ids, and with the signatures that Gemini adds."""
    return [
        _as_sent(replace(call, id=call.id or f"call_{number}_{index}"))
        | ({"extra_content": call.extra_content} if call.extra_content else {})
        for index, call in enumerate(completion.tool_calls)
    ]


def _as_sent(call: ToolCall) -> Message:
    """Servers parse the arguments of earlier calls, and reject a conversation in which they are not JSON."""
    arguments = call.arguments
    try:
        json.loads(arguments)
    except ValueError, RecursionError:
        arguments = json.dumps({"code": _call(arguments).code})
    return {"id": call.id, "type": "function", "function": {"name": call.name, "arguments": arguments}}
