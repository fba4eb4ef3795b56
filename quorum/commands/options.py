"""Options that several commands share, and the types of their values."""

import argparse
import math
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, cast

from quorum.answers.policy import Policy
from quorum.api.sample_data import SampleOptions, with_options
from quorum.errors import InputError
from quorum.reranking.display import names as naming
from quorum.reranking.scoring_rules import SCORING_RULES
from quorum.reranking.selector import SELECTORS, selector_name
from quorum.reranking.strategies import ALIASES, DEFAULT_K, DEFAULT_STRATEGY, DEFAULT_TOP_N, STRATEGIES, VOTE
from quorum.samples import ReadOptions
from quorum.samples.importers import IMPORTERS
from quorum.samples.rows import SCORE_TRANSFORMS, STEP_SCORES

if TYPE_CHECKING:
    from quorum.models import Evaluator
    from quorum.models.options import Precision
    from quorum.runs.batches import Backend, Chunk
import json
from typing import Any, get_args

from quorum.models.names import AND
from quorum.models.options import GeneratorOptions, Precision
from quorum.models.speed import DEFAULT_N
from quorum.types import Solutions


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


def add_field_argument(parser: "argparse.ArgumentParser | argparse._ArgumentGroup") -> None:
    parser.add_argument(
        "--field",
        dest="fields",
        action=_AddField,
        metavar="OURS=THEIRS",
        help="name of a field in the files, such as problem=question; repeatable (default: common names)",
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
    add_field_argument(group)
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
        help="convert scores outside [0, 1]: sigmoid for logits, or minmax over all files",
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
    aliases = {name: f" or {alias}" for alias, name in ALIASES.items()}
    described = [f"{name}{aliases.get(name, '')}: {naming.meaning(name, 0)}" for name in STRATEGIES]
    described += [f"{name}: {selector.description}" for name, selector in SELECTORS.items()]
    described.append("reranker: a reranker's most probable answer")
    parser.add_argument(
        "--strategy",
        type=strategy,
        metavar="NAME",
        help=f"how to choose the answer (default: a reranker's most probable answer, {DEFAULT_STRATEGY} with scores, "
        f"else {VOTE}). {'; '.join(described).replace('%', '%%')}",
    )
    add_size_arguments(parser)
    parser.add_argument(
        "--scoring",
        choices=list(SCORING_RULES),
        help="which solutions the evaluator scores: all; exact, until no score can change the answer; lazy, until one "
        "answer is clearly ahead (default: all, and exact for verdicts:MODEL)",
    )
    parser.add_argument(
        "--max-risk",
        type=risk,
        metavar="R",
        help="withhold uncertain answers, so that at most a share R of the answers given is wrong, such as 0.1; needs "
        "a reranker or a calibrated evaluator",
    )


def add_solving_arguments(parser: argparse.ArgumentParser) -> None:
    """The options that `solve` and `serve` share. Those that are not given are None, so that a file can set them."""
    parser.add_argument(
        "--config",
        type=Path,
        metavar="FILE",
        help="YAML file of settings, such as plan/serve.yaml; see docs/serving.md",
    )
    add_generator_argument(parser, required=False)
    parser.add_argument(
        "--evaluator",
        metavar="MODEL",
        help=f"the same, a reranker's file, or none for the majority vote; {ASKING_HELP} (default: embedded with the "
        "embedded generator, otherwise none)",
    )
    add_sampling_arguments(parser, n=None)
    group = parser.add_argument_group("choosing")
    add_choice_arguments(group)
    group.add_argument(
        "--stop",
        metavar="RULE",
        help="stop sampling early: race, once one answer leads, which cancels the running samples; lossless, once "
        "further samples cannot change the answer; anytime:0.05 or budget:0.05, once it is settled with an error of at "
        "most 5%%; or none",
    )
    parser.set_defaults(k=None, top_n=None, seed=None)


SETTINGS = {  # option of `add_solving_arguments` -> its setting in the file
    **{name: name for name in ("generator", "evaluator", "device", "run_code", "method", "rounds")},
    **{name: f"sampling.{name}" for name in GeneratorOptions.model_fields},
    **{name: f"default_{name}" for name in ("n", "strategy", "k", "top_n", "stop", "max_risk", "scoring", "seed")},
}


def setting_overrides(args: argparse.Namespace) -> list[str]:
    """The options of `add_solving_arguments` that were given, as `setting=value`."""
    given = {setting: value for name, setting in SETTINGS.items() if (value := getattr(args, name)) is not None}
    if args.max_risk is not None:
        given.setdefault("default_stop", None)  # they exclude each other, and the command line wins
    return [f"{setting}={json.dumps(value)}" for setting, value in given.items()]


def add_size_arguments(parser: "argparse.ArgumentParser | argparse._ArgumentGroup") -> None:
    """The parameters of strategies."""
    parser.add_argument(
        "--k",
        type=positive,
        default=DEFAULT_K,
        help=f"number of largest clusters that the MajK strategies choose from (default: {DEFAULT_K})",
    )
    parser.add_argument(
        "--top-n",
        type=positive,
        default=DEFAULT_TOP_N,
        metavar="N",
        help=f"number of best-scored samples that vote in maj1.topn (default: {DEFAULT_TOP_N})",
    )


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
    parser.add_argument("--overwrite", action="store_true", help="start over (default: resume an interrupted run)")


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
) -> "Evaluator":
    """The evaluator that the options name. If there are workers, they load its model."""
    from quorum.loading.models import engine_name, is_model, load_evaluator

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
        from quorum.loading.models import is_remote
        from quorum.runs.batches import here, in_threads

        yield in_threads if model is not None and is_remote(model) else here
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


