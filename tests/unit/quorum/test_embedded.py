"""The embedded models in NumPy, compared with the same folders in transformers."""

import json
import shlex
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

import quorum
from quorum.embedded.engines import EmbeddedEvaluator, EmbeddedGenerator, EmbeddedGenerators, LikelihoodEvaluator, draw
from quorum.embedded.wordings import has_learned_wording
from quorum.evaluator.scoring import LikelihoodModel, VerdictModel
from quorum.loading.by_name import EMBEDDED_MODELS
from quorum.models import Request, SamplingParams
from quorum.models.loading import load_model
from quorum.models.model_folder import read_card
from quorum.models.prompts import VerdictPrompt, solution_prompt
from quorum.models.pytorch.reader import Reader
from quorum.models.transformers_engine import TransformersEngine
from quorum.problems.arith import arith_problems

PROBLEM = "Tom has 3 boxes with 12 pens each. He gives away 5 pens. How many pens does Tom have now?"
SHORT = "Ann has 2 apples and buys 3 more. How many apples does she have?"
GREEDY = SamplingParams(temperature=0, max_tokens=80)
PARAMS = SamplingParams(temperature=1, top_p=0.95, max_tokens=80)


@pytest.fixture(scope="module")
def generator() -> EmbeddedGenerator:
    return EmbeddedGenerator(EMBEDDED_MODELS / "generator")


def test_generates_the_same_text_as_transformers(generator: EmbeddedGenerator) -> None:
    reference = TransformersEngine(load_model(str(EMBEDDED_MODELS / "generator"), device="cpu"))
    requests = [Request(solution_prompt(problem), (1,)) for problem in (PROBLEM, SHORT, "½ of x² is_ \\frac{1}{2}é漢?")]
    ours, theirs = (
        sorted(engine.sample(requests, GREEDY), key=lambda c: c.request) for engine in (generator, reference)
    )
    assert [(c.text, c.num_tokens, c.finish_reason) for c in ours] == [
        (c.text, c.num_tokens, c.finish_reason) for c in theirs
    ]


def test_a_sample_depends_only_on_its_prompt_and_seed(generator: EmbeddedGenerator) -> None:
    prompts = [solution_prompt(PROBLEM), solution_prompt(SHORT)]
    together = list(generator.sample([Request(prompt, (1, 2, 3, 2)) for prompt in prompts], PARAMS))
    texts = {(c.request, c.sample): c.text for c in together}
    assert len(texts) == len(together) == 8
    assert texts[0, 1] == texts[0, 3] != texts[0, 0]
    (alone,) = generator.sample([Request(prompts[1], (3,))], PARAMS)
    assert alone.text == texts[1, 2]


def test_ends_at_the_limit_and_refuses_prompts_without_room(generator: EmbeddedGenerator) -> None:
    requests = [Request(solution_prompt(PROBLEM), (1,)), Request("", (1,)), Request("7" * 768, (1,))]
    ended = {c.request: c for c in generator.sample(requests, replace(GREEDY, max_tokens=4))}
    assert (ended[0].finish_reason, ended[0].num_tokens) == ("length", 4)
    assert ended[1].finish_reason == ended[2].finish_reason == "error"
    assert ended[2].error == "the prompt has 768 tokens, but must have 1 to 767"


def test_stops_a_line_that_does_not_end(generator: EmbeddedGenerator) -> None:
    ended = generator.sample([Request(solution_prompt("Why is the sky blue?"), tuple(range(64)))], SamplingParams())
    assert max(len(line) for completion in ended for line in completion.text.split("\n")) < 400


def test_draws_only_likely_tokens() -> None:
    logits_RV = np.log(np.array([[0.1, 0.5, 0.05, 0.35]], dtype=np.float32))
    uniforms_S = np.linspace(0, 0.999, 100)
    rows_S = np.zeros(100, dtype=np.int64)

    def share_of_tokens(params: SamplingParams) -> list[float]:
        counts = np.bincount(draw(logits_RV, params, rows_S, uniforms_S), minlength=4)
        return [count / 100 for count in counts.tolist()]

    assert share_of_tokens(SamplingParams()) == pytest.approx([0.1, 0.5, 0.05, 0.35], abs=0.011)
    assert share_of_tokens(SamplingParams(top_k=2)) == pytest.approx([0, 0.59, 0, 0.41], abs=0.011)
    assert share_of_tokens(SamplingParams(top_p=0.9)) == pytest.approx([0.105, 0.527, 0, 0.368], abs=0.011)
    assert share_of_tokens(SamplingParams(temperature=0)) == [0, 1, 0, 0]


