"""Options that several commands share, and the types of their values."""

import argparse
import json
import math
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast, get_args

from pydantic import NonNegativeInt, PositiveInt

from quorum.answers.policy import Policy
from quorum.api.sample_data import SampleOptions, with_options
from quorum.commands.files import OVERWRITE_HELP
from quorum.errors import InputError
from quorum.reranking.display import names as naming
from quorum.reranking.options import SelectorOptions
from quorum.reranking.selector import SELECTORS, selector_name
from quorum.reranking.strategies import ALIASES, STRATEGIES
from quorum.samples import ReadOptions
from quorum.samples.importers import IMPORTERS
from quorum.samples.rows import SCORE_TRANSFORMS, STEP_SCORES
from quorum.solving.options import OPTIONS, Risk, StrategyName

if TYPE_CHECKING:
    from quorum.models.base_evaluator import BaseEvaluator
    from quorum.models.options import Precision
    from quorum.runs.batches import Backend, Chunk


def positive(text: str) -> int:
    """Argument type: a whole number of at least 1."""
    if (number := int(text)) < 1:
        raise argparse.ArgumentTypeError(f"must be at least 1, got {text}")
    return number


def seed(text: str) -> int:
    """Argument type: a whole number of at least 0."""
    if (number := int(text)) < 0:
        raise argparse.ArgumentTypeError(f"must be at least 0, got {text}")
    return number


def amount(text: str) -> float:
    """Argument type: a finite number of at least 0."""
    number = float(text)
    if not (math.isfinite(number) and number >= 0):
        raise argparse.ArgumentTypeError(f"must be a finite number of at least 0, got {text}")
    return number


def strategy(text: str) -> str:
    """Argument type: the name of a strategy."""
    try:
        return selector_name(text)
    except InputError as error:
        raise argparse.ArgumentTypeError(str(error)) from error


class _AddField(argparse.Action):
    """Collects `--field OURS=THEIRS` in a dict."""

    def __call__(self, parser: object, namespace: argparse.Namespace, values: object, option: object = None) -> None:
        ours, equals, theirs = str(values).partition("=")
        if not (ours and equals and theirs):
            raise InputError(f"--field must be OURS=THEIRS, such as problem=question; got {str(values)!r}.")
        setattr(namespace, self.dest, {**(getattr(namespace, self.dest) or {}), ours: theirs})


def add_field_argument(parser: "argparse.ArgumentParser | argparse._ArgumentGroup", *, more_help: str = "") -> None:
    parser.add_argument(
        "--field",
        dest="fields",
        action=_AddField,
        metavar="OURS=THEIRS",
        help="name of a field in the files, such as problem=question; repeatable (default: common names)" + more_help,
    )


def add_read_arguments(parser: argparse.ArgumentParser) -> None:
    """How files are read."""
    group = parser.add_argument_group("reading")
    group.add_argument(
        "--from",
        dest="importer",
        choices=list(IMPORTERS),
        metavar="TOOL",
        help=f"tool that wrote the files (default: detected): {', '.join(IMPORTERS)}",
    )
    add_field_argument(group, more_help=". step=60 reads one step of a training run, and step=none pools all")
    group.add_argument(
        "--records",
        metavar="PLACE",
        help="place of the records in a JSON file with several tables, such as results.base",
    )
    group.add_argument(
        "--step-score",
        choices=STEP_SCORES,
        default="last",
        help="how the scores of a solution's steps become one score (default: last)",
    )
    group.add_argument(
        "--score-transform",
        choices=SCORE_TRANSFORMS,
        help="convert scores outside [0, 1]: sigmoid for raw rewards, or minmax for ratings on a fixed scale",
    )
    group.add_argument(
        "--score",
        metavar="FIELD",
        help="use this field of the rows as the score, such as mean_token_prob (default: the evaluator's score)",
    )
    group.add_argument("--skip-bad-rows", action="store_true", help="count bad rows instead of stopping at the first")


