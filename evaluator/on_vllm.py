"""The verdict of an untrained chat model on vLLM."""

from collections.abc import Sequence

from quorum.evaluator.generative.reply_evaluator import Calibrate, LabelEvaluator
from quorum.evaluator.own_reply import ReplyTokens
from quorum.models.vllm_engine import VllmEngine


class OwnReplyEvaluator(LabelEvaluator):
    """Sends tokens, because a text would become the user's message."""

    _engine: VllmEngine

    def __init__(self, engine: VllmEngine, verdict: ReplyTokens, *, calibrate: Calibrate | None) -> None:
        super().__init__(engine, calibrate=calibrate)
        self._verdict = verdict

    def _logprobs(self, problem: str, solutions: Sequence[str]) -> list[tuple[float, ...] | None]:
        return self._engine.token_logprobs([(q.tokens, q.answers) for q in self._verdict.questions(problem, solutions)])
