"""OpenAI's API: `POST /v1/chat/completions`, `POST /v1/responses` and `GET /v1/models`.

`request.py` reads a conversation, and `completions.py` answers it. The Responses API is a translation to and from
these, in `responses_request.py` and `responses.py`.
"""

import json
from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing
from typing import Any

from fastapi import APIRouter
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from quorum.errors import QuorumError
from quorum.server.clients.connection import KEEP_ALIVE, EventStream, unless_disconnected
from quorum.server.clients.request_context import context_of
from quorum.server.errors import openai_error
from quorum.server.middleware.body import JsonRoute
from quorum.server.routes import openapi
from quorum.server.routes.chat.completions import MODEL, ChatCompletion, chat_completion
from quorum.server.routes.chat.request import ChatRequest
from quorum.server.routes.chat.responses import ResponseBuilder
from quorum.server.routes.chat.responses_request import ResponsesRequest
from quorum.server.routes.solve import stream_error
from quorum.server.service import Service, json_response, service_of

_RESPONSES = openapi.responses(*openapi.MODEL_ERRORS, streams=True)
router = APIRouter(route_class=JsonRoute, tags=["OpenAI"])


@router.post("/v1/chat/completions", summary="Chat completion", responses=_RESPONSES)
async def chat(request: Request, body: ChatRequest) -> Response:
    """Samples several replies and returns the one that they agree on, like `/v1/solve`.

    - Samples vote by their final answer; with `response_format` or `tools`, by what their JSON concludes.
    - Temperature 0 votes with a fixed seed. Other requests without a `seed` get fresh samples.
    - If none has an answer and no two agree, one whole reply is returned, and `quorum.voted` is false.
    - The response has one choice. `n` is the number of samples for it, and `usage` counts them all.
    - If the answer is withheld, `content` is null and `refusal` says why.
    - A stream shows its progress in `reasoning_content`, then the chosen reply. Its last choice comes with `quorum`.
    - With the generator's own name as `model`, the request passes through without a vote.
    """
    completion = await _completion(request, body, store=body.store)
    if body.stream:
        return await _event_stream(request, _chat_stream(request, completion))
    return json_response(await unless_disconnected(request.receive, completion.whole()))


@router.post("/v1/responses", summary="Response", responses=_RESPONSES)
async def respond(request: Request, body: ResponsesRequest) -> Response:
    """Answers like `/v1/chat/completions`, with text or function calls.

    A request cannot refer to an earlier response, so `input` has the whole conversation. A stream shows its progress
    in `response.in_progress` events.
    """
    completion = await _completion(request, body.as_chat_request(), store=body.store)
    builder = ResponseBuilder(
        body, context_of(request).request_id, model=completion.model, is_stored=completion.is_stored
    )
    if body.stream:
        return await _event_stream(request, _response_stream(request, completion, builder))
    return json_response(builder.whole(await unless_disconnected(request.receive, completion.whole())))


@router.get("/v1/models", summary="List models", responses=openapi.responses())
async def models(request: Request) -> Response:
    """Lists `quorum`, which votes, and a generator behind a URL, which does not. Any other name votes too."""
    return json_response({"object": "list", "data": _models(service_of(request))})


@router.get("/v1/models/{name:path}", include_in_schema=False)
async def model(request: Request, name: str) -> Response:
    for entry in _models(service_of(request)):
        if entry["id"] == name:
            return json_response(entry)
    raise HTTPException(404, "There is no such model. See /v1/models.")


def _models(service: Service) -> list[dict[str, Any]]:
    entry = {"id": MODEL, "object": "model", "created": 0, "owned_by": "quorum"}
    voting = {**entry, "quorum": {**service.worker.models, "n": service.default_n}}
    generator = service.worker.models.get("generator")
    return [voting, {**entry, "id": generator}] if service.worker.sampling.get("forwards") else [voting]


async def _completion(request: Request, body: ChatRequest, *, store: bool | None) -> ChatCompletion:
    context_of(request).is_private = store is False
    await service_of(request).first_load(request, body.timeout_s)
    return chat_completion(service_of(request), context_of(request), body)


async def _event_stream(request: Request, parts: AsyncGenerator[bytes]) -> EventStream:
    """The first part is empty: errors before it become the response's status."""
    await unless_disconnected(request.receive, anext(parts))
    return EventStream(parts)


async def _chat_stream(request: Request, completion: ChatCompletion) -> AsyncGenerator[bytes]:
    async with aclosing(completion.chunks()) as chunks:
        await anext(chunks)
        yield b""
        try:
            async for chunk in chunks:
                yield KEEP_ALIVE if chunk is None else _data(chunk)
            yield b"data: [DONE]\n\n"
        except (HTTPException, QuorumError) as error:
            context = context_of(request)
            yield _data(openai_error(stream_error(error, context), context.request_id))


async def _response_stream(
    request: Request, completion: ChatCompletion, builder: ResponseBuilder
) -> AsyncGenerator[bytes]:
    async with aclosing(completion.chunks()) as chunks:
        await anext(chunks)
        yield b""
        yield _named(builder.start())
        try:
            async for chunk in chunks:
                events = [] if chunk is None else builder.add(chunk, shows_progress=completion.shows_progress)
                yield _named(events) or KEEP_ALIVE
            yield _named(builder.finish())
        except (HTTPException, QuorumError) as error:
            yield _named(builder.fail(stream_error(error, context_of(request)).detail))


def _data(fields: Mapping[str, Any]) -> bytes:
    return f"data: {json.dumps(fields)}\n\n".encode()


def _named(events: list[dict[str, Any]]) -> bytes:
    """Without an `id` line: after one, OpenAI's client takes a keep-alive for an event, and fails to read it."""
    return b"".join(f"event: {event['type']}\n".encode() + _data(event) for event in events)
