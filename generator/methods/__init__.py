"""Ways to turn a problem into candidates, one a file. A selector then chooses among those of the last round.

To add a method, write a `Method` (see `method.py`) and list it here. `--method` then takes its name everywhere.
`python.py` works with each of them.
"""

from quorum.errors import InputError, unknown
from quorum.generator.methods.aggregate import AGGREGATE
from quorum.generator.methods.independent import INDEPENDENT
from quorum.generator.methods.method import Method
from quorum.generator.methods.refine import REFINE

METHODS = {method.name: method for method in (INDEPENDENT, AGGREGATE, REFINE)}
DEFAULT_ROUNDS, MAX_ROUNDS = 3, 32


def find_method(name: str | None, rounds: int | None) -> tuple[Method, int]:
    """The method that the user's options name, and its number of rounds, including the first.

    Raises:
        InputError: there is no such method, or it cannot have that many rounds.
    """
    if name == "cascade":
        raise InputError("the cascade was removed, because it lost accuracy and saved no time. Leave out --method.")
    if name is not None and name not in METHODS:
        raise unknown("method", name, METHODS)
    method = METHODS[name or INDEPENDENT.name]
    if method.next_round is None and rounds not in (None, 1):
        raise InputError("independent samples have one round. Use --method aggregate or --method refine.")
    if rounds is not None and not 1 <= rounds <= MAX_ROUNDS:
        raise InputError(f"--rounds must be 1 to {MAX_ROUNDS}; got {rounds}.")
    return method, 1 if method.next_round is None else rounds or DEFAULT_ROUNDS
