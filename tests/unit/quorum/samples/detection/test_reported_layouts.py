"""Layouts of public files that were once misread, with variants and innocent look-alikes."""

import json
import random
import shlex

import pytest

from quorum.api.sample_data import grade_samples
from quorum.cli import main
from quorum.errors import InputError
from quorum.samples.detection.trial import UnclearFile
from quorum.samples.fields.paths import paths_in, spelled

NUM_PROBLEMS, NUM_SAMPLES = 30, 4


def problems():
    """(question, reference, the samples' answers), with about six in ten right."""
    draw = random.Random(0)
    for n in range(10, 10 + NUM_PROBLEMS):
        answers = [str(7 * n + (0 if draw.random() < 0.6 else draw.randint(1, 3))) for _ in range(NUM_SAMPLES)]
        yield f"Mei fills {n} boxes with 7 pens each. How many pens is that?", str(7 * n), answers


ACCURACY = sum(answers.count(gold) for _, gold, answers in problems()) / (NUM_PROBLEMS * NUM_SAMPLES)


def steps(answer, number=0):
    return [f"We read the story, for time number {number}.", "Then we count the pens.", f"The answer is {answer}."]


def text(answer, number=0):
    return " ".join(steps(answer, number))


def texts(answers):
    return [text(answer, number) for number, answer in enumerate(answers)]


@pytest.fixture
def save(tmp_path):
    def write(records, name="samples.jsonl"):
        (tmp_path / name).write_text("".join(json.dumps(record) + "\n" for record in records))
        return tmp_path / name

    return write


def figures(path, **options):
    """The numbers of samples that problems have, and the accuracy: at once, or by the first offer."""
    try:
        graded = grade_samples(path, **options).graded
    except UnclearFile as error:
        fields = dict(argument.split("=", 1) for argument in error.advice[0].arguments[1::2])
        graded = grade_samples(path, **{**options, "fields": fields}).graded
    grades = [problem.is_right for problem in graded.problems]
    return set(map(len, grades)), pytest.approx(sum(map(sum, grades)) / sum(map(len, grades)))


@pytest.mark.parametrize("faulty", [[None, 3115], ["1", None], [None, None], ["1"], [1, 3115]])
def test_a_faulty_pair_is_one_sample(save, faulty):
    records = [
        {"problem_id": i, "gold_answer": gold, "model_answers": [[a, 900 + i + j] for j, a in enumerate(answers)]}
        for i, (_, gold, answers) in enumerate(problems())
    ]
    pairs = next(r["model_answers"] for r in records if r["model_answers"][1][0] != r["gold_answer"])
    pairs[1] = faulty
    assert figures(save(records)) == ({NUM_SAMPLES}, ACCURACY)


@pytest.mark.parametrize(
    "lists",
    [
        [["1", None], [None, "2"], ["3", "4"]],
        [[1, "1/2"], ["x", 2], [3, 4]],
        [[1, 2.5], [3, None]],
        [["a", 1], ["b", 2, 3], ["c"]],
    ],
)
def test_lists_of_answers_are_no_pairs(lists):
    assert [spelled(path) for path in paths_in([{"answers": each} for each in lists])] == ["answers"]


PICKS = {
    "verifier_output": lambda pick: f"I checked the solutions one by one, and one of them is sound.\n\n#### {pick}",
    "response": lambda pick: f"After comparing all the candidates with care, I conclude that the answer is {pick}.",
    "judge_response": lambda _: "I checked the solutions one by one. The first of them is sound, unlike the others.",
}


@pytest.mark.parametrize("has_grades", [True, False])
@pytest.mark.parametrize("name", PICKS)
def test_a_verifiers_reply_does_not_hide_the_samples(save, name, has_grades):
    records = []
    for question, gold, answers in problems():
        pick = max(answers, key=answers.count)
        grades = {"is_correct": pick == gold} if has_grades else {}
        own = {"final_prediction": pick, "raw_solutions": texts(answers), name: PICKS[name](pick)}
        records.append({"question": question, "ground_truth": gold, **grades, **own})
    assert figures(save(records)) == ({NUM_SAMPLES}, ACCURACY)


