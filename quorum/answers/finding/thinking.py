"""Separate a model's reasoning from the solution that follows it."""

import re
from typing import Literal

from quorum.answers.finding.boxes import final_tag
from quorum.answers.patterns import regex

MARKER_REACH = 40  # characters at the end of a prompt that are searched for a marker

# Reasoning runs to 200,000 characters. A pattern is fast on those only if it begins with one fixed character, so the
# markers in angle brackets have a pattern, and the others are searched as plain text.
_TAGS = "(?i:think|thinking|thought|seed:think|mm:think|reasoning|scratchpad)"
_OPENS = regex(
    rf"<(?:{_TAGS}>|\|open\|>think<\|sep\|>|\|begin_of_thought\|>|\|channel\|>analysis(?:<\|message\|>)?"
    r"|\|channel>thought|\|START_THINKING\|>)"
)
_CLOSES = regex(
    rf"<(?:/{_TAGS}>|\|end_of_thought\|>|\|channel\|>final(?:<\|message\|>)?"
    r"|channel\|>|\|END_THINKING\|>|\|im_start\|>answer\b|\|(?:close\|>think|open\|>response)<\|sep\|>)"
)
_EXPLANATION_END = "</reasoning>"
_PLAIN_OPENS = ("[THINK]", "◁think▷")
_PLAIN_CLOSES = ("[/THINK]", "◁/think▷", "assistantfinal")
# The channels of gpt-oss, decoded without special tokens: "analysisWe add them.assistantfinalIt is 5."
_BARE_CHANNEL = regex(r"\s{0,4}(?:assistant)?analysis(?=[A-Z])")
_LEADING_ROLE = regex(
    r"\s{0,8}(?:<\|(?!begin_of_box|begin_of_thought|channel\|>analysis)[a-z_]{1,20}\|>|<s>|<bos>|(?:assistant|Assistant)\b:?|\s){1,12}"
)
_ROLE_START = regex(r"\s*(?:<|[aA]ssistant)")
# In the chat templates of ChatML, Llama, Gemma, OpenAI's open models, Phi, DeepSeek and Mistral
TURN_START = r"(?:<\|im_start\|>|<\|start_header_id\|>|<start_of_turn>|<\|turn>|<\|start\|>|<\|channel\|>)"
REPLY_HEADER = regex(
    rf"{TURN_START}[ \t]{{0,4}}(?:assistant|model)\b(?:<\|end_header_id\|>|<\|message\|>)?"
    r"|<\|assistant\|>|<｜Assistant｜>|\[/INST\]"
)
# A text that begins with the turn of the system or the user holds its prompt, up to the header of the reply.
_PROMPT = regex(
    r"(?:<\|begin_of_text\|>|<｜begin▁of▁sentence｜>|<s>|<bos>|\[gMASK\]<sop>|\s){0,12}"
    rf"(?:(?:{TURN_START}|<\|)(?:system|user)\b|(?:system|user)\n|\[INST\]|\[SYSTEM_PROMPT\]"
    r"|(?:(?<=sentence｜>)[^<]{0,2000}+)?<｜User｜>)"
)
_PROMPT_END = regex(rf"(?:{REPLY_HEADER.pattern})(?:\s*<\|im_start\|>think\b)?|\n(?:assistant|model)\n")
_INSTRUCTION = regex(
    r"\b(?:e\.g\.|for example|like (?:this|so)|format|(?:end|finish|close|conclude)(?: \w+){0,2} with"
    r"|your (?:final )?(?:answer|response)(?! is\b))"
    r"|(?:^|[.:,!]\s|\b(?:please|and|then|must|should) )(?:put|write|give|place|enclose|wrap|state|present|provide"
    r"|reply|respond|answer|return|output|report|use)\s[^.=\n]{0,80}(?:box|<answer>|####|answer is)"
    r"|\A[^\d=]*\\boxed\{(?:[^\W\d]|[<\[])[^\d=]*\Z",  # in any language, a box with a word before any work
    re.IGNORECASE | re.MULTILINE,
)
_MAX_INSTRUCTION = 2_000  # characters
_MIN_PROBLEM = 10  # characters; a shorter one may occur in its solution by chance
_CODE = regex(r"^```python\n(?:(?!^```).)*+```$", re.DOTALL | re.MULTILINE)
_CALL = regex(_CODE.pattern + r"\n```output\n(?:(?!^```).)*+```$", re.DOTALL | re.MULTILINE)
_JSON_CALL = regex(  # small models forget closing quotes and braces
    r'\{\s*+"name": ?"[\w.]{1,40}",\s*+"(?:arguments|parameters)": ?\{\s*+"code": ?'
    r'(?:"""(?s:.*?)(?:"""|\Z)|"(?:[^"\\\n]|\\.)*+"?)(?:\s*+\}){0,2}'
)
_TOOL_OUTPUTS = {  # how they open, and how they close
    **{
        f"<{tag}>": f"</{tag}>" for tag in ("tool_response", "tool_result", "tool_output", "interpreter", "observation")
    },
    "[TOOL_RESULTS]": "[/TOOL_RESULTS]",
    "<｜tool▁output▁begin｜>": "<｜tool▁output▁end｜>",
    "<|start_header_id|>ipython": "<|eot_id|>",
    "<|start|>functions.": "<|end|>",
    "<|start|>python": "<|end|>",
}
_TOOL_OUTPUT_START = regex("|".join(re.escape(opening) for opening in _TOOL_OUTPUTS if opening[0] == "<"))
_TOOL_OUTPUT = regex(  # many times faster than with `.*?`
    "|".join(
        rf"{re.escape(a)}(?:[^\{b[0]}]++|(?!{re.escape(b)}).)*+(?:{re.escape(b)})?" for a, b in _TOOL_OUTPUTS.items()
    )
)
_TOOL_CALL = regex(r"<(tool_call|code)>(?:[^<]++|(?!</\1>).)*+(?:</\1>)?")
_ANALYSIS = "<|channel|>analysis<|message|>"
_LAST_OUTPUT = regex(r".*<\|start\|>(?:python|functions\.).*?(?:<\|end\|>|\Z)", re.DOTALL)
_END_OF_TURN = regex(r"(?:<[|｜][^<>\s]{1,30}>|^(?:user|tool)$|(?<=>)(?:user|tool)|\s){1,8}\Z", re.MULTILINE)
_END_OF_TURN_REACH = 60  # characters
_TAIL = 4_000  # characters; most solutions after reasoning are shorter


