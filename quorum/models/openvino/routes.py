"""As much of OpenAI's API as Quorum's client uses and passes through, and a route for verdicts."""

import asyncio
import contextlib
import json
import secrets
import time
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from aiohttp import web
from aiohttp.typedefs import Handler
from pydantic import ValidationError

from quorum.errors import InputError
from quorum.models.openvino.model import Model, Piece, Prompt
from quorum.models.openvino.replies import joined
from quorum.models.openvino.requests import Body, VerdictBody
from quorum.models.remote.identity import OPENVINO

MAX_BODY_BYTES = 2**24


def create_app(model: Model, *, name: str, key: str) -> web.Application:
    @web.middleware
    async def guard(request: web.Request, handler: Handler) -> web.StreamResponse:
        given = request.headers.get("authorization", "").encode(errors="replace")
        if not secrets.compare_digest(given, f"Bearer {key}".encode()):
            return _error(401, "the API key is invalid.")
        try:
            return await handler(request)
        except ValidationError as error:
            first = error.errors()[0]
            return _error(400, f"`{'.'.join(map(str, first['loc']))}`: {first['msg']}.")
        except InputError as error:
            return _error(400, str(error))

    async def models(request: web.Request) -> web.Response:
        return web.json_response({"object": "list", "data": [{"id": name, "object": "model", "owned_by": OPENVINO}]})

    async def complete(request: web.Request) -> web.StreamResponse:
        body = Body.model_validate(await request.json())
        if body.model not in (None, name):
            return _error(404, f"the model does not exist. This server has {name}.")
        reply = _Reply(model, body, model.prompt(body), name=name)
        return await reply.streamed(request) if body.stream else await reply.whole()

    async def verdict(request: web.Request) -> web.Response:
        logprobs, num_tokens = await model.verdict(VerdictBody.model_validate(await request.json()))
        return web.json_response({"logprobs": logprobs, "num_tokens": num_tokens})

    app = web.Application(middlewares=[guard], client_max_size=MAX_BODY_BYTES)
    app.router.add_get("/v1/models", models)
    app.router.add_post("/v1/chat/completions", complete)
    app.router.add_post("/v1/completions", complete)
    app.router.add_post("/v1/verdict", verdict)
    return app


def _error(status: int, message: str) -> web.Response:
    return web.json_response({"error": {"message": message, "type": "invalid_request_error"}}, status=status)


class _Reply:
    """The reply to one request, with all its choices."""

    def __init__(self, model: Model, body: Body, prompt: Prompt, *, name: str) -> None:
        self._model, self._body, self._prompt = model, body, prompt
        kind = "chat.completion.chunk" if body.stream else "chat.completion"
        self._head = {
            "id": f"chatcmpl-{secrets.token_hex(12)}",
            "object": kind if body.messages else "text_completion",
            "created": int(time.time()),
            "model": name,
        }

    async def whole(self) -> web.Response:
        pieces: list[list[Piece]] = [[] for _ in range(self._body.n)]

        async def keep(number: int, piece: Piece) -> None:
            pieces[number].append(piece)

        usage = await self._write(keep)
        choices = [self._choice(number, own, is_first=True) for number, own in enumerate(pieces)]
        return web.json_response({**self._head, "choices": choices, "usage": usage})

    async def streamed(self, request: web.Request) -> web.StreamResponse:
        response, begun = web.StreamResponse(headers={"content-type": "text/event-stream"}), set()

        async def send(**fields: Any) -> None:
            await response.write(f"data: {json.dumps(self._head | fields)}\n\n".encode())

        async def send_piece(number: int, piece: Piece) -> None:
            await send(choices=[self._choice(number, [piece], is_first=number not in begun)])
            begun.add(number)

        await response.prepare(request)
        await send(choices=[], usage=await self._write(send_piece))
        await response.write_eof(b"data: [DONE]\n\n")
        return response

    async def _write(self, on_piece: Callable[[int, Piece], Awaitable[None]]) -> dict[str, int]:
        """Sample all choices together, and return their usage."""

        async def write_one(number: int) -> int:
            async with contextlib.aclosing(self._model.choice(self._body, self._prompt, number)) as pieces:
                async for piece in pieces:
                    await on_piece(number, piece)
            return piece.num_tokens

        async with asyncio.TaskGroup() as group:
            choices = [group.create_task(write_one(number)) for number in range(self._body.n)]
        num_read, num_written = len(self._prompt.tokens), sum(choice.result() for choice in choices)
        return {"prompt_tokens": num_read, "completion_tokens": num_written, "total_tokens": num_read + num_written}

    def _choice(self, number: int, pieces: Sequence[Piece], *, is_first: bool) -> dict[str, Any]:
        message = joined(piece.delta for piece in pieces)
        logprobs = [token for piece in pieces for token in piece.logprobs]
        choice = {
            "index": number,
            "finish_reason": pieces[-1].finish_reason,
            "logprobs": {"content": logprobs} if logprobs else None,
        }
        if not self._body.messages:
            return choice | {"text": message.get("content", "")}
        if is_first:
            message = {"role": "assistant", "content": "", **message}
        return choice | {"delta" if self._body.stream else "message": message}
