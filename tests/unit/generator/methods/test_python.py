"""Python in the loop, with the real sandbox, through Python, commands and the server."""

import json
import re
import urllib.request

import pytest

import quorum
from quorum.cli import main
from quorum.generator.calls.turns import BAD_CALL
from quorum.generator.methods.python import WithPython
from quorum.models import Request, SamplingParams
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.scripted import ScriptedEngine
from quorum.programs.sandbox import check_available
from quorum.samples import read_rows
from tests.chat_server import ChatServer, serving
from tests.conditions import needs_bubblewrap
from tests.processes import children, wait_until

pytestmark = needs_bubblewrap
QUESTION = "What is 6 * 7?"


def call(code, name="a1"):
    return {"id": name, "type": "function", "function": {"name": "python", "arguments": json.dumps({"code": code})}}


def calculates(body):
    """Defines a variable, uses it, and repeats the output."""
    outputs = [message["content"] for message in body["messages"] if message["role"] == "tool"]
    if "tools" not in body or len(outputs) == 2:
        return {"content": f"It is \\boxed{{{outputs[-1] if outputs else 41}}}."}
    return {"reasoning_content": "Let me see.", "tool_calls": [call("x * 7", "b2") if outputs else call("x = 6")]}


@pytest.fixture
def server():
    with ChatServer(calculates).running() as chat:
        yield chat


def num_interpreters():
    return sum(child["name"] == "bwrap" for child in children("name"))


def test_reasoning_and_ids_go_back_unchanged(server):
    solved = quorum.solve(QUESTION, generator=server.url, n=2, run_code=True)
    assert (solved.answer, solved.models["generator"]) == ("42", "chatty with Python")
    assert "```python\nx * 7\n```\n```output\n42\n```" in solved.solution
    assert (solved.usage.completion_tokens, solved.usage.sent_prompt_tokens) == (2 * 3 * 5, 2 * 3 * 10)
    assert server.asked[-1]["messages"][3:] == [
        {"role": "assistant", "content": "", "reasoning_content": "Let me see.", "tool_calls": [call("x * 7", "b2")]},
        {"role": "tool", "tool_call_id": "b2", "content": "42"},
    ]
    wait_until(lambda: not num_interpreters(), limit_s=60)


def test_each_call_of_a_turn_gets_its_output_or_its_error(server):
    bad = {**call("", "c"), "function": {"name": "search", "arguments": '{"query": "42"}'}}
    calls = [call("1 + 1"), call("1 / 0", "b"), bad]
    server.reply = lambda body: {"tool_calls": calls} if len(body["messages"]) == 1 else {"content": "2"}
    quorum.solve(QUESTION, generator=server.url, n=1, run_code=True)
    good, failed, unread = (message["content"] for message in server.asked[-1]["messages"][2:])
    assert (good, unread) == ("2", BAD_CALL)
    assert failed.endswith("division by zero")


@pytest.mark.parametrize(
    "refusal", ['"auto" tool choice requires --enable-auto-tool-choice to be set', "gemma does not support tools"]
)
def test_a_server_without_tools_gets_blocks(server, refusal):
    def reply(body):
        if "tools" in body:
            return {"status": 400, "content": refusal}
        output = re.search(r"```output\n(\d+)", body["messages"][-1]["content"])
        return {"content": f"\\boxed{{{output[1]}}}" if output else "```python\n6 * 7\n```"}

    server.reply = reply
    assert quorum.solve(QUESTION, generator=server.url, n=2, run_code=True).answer == "42"


def test_gpt_oss_gets_tools_where_there_are_only_chats(server, monkeypatch):
    monkeypatch.setattr("tests.chat_server.MODEL", "openai/gpt-oss-20b")
    assert quorum.solve(QUESTION, generator=server.url, n=2, run_code=True).answer == "42"


def test_a_race_does_not_wait_for_a_slow_sample_and_ends_its_interpreter(server):
    seeds = []

    def reply(body):
        if "tools" in body and len(body["messages"]) == 1:
            seeds.append(body["seed"])
            return {"tool_calls": [call("6 * 7")]}
        is_slow = "tools" in body and not any(asked.get("slow") for asked in server.asked)
        body["slow"] = is_slow
        return {"content": "\\boxed{42}", "hangs": is_slow}

    server.reply = reply
    solved = quorum.Solver(server.url, n=4, stop="race:2:4", run_code=True).solve(QUESTION)
    assert solved.answer == "42"
    assert solved.usage.num_cancelled >= 1
    assert solved.usage.cancelled_tokens >= 5
    wait_until(lambda: not num_interpreters() and not server.num_hanging, limit_s=60)


