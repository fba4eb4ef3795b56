"""Training rows in every documented format."""

import json
from pathlib import Path

import pytest

from quorum.errors import InputError, RowError
from quorum.generator.ssft.data import tokenize
from quorum.generator.ssft.recipe import SourceSection, SsftRecipe
from quorum.generator.ssft.rows import check_source, prompt_text, read_training_rows, trained_prompt
from quorum.models.prompts import DEFAULT_VERDICT, solution_prompt
from quorum.problems import HeldOut
from quorum.problems.templates import PROMPTS
from tests.tiny_models import tiny_tokenizer

ASKED = solution_prompt("1 + 1?")
CHAT = [{"role": "user", "content": "1 + 1?"}, {"role": "assistant", "content": "2"}]
SYSTEM = {"role": "system", "content": "Be brief."}


def source(folder: Path, *rows: object, **settings: object) -> SourceSection:
    path = folder / "rows.jsonl"
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    return SourceSection.model_validate({"path": path, **settings})


@pytest.mark.parametrize(
    ("row", "prompt", "completion"),
    [
        ({"problem": "1 + 1?", "solution": "2", "expected_answer": "2"}, ASKED, "2"),
        ({"question": "1 + 1?", "answer": "1+1=<<1+1=2>>2\n#### 2"}, ASKED, "1+1=<<1+1=2>>2\n#### 2"),
        ({"problem": "1 + 1?", "solution": "\\boxed{2}", "level": "Level 1", "type": "Algebra"}, ASKED, "\\boxed{2}"),
        ({"query": "1 + 1?", "response": "2"}, ASKED, "2"),
        ({"instruction": "Add.", "input": "1 + 1?", "output": "2"}, solution_prompt("Add.\n\n1 + 1?"), "2"),
        ({"instruction": "1 + 1?", "input": "", "output": "2"}, ASKED, "2"),
        ({"prompt": "Count: ", "completion": "1, 2"}, "Count: ", "1, 2"),
        ({"messages": CHAT}, ASKED, "2"),
        ({"prompt": CHAT[:1], "completion": CHAT[1:]}, ASKED, "2"),
    ],
    ids=[
        "problem rows",
        "GSM8K",
        "MATH",
        "query and response",
        "Alpaca",
        "Alpaca without input",
        "prompt and completion",
        "messages",
        "exported",
    ],
)
def test_known_formats(row: object, prompt: str, completion: str, tmp_path: Path) -> None:
    (read,) = read_training_rows(source(tmp_path, row))
    assert (prompt_text(read), read.completion) == (prompt, completion)


def test_verdict_prompt(tmp_path: Path) -> None:
    (read,) = read_training_rows(source(tmp_path, {"problem": "1 + 1?", "solution": "2"}, prompt="verdict"))
    assert read.prompt is not None
    assert DEFAULT_VERDICT.text("1 + 1?", "2").startswith(read.prompt + read.completion)
    assert read.completion == " 2"


@pytest.mark.parametrize("row", [{"messages": CHAT}, {"prompt": "1 + 1?", "completion": "2"}])
def test_the_verdict_prompt_needs_a_problem(row: object, tmp_path: Path) -> None:
    with pytest.raises(RowError, match="`prompt: verdict` needs a problem and its solution"):
        list(read_training_rows(source(tmp_path, row, prompt="verdict")))


@pytest.mark.parametrize(
    ("row", "chat", "prompt"),
    [
        ({"messages": CHAT}, True, "problem"),
        ({"messages": [SYSTEM, *CHAT]}, True, "problem"),
        ({"messages": [{"role": "user", "content": ASKED}, CHAT[1]]}, True, "solution"),
        ({"prompt": "1 + 1?", "completion": "2"}, True, "problem"),
        ({"prompt": "1 + 1?", "completion": "2"}, False, "problem"),
        ({"prompt": ASKED, "completion": "2"}, False, "solution"),
        ({"messages": CHAT}, False, "solution"),
        ({"problem": "1 + 1?", "solution": "2"}, True, "solution"),
    ],
)
def test_the_model_is_asked_as_in_its_data(row: object, chat: bool, prompt: str, tmp_path: Path) -> None:
    fields = {"model": {"from": "x"}, "data": [source(tmp_path, row)], "run": {"max_steps": 1}, "chat": chat}
    assert trained_prompt(SsftRecipe.model_validate(fields)) == PROMPTS[prompt]


@pytest.mark.parametrize(("chat", "row"), [(False, {"messages": CHAT}), (True, {"problem": "1 + 1?", "solution": "2"})])
def test_the_recipe_can_choose_the_prompt(chat: bool, row: object, tmp_path: Path) -> None:
    (tmp_path / "prompt.txt").write_text("Q: {problem}\n")
    fields = {"model": {"from": "x"}, "data": [source(tmp_path, row)], "run": {"max_steps": 1}, "chat": chat}
    recipe = SsftRecipe.model_validate({**fields, "prompt": str(tmp_path / "prompt.txt")})
    (read,) = read_training_rows(recipe.data[0], recipe.solution_prompt)
    assert prompt_text(read) == "Q: 1 + 1?"
    assert trained_prompt(recipe) == "Q: {problem}"