def solution_span(text: str) -> tuple[int, int]:
    """Where the solution is: after the last closed block of reasoning, and before one that never closes.

    An answer tag at the very end also closes a block. Prompts also ask for `<reasoning>` as an explanation, so a closed
    one that ends the text leaves the answer before it, or is itself the solution.
    """
    start = _last_close(text, max(0, len(text) - _TAIL)) or (_last_close(text, 0) if len(text) > _TAIL else 0)
    if start == 0 and _BARE_CHANNEL.match(text):
        return 0, 0
    if text.endswith(_EXPLANATION_END, 0, start) and not text[start:].strip():
        opening = text.rfind("<reasoning>")
        return 0, opening if opening > 0 and text[:opening].strip() else len(text)
    opened = _OPENS.search(text, start)
    end = opened.start() if opened else len(text)
    for marker in _PLAIN_OPENS:
        if (place := text.find(marker, start, end)) >= 0:
            end = place
    if end < len(text) and (answer := final_tag(text, max(end, len(text) - _TAIL))) is not None:
        return answer, len(text)
    return start, end


def without_prompt(text: str) -> str:
    """Remove the prompt from a text that was decoded together with it, in a chat template."""
    reply = _PROMPT_END.search(text) if _PROMPT.match(text) else None
    return text[reply.end() :] if reply else text


def after_instruction(text: str, problem: str) -> str | None:
    """What follows the problem, if the text repeats it after an instruction such as "End with: The answer is X"."""
    place = text.find(problem, 0, _MAX_INSTRUCTION + len(problem)) if len(problem) >= _MIN_PROBLEM else -1
    return text[place + len(problem) :] if place > 0 and _INSTRUCTION.search(text, 0, place) else None


