"""Which graded samples become training data."""

import json
from pathlib import Path
from typing import Any

import pytest

from quorum.errors import InputError
from quorum.samples import Row
from quorum.samples.exports import TRAINING_FORMATS, TrainingOptions, write_training_data

# sample: answer, whether it is correct, score. "8" is the most frequent wrong answer, and "9" has the best score.
SAMPLES: list[tuple[str | None, bool, float]] = [
    ("5", True, 0.2),
    ("8", False, 0.1),
    ("8.0", False, 0.3),
    ("9", False, 0.9),
    ("5", True, 0.7),
    (None, False, 0.0),
]


def rows(*, scored: bool = False, **fields: Any) -> list[Row]:
    return [
        Row(
            id="a",
            sample=sample,
            problem="What is 2 + 3?",
            generation=f"text {sample}",
            predicted_answer=answer,
            symbolic_correct=is_correct,
            reward_model_score=score if scored else None,
            **fields,
        )
        for sample, (answer, is_correct, score) in enumerate(SAMPLES)
    ]


def export(tmp_path: Path, to: str, data: list[Row], **options: Any) -> list[dict[str, Any]]:
    path = tmp_path / "data.jsonl"
    write_training_data(data, path, TRAINING_FORMATS[to], TrainingOptions(**options))
    return [json.loads(line) for line in path.read_text().splitlines()]


def texts(records: list[dict[str, Any]], field: str) -> list[str]:
    return [record[field][-1]["content"] for record in records]


def test_a_preference_is_a_chat(tmp_path: Path) -> None:
    (record,) = export(tmp_path, "preferences", rows()[3:5])
    assert record == {
        "prompt": [{"role": "user", "content": "What is 2 + 3?"}],
        "chosen": [{"role": "assistant", "content": "text 4"}],
        "rejected": [{"role": "assistant", "content": "text 3"}],
    }


def test_each_pair_of_a_problem_has_another_wrong_answer(tmp_path: Path) -> None:
    pairs = export(tmp_path, "preferences", rows())
    rejected = texts(pairs, "rejected")
    assert rejected[0] in ("text 1", "text 2")  # the most frequent
    assert rejected[1:] == ["text 3", "text 5"]
    assert set(texts(pairs, "chosen")) == {"text 0", "text 4"}


def test_the_hardest_wrong_answers_have_the_best_scores(tmp_path: Path) -> None:
    assert texts(export(tmp_path, "preferences", rows(scored=True)), "rejected") == ["text 3", "text 2", "text 5"]
    assert texts(export(tmp_path, "preferences", rows(scored=True), per_problem=1), "rejected") == ["text 3"]


def test_random_choices_depend_on_the_seed_alone(tmp_path: Path) -> None:
    runs = [export(tmp_path, "preferences", rows(), pick="random", seed=seed) for seed in (0, 0, 1, 2, 3)]
    assert runs[0] == runs[1]
    assert len({json.dumps(run) for run in runs}) > 1


def test_sft_teaches_distinct_correct_solutions(tmp_path: Path) -> None:
    repeated = [*rows(), rows()[0].model_copy(update={"sample": 9})]
    assert sorted(texts(export(tmp_path, "sft", repeated), "completion")) == ["text 0", "text 4"]
    assert export(tmp_path, "sft", repeated, per_problem=1, template="Q: {problem}")[0]["prompt"] == [
        {"role": "user", "content": "Q: What is 2 + 3?"}
    ]


def test_asks_with_the_prompt_that_a_sample_was_drawn_with(tmp_path: Path) -> None:
    prompts = {"solution-7fa8355d": "Problem: {problem}"}
    data = [*rows(prompt="solution-7fa8355d")[:1], *rows(prompt="custom-00000000")[4:5]]
    records = export(tmp_path, "sft", data, prompts=prompts)
    assert sorted(texts(records, "prompt")) == ["Problem: What is 2 + 3?", "What is 2 + 3?"]


