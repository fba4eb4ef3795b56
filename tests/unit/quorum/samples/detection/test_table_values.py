"""Tables whose columns or values mean something else than they seem to."""

import json
from pathlib import Path
from typing import Any

import pytest

from quorum.api.sample_data import grade_samples
from quorum.errors import InputError
from quorum.samples import read_rows
from tests.result_files import (
    ACCURACY,
    PLAIN,
    QUESTIONS,
    first_command,
    flat,
    long,
    nested,
    reported,
    save,
    summary,
    text,
)


def test_reads_all_models_even_if_some_differ_only_in_a_number(tmp_path: Path) -> None:
    models = ("6b_tuned", "6b_checked", "175b_tuned", "175b_checked")
    rows = nested(
        lambda q, a, given: (
            {"question": q, "ground_truth": a}
            | {model: {"is_correct": g == a, "solution": text(g)} for model, g in zip(models, given, strict=True)}
        )
    )
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 48, ACCURACY)


@pytest.mark.parametrize("gold", ["gold_answer_text", "true_ans", "Reference Final Answer", "gt_num", "final_gold"])
@pytest.mark.parametrize("own", ["model_response_raw", "llm_raw_response"])
def test_names_may_be_composed_of_known_words(gold: str, own: str, tmp_path: Path) -> None:
    rows = flat(lambda q, a, given: {"question": q, own: text(given), gold: a, "is_correct": False})
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 48, ACCURACY)


def test_a_list_that_marks_an_answer_only_at_its_end_is_one_solution(tmp_path: Path) -> None:
    def row(question: str, gold: str, given: list[str]) -> dict[str, Any]:
        steps = ["I carry 1 to the next digit."] * (2 + int(gold) % 5)
        return {"question": question, "gold": gold, "response": [*steps, text(given[1])]}

    assert summary(grade_samples(save(tmp_path, nested(row)))) == (12, 12, 0.75)


def test_asks_if_only_the_last_of_a_list_is_ever_correct(tmp_path: Path, capsys) -> None:
    def row(question: str, gold: str, given: list[str]) -> dict[str, Any]:
        parts = [{"text": each} for each in ("I start with 1.", "Then I carry 2.", f"That gives {given[1]}.")]
        return {"question": question, "gold": gold, "cot": long(given[1]), "pieces": parts}

    assert reported(first_command(save(tmp_path, nested(row)), capsys), capsys) == (12, 1, 0.75)


def test_a_printed_command_reads_what_its_examples_show(tmp_path: Path, capsys) -> None:
    def row(question: str, gold: str, answer: str) -> dict[str, Any]:
        own = answer if int(gold) % 2 else "None"  # a script that misses half of the answers
        return {"prompt": question, "model_output": text(answer), "gt": gold, "own": own, "score": float(own == gold)}

    assert reported(first_command(save(tmp_path, flat(row)), capsys), capsys) == (12, 4, ACCURACY)


def test_offers_the_letter_of_a_choice_if_its_text_fits_few_answers(tmp_path: Path, capsys) -> None:
    def row(question: str, gold: str, answer: str) -> dict[str, Any]:
        letter = "ABC"[int(gold) % 3]
        said = gold if int(gold) < 200 else letter if answer == gold else "D"
        return {"question": question, "response": text(said), "gold": gold, "gold_letter": letter}

    assert "expected_answer=gold_letter" in first_command(save(tmp_path, flat(row)), capsys)


def test_offers_the_output_of_a_data_set_as_the_reference(tmp_path: Path, capsys) -> None:
    rows = flat(lambda q, a, given: {"instruction": q, "output": f"Add them.\n#### {a}", "generation": text(given)})
    assert reported(first_command(save(tmp_path, rows), capsys), capsys) == (12, 4, ACCURACY)


def test_reads_a_debate_by_its_last_replies(tmp_path: Path, capsys) -> None:
    def talk(question: str, answer: str) -> list[dict[str, str]]:
        return [{"role": "user", "content": question}, {"role": "assistant", "content": text(answer)}]

    debates = {q: [[talk(q, g) for g in (a, a, "8", a)], f"Add them.\n#### {a}"] for q, a in QUESTIONS.items()}
    assert reported(first_command(save(tmp_path, debates), capsys), capsys) == (12, 4, 0.75)