def test_finds_held_out_problems_in_every_turn(tmp_path: Path) -> None:
    greeting = [{"role": "user", "content": "Hello"}, {"role": "assistant", "content": "Hello"}]
    rows = source(tmp_path, {"messages": [*greeting, *CHAT]})
    with pytest.raises(InputError, match=r"rows.jsonl contains 1 problem of test.*rows.jsonl:1 is sum"):
        check_source(rows, [HeldOut.of("test", [("sum", "1 + 1?")])])


def test_fields_with_other_names(tmp_path: Path) -> None:
    rows = source(tmp_path, {"q": "1 + 1?", "a": "2"}, fields={"problem": "q", "solution": "a"})
    (read,) = read_training_rows(rows)
    assert (prompt_text(read), read.completion) == (ASKED, "2")


def test_limits_the_number_of_rows(tmp_path: Path) -> None:
    rows = [{"query": "?", "response": str(i)} for i in range(5)]
    assert [row.completion for row in read_training_rows(source(tmp_path, *rows, limit=2))] == ["0", "1"]


@pytest.mark.parametrize(
    ("row", "message"),
    [
        ({"text": "2"}, r"rows.jsonl:1: unknown training format: the row has text. Name its problem"),
        ({"query": "?", "response": " "}, r"rows.jsonl:1: `response` must be non-empty text"),
        ({"query": "?", "response": 2}, r"rows.jsonl:1: `response` must be non-empty text"),
        ({"messages": [{"role": "user", "content": "?"}]}, r"at least two messages and end with one by the assistant"),
        ({"messages": [{"role": "user"}]}, r"must be a list of objects with `role` and `content`"),
        ({"messages": 3}, r"at least two messages"),
    ],
)
def test_refuses_invalid_rows(row: object, message: str, tmp_path: Path) -> None:
    with pytest.raises(RowError, match=message):
        list(read_training_rows(source(tmp_path, row)))


def test_a_chat_of_several_turns_needs_a_chat_template(tmp_path: Path) -> None:
    turns = [{"role": role, "content": role} for role in ("system", "user", "assistant")]
    (row,) = read_training_rows(source(tmp_path, {"messages": turns}))
    with pytest.raises(InputError, match=r"rows.jsonl:1: a multi-turn chat needs a chat template. Set `chat: true`"):
        prompt_text(row)
    tokenizer = tiny_tokenizer(chat=True)
    examples, _ = tokenize([row], tokenizer, chat=True, max_tokens=None, skip_too_long=False)
    prompt = "<|system|>\nsystem\n<|user|>\nuser\n<|assistant|>\n"
    assert tokenizer.decode(examples.tokens(0)) == prompt + "assistant\n<eos>"
    assert examples.prompt_length(0) == len(tokenizer(prompt)["input_ids"])


def test_completions_end_once_if_the_template_adds_end_of_sequence(tmp_path: Path) -> None:
    tokenizer = tiny_tokenizer(chat=True)
    tokenizer.chat_template = tokenizer.chat_template.replace("}}\n{% endfor", "}}<eos>\n{% endfor")
    rows = read_training_rows(source(tmp_path, {"query": "?", "response": "2"}))
    examples, _ = tokenize(rows, tokenizer, chat=True, max_tokens=None, skip_too_long=False)
    asked = solution_prompt("?")
    assert tokenizer.decode(examples.tokens(0)) == f"<|user|>\n{asked}<eos>\n<|assistant|>\n2<eos>"


def test_prompts_are_tokenized_separately_and_completions_end(tmp_path: Path) -> None:
    tokenizer = tiny_tokenizer()
    rows = read_training_rows(source(tmp_path, {"query": "1 + 1?", "response": "1 + 1 = 2"}))
    examples, _ = tokenize(rows, tokenizer, chat=False, max_tokens=None, skip_too_long=False)
    tokens, num_prompt = examples.tokens(0).tolist(), examples.prompt_length(0)
    assert tokens[:num_prompt] == tokenizer(ASKED)["input_ids"]
    assert tokenizer.decode(tokens[num_prompt:]) == "1 + 1 = 2<eos>"


def test_skips_or_refuses_rows_longer_than_the_context(tmp_path: Path) -> None:
    rows = source(tmp_path, {"query": "?", "response": "2"}, {"query": "?", "response": "2" * 99})
    tokenizer = tiny_tokenizer()
    with pytest.raises(InputError, match=r"rows.jsonl:2: the row has \d+ tokens, but the context is 50. Set"):
        tokenize(read_training_rows(rows), tokenizer, chat=False, max_tokens=50, skip_too_long=False)
    kept, too_long = tokenize(read_training_rows(rows), tokenizer, chat=False, max_tokens=50, skip_too_long=True)
    assert len(kept) == 1
    assert too_long == [f"{rows.path}:2"]
