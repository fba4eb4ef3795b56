"""Time a round of `make serve` with other weights, such as SmolLM3 in 8 bits, beside the shipped ones.

    python -m lab.benchmarks.bench_weights --weights SmolLM3-3B-Q8_0.gguf

A round reads a question, and writes two samples. Reading and writing are timed apart, and added up at typical lengths.
"""

import json
from itertools import islice
from pathlib import Path
from statistics import median
from typing import Any
from urllib.request import Request, urlopen

from lab.benchmarks.timing import options
from lab.studies.questions import problems
from quorum.loading.local import LOCAL_SAMPLING
from quorum.models.llama_cpp.server import LlamaServer
from quorum.models.llama_engine import CONTEXTS, prepare
from quorum.models.prompts import DEFAULT_PROMPT

NUM_QUESTIONS, NUM_STEPS = 3, 48
QUESTION_TOKENS, SAMPLE_TOKENS = 80, 300  # of an everyday question with the instruction, and of its solution


def timings(server: LlamaServer, question: str, num_steps: int) -> Any:
    messages = DEFAULT_PROMPT.request(question, [0]).chat_messages
    body = {"messages": messages, "n": 2, "max_tokens": num_steps, "seed": 0, **LOCAL_SAMPLING}
    headers = {"content-type": "application/json", "authorization": f"Bearer {server.api_key}"}
    with urlopen(Request(f"{server.url}/chat/completions", json.dumps(body).encode(), headers)) as response:
        return json.load(response)["timings"]


def round_s(server: LlamaServer, question: str) -> float:
    found = timings(server, question, NUM_STEPS)
    read_ms, step_ms = found["prompt_per_token_ms"], found["predicted_per_token_ms"]
    print(f"{server.model.path.name}: {read_ms:.0f} ms to read a token, {step_ms:.0f} ms a step", flush=True)
    return float(QUESTION_TOKENS * read_ms + SAMPLE_TOKENS * step_ms) / 1000


def main() -> None:
    args = options(__doc__, weights="SmolLM3-3B-Q8_0.gguf")
    shipped, other = (LlamaServer(path, context=CONTEXTS[-1]) for path in (prepare(), Path(args.weights)))
    for server in (shipped, other):
        server.start()
        timings(server, "What is 12 * 12?", 1)  # the system prompt is then in the cache
    rows = islice(problems("everyday-test"), NUM_QUESTIONS)
    ratios = [round_s(other, row.problem) / round_s(shipped, row.problem) for row in rows]
    print(f"{median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f}) times as long")


if __name__ == "__main__":
    main()
