"""`quorum export`: convert samples to another tool's format, or choose training data from them."""

import argparse
import math
import re
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from quorum.commands.files import check_outputs, print_counts
from quorum.commands.grade import read_graded
from quorum.commands.options import (
    add_grade_arguments,
    add_judge_argument,
    add_read_arguments,
    positive,
    read_options,
    seed,
)
from quorum.errors import InputError
from quorum.reranking.display.numbers import counted
from quorum.samples import ReadCounts, Row, read_rows
from quorum.samples.exports import (
    ANY,
    EXPORTERS,
    TRAINING_FORMATS,
    Bounds,
    TrainingOptions,
    prompt_of,
    reasoning_of,
    seed_files,
    write_training_data,
)
from quorum.terminal import with_progress

OWN_PROMPT = "the samples were drawn with your own prompt, which is left out. To write it, name it with --prompt."
REASONING = (
    "the replies start with their reasoning. Some chat templates, such as DeepSeek-R1's, drop it in other trainers; to "
    "keep it, add --template MODEL."
)
EXAMPLES = (
    "quorum export samples.jsonl --to preferences -o pairs.jsonl",
    "quorum export samples.jsonl --to sft --prefer shortest --pass-rate :0.9 -o sft.jsonl",
    "quorum export samples.jsonl --to nemo-skills -o exported",
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="sample files, folders, or - for stdin")
    formats = {name: exporter.description for name, exporter in EXPORTERS.items()}
    formats |= {name: training.description for name, training in TRAINING_FORMATS.items()}
    descriptions = "; ".join(f"{name}: {description}" for name, description in formats.items())
    parser.add_argument(
        "--to",
        choices=list(formats),
        default="canonical",
        metavar="FORMAT",
        help=f"{descriptions} (default: canonical)",
    )
    parser.add_argument("-o", "--output", type=Path, help="file, or folder for nemo-skills (default: stdout)")
    _add_training_arguments(parser)