def test_failed_requests_without_a_number_do_not_take_that_of_a_sample(tmp_path: Path) -> None:
    rows = [row | {"problem_id": row["question"], "sample_idx": number % 4} for number, row in enumerate(PLAIN)]
    failed = {"problem_id": rows[0]["question"], "error": "timeout"}
    assert summary(grade_samples(save(tmp_path, [rows[4], failed, *rows[:4], *rows[5:]])))[:2] == (12, 49)


def test_an_odd_grade_next_to_a_reference_is_ignored(tmp_path: Path) -> None:
    rows = [row | {"is_correct": row["gold"] in row["response"]} for row in PLAIN] * 50
    rows[-1] = rows[-1] | {"is_correct": "[invalid]"}
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 2_400, ACCURACY)


def test_a_problem_may_have_another_kind_of_space_in_one_row(tmp_path: Path) -> None:
    rows = [*PLAIN[:-1], PLAIN[-1] | {"question": PLAIN[-1]["question"].replace(" ", "\u00a0")}]
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 48, ACCURACY)


def test_problems_with_one_text_and_their_own_tables_stay_apart(tmp_path: Path) -> None:
    rows = [row | {"id": number, "table": f"{number}"} for number, row in enumerate([*PLAIN[::4], PLAIN[0]])]
    assert summary(grade_samples(save(tmp_path, rows)))[:2] == (13, 13)


def test_a_predicted_index_names_an_option_as_the_expected_one_does(tmp_path: Path) -> None:
    row = {"options": ["red", "green", "blue"], "correct_answer": 1}
    rows = [row | {"question": f"Which is colour {n}?", "predicted_answer": n % 2} for n in range(10)]
    assert summary(grade_samples(save(tmp_path, rows))) == (10, 10, 0.5)


@pytest.mark.parametrize(("encoding", "is_read"), [("cp1252", True), ("gbk", False)])
def test_reads_a_csv_file_from_windows_and_guesses_no_other_encoding(
    encoding: str, is_read: bool, tmp_path: Path
) -> None:
    question = "What do Zoé’s 3 × 4 “pens” cost?" if is_read else "What do Zoé’s pens cost?"
    path = tmp_path / "results.csv"
    path.write_bytes(f"question,response,gold\n{question},It is 12.,12\n".encode(encoding))
    if is_read:
        assert [row.problem for row in read_rows([path])] == [question]
    else:
        with pytest.raises(InputError, match="CSV UTF-8"):
            list(read_rows([path]))


def test_evaluators_get_a_solution_without_the_chat_template_before_it(tmp_path: Path) -> None:
    prompt = "<|im_start|>user\nWhat is 2 plus 3?<|im_end|>\n<|im_start|>assistant\n"
    path = save(tmp_path, [{"question": "What is 2 plus 3?", "response": prompt + text("5"), "gold": "5"}])
    assert [row.generation for row in read_rows([path])] == [text("5")]


def test_an_answer_that_the_grades_often_reject_is_the_models_own(tmp_path: Path) -> None:
    rows = flat(lambda _, gold, answer: {"response": text(answer), "answer": answer, "correct": answer == gold})
    rows[:4] = [{"response": "I add the two numbers and", "answer": None, "correct": False}] * 4
    assert summary(grade_samples(save(tmp_path, rows))) == (48, 48, 29 / 48)


def test_records_without_a_problem_stay_apart_on_one_line(tmp_path: Path) -> None:
    rows = flat(lambda _, gold, answer: {"response": text(answer), "is_correct": answer == gold})
    assert summary(grade_samples(save(tmp_path, rows))) == (48, 48, ACCURACY)


@pytest.mark.parametrize(("right", "wrong"), [(1.0, 0.1), (100, 0)])
def test_offers_the_rewards_of_a_rule_as_grades(right: float, wrong: float, tmp_path: Path, capsys) -> None:
    rows = flat(lambda q, a, given: {"input": q, "output": text(given), "score": right if given == a else wrong})
    assert reported(first_command(save(tmp_path, rows), capsys), capsys) == (12, 4, ACCURACY)


def test_a_request_that_always_succeeds_is_no_grade(tmp_path: Path, capsys) -> None:
    rows = flat(
        lambda q, gold, answer: {
            "instance": {"input": {"text": q}, "references": [{"output": {"text": f"Add. The answer is {gold}."}}]},
            "result": {"success": True, "completions": [{"text": text(answer)}]},
        }
    )
    assert reported(first_command(save(tmp_path, rows), capsys), capsys) == (12, 4, ACCURACY)


