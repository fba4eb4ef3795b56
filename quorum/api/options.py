"""The options for reading, grading, reporting and planning, each declared once with its type, default and help.

Python takes them as keyword arguments. The flags of the commands and the reference pages are made from them. An option
reaches `ReadOptions`, `Policy`, `Goal` or `Rates` if that has a field of the same name.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Annotated, Any, Literal, TypedDict

from quorum.reranking.defaults import DEFAULT_KS, DEFAULT_TOP_NS, PLANNED_KS
from quorum.types import ScoreTransform, StepScore

Kind = Literal["count", "seed", "share", "number", "path", "tool", "pairs"]


@dataclass(frozen=True)
class Flag:
    """How an option appears in the commands. A `Literal` type gives its choices, and `bool` makes it a switch.

    Attributes:
        kind: what the flag takes, if it is not text.
        name: if it is not the option's name with dashes.
        nargs: as in argparse, for several values.
    """

    help: str
    default: Any = None
    metavar: str | None = None
    kind: Kind | None = None
    name: str | None = None
    nargs: Literal["+", "*"] | None = None


@dataclass(frozen=True)
class Option:
    name: str
    type: Any
    flag: Flag

    @property
    def spelling(self) -> str:
        """Its flag. A switch that is on by default starts with `--no-`."""
        negation = "no-" if self.flag.default is True else ""
        return self.flag.name or f"--{negation}{self.name.replace('_', '-')}"


def declared(kind: type) -> dict[str, Option]:
    """The options of one of the classes below, by name."""
    return {name: Option(name, hint.__origin__, hint.__metadata__[0]) for name, hint in kind.__annotations__.items()}


def with_defaults(kind: type, given: Mapping[str, Any]) -> dict[str, Any]:
    """The value of each option of a class."""
    return {name: given.get(name, option.flag.default) for name, option in declared(kind).items()}


def with_options[Value](kind: type[Value], options: Mapping[str, Any]) -> Value:
    """Create a dataclass from the options that it has fields for."""
    names = (each.name for each in fields(kind))  # type: ignore[arg-type]  # no public type stands for a dataclass
    return kind(**{name: options[name] for name in names if name in options})


def reading_flags(given: Mapping[str, Any]) -> tuple[str, ...]:
    """The flags with which another command reads and grades the same samples in the same way."""
    flags: list[str] = []
    for name, option in (declared(Reading) | declared(Grading) | {"limit": declared(SampleOptions)["limit"]}).items():
        value = given.get(name, option.flag.default)
        if value == option.flag.default:
            continue
        if isinstance(value, Mapping):
            flags += [part for key, text in value.items() for part in (option.spelling, f"{key}={text}")]
        elif isinstance(value, bool):
            flags.append(option.spelling)
        elif str(value).startswith("-"):
            flags.append(f"{option.spelling}={value}")
        else:
            flags += [option.spelling, str(value)]
    return tuple(flags)


class Reading(TypedDict, total=False):
    """How files are read."""

    fields: Annotated[
        Mapping[str, str] | None,
        Flag(
            "name of a field in the files, such as problem=question; repeatable, and a dict in Python (default: "
            "common names). step=60 reads one step of a training run, and step=none pools all",
            metavar="OURS=THEIRS",
            kind="pairs",
            name="--field",
        ),
    ]
    importer: Annotated[
        str | None,
        Flag(
            "tool that wrote the files (default: detected); `quorum import --help` lists them",
            metavar="TOOL",
            name="--from",
            kind="tool",
        ),
    ]
    records: Annotated[
        str | None,
        Flag("place of the records in a JSON file with several tables, such as results.base", metavar="PLACE"),
    ]
    step_score: Annotated[
        StepScore, Flag("how the scores of a solution's steps become one score (default: last)", "last")
    ]
    score_transform: Annotated[
        ScoreTransform | None,
        Flag("convert scores outside [0, 1]: sigmoid for raw rewards, or minmax for ratings on a fixed scale"),
    ]
    score: Annotated[
        str | None,
        Flag(
            "use this field of the rows as the score, such as mean_token_prob (default: the evaluator's score)",
            metavar="FIELD",
        ),
    ]
    skip_bad_rows: Annotated[bool, Flag("count bad rows instead of stopping at the first", False)]


class Grading(TypedDict, total=False):
    """How answers are found and compared."""

    percent: Annotated[
        Literal["number", "fraction", "distinct"],
        Flag("whether 50% equals 50, 0.5 or neither (default: number, 50)", "number"),
    ]
    units: Annotated[
        Literal["ignore", "keep"],
        Flag("`ignore` treats `5 cm` and `5` as equal, but not `5 cm` and `5 m` (default: ignore)", "ignore"),
    ]
    list_order: Annotated[
        Literal["ignore", "keep"],
        Flag(
            "`ignore` treats `1, 2` and `2, 1` as equal unless the problem asks for an order (default: ignore)",
            "ignore",
        ),
    ]
    interval_or_tuple: Annotated[
        Literal["either", "interval", "tuple"], Flag("what `(1, 2)` means (default: either)", "either")
    ]
    significant_digits: Annotated[
        int | None,
        Flag("round numbers to D digits before comparing (default: compare exactly)", metavar="D", kind="count"),
    ]
    unfinished_reasoning: Annotated[
        Literal["skip", "read"],
        Flag(
            "whether an answer boxed in reasoning that never ends counts, as when a sampler stops at the first box "
            "(default: skip)",
            "skip",
        ),
    ]
    tolerance: Annotated[
        str | float | None,
        Flag(
            "accept numbers this close to the expected answer: relative, as 2%, or absolute, as 0.01; votes stay "
            "exact (default: none)",
            metavar="T",
        ),
    ]
    references: Annotated[
        str | Path | None,
        Flag(
            "problems whose expected answers are joined to the samples: by the question, or by id unless the "
            "questions differ",
            metavar="FILE",
            kind="path",
        ),
    ]
    last_number: Annotated[bool, Flag("accept only marked answers, not the last number of a text", True)]
    re_extract: Annotated[bool, Flag("extract answers again from rows that have a predicted_answer", False)]


class SampleOptions(Reading, Grading, total=False):
    """How samples are read and graded.

    A script that uses several workers must guard its code with `if __name__ == "__main__":`.
    """

    skip_unlabelled: Annotated[
        bool, Flag("leave out problems without an expected answer (default: stop with an error)", False)
    ]
    limit: Annotated[int | None, Flag("use only the first L problems (default: all)", metavar="L", kind="count")]
    judge: Annotated[
        str | None,
        Flag(
            "model to ask whether an answer equals the expected one, where Quorum cannot decide: a folder, a name on "
            "the Hugging Face hub, or a URL",
            metavar="MODEL",
        ),
    ]
    workers: Annotated[
        int | None, Flag("number of processes (default: one per core, and 1 in Python)", metavar="W", kind="count")
    ]


def several(meaning: str, default: Sequence[int]) -> Flag:
    """A flag for the values of a strategy's parameter that are compared."""
    shown = " ".join(map(str, default))
    return Flag(f"{meaning} (default: {shown})", list(default), metavar="N", kind="count", nargs="+")


