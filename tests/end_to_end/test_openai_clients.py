"""OpenAI's client with `quorum serve`, in front of a model server whose replies each test sets."""

import hashlib
import itertools
import json
import re

import httpx2 as httpx
import openai
import pytest
from openai.types.responses import ResponseStreamEvent
from pydantic import BaseModel, TypeAdapter

from tests.chat_server import COMPLETION_TOKENS, MODEL, PROMPT_TOKENS, ChatServer, serving
from tests.processes import HANGS_S, wait_until

N = 5
KEYS = {"ann": {}, "bob": {"tokens_per_minute": 1000}}
SCHEMA = {"type": "object", "properties": {"city": {"type": "string"}}}
TOOL = {"name": "weather", "description": "The weather in a city.", "parameters": SCHEMA}
CHAT_TOOLS, RESPONSE_TOOLS = [{"type": "function", "function": TOOL}], [{"type": "function", **TOOL}]
HAIKU = "Leaves fall in the wind"


class Chairs(BaseModel):
    count: int
    kind: str


def calls(*arguments, name="weather"):
    function_calls = [{"name": name, "arguments": text} for text in arguments]
    return {"tool_calls": [{"id": f"c{i}", "type": "function", "function": f} for i, f in enumerate(function_calls)]}


def user(text="Go."):
    return [{"role": "user", "content": text}]


@pytest.fixture(scope="module")
def model():
    with ChatServer(lambda body: {"content": "\\boxed{5}"}).running() as server:
        yield server


@pytest.fixture(scope="module")
def url(model):
    keys = [{"name": key, "sha256": hashlib.sha256(key.encode()).hexdigest(), **more} for key, more in KEYS.items()]
    settings = ("--set", "cache_entries=0", "--set", f"keys={json.dumps(keys)}")
    with serving("--generator", model.url, "--n", str(N), "--max-tokens", "600", *settings) as address:
        yield address


@pytest.fixture
def client(url):
    with openai.OpenAI(base_url=f"{url}/v1", api_key="ann", max_retries=0, timeout=HANGS_S) as opened:
        yield opened


@pytest.fixture
def replies(model, url):
    """Sets the replies to the next requests, in turn."""

    def script(*messages):
        turns = itertools.cycle({"content": one} if isinstance(one, str) else one for one in messages)
        model.reply = lambda body: next(turns)
        model.asked.clear()

    return script


@pytest.fixture(params=["whole", "streamed"])
def chat(request, client):
    """Completes a chat in either way. Returns the choice, and the field `quorum`."""

    def complete(**options):
        options = {"model": "quorum", "messages": user(), **options}
        if request.param == "whole":
            completion = client.chat.completions.create(**options)
            return completion.choices[0], completion.model_extra.get("quorum")
        state, about = openai.lib.streaming.chat.ChatCompletionStreamState(), None
        for chunk in client.chat.completions.create(**options, stream=True):
            state.handle_chunk(chunk)
            about = chunk.model_extra.get("quorum") or about
        return state.current_completion_snapshot.choices[0], about

    return complete


@pytest.fixture(params=["whole", "streamed"])
def respond(request, client):
    """Creates a response in either way, and checks each event against the client's own types."""

    def create(**options):
        options = {"model": "quorum", "input": "Go.", **options}
        if request.param == "whole":
            response = client.responses.create(**options)
            type(response).model_validate(response.to_dict())
            return response
        events = list(client.responses.create(**options, stream=True))
        for number, event in enumerate(events):
            assert TypeAdapter(ResponseStreamEvent).validate_python(event.to_dict()).sequence_number == number
        response = events[-1].response
        assert "".join(e.delta for e in events if e.type == "response.output_text.delta") == response.output_text
        return response

    return create


