"""Published reward models get the input and the aggregation of their cards, written out here as the cards have them."""

import math
import statistics

import pytest
import torch

from quorum.evaluator.reward_models.remote import find_reward_server
from quorum.evaluator.reward_models.step_tags import in_turns
from quorum.loading.by_name import load_evaluator
from quorum.models.loading import load_tokenizer
from quorum.models.model_folder import ModelCard, write_card
from tests.reward_server import RewardStandIn
from tests.tiny_models import save_tiny_model
from tests.tiny_rewards import save_tiny_reward, write_verdicts

PROBLEM, SOLUTION = "What is 2 + 5?", "2 + 5 = 7\n\nIt is\n7"
QWEN = "Please reason step by step, and put your final answer within \\boxed{}."
ACEMATH = "Please reason step by step, and check your final answer within \\boxed{}."
UNCHANGED = {"scores": {"method": "platt", "temperature": 1.0}, "num_problems": 100}


def scored(name):
    """The score of the solution, the tokens that the model read, and its output."""
    evaluator, passes = load_evaluator(str(name)), []
    evaluator.model.register_forward_hook(
        lambda _, args, inputs, output: passes.append((inputs["input_ids"][0].tolist(), output.logits[0])),
        with_kwargs=True,
    )
    return evaluator.score(PROBLEM, [SOLUTION])[0], *passes[0]


def conversation(tokenizer, system, solution):
    roles = {"system": system, "user": PROBLEM, "assistant": solution}
    messages = [{"role": role, "content": content} for role, content in roles.items() if content]
    return tokenizer.encode(tokenizer.apply_chat_template(messages, tokenize=False))


def test_qwen_prm_gets_its_system_message_and_the_product(tmp_path):
    tokenizer = load_tokenizer(str(save_tiny_reward(tmp_path, "marked steps")))
    score, tokens, logits = scored(tmp_path)
    assert tokens == conversation(tokenizer, QWEN, "2 + 5 = 7<extra_0>It is\n7<extra_0>")
    steps = logits[torch.tensor(tokens) == tokenizer.encode("<extra_0>")[0]].softmax(-1)[:, 1].tolist()
    assert score == pytest.approx(math.prod(steps), rel=1e-4)
    assert scored(f"last:{tmp_path}")[0] == pytest.approx(steps[1], rel=1e-4)


@pytest.mark.parametrize("architecture", ["Qwen2ForPrmModel", "Qwen2ForRewardModel"])
def test_skywork_prm_gets_lines_and_the_mean(architecture, tmp_path):
    tokenizer = load_tokenizer(str(save_tiny_reward(tmp_path, "value head")))
    config = tmp_path / "config.json"
    config.write_text(config.read_text().replace("Qwen2ForPrmModel", architecture))
    score, tokens, logits = scored(tmp_path)
    assert tokenizer.decode(tokens) == f"{PROBLEM}\n{SOLUTION}\n"
    _, *breaks = (place for place, token in enumerate(tokens) if tokenizer.decode(token) == "\n")
    assert len(breaks) == 4
    assert score == pytest.approx(float(logits[breaks].sigmoid().mean()))


@pytest.mark.parametrize(
    ("name", "kind", "card", "system"),
    [
        ("AceMath-7B-RM", "one label", "", ACEMATH),
        ("renamed", "one label", ACEMATH.replace("\\", "\\\\"), ACEMATH),
        ("renamed", "rewards of tokens", "", QWEN),
        ("other", "one label", "Better than AceMath-7B-RM", None),
    ],
)
def test_outcome_models_get_their_system_message(name, kind, card, system, tmp_path):
    folder = save_tiny_reward(tmp_path / name, kind)
    (folder / "README.md").write_text(card)
    assert scored(folder)[1] == conversation(load_tokenizer(str(folder)), system, SOLUTION)


