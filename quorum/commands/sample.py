"""`quorum sample`: sample solutions of problems, one row per sample."""

import argparse
import itertools
import os
import shlex
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorum.commands.files import OUTPUT_HELP, check_file, check_outputs
from quorum.commands.help import reword
from quorum.commands.model_options import add_generator_argument, add_sampling_arguments
from quorum.commands.options import (
    add_bulk_arguments,
    add_limit_argument,
    add_tolerance_argument,
    chunk,
    chunk_output,
    opened_backend,
    positive,
    uses_workers,
)
from quorum.errors import InputError, QuorumError
from quorum.reranking.display.numbers import counted
from quorum.terminal import Progress, inert

if TYPE_CHECKING:
    from quorum.generator.batch import SamplingPlan
    from quorum.generator.tally import SampleTally
    from quorum.models import Completion
    from quorum.models.base_sampler import BaseSampler
    from quorum.models.options import GeneratorOptions
    from quorum.problems import ProblemRow
    from quorum.reranking.stopping import VoteStop
    from quorum.samples import Row
    from quorum.types import Solutions

EXAMPLES = (
    "quorum sample problems.jsonl --generator local --n 8 -o samples.jsonl",
    "quorum sample problems.jsonl --generator http://127.0.0.1:8000 -o samples.jsonl",
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("problems", type=Path, nargs="+", metavar="PROBLEMS", help="files from `quorum data`")
    parser.add_argument("-o", "--output", type=Path, required=True, metavar="FILE", help=OUTPUT_HELP)
    add_generator_argument(parser, required=True)
    add_limit_argument(parser)
    add_sampling_arguments(parser, n=64)
    reword(
        parser,
        "--method",
        "independent samples; aggregate, in which each new solution reads several earlier ones; or refine, in which "
        "the generator criticizes the best ones and rewrites them (default: independent)",
    )
    parser.add_argument("--greedy", action="store_true", help="add one greedy sample per problem")
    parser.add_argument(
        "--examples",
        type=Path,
        metavar="FILE",
        help="solved problems to put into each prompt, or `embedded` for four that ship with Quorum",
    )
    parser.add_argument(
        "--keep-fields", metavar="A,B", help='problem fields to copy into the rows; "" for none (default: all)'
    )
    parser.add_argument(
        "--batch",
        type=positive,
        metavar="B",
        help="problems per batch of the model (default: 32, or enough for 512 samples)",
    )
    parser.add_argument(
        "--stop",
        metavar="RULE",
        help="stop early on problems with a clear majority: lossless, anytime:0.05 or budget:0.05 (default: never)",
    )
    add_tolerance_argument(parser)
    add_bulk_arguments(parser)


def run(args: argparse.Namespace) -> int:
    from quorum.answers.policy import Policy
    from quorum.generator.batch import SamplingPlan
    from quorum.generator.methods import find_method
    from quorum.generator.sampling import sample_file
    from quorum.loading.by_name import check_option, model_digest
    from quorum.loading.generation import generation, generator_options
    from quorum.loading.local import with_earlier_defaults
    from quorum.loading.methods import check_method
    from quorum.problems import read_problems
    from quorum.problems.examples import examples_file
    from quorum.runs.batches import chunk_size
    from quorum.runs.resuming import COMMAND
    from quorum.runs.shards import record_command, recorded_settings
    from quorum.solving.defaults import default_critic

    check_option("--device", args.device, args.generator)
    check_method(args.method, args.rounds, run_code=args.run_code)
    method, num_rounds = find_method(args.method, args.rounds)
    part = chunk(args)
    output = chunk_output(args.output, part)
    check_file(output)
    check_outputs([*args.problems, *([examples_file(args.examples)] if args.examples else [])], output)
    problems = list(itertools.islice(read_problems(args.problems), args.limit))
    options = generator_options(vars(args))
    earlier = {} if args.overwrite else recorded_settings(output)
    asked = generation(args.generator, with_earlier_defaults(args.generator, options, earlier))
    if asked.note is not None:
        print(inert(asked.note), file=sys.stderr)
    prompt = asked.prompt.for_python() if args.run_code else asked.prompt
    plan = SamplingPlan(
        num_samples=args.n,
        params=asked.params,
        prompt=prompt.with_examples(_examples(args.examples, problems, prompt.solutions)),
        seed=args.seed,
        greedy=args.greedy,
        keep_fields=_names(args.keep_fields),
        problems_per_call=args.batch,
        stop=_stop(args),
        method=method,
        num_rounds=num_rounds,
        policy=Policy(tolerance=args.tolerance),
    )
    settings: dict[str, Any] = {
        "model_files": model_digest(args.generator, "generator"),
        COMMAND: _command(args, options),
    }
    settings |= {name: value for name in ("chat", "precision") if (value := getattr(args, name)) is not None}
    sampler = _sampler(args)
    plan = replace(plan, critic=default_critic(args.method, sampler))
    total = chunk_size(len(problems), part, per_batch=plan.problems_per_batch) * plan.rows_per_problem
    progress = Progress(total, "samples", doing="sampling")
    with opened_backend(args, model=args.generator) as backend, progress:
        counts_tokens = not uses_workers(args) and _shows_tokens(sampler, progress)

        def finished(completion: "Completion") -> None:
            progress.add(1, tokens=0 if counts_tokens else completion.num_tokens)

        def count(rows: "Sequence[Row]") -> None:
            progress.add(len(rows), tokens=sum(row.num_generated_tokens or 0 for row in rows))

        tally = sample_file(
            _with_python(sampler) if args.run_code else sampler,
            problems,
            output,
            plan=plan,
            settings=settings,
            overwrite=args.overwrite,
            backend=backend,
            chunk=part,
            on_resume=progress.resume,
            on_completion=None if uses_workers(args) else finished,
            on_batch=count if uses_workers(args) else None,
        )
    if tally is not None:
        defaults = _engine_defaults(None if uses_workers(args) else sampler, plan, tally)
        record_command(output, _command(args, options.model_copy(update=defaults)))
    print(inert(f"{output}: {_summary(tally, plan)}"), file=sys.stderr)
    if part is None:
        is_graded = any(problem.expected_answer is not None for problem in problems)
        use = "Compare ways to choose answers: quorum report" if is_graded else "Choose answers: quorum rerank"
        print(inert(f"{use} {shlex.quote(str(output))}"), file=sys.stderr)
    return 0


def _command(args: argparse.Namespace, options: "GeneratorOptions") -> dict[str, Any]:
    """How to sample from this generator again, from any folder. `quorum plan` writes it into a server's settings."""
    from quorum.models.names import AND, members
    from quorum.models.remote.api_keys import without_secrets
    from quorum.problems.templates import PROMPTS

    def absolute(name: str) -> str:
        return os.path.abspath(name) if name not in PROMPTS and os.path.exists(name) else name

    sampling = options.model_dump(exclude_none=True)
    sampling |= {} if options.prompt is None else {"prompt": absolute(options.prompt)}
    generator = AND.join(without_secrets(absolute(one)) for one in members(args.generator))
    others = {"unserved": args.examples and ["--examples"], "run_code": args.run_code}
    return {"generator": generator, "sampling": sampling, **{name: value for name, value in others.items() if value}}


def _engine_defaults(sampler: "BaseSampler | None", plan: "SamplingPlan", tally: "SampleTally") -> dict[str, Any]:
    """The options whose defaults depend on the kind of model, which a server shows only by its replies.

    Args:
        sampler: None if only the workers have loaded it.
    """
    from quorum.models.prompts import DEFAULT_PROMPT

    defaults: dict[str, Any] = {}
    if tally.prompts == {DEFAULT_PROMPT.label(is_chat=True)}:
        defaults["prompt"] = "boxed"
    if sampler is not None:
        with suppress(QuorumError):  # the samples are finished, and null means the same limit
            defaults["max_tokens"] = sampler.token_limit(plan.params, system=plan.prompt.system)
    return defaults


def _shows_tokens(sampler: "BaseSampler", progress: Progress) -> bool:
    """Count the tokens of an in-process model while it generates them. False for others, whose texts arrive whole."""
    model = sampler.torch_model
    if model is None:
        return False

    def count(module: object, args: object, inputs: Mapping[str, Any]) -> None:
        progress.add(0, tokens=len(inputs["input_ids"]))

    model.register_forward_pre_hook(count, with_kwargs=True)
    return True


def _sampler(args: argparse.Namespace) -> "BaseSampler":
    from quorum.loading.by_name import engine_name, load_generator

    if not uses_workers(args):
        return load_generator(args.generator, device=args.device, precision=args.precision, chat=args.chat)
    from quorum.loading.workers import WorkerGenerator

    name = engine_name(args.generator, "generator")
    return WorkerGenerator(name, args.generator, args.device, args.precision, args.chat)


def _with_python(sampler: "BaseSampler") -> "BaseSampler":
    from quorum.generator.methods.python import WithPython

    return WithPython(sampler)


def _names(text: str | None) -> tuple[str, ...] | None:
    return None if text is None else tuple(name.strip() for name in text.split(",") if name.strip())


def _examples(
    path: Path | None, problems: "Sequence[ProblemRow]", solutions: "Solutions | None"
) -> tuple[tuple[str, str], ...]:
    """The (problem, solution) pairs in a file.

    Raises:
        InputError: an example has no solution, or is one of the problems.
    """
    if path is None:
        return ()
    from quorum.problems import HeldOut, read_examples

    asked = HeldOut.of("problems", ((problem.id, problem.problem) for problem in problems))
    examples = read_examples(path, solutions=solutions)
    for text, _ in examples:
        if (problem_id := asked.find(text)) is not None:
            raise InputError(
                f"{path}: problem {problem_id!r}, which is to be solved, is one of the examples. Remove it."
            )
    return examples


def _stop(args: argparse.Namespace) -> "VoteStop | None":
    if args.stop is None:
        return None
    from quorum.reranking.stopping import GUARANTEED, VoteStop, parse_rule

    return VoteStop(parse_rule(args.stop, among=GUARANTEED), budget=args.n)


def _summary(tally: "SampleTally | None", plan: "SamplingPlan") -> str:
    if tally is None:
        return "already complete. Use --overwrite to sample again."
    parts = [f"{counted(tally.rows, 'sample')} of {counted(tally.problems, 'problem')}"]
    if plan.stop is not None:
        parts.append(f"{tally.rows / (tally.problems * plan.rows_per_problem):.0%} of the samples without --stop")
    if plan.num_rounds > 1:
        parts.append(f"{tally.rows / (tally.problems * plan.num_samples):.1f} rounds on average")
    if tally.graded:
        parts.append(f"{tally.correct / tally.graded:.1%} correct")
    parts += [f"{n:,} {what}" for n, what in ((tally.unanswered, "without an answer"), (tally.failed, "failed")) if n]
    parts += [f"asked with {prompt}" for prompt in sorted(tally.prompts)]
    if tally.are_copies:
        parts.append("all samples of each problem are the same, so the generator seems to ignore the temperature")
    return ", ".join(parts)