@pytest.mark.parametrize(
    ("name", "is_right"),
    [
        *((name, True) for name in ("solutions", "human_solutions", "alternative_answers")),
        *((name, False) for name in ("reference_solutions", "few_shot", "history", "critiques", "revisions")),
        *((name, False) for name in ("retrieved", "hints")),
    ],
)
def test_other_lists_of_texts_do_not_replace_the_response(save, name, is_right):
    records = [
        {"question": q, "gold": gold, "response": text(given[0], 9), name: texts([gold] * 3 if is_right else given)}
        for q, gold, given in problems()
    ]
    assert figures(save(records))[0] == {1}


SECOND_SOLUTIONS = {
    "a search": lambda a, b: {"sub": {"answer_text": a, "value": 0.5}, "direct": {"answer_text": b, "value": 0.3}},
    "a trace": lambda a, b: {
        "trace": {"1": {"subanswer": {"text": a, "value": 0.5}}, "2": {"direct_answer": {"text": b, "value": 0.3}}}
    },
    "twins": lambda a, b: {"first_answer": a, "second_answer": b},
    "numbers": lambda a, b: {"answer_1": a, "answer_2": b},
    "a model's start": lambda a, b: {"response": a, "direct_answer": f"Let's think step by step. {b}"},
}


@pytest.mark.parametrize("layout", SECOND_SOLUTIONS)
def test_a_second_solution_is_not_offered_as_the_reference(save, layout):
    records = [{"question": q, **SECOND_SOLUTIONS[layout](*texts(given[:2]))} for q, _, given in problems()]
    with pytest.raises(InputError) as raised:
        grade_samples(save(records))
    assert not getattr(raised.value, "advice", [])


@pytest.mark.parametrize(
    "name",
    "answer full_answer worked_answer long_answer answer_explained book_solution worked_solution reference "
    "official_solution gold_solution".split(),
)
def test_a_data_sets_solution_stays_a_reference(save, name):
    records = [
        {"question": q, name: text(gold, 9), "responses": texts(given), "score": 3} for q, gold, given in problems()
    ]
    assert figures(save(records)) == ({NUM_SAMPLES}, ACCURACY)


STEP_SCORES = {
    "objects": lambda t, s: [{"candidates": [{"completion": a, "step_scores": b} for a, b in zip(t, s, strict=True)]}],
    "lists": lambda t, s: [{"responses": t, "step_rewards": s}],
    "rows": lambda t, s: [{"response": a, "prm_scores": b} for a, b in zip(t, s, strict=True)],
    "texts": lambda t, s: [{"response": a, "step_probs": str(b)} for a, b in zip(t, s, strict=True)],
}


@pytest.mark.parametrize("layout", STEP_SCORES)
def test_the_options_that_read_step_scores_are_printed(save, layout, capsys):
    records = []
    for question, gold, answers in problems():
        scores = [[1.0, 1.0 if answer == gold else -1.0 - n, 1.0] for n, answer in enumerate(answers)]
        records += [{"question": question, "gold": gold, **own} for own in STEP_SCORES[layout](texts(answers), scores)]
    path = save(records)
    options = grade_samples(path).reading.score_arguments
    assert options[2:] == ("--step-score", "min", "--score-transform", "sigmoid")
    assert main(["rerank", str(path)]) == 0
    assert shlex.join(options) in capsys.readouterr().err
    graded = grade_samples(path, score=options[1], step_score="min", score_transform="sigmoid").graded
    assert all([c.score > 0.5 for c in p.candidates] == list(p.is_right) for p in graded.problems)


