"""`quorum plan`: find the cheapest number of samples, strategy and stopping rule for your next run."""

import argparse
import shlex
import sys
from pathlib import Path

from quorum.api.sample_data import sample_files
from quorum.commands.files import check_folder, check_outputs
from quorum.commands.options import (
    add_estimate_arguments,
    add_grade_arguments,
    add_limit_argument,
    add_unlabelled_argument,
    positive,
    risk,
    sample_options,
)
from quorum.reranking.strategies import DEFAULT_TOP_NS, PLANNED_KS


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="sample files, folders, or - for stdin")
    parser.add_argument("-o", "--output", type=Path, metavar="DIR", help="folder for serve.yaml, the plans and a chart")
    parser.add_argument("--json", action="store_true", help="print plan.json instead of the table")
    parser.add_argument("--all", action="store_true", help="print every plan, not only the best ones by cost")
    group = parser.add_argument_group("planning")
    group.add_argument(
        "--target", type=risk, metavar="A", help="accuracy to reach, such as 0.7 (default: that of the full vote)"
    )
    group.add_argument("--budget", type=positive, metavar="TOKENS", help="mean tokens per problem that a plan may take")
    group.add_argument(
        "--confidence", type=risk, default=0.95, metavar="C", help="confidence of reaching the target (default: 0.95)"
    )
    group.add_argument(
        "--problems", type=positive, metavar="M", help="problems in the next run (default: as many as in the files)"
    )
    group.add_argument(
        "--n", type=positive, nargs="+", metavar="N", help="numbers of samples to consider (default: about 20 of them)"
    )
    add_estimate_arguments(group, ks=PLANNED_KS, top_ns=DEFAULT_TOP_NS)
    group.add_argument(
        "--stop",
        nargs="*",
        metavar="RULE",
        help="stopping rules to consider (default: lossless anytime:0.05 budget:0.05 race); --stop alone for none",
    )
    group.add_argument("--no-reranker", action="store_true", help="do not try a reranker that learns from the samples")
    models = parser.add_argument_group("models for serve.yaml")
    models.add_argument(
        "--generator",
        metavar="MODEL",
        help="model that wrote the samples, for serve.yaml (default: as `quorum sample` recorded)",
    )
    models.add_argument("--evaluator", metavar="MODEL", help="model that scored the samples, for serve.yaml")
    rates = parser.add_argument_group("prices and speeds")
    rates.add_argument("--price", type=float, metavar="P", help="price of a million generated tokens, in any currency")
    rates.add_argument(
        "--prompt-price",
        type=float,
        metavar="P",
        help="price of a million prompt tokens, which are paid for every sample",
    )
    rates.add_argument(
        "--evaluator-price", type=float, metavar="P", help="price of a million tokens that the evaluator reads"
    )
    rates.add_argument(
        "--speed", type=float, metavar="R", help="tokens per second of the generator, over all parallel requests"
    )
    rates.add_argument(
        "--evaluator-speed", type=float, metavar="R", help="tokens per second of the evaluator; needs --speed"
    )
    rates.add_argument(
        "--free-scores",
        action="store_true",
        help="the samples come with their scores, as with a probe that reads its own generator",
    )
    add_unlabelled_argument(parser)
    add_limit_argument(parser)
    add_grade_arguments(parser)


def run(args: argparse.Namespace) -> int:
    from quorum.api.planning import CONFIG, NAMES, plan
    from quorum.reranking.planning.document import plan_markdown
    from quorum.reranking.planning.serve_config import missing

    if args.output is not None:
        check_folder(args.output)
    files = sample_files(args.files)
    if args.output is not None:
        check_outputs([*files, args.references], *(args.output / name for name in NAMES))
    found = plan(
        files,
        target=args.target,
        budget=args.budget,
        confidence=args.confidence,
        problems=args.problems,
        n=args.n,
        k=args.k,
        top_n=args.top_n,
        stop=args.stop,
        reranker=not args.no_reranker,
        generator=args.generator,
        evaluator=args.evaluator,
        price=args.price,
        prompt_price=args.prompt_price,
        evaluator_price=args.evaluator_price,
        speed=args.speed,
        evaluator_speed=args.evaluator_speed,
        free_scores=args.free_scores,
        seed=args.seed,
        progress=not args.quiet,
        **sample_options(args),
    )
    names = [] if args.output is None else found.save(args.output)
    print(found.to_json() if args.json else plan_markdown(found, everything=args.all), end="", flush=True)
    if names and not args.quiet:
        print(f"wrote {', '.join(names)} to {args.output}", file=sys.stderr)
    if CONFIG in names and found.chosen is not None and not args.quiet:
        command = shlex.join(["quorum", "serve", "--config", str(args.output / CONFIG)])
        print(*missing(found.chosen, found.source), f"Run the plan: {command}", sep="\n", file=sys.stderr)
    return 0
