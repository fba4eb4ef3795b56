"""Training the adapters: the frozen model reads each solution once, and steps run only the invocation.

Shapes: R trees, C sequences of a tree, I tokens of the invocation, N frozen nodes.
"""

import contextlib
import hashlib
import shutil
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import Any

import numpy as np
import torch
from safetensors.torch import load_file, save, save_file
from torch import Tensor

from quorum.errors import InputError
from quorum.evaluator.own_reply import ReplyTokens
from quorum.evaluator.verdict import score_of
from quorum.models.loading import full_name
from quorum.models.model_folder import ADAPTERS, MODEL_FILES, check_kind, content_digest, read_card
from quorum.models.prompts import TokenIds, shared_length
from quorum.models.pytorch.batches import logits_at
from quorum.models.pytorch.kv_cache import cache_argument, values_per_token
from quorum.models.pytorch.prefix_cache import cache_of, states_of
from quorum.models.pytorch.reader import unrounded
from quorum.models.pytorch.token_trees import MAX_NODES, ONE_TREE, IntArray, Tree, cost_of, grow, to_rows
from quorum.models.template_date import DAY
from quorum.samples.write import atomic_file
from quorum.training.disk import GIB
from quorum.training.logprobs import override_forward
from quorum.training.models import model_source
from quorum.training.session import Session

MAX_BYTES, MIN_FREE_BYTES = 32 * GIB, 4 * GIB  # beyond these, solutions are read again in each epoch
STORED = torch.bfloat16


def training_tokens(model: str, tokenizer: Any) -> ReplyTokens:
    """The verdict prompts for a generator. Raises InputError for another kind of model."""
    check_kind(Path(model_source(model)), "generator")
    return ReplyTokens(tokenizer, read_card(Path(model_source(model))), today=DAY)