def test_text_arrives_with_calls_and_outputs(server):
    pieces = []
    request = Request(QUESTION, (0,), on_text=lambda _, text: pieces.append(text))
    list(WithPython(OpenAIEngine(server.url)).sample([request], SamplingParams()))
    assert "```python\nx * 7\n```\n```output\n42\n```\nIt is" in "".join(pieces)


def test_a_local_model_continues_its_text_and_each_sample_has_its_own_variables():
    def writes(prompt, seed):
        outputs = re.findall(r"```output\n(.*)\n", prompt)
        if len(outputs) == 2:
            return f"It is {outputs[1]}."
        return "```python\nx * 7\n```\nSo it is 0." if outputs else f"```python\nx = {seed}\n```"

    found = WithPython(ScriptedEngine(writes)).sample([Request(QUESTION, (1, 2)), Request("?", (3,))], SamplingParams())
    ends = {(c.request, c.sample): c.text.rpartition("\n")[2] for c in found}
    assert ends == {(0, 0): "It is 7.", (0, 1): "It is 14.", (1, 0): "It is 21."}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "options"), [("samples.jsonl", []), ("samples.parquet", []), ("samples.jsonl", ["--workers", "1"])]
)
def test_rows_hold_the_calls_and_export_keeps_outputs_out_of_completions(server, tmp_path, name, options):
    problems, samples, exported = tmp_path / "problems.jsonl", tmp_path / name, tmp_path / "sft.jsonl"
    problems.write_text(json.dumps({"problem": QUESTION, "expected_answer": "42"}))
    arguments = ["--generator", server.url, "--n", "2", "--run-code", "-o", str(samples), *options]
    assert main(["sample", str(problems), *arguments]) == 0
    for row in read_rows([samples]):
        assert (row.symbolic_correct, row.num_generated_tokens, row.num_prompt_tokens) == (True, 15, 30)
        assert row.reasoning == "Let me see.\n\nLet me see."
    assert main(["export", str(samples), "--to", "sft", "-o", str(exported)]) == 0
    records = [json.loads(line) for line in exported.read_text().splitlines()]
    assert [len(record["prompt"]) for record in records] == [1, 3, 5]
    assert [message["role"] for record in records for message in record["completion"]] == ["assistant"] * 3
    assert records[1]["completion"][0]["tool_calls"][0]["function"]["arguments"] == {"code": "x * 7"}
    assert records[2]["prompt"][-1] == {"role": "tool", "content": "42"}
    assert records[0]["tools"] == server.asked[-1]["tools"]


def test_a_plan_keeps_python(server, tmp_path):
    problems, samples = tmp_path / "problems.jsonl", str(tmp_path / "samples.jsonl")
    problems.write_text("\n".join(json.dumps({"problem": f"{i}. {QUESTION}", "answer": "42"}) for i in range(2)))
    assert main(["sample", str(problems), "--generator", server.url, "--n", "2", "--run-code", "-o", samples]) == 0
    assert main(["plan", samples, "-o", str(tmp_path / "plan")]) == 0
    assert "run_code: true" in (tmp_path / "plan" / "serve.yaml").read_text()


def post(url, body):
    request = urllib.request.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=60) as response:
        return json.load(response)


@pytest.mark.slow
def test_the_operator_turns_it_on_and_a_client_keeps_its_own_tools(server):
    with serving("--generator", server.url, "--run-code", "--n", "2") as url:
        assert post(f"{url}/solve", {"question": QUESTION})["answer"] == "42"
        chat = {"model": "quorum", "messages": [{"role": "user", "content": QUESTION}]}
        assert post(f"{url}/v1/chat/completions", chat)["quorum"]["answer"] == "42"
        tools = [{"type": "function", "function": {"name": "python"}}]
        reply = post(f"{url}/v1/chat/completions", {**chat, "tools": tools})
        assert reply["choices"][0]["message"]["tool_calls"][0]["function"] == call("x = 6")["function"]
        with pytest.raises(urllib.error.HTTPError, match="422") as refused:
            post(f"{url}/solve", {"question": QUESTION, "run_code": False})
        refused.value.close()


@pytest.mark.parametrize("command", [["solve", QUESTION], ["serve", "--port", "0"]])
def test_without_a_sandbox_it_is_refused(command, monkeypatch, capsys):
    monkeypatch.setenv("PATH", "/nowhere")
    check_available.cache_clear()
    assert main([*command, "--run-code"]) == 2
    assert "apt-get install bubblewrap" in capsys.readouterr().err
