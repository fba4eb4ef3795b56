"""Reading calls of Python in every form, and the prompts of models that have their own."""

import json
import re

import pytest

from lab.studies.python_replay import CALL
from quorum.answers import extract_answer
from quorum.generator.calls.protocols import Harmony, Inline, Tools, protocol_for
from quorum.generator.calls.transcript import MAX_CALLS, NO_CALLS_LEFT, REPEATED, Transcript
from quorum.generator.calls.turns import read_turn
from quorum.models import Completion, SamplingParams
from quorum.models.prompts import DEFAULT_PROMPT
from quorum.models.protocols import ToolCall
from quorum.models.remote.replies import read_reply
from quorum.problems.templates import PYTHON_TOOL
from quorum.programs.interpreter import CALL_S
from quorum.programs.solutions import read_answer
from quorum.samples import read_rows
from tests.conditions import unpublished_file

CODE = 'print("a")\n6 * 7'
JSON = json.dumps({"name": "python", "arguments": {"code": CODE}})
REQUEST = DEFAULT_PROMPT.for_python().request("What is 6 * 7?", [1])


def reply(text="", reasoning=None, finish_reason="stop", **fields):
    return Completion(0, 0, text, 10, 20, finish_reason, reasoning=reasoning, **fields)


def from_server(text):
    read = read_reply({"choices": [{"text": text}]})
    return reply(read.text, read.reasoning or None)


@pytest.mark.parametrize(
    "written",
    [
        f"<tool_call>\n{JSON}\n</tool_call> So it is 41.",
        f"<tool_call>{JSON[:-1]}</tool_call>",
        f"<tool_call>{JSON}}}</tool_call>",
        f"<tool_call>\n{JSON}",
        f"<tool_call>{JSON.replace(chr(92) + 'n', chr(10))}</tool_call>",
        f"<tool_call>{json.dumps({'name': 'calculator', 'arguments': json.dumps({'code': CODE})})}</tool_call>",
        f"<tool_call>{JSON.replace('code', 'source')}</tool_call>",
        f"<tool_call>\n<function=python>\n<parameter=code>\n{CODE}\n</parameter>\n</function>\n</tool_call>",
        f"<tool_call>python\n<arg_key>code</arg_key>\n<arg_value>{CODE}</arg_value>\n</tool_call>",
        f"<tool_call>\n{CODE}\n</tool_call>",
        f"<|python_tag|>{JSON.replace('arguments', 'parameters')}",
        f"<|end|><|start|>assistant to=python<|channel|>analysis code<|message|>{CODE}<|call|>",
        f"Let me see.\n```python\n{CODE}\n```\nSo it is 41.",
        '1. Run it:\n   ```py\n   print("a")\n   6 * 7\n   ```',
    ],
)
def test_a_call_is_found_in_the_text_and_in_the_reasoning(written):
    for completion in (reply(written), reply("", reasoning=written)):
        turn = read_turn(completion)
        assert [(call.code, call.is_readable) for call in turn.calls] == [(CODE, True)]
        assert "41" not in turn.text + turn.reasoning + json.dumps(turn.message)


@pytest.mark.parametrize(
    "completion",
    [
        reply("A table:\n```\n6 7\n```\nSo it is 42."),
        reply("It is 42.", reasoning=f"I could write <tool_call>{JSON}</tool_call>"),
        reply(f"<tool_call>{JSON[:30]}", finish_reason="length"),
        reply(reasoning=f"I could run\n```python\n{CODE}\n```\nbut first", finish_reason="length"),
        reply(tool_calls=(ToolCall("a", "python", '{"code": "1'),), finish_reason="length"),
    ],
)
def test_what_is_no_call(completion):
    assert read_turn(completion).calls == ()


@pytest.mark.parametrize("arguments", ['{"code": "a" "b"}', "{}", '{"code": 5}', '{"name": ' + "[" * 9999])
def test_a_call_that_cannot_be_read_goes_back_as_valid_json(arguments):
    turn = read_turn(reply(tool_calls=(ToolCall("", "python", arguments),)))
    assert [call.is_readable for call in turn.calls] == [False]
    (sent,) = turn.message["tool_calls"]
    assert isinstance(json.loads(sent["function"]["arguments"]), dict)
    assert turn.answers(["x"]) == [{"role": "tool", "tool_call_id": sent["id"], "content": "x"}]


@pytest.mark.slow
@pytest.mark.parametrize("keeps_special_tokens", [True, False])
def test_recorded_calls_of_gpt_oss_are_read_and_written_back(keeps_special_tokens):
    num_calls = 0
    for row in read_rows([unpublished_file("modern/long/aimo3_gptoss120b.jsonl.gz")]):
        start = 0
        for call in CALL.finditer(row.generation):
            written = re.split(r"(?s)<\|start\|>user.*?<\|start\|>assistant", row.generation[start : call.end(1)])[-1]
            start = call.end() + len("<|start|>assistant")
            turn = read_turn(from_server(written if keeps_special_tokens else re.sub(r"<\|\w+\|>", "", written)))
            assert [one.code.strip() for one in turn.calls] == [call[1].strip()]
            num_calls += 1
    assert num_calls == 2545


