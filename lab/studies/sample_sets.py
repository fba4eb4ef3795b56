"""Public sample sets on which rerankers are measured, split in halves by problem.

`public_data` says where the files come from. The first half (even numbers in the problems' ids) chose the checks
and the starting weights; tables are measured on the second.
"""

import re
import sys
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from quorum.embedded import DEMO_SAMPLES
from quorum.lab.studies.public_data import data_file
from quorum.reranking.grading import GradedProblem, grade_rows
from quorum.samples import read_rows


@dataclass(frozen=True, slots=True)
class SampleSet:
    """A file of solutions.

    Attributes:
        title: who solved which problems.
        file: in `samples/`; None for the samples that ship with Quorum.
        first_sample: the first sample that counts. Sample 0 of two files was split with the help of the answer.
    """

    title: str
    file: str | None
    first_sample: int = 0


SETS = {
    "mistral": SampleSet("Mistral 7B, GSM8K", "gsm8k_mistral_k13.jsonl.gz", 1),
    "chatgpt": SampleSet("ChatGPT, GSM8K", "gsm8k_chatgpt_k13.jsonl.gz", 1),
    "llama": SampleSet("eight fine-tuned LLaMA, GSM8K", "gsm8k_llama_adapters_k8.jsonl.gz"),
    "svamp": SampleSet("eight fine-tuned LLaMA, SVAMP", "svamp_llama_adapters_k8.jsonl.gz"),
    "gpt3": SampleSet("four GPT-3 systems, GSM8K", "gsm8k_gpt3_k4.jsonl.gz"),
    "qwen": SampleSet("Qwen2.5-Coder-0.5B, GSM8K", None),
    "gym": SampleSet("ten reasoning models, Reasoning Gym", "reasoning_gym_k28.jsonl.gz"),
}


def graded_half(name: str, half: int) -> list[GradedProblem]:
    """One half of a set's problems, with the texts of their solutions."""
    return [problem for problem in graded_set(name) if is_first(problem) == (half == 0)]


def is_first(problem: GradedProblem) -> bool:
    """Whether a problem belongs to the first half."""
    return int(re.findall(r"\d+", problem.problem.id)[-1]) % 2 == 0


@cache
def graded_set(name: str, scores: Path | None = None) -> tuple[GradedProblem, ...]:
    """All problems of a set.

    Args:
        scores: a file with other scores of the solutions; those that it leaves out do not count.
    """
    found = SETS[name]
    path = Path(str(DEMO_SAMPLES)) if found.file is None else data_file(f"samples/{found.file}")
    rows = (row for row in read_rows([path]) if row.sample >= found.first_sample)
    if scores is not None:
        known = {(row.id, row.sample): row.reward_model_score for row in read_rows([scores])}
        rows = (
            row.model_copy(update={"reward_model_score": known[row.id, row.sample]})
            for row in rows
            if (row.id, row.sample) in known
        )
    return grade_rows(rows, page_bytes=sys.maxsize, workers=1, re_extract=True).problems
