"""Sampling solutions during training."""

from pathlib import Path

from quorum.generator.self_sampling.buffers import Buffers
from quorum.generator.self_sampling.evaluation import evaluate
from quorum.generator.self_sampling.exploring import explore
from quorum.generator.self_sampling.recipe import EvaluationSection, ExplorationSection, SelfSamplingRecipe
from quorum.generator.self_sampling.solution import TrainingProblem
from quorum.models.prompts import SolutionPrompt, solution_prompt
from quorum.models.scripted import Script, ScriptedEngine
from tests.sums import TWO, two_problems, unused_recipe

PROMPT = solution_prompt(TWO[0].problem)


def asked(
    script: Script, of: list[TrainingProblem], buffers: Buffers, settings: SelfSamplingRecipe, *, step: int
) -> list[str]:
    return [text for _, text in explore(ScriptedEngine(script), of[:1], buffers, settings, step=step)]


def test_samples_continue_random_beginnings(tmp_path: Path) -> None:
    of = two_problems(tmp_path)
    buffers = Buffers(of, kind="programs", with_partial=True)
    buffers.add([("p", "a=2\nboom"), ("p", "x=2\ny=3\nboom")])
    prompts: list[str] = []

    def script(prompt: str, seed: int) -> str:
        prompts.append(prompt.removeprefix(PROMPT))
        return "rest"

    texts, settings = [], unused_recipe(Path("unused"))
    for step in range(300):
        texts += asked(script, of, buffers, settings, step=step)
    beginnings = ["", "a=2\n", "x=2\ny=3\n"]
    assert set(prompts) == set(beginnings)
    assert all(70 < prompts.count(beginning) < 130 for beginning in beginnings)
    assert texts == [f"{prompt}rest" for prompt in prompts]


def test_samples_of_one_step_continue_the_same_beginning(tmp_path: Path) -> None:
    of = two_problems(tmp_path)
    buffers = Buffers(of, kind="programs", with_partial=True)
    buffers.add([("p", "a=2\nboom")])
    seen: list[tuple[str, int]] = []

    def script(prompt: str, seed: int) -> str:
        seen.append((prompt, seed))
        return "rest"

    settings = unused_recipe(Path("unused"), sampling={"num_samples": 4})
    asked(script, of, buffers, settings, step=3)
    first = list(seen)
    assert (len({prompt for prompt, _ in first}), len({seed for _, seed in first})) == (1, 4)
    asked(script, of, buffers, settings, step=3)
    assert seen[4:] == first  # a resumed run draws the same
    asked(script, of, buffers, settings, step=4)
    assert not {seed for _, seed in seen[8:]} & {seed for _, seed in first}


def test_without_partial_solutions_every_sample_starts_from_scratch(tmp_path: Path) -> None:
    of = two_problems(tmp_path)
    buffers = Buffers(of, kind="programs", with_partial=True)
    buffers.add([("p", "a=2\nboom")])
    settings = unused_recipe(Path("unused"), partial=False)
    script = {PROMPT: ["text"]}
    assert [asked(script, of, buffers, settings, step=step) for step in range(8)] == [["text"]] * 8


def test_truncated_samples_lose_their_last_line(tmp_path: Path) -> None:
    of = two_problems(tmp_path)
    buffers = Buffers(of, kind="programs", with_partial=True)
    settings = unused_recipe(Path("unused"), sampling={"max_tokens": 3})
    script = {PROMPT: ["n0=2\nn1=3\nanswer=1 + 1"]}
    assert asked(script, of, buffers, settings, step=0) == ["n0=2\nn1=3"]
    assert asked({PROMPT: []}, of, buffers, settings, step=0) == []  # the engine failed


def test_truncated_solutions_in_words_have_no_answer(tmp_path: Path) -> None:
    """Their last number is no answer, and the model must not learn to stop there."""
    of = two_problems(tmp_path, "words")
    buffers = Buffers(of, kind="words", with_partial=False)
    settings = unused_recipe(Path("unused"), solutions="words", partial=False, sampling={"max_tokens": 5})
    script = {PROMPT: ["2 + 3 = 5 pens, so there are"]}
    assert asked(script, of, buffers, settings, step=0) == [""]
    section = EvaluationSection(path=Path("unused"), num_samples=2, max_tokens=5)
    rates, rows = evaluate(ScriptedEngine(script), TWO[:1], section, SolutionPrompt(), kind="words", name="model")
    assert (rates.correct, rates.best) == ([0], [0.0])
    assert {(row.generation, row.predicted_answer) for row in rows} == {("2 + 3 = 5", None)}


def test_defaults_are_those_of_the_paper() -> None:
    assert ExplorationSection() == ExplorationSection(num_samples=1, temperature=0.8, top_p=1.0, top_k=0, first_step=0)
