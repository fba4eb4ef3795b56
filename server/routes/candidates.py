"""For solutions that the client has: `/v1/rerank` chooses one; `/v1/score`, `/get_reward` and `/verify` score them."""

import re
from collections.abc import Mapping
from statistics import fmean
from typing import Annotated, Any, Literal, Self

import fastapi
from fastapi import APIRouter
from pydantic import Discriminator, Field, StringConstraints, Tag, field_validator, model_validator
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from quorum.models.prompts import solution_prompt
from quorum.problems.templates import question_in
from quorum.reranking.candidates import candidate_set
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N, RERANKER, STRATEGIES, VOTE
from quorum.samples.fields.chat import bare_solution, question_text, split_reply
from quorum.samples.rank_scores import LOGIT
from quorum.samples.rows import Row
from quorum.server.middleware.body import JsonRoute
from quorum.server.routes import (
    MAX_CANDIDATES,
    MAX_COLUMNS,
    QUESTION_NAMES,
    RECALCULATE,
    Answer,
    Body,
    K,
    MaxRisk,
    QuestionText,
    Score,
    Scoring,
    StrategyName,
    Text,
    Texts,
    TopN,
    given_options,
)
from quorum.server.routes.openapi import EVALUATOR_ERRORS, responses
from quorum.server.service import Service, json_response, service_of
from quorum.server.worker.candidates import rerank_response
from quorum.server.worker.process import WorkerLost
from quorum.server.worker.rescue import CRASHED
from quorum.solving.options import SolverOptions, selector_options
from quorum.types import Candidate

# A few numbers are compared at once. More answers take time, others may be hostile: both go to another process.
MAX_AT_ONCE = 64
_NUMBER = re.compile(r"-?\d{1,15}(\.\d{1,9})?")
ColumnName = Annotated[str, StringConstraints(pattern=r"^[A-Za-z][\w.:/ -]{0,63}$")]
_NO_COLUMNS = {*Row.model_fields, "reasoning"}
router = APIRouter(route_class=JsonRoute)


class CandidateBody(Body):
    """A candidate: its text, from which the answer is extracted, or the answer itself."""

    text: Text | None = Field(None, description="The solution.")
    answer: Answer | None = Field(None, description="Its final answer, if that is known.")
    score: Score | None = Field(None, description="Probability that the candidate is correct.")
    reward_model_logit: float | None = Field(
        None,
        description="A reward model's raw reward, instead of `score`. Strategies use the softmax of the candidates' "
        "rewards.",
    )
    scores: Annotated[dict[ColumnName, float], Field(max_length=MAX_COLUMNS)] | None = Field(
        None, description="Further scores by the name of their column, for a reranker that learned from them."
    )
    model: Annotated[str, StringConstraints(max_length=256)] | None = None
    reasoning: Text | None = None
    finish_reason: Literal["stop", "length", "error"] | None = Field(None, description="`error` does not count.")
    temperature: Annotated[float, Field(ge=0)] | None = Field(
        None, description="A single candidate with 0, a greedy one, does not vote beside sampled ones."
    )
    num_generated_tokens: Annotated[int, Field(ge=0, le=2**31)] | None = None
    mean_token_prob: Score | None = None
    tail_token_prob: Score | None = None

    @field_validator("score", mode="before")
    @classmethod
    def _name_the_field_of_rewards(cls, score: Any) -> Any:
        if isinstance(score, int | float) and (score < 0 or score > 1):
            raise ValueError(f"Must be a probability from 0 to 1. Send a raw reward as `{LOGIT}`.")
        return score

    @model_validator(mode="after")
    def _check(self) -> Self:
        if self.text is None and self.answer is None:
            raise ValueError("A candidate needs `text` or `answer`.")
        return self

    @property
    def has_reward(self) -> bool:
        return self.reward_model_logit is not None or LOGIT in (self.scores or {})

    @property
    def has_score(self) -> bool:
        return self.score is not None or self.has_reward

    def as_row(self) -> dict[str, Any]:
        """The same in the fields of a sample row."""
        columns = {name: value for name, value in (self.scores or {}).items() if name not in _NO_COLUMNS}
        named: dict[str, Any] = {
            "generation": self.text,
            "predicted_answer": self.answer,
            "reward_model_score": self.score,
        }
        named |= self.model_dump(exclude={"text", "answer", "score", "scores"})
        return columns | {name: value for name, value in named.items() if value is not None}


