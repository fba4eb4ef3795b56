"""`quorum train`: train a model from a recipe file, or a probe from graded samples."""

import argparse
import contextlib
import importlib
import itertools
import json
import shlex
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from functools import partial
from importlib import resources
from pathlib import Path
from typing import Any

from quorum.commands.files import check_file, check_outputs
from quorum.commands.model_options import add_device_argument
from quorum.commands.options import add_grade_arguments, add_limit_argument, positive, sample_options
from quorum.errors import InputError, unknown
from quorum.reranking.display.numbers import counted
from quorum.terminal import Progress, inert

# name -> (package, recipe class, help). The package's `train` module has `train(recipe, folder, *, overwrite)`,
# and unless it is a pipeline, `job(recipe, folder, process)` for dry runs.
TRAINERS = {
    "ssft": ("quorum.generator.ssft", "SsftRecipe", "a generator on solutions (supervised fine-tuning)"),
    "evaluator": ("quorum.evaluator", "EvaluatorRecipe", "an evaluator on graded samples"),
    "self-sampling": (
        "quorum.generator.self_sampling",
        "SelfSamplingRecipe",
        "a generator on its own correct and partially correct programs",
    ),
    "self-training": (
        "quorum.pipelines.self_training",
        "SelfTrainingRecipe",
        "a generator on its own correct samples, in rounds (ReST-EM, STaR, rejection sampling)",
    ),
    "sequential": (
        "quorum.pipelines.sequential",
        "SequentialRecipe",
        "a generator, an evaluator, and a better generator",
    ),
}

