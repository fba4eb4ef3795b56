"""Compare the engine with the unquantized model in PyTorch: the KL divergence of its tokens, and its verdicts.

    python -m lab.studies.batched.fidelity HuggingFaceTB/SmolLM3-3B    # or a folder; takes 17 GiB of memory

The engine samples at temperature 1, so the divergence includes its 8-bit cache. With r = p / q for each sampled token,
the mean of r log r - (r - 1) estimates KL(p || q) without bias, and the mean of (r - 1) - log r estimates KL(q || p).

Shapes: T tokens, V the vocabulary.
"""

import argparse
import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import torch
from numpy.typing import NDArray
from transformers import AutoModelForCausalLM

from lab.studies.questions import problems
from quorum.evaluator.local import VERDICT, verdict_message
from quorum.models.local.checkpoint import read_config
from quorum.models.local.model_file import ADAPTER
from quorum.models.local.processor import num_threads
from quorum.models.openvino.adapter import Adapter
from quorum.models.openvino.model import Model
from quorum.models.openvino.requests import Body, Message
from quorum.models.openvino.vocabulary import Vocabulary
from quorum.models.openvino_engine import CONTEXT, prepare
from quorum.models.prompts import LABELS

QUESTIONS = {"everyday-test": 3, "gsm8k-test": 3, "math-test": 2}  # the first ones of these development sets
MAX_TOKENS = 250


@dataclass(frozen=True)
class Sample:
    """A prompt, a sample and the verdict's prompt as tokens, and what the engine gave for them."""

    tokens: list[int]
    written: slice
    logprobs: list[float]
    logit: float


async def sampled(folder: Path, questions: Sequence[str], num_adapted: int) -> list[Sample]:
    model, vocabulary = Model(folder, context=CONTEXT, num_threads=num_threads()), Vocabulary(folder)

    async def one(seed: int, question: str) -> Sample:
        prompt = model.prompt(Body(messages=[Message(role="user", content=verdict_message(question))])).tokens
        drawn = model.batch.sample(prompt, do_sample=True, rng_seed=seed, logprobs=1, max_new_tokens=MAX_TOKENS)
        pairs = [pair async for pair in drawn if pair[0] != vocabulary.eos]
        tokens = [*prompt, *(token for token, _ in pairs), *vocabulary.encode(VERDICT)]
        adapted = [token + vocabulary.size for token in tokens[-num_adapted:]]
        found = await model.batch.likeliest(tokens[:-num_adapted] + adapted, len(LABELS))
        correct, incorrect = (found[vocabulary.encode(label)[0]] for label in LABELS)
        written = slice(len(prompt), len(prompt) + len(pairs))
        return Sample(tokens, written, [logprob for _, logprob in pairs], correct - incorrect)

    stepping = asyncio.create_task(model.batch.run())
    await model.warm_up()
    samples = await asyncio.gather(*(one(seed, question) for seed, question in enumerate(questions)))
    stepping.cancel()
    return samples


def with_adapter(name: str, adapter: Adapter) -> Any:
    """The model in fp32, with the adapter on the last tokens of each text."""
    model = AutoModelForCausalLM.from_pretrained(name, dtype=torch.float32)

    def adapt(factors: Sequence[NDArray[np.float32]], _: Any, inputs: Any, output: torch.Tensor) -> None:
        down, up = map(torch.from_numpy, factors)
        output[:, -adapter.num_tokens :] += inputs[0][:, -adapter.num_tokens :] @ down.T @ up.T

    for layer, module in model.named_modules():
        if layer.endswith("_proj"):
            module.register_forward_hook(partial(adapt, adapter.factors(layer, tuple(module.weight.shape))))
    return model


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("model")
    name, folder = parser.parse_args().model, prepare()
    adapter = Adapter(ADAPTER, read_config(folder))
    questions = [row.problem for source, number in QUESTIONS.items() for row in problems(source)[:number]]
    samples = asyncio.run(sampled(folder, questions, adapter.num_tokens))

    model, log_ratios = with_adapter(name, adapter), []
    correct, incorrect = (Vocabulary(folder).encode(label)[0] for label in LABELS)
    for sample in samples:
        with torch.inference_mode():
            logprobs_TV = model(torch.tensor([sample.tokens])).logits[0].log_softmax(-1).numpy()
        next_T = logprobs_TV[np.arange(len(sample.tokens)) - 1, sample.tokens]
        log_ratios += list(next_T[sample.written] - sample.logprobs)
        exact = logprobs_TV[-1, correct] - logprobs_TV[-1, incorrect]
        print(f"verdict: {sample.logit:+.2f}, unquantized {exact:+.2f}", flush=True)
    log_T = np.array(log_ratios)
    estimates = {"KL(p || q)": np.exp(log_T) * log_T - np.expm1(log_T), "KL(q || p)": np.expm1(log_T) - log_T}
    for title, terms_T in estimates.items():
        error = terms_T.std() / np.sqrt(len(terms_T))
        print(f"{title}: {terms_T.mean():.4f} a token, standard error {error:.4f}, on {len(terms_T):,} tokens")


if __name__ == "__main__":
    main()
