"""The memory of training: counted at full size, checked against real tensors, and compared with TRL's SFTTrainer.

    python -m lab.benchmarks.bench_training sizes
    python -m lab.benchmarks.bench_training real
    torchrun --nproc-per-node 2 -m lab.benchmarks.bench_training real --stage 3
    python -m lab.benchmarks.bench_training trl

`real` and `trl` train a small model in fp32 on the CPU, with gradient checkpointing. TRL needs `pip install trl`.
"""

import gc
import json
import tempfile
import time
import warnings
from collections.abc import Callable
from pathlib import Path
from typing import Any

import torch

from lab.benchmarks.timing import options
from lab.benchmarks.training_jobs import JOBS, WORD, write_shape
from quorum.config import check_recipe
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.generator.ssft.train import job
from quorum.models.loading import load_tokenizer
from quorum.training.disk import GIB
from quorum.training.dry_run import estimate
from quorum.training.fake_tensors import TensorCounter
from quorum.training.processes import this_process
from quorum.training.run_folder import RunFolder


def main() -> None:
    args = options(
        __doc__,
        what=("sizes", "real", "trl"),
        model="HuggingFaceTB/SmolLM2-135M-Instruct",
        rows=2,
        tokens=256,
        stage=-1,
        lora=False,
    )
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        if args.what == "sizes":
            print_sizes(folder)
        else:
            (check_count if args.what == "real" else compare_with_trl)(small_recipe(args, folder), folder)


def print_sizes(folder: Path) -> None:
    print("| job | GPUs | counted, GiB | at most | seconds |\n| --- | ---: | ---: | ---: | ---: |")
    for sized in JOBS:
        start = time.process_time()
        recipe = sized.recipe(str(write_shape(sized.size, folder / sized.size)), folder)
        gib = estimate(sized.trainer.job, recipe, num_gpus=sized.num_gpus).memory.total / GIB
        print(
            f"| {sized.title} | {sized.num_gpus} | {gib:.1f} | {sized.limit_gib} | {time.process_time() - start:.0f} |"
        )


def small_recipe(args: Any, folder: Path) -> SsftRecipe:
    """One step with `rows` equally long texts per process."""
    num_rows, path = args.rows * this_process().num_ranks, folder / "rows.jsonl"
    path.write_text((json.dumps({"prompt": WORD * 16, "completion": WORD * (args.tokens - 17)}) + "\n") * num_rows)
    zero = {"zero_optimization": {"stage": args.stage, "reduce_bucket_size": 10**7}}
    run = {"max_steps": 1, "precision": "fp32", "gradient_checkpointing": True}
    fields = {
        "model": {"from": args.model},
        "data": [{"path": path}],
        "lora": {} if args.lora else None,
        "batch": {"tokens": 10**6},
        "run": {**run, "deepspeed": None if args.stage < 0 else zero},
    }
    return check_recipe(SsftRecipe, fields, "recipe")


def peak_bytes(work: Callable[[], object]) -> int:
    """The peak of all live tensors of this process during some work."""
    gc.collect()
    with TensorCounter() as counter:
        count_existing()
        work()
    return int(counter.peak)


def count_existing() -> None:
    """Show all existing tensors to the active counter."""
    for tensor in gc.get_objects():
        if type(tensor) in (torch.Tensor, torch.nn.Parameter) and not tensor.is_meta:
            tensor.detach()


def own_step(recipe: SsftRecipe, folder: Path) -> Callable[[], object]:
    """A real step, after a first one that has made the optimizer's state."""
    real = job(recipe, RunFolder(folder), this_process())
    real.take_step(real.steps[0])
    return lambda: real.take_step(real.steps[0])


def check_count(recipe: SsftRecipe, folder: Path) -> None:
    process = this_process()
    real = process.largest(peak_bytes(own_step(recipe, folder)))
    counted = estimate(job, recipe, num_gpus=process.num_ranks).memory
    if process.is_first:
        print(f"real {real / GIB:.3f} GiB, counted {counted.total / GIB:.3f} GiB ({counted.total / real - 1:+.1%})")


def compare_with_trl(recipe: SsftRecipe, folder: Path) -> None:
    ours = peak_bytes(own_step(recipe, folder))
    print(f"Quorum {ours / GIB:.2f} GiB, TRL {trl_peak_bytes(recipe, folder) / GIB:.2f} GiB")


def trl_peak_bytes(recipe: SsftRecipe, folder: Path) -> int:
    """The peak of TRL's second step."""
    from datasets import Dataset
    from transformers import TrainerCallback
    from trl.trainer.sft_config import SFTConfig
    from trl.trainer.sft_trainer import SFTTrainer

    counter = TensorCounter()

    class Measure(TrainerCallback):
        def on_step_end(self, args: Any, state: Any, control: Any, **_: Any) -> None:
            if state.global_step == 1:
                gc.collect()
                counter.__enter__()  # type: ignore[no-untyped-call]
                count_existing()
            else:
                counter.__exit__(None, None, None)  # type: ignore[no-untyped-call]

    rows = [json.loads(line) for line in recipe.data[0].path.read_bytes().splitlines()]
    config = SFTConfig(
        output_dir=str(folder / "trl"),
        max_steps=2,
        per_device_train_batch_size=len(rows),
        max_length=None,
        gradient_checkpointing=True,
        use_cpu=True,
        bf16=False,
        model_init_kwargs={"dtype": torch.float32},
        report_to="none",
        save_strategy="no",
        disable_tqdm=True,
    )
    with warnings.catch_warnings(action="ignore"):
        trainer = SFTTrainer(
            recipe.model.from_ or "",
            config,
            train_dataset=Dataset.from_list(rows),
            processing_class=load_tokenizer(recipe.model.from_ or ""),
            callbacks=[Measure()],
        )
        trainer.train()
    return int(counter.peak)


if __name__ == "__main__":
    main()
