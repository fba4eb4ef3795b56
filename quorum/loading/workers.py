"""Worker processes that each load a model, spread over the GPUs."""

import importlib.util
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cache, partial
from typing import Any

from quorum.errors import QuorumError
from quorum.loading.by_name import is_model, load_evaluator, load_generator, uses_http
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.base_sampler import BaseSampler, SamplerWrapper
from quorum.models.evaluator_wrapper import EvaluatorWrapper
from quorum.models.names import COMPARE, NUM_VERDICTS, VERDICTS
from quorum.models.options import Precision
from quorum.models.vllm_names import vllm_name
from quorum.runs.gpus import visible_gpus
from quorum.runs.pool import Pool


@dataclass(frozen=True, slots=True)
class WorkerGenerator(SamplerWrapper):
    """A generator that each worker loads, and keeps. Only workers use the members that it passes on.

    Attributes:
        name: see `quorum.loading.by_name.engine_name`.
        model, device, precision, uses_chat: see `load_generator`.
        in_vllm: the model's name for vLLM, which is tried first; see `preferring_vllm`.
    """

    name: str = field()  # no default; the base class has a property of this name
    model: str
    device: str | None
    precision: Precision | None
    uses_chat: bool | None
    in_vllm: str | None = None

    @property
    def inner(self) -> BaseSampler:
        return _generator(self)


@dataclass(frozen=True, slots=True)
class WorkerEvaluator(EvaluatorWrapper):
    """An evaluator that each worker loads, and keeps. Only workers use the members that it passes on.

    Attributes:
        name, in_vllm: see `WorkerGenerator`.
        model, device, precision, calibrated: see `load_evaluator`.
    """

    name: str
    model: str
    device: str | None
    precision: Precision | None
    calibrated: bool
    in_vllm: str | None = None

    @property
    def num_tokens(self) -> int:
        """Unknown outside the workers."""
        return 0

    @property
    def note(self) -> None:
        """Unknown outside the workers."""
        return None

    @property
    def inner(self) -> BaseEvaluator:
        return _evaluator(self)

    def for_request(self, sampler: BaseSampler | None = None) -> BaseEvaluator:
        return self.inner.for_request(sampler)

    @property
    def num_checks(self) -> int:
        return NUM_VERDICTS if self.model.startswith(VERDICTS) else 1

    @property
    def scores_alone(self) -> bool:
        return not self.model.startswith(COMPARE)


def worker_pool(workers: int, *, model: str | None, device: str | None) -> Pool:
    """A pool whose workers share the GPUs, unless the model needs none or the user has named a device."""
    on_gpus = model is not None and device in (None, "cuda") and needs_device(model)
    return Pool(workers, gpus=visible_gpus() if on_gpus else ())


def needs_device(model: str) -> bool:
    """Whether a model runs in PyTorch or vLLM on this machine."""
    return is_model(model) and not uses_http(model)


def preferring_vllm(model: str, options: Mapping[str, Any] | bool | None) -> str | None:
    """The name under which vLLM runs a model folder or a model on the hub; None if it is not to be used.

    Args:
        options: of vLLM; True for none; False for no vLLM. None uses vLLM if it is installed and there is a GPU.
    """
    if options is False or (options is None and not (visible_gpus() and importlib.util.find_spec("vllm"))):
        return None
    return vllm_name(model, options if isinstance(options, Mapping) else {})


@cache
def _generator(asked: WorkerGenerator) -> BaseSampler:
    load = partial(load_generator, device=asked.device, precision=asked.precision, chat=asked.uses_chat)
    return _first_that_loads(load, asked.in_vllm, asked.model)


@cache
def _evaluator(asked: WorkerEvaluator) -> BaseEvaluator:
    load = partial(load_evaluator, device=asked.device, precision=asked.precision, calibrated=asked.calibrated)
    return _first_that_loads(load, asked.in_vllm, asked.model)


def _first_that_loads[Engine](load: Callable[[str], Engine], in_vllm: str | None, model: str) -> Engine:
    """vLLM supports fewer architectures and sizes than transformers."""
    if in_vllm is not None:
        try:
            return load(in_vllm)
        except (QuorumError, ImportError) as error:
            print(f"Using transformers instead of vLLM. {error}", file=sys.stderr, flush=True)
    return load(model)
