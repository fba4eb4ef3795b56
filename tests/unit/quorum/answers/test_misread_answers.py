"""Texts in which something else could pass for the answer, and the languages of MGSM."""

import pytest

import quorum
from quorum.answers.languages import LANGUAGES, question_words

PRIME = "Which is prime?\nA. 4\nB. 6\nC. 7\nD. 9"
QUESTION = "Tom has 4 pens and buys 6. How many has he?"


@pytest.mark.parametrize(
    "text",
    ["Answer: C, 7", "Жауап: C, 7", r"\boxed{C \text{ (7)}}", "Answer: C - 7", r"\boxed{\textbf{C}; 7}", "答案：C，7"],
)
def test_a_letter_before_its_value(text):
    assert quorum.extract(text, problem=PRIME) == "C"


@pytest.mark.parametrize("text", ["Answer: C, D", r"\boxed{C, 7 \text{ or } D, 9}"])
def test_two_letters_are_not_one(text):
    assert not quorum.grade(text, expected="C", problem=PRIME)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("所以他赚了7万元。", "70000"),
        (r"\boxed{1.5\text{万元}}", "15000"),
        ("答えは1億2千3百万5000円です。", "123005000"),
        ("答案是三十六。", "36"),
        ("答案是一百零五个。", "105"),
        ("他走了5千米。", "5"),
        ("Ответ: 1,5 млн рублей.", "1500000"),
        ("Die Antwort ist 3 Millionen Euro.", "3000000"),
        ("La réponse est 2 milliards.", "2000000000"),
        ("La respuesta es 2 mil millones.", "2000000000"),
        ("La respuesta es 5 millas.", "5"),
        ("Jibu ni elfu 70.", "70000"),
        ("คำตอบคือ 7 หมื่นบาท", "70000"),
        ("উত্তর: ২ লাখ ৫০ হাজার টাকা", "250000"),
        ("సమాధానం 70 వేల డాలర్లు", "70000"),
    ],
)
def test_scale_words(text, expected):
    assert quorum.grade(text, expected=expected)


def test_a_problem_may_count_in_a_scale():
    assert quorum.grade("他赚了7万元。", expected="7", problem="他赚了多少万元？")
    assert quorum.grade(r"\boxed{7}", expected="7万元", problem="他赚了多少万元？")
    assert not quorum.grade("他赚了7万元。", expected="7", problem="他赚了多少元？")
    assert not quorum.grade("答案是三角形。", expected="3")


@pytest.mark.parametrize("label", question_words())
def test_an_invented_question_is_skipped(label):
    noun = next(words.answer for words in LANGUAGES.values() if label.lower() in words.question).split(",")[0]
    assert quorum.extract(f"3+4=7. {noun}: 7\n\n{label}: 5+4?\n{noun}: 9") == "7"


@pytest.mark.parametrize("heading", ["$x = 2$", r"\( 2 \)'yi deneyelim:", "2 is too small", "2:", "x = 2"])
def test_a_heading_is_no_answer(heading):
    assert quorum.extract(f"#### {heading}\nThat fails.\n\nSo it is **7**.") == "7"


@pytest.mark.parametrize(
    "call",
    [
        '<tool_call>{"x": 42}</tool_call>\nuser\n<tool_response>\n42\n</tool_response>\nassistant\n',
        "<|im_end|>\n<|im_start|>user\n<tool_response>\\boxed{42}</tool_response><|im_end|>\n<|im_start|>assistant\n",
        "<code>print(r'\\boxed{42}')</code><interpreter>\\boxed{42}</interpreter>",
        "[TOOL_RESULTS] The answer is 42 [/TOOL_RESULTS]",
        "<|eom_id|><|start_header_id|>ipython<|end_header_id|>\n\n42<|eot_id|>",
    ],
)
def test_a_tools_output_is_no_answer(call):
    assert quorum.extract(f"I need 6 * 7. {call}") is None
    assert quorum.extract(f"I need 6 * 7. {call}With one more, she has 43 pens.") == "43"


@pytest.mark.parametrize(
    "quoted",
    [
        '{"name": "run_python", "arguments": {"code": "x = 6\\nprint(x * 7)"}}',
        '```json\n{\n  "name": "run_python",\n  "arguments": {\n    "code": "print(\\"6\\" * 7)"\n}\n```',
        '{"name": "run_python", "arguments": {"code": """\nx = "6"\nprint(x * 7)\n"""}}',
        '{"name": "python", "parameters": {"code": "print(6 * 7)\\"}}',
    ],
)
def test_a_call_that_is_quoted_after_it_ran_is_no_answer(quoted):
    ran = "```python\nprint(6 * 7)\n```\n```output\n42\n```\n"
    assert quorum.extract(f"{ran}The final answer is:\n\n{quoted}") is None
    assert quorum.extract(f"{ran}She has 42 pens.\n\nHere is the call:\n\n{quoted}") == "42"


