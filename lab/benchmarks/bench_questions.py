"""Time questions with plain llama.cpp and `make serve`, which take turns.

    make serve
    python -m lab.benchmarks.bench_questions --records timings.jsonl

These are the first 30 questions of the test sets. An interrupted run resumes from its records.
"""

import json
import time
from collections.abc import Sequence
from functools import cache
from itertools import chain, zip_longest
from pathlib import Path
from statistics import median
from typing import Any
from urllib.request import Request, urlopen

import quorum
from lab.benchmarks.bench_decoding import started
from lab.benchmarks.timing import options
from lab.studies.served.record import SETS, problems
from lab.studies.served.records import Record, Records
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL, LOCAL_SAMPLING
from quorum.models.options import GeneratorOptions
from quorum.problems import ProblemRow
from quorum.reranking.display.tables import Table

NUM_QUESTIONS = {"everyday": 15, "gsm8k": 10, "math": 5}  # in the proportions of the sets
WARM_UP = "What is 12 * 12?"


def solved(url: str, question: str, **changes: int) -> Any:
    body = json.dumps({"question": question, **changes}).encode()
    with urlopen(Request(f"{url}/solve", body, {"content-type": "application/json"})) as response:
        return json.load(response)


def plain_sample(server: Any, question: str, **changes: int) -> Any:
    asked = generation(LOCAL, GeneratorOptions())
    sampling = {name: getattr(asked.params, name) for name in ("temperature", "top_p", "max_tokens")}
    body = {"messages": asked.prompt.request(question, [0]).chat_messages, "seed": 0, **sampling, **LOCAL_SAMPLING}
    return server.handle_chat_completions(body | changes)


@cache
def warm_llama(url: str) -> Any:
    """Both sides then have the start of their prompt in the cache."""
    server = started(drafts=False)
    plain_sample(server, WARM_UP, max_tokens=1)
    solved(url, WARM_UP, n=2, max_tokens=1)
    return server


def timed(row: ProblemRow, url: str) -> Record:
    def is_right(text: str | None) -> bool:
        return text is not None and bool(quorum.grade(text, expected=row.expected_answer or "", problem=row.problem))

    server, start_s = warm_llama(url), time.perf_counter()
    plain = plain_sample(server, row.problem)
    between_s = time.perf_counter()
    reply = solved(url, row.problem)
    return {
        "served_s": round(time.perf_counter() - between_s, 1),
        "plain_s": round(between_s - start_s, 1),
        "score_s": round(reply["timings"]["score_s"], 1),
        "plain_is_right": is_right(plain["choices"][0]["message"]["content"]),
        "served_is_right": is_right(reply["answer"]),
        "plain_tokens": plain["usage"]["completion_tokens"],
        "usage": reply["usage"],
    }


def line(title: str, records: Sequence[Record]) -> dict[str, str]:
    plain_s, served_s = ([one[name] for one in records] for name in ("plain_s", "served_s"))
    ratios = [ours / theirs for ours, theirs in zip(served_s, plain_s, strict=True)]
    return {
        "questions": f"{title}, {len(records)}",
        "one sample: right": str(sum(one["plain_is_right"] for one in records)),
        "its seconds": f"{median(plain_s):.0f}; {max(plain_s):.0f}",
        "`make serve`: right": str(sum(one["served_is_right"] for one in records)),
        "seconds": f"{median(served_s):.0f}; {max(served_s):.0f}",
        "in plain samples": f"{median(ratios):.1f}; {max(ratios):.1f}",
        "in total": f"{sum(served_s) / sum(plain_s):.1f}",
    }


def questions() -> dict[str, list[ProblemRow]]:
    return {title: problems(name)[: NUM_QUESTIONS[name]] for name, title in SETS.items()}


def table(records: Records) -> Table:
    """A cell with two figures has the median and the worst."""
    sets = {title: [records[row.id] for row in rows] for title, rows in questions().items()}
    return Table.of(line(title, found) for title, found in (sets | {"all": list(chain(*sets.values()))}).items())


def main() -> None:
    args = options(__doc__, url="http://127.0.0.1:8000", records=Path("build/timings.jsonl"))
    records = Records(args.records)
    for row in chain.from_iterable(zip_longest(*questions().values())):
        if row is not None and row.id not in records:
            records.add(row.id, **timed(row, args.url))
            print(records[row.id], flush=True)
    print(table(records))


if __name__ == "__main__":
    main()