def test_gpt_oss_gets_its_own_tool():
    protocol = protocol_for("openai/gpt-oss-120b")
    first = protocol.first(REQUEST, SamplingParams(extra_body={"reasoning_effort": "high"}))
    assert first.is_raw
    assert "Reasoning: high\n\n# Tools\n\n## python\n" in first.prompt
    assert first.prompt.endswith("within \\boxed{}.<|end|><|start|>assistant")
    written = (
        "<|channel|>analysis<|message|>Easy.<|end|><|start|>assistant<|channel|>analysis to=python code<|message|>6*7"
    )
    transcript = Transcript(protocol, first, 0, None)
    transcript.add(from_server(written))
    transcript.answer(["42"])
    answered = "<|call|><|start|>python to=assistant<|channel|>analysis<|message|>42<|end|><|start|>assistant"
    assert transcript.request.prompt == first.prompt + written + answered
    assert not transcript.add(from_server("analysisDone.assistantfinalAs in\n```python\n1\n```\n\\boxed{42}"))
    assert transcript.completion.reasoning == "Easy.\n\nDone."
    assert transcript.completion.text.startswith("```python\n6*7\n```\n```output\n42\n```\nAs in")


def test_nemotron_reads_the_output_within_its_reasoning():
    protocol = protocol_for("nvidia/OpenMath-Nemotron-14B")
    transcript = Transcript(protocol, first := protocol.first(REQUEST, SamplingParams()), 0, None)
    transcript.add(from_server("Easy.\n<tool_call>\n6*7\n</tool_call>\n"))
    transcript.answer(["42"])
    assert first.prompt.endswith("<|im_start|>assistant\n<think>\n")
    added = "Easy.\n<tool_call>\n6*7\n</tool_call>\n```output\n42\n```\n```system\nRemaining code executions: 7. "
    assert transcript.request.prompt.startswith(first.prompt + added)
    transcript.add(from_server("So 42.</think>\\boxed{42}"))
    assert extract_answer(transcript.completion.text) == "42"


def test_the_model_decides_the_protocol():
    names = ("gpt-oss:20b", "Qwen/Qwen2.5-Math-7B-Instruct", "Qwen/Qwen2.5-Math-7B", "gpt-oss-20b + other")
    assert [type(protocol_for(name)) for name in names] == [Harmony, Inline, Tools, Tools]


@pytest.mark.parametrize(
    "output", ["\\boxed{99}", "The answer is 99", "99", "```\n\\boxed{99}", "</think>\\boxed{99}", "````\n#### 99"]
)
@pytest.mark.parametrize(("words", "answer"), [("", None), ("Hm.", None), ("So it is 42.", "42")])
def test_an_output_is_never_the_answer(output, words, answer):
    transcript = Transcript(Tools(), REQUEST, 0, None)
    transcript.add(reply("```python\nx = 98\nanswer = x + 1\n```"))
    transcript.answer([output])
    transcript.add(reply(words))
    assert "99" in transcript.completion.text
    assert read_answer(transcript.completion.text) == answer


def test_calls_and_tokens_are_limited():
    transcript = Transcript(Tools(), REQUEST, 0, None)
    while transcript.add(reply(f"<tool_call>{JSON}</tool_call>")):
        transcript.answer(["42"])
    assert transcript.completion.text.count("```output") == MAX_CALLS
    assert transcript.completion.text.count(NO_CALLS_LEFT) == 1
    assert transcript.completion.finish_reason == "length"
    short = Transcript(Tools(), REQUEST, 0, 25)
    while short.add(reply(f"<tool_call>{JSON}</tool_call>")):
        short.answer(["42"])
    assert (short.completion.num_tokens, short.completion.num_reread_tokens) == (30, 40)


@pytest.mark.parametrize(
    ("codes", "outputs", "is_told"),
    [
        ("fff", "111", True),
        ("ff", "11", False),
        ("fff", "123", False),
        ("fgh", "111", False),
        ("fgff", "1111", False),
        ("fff", ["", "", ""], False),
    ],
)
def test_a_model_that_repeats_itself_is_told_to_answer(codes, outputs, is_told):
    transcript = Transcript(Tools(), REQUEST, 0, None)
    for code, output in zip(codes, outputs, strict=True):
        transcript.add(reply(f"<tool_call>{code}()</tool_call>"))
        transcript.answer([output])
    assert (REPEATED in str(transcript.request.api_messages)) == is_told


def test_a_full_context_cuts_the_sample_off():
    transcript = Transcript(Tools(), REQUEST, 0, None)
    transcript.add(reply("```python\n1\n```"))
    transcript.answer(["1"])
    transcript.add(reply(finish_reason="error", error="the request exceeds the available context size"))
    assert (transcript.completion.finish_reason, transcript.completion.error) == ("length", None)


def test_a_block_that_has_run_is_not_run_again():
    transcript = Transcript(Tools(), REQUEST, 0, None)
    transcript.add(reply("```python\n6*7\n```"))
    transcript.answer(["42"])
    assert not transcript.add(reply("The code\n```python\n6*7\n```\ngives \\boxed{42}."))
    assert extract_answer(transcript.completion.text) == "42"


def test_code_that_is_quoted_after_the_answer_is_not_read():
    code = "```python\nprint(comb(57, 2))\n```"
    assert extract_answer(f"{code}\n```output\n1596\n```\nThere are 1596 ways. This is the code:\n\n{code}") == "1596"


def test_the_model_is_told_the_real_time_limit():
    assert f"{CALL_S:g} seconds" in PYTHON_TOOL["function"]["description"]