def without_calls(text: str) -> tuple[str, bool]:
    """Remove calls of tools and blocks of Python with their outputs, and say whether the text ends with one.

    Such a text also loses its other code, in blocks or as JSON, because models quote it after they have answered.
    """
    if text.startswith(_ANALYSIS) and (output := _LAST_OUTPUT.match(text)):  # gpt-oss calls tools while it reasons
        return _ANALYSIS + text[output.end() :], not text[output.end() :].strip()
    if _TOOL_OUTPUT_START.search(text) or "[TOOL_RESULTS]" in text:
        *turns, last = _TOOL_OUTPUT.split(text)
        reply = without_role(last)
        if len(text) > _TAIL and "\\boxed{" in reply and (_last_close(reply, 0) or not opens_thinking(text)):
            turns = turns[-1:]  # the box overrules earlier turns
        return "\n".join([*map(_words_of_turn, turns), reply]), not reply.strip()
    if "`" not in text or "```output" not in text:  # one character is found many times faster
        return text, False
    parts = _CALL.split(text)
    if len(parts) == 1:
        return text, False
    return _JSON_CALL.sub("", _CODE.sub("", "".join(parts))), not parts[-1].strip()


def _words_of_turn(turn: str) -> str:
    words = _TOOL_CALL.sub("", without_role(turn))
    end = _END_OF_TURN.search(words, max(0, len(words) - _END_OF_TURN_REACH))
    return words[: end.start()] if end else words


def last_printed(text: str) -> str:
    """The last line of the last block of output; empty if there is none."""
    start = text.rfind("\n```\n```output\n") if "`" in text else -1
    output = "" if start < 0 else text[start:].split("```", 3)[2].removeprefix("output")
    return output.strip().rpartition("\n")[2]


def _last_close(text: str, floor: int) -> int:
    """The end of the last marker that closes reasoning; 0 if there is none after `floor`."""
    end = max((close.end() for close in _CLOSES.finditer(text, floor)), default=0)
    for marker in _PLAIN_CLOSES:
        if (place := text.rfind(marker, max(floor, end))) >= 0:
            end = place + len(marker)
    return end


def without_role(solution: str) -> str:
    """Remove the special tokens and the word "assistant" that a chat template puts before a reply."""
    role = _LEADING_ROLE.match(solution) if _ROLE_START.match(solution) else None
    return solution[role.end() :] if role else solution


def without_thinking(text: str) -> str:
    """Remove the model's reasoning; see `split_thinking`."""
    start, end = solution_span(text)
    return without_role(text[start:end])


def split_thinking(text: str, *, is_open: bool = False) -> tuple[str | None, str]:
    """Split a text into the model's reasoning, without its markers, and the solution.

    The solution is the text after the last closed block and before one that never closes. `<think>5</think> 6` becomes
    `5` and ` 6`, and `<think> so it is 5` has no solution. The reasoning is None if the text has no such block.

    Args:
        is_open: whether the prompt opened the block, as some chat templates do. Then text that never closes it is all
            reasoning. A text that closes it, such as `... so 5.</think>6`, needs no such hint.
    """
    start, end = solution_span(text)
    if is_open and start == 0:
        return text.strip(), ""
    hidden = text[:start] + text[end:]
    return _without_markers(hidden) if hidden else None, without_role(text[start:end])


def _without_markers(reasoning: str) -> str:
    if bare := _BARE_CHANNEL.match(reasoning):
        reasoning = reasoning[bare.end() :]
    for marker in _PLAIN_OPENS + _PLAIN_CLOSES:
        reasoning = reasoning.replace(marker, "")
    return _CLOSES.sub("", _OPENS.sub("", reasoning)).strip()


def opens_thinking(template: str) -> bool:
    """Whether a text, such as a chat template, contains the start of a reasoning block."""
    return _OPENS.search(template) is not None or any(marker in template for marker in _PLAIN_OPENS)


def final_marker(prompt: str) -> Literal["opens", "closes"] | None:
    """Whether a prompt ends with the start or the end of a reasoning block; None if it ends with neither."""
    tail = prompt[-MARKER_REACH:].rstrip()
    if tail.endswith(_PLAIN_OPENS) or any(match.end() == len(tail) for match in _OPENS.finditer(tail)):
        return "opens"
    return "closes" if tail and _last_close(tail, 0) == len(tail) else None
