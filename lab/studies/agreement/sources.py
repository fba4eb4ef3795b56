"""Real solutions with their authors' verdicts, each source from a repository at a commit."""

import json
import re
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from lab.studies.public_data.repositories import files_of, number, read_records, records
from lab.studies.public_data.word_problems import gsm8k_problems


class Case(NamedTuple):
    """A solution, whether its authors accept it, and the tolerance that they allow."""

    problem: str
    solution: str
    expected: str
    verdict: bool
    tolerance: str | None = None


Cases = Iterator[Case]
_ROUNDED = "0.5"  # for authors who round an answer before they compare it with an integer


def concept_math() -> Cases:
    for path in files_of("conceptmath/conceptmath", "inference/Meta-Llama-3-70B-Instruction/*_en_all.json"):
        for row in map(json.loads, path.read_bytes().splitlines()):
            yield Case(row["question"], row["response"], str(row["answer"]), row["iscorrect"])


def math_check() -> Cases:
    """The files have no verdicts. These follow the main rule of the authors' script: the last label or number."""
    labels = {"outcome_judging": "(?:in)?correct", "process_judging": r"step \d+"}
    labels |= {"answerable_judging": "(?:un)?answerable", "solving": r"\d+(?:\.\d+)?"}
    for row in records("PremiLab-Math/MathCheck", "results/gsm_checklist_o1-mini_task_all_*.json"):
        text, expected = row["model_prediction"], number(row["answer"])
        stated = text.lower().replace(",", "").partition("the answer is")[2]
        pattern = labels[row["task_type"]]
        found = re.findall(pattern, stated)[:1] or re.findall(pattern, text.lower().replace(",", ""))[-1:]
        yield Case(row["question"], text, expected, [re.sub(r"\.0+$", "", one) for one in found] == [expected.lower()])


def finance_reasoning() -> Cases:
    for model in ("gpt-4o-2024-11-20", "llama3.3-70b-instruct", "gemini-2.0-pro-exp-02-05"):
        path = f"results/FinanceReasoning/hard/cot/{model}/evaluation.json"
        for row in records("BUPT-Reasoning-Lab/FinanceReasoning", path):
            yield Case(row["question"], row["output"], str(row["ground_truth"]), bool(row["result"]["acc"]), "0.2%")


def finance_math() -> Cases:
    for model in ("gpt-4o", "claude-3-5-sonnet-20240620", "Meta-Llama-3-70B-Instruct", "gpt-3_5-turbo-0125"):
        for row in records("yale-nlp/FinanceMath", f"outputs/validation/processed_cot_outputs/{model}.json"):
            verdict = bool(row["result"]["acc"])
            yield Case(row["question"], row["output"][0], number(row["ground_truth"]), verdict, "0.15%")


def med_calc() -> Cases:
    for row in records("ncbi-nlp/MedCalc-Bench", "evaluation/outputs/OpenAI_gpt-4_*_shot.jsonl"):
        expected = row["Ground Truth Answer"]
        tolerance = "5%" if "." in expected else _ROUNDED
        yield Case(row["Question"], row["LLM Explanation"], expected, row["Result"] == "Correct", tolerance)


def theorem_qa() -> Cases:
    for row in records("wenhuchen/TheoremQA", "outputs/GPT4_s0_e-1_06_15_22_38.jsonl.corrected"):
        tolerance = _ROUNDED if "integer" in row["answer_type"] else "4%"
        yield Case(row["question"], row["rationale"], str(row["answer"]), row["correct"], tolerance)


def tab_mwp() -> Cases:
    (problems,) = records("lupantech/PromptPG", "data/tabmwp/problems_test1k.json")
    (run,) = records("lupantech/PromptPG", "results/gpt3/exp4_test_TQ-SA_2_seed_2.json")
    for name, problem in problems.items():
        row, question = run["results"][name], _with_choices(problem["question"], problem["choices"])
        yield Case(f"{problem['table']}\n{question}", row["output"], row["answer"], row["true_false"])


def math_vista() -> Cases:
    (run,) = records("lupantech/MathVista", "results/bard/output_bard.json")
    for row in run.values():
        yield Case(_with_choices(row["question"], row["choices"]), row["response"], row["answer"], row["true_false"])