class ActivatedTraining:
    """Keeps the keys and values of each tree in the run's folder, and lays out the passes that attend to them.

    Raises:
        InputError: the model or the stage of ZeRO does not allow this.
    """

    def __init__(self, session: Session, verdict: ReplyTokens) -> None:
        if session.is_sharded:
            raise InputError("activated_lora: each process needs the whole model. Use ZeRO stage 2.")
        self._session, self._verdict, self._cost = session, verdict, cost_of(session.base)
        has_experts = any(weight.ndim > 2 for weight in session.base.parameters())
        if self._cost.max_nodes < MAX_NODES or has_experts:
            raise InputError(
                f"activated_lora: {session.base.config.model_type} models are not supported. Remove this setting."
            )
        self.model = full_name(model_source(session.recipe.model.from_ or ""))
        one, other = verdict.head("1"), verdict.head("x")
        self._prefix = one[: shared_length(one, other)]  # a system prompt or examples, which precede every problem
        is_hashed = Path(self.model).is_dir() and not session.process.is_dry
        self._version = content_digest(Path(self.model), patterns=MODEL_FILES) if is_hashed else self.model
        used = sum(path.stat().st_size for path in session.folder.states.glob("*.safetensors"))
        self._room = (MAX_BYTES - used) // session.process.num_ranks

    def disk_bytes(self, num_tokens: int) -> int:
        config = self._session.base.config
        per_token = values_per_token(config, config.get_text_config().num_hidden_layers) * STORED.itemsize
        return min(MAX_BYTES, num_tokens * per_token)

    def inputs(self, trees: Sequence[Tree]) -> tuple[dict[str, Any], IntArray]:
        """The arguments of a pass, and its flat position for the last node of each sequence, [R, nodes]."""
        session, size = self._session, len(self._verdict.invocation)
        frozen = [grow([tuple(t.tokens[path[:-size]].tolist()) for path in t.paths], cost=ONE_TREE)[0] for t in trees]
        num_cached, most = max(map(len, frozen)), max(len(tree.paths) for tree in trees)
        sees_RCN = np.zeros((len(trees), most, num_cached), dtype=np.bool_)
        places = np.full((len(trees), max(map(len, trees))), -1)
        for row, (tree, before) in enumerate(zip(trees, frozen, strict=True)):
            for number, path in zip(before.members, before.paths, strict=True):
                sees_RCN[row, number, path] = True
                places[row, tree.paths[number][-1]] = (row * most + number + 1) * size - 1
        causal = np.tile(np.kron(np.eye(most), np.tri(size)) > 0, (len(trees), 1, 1))
        sees = np.concatenate([sees_RCN.repeat(size, axis=1), causal], axis=2)[:, None]
        positions_RCI = sees_RCN.sum(axis=2, keepdims=True) + np.arange(size)
        device, dtype = session.process.device, session.dtype
        return {
            "input_ids": torch.tensor([self._verdict.invocation * most] * len(trees), device=device),
            "position_ids": torch.from_numpy(positions_RCI).flatten(1).to(device),
            "attention_mask": torch.from_numpy(~sees).to(device, dtype) * torch.finfo(dtype).min,
            cache_argument(session.base): cache_of(list(map(self._states, frozen)), device=device, dtype=dtype),
        }, places

    def trees(self, problem: str, solutions: Sequence[str]) -> list[Tree]:
        return grow([question.tokens for question in self._verdict.questions(problem, solutions)], cost=self._cost)

    def scores(self, problem: str, solutions: Sequence[str], *, max_tokens: int | None) -> list[float | None]:
        """P(correct) of each solution with the current weights; None if it is too long."""
        session, scores = self._session, {}
        questions = zip(solutions, self._verdict.questions(problem, solutions), strict=True)
        fitting = [text for text, question in questions if len(question.tokens) <= (max_tokens or MAX_NODES)]
        for tree in self.trees(problem, fitting) if fitting else ():
            inputs, places = self.inputs([tree])
            ends_C = torch.from_numpy(places[0, [path[-1] for path in tree.paths]]).to(session.process.device)
            labels_2 = ends_C.new_tensor(self._verdict.audit.first_tokens)
            with session.output_layer.register_forward_hook(partial(unrounded, labels_2)):
                logits_CV = logits_at(session.base, session.output_layer, ends_C, **inputs)
            for member, pair in zip(tree.members, logits_CV[:, labels_2].tolist(), strict=True):
                scores[fitting[member]] = score_of(*pair)
        return [scores.get(text) for text in solutions]

    def save(self, weights: dict[str, Tensor], folder: Path) -> None:
        """Write the adapters as PEFT does."""
        base: Any = self._session.base
        config = replace(base.peft_config["default"], alora_invocation_tokens=list(self._verdict.invocation))
        config.base_model_name_or_path, config.inference_mode = self.model, True
        if isinstance(config.target_modules, set):
            config.target_modules = sorted(config.target_modules)
        config.save_pretrained(folder)
        save_file({name.replace(".default.", "."): weight for name, weight in weights.items()}, folder / ADAPTERS)

    def _states(self, tree: Tree) -> Tensor:
        key = hashlib.sha256(self._version.encode() + tree.tokens.tobytes() + tree.parents.tobytes())
        path = self._session.folder.states / f"{key.hexdigest()[:32]}.safetensors"
        if path.exists():
            return load_file(path)["states"]
        states = self._read(tree)
        if not self._session.process.is_dry:
            path.parent.mkdir(exist_ok=True)
            if states.nbytes <= min(self._room, shutil.disk_usage(path.parent).free - MIN_FREE_BYTES):
                with atomic_file(path) as file:
                    self._room -= file.write(save({"states": states}))
        return states

    def _read(self, tree: Tree) -> Tensor:
        """Each tree is read alone and without dropout, so a resumed run gets the same values."""
        texts = [tuple(tree.tokens[path].tolist()) for path in tree.paths]
        num_shared = min(shared_length(self._prefix, text[:-1]) for text in texts)
        known = [self._prefix_states[..., :num_shared, :]] if num_shared else []
        return self._continued(known, [text[num_shared:] for text in texts]).to("cpu", STORED)

    @cached_property
    def _prefix_states(self) -> Tensor:
        return self._continued([], [self._prefix])

    @torch.no_grad()
    def _continued(self, known: Sequence[Tensor], texts: Sequence[TokenIds]) -> Tensor:
        """The states of at most one known text, followed by those of the tree of its continuations."""
        base: Any = self._session.base
        device, dtype = self._session.process.device, self._session.dtype
        cache = cache_of(known, device=device, dtype=dtype)
        rows = to_rows(grow(texts, cost=ONE_TREE), device=device, dtype=dtype, num_cached=cache.get_seq_length())
        with contextlib.ExitStack() as stack:
            stack.callback(base.train, base.training)
            for layer in base.eval().modules():
                if hasattr(layer, "lora_A"):
                    stack.enter_context(override_forward(layer, layer.base_layer.forward))
            base.base_model(**rows.inputs(), use_cache=True, **{cache_argument(base): cache})
        return states_of(cache, cache.get_seq_length())
