"""vLLM in this process, for GPUs. Needs the `vllm` extra."""

import dataclasses
import inspect
import itertools
import os
import threading
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from quorum.errors import InputError, QuorumError, unknown
from quorum.models.base_sampler import BaseSampler
from quorum.models.loading import load_tokenizer
from quorum.models.model_folder import existing_folder, read_card
from quorum.models.prompts import PromptEncoder, TokenIds, uses_chat
from quorum.models.protocols import Completion, FinishReason, Request, SamplingParams
from quorum.models.pytorch.stepping import rejected, sample_in_steps
from quorum.models.token_probs import token_probs

ENVIRONMENT = {
    "VLLM_ENABLE_V1_MULTIPROCESSING": "0",  # its engine's own process would outlive a killed worker, and keep the GPU
    "VLLM_LOGGING_STREAM": "ext://sys.stderr",  # standard output is for results
    "VLLM_LOGGING_LEVEL": "WARNING",
    "VLLM_NO_USAGE_STATS": "1",  # pipelines start vLLM without being asked, so it must not report to its makers
    "PYTHONSAFEPATH": "1",  # its processes run `python -m` and `python -c`, which import from the current folder
}
DEFAULTS = {"max_model_len": -1}  # the model's context, or as much of it as fits
FIXED = {"load_format": "safetensors", "trust_remote_code": False}  # nothing in a model's folder runs


class VllmEngine(BaseSampler):
    """Samples completions and scores labels.

    Args:
        llm: a `vllm.LLM`.
        name: the model's name.
        encoder: turns prompts into tokens.
    """

    has_slots = True

    def __init__(self, llm: Any, *, name: str, encoder: PromptEncoder) -> None:
        self._runner = _Runner(llm.llm_engine)
        self._name = name
        self._encoder = encoder

    @classmethod
    def from_pretrained(cls, name: str, *, chat: bool | None = None, **options: Any) -> "VllmEngine":
        """Load a model from a folder or from the hub.

        Args:
            name: a folder, or a name on the hub.
            chat: see `TransformersEngine`.
            options: for `vllm.LLM`, such as `tensor_parallel_size`.

        Raises:
            InputError: vLLM has no such option.
            QuorumError: vLLM does not start.
        """
        for variable, value in ENVIRONMENT.items():
            os.environ.setdefault(variable, value)
        import vllm  # reads the environment

        if not hasattr(vllm.SamplingParams, "logprob_token_ids"):
            raise QuorumError(f"vLLM {vllm.__version__} is too old. Upgrade it, or serve {name} and name it URL#MODEL.")
        known = {*inspect.signature(vllm.LLM).parameters, *(f.name for f in dataclasses.fields(vllm.EngineArgs))}
        known -= {"model", "kwargs", *FIXED}
        for option in options.keys() - known:
            if option in FIXED:
                raise InputError(f"vLLM's option {option} is always {FIXED[option]}, so that no code runs. Remove it.")
            raise InputError(str(unknown("vLLM option", option, sorted(known))).partition(" Available")[0])
        folder, tokenizer = existing_folder(name), load_tokenizer(name)
        try:
            llm = vllm.LLM(model=name, **FIXED, **(DEFAULTS | options))
        except Exception as error:  # of many kinds
            reason = " ".join(str(error).split())[:500].rstrip(". ") or type(error).__name__
            raise QuorumError(f"vLLM cannot run {name}: {reason}. Set its options as vllm:MODEL,NAME=VALUE.") from error
        if chat is None:
            chat = uses_chat(tokenizer, None if folder is None else read_card(folder))
        return cls(llm, name=name, encoder=PromptEncoder(tokenizer, chat=chat))

    @property
    def name(self) -> str:
        return self._name

    @property
    def chat(self) -> bool:
        """Whether prompts go through the chat template."""
        return self._encoder.chat

    def does_reason(self, params: SamplingParams, *, system: str | None = None) -> bool:
        return self._encoder.does_reason(params, system=system)

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        """Yield one completion per seed as they finish.

        If a prompt is empty or fills the context, its completions have finish_reason "error".
        """
        batch = _Batch(self._runner, self._encoder, requests, params)
        try:
            yield from sample_in_steps(requests, batch)
        finally:
            self._runner.abort(batch.running)

    def label_logprobs(self, prompts: Sequence[str], labels: Sequence[str]) -> list[tuple[float, ...] | None]:
        """log p(label | prompt) over the full vocabulary, summed over the tokens of a label.

        The result is None for an empty prompt, and if the context has no room for the prompt, its labels and the one
        token that vLLM always generates.
        """
        encoder = self._encoder
        return self.token_logprobs(
            [(encoder.prompt(p), [encoder.label(p, label) for label in labels]) for p in prompts]
        )

    def token_logprobs(self, prompts: Sequence[tuple[TokenIds, Sequence[TokenIds]]]) -> list[tuple[float, ...] | None]:
        """`label_logprobs` for prompts that are tokenized, each with its labels."""
        found = {
            number: (prompt, ends)
            for number, (prompt, ends) in enumerate(prompts)
            if 0 < len(prompt) < self._runner.max_context - max(map(len, ends), default=0)
        }
        wanted: dict[TokenIds, set[int]] = {}
        for prompt, ends in found.values():
            for end in ends:
                for place, token in enumerate(end):
                    wanted.setdefault(prompt + end[:place], set()).add(token)
        logprobs = self._runner.next_logprobs(wanted)
        sums = {
            number: tuple(sum(logprobs[prompt + end[:i], token] for i, token in enumerate(end)) for end in ends)
            for number, (prompt, ends) in found.items()
        }
        return [sums.get(number) for number in range(len(prompts))]


