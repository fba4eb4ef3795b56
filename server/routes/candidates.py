"""For solutions that the client has: `/v1/rerank` chooses one; `/v1/score`, `/get_reward` and `/verify` score them."""

import re
from collections.abc import Sequence
from typing import Annotated, Any, Self

import fastapi
from fastapi import APIRouter
from pydantic import Discriminator, Field, StringConstraints, Tag, model_validator
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from quorum.models.prompts import solution_prompt
from quorum.problems.templates import question_in
from quorum.reranking.solver import DEFAULT_STRATEGY
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N, STRATEGIES, VOTE
from quorum.samples.chat import bare_solution, question_text, split_reply
from quorum.server.engine.tasks import choose_candidate
from quorum.server.middleware import JsonRoute
from quorum.server.openapi import MODEL_ERRORS, responses
from quorum.server.routes import (
    MAX_CANDIDATES,
    QUESTION_NAMES,
    Answer,
    Body,
    K,
    QuestionText,
    Score,
    StrategyName,
    Text,
    Texts,
    TopN,
)
from quorum.server.service import Service, json_response, service_of
from quorum.types import Candidate

# A few numbers are compared at once. More answers take time, others may be hostile: both go to another process.
MAX_AT_ONCE = 64
_NUMBER = re.compile(r"-?\d{1,15}(\.\d{1,9})?")
router = APIRouter(route_class=JsonRoute)


class CandidateBody(Body):
    """A candidate: its text, from which the answer is extracted, or the answer itself."""

    text: Text | None = None
    answer: Answer | None = None
    score: Score | None = Field(None, description="Probability that the candidate is correct.")

    @model_validator(mode="after")
    def _check(self) -> Self:
        if self.text is None and self.answer is None:
            raise ValueError("A candidate needs `text` or `answer`.")
        return self


class RerankRequest(Body):
    """Candidates to choose from. Give all of them a score, or none and let the evaluator score their texts."""

    question: QuestionText | None = Field(
        None,
        validation_alias=QUESTION_NAMES,
        description="Only needed if the evaluator scores the candidates. May also be called `problem`.",
    )
    candidates: Annotated[list[CandidateBody], Field(min_length=1, max_length=MAX_CANDIDATES)]
    strategy: StrategyName | None = Field(None, description="Default: `w.rr.majk`, or `maj1` if there are no scores.")
    k: K = DEFAULT_K
    top_n: TopN = DEFAULT_TOP_N

    @model_validator(mode="after")
    def _check(self) -> Self:
        num_scores = sum(candidate.score is not None for candidate in self.candidates)
        if num_scores not in (0, len(self.candidates)):
            raise ValueError("Give every candidate a score, or none of them.")
        return self


class TeiRerankRequest(Body):
    """The format of Hugging Face's text-embeddings-inference: solutions to sort by their score."""

    query: QuestionText
    texts: Texts
    raw_scores: bool = Field(False, description="Ignored.")
    return_text: bool = False
    truncate: bool = Field(False, description="Ignored.")


def _format(fields: object) -> str:
    is_tei = isinstance(fields, dict) and "texts" in fields and "candidates" not in fields
    return "TeiRerankRequest" if is_tei else "RerankRequest"


AnyRerankRequest = Annotated[
    Annotated[RerankRequest, Tag("RerankRequest")] | Annotated[TeiRerankRequest, Tag("TeiRerankRequest")],
    Discriminator(_format),
]


@router.post(
    "/v1/rerank", tags=["Rerank"], summary="Choose the best of your own candidates", responses=responses(*MODEL_ERRORS)
)
async def rerank(request: Request, body: Annotated[AnyRerankRequest, fastapi.Body()]) -> Response:
    """Groups candidates by equivalent answers and chooses one by votes and scores.

    Each candidate has a `text`, from which the answer is extracted, or an `answer`. If the strategy needs scores and
    the candidates have none, the evaluator scores their texts; this requires `question`. `index` is the chosen
    candidate.

    Also accepts the format of Hugging Face's text-embeddings-inference (`query` and `texts`) and then returns
    `[{"index": 1, "score": 0.97}, ...]`, best first.
    """
    service = service_of(request)
    if isinstance(body, TeiRerankRequest):
        return await _sort_by_score(service, request, body)
    has_scores = body.candidates[0].score is not None
    if body.strategy is None and not has_scores:
        await service.first_load()
    can_score = service.engine.models.get("evaluator") is not None and body.question is not None
    strategy = body.strategy or (DEFAULT_STRATEGY if has_scores or can_score else VOTE)
    options: dict[str, Any] = {"strategy": strategy, "k": body.k, "top_n": body.top_n}
    needs_evaluator = STRATEGIES[strategy].needs_scores and not has_scores
    if not needs_evaluator and _is_quick(body.candidates):
        candidates = [Candidate(i, c.answer, c.score) for i, c in enumerate(body.candidates)]
        return json_response(choose_candidate(candidates, **options))
    given = [candidate.model_dump() for candidate in body.candidates]
    extra: dict[str, Any] = {}
    if needs_evaluator:
        texts = [candidate.text for candidate in body.candidates if candidate.text is not None]
        if body.question is None or len(texts) < len(given):
            raise HTTPException(
                422,
                f"The strategy {strategy} needs scores. Send a score for each candidate, or `question` and each text.",
            )
        scored = await service.score(request, [{"question": body.question, "solutions": texts}])
        given = [{**candidate, "score": score} for candidate, score in zip(given, scored["scores"], strict=True)]
        extra = {"usage": scored["usage"], "models": {"evaluator": scored["model"]}}
    return json_response({**await service.process_text(request, "rerank", {**options, "candidates": given}), **extra})


