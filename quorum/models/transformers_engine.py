"""The default engine: any causal language model from transformers, on CPU or GPU.

Sizes are rounded up so that only a few different ones occur. On processors with matrix units for bf16, PyTorch compiles
a kernel for every new size, which takes longer than the multiplication itself: a small model trained at 4,000 tokens/s
with arbitrary sizes and at 10,000 tokens/s with rounded ones.

Shapes: R rows, T tokens, K tokens of the longest label, V vocabulary.
"""

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import torch

from quorum.models.base_sampler import BaseSampler
from quorum.models.loading import LoadedModel, threads_for
from quorum.models.prompts import EncodedPrompt, PromptEncoder, TokenIds, uses_chat
from quorum.models.protocols import Completion, Request, SamplingParams
from quorum.models.pytorch.batches import split_padded
from quorum.models.pytorch.decoding import BatchDecoder, common_prefix
from quorum.models.pytorch.generating import GenerateDecoder
from quorum.models.pytorch.kv_cache import ForwardPass, num_cached_layers, right_aligned, values_per_token
from quorum.models.pytorch.prefix_cache import PrefixCache
from quorum.models.pytorch.stepping import rejected, sample_in_steps
from quorum.models.pytorch.text_rows import PromptSamples, TextRow, TextRules
from quorum.models.pytorch.token_sampling import mixed_seeds
from quorum.models.token_probs import token_probs
from quorum.samples.fields.chat import bare_solution

WIDTH = 32  # row lengths are multiples of this many tokens


TOKENS_PER_BATCH = 8192


def label_logprobs(
    forward: ForwardPass,
    encoder: PromptEncoder,
    prompts: Sequence[str],
    labels: Sequence[str],
    *,
    limit: int | None,
    device: torch.device,
) -> list[tuple[float, ...] | None]:
    """log p(label | prompt), one tuple per prompt, in the order of the labels.

    A label of several tokens gets the sum of their log-probabilities. Each distinct sequence is processed once, so
    single-token labels need only one pass over the prompt.

    The result is None for an empty prompt, and for a prompt that does not fit into the context with its labels.

    Args:
        limit: size of the context in tokens; None if there is no limit.
    """
    encoded = {text: (encoder.prompt(text), [encoder.label(text, label) for label in labels]) for text in prompts}
    encoded = {text: (prompt, ends) for text, (prompt, ends) in encoded.items() if _fits(prompt, ends, limit)}
    sequences: dict[TokenIds, dict[TokenIds, None]] = {}  # input -> the labels whose last token comes next
    for prompt, ends in encoded.values():
        for label in ends:
            sequences.setdefault(prompt + label[:-1], {})[label] = None
    found = _logprobs(forward, sequences, device)
    by_text = {
        text: tuple(found[prompt + label[:-1], label] for label in ends) for text, (prompt, ends) in encoded.items()
    }
    return [by_text.get(text) for text in prompts]


def _fits(prompt: TokenIds, labels: Sequence[TokenIds], limit: int | None) -> bool:
    """Whether the context has room for the prompt and all but the last token of each label."""
    longest = len(prompt) + max((len(label) - 1 for label in labels), default=0)
    return bool(prompt) and (limit is None or longest <= limit)


@torch.inference_mode()
def _logprobs(
    forward: ForwardPass, sequences: dict[TokenIds, dict[TokenIds, None]], device: torch.device
) -> dict[tuple[TokenIds, TokenIds], float]:
    """Map (sequence, label) to the summed log-probability of the label's tokens."""
    inputs = sorted(sequences, key=len)
    keep = max((len(label) for labels in sequences.values() for label in labels), default=1)
    found = {}
    for batch in split_padded(range(len(inputs)), list(map(len, inputs)), tokens=TOKENS_PER_BATCH):
        rows = [inputs[i] for i in batch]
        logits_RKV = forward(*right_aligned(rows, device), keep=keep)
        logprobs_RKV = logits_RKV.double().log_softmax(dim=-1).cpu()
        for row, sequence in enumerate(rows):
            for label in sequences[sequence]:
                places = range(-len(label), 0)
                found[sequence, label] = sum(
                    float(logprobs_RKV[row, place, token]) for place, token in zip(places, label, strict=True)
                )
    return found


