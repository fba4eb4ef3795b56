"""For operators and developers: health checks, metrics and the API reference."""

import json
from html import escape
from typing import Any

from fastapi import APIRouter
from fastapi.openapi.docs import get_swagger_ui_html
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response

from quorum.server.errors import retry_later
from quorum.server.routes.openapi import responses
from quorum.server.service import json_response, service_of

_PLACE = '<div id="swagger-ui">'
router = APIRouter(tags=["Operations"])


@router.head("/livez", include_in_schema=False)
@router.get("/livez", summary="Liveness check", responses=responses())
async def livez() -> Response:
    """The process is running. Needs no API key."""
    return json_response({"status": "alive"})


@router.head("/readyz", include_in_schema=False)
@router.get("/readyz", summary="Readiness check", responses=responses(503))
async def readyz(request: Request) -> Response:
    """The models are loaded, the model server answers, and there is room for more requests. Needs no API key."""
    service = service_of(request)
    if service.is_draining:
        raise retry_later(503, "The server is shutting down.", 1)
    if not service.worker.is_ready:
        raise retry_later(503, "The models are loading.", 1)
    if not await service.model_server.is_up(service.worker):
        raise retry_later(503, "The model server does not answer.", 2)
    if service.admission.is_nearly_full:
        raise retry_later(503, "The queue is nearly full.", 1)
    return json_response({"status": "ready"})


@router.get("/metrics", summary="Prometheus metrics", response_class=Response)
async def metrics(request: Request) -> Response:
    """Metrics in Prometheus' text format."""
    service = service_of(request)
    service.metrics.queue_depth.set(service.admission.num_waiting)
    service.metrics.active.set(service.admission.num_active)
    return Response(service.metrics.text(), media_type="text/plain; version=0.0.4")


@router.get("/docs", include_in_schema=False)
async def docs(request: Request) -> Response:
    """Swagger UI, loaded from a CDN. Until it has loaded, and without a network, the page is a plain list of routes."""
    page = get_swagger_ui_html(
        openapi_url="openapi.json", title="Quorum API", swagger_ui_parameters={"defaultModelsExpandDepth": 0}
    )
    html = bytes(page.body).decode()
    return HTMLResponse(html.replace(_PLACE, _PLACE + _plain(request.app.openapi())))


def _plain(document: dict[str, Any]) -> str:
    """Each route with its description and an example request."""
    parts = ['<h1>Quorum API</h1><p><a href="openapi.json">openapi.json</a> lists every field and status code.</p>']
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            content = operation.get("requestBody", {}).get("content", {}).get("application/json", {})
            example = json.dumps(content["example"], indent=2) if "example" in content else ""
            text = f"{operation['summary']}\n\n{operation['description']}\n\n{example}".strip()
            parts.append(f'<h2>{method.upper()} {path}</h2><pre style="white-space: pre-wrap">{escape(text)}</pre>')
    return "".join(parts)
