"""The embedded models as engines: for each kind of question, one samples solutions and one scores them.

Shapes: S samples, R distinct texts among them, T tokens, V vocabulary.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from copy import copy
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Self

import numpy as np
from numpy.typing import NDArray

from quorum.answers import extract_answer, is_correct
from quorum.embedded import familiar
from quorum.embedded.arithmetic import exact_value
from quorum.embedded.familiar import LIMITS, PHRASES, Phrase, most_familiar, read_limits, read_phrases
from quorum.embedded.model import END, Floats, Ints, Llama, Tokenizer
from quorum.evaluator.calibration import calibration_of
from quorum.evaluator.verdict import score_of
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.base_sampler import BaseSampler
from quorum.models.model_folder import read_card
from quorum.models.prompts import LABELS, VerdictPrompt, shared_length, solution_prompt
from quorum.models.protocols import Completion, Request, SamplingParams
from quorum.models.slots import SampleQueue
from quorum.samples.fields.chat import bare_solution

NAME, EVERYDAY = "embedded", "everyday-"
SAMPLES_AT_A_TIME = 128
TRIAL = SamplingParams(temperature=0, max_tokens=200)


def _folders(models: Path, kind: str) -> list[Path]:
    """The models of a kind: for stories, and for everyday questions."""
    return [folder for folder in (models / kind, models / f"{EVERYDAY}{kind}") if folder.is_dir()]


@dataclass(frozen=True, slots=True)
class Wanted:
    """A sample to draw: its place in the requests, the tokens of its prompt, and its seed."""

    request: int
    sample: int
    prompt: tuple[int, ...]
    seed: int


class EmbeddedGenerator(BaseSampler):
    """Samples from an embedded generator."""

    name = NAME
    has_slots = True

    def __init__(self, folder: Path) -> None:
        self.model = Llama.load(folder)
        self._tokenizer = Tokenizer.load(folder)
        self.phrases = read_phrases(folder / PHRASES)
        self._limits = read_limits(folder / LIMITS)
        self._is_everyday = folder.name.startswith(EVERYDAY)

    def declines(self, question: str) -> str | None:
        """Why the model cannot solve a question; None if it may.

        It answers wrongly and with one voice where a wording is only a little new. So a story must be wholly in the
        wording that it learned, and an everyday question must be plain arithmetic that it gets right in a trial.
        """
        value = exact_value(question) if self._is_everyday else None
        is_known = value is not None if self._is_everyday else familiar.is_learned_story(question, self.phrases)
        if not is_known or not familiar.is_familiar(question, self.phrases):
            return "this question is unlike those that the embedded model learned"
        if (number := familiar.too_large(question, self.phrases, self._limits)) is not None:
            return f"the embedded model did not learn such questions with numbers as large as {number:,.15g}"
        if not self._is_everyday:
            return None
        result = extract_answer(self._trial(question))
        is_right = is_correct(result, problem=question, expected=str(value))
        return None if is_right else f"the embedded model did not learn this calculation: it gets {result or 'none'}"

    def _trial(self, question: str) -> str:
        """The greedy solution. The hooks are left out: they belong to samples that another thread may be drawing."""
        alone = copy(self)
        alone.model = replace(self.model, _hooks=[])
        (completion,) = alone.sample([Request(solution_prompt(question), (0,))], TRIAL)
        return completion.text

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        """One completion per seed, as they finish. A prompt that is empty or too long gives finish_reason "error"."""
        wanted: list[Wanted] = []
        in_slots: list[tuple[Request, Sequence[Wanted]]] = []
        for number, request in enumerate(requests):
            prompt = tuple(self._tokenizer.encode(request.prompt))
            samples = [Wanted(number, sample, prompt, seed) for sample, seed in enumerate(request.seeds)]
            if not 0 < len(prompt) < self.model.max_tokens:
                error = f"the prompt has {len(prompt):,} tokens, but must have 1 to {self.model.max_tokens - 1:,}"
                yield from (Completion(number, one.sample, "", 0, len(prompt), "error", error) for one in samples)
            elif request.slots is None:
                wanted += samples
            elif samples:
                in_slots.append((request, samples))
        if in_slots:
            yield from self._complete(in_slots, params)
        for first in range(0, len(wanted), SAMPLES_AT_A_TIME):
            batch = wanted[first : first + SAMPLES_AT_A_TIME]
            yield from self._complete([(Request("", tuple(one.seed for one in batch)), batch)], params)

    def _complete(
        self, groups: Sequence[tuple[Request, Sequence[Wanted]]], params: SamplingParams
    ) -> Iterator[Completion]:
        """Draw samples in one batch, with one row for all samples whose texts are the same so far.

        Args:
            groups: requests, whose slots say when to start and cancel, each with its samples.
        """
        wanted = [sample for _, samples in groups for sample in samples]
        sizes = [len(samples) for _, samples in groups]
        queues, firsts = [SampleQueue(request) for request, _ in groups], np.cumsum([0, *sizes])
        group_S, lengths = np.repeat(np.arange(len(groups)), sizes), [len(sample.prompt) for sample in wanted]
        limit = self.model.max_tokens
        max_tokens = min(params.token_limit(is_chat=False) or limit, limit - min(lengths))
        num_rows = sum(
            min(len(samples), request.slots.size) if request.slots else len(samples) for request, samples in groups
        )
        cache = self.model.new_cache(num_rows, min(max(lengths) + max_tokens, limit))
        uniforms_ST = np.array([np.random.default_rng(sample.seed).random(max_tokens) for sample in wanted])
        tokens_ST, places_S = np.zeros(uniforms_ST.shape, dtype=np.int64), np.zeros(len(wanted), dtype=np.int64)
        active_S = rows_S = lengths_R = np.zeros(0, dtype=np.int64)
        logits: list[Floats] = []
        while True:
            if new := [int(firsts[group]) + i for group, queue in enumerate(queues) for i in queue.take()]:
                prompts = {p: len(lengths_R) + i for i, p in enumerate(dict.fromkeys(wanted[s].prompt for s in new))}
                logits += [self.model.read(prompt, cache[:, :, row:])[:, -1] for prompt, row in prompts.items()]
                active_S, rows_S = np.append(active_S, new), np.append(rows_S, [prompts[wanted[s].prompt] for s in new])
                lengths_R = np.append(lengths_R, [len(prompt) for prompt in prompts])
            if not logits:
                return
            logits_RV = logits[0] if len(logits) == 1 else np.concatenate(logits)
            tokens_S = draw(logits_RV, params, rows_S, uniforms_ST[active_S, places_S[active_S]])
            tokens_ST[active_S, places_S[active_S]] = tokens_S
            places_S[active_S] += 1
            is_done_S = (tokens_S == END) | (lengths_R[rows_S] + 1 == limit) | (places_S[active_S] == max_tokens)
            for sample in np.sort(active_S[is_done_S]).tolist():
                queues[group_S[sample]].finish()
                yield self._completion(wanted[sample], tokens_ST[sample, : places_S[sample]].tolist())
            is_cancelled_S = np.array([queue.is_cancelled for queue in queues])[group_S[active_S]] & ~is_done_S
            for sample in active_S[is_cancelled_S].tolist():
                queues[group_S[sample]].finish()
                one = wanted[sample]
                yield Completion(one.request, one.sample, "", int(places_S[sample]), len(one.prompt), "cancelled")
            goes_on_S = ~(is_done_S | is_cancelled_S)
            active_S, rows_S, tokens_S = (values[goes_on_S] for values in (active_S, rows_S, tokens_S))
            branches_R, rows_S = np.unique(rows_S * logits_RV.shape[1] + tokens_S, return_inverse=True)
            sources_R, last_R = np.divmod(branches_R, logits_RV.shape[1])
            lengths_R, logits = lengths_R[sources_R], []
            if len(active_S):
                moved = np.flatnonzero(sources_R != np.arange(len(sources_R)))
                cache[:, :, moved, :, : lengths_R.max()] = cache[:, :, sources_R[moved], :, : lengths_R.max()]
                logits = [self.model.logits(last_R[:, None], cache, lengths_R)[:, -1]]
                lengths_R = lengths_R + 1

    def _completion(self, wanted: Wanted, tokens: list[int]) -> Completion:
        has_ended = tokens[-1] == END
        tokens = tokens[:-1] if has_ended else tokens
        return Completion(
            request=wanted.request,
            sample=wanted.sample,
            text=self._tokenizer.decode(tokens),
            num_tokens=len(tokens),
            num_prompt_tokens=len(wanted.prompt),
            finish_reason="stop" if has_ended else "length",
        )


class EmbeddedGenerators(BaseSampler):
    """Gives each question to the generator that has learned the most similar ones."""

    name = NAME
    has_slots = True
    own_evaluator = NAME

    def __init__(self, generators: Sequence[EmbeddedGenerator]) -> None:
        self._generators = generators

    @classmethod
    def load(cls, models: Path) -> Self:
        return cls(list(map(EmbeddedGenerator, _folders(models, "generator"))))

    def declines(self, question: str) -> str | None:
        """Why no model can solve a question; None if one learned similar ones."""
        return self._generators[self._place(question)].declines(question)

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        chosen = [self._place(bare_question(request.prompt)) for request in requests]
        for place, generator in enumerate(self._generators):
            numbers = [number for number, each in enumerate(chosen) if each == place]
            for completion in generator.sample([requests[number] for number in numbers], params) if numbers else ():
                yield replace(completion, request=numbers[completion.request])

    def _place(self, question: str) -> int:
        return most_familiar(question, [generator.phrases for generator in self._generators])


def bare_question(prompt: str) -> str:
    """The question in the prompt that the embedded models learned; any other text as it is."""
    before, after = solution_prompt("\0").split("\0")
    return prompt.removeprefix(before).removesuffix(after)


def draw(logits_RV: Floats, params: SamplingParams, rows_S: Ints, uniforms_S: NDArray[np.float64]) -> Ints:
    """Draw a token for each sample from the distribution of its row, after temperature, top-k and top-p."""
    if params.temperature == 0:
        best_R: Ints = logits_RV.argmax(axis=-1)
        return best_R[rows_S]
    scaled_RV = logits_RV.astype(np.float64) / params.temperature
    probs_RV = np.exp(scaled_RV - scaled_RV.max(axis=-1, keepdims=True))
    if params.top_k or params.top_p < 1:
        descending_RV = np.sort(probs_RV, axis=-1)[:, ::-1][:, : params.top_k or None]
        before_RV = descending_RV.cumsum(axis=-1) - descending_RV
        num_kept_R = (before_RV < params.top_p * descending_RV.sum(axis=-1, keepdims=True)).sum(axis=-1)
        probs_RV[probs_RV < np.take_along_axis(descending_RV, num_kept_R[:, None] - 1, axis=-1)] = 0
    cumulative_SV = probs_RV.cumsum(axis=-1)[rows_S]
    tokens_S: Ints = (cumulative_SV <= uniforms_S[:, None] * cumulative_SV[:, -1:]).sum(axis=-1)
    return tokens_S


class EmbeddedEvaluator(BaseEvaluator):
    """Scores solutions by the probabilities of "correct" and "incorrect" after the verdict prompt.

    Args:
        folder: the model folder.
        prompt: the prompt that the model was trained with.
        calibrate: maps raw scores to probabilities; None keeps raw scores.
    """

    num_tokens: int
    name = NAME

    def __init__(
        self, folder: Path, *, prompt: VerdictPrompt, calibrate: Callable[[float], float] | None = None
    ) -> None:
        self.model = Llama.load(folder)
        self.num_tokens = 0
        self._tokenizer = Tokenizer.load(folder)
        self._labels = [token for label in LABELS for token in self._tokenizer.encode(label)]
        self._prompt = prompt
        self._calibrate = calibrate

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """P(correct) of each solution; None if it is too long for the model."""
        solutions = list(map(bare_solution, solutions))
        raw = self._raw_scores(problem, set(solutions))
        scores = raw if self._calibrate is None else {text: self._calibrate(score) for text, score in raw.items()}
        return [scores.get(text) for text in solutions]

    def _raw_scores(self, problem: str, solutions: set[str]) -> dict[str, float]:
        prompts = {text: self._tokenizer.encode(self._prompt.text(problem, text)) for text in solutions}
        fitting = sorted((tokens, text) for text, tokens in prompts.items() if len(tokens) <= self.model.max_tokens)
        cache = self.model.new_cache(1, max((len(tokens) for tokens, _ in fitting), default=0))
        scores, before = {}, list[int]()
        for tokens, text in fitting:  # in this order, the cache holds the longest beginning that was read already
            start = min(shared_length(before, tokens), len(tokens) - 1)
            logits_V = self.model.read(tokens[start:], cache, start=start)[0, -1]
            scores[text] = score_of(*logits_V[self._labels].tolist())
            self.num_tokens += len(tokens) - start
            before = tokens
        return scores


class LikelihoodEvaluator(EmbeddedEvaluator):
    """Scores solutions by their likelihood under an evaluator's frozen layers, which learned correct solutions only."""

    def __init__(
        self, folder: Path, *, prompt: VerdictPrompt, calibrate: Callable[[float], float] | None = None
    ) -> None:
        super().__init__(folder, prompt=prompt, calibrate=calibrate)
        card = read_card(folder)
        assert card is not None
        assert card.recipe is not None
        self.model = replace(self.model, layers=self.model.layers[: -card.recipe["added_layers"]])

    def _raw_scores(self, problem: str, solutions: set[str]) -> dict[str, float]:
        head = self._tokenizer.encode(self._prompt.head(problem))
        texts = {text: [*self._tokenizer.encode(f" {text}"), END] for text in solutions}
        fitting = {text: tokens for text, tokens in texts.items() if len(head) + len(tokens) <= self.model.max_tokens}
        if not fitting:
            return {}
        cache = self.model.new_cache(1, len(head) + max(map(len, fitting.values())))
        last_V = self.model.read(head, cache)[0, -1]
        self.num_tokens += len(head) + sum(len(tokens) - 1 for tokens in fitting.values())
        scores = {}
        for text, tokens in fitting.items():
            logits_TV = self.model.read(tokens, cache, start=len(head), last=len(tokens))[0, :-1]
            scores[text] = math.exp(log_likelihood(np.vstack([last_V, logits_TV]), tokens))
        return scores


