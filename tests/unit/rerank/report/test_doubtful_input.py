"""What a report says about samples that are all wrong, scores under another name, and too few problems."""

import pytest

import quorum


def rows(answers, **columns):
    return [
        {"id": str(i), "sample": j, "problem": f"Problem {i}?", "expected_answer": "1", "generation": f"#### {answer}"}
        | {name: values[j] for name, values in columns.items()}
        for i, own in enumerate(answers)
        for j, answer in enumerate(own)
    ]


def test_a_known_format_shows_an_example_if_hardly_any_sample_is_right():
    assert "Graded wrong: `#### 2`, answer `2`, reference `1`." in quorum.report(rows(["22"] * 5)).reading.lines()
    assert quorum.report(rows(["12"] * 5)).reading.examples == ()


@pytest.mark.parametrize(
    ("columns", "more"), [({"vscores": [[0.5, 0.9], [0.5, 0.1]]}, " --step-score min"), ({"my_rm": [0.9, 0.1]}, "")]
)
def test_a_column_of_scores_is_named_with_an_option_that_works(columns, more):
    (name,), data = columns, rows(["12"] * 5, **columns)
    assert f"`--score {name}{more}`" in str(quorum.report(data))
    assert quorum.report(data, score=name, step_score="min" if more else "last").has_scores


@pytest.mark.parametrize("num_mixed", [1, 2, 8])
def test_few_or_equal_problems_have_a_wide_interval(num_mixed):
    data = rows(["212"] * num_mixed + ["111"] * 9, reward_model_score=[0.3, 0.5, 0.7])
    low, high = quorum.report(data).score_quality.intervals["auroc_within"]
    assert low < 0.3 < 0.7 < high


@pytest.mark.parametrize("slip", [0, 1])
def test_generated_problems_that_share_small_numbers_are_no_misfits(slip: int) -> None:
    rows = [
        {"question": f"Please double the number {n}.", "response": f"The answer is {2 * n + slip}.", "gold": 2 * n}
        for n in range(1, 21)
    ]
    assert "no number of this report holds" not in str(quorum.report(rows))


def test_names_re_extract_if_the_file_misses_marked_answers() -> None:
    row = {"id": "a", "sample": 0, "expected_answer": "4", "generation": "\\boxed{4}", "predicted_answer": None}
    assert "--re-extract" in str(quorum.report([row]))
    assert "--re-extract" not in str(quorum.report([row], re_extract=True))
    assert "--re-extract" not in str(quorum.report([row | {"generation": "I give up after 4 tries."}]))
