"""The options that name models, and say how they sample and solve."""

import argparse
import json
from pathlib import Path
from typing import Any, get_args

from quorum.commands.options import add_option, amount, json_object, positive, seed, share
from quorum.loading.local import LOCAL
from quorum.models.names import AND
from quorum.models.options import GeneratorOptions, Precision
from quorum.solving.options import OPTIONS
from quorum.types import Solutions

MODEL_HELP = "model folder, Hugging Face name, or URL#MODEL of a server"
LOCAL_HELP = "local downloads a small open model once, and runs it on this machine"
GGUF_HELP = "FILE.gguf and OWNER/NAME-GGUF:QUANT run in llama.cpp"
ASKING_HELP = "verdicts:MODEL, compare:MODEL and programs:MODEL (not measured) ask any generator"


class _Models(str):
    """The models given so far, which a default is not."""


class _AddModel(argparse.Action):
    """Joins the models of a repeated option."""

    def __call__(self, parser: object, namespace: argparse.Namespace, values: object, option: object = None) -> None:
        earlier = getattr(namespace, self.dest)
        given = f"{earlier}{AND}{values}" if isinstance(earlier, _Models) else str(values)
        setattr(namespace, self.dest, _Models(given))


def add_generator_argument(parser: argparse.ArgumentParser, *, default: str | None = None, required: bool) -> None:
    shown = f" (default: {default or LOCAL})" if not required else ""
    parser.add_argument(
        "--generator",
        action=_AddModel,
        default=default,
        required=required,
        metavar="MODEL",
        help=f"{MODEL_HELP}; {LOCAL_HELP}; {GGUF_HELP}. Repeat it to let several models take turns{shown}",
    )


def add_device_argument(parser: "argparse.ArgumentParser | argparse._ArgumentGroup") -> None:
    add_option(parser, "device")


def add_sampling_arguments(parser: argparse.ArgumentParser, *, n: int | None) -> None:
    """How many samples to draw, and the generator's options. Without `n`, the default depends on the machine."""
    group = parser.add_argument_group("sampling")
    add_option(group, "n", **({"default": n, "help": f"samples per problem (default: {n})"} if n else {}))
    for name, field in GeneratorOptions.model_fields.items():
        group.add_argument(f"--{name.replace('_', '-')}", help=field.description, **_ARGUMENTS[name])
    _add_options(group, but="n")
    _add_options(parser.add_argument_group("methods"))


def _add_options(group: "argparse._ArgumentGroup", *, but: str = "") -> None:
    for name, option in OPTIONS.items():
        if option.metadata.get("group") == group.title and name != but:
            add_option(group, name)


def add_solving_arguments(parser: argparse.ArgumentParser) -> None:
    """The options that `solve` and `serve` share. Those that are not given are None, so that a file can set them."""
    parser.add_argument(
        "--config",
        type=Path,
        metavar="FILE",
        help="YAML file of settings, such as plan/serve.yaml",
    )
    add_generator_argument(parser, required=False)
    parser.add_argument(
        "--evaluator",
        metavar="MODEL",
        help=f"the same, a reranker's file, or none for the majority vote; {ASKING_HELP} (default: local for that "
        "generator, otherwise none)",
    )
    add_sampling_arguments(parser, n=None)
    _add_options(parser.add_argument_group("choosing"))
    parser.set_defaults(**dict.fromkeys(OPTIONS))


def setting_overrides(args: argparse.Namespace) -> list[str]:
    """The options of `add_solving_arguments` that were given, as `setting=value`."""
    from quorum.server.settings import SETTINGS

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