class TestNoReplyIsLost:
    def test_without_an_answer_one_whole_reply_comes_back(self, chat, replies):
        replies(*[{"content": "Leaves fall and", "finish_reason": "length"}] * (N - 1), HAIKU)
        choice, about = chat()
        assert (choice.message.content, choice.message.refusal, choice.finish_reason) == (HAIKU, None, "stop")
        assert (about["voted"], about["answer"], about["usage"]["num_cut_off"]) == (False, None, N - 1)
        assert "nothing was voted on" in about["notes"][0]

    def test_a_reply_that_was_cut_off_ends_with_length(self, chat, replies):
        replies({"content": "Six rows of 7", "finish_reason": "length"})
        choice, _ = chat()
        assert (choice.message.content, choice.finish_reason) == ("Six rows of 7", "length")

    def test_reasoning_that_was_cut_off_comes_back(self, chat, replies):
        replies({"reasoning_content": "Let me see", "finish_reason": "length"})
        choice, _ = chat()
        assert choice.message.reasoning_content.endswith("Let me see")
        assert choice.finish_reason == "length"

    def test_cut_off_samples_show_beside_an_answer(self, client, replies, url):
        def counted():
            text = httpx.get(f"{url}/metrics", headers={"authorization": "Bearer ann"}).text
            return float(re.search(r"^quorum_samples_cut_off_total (.*)", text, re.MULTILINE)[1])

        before = counted()
        replies("\\boxed{5}", {"content": "So 6", "finish_reason": "length"})
        completion = client.chat.completions.create(model="quorum", messages=user())
        assert completion.quorum["voted"]
        assert f"2 of {N} samples reached the token limit." in completion.quorum["notes"]
        assert counted() == before + 2
        usage = completion.usage
        assert (usage.prompt_tokens, usage.sent_prompt_tokens) == (PROMPT_TOKENS, N * PROMPT_TOKENS)

    def test_a_race_counts_the_prompts_of_cancelled_samples(self, client, replies, model):
        replies({"hangs": True}, *["\\boxed{5}"] * 9)
        options = {"n": 8, "extra_body": {"stop_rule": "race:2:2"}}
        usage = client.chat.completions.create(model="quorum", messages=user(), **options).quorum["usage"]
        assert usage["num_cancelled"] == 1
        assert usage["sent_prompt_tokens"] == len(model.asked) * PROMPT_TOKENS


@pytest.mark.parametrize("stop_rule", ["none", "lossless"])
class TestVotes:
    def test_by_json_value(self, client, replies, model, stop_rule):
        spellings = ['{"count": 42, "kind": "a"}', '{ "kind":"a",\n"count":42.0}', '{"kind": "\\u0061", "count": 42}']
        replies(*spellings, '{"count": 42, "kind": "A"}', '{"count": 42, "kind": ')
        completion = client.chat.completions.parse(
            model="quorum", messages=user(), response_format=Chairs, extra_body={"stop_rule": stop_rule}
        )
        assert completion.choices[0].message.parsed == Chairs(count=42, kind="a")
        assert completion.quorum["clusters"][0]["count"] == 3
        assert model.asked[0]["messages"] == user()
        assert model.asked[0]["response_format"]["json_schema"]["name"] == "Chairs"

    def test_by_tool_call(self, chat, replies, model, stop_rule):
        rome, oslo = '{"city": "Rome"}', '{"city":"Oslo"}'
        replies(calls(rome), calls(oslo, rome), calls(rome, oslo), calls(rome, oslo, name="time"), calls('{"city": '))
        choice, about = chat(tools=CHAT_TOOLS, tool_choice="required", extra_body={"stop_rule": stop_rule})
        assert {call.function.arguments for call in choice.message.tool_calls} == {rome, oslo}
        assert (choice.finish_reason, about["clusters"][0]["count"]) == ("tool_calls", 2)
        asked = model.asked[0]
        assert (asked["messages"], asked["tools"], asked["tool_choice"]) == (user(), CHAT_TOOLS, "required")
        assert "logprobs" not in asked  # llama.cpp would refuse the request

    def test_one_call_does_not_outvote_replies_in_words(self, chat, replies, stop_rule):
        replies(calls("{}"), "Hello.", "Hi.", "Good day.", "Hey.")
        choice, _ = chat(tools=CHAT_TOOLS, extra_body={"stop_rule": stop_rule})
        assert (choice.message.tool_calls, choice.finish_reason) == (None, "stop")


