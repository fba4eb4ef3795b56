"""Running the weights in training as an ordinary model, on all processes, and keeping the best ones.

No second copy of the model is loaded, because a large one would not fit beside the first.
"""

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

import torch

from quorum.models.loading import LoadedModel
from quorum.models.model_folder import ModelCard
from quorum.training.run_folder import TrainingState, step_folder
from quorum.training.session import Session, export_weights, update_checkpoint


@contextlib.contextmanager
def live_model(session: Session, *, card: ModelCard | None = None) -> Iterator[LoadedModel]:
    """The weights in training, ready for inference. Every process must call this; see `in_lockstep`."""
    base: Any = session.base
    was_training = base.training
    base.eval()
    torch.cuda.empty_cache()  # engines size their key-value cache by the free memory
    try:
        with torch.no_grad(), session.autocast(), in_lockstep(session):
            yield LoadedModel(base, session.tokenizer, card, "the model in training", session.process.device)
    finally:
        base.train(was_training)
        torch.cuda.empty_cache()


@contextlib.contextmanager
def in_lockstep(session: Session) -> Iterator[None]:
    """Let processes make different numbers of forward passes without gradients, also with sharded weights.

    Under ZeRO-3 a pass needs the weights of all processes. So those that have finished keep running a single token
    until the last one has. All passes must call the whole model, and the block must exchange nothing else.
    """
    if not session.is_sharded or session.process.is_alone:
        yield
        return
    base, process = session.base, session.process

    def announce(*_: object) -> None:
        process.largest(1)

    with base.register_forward_pre_hook(announce, prepend=True):  # before DeepSpeed's, which fetches weights
        yield
    with torch.no_grad():
        while process.largest(0):
            base(input_ids=torch.zeros((1, 1), dtype=torch.long, device=process.device), use_cache=False)


def keep_best(
    session: Session, state: TrainingState, accuracy: float, *, card: Callable[[TrainingState], ModelCard]
) -> TrainingState:
    """Record a validation in the step's checkpoint, and export the weights if they are the best so far."""
    state = state.after_validation(accuracy)
    if state.best_step == state.step:
        export_weights(session, step_folder(session.folder.exports, state.step), card=card(state))
    update_checkpoint(session, state)
    return state
