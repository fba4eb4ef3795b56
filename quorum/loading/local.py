"""The model `local`, and its defaults for someone who waits for the answer. Nothing here loads it."""

from pathlib import Path

from quorum.errors import InputError, explained_imports
from quorum.models import Evaluator
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.stopping import StopRule, parse_rule

LOCAL = "local"
LOCAL_N = 8
LOCAL_TIMEOUT_S = 3600.0  # of a request; two cores write about ten tokens a second
CPU_RACE = "race:2:2"  # `python -m lab.studies.recalculation.races` compares others
# In place of llama.cpp's own limits, which models' makers do not use. Without any top-k, its softmax over the whole
# vocabulary would take longer than a GPU needs for the token.
LOCAL_SAMPLING = {"top_k": 128, "min_p": 0.0}


def is_local(name: object) -> bool:
    """Whether a name stands for the model that Quorum downloads. A model folder of that name comes first."""
    return name == LOCAL and not Path(LOCAL, "config.json").exists()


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
