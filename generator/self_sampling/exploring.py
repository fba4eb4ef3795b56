"""Sampling from the weights in training (Alg. 2), and learning from what was found.

Shapes: E solutions, P problems.
Source: arXiv:2205.14318, ICLR 2023 version, table 1.
"""

import contextlib
import random
from collections.abc import Iterator, Sequence

from transformers import PreTrainedTokenizerBase

from quorum.generator.self_sampling.buffers import Buffers
from quorum.generator.self_sampling.recipe import SelfSamplingRecipe
from quorum.generator.self_sampling.solution import SolutionSteps, TrainingProblem
from quorum.models import Request, Sampler, SamplingParams
from quorum.models.transformers_engine import TransformersEngine
from quorum.seeds import sample_seed
from quorum.training.merged_copy import merged_if_faster
from quorum.training.session import Session
from quorum.training.validation import live_model

Ids = list[int]


class SolutionTokenizer:
    """Tokenizes problems and solutions, each text only once.

    Prompts and solutions are tokenized separately, as in supervised fine-tuning. A fully correct solution ends with
    end-of-sequence. A partially correct one ends with a line break, so that the model can continue it.

    Args:
        max_tokens: limit for prompt and solution together; None means unlimited.
    """

    def __init__(self, tokenizer: PreTrainedTokenizerBase, *, max_tokens: int | None) -> None:
        self._tokenizer = tokenizer
        self._max_tokens = max_tokens
        self._known: dict[tuple[str, bool], Ids] = {}

    def pairs(
        self, problem: TrainingProblem, correct: Sequence[SolutionSteps], partial: Sequence[SolutionSteps]
    ) -> list[tuple[Ids, Ids]]:
        """Prompt and completion of each solution that fits into the context."""
        prompt = self._ids(problem.prompt, is_prompt=True)
        completions = [[*self._ids(each.text, is_prompt=False), self._tokenizer.eos_token_id] for each in correct]
        completions += [self._ids(each.text + "\n", is_prompt=False) for each in partial]
        limit = self._max_tokens
        return [(prompt, ids) for ids in completions if limit is None or len(prompt) + len(ids) <= limit]

    def _ids(self, text: str, *, is_prompt: bool) -> Ids:
        key = text, is_prompt
        if key not in self._known:
            self._known[key] = self._tokenizer(text, add_special_tokens=is_prompt)["input_ids"]
        return self._known[key]


@contextlib.contextmanager
def policy(session: Session) -> Iterator[Sampler]:
    """An engine that samples from the current weights. Every process must call this."""
    with live_model(session) as loaded, merged_if_faster(session):
        yield TransformersEngine(loaded, chat=False)


def explore(
    sampler: Sampler, problems: Sequence[TrainingProblem], buffers: Buffers, recipe: SelfSamplingRecipe, *, step: int
) -> list[tuple[str, str]]:
    """Sample solutions for a step's problems, as (problem id, text).

    All samples of a problem continue the same partial solution. All random choices depend only on the seed, the step
    and the problem.
    """
    section = recipe.sampling
    params = SamplingParams(section.temperature, section.top_p, section.top_k, section.max_tokens)
    samples = range(step * section.num_samples, (step + 1) * section.num_samples)
    beginnings, requests = [], []
    for problem in problems:
        seeds = tuple(sample_seed(recipe.seed, problem.id, sample) for sample in samples)
        beginning = ""
        if recipe.partial:
            chosen = random.Random(seeds[0]).choice(buffers[problem.id].beginnings)
            beginning = chosen.text + "\n" if chosen.steps else ""
        beginnings.append(beginning)
        requests.append(Request(problem.prompt + beginning, seeds))
    texts = {}
    for completion in sampler.sample(requests, params):
        if completion.finish_reason == "error":  # the prompt fills the whole context
            continue
        text = completion.text
        if completion.finish_reason == "length":
            # The last line of a program is incomplete, and a solution in words has no answer.
            text = text.rpartition("\n")[0] if recipe.solutions == "programs" else ""
        number = completion.request
        texts[number, completion.sample] = problems[number].id, beginnings[number] + text
    return [texts[key] for key in sorted(texts)]