def add_grade_arguments(parser: argparse.ArgumentParser) -> None:
    """How answers are extracted and compared, and how files are read."""
    group = parser.add_argument_group("answers")
    group.add_argument(
        "--percent",
        choices=("number", "fraction", "distinct"),
        default="number",
        help="whether 50%% equals 50, 0.5 or neither (default: number, 50)",
    )
    group.add_argument(
        "--units",
        choices=("ignore", "keep"),
        default="ignore",
        help="`ignore` treats `5 cm` and `5` as equal (default: ignore)",
    )
    group.add_argument(
        "--list-order",
        choices=("ignore", "keep"),
        default="ignore",
        help="`ignore` treats `1, 2` and `2, 1` as equal (default: ignore)",
    )
    group.add_argument(
        "--interval-or-tuple",
        choices=("either", "interval", "tuple"),
        default="either",
        help="what `(1, 2)` means (default: either)",
    )
    group.add_argument(
        "--significant-digits",
        type=positive,
        metavar="D",
        help="round numbers to D digits before comparing (default: compare exactly)",
    )
    add_tolerance_argument(group)
    group.add_argument(
        "--unfinished-reasoning",
        choices=("skip", "read"),
        default="skip",
        help="whether an answer boxed in reasoning that never ends counts, as when a sampler stops at the first box "
        "(default: skip)",
    )
    group.add_argument(
        "--no-last-number",
        dest="last_number",
        action="store_false",
        help="accept only marked answers, not the last number of a text",
    )
    group.add_argument(
        "--re-extract", action="store_true", help="extract answers again from rows that have a predicted_answer"
    )
    group.add_argument(
        "--references",
        type=Path,
        metavar="FILE",
        help="problems whose expected answers are joined to the samples: by the question, or by id unless the "
        "questions differ",
    )
    add_read_arguments(parser)
    parser.add_argument("--workers", type=positive, metavar="W", help="number of processes (default: one per core)")
    parser.add_argument("--quiet", action="store_true", help="hide progress")


