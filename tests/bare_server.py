"""A minimal FastAPI app that reranks, for comparison with the server: `python -m tests.bare_server PORT`.

`/v1/rerank` chooses like the server and returns the same fields; `/sum` only sums scores by answer.
"""

import sys
from collections import defaultdict
from typing import Any

import uvicorn
from fastapi import FastAPI
from pydantic import BaseModel

from quorum.reranking.candidates import candidate_set
from quorum.reranking.options import SelectorOptions
from quorum.server.worker.candidates import rerank_response
from quorum.types import Candidate


class Scored(BaseModel):
    """An answer with its score."""

    answer: str
    score: float


class Ask(BaseModel):
    """The request body."""

    candidates: list[Scored]


app = FastAPI()


@app.post("/v1/rerank")
async def rerank(ask: Ask) -> dict[str, Any]:
    """Choose with the default strategy."""
    candidates = [Candidate(i, one.answer, one.score) for i, one in enumerate(ask.candidates)]
    return rerank_response(candidate_set("", candidates), SelectorOptions())


@app.post("/sum")
async def sums(ask: Ask) -> dict[str, Any]:
    """Choose the answer with the largest summed score."""
    found: dict[str, float] = defaultdict(float)
    for candidate in ask.candidates:
        found[candidate.answer] += candidate.score
    return {"answer": max(found, key=lambda answer: found[answer]), "sums": found}


if __name__ == "__main__":
    uvicorn.run(app, port=int(sys.argv[1]), log_level="warning", access_log=False)
