"""One file per foreign format. To add a format, write its importer and list it here."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from quorum.errors import unknown
from quorum.samples.importers.base import Importer
from quorum.samples.importers.canonical import CANONICAL
from quorum.samples.importers.dart_math import DART_MATH
from quorum.samples.importers.inspect_ai import INSPECT_AI
from quorum.samples.importers.large_language_monkeys import LARGE_LANGUAGE_MONKEYS
from quorum.samples.importers.lighteval import LIGHTEVAL
from quorum.samples.importers.lm_eval import LM_EVAL
from quorum.samples.importers.nemo_gym import NEMO_GYM
from quorum.samples.importers.nemo_skills import NEMO_SKILLS
from quorum.samples.importers.openr import OPENR
from quorum.samples.importers.prm800k import PRM800K
from quorum.samples.importers.qwen_math import QWEN_MATH
from quorum.samples.importers.reasoning_gym import REASONING_GYM
from quorum.samples.importers.rlhflow import RLHFLOW
from quorum.samples.importers.search_and_learn import SEARCH_AND_LEARN
from quorum.samples.importers.tracecodegen import TRACECODEGEN
from quorum.samples.importers.trainers import TRL, VERL
from quorum.samples.importers.verifiers import VERIFIERS, VERIFIERS_TRACES

# Detection tries them in this order, specific formats first. Plain tables are what none of them recognizes.
TOOLS: tuple[Importer[Any], ...] = (
    CANONICAL,
    LM_EVAL,
    SEARCH_AND_LEARN,
    OPENR,
    QWEN_MATH,
    RLHFLOW,
    TRACECODEGEN,
    LARGE_LANGUAGE_MONKEYS,
    DART_MATH,
    PRM800K,
    VERIFIERS,
    VERIFIERS_TRACES,
    INSPECT_AI,
    LIGHTEVAL,
    REASONING_GYM,
    NEMO_GYM,
    VERL,
    TRL,
    NEMO_SKILLS,
)
PLAIN = ("lists", "table")  # with several samples in a record, and with one; see `table.py`
IMPORTERS = (*(tool.name for tool in TOOLS), *PLAIN)


def named(name: str) -> Importer[Any] | None:
    """The importer of the tool with this name; None for plain tables. Raises InputError if there is no such name."""
    if name not in IMPORTERS:
        raise unknown("importer", name, IMPORTERS)
    return next((tool for tool in TOOLS if tool.name == name), None)


def tool_of(record: Mapping[str, Any], path: Path) -> Importer[Any] | None:
    """The importer of the tool that wrote a record; None for plain tables."""
    return next((tool for tool in TOOLS if tool.matches(record) and tool.files.fullmatch(path.name)), None)
