"""The public sample sets on which rerankers are measured. `public_data` says where the files come from."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

from lab.studies.public_data import data_file
from lab.studies.zero_eval import GROUPS, graded_group
from quorum.demo import DEMO_SAMPLES
from quorum.reranking.grading.excerpts import TRAINING_CHARS
from quorum.reranking.grading.grade import GradedProblem, grade_rows
from quorum.reranking.learned.dataset import Dataset
from quorum.samples import read_rows


@dataclass(frozen=True, slots=True)
class SampleSet:
    """A file of solutions.

    Attributes:
        title: who solved which problems.
        file: for `data_file`, without its suffix; None for the samples that ship with Quorum.
        first_sample: the first sample that counts. Sample 0 of two files was split with the help of the answer.
    """

    title: str
    file: str | None
    first_sample: int = 0


WORD_PROBLEMS = {
    "qwen": SampleSet("Qwen2.5-Coder-0.5B, GSM8K (the demo)", None),
    "mistral": SampleSet("Mistral 7B with 12 prompts, GSM8K", "samples/gsm8k_mistral_k13", 1),
    "chatgpt": SampleSet("ChatGPT with 12 prompts, GSM8K", "samples/gsm8k_chatgpt_k13", 1),
    "llama": SampleSet("eight fine-tuned LLaMA, GSM8K", "samples/gsm8k_llama_adapters_k8"),
    "svamp": SampleSet("eight fine-tuned LLaMA, SVAMP", "samples/svamp_llama_adapters_k8"),
    "gpt3": SampleSet("four GPT-3 systems, GSM8K", "samples/gsm8k_gpt3_k4"),
}
RECENT_MODELS = {
    "qwen3_small": SampleSet("Qwen3-1.7B, AIME and HMMT, no text", "modern/aime_hmmt_qwen3_1.7b_k128"),
    "qwen3": SampleSet("Qwen3-4B, AIME and HMMT, no text", "modern/aime_hmmt_qwen3_4b_k128"),
    "qwen3_gsm8k": SampleSet("Qwen3-8B, GSM8K", "modern/gsm8k200_qwen3_k10"),
    "grok": SampleSet("grok-3-mini, AMC", "modern/amc40_grok3mini_k32"),
    "gpt_oss": SampleSet("gpt-oss-20b, DAPO-Math", "modern/dapo128_gptoss20b_k32"),
    "r1": SampleSet("R1-Distill-Llama-8B, MATH-500", "modern/math100_r1_llama8b_k32_long"),
    "qwen_math": SampleSet("Qwen2.5-Math-1.5B, AMC and AIME", "modern/amc_aime70_qwen25math_1p5b_k64_t06"),
    "qwen_train": SampleSet(
        "four checkpoints of Qwen2.5-Math-1.5B, MATH", "modern/mathtrain512_qwen25math_1p5b_ei_k16"
    ),
    "llama_gsm8k": SampleSet("Llama-3.1-8B, GSM8K", "modern/gsm8ktrain420_llama31_8b_k10"),
    "llama_8b": SampleSet("Llama-3.1-8B, MATH-500", "modern/math100_llama31_8b_k32"),
    "llama_3b": SampleSet("Llama-3.2-3B, MATH-500", "modern/math100_llama32_3b_k16"),
    "llama_rl": SampleSet("Llama 3B after RL, AMC and AIME", "modern/amc_aime70_llama32_3b_rl_k50"),
}
GYM = {"gym": SampleSet("ten reasoning models, Reasoning Gym", "samples/reasoning_gym_k28")}
SETS = WORD_PROBLEMS | RECENT_MODELS | GYM


def title(name: str) -> str:
    return SETS[name].title if name in SETS else f"{name}, MATH level 5"


@cache
def dataset(name: str) -> Dataset:
    """A set of SETS, or a group of ZeroEval's models, as a reranker reads it."""
    return Dataset(graded_set(name) if name in SETS else graded_group(GROUPS[name]))


def graded_set(name: str, scores: Path | None = None) -> tuple[GradedProblem, ...]:
    """All problems of a set. Answers are extracted again where another tool has extracted them from texts.

    Args:
        scores: a file with other scores of the solutions; those that it leaves out do not count.
    """
    found = SETS[name]
    path = Path(str(DEMO_SAMPLES)) if found.file is None else data_file(f"{found.file}.jsonl.gz")
    rows = (row for row in read_rows([path]) if row.sample >= found.first_sample)
    if scores is not None:
        known = {row.key: row.reward_model_score for row in read_rows([scores])}
        rows = (row.model_copy(update={"reward_model_score": known[row.key]}) for row in rows if row.key in known)
    return grade_rows(rows, page_bytes=0, excerpt_chars=TRAINING_CHARS, workers=1, re_extract=name in GYM).problems


def without(problems: Iterable[GradedProblem], *fields: str) -> list[GradedProblem]:
    """The problems without some fields of their candidates."""
    nothing = dict.fromkeys(fields)
    return [replace(p, candidates=tuple(replace(c, **nothing) for c in p.candidates)) for p in problems]  # type: ignore[arg-type]
