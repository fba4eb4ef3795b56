"""The recipe for training in sequence."""

from pathlib import Path
from typing import Any, Self

from pydantic import Field, NonNegativeInt, PositiveInt, model_validator

from quorum.config import Section
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.generator.self_sampling.recipe import SelfSamplingRecipe
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.pipelines.sections import SamplesSection
from quorum.training.settings import OptimizerSection

GENERATOR, SAMPLES, VALIDATION_SAMPLES = "generator", "samples", "validation-samples"  # stages that the recipe names
CORRECT = "correct-samples"  # the stage that takes the place of `generator.data` if there is none


class AgainSection(Section):
    """The second training as a generator. Everything else is as in the section `generator`."""

    max_steps: PositiveInt = Field(default=200, description="number of steps; the paper uses about 200")
    optimizer: OptimizerSection = Field(default=OptimizerSection(), description="AdamW and the learning rate")
    seed: NonNegativeInt = Field(default=1, description="seed of the data order; should differ from the generator's")
    validate_every: PositiveInt = Field(default=50, description="steps between validations, if the generator has any")


class SequentialRecipe(Section):
    """Generator, evaluator, generator again; and a control that leaves out the evaluator."""

    generator: SsftRecipe = Field(
        description="the first training as a generator. Without `data` and the length of `run`, there is none: the "
        "sequence starts from `model.from`, and its last training learns that model's correct samples"
    )
    self_sampling: SelfSamplingRecipe | None = Field(
        default=None,
        description="self-sampling after the first training, without `model`. The last training also learns the "
        "correct solutions that it finds, and for programs, `evaluator.program_results` is on by default",
    )
    samples: SamplesSection = Field(description="samples of the generator that the evaluator learns from")
    validation_samples: SamplesSection | None = Field(
        default=None,
        description="samples of the generator for choosing the evaluator's best checkpoint. It is "
        "calibrated on up to `limit` problems of this file that choose no checkpoint of any model",
    )
    evaluator: EvaluatorRecipe = Field(
        description="training of the evaluator, without `model`, `data.paths` and `validation.paths`: it uses the "
        "generator and its samples"
    )
    again: AgainSection = Field(default=AgainSection(), description="the second training as a generator")
    test: SamplesSection = Field(
        description="samples on which the results are compared, including a greedy one; with a `prompt`, the base "
        "model is tested too, and only it sees `examples`"
    )

    @model_validator(mode="before")
    @classmethod
    def _fill_in_stages(cls, fields: Any) -> Any:
        return fill_in_stages(_fill_in_self_sampling(_fill_in_generator(fields)))

    @model_validator(mode="after")
    def _check(self) -> Self:
        check_stages(self.evaluator, validation_samples=self.validation_samples)
        if self.self_sampling is not None and self.self_sampling.model.from_ != GENERATOR:
            raise ValueError("self_sampling: remove `model`. It starts from the generator.")
        if self.self_sampling is not None and self.generator.chat:
            raise ValueError("self-sampling uses no chat template. Remove `generator.chat` or `self_sampling`.")
        if not self.has_ssft and self.generator.model.from_ is None:
            raise ValueError("new weights (`generator.model.architecture`) need solutions in `generator.data`.")
        if not self.has_ssft and self.self_sampling is not None:
            raise ValueError(
                "self-sampling needs reference solutions. Set `generator.data`, or remove `self_sampling`."
            )
        return self

    @property
    def has_ssft(self) -> bool:
        """Whether the generator first learns reference solutions."""
        return self.generator.data[0].path != Path(CORRECT)

    @property
    def held_out_files(self) -> tuple[Path, ...]:
        """Problems that no stage may learn from."""
        validation = () if self.validation_samples is None else (self.validation_samples.problems,)
        return (self.test.problems, *validation)


def _fill_in_generator(fields: Any) -> Any:
    """Without data, the section describes only the last training, whose length is set in `again`."""
    section = fields.get("generator") if isinstance(fields, dict) else None
    if not isinstance(section, dict) or section.get("data") is not None:
        return fields
    run = section.get("run") or {}
    if not isinstance(run, dict) or run.get("max_steps") or run.get("epochs") or section.get("optimizer"):
        raise ValueError(
            "the setting `generator.data` is missing. To skip SSFT, also remove `generator.optimizer` and the length "
            "of `generator.run`; `again` has those of the last training"
        )
    filled = {"data": [{"path": CORRECT}], "run": {**run, "max_steps": 1}, "optimizer": {}}
    return {**fields, "generator": {"length": {"skip_too_long": True}, **section, **filled}}


def _fill_in_self_sampling(fields: Any) -> Any:
    """Start it from the generator. If it writes programs, the evaluator reads their results."""
    section = fields.get("self_sampling") if isinstance(fields, dict) else None
    if not isinstance(section, dict) or not isinstance(fields.get("evaluator"), dict):
        return fields
    evaluator = {"program_results": section.get("solutions") != "words", **fields["evaluator"]}
    return {**fields, "self_sampling": {"model": {"from": GENERATOR}, **section}, "evaluator": evaluator}


def fill_in_stages(fields: Any) -> Any:
    """Name the stages that give the evaluator its model and samples."""
    evaluator = fields.get("evaluator") if isinstance(fields, dict) else None
    if not isinstance(evaluator, dict):
        return fields
    data, validation = evaluator.get("data") or {}, evaluator.get("validation")
    evaluator = {"model": {"from": GENERATOR}, **evaluator}
    if isinstance(data, dict):
        evaluator["data"] = {"paths": [SAMPLES], **data}
    if isinstance(validation, dict):
        evaluator["validation"] = {"paths": [VALIDATION_SAMPLES], **validation}
    return {**fields, "evaluator": evaluator}


def check_stages(evaluator: EvaluatorRecipe, *, validation_samples: SamplesSection | None) -> None:
    """Refuse an evaluator that uses another model or other samples.

    Raises:
        ValueError: for pydantic.
    """
    if evaluator.model.from_ != GENERATOR:
        raise ValueError("evaluator: remove `model`. The evaluator starts from the generator.")
    if evaluator.activated_lora:
        raise ValueError(
            "evaluator: remove `activated_lora`. It leaves the generator as it is, so there is no sequence."
        )
    if evaluator.data.paths != (Path(SAMPLES),):
        raise ValueError("evaluator: remove `data.paths`. The evaluator learns from `samples`.")
    if evaluator.validation is None:
        return
    if evaluator.validation.paths != (Path(VALIDATION_SAMPLES),):
        raise ValueError("evaluator: remove `validation.paths`. The evaluator is validated on `validation_samples`.")
    if validation_samples is None:
        raise ValueError("`evaluator.validation` needs `validation_samples`. Set both or neither.")