def test_the_result_of_a_tool_reaches_the_model(chat, replies, model):
    replies(calls('{"city": "Rome"}'))
    asked, _ = chat(tools=CHAT_TOOLS)
    result = {"role": "tool", "tool_call_id": "c0", "content": "20"}
    replies("It is 20 degrees.", "It is 20 degrees.", "It is 21 degrees.")
    choice, about = chat(tools=CHAT_TOOLS, messages=[*user(), asked.message, result])
    assert (choice.message.content, about["answer"]) == ("It is 20 degrees.", "20")
    _, said, given = model.asked[0]["messages"]
    assert (said["tool_calls"][0]["function"]["name"], said.get("reasoning_content"), given) == (
        "weather",
        None,
        result,
    )


def test_calls_that_arrived_in_time_still_vote(client, replies):
    replies(calls("{}"), {"hangs": True})
    completion = client.chat.completions.create(
        model="quorum", messages=user(), tools=CHAT_TOOLS, extra_body={"timeout_s": 3}
    )
    assert completion.choices[0].message.tool_calls[0].function.name == "weather"
    assert completion.quorum["degraded"]
    assert completion.usage.prompt_tokens == PROMPT_TOKENS


def test_other_options_go_to_the_model_server(client, replies, model):
    replies("\\boxed{5}")
    options = {"stop": ["END"], "presence_penalty": 0.5, "frequency_penalty": -1.0, "reasoning_effort": "low"}
    others = {"top_k": 20, "repetition_penalty": 1.1}
    client.chat.completions.create(model="any", messages=user("x " * 9000), store=True, **options, extra_body=others)
    assert model.asked[0].items() >= (options | others).items()
    assert "boxed" not in model.asked[0]["messages"][0]["content"]


def test_an_option_that_the_model_server_refuses_harms_no_other_request(client, replies):
    replies({"status": 400, "content": "Unsupported parameter: 'verbosity'"})
    with pytest.raises(openai.UnprocessableEntityError, match="generator's own name"):
        client.chat.completions.create(model="quorum", messages=user(), verbosity="low")
    replies("\\boxed{5}")
    assert client.chat.completions.create(model="quorum", messages=user()).quorum["answer"] == "5"


@pytest.mark.parametrize(
    "options",
    [{"logprobs": True}, {"functions": [TOOL]}, {"best_of": 9}, {"chat_template_kwargs": {"chat_template": "x"}}],
)
def test_options_that_a_vote_cannot_honour_are_named(client, options):
    with pytest.raises(openai.UnprocessableEntityError, match=r"`(logprobs|functions|best_of|chat_template)`"):
        client.chat.completions.create(model="quorum", messages=user(), extra_body=options)


def test_an_image_is_refused_before_it_reaches_the_model_server(client, replies, model):
    replies("A cat.")
    image = {"type": "image_url", "image_url": {"url": f"{model.url}/cat.png"}}
    for name in ("quorum", MODEL):
        with pytest.raises(openai.UnprocessableEntityError):
            client.chat.completions.create(model=name, messages=user([{"type": "text", "text": "What?"}, image]))
    assert not model.asked


def test_a_stream_shows_progress_before_any_sample_ends(client, replies, model):
    replies({"hangs": True})
    with client.chat.completions.create(model="quorum", messages=user("What is 2 + 3?"), stream=True) as stream:
        assert next(stream).choices[0].delta.reasoning_content == f"Drawing {N} samples.\n"
        wait_until(lambda: model.num_hanging == N)
    wait_until(lambda: model.num_hanging == 0)


class TestPassingThrough:
    def test_the_request_is_sent_once_as_it_is(self, chat, replies, model):
        replies(calls('{"city": "Rome"}'))
        options = {"messages": user(), "tools": CHAT_TOOLS, "logprobs": True, "max_tokens": 9, "model": MODEL}
        choice, about = chat(**options)
        assert (choice.message.tool_calls[0].function.arguments, about) == ('{"city": "Rome"}', None)
        (asked,) = model.asked
        assert {name: value for name, value in asked.items() if name != "stream"} == options

    def test_text_arrives_as_it_comes_and_leaving_cancels(self, client, replies, model):
        replies({"content": "Leaves", "hangs": True})
        with client.chat.completions.create(model=MODEL, messages=user(), stream=True) as stream:
            assert next(text for chunk in stream if (text := chunk.choices[0].delta.content)) == "Leaves"
            wait_until(lambda: model.num_hanging == 1)
        wait_until(lambda: model.num_hanging == 0)

    def test_keys_and_limits_hold(self, client, replies, model):
        replies(HAIKU)
        with pytest.raises(openai.AuthenticationError):
            client.with_options(api_key="eve").chat.completions.create(model=MODEL, messages=user())
        limited = client.with_options(api_key="bob").chat.completions
        with pytest.raises(openai.UnprocessableEntityError, match="1200 tokens"):
            limited.create(model=MODEL, messages=user(), n=2)
        limited.create(model=MODEL, messages=user())
        assert [body["max_tokens"] for body in model.asked] == [600]

    @pytest.mark.parametrize(("theirs", "ours", "is_repeated"), [(400, 400, True), (401, 503, False)])
    def test_errors(self, chat, replies, theirs, ours, is_repeated):
        replies({"status": theirs, "content": "their words"})
        with pytest.raises(openai.APIStatusError) as caught:
            chat(model=MODEL)
        assert (caught.value.status_code, "their words" in caught.value.message) == (ours, is_repeated)

    def test_both_models_are_listed(self, client):
        assert [entry.id for entry in client.models.list()] == ["quorum", client.models.retrieve(MODEL).id]


