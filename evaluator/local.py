"""`--evaluator local`: a chat model's verdict on a solution, combined with exact arithmetic."""

from quorum.models.prompts import LABELS
from quorum.models.protocols import ReplyScorer
from quorum.problems.templates import PLACEHOLDER, PROMPTS
from quorum.samples.fields.chat import bare_solution

VERDICT = "\n\nThe above candidate solution is"


def verdict_logit(engine: ReplyScorer, problem: str, solution: str) -> tuple[float | None, int]:
    """The log-odds of "correct", and the tokens that it took. None if the solution is too long.

    The model reads the solution as its own reply to the default prompt, so a sample that it has just written is still
    in its cache.

    Source: arXiv:2310.10047, Eq. 7.
    """
    message = PROMPTS["boxed"].replace(PLACEHOLDER, _as_text(problem))
    logprobs, num_tokens = engine.reply_logprobs(message, _as_text(bare_solution(solution).lstrip()) + VERDICT, LABELS)
    return None if logprobs is None else logprobs[0] - logprobs[1], num_tokens


def _as_text(text: str) -> str:
    """Break up tokens that would end the turn. `quoted` also changes `a<b`, which would then miss the cache."""
    return text.replace("<|", "< |")
