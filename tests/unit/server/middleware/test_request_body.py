"""Invalid request bodies and the errors they get."""

import asyncio
import json
from typing import Any

import httpx2 as httpx
import pytest
from pydantic import ValidationError
from starlette.exceptions import HTTPException

from quorum.server.app import create_app
from quorum.server.clients.request_context import RequestContext
from quorum.server.errors import error_response, retry_later
from quorum.server.routes.candidates import RerankRequest, ScoreRequest
from quorum.server.routes.chat.request import ChatRequest
from quorum.server.routes.solve import SolveRequest
from quorum.server.settings import ServeSettings
from tests.scripted_models import Scripted

APP = create_app(ServeSettings(), Scripted())  # its models are never started
CHAT = {"model": "m", "messages": [{"role": "user", "content": "x"}]}


def post(body: bytes | object, path: str = "/v1/solve") -> httpx.Response:
    content = body if isinstance(body, bytes) else json.dumps(body).encode()

    async def send() -> httpx.Response:
        async with httpx.AsyncClient(transport=httpx.ASGITransport(APP), base_url="http://127.0.0.1") as client:
            return await client.post(path, content=content, headers={"content-type": "application/json"})

    return asyncio.run(send())


def invalid_fields(response: httpx.Response) -> list[dict[str, str]]:
    assert response.status_code == 422
    errors: list[dict[str, str]] = response.json()["errors"]
    return errors


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"{",
        b"\xff",
        b'{"question": "\\ud800"}',
        b'{"\\ud800": 1, "question": "x"}',
        b"\xef\xbb\xbf{}",
        '{"question": "x"}'.encode("utf-16"),
        b"[" * 100_000,
        b'{"question": ' * 10_000,
        b"{'question': 'x'}",
        b'{"question": "x",}',
        b'{"question": "x"} {}',
        b'{"question": "\x00"}',
        b'{"question": "x", "n": 01}',
    ],
    ids=lambda body: repr(body[:24]),
)
def test_invalid_json_is_a_400(body: bytes) -> None:
    assert post(body).status_code == 400


@pytest.mark.parametrize(
    ("fields", "pointer"),
    [
        ('"n": 0', "/n"),
        ('"n": 257', "/n"),
        ('"n": 9223372036854775808', "/n"),
        ('"n": ' + "9" * 4000, "/n"),
        ('"n": 1.5', "/n"),
        ('"n": "8"', "/n"),
        ('"n": true', "/n"),
        ('"n": null, "temperature": 0', ""),
        ('"temperature": NaN', "/temperature"),
        ('"temperature": Infinity', "/temperature"),
        ('"temperature": 1e999', "/temperature"),
        ('"temperature": -1', "/temperature"),
        ('"temperature": 1e-300', ""),
        ('"top_p": 0', "/top_p"),
        ('"max_tokens": 262145', "/max_tokens"),
        ('"seed": -1', "/seed"),
        ('"seed": 9007199254740992', "/seed"),
        ('"timeout_s": 0', "/timeout_s"),
        ('"max_risk": 0', "/max_risk"),
        ('"max_risk": 1', "/max_risk"),
        ('"strategy": "best"', "/strategy"),
        ('"strategy": ["maj1"]', "/strategy"),
        ('"stream": 1', "/stream"),
        ('"stop": "fixed:8"', "/stop"),
        ('"stop": "lossless\\n"', "/stop"),
        ('"policy": {}', ""),
    ],
)
def test_an_error_points_to_the_invalid_field(fields: str, pointer: str) -> None:
    errors = invalid_fields(post(b'{"question": "x", ' + fields.encode() + b"}"))
    assert errors[0]["pointer"] == pointer


@pytest.mark.parametrize("question", ["", " \n", "x" * 8001], ids=["empty", "blank", "long"])
def test_invalid_questions(question: str) -> None:
    assert invalid_fields(post({"question": question}))[0]["pointer"] == "/question"


def test_an_unknown_field_is_not_repeated_but_gets_a_suggestion() -> None:
    response = post(b'{"question": "x", "max_token": 3, "<script>": 1}')
    assert [error["detail"] for error in invalid_fields(response)] == [
        "Unknown field. Did you mean `max_tokens`?",
        "Unknown field.",
    ]
    assert "script" not in response.text
    (error,) = invalid_fields(post({"candidates": [{"answer": "5"}], "stratgy": "maj1"}, "/v1/rerank"))
    assert error["detail"] == "Unknown field. Did you mean `strategy`?"


@pytest.mark.parametrize(
    ("field", "suggestion"),
    [("scor", " Did you mean `score`?"), ("Text", " Did you mean `text`?"), ("stratgy", ""), ("question", "")],
)
def test_a_candidate_gets_suggestions_from_its_own_fields(field: str, suggestion: str) -> None:
    (error,) = invalid_fields(post({"candidates": [{"answer": "5"}, {"answer": "6", field: 1}]}, "/v1/rerank"))
    assert error == {"pointer": "/candidates/1", "detail": "Unknown field." + suggestion}


@pytest.mark.parametrize(
    "field",
    ["reward_model_score", "gold_answer", "true_answer", "is_correct", "generation", "mean_logprob", "context"],
)
def test_a_field_with_another_meaning_is_not_suggested(field: str) -> None:
    (error,) = invalid_fields(post({"candidates": [{"answer": "5", field: 1}]}, "/v1/rerank"))
    assert error["detail"] == "Unknown field."