K_HELP = "numbers of largest clusters to try in the MajK strategies"
TOP_N_HELP = "numbers of best-scored samples to try in maj1.topn"
SEED = Flag("seed of the random subsets and resamples (default: 0)", 0, kind="seed")


class Estimating(TypedDict, total=False):
    """What reports and comparisons share."""

    k: Annotated[int | Sequence[int], several(K_HELP, DEFAULT_KS)]
    top_n: Annotated[int | Sequence[int], several(TOP_N_HELP, DEFAULT_TOP_NS)]
    seed: Annotated[int, SEED]


class Reporting(Estimating, total=False):
    """What a report measures and shows."""

    strategy: Annotated[
        str | Sequence[str] | None,
        Flag(
            "rows to show, in this order: strategies such as maj1, rr.all, w.rr and w.rr.majk, or pass, majk, "
            "reranker, reranker.cv and recalculated (default: all)",
            metavar="NAME",
            nargs="+",
        ),
    ]
    min_samples: Annotated[int, Flag("leave out problems with fewer samples", 1, metavar="M", kind="count")]
    stopping: Annotated[bool, Flag("also measure how much stopping early and partial scoring would save", False)]


class Comparing(Estimating, total=False):
    """What a comparison measures."""

    strategy: Annotated[
        str | Sequence[str] | None,
        Flag(
            "metrics to compare: strategies such as maj1, rr.all, w.rr and w.rr.majk, or pass, majk, reranker and "
            "reranker.cv (default: all for two runs, the main ones for more)",
            metavar="NAME",
            nargs="+",
        ),
    ]
    n: Annotated[int | None, Flag("samples per problem (default: the most that all runs have)", kind="count")]
    intersection: Annotated[bool, Flag("use only the problems that all runs have", False)]