class RerankRequest(Body):
    """Candidates to choose from. Give all of them a score, or none and let the evaluator score their texts."""

    question: QuestionText | None = Field(
        None,
        validation_alias=QUESTION_NAMES,
        description="Needed for the server's evaluator or reranker. May also be called `problem`.",
    )
    candidates: Annotated[list[CandidateBody], Field(min_length=1, max_length=MAX_CANDIDATES)]
    strategy: StrategyName | None = Field(
        None, description="Default: a reranker's most probable answer, else `w.rr.majk`, or `maj1` without scores."
    )
    k: K = DEFAULT_K
    top_n: TopN = DEFAULT_TOP_N
    max_risk: MaxRisk | None = None
    scoring: Scoring | None = None
    recalculate: bool = Field(False, description=RECALCULATE)

    @model_validator(mode="after")
    def _check(self) -> Self:
        num_scores = sum(candidate.has_score for candidate in self.candidates)
        if num_scores not in (0, len(self.candidates)):
            raise ValueError("Give every candidate a score, or none of them.")
        num_rewards = sum(candidate.has_reward for candidate in self.candidates)
        if num_rewards not in (0, len(self.candidates)):
            raise ValueError(
                f"Raw rewards and probabilities cannot be compared. Give all candidates `{LOGIT}`, or none."
            )
        return self

    @property
    def has_scores(self) -> bool:
        return self.candidates[0].has_score

    def suits(self, selector: Mapping[str, Any]) -> bool:
        """Whether the server's evaluator takes part; see `WorkerProcess.selector`.

        It does if it gets what it needs. The client's scores replace its own, but a reranker still chooses.
        """
        has_texts = self.question is not None and all(candidate.text is not None for candidate in self.candidates)
        if selector["is_own"] and self.strategy in (None, RERANKER, selector["name"]):
            return has_texts or not selector["texts"]
        return has_texts and not self.has_scores


class TeiRerankRequest(Body):
    """The format of Hugging Face's text-embeddings-inference: solutions to sort by their score."""

    query: QuestionText = Field(description="Only in the format of text-embeddings-inference: the question.")
    texts: Texts = Field(description="Only in that format, instead of `candidates`: the solutions.")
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
    "/v1/rerank",
    tags=["Rerank"],
    summary="Choose the best of your own candidates",
    responses=responses(*EVALUATOR_ERRORS),
)
async def rerank(request: Request, body: Annotated[AnyRerankRequest, fastapi.Body()]) -> Response:
    """Groups candidates by equivalent answers and chooses one by votes and scores.

    Each candidate has a `text`, from which the answer is extracted, or an `answer`. With `question` and all texts,
    the server chooses as `/v1/solve` would among the same samples: its evaluator scores them unless they have scores,
    or its reranker chooses. `index` is the chosen candidate.

    A `score` is a probability. Send the raw rewards of a reward model as `reward_model_logit`, as `/v1/score` returns
    them. One request cannot mix the two kinds.

    Also accepts the format of Hugging Face's text-embeddings-inference (`query` and `texts`) and then returns
    `[{"index": 1, "score": 0.97}, ...]`, best first.
    """
    service = service_of(request)
    if isinstance(body, TeiRerankRequest):
        return await _sort_by_score(service, request, body)
    if body.question is not None or (body.strategy is None and not body.has_scores):
        await service.first_load(request)
    fields = {**service.defaults, **given_options(body), "question": body.question, "recalculate": body.recalculate}
    texts = [(candidate.text or "") + (candidate.reasoning or "") for candidate in body.candidates]
    if service.worker.models.get("evaluator") is not None and body.suits(service.worker.selector):
        fields["rows"] = [candidate.as_row() for candidate in body.candidates]
        try:
            return json_response(await service.evaluate(request, "rerank", fields, texts=texts))
        except WorkerLost:
            if fields.get("max_risk") is not None:  # a vote cannot keep it
                raise
            voted = await service.process_text(request, "rerank", {**fields, "strategy": VOTE}, texts=texts)
            return json_response({**voted, "degraded": True, "notes": [CRASHED, *voted["notes"]]})
    # The server's defaults are for its evaluator.
    fields |= {"strategy": body.strategy, "max_risk": body.max_risk, "scoring": body.scoring}
    if not body.has_scores and body.strategy in STRATEGIES and STRATEGIES[body.strategy].needs_scores:
        raise HTTPException(
            422,
            f"The strategy {body.strategy} needs scores. Send a score for each candidate, or `question` and each text "
            "to a server with an evaluator.",
        )
    if _is_quick(body) and not body.recalculate:
        samples = candidate_set(
            "", [Candidate(i, c.answer, c.score) for i, c in enumerate(body.candidates)], policy=service.settings.policy
        )
        return json_response(rerank_response(samples, selector_options(SolverOptions.from_dict(fields), None)))
    fields["rows"] = [candidate.as_row() for candidate in body.candidates]
    return json_response(await service.process_text(request, "rerank", fields, texts=texts))