@pytest.mark.parametrize(
    ("output", "conclusion", "answer"),
    [
        ("10", "So he has 10 pens after buying 6.", "10"),
        ("start 4\nHe has 10 pens.", "The output is 10, which includes the first 4 pens.", "10"),
        ("1010.0", "So he pays $1,010 for the 6 pens.", "$1,010"),
        ("10", "So the 10 pens cost $30.", "$30"),
        ("10", "So he has 11 pens.", "11"),
        ("10", "He has 10 pens. The answer is 6.", "6"),
        ("10", "The code is right.", None),
    ],
)
def test_an_output_tells_the_result_in_a_conclusion_from_what_was_given(output, conclusion, answer):
    assert quorum.extract(f"```python\nf()\n```\n```output\n{output}\n```\n{conclusion}", problem=QUESTION) == answer


def test_an_answer_in_the_form_of_a_call_counts():
    ran = "```python\nprint(6 * 7)\n```\n```output\n42\n```\n"
    assert quorum.extract(ran + '{"name": "submit", "arguments": {"answer": 43}}') == "43"


@pytest.mark.parametrize(
    "remark",
    [
        ", which represents the total cost of supplies for all 3 students.",
        ", which is what he pays for 3 tickets.",
        " dollars which she earns in 3 days.",
        ", the cost of 3 tickets.",
        ", the amount he needs for 3 days.",
        ", representing what he pays for 3 tickets.",
        ", meaning he pays for 3 tickets.",
        ", representing the total cost for 3 days.",
    ],
)
def test_what_an_answer_stands_for_does_not_replace_it(remark):
    assert quorum.grade(f"The final answer is 72{remark}", expected="72")


@pytest.mark.parametrize("language", ["", "text", "plaintext", "latex", "json", "python"])
@pytest.mark.parametrize("answer", ["42", r"\frac{1}{2}", "[1, 2]", "yes", "Evelyn"])
@pytest.mark.parametrize("marker", ["The final answer is:\n\n", "Answer: ", "### Final Answer\n"])
def test_a_blocks_language_is_no_answer(marker, language, answer):
    assert quorum.extract(f"It takes 3 steps.\n\n{marker}```{language}\n{answer}\n```") == answer


@pytest.mark.parametrize("program", ["x = 3\nprint(x * 4)", "import math\nmath.lcm(3, 4)", "print(3 * 4)"])
def test_a_program_is_no_answer(program):
    assert quorum.extract(f"Answer:\n```python\n{program}\n```\nSo she has 12 pens.") == "12"


@pytest.mark.parametrize(
    "instruction",
    [
        r"Put your final answer in \boxed{X}.",
        r"Use a box, as in \boxed{42}.",
        r"Schreibe das Ergebnis in \boxed{Zahl}.",
    ],
)
@pytest.mark.parametrize(("reply", "answer"), [("So he has 10 pens.", "10"), (r"\boxed{10}", "10"), ("", None)])
def test_an_echoed_instruction_holds_no_answer(instruction, reply, answer):
    assert quorum.extract(f"{instruction}\n\nQuestion: {QUESTION}\n{reply}", problem=QUESTION) == answer


@pytest.mark.parametrize("box", [r"\boxed{}", r"$\boxed{ }$.", r"\boxed{?}", r"\fbox{}", r"\(\boxed{\text{}}\)"])
def test_an_empty_box_does_not_vote(box):
    assert quorum.rerank([f"4 + 6 is hard. The final answer is {box}"] * 2 + [r"\boxed{10}"]).votes == {"10": 1}


@pytest.mark.parametrize(
    ("lead", "answer"),
    [
        *((lead, "10") for lead in ("Had there been six,", "With six instead,", "But for n = 6,", "Otherwise")),
        *((lead, "12") for lead in ("Wait, I forgot two. With them,", "So", "Adding two,")),
    ],
)
def test_another_case_leaves_the_box_alone(lead, answer):
    assert quorum.extract(rf"So \boxed{{10}}. {lead} the answer is 12.") == answer


@pytest.mark.parametrize(
    "problem",
    [
        "What are her total earnings?",
        "She earns 120 and 80, respectively. How much is that?",
        "She will give lessons on Monday and Tuesday. What does she earn?",
    ],
)
def test_a_boxed_step_is_not_part_of_the_answer(problem):
    text = r"She earns \boxed{120} on Monday. Adding Tuesday, the total is \boxed{200}."
    assert quorum.extract(text, problem=problem) == "200"
