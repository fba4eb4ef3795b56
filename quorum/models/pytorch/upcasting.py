"""Run a half-precision model in fp32, without a second copy of its weights."""

from collections.abc import Callable, Sequence
from typing import Any

import torch
from torch.nn import functional
from torch.overrides import TorchFunctionMode

_WITH_WEIGHTS = (functional.linear, functional.layer_norm, torch.addmm)


class Upcasting(TorchFunctionMode):
    """Converts each weight when it is used. Unusual layers may raise a RuntimeError about their types."""

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: Sequence[Any] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        kwargs = kwargs or {}
        if func in _WITH_WEIGHTS:
            return func(*map(_in_fp32, args), **{name: _in_fp32(value) for name, value in kwargs.items()})
        result = func(*args, **kwargs)
        return result.float() if func is functional.embedding else result


def _in_fp32(value: Any) -> Any:
    return value.float() if isinstance(value, torch.Tensor) else value
