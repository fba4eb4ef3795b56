"""The recipe of self-training, and methods from the literature as its settings.

Source: the table in section 4 of arXiv:2312.06585, and the papers named below.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Literal, Self, get_args

from pydantic import Field, NonNegativeFloat, NonNegativeInt, PositiveFloat, PositiveInt, model_validator

from quorum.config import Section
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.models import SamplingParams
from quorum.models.options import PromptOptions
from quorum.pipelines.sections import VLLM_HELP, SamplesSection, VllmOptions

Method = Literal[
    "rest-em",
    "rest",
    "rft",
    "star",
    "expert-iteration",
    "raft",
    "iml",
    "rwr",
    "distillation",
    "difficulty-aware",
]

METHODS: Mapping[Method, Mapping[str, Any]] = {
    # ReST-EM, arXiv:2312.06585: at most ten correct samples per problem, always trained from the base model
    "rest-em": {"start": "base", "rounds": 3, "keep": {"per_problem": 10}},
    # ReST, arXiv:2308.08998: one set of samples, and several training runs on better and better subsets
    "rest": {
        "start": "previous",
        "rounds": 3,
        "sample_every": 3,
        "keep": {"per_problem": None, "thresholds": [0.5, 0.7, 0.9]},
    },
    # RFT, arXiv:2308.01825: one round with many samples, keeping one for each way to calculate
    "rft": {
        "start": "base",
        "rounds": 1,
        "sampling": {"num_samples": 100},
        "keep": {"per_problem": None, "distinct": "calculations"},
    },
    # STaR, arXiv:2203.14465: greedy samples; unsolved problems are repeated with the answer as a hint
    "star": {
        "start": "base",
        "rounds": 3,
        "sampling": {"num_samples": 1, "temperature": 0.0},
        "keep": {"per_problem": 1},
        "hint": "{problem} (The answer is {answer}.)",
    },
    # Expert iteration, arXiv:1705.08439: the best sample of each problem
    "expert-iteration": {"start": "previous", "rounds": 3, "keep": {"per_problem": 1, "choose": "best"}},
    # RAFT, arXiv:2304.06767: the best sample of each problem, with some of the problems per round
    "raft": {
        "start": "previous",
        "rounds": 10,
        "problems_per_round": 512,
        "keep": {"per_problem": 1, "choose": "best"},
    },
    # Iterative maximum likelihood, arXiv:1611.00020: all correct samples, with some of the problems per round
    "iml": {"start": "previous", "rounds": 10, "problems_per_round": 512, "keep": {"per_problem": None}},
    # Reward-weighted regression, Peters and Schaal 2007: all samples, weighted by their reward
    "rwr": {
        "start": "previous",
        "rounds": 3,
        "keep": {"per_problem": None, "thresholds": [0.0], "weight_temperature": 1.0},
    },
    # Distillation: samples of another model, `teacher`
    "distillation": {"start": "base", "rounds": 1, "keep": {"per_problem": 10}},
    # DART, arXiv:2407.13690: more samples for harder problems
    "difficulty-aware": {
        "start": "base",
        "rounds": 1,
        "trials": {"by": "proportional", "num_correct": 8, "most_samples": 256},
        "keep": {"per_problem": None},
    },
}
assert set(METHODS) == set(get_args(Method))


def with_method(fields: Any) -> Any:
    """Add the settings of a recipe's `method`. Settings in the recipe itself take precedence."""
    if not isinstance(fields, dict) or fields.get("method") not in METHODS:
        return fields
    return _merge(METHODS[fields["method"]], fields)


def _merge(defaults: Mapping[str, Any], fields: Mapping[str, Any]) -> dict[str, Any]:
    merged = {**defaults, **fields}
    for name, value in defaults.items():
        if isinstance(value, Mapping) and isinstance(fields.get(name), Mapping):
            merged[name] = _merge(value, fields[name])
    return merged


START, KEPT = "start", "kept"  # placeholders in `training` for the model to start from and the samples to learn from
Grading = Literal["text", "program", "tests"]


