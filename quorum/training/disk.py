"""The disk space that a training needs."""

import math
import shutil
from dataclasses import dataclass
from pathlib import Path

from quorum.errors import QuorumError
from quorum.models.loading import DTYPES
from quorum.training.engine import full_shape
from quorum.training.run_folder import NUM_KEPT
from quorum.training.session import Session

GIB = 2**30
STATE_BYTES = 12  # per trained weight in a checkpoint: itself and Adam's two moments, in fp32
NUM_EXPORTS = 2  # with validation: the best model so far, and the one that it has just replaced


@dataclass(frozen=True, slots=True)
class DiskSpace:
    """Bytes on disk when a training has written the most.

    Attributes:
        model: the finished model, which is all that a pipeline keeps.
    """

    checkpoints: int
    exports: int
    model: int

    @property
    def total(self) -> int:
        return self.checkpoints + self.exports + self.model


def disk_space(session: Session, *, num_steps: int) -> DiskSpace:
    """Estimate the disk space of a training. Samples and metrics are not counted."""
    recipe, run = session.recipe, session.settings
    validation = getattr(recipe, "validation", None) or getattr(recipe, "evaluation", None)
    num_validations = 0 if validation is None else math.ceil(num_steps / (validation.every or num_steps))
    num_checkpoints = max(math.ceil(num_steps / run.checkpoint_every), num_validations)
    num_trained = sum(full_shape(each).numel() for each in session.engine.model.parameters() if each.requires_grad)
    weight_bytes = STATE_BYTES + (0 if session.deepspeed is None else session.dtype.itemsize)  # it saves both copies
    model = session.num_parameters * DTYPES[run.save_precision or "fp32"].itemsize
    if session.save_adapters is not None:
        model = num_trained * DTYPES["fp32"].itemsize
    return DiskSpace(
        checkpoints=min(num_checkpoints, NUM_KEPT + 1) * num_trained * weight_bytes,  # old ones go after the new one
        exports=min(num_validations, NUM_EXPORTS) * model,
        model=model,
    )


def check_disk(folder: Path, needed: int) -> None:
    """Refuse a disk that would fill up. What an interrupted run has written counts as free.

    Raises:
        QuorumError: the disk is too small.
    """
    usage = shutil.disk_usage(folder)
    available = usage.free + sum(path.stat().st_size for path in folder.rglob("*") if path.is_file())
    if usage.total and available < needed:  # some network file systems report no size
        raise QuorumError(
            f"{folder}: this training needs {size_text(needed)} of disk space, but only {size_text(available)} are "
            "free. Free some space, choose another disk with -o, or train adapters with the setting `lora`."
        )


def size_text(num_bytes: float) -> str:
    return f"{num_bytes / GIB:,.1f} GiB" if num_bytes >= GIB else f"{math.ceil(num_bytes / 2**20):,} MiB"
