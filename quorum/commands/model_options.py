"""The options that name models, and say how they sample and solve."""

import argparse
import json
from pathlib import Path
from typing import Any, get_args

from quorum.commands.options import add_choice_arguments, amount, json_object, positive, seed, share
from quorum.models.names import AND
from quorum.models.options import GeneratorOptions, Precision
from quorum.models.speed import DEFAULT_N
from quorum.types import Solutions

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


def add_solving_arguments(parser: argparse.ArgumentParser) -> None:
    """The options that `solve` and `serve` share. Those that are not given are None, so that a file can set them."""
    parser.add_argument(
        "--config",
        type=Path,
        metavar="FILE",
        help="YAML file of settings, such as plan/serve.yaml; see docs/settings.md",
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
