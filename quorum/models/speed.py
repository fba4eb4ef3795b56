"""Which generators keep a user waiting, and how many samples each kind draws by default."""

from quorum.models.base_sampler import BaseSampler

DEFAULT_N = 32  # samples per question
SLOW_N = 8  # the same for a generator that `keeps_waiting`


def keeps_waiting(generator: BaseSampler) -> bool:
    """Whether DEFAULT_N samples would take too long: the generator is slow, or writes only a few at once."""
    if generator.max_concurrent is not None and generator.max_concurrent <= SLOW_N:
        return True
    return generator.is_slow  # may cost a request
