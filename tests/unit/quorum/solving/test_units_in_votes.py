"""A bare number follows the most frequent unit, also while the samples arrive."""

import quorum
from quorum.answers import Policy
from quorum.reranking.stopping.rules import parse_rule
from quorum.solving.online_vote import OnlineVote
from quorum.types import Candidate

ANSWERS = ["2 minutes", "2", "2", "7", "2 hours", "2 hours", "2 hours"]


def test_the_live_vote_counts_again_when_a_bare_number_moves() -> None:
    monitor = parse_rule("lossless").start(strategy="maj1", budget=10, scored=False)
    vote = OnlineVote(monitor, None, "How long?", Policy(), in_order=True)
    reasons = []
    for sample, answer in enumerate(ANSWERS):
        list(vote.add([Candidate(sample=sample, generation=answer, answer=answer)]))
        reasons.append(vote.monitor.reason)
    assert reasons == [None] * 6 + ["decided"]


def test_the_most_frequent_unit_wins() -> None:
    result = quorum.rerank([rf"\boxed{{{answer}}}" for answer in ANSWERS])
    assert (result.answer, result.confidence) == ("2 hours", 5 / 7)
