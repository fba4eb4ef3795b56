"""Options that several commands share, and the types of their values.

Functions import what they need, so that the help of a command loads neither the grader nor the readers of files.
"""

import argparse
import json
import math
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, cast, get_args, get_origin

from quorum.api.options import (
    Grading,
    Option,
    Reading,
    SampleOptions,
    declared,
    with_options,
)
from quorum.errors import InputError

if TYPE_CHECKING:
    from quorum.answers.policy import Policy
    from quorum.models.base_evaluator import BaseEvaluator
    from quorum.models.options import Precision
    from quorum.runs.batches import Backend, Chunk
    from quorum.samples import ReadOptions

SAMPLE_OPTIONS = declared(SampleOptions)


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
    from quorum.reranking.selector import selector_name

    try:
        return selector_name(text)
    except InputError as error:
        raise argparse.ArgumentTypeError(str(error)) from error


class _Tools(Collection[str]):
    """The names of the importers, which load only if a tool is named."""

    def __iter__(self) -> Iterator[str]:
        from quorum.samples.importers import IMPORTERS

        return iter(IMPORTERS)

    def __contains__(self, name: object) -> bool:
        return any(name == known for known in self)

    def __len__(self) -> int:
        return sum(1 for _ in self)


class _AddField(argparse.Action):
    """Collects `--field OURS=THEIRS` in a dict."""

    def __call__(self, parser: object, namespace: argparse.Namespace, values: object, option: object = None) -> None:
        ours, equals, theirs = str(values).partition("=")
        if not (ours and equals and theirs):
            raise InputError(f"--field must be OURS=THEIRS, such as problem=question; got {str(values)!r}.")
        setattr(namespace, self.dest, {**(getattr(namespace, self.dest) or {}), ours: theirs})


def add_declared(parser: argparse._ActionsContainer, *options: Option, **changes: Any) -> None:
    """The flags of options from `quorum.api.options`, with changes to argparse's arguments."""
    parsers = {"count": positive, "seed": seed, "share": risk, "number": float, "path": Path}
    for option in options:
        flag = option.flag
        arguments = {"dest": option.name, "default": flag.default, "help": flag.help.replace("%", "%%")}
        if option.type is bool:
            arguments["action"] = "store_false" if flag.default else "store_true"
        elif flag.kind == "pairs":
            arguments |= {"action": _AddField, "metavar": flag.metavar}
        else:
            arguments |= {
                "metavar": flag.metavar,
                "nargs": flag.nargs,
                "choices": _Tools() if flag.kind == "tool" else _choices(option.type),
            }
            arguments["type"] = parsers.get(flag.kind or "")
        parser.add_argument(option.spelling, **arguments | changes)


def _choices(kind: Any) -> tuple[str, ...] | None:
    """The values of a `Literal`, which may be optional."""
    literals = (each for each in (kind, *get_args(kind)) if get_origin(each) is Literal)
    return next(map(get_args, literals), None)


def add_field_argument(parser: argparse._ActionsContainer) -> None:
    """`--field` for files of problems, which have no steps."""
    text = "name of a field in the files, such as problem=question; repeatable (default: common names)"
    add_declared(parser, SAMPLE_OPTIONS["fields"], help=text)


def add_read_arguments(parser: argparse.ArgumentParser) -> None:
    """How files are read."""
    add_declared(parser.add_argument_group("reading"), *declared(Reading).values())


def add_grade_arguments(parser: argparse.ArgumentParser) -> None:
    """How answers are extracted and compared, and how files are read."""
    add_declared(parser.add_argument_group("answers"), *declared(Grading).values())
    add_read_arguments(parser)
    add_declared(parser, SAMPLE_OPTIONS["workers"])
    parser.add_argument("--quiet", action="store_true", help="hide progress")


def add_limit_argument(parser: argparse.ArgumentParser) -> None:
    add_declared(parser, SAMPLE_OPTIONS["limit"])


def add_unlabelled_argument(parser: argparse.ArgumentParser) -> None:
    add_declared(parser, SAMPLE_OPTIONS["skip_unlabelled"])


def add_judge_argument(parser: argparse.ArgumentParser) -> None:
    add_declared(parser, SAMPLE_OPTIONS["judge"])


def add_tolerance_argument(parser: argparse._ActionsContainer) -> None:
    add_declared(parser, SAMPLE_OPTIONS["tolerance"])


def add_choice_arguments(parser: "argparse.ArgumentParser | argparse._ArgumentGroup") -> None:
    """The options of `quorum.reranking.options.SelectorOptions`."""
    from quorum.reranking.options import SelectorOptions
    from quorum.solving.options import OPTIONS

    for field in fields(SelectorOptions):
        if field.name in OPTIONS:
            add_option(parser, field.name)


def add_size_arguments(parser: "argparse.ArgumentParser | argparse._ArgumentGroup") -> None:
    """The parameters of strategies."""
    add_option(parser, "k")
    add_option(parser, "top_n")


def add_option(parser: "argparse.ArgumentParser | argparse._ArgumentGroup", name: str, **changes: Any) -> None:
    """The flag of one of the `SolverOptions`, with changes to argparse's arguments."""
    from pydantic import NonNegativeInt, PositiveInt

    from quorum.solving.options import OPTIONS, Risk, StrategyName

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
    from quorum.reranking.display import names as naming
    from quorum.reranking.selector import SELECTORS
    from quorum.reranking.strategies import ALIASES, STRATEGIES

    aliases = {name: f" or {alias}" for alias, name in ALIASES.items()}
    described = [f"{name}{aliases.get(name, '')}: {naming.meaning(name, 0)}" for name in STRATEGIES]
    described += [f"{name}: {selector.description}" for name, selector in SELECTORS.items()]
    return "; ".join([*described, "reranker: a reranker's most probable answer"]).replace("%", "%%")


def sample_options(args: argparse.Namespace) -> SampleOptions:
    """How samples are read and graded, from the functions above."""
    return cast(
        SampleOptions, {name: value for name, value in vars(args).items() if name in SampleOptions.__annotations__}
    )


def read_options(args: argparse.Namespace) -> "ReadOptions":
    """The values of `add_read_arguments`."""
    from quorum.samples import ReadOptions

    return with_options(ReadOptions, vars(args))


def policy(args: argparse.Namespace) -> "Policy":
    """Which answers are equal, from `add_grade_arguments`."""
    from quorum.answers.policy import Policy

    return with_options(Policy, vars(args))


def extraction(args: argparse.Namespace) -> dict[str, bool]:
    """How answers are found in texts, from `add_grade_arguments`."""
    return {"last_number": args.last_number, "re_extract": args.re_extract}


def add_bulk_arguments(parser: argparse.ArgumentParser) -> None:
    from quorum.commands.files import OVERWRITE_HELP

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
