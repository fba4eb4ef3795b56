"""What `--evaluator local` gains as it ships. Verdicts that are not recorded yet need the model.

python -m lab.studies.local_verifier.shipped
"""

from collections.abc import Sequence

from lab.studies.local_verifier.record import DATA, deciding_rows, recorded_sets, trained_logits, verdict_key
from lab.studies.results import estimates
from lab.studies.served.records import RecordedVerdicts
from quorum.answers.extract import without_thinking
from quorum.evaluator.local import DEFAULT_WEIGHTS, LocalEvaluator, local_score
from quorum.evaluator.shown_work import without_remarks
from quorum.reranking.grading.grade import grade_rows
from quorum.reranking.report.gains import gain
from quorum.reranking.strategies import VOTE
from quorum.samples import Row

SHIPPED = "margin"
VERDICTS = DATA / "shipped.jsonl"


def shipped_gain(rows: Sequence[Row]) -> str:
    """The weighted vote over the majority vote. A solution that loses a remark needs a new verdict."""
    logits = trained_logits(SHIPPED)
    evaluator = LocalEvaluator(RecordedVerdicts(VERDICTS), DEFAULT_WEIGHTS)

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
