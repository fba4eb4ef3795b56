"""How fast llama.cpp writes with `local`: several samples at once, and one with n-gram drafts.

python -m lab.benchmarks.bench_decoding
"""

from itertools import islice
from typing import Any

import xllamacpp

from lab.studies.recalculation import everyday
from quorum.models.llama_engine import prepare
from quorum.models.prompts import DEFAULT_PROMPT

NUM_QUESTIONS, NUM_STEPS, MAX_TOKENS = 2, 32, 300
NUM_MATCHED, NUM_DRAFTED = 3, 3  # llama.cpp multiplies rows in groups of four


def started(*, drafts: bool) -> Any:
    params = xllamacpp.CommonParams()
    params.model.path, params.n_ctx, params.n_parallel, params.kv_unified = str(prepare()), 4096, 4, True
    params.default_template_kwargs, params.verbosity, params.ui = {"enable_thinking": "false"}, 1, False
    if drafts:
        params.speculative.types = [xllamacpp.common_speculative_type.COMMON_SPECULATIVE_TYPE_NGRAM_SIMPLE]
        params.speculative.ngram_simple.size_n, params.speculative.ngram_simple.size_m = NUM_MATCHED, NUM_DRAFTED
    return xllamacpp.Server(params)


def timings(server: Any, question: str, *, n: int, max_tokens: int) -> Any:
    messages = DEFAULT_PROMPT.request(question, [0]).chat_messages
    body = {"messages": messages, "n": n, "max_tokens": max_tokens, "temperature": 0.6, "seed": 0}
    return server.handle_chat_completions(body)["timings"]


def main() -> None:
    plain, drafting = started(drafts=False), started(drafts=True)
    for row in islice(everyday.questions(everyday.DEVELOPMENT, "timing"), NUM_QUESTIONS):
        for n in (1, 2, 4):
            step_ms = timings(plain, row.problem, n=n, max_tokens=NUM_STEPS)["predicted_per_token_ms"]
            print(f"{n} at once: {step_ms:.0f} ms a step", flush=True)
        whole = timings(drafting, row.problem, n=1, max_tokens=MAX_TOKENS)
        accepted = f"{whole['draft_n_accepted']} of {whole['draft_n']} drafted tokens accepted"
        print(f"with drafts: {whole['predicted_per_token_ms']:.0f} ms a token; {accepted}", flush=True)


if __name__ == "__main__":
    main()