def test_math_shepherd_gets_the_minimum(tmp_path):
    save_tiny_reward(tmp_path, "step tags")
    solutions = [SOLUTION, "7\n\n2 + 5\n\n= 7", "1 + 1 = 2\n\n3\n\n5 * 5"]
    own, lowest, last = (load_evaluator(f"{how}{tmp_path}").score(PROBLEM, solutions) for how in ("", "min:", "last:"))
    assert own == lowest != last


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "calibrated_as", "turns"),
    [
        ("Llama3.1-8B-ORM-Mistral-Data", None, [SOLUTION]),
        ("models--RLHFlow--Llama3.1-8B-ORM-Deepseek-Data/snapshots/1f2e", None, [SOLUTION]),
        ("renamed", "rlhflow-orm", [SOLUTION]),
        ("prm-vs-orm/Llama3.1-8B-PRM-Mistral-Data", None, SOLUTION.split("\n\n")),
        ("Llama3.1-8B-ORM-Mistral-Data", "rlhflow", SOLUTION.split("\n\n")),
    ],
)
def test_rlhflow_outcome_models_read_the_solution_in_one_turn(name, calibrated_as, turns, tmp_path, monkeypatch):
    folder = save_tiny_model(tmp_path / name, "qwen2", chat=True)
    tokenizer = load_tokenizer(str(folder))
    write_verdicts(folder, tokenizer, in_turns)
    if calibrated_as:
        write_card(
            ModelCard(kind="evaluator", score="steps", calibration=UNCHANGED, reward_format=calibrated_as), folder
        )
    evaluator, read = load_evaluator(str(folder)), []
    sums = evaluator.model.reader.sums
    monkeypatch.setattr(evaluator.model.reader, "sums", lambda texts, reads: read.extend(texts) or sums(texts, reads))
    evaluator.score(PROBLEM, [SOLUTION])
    assert read == [in_turns(tokenizer, PROBLEM, turns, "").tokens]


def test_an_earlier_calibration_keeps_the_format_that_it_was_made_with(tmp_path):
    tokenizer = load_tokenizer(str(save_tiny_reward(tmp_path, "marked steps")))
    published = scored(tmp_path)[0]
    write_card(ModelCard(kind="evaluator", calibration=UNCHANGED), tmp_path)
    score, tokens, logits = scored(tmp_path)
    assert tokens == conversation(tokenizer, None, "2 + 5 = 7<extra_0>It is\n7<extra_0>")
    assert score == pytest.approx(float(logits[-2].softmax(-1)[1]), abs=1e-4)
    write_card(ModelCard(kind="evaluator", calibration=UNCHANGED, reward_format="qwen-prm"), tmp_path)
    assert scored(tmp_path)[0] == pytest.approx(published, abs=1e-4)


@pytest.mark.parametrize("kind", ["one label", "marked steps"])
def test_the_head_of_a_model_in_bf16_computes_in_fp32(kind, tmp_path):
    save_tiny_reward(tmp_path, kind)
    evaluator, dtypes = load_evaluator(str(tmp_path), precision="bf16"), []
    evaluator.model.register_forward_hook(lambda _, args, output: dtypes.append(output.logits.dtype))
    assert evaluator.score(PROBLEM, [SOLUTION]) == pytest.approx([scored(tmp_path)[0]], abs=0.1)
    assert (evaluator.model.dtype, dtypes) == (torch.bfloat16, [torch.float32])


@pytest.mark.parametrize(
    ("kind", "num_labels", "model", "system"), [("pooling", 2, "prm", QWEN), ("classify", 1, "AceMath-7B-RM", ACEMATH)]
)
def test_servers_get_the_system_message(kind, num_labels, model, system):
    with RewardStandIn(kind, num_labels).running() as server:
        find_reward_server([server.url], model).score(PROBLEM, [SOLUTION])
    assert server.asked[-1][1]["messages"][0] == {"role": "system", "content": system}


@pytest.mark.parametrize(
    ("kind", "steps", "expected"),
    [
        ("one label", "", "reward"),
        ("marked steps", "", "product"),
        ("marked steps", "min:", None),
        ("step tags", "prod:", "product"),
        ("value head", "min:", None),
    ],
)
def test_which_scores_only_rank(kind, steps, expected, tmp_path):
    evaluator = load_evaluator(f"{steps}{save_tiny_reward(tmp_path, kind)}")
    (score,) = evaluator.score(PROBLEM, [SOLUTION])
    assert (getattr(score, "kind", None), evaluator.only_ranks) == (expected, expected is not None)


def test_steps_can_be_averaged():
    with RewardStandIn("pooling", 2).running() as server:
        steps = find_reward_server([server.url], None).score(PROBLEM, ["2 + 5", "It is 7"])
        (mean,) = find_reward_server([server.url], None, step_score="mean").score(PROBLEM, ["2 + 5\n\nIt is 7"])
    assert mean == pytest.approx(statistics.mean(steps))
