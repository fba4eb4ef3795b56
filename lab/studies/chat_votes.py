"""Does a math chat lose accuracy if its first two replies decide whether there is a vote?

    python -m lab.studies.chat_votes [SET ...]

Every problem is replayed as if its request did not look like math, which is the worst case. The last column has the
share of requests that do, and so start all samples at once.
"""

import sys
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from lab.studies.public_data import data_file
from lab.studies.sample_sets import SETS
from quorum.answers import is_correct
from quorum.demo import DEMO_SAMPLES
from quorum.models import Completion, Request, SamplingParams
from quorum.reranking.display.tables import Table
from quorum.samples import Row, read_rows
from quorum.server.worker.conversations import looks_like_math
from quorum.solving.conversation import Conversation
from quorum.solving.solver import ProblemSolver, ProblemSolverConfig
from quorum.types import Problem

DEFAULT_SETS = ("qwen", "mistral", "chatgpt", "svamp", "llama_8b", "llama_3b", "qwen_math", "qwen3_gsm8k")
MAX_SAMPLES = 16


@dataclass
class Replay:
    rows: Sequence[Row]
    name: str = "replay"

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        for i, sample in enumerate(requests[0].samples):
            row = self.rows[sample]
            yield Completion(0, i, row.generation or "", 1, 1, "length" if row.finish_reason == "length" else "stop")


def outcome(rows: Sequence[Row], *, starts_all: bool) -> tuple[bool, int]:
    """Whether the vote is right, and how many samples it took."""
    chat, question = Conversation(starts_all=starts_all), rows[0].problem or ""
    options = ProblemSolverConfig(num_samples=len(rows), params=SamplingParams(), conversation=chat)
    solved = ProblemSolver(Replay(rows), options=options).solve(Problem(rows[0].id, question))
    is_right = is_correct(solved.answer, problem=question, expected=rows[0].expected_answer or "")
    return bool(is_right), solved.usage.num_samples


def line(name: str) -> dict[str, str]:
    found, problems = SETS[name], defaultdict[str, list[Row]](list)
    for row in read_rows([Path(str(DEMO_SAMPLES)) if found.file is None else data_file(f"{found.file}.jsonl.gz")]):
        if row.sample >= found.first_sample and len(problems[row.id]) < MAX_SAMPLES:
            problems[row.id].append(row)
    num_before = num_after = num_stopped = 0
    for rows in problems.values():
        is_right, num_drawn = outcome(rows, starts_all=False)
        num_after += is_right
        if num_drawn < len(rows):  # otherwise both votes have the same samples
            num_stopped += 1
            is_right, _ = outcome(rows, starts_all=True)
        num_before += is_right
    num_at_once = sum(looks_like_math(rows[0].problem or "") for rows in problems.values())
    return {
        "set": found.title,
        "problems": str(len(problems)),
        "ended after two": str(num_stopped),
        "right with all samples": str(num_before),
        "right now": str(num_after),
        "start at once": f"{num_at_once / len(problems):.1%}",
    }


if __name__ == "__main__":
    print(Table.of([line(name) for name in sys.argv[1:] or DEFAULT_SETS]))
