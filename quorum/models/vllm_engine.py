"""vLLM in this process, for GPUs. Needs the `vllm` extra."""

from collections.abc import Iterator, Sequence
from typing import Any

from vllm import LLM
from vllm import SamplingParams as VllmParams

from quorum.models.model_folder import local_folder, read_card
from quorum.models.prompts import EncodedPrompt, PromptEncoder, uses_chat
from quorum.models.protocols import Completion, FinishReason, Request, SamplingParams
from quorum.models.token_probs import token_probs


class VllmEngine:
    """Samples completions and scores labels.

    Args:
        llm: a `vllm.LLM`.
        name: the model's name.
        encoder: turns prompts into tokens.
    """

    def __init__(self, llm: Any, *, name: str, encoder: PromptEncoder) -> None:
        self._llm = llm
        self._name = name
        self._encoder = encoder

    @classmethod
    def from_pretrained(cls, name: str, *, chat: bool | None = None, **options: Any) -> "VllmEngine":
        """Load a model from a folder or from the hub.

        Args:
            name: a folder, or a name on the hub.
            chat: see `TransformersEngine`.
            options: for `vllm.LLM`, such as `tensor_parallel_size`.
        """
        folder = local_folder(name)
        llm = LLM(model=name, load_format="safetensors", trust_remote_code=False, **options)
        tokenizer = llm.get_tokenizer()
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

    @property
    def reasons(self) -> bool:
        """Whether the model thinks before it answers."""
        return self._encoder.reasons

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        """Yield one completion per seed, after all of them have finished.

        If a prompt is empty or fills the context, its completions have finish_reason "error".
        """
        prompts: list[dict[str, list[int]]] = []
        places: list[tuple[int, int, EncodedPrompt]] = []
        vllm_params: list[Any] = []
        limit = self._llm.llm_engine.model_config.max_model_len
        for number, request in enumerate(requests):
            prompt = self._encoder.encode(request, params)
            num_tokens = len(prompt.tokens)
            max_tokens = params.token_limit(is_chat=self._encoder.chat, reasons=prompt.reasons) or limit
            for sample, seed in enumerate(request.seeds):
                if not 0 < num_tokens < limit:
                    error = f"The prompt has {num_tokens:,} tokens; it must have 1 to {limit - 1:,}. Shorten it."
                    yield Completion(number, sample, "", 0, num_tokens, "error", error)
                    continue
                prompts.append({"prompt_token_ids": list(prompt.tokens)})
                places.append((number, sample, prompt))
                vllm_params.append(_vllm_params(params, seed, max_tokens=min(max_tokens, limit - num_tokens)))
        outputs = self._llm.generate(prompts, vllm_params, use_tqdm=False) if prompts else []
        for (number, sample, prompt), output in zip(places, outputs, strict=True):
            choice = output.outputs[0]
            reason: FinishReason = "stop" if choice.finish_reason == "stop" else "length"
            has_end = reason == "stop" and choice.stop_reason not in params.stop_strings
            tokens = list(choice.token_ids)[: -1 if has_end else None]
            pairs = zip(choice.logprobs, tokens, strict=False)
            mean_prob, tail_prob = token_probs([by_token[token].logprob for by_token, token in pairs])
            text = self._encoder.solution(tokens, prompt, params.stop_strings)
            yield Completion(
                request=number,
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

    def label_logprobs(self, prompts: Sequence[str], labels: Sequence[str]) -> list[tuple[float, ...] | None]:
        """log p(label | prompt) over the full vocabulary, summed over the tokens of a label.

        The result is None for an empty prompt, and if the context has no room for the prompt, its labels and the one
        token that vLLM always generates.
        """
        ends = {text: [self._encoder.label(text, label) for label in labels] for text in prompts}
        tokens = {text: self._encoder.prompt(text) for text in ends}
        limit = self._llm.llm_engine.model_config.max_model_len
        pairs = [
            (text, end)
            for text, text_ends in ends.items()
            if 0 < len(tokens[text]) < limit - max(map(len, text_ends), default=0)
            for end in text_ends
        ]
        inputs = [{"prompt_token_ids": [*tokens[text], *end]} for text, end in pairs]
        params = VllmParams(max_tokens=1, prompt_logprobs=0)
        outputs = self._llm.generate(inputs, params, use_tqdm=False) if inputs else []
        found: dict[str, list[float]] = {}
        for (text, end), output in zip(pairs, outputs, strict=True):
            logprobs = zip(output.prompt_logprobs[-len(end) :], end, strict=True)
            found.setdefault(text, []).append(sum(by_token[token].logprob for by_token, token in logprobs))
        return [tuple(found[text]) if text in found else None for text in prompts]


def _vllm_params(params: SamplingParams, seed: int, *, max_tokens: int) -> Any:
    return VllmParams(
        temperature=params.temperature,
        top_p=params.top_p,
        top_k=params.top_k or -1,
        min_p=params.min_p,
        presence_penalty=params.presence_penalty,
        max_tokens=max_tokens,
        stop=list(params.stop_strings),
        seed=seed % 2**63,
        logprobs=0,  # of the sampled tokens only
        detokenize=bool(params.stop_strings),
    )
