"""TRL's trainers accept exported samples and the reward function. TRL is not a dependency: `pip install trl`.

Each trainer takes two steps with a tiny model.
"""

import copy
import gzip
from pathlib import Path
from typing import Any

import pytest

from quorum import report
from quorum.cli import main
from quorum.demo import DEMO_SAMPLES
from quorum.rewards import correct
from tests.tiny_models import tiny_model, tiny_tokenizer

trl = pytest.importorskip("trl")
pytestmark = pytest.mark.filterwarnings("default")
TEMPLATE = (
    "{% for message in messages %}{{ message.role }}: {{ message.content }}\n{% endfor %}"
    "{% if add_generation_prompt %}assistant: {% endif %}"
)


def config(kind: str, folder: Path, **options: Any) -> Any:
    return getattr(trl, f"{kind}Config")(
        output_dir=str(folder / kind),
        max_steps=2,
        per_device_train_batch_size=2,
        report_to="none",
        use_cpu=True,
        bf16=False,
        save_strategy="no",
        logging_steps=1,
        **options,
    )


@pytest.fixture
def model() -> dict[str, Any]:
    tokenizer = tiny_tokenizer()
    tokenizer.chat_template = TEMPLATE
    return {"model": tiny_model(tokenizer=tokenizer, max_position_embeddings=2048), "processing_class": tokenizer}


@pytest.mark.parametrize(("to", "kind"), [("preferences", "DPO"), ("sft", "SFT"), ("kto", "KTO")])
def test_trainers_accept_exported_samples(to: str, kind: str, model: dict[str, Any], tmp_path: Path) -> None:
    from datasets import load_dataset

    samples, data = tmp_path / "samples.jsonl", tmp_path / "data.jsonl"
    samples.write_bytes(b"".join(gzip.decompress(DEMO_SAMPLES.read_bytes()).splitlines(keepends=True)[: 8 * 16]))
    assert main(["export", str(samples), "--to", to, "--metadata", "-o", str(data)]) == 0
    dataset = load_dataset("json", data_files=str(data), split="train", cache_dir=str(tmp_path / "cache"))
    reference = {} if kind == "SFT" else {"ref_model": copy.deepcopy(model["model"])}
    trainer = getattr(trl, f"{kind}Trainer")(**model, **reference, args=config(kind, tmp_path), train_dataset=dataset)
    trainer.train()
    assert trainer.state.global_step == 2


def test_grpo_uses_the_reward_function(model: dict[str, Any], tmp_path: Path) -> None:
    from datasets import Dataset

    question = "Tom has 3 boxes with 12 pens each. How many pens does Tom have?"
    for prompt in (f"Problem: {question}\nSolution:\n", [{"role": "user", "content": question}]):
        trainer = trl.GRPOTrainer(
            **model,
            args=config("GRPO", tmp_path, num_generations=2, max_completion_length=64, log_completions=True),
            train_dataset=Dataset.from_list([{"prompt": prompt, "answer": "36"}] * 4),
            reward_funcs=correct,
        )
        trainer.train()
        logged = [log["rewards/correct/mean"] for log in trainer.state.log_history if "rewards/correct/mean" in log]
        assert len(logged) == 2
        assert all(0 <= reward <= 1 for reward in logged)
        assert [step.reward for step in report(tmp_path / "GRPO").training.steps] == logged