MODEL_HELP = "model folder, Hugging Face name, URL#MODEL of a server, or embedded"
LOCAL_HELP = "local downloads a small open model once, and runs it on this machine"
ASKING_HELP = "verdicts:MODEL, compare:MODEL, programs:MODEL and claims:MODEL (not measured) ask any generator"


class _Models(str):
    """The models given so far, which a default is not."""


class _AddModel(argparse.Action):
    """Joins the models of a repeated option."""

    def __call__(self, parser: object, namespace: argparse.Namespace, values: object, option: object = None) -> None:
        earlier = getattr(namespace, self.dest)
        given = f"{earlier}{AND}{values}" if isinstance(earlier, _Models) else str(values)
        setattr(namespace, self.dest, _Models(given))


def add_generator_argument(parser: argparse.ArgumentParser, *, default: str | None = None, required: bool) -> None:
    shown = f" (default: {default or 'embedded'})" if not required else ""
    parser.add_argument(
        "--generator",
        "--model",
        action=_AddModel,
        default=default,
        required=required,
        metavar="MODEL",
        help=f"{MODEL_HELP}; {LOCAL_HELP}. Repeat it to let several models take turns{shown}",
    )


def add_device_argument(parser: "argparse.ArgumentParser | argparse._ArgumentGroup") -> None:
    parser.add_argument("--device", help="cpu, cuda, cuda:1 or mps (default: a GPU if there is one)")


def add_sampling_arguments(parser: argparse.ArgumentParser, *, n: int | None) -> None:
    """How many samples to draw, and the generator's options. Without `n`, the default depends on the machine."""
    group = parser.add_argument_group("sampling")
    shown = n or f"{DEFAULT_N}, or fewer if the generator is slow on this machine"
    group.add_argument("--n", type=positive, default=n, metavar="N", help=f"samples per problem (default: {shown})")
    for name, field in GeneratorOptions.model_fields.items():
        group.add_argument(f"--{name.replace('_', '-')}", help=field.description, **_ARGUMENTS[name])
    group.add_argument("--seed", type=seed, default=0, help="random seed (default: 0)")
    add_device_argument(group)
    group = parser.add_argument_group("methods")
    group.add_argument(
        "--run-code",
        action="store_true",
        default=None,
        help="let the model calculate: each sample gets a Python interpreter with SymPy and NumPy, in a sandbox",
    )
    group.add_argument(
        "--method",
        metavar="NAME",
        help="independent samples; aggregate, in which each new solution reads several earlier ones; or refine, in "
        "which the best ones are rewritten with the evaluator's critiques (default: independent)",
    )
    group.add_argument(
        "--rounds",
        type=positive,
        metavar="R",
        help="most rounds of N samples for aggregate and refine, including the first (default: 3)",
    )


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


_ARGUMENTS: dict[str, dict[str, Any]] = {
    "prompt": {"metavar": "NAME|FILE"},
    "solutions": {"choices": get_args(Solutions)},
    "system": {"metavar": "TEXT"},
    "chat": {"action": argparse.BooleanOptionalAction},
    "temperature": {"type": amount, "metavar": "T"},
    "top_p": {"type": share, "metavar": "P"},
    "top_k": {"type": seed, "metavar": "K"},
    "min_p": {"type": float, "metavar": "P"},
    "presence_penalty": {"type": float, "metavar": "X"},
    "max_tokens": {"type": positive, "metavar": "T"},
    "extra_body": {"type": json_object, "metavar": "JSON"},
    "precision": {"choices": get_args(Precision)},
}