@pytest.mark.parametrize("kind", [EmbeddedEvaluator, LikelihoodEvaluator])
def test_scores_like_transformers(kind: type[EmbeddedEvaluator]) -> None:
    folder = EMBEDDED_MODELS / "evaluator"
    right = "3 * 12 = 36\n36 - 5 = 31\n#### 31"
    solutions = ["7" * 768, right, right.replace("31", "32"), "3 + 12 = 15\n#### 15", ""]
    loaded = load_model(str(folder), device="cpu", dtype="fp32")
    if kind is LikelihoodEvaluator:
        del loaded.model.model.layers[-2:]
    reference = LikelihoodModel if kind is LikelihoodEvaluator else VerdictModel
    prompt = VerdictPrompt.from_card(read_card(folder))
    too_long, *expected = reference(Reader(loaded.model), loaded.tokenizer, prompt=prompt).scores(PROBLEM, solutions)
    first, *scores = kind(folder, prompt=prompt).score(PROBLEM, solutions)
    assert first is too_long is None
    assert scores == pytest.approx(expected, rel=1e-3)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("question", "reason"),
    [
        ("Who wrote the first symphony with a choir?", "unlike those"),
        ("What is 10 / 0?", "unlike those"),
        ("What is 1234 + 5678?", "as large as 5,678"),
        ("5000 - 1", "as large as 5,000"),
        ("What is 15% of 8000?", "as large as 8,000"),
        (PROBLEM.replace("12", "1,200"), "unlike those"),
        ("What is 100 / 4?", "it gets 20"),
        ("What is 10 / 3?", "it gets "),
        ("Calculate 48 + 376", "it gets 523"),
        ("A train travels 60 miles per hour for 2.5 hours. How far does it go?", "unlike those"),
        ("Ben has 24 stickers, 6 more than Ada. How many stickers does Ada have?", "unlike those"),
        (PROBLEM.replace("5 pens", "2 boxes"), "unlike those"),
        (PROBLEM.replace("many pens", "many boxes"), "unlike those"),
        ("Ann has 20 pens. She gives 5 pens to Tom. How many pens does Tom have now?", "unlike those"),
        ("Ann has 20 pens. She buys 5 more apples. How many pens does Ann have now?", "unlike those"),
        ("Rita has 25 pencils. She needs 40 pencils. How many more pencils does she need?", "unlike those"),
        ("Zelda has 20 gems. She gives 5 gems to Tom. How many gems does Zelda have now?", None),
        ("What is 2345 + 678?", None),
        ("What is 15% of 80?", None),
        (PROBLEM, None),
    ],
)
def test_declines_what_it_did_not_learn(question: str, reason: str | None) -> None:
    found = EmbeddedGenerators.load(EMBEDDED_MODELS).declines(question)
    assert found is None if reason is None else reason in (found or "")


@pytest.mark.slow
def test_few_questions_as_people_type_them_get_a_wrong_answer() -> None:
    """The questions are model-written, and the rules for declining were made with them."""
    lines = (Path(__file__).parents[2] / "golden" / "typed_questions.jsonl").read_bytes().splitlines()
    solver, questions = quorum.Solver(), list(map(json.loads, lines))
    answers = [(solver.solve(row["problem"]).answer, row["expected_answer"]) for row in questions]
    grades = [quorum.grade(answer, expected=expected) for answer, expected in answers if answer is not None]
    assert grades.count(False) <= 1  # a slip in a wording that it learned
    assert grades.count(True) >= 9


@pytest.mark.slow
def test_the_evaluator_neither_overrules_nor_calibrates_where_it_was_not_shown_to_help() -> None:
    solved = quorum.solve("What is 17 times 23?")
    assert (solved.answer, solved.strategy, solved.confidence_kind) == ("391", "maj1", "vote share")
    assert quorum.Solver(stop="race").solve("What is 17 times 23?").strategy == "maj1"
    assert quorum.solve("What is 17 times 23?", strategy="w.rr.majk").confidence_kind == "score share"
    assert quorum.solve(PROBLEM).confidence_kind == "calibrated"


@pytest.mark.parametrize("question", ["Who's $HOME, and `why`? " * 8, "-5 is to 3 as what\nis to 4?"])
def test_whoever_is_declined_gets_a_command_with_their_question(question: str) -> None:
    command = repr(quorum.solve(question)).partition(" run: ")[2].partition("\n\nNote")[0]
    assert shlex.split(command)[-5:] == ["solve", "--generator", "local", "--", question.strip()]


@pytest.mark.slow
def test_every_generated_story_has_a_learned_wording() -> None:
    assert [row.problem for row in arith_problems("test", limit=500) if not has_learned_wording(row.problem)] == []
