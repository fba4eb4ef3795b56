"""What `--run-code` and `--method` need of the machine and the models."""

from quorum.generator.methods import find_method
from quorum.models import Evaluator, Sampler
from quorum.models.names import VERDICTS
from quorum.programs.sandbox import check_interpreter


def check_method(method: str | None, rounds: int | None, *, run_code: bool) -> bool:
    """Refuse what cannot work, before any model loads. Returns whether there is more than one round.

    Raises:
        InputError: see `find_method` and `check_interpreter`.
    """
    if run_code:
        check_interpreter()
    return find_method(method, rounds)[1] > 1


def critic_name(method: str | None) -> str | None:
    """A name of the same kind as `default_critic`, to check options with before the generator loads."""
    return f"{VERDICTS}generator" if find_method(method, None)[0].needs_critiques else None


def default_critic(method: str | None, generator: Sampler) -> Evaluator | None:
    """The evaluator if the user names none: for a method that needs critiques, the generator writes them."""
    if critic_name(method) is None:
        return None
    from quorum.evaluator.generative.methods import written_verdicts

    return written_verdicts(generator)