class RoundSamplesSection(PromptOptions):
    """The samples of a round (the E-step)."""

    num_samples: PositiveInt = Field(default=32, description="samples per problem; with `trials`, per wave")
    temperature: NonNegativeFloat = Field(default=0.7, description="sampling temperature; 0 is greedy")
    top_p: float = Field(default=1.0, gt=0.0, le=1.0, description="nucleus sampling: probability mass to keep")
    top_k: NonNegativeInt = Field(default=40, description="number of most likely tokens to keep; 0 keeps all")
    max_tokens: PositiveInt = Field(default=512, description="maximum length of a sample")
    seed: NonNegativeInt = Field(default=0, description="seed of the samples; each round derives its own")
    examples: Path | None = Field(
        default=None, description="solved problems to put before each problem, in samples and in training"
    )
    problems_per_call: PositiveInt | None = Field(
        default=None, description="problems per batch, which a crash may lose; 32 or more if unset"
    )
    vllm: VllmOptions = Field(default=None, description=VLLM_HELP)

    @model_validator(mode="after")
    def _check(self) -> Self:
        if self.temperature == 0 and self.num_samples > 1:
            raise ValueError("set `num_samples: 1`: at temperature 0, all samples are the same")
        return self

    @property
    def params(self) -> SamplingParams:
        return SamplingParams(self.temperature, self.top_p, self.top_k, self.max_tokens)


class TrialsSection(Section):
    """More samples for harder problems, in waves (arXiv:2407.13690)."""

    by: Literal["uniform", "proportional"] = Field(
        default="uniform",
        description="uniform: the same number of correct samples for every problem; proportional: fewer for easier "
        "problems, by the share of incorrect samples in the first wave",
    )
    num_correct: PositiveInt = Field(default=4, description="correct samples to reach, for the hardest problems")
    most_samples: PositiveInt = Field(default=128, description="maximum number of samples per problem")


class BackTranslationSection(Section):
    """New problems by question back-translation."""

    writer: str = Field(
        description="model that writes questions: folder or Hugging Face name. Train one with `quorum train ssft` and "
        "`fields` that swap problem and solution"
    )
    solutions: Literal["all", "correct"] = Field(
        default="all",
        description="samples to write questions for; an incorrect one can be correct for another question",
    )
    per_problem: PositiveInt = Field(default=2, description="maximum number of different solutions per problem")
    temperature: PositiveFloat = Field(default=0.7, description="sampling temperature of the questions")
    max_tokens: PositiveInt = Field(default=256, description="maximum length of a question")
    num_samples: PositiveInt = Field(default=8, description="samples per new problem")
    agreement: float = Field(
        default=0.5, gt=0.0, le=1.0, description="share of its samples that must give the original solution's answer"
    )

    @property
    def params(self) -> SamplingParams:
        return SamplingParams(self.temperature, max_tokens=self.max_tokens)


class MajoritySection(Section):
    """Labels for problems without an expected answer: the answer that most samples give."""

    agreement: float = Field(
        default=0.5, ge=0.0, le=1.0, description="share of a problem's samples that must give it; else all are wrong"
    )


class KeepSection(Section):
    """Which samples to learn from. The reward of a sample is 1 if it is correct, else 0; or an evaluator's score."""

    evaluator: Path | None = Field(
        default=None, description="model folder of an evaluator whose scores are the rewards"
    )
    thresholds: tuple[float, ...] = Field(
        default=(1.0,), min_length=1, description="minimum reward by round; the last value applies to all later rounds"
    )
    per_problem: PositiveInt | None = Field(
        default=10, description="maximum number of samples per problem; null for all"
    )
    choose: Literal["random", "best"] = Field(
        default="random",
        description="which samples to keep if there are too many: random ones, or those with the best reward",
    )
    distinct: Literal["text", "calculations"] | None = Field(
        default=None, description="keep only one of several samples with the same text or the same calculations"
    )
    weight_temperature: PositiveFloat | None = Field(
        default=None, description="repeat samples in proportion to exp(reward / temperature); null for equal weights"
    )
    seed: NonNegativeInt = Field(default=0, description="seed of random choices")

    @model_validator(mode="before")
    @classmethod
    def _check_thresholds(cls, fields: Any) -> Any:
        """An evaluator's scores are hardly ever 1, so the default threshold would keep nothing."""
        if not isinstance(fields, dict) or fields.get("evaluator") is None or "thresholds" in fields:
            return fields
        if fields.get("choose") != "best":
            raise ValueError("an `evaluator` needs `thresholds` for its scores, for example [0.5]")
        return {**fields, "thresholds": (0.0,)}

    def threshold(self, round_number: int) -> float:
        """The minimum reward in a round, counted from 1."""
        return self.thresholds[min(round_number, len(self.thresholds)) - 1]