def math_vision() -> Cases:
    problems = {row["id"]: row for row in records("mathllm/MATH-V", "data/test.jsonl")}
    for row in records("mathllm/MATH-V", "outputs/closed-source/Qwen/Qwen-VL-Max-CoT.jsonl"):
        problem = problems[row["id"]]
        question = _with_choices(problem["question"], problem["options"])
        yield Case(question, row["response"], problem["answer"], row["correct"])


def plan_and_solve() -> Cases:
    for name in ("SVAMP", "gsm8k"):
        for row in records("AGI-Edgerunners/Plan-and-Solve-Prompting", f"generated_result/{name}-*.json"):
            yield Case(row["question"], row["chain-of-thought"], number(row["answer"]), row["ans"])


def reasoning_gym() -> Cases:
    """Three of its own tasks, and three benchmarks that it grades with the code of Qwen2.5-Math."""
    repository, top = "open-thought/reasoning-gym-eval", "reasoninggym-paper-experiments"
    for task in ("polynomial_multiplication", "prime_factorization", "fraction_simplification"):
        for run in records(repository, f"{top}/zero-shot/easy/meta-llama*/*/{task}.json"):
            for row in run["results"]:
                for one in row["completions"][:1]:
                    yield Case(row["question"], one["full_model_response"], row["expected_answer"], one["score"] == 1)
    for name in ("minerva_math", "carp_en", "gaokao2023en"):
        for row in records(repository, f"{top}/math-evals/Qwen/Qwen2.5-3B-Instruct/math_eval/{name}/*.jsonl"):
            yield Case(row["question"], row["code"][0], row["gt"], row["score"][0])


def verl_run() -> Cases:
    for path in files_of("SeungyounShin/tau-retail-rl", "validation_results/*.jsonl"):
        for problem, row in zip(gsm8k_problems(), read_records(path), strict=True):
            yield Case(problem["problem"], row["output"], problem["expected_answer"], row["score"] == 1)


def trl_run() -> Cases:
    """The log has no references, but each prompt asks for a sum."""
    from pyarrow.parquet import read_table

    for path in files_of("fortitudelucifer/Illustrated-GRPO", "output/completions/*.parquet"):
        for row in read_table(path).to_pylist():
            ((question, a, b),) = re.findall(r"(What is (\d+)\+(\d+).*)", row["prompt"])
            yield Case(question, row["completion"], str(int(a) + int(b)), row["correctness_reward"] == 1)


def expert_iteration() -> Cases:
    """Only solutions in the asked format, since the others were not graded."""
    path = "results/ei/ei_G4_eibatch128_sftepochs_1/train/*.jsonl"
    for row in records("sandrewxu/cs336-assignment5-alignment", path):
        if row.get("format_reward") == 1 and "prompt" in row:
            question = row["prompt"].partition("\nUser: ")[2].rpartition("\nAssistant:")[0]
            yield Case(question, row["generated_text"], str(row["ground_truth"]), row["answer_reward"] == 1)


def ppo_run() -> Cases:
    for row in records("UnitedSnakes/rlvr_behavior_probe_runpod", "trajectory/step-*/rl_raw.jsonl"):
        for one in row["rollouts"]:
            yield Case(row["question"], one["text"], row["gold"], one["correct"])


def _with_choices(question: str, choices: Sequence[str] | None) -> str:
    return question + "".join(f"\n({chr(ord('A') + i)}) {choice}" for i, choice in enumerate(choices or ()))


DEVELOPMENT: dict[str, Callable[[], Cases]] = {
    "ConceptMath": concept_math,
    "MathCheck": math_check,
    "FinanceReasoning": finance_reasoning,
    "MedCalc-Bench": med_calc,
    "TheoremQA": theorem_qa,
    "MATH-Vision": math_vision,
    "reasoning-gym": reasoning_gym,
    "verl": verl_run,
    "TRL": trl_run,
    "expert-iteration": expert_iteration,
}
HELD_OUT: dict[str, Callable[[], Cases]] = {
    "FinanceMath": finance_math,
    "TabMWP": tab_mwp,
    "MathVista": math_vista,
    "Plan-and-Solve": plan_and_solve,
    "PPO": ppo_run,
}
SOURCES = DEVELOPMENT | HELD_OUT
