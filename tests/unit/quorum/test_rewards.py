"""The reward functions, called as TRL, verl and verifiers call them."""

import asyncio
import math
import multiprocessing
import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from functools import partial
from types import SimpleNamespace

import pytest

from quorum.errors import InputError
from quorum.rewards import _warn_of_missing_answer, compute_score, correct, correct_answer
from tests.hostile_texts import HOSTILE
from tests.processes import HANGS_S

CHAT = [{"role": "assistant", "content": None, "tool_calls": [{}]}, {"role": "tool", "content": "5"}]
PARTS = [{"role": "assistant", "content": [{"type": "text", "text": "So it "}, {"type": "text", "text": "is 5."}]}]
HARD = [r"\boxed{\sqrt{2}\sqrt{8}}", r"\boxed{\sqrt{3}\sqrt{8}}", r"\boxed{2\cos(0) + e^0 + 1}"] * 20  # irrational


def test_trl_passes_a_batch_and_the_columns_of_the_data_set() -> None:
    rewards = correct(
        prompts=["q"] * 5,
        completions=["So it is 5.", r"\boxed{5.0}", "<think>5</think> The answer is 6.", "", "5"],
        completion_ids=[[1]] * 5,
        answer=["5", "2 + 3 = 5\n#### 5", "5", "5", None],
        trainer_state=None,
        log_extra=print,
    )
    assert rewards == [1.0, 1.0, 0.0, 0.0, None]


def test_of_a_chat_the_last_reply_counts() -> None:
    chats = [PARTS, [*CHAT, *PARTS], CHAT, [], [{"role": "user", "content": "5"}]]
    assert correct(completions=chats, solution=[5] * 5) == [1.0, 1.0, 0.0, 0.0, 0.0]


def test_the_prompt_decides_what_a_choice_means() -> None:
    question = "What is 2 + 3? (A) 4 (B) 5 (C) 6"
    for prompt in (question, [{"role": "system", "content": "Be brief."}, {"role": "user", "content": question}]):
        assert correct(completions=[r"\boxed{5}", "The answer is C."], prompts=[prompt] * 2, answer=["B"] * 2) == [1, 0]
    assert correct(completions=[r"\boxed{5}"], answer=["B"]) == [0]


def test_a_missing_column_is_an_error() -> None:
    with pytest.raises(InputError, match=r"Columns: prompts, level\. Rename yours to `answer`"):
        correct(completions=["5"], prompts=["q"], level=[1])


def test_verl_passes_names_or_positions() -> None:
    extra = {"extra_info": {"index": 0}, "reward_router_address": None}
    assert compute_score(data_source="gsm8k", solution_str="#### 5", ground_truth="5", **extra) == 1.0
    assert compute_score("gsm8k", "#### 6", "5", None) == 0.0


def test_verifiers_passes_a_completion_or_a_trace() -> None:
    assert asyncio.run(correct_answer(completion=PARTS, answer="5", task="math")) == 1.0
    trace, task = SimpleNamespace(last_reply="It is 5."), SimpleNamespace(answer="5", prompt="q")
    assert asyncio.run(correct_answer(task=task, trace=trace)) == 1.0
    assert asyncio.run(correct_answer(task=SimpleNamespace(prompt="q"), trace=trace)) == 0.0


def test_hostile_completions_are_wrong() -> None:
    odd: list[object] = [
        None,
        5,
        math.nan,
        [None],
        [{}],
        [{"role": "assistant", "content": [{"type": "image"}]}],
        "\ud800",
        "9" * 99,
    ]
    texts = [text for text in HOSTILE if "5" not in text]
    assert set(correct(completions=[*texts, *odd], answer=["5"] * (len(texts) + len(odd)))) == {0.0}
    assert len(correct(completions=HOSTILE, answer=HOSTILE)) == len(HOSTILE)


def test_threads_and_processes_give_the_same_rewards() -> None:
    score = partial(compute_score, "math", ground_truth=r"\sqrt{16}")
    expected = [1.0, 0.0, 1.0] * 20
    with ThreadPoolExecutor(8) as threads, ProcessPoolExecutor(1) as processes:
        assert list(threads.map(score, HARD)) == expected
        assert list(processes.map(score, HARD, chunksize=60)) == expected


FORK_WHILE_GRADING = r"""
import faulthandler, multiprocessing, sys, threading
from quorum.answers.parsing.exact import precision
from quorum.rewards import compute_score

def grade_slowly():
    with precision(64):
        is_grading.set()
        threading.Event().wait()

def grade():
    faulthandler.dump_traceback_later(float(sys.argv[1]), exit=True)
    compute_score("math", r"\sqrt{7}", r"\sqrt{5}")

is_grading = threading.Event()
threading.Thread(target=grade_slowly, daemon=True).start()
is_grading.wait()
child = multiprocessing.get_context("fork").Process(target=grade)
child.start()
child.join()
sys.exit(child.exitcode)
"""


@pytest.mark.skipif("fork" not in multiprocessing.get_all_start_methods(), reason="needs fork")
def test_a_process_forked_while_another_thread_grades_does_not_hang() -> None:
    """In a new interpreter, because this one also has the threads and locks of every library that a test has used."""
    subprocess.run([sys.executable, "-c", FORK_WHILE_GRADING, str(HANGS_S)], check=True)


