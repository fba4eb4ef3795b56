"""The import names of Quorum 0.1: `reasoning.answers` is `quorum.answers`, and `rerank` is `quorum.reranking`.

Both names give the same module, so a strategy that is registered under the old name counts under the new one. The
packages `reasoning` and `rerank` in this folder are installed beside `quorum`. Python finds a user's own module of that
name first, and then nothing here runs.
"""

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from types import ModuleType

# For any other module, the entry of the nearest parent counts.
NAMES = {
    "reasoning": "quorum",
    "reasoning.bulk": "quorum.runs",
    "reasoning.engines": "quorum.models",
    "reasoning.engines.server_replies": "quorum.models.remote.dialects",
    "reasoning.formats": "quorum.samples",
    "reasoning.formats.options": "quorum.samples.rows",
    "reasoning.problems.code": "quorum.problems.sets",
    "reasoning.programs.grading": "quorum.programs.testing",
    "reasoning.programs.inside.source_code": "quorum.programs.inside.unit_tests",
    "reasoning.training.metrics": "quorum.training.run_folder",
    "rerank": "quorum.reranking",
    "rerank.answer_work": "quorum.reranking.grading.grade",
    "rerank.selections": "quorum.reranking.choose",
}


def redirect(package: str) -> None:
    """Replace an old package, while it is imported, with the current one, and redirect imports of its modules."""
    sys.meta_path.insert(0, _OldNames(package))
    sys.modules[package] = import_module(NAMES[package])


class _OldNames(MetaPathFinder, Loader):
    def __init__(self, package: str) -> None:
        self._start = f"{package}."

    def find_spec(
        self, fullname: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        return ModuleSpec(fullname, self) if fullname.startswith(self._start) else None

    def exec_module(self, module: ModuleType) -> None:
        """Put the current module in place of the empty one. Python allows this while a module is imported."""
        sys.modules[module.__name__] = import_module(_new_name(module.__name__))


def _new_name(name: str) -> str:
    start = name
    while start not in NAMES:
        start = start.rpartition(".")[0]
    return NAMES[start] + name[len(start) :]