def test_openai_clients_learn_which_option_is_not_supported() -> None:
    error = post({**CHAT, "best_of": 9}, "/v1/chat/completions").json()["error"]
    assert error["message"].startswith(
        "The request has invalid fields. Request body: `best_of` is not supported. Remove it. (request "
    )


@pytest.mark.parametrize("rule", ["often", "lossless\\n", "anytime:1", "race:0", "share:0.75"])
def test_an_invalid_stop_rule_gets_examples(rule: str) -> None:
    (error,) = invalid_fields(post(f'{{"question": "x", "stop": "{rule}"}}'.encode()))
    assert error["pointer"] == "/stop"
    assert "anytime:0.05" in error["detail"]


def test_many_errors_make_a_short_response() -> None:
    keys = ", ".join(f'"{"k" * 300}{i}": {i}' for i in range(20_000))
    assert len(post(f'{{"question": "x", {keys}}}'.encode()).content) < 4096
    assert len(post({"candidates": [{"x" * 5000: 1}] * 500}, "/v1/rerank").content) < 4096


@pytest.mark.parametrize(
    ("candidates", "pointer"),
    [
        ([], "/candidates"),
        ([{}], "/candidates/0"),
        ([{"answer": "5", "score": 1.5}], "/candidates/0/score"),
        ([{"answer": "5", "score": 0.5}, {"answer": "6"}], ""),
        ([{"answer": "5"}] * 1025, "/candidates"),
        ([{"answer": 5}], "/candidates/0/answer"),
        (["5"], "/candidates/0"),
    ],
    ids=lambda value: repr(value)[:40],
)
def test_invalid_candidates(candidates: list[object], pointer: str) -> None:
    errors = invalid_fields(post({"candidates": candidates}, "/v1/rerank"))
    assert [error["pointer"] for error in errors] == [pointer]


@pytest.mark.parametrize("extra", [{"n_predict": 9}, {"stop": [1]}, {"frequency_penalty": 3}, {"n": 0}, {"x": 1e999}])
def test_chat_refuses_unsupported_options(extra: dict[str, object]) -> None:
    assert post({**CHAT, **extra}, "/v1/chat/completions").status_code == 422


def test_chat_answers_the_last_user_message() -> None:
    messages = [
        {"role": "system", "content": "Be brief."},
        {"role": "user", "content": "first"},
        {"role": "assistant", "content": "ok", "refusal": None},
        {"role": "assistant", "content": " "},
        {"role": "assistant", "content": "go on"},
        {"role": "user", "content": [{"type": "text", "text": "a"}, {"type": "text", "text": "b"}]},
        {"role": "assistant", "content": "The answer"},
    ]
    body = ChatRequest.model_validate({"model": "m", "messages": messages})
    assert body.question == "a\nb"
    assert body.earlier == [("system", "Be brief."), ("user", "first"), ("assistant", "ok\n\ngo on")]


@pytest.mark.parametrize(
    ("body", "others"),
    [(SolveRequest, {}), (ScoreRequest, {"solutions": ["x"]}), (RerankRequest, {"candidates": [{"text": "x"}]})],
)
def test_a_question_may_be_called_a_problem(
    body: type[SolveRequest | ScoreRequest | RerankRequest], others: dict[str, Any]
) -> None:
    assert body.model_validate({"problem": "2 + 3", **others}).question == "2 + 3"
    with pytest.raises(ValidationError, match="problem"):
        body.model_validate({"problem": "2 + 3", "question": "2 + 4", **others})


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, (None, None)),
        ({"n": 1}, (None, None)),
        ({"n": 8, "temperature": 0.001}, (8, 0.01)),
        ({"n": 8, "temperature": 0}, (8, None)),
        ({"top_p": 0, "seed": -1}, (None, None)),
    ],
)
def test_chat_options_of_typical_clients(options: dict[str, Any], expected: tuple[int | None, float | None]) -> None:
    solve = ChatRequest.model_validate({**CHAT, **options}).solve_options()
    assert (solve.n, solve.temperature) == expected


def test_errors_in_openai_format() -> None:
    scope = {"path": "/v1/chat/completions", "context": RequestContext("r1", None)}
    body = json.loads(bytes(error_response(retry_later(503, "Busy.", 3), scope).body))
    assert body == {"error": {"message": "Busy. (request r1)", "type": "server_error", "param": None, "code": None}}
    body = json.loads(bytes(error_response(HTTPException(404), scope).body))
    assert body["error"]["message"].startswith("There is nothing at this path.")


@pytest.mark.parametrize(
    ("sent", "is_kept"),
    [
        (b"a-B_9.x", True),
        (b"a" * 65, False),
        (b"a b", False),
        (b"a\r\nx: y", False),
        ("é".encode(), False),
        (b"", False),
    ],
)
def test_only_safe_request_ids_are_kept(sent: bytes, is_kept: bool) -> None:
    assert (RequestContext.from_headers({b"x-request-id": sent}).request_id == sent.decode()) == is_kept


@pytest.mark.parametrize(
    ("sent", "is_kept"),
    [
        (b"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01", True),
        (b"00-00000000000000000000000000000000-00f067aa0ba902b7-01", False),
        (b"ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01", False),
        (b"00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01", False),
        (b"nonsense", False),
    ],
)
def test_only_valid_traces_are_kept(sent: bytes, is_kept: bool) -> None:
    assert (RequestContext.from_headers({b"traceparent": sent}).trace_id is not None) == is_kept