def test_kto_has_labels(tmp_path: Path) -> None:
    records = export(tmp_path, "kto", rows(), per_problem=2)
    assert [record["label"] for record in records] == [True, True, False, False]


def test_reasoning_comes_before_the_solution(tmp_path: Path) -> None:
    (record,) = export(tmp_path, "sft", rows(reasoning="hm")[:1])
    assert record["completion"][0]["content"] == "<think>\nhm\n</think>\n\ntext 0"


@pytest.mark.parametrize(
    ("to", "data", "message"),
    [
        ("preferences", rows()[:1], "no problem has both a correct and an incorrect sample"),
        ("sft", rows()[1:4], "no sample is correct"),
        ("sft", rows(finish_reason="length"), "no sample is correct"),
        ("kto", [row.model_copy(update={"generation": ""}) for row in rows()], "no sample has a solution"),
        ("sft", [row.model_copy(update={"problem": ""}) for row in rows()], r'problem "a" has no text'),
    ],
)
def test_without_records_the_old_file_stays(to: str, data: list[Row], message: str, tmp_path: Path) -> None:
    (tmp_path / "data.jsonl").write_text("precious\n")
    with pytest.raises(InputError, match=message):
        export(tmp_path, to, data)
    assert (tmp_path / "data.jsonl").read_text() == "precious\n"


WORKED = {
    "The answer is <answer>5</answer>": 0.9,
    "2 + 3 = 5": 0.5,
    "We add 2 and 3, and get 5.": 0.8,
    "We add 2 and 3, which is easy, and then we get 5.": float("nan"),
}


def worked(problem_id: str = "a", num_wrong: int = 0) -> list[Row]:
    solutions = [(text, score, "5") for text, score in WORKED.items()] + [("It is 6.", 0.1, "6")] * num_wrong
    return [
        Row(
            id=problem_id,
            sample=sample,
            problem="What is 2 + 3?",
            expected_answer="5",
            generation=text,
            predicted_answer=answer,
            symbolic_correct=answer == "5",
            reward_model_score=score,
        )
        for sample, (text, score, answer) in enumerate(solutions)
    ]


@pytest.mark.parametrize(("prefer", "order"), [("shortest", [1, 2, 3, 0]), ("best", [0, 2, 1, 3])])
def test_the_shortest_or_the_best_samples_come_first(tmp_path: Path, prefer: str, order: list[int]) -> None:
    assert texts(export(tmp_path, "sft", worked(), prefer=prefer), "completion") == [list(WORKED)[i] for i in order]


def test_the_best_samples_need_scores(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="needs scores"):
        export(tmp_path, "sft", rows(), prefer="best")
    assert not (tmp_path / "data.jsonl").exists()


def test_the_length_of_a_sample_includes_its_reasoning(tmp_path: Path) -> None:
    data = [row.model_copy(update={"reasoning": "x" * 50}) if row.sample == 1 else row for row in worked()]
    assert texts(export(tmp_path, "sft", data, length=(5, 26)), "completion") == [list(WORKED)[2]]
    with pytest.raises(InputError, match="within --length"):
        export(tmp_path, "sft", data, length=(0, 3))


def test_the_pass_rate_counts_samples_of_any_length(tmp_path: Path) -> None:
    data = [*worked("easy"), *worked("even", 4), *worked("hard", 12)]
    records = export(tmp_path, "sft", data, pass_rate=(0.3, 0.5), length=(9, 9), metadata=True)
    assert [(record["id"], record["expected_answer"], record["score"]) for record in records] == [("even", "5", 0.5)]


def test_a_pair_has_both_scores(tmp_path: Path) -> None:
    (record,) = export(tmp_path, "preferences", worked(num_wrong=1), prefer="best", metadata=True)
    assert (record["score_chosen"], record["score_rejected"]) == (0.9, 0.1)