class SelfTrainingRecipe(Section):
    """Rounds of sampling, selection and training."""

    method: Method | None = Field(
        default=None, description="method from the literature; other settings take precedence over its own"
    )
    model: str | None = Field(default=None, description="the base model: folder or Hugging Face name")
    supervised: SsftRecipe | None = Field(default=None, description="or a recipe for training the base model")
    teacher: str | None = Field(default=None, description="draw the samples from this model instead of the trained one")
    problems: Path = Field(description="file of problems with expected answers to learn from")
    problems_per_round: PositiveInt | None = Field(
        default=None, description="number of problems per round, taken in turn; all of them if unset"
    )
    rounds: PositiveInt = Field(default=3, description="maximum number of rounds")
    start: Literal["base", "previous"] = Field(
        default="base", description="start each training from the base model or from the previous round's model"
    )
    sample_every: PositiveInt = Field(default=1, description="number of rounds that use the same samples")
    sampling: RoundSamplesSection = Field(default=RoundSamplesSection(), description="the samples of a round")
    trials: TrialsSection | None = Field(default=None, description="draw more samples for harder problems")
    hint: str | None = Field(
        default=None, description="prompt for retrying unsolved problems, with {problem} and {answer}; off if unset"
    )
    back_translation: BackTranslationSection | None = Field(
        default=None, description="also learn from new problems, written by a model for existing samples; off if unset"
    )
    grading: Grading = Field(
        default="text",
        description="what decides whether a sample is correct: text (the answer in it), program (its result), or tests "
        "(the problem's unit tests, which need bubblewrap)",
    )
    majority: MajoritySection | None = Field(
        default=None, description="learn from problems without an expected answer by majority vote; off if unset"
    )
    keep: KeepSection = Field(default=KeepSection(), description="which samples to learn from")
    training: SsftRecipe = Field(
        description="the training of a round, without `model.from`; `data` lists only additional sources"
    )
    validation: SamplesSection | None = Field(
        default=None, description="samples for choosing the best round; if unset, the last round is used"
    )
    patience: PositiveInt | None = Field(
        default=None, description="stop after this many rounds without improvement on `validation`; never if unset"
    )
    test: SamplesSection = Field(description="samples on which all rounds are compared, including a greedy one")
    seen: SamplesSection | None = Field(
        default=None, description="samples of training problems, to measure the gap to the test problems"
    )
    transfer: SamplesSection | None = Field(
        default=None, description="samples of another family of problems, before and after training"
    )
    seed: NonNegativeInt = Field(default=0, description="seed of the statistical tests")

    @model_validator(mode="before")
    @classmethod
    def _fill_in(cls, fields: Any) -> Any:
        return _with_placeholders(with_method(fields))

    @model_validator(mode="after")
    def _check(self) -> Self:
        if (self.model is None) == (self.supervised is None):
            raise ValueError("set exactly one of `model` and `supervised`")
        if self.training.model.from_ != START or self.training.data[0].path != Path(KEPT):
            raise ValueError("training: remove `model.from`, which the rounds set")
        if self.method == "distillation" and self.teacher is None:
            raise ValueError("the method distillation needs a `teacher`")
        if self.patience is not None and self.validation is None:
            raise ValueError("`patience` needs `validation`")
        if self.grading != "text" and any(r and r.validation for r in (self.supervised, self.training)):
            raise ValueError(
                "remove `validation` from the training: it reads answers in text and cannot grade programs"
            )
        if self.trials is not None and self.sampling.temperature == 0:
            raise ValueError("`trials` needs a temperature above 0, so that samples differ")
        if self.majority is not None and (self.trials is not None or self.grading == "tests"):
            raise ValueError("`majority` needs answers and all samples at once. Remove `trials` and `grading: tests`")
        if self.back_translation is not None and (self.grading == "tests" or self.keep.evaluator is not None):
            raise ValueError(
                "`back_translation` does not work with unit tests, which new problems lack, or with an evaluator, "
                "which does not score their samples"
            )
        if self.hint is not None and not ("{problem}" in self.hint and "{answer}" in self.hint):
            raise ValueError("`hint` must contain {problem} and {answer}")
        return self

    @property
    def held_out_files(self) -> tuple[Path, ...]:
        """Problems that must not be learned from."""
        sections = (self.test, self.validation, self.transfer)
        return tuple(section.problems for section in sections if section is not None)


def _with_placeholders(fields: Any) -> Any:
    """Put placeholders for a round's model and samples into the training, and the base model's examples."""
    training = fields.get("training") if isinstance(fields, dict) else None
    if not isinstance(training, dict):
        return fields
    data, model = training.get("data") or [], training.get("model") or {}
    is_there = bool(data) and isinstance(data[0], dict) and data[0].get("path") == KEPT
    filled = {"data": data if is_there else [{"path": KEPT}, *data]}
    if isinstance(model, dict):
        filled["model"] = {"from": START, **model}
    shown = fields.get("supervised") or fields.get("sampling")
    examples = shown.get("examples") if isinstance(shown, dict) else None
    return {**fields, "training": {"examples": examples, **training, **filled}}
