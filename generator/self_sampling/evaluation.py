"""Measuring pass@k of the weights in training on held-out problems."""

import hashlib
import json
import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from quorum.generator.self_sampling.recipe import EvaluationSection, Kind
from quorum.generator.self_sampling.solution import CheckedSample, check_samples
from quorum.metrics import pass_at_k
from quorum.models import Completion, Sampler, SamplingParams
from quorum.models.prompts import SolutionPrompt
from quorum.problems import ProblemRow
from quorum.programs.solutions import LANGUAGE
from quorum.runs.ranks import is_first
from quorum.samples import Row
from quorum.samples.write import atomic_file
from quorum.seeds import sample_seed
from quorum.terminal import Progress

KS = (1, 5, 10, 20, 50, 100)
SEED = 0  # the same for all runs, so that they can be compared
PART_SIZE = 50  # problems whose samples an interruption can lose


@dataclass
class PassRates:
    """The results for each problem.

    Attributes:
        best: 1 if the sample at the low temperature is correct, else 0.
        correct: number of correct samples out of `num_samples`.
        unique: share of distinct samples.
    """

    num_samples: int
    best: list[float] = field(default_factory=list)
    correct: list[int] = field(default_factory=list)
    unique: list[float] = field(default_factory=list)

    def pass_at(self, k: int) -> list[float]:
        """The unbiased pass@k of each problem."""
        return [pass_at_k(self.num_samples, correct, k) for correct in self.correct]

    def means(self) -> dict[str, float]:
        """Means over problems; `validation_accuracy` is the accuracy at the low temperature."""
        figures = {"validation_accuracy": self.best, "share_unique": self.unique}
        figures |= {f"pass@{k}": self.pass_at(k) for k in KS if k <= self.num_samples}
        return {name: math.fsum(values) / len(values) for name, values in figures.items()}


def evaluate_in_parts(
    measure: Callable[[Sequence[ProblemRow]], tuple[PassRates, list[Row]]],
    problems: Sequence[ProblemRow],
    *,
    folder: Path,
) -> list[Any]:
    """Evaluate a few problems at a time, and reuse the parts that an interrupted run left in `folder`.

    Returns:
        For each problem, its three values of `PassRates`, and its samples as lines of JSON.
    """
    results = []
    folder.mkdir(exist_ok=True)
    with Progress(len(problems), "problems", doing="evaluating", quiet=not is_first()) as progress:
        for start in range(0, len(problems), PART_SIZE):
            part = problems[start : start + PART_SIZE]
            path = folder / f"{hashlib.sha256(json.dumps([row.id for row in part]).encode()).hexdigest()}.json"
            if not path.exists():
                rates, rows = measure(part)
                size = rates.num_samples + 1
                samples = [[row.to_json() for row in rows[i : i + size]] for i in range(0, len(rows), size)]
                records = list(zip(rates.best, rates.correct, rates.unique, samples, strict=True))
                with atomic_file(path) as file:
                    file.write(json.dumps(records).encode())
            results += json.loads(path.read_bytes())
            progress.add(len(part))
    return results


def evaluate(
    sampler: Sampler,
    problems: Sequence[ProblemRow],
    section: EvaluationSection,
    prompt: SolutionPrompt,
    *,
    kind: Kind,
    name: str,
) -> tuple[PassRates, list[Row]]:
    """Sample solutions of every problem and grade them.

    Args:
        name: the model's name in the rows.

    Returns:
        The pass rates, and the samples as rows. The last row of each problem is the sample at the low temperature.
    """
    rates = PassRates(section.num_samples)
    rows: list[Row] = []
    many = _draw(sampler, problems, section, prompt, num_samples=section.num_samples, temperature=section.temperature)
    one = _draw(sampler, problems, section, prompt, num_samples=1, temperature=section.best_temperature)
    for problem, drawn, best in zip(problems, many, one, strict=True):
        completions = [*drawn, *best]
        texts = [_text_to_grade(completion, kind) for completion in completions]
        expected, asked = [problem.expected_answer or ""] * len(texts), [problem.problem] * len(texts)
        samples = check_samples(texts, expected, kind, problems=asked)
        rates.best.append(float(samples[-1].is_correct))
        rates.correct.append(sum(sample.is_correct for sample in samples[:-1]))
        rates.unique.append(share_unique([completion.text for completion in drawn], samples[:-1]))
        temperatures = [section.temperature] * section.num_samples + [section.best_temperature]
        for number, (completion, sample, temperature) in enumerate(
            zip(completions, samples, temperatures, strict=True)
        ):
            rows.append(
                Row.model_validate(
                    {
                        "id": problem.id,
                        "sample": number,
                        "problem": problem.problem,
                        "expected_answer": problem.expected_answer,
                        "generation": completion.text,
                        "predicted_answer": sample.answer,
                        "symbolic_correct": sample.is_correct,
                        "finish_reason": completion.finish_reason,
                        "model": name,
                        "temperature": temperature,
                        **({"language": LANGUAGE} if kind == "programs" else {}),
                    }
                )
            )
    return rates, rows


def share_unique(texts: Sequence[str], samples: Sequence[CheckedSample]) -> float:
    """The share of distinct solutions. Solutions are equal if their steps are; failed ones, if their texts are."""
    distinct = {
        sample.solution.keys if sample.answer is not None else text for text, sample in zip(texts, samples, strict=True)
    }
    return len(distinct) / len(texts)


def _text_to_grade(completion: Completion, kind: Kind) -> str:
    """The text of a sample; empty for a solution in words that was cut off, because it has no answer."""
    return "" if kind == "words" and completion.finish_reason == "length" else completion.text


def _draw(
    sampler: Sampler,
    problems: Sequence[ProblemRow],
    section: EvaluationSection,
    prompt: SolutionPrompt,
    *,
    num_samples: int,
    temperature: float,
) -> list[list[Completion]]:
    """The samples of each problem."""
    if not problems:
        return []
    requests = [
        prompt.request(p.problem, [sample_seed(SEED, p.id, sample) for sample in range(num_samples)]) for p in problems
    ]
    completions = sampler.sample(requests, SamplingParams(temperature, max_tokens=section.max_tokens))
    ordered = sorted(completions, key=lambda completion: (completion.request, completion.sample))
    return [ordered[start : start + num_samples] for start in range(0, len(ordered), num_samples)]
