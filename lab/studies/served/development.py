"""Replay `make serve` on the development sets, from the samples of recorded races.

The samples were written for the questions as typed, so the replay cannot show what rewriting their numbers gains. A
race is cut short where the recorded one ended.
"""

import json
from collections.abc import Iterator, Sequence

from lab.studies.questions import DATA as QUESTIONS
from lab.studies.questions import problems
from lab.studies.served.comparison import Comparison, Outcome, answering_time, as_written, line, pairs
from lab.studies.served.records import DATA, RecordedVerdicts
from quorum.answers.policy import Policy
from quorum.evaluator.local import LocalEvaluator
from quorum.problems import ProblemRow
from quorum.reranking.candidates import candidate_set, tie_order
from quorum.reranking.choose import choose_answer
from quorum.reranking.display.tables import Table
from quorum.reranking.recalculation import recalculated
from quorum.reranking.scoring import CachedScorer
from quorum.reranking.stopping import parse_rule
from quorum.reranking.strategies import STRATEGIES, WEIGHTED_VOTE
from quorum.reranking.strategy_selector import StrategySelector
from quorum.solving.defaults import SLOW_RACE
from quorum.solving.online_vote import OnlineVote
from quorum.types import Candidate

SETS = {"everyday-test": "everyday", "gsm8k-test": "GSM8K", "math-test": "MATH"}


def served(row: ProblemRow, written: Sequence[Candidate], evaluator: LocalEvaluator) -> Outcome:
    """The steps of `ProblemSolver`. It cannot run here, since it would ask for samples that are not recorded."""
    scorer = CachedScorer(evaluator, row.problem)
    monitor = parse_rule(SLOW_RACE).start(strategy=WEIGHTED_VOTE, budget=len(written), scored=True)
    vote = OnlineVote(monitor, scorer, row.problem, Policy(), in_order=False)
    drawn: list[Candidate] = []
    for pair in pairs(written):
        corrected = [recalculated(candidate, row.problem) for candidate in pair]
        drawn += corrected
        list(vote.add(corrected))
        if monitor.reason is not None:
            break
    samples = candidate_set(row.problem, drawn, order=tie_order(0, row.problem, fallback=row.id), policy=Policy())
    choice = choose_answer(StrategySelector(STRATEGIES[WEIGHTED_VOTE]), samples, scorer=scorer)
    scored = [candidate for candidate in drawn if candidate.sample in choice.new_scores]
    return Outcome(choice.given.answer if choice.given else None, answering_time(drawn, scored))


def comparisons(name: str, evaluator: LocalEvaluator) -> Iterator[Comparison]:
    lines = (QUESTIONS / "words" / f"{name}.jsonl").read_bytes().splitlines()
    records = {record["id"]: record for record in map(json.loads, lines)}
    for row in problems(name):
        written = as_written(row, records[row.id]["samples"])
        yield Comparison(row, written, served(row, written, evaluator))


def table() -> Table:
    evaluator = LocalEvaluator(
        RecordedVerdicts(DATA / "development-verdicts.jsonl"), waits_for_samples=True, rereads_corrections=True
    )
    return Table.of(line(title, list(comparisons(name, evaluator))) for name, title in SETS.items())
