"""The model `local`, and its defaults for someone who waits for the answer. Nothing here loads it."""

from pathlib import Path

from quorum.errors import InputError, explained_imports
from quorum.models import Evaluator
from quorum.models.options import GeneratorOptions
from quorum.models.protocols import MAX_CHAT_TOKENS
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.stopping import StopRule, parse_rule

LOCAL = "local"
LOCAL_N = 8
LOCAL_TIMEOUT_S = 3600.0  # of a request; two cores write about ten tokens a second
CPU_RACE = "race:2:2"  # `python -m lab.studies.recalculation.races` compares others
LOCAL_SAMPLING = {"top_k": 0, "min_p": 0.0}  # llama.cpp has limits of its own, which the model's makers do not use
MAX_REASONING_TOKENS = 8192


def is_local(name: object) -> bool:
    """Whether a name stands for the model that Quorum downloads. A model folder of that name comes first."""
    return name == LOCAL and not Path(LOCAL, "config.json").exists()


def local_max_tokens(options: GeneratorOptions) -> int:
    """The default length limit, which is higher if the user has turned reasoning on."""
    template = (options.extra_body or {}).get("chat_template_kwargs")
    reasons = "/think" in (options.system or "") or (isinstance(template, dict) and template.get("enable_thinking"))
    return MAX_REASONING_TOKENS if reasons else MAX_CHAT_TOKENS


@explained_imports()
def local_race(options: SelectorOptions, evaluator: Evaluator | None) -> StopRule | None:
    """The default stopping rule; None if the options or the evaluator need all samples."""
    from quorum.models.llama_engine import has_gpu

    race = parse_rule("race" if has_gpu() else CPU_RACE)
    try:
        make_selector(options, evaluator, stop=race)
    except InputError:
        return None
    return race
