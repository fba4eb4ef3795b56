"""What a question gets where its request does not say: the number and length of samples, and the time limit.

`model` is what the worker says about its generator: the `Defaults` from `quorum/solving/defaults.py`, and more. These
functions fit them to one request and to the server's limits.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from quorum.generator.methods import find_method
from quorum.models.options import GeneratorOptions
from quorum.server.settings import ServeSettings
from quorum.solving.options import DEFAULTS, SolverOptions

WHOLE_TOKENS = 32_768  # for one sample of a reasoning model; Qwen3's card recommends this length
PYTHON_S = 240.0  # for the calls of a sample
SLOW_TOKENS_PER_S = 10  # of one sample on a busy server
SLOW_CHARACTERS_PER_S = 4_000  # that an evaluator reads


@dataclass(frozen=True, slots=True)
class Size:
    """The samples of one question.

    Attributes:
        max_tokens: the length that each one counts with against limits on tokens and time.
        note: why there are fewer than the request asked for.
        is_limited: whether they are cut off at that length. If not, they end where those of `quorum sample` do.
    """

    n: int
    max_tokens: int
    note: str | None = None
    is_limited: bool = True


def request_defaults(settings: ServeSettings) -> dict[str, Any]:
    """The `SolverOptions` that the operator has changed, as JSON values, without those that the models load with."""
    options = SolverOptions.from_dict(settings.solver_options()).as_dict()
    of_models = ("device", *GeneratorOptions.model_fields)
    return {name: value for name, value in options.items() if value != DEFAULTS[name] and name not in of_models}


def default_stop(settings: ServeSettings, model: Mapping[str, Any]) -> str:
    """The stopping rule of requests that set none and can stop early; NONE if there is none."""
    stop: str = settings.default_stop or model["stop"]
    return stop


def default_n(settings: ServeSettings, model: Mapping[str, Any]) -> int:
    """Samples per question if a request does not say."""
    return sample_size(settings, model, n=None, max_tokens=None).n


def sample_size(settings: ServeSettings, model: Mapping[str, Any], *, n: int | None, max_tokens: int | None) -> Size:
    """Fit the samples into the server's limit, unless the request sets both their number and their length.

    Samples of a reasoning model keep their whole length and become fewer, because one that is cut off has no answer.
    So do those whose length is in the settings, because a plan was measured with it. Others keep their number and share
    the limit.

    Args:
        model: the generator's `n`, `max_tokens` (None if only its context limits it), and whether it `reasons`.
        n, max_tokens: of the request.
    """
    asked, limit = n or settings.default_n or model["n"], token_limit(settings, model)
    if n is not None and max_tokens is not None:
        return Size(n, max_tokens)
    is_limited = max_tokens is not None or not _is_left_to_model(settings)
    if max_tokens is None and not model["reasons"] and settings.sampling.max_tokens is None:
        share = max(1, limit // asked)
        return Size(asked, min(model["max_tokens"] or share, share), is_limited=is_limited)
    length = max_tokens or min(model["max_tokens"] or WHOLE_TOKENS, limit)
    fitting = max(1, min(asked, limit // length))
    note = (
        f"{n} samples of up to {length:,} tokens exceed this server's limit of {limit:,} tokens, so it drew {fitting}. "
        "Set `max_tokens` for more and shorter ones, or raise the server's `max_request_tokens`."
    )
    return Size(fitting, length, None if n in (None, fitting) else note, is_limited)


def _is_left_to_model(settings: ServeSettings) -> bool:
    """Whether the settings say `max_tokens: null`, as a plan of samples without a limit does, and set no other one."""
    is_null = "max_tokens" in settings.sampling.model_fields_set and settings.sampling.max_tokens is None
    return is_null and "max_request_tokens" not in settings.model_fields_set


def token_limit(settings: ServeSettings, model: Mapping[str, Any]) -> int:
    """`max_request_tokens`. Unless it is set, it makes room for the `default_n` that the operator has chosen."""
    if "max_request_tokens" in settings.model_fields_set or settings.default_n is None:
        return settings.max_request_tokens
    length: int = model["max_tokens"] or (WHOLE_TOKENS if model["reasons"] else 0)
    return max(settings.max_request_tokens, settings.default_n * length)


def solve_timeout_s(settings: ServeSettings, model: Mapping[str, Any], *, max_tokens: int, rounds: int = 1) -> float:
    """`timeout_s`, or that of the models; for a reasoning model, long enough to write whole samples slowly.

    The default is longer with Python, and for each later round and its critiques.

    Args:
        rounds: how many samples may follow each other, with a stopping rule.
    """
    whole_s = rounds * max_tokens / SLOW_TOKENS_PER_S if model["reasons"] else 0.0
    method, num_rounds = find_method(settings.method, settings.rounds)
    num_steps = num_rounds * (1 + method.needs_critiques)
    return settings.timeout_s or num_steps * (max(model["timeout_s"], whole_s) + PYTHON_S * settings.run_code)


def score_timeout_s(settings: ServeSettings, model: Mapping[str, Any], num_characters: int) -> float:
    """`timeout_s`, or that of the models, or long enough to read the solutions slowly."""
    return settings.timeout_s or max(model["timeout_s"], num_characters / SLOW_CHARACTERS_PER_S)