@pytest.mark.parametrize("name", ["quorum", MODEL])
class TestResponses:
    def test_text(self, respond, replies, model, name):
        replies("So \\boxed{5}")
        response = respond(model=name, instructions="Be brief.", temperature=0.7, max_output_tokens=50)
        assert (response.output_text, response.status) == ("So \\boxed{5}", "completed")
        assert response.usage.output_tokens == COMPLETION_TOKENS * len(model.asked)
        asked = model.asked[0]
        assert (asked["messages"][0]["content"], asked["temperature"], asked["max_tokens"]) == ("Be brief.", 0.7, 50)

    def test_cut_off(self, respond, replies, name):
        replies({"content": "So", "finish_reason": "length"})
        response = respond(model=name)
        assert (response.output_text, response.incomplete_details.reason) == ("So", "max_output_tokens")

    def test_function_calls_and_their_outputs(self, respond, replies, model, name):
        replies(calls('{"city": "Rome"}', '{"city": "Oslo"}'))
        output = respond(model=name, tools=RESPONSE_TOOLS, tool_choice={"type": "function", "name": "weather"}).output
        assert [json.loads(call.arguments)["city"] for call in output] == ["Rome", "Oslo"]
        assert model.asked[0]["tools"] == CHAT_TOOLS
        assert model.asked[0]["tool_choice"] == {"type": "function", "function": {"name": "weather"}}
        replies("Warm, and cold.")
        results = [{"type": "function_call_output", "call_id": call.call_id, "output": "x"} for call in output]
        response = respond(model=name, tools=RESPONSE_TOOLS, input=[*user(), *output, *results])
        assert response.output_text == "Warm, and cold."
        assert [message["role"] for message in model.asked[0]["messages"]] == ["user", "assistant", "tool", "tool"]

    def test_the_helper_for_parsed_streams(self, client, replies, name):
        replies('{"count": 42, "kind": "a"}')
        with client.responses.stream(model=name, input="Go.", text_format=Chairs) as stream:
            assert stream.get_final_response().output_parsed == Chairs(count=42, kind="a")

    @pytest.mark.parametrize(
        ("options", "message"),
        [
            ({"previous_response_id": "resp_1"}, "needs stored state"),
            ({"input": [{"type": "item_reference", "id": "msg_1"}]}, "stores no responses"),
            ({"tools": [{"type": "web_search"}]}, "tools.0.type"),
            ({"temperature": 3}, "temperature"),
        ],
    )
    def test_what_is_refused(self, respond, name, options, message):
        with pytest.raises(openai.UnprocessableEntityError, match=message):
            respond(model=name, **options)


def test_a_streamed_response_that_fails_raises(client, replies):
    replies({"status": 400, "content": "too long"})
    with pytest.raises(openai.APIError, match="no sample"):
        list(client.responses.create(model="quorum", input="Go.", stream=True))


def test_temperature_0_votes_repeatably_and_other_chats_are_fresh(chat, replies, model):
    def seeds(**options):
        replies("It is 4.", "It is 5.", "It is 5.")
        choice, about = chat(**options)
        assert (choice.message.content, about["voted"]) == ("It is 5.", True)
        assert [body["temperature"] for body in model.asked] == [0.6] * N
        return {body["seed"] for body in model.asked}

    assert seeds(temperature=0) == seeds(temperature=0) == seeds(top_p=0)
    assert seeds().isdisjoint(seeds() | seeds(seed=-1))


