"""The part of a solve that comes from a chat request.

A job's field `conversation` has the `earlier` turns as role and text, the request's `options` for the generator, its
`notes`, and whether it `is_direct`: for one plain reply. With tools, a format or a prefill, it has all `messages`.
"""

import re
from collections.abc import Mapping
from dataclasses import asdict, replace
from typing import Any

from quorum.models import Completion, SamplingParams
from quorum.models.base_sampler import BaseSampler
from quorum.models.prompts import TEMPLATE_OPTIONS
from quorum.models.replies import provider_fields
from quorum.problems.templates import PLACEHOLDER, PROMPTS, PYTHON_HINT
from quorum.server.worker.batches import JobSampler
from quorum.server.worker.jobs import TaskRefused
from quorum.solving.conversation import Conversation
from quorum.solving.solver import ProblemSolverConfig

_OWN_PARAMS = ("top_k", "min_p", "presence_penalty")
_JSON_FORMATS = ("json_object", "json_schema")
_MATH = re.compile(
    r"\d\s?[-+*/^×÷=<>%!]|\$[^$\n]{1,200}\$|\\[a-z]{2,}|\d\D{1,200}\d"
    r"|\b(?:how (?:many|much)|solve|calculate|compute|simplify|probability|integral|derivative|primes?|divisors?"
    r"|(?:sum|product|root|area|value) of)\b",
    re.IGNORECASE,
)
_ASKS_FOR_TEXT = re.compile(
    r"```|\b(?:translate|summari[sz]e|rewrite|rephrase|proofread|draft|brainstorm|suggest|recommend|tell me about"
    r"|haikus?|poems?|e-?mail to|(?:write|compose|create|generate|give me|list|plan)\b[^.?!\n]{0,40}"
    r"\b(?:story|essay|e-?mail|letter|message|post|summary|title|function|script|ideas|tips|jokes?|trip))\b",
    re.IGNORECASE,
)
_NAMES_FORMAT = re.compile(
    r"boxed|##|</\w+>|\b(?:solution|a)\s?:\s*\Z|\banswer\s?:|\b(?:json|yaml|xml|csv|markdown|format\w*|python|code"
    r"|reply|respond|response|output|explain|prove|translate|summari[sz]e|rewrite|(?:write|draft) (?:an?|me)"
    r"|(?:only|just)(?: the| an?| with)* (?:final )?(?:number|answer|result|letter)|(?:number|answer|letter) only"
    r"|(?:one|single|last) (?:word|sentence|line)|(?:answer|end|finish) with|final answer|nothing else)\b",
    re.IGNORECASE,
)


def with_chat(
    options: ProblemSolverConfig, chat: Mapping[str, Any], *, question: str, generator: BaseSampler
) -> ProblemSolverConfig:
    """The options for a question in a conversation.

    Raises:
        TaskRefused: these models cannot do what the request asks.
    """
    asked, messages = chat["options"], chat.get("messages", [])
    is_in_process = isinstance(generator, JobSampler)
    if is_in_process and (messages or asked.keys() - {"stop", TEMPLATE_OPTIONS, *_OWN_PARAMS}):
        raise TaskRefused(
            "The request needs a generator behind a URL, a GGUF file or `local`. This one takes no `response_format`, "
            "tool results or prefill, and beyond the options of a vote only `stop`, `top_k`, `min_p`, "
            f"`presence_penalty` and `{TEMPLATE_OPTIONS}`."
        )
    options = replace(options, notes=(*chat.get("notes", ()), *options.notes))
    if messages and options.max_risk is not None:
        raise TaskRefused("`max_risk` is calibrated for final answers, not for `tools` or `response_format`.")
    prompt = replace(options.prompt, earlier=tuple((role, text) for role, text in chat["earlier"]))
    if messages or chat["is_direct"]:
        prompt = replace(prompt, chat=PLACEHOLDER, examples=())
        options = replace(options, calibrations=None, max_risk=None, run_code=False, method=None, rounds=None)
        options = replace(options, recalculate=options.recalculate and not chat["is_direct"])
    elif prompt.chat == PROMPTS["boxed"] and not is_bare_math(question, prompt.earlier):
        prompt = replace(prompt, chat=PLACEHOLDER + (PYTHON_HINT if options.run_code else ""))
    wants_json = asked.get("response_format", {}).get("type") in _JSON_FORMATS
    conversation = Conversation(
        messages=_with_system(messages, prompt.system),
        wants_json=wants_json,
        starts_all=wants_json or looks_like_math(question),
        is_math=not (messages or chat["is_direct"]) and is_bare_math(question, prompt.earlier),
    )
    return replace(options, prompt=prompt, params=_with_options(options.params, asked), conversation=conversation)


def looks_like_math(question: str) -> bool:
    """Whether a vote is likely. This decides only how many samples start at once."""
    return _MATH.search(question) is not None and _ASKS_FOR_TEXT.search(question) is None


def is_bare_math(question: str, earlier: tuple[tuple[str, str], ...]) -> bool:
    """Whether a chat is one math question that names no format. Earlier replies would show a format."""
    if any(role != "system" or _NAMES_FORMAT.search(text) for role, text in earlier):
        return False
    return _MATH.search(question) is not None and _NAMES_FORMAT.search(question) is None


def _with_system(messages: list[dict[str, Any]], system: str | None) -> tuple[dict[str, Any], ...]:
    """The messages with one system message at the start, as chat templates need it. Ours comes first."""
    texts = [system, *(message["content"] for message in messages if message["role"] == "system")]
    joined = "\n\n".join(filter(None, texts))
    others = tuple(message for message in messages if message["role"] != "system")
    return ({"role": "system", "content": joined}, *others) if joined and others else others


def _with_options(params: SamplingParams, options: Mapping[str, Any]) -> SamplingParams:
    extra = dict(options)
    own = {name: extra.pop(name) for name in _OWN_PARAMS if name in extra}
    if own.get("top_k") == -1:  # vLLM's way to keep all tokens
        own["top_k"] = 0
    stop = extra.pop("stop", ())
    stop_strings = (*params.stop_strings, *filter(None, [stop] if isinstance(stop, str) else stop))
    extra_body = {**params.extra_body, **extra}
    return replace(params, **own, stop_strings=stop_strings, extra_body=extra_body, explicit=(*params.explicit, *own))


def reply_fields(reply: Completion | None) -> dict[str, Any] | None:
    """The sample that answers the chat, as JSON values."""
    if reply is None:
        return None
    return {
        "text": reply.text,
        "reasoning": reply.reasoning,
        "tool_calls": [asdict(call) for call in reply.tool_calls],
        "provider_fields": provider_fields(reply.message or {}),
        "is_cut_off": reply.finish_reason == "length",
    }
