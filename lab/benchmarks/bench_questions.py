"""Ten questions to `make serve`, each in turn with one plain sample from llama.cpp.

make serve
python -m lab.benchmarks.bench_questions
"""

import json
import time
from statistics import fmean
from typing import Any
from urllib.request import Request, urlopen

import quorum
from lab.benchmarks.bench_decoding import started
from lab.benchmarks.timing import options
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL, LOCAL_SAMPLING
from quorum.models.options import GeneratorOptions

QUESTIONS = {
    "A warehouse has 347 pallets with 286 boxes each. 12,480 boxes are shipped. How many are left?": "86762",
    "I invest $2,500 at 4.2%, compounded yearly. How much do I have after 6 years?": "3199.97",
    "What is 4837 * 2916?": "14104692",
    "A shirt costs $25 and is 20% off. What is the sale price?": "20",
    "My phone plan is $43.75 a month plus 8.6% tax. What do I pay in a year, to the nearest cent?": "570.15",
    "A train travels 60 miles per hour for 2.5 hours. How far does it go?": "150",
    "Solve for x: 2x + 3 = 11": "4",
    "A bat and a ball cost $1.10 in total. The bat costs $1.00 more than the ball. What does the ball cost?": "0.05",
    "How many positive divisors does 196 have?": "9",
    "A school orders 138 boxes of 144 pencils and shares them among 27 classes. How many does each class get?": "736",
}


def solved(url: str, question: str) -> Any:
    body = json.dumps({"question": question}).encode()
    with urlopen(Request(f"{url}/solve", body, {"content-type": "application/json"})) as response:
        return json.load(response)


def plain_sample(server: Any, question: str, **changes: int) -> str:
    asked = generation(LOCAL, GeneratorOptions())
    sampling = {name: getattr(asked.params, name) for name in ("temperature", "top_p", "max_tokens")}
    body = {"messages": asked.prompt.request(question, [0]).chat_messages, "seed": 0, **sampling, **LOCAL_SAMPLING}
    return str(server.handle_chat_completions(body | changes)["choices"][0]["message"]["content"])


def main() -> None:
    url, plain = options(__doc__, url="http://127.0.0.1:8000").url, started(drafts=False)
    plain_sample(plain, "Hello", max_tokens=1)  # as in the server, the system prompt is then in the cache
    plain_s, ours_s, scoring_s = [], [], []
    for question, expected in QUESTIONS.items():
        start_s = time.perf_counter()
        is_plain_right = quorum.grade(plain_sample(plain, question), expected=expected, problem=question)
        plain_s.append(time.perf_counter() - start_s)
        reply = solved(url, question)
        ours_s.append(time.perf_counter() - start_s - plain_s[-1])
        scoring_s.append(reply["timings"]["score_s"])
        is_right = quorum.grade(reply["answer"], expected=expected)
        print(
            f"{question}\n  llama.cpp: {plain_s[-1]:.0f} s, {'right' if is_plain_right else 'wrong'}; Quorum: "
            f"{ours_s[-1]:.0f} s, {'right' if is_right else 'wrong'} ({reply['answer']}), "
            f"{reply['usage']['num_samples']} samples",
            flush=True,
        )
    ratios = [ours / theirs for ours, theirs in zip(ours_s, plain_s, strict=True)]
    print(f"{fmean(ratios):.2f} times as long on average ({min(ratios):.2f} to {max(ratios):.2f})")
    print(f"scoring took {sum(scoring_s) / sum(ours_s):.1%} of Quorum's time")


if __name__ == "__main__":
    main()
