"""What `--run-code` and `--method` need of the machine."""

from quorum.generator.methods import find_method
from quorum.programs.sandbox import check_interpreter


def check_method(method: str | None, rounds: int | None, *, run_code: bool) -> None:
    """Refuse what cannot work, before any model loads.

    Raises:
        InputError: see `find_method` and `check_interpreter`.
    """
    if run_code:
        check_interpreter()
    find_method(method, rounds)
