"""Score candidates with an evaluator, compared with one padded batch per problem in transformers.

    python -m lab.benchmarks.bench_scoring [--evaluator FOLDER] [--problems 4] [FILE ...]

The default evaluator is a small Llama with random weights, which does not affect the time. The
candidates come in two sets: texts that have nothing in common, and samples from the given files (by default those that
ship with Quorum), many of which begin with the same words.

Prints candidates per second of processor time, the tokens that the model reads, and how much scores differ from scoring
each candidate alone.
"""

import random
import time
from collections.abc import Callable, Sequence
from itertools import islice
from pathlib import Path
from typing import Any

import torch

from lab.benchmarks.models import random_model
from lab.benchmarks.timing import options, print_ratio
from quorum.demo import DEMO_SAMPLES
from quorum.evaluator.scored_files import largest_drift
from quorum.evaluator.scoring import Scorer, VerdictModel
from quorum.models.loading import load_model
from quorum.models.prompts import DEFAULT_VERDICT
from quorum.models.pytorch.reader import Reader
from quorum.models.pytorch.token_trees import NO_MERGING
from quorum.problems.arith import arith_problems
from quorum.samples import read_rows
from quorum.training.settings import ModelSection

NUM_CANDIDATES = 64
NUM_TOKENS = 100  # of a problem, and of a solution on average

type Problems = list[tuple[str, list[str]]]
type Score = Callable[[str, Sequence[str]], list[float | None]]


def main() -> None:
    args = options(__doc__, paths=[], evaluator=None, problems=4, threads=1)
    torch.set_num_threads(args.threads)
    if args.evaluator:
        loaded = load_model(args.evaluator, device="cpu", kind="evaluator")
        model, tokenizer = loaded.model, loaded.tokenizer
    else:
        section = ModelSection(
            architecture="llama",
            hidden_size=192,
            num_layers=6,
            num_heads=3,
            intermediate_size=512,
            max_position_embeddings=768,
            config={"initializer_range": 0.06},  # more than usual, so that scores differ
        )
        model, tokenizer = random_model(section)
    print(f"{sum(p.numel() for p in model.parameters()):,} parameters, {args.threads} threads")
    compare("with nothing in common", model, tokenizer, unrelated(args.problems, tokenizer))
    compare("from sample files", model, tokenizer, read(args.paths or [Path(str(DEMO_SAMPLES))], args.problems))


def compare(what: str, model: Any, tokenizer: Any, problems: Problems) -> None:
    """Let both sides score each problem in turn, after a warm-up."""
    verdicts = VerdictModel(Reader(model), tokenizer)
    scorers = {"quorum": Scorer(verdicts, name="ours").score, "padded": padded(model, tokenizer, verdicts)}
    for score in scorers.values():
        score(*problems[0])
    times: dict[str, list[float]] = {name: [] for name in scorers}
    scores: dict[str, list[float | None]] = {name: [] for name in scorers}
    verdicts.reader.num_tokens = 0
    for problem, solutions in problems:
        for name, score in scorers.items():
            start = time.process_time()
            scores[name] += score(problem, solutions)
            times[name].append(time.process_time() - start)
    lengths = [
        len(t) for p, s in problems for t in tokenizer([DEFAULT_VERDICT.text(p, text) for text in s])["input_ids"]
    ]
    num_read = verdicts.reader.num_tokens
    print(f"\n{what}: {len(lengths):,} candidates with {sum(lengths) / len(lengths):.0f} tokens each")
    print(f"tokens: {sum(lengths):,}, read by the model: {num_read:,} ({sum(lengths) / num_read:.1f} times fewer)")
    for name, seconds in times.items():
        print(f"{name:<7} {len(lengths) / sum(seconds):8.1f} candidates/s")
    print_ratio(f"score candidates {what}", "a padded batch per problem", *times.values())
    first, solutions = problems[0]
    alone = Scorer(VerdictModel(Reader(model, cost=NO_MERGING), tokenizer), name="alone")
    exact = [score for text in solutions for score in alone.score(first, [text])]
    rounded = Scorer(VerdictModel(Reader(model.bfloat16()), tokenizer), name="bf16").score(first, solutions)
    model.float()
    print(
        f"largest difference from scoring one at a time: {largest_drift(scores['quorum'][: len(exact)], exact):.1e}",
        end="",
    )
    print(f", in bf16 {largest_drift(rounded, exact):.1e}")


def padded(model: Any, tokenizer: Any, verdicts: VerdictModel) -> Score:
    """The usual way: all candidates of a problem in one batch, with logits for every token."""
    labels = [tokens[0] for tokens in verdicts.verdict.audit.tokens]

    @torch.inference_mode()
    def score(problem: str, solutions: Sequence[str]) -> list[float | None]:
        prompts = [DEFAULT_VERDICT.text(problem, text) for text in solutions]
        inputs = tokenizer(prompts, return_tensors="pt", padding=True, padding_side="right")
        logits = model(input_ids=inputs["input_ids"], attention_mask=inputs["attention_mask"]).logits
        last = logits[torch.arange(len(prompts)), inputs["attention_mask"].sum(dim=1) - 1]
        scores: list[float | None] = last[:, labels].softmax(dim=-1)[:, 0].tolist()
        return scores

    return score


def unrelated(num_problems: int, tokenizer: Any) -> Problems:
    """Pieces of other problems, which hardly ever begin with the same words."""
    rows = arith_problems("train", style="fine", seed=1, limit=2 * num_problems * NUM_CANDIDATES)
    tokens = iter(tokenizer(" ".join(f"{row.problem} {row.solution}" for row in rows))["input_ids"])
    rng = random.Random(0)

    def text(num_tokens: int) -> str:
        return str(tokenizer.decode(list(islice(tokens, num_tokens))))

    return [
        (text(NUM_TOKENS), [text(rng.randint(NUM_TOKENS // 2, NUM_TOKENS * 3 // 2)) for _ in range(NUM_CANDIDATES)])
        for _ in range(num_problems)
    ]


def read(files: Sequence[Path], num_problems: int) -> Problems:
    problems: dict[str, tuple[str, list[str]]] = {}
    for row in read_rows(files):
        problems.setdefault(row.id, (row.problem, []))[1].append(row.generation)
    return list(problems.values())[:num_problems]


if __name__ == "__main__":
    main()
