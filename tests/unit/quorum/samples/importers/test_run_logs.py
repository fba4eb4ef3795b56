"""The logs of prime-rl, SkyRL, TRL's chats and slime, in the forms that their sources write."""

import json
import subprocess
import sys
from pathlib import Path

import pyarrow as pa
import pytest
from pyarrow import parquet

import quorum
from quorum.errors import InputError, NeedsOption
from quorum.samples import ReadCounts, read_records, read_rows
from quorum.samples.rows import ReadOptions

STEPS = (0, 10, 20)
NUM_RIGHT = dict(zip(STEPS, (2, 4, 6), strict=True))  # of 8 problems
CURVE = [0.25, 0.5, 0.75]


def lines(records):
    return "".join(json.dumps(record) + "\n" for record in records).encode()


def curve(data, **options):
    return [step.pass_at_1.value for step in quorum.report(data, **options).training.steps]


def episode(step, number, *, work="eval", is_right=True, trace=None, **outcome):
    task = {"data": {"prompt": f"For {work}, what is {number} + 100?", "answer": str(number + 100)}}
    message = {"role": "assistant", "content": f"\\boxed{{{number + 100 * is_right}}}", "reasoning_content": "Hm."}
    own = {"task": task, "nodes": [{"message": message, "sampled": True}], "ok": True, **(trace or {})}
    own["rewards"] = {"correct": {"score": float(is_right)}}
    run = {"type": "train", "id": "run", "work": {"type": work, "step": step}}
    return {"task": task, "run": run, "ok": True, "errors": [], "traces": [own], **outcome}


def episodes(step):
    for number in range(8):
        yield episode(step, number, work="train")
        yield episode(step, number, is_right=number < NUM_RIGHT[step])


@pytest.fixture
def prime_rl(tmp_path):
    """Sealed chunks have several frames. The last chunk is open."""
    stream = tmp_path / "monitors/file/traces/stream"
    stream.mkdir(parents=True)
    for chunk, step in enumerate(STEPS[:-1]):
        frames = (pa.compress(lines([each]), "zstd", asbytes=True) for each in episodes(step))
        (stream / f"{chunk:05}.jsonl.zst").write_bytes(b"".join(frames))
    (stream / "00002.jsonl").write_bytes(lines(episodes(STEPS[-1])))
    (stream.parent / "stream.index.jsonl").write_bytes(lines([{"line": 1, "ok": True}]))
    (tmp_path / "monitors/file/metrics.jsonl").write_bytes(lines([{"step": 1, "reward": 0.5}]))
    return tmp_path


@pytest.mark.parametrize("folder", ["", "monitors/file/traces", "monitors/file/traces/stream"])
def test_a_report_follows_the_held_out_episodes_of_prime_rl(prime_rl, folder):
    assert curve(prime_rl / folder) == CURVE


def test_training_episodes_are_named_and_can_be_chosen(prime_rl):
    assert "Left out 24 training samples" in quorum.report(prime_rl).training.source
    assert curve(prime_rl, records="train") == [1, 1, 1]


def test_other_commands_need_one_kind_of_episodes(prime_rl):
    with pytest.raises(NeedsOption, match="--records train"):
        list(read_rows([prime_rl], options=ReadOptions(fields={"step": "10"}), one_step=True))


def test_a_cut_chunk_is_refused(prime_rl):
    chunk = prime_rl / "monitors/file/traces/stream/00000.jsonl.zst"
    chunk.write_bytes(chunk.read_bytes()[:-20])
    with pytest.raises(InputError, match="ends early; only 15 lines"):
        list(read_rows([prime_rl]))


TIMEOUT = [{"type": "ProviderError", "message": "timed out"}]


@pytest.mark.parametrize(
    ("outcome", "is_kept"),
    [
        ({"ok": False, "errors": TIMEOUT, "traces": []}, False),
        ({"ok": False, "trace": {"ok": False, "errors": TIMEOUT, "nodes": []}}, False),
        ({"trace": {"dropped": "the judge gave no verdict"}}, False),
        ({"trace": {"ok": None, "errors": TIMEOUT}}, False),
        ({"errors": TIMEOUT, "trace": {"errors": TIMEOUT}}, True),  # and then tried again
    ],
)
def test_failed_rollouts_are_left_out_and_counted(outcome, is_kept):
    counts = ReadCounts()
    rows = list(read_records([episode(0, 0, **outcome), episode(0, 1)], counts=counts))
    assert len(rows) == 1 + is_kept
    assert counts.notes == ([] if is_kept else ["Rollouts that failed or were dropped are left out: 1."])


def reply(step, number):
    """Replies that were cut off have the right number too."""
    thought = f"We add them, so it is \\boxed{{{number + 100}}}. Wait, let me check that."
    return f"{thought}</think>It is \\boxed{{{number + 100}}}." if number < NUM_RIGHT[step] else thought


def test_skyrl_has_open_reasoning_and_a_reward_for_each_token(tmp_path):
    for step in STEPS:
        records = [
            {
                "input_prompt": f"<|im_start|>user\nWhat is {n} + 100?<|im_end|>\n<|im_start|>assistant\n<think>\n",
                "output_response": reply(step, n),
                "score": [0.0] * (1200 + n) + [float(n < NUM_RIGHT[step])],
                "stop_reason": "stop",
                "env_extras": {"reward_spec": {"ground_truth": str(n + 100)}},
            }
            for n in range(8)
        ]
        (tmp_path / f"global_step_{step}_evals").mkdir()
        (tmp_path / f"global_step_{step}_evals/sums.jsonl").write_bytes(lines(records))
    steps = quorum.report(tmp_path).training.steps
    assert [step.pass_at_1.value for step in steps] == CURVE
    assert [step.reward for step in steps] == CURVE


