"""A turn with a call keeps its reasoning and its code, whichever of them the chat template has a field for."""

import pytest

from quorum.models.replies import turn_texts
from tests.tiny_models import tiny_tokenizer

CALL = {"type": "function", "function": {"name": "python", "arguments": {"code": "6 * 7"}}}
MESSAGES = [
    {"role": "user", "content": "What is 6 * 7?"},
    {"role": "assistant", "content": "<think>\nHm.\n</think>\n\n", "tool_calls": [CALL]},
    {"role": "tool", "content": "42"},
    {"role": "assistant", "content": "It is 42."},
]
CALLS = "{% for call in m.tool_calls %}[run {{ call.function.arguments.code }}]{% endfor %}"
THOUGHT = "{% if m.thinking %}[thought {{ m.thinking }}]{% endif %}"
AS_TEXT = '\n<tool_call>\n{"name": "python", "arguments": {"code": "6 * 7"}}\n</tool_call>'


@pytest.mark.parametrize(
    ("fields", "written"),
    [
        (THOUGHT + CALLS, "[thought Hm.][run 6 * 7]|"),
        (CALLS, "<think>\nHm.\n</think>\n\n[run 6 * 7]|"),
        ("", f"<think>\nHm.\n</think>\n{AS_TEXT}|"),
    ],
)
def test_a_call_is_written_as_the_template_would_and_its_output_stays_in_the_prompt(fields, written):
    tokenizer = tiny_tokenizer()
    tokenizer.chat_template = (
        "{% for m in messages %}{{ m.role }}:{{ m.content }}" + fields + "|{% endfor %}"
        "{% if add_generation_prompt %}assistant:{% endif %}"
    )
    assert turn_texts(tokenizer, MESSAGES[:1], MESSAGES[1], None) == ("user:What is 6 * 7?|assistant:", written)
    prompt, reply = turn_texts(tokenizer, MESSAGES[:3], MESSAGES[3], None)
    assert "Hm." in prompt
    assert prompt.endswith(f"{written[-11:]}tool:42|assistant:")
    assert reply == "It is 42.|"
