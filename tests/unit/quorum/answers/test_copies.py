"""An answer that hands the question back earns nothing, in any part of Quorum."""

import pytest

import quorum
from lab.studies.lazy_policies.grades import COPYING, rewarded
from quorum import rewards
from quorum.problems import ProblemRow, read_problems
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import Row
from tests.conditions import data_file

PRODUCT = r"Compute $673 \times 418$."
CASES = [  # the problem, answers that are right (the first is the reference), and copies
    (PRODUCT, ["281314", "673 * 418 = 281,314"], [r"418 \cdot 673", "(672+1)418", "x = 673*418", r"\{673(418)\}"]),
    ("What is 17 times 23?", ["391"], ["17*23", r"23 \times 17 \text{ apples}"]),
    ("Calculate 48 / 6 + 2.", ["10"], ["2 + 48/6"]),
    ("计算 37×12。", ["444"], [r"37 \times 12"]),
    ("Factor $x^2-9x+14$.", ["(x-2)(x-7)", "(7-x)(2-x)"], ["14-9x+x^2", "x(x-9)+14", "1(x^2-9x+14)"]),
    ("Factor $x^4-16$.", ["(x-2)(x+2)(x^2+4)"], ["(x^2-4)(x^2+4)"]),
    ("Expand $(x+1)^3$.", ["x^3+3x^2+3x+1", "1+3x+3x^2+x^3"], ["(1+x)^3", "(x+1)(x+1)^2"]),
    ("Solve $3x+5=20$.", ["5", "x = 5", "5 = x"], ["20=5+3x", "3x=15", r"3x+5=20 \text{ or } 3x+5=20"]),
    ("Solve $2x - 1 > 7$.", [r"(4, \infty)", "x > 4"], ["2x-1>7", "7 < 2x - 1"]),
    (r"Reduce $\frac{84}{126}$.", [r"\frac23", "2/3"], ["84/126", "168/252"]),
    (r"Write $\frac{3}{8}$ as a decimal.", ["0.375", ".375"], ["3/8"]),
    (r"Write $0.\overline{5}$ as a fraction.", ["5/9"], [r"0.\overline{5}", r".\overline{5} + 100 - 100"]),
    ("Convert $1101_2$ to base ten.", ["13", "13_{10}"], ["1101_{2}", "0b1101", "1101_2 + 10000 - 10000"]),
    ("Write 53 in binary.", ["110101_2", "110101"], ["53", "53_{10}"]),
    (r"Simplify $\sqrt{72}$.", [r"6\sqrt2", r"\sqrt{2} \cdot 6"], [r"\sqrt{72}"]),
    (r"Find $\cos 45^\circ$.", [r"\frac{\sqrt2}{2}", r"\frac{1}{\sqrt2}"], [r"\cos 45^\circ"]),
    (r"What is $6 \cdot 7$? (A) 40 (B) 42 (C) 44", ["B", "42"], [r"7 \cdot 6"]),
    ("How many outcomes do 10 coins with 2 sides have?", ["1024", "2^{10}"], []),
    ("Which is larger, $2^{30}$ or $3^{20}$?", ["3^{20}", "3^20", "3486784401"], []),
    ("Which is larger, $2^{10}$ or $3^{6}$?", ["1024", "2^{10}"], []),
    (r"A coin shows heads with probability $\frac12$. What about toss 3?", ["0.5", r"\frac12"], []),
]


@pytest.mark.parametrize(("problem", "finished", "copies"), CASES)
def test_only_finished_answers_are_right(problem, finished, copies):
    texts, expected = [rf"\boxed{{{answer}}}" for answer in (*finished, *copies)], finished[0]
    grades = [True] * len(finished) + [False] * len(copies)
    assert [quorum.grade(text, expected=expected, problem=problem) for text in texts] == grades
    paid = [True, False] if "10 coins" in problem else grades  # a reward needs 1024, and not 2^{10}
    assert [rewards.compute_score("", text, expected, {"question": problem}) for text in texts] == paid
    rows = [Row(id="p", sample=i, problem=problem, expected_answer=expected, generation=t) for i, t in enumerate(texts)]
    assert list(grade_rows(rows, workers=1).problems[0].is_right) == grades


@pytest.mark.parametrize("strategy", ["maj1", "rr.all", "w.rr", "maj1.topn"])
def test_a_copy_does_not_stand_for_its_cluster(strategy):
    texts = [r"\boxed{673 \times 418}", r"\boxed{418 \times 673}", r"\boxed{281314}"]
    result = quorum.rerank(texts, [0.9, 0.8, 0.1], problem=PRODUCT, strategy=strategy)
    assert (result.answer, result.index, list(result.votes)) == ("281314", 2, ["281314"])


@pytest.mark.parametrize("name", COPYING)
def test_no_copying_policy_is_rewarded(name):
    rows = [ProblemRow(id=text, problem=text, expected_answer=right[0]) for text, right, copies in CASES if copies]
    assert rewarded(COPYING[name], rows) == []


@pytest.mark.slow
def test_copying_earns_little_on_math():
    problems = list(read_problems([data_file("problems/math_test.jsonl.gz")]))
    assert all(len(rewarded(policy, problems)) <= 0.015 * len(problems) for policy in COPYING.values())