PIPELINES = ("self-training", "sequential")
ENOUGH_PROBLEMS = 200  # for a probe
SAMPLE_WITH = "Solve problems with it: quorum sample problems.jsonl --generator {} --n 16 -o samples.jsonl"
SCORE_WITH = "Score samples with it: quorum score samples.jsonl --evaluator {} -o scored.jsonl"
SHORT_S = 45.0  # nobody needs to know that something takes less
RERANKER = "an evaluator on graded samples in seconds, without a model: it checks the texts and compares them"
PROBE = "an evaluator on graded samples without changing its model, which only reads them once (a probe)"
EXAMPLES = (
    "quorum train ssft --config recipes/arith-ssft.yaml -o runs/generator",
    "quorum train sequential --config math-sequential-8x80gb --dry-run --gpus 8 --gpu-memory 80",
    "quorum train reranker samples.jsonl -o reranker",
    "quorum train probe samples.jsonl --model Qwen/Qwen2.5-7B-Instruct -o runs/probe",
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    subparsers = parser.add_subparsers(dest="trainer", required=True, metavar="TRAINER")
    for name, (_, _, text) in TRAINERS.items():
        _add_recipe_arguments(subparsers.add_parser(name, help=text, description=f"Train {text}."), name)
    probe = subparsers.add_parser("probe", help=PROBE, description=f"Train {PROBE}.")
    probe.add_argument(
        "files", nargs="+", type=Path, metavar="FILE", help=f"graded samples of {ENOUGH_PROBLEMS} problems or more"
    )
    probe.add_argument(
        "--model",
        required=True,
        metavar="MODEL",
        help="model folder or Hugging Face name; ideally the model that wrote the samples",
    )
    probe.add_argument("-o", "--output", type=Path, required=True, metavar="DIR", help="the probe's folder")
    add_limit_argument(probe)
    add_device_argument(probe)

    reranker = subparsers.add_parser("reranker", help=RERANKER, description=f"Train {RERANKER}.")
    reranker.add_argument(
        "files",
        nargs="+",
        type=Path,
        metavar="FILE",
        help="graded samples of 25 problems or more",
    )
    reranker.add_argument("-o", "--output", type=Path, required=True, metavar="FILE", help="the reranker, a JSON file")
    reranker.add_argument(
        "--scores",
        action="extend",
        type=lambda names: names.split(","),
        default=[],
        metavar="FIELDS",
        help="fields with further scores to combine, such as prm,orm; `reward_model_score` is read anyway",
    )
    add_limit_argument(reranker)
    add_grade_arguments(reranker)


def _add_recipe_arguments(parser: argparse.ArgumentParser, trainer: str) -> None:
    is_evaluator = trainer == "evaluator"
    if is_evaluator:
        parser.add_argument("files", nargs="*", type=Path, metavar="FILE", help="graded samples; with --model")
        parser.add_argument("--model", metavar="MODEL", help="model to start from: folder or Hugging Face name")
    parser.add_argument(
        "--config",
        type=Path,
        required=not is_evaluator,
        metavar="FILE",
        help="the recipe: a YAML file, or the name of one that comes with Quorum",
    )
    parser.add_argument(
        "--set",
        dest="overrides",
        action="append",
        default=[],
        metavar="KEY.KEY=VALUE",
        help="change a setting of the recipe, such as optimizer.lr=0.001; repeatable",
    )
    parser.add_argument("-o", "--output", type=Path, metavar="DIR", help="folder of the run; run again to resume")
    parser.add_argument("--overwrite", action="store_true", help="start over (default: resume)")
    parser.add_argument(
        "--gpus",
        type=positive,
        metavar="N",
        help=f"GPUs to use, or processes on a machine without any (default: {'all' if trainer in PIPELINES else 1})",
    )
    if trainer in PIPELINES:
        parser.add_argument(
            "--backend",
            choices=("local", "ray"),
            default="local",
            help="sample and score on this machine, or on the Ray cluster at RAY_ADDRESS (default: local)",
        )
    parser.add_argument(
        "--dry-run",
        action="store_true",
        help="check data and model, and estimate hours, memory per GPU and disk space; needs neither weights nor a GPU",
    )
    parser.add_argument(
        "--gpu-memory",
        type=positive,
        metavar="GB",
        help="with --dry-run: memory of one GPU; names settings that fit if these do not",
    )


def run(args: argparse.Namespace) -> int:
    """Train, or resume an interrupted run, and print the model's folder."""
    if args.trainer == "reranker":
        return _train_reranker(args)
    if args.trainer == "probe":
        return _train_probe(args)
    if args.gpu_memory is not None and not args.dry_run:
        raise InputError("--gpu-memory only works with --dry-run. Add that, or remove it.")
    if args.output is None and not args.dry_run:
        raise InputError("the run needs a folder. Name one with -o, or check the recipe with --dry-run.")
    recipe = _recipe(args)
    return _dry_run(args, recipe) if args.dry_run else _train(args, recipe)


def _recipe(args: argparse.Namespace) -> Any:
    """The recipe with its overrides, and with files in place of named problem sets."""
    from quorum.commands.data import with_problem_sets
    from quorum.config import load_recipe

    package, recipe_name, _ = TRAINERS[args.trainer]
    recipes = importlib.import_module(f"{package}.recipe")
    files, model = getattr(args, "files", []), getattr(args, "model", None)
    if args.config is None:
        if not files or model is None:
            raise InputError("name graded samples and a model (FILE --model MODEL), or a recipe (--config FILE).")
        return with_problem_sets(_default_recipe(args))
    named = {"data.paths": [str(file) for file in files], "model.from": model}
    overrides = [*(f"{place}={json.dumps(value)}" for place, value in named.items() if value), *args.overrides]
    return with_problem_sets(load_recipe(getattr(recipes, recipe_name), recipe_file(args.config), overrides))


def _default_recipe(args: argparse.Namespace) -> Any:
    from quorum.evaluator.defaults import default_recipe
    from quorum.runs.ranks import num_launched

    folder, num_gpus = None if args.overwrite else args.output, args.gpus or num_launched()
    return default_recipe(
        args.files, args.model, args.overrides, folder=folder, num_gpus=num_gpus, gpu_gib=args.gpu_memory
    )


def recipe_file(name: Path) -> Path:
    """A recipe's file. If there is none, `NAME`, `NAME.yaml` and `recipes/NAME.yaml` stand for an installed recipe.

    Raises:
        InputError: a plain name is neither a file nor an installed recipe.
    """
    if (name.exists() and not name.is_dir()) or name.parent not in (Path(), Path("recipes")):
        return name
    installed = {Path(str(file)).stem: file for file in resources.files("quorum.recipes").iterdir()}
    installed = {stem: file for stem, file in installed.items() if file.name.endswith(".yaml")}
    if (stem := name.name.removesuffix(".yaml")) in installed:
        return Path(str(installed[stem]))
    if not name.suffix:
        raise unknown("recipe", stem, sorted(installed))
    return name


def _train(args: argparse.Namespace, recipe: Any) -> int:
    from quorum.models.model_folder import read_card
    from quorum.runs.gpus import using_gpus
    from quorum.runs.ranks import is_first, num_launched, run_on_ranks

    trainer = importlib.import_module(f"{TRAINERS[args.trainer][0]}.train")
    train = partial(trainer.train, recipe, args.output, overwrite=args.overwrite)
    starts_ranks = args.trainer not in PIPELINES and (args.gpus or 1) > 1 and num_launched() == 1
    checks_gpus_itself = args.trainer in PIPELINES and args.gpus is None  # after its data, which is quicker
    with contextlib.nullcontext() if checks_gpus_itself else using_gpus(args.gpus), _cluster(args):
        model = run_on_ranks(train, num_ranks=args.gpus) if starts_ranks else train()
    if is_first():  # torchrun starts several processes
        print(model, flush=True)
        if args.trainer == "evaluator":
            from quorum.commands.trained_evaluator import conclusion
            from quorum.training.run_folder import RunFolder

            print(inert(conclusion(RunFolder(args.output))), file=sys.stderr)
        elif args.trainer != "sequential":  # it names its next commands itself
            card = read_card(model)
            use = SCORE_WITH if card is not None and card.kind == "evaluator" else SAMPLE_WITH
            print(use.format(shlex.quote(str(model))), file=sys.stderr)
    return 0


def _cluster(args: argparse.Namespace) -> contextlib.AbstractContextManager[None]:
    if getattr(args, "backend", None) != "ray":
        return contextlib.nullcontext()
    from quorum.pipelines.workers import using_ray

    return using_ray()


def _dry_run(args: argparse.Namespace, recipe: Any) -> int:
    """Print what each training needs. The exit code is 1 if one does not fit."""
    from quorum.pipelines.dry_run import Training, describe_hours, total_disk, trainings
    from quorum.runs.gpus import num_processes
    from quorum.training.disk import size_text
    from quorum.training.dry_run import describe, describe_fit, estimate

    all_fit, estimates = True, []
    with tempfile.TemporaryDirectory() as folder:
        if args.trainer in PIPELINES:
            counted_trainings = trainings(recipe, Path(folder), num_gpus=args.gpus or num_processes())
        else:
            job = importlib.import_module(f"{TRAINERS[args.trainer][0]}.train").job
            counted_trainings = iter([Training("", job, estimate(job, recipe, num_gpus=args.gpus or 1))])
        for training in counted_trainings:
            estimates.append(training.estimate)
            title = ", ".join(filter(None, (training.section or args.trainer, training.note)))
            print(title, *describe(training.estimate), sep="\n  ", flush=True)
            if args.gpu_memory is not None:
                all_fit &= training.estimate.fits(args.gpu_memory)
                prefix = training.section and f"{training.section}."
                for line in describe_fit(training.make_job, training.estimate, gpu_gib=args.gpu_memory, prefix=prefix):
                    print(f"  {line}", flush=True)
    if args.trainer in PIPELINES:
        print(f"All stages together need {size_text(total_disk(recipe, estimates))} of disk, and room for the samples.")
        print(describe_hours(recipe, estimates))
    return 0 if all_fit else 1


def _train_reranker(args: argparse.Namespace) -> int:
    """Learn from graded samples, and say what that adds to the majority vote."""
    from quorum.api.rerankers import train_with_notes
    from quorum.api.sample_data import sample_files

    check_file(args.output)
    files = sample_files(args.files)
    check_outputs([*files, args.references], args.output)
    reranker, notes = train_with_notes(files, scores=args.scores, progress=not args.quiet, options=sample_options(args))
    reranker.save(args.output)
    for line in (*notes, reranker.summary):
        print(inert(line), file=sys.stderr)
    print(f"Choose answers with it: quorum rerank FILE --evaluator {args.output}", file=sys.stderr)
    print(args.output)
    return 0


def _train_probe(args: argparse.Namespace) -> int:
    """Train a probe, and write the samples with scores from probes that did not learn from their problems."""
    from quorum.api.sample_data import sample_files
    from quorum.evaluator.probe.train import train_probe
    from quorum.evaluator.training.graded_samples import grouped, read_samples
    from quorum.models.model_folder import CARD, PROBE
    from quorum.samples import write_rows

    files, scored = sample_files(args.files), args.output / "scored.jsonl"
    check_outputs(files, scored, args.output / PROBE, args.output / CARD)
    samples = list(read_samples(files))
    groups = grouped(samples)[: args.limit]
    with Progress(len(groups), "problems", doing="reading") as progress:
        trained = train_probe(
            groups,
            args.model,
            args.output,
            device=args.device,
            on_problem=lambda: progress.add(1),
            on_estimate=_print_estimate,
        )
    numbers = defaultdict[str, Iterator[int]](itertools.count)  # several runs may number their samples alike
    write_rows(
        (
            row.model_copy(
                update={"sample": next(numbers[row.id]), "reward_model_score": score, "evaluator": str(args.output)}
            )
            for row, _ in samples
            if (score := trained.held_out.get((row.id, row.generation))) is not None
        ),
        scored,
    )
    notes = [trained.summary]
    if trained.is_useful:
        notes.append(f"Compare it with majority vote: quorum report {scored}")
    if len(groups) < ENOUGH_PROBLEMS:
        notes.append(f"These are only {counted(len(groups), 'problem')}. With more, a probe ranks solutions better.")
    print("\n".join(notes), file=sys.stderr)
    print(args.output)
    return 0


def _print_estimate(seconds: float) -> None:
    if seconds >= SHORT_S:
        unit, size = ("hour", 3600) if seconds >= 2 * 3600 else ("minute", 60)
        left = counted(max(round(seconds / size), 1), unit)
        print(f"Reading the samples takes about {left}.", file=sys.stderr, flush=True)