class _Runner:
    """vLLM's engine, shared by all calls: whoever takes a step keeps the outputs of the others for them."""

    def __init__(self, engine: Any) -> None:
        import vllm.sampling_params

        self.max_context: int = engine.model_config.max_model_len
        self._engine, self._module = engine, vllm.sampling_params
        self._ids = map(str, itertools.count())
        self._outputs: dict[str, Any] = {}  # the latest of each request
        self._finished: dict[str, None] = {}
        self._lock = threading.Lock()

    def add(self, tokens: TokenIds, *, streams: bool = False, **params: Any) -> str:
        """Start a request, and return its id. Unless it `streams`, it has no output before it has finished."""
        kind = self._module.RequestOutputKind["CUMULATIVE" if streams else "FINAL_ONLY"]
        checked = self._module.SamplingParams(output_kind=kind, **params)
        with self._lock:
            request = next(self._ids)
            self._engine.add_request(request, {"type": "token", "prompt_token_ids": list(tokens)}, checked)
        return request

    def step(self, requests: Collection[str]) -> dict[str, Any]:
        """Take a step, and return the outputs of those of the requests that have finished."""
        with self._lock:
            for output in self._engine.step() if self._engine.has_unfinished_requests() else ():
                self._outputs[output.request_id] = output
                if output.finished:
                    self._finished[output.request_id] = None
            ended = [request for request in self._finished if request in requests]
            return {request: self._take(request) for request in ended}

    def abort(self, requests: Collection[str]) -> dict[str, Any]:
        """Stop requests, and return the latest output of each, or None."""
        with self._lock:
            if running := [request for request in requests if request not in self._finished]:
                self._engine.abort_request(running)
            return {request: self._take(request) for request in requests}

    def next_logprobs(self, wanted: Mapping[TokenIds, Collection[int]]) -> dict[tuple[TokenIds, int], float]:
        """The log-probabilities of some tokens after each sequence. Shared prefixes come from vLLM's cache."""
        running = {
            self.add(sequence, max_tokens=1, temperature=0.0, logprob_token_ids=sorted(tokens)): sequence
            for sequence, tokens in wanted.items()
        }
        found: dict[Any, Any] = {}
        try:
            while running:
                for request, output in self.step(running).items():
                    sequence, by_token = running.pop(request), output.outputs[0].logprobs[0]
                    found |= {(sequence, token): by_token[token].logprob for token in wanted[sequence]}
        finally:
            self.abort(running)
        return found

    def _take(self, request: str) -> Any:
        self._finished.pop(request, None)
        return self._outputs.pop(request, None)


class _Batch:
    """The samples of one call; see `quorum.models.pytorch.stepping.Batch`.

    Attributes:
        running: (request, sample) by vLLM's id.
    """

    def __init__(
        self, runner: _Runner, encoder: PromptEncoder, requests: Sequence[Request], params: SamplingParams
    ) -> None:
        self._runner, self._encoder, self._requests, self._params = runner, encoder, requests, params
        self._prompts = [encoder.encode(request, params) for request in requests]
        self.running: dict[str, tuple[int, int]] = {}

    def start(self, request: int, samples: range) -> list[Completion]:
        prompt, limit, params = self._prompts[request], self._runner.max_context, self._params
        if not 0 < len(prompt.tokens) < limit:
            return rejected(request, samples, num_tokens=len(prompt.tokens), limit=limit)
        max_tokens = params.token_limit(is_chat=self._encoder.chat, reasons=prompt.reasons) or limit
        for sample in samples:
            started = self._runner.add(
                prompt.tokens,
                streams=self._requests[request].slots is not None,  # to count the tokens of cancelled samples
                temperature=params.temperature,
                top_p=params.top_p,
                top_k=params.top_k or -1,
                min_p=params.min_p,
                presence_penalty=params.presence_penalty,
                max_tokens=min(max_tokens, limit - len(prompt.tokens)),
                stop=list(params.stop_strings),
                seed=self._requests[request].seeds[sample] % 2**63,
                logprobs=0,  # of the sampled tokens only
                flat_logprobs=True,  # without objects for each token, which take gigabytes for long texts
                detokenize=bool(params.stop_strings),
            )
            self.running[started] = request, sample
        return []

    def step(self) -> list[Completion]:
        outputs = self._runner.step(self.running)
        return [self._completion(*self.running.pop(key), output.outputs[0]) for key, output in outputs.items()]

    def cancel(self, request: int) -> list[Completion]:
        outputs = self._runner.abort([key for key, place in self.running.items() if place[0] == request])
        num_tokens = {key: len(output.outputs[0].token_ids) if output else 0 for key, output in outputs.items()}
        num_prompt_tokens = len(self._prompts[request].tokens)
        return [
            Completion(*self.running.pop(key), "", n, num_prompt_tokens, "cancelled") for key, n in num_tokens.items()
        ]

    def _completion(self, request: int, sample: int, choice: Any) -> Completion:
        prompt, stop_strings = self._prompts[request], self._params.stop_strings
        reason: FinishReason = "stop" if choice.finish_reason == "stop" else "length"
        has_end = reason == "stop" and choice.stop_reason not in stop_strings
        tokens = list(choice.token_ids)[: -1 if has_end else None]
        mean_prob, tail_prob = token_probs([choice.logprobs[i][token].logprob for i, token in enumerate(tokens)])
        text = self._encoder.solution(tokens, prompt, stop_strings)
        return Completion(
            request=request,
            sample=sample,
            text=text.solution,
            num_tokens=len(tokens),
            num_prompt_tokens=len(prompt.tokens),
            finish_reason=reason,
            reasoning=text.reasoning,
            num_reasoning_tokens=text.num_reasoning_tokens,
            mean_token_prob=mean_prob,
            tail_token_prob=tail_prob,
            is_chat=self._encoder.chat,
        )
