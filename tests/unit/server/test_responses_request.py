"""The chat request that a request to the Responses API becomes."""

import pytest

from quorum.server.routes.chat.responses_request import ResponsesRequest

STATEFUL = {"previous_response_id", "conversation", "prompt", "background"}


@pytest.mark.slow
def test_fields_that_only_the_responses_api_has_do_not_reach_the_model_server():
    from openai.types.chat.completion_create_params import CompletionCreateParamsBase
    from openai.types.responses.response_create_params import ResponseCreateParamsBase

    own = ResponseCreateParamsBase.__annotations__.keys() - CompletionCreateParamsBase.__annotations__.keys()
    fields = {name: {"type": "any"} for name in own - STATEFUL - ResponsesRequest.model_fields.keys()}
    assert "context_management" in fields
    chat = ResponsesRequest.model_validate({"model": "m", "input": "2 + 3?", **fields}).as_chat_request()
    assert (chat.generator_options(), chat.forwarded().keys()) == ({}, {"model", "messages"})


def test_options_of_the_model_server_do():
    options = {"repetition_penalty": 1.1, "top_k": 20, "chat_template_kwargs": {"enable_thinking": False}}
    chat = ResponsesRequest.model_validate({"model": "m", "input": "2 + 3?", **options}).as_chat_request()
    assert chat.generator_options() == options