class EmbeddedEvaluators(BaseEvaluator):
    """Lets the evaluator score a solution that belongs to the generator of its problem.

    Args:
        evaluators: one for each generator, then one for unknown kinds of problems.
        phrases: what the generators learned.
    """

    name = NAME

    def __init__(self, evaluators: Sequence[EmbeddedEvaluator], phrases: Sequence[frozenset[Phrase]]) -> None:
        self._evaluators = evaluators
        self._phrases = phrases

    @classmethod
    def load(cls, models: Path, *, calibrated: bool = True) -> Self:
        evaluators, folders = [], _folders(models, "evaluator")
        for kind, folder in (*((EmbeddedEvaluator, each) for each in folders), (LikelihoodEvaluator, folders[-1])):
            card = read_card(folder)
            calibration = calibration_of(card, name=str(folder)) if calibrated else None
            calibrate = calibration.scores if calibration else None
            evaluators.append(kind(folder, prompt=VerdictPrompt.from_card(card), calibrate=calibrate))
        return cls(evaluators, [read_phrases(folder / PHRASES) for folder in _folders(models, "generator")])

    @property
    def num_tokens(self) -> int:
        return sum(evaluator.num_tokens for evaluator in self._evaluators)

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """On unknown kinds of problems a verdict is arbitrary, so they go to a likelihood, which is low there."""
        place = most_familiar(problem, self._phrases)
        is_known = familiar.is_familiar(problem, self._phrases[place])
        return self._evaluators[place if is_known else -1].score(problem, solutions)


def log_likelihood(logits_TV: Floats, tokens: Sequence[int]) -> float:
    """The summed log-probability of tokens, given the logits before each."""
    exact_TV = logits_TV.astype(np.float64)
    exact_TV -= exact_TV.max(axis=-1, keepdims=True)
    return float((exact_TV[np.arange(len(tokens)), tokens] - np.log(np.exp(exact_TV).sum(axis=-1))).sum())
