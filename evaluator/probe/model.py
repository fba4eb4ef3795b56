"""A probe: a linear function of what a frozen language model caches while it writes or reads a solution.

Training a probe takes seconds, because the model itself stays as it is. If the model is also the generator, scoring a
solution costs nothing beyond sampling it.

Shapes: L layers, F values of a layer; see `mean_values`.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, Self

from safetensors.torch import load_file
from torch import Tensor

from quorum.errors import InputError
from quorum.evaluator.calibration import calibration_of
from quorum.evaluator.generative.reply_evaluator import Calibrate
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.loading import LoadedModel, full_name, load_model, threads_for
from quorum.models.model_folder import PROBE, read_card
from quorum.models.prompts import PromptEncoder, SolutionPrompt, TokenIds, uses_chat
from quorum.models.protocols import Sampler, SamplingParams
from quorum.models.pytorch.reader import Reader
from quorum.models.transformers_engine import KeptValues, TransformersEngine
from quorum.samples.fields.chat import bare_solution


class ValueReader:
    """Reads solutions with a model, and summarizes the values that the model caches for them.

    Args:
        loaded: the model.
        kept: summaries of solutions that the model sampled. These are not read again.
    """

    def __init__(self, loaded: LoadedModel, *, kept: KeptValues | None = None) -> None:
        self.model = loaded.model
        self.reader = Reader(loaded.model)
        self._kept = {} if kept is None else kept
        self._tokenizer = loaded.tokenizer
        self._prompt = SolutionPrompt.from_card(loaded.card)
        self._encoder = PromptEncoder(loaded.tokenizer, chat=uses_chat(loaded.tokenizer, loaded.card))

    def values(self, problem: str, solutions: Sequence[str]) -> list[Tensor | None]:
        """What `mean_values` returns for each solution; None if it is empty or exceeds the context.

        Chat markup and blanks at the end are not read; see `bare_solution`.
        """
        solutions = list(map(bare_solution, solutions))
        prompt = self._encoder.encode(self._prompt.request(problem, ()), SamplingParams()).tokens
        found = {text: self._kept.get((prompt, text)) for text in solutions}
        sequences = {text: prompt + self._tokens(text) for text, values in found.items() if values is None and text}
        fitting = {text: tokens for text, tokens in sequences.items() if self.reader.fits([tokens])}
        if fitting:
            with threads_for(self.model):
                found.update(zip(fitting, self.reader.values(list(fitting.values()), start=len(prompt)), strict=True))
        return [found[text] for text in solutions]

    def _tokens(self, text: str) -> TokenIds:
        return tuple(self._tokenizer(text, add_special_tokens=False)["input_ids"])


class Probe(BaseEvaluator):
    """An evaluator that computes scores from a model's cached values.

    Args:
        values: reads the solutions.
        weights: [2, L, F], in fp32.
        bias: added to the weighted sum, whose sigmoid is the raw score.
        name: shown in reports.
        calibrate: maps raw scores to probabilities; None keeps raw scores.
    """

    name: str

    def __init__(
        self, values: ValueReader, weights: Tensor, bias: float, *, name: str, calibrate: Calibrate | None = None
    ) -> None:
        self.model = values
        self.name = name
        self._weights, self._bias = weights.flatten(), bias
        self._calibrate = calibrate

    @classmethod
    def from_folder(
        cls,
        folder: Path,
        *,
        device: str | None = None,
        precision: str | None = None,
        calibrated: bool = True,
        generator: Sampler | None = None,
    ) -> Self:
        """Load a probe and its model.

        Args:
            device, precision: see `load_model`.
            calibrated: return calibrated probabilities.
            generator: the engine that samples the solutions. If it runs the probe's model, the probe shares it.

        Raises:
            InputError: the model does not exist, or is another one than the probe learned to read.
        """
        card = read_card(folder)
        name = None if card is None else card.probed_model
        if name is None:
            raise InputError(
                f"{folder}: the card does not name the model that this probe reads. Train the probe again."
            )
        if isinstance(generator, TransformersEngine) and full_name(generator.name) == name:
            values = ValueReader(generator.loaded, kept=generator.keep_values())
        else:
            values = ValueReader(load_model(name, device=device, dtype=precision or "auto"))
        tensors = load_file(folder / PROBE)
        shape, expected = tuple(tensors["weights"].shape), _shape(values)
        if shape != expected:
            raise InputError(
                f"{folder}: this probe reads {shape[1]} layers of {shape[2]} values, but {name} has {expected[1]} of "
                f"{expected[2]}. Use the model that it was trained with, or train a new probe."
            )
        calibration = calibration_of(card, name=str(folder)) if calibrated else None
        calibrate = calibration.scores if calibration else None
        return cls(values, tensors["weights"], float(tensors["bias"]), name=str(folder), calibrate=calibrate)

    @property
    def torch_model(self) -> Any:
        return self.model.reader.model

    @property
    def num_tokens(self) -> int:
        """Number of tokens read so far. Solutions that the shared model sampled cost none."""
        return self.model.reader.num_tokens

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """P(correct) of each solution; None if it is empty or exceeds the context."""
        return [
            None if values is None else self._score(values.float().flatten())
            for values in self.model.values(problem, solutions)
        ]

    def _score(self, values: Tensor) -> float:
        raw = float((values @ self._weights + self._bias).sigmoid())
        return raw if self._calibrate is None else self._calibrate(raw)


def _shape(values: ValueReader) -> tuple[int, ...]:
    """The shape of the weights that fit a model."""
    (example,) = values.values("1 + 1", ["2"])
    assert example is not None
    return tuple(example.shape)
