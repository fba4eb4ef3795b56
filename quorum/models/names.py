"""The parts of a model's name that say how to use it."""

import os

VERDICTS, COMPARE, CLAIMS, PROGRAMS = "verdicts:", "compare:", "claims:", "programs:"
ASKING = (VERDICTS, COMPARE, CLAIMS, PROGRAMS)  # start the names of evaluators that ask a generator in writing
AND = " + "  # between the names of several models


def members(name: str) -> list[str]:
    """The models that a name such as `A + B` stands for; mostly one."""
    return [name] if os.path.exists(name) else name.split(AND)
