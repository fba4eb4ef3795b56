"""What users should know about a server's samples and its bill."""

import re
from collections.abc import Sequence
from urllib.parse import urlsplit

from quorum.models.protocols import Completion

MIN_SAME_SAMPLES, MIN_SAME_CHARACTERS = 4, 30  # fewer or shorter texts are often the same by chance
MIN_LIKELY_PROB = 0.01  # a text that the model finds this likely may well be drawn several times
BILLED_IN_FULL = "cancelled samples run to their end and are paid in full, so stopping early saves only time."
# Source: the providers without stream cancellation in OpenRouter's documentation of streaming.
_BILLING_HOSTS = re.compile(r"(\.|^)(googleapis\.com|groq\.com|mistral\.ai|aliyuncs\.com|huggingface\.co)$|^bedrock-")
_BILLING_PROVIDERS = re.compile(r"google|groq|mistral|bedrock|alibaba|hugging ?face", re.IGNORECASE)


def bills_cancelled(url: str, provider: str = "") -> bool:
    """Whether a server, or the provider behind a router, is known to bill the whole of a cancelled sample."""
    return bool(_BILLING_HOSTS.search(urlsplit(url).hostname or "") or _BILLING_PROVIDERS.search(provider))


def sample_notes(completions: Sequence[Completion], temperature: float) -> list[str]:
    """A sentence for each sign that a server is set up wrongly, from the samples of one prompt."""
    finished = [one for one in completions if one.finish_reason == "stop" and not one.tool_calls]
    notes = []
    if finished and all(one.reasoning and not one.text for one in finished):
        notes.append(
            "Every reply to a problem has only reasoning and no solution. Check that the server's reasoning parser "
            "fits the model."
        )
    if temperature > 0 and _is_one_text([one for one in completions if one.finish_reason in ("stop", "length")]):
        notes.append(
            f"All samples of a problem have the same text at temperature {temperature:g}, so their vote says little. "
            "Check whether the server caches replies or ignores the temperature."
        )
    return notes


def _is_one_text(completions: Sequence[Completion]) -> bool:
    if len(completions) < MIN_SAME_SAMPLES or len({(one.reasoning, one.text) for one in completions}) > 1:
        return False
    first = completions[0]
    is_likely = first.is_fresh
    if first.mean_token_prob is not None:
        is_likely = first.mean_token_prob**first.num_tokens > MIN_LIKELY_PROB
    return not is_likely and len(first.text) + len(first.reasoning or "") >= MIN_SAME_CHARACTERS
