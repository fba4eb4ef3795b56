"""Keep an unforeseen error in the grader from ending a run: it costs one answer, and is logged."""

import logging
from collections.abc import Callable
from functools import wraps

_log = logging.getLogger(__name__)


def guarded[**Arguments, Result](
    fallback: Callable[[str], Result], outcome: str
) -> Callable[[Callable[Arguments, Result]], Callable[Arguments, Result]]:
    """Decorate a function of a text, so that an error is logged with its `outcome` and gives `fallback(text)`.

    A first argument that is not a text is the caller's mistake, and still raises.
    """

    def decorate(function: Callable[Arguments, Result]) -> Callable[Arguments, Result]:
        @wraps(function)
        def call(*args: Arguments.args, **kwargs: Arguments.kwargs) -> Result:
            try:
                return function(*args, **kwargs)
            except Exception as error:
                text = args[0] if args else kwargs.get("text", kwargs.get("answer"))
                if not isinstance(text, str):
                    raise
                _log.warning("The grader failed on %r (%.100r), so %s.", text[-200:], error, outcome)
                _log.debug("The grader's traceback:", exc_info=True)
                return fallback(text)

        return call

    return decorate
