"""What `test_training_processes.py` runs under torchrun: some trainings, one behind the other, in this process."""

import contextlib
import json
import os
import random
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import quorum.evaluator.train
from quorum.cli import main as quorum_main
from quorum.config import check_recipe
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.generator.self_sampling import train as self_sampling
from quorum.generator.self_sampling.exploring import policy
from quorum.generator.self_sampling.recipe import SelfSamplingRecipe
from quorum.generator.ssft import train as module
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.models.scripted import ScriptedEngine
from quorum.training import logprobs
from quorum.training.run_folder import seed_step
from tests.end_to_end.test_train_sequential import COMMAND, WITH_DEEPSPEED
from tests.sums import program


def train(name: str, *, stage: int, precision: str = "fp32", **changes: Any) -> None:
    fields = {**json.loads(Path("recipe.json").read_text()), **changes}
    zero = {"stage": stage, "stage3_param_persistence_threshold": 0}  # or tiny weights are never sharded
    fields["run"] |= {"deepspeed": {"zero_optimization": zero}, "precision": precision}
    module.train(check_recipe(SsftRecipe, fields, name), Path(name))


def train_evaluator(name: str, *, stage: int, **changes: Any) -> None:
    fields = {**json.loads(Path("evaluator.json").read_text()), **changes}
    fields["run"] |= {"deepspeed": {"zero_optimization": {"stage": stage, "stage3_param_persistence_threshold": 0}}}
    quorum.evaluator.train.train(check_recipe(EvaluatorRecipe, fields, name), Path(name))


def interrupted_after(num_steps: int) -> Any:
    def call(*, seed: int, step: int, rank: int) -> None:
        if step == num_steps:
            raise KeyboardInterrupt
        seed_step(seed=seed, step=step, rank=rank)

    return call


def train_on_own_samples(folder: Path, name: str, *, is_scripted: bool, stage: int | None = None) -> None:
    """Self-sampling by the folder's recipe.json, with DeepSpeed if there is a stage."""
    fields = json.loads((folder / "recipe.json").read_text())
    if stage is not None:
        fields["run"] |= {"deepspeed": {"zero_optimization": {"stage": stage}}}
    setattr(self_sampling, "policy", scripted_policy if is_scripted else policy)  # noqa: B010
    self_sampling.train(check_recipe(SelfSamplingRecipe, fields, name), folder / name)


@contextlib.contextmanager
def scripted_policy(*args: Any, **kwargs: Any) -> Iterator[ScriptedEngine]:
    yield ScriptedEngine(solve)


def solve(prompt: str, seed: int) -> str:
    """The digits of the problem in an order that the seed decides; one time in three with a wrong end."""
    rng = random.Random(seed)
    problem = prompt.partition("Solution:")[0].rpartition("add")[2]
    digits = [int(digit) for digit in re.findall(r"\d", problem)]
    rng.shuffle(digits)
    text = program(digits)
    return text if rng.random() < 2 / 3 else text.rpartition("\n")[0] + "\nanswer=0"


def train_sequential(folder: Path) -> None:
    """The command, with its output in files."""
    rank = os.environ["RANK"]
    with (
        contextlib.chdir(folder),
        Path(f"output{rank}").open("w") as output,
        Path(f"errors{rank}").open("w") as errors,
        contextlib.redirect_stdout(output),
        contextlib.redirect_stderr(errors),
    ):
        assert quorum_main([*COMMAND, *WITH_DEEPSPEED]) == 0


def main() -> None:
    train_sequential(Path("sequential"))
    logprobs.LOGITS_PER_CHUNK = 400 * 150  # so that processes have different numbers of chunks
    for stage in (0, 2, 3):
        train(f"zero{stage}", stage=stage)
    train_evaluator("joint", stage=2)
    train_evaluator("warm", stage=3, added_layers=2, warmup={"limit": 3, "rivals": True}, loss={"cross_entropy": 1.0})
    validation = {"path": "validation.jsonl", "every": 99, "max_tokens": 2}  # one process has nothing to sample
    train("adapters", stage=3, precision="bf16", lora={"rank": 4}, validation=validation)
    setattr(module, "seed_step", interrupted_after(5))  # noqa: B010
    try:
        train("resumed", stage=3)
    except KeyboardInterrupt:
        setattr(module, "seed_step", seed_step)  # noqa: B010
        train("resumed", stage=3)
    train_on_own_samples(Path("self-sampling"), "scripted-zero2", is_scripted=True, stage=2)
    train_on_own_samples(Path("self-sampling"), "zero3", is_scripted=False, stage=3)


if __name__ == "__main__":
    main()
