"""Grade, rerank and solve math problems: `quorum.report("samples.jsonl")`. docs/python.md has examples.

Each function loads on first use, so `import quorum` is instant.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from quorum.answers import Grade as Grade
    from quorum.api.answers import cluster as cluster
    from quorum.api.answers import extract as extract
    from quorum.api.answers import grade as grade
    from quorum.api.choosing import Reranked as Reranked
    from quorum.api.choosing import rerank as rerank
    from quorum.api.planning import SamplePlan as SamplePlan
    from quorum.api.planning import plan as plan
    from quorum.api.reports import ModelTable as ModelTable
    from quorum.api.reports import SampleComparison as SampleComparison
    from quorum.api.reports import SampleReport as SampleReport
    from quorum.api.reports import compare as compare
    from quorum.api.reports import report as report
    from quorum.api.rerankers import train_reranker as train_reranker
    from quorum.api.serving import serve as serve
    from quorum.api.solving import SolvedProblem as SolvedProblem
    from quorum.api.solving import Solver as Solver
    from quorum.api.solving import solve as solve
    from quorum.errors import InputError as InputError
    from quorum.errors import QuorumError as QuorumError
else:
    _MODULES = {
        **dict.fromkeys(("cluster", "extract", "grade"), "quorum.api.answers"),
        **dict.fromkeys(("Reranked", "rerank"), "quorum.api.choosing"),
        **dict.fromkeys(("SamplePlan", "plan"), "quorum.api.planning"),
        **dict.fromkeys(("ModelTable", "SampleComparison", "SampleReport", "compare", "report"), "quorum.api.reports"),
        "train_reranker": "quorum.api.rerankers",
        **dict.fromkeys(("SolvedProblem", "Solver", "solve"), "quorum.api.solving"),
        "serve": "quorum.api.serving",
        "Grade": "quorum.answers",
        **dict.fromkeys(("InputError", "QuorumError"), "quorum.errors"),
    }
    __all__ = list(_MODULES)

    def __getattr__(name: str) -> object:
        if name not in _MODULES:
            raise AttributeError(f"module 'quorum' has no attribute {name!r}")
        from importlib import import_module

        from quorum.errors import explained_imports

        with explained_imports():
            value = getattr(import_module(_MODULES[name]), name)
        globals()[name] = value
        return value

    def __dir__() -> list[str]:
        return sorted({*globals(), *_MODULES})
