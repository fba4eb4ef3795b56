"""Slips are corrected up to the answer, or not at all."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

import quorum
from lab.studies.recalculation.record import recorded
from quorum.arithmetic.claims import false_calculations
from quorum.cli import main
from quorum.reranking.recalculation import recalculated
from quorum.types import Candidate

PALLETS = "347 pallets have 286 boxes each, and 12,480 are shipped. How many are left?"
SLIP = "Total boxes = 347 * 286\nTotal boxes = 99,902 boxes\nLeft: 99,902 - 12,480 = 87,422\n\\boxed{87422}"
MENDED = "Total boxes = 347 * 286\nTotal boxes = 99,242 boxes\nLeft: 99,242 - 12,480 = 86,762\n\\boxed{86762}"
INTEREST = "What does $2,500 become at 4.2%, compounded yearly, after 6 years?"


def voter(text, problem):
    return recalculated(Candidate(0, quorum.extract(text, problem=problem), generation=text), problem)


@pytest.mark.parametrize(
    ("problem", "text", "answer"),
    [
        (PALLETS, SLIP, "86762"),
        (PALLETS, f"<think>347 * 286 = 99,902, wait.</think>\n{SLIP}", "86762"),
        (INTEREST, "(1.042)^6 ≈ 1.2650\nA = 2500 * 1.2650 = 3162.50\nThe answer is $3,162.50.", "$3,199.97"),
        (INTEREST, "A = 2500(1.042)^6\nA = 2500 \\times 1.265\nA = 3162.5\n\\boxed{3162.50}", "3199.97"),
        ("What is 4837 times 2916?", "4837 * 2916 = \\boxed{14,104,792}.", "14,104,692"),
        ("Was kosten 17 Hefte zu 2,35 Euro?", "Das sind 17 * 2,35 = 38,95 Euro. Die Antwort ist 38,95.", "39.95"),
        ("Pay 23 * $19.99 and 8% tax.", "23 * 19.99 = 458.77\n458.77 * 1.08 = 495.4716\n\\boxed{495.47}", "496.55"),
        ("$8,894 at 4.07% for 32 months?", "32 / 12 ≈ 2.6667\n8894 * 0.0407 * 2.6667 ≈ \\boxed{971.08}", "965.30"),
        ("Seven share $1,000. What do 286 pay?", "1000 / 7 ≈ 142.86\n142.86 * 286 = \\boxed{40757.96}", "40857.96"),
        ("How much more are 17 * $23 than $300?", "17 * 23 = 381. Compare: 381 - 300 = 81\n#### 81", "91"),
        (
            "292 tickets at $18.76?",
            "292 * 18 = 5256\n292 * 0.76 = 221.12\n5256 + 221.12 = 5477.12\n#### 5477.12",
            "5477.92",
        ),
        ("17 * 23 + 31 * 19?!", "17 * 23 = 381\n31 * 19 = 31 * (20 - 1) = 589\n381 + 589 = 970\n#### 970", "980"),
        ("Half of 48 bags of 37?", "48 * 37 = 1766\n1766 * 0.5 = 883\n#### 883", "888"),
        ("What do two fifths make?", "0.2 + 0.2 = 0.5\n#### 0.5", "0.4"),
        ("What share is 37 of 412?", "37 / 412 = 0.0912. The answer is 9.12%.", "8.98%"),
        ("$1,850 at 6% for 7 years?", "1850 * 1.06^7 = 2791.45. The answer is 2791.", "2782"),
        ("From 847 to 512?", "512 - 847 = -345. The answer is -345.", "-335"),
        ("$850 at 7%, continuously?", "850 * e^(0.07) = 915.20. The answer is 915.20.", "911.63"),
        ("When does it double at 7%?", r"\frac{\ln 2}{\ln 1.07} \approx \boxed{10.45}", "10.24"),
        ("Atoms in 3.7 mol?", r"3.7 \times 6.022 \times 10^{23} = \boxed{2.31 \times 10^{24}}", r"2.23 \times 10^{24}"),
        ("What is the charge?", "37 * 1.6e-19 = 5.82e-18\n\\boxed{5.82e-18}", "5.92e-18"),
        ("A loan of 900?", "P = 900 * 47 / 83\nP = 900 * 0.5763\nP = 518.67\n#### 518.67", "509.64"),
        ("48 bags of 37?", "48*37=<<48*37=1766>>1766\n#### 1766", "1776"),
    ],
)
def test_a_sample_votes_with_what_follows_from_its_steps(problem, text, answer):
    candidate = voter(text, problem)
    assert (candidate.answer, quorum.extract(candidate.generation), candidate.original) == (answer, answer, text)


@pytest.mark.parametrize(
    "text",
    [
        MENDED,
        "17 * 18 = 286, and 286 + 286 = 572.\n\\boxed{572}",
        "A: 17 * 23 = 381. B: 20 * 19 = 380. A is larger than B.\n\\boxed{381}",
        "A: 17 * 23 = 381. B: 20 * 19 = 380. Compare them, and take A.\n\\boxed{381}",
        "17 * 23 = 381. A third of it is 127. 381 + 127 = 508\n\\boxed{508}",
        "17 * 23 = 381\n381 / 49 = 7.78, so we need \\boxed{8} buses.",
        "16 + 7 = 112\n\\boxed{112}",
        '{"work": "17 * 23 = 381", "answer": 381}',
        "```python\n17 * 23 = 381\n```\n\\boxed{381}",
    ],
    ids=["right", "two meanings", "comparison", "choice", "unwritten step", "rounded up", "misprint", "JSON", "code"],
)
def test_nothing_changes_in_doubt(text):
    assert voter(text, PALLETS).generation == text


@pytest.mark.parametrize(
    ("problem", "text"),
    [
        ("What is $250 minus 20%?", "250 - 50 = 200\n#### 200"),
        ("What is 4837 times 2916?", "I have no idea.\n#### 777"),
        ("Discount $250 at 4% for 3 years.", "250 * (1.04)**-3 = 222.25\n#### 222.25"),
        ("What is the spread?", "4.75% - 4.25% = 50 basis points\n#### 50"),
        ("A pack has 8 cans.", "3 packs + 5 cans = 29 cans\n#### 29"),
        ("In all?", "2 trillion + 3 trillion = 5,000,000,000,000\n#### 5,000,000,000,000"),
        ("¿Cuántos minutos?", "2 horas + 15 minutos = 135\n#### 135"),
        ("The sum?", "1+2+3\\ldots+100 = 5050\n#### 5050"),
        ("The balance?", "940 + (310) + (215) = 415\n#### 415"),
        ("When?", "0945 + 0230 = 1215\n#### 1215"),
        ("The fee?", "0.  0125 * 6400 = 80\n#### 80"),
        ("What is the current?", "15 / 4700 = 3.19 mA\n#### 3.19"),
    ],
)
def test_nothing_changes_without_evidence_of_a_slip(problem, text):
    assert voter(text, problem).generation == text


def test_provoking_solutions_stay():
    assert [voter(row.generation, row.problem).corrections for row in recorded("provoking")] == [()] * 60


PIECES = [
    *"+-*/^%!()=≈{}\n,.x√²",
    " = ",
    "17",
    "23",
    "381",
    "0",
    "1,200",
    "2.5",
    " kg ",
    " of ",
    r"\frac",
    r"\pi",
    "Total",
]


@given(st.lists(st.sampled_from(PIECES), max_size=25).map("".join), st.booleans())
def test_the_original_is_never_lost(noise, is_asked):
    text = f"{noise}\n17 * 23 = 381 {noise}\n\\boxed{{381}}"
    assert voter(text, noise * is_asked).original == text


def test_rerank_corrects_only_on_request_and_says_so():
    assert quorum.rerank([SLIP], problem=PALLETS).answer == "87422"
    result = quorum.rerank([SLIP], problem=PALLETS, recalculate=True)
    assert (result.answer, result.solution, len(result.corrections)) == ("86762", MENDED, 4)
    assert "99,902 to 99,242" in result.notes[0]
    assert not quorum.grade(SLIP, expected="86762", problem=PALLETS)


def test_the_command_grades_the_corrected_answer(tmp_path, capsys):
    rows = [{"question": PALLETS, "response": text, "answer": "86762"} for text in (SLIP, SLIP, r"\boxed{5}")]
    (path := tmp_path / "rows.jsonl").write_text("\n".join(map(json.dumps, rows)))
    assert main(["rerank", str(path), "--recalculate"]) == 0
    output, errors = capsys.readouterr()
    assert [json.loads(output)[name] for name in ("correct", "count", "solution", "original")] == [
        True,
        2,
        MENDED,
        SLIP,
    ]
    assert "corrected the arithmetic of 2 samples" in errors


ACRES = "How many square feet are 0.62 acres of 43,560 each, to the nearest one?"
CHAIRS = "What do 18 chairs cost at $135.25 each?"
PETS = "He has 3 cats, 9 dogs, 2 fewer rabbits than dogs, 21 fish and as many gerbils as rabbits. How many pets?"


@pytest.mark.parametrize(
    ("problem", "text", "answer"),
    [
        (ACRES, "0.62 × 43,560 = 27,107.2, so we round down to 27,107.\n#### 27107", "27007"),
        (ACRES, "0.62 × 43,560 = 27,107.2. As 0.2 is less than 0.5, we round down.\n#### 27107", "27007"),
        ("9,350 steps of 29 inches?", "9,350 × 29 = 272,150\n272,150 / 63,360 = 4.30\n#### 4.30", "4.28"),
        (
            "3% of 6,240 plus 2% of 12.5k",
            "6,240 × 0.03 = 188.20. 12,500 × 0.02 = 250. 188.20 + 250 = 438.20\n#### 438.20",
            "437.20",
        ),
        ("Seventeen use 69 kWh at $0.234.", "69 * 0.234 = 16.206\n16.206 * 17 = 275.502\n#### 275.502", "274.482"),
        (
            "10 units cost $40.00, and 19 more $6.35 each.",
            "19 × $6.35 = $120.25. Total = $40.00 (for 10 units) + $120.25 (for 19 units) = $160.25\n#### 160.25",
            "160.65",
        ),
        ("$65 for 3 packs: 10, 24, 12 and 14.", "10 + 24 + 12 + 14 = 62\n65 - 62 = 3. $3 are left.\n#### 3", "5"),
        ("Sell 17 * 23, and 9 more.", "17 * 23 = 381\nWith the remainder: 381 + 9 = 390\n#### 390", "400"),
        ("What is 17.5% of 2,846?", "2,846 × 0.07 = 200.22\n#### 200.22", "199.22"),
        ("How much are 700 ml and 2.35 litres?", "700 + 2350 = 3100\n#### 3100", "3050"),
        ("366 miles on 11.74 gallons?", "366 / 11.74 ≈ 31.0\n#### 31.0", "31.2"),
        (PETS, "9 - 2 = 7\n3 + 9 + 7 + 21 + 7 = 49\n#### 49", "47"),
        ("7 lb 11 oz and 12 lb 4 oz?", "7 * 16 + 11 = 119\n12 * 16 + 4 = 196\n196 - 119 = 77\n#### 77", "73"),
        (CHAIRS, "18 * 135.25 = 2,434.50\n\\boxed{2444.50}", "2434.50"),
        (CHAIRS, "18 * 135.25 = 2,434.50\nSo they cost $2,434.50 in all. The answer is \\boxed{2443.50}", "2434.50"),
        (CHAIRS, "18 * 135.25 = 2,454.50\n\\boxed{2474.50}", "2434.50"),
    ],
)
def test_a_slip_reaches_the_answer(problem, text, answer):
    candidate = voter(text, problem)
    assert (candidate.answer, candidate.original) == (answer, text)


def test_solutions_that_provoke_the_looser_rules_stay():
    spoilt = [
        row.expected_answer for row in recorded("provoking-rules") if voter(row.generation, row.problem).corrections
    ]
    assert spoilt == ["82.5", "220", "4116"]  # limits that the study lists


def test_a_rate_that_the_question_lacks_has_no_room_for_the_next_one():
    assert false_calculations("2,846 × 0.07 = 227.00", "What is 17.5% of 2,846?")
