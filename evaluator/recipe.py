"""The recipe for training an evaluator."""

from pathlib import Path
from typing import Any, Literal, Self

from pydantic import Field, NonNegativeFloat, NonNegativeInt, PositiveFloat, PositiveInt, model_validator

from quorum.config import Section
from quorum.training.settings import BatchSection, LengthSection, TrainingRecipe


class LossSection(Section):
    """The weight of each loss term. Terms with weight 0 are not computed.

    `sequence_contrastive` with `mle` is Eq. 11 of arXiv:2310.10047, `margin` with `mle` Eq. 12, and `cross_entropy`
    with `mle` Eq. 13. The weight of `mle` is their alpha.
    """

    margin: NonNegativeFloat = Field(default=0.0, description="hinge loss on the log scores of pairs (Eq. 8)")
    cross_entropy: NonNegativeFloat = Field(default=0.0, description="-log p(label) of each candidate (Eq. 9)")
    listwise: NonNegativeFloat = Field(
        default=0.0, description="each correct candidate against all incorrect ones of its problem"
    )
    steps: NonNegativeFloat = Field(
        default=0.0, description="-log S(label) after each solution line, if there are step labels"
    )
    sequence_contrastive: NonNegativeFloat = Field(
        default=0.0, description="hinge loss on the log-probabilities of whole solutions (Eq. 10)"
    )
    mle: NonNegativeFloat = Field(default=0.0, description="-log p of the tokens of solutions (Eq. 3)")
    mle_on: Literal["references", "samples"] = Field(
        default="references", description="solutions that `mle` learns: data.references, or the correct samples"
    )
    weight_by_count: bool = Field(
        default=False, description="count a candidate in cross_entropy as often as it was sampled"
    )

    @model_validator(mode="after")
    def _check(self) -> Self:
        if not any((self.margin, self.cross_entropy, self.listwise, self.steps, self.sequence_contrastive)):
            raise ValueError("set a weight above 0 for margin, cross_entropy, listwise, steps or sequence_contrastive")
        return self

    @property
    def compares(self) -> bool:
        """Whether a term compares the candidates of a problem."""
        return bool(self.margin or self.listwise or self.sequence_contrastive)


class EvaluatorDataSection(Section):
    """Graded samples of the generator."""

    paths: tuple[Path, ...] = Field(
        min_length=1,
        description="files or folders of graded samples, {prompt, completion, label} or {prompt, chosen, rejected}",
    )
    references: Path | None = Field(
        default=None,
        description="problems with solutions, for `mle`; if they have the style of the samples, also for step labels",
    )
    limit: PositiveInt | None = Field(default=None, description="maximum number of problems")
    max_candidates: PositiveInt | None = Field(
        default=None, description="maximum number of distinct candidates per problem, half of them correct if possible"
    )
    pairs: PositiveInt = Field(default=10, description="maximum number of (correct, incorrect) pairs per problem")


class WarmupSection(Section):
    """A first task on minimal pairs: tell each token of a correct solution from a wrong one in its place."""

    paths: tuple[Path, ...] = Field(
        default=(), description="problems with solutions, in addition to `data.references` and the correct samples"
    )
    limit: PositiveInt | None = Field(default=None, description="maximum number of solutions")
    epochs: PositiveFloat = Field(default=1.0, description="passes over the solutions; `run` counts only later steps")
    lr: PositiveFloat | None = Field(default=None, description="peak learning rate; that of `optimizer` if unset")
    rivals: bool = Field(
        default=False,
        description="add what the model itself would write instead as wrong tokens; for solutions in one style",
    )


class MergedBatchSection(BatchSection):
    """Number of tokens per step and per forward pass. Tokens that a problem's candidates share count once."""

    merge: bool = Field(
        default=True, description="compute what candidates share only once, if the architecture supports it"
    )


class RankingSection(Section):
    """Choose the checkpoint with the best AUROC within problems on held-out samples."""

    paths: tuple[Path, ...] = Field(
        default=(), description="graded samples of held-out problems; a fifth of `data` is held out if unset"
    )
    limit: PositiveInt = Field(default=200, description="maximum number of problems with right and wrong samples")
    every: PositiveInt | None = Field(default=500, description="steps between validations; null for one at the end")
    patience: PositiveInt | None = Field(
        default=None, description="stop after this many validations without improvement; never if unset"
    )


class EvaluatorRecipe(TrainingRecipe):
    """One run of training an evaluator."""

    data: EvaluatorDataSection = Field(description="graded samples to learn from")
    loss: LossSection = Field(description="weights of the loss terms")
    warmup: WarmupSection | None = Field(default=None, description="learn from minimal pairs before the verdict")
    added_layers: NonNegativeInt = Field(
        default=0, description="freeze the model and train this many new layers on top of it; 2 is enough"
    )
    activated_lora: bool = Field(
        default=False,
        description="let `lora` act only on the verdict prompt, so that the model stays the generator, reads each "
        "solution once, and scores its own samples from its cache",
    )
    program_results: bool = Field(
        default=False,
        description="show the evaluator what each program returns; on in a sequence that self-samples them",
    )
    validation: RankingSection | None = Field(
        default=None, description="choose the best checkpoint; the last one is used if unset"
    )
    batch: MergedBatchSection = Field(default=MergedBatchSection(), description="tokens per step")
    length: LengthSection = Field(default=LengthSection(), description="candidates longer than the context")

    @model_validator(mode="before")
    @classmethod
    def _fill_in_activated(cls, fields: Any) -> Any:
        """Turn on `lora`, and turn off gradient checkpointing, which ignores cached keys and values."""
        if not isinstance(fields, dict) or not fields.get("activated_lora"):
            return fields
        run = fields.get("run")
        if isinstance(run, dict | Section):
            run = {**dict(run), "gradient_checkpointing": False}
        return {**fields, "lora": fields.get("lora") or {}, "run": run}

    @model_validator(mode="after")
    def _check(self) -> Self:
        if self.activated_lora and (self.warmup or self.loss.steps or self.loss.sequence_contrastive or self.loss.mle):
            raise ValueError(
                "`activated_lora` changes only the verdict: use margin, cross_entropy or listwise, without `warmup`"
            )
        if self.activated_lora and self.program_results:
            raise ValueError("`activated_lora` reads a solution as it was written: remove it or `program_results`")
        if self.model.from_ is None:
            raise ValueError("an evaluator starts from an existing model: set `model.from` to the generator's folder")
        if self.added_layers and self.lora is not None:
            raise ValueError("`added_layers` freezes the model, so it cannot have adapters: remove it or `lora`")
        if self.loss.mle and self.loss.mle_on == "references" and self.data.references is None:
            raise ValueError("`loss.mle` learns reference solutions: set `data.references`, or `loss.mle_on: samples`")
        return self

    @property
    def solution_files(self) -> tuple[Path, ...]:
        """The files of problems whose reference solutions the evaluator reads."""
        references = () if self.data.references is None else (self.data.references,)
        return (*references, *(self.warmup.paths if self.warmup else ()))