def _add_training_arguments(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("training data", f"for {', '.join(TRAINING_FORMATS)}; samples are graded first")
    group.add_argument(
        "--per-problem",
        type=positive,
        default=4,
        metavar="K",
        help="most records per problem; for kto, of each label (default: 4)",
    )
    group.add_argument(
        "--pick",
        choices=("hardest", "random"),
        default="hardest",
        help="incorrect samples to take first: those with the best score or the most frequent answer, or any "
        "(default: hardest)",
    )
    group.add_argument(
        "--prefer",
        choices=("random", "shortest", "best"),
        default="random",
        help="correct samples to take first: any, the shortest that show their work, or those with the best score "
        "(default: random)",
    )
    group.add_argument(
        "--length",
        type=_bounds,
        default=ANY,
        metavar="MIN:MAX",
        help="use only samples of so many characters, with their reasoning, such as 100:4000 or :4000",
    )
    group.add_argument(
        "--pass-rate",
        type=_shares,
        default=ANY,
        metavar="MIN:MAX",
        help="use only problems with this share of correct samples, such as 0.1:0.9 or :0.5",
    )
    group.add_argument("--metadata", action="store_true", help="add id, expected_answer and scores to each record")
    group.add_argument("--seed", type=seed, default=0, help="seed of random choices (default: 0)")
    group.add_argument(
        "--prompt",
        metavar="NAME|FILE",
        help="prompt to write, as in `quorum sample` (default: the one that a sample's `prompt` names, or only the "
        "problem)",
    )
    group.add_argument(
        "--template",
        metavar="MODEL",
        help="write texts in this model's chat template instead of messages; keeps reasoning that the template would "
        "drop in training",
    )
    add_grade_arguments(parser)
    add_judge_argument(parser)


def _bounds(text: str) -> Bounds:
    """Argument type: `MIN:MAX`, of which either may be left out."""
    match = re.fullmatch(r"(\d*\.?\d+)?:(\d*\.?\d+)?", text)
    if match is None:
        raise argparse.ArgumentTypeError(f"must be MIN:MAX, MIN: or :MAX; got {text!r}")
    low, high = float(match[1] or 0), float(match[2] or math.inf)
    if low > high:
        raise argparse.ArgumentTypeError(f"MIN must be at most MAX; got {text!r}")
    return low, high


def _shares(text: str) -> Bounds:
    """Argument type: the same, from 0 to 1."""
    bounds = _bounds(text)
    if any(1 < bound < math.inf for bound in bounds):
        raise argparse.ArgumentTypeError(f"must be shares from 0 to 1, such as 0.1:0.9; got {text!r}")
    return bounds


def run(args: argparse.Namespace) -> int:
    check_outputs([*args.files, args.references], args.output, *(seed_files(args.output) if args.output else ()))
    counts = ReadCounts()
    if args.to in TRAINING_FORMATS:
        from quorum.models.prompts import SolutionPrompt
        from quorum.problems.templates import PROMPTS, PYTHON_TOOL

        known = [SolutionPrompt.from_name(name) for name in PROMPTS]

        options = TrainingOptions(
            per_problem=args.per_problem,
            pick=args.pick,
            prefer=args.prefer,
            length=args.length,
            pass_rate=args.pass_rate,
            metadata=args.metadata,
            seed=args.seed,
            template=SolutionPrompt.from_name(args.prompt or "problem").chat,
            prompts={} if args.prompt else {prompt.label(is_chat=True): prompt.chat for prompt in known},
            tools=[PYTHON_TOOL],
            **({} if args.template is None else _renderers(args.template)),
        )
        notes: set[str] = set()
        rows = _noting(read_graded(args, counts), options, notes, has_prompt=bool(args.prompt))
        num_records, num_problems = write_training_data(rows, args.output, TRAINING_FORMATS[args.to], options)
        source = f" from {counted(num_problems, 'problem')}"
        for note in sorted(notes):
            print(f"note: {note}", file=sys.stderr)
    else:
        _check_no_training_options(args)
        rows = read_rows(args.files, options=read_options(args), counts=counts, one_step=True)
        num_records, source = EXPORTERS[args.to].write(with_progress(rows), args.output), ""
    print_counts(counts)
    print(f"{counted(num_records, 'record')}{source} written as {args.to}", file=sys.stderr)
    return 0


def _noting(rows: Iterable[Row], options: TrainingOptions, notes: set[str], *, has_prompt: bool) -> Iterator[Row]:
    """The rows. What their records may lose is added to `notes`."""
    for row in rows:
        if not has_prompt and (prompt := prompt_of(row)) is not None and prompt not in options.prompts:
            notes.add(OWN_PROMPT)
        if options.render is None and reasoning_of(row):
            notes.add(REASONING)
        yield row


def _renderers(model: str) -> dict[str, Any]:
    """The functions of `TrainingOptions` that put messages into a model's chat template, as trainers expect texts.

    They add the tokenizer's own first token themselves, and end-of-sequence unless the reply ends with it.
    """
    from quorum.models.loading import load_tokenizer
    from quorum.models.replies import chat_texts, turn_texts

    tokenizer = load_tokenizer(model)
    if not tokenizer.chat_template:
        raise InputError(f"{model}: the model has no chat template. Leave out --template.")
    added = tokenizer.bos_token if tokenizer.bos_token_id in tokenizer("")["input_ids"] else ""

    def trimmed(prompt: str, reply: str) -> tuple[str, str]:
        before, end, _ = reply.rpartition(tokenizer.eos_token)
        return prompt.removeprefix(added), before + end or reply

    return {
        "render": lambda question, *reply: trimmed(*chat_texts(tokenizer, [("user", question)], *reply)),
        "render_turn": lambda *turn: trimmed(*turn_texts(tokenizer, *turn)),
    }


def _check_no_training_options(args: argparse.Namespace) -> None:
    """Refuse options that would have no effect, because the rows are neither graded nor chosen."""
    training, reading = argparse.ArgumentParser(), argparse.ArgumentParser()
    _add_training_arguments(training)
    add_read_arguments(reading)
    harmless = {*vars(reading.parse_args([])), "workers", "quiet"}
    for name, default in vars(training.parse_args([])).items():
        if name not in harmless and getattr(args, name) != default:
            option = f"--{'no-' if default is True else ''}{name.replace('_', '-')}"
            raise InputError(f"{option} only works with --to {', '.join(TRAINING_FORMATS)}. Remove it.")
