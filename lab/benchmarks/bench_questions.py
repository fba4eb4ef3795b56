"""Time questions with plain llama.cpp and `make serve`, which take turns.

    make serve
    python -m lab.benchmarks.bench_questions

These are ten questions of the test sets. To continue an interrupted run, `--skip` the questions that it has printed.
"""

import json
import time
from dataclasses import dataclass
from itertools import islice
from statistics import median
from typing import Any
from urllib.request import Request, urlopen

import quorum
from lab.benchmarks.bench_decoding import started
from lab.benchmarks.timing import options
from lab.studies.served.record import problems
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL, LOCAL_SAMPLING
from quorum.models.options import GeneratorOptions
from quorum.reranking.display.tables import Table

PLAIN, SERVED = "llama.cpp", "make serve"
NUM_TEST_QUESTIONS = {"everyday": 5, "gsm8k": 3, "math": 2}  # in the proportions of the sets
WARM_UP = "What is 12 * 12?"


@dataclass(frozen=True)
class Outcome:
    total_s: float
    is_right: bool
    score_s: float = 0.0

    def __str__(self) -> str:
        return f"{self.total_s:.0f} s, {'right' if self.is_right else 'wrong'}"


def solved(url: str, question: str, **changes: int) -> Any:
    body = json.dumps({"question": question, **changes}).encode()
    with urlopen(Request(f"{url}/solve", body, {"content-type": "application/json"})) as response:
        return json.load(response)


def plain_sample(server: Any, question: str, **changes: int) -> str:
    asked = generation(LOCAL, GeneratorOptions())
    sampling = {name: getattr(asked.params, name) for name in ("temperature", "top_p", "max_tokens")}
    body = {"messages": asked.prompt.request(question, [0]).chat_messages, "seed": 0, **sampling, **LOCAL_SAMPLING}
    return str(server.handle_chat_completions(body | changes)["choices"][0]["message"]["content"])


def timed_plain(server: Any, question: str, expected: str) -> Outcome:
    start_s = time.perf_counter()
    text = plain_sample(server, question)
    return Outcome(time.perf_counter() - start_s, bool(quorum.grade(text, expected=expected, problem=question)))


def timed_solve(url: str, question: str, expected: str) -> Outcome:
    start_s = time.perf_counter()
    reply = solved(url, question)
    total_s = time.perf_counter() - start_s
    is_right = bool(quorum.grade(reply["answer"], expected=expected, problem=question))
    return Outcome(total_s, is_right, reply["timings"]["score_s"])


def summary(outcomes: list[Outcome], plain: list[Outcome]) -> dict[str, str]:
    seconds = [one.total_s for one in outcomes]
    return {
        "right": f"{sum(one.is_right for one in outcomes)} of {len(outcomes)}",
        "seconds": f"{median(seconds):.0f} ({min(seconds):.0f} to {max(seconds):.0f})",
        "plain samples": f"{sum(seconds) / sum(one.total_s for one in plain):.2f}",
        "at worst": f"{max(ours / theirs.total_s for ours, theirs in zip(seconds, plain, strict=True)):.2f}",
        "scoring": f"{sum(one.score_s for one in outcomes) / sum(seconds):.1%}",
    }


def questions() -> dict[str, str]:
    """The questions, with their expected answers."""
    rows = [row for name, number in NUM_TEST_QUESTIONS.items() for row in problems(name)[:number]]
    return {row.problem: row.expected_answer or "" for row in rows}


def main() -> None:
    args = options(__doc__, url="http://127.0.0.1:8000", skip=0)
    plain = started(drafts=False)
    plain_sample(plain, WARM_UP, max_tokens=1)  # each then has its prompt in the cache
    solved(args.url, WARM_UP, n=2, max_tokens=1)
    outcomes: dict[str, list[Outcome]] = {PLAIN: [], SERVED: []}
    for question, expected in islice(questions().items(), args.skip, None):
        outcomes[PLAIN].append(timed_plain(plain, question, expected))
        outcomes[SERVED].append(timed_solve(args.url, question, expected))
        print(question, "; ".join(f"{name}: {done[-1]}" for name, done in outcomes.items()), sep="\n  ", flush=True)
    print(Table.of([{"asked": name, **summary(done, outcomes[PLAIN])} for name, done in outcomes.items()]))


if __name__ == "__main__":
    main()
