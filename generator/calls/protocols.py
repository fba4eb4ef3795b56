"""How a model is offered Python, and how it gets the output. `protocol_for` chooses by the model's name."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace

from quorum.generator.calls.turns import FORMS, Form, Turn, output_block
from quorum.models import Request, SamplingParams
from quorum.models.names import members
from quorum.models.prompts import TEMPLATE_OPTIONS
from quorum.models.remote.errors import NO_RAW_PROMPT
from quorum.problems.templates import PYTHON_HINT, PYTHON_TOOL

STOP = "```output"  # where a model begins to imagine the output
# The words that OpenMath-Nemotron was trained on. Source: `format_code_output` of NVIDIA/NeMo-Skills.
_CALLS_LEFT = (
    "Remaining code executions: {}. You will not be able to call code when you run out of executions, so use it "
    "wisely. Note that you can still continue solving the problem without code after that."
)
_NONE_LEFT = (
    "You have run out of code executions! You can no longer write or execute code. Now you should continue solving the "
    "problem by relying on your mathematical reasoning and analytical skills."
)


@dataclass(frozen=True)
class Fenced:
    """The model writes a block of Python. A chat model reads the output as the next message, another in its text.

    Source: MathCoder, arXiv:2310.03731, and ToRA, arXiv:2309.17452.
    """

    forms: tuple[Form, ...] = FORMS

    def params(self, params: SamplingParams, *, is_first: bool, uses_http: bool) -> SamplingParams:
        """Only the first turn ends at STOP. Later, chat models quote their code and its output before they answer."""
        return replace(params, stop_strings=(*params.stop_strings, STOP)) if is_first else params

    def first(self, request: Request, params: SamplingParams) -> Request:
        return request

    def next(self, request: Request, turn: Turn, outputs: Sequence[str]) -> Request:
        messages = (turn.message, *turn.answers(outputs))
        return replace(
            request,
            prompt=f"{request.prompt}{turn.message['content']}\n{output_block(outputs[-1])}\n",
            messages=tuple((m["role"], m["content"]) for m in (*request.chat_messages, *messages)),
            api_messages=(*(request.api_messages or request.chat_messages), *messages),
        )

    def instead(self, error: str) -> "Fenced | None":
        """The protocol to use if a server refuses the first request with this message; None if none would help."""
        return None


@dataclass(frozen=True)
class Tools(Fenced):
    """The model is also offered a function. Servers get it as `tools`, and in-process models through their template."""

    def params(self, params: SamplingParams, *, is_first: bool, uses_http: bool) -> SamplingParams:
        tools = {"tools": [PYTHON_TOOL]}
        extra = tools if uses_http else {TEMPLATE_OPTIONS: {**params.extra_body.get(TEMPLATE_OPTIONS, {}), **tools}}
        params = super().params(params, is_first=is_first, uses_http=uses_http)
        return replace(params, extra_body={**params.extra_body, **extra})

    def instead(self, error: str) -> Fenced | None:
        return Fenced() if "tool" in error.lower() else None


@dataclass(frozen=True)
class _Raw(Fenced):
    """The model reads the output within its own reply, which no chat API can do. So Quorum writes the whole prompt."""

    def instead(self, error: str) -> Fenced | None:
        return Tools() if NO_RAW_PROMPT in error else None


@dataclass(frozen=True)
class Harmony(_Raw):
    """gpt-oss's own Python tool. Chat endpoints do not offer it, and vLLM merges its calls into the reasoning.

    Source: the chat template of openai/gpt-oss-120b, and `gpt_oss/tools/python_docker` of openai/gpt-oss.
    """

    forms: tuple[Form, ...] = ("harmony",)

    def params(self, params: SamplingParams, *, is_first: bool, uses_http: bool) -> SamplingParams:
        return params

    def first(self, request: Request, params: SamplingParams) -> Request:
        effort = {**params.extra_body.get(TEMPLATE_OPTIONS, {}), **params.extra_body}.get("reasoning_effort", "medium")
        system = (
            "You are ChatGPT, a large language model trained by OpenAI.\nKnowledge cutoff: 2024-06\n\n"
            f"Reasoning: {effort}\n\n# Tools\n\n## python\n\n{PYTHON_TOOL['function']['description']}\n\n"
            "# Valid channels: analysis, commentary, final. Channel must be included for every message."
        )
        heads = {
            "system": "developer<|message|># Instructions\n\n",
            "assistant": "assistant<|channel|>final<|message|>",
        }
        turns = (heads.get(role, f"{role}<|message|>") + text for role, text in _without_hint(request))
        prompt = "".join(f"<|start|>{turn}<|end|>" for turn in (f"system<|message|>{system}", *turns))
        return replace(request, prompt=f"{prompt}<|start|>assistant", is_raw=True)

    def next(self, request: Request, turn: Turn, outputs: Sequence[str]) -> Request:
        thought = turn.reasoning or turn.text
        added = f"<|channel|>analysis<|message|>{thought}<|end|><|start|>assistant" if thought else ""
        added += f"<|channel|>analysis to=python code<|message|>{turn.calls[0].code}<|call|>"
        added += f"<|start|>python to=assistant<|channel|>analysis<|message|>{outputs[0]}<|end|><|start|>assistant"
        return replace(request, prompt=request.prompt + added)


@dataclass(frozen=True, kw_only=True)
class Inline(_Raw):
    """A model in ChatML that was trained on code and output within one reply.

    Attributes:
        system, question: the instructions that it was trained with; `{}` stands for the user's message.
        opening: what its template writes at the start of a reply.
        max_calls: if set, each output is followed by the number of calls that are left, in the words that it learned.
    """

    system: str = ""
    question: str = "{}"
    opening: str = ""
    max_calls: int = 0

    def params(self, params: SamplingParams, *, is_first: bool, uses_http: bool) -> SamplingParams:
        return replace(params, stop_strings=(*params.stop_strings, STOP))

    def first(self, request: Request, params: SamplingParams) -> Request:
        *earlier, (role, question) = _without_hint(request)
        system = [] if earlier and earlier[0][0] == "system" else [("system", self.system)]
        turns = [*system, *earlier, (role, self.question.replace("{}", question, 1))]
        prompt = "".join(f"<|im_start|>{role}\n{text}<|im_end|>\n" for role, text in turns)
        return replace(request, prompt=f"{prompt}<|im_start|>assistant\n{self.opening}", is_raw=True)

    def next(self, request: Request, turn: Turn, outputs: Sequence[str]) -> Request:
        written = turn.message["content"].removeprefix(self.opening)
        return replace(
            request, prompt=f"{request.prompt}{written}\n{output_block(outputs[-1])}\n{self._calls_left(request)}"
        )

    def _calls_left(self, request: Request) -> str:
        num_left = self.max_calls - 1 - request.prompt.count("\n```system\n")
        return (
            f"```system\n{_CALLS_LEFT.format(num_left) if num_left > 0 else _NONE_LEFT}\n```\n"
            if self.max_calls
            else ""
        )


PROTOCOLS: dict[str, Fenced] = {  # by a pattern of the model's name
    r"gpt-oss": Harmony(),
    # Source: `prompt/config/openmath/tir.yaml` and `prompt/code_tags/openmath.yaml` of NVIDIA/NeMo-Skills.
    r"openmath-nemotron": Inline(
        ("tagged",),
        question="Solve the following math problem, integrating natural language reasoning with Python code "
        "executions.\nYou may perform up to 8 Python code calls to assist your reasoning.\n\n{}",
        opening="<think>\n",
        max_calls=8,
    ),
    # Source: the model card of Qwen/Qwen2.5-Math-7B-Instruct.
    r"qwen2\.5-math.*instruct": Inline(
        ("fenced",),
        system="Please integrate natural language reasoning with programs to solve the problem above, and put your "
        "final answer within \\boxed{}.",
    ),
}


def protocol_for(model: str) -> Fenced:
    """The protocol that a model was trained on. Any other model, and a mix of several, is offered `tools`."""
    known = (protocol for name, protocol in PROTOCOLS.items() if re.search(name, model, re.IGNORECASE))
    return Tools() if len(members(model)) > 1 else next(known, Tools())


def _without_hint(request: Request) -> list[tuple[str, str]]:
    return [(message["role"], message["content"].replace(PYTHON_HINT, "")) for message in request.chat_messages]