def add_limit_argument(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--limit", type=positive, metavar="L", help="use only the first L problems (default: all)")


def add_unlabelled_argument(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--skip-unlabelled",
        action="store_true",
        help="leave out problems without an expected answer (default: stop with an error)",
    )


def add_choice_arguments(parser: "argparse.ArgumentParser | argparse._ArgumentGroup") -> None:
    """The options of `quorum.reranking.options.SelectorOptions`."""
    for field in fields(SelectorOptions):
        if field.name in OPTIONS:
            add_option(parser, field.name)


def add_size_arguments(parser: "argparse.ArgumentParser | argparse._ArgumentGroup") -> None:
    """The parameters of strategies."""
    add_option(parser, "k")
    add_option(parser, "top_n")


def add_option(parser: "argparse.ArgumentParser | argparse._ArgumentGroup", name: str, **changes: Any) -> None:
    """The flag of one of the `SolverOptions`, with changes to argparse's arguments."""
    option = OPTIONS[name]
    kind: Any = get_args(option.type)[0] if option.default is None else option.type
    parsers = {PositiveInt: positive, NonNegativeInt: seed, Risk: risk, StrategyName: strategy, str: None}
    flag = {"default": option.default, **option.metadata["flag"]}
    switch = argparse.BooleanOptionalAction if option.default is None else "store_true"
    flag |= {"action": switch, "default": None} if kind is bool else {"type": parsers.get(kind, kind)}
    if kind == StrategyName:
        flag["help"] += f". {_strategies_help()}"
    parser.add_argument(f"--{name.replace('_', '-')}", **flag | changes)


def _strategies_help() -> str:
    aliases = {name: f" or {alias}" for alias, name in ALIASES.items()}
    described = [f"{name}{aliases.get(name, '')}: {naming.meaning(name, 0)}" for name in STRATEGIES]
    described += [f"{name}: {selector.description}" for name, selector in SELECTORS.items()]
    return "; ".join([*described, "reranker: a reranker's most probable answer"]).replace("%", "%%")


def add_judge_argument(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--judge",
        metavar="MODEL",
        help="model to ask whether an answer equals the expected one, where Quorum cannot decide: a folder, a name on "
        "the Hugging Face hub, or a URL",
    )


def sample_options(args: argparse.Namespace) -> SampleOptions:
    """How samples are read and graded, from the functions above."""
    return cast(
        SampleOptions, {name: value for name, value in vars(args).items() if name in SampleOptions.__annotations__}
    )


def add_estimate_arguments(
    parser: "argparse.ArgumentParser | argparse._ArgumentGroup", *, ks: Sequence[int], top_ns: Sequence[int]
) -> None:
    """The parameters of strategies when several values are compared, and the seed of the estimates."""
    for option, default, meaning in (
        ("--k", ks, "numbers of largest clusters to try in the MajK strategies"),
        ("--top-n", top_ns, "numbers of best-scored samples to try in maj1.topn"),
    ):
        shown = " ".join(map(str, default))
        parser.add_argument(
            option, type=positive, nargs="+", default=list(default), metavar="N", help=f"{meaning} (default: {shown})"
        )
    parser.add_argument("--seed", type=seed, default=0, help="seed of the random subsets and resamples (default: 0)")


def read_options(args: argparse.Namespace) -> ReadOptions:
    """The values of `add_read_arguments`."""
    return with_options(ReadOptions, vars(args))


def add_tolerance_argument(group: argparse._ActionsContainer) -> None:
    group.add_argument(
        "--tolerance",
        metavar="T",
        help="accept numbers this close to the expected answer: relative, as 2%%, or absolute, as 0.01; votes stay "
        "exact (default: none)",
    )


def policy(args: argparse.Namespace) -> Policy:
    """Which answers are equal, from `add_grade_arguments`."""
    return with_options(Policy, vars(args))


def extraction(args: argparse.Namespace) -> dict[str, bool]:
    """How answers are found in texts, from `add_grade_arguments`."""
    return {"last_number": args.last_number, "re_extract": args.re_extract}


def add_bulk_arguments(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("large jobs")
    group.add_argument(
        "--workers", type=positive, metavar="W", help="number of processes; each loads the model (default: this one)"
    )
    add_backend_argument(group)
    group.add_argument("--num-chunks", type=positive, metavar="C", help="split the job into C chunks, and do only one")
    group.add_argument("--chunk-id", type=seed, metavar="I", help="the chunk to do, from 0; it gets its own file")
    parser.add_argument("--overwrite", action="store_true", help=OVERWRITE_HELP)


def add_backend_argument(parser: "argparse.ArgumentParser | argparse._ArgumentGroup") -> None:
    parser.add_argument(
        "--backend", choices=("local", "ray"), default="local", help="run workers here or on Ray (default: local)"
    )


def uses_workers(args: argparse.Namespace) -> bool:
    """Whether other processes do the work."""
    return args.workers is not None or args.backend == "ray"


def bulk_evaluator(
    args: argparse.Namespace,
    *,
    device: str | None = None,
    precision: "Precision | None" = None,
    calibrated: bool = True,
) -> "BaseEvaluator":
    """The evaluator that the options name. If there are workers, they load its model."""
    from quorum.loading.by_name import engine_name, is_model, load_evaluator

    if not uses_workers(args) or not is_model(args.evaluator):  # without a model, workers get a copy
        return load_evaluator(args.evaluator, device=device, precision=precision, calibrated=calibrated)
    from quorum.loading.workers import WorkerEvaluator

    return WorkerEvaluator(engine_name(args.evaluator, "evaluator"), args.evaluator, device, precision, calibrated)


@contextmanager
def opened_backend(args: argparse.Namespace, *, model: str | None = None, use_gpus: bool = True) -> "Iterator[Backend]":
    """The backend for the options and the model. On a Ray cluster, workers get a GPU each if `use_gpus` is set."""
    if args.backend == "ray":
        from quorum.runs.ray_backend import RayBackend

        yield RayBackend(args.workers, use_gpus=use_gpus)
    elif args.workers is None:
        from quorum.loading.by_name import uses_http
        from quorum.runs.batches import here, in_threads

        yield in_threads if model is not None and uses_http(model) else here
    else:
        from quorum.loading.workers import worker_pool

        with worker_pool(args.workers, model=model, device=getattr(args, "device", None)) as pool:
            yield pool.each


def chunk(args: argparse.Namespace) -> "Chunk | None":
    """The chunk to do; None for the whole job."""
    if args.num_chunks is None and args.chunk_id is None:
        return None
    if args.num_chunks is None or args.chunk_id is None:
        raise InputError("--num-chunks and --chunk-id belong together. Give both.")
    if args.chunk_id >= args.num_chunks:
        raise InputError(f"--chunk-id must be 0 to {args.num_chunks - 1}, got {args.chunk_id}.")
    return args.chunk_id, args.num_chunks


def chunk_output(output: Path, part: "Chunk | None") -> Path:
    """The file of a chunk: `rows-00003-of-00008.jsonl`."""
    if part is None:
        return output
    suffix = "".join(Path(output.stem).suffixes[-1:]) + ".gz" if output.suffix == ".gz" else output.suffix
    return output.with_name(f"{output.name.removesuffix(suffix)}-{part[0]:05}-of-{part[1]:05}{suffix}")


def json_object(text: str) -> dict[str, Any]:
    """Argument type: an object in JSON."""
    try:
        value = json.loads(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"must be JSON, got {text}") from error
    if not isinstance(value, dict):
        raise argparse.ArgumentTypeError(f'must be an object such as {{"min_p": 0.1}}, got {text}')
    return value


def share(text: str) -> float:
    """Argument type: a number above 0 and at most 1."""
    if not 0 < (number := float(text)) <= 1:
        raise argparse.ArgumentTypeError(f"must be above 0 and at most 1, got {text}")
    return number


def risk(text: str) -> float:
    """Argument type: a number between 0 and 1, both excluded."""
    if not 0 < (number := float(text)) < 1:
        raise argparse.ArgumentTypeError(f"must be between 0 and 1, got {text}")
    return number
