"""Our trainers beside TRL's, with the same model, texts, order and optimizer. The two take turns, step by step.

    python -m lab.benchmarks.bench_trl ssft [--steps 12]
    python -m lab.benchmarks.bench_trl evaluator [--steps 4] [--pairs-per-pass 2]

Both run in fp32 on the CPU, without gradient checkpointing. The first step is not timed. TRL needs `pip install trl`.
"""

import json
import tempfile
import time
from collections.abc import Callable, Sequence
from itertools import islice
from pathlib import Path
from typing import Any

import torch
from datasets import Dataset
from transformers import TrainerCallback
from trl.trainer.reward_config import RewardConfig
from trl.trainer.reward_trainer import RewardTrainer
from trl.trainer.sft_config import SFTConfig
from trl.trainer.sft_trainer import SFTTrainer

import quorum.evaluator.train
import quorum.generator.ssft.train
from lab.benchmarks.timing import options, print_ratio
from lab.studies.public_data import data_file
from quorum.config import check_recipe
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.evaluator.training.data import load_training_data
from quorum.evaluator.training.items import pairs_of
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.models.prompts import solution_prompt
from quorum.samples import Row, read_rows, write_rows
from quorum.training.processes import this_process
from quorum.training.run_folder import RunFolder

SAMPLES, NUM_ROWS = "samples/gsm8k_chatgpt_k13.jsonl.gz", 100 * 13
LR, TEXTS_PER_STEP, NUM_PAIRS = 1e-4, 4, 10
OURS = {"optimizer": {"lr": LR, "weight_decay": 0.1}, "run": {"max_steps": 1, "precision": "fp32"}}
THEIRS: dict[str, Any] = {
    "learning_rate": LR,
    "lr_scheduler_type": "constant",
    "weight_decay": 0.1,
    "optim": "adamw_torch_fused",
    "train_sampling_strategy": "sequential",
    "num_train_epochs": 1,
    "max_length": None,
    "gradient_checkpointing": False,
    "use_cpu": True,
    "bf16": False,
    "model_init_kwargs": {"dtype": torch.float32},
    "logging_steps": 1,
    "report_to": "none",
    "save_strategy": "no",
    "disable_tqdm": True,
}


class Turns(TrainerCallback):
    """Takes our step before each of TRL's."""

    def __init__(self, our_step: Callable[[int], Any]) -> None:
        self._our_step, self._start = our_step, 0.0
        self.our_losses, self.our_s, self.their_s = list[float](), list[float](), list[float]()

    def on_step_begin(self, args: Any, state: Any, control: Any, **_: Any) -> None:
        start = time.perf_counter()
        self.our_losses.append(self._our_step(state.global_step)[0])
        self._start = time.perf_counter()
        self.our_s.append(self._start - start)

    def on_step_end(self, args: Any, state: Any, control: Any, **_: Any) -> None:
        self.their_s.append(time.perf_counter() - self._start)


def ssft(model: str, rows: Sequence[Row], folder: Path) -> tuple[Turns, list[float]]:
    """Also returns TRL's losses. Texts are sorted by length, so that TRL computes little padding."""
    rows = sorted(rows, key=lambda row: len(row.problem + row.generation))
    texts = [{"prompt": solution_prompt(row.problem), "completion": row.generation} for row in rows]
    (path := folder / "texts.jsonl").write_text("\n".join(map(json.dumps, texts)))
    recipe = check_recipe(SsftRecipe, {**OURS, "model": {"from": model}, "data": [{"path": path}]}, "recipe")
    job = quorum.generator.ssft.train.job(recipe, RunFolder(folder), this_process())
    turns = Turns(lambda step: job.take_step(range(step * TEXTS_PER_STEP, (step + 1) * TEXTS_PER_STEP)))
    config = SFTConfig(str(folder), per_device_train_batch_size=TEXTS_PER_STEP, **THEIRS)
    trainer = SFTTrainer(model, config, train_dataset=Dataset.from_list(texts), callbacks=[turns])
    trainer.train()
    return turns, [line["loss"] for line in trainer.state.log_history if "loss" in line]


def evaluator(model: str, rows: Sequence[Row], folder: Path, *, num_steps: int, pairs_per_pass: int) -> Turns:
    """A step has the ten pairs of one problem."""
    write_rows(rows, path := folder / "samples.jsonl")
    fields = {**OURS, "model": {"from": model}, "data": {"paths": [path], "pairs": NUM_PAIRS}, "loss": {"margin": 1.0}}
    recipe = check_recipe(EvaluatorRecipe, fields, "recipe")
    full = [
        group.id for group in load_training_data(recipe).groups if pairs_of(group, NUM_PAIRS, seed=0)[NUM_PAIRS - 1 :]
    ]
    write_rows((row for row in rows if row.id in full[:num_steps]), path)
    pairs = [
        {
            "prompt": solution_prompt(group.problem),
            "chosen": group.candidates[i].text,
            "rejected": group.candidates[j].text,
        }
        for group in load_training_data(recipe).groups
        for i, j in pairs_of(group, NUM_PAIRS, seed=recipe.seed)
    ]
    job = quorum.evaluator.train.job(recipe, RunFolder(folder), this_process())
    turns = Turns(lambda step: job.take_step([step]))
    config = RewardConfig(
        str(folder),
        per_device_train_batch_size=pairs_per_pass,
        gradient_accumulation_steps=NUM_PAIRS // pairs_per_pass,
        **THEIRS,
    )
    RewardTrainer(model, config, train_dataset=Dataset.from_list(pairs), callbacks=[turns]).train()
    return turns


def main() -> None:
    args = options(
        __doc__,
        what=("ssft", "evaluator"),
        model="HuggingFaceTB/SmolLM2-135M",
        steps=0,
        pairs_per_pass=1,
    )
    rows = sorted(read_rows([data_file(SAMPLES)]), key=lambda row: row.id)[:NUM_ROWS]
    with tempfile.TemporaryDirectory() as folder:
        if args.what == "evaluator":
            turns = evaluator(
                args.model, rows, Path(folder), num_steps=args.steps or 4, pairs_per_pass=args.pairs_per_pass
            )
            print_ratio("train an evaluator on ten pairs", "TRL's RewardTrainer", turns.our_s[1:], turns.their_s[1:])
            return
        distinct = islice({row.id: row for row in rows if row.generation}.values(), (args.steps or 12) * TEXTS_PER_STEP)
        turns, losses = ssft(args.model, list(distinct), Path(folder))
    largest = max(abs(ours / theirs - 1) for ours, theirs in zip(turns.our_losses, losses, strict=True))
    print(f"the losses of {len(losses)} steps differ by at most {largest:.4%}")
    print_ratio("a step of fine-tuning", "TRL's SFTTrainer", turns.our_s[1:], turns.their_s[1:])


if __name__ == "__main__":
    main()