class Planning(TypedDict, total=False):
    """What a plan aims at, which plans are tried, and what they cost. Without prices, they are compared by tokens."""

    target: Annotated[
        float | None, Flag("accuracy to reach, such as 0.7 (default: that of the full vote)", metavar="A", kind="share")
    ]
    budget: Annotated[
        float | None, Flag("mean tokens per problem that a plan may take", metavar="TOKENS", kind="count")
    ]
    confidence: Annotated[
        float, Flag("confidence of reaching the target (default: 0.95)", 0.95, metavar="C", kind="share")
    ]
    problems: Annotated[
        int | None, Flag("problems in the next run (default: as many as in the files)", metavar="M", kind="count")
    ]
    n: Annotated[
        int | Sequence[int] | None,
        Flag("numbers of samples to consider (default: about 20 of them)", metavar="N", kind="count", nargs="+"),
    ]
    k: Annotated[int | Sequence[int], several(K_HELP, PLANNED_KS)]
    top_n: Annotated[int | Sequence[int], several(TOP_N_HELP, DEFAULT_TOP_NS)]
    seed: Annotated[int, SEED]
    stop: Annotated[
        str | Sequence[str] | None,
        Flag(
            "stopping rules to consider (default: lossless anytime:0.05 budget:0.05 race); --stop alone for none",
            metavar="RULE",
            nargs="*",
        ),
    ]
    reranker: Annotated[bool, Flag("do not try a reranker that learns from the samples", True)]
    generator: Annotated[
        str | None,
        Flag("model that wrote the samples, for serve.yaml (default: as `quorum sample` recorded)", metavar="MODEL"),
    ]
    evaluator: Annotated[str | None, Flag("model that scored the samples, for serve.yaml", metavar="MODEL")]
    price: Annotated[
        float | None, Flag("price of a million generated tokens, in any currency", metavar="P", kind="number")
    ]
    prompt_price: Annotated[
        float | None,
        Flag("price of a million prompt tokens, which are paid for every sample", metavar="P", kind="number"),
    ]
    evaluator_price: Annotated[
        float | None, Flag("price of a million tokens that the evaluator reads", metavar="P", kind="number")
    ]
    speed: Annotated[
        float | None, Flag("tokens per second of the generator, over all parallel requests", metavar="R", kind="number")
    ]
    evaluator_speed: Annotated[
        float | None, Flag("tokens per second of the evaluator; needs --speed", metavar="R", kind="number")
    ]
    free_scores: Annotated[
        bool, Flag("the samples come with their scores, as with a probe that reads its own generator", False)
    ]


class ReportOptions(Reporting, SampleOptions, total=False):
    """All options of `quorum.report`."""


class CompareOptions(Comparing, SampleOptions, total=False):
    """All options of `quorum.compare`."""


class PlanOptions(Planning, SampleOptions, total=False):
    """All options of `quorum.plan`."""
