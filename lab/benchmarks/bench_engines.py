"""Sample with the transformers engine, compared with calling `model.generate` for each problem.

    python -m lab.benchmarks.bench_engines [--model FOLDER | --untrained] [--dtype bf16] [--vllm] [--server URL]

The default model is SmolLM2-135M. An untrained model is the worst case, because its samples have only their
prompts in common. `--vllm` adds vLLM in this process. `--server` compares asking a server through Quorum with asking it
through a bare client. All use the same prompts and settings; tokens after the end of a text do not count.
"""

import tempfile
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import torch
from openai import OpenAI
from transformers import AutoModelForCausalLM

from lab.benchmarks.models import random_model
from lab.benchmarks.timing import options, print_ratio
from quorum.loading.by_name import load_generator
from quorum.models import Request, Sampler, SamplingParams
from quorum.models.loading import load_model
from quorum.models.prompts import PromptEncoder, SolutionPrompt
from quorum.models.transformers_engine import TransformersEngine
from quorum.problems.arith import arith_problems
from quorum.training.settings import ModelSection

NUM_OPEN = 16  # requests of the bare client at a time

Sample = Callable[[Sequence[Request], SamplingParams], int]
"""Samples completions and returns their number of tokens."""


def main() -> None:
    args = options(
        __doc__,
        model="HuggingFaceTB/SmolLM2-135M",
        untrained=False,
        vllm=False,
        server=None,
        problems=2,
        n=16,
        rounds=3,
        max_tokens=100,
        temperature=0.8,
        top_p=1.0,
        dtype="auto",
        device=None,
        threads=1,
    )
    torch.set_num_threads(args.threads)
    with tempfile.TemporaryDirectory() as folder:
        model = save_untrained(Path(folder)) if args.untrained else args.model
        loaded = load_model(model, dtype=args.dtype, device=args.device)
        engine = TransformersEngine(loaded)
        samplers = {"engine": with_engine(engine), "generate": with_generate(model, engine)}
        if args.vllm:
            from quorum.models.vllm_engine import VllmEngine

            dtype = str(loaded.model.dtype).removeprefix("torch.")
            samplers["vLLM"] = with_engine(VllmEngine.from_pretrained(model, dtype=dtype, max_model_len=2048))
        if args.server:
            samplers["server"] = with_engine(load_generator(args.server))
            samplers["bare"] = with_client(args.server)
        prompt = SolutionPrompt.from_card(loaded.card)
        requests = [prompt.request(row.problem, range(args.n)) for row in arith_problems("test", limit=args.problems)]
        params = SamplingParams(temperature=args.temperature, top_p=args.top_p, max_tokens=args.max_tokens)
        times: dict[str, list[float]] = {name: [] for name in samplers}
        for _ in range(args.rounds):
            for name, sample in samplers.items():
                times[name].append(seconds_per_token(name, sample, requests, params))
    kind = "an untrained model" if args.untrained else "a trained model"
    what = f"draw {args.n} samples per problem, {kind}"
    print_ratio(what, "`generate`, problem by problem", times["engine"], times["generate"])
    if args.vllm:
        print_ratio(what, "vLLM in the same process", times["engine"], times["vLLM"])
    if args.server:
        print_ratio("sample from a server", f"the openai client, {NUM_OPEN} requests", times["server"], times["bare"])


def seconds_per_token(name: str, sample: Sample, requests: Sequence[Request], params: SamplingParams) -> float:
    start = time.perf_counter()
    num_tokens = sample(requests, params)
    took_s = time.perf_counter() - start
    print(f"{name:<8} {num_tokens:>7,} tokens in {took_s:6.1f} s, {num_tokens / took_s:8,.0f} per second", flush=True)
    return took_s / num_tokens


def with_engine(engine: Sampler) -> Sample:
    return lambda requests, params: sum(completion.num_tokens for completion in engine.sample(requests, params))


def with_generate(name: str, engine: TransformersEngine) -> Sample:
    """The model as transformers loads it. The engine's own model is prepared for decoding."""
    device, encoder = engine.loaded.device, PromptEncoder(engine.loaded.tokenizer, chat=engine.chat)
    model: Any = AutoModelForCausalLM.from_pretrained(name, dtype=engine.model.dtype, use_safetensors=True)
    model.to(device).eval()

    def sample(requests: Sequence[Request], params: SamplingParams) -> int:
        num_tokens = 0
        for request in requests:
            inputs = torch.tensor([encoder.encode(request, params).tokens], device=device)
            with torch.inference_mode():
                output = model.generate(
                    inputs,
                    attention_mask=torch.ones_like(inputs),
                    do_sample=True,
                    num_return_sequences=len(request.seeds),
                    max_new_tokens=params.token_limit(is_chat=engine.chat),
                    temperature=params.temperature,
                    top_p=params.top_p,
                    top_k=0,
                )
            for row in output[:, inputs.shape[1] :].tolist():
                num_tokens += next((n for n, token in enumerate(row) if token in engine.stop_tokens), len(row))
        return num_tokens

    return sample


def with_client(url: str) -> Sample:
    client = OpenAI(base_url=f"{url}/v1", api_key="none")
    model = client.models.list().data[0].id

    def sample(requests: Sequence[Request], params: SamplingParams) -> int:
        def complete(call: tuple[Any, int]) -> int:  # messages and a seed
            messages, seed = call
            reply = client.chat.completions.create(
                model=model,
                messages=messages,
                seed=seed,
                temperature=params.temperature,
                top_p=params.top_p,
                max_tokens=params.max_tokens,
                logprobs=True,
            )
            return reply.usage.completion_tokens if reply.usage else 0

        calls = [(request.chat_messages, seed) for request in requests for seed in request.seeds]
        with ThreadPoolExecutor(NUM_OPEN) as pool:
            return sum(pool.map(complete, calls))

    return sample


def save_untrained(folder: Path) -> str:
    """Save a Llama with 8 layers of width 256 and random weights."""
    section = ModelSection(
        architecture="llama",
        hidden_size=256,
        num_layers=8,
        num_heads=4,
        intermediate_size=688,
        max_position_embeddings=1024,
    )
    for part in random_model(section):
        part.save_pretrained(folder)
    return str(folder)


if __name__ == "__main__":
    main()
