"""Error responses: problem documents (RFC 9457), and OpenAI's format for OpenAI's clients.

Routes raise `HTTPException`. No error repeats text from the request, so none can be huge, malformed or hostile. Only a
request that passes through gets the start of the model server's own message.
"""

import difflib
import json
import math
from collections.abc import Mapping, Sequence
from http import HTTPStatus
from typing import Any, get_args

from fastapi.exceptions import RequestValidationError
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import Scope

from quorum.solving.options import OPTIONS

INTERNAL_ERROR = "Internal server error. The server's log has the details under this request ID."
SERVER_OPTION = "This route does not take `{}`. Set it in the server's settings."
OPENAI_PATHS = ("/v1/chat/", "/v1/responses", "/v1/models/", "/v1/completions", "/v1/embeddings")  # how they start
MAX_ERRORS = 8
MAX_POINTER = 8  # parts
MIN_SIMILARITY = 0.8  # only misspellings: `gold_answer` does not mean `answer`
_TITLES = {413: "Content Too Large", 422: "Unprocessable Content"}  # RFC 9110; older Pythons have older names
_ROUTER_DETAILS = {
    404: "There is nothing at this path. See /docs for all routes.",
    405: "This path does not support this method. See /docs for all routes.",
}
_OPENAI_TYPES = {401: "authentication_error", 404: "not_found_error", 429: "rate_limit_error"}


def retry_later(status: int, detail: str, retry_after_s: float) -> HTTPException:
    """A 429 or 503 with a `Retry-After` header."""
    return HTTPException(status, detail, {"retry-after": str(min(3600, max(1, math.ceil(retry_after_s))))})


def problem(error: HTTPException, request_id: str, errors: Sequence[Mapping[str, str]] = ()) -> dict[str, Any]:
    """The problem document of an error; `errors` lists the invalid fields as JSON pointers with a message each."""
    status = error.status_code
    return {
        "type": "about:blank",
        "title": _TITLES.get(status) or HTTPStatus(status).phrase,
        "status": status,
        "detail": error.detail,
        "request_id": request_id,
        **({"errors": list(errors)} if errors else {}),
    }


def error_response(error: HTTPException, scope: Scope, errors: Sequence[Mapping[str, str]] = ()) -> Response:
    """The response for an error, in the format that the path's clients expect."""
    request_id = scope["context"].request_id
    if error.detail == HTTPStatus(error.status_code).phrase:  # Starlette's own 404 and 405
        error.detail = _ROUTER_DETAILS.get(error.status_code, error.detail)
    headers = {"cache-control": "no-store", **(error.headers or {})}
    if scope["path"].startswith(OPENAI_PATHS):
        content, media_type = openai_error(error, request_id, errors), "application/json"
    else:
        content, media_type = problem(error, request_id, errors), "application/problem+json"
    return Response(json.dumps(content), error.status_code, headers, media_type)


def openai_error(error: HTTPException, request_id: str, errors: Sequence[Mapping[str, str]] = ()) -> dict[str, Any]:
    """OpenAI's clients show a single message, so it includes the first invalid field."""
    status, message, field = error.status_code, error.detail, None
    if errors:
        field = errors[0]["pointer"].lstrip("/").replace("/", ".")
        message += f" {field or 'Request body'}: {errors[0]['detail']}"
    kind = _OPENAI_TYPES.get(status, "server_error" if status >= 500 else "invalid_request_error")
    return {"error": {"message": f"{message} (request {request_id})", "type": kind, "param": field, "code": None}}


async def handle_http_error(request: Request, error: Exception) -> Response:
    assert isinstance(error, HTTPException)
    return error_response(error, request.scope)


async def handle_invalid_request(request: Request, error: Exception) -> Response:
    assert isinstance(error, RequestValidationError)
    found = error.errors()
    # Pydantic drops invalid items of a list and then also calls the list too short.
    found = [e for e in found if e["type"] != "too_short" or not _has_invalid_item(e["loc"], found)]
    field = getattr(request.scope["route"], "body_field", None)
    errors = [_field_error(e, _models(field.field_info.annotation) if field else {}) for e in found[:MAX_ERRORS]]
    return error_response(HTTPException(422, "The request has invalid fields."), request.scope, errors)


def _has_invalid_item(location: tuple[int | str, ...], errors: Sequence[Any]) -> bool:
    return any(len(e["loc"]) > len(location) and e["loc"][: len(location)] == location for e in errors)


def _models(annotation: Any) -> dict[str, Any]:
    """The models that a body may have, by name. Pydantic puts the name into locations where there are several."""
    if isinstance(annotation, type):
        return {annotation.__name__: annotation}
    return {name: model for part in get_args(annotation) for name, model in _models(part).items()}


def _field_error(error: Any, models: Mapping[str, Any]) -> dict[str, str]:
    """The location of an invalid field as a JSON pointer, and what is wrong with it."""
    location: tuple[int | str, ...] = error["loc"][1:]  # without "body" or "query"
    model = next(iter(models.values()), None)
    if location and location[0] in models:
        model, location = models[str(location[0])], location[1:]
    if error["type"] != "extra_forbidden":
        return {"pointer": _pointer(location), "detail": error["msg"].removeprefix("Value error, ")[:200]}
    name, location = str(location[-1]), location[:-1]  # the name comes from the request, so it is not repeated
    if name in OPTIONS and not location:
        return {"pointer": "", "detail": SERVER_OPTION.format(name)}
    known = _field_names(model, location)
    near = difflib.get_close_matches(name.lower(), known, n=1, cutoff=MIN_SIMILARITY) if len(name) <= 40 else []
    return {"pointer": _pointer(location), "detail": "Unknown field." + (f" Did you mean `{near[0]}`?" if near else "")}


def _field_names(annotation: Any, location: tuple[int | str, ...]) -> list[str]:
    """The fields that the object at a location may have."""
    models = _models(annotation).values()
    fields = {name: field for model in models for name, field in getattr(model, "model_fields", {}).items()}
    path = tuple(part for part in location if isinstance(part, str))  # without positions in lists
    if not path:
        return list(fields)
    return _field_names(fields[path[0]].annotation, path[1:]) if path[0] in fields else []


def _pointer(location: tuple[int | str, ...]) -> str:
    return "".join(f"/{part}"[:64] for part in location[:MAX_POINTER])