MIN_SLOW_PARAMETERS = 100_000_000  # two cores take about a minute for 32 samples of such a model
MAX_SAMPLES = 1024  # decoded at a time; more are not faster
CPU_CACHE_BYTES = 2 * 2**30  # of keys and values
GPU_CACHE_SHARE = 0.6  # of the free memory; attention copies one layer's keys and values for each head, and logits
NO_MEMORY = "The sample does not fit into the memory, even on its own. Lower --max-tokens, or use a smaller model."
UNLIMITED = 32_768  # tokens, for a reasoning model whose configuration has no context length
MAX_KEPT = 2048  # solutions whose values are kept

KeptValues = dict[tuple[TokenIds, str], torch.Tensor]
"""What `mean_values` returns for recent solutions, by the tokens of the prompt and the solution's text."""


class TransformersEngine(BaseSampler):
    """Samples completions and scores labels.

    Args:
        loaded: from `load_model`.
        chat: put prompts into a user message of the chat template. None follows the model's card; without a card, it
            uses the template if there is one.
        cache_tokens: capacity of the key-value cache, in tokens; None fits it to the memory.
        max_samples: samples decoded at a time.
    """

    batches_greedy = True

    def __init__(
        self,
        loaded: LoadedModel,
        *,
        chat: bool | None = None,
        cache_tokens: int | None = None,
        max_samples: int = MAX_SAMPLES,
    ) -> None:
        self._loaded = loaded
        self._encoder = PromptEncoder(
            loaded.tokenizer, chat=uses_chat(loaded.tokenizer, loaded.card) if chat is None else chat
        )
        self._forward = ForwardPass(loaded.model)
        self._num_layers = num_cached_layers(loaded.model)
        self._cache_tokens = cache_tokens
        self._max_samples = max_samples
        self._max_context: int | None = getattr(loaded.model.config.get_text_config(), "max_position_embeddings", None)
        self._kept: KeptValues | None = None
        self._states: PrefixCache | None = None

    def keep_states(self) -> PrefixCache:
        """Keep the keys and values of the samples from now on, so that an evaluator can continue them."""
        self._states = self._states or PrefixCache()
        return self._states

    def keep_values(self) -> KeptValues:
        """Remember what a probe needs to score the solutions that are sampled from now on.

        A probe then scores them without running the model again. The engine adds to the returned dictionary, and
        removes the oldest entries when it is full.
        """
        self._kept = {}
        return self._kept

    @property
    def loaded(self) -> LoadedModel:
        return self._loaded

    @property
    def name(self) -> str:
        return self._loaded.name

    @property
    def model(self) -> Any:
        return self._loaded.model

    @property
    def chat(self) -> bool:
        """Whether prompts go through the chat template."""
        return self._encoder.chat

    @property
    def torch_model(self) -> Any:
        return self._loaded.model

    @property
    def has_slots(self) -> bool:
        return self._num_layers is not None  # `generate` returns only when a whole batch has ended

    @property
    def is_slow(self) -> bool:
        """Judged by the model's size instead of a trial, so that a command gives the same answer on a busy machine."""
        return self._loaded.device.type == "cpu" and self.model.num_parameters() >= MIN_SLOW_PARAMETERS

    def does_reason(self, params: SamplingParams, *, system: str | None = None) -> bool:
        return self._encoder.does_reason(params, system=system)

    @property
    def stop_tokens(self) -> frozenset[int]:
        """The tokens that end a text, from the generation configuration and the tokenizer."""
        found = getattr(self.model.generation_config, "eos_token_id", None)
        several = found if isinstance(found, list) else [found]
        return frozenset(token for token in [*several, self._loaded.tokenizer.eos_token_id] if token is not None)

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        """Yield one completion per seed as they finish.

        If a prompt is empty or fills the context, its completions have finish_reason "error".

        Raises:
            InputError: the chat template rejects the messages.
            QuorumError: the model's logits are not finite.
        """
        return self.sample_with_greedy(requests, params, [None] * len(requests))

    def sample_with_greedy(
        self, requests: Sequence[Request], params: SamplingParams, greedy: Sequence[int | None]
    ) -> Iterator[Completion]:
        """Like `sample`, with one sample of each request at temperature 0, which shares its work with the others."""
        prompts = [self._encoder.encode(request, params) for request in requests]
        sources = [
            PromptSamples(number, prompt, mixed_seeds(request.seeds), self._room(prompt, params), greedy[number])
            for number, (request, prompt) in enumerate(zip(requests, prompts, strict=True))
        ]
        decoder = self._decoder(params, common_prefix([prompt.tokens for prompt in prompts]))
        batch = _Batch(decoder, sources, partial(self._completions, params), self.model, self._max_context)
        yield from sample_in_steps(requests, batch)

    def label_logprobs(self, prompts: Sequence[str], labels: Sequence[str]) -> list[tuple[float, ...] | None]:
        """log p(label | prompt) over the full vocabulary; see `quorum.models.transformers_engine`."""
        with threads_for(self.model):
            return label_logprobs(
                self._forward, self._encoder, prompts, labels, limit=self._max_context, device=self._loaded.device
            )

    def _solution_length(self, stop_strings: Sequence[str], tokens: list[int]) -> int:
        """The number of tokens before a stop string and before blanks at the end, which a probe does not read."""
        whole = self._encoder.text(tokens)
        length = len(bare_solution(self._encoder.solution(tokens, EncodedPrompt(()), stop_strings).solution))
        if length == len(whole):
            return len(tokens)
        return bisect_left(range(len(tokens)), length, key=lambda n: len(self._encoder.text(tokens[:n])))

    def _decoder(self, params: SamplingParams, prefix: TokenIds) -> BatchDecoder | GenerateDecoder:
        rules = TextRules(params, self.stop_tokens, self._encoder.stop_finder(params.stop_strings))
        if self._num_layers is None:
            return GenerateDecoder(self.model, self._loaded.device, rules, max_samples=self._max_samples)
        return BatchDecoder(
            self._forward,
            self._loaded.device,
            self._num_layers,
            rules=rules,
            cache_tokens=self._cache_tokens or self._cache_capacity(self._num_layers),
            max_samples=self._max_samples,
            solution_length=None if self._kept is None else partial(self._solution_length, params.stop_strings),
            prefix=prefix,
            kept=self._states,
        )

    def _room(self, prompt: EncodedPrompt, params: SamplingParams) -> int:
        """The maximum length of a sample; less than 1 if the prompt fills the context."""
        limit = self._max_context
        room = params.token_limit(is_chat=self.chat, reasons=prompt.reasons) or limit or UNLIMITED
        return room if limit is None else min(room, limit - len(prompt.tokens))

    def _completions(self, params: SamplingParams, row: TextRow) -> list[Completion]:
        source = row.source
        assert row.reason is not None
        error = NO_MEMORY if row.reason == "error" else None
        shared = Completion(source.request, 0, "", len(row.tokens), len(source.prompt), row.reason, error)
        if row.reason in ("stop", "length"):
            text = self._encoder.solution(row.tokens, source.encoded, params.stop_strings)
            mean_prob, tail_prob = token_probs(row.logprobs)
            if self._kept is not None and row.values is not None and text.reasoning is None:
                self._kept[source.prompt, bare_solution(text.solution)] = row.values
                if len(self._kept) > MAX_KEPT:
                    self._kept.pop(next(iter(self._kept)))
            shared = replace(
                shared,
                text=text.solution,
                reasoning=text.reasoning,
                num_reasoning_tokens=text.num_reasoning_tokens,
                mean_token_prob=mean_prob,
                tail_token_prob=tail_prob,
            )
        return [replace(shared, sample=member, is_chat=self.chat) for member in row.members]

    def _cache_capacity(self, num_layers: int) -> int:
        """The number of tokens whose keys and values fit into the memory."""
        device = self._loaded.device
        free = CPU_CACHE_BYTES
        if device.type == "cuda":
            unused = torch.cuda.memory_reserved(device) - torch.cuda.memory_allocated(device)  # PyTorch keeps it
            free = int(GPU_CACHE_SHARE * (torch.cuda.mem_get_info(device)[0] + unused))
        return int(free // (values_per_token(self.model.config, num_layers) * self.model.dtype.itemsize))


@dataclass(frozen=True, slots=True)
class _Batch:
    """The samples of one call; see `quorum.models.pytorch.stepping.Batch`."""

    decoder: BatchDecoder | GenerateDecoder
    sources: Sequence[PromptSamples]
    completions: Callable[[TextRow], list[Completion]]
    model: Any
    max_context: int | None

    def start(self, request: int, samples: range) -> list[Completion]:
        source = self.sources[request]
        if not source.prompt or source.max_tokens < 1:
            return rejected(request, samples, num_tokens=len(source.prompt), limit=self.max_context)
        self.decoder.add(TextRow(source, list(samples)))
        return []

    def step(self) -> list[Completion]:
        with threads_for(self.model):
            finished = self.decoder.step()
        return [completion for row in finished for completion in self.completions(row)]

    def cancel(self, request: int) -> list[Completion]:
        rows = [replace(row, reason="cancelled") for row in self.decoder.remove(request)]
        return [completion for row in rows for completion in self.completions(row)]