def _is_quick(candidates: Sequence[CandidateBody]) -> bool:
    return len(candidates) <= MAX_AT_ONCE and all(c.answer and _NUMBER.fullmatch(c.answer) for c in candidates)


async def _sort_by_score(service: Service, request: Request, body: TeiRerankRequest) -> Response:
    scored = await service.score(request, [{"question": body.query, "solutions": body.texts}])
    rows = [{"index": i, "score": score or 0.0} for i, score in enumerate(scored["scores"])]
    if body.return_text:
        rows = [{**row, "text": text} for row, text in zip(rows, body.texts, strict=True)]
    return json_response(sorted(rows, key=lambda row: -row["score"]))


_BEFORE, _BETWEEN = solution_prompt("\n\n").split("\n\n")
MAX_SPECIAL = 64  # characters of a special token


class ScoreRequest(Body):
    """A question and solutions to score."""

    question: QuestionText = Field(validation_alias=QUESTION_NAMES, description="May also be called `problem`.")
    solutions: Texts


class VerifyRequest(Body):
    """The format of vLLM's semantic router."""

    question: QuestionText
    answer: Annotated[Text, StringConstraints(min_length=1)] = Field(description="The whole reply of a model.")
    context: Text = Field("", description="Text that the question refers to.")
    threshold: Score = Field(0.7, description="The router asks the next model if the confidence is lower.")


class RewardRequest(Body):
    """The format of OpenRLHF's trainers."""

    query: Texts = Field(description="Prompts, each with its response.")
    prompts: Annotated[list[Text], Field(max_length=MAX_CANDIDATES)] | None = Field(
        None, description="The prompt of each query. Needed unless queries use the generator's own prompt format."
    )
    labels: Annotated[list[Text | None], Field(max_length=MAX_CANDIDATES)] | None = Field(None, description="Ignored.")

    @model_validator(mode="after")
    def _check(self) -> Self:
        if self.prompts is not None and len(self.prompts) != len(self.query):
            raise ValueError("`prompts` must have one entry for each query.")
        return self


@router.post("/v1/score", tags=["Score"], summary="Score solutions", responses=responses(*MODEL_ERRORS))
async def score(request: Request, body: ScoreRequest) -> Response:
    """Returns the probability that each solution is correct; null if it cannot be scored, usually for its length."""
    items = [{"question": body.question, "solutions": body.solutions}]
    return json_response(await service_of(request).score(request, items))


@router.post(
    "/get_reward",
    tags=["Score"],
    summary="Score solutions for OpenRLHF",
    responses=responses(*MODEL_ERRORS),
)
async def get_reward(request: Request, body: RewardRequest) -> Response:
    """The same scores in the format of OpenRLHF's `--remote_rm_url`. The reward is 0 if a text cannot be scored."""
    prompts = [None] * len(body.query) if body.prompts is None else body.prompts
    pairs = list(map(_split, body.query, prompts))
    items = [{"question": question, "solutions": [solution]} for question, solution in pairs]
    scored = await service_of(request).score(request, items)
    return json_response({"rewards": [number or 0.0 for number in scored["scores"]]})


@router.post(
    "/verify", tags=["Score"], summary="Score a solution for vLLM's semantic router", responses=responses(*MODEL_ERRORS)
)
async def verify(request: Request, body: VerifyRequest) -> Response:
    """The probability that a reply is correct, for the `automix_entailment` method of the router's `confidence`."""
    question = f"{body.context}\n{body.question}" if body.context else body.question
    scored = await service_of(request).score(request, [{"question": question, "solutions": [body.answer]}])
    (confidence,) = scored["scores"]
    if confidence is None:
        raise HTTPException(422, "The evaluator cannot score this answer. It may exceed the context length.")
    is_low = confidence < body.threshold
    return json_response({"confidence": confidence, "should_escalate": is_low, "threshold": body.threshold})


def _split(query: str, prompt: str | None) -> tuple[str, str]:
    """Split a prompt with its response into question and solution. Both may be in a chat template."""
    if prompt is not None:
        start = query.find(prompt, 0, len(prompt) + MAX_SPECIAL)
        if start >= 0 and not bare_solution(query[:start]):  # the tokenizer may have put a special token first
            return _question(prompt), bare_solution(query[start + len(prompt) :])
    turns = split_reply(query)
    if turns is not None:
        return _question(turns[0]), bare_solution(turns[1]).lstrip()
    if prompt is not None:
        raise HTTPException(422, "Each entry of `query` must start with its entry of `prompts`.")
    question, between, solution = query.removeprefix(_BEFORE).partition(_BETWEEN)
    if not between:
        raise HTTPException(
            422, "Cannot tell where the prompts end. Send `prompts`, or use the generator's prompt format."
        )
    return _question(question), bare_solution(solution)


def _question(prompt: str) -> str:
    """The question in a prompt, without the chat template and the instructions of Quorum's own prompts."""
    text = str(question_text(prompt)).removeprefix(_BEFORE).removesuffix(_BETWEEN)
    return question_in(bare_solution(text))
