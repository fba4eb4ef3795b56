"""Solutions with the scores of real verifiers."""

import json
import zipfile
from pathlib import PurePosixPath
from statistics import fmean

from lab.studies.public_data.repositories import Records, files_of, records
from quorum.answers.finding.boxes import find_boxes

VERDICTS_FILE = "verified/math300_gemini_flash_k16_verdicts.jsonl.gz"
PRM_FILE = "verified/math500_prm_k4.jsonl.gz"


def written_verdicts() -> Records:
    """MATH. Each solution has five verdicts by GPT-4o mini, with different prompts, and one by Gemini 1.5 Flash."""
    (path,) = files_of("Shalev-Lifshitz/MultiAgentVerification", "runs/example_math_gemini-1.5-flash.zip")
    with zipfile.ZipFile(path) as archive:
        members = (PurePosixPath(name) for name in archive.namelist())
        problems = [member for member in members if member.match("solutions/problem_*.json")]
        for member in sorted(problems, key=lambda member: int(member.stem.removeprefix("problem_"))):
            row = json.loads(archive.read(str(member)))
            for text, approvals in zip(row["solutions"], row["all_solution_vera_approvals"], strict=True):
                verdicts = list(approvals.values())
                yield {
                    "id": member.stem,
                    "problem": row["problem"],
                    "expected_answer": row["correct_answer"],
                    "generation": text,
                    "model": "gemini-1.5-flash",
                    "verdicts": verdicts,
                    "reward_model_score": round(fmean(verdicts), 4),
                }


def process_rewards() -> Records:
    """MATH. The score is that of the last step. The source names neither the generator nor the reward model."""
    for number, row in enumerate(records("cuiluyi/openr", "train/solution_selector/train_data1.json")):
        for output in row["output"]:
            yield {
                "id": f"m-{number}",
                "problem": row["question"],
                "expected_answer": find_boxes(row["groundtruth"])[-1].contents[-1],
                "generation": output["text"],
                "num_generated_tokens": output["completion_tokens"],
                "reward_model_score": output["value"][-1],
                "step_scores": output["value"],
            }


SOURCES = {VERDICTS_FILE: written_verdicts, PRM_FILE: process_rewards}