@pytest.mark.parametrize("cut", ["Six rows have 42", r"So \boxed{42}. Wait, I should check.", "The answer is 42. Or"])
def test_reasoning_that_the_prompt_opened_has_to_end(cut) -> None:
    text, finished = "<|im_start|>user\n6 * 7?<|im_end|>\n<|im_start|>assistant\n<think>\n", r"So.</think>\boxed{42}"
    chat = [{"role": "user", "content": "6 * 7?"}, {"role": "assistant", "content": "<think>"}]
    for prompt in (text, chat):
        assert correct([cut, finished], answer=["42"] * 2, prompts=[prompt] * 2) == [0.0, 1.0]
        assert asyncio.run(correct_answer(cut, "42", prompt)) == 0.0
        assert compute_score("math", cut, "42", {"prompt": prompt}) == 0.0
    for prompt in (text + "\n</think>\n", [{"role": "user", "content": "Reason after <think>"}]):
        assert correct([r"\boxed{42}"], answer=["42"], prompts=[prompt]) == [1.0]


@pytest.mark.parametrize("empty", ["", " ", math.nan, None])
def test_an_empty_reference_gives_no_reward_and_a_warning(empty, caplog) -> None:
    _warn_of_missing_answer.cache_clear()
    assert correct([r"\boxed{42}", r"\boxed{0}"], answer=[empty, 0], solution=["#### 42", "#### 1"]) == [1.0, 1.0]
    assert not caplog.records
    assert correct([r"\boxed{42}"], answer=[empty]) == [None]
    assert compute_score("math", "nan", empty) == 0.0
    assert caplog.text.count("no expected answer") == 1


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        ("2x+3=11", "4"),
        ("4837*2916", "14104692"),
        (r"4837 \times 1000", "4837000"),
        (r"\gcd(84,36)", "12"),
        ("x = 84/12", "7"),
        ("2^{10}", "1024"),
        (r"\sqrt{144}", "12"),
        (r"\frac12 + \frac13", r"\frac56"),
    ],
)
def test_a_calculation_earns_nothing_for_a_plain_number(answer: str, expected: str) -> None:
    assert compute_score("x", rf"\boxed{{{answer}}}", expected) == 0.0
    assert correct([answer], answer=[expected], prompts=["Work it out."]) == [0.0]


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        (r"\frac{1}{2}", "0.5"),
        ("-6/8", "-0.75"),
        (r"3\frac{1}{2}", "3.5"),
        ("3:4", "0.75"),
        ("x = 4", "4"),
        ("2 + 3 = 5", "5"),
        (r"\$3 \text{ million}", "3000000"),
        (r"3 \times 10^8", "300000000"),
        (r"45^\circ", "45"),
        (r"12 \text{ cm}^2", "12"),
        (r"25\%", "25"),
        (r"2 \cdot 2^{9}", "2^{10}"),
    ],
)
def test_a_result_earns_its_reward_in_any_spelling(answer: str, expected: str) -> None:
    assert compute_score("x", rf"\boxed{{{answer}}}", expected) == 1.0


def test_a_puzzle_and_an_exact_value_keep_their_reward() -> None:
    assert compute_score("x", r"\boxed{44 + 19 + 35}", {"target": 98, "numbers": [44, 19, 35]}) == 1.0
    assert compute_score("x", r"\boxed{\sqrt{2}}", "1.414", tolerance="1%") == 1.0


def test_without_the_last_number_only_marked_answers_earn() -> None:
    texts = ["blah blah 12", "12", r"\boxed{12}", "The answer is 12."]
    assert correct(texts, answer=["12"] * 4, last_number=False) == [0, 0, 1, 1]
    assert [compute_score("x", text, "12", last_number=False) for text in texts] == [0, 0, 1, 1]
    assert asyncio.run(correct_answer(texts[0], "12", last_number=False)) == 0.0


def test_an_option_of_quorum_is_used_or_refused() -> None:
    assert compute_score("x", r"\boxed{50\%}", "0.5", percent="fraction") == 1.0
    assert correct([r"\boxed{5}"] * 2, answer=["5 m"] * 2, units=["keep", "metres"]) == [0.0, 1.0]
    assert correct([r"\boxed{5}"], answer=["B"], problem=["2 + 3? (A) 4 (B) 5 (C) 6"]) == [1.0]
    for option in ({"judge": "model"}, {"percent": "fractions"}, {"last_number": "no"}):
        with pytest.raises(InputError, match=next(iter(option))):
            correct(["5"], answer=["5"], **option)


def test_items_of_the_responses_api_and_lists_of_spellings() -> None:
    message = {"role": "assistant", "content": [{"type": "output_text", "text": r"6 * 8 = \boxed{48}"}]}
    assert correct([[message], [{"type": "reasoning"}, message], message], answer=["48"] * 3) == [1.0] * 3
    assert correct(["The answer is 35%.", r"\boxed{2}"], answer=[["35", "35%"], ["2", "3"]]) == [1.0, 0.0]