def test_one_sample_is_not_voted(chat, replies):
    replies("It is 5.", *[{"status": 400, "content": "no"}] * (N - 1))
    assert chat()[1]["voted"] is False


def test_messages_and_replies_are_not_changed(chat, replies, model):
    replies(code := "```python\na = 17\nanswer = a * 23\n```")
    for messages in (user("Hi!"), [*user("What is 17 * 23?"), {"role": "assistant", "content": "17 * 20 ="}]):
        assert chat(messages=messages)[0].message.content == code
        assert model.asked[-1]["messages"] == messages
    chat(messages=[*user(), system := {"role": "system", "content": "Reply in French."}])
    assert model.asked[-1]["messages"] == [system, *user()]


@pytest.mark.parametrize("knows", ["client", "server"])
def test_reasoning_and_signatures_go_back_after_a_call(chat, replies, model, knows):
    block, signature = {"type": "reasoning.text", "index": 0}, {"google": {"thought_signature": "abc"}}
    pieces = [{**block, "text": "Ask "}, {**block, "text": "it."}, {**block, "signature": "s"}]
    (call,) = calls("{}")["tool_calls"]
    replies(
        {
            "tool_calls": [{**call, "extra_content": signature}],
            "reasoning_content": "Ask it.",
            "reasoning_details": pieces,
        }
    )
    message = chat(tools=CHAT_TOOLS)[0].message.model_dump(exclude_none=True)
    earlier = [*user(), {"role": "assistant", "tool_calls": [call]}] if knows == "server" else [*user("New."), message]
    replies("Sunny.")
    chat(tools=CHAT_TOOLS, messages=[*earlier, {"role": "tool", "tool_call_id": "c0", "content": "sun"}])
    sent = model.asked[-1]["messages"][1]
    assert (sent["reasoning_content"], sent["tool_calls"][0]["extra_content"]) == ("Ask it.", signature)
    assert sent["reasoning_details"] == [{**block, "text": "Ask it.", "signature": "s"}]


def test_a_refused_temperature_concerns_only_its_request(chat, model, url):
    refusal = {"status": 400, "content": "Unsupported value: 'temperature' does not support 1.9."}
    model.reply = lambda body: refusal if body.get("temperature") == 1.9 else {"content": "It is 5."}
    assert any("refused the temperature 1.9" in note for note in chat(temperature=1.9)[1]["notes"])
    chat(temperature=0.2)
    assert model.asked[-1]["temperature"] == 0.2


def test_a_timeout_keeps_answers_that_stand_in_the_reasoning(client, replies):
    cut = {"reasoning_content": "So it is \\boxed{42}.", "content": "To sum up, we", "finish_reason": "length"}
    replies(*[cut] * (N - 1), {"content": "Hm", "hangs": True})
    about = client.chat.completions.create(model="quorum", messages=user(), extra_body={"timeout_s": 4}).quorum
    assert (about["answer"], about["degraded"]) == ("42", True)


def test_images_are_refused_by_name(client):
    with pytest.raises(openai.UnprocessableEntityError, match="Images are not supported"):
        client.chat.completions.create(model=MODEL, messages=user([{"type": "image_url", "image_url": {"url": "x"}}]))
    with pytest.raises(openai.UnprocessableEntityError, match="Images are not supported"):
        client.responses.create(model="quorum", input=user([{"type": "input_image", "image_url": "x"}]))


def test_a_generator_without_tools_ignores_optional_ones(tmp_path):
    from tests.tiny_models import save_tiny_model

    options = ("--generator", str(save_tiny_model(tmp_path)), "--n", "2", "--max-tokens", "8")
    with serving(*options) as address, openai.OpenAI(base_url=f"{address}/v1", api_key="any") as client:
        asked = {"model": "quorum", "messages": user("What is 2 + 3?"), "tools": CHAT_TOOLS}
        assert any("`tools`" in note for note in client.chat.completions.create(**asked).quorum["notes"])
        with pytest.raises(openai.UnprocessableEntityError, match="`tools`"):
            client.chat.completions.create(**asked, tool_choice="required")