def test_the_parts_of_a_reference_are_not_dealt_out_to_samples(tmp_path: Path) -> None:
    rows = nested(lambda q, gold, given: {"gold": [gold], "samples": list(map(text, given[:2]))})
    rows[0] = {"gold": ["3", "4"], "samples": [text("3, 4"), text("3")]}
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 24, 21 / 24)


def test_reasoning_under_another_name_is_kept(tmp_path: Path) -> None:
    path = save(tmp_path, [row | {"reasoning_content": "Let me think."} for row in PLAIN])
    assert {(row.model_extra or {})["reasoning"] for row in read_rows([path])} == {"Let me think."}


ALL_WRONG = [(question, gold, str(int(gold) + 1)) for question, gold in QUESTIONS.items()]
WORKED_OUT = "The units add up without a carry, and so do the tens and the hundreds.\n#### {}"


@pytest.mark.parametrize("own", ["predicted_target", "final", "picked"])
def test_the_answers_of_a_weak_model_do_not_replace_the_reference(own: str, tmp_path: Path) -> None:
    rows = [{"question": q, "response": long(answer), "target": gold, own: answer} for q, gold, answer in ALL_WRONG]
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 12, 0)


def test_the_solutions_of_the_data_set_do_not_replace_those_of_a_weak_model(tmp_path: Path, capsys) -> None:
    rows = [
        {"question": q, "answer": WORKED_OUT.format(gold), "llm_answer": long(answer), "true_num": gold}
        for q, gold, answer in ALL_WRONG
    ]
    assert reported(first_command(save(tmp_path, rows), capsys), capsys) == (12, 1, 0)


def test_an_answer_that_a_weak_model_never_gives_is_offered_as_the_reference(tmp_path: Path, capsys) -> None:
    rows = [{"question": q, "final_answer": gold, "my_model_output": long(answer)} for q, gold, answer in ALL_WRONG]
    assert "expected_answer=final_answer" in first_command(save(tmp_path, rows), capsys)


def test_a_strict_grader_does_not_discredit_the_reference_of_a_strong_model(tmp_path: Path) -> None:
    rows = [
        {"question": question, "answer": gold, "response": text(gold), "correct": number % 2 == 0}
        for number, (question, gold) in enumerate(QUESTIONS.items())
    ]
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 12, 1)


def test_the_text_to_train_on_is_no_reference(tmp_path: Path) -> None:
    rows = flat(lambda q, a, given: {"input": q, "response": long(given), "target": long(given), "answer": a})
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 48, ACCURACY)


def test_an_answer_that_a_script_cut_is_taken_from_the_text(tmp_path: Path) -> None:
    row = {"question": "Half?", "response": text(r"\frac{1}{2}"), "extracted_answer": r"\frac{1", "gold": "0.5"}
    assert summary(grade_samples(save(tmp_path, [row]))) == (1, 1, 1)


@pytest.mark.parametrize(("gold", "is_cut"), [(r"\frac{1", True), (r"\left\{ x \right.", False), (r"\sqrt{2}", False)])
def test_warns_about_references_that_a_script_cut(gold: str, is_cut: bool, tmp_path: Path) -> None:
    rows = [*PLAIN, {"question": "Half?", "response": text(r"\frac{1}{2}"), "gold": gold}]
    notes = " ".join(grade_samples(save(tmp_path, rows)).counts.notes)
    assert ("ends inside a formula for 1 of 13 problems" in notes) == is_cut


def test_one_item_under_several_prompts_is_one_problem(tmp_path: Path) -> None:
    rows = [
        {"item_id": number // 4, "prompt": f"Style {number % 4}. {row['question']}", "output": row["response"]}
        | {"gold": row["gold"]}
        for number, row in enumerate(PLAIN)
    ]
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 48, ACCURACY)


def test_a_column_about_corrections_holds_no_grades(tmp_path: Path) -> None:
    samples = grade_samples(save(tmp_path, [row | {"contains_self_correction": True} for row in PLAIN]))
    assert (summary(samples), samples.counts.notes) == ((12, 48, ACCURACY), [])


@pytest.mark.parametrize(
    ("answer", "is_right"),
    [("Roger has 11 balls now.", True), ("Roger has at least 11 balls.", False), ("Roger has 12 balls.", False)],
)
def test_an_extracted_answer_may_be_a_sentence(answer: str, is_right: bool, tmp_path: Path) -> None:
    rows = [{"question": "How many?", "response": "I count them.", "predicted_answer": answer, "gold": "11"}]
    assert summary(grade_samples(save(tmp_path, rows))) == (1, 1, is_right)


