"""Compare two ways of asking the untrained model for its verdict, on the same pairs of a right and a wrong solution.

    python -m lab.studies.local_verifier.prompts

It runs the model only on pairs that are not recorded.
"""

from collections.abc import Iterator, Mapping
from functools import cache
from itertools import chain, islice, zip_longest
from typing import Any

import numpy as np

from lab.studies.local_verifier.record import append, recorded_rows, records_of, right_and_wrong
from quorum.models.llama_cpp.client import LlamaClient
from quorum.models.llama_engine import running_server
from quorum.models.prompts import DEFAULT_VERDICT, LABELS
from quorum.models.remote.event_loop import run
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import accuracy, gain
from quorum.samples import Row

NUM_PAIRS = 100
SETS = ("chatgpt-train", "gsm8k-train")
RECORDS = "plain-prompt"
Pair = tuple[str, Row, Row]  # the set, a right solution and a wrong one


class PlainClient(LlamaClient):
    """Applies no chat template."""

    async def _prompt(self, chat: Mapping[str, Any]) -> str:
        return ""


@cache
def _client() -> PlainClient:
    return PlainClient(running_server())


def plain_logit(row: Row) -> float:
    text = DEFAULT_VERDICT.text(row.problem, row.generation.strip())
    ((logprobs, _),) = run(_client().reply_logprobs("", [text], LABELS))
    assert logprobs is not None
    return round(logprobs[0] - logprobs[1], 4)


def pairs() -> list[Pair]:
    """One of each problem, and then second ones. No solution is in two pairs."""
    by_problem = [
        [(name, *pair) for pair in zip(right, wrong, strict=False)]
        for name in SETS
        for right, wrong in right_and_wrong(recorded_rows(name))
    ]
    return list(islice(filter(None, chain(*zip_longest(*by_problem))), NUM_PAIRS))


def comparison(chosen: list[Pair]) -> Iterator[dict[str, str]]:
    """The share of pairs in which the right solution has the higher score."""
    plain_M = np.array([np.greater(*record["logits"]) for record in records_of(RECORDS)], float)
    reply_M = np.array([(a.number("logit") or 0) > (b.number("logit") or 0) for _, a, b in chosen], float)
    for name in (*SETS, "all"):
        members = [number for number, pair in enumerate(chosen) if name in (pair[0], "all")]
        yield {
            "set": name,
            "pairs": str(len(members)),
            "the paper's prompt, %": accuracy(plain_M[members]),
            "as its own reply, %": accuracy(reply_M[members]),
            "difference": gain(reply_M[members], plain_M[members]),
        }


def main() -> None:
    chosen = pairs()
    for _, *rows in chosen[len(records_of(RECORDS)) :]:
        record = {"id": rows[0].id, "samples": [row.sample for row in rows], "logits": list(map(plain_logit, rows))}
        append(RECORDS, record)
    print(Table.of(comparison(chosen)))


if __name__ == "__main__":
    main()
