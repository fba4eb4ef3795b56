"""What self-sampling adds to a training step, in processor time, for SmolLM2-135M.

    python -m lab.benchmarks.bench_self_sampling [--problems 32]

After a warm-up on reference programs, each step draws a sample for every problem of the batch, runs it, adds it to the
buffers, and learns from these. For comparison, the same step learns only from the references (MLE).
"""

import argparse
import tempfile
import time
from collections import defaultdict
from dataclasses import replace
from functools import partial
from pathlib import Path

import torch

from lab.benchmarks.timing import options, print_ratio
from quorum.config import check_recipe
from quorum.generator.self_sampling import train as trainer
from quorum.generator.self_sampling.exploring import explore, policy
from quorum.generator.self_sampling.recipe import SelfSamplingRecipe
from quorum.generator.self_sampling.train import SelfSamplingRun, epoch_steps, prepare
from quorum.problems.arith import arith_problems
from quorum.programs.pool import worker_pids
from quorum.training.examples import steps_between
from quorum.training.processes import this_process
from quorum.training.run_folder import RunFolder


def main() -> None:
    args = options(__doc__, warm_up=30, steps=5, problems=32, samples=1, max_tokens=120, threads=1, precision="fp32")
    torch.set_num_threads(args.threads)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        run = prepare(recipe(args, folder), RunFolder(folder / "run"), this_process())
        for _, numbers in steps_between(partial(epoch_steps, run), 0, args.warm_up):
            learn(run, numbers, objective="mle")
        times, num_tokens = measure(run, args.warm_up, args.steps)
    print(
        f"{args.problems} problems per step, {args.precision}, {num_tokens / args.steps:,.0f} tokens sampled per step"
    )
    for part, seconds in times.items():
        print(f"{part:<38} {seconds / args.steps * 1000:9.1f} ms per step")
    print_ratio("a step with self-sampling", "a step of MLE", [sum(times.values()) - times["MLE"]], [times["MLE"]])


def recipe(args: argparse.Namespace, folder: Path) -> SelfSamplingRecipe:
    path = folder / "train.jsonl"
    path.write_text("".join(row.to_json() + "\n" for row in arith_problems("train", limit=512)))
    fields = {
        "model": {"from": "HuggingFaceTB/SmolLM2-135M", "attention": "eager"},
        "data": {"path": str(path)},
        "batch": {"problems": args.problems},
        "sampling": {"num_samples": args.samples, "max_tokens": args.max_tokens},
        "run": {"max_steps": 1, "precision": args.precision},
    }
    return check_recipe(SelfSamplingRecipe, fields, "recipe")


def measure(run: SelfSamplingRun, first: int, num_steps: int) -> tuple[dict[str, float], int]:
    """The processor seconds of each part, and the number of sampled tokens. An extra first step does not count."""
    times, num_tokens = defaultdict[str, float](float), 0
    for step, numbers in steps_between(partial(epoch_steps, run), first, first + num_steps + 1):
        if step == first + 1:
            times, num_tokens = defaultdict[str, float](float), 0
        problems = [run.problems[number] for number in numbers]
        start = time.process_time()
        with policy(run.session) as sampler:
            texts = explore(sampler, problems, run.buffers, run.recipe, step=step)
        sampled, in_workers = time.process_time(), worker_s()
        run.buffers.add(texts)
        times["sampling"] += sampled - start
        times["running programs, updating buffers"] += time.process_time() - sampled + worker_s() - in_workers
        times["learning from the buffers"] += learn(run, numbers, objective=run.recipe.objective)
        times["MLE"] += learn(run, numbers, objective="mle")
        num_tokens += sum(len(run.session.tokenizer(text)["input_ids"]) for _, text in texts)
    return times, num_tokens


def learn(run: SelfSamplingRun, numbers: list[int], *, objective: str) -> float:
    """Take one step, and return its processor seconds."""
    start = time.process_time()
    run = replace(run, recipe=run.recipe.model_copy(update={"objective": objective}))
    trainer._take_step(run, [run.problems[number] for number in numbers], 1e-3)
    return time.process_time() - start


def worker_s() -> float:
    """Processor seconds so far of the processes that run programs."""
    return sum(int(Path(f"/proc/{pid}/schedstat").read_text().split()[0]) for pid in worker_pids()) / 1e9


if __name__ == "__main__":
    main()
