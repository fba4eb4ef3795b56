"""The OpenAPI document, shown at /docs. Routes describe themselves; this adds what they share."""

import json
from importlib.resources import files
from typing import Any

from fastapi import FastAPI
from fastapi.openapi.utils import get_openapi
from pydantic import BaseModel, Field

from quorum.server.errors import OPENAI_PATHS
from quorum.server.middleware.requests import OPEN_PATHS

ERRORS = {
    400: "The body is not valid JSON.",
    401: "The API key is missing or invalid.",
    403: "Without API keys, the history is only for the server's own account, or for its token.",
    404: "Not found.",
    408: "The body arrived too slowly.",
    409: "The first request with this `Idempotency-Key` is still running.",
    413: "The body is too large.",
    415: "The body is not JSON, or it is compressed.",
    421: "The server does not accept this host name.",
    422: "A field is invalid, or the models cannot do what the request asks.",
    429: "The API key reached its limit. Retry after the seconds in `Retry-After`.",
    500: "Internal error. The server's log has the details under the request ID.",
    503: "The server is busy, starting or stopping, or a model failed. Retry after the seconds in `Retry-After`.",
    504: "The request timed out.",
}
BODY_ERRORS = (400, 408, 409, 413, 415, 422)
MODEL_ERRORS = (*BODY_ERRORS, 429, 500, 504)
EVALUATOR_ERRORS = (*BODY_ERRORS, 429, 504)  # a failing evaluator gives 503
DESCRIPTION = """\
Quorum answers math questions: it samples many solutions, scores each with an evaluator, groups them by answer and picks
the best-supported one.

```
curl -s URL/v1/solve -H 'content-type: application/json' -d '{"question": "What is 2 + 3?"}'
```

- **Authentication:** if the server has API keys, send `Authorization: Bearer KEY`.
- **Errors** are problem documents (RFC 9457, `application/problem+json`). OpenAI's routes use OpenAI's format.
- **Retries:** 429 and 503 include `Retry-After`. Send an `Idempotency-Key` to retry a request without running it twice.
"""


class ProblemDocument(BaseModel):
    """An error (RFC 9457)."""

    model_config = {"title": "Problem"}

    type: str = Field(examples=["about:blank"])
    title: str = Field(examples=["Unprocessable Content"])
    status: int = Field(examples=[422])
    detail: str = Field(examples=["The request has invalid fields."])
    request_id: str = Field(description="Also in the `X-Request-ID` header and in the server's log.")
    errors: list[dict[str, str]] = Field(
        [],
        description="The invalid fields: `pointer`, a JSON pointer, and `detail`.",
        examples=[[{"pointer": "/n", "detail": "Input should be less than or equal to 256"}]],
    )


def responses(*errors: int, streams: bool = False) -> dict[int | str, dict[str, Any]]:
    """The errors that a route may return, and whether it can send server-sent events."""
    found: dict[int | str, dict[str, Any]] = {status: _error(status) for status in errors}
    if streams:
        found[200] = {"content": {"text/event-stream": {}}}
    return found


def _error(status: int) -> dict[str, Any]:
    """Only 422 shows its content: all errors have the same, and repeating it would hide everything else."""
    content = {"application/problem+json": {"schema": {"$ref": "#/components/schemas/Problem"}}}
    return {"description": ERRORS[status], **({"content": content} if status == 422 else {})}


def openapi_document(app: FastAPI, *, has_keys: bool) -> dict[str, Any]:
    """Generate the document.

    Args:
        has_keys: whether requests need an API key.
    """
    document = get_openapi(title=app.title, version=app.version, description=DESCRIPTION, routes=app.routes)
    components = document["components"]
    components["schemas"]["Problem"] = ProblemDocument.model_json_schema()
    if has_keys:
        components["securitySchemes"] = {"API key": {"type": "http", "scheme": "bearer"}}
    examples = json.loads((files("quorum.server.routes") / "openapi_examples.json").read_text(encoding="utf-8"))
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            found = operation["responses"]
            example = examples.get(f"{method.upper()} {path}") or examples.get(path, {})
            if "request" in example:
                operation["requestBody"]["content"]["application/json"]["example"] = example["request"]
            if "response" in example and "200" in found:
                found["200"]["content"]["application/json"]["example"] = example["response"]
            if path not in OPEN_PATHS:
                found |= {str(status): _error(status) for status in ((401, 421, 503) if has_keys else (421, 503))}
                operation["security"] = [{"API key": []}] if has_keys else []
            if path.startswith(OPENAI_PATHS):
                found["422"]["content"] = {"application/json": {"schema": {"type": "object"}}}
    for operation in document["paths"]["/v1/solves/{id}"].values():
        del operation["responses"]["422"]  # FastAPI's default; any text is a valid ID
    for unused in ("HTTPValidationError", "ValidationError"):
        del components["schemas"][unused]
    return document