def trl_chats(message):
    return [
        {
            "step": step,
            "prompt": [{"role": "user", "content": f"What is {n} + 100?"}],
            "completion": [{"role": "assistant", **message(step, n)}],
            "answer": str(n + 100),
            "accuracy_reward": float(n < NUM_RIGHT[step]),
            "advantage": 0.0,
        }
        for step in STEPS
        for n in range(8)
    ]


def test_replies_that_only_close_their_reasoning_show_that_the_template_opens_it():
    assert curve(trl_chats(lambda step, n: {"content": reply(step, n)})) == CURVE


def opening(step, n):
    return f"<think>{reply(step, n)}" if n < NUM_RIGHT[step] else reply(step, n)


@pytest.mark.parametrize(
    "message",
    [
        lambda step, n: {"content": reply(step, n).replace("</think>", " ")},
        lambda step, n: {"content": opening(step, n)},
        lambda step, n: {"content": reply(step, n) if n == 0 else opening(step, n)},
        lambda step, n: {"content": reply(step, n).replace("</think>", " ") if n or step else reply(step, n)},
        lambda step, n: {"content": reply(step, n), "reasoning_content": "Hm."},
        lambda step, n: {"content": reply(step, n).replace("</think>", "</b>")},
    ],
)
def test_other_replies_keep_their_answers(message):
    assert curve(trl_chats(message)) == [1, 1, 1]


@pytest.mark.parametrize("ending", ["", "<think>\n\n</think>\n\n"])
def test_a_template_that_opens_nothing_overrules_other_replies(ending):
    chats = trl_chats(lambda step, n: {"content": reply(step, n)})
    template = "<|im_start|>user\n{}<|im_end|>\n<|im_start|>assistant\n" + ending
    assert curve([{**chat, "prompt": template.format(chat["prompt"][0]["content"])} for chat in chats]) == [1, 1, 1]


@pytest.mark.parametrize(("has_reasoning", "num_open"), [(True, 4), (False, 0)])
def test_a_table_may_have_lost_the_reasoning_that_its_prompts_open(has_reasoning, num_open):
    replies = [reply(10, n) if has_reasoning else f"It is {n + 100}." for n in range(8)]
    rows = read_records([{"prompt": f"{n} + 100? <think>", "response": text} for n, text in enumerate(replies)])
    assert sum(row.generation.startswith("<think>") for row in rows) == num_open


def test_a_base_model_may_ignore_the_tags_that_its_prompt_explains():
    prompt = "Reason within <think> </think> tags.\nUser: What is {} + 100?\nAssistant: <think>"
    rows = read_records([{"prompt": prompt.format(n), "response": reply(10, n), "global_step": 10} for n in range(8)])
    assert not any(row.generation.startswith("<think>") for row in rows)


def test_trl_may_store_each_message_as_json(tmp_path):
    chats = trl_chats(
        lambda step, n: {"content": f"It is {n + 100 * (n < NUM_RIGHT[step])}.", "reasoning_content": "Hm."}
    )
    stored = [{**chat, "completion": list(map(json.dumps, chat["completion"]))} for chat in chats]
    parquet.write_table(pa.Table.from_pylist(stored), tmp_path / "completions_00001.parquet")
    assert curve(tmp_path) == CURVE
    assert {row.reasoning for row in read_rows([tmp_path])} == {"Hm."}


MESSAGE = {"role": "assistant", "content": "It is 2.", "reasoning_content": "One and one."}
QUESTION = {"role": "user", "content": "1 + 1?"}


@pytest.mark.parametrize(
    "record",
    [
        {"messages": [QUESTION, MESSAGE]},
        {"question": "1 + 1?", "response": MESSAGE},
        {"question": "1 + 1?", "response": {"choices": [{"message": MESSAGE}]}},
        {"example_id": 0, "prompt": [QUESTION], "completion": [MESSAGE], "reward": 1.0},
    ],
)
def test_the_reasoning_of_a_message_is_kept(record):
    (row,) = read_records([{**record, "answer": "2"}])
    assert (row.generation, row.reasoning) == ("It is 2.", "One and one.")


@pytest.mark.parametrize("name", ["", "eval_0.pt"])
def test_pickles_are_refused_with_a_way_on(tmp_path, name):
    (tmp_path / "eval_0.pt").write_bytes(b"PK\x03\x04")
    with pytest.raises(InputError, match=r"opens no pickles.*JSON Lines"):
        list(read_rows([tmp_path / name]))


@pytest.mark.slow
def test_the_manual_converts_the_rollouts_of_slime(tmp_path):
    import torch

    for step in STEPS:
        samples = [
            {"prompt": f"What is {n} + 100?", "response": f"\\boxed{{{n + 100 * (n < NUM_RIGHT[step])}}}"}
            | {"label": str(n + 100), "reward": float(n < NUM_RIGHT[step]), "status": "completed"}
            for n in range(8)
        ]
        torch.save({"rollout_id": step, "samples": samples}, tmp_path / f"eval_{step}.pt")
    page = (Path(__file__).parents[5] / "docs/formats.md").read_text(encoding="utf-8")
    subprocess.run([sys.executable, "-c", page.split("```py\n")[1].split("```")[0]], cwd=tmp_path, check=True)
    assert curve(tmp_path / "rollouts.jsonl") == CURVE