@pytest.mark.parametrize("form", ["We add, and carry where we have to.\nAnswer: {}.", "{}. (Using the rule for sums)"])
def test_a_reference_may_explain_itself(form: str, tmp_path: Path) -> None:
    rows = [row | {"gold": form.format(row["gold"])} for row in PLAIN]
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 48, ACCURACY)


def test_problems_from_one_template_stay_apart(tmp_path: Path) -> None:
    rows = nested(
        lambda _, gold, given: {
            "id": int(gold) % 2,
            "solution": f"The units add up without a carry, and so do the tens and the hundreds. Answer: {gold}.",
            "replies": list(map(text, given)),
        }
    )
    assert summary(grade_samples(save(tmp_path, rows))) == (12, 48, ACCURACY)


def test_zero_bytes_from_a_crash_are_passed_over(tmp_path: Path) -> None:
    lines = [json.dumps(row) + "\n" for row in PLAIN]
    (tmp_path / "a.jsonl").write_text("".join([*lines[:5], "\0" * 4096, *lines[5:], "\0" * 512]))
    assert summary(grade_samples(tmp_path / "a.jsonl")) == (12, 48, ACCURACY)


def test_a_reference_is_not_taken_for_the_problem(tmp_path: Path) -> None:
    rows = [
        {"true": f"{number % 4}\\\\\n\\noindent", "prediction": "2", "is_correct": number % 4 == 2}
        for number in range(20)
    ]
    assert summary(grade_samples(save(tmp_path, rows))) == (20, 20, 0.25)


def test_a_models_proofs_are_no_references(tmp_path: Path) -> None:
    rows = nested(
        lambda q, gold, given: {
            "question": q,
            "solution": f"We write both numbers down, look at their digits, and add them. That gives {gold}.",
            "model_run": {"proof": long(given[1])},
        }
    )
    with pytest.raises(InputError) as error:
        grade_samples(save(tmp_path, rows))
    assert "expected_answer=model_run.proof" not in str(error.value)


@pytest.mark.parametrize(("num_goals", "is_noted"), [(1, True), (2, False)])
def test_warns_if_all_problems_have_one_goal(num_goals: int, is_noted: bool, tmp_path: Path) -> None:
    rows = [{"input": f"4 5 6 {n}", "target": 24 + n % num_goals, "output": text("4 * 5 = 24")} for n in range(20)]
    notes = " ".join(grade_samples(save(tmp_path, rows)).counts.notes)
    assert ('All 20 problems expect "24"' in notes) == is_noted


def test_facts_about_an_evaluation_are_no_grades(tmp_path: Path) -> None:
    rows = flat(lambda q, _, answer: {"question": q, "response": text(answer), "eval_meta": {"cut": answer == "7"}})
    with pytest.raises(InputError, match="has no expected answers"):
        grade_samples(save(tmp_path, rows))


@pytest.mark.parametrize(("in_doc", "expected"), [(1, "B"), ("1", "1")])
def test_the_target_of_likelihoods_is_an_index_if_the_data_set_has_one(in_doc, expected: str, tmp_path: Path) -> None:
    doc = {"question": "How many?", "choices": ["1", "2", "3"], "answer": in_doc}
    rows = [{"doc_id": 0, "doc": doc, "target": "1", "resps": [[[score, False]] for score in (-2, -1, -3)]}]
    assert [row.expected_answer for row in read_rows([save(tmp_path, rows)])] == [expected]


def test_the_tokens_of_an_answer_are_no_samples(tmp_path: Path) -> None:
    rows = nested(lambda q, gold, given: {"question": q, "answer": gold, "tokens": [{"pred_before": g} for g in given]})
    with pytest.raises(InputError) as error:
        grade_samples(save(tmp_path, rows))
    assert "=tokens" not in str(error.value)


def test_the_answers_of_one_sample_are_not_the_expected_answer(tmp_path: Path, capsys) -> None:
    rows = nested(lambda q, gold, given: {"problem": q, "answers": [long(given[1])], "answer": f"#### {gold}"})
    command = first_command(save(tmp_path, rows), capsys)
    assert "generation=answers" in command
    assert reported(command, capsys) == (12, 1, 0.75)


def test_a_confirmed_reading_says_that_it_found_no_problems(tmp_path: Path) -> None:
    rows = flat(lambda _, gold, answer: {"work": text(answer), "key": gold, "ok": answer == gold})
    assert "each row counts as a problem of its own" in " ".join(grade_samples(save(tmp_path, rows)).counts.notes)
