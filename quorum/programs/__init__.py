"""Run Python programs that a model wrote, with the state after every step. Docs: docs/answers.md.

Start with `execution.py`, the restricted interpreter. `sandbox.py` runs all other Python: with unit tests
(`testing.py`), or call by call while a model writes (`interpreter.py`).
"""

from quorum.programs.execution import Execution, Status, execute, trace
from quorum.programs.pool import close, execute_many
from quorum.programs.source import split

__all__ = ["Execution", "Status", "close", "execute", "execute_many", "split", "trace"]