@pytest.mark.parametrize("name", ["steps", "solution_steps", "responses"])
@pytest.mark.parametrize("has_reference", [True, False])
def test_several_solutions_may_each_be_a_list_of_steps(save, name, has_reference):
    records = []
    for question, gold, answers in problems():
        grading = {"answer": gold} if has_reference else {"labels": [answer == gold for answer in answers]}
        records.append({"question": question, name: [steps(a, n) for n, a in enumerate(answers)], **grading})
    assert figures(save(records)) == ({NUM_SAMPLES}, ACCURACY)


@pytest.mark.parametrize("step", [lambda line: line, lambda line: [line, 0.5], lambda line: ["Step", line]])
def test_the_steps_of_one_solution_stay_together(step):
    records = [{"steps": [step(line) for line in steps(given[0])]} for _, _, given in problems()]
    assert paths_in(records) == [("steps",)]


ANSWERS = ["138", *["126"] * 7, "96", "96", "96", "96"]
SAMPLES = {
    "answers": [{"extracted_answer": answer, "tokens": 100 + n} for n, answer in enumerate(ANSWERS)],
    "texts": [{"id": n, "response": each} for n, each in enumerate(texts(ANSWERS))],
    "texts and answers": [{"text": text(answer, n), "answer": answer} for n, answer in enumerate(ANSWERS)],
}
AROUND = {
    "beside": lambda samples: {"ground_truth": "126", "completed": samples},
    "a number": lambda samples: {"model": "m", "answer": 126, "runs": samples},
    "in an object": lambda samples: {"meta": {"gold_answer": "126"}, "results": samples},
    "deeper": lambda samples: {"run": {"target": "126", "samples": samples}},
}


@pytest.mark.parametrize("samples", SAMPLES)
@pytest.mark.parametrize("around", AROUND)
def test_a_reference_beside_the_table_is_read(save, around, samples):
    assert figures(save([AROUND[around](SAMPLES[samples])], "run.json")) == ({12}, 7 / 12)


def test_a_reference_beside_the_table_can_be_named(save):
    path = save([{"wanted_number": "126", "completed": SAMPLES["answers"]}], "run.json")
    assert figures(path, fields={"expected_answer": "wanted_number"}) == ({12}, 7 / 12)


@pytest.mark.parametrize("setting", [{"correct": 7}, {"label": "run 3"}, {"target": "gpt-4"}, {"reference": "v2"}])
def test_a_setting_beside_the_table_is_no_reference(save, setting):
    rows = [{"question": q, "answer": gold, "response": each} for q, gold, given in problems() for each in texts(given)]
    assert figures(save([{**setting, "results": rows}], "run.json")) == ({NUM_SAMPLES}, ACCURACY)


@pytest.mark.parametrize("own", [{}, {"question": "What is 7 * 8?"}])
def test_references_bring_their_questions(save, own):
    asked = [{"id": "q", "question": "What is 7 * 8?\n(A) 15\n(B) 56\n(C) 63\n(D) 30", "answer": "B"}]
    rows = [{"id": "q", **own, "response": f"The answer is {answer}."} for answer in ("(B)", "56", "63", "B")]
    assert figures(save(rows), references=save(asked, "problems.jsonl")) == ({4}, 0.75)


@pytest.mark.parametrize(
    ("name", "is_grade"),
    [
        *((name, False) for name in ("group", "group_label", "condition", "experiment_arm", "treatment")),
        *((name, True) for name in ("label", "verdict", "status", "outcome", "grade", "judgement", "evaluation")),
        *((name, True) for name in ("harmless_check", "experiment_result", "treatment_correct")),
    ],
)
def test_the_group_of_an_experiment_is_no_grade(save, name, is_grade):
    records = [
        {"question": question, "gold": gold, "response": each, name: group}
        for question, gold, given in problems()
        for each, group in zip(texts(given), ("correct", "wrong", "neutral"), strict=False)
    ]
    assert any("disagrees" in note for note in grade_samples(save(records)).counts.notes) == is_grade
