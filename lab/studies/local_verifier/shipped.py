"""What `--evaluator local` gains as it ships. Verdicts that are not recorded yet need the model.

python -m lab.studies.local_verifier.shipped
"""

import hashlib
from collections.abc import Sequence
from functools import cached_property

from lab.studies.local_verifier.record import append, deciding_rows, recorded_sets, trained_logits, verdict_key
from lab.studies.results import estimates
from quorum.answers.extract import without_thinking
from quorum.evaluator.local import DEFAULT_WEIGHTS, LocalEvaluator, local_score
from quorum.evaluator.shown_work import without_remarks
from quorum.models.llama_engine import LlamaEngine
from quorum.models.protocols import ReplyScore
from quorum.reranking.grading.grade import grade_rows
from quorum.reranking.report.gains import gain
from quorum.reranking.strategies import VOTE
from quorum.samples import Row

SHIPPED = "margin"


class RecordedVerdicts:
    """A `ReplyScorer` that asks the shipped verifier about each text once, and records its verdict."""

    name = "shipped"

    def __init__(self) -> None:
        self._logits = trained_logits(self.name)

    @cached_property
    def _engine(self) -> LlamaEngine:
        return LlamaEngine()

    def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        logits = [self._logit(message, reply, labels) for reply in replies]
        return [(None if logit is None else (logit, 0.0), 0) for logit in logits]

    def _logit(self, message: str, reply: str, labels: Sequence[str]) -> float | None:
        key = hashlib.sha256(f"{message}\0{reply}".encode()).hexdigest()[:16]
        if key not in self._logits:
            ((logprobs, _),) = self._engine.reply_logprobs(message, [reply], labels)
            self._logits[key] = None if logprobs is None else round(logprobs[0] - logprobs[1], 4)
            append(self.name, {"key": key, "logit": self._logits[key]})
        return self._logits[key]


def shipped_gain(rows: Sequence[Row]) -> str:
    """The weighted vote over the majority vote. A solution that loses a remark needs a new verdict."""
    logits, evaluator = trained_logits(SHIPPED), LocalEvaluator(RecordedVerdicts(), DEFAULT_WEIGHTS)

    def score(row: Row) -> float | None:
        text, logit = without_remarks(without_thinking(row.generation), row.problem), logits[verdict_key(row)]
        if logit is None or text.strip() != row.generation.strip():
            return evaluator.score(row.problem, [row.generation])[0]
        return local_score(row.problem, text, logit, DEFAULT_WEIGHTS)

    scores = {row.key: score(row) for row in deciding_rows(rows)}  # no other score can change a grade
    scored = (row.model_copy(update={"reward_model_score": scores.get(row.key, 0.5)}) for row in rows)
    results = estimates(grade_rows(scored, workers=1).problems)
    return gain(results["w.rr"].values, results[VOTE].values)


if __name__ == "__main__":
    for name, recorded in recorded_sets().items():
        if name.endswith("test"):
            print(f"{name}: {shipped_gain(recorded)}")
