"""The precision of a run on processors with and without instructions for bf16."""

import pytest
import torch

from quorum.training.processes import Process
from quorum.training.session import run_settings
from quorum.training.settings import RunSection


@pytest.mark.parametrize(
    ("has_bf16", "device", "fields", "expected"),
    [
        (False, "cpu", {}, "fp32"),
        (True, "cpu", {}, "bf16"),
        (False, "cuda", {}, "bf16"),
        (False, "cpu", {"precision": "fp32"}, "fp32"),
        (False, "cpu", {"deepspeed": {}}, "bf16"),  # its checkpoints have the precision of the run
    ],
)
def test_bf16_is_replaced_where_it_would_be_slow(
    has_bf16: bool,
    device: str,
    fields: dict[str, object],
    expected: str,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("quorum.training.session.cpu_has_bf16", lambda: has_bf16)
    run = RunSection.model_validate({"max_steps": 1, "precision": "bf16", **fields})
    process = Process(rank=0, num_ranks=1, device=torch.device(device))
    assert run_settings(run, process).precision == expected


def test_defaults_follow_the_hardware() -> None:
    def defaults(process: Process) -> tuple[object, ...]:
        run = run_settings(RunSection(max_steps=1), process)
        return run.precision, run.save_precision, run.gradient_checkpointing

    assert defaults(Process(0, 1, torch.device("cpu"))) == ("fp32", "fp32", False)
    assert defaults(Process(0, 1, torch.device("cuda"), precision="bf16")) == ("bf16", "bf16", True)
    assert defaults(Process(0, 1, torch.device("cuda"), precision="fp32")) == ("fp32", "fp32", True)
