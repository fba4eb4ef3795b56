"""The history: list, open and delete solved questions."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Annotated

from fastapi import APIRouter, Query
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from quorum.errors import Unavailable
from quorum.server.clients.request_context import context_of
from quorum.server.errors import retry_later
from quorum.server.history.store import CURSOR, PageCursor, SolveHistory
from quorum.server.routes.openapi import responses
from quorum.server.service import json_response, service_of

UNKNOWN = "There is no solve with this ID."
router = APIRouter(tags=["History"])


@router.get("/v1/solves", summary="List solved questions", responses=responses(403, 404, 422))
async def list_solves(
    request: Request,
    limit: Annotated[int, Query(ge=1, le=100)] = 20,
    before: Annotated[str | None, Query(pattern=CURSOR.pattern, description="`next` of the previous page.")] = None,
) -> Response:
    """Your questions, newest first. `next` is null on the last page."""
    cursor = None if before is None else PageCursor.parse(before)
    async with _history(request) as (history, owner):
        solves, following = await history.page(owner=owner, limit=limit, before=cursor)
    next_page = None if following is None else str(following)
    return json_response({"solves": solves, "next": next_page})


@router.get("/v1/solves/{id}", summary="Get a solved question", responses=responses(403, 404))
async def get_solve(request: Request, id: str) -> Response:
    """One question with its settings, answer and all candidates."""
    async with _history(request) as (history, owner):
        found = await history.find(id, owner=owner)
    if found is None:
        raise HTTPException(404, UNKNOWN)
    return json_response(found.as_dict())


@router.delete("/v1/solves/{id}", summary="Delete a solved question", responses=responses(403, 404))
async def delete_solve(request: Request, id: str) -> Response:
    """Removes the question, its answer and its candidates from the history and the cache."""
    async with _history(request) as (history, owner):
        if not await history.delete(id, owner=owner):
            raise HTTPException(404, UNKNOWN)
    service_of(request).cache.forget(containing=f'"id": "{id}"'.encode())
    return json_response({"id": id, "deleted": True})


@asynccontextmanager
async def _history(request: Request) -> AsyncIterator[tuple[SolveHistory, str]]:
    """The history, and the owner whose solves the request may use. A failure of the database becomes a 503."""
    service = service_of(request)
    if service.history is None:
        raise HTTPException(404, "The history is turned off.")
    if not service.settings.keys:
        await service.history_access.check(request)
    try:
        yield service.history, context_of(request).caller.name
    except Unavailable as error:
        raise retry_later(503, str(error), 2) from error