def _is_quick(body: RerankRequest) -> bool:
    if len(body.candidates) > MAX_AT_ONCE or body.strategy not in (None, *STRATEGIES) or body.max_risk is not None:
        return False
    if any(c.scores or c.has_reward for c in body.candidates):
        return False
    are_plain = all(c.finish_reason != "error" and c.temperature != 0 for c in body.candidates)
    return body.question is None and are_plain and all(_NUMBER.fullmatch(c.answer or "") for c in body.candidates)


async def _sort_by_score(service: Service, request: Request, body: TeiRerankRequest) -> Response:
    scored = await service.score(request, [{"question": body.query, "solutions": body.texts}])
    rows: list[dict[str, Any]] = [
        {"index": i, "score": score} for i, score in enumerate(_with_neutral(scored["scores"]))
    ]
    if body.return_text:
        rows = [{**row, "text": text} for row, text in zip(rows, body.texts, strict=True)]
    return json_response(sorted(rows, key=lambda row: -row["score"]))


def _with_neutral(scores: list[float | None]) -> list[float]:
    """For a format that needs a number for each text: a missing score counts as the mean of the others."""
    mean = fmean([score for score in scores if score is not None] or [0.0])
    return [mean if score is None else score for score in scores]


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
    labels: list[Any] | None = Field(None, description="Ignored.")

    @model_validator(mode="after")
    def _check(self) -> Self:
        if self.prompts is not None and len(self.prompts) != len(self.query):
            raise ValueError("`prompts` must have one entry for each query.")
        return self


@router.post("/v1/score", tags=["Score"], summary="Score solutions", responses=responses(*EVALUATOR_ERRORS))
async def score(request: Request, body: ScoreRequest) -> Response:
    """Returns the probability that each solution is correct; null if it cannot be scored, usually for its length.

    If the scores only rank, `reward_model_logit` has the raw rewards, or the logarithms of products over steps.
    """
    items = [{"question": body.question, "solutions": body.solutions}]
    return json_response(await service_of(request).score(request, items))


@router.post(
    "/get_reward",
    tags=["Score"],
    summary="Score solutions for OpenRLHF",
    responses=responses(*EVALUATOR_ERRORS),
)
async def get_reward(request: Request, body: RewardRequest) -> Response:
    """The same scores in the format of OpenRLHF's `--remote_rm_url`. The reward is 0 if a text cannot be scored."""
    prompts = [None] * len(body.query) if body.prompts is None else body.prompts
    pairs = list(map(_split, body.query, prompts, strict=True))
    items = [{"question": question, "solutions": [solution]} for question, solution in pairs]
    scored = await service_of(request).score(request, items)
    return json_response({"rewards": [number or 0.0 for number in scored["scores"]]})


@router.post(
    "/verify",
    tags=["Score"],
    summary="Score a solution for vLLM's semantic router",
    responses=responses(*EVALUATOR_ERRORS),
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
