"""The web page, and what it shows beside answers."""

import os
from html import escape
from importlib.resources import files
from typing import Annotated, Any, Self

from fastapi import APIRouter
from pydantic import Field, model_validator
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response
from starlette.staticfiles import StaticFiles

from quorum.generator.methods import MAX_ROUNDS
from quorum.reranking.display.names import meaning
from quorum.reranking.selector import SELECTORS
from quorum.reranking.strategies import ALIASES, DEFAULT_K, DEFAULT_TOP_N, STRATEGIES
from quorum.server.defaults import default_stop
from quorum.server.middleware.body import JsonRoute
from quorum.server.routes import MAX_N, MAX_QUESTION, Answer, Body, K, Score, Seed, TopN
from quorum.server.routes.openapi import BODY_ERRORS, responses
from quorum.server.service import json_response, service_of

MAX_TEXTS = 64
MAX_EXPLAINED = 32_000  # characters; the page shows longer solutions without formulas
VIEWER = "viewer.html"
_POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; frame-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
)
# The viewer shows a report that the user opened. The report's script runs in its own origin without network access.
_VIEWER_POLICY = (
    "sandbox allow-scripts; default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; "
    "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'self'"
)
_FOLDER = files("quorum.server") / "page"
router = APIRouter(route_class=JsonRoute)


class PageFiles(StaticFiles):
    """The files of `server/page/` and the report's typesetter, with a Content-Security-Policy."""

    def file_response(self, full_path: Any, *args: Any, **kwargs: Any) -> Response:
        response = super().file_response(full_path, *args, **kwargs)
        is_viewer = os.path.basename(full_path) == VIEWER
        response.headers["content-security-policy"] = _VIEWER_POLICY if is_viewer else _POLICY
        response.headers["cache-control"] = "no-cache"
        return response


PAGE = PageFiles(directory=str(_FOLDER), packages=[("quorum.reranking.report.page", "typeset")])


@router.head("/", include_in_schema=False)
@router.get("/", include_in_schema=False)
async def index(request: Request) -> Response:
    """The page, with all strategies in its menu and the server's defaults."""
    names = (*STRATEGIES, *SELECTORS)
    options = "\n".join(f'<option value="{escape(name)}">{escape(_in_words(name))}</option>' for name in names)
    text = (_FOLDER / "index.html").read_text(encoding="utf-8").replace("<!-- strategies -->", options)
    service = service_of(request)
    text = text.replace("{default_n}", str(service.default_n)).replace("{max_question}", str(MAX_QUESTION))
    text = text.replace("{has_history}", "false" if service.history is None else "true")
    for name in ("default_k", "default_top_n", "default_seed"):
        text = text.replace(f"{{{name}}}", str(getattr(service.settings, name)))
    if service.worker.models or service.settings.default_stop is not None:
        text = text.replace("{default_stop}", default_stop(service.settings, service.worker.sampling))
    else:  # the models decide it, and are still loading
        text = text.replace(" ({default_stop})", "")
    return HTMLResponse(text, headers={"content-security-policy": _POLICY, "cache-control": "no-cache"})


def _in_words(name: str) -> str:
    """The field's usual name of a strategy, or else what it does."""
    usual = {strategy: alias for alias, strategy in ALIASES.items()}
    if name in usual and usual[name] not in meaning(name, 0):
        return f"{usual[name]}: {meaning(name, 0)}"
    return meaning(name, 0)


Sample = Annotated[int, Field(ge=0, lt=MAX_N * MAX_ROUNDS)]


class ExplainedCandidate(Body):
    """A candidate as a solve returned it."""

    sample: Sample
    answer: Answer | None
    score: Score | None
    reward_model_logit: float | None = Field(
        None, description="The raw reward behind the score, if the solve returned one."
    )
    cluster: Sample | None

    @model_validator(mode="after")
    def _check(self) -> Self:
        if (self.answer is None) != (self.cluster is None):
            raise ValueError("A candidate with an answer needs a cluster, and one without must have none.")
        return self


class ExplainedText(Body):
    """A solution, and the answer to highlight in it."""

    sample: Sample
    generation: Annotated[str, Field(max_length=MAX_EXPLAINED)]
    answer: Answer | None


class ExplainRequest(Body):
    """What to explain. Every part is optional."""

    question: Annotated[str, Field(max_length=MAX_QUESTION)] = ""
    candidates: Annotated[list[ExplainedCandidate], Field(max_length=MAX_N)] = Field(default_factory=list)
    k: K = DEFAULT_K
    top_n: TopN = DEFAULT_TOP_N
    seed: Seed = 0
    texts: Annotated[list[ExplainedText], Field(max_length=MAX_TEXTS)] = Field(default_factory=list)

    @model_validator(mode="after")
    def _check(self) -> Self:
        if len({candidate.sample for candidate in self.candidates}) < len(self.candidates):
            raise ValueError("Two candidates have the same `sample`.")
        return self


@router.post("/v1/explain", tags=["Web page"], summary="Explain an answer", responses=responses(*BODY_ERRORS, 504))
async def explain(request: Request, body: ExplainRequest) -> Response:
    """Says why answers count as equal and what each strategy would choose, and finds the formulas in texts.

    Works on the candidates you send and runs no model. A text comes back as segments: strings, numbers of `formulas`,
    and `{"mark": [...]}` around the answer. A formula is its LaTeX and the delimiter that opens it.
    """
    return json_response(await service_of(request).process_text(request, "explain", body.model_dump()))
